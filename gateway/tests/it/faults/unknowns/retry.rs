//! `on_unknown = "retry"` with an idempotent upstream.
//!
//! The upstream may execute a key several times, but only the first execution takes effect. A gateway
//! checks its claim before connecting and before sending, so the fault points `before_send@2` and
//! `after_check@2` surround the second check.
//!
//! The tests kill or pause the gateway that holds the claim (the owner) and let another take over.

use futures_util::future::join_all;
use oncekey_testkit::TestResponse;

use super::{CrashLoop, KEY};
use crate::faults::fixture::{Fixture, Gateway, GatewayBuilder};
use crate::faults::history::{SCOPE, Stats, assert_caught};

/// Fault points around each step of an execution.
const KILL_POINTS: [&str; 7] =
    ["before_claim", "after_claim", "before_send", "before_send@2", "after_check@2", "before_record", "before_reply"];

fn configure(fixture: &Fixture) -> GatewayBuilder {
    fixture.gateway().set("on_unknown", "retry")
}

/// The result of a series of kills.
struct AfterKills {
    checked: Result<Stats, String>,
    /// The number of times that the operation took effect at the upstream.
    effects: u32,
    /// The record's attempt count.
    attempts: u64,
}

/// Kills up to `kills` gateways at `point`, then finishes on a healthy one.
async fn kill_repeatedly(fixture: Fixture, builder: &GatewayBuilder, point: &str, kills: usize) -> AfterKills {
    let scenario = CrashLoop::new(fixture);
    scenario.kill_at(builder, &vec![point; kills]).await;
    let (checked, records) = scenario.finish(builder).await;
    let attempts = records.by_key.get(KEY).map_or(0, |row| row.attempts);
    AfterKills { checked, effects: scenario.fixture.upstream.effects(SCOPE, KEY), attempts }
}

#[tokio::test]
#[ignore = "slow"]
async fn operation_takes_effect_once_despite_kills() {
    join_all(KILL_POINTS.map(async |point| {
        // Three attempts may be killed, and the fourth finishes.
        let fixture = Fixture::idempotent().await.with_max_executions(4);
        let builder = configure(&fixture);
        let result = kill_repeatedly(fixture, &builder, point, 3).await;
        let stats = result.checked.and_then(Stats::all_completed).unwrap_or_else(|error| panic!("{point}: {error}"));
        let (executions, attempts) = match point {
            "before_claim" | "before_reply" => (1, 1),
            "before_record" => (4, 4),
            _ => (1, 4),
        };
        assert_eq!(stats.executions, executions, "{point}");
        assert_eq!(result.attempts, attempts, "{point}");
        assert_eq!(result.effects, 1, "{point}");
    }))
    .await;
}

#[tokio::test]
async fn control_non_idempotent_upstream() {
    let fixture = Fixture::new().await.with_max_executions(2);
    let builder = configure(&fixture);
    assert_caught(kill_repeatedly(fixture, &builder, "before_record", 1).await.checked, "took effect 2 times");
}

/// Kills each gateway after it executes, for more rounds than `max_attempts` allows.
async fn kill_past_max_attempts(max_attempts: &str) -> AfterKills {
    let fixture = Fixture::idempotent().await.with_max_executions(2);
    let builder = configure(&fixture).set("max_attempts", max_attempts);
    kill_repeatedly(fixture, &builder, "before_record", 4).await
}

#[tokio::test]
async fn outcome_stays_unknown_after_max_attempts() {
    let result = kill_past_max_attempts("2").await;
    let stats = result.checked.expect("history should be consistent");
    assert_eq!(stats.executions, 2, "{stats:?}");
    assert_eq!(stats.unknown, 1, "{stats:?}");
    assert_eq!(result.attempts, 2, "{stats:?}");
}

#[tokio::test]
async fn control_allowing_another_attempt() {
    assert_caught(kill_past_max_attempts("3").await.checked, "executed 3 times");
}

struct PauseScenario {
    fixture: Fixture,
    peer: Gateway,
}

