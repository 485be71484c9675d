//! Tunnels for upgraded connections. A tunnel runs until both sides close or shutdown aborts it.

use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;

use super::pool::Sender;
use crate::drain::Drain;

/// Copies data in both directions once both sides have upgraded. A half-close is forwarded, and an
/// error closes both sides.
pub(super) fn open(client: OnUpgrade, upstream: OnUpgrade, sender: Sender, drain: &Drain) {
    let shutdown = drain.clone();
    drain.spawn(async move {
        let copy = async {
            let (Ok(client), Ok(upstream)) = tokio::join!(client, upstream) else { return };
            drop(sender);
            // Both sides are closed regardless of which one failed.
            let _ = tokio::io::copy_bidirectional(&mut TokioIo::new(client), &mut TokioIo::new(upstream)).await;
        };
        tokio::select! {
            () = copy => {}
            () = shutdown.aborted() => {}
        }
    });
}
