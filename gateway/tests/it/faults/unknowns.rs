//! Recovery from unknown outcomes with the `retry` policy, after repeated kills or a
//! pause longer than the lease.

mod retry;

use oncekey_testkit::{TestResponse, wait_until};

use super::fixture::{Fixture, GatewayBuilder, Records};
use super::history::Stats;

const KEY: &str = "unknown";

/// Retries one key while successive gateways are killed.
struct CrashLoop {
    fixture: Fixture,
    /// Headers that control the upstream, sent with every request.
    script: &'static [(&'static str, &'static str)],
}

impl CrashLoop {
    fn new(fixture: Fixture) -> Self {
        Self { fixture, script: &[] }
    }

    /// For each fault point, starts a gateway and retries until it is killed there. Stops early if
    /// the outcome becomes final first.
    async fn kill_at(&self, builder: &GatewayBuilder, points: &[&str]) {
        for point in points {
            let mut gateway = builder.clone().fault(&format!("{point}=kill")).start().await;
            let response = self.retry_until(gateway.address, |response| response.is_none_or(is_final)).await;
            if response.is_some() {
                gateway.process.kill9().await.expect("SIGKILL");
                return;
            }
            gateway.wait_for_kill().await;
        }
    }

    /// Retries on a healthy gateway until the outcome is final, then checks the history.
    async fn finish(&self, builder: &GatewayBuilder) -> (Result<Stats, String>, Records) {
        let gateway = builder.start().await;
        self.retry_until(gateway.address, |response| response.is_some_and(is_final)).await;
        let records = gateway.records().await;
        (self.fixture.check(&records), records)
    }

    async fn retry_until(
        &self,
        address: std::net::SocketAddr,
        done: impl Fn(Option<&TestResponse>) -> bool,
    ) -> Option<TestResponse> {
        wait_until("a final result", async || {
            let response = self.fixture.send(address, KEY, self.script).await;
            done(response.as_ref()).then_some(response)
        })
        .await
    }
}

/// Returns whether the response is a replay or an unknown outcome that will not be retried.
fn is_final(response: &TestResponse) -> bool {
    let held = response.problem() == Some("outcome-unknown") && response.header("retry-after").is_none();
    response.is_replay() || held
}
