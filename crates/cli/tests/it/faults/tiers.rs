//! Gateways on PostgreSQL behind Redis. Whatever befalls Redis, PostgreSQL alone grants claims (`fast_mode = "cache"`); and
//! what is lost where Redis grants them (`"lock"`).

use std::io;
use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Call, Client, PostgresServer, RedisCluster, RedisRelease, RedisServer, Release, by_tier, until};
use tokio::task::spawn_blocking;

use super::barrier::rounds_at;
use super::history::{History, SCOPE, assert_caught};
use super::kills::{control_on_store, kills_on_stores};
use super::redis::Pair;
use super::site::{Plan, Site};
use crate::server::{Variant, database, tiers};

/// Returns every Redis topology. The full tier repeats the single server with Valkey.
fn variants() -> impl Iterator<Item = Variant> {
    [Variant::Redis, Variant::Sentinels, Variant::Cluster].into_iter().chain(by_tier(None, Some(Variant::Valkey)))
}

async fn behind(redis: &str) -> String {
    format!("{} {redis}", POSTGRES_15.url(&database().await))
}

async fn server(settings: &'static str) -> Arc<RedisServer> {
    let start = move || RedisServer::start_with(RedisRelease::Redis7, settings, &[]);
    Arc::new(spawn_blocking(start).await.expect("no panic").expect("Redis 7 starts"))
}

#[tokio::test]
async fn sixty_four_clients_at_each_of_two_gateways_are_one_execution_a_key_behind_every_kind_of_redis() {
    let keys = by_tier(4, 20);
    for variant in variants() {
        let site = Site::on_store(tiers(variant).await).await;
        let tally = rounds_at(&site, 2, 128, keys, "").await.unwrap_or_else(|why| panic!("{variant:?}: {why}"));
        assert_eq!((tally.completed, tally.replays), (keys, keys * 128), "{variant:?}");
    }
}

#[tokio::test]
async fn the_tiers_alone_keep_executions_apart() {
    let keys = by_tier(4, 10);
    for variant in variants() {
        let site = Site::on_store(tiers(variant).await).await;
        let tally =
            rounds_at(&site, 2, 32, keys, "no_flights").await.unwrap_or_else(|why| panic!("{variant:?}: {why}"));
        assert_eq!((tally.completed, tally.replays), (keys, keys * 32), "{variant:?}");
    }
}

#[tokio::test]
async fn control_claims_that_redis_grants_in_front_of_the_store_are_caught() {
    let site = Site::on_store(tiers(Variant::Redis).await).await;
    assert_caught(rounds_at(&site, 2, 64, 10, "grant_from_fast").await, "executed ");
}

#[tokio::test]
async fn a_gateway_killed_behind_redis_executes_nothing_twice() {
    for variant in variants() {
        kills_on_stores(2, || tiers(variant)).await;
    }
}

#[tokio::test]
async fn control_a_lapsed_claim_that_is_executed_again_behind_redis_is_caught() {
    control_on_store(tiers(Variant::Redis).await).await;
}

/// 64 clients at two gateways, while a master of the cluster in front is killed and slots are moved.
#[tokio::test]
async fn a_cluster_in_front_that_loses_a_master_and_moves_slots_costs_nothing() {
    const KEYS: usize = 60;
    let cluster = spawn_blocking(|| RedisCluster::start(RedisRelease::Redis7, ""));
    let cluster = Arc::new(cluster.await.expect("no panic").expect("a cluster starts"));
    let site = Site::on_store(behind(&cluster.url()).await).await;
    let befalls = spawn_blocking({
        let cluster = Arc::clone(&cluster);
        move || -> io::Result<()> {
            for slot in [100, 200, 300] {
                cluster.move_slot(slot, 0, 1)?;
            }
            cluster.nodes[2].kill()?;
            cluster.failed_over(2)
        }
    });
    let (tally, befallen) = tokio::join!(rounds_at(&site, 2, 64, KEYS, ""), befalls);
    befallen.expect("no panic").expect("it befalls");
    let tally = tally.expect("one execution a key");
    assert_eq!((tally.completed, tally.replays), (KEYS, KEYS * 64));
}

