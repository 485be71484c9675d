//! PostgreSQL with a Redis cache tier. With `fast_mode = "cache"`, PostgreSQL grants all claims and
//! Redis faults are harmless. With `"lock"`, Redis grants claims and can lose them.
//!
//! Most tests damage Redis, retry a key and count the upstream's executions. The `x-test-gate` header
//! keeps a request running at the upstream until the test opens the gate, so that the fault happens
//! during execution. To show that a violation would be noticed, each `control_*` test enables a
//! deliberate bug from `oncekey_store::fault` (`broken_rules`).

use std::io;
use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, RedisCluster, RedisRelease, RedisServer, TestRequest, by_tier, wait_until};
use tokio::task::spawn_blocking;

use super::concurrency::{Workload, assert_executes_once, run_rounds};
use super::fixture::{Fixture, NO_BROKEN_RULES};
use super::history::{SCOPE, assert_caught};
use super::kills::{assert_reexecution_caught, assert_survives_kills};
use super::redis::{ReplicaPair, flush, restart};
use crate::server::{RedisVariant, blocking, start_postgres, start_redis};

/// Returns every Redis topology. `by_tier` picks its second argument under `cargo xtask test --full`,
/// so only that run includes Valkey.
fn variants() -> impl Iterator<Item = RedisVariant> {
    [RedisVariant::Redis, RedisVariant::Sentinels, RedisVariant::Cluster]
        .into_iter()
        .chain(by_tier(None, Some(RedisVariant::Valkey)))
}

#[tokio::test]
async fn concurrent_requests_execute_once() {
    let workload = Workload { gateways: 2, clients: 128, rounds: by_tier(4, 20) };
    for variant in variants() {
        let fixture = Fixture::on_tiers(variant).await;
        assert_executes_once(&fixture, workload, NO_BROKEN_RULES).await;
    }
}

#[tokio::test]
async fn store_deduplicates_without_single_flight() {
    let workload = Workload { gateways: 2, clients: 32, rounds: by_tier(4, 10) };
    for variant in variants() {
        let fixture = Fixture::on_tiers(variant).await;
        assert_executes_once(&fixture, workload, "disable_single_flight").await;
    }
}

#[tokio::test]
async fn control_granting_claims_from_cache() {
    let fixture = Fixture::on_tiers(RedisVariant::Redis).await;
    let workload = Workload { gateways: 2, clients: 64, rounds: 10 };
    assert_caught(run_rounds(&fixture, workload, "grant_on_cache_miss").await, "executed ");
}

#[tokio::test]
async fn kill_causes_no_duplicates() {
    for variant in variants() {
        assert_survives_kills(2, || Fixture::on_tiers(variant)).await;
    }
}

#[tokio::test]
async fn control_executing_expired_claim() {
    assert_reexecution_caught(Fixture::on_tiers(RedisVariant::Redis).await).await;
}

#[tokio::test]
async fn cluster_failover_and_resharding_cause_no_duplicates() {
    const KEYS: usize = 60;
    let cluster = spawn_blocking(|| RedisCluster::start(RedisRelease::Redis7, ""));
    let cluster = Arc::new(cluster.await.expect("join task").expect("start cluster"));
    let fixture = Fixture::on_postgres().await.with_cache(cluster.url());
    let fault = spawn_blocking({
        let cluster = Arc::clone(&cluster);
        move || -> io::Result<()> {
            // Move three arbitrary hash slots from node 0 to node 1, then make node 2 fail over.
            for slot in [100, 200, 300] {
                cluster.move_slot(slot, 0, 1)?;
            }
            cluster.nodes[2].kill()?;
            cluster.wait_for_failover(2)
        }
    });
    let workload = Workload { gateways: 2, clients: 64, rounds: KEYS };
    let (stats, fault_result) = tokio::join!(run_rounds(&fixture, workload, NO_BROKEN_RULES), fault);
    fault_result.expect("join task").expect("inject fault");
    let stats = stats.expect("history should be consistent");
    assert_eq!((stats.completed, stats.replays), (KEYS, KEYS * workload.clients));
}

