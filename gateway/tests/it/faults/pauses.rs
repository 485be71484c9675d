//! Pauses a gateway (SIGSTOP) until its lease expires, and retries on a peer that shares its store.
//!
//! The *owner* is the gateway that holds the claim. It checks the claim twice, before connecting and
//! before sending, so the fault points `before_send@2` and `after_check@2` surround the second check.
//!
//! The owner resumes after the peer has reported an unknown outcome, and must not cause a second execution.

use futures_util::future::join_all;
use oncekey_testkit::TestResponse;

use super::fixture::{Fixture, Gateway};
use super::history::Stats;

const KEY: &str = "paused";

struct Scenario {
    fixture: Fixture,
    peer: Gateway,
}

impl Scenario {
    /// Starts a scenario on SQLite and an owner that pauses at `point`.
    async fn with_pause_at(point: &str) -> (Self, Gateway) {
        Self::start(Fixture::new().await, Some(point)).await
    }

    async fn start(fixture: Fixture, pause_at: Option<&str>) -> (Self, Gateway) {
        let mut owner = fixture.gateway();
        if let Some(point) = pause_at {
            owner = owner.fault(&format!("{point}=stop"));
        }
        let owner = owner.start().await;
        let peer = fixture.gateway().start().await;
        (Self { fixture, peer }, owner)
    }

    /// Sends a request, runs `action` while the owner is paused, and returns the response.
    async fn while_paused(&self, owner: &mut Gateway, action: impl Future<Output = ()>) -> TestResponse {
        let address = owner.address;
        let paused = async {
            self.fixture.wait_for_pause(owner).await;
            action.await;
            owner.process.resume().expect("SIGCONT");
        };
        let (response, ()) = tokio::join!(self.fixture.send(address, KEY, &[]), paused);
        response.expect("owner response")
    }

    async fn retry_on_peer(&self, expected_problem: Option<&str>) {
        let response = self.fixture.send(self.peer.address, KEY, &[]).await.expect("peer response");
        if let Some(code) = expected_problem {
            assert_eq!(response.problem(), Some(code), "{response:?}");
        }
    }

    /// Retries on both gateways, then checks the history against each one's view of the records.
    async fn check(self, owner: &Gateway) -> Result<Stats, String> {
        for gateway in [owner, &self.peer, owner, &self.peer] {
            self.fixture.send(gateway.address, KEY, &[]).await;
        }
        self.fixture.check(&self.peer.records().await)?;
        self.fixture.check(&owner.records().await)
    }

    fn executions(&self) -> u32 {
        self.fixture.upstream.total()
    }
}

/// What happened after the owner resumed.
struct Resumed {
    /// The execution count before the final retries.
    executions: u32,
    owner_response: TestResponse,
    checked: Result<Stats, String>,
}

/// Pauses the owner before it sends, until its claim expires and is marked unknown.
async fn mark_unknown_before_send(point: &str) -> Resumed {
    let (scenario, mut owner) = Scenario::with_pause_at(point).await;
    let response = scenario.while_paused(&mut owner, async {
        scenario.retry_on_peer(Some("outcome-unknown")).await;
        scenario.peer.sweep().await;
    });
    let owner_response = response.await;
    Resumed { executions: scenario.executions(), owner_response, checked: scenario.check(&owner).await }
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn resumed_owner_does_not_send_after_marked_unknown() {
    // Pause before connecting and just before the first byte.
    join_all(["before_send", "before_send@2"].map(async |point| {
        let resumed = mark_unknown_before_send(point).await;
        assert_eq!(resumed.executions, 0, "{point}");
        assert_eq!(resumed.owner_response.problem(), Some("upstream-unreachable"), "{point}");
        let stats = resumed.checked.expect("history should be consistent");
        // The owner recorded that it never sent the request, so a later retry was free to execute it.
        assert_eq!((stats.executions, stats.completed), (1, 1), "{point}");
    }))
    .await;
}

/// Pauses the owner before it sends. An operator resolves the record as failed, and the peer executes it.
async fn execute_on_peer_before_send() -> Result<Stats, String> {
    let (scenario, mut owner) = Scenario::with_pause_at("before_send@2").await;
    let resumed = scenario.while_paused(&mut owner, async {
        scenario.retry_on_peer(Some("outcome-unknown")).await;
        scenario.peer.resolve_failed(KEY).await;
        scenario.retry_on_peer(None).await;
        assert_eq!(scenario.executions(), 1);
    });
    resumed.await;
    scenario.check(&owner).await
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn resumed_owner_does_not_send_after_peer_executed() {
    let stats = execute_on_peer_before_send().await.expect("history should be consistent");
    assert_eq!((stats.executions, stats.completed), (1, 1));
}

/// Pauses the owner at `point` and retries on the peer, which reports an unknown outcome.
async fn retry_during_pause(point: &str) -> Result<Stats, String> {
    let (scenario, mut owner) = Scenario::with_pause_at(point).await;
    let response = scenario.while_paused(&mut owner, async {
        scenario.retry_on_peer(Some("outcome-unknown")).await;
    });
    let response = response.await;
    assert_eq!(response.status, 201, "{response:?}");
    scenario.check(&owner).await
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn late_outcome_of_expired_claim_is_replayed() {
    // Pause before the second claim check, just after it, and after the upstream has responded. No
    // sweep or operator changes the record here, so the resumed owner can still send and record.
    join_all(["before_send@2", "after_check@2", "before_record"].map(async |point| {
        let stats = retry_during_pause(point).await.expect("history should be consistent");
        assert_eq!(stats.executions, 1, "{point}");
        assert_eq!(stats.completed, 1, "{point}");
        assert_eq!(stats.unknown_responses, 1, "{point}");
    }))
    .await;
}

/// Pauses the owner while `x-test-gate` holds its request at the upstream. The gate opens, and the
/// upstream responds, before the owner resumes.
async fn pause_after_send() -> Result<Stats, String> {
    let (scenario, mut owner) = Scenario::start(Fixture::new().await, None).await;
    let address = owner.address;
    let paused = async {
        scenario.fixture.upstream.wait_for_requests(1).await;
        scenario.fixture.pause(&mut owner);
        scenario.retry_on_peer(Some("outcome-unknown")).await;
        scenario.fixture.upstream.open_gate("response");
        owner.process.resume().expect("SIGCONT");
    };
    let (response, ()) = tokio::join!(scenario.fixture.send(address, KEY, &[("x-test-gate", "response")]), paused);
    assert_eq!(response.map(|response| response.status.as_u16()), Some(201));
    scenario.check(&owner).await
}

#[tokio::test]
#[ignore = "depends on a short lease in real time"]
async fn response_received_while_paused_is_replayed() {
    let stats = pause_after_send().await.expect("history should be consistent");
    assert_eq!(stats.executions, 1);
    assert_eq!(stats.completed, 1);
    assert_eq!(stats.unknown_responses, 1);
}
