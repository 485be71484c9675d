//! Generates load during a fault and retries every key after recovery.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_testkit::{TestResponse, try_wait_until};

use crate::faults::fixture::{Fixture, Gateway};
use crate::faults::history::{History, Stats};

/// Each client sends one key at a time, to all gateways concurrently.
const CLIENTS: usize = 16;

const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// A load generator.
#[derive(Default)]
pub(super) struct Load {
    /// Responses to the generated requests and to any that the test adds.
    pub(super) history: History,
    stopped: AtomicBool,
}

impl Load {
    /// Sends new keys until `fault` completes, then returns its output and the keys. Takes
    /// addresses so that `fault` can restart the gateways.
    pub(super) async fn run_during<T>(
        &self,
        addresses: &[SocketAddr],
        fault: impl Future<Output = T>,
    ) -> (T, Vec<String>) {
        let clients = (0..CLIENTS).map(|client| async move {
            let mut keys = Vec::new();
            while !self.is_stopped() {
                let key = format!("{client}-{}", keys.len());
                self.send(addresses, &key).await;
                keys.push(key);
            }
            keys
        });
        let fault = async {
            let value = fault.await;
            self.stopped.store(true, Ordering::Release);
            value
        };
        let (keys, value) = tokio::join!(join_all(clients), fault);
        (value, keys.into_iter().flatten().collect())
    }

    /// Sends `key` to all gateways until one response is final or the load stops.
    async fn send(&self, addresses: &[SocketAddr], key: &str) {
        // The delay ensures that a fault finds requests at every step.
        let script = &[("x-test-delay-ms", "5")];
        loop {
            let responses = join_all(addresses.iter().map(|address| self.history.send(*address, key, script))).await;
            if self.is_stopped() || responses.iter().any(|response| is_final(response.as_ref())) {
                return;
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Acquire)
    }

    /// Retries each key on every gateway until the response is final.
    pub(super) async fn retry(&self, gateways: &[&Gateway], keys: &[String]) -> Result<(), String> {
        for chunk in keys.chunks(CLIENTS) {
            let requests = chunk.iter().map(|key| async move {
                for gateway in gateways {
                    let attempt = async || {
                        let response = self.history.send(gateway.address, key, &[]).await;
                        is_final(response.as_ref()).then_some(())
                    };
                    try_wait_until(attempt).await.ok_or_else(|| format!("{key}: no final response"))?;
                }
                Ok(())
            });
            join_all(requests).await.into_iter().collect::<Result<(), String>>()?;
        }
        Ok(())
    }

    /// Checks the history against the upstream and the store.
    pub(super) fn check(&self, fixture: &Fixture) -> Result<Stats, String> {
        self.history.check(&fixture.upstream, &fixture.records())
    }
}

/// Returns whether a retry would get the same response.
fn is_final(response: Option<&TestResponse>) -> bool {
    response.is_some_and(|response| matches!(response.problem(), None | Some("outcome-unknown")))
}
