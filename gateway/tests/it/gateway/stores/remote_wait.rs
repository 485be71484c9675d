//! Duplicates that wait for another node's outcome: wake-ups and load on the server.
//!
//! One node executes a request, which `x-test-gate` holds at the upstream. A second node receives the
//! duplicates and polls PostgreSQL through a proxy that counts its statements.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CommitFaultProxy, CountingUpstream, Pooler, PostgresServer, by_tier, wait_until};
use tokio::time::Instant;

use crate::gateway::harness::{Gateway, order};
use crate::server::{blocking, database};

const SETTINGS: &str = "[defaults]\nduplicate_wait = \"50s\"\n";

/// `by_tier` picks the larger number under `cargo xtask test --full`.
fn wake_up_count() -> u32 {
    by_tier(20, 200)
}

/// Minimum time between a node's polls, regardless of the number of waiters.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// SQL fragment that identifies the polling statement.
const POLL_SQL: &str = "AS wanted";

/// Asserts that a duplicate on another node gets a replay, whenever the outcome is recorded.
async fn assert_wakes_waiter(server: SocketAddr) {
    let upstream = CountingUpstream::start().await;
    let database = database().await;
    let proxy = CommitFaultProxy::start(server).await;
    let owner = Gateway::on_store(&PostgresServer::url_at(server, &database), &upstream.url(), SETTINGS).await;
    let peer = Gateway::on_store(&proxy.url(&database), &upstream.url(), SETTINGS).await;
    for number in 0..wake_up_count() {
        let request = order(&format!("key-{number}"));
        let gate = format!("gate-{number}");
        let gated = request.clone().header("x-test-gate", &gate);
        let first = owner.send_in_background(&gated);
        upstream.wait_for_requests(number + 1).await;
        let before = proxy.statements(POLL_SQL);
        let duplicate = peer.send_in_background(&request);
        wait_until("a poll", async || (proxy.statements(POLL_SQL) > before).then_some(())).await;
        // Vary the delay to cover the whole poll interval. Multiplying by a prime scatters the delays.
        tokio::time::sleep(Duration::from_micros(u64::from(number) * 7919 % 25_000)).await;
        upstream.open_gate(&gate);
        let (first, duplicate) = tokio::join!(first, duplicate);
        assert_eq!((first.status.as_u16(), first.is_replay()), (201, false));
        assert_eq!((duplicate.status.as_u16(), duplicate.is_replay()), (201, true));
        assert_eq!(duplicate.body, first.body);
    }
    assert_eq!(upstream.total(), wake_up_count());
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn remote_outcome_wakes_waiter_through_pgbouncer() {
    let pooler = blocking(|| Pooler::start(&POSTGRES_15)).await.expect("start server");
    assert_wakes_waiter(pooler.address()).await;
}

/// A node sends one statement per poll and holds no connection per waiter.
#[tokio::test]
async fn waiters_share_one_poll() {
    const KEYS: usize = 150;
    let upstream = CountingUpstream::start().await;
    let database = database().await;
    let proxy = CommitFaultProxy::start(POSTGRES_15.address()).await;
    let owner = Gateway::on_store(&POSTGRES_15.url(&database), &upstream.url(), SETTINGS).await;
    let peer = Gateway::on_store(&proxy.url(&database), &upstream.url(), SETTINGS).await;
    let polls = || proxy.statements(POLL_SQL);
    let orders: Vec<_> = (0..KEYS).map(|number| order(&format!("key-{number}"))).collect();
    let first = join_all(orders.iter().map(|request| owner.send(&request.clone().header("x-test-gate", "response"))));
    let monitor = async {
        // Each duplicate first tries to claim. After ten polls with no other statement, all of them
        // are waiting.
        let other_statements = || proxy.statements("") - polls();
        wait_until("all duplicates to be waiting", async || {
            let (polls_before, other_before) = (polls(), other_statements());
            wait_until("ten polls", async || (polls() >= polls_before + 10).then_some(())).await;
            (other_statements() == other_before).then_some(())
        })
        .await;
        let start = Instant::now();
        let before = polls();
        wait_until("forty polls", async || (polls() >= before + 40).then_some(())).await;
        let polls = polls() - before;
        let elapsed = start.elapsed();
        // Allow one extra poll at each end of the measured period.
        assert!(
            u128::from(polls) <= elapsed.as_millis() / POLL_INTERVAL.as_millis() + 2,
            "{polls} polls in {elapsed:?}"
        );
        let check_connections = "DO $$ BEGIN ASSERT (SELECT count(*) FROM pg_stat_activity \
            WHERE datname = current_database() AND application_name = 'oncekey') <= 8; END $$";
        POSTGRES_15.execute(&database, check_connections).await.expect("at most four connections per gateway");
        upstream.open_gate("response");
    };
    let duplicates = async {
        upstream.wait_for_requests(u32::try_from(KEYS).expect("value should fit")).await;
        let requests = orders.iter().chain(&orders).map(|request| peer.send(request));
        let (responses, ()) = tokio::join!(join_all(requests), monitor);
        responses
    };
    let (first, duplicates) = tokio::join!(first, duplicates);
    for (responses, replay) in [(first, false), (duplicates, true)] {
        for response in responses {
            assert_eq!((response.status.as_u16(), response.is_replay()), (201, replay));
        }
    }
}
