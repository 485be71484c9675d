//! Concurrent requests with one key cause one execution and get the same response.

use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_testkit::{Client, TestResponse, by_tier};
use tokio::sync::Barrier;

use super::fixture::{Fixture, Gateway};
use super::history::{History, Stats, assert_caught};

/// Clients that stay connected and start each round together.
struct ClientGroup {
    clients: Vec<Client>,
    history: History,
}

impl ClientGroup {
    /// Distributes the clients over the gateways round-robin.
    fn new(gateways: &[Gateway], clients: usize) -> Self {
        let addresses = gateways.iter().map(|gateway| gateway.address).cycle();
        Self { clients: addresses.map(Client::new).take(clients).collect(), history: History::default() }
    }

    /// Sends one key from all clients at once. Each must get the upstream's response.
    async fn run_round(&self, key: &str, delay: &str) -> Result<(), String> {
        let barrier = Arc::new(Barrier::new(self.clients.len()));
        let requests = self.clients.iter().map(|client| {
            let barrier = Arc::clone(&barrier);
            async move {
                barrier.wait().await;
                self.history.send_on(client, key, &[("x-test-delay-ms", delay)]).await
            }
        });
        for response in join_all(requests).await {
            check_created(response.as_ref()).map_err(|error| format!("{key}: {error}"))?;
        }
        self.history.send_on(&self.clients[0], key, &[]).await;
        Ok(())
    }
}

fn check_created(response: Option<&TestResponse>) -> Result<(), String> {
    match response {
        Some(response) if response.status == 201 => Ok(()),
        other => Err(format!("expected status 201, got {other:?}")),
    }
}

async fn run_sqlite_rounds(
    gateways: usize,
    clients: usize,
    rounds: usize,
    broken_rules: &str,
) -> Result<Stats, String> {
    run_rounds(&Fixture::new().await, gateways, clients, rounds, broken_rules).await
}

/// Starts gateways on the fixture's store and runs rounds of concurrent duplicate requests.
pub(super) async fn run_rounds(
    fixture: &Fixture,
    gateways: usize,
    clients: usize,
    rounds: usize,
    broken_rules: &str,
) -> Result<Stats, String> {
    // Lease expiry is not under test here.
    let builder = fixture.gateway().break_rules(broken_rules).set("lease", "30s");
    let gateways = join_all((0..gateways).map(|_| builder.start())).await;
    let group = ClientGroup::new(&gateways, clients);
    for number in 0..rounds {
        // Without a delay, late requests may find a completed record. With one, they all wait.
        let delay = if number % 2 == 0 { "0" } else { "10" };
        if let Err(error) = group.run_round(&format!("round-{number}"), delay).await {
            // A duplicate execution is a more useful error than a missing response.
            group.history.check(&fixture.upstream, &fixture.records())?;
            return Err(error);
        }
    }
    let stats = group.history.check(&fixture.upstream, &fixture.records())?;
    eprintln!("{rounds} rounds of {clients} clients on {} gateways: {stats}", gateways.len());
    assert_eq!(stats.executions as usize, rounds);
    stats.all_completed()
}

#[tokio::test]
async fn concurrent_requests_execute_once() {
    let keys = by_tier(30, 300);
    let stats = run_sqlite_rounds(1, 64, keys, "").await.expect("history should be consistent");
    assert_eq!((stats.completed, stats.replays), (keys, keys * 64));
}

#[tokio::test]
async fn concurrent_requests_execute_once_across_gateways() {
    let keys = by_tier(10, 60);
    let stats = run_sqlite_rounds(2, 64, keys, "").await.expect("history should be consistent");
    assert_eq!((stats.completed, stats.replays), (keys, keys * 64));
}

#[tokio::test]
async fn store_deduplicates_without_single_flight() {
    // With single-flight disabled, every request reaches the store.
    let stats = run_sqlite_rounds(1, 16, 20, "no_flights").await.expect("history should be consistent");
    assert_eq!((stats.completed, stats.replays), (20, 20 * 16));
}

#[tokio::test]
async fn control_granting_every_claim() {
    assert_caught(run_sqlite_rounds(1, 64, 10, "no_flights,grant_every_claim").await, "executed ");
    assert_caught(run_sqlite_rounds(2, 64, 10, "grant_every_claim").await, "executed ");
}