impl PauseScenario {
    /// Starts a scenario and an owner that pauses at the fault point `pause_at`, if any.
    async fn new(fixture: Fixture, pause_at: Option<&str>) -> (Self, Gateway) {
        // `take_over` expects its first retry to wait on a valid claim and get `outcome-unknown`. With
        // a shorter lease, the claim might already have expired, and that retry would execute.
        let builder = || configure(&fixture).set("node_lease", "4s");
        let mut owner = builder();
        if let Some(point) = pause_at {
            owner = owner.fault(&format!("{point}=stop"));
        }
        let (owner, peer) = (owner.start().await, builder().start().await);
        (Self { fixture, peer }, owner)
    }

    /// Retries on the peer until it takes over the claim and executes.
    async fn take_over(&self) {
        let unknown = self.fixture.send(self.peer.address, KEY, &[]).await.expect("response");
        assert_eq!(unknown.problem(), Some("outcome-unknown"), "{unknown:?}");
        assert_eq!(unknown.header("retry-after"), Some("2"), "{unknown:?}");
        let executed = self.fixture.send(self.peer.address, KEY, &[]).await.expect("response");
        assert_eq!((executed.status.as_u16(), executed.is_replay()), (201, false), "{executed:?}");
    }

    /// Sends a request to the owner and takes it over while the owner is paused at its fault point.
    async fn take_over_at_pause(&self, owner: &mut Gateway) -> Option<TestResponse> {
        let request = self.fixture.send(owner.address, KEY, &[]);
        let takeover = async {
            self.fixture.wait_for_pause(owner).await;
            self.take_over().await;
            owner.process.resume().expect("SIGCONT");
        };
        let (response, ()) = tokio::join!(request, takeover);
        response
    }

    async fn check(self, owner: &Gateway) -> Result<Stats, String> {
        for gateway in [owner, &self.peer] {
            self.fixture.send(gateway.address, KEY, &[]).await;
        }
        self.fixture.check(&self.peer.records().await)
    }
}

/// Pauses the owner before its first byte while the peer executes.
async fn take_over_before_send(point: &str) -> Result<Stats, String> {
    let (scenario, mut owner) = PauseScenario::new(Fixture::new().await, Some(point)).await;
    let response = scenario.take_over_at_pause(&mut owner).await;
    let response = response.expect("owner response");
    assert!(response.is_replay(), "{response:?}");
    scenario.check(&owner).await
}

#[tokio::test]
async fn resumed_owner_does_not_send_after_takeover() {
    for point in ["before_send", "before_send@2"] {
        let stats = take_over_before_send(point).await.expect("history should be consistent");
        assert_eq!((stats.executions, stats.completed), (1, 1), "{point}");
    }
}

/// Pauses the owner between its last claim check and the first byte. It cannot notice the takeover
/// there, so both gateways send the request and only the upstream can prevent a second effect.
async fn take_over_after_check(fixture: Fixture) -> Result<Stats, String> {
    let (scenario, mut owner) = PauseScenario::new(fixture.with_max_executions(2), Some("after_check@2")).await;
    let response = scenario.take_over_at_pause(&mut owner).await;
    assert!(response.is_some_and(|response| response.is_replay()), "late outcome should be rejected");
    scenario.check(&owner).await
}

#[tokio::test]
async fn idempotent_upstream_deduplicates_takeover_race() {
    let stats = take_over_after_check(Fixture::idempotent().await).await.expect("history should be consistent");
    assert_eq!((stats.executions, stats.completed), (2, 1));
}

#[tokio::test]
async fn control_takeover_race_with_non_idempotent_upstream() {
    assert_caught(take_over_after_check(Fixture::new().await).await, "took effect 2 times");
}

#[tokio::test]
async fn late_response_is_discarded_after_takeover() {
    let fixture = Fixture::idempotent().await.with_max_executions(2);
    let (scenario, mut owner) = PauseScenario::new(fixture, None).await;
    // `x-test-gate` holds the upstream's response to the owner until the peer has taken over.
    let address = owner.address;
    let takeover = async {
        scenario.fixture.upstream.wait_for_effects(1).await;
        scenario.fixture.pause(&mut owner);
        scenario.take_over().await;
        scenario.fixture.upstream.open_gate("response");
        owner.process.resume().expect("SIGCONT");
    };
    let (response, ()) = tokio::join!(scenario.fixture.send(address, KEY, &[("x-test-gate", "response")]), takeover);
    assert!(response.is_some_and(|response| response.is_replay()), "late outcome should be rejected");
    let stats = scenario.check(&owner).await.expect("history should be consistent");
    assert_eq!((stats.executions, stats.completed), (2, 1));
}
