//! Duplicates that wait for another node's outcome: wake-up latency and load on the server.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CommitFaultProxy, CountingUpstream, Pooler, PostgresServer, by_tier, wait_until};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use super::harness::{Gateway, order};
use crate::server::database;

const SETTINGS: &str = "[defaults]\nwait = \"50s\"\n";

fn wake_up_count() -> u32 {
    by_tier(20, 200)
}

/// Minimum time between a node's polls, regardless of the number of waiters.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// SQL fragment that identifies the polling statement.
const POLL_SQL: &str = "AS wanted";

/// Returns the sorted delays between the original response on one node and the replay on another.
/// The original response implies that the outcome is recorded.
async fn measure_wake_ups(server: SocketAddr) -> Vec<Duration> {
    let (upstream, database, proxy) =
        (CountingUpstream::start().await, database().await, CommitFaultProxy::start(server).await);
    let one = Gateway::on_store(&PostgresServer::url_at(server, &database), &upstream.url(), SETTINGS).await;
    let two = Gateway::on_store(&proxy.url(&database), &upstream.url(), SETTINGS).await;
    let mut latencies = Vec::new();
    for number in 0..wake_up_count() {
        let call = order(&format!("key-{number}"));
        let gate = format!("gate-{number}");
        let gated = call.clone().header("x-test-gate", &gate);
        let first = async {
            let response = one.send(&gated).await;
            (response, Instant::now())
        };
        let duplicate = async {
            upstream.wait_for_requests(number + 1).await;
            let woken = async {
                let response = two.send(&call).await;
                (response, Instant::now())
            };
            let release = async {
                let before = proxy.statements(POLL_SQL);
                wait_until("a poll", || std::future::ready((proxy.statements(POLL_SQL) > before).then_some(()))).await;
                // Vary the delay to cover the whole poll interval.
                tokio::time::sleep(Duration::from_micros(u64::from(number) * 7919 % 25_000)).await;
                upstream.open_gate(&gate);
            };
            tokio::join!(woken, release).0
        };
        let ((first, recorded), (duplicate, woken)) = tokio::join!(first, duplicate);
        assert_eq!((first.status.as_u16(), first.is_replay()), (201, false));
        assert_eq!((duplicate.status.as_u16(), duplicate.is_replay()), (201, true));
        assert_eq!(duplicate.body, first.body);
        latencies.push(woken.saturating_duration_since(recorded));
    }
    assert_eq!(upstream.total(), wake_up_count());
    latencies.sort_unstable();
    latencies
}

fn print_latencies(label: &str, latencies: &[Duration]) {
    let percentile = |percent: usize| latencies[latencies.len() * percent / 100];
    eprintln!(
        "{} wake-ups across nodes, {label}: p50 {:?}, p90 {:?}, p99 {:?}",
        latencies.len(),
        percentile(50),
        percentile(90),
        percentile(99),
    );
}

#[tokio::test]
async fn remote_outcome_wakes_waiter() {
    print_latencies("directly", &measure_wake_ups(POSTGRES_15.address()).await);
}

#[tokio::test]
async fn remote_outcome_wakes_waiter_through_pgbouncer() {
    let pooler = spawn_blocking(|| Pooler::start(&POSTGRES_15)).await.expect("join task").expect("start server");
    print_latencies("through PgBouncer", &measure_wake_ups(pooler.address()).await);
}

/// A node sends one statement per poll and holds no connection per waiter.
#[tokio::test]
async fn waiters_share_one_poll() {
    const KEYS: usize = 150;
    let (upstream, database) = (CountingUpstream::start().await, database().await);
    let proxy = CommitFaultProxy::start(POSTGRES_15.address()).await;
    let one = Gateway::on_store(&POSTGRES_15.url(&database), &upstream.url(), SETTINGS).await;
    let two = Gateway::on_store(&proxy.url(&database), &upstream.url(), SETTINGS).await;
    let polls = || proxy.statements(POLL_SQL);
    let calls: Vec<_> = (0..KEYS).map(|number| order(&format!("key-{number}"))).collect();
    let first = join_all(calls.iter().map(|call| {
        let (client, gated) = (one.client(), call.clone().header("x-test-gate", "shut"));
        async move { client.call(&gated).await }
    }));
    let monitor = async {
        // Each duplicate first tries to claim. After ten polls with no other statement, all of them
        // are waiting.
        let others = || proxy.statements("") - polls();
        wait_until("all duplicates to be waiting", async || {
            let (polls_before, others_before) = (polls(), others());
            wait_until("ten polls", async || (polls() >= polls_before + 10).then_some(())).await;
            (others() == others_before).then_some(())
        })
        .await;
        let (start, before, all_before) = (Instant::now(), polls(), proxy.statements(""));
        wait_until("forty polls", || std::future::ready((polls() >= before + 40).then_some(()))).await;
        let (elapsed, polls, all) = (start.elapsed(), polls() - before, proxy.statements("") - all_before);
        eprintln!("{} waiters on one node: {polls} polls, {all} statements in {elapsed:?}", 2 * KEYS);
        assert!(
            u128::from(polls) <= elapsed.as_millis() / POLL_INTERVAL.as_millis() + 2,
            "{polls} polls in {elapsed:?}"
        );
        let check_connections = "DO $$ BEGIN ASSERT (SELECT count(*) FROM pg_stat_activity \
            WHERE datname = current_database() AND application_name = 'oncekey') <= 8; END $$";
        POSTGRES_15.execute(&database, check_connections).await.expect("at most four connections per gateway");
        upstream.open_gate("shut");
    };
    let duplicates = async {
        upstream.wait_for_requests(u32::try_from(KEYS).expect("value should fit")).await;
        let requests = calls.iter().chain(&calls).map(|call| {
            let client = two.client();
            async move { client.call(call).await }
        });
        tokio::join!(join_all(requests), monitor).0
    };
    let (first, duplicates) = tokio::join!(first, duplicates);
    for (responses, replay) in [(first, false), (duplicates, true)] {
        for response in responses {
            let response = response.expect("response");
            assert_eq!((response.status.as_u16(), response.is_replay()), (201, replay));
        }
    }
}
