//! Generates load during a fault and retries every key after recovery.

use std::cell::Cell;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_testkit::{TestResponse, try_wait_until};

use crate::faults::fixture::{Fixture, Gateway};

/// Each client sends one key at a time, to all gateways concurrently.
const CLIENTS: usize = 16;

const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// Sends new keys until `fault` completes and returns them. Takes addresses so that `fault` can
/// restart the gateways.
pub(super) async fn run_during(
    fixture: &Fixture,
    addresses: &[SocketAddr],
    fault: impl Future<Output = ()>,
) -> Vec<String> {
    let stopped = Cell::new(false);
    // The delay ensures that a fault finds requests at every step.
    let script = &[("x-test-delay-ms", "5")];
    let run_client = async |client| {
        let mut keys = Vec::new();
        while !stopped.get() {
            let key = format!("{client}-{}", keys.len());
            loop {
                let responses = join_all(addresses.iter().map(|address| fixture.send(*address, &key, script))).await;
                if stopped.get() || responses.iter().flatten().any(is_final) {
                    break;
                }
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
            keys.push(key);
        }
        keys
    };
    let fault = async {
        fault.await;
        stopped.set(true);
    };
    let (keys_per_client, ()) = tokio::join!(join_all((0..CLIENTS).map(&run_client)), fault);
    keys_per_client.concat()
}

/// Retries each key on every gateway until the response is final.
pub(super) async fn retry(fixture: &Fixture, gateways: &[&Gateway], keys: &[String]) -> Result<(), String> {
    for chunk in keys.chunks(CLIENTS) {
        let requests = chunk.iter().map(|key| async move {
            for gateway in gateways {
                let attempt = async || fixture.send(gateway.address, key, &[]).await.filter(is_final);
                try_wait_until(attempt).await.ok_or_else(|| format!("{key}: no final response"))?;
            }
            Ok(())
        });
        join_all(requests).await.into_iter().collect::<Result<(), String>>()?;
    }
    Ok(())
}

/// Returns whether a retry would get the same response.
fn is_final(response: &TestResponse) -> bool {
    matches!(response.problem(), None | Some("outcome-unknown"))
}
