//! Concurrent requests with one key cause one execution and get the same response.
//!
//! Each round sends a new key from many clients at once. `Fixture::check` then compares the responses
//! with the upstream's executions and the records. To show that a violation would be noticed, each
//! `control_*` test enables a deliberate bug from `oncekey_store::fault` (`broken_rules`).

use futures_util::future::join_all;
use oncekey_testkit::{Client, by_tier};

use super::fixture::{Fixture, NO_BROKEN_RULES};
use super::history::{History, Stats, all_created, assert_caught};

/// The size of a scenario. Each round sends one new key from all clients at once, and then retries it.
#[derive(Clone, Copy)]
pub(super) struct Workload {
    pub(super) gateways: usize,
    /// The clients are spread evenly over the gateways.
    pub(super) clients: usize,
    pub(super) rounds: usize,
}

/// Sends one key from all clients at once. Each must get the upstream's response.
async fn run_round(history: &History, clients: &[Client], key: &str, delay_ms: &str) -> Result<(), String> {
    let script = [("x-test-delay-ms", delay_ms)];
    let responses = join_all(clients.iter().map(|client| history.send_on(client, key, &script))).await;
    if !all_created(&responses) {
        return Err(format!("{key}: expected status 201, got {responses:?}"));
    }
    history.send_on(&clients[0], key, &[]).await;
    Ok(())
}

/// Starts gateways on the fixture's store and runs rounds of concurrent duplicate requests.
pub(super) async fn run_rounds(fixture: &Fixture, workload: Workload, broken_rules: &str) -> Result<Stats, String> {
    // The fixture's one-second lease could expire under this load and cause `outcome-unknown`
    // responses.
    let builder = fixture.gateway().break_rules(broken_rules).set("lease", "30s");
    let gateways = join_all((0..workload.gateways).map(|_| builder.start())).await;
    let clients: Vec<_> =
        gateways.iter().cycle().take(workload.clients).map(|gateway| Client::new(gateway.address)).collect();
    for number in 0..workload.rounds {
        // Without a delay, late requests may find a completed record. With one, they all wait.
        let delay_ms = if number % 2 == 0 { "0" } else { "10" };
        if let Err(error) = run_round(&fixture.history, &clients, &format!("round-{number}"), delay_ms).await {
            // A duplicate execution is a more useful error than a missing response.
            fixture.check(&fixture.records())?;
            return Err(error);
        }
    }
    let stats = fixture.check(&fixture.records())?;
    assert_eq!(stats.executions as usize, workload.rounds);
    stats.all_completed()
}

/// Runs the rounds and asserts that every request but the first of each round got a replay.
pub(super) async fn assert_executes_once(fixture: &Fixture, workload: Workload, broken_rules: &str) {
    let stores = (fixture.store(), &fixture.lock_url);
    let result = run_rounds(fixture, workload, broken_rules).await;
    let stats = result.unwrap_or_else(|error| panic!("{stores:?}: {error}"));
    assert_eq!(stats.completed, workload.rounds, "{stores:?}");
    assert_eq!(stats.replays, workload.rounds * workload.clients, "{stores:?}");
}

#[tokio::test]
async fn concurrent_requests_execute_once() {
    // `by_tier` picks the larger number under `cargo xtask test --full`.
    let workload = Workload { gateways: 1, clients: 64, rounds: by_tier(30, 300) };
    assert_executes_once(&Fixture::new().await, workload, NO_BROKEN_RULES).await;
}

#[tokio::test]
async fn concurrent_requests_execute_once_across_gateways() {
    let workload = Workload { gateways: 2, clients: 64, rounds: by_tier(10, 60) };
    assert_executes_once(&Fixture::new().await, workload, NO_BROKEN_RULES).await;
}

#[tokio::test]
async fn store_deduplicates_without_single_flight() {
    // With single-flight disabled, every request reaches the store.
    let workload = Workload { gateways: 1, clients: 16, rounds: 20 };
    assert_executes_once(&Fixture::new().await, workload, "disable_single_flight").await;
}

#[tokio::test]
async fn control_detects_duplicate_execution() {
    // One gateway merges duplicates before they reach the store, which hides the bug unless
    // single-flight is off too. Two gateways each make a claim, so there the bug shows by itself.
    for (gateways, broken_rules) in [(1, "disable_single_flight,grant_every_claim"), (2, "grant_every_claim")] {
        let workload = Workload { gateways, clients: 64, rounds: 10 };
        assert_caught(run_rounds(&Fixture::new().await, workload, broken_rules).await, "executed ");
    }
}