/// Injects a Redis fault during execution and retries. Returns the execution count.
async fn executions_after_fault(mode: &str, settings: &'static str, fault: fn(&RedisServer) -> io::Result<()>) -> u32 {
    let server = start_redis(settings).await;
    let fixture = Fixture::on_postgres().await.with_cache(server.url());
    // With `wait` at zero, retries return at once, so the test can go on to open the gate. With
    // `cache_for` at zero, no replay from the gateway's memory can hide a lost record.
    let builder = fixture.gateway().set("lease", "1m").set("fast_mode", mode).set("wait", "0s").set("cache_for", "0s");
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
async fn cache_faults_cause_no_duplicates() {
    let (kill, pause) = (|server: &RedisServer| server.kill(), |server: &RedisServer| server.pause(true));
    for fault in [flush, restart, evict, kill, pause] {
        assert_eq!(executions_after_fault("cache", "", fault).await, 1);
    }
}

/// In lock mode, a running claim exists only in Redis. If Redis loses it, a retry executes again, which
/// makes the mode unsuitable for payments.
#[tokio::test]
async fn lock_mode_executes_again_after_losing_claim() {
    for fault in [flush, restart] {
        assert_eq!(executions_after_fault("lock", "", fault).await, 2);
    }
    assert_eq!(executions_after_fault("lock", "appendonly yes\nappendfsync always", restart).await, 1);
    assert_eq!(executions_after_fault("lock", "", |_| Ok(())).await, 1);
}

/// Claims with replication blocked, fails over and retries. Returns the execution count.
async fn executions_after_failover(mode: &str) -> u32 {
    let pair = ReplicaPair::start().await;
    let fixture = Fixture::on_postgres().await;
    let builder = |redis: &str| fixture.gateway().set("fast_mode", mode).set("fast", redis).set("wait", "0s");
    let before = builder(&pair.master.url()).start().await;
    pair.link.blackhole();
    let first = fixture.send(before.address, "k", &[("x-test-gate", "response")]);
    let inject = async {
        fixture.upstream.wait_for_requests(1).await;
        pair.fail_over().await;
        let after = builder(&pair.replica.url()).start().await;
        fixture.send(after.address, "k", &[]).await;
        fixture.upstream.open_gate("response");
    };
    tokio::join!(first, inject);
    fixture.upstream.total()
}

#[tokio::test]
async fn cache_mode_survives_lossy_failover() {
    assert_eq!(executions_after_failover("cache").await, 1);
}

#[tokio::test]
async fn lock_mode_executes_again_after_lossy_failover() {
    assert_eq!(executions_after_failover("lock").await, 2);
}

/// Purges a cached record on one gateway and retries on another. Returns the execution count.
async fn executions_after_purge(broken_rules: &str) -> u32 {
    let fixture = Fixture::on_tiers(RedisVariant::Redis).await;
    let builder = fixture.gateway().set("cache_for", "0s").break_rules(broken_rules);
    let [owner, peer] = [builder.start().await, builder.start().await];
    fixture.send(owner.address, "k", &[]).await;
    // These retries give the record time to reach Redis, so that the purge has a copy to remove.
    for _ in 0..2 {
        fixture.send(peer.address, "k", &[]).await;
    }
    let id = owner.records().await.by_key["k"].id.clone();
    let purge = TestRequest::new(http::Method::DELETE, format!("/api/records/{id}")).json("");
    assert_eq!(owner.admin(&purge).await.status, 200);
    fixture.send(peer.address, "k", &[]).await;
    fixture.upstream.total()
}

#[tokio::test]
async fn purge_clears_both_tiers() {
    assert_eq!(executions_after_purge(NO_BROKEN_RULES).await, 2);
}

#[tokio::test]
async fn control_purging_without_invalidation() {
    // The bug leaves the purged record in Redis, so the retry is replayed instead of executed. On a
    // busy machine, the gateway may bypass a slow Redis and miss that copy, so repeat until it is seen.
    wait_until("a stale replay", async || (executions_after_purge("skip_cache_invalidation").await == 1).then_some(()))
        .await;
}

#[tokio::test]
async fn cache_serves_only_replays_during_store_outage() {
    let redis = start_redis("").await;
    let proxy = oncekey_testkit::FaultProxy::start(POSTGRES_15.address()).await;
    let fixture = Fixture::on_postgres_at(proxy.address()).await.with_cache(redis.url());
    let gateway = fixture.gateway().set("cache_for", "0s").set("store_timeout", "500ms").start().await;
    wait_until("the record to be cached", async || {
        let replayed = fixture.send(gateway.address, "k", &[]).await?.is_replay();
        (replayed && redis.dump("*").expect("dump store").contains(SCOPE)).then_some(())
    })
    .await;
    proxy.blackhole();
    // If Redis is slow, the gateway falls back to the unreachable PostgreSQL and returns 503, so retry.
    let replay = wait_until("a replay", async || {
        let response = fixture.send(gateway.address, "k", &[]).await.expect("response");
        (response.status != 503).then_some(response)
    })
    .await;
    assert!(replay.status == 201 && replay.is_replay(), "{replay:?}");
    assert_eq!(fixture.send(gateway.address, "new", &[]).await.expect("response").status, 503);
    assert_eq!(fixture.upstream.total(), 1);
}

/// Sends duplicates to two gateways with no in-memory cache. Returns the number of statements that
/// PostgreSQL ran.
async fn count_statements(duplicates: usize, keys: usize, cache: Option<&RedisServer>) -> i64 {
    const CLIENTS: usize = 32;
    let postgres = start_postgres("shared_preload_libraries = 'pg_stat_statements'\n").await;
    let database = postgres.database().await.expect("create database");
    let mut fixture = Fixture::on_store(postgres.url(&database)).await;
    fixture.cache_url = cache.map(|cache| cache.url());
    let builder = fixture.gateway().set("cache_for", "0s").set("lease", "5m");
    let gateways = [builder.start().await, builder.start().await];
    postgres.execute(&database, "CREATE EXTENSION pg_stat_statements").await.expect("create extension");
    postgres.execute(&database, "SELECT pg_stat_statements_reset()").await.expect("reset statistics");
    let clients = (0..CLIENTS).map(async |client| {
        let connection = Client::new(gateways[client % 2].address);
        for number in (client..duplicates).step_by(CLIENTS) {
            let key = format!("k-{}", number % keys);
            let response =
                fixture.history.send_on(&connection, &key, &[("x-test-delay-ms", "5")]).await.expect("response");
            assert_eq!(response.status, 201);
        }
    });
    join_all(clients).await;
    assert_eq!(fixture.upstream.total() as usize, keys);
    let count = "SELECT sum(calls)::bigint FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%'";
    postgres.number(&database, count).await.expect("count")
}

#[tokio::test]
async fn cache_absorbs_duplicate_burst() {
    let redis = start_redis("").await;
    let (duplicates, keys) = (5_000, 20);
    let cached = count_statements(duplicates, keys, Some(&redis)).await;
    let uncached = count_statements(duplicates, keys, None).await;
    assert!(cached < 500 && uncached > 2 * cached, "{cached} behind Redis, {uncached} without");
}
