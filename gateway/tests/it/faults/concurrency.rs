//! Concurrent requests with one key cause one execution and get the same response.
//!
//! Each round sends a new key from many clients at once.

use futures_util::future::join_all;
use oncekey_testkit::{Client, by_tier};

use super::fixture::Fixture;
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
async fn run_rounds(fixture: &Fixture, workload: Workload) -> Result<Stats, String> {
    // The fixture's one-second lease could expire under this load and cause `outcome-unknown`
    // responses.
    let builder = fixture.gateway().set("node_lease", "30s");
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
pub(super) async fn assert_executes_once(fixture: &Fixture, workload: Workload) {
    let stores = (fixture.store(), &fixture.lock_url);
    let result = run_rounds(fixture, workload).await;
    let stats = result.unwrap_or_else(|error| panic!("{stores:?}: {error}"));
    assert_eq!(stats.completed, workload.rounds, "{stores:?}");
    assert_eq!(stats.replays, workload.rounds * workload.clients, "{stores:?}");
}

#[tokio::test]
async fn concurrent_requests_execute_once() {
    // `by_tier` picks the larger number under `cargo xtask test --full`.
    let workload = Workload { gateways: 1, clients: 64, rounds: by_tier(30, 300) };
    assert_executes_once(&Fixture::new().await, workload).await;
}

#[tokio::test]
async fn concurrent_requests_execute_once_across_gateways() {
    let workload = Workload { gateways: 2, clients: 64, rounds: by_tier(10, 60) };
    assert_executes_once(&Fixture::new().await, workload).await;
}

#[tokio::test]
async fn store_deduplicates_with_one_client_per_gateway() {
    // No gateway has duplicates to merge, so every request reaches the store.
    let workload = Workload { gateways: 8, clients: 8, rounds: 20 };
    assert_executes_once(&Fixture::new().await, workload).await;
}

#[tokio::test]
async fn control_separate_stores() {
    let fixture = Fixture::on_store("memory:".to_owned()).await;
    let builder = fixture.gateway();
    let gateways = [builder.start().await, builder.start().await];
    let clients = gateways.each_ref().map(|gateway| Client::new(gateway.address));
    run_round(&fixture.history, &clients, "k", "10").await.expect("both clients should get a response");
    assert_caught(fixture.check(&gateways[0].records().await), "executed 2 times");
}