/// An operation, something that befalls Redis while the upstream works on it, and a retry: how often it was executed.
async fn executions_over(mode: &str, settings: &'static str, befalls: fn(&RedisServer) -> io::Result<()>) -> u32 {
    let server = server(settings).await;
    let (site, history) = (Site::on_store(behind(&server.url()).await).await, History::default());
    let plan = site.gateway().set("lease", "1m").set("fast_mode", mode).set("wait", "0s").set("cache_for", "0s");
    let [one, other] = [plan.start().await, plan.start().await];
    let first = history.send(one.front, "k", &[("x-test-gate", "shut")]);
    let meanwhile = async {
        site.upstream.arrived(1).await;
        history.send(other.front, "k", &[]).await;
        let server = Arc::clone(&server);
        spawn_blocking(move || befalls(&server)).await.expect("no panic").expect("it befalls");
        history.send(other.front, "k", &[]).await;
        site.upstream.open("shut");
    };
    tokio::join!(first, meanwhile);
    history.send(other.front, "k", &[]).await;
    site.upstream.total()
}

fn flush(server: &RedisServer) -> io::Result<()> {
    server.command(&["FLUSHALL"]).map(drop)
}

fn restart(server: &RedisServer) -> io::Result<()> {
    server.kill()?;
    server.restart()
}

/// Full of other keys, so that it drops what it has.
fn evict(server: &RedisServer) -> io::Result<()> {
    server.command(&["CONFIG", "SET", "maxmemory-policy", "allkeys-random"])?;
    server.command(&["CONFIG", "SET", "maxmemory", "1"]).map(drop)
}

#[tokio::test]
async fn what_befalls_redis_in_front_of_the_store_executes_nothing_twice() {
    let (ends, hangs) = (|server: &RedisServer| server.kill(), |server: &RedisServer| server.pause(true));
    for befalls in [flush, restart, evict, ends, hangs] {
        assert_eq!(executions_over("cache", "", befalls).await, 1);
    }
}

/// What `lock` may lose, and why it isn't for money.
#[tokio::test]
async fn a_running_claim_that_redis_loses_is_granted_again_where_redis_alone_decides() {
    for befalls in [flush, restart] {
        assert_eq!(executions_over("lock", "", befalls).await, 2);
    }
    assert_eq!(executions_over("lock", "appendonly yes\nappendfsync always", restart).await, 1);
    assert_eq!(executions_over("lock", "", |_| Ok(())).await, 1);
}

/// Replication that hears nothing, and the replica promoted: how often one operation was executed.
async fn executions_over_a_failover(mode: &str) -> u32 {
    let pair = Pair::start().await;
    let database = POSTGRES_15.url(&database().await);
    let (site, history) = (Site::on_store(format!("{database} {}", pair.master.url())).await, History::default());
    let plan = |redis: &str| -> Plan { site.gateway().set("fast_mode", mode).set("fast", redis).set("wait", "0s") };
    let before = plan(&pair.master.url()).start().await;
    pair.link.blackhole();
    let first = history.send(before.front, "k", &[("x-test-gate", "shut")]);
    let meanwhile = async {
        site.upstream.arrived(1).await;
        pair.fail_over().await;
        let after = plan(&pair.replica.url()).start().await;
        history.send(after.front, "k", &[]).await;
        site.upstream.open("shut");
    };
    tokio::join!(first, meanwhile);
    site.upstream.total()
}

#[tokio::test]
async fn a_failover_of_redis_that_loses_writes_costs_nothing_in_front_of_the_store() {
    assert_eq!(executions_over_a_failover("cache").await, 1);
}

#[tokio::test]
async fn a_failover_of_redis_that_loses_a_claim_lets_it_be_granted_again_where_redis_alone_decides() {
    assert_eq!(executions_over_a_failover("lock").await, 2);
}

/// A completed operation that two gateways replay, a purge at one of them, and a retry at the other: how often it was executed.
async fn executions_after_a_purge(broken: &str) -> u32 {
    let (site, history) = (Site::on_store(tiers(Variant::Redis).await).await, History::default());
    let plan = site.gateway().set("cache_for", "0s").breaking(broken);
    let [one, other] = [plan.start().await, plan.start().await];
    history.send(one.front, "k", &[]).await;
    for _ in 0..2 {
        history.send(other.front, "k", &[]).await;
    }
    let id = one.records().await.0["k"].id.clone();
    assert_eq!(one.admin(&Call::new(http::Method::DELETE, format!("/api/records/{id}")).json("")).await.status, 200);
    history.send(other.front, "k", &[]).await;
    site.upstream.total()
}

