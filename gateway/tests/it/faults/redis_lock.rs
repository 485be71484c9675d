//! PostgreSQL with `redis_lock`. PostgreSQL grants all claims, so faults in Redis are harmless.
//!
//! Most tests damage Redis, retry a key and count the upstream's executions. The `x-test-gate` header keeps
//! a request running at the upstream until the test opens the gate, so that the fault happens during
//! execution.

use std::io;
use std::sync::Arc;

use oncekey_testkit::{RedisServer, by_tier, wait_until};

use super::concurrency::{Workload, assert_executes_once};
use super::fixture::Fixture;
use super::redis::{flush, restart};
use crate::server::{RedisVariant, blocking, start_postgres, start_redis};

/// Returns every Redis topology. `by_tier` picks its second argument under `cargo xtask test --full`,
/// so only that run includes Valkey.
fn variants() -> impl Iterator<Item = RedisVariant> {
    [RedisVariant::Redis, RedisVariant::Sentinels, RedisVariant::Cluster]
        .into_iter()
        .chain(by_tier(None, Some(RedisVariant::Valkey)))
}

#[tokio::test]
#[ignore = "needs Redis Cluster"]
async fn concurrent_requests_execute_once() {
    let workload = Workload { gateways: 2, clients: 128, rounds: by_tier(4, 20) };
    for variant in variants() {
        let fixture = Fixture::on_locked_postgres(variant).await;
        assert_executes_once(&fixture, workload).await;
    }
}

#[tokio::test]
#[ignore = "needs Redis Cluster"]
async fn store_deduplicates_with_one_client_per_gateway() {
    let workload = Workload { gateways: 6, clients: 6, rounds: by_tier(4, 10) };
    for variant in variants() {
        let fixture = Fixture::on_locked_postgres(variant).await;
        assert_executes_once(&fixture, workload).await;
    }
}

/// Injects a Redis fault during execution and retries. Returns the execution count.
async fn executions_after_fault(fault: fn(&RedisServer) -> io::Result<()>) -> u32 {
    let server = start_redis("").await;
    let fixture = Fixture::on_postgres().await.with_redis_lock(server.url());
    // With `duplicate_wait` at zero, retries return at once, so the test can go on to open the gate. With
    // `replay_cache_ttl` at zero, no replay from the gateway's memory can hide a lost record.
    let builder = fixture.gateway().set("node_lease", "1m").set("duplicate_wait", "0s").set("replay_cache_ttl", "0s");
    let [owner, peer] = [builder.start().await, builder.start().await];
    let first = fixture.send(owner.address, "k", &[("x-test-gate", "response")]);
    let inject = async {
        fixture.upstream.wait_for_requests(1).await;
        fixture.send(peer.address, "k", &[]).await;
        let server = Arc::clone(&server);
        blocking(move || fault(&server)).await.expect("inject fault");
        fixture.send(peer.address, "k", &[]).await;
        fixture.upstream.open_gate("response");
    };
    tokio::join!(first, inject);
    fixture.send(peer.address, "k", &[]).await;
    fixture.upstream.total()
}

/// Lowers the memory limit so that Redis evicts its keys.
fn evict(server: &RedisServer) -> io::Result<()> {
    server.command(&["CONFIG", "SET", "maxmemory-policy", "allkeys-random"])?;
    server.command(&["CONFIG", "SET", "maxmemory", "1"]).map(drop)
}

#[tokio::test]
async fn redis_faults_cause_no_duplicates() {
    let (kill, pause) = (|server: &RedisServer| server.kill(), |server: &RedisServer| server.pause(true));
    for fault in [flush, restart, evict, kill, pause] {
        assert_eq!(executions_after_fault(fault).await, 1);
    }
}

/// Every round requires that all clients get the upstream's response and that it executes once.
#[tokio::test]
#[ignore = "slow"]
async fn flushing_and_killing_redis_under_load_is_invisible_to_clients() {
    let workload = Workload { gateways: 2, clients: 64, rounds: by_tier(60, 300) };
    let kill = |server: &RedisServer| server.kill();
    for faults in [vec![flush as fn(&RedisServer) -> io::Result<()>; 20], vec![restart, flush, restart, kill]] {
        let server = start_redis("").await;
        let fixture = Fixture::on_postgres().await.with_redis_lock(server.url());
        let inject = async {
            for (number, fault) in faults.iter().copied().enumerate() {
                // Spread the faults over the rounds, each of which executes one request.
                let round = u32::try_from(1 + number * workload.rounds / faults.len()).expect("few rounds");
                fixture.upstream.wait_for_requests(round).await;
                let server = Arc::clone(&server);
                blocking(move || fault(&server)).await.expect("inject fault");
            }
        };
        tokio::join!(assert_executes_once(&fixture, workload), inject);
    }
}

/// Sends duplicates of a running request to another gateway, one at a time, until `is_expected` accepts the number of
/// statements that PostgreSQL ran during one of them.
///
/// No single duplicate has to qualify. On a busy machine, a gateway polls less often, and also polls if Redis is slow.
async fn wait_for_duplicate_with(redis: Option<&RedisServer>, is_expected: fn(i64) -> bool) {
    let postgres = start_postgres("shared_preload_libraries = 'pg_stat_statements'\n").await;
    let database = postgres.database().await.expect("create database");
    let mut fixture = Fixture::on_store(postgres.url(&database)).await;
    fixture.lock_url = redis.map(|redis| redis.url());
    let builder = fixture.gateway().set("duplicate_wait", "2s").set("node_lease", "5m");
    let [owner, peer] = [builder.start().await, builder.start().await];
    postgres.execute(&database, "CREATE EXTENSION pg_stat_statements").await.expect("create extension");
    let first = fixture.send(owner.address, "k", &[("x-test-gate", "response")]);
    let duplicate = async || {
        postgres.execute(&database, "SELECT pg_stat_statements_reset()").await.expect("reset statistics");
        assert_eq!(fixture.send(peer.address, "k", &[]).await.expect("response").status, 503);
        let count = "SELECT coalesce(sum(calls), 0)::bigint FROM pg_stat_statements \
            WHERE query NOT LIKE '%pg_stat_statements%'";
        is_expected(postgres.number(&database, count).await.expect("count")).then_some(())
    };
    let repeat = async {
        fixture.upstream.wait_for_requests(1).await;
        wait_until("a duplicate with the expected number of statements", duplicate).await;
        fixture.upstream.open_gate("response");
    };
    tokio::join!(first, repeat);
    assert!(fixture.send(peer.address, "k", &[]).await.expect("response").is_replay());
}

#[tokio::test]
async fn waiting_duplicates_rarely_query_postgres() {
    // With the lock, a duplicate reads its record once a second. Without it, it polls up to 40 times as often.
    const FEW: i64 = 10;
    let redis = start_redis("").await;
    wait_for_duplicate_with(Some(&redis), |statements| statements <= FEW).await;
    wait_for_duplicate_with(None, |statements| statements > FEW).await;
}
