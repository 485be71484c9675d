//! TLS for the listener and the upstream.
//!
//! This module loads, validates and reloads certificate files, builds rustls configurations, and
//! extracts client identities. The `server` and `upstream` modules own the sockets.
//!
//! Every configuration specifies its crypto provider, because any library could set the
//! process-wide default first.

mod distinguished_name;
mod identity;
mod listener;
mod pem;
mod reload;
#[cfg(test)]
mod tests;
mod upstream;

use std::sync::Arc;
use std::time::Duration;

use rustls::{ClientConfig, RootCertStore};
use rustls_platform_verifier::BuilderVerifierExt as _;
use tokio::sync::watch;

pub use identity::IdentityError;
pub(crate) use identity::identity;
pub use listener::{ListenerTls, ListenerTlsOptions};
pub use pem::TlsDiagnostic;
use pem::provider;
use reload::ReloadResult;
pub(crate) use upstream::describe_error;
pub use upstream::{UpstreamTls, UpstreamTlsOptions};

/// Builds the client configuration for auxiliary HTTP clients, such as probes. System roots are
/// loaded only if `secure` is set, since a container may have none.
pub fn client_config(secure: bool) -> Result<ClientConfig, rustls::Error> {
    let tls = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
    let tls = if secure { tls.with_platform_verifier()? } else { tls.with_root_certificates(RootCertStore::empty()) };
    Ok(tls.with_no_client_auth())
}

/// The gateway's TLS configurations.
#[derive(Clone, Debug, Default)]
pub struct Tls {
    /// `None` if the listener uses plaintext.
    pub listener: Option<Arc<ListenerTls>>,
    /// `None` if the upstream uses plaintext.
    pub upstream: Option<Arc<UpstreamTls>>,
}

impl Tls {
    /// Adopts newly loaded configurations. Enabling or disabling TLS on the listener requires a restart.
    pub fn update_from(&mut self, fresh: Self) {
        if let (Some(running), Some(fresh)) = (&self.listener, &fresh.listener) {
            running.update_from(fresh);
        }
        self.upstream = fresh.upstream;
    }

    /// Reloads changed listener and upstream files with blocking I/O.
    fn reload(&self) -> [ReloadResult; 2] {
        let listener = self.listener.as_ref().map_or(ReloadResult::Unchanged, |tls| tls.reload());
        let upstream = self.upstream.as_ref().map_or(ReloadResult::Unchanged, |tls| tls.reload());
        [listener, upstream]
    }
}

const POLL_INTERVAL: Duration = Duration::from_mins(1);

/// Polls the files every minute so that renewed certificates apply without a reload signal.
pub async fn watch_files(tls: watch::Receiver<Tls>) {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let tls = tls.borrow().clone();
        // A hung file system must not block a runtime worker thread.
        let _ = tokio::task::spawn_blocking(move || tls.reload()).await;
    }
}