#[tokio::test]
async fn a_purge_reaches_both_tiers() {
    assert_eq!(executions_after_a_purge("").await, 2);
}

#[tokio::test]
async fn control_a_purge_past_redis_is_seen() {
    // Not each time: Redis that answers late because the machine is busy is passed over.
    until("a purge that is seen", async || (executions_after_a_purge("keep_copies").await == 1).then_some(())).await;
}

/// PostgreSQL away: what Redis knows is answered, and nothing is executed.
#[tokio::test]
async fn replays_go_on_for_a_while_without_the_store_and_nothing_else() {
    let redis = server("").await;
    let proxy = oncekey_testkit::FaultProxy::start(POSTGRES_15.address()).await;
    let store = oncekey_testkit::PostgresServer::url_by(proxy.address(), &database().await);
    let (site, history) = (Site::on_store(format!("{store} {}", redis.url())).await, History::default());
    let gateway = site.gateway().set("cache_for", "0s").set("store_timeout", "500ms").start().await;
    until("a copy of the record", async || {
        let replayed = history.send(gateway.front, "k", &[]).await?.is_replay();
        (replayed && redis.dump("*").expect("dumped").contains(SCOPE)).then_some(())
    })
    .await;
    proxy.blackhole();
    // Redis that answers late because the machine is busy is passed over.
    let replay = until("a replay", async || {
        let answer = history.send(gateway.front, "k", &[]).await.expect("an answer");
        (answer.status != 503).then_some(answer)
    })
    .await;
    assert!(replay.status == 201 && replay.is_replay(), "{replay:?}");
    assert_eq!(history.send(gateway.front, "new", &[]).await.expect("an answer").status, 503);
    assert_eq!(site.upstream.total(), 1);
}

/// A storm of duplicates at two gateways that keep no replay in memory, with this in front of PostgreSQL or nothing: how many
/// statements it came to there.
async fn statements_of_a_storm(duplicates: usize, keys: usize, fast: Option<&RedisServer>) -> i64 {
    const CLIENTS: usize = 32;
    let start = || {
        PostgresServer::start_with(Release::V15, "shared_preload_libraries = 'pg_stat_statements'\n", &[])
            .expect("PostgreSQL 15 starts")
    };
    let postgres = spawn_blocking(start).await.expect("no panic");
    let database = postgres.database().await.expect("a new database");
    let store = postgres.url(&database);
    let site = Site::on_store(fast.map_or_else(|| store.clone(), |fast| format!("{store} {}", fast.url()))).await;
    let plan = site.gateway().set("cache_for", "0s").set("lease", "5m");
    let gateways = [plan.start().await, plan.start().await];
    postgres.execute(&database, "CREATE EXTENSION pg_stat_statements").await.expect("counts statements");
    postgres.execute(&database, "SELECT pg_stat_statements_reset()").await.expect("counts from here");
    let history = History::default();
    let clients = (0..CLIENTS).map(async |client| {
        let connection = Client::new(gateways[client % 2].front);
        for number in (client..duplicates).step_by(CLIENTS) {
            let key = format!("k-{}", number % keys);
            let answer = history.send_on(&connection, &key, &[("x-test-delay-ms", "5")]).await.expect("an answer");
            assert_eq!(answer.status, 201);
        }
    });
    join_all(clients).await;
    assert_eq!(site.upstream.total() as usize, keys);
    let count = "SELECT sum(calls)::bigint FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%'";
    postgres.number(&database, count).await.expect("a count")
}

#[tokio::test]
async fn a_storm_of_duplicates_does_not_reach_the_store() {
    let redis = server("").await;
    let (behind, alone) =
        (statements_of_a_storm(5_000, 20, Some(&redis)).await, statements_of_a_storm(5_000, 20, None).await);
    eprintln!("5000 duplicates of 20 operations: {behind} statements behind Redis, {alone} without");
    assert!(behind < 500 && alone > 2 * behind, "{behind} behind Redis, {alone} without");
}
