//! Gateways that share Redis, Valkey, a master behind sentinels or a cluster: crowds at two of them, processes that are killed,
//! servers that fail over, are flushed, evict or restart. Judged as everything here is, by [`super::history`].

use std::sync::Arc;

use futures_util::future::join_all;
use oncekey_testkit::{FaultProxy, RedisRelease, RedisServer, by_tier};
use tokio::task::spawn_blocking;

use super::barrier::rounds_at;
use super::history::{History, assert_caught};
use super::kills::{control_on_store, kills_on_stores};
use super::site::Site;
use crate::server::{Variant, redis};

/// Every kind.
const VARIANTS: [Variant; 4] = [Variant::Redis, Variant::Valkey, Variant::Sentinels, Variant::Cluster];

#[tokio::test]
async fn sixty_four_clients_at_each_of_two_gateways_are_one_execution_a_key_on_every_kind_of_redis() {
    let keys = by_tier(4, 40);
    for variant in VARIANTS {
        let site = Site::on_store(redis(variant).await).await;
        let tally = rounds_at(&site, 2, 128, keys, "").await.unwrap_or_else(|why| panic!("{variant:?}: {why}"));
        assert_eq!((tally.completed, tally.replays), (keys, keys * 128), "{variant:?}");
    }
}

#[tokio::test]
async fn redis_alone_keeps_executions_apart() {
    let keys = by_tier(4, 10);
    for variant in VARIANTS {
        let site = Site::on_store(redis(variant).await).await;
        let tally =
            rounds_at(&site, 2, 32, keys, "no_flights").await.unwrap_or_else(|why| panic!("{variant:?}: {why}"));
        assert_eq!((tally.completed, tally.replays), (keys, keys * 32), "{variant:?}");
    }
}

#[tokio::test]
async fn control_claims_that_are_granted_to_everyone_are_caught_on_redis() {
    for variant in VARIANTS {
        let site = Site::on_store(redis(variant).await).await;
        assert_caught(rounds_at(&site, 2, 64, 10, "grant_every_claim").await, "executed ");
    }
}

#[tokio::test]
async fn a_gateway_killed_on_redis_executes_nothing_twice() {
    kills_on_stores(by_tier(2, 3), || redis(Variant::Redis)).await;
}

#[tokio::test]
async fn a_gateway_killed_on_valkey_executes_nothing_twice() {
    kills_on_stores(by_tier(2, 3), || redis(Variant::Valkey)).await;
}

#[tokio::test]
async fn a_gateway_killed_behind_sentinels_executes_nothing_twice() {
    kills_on_stores(by_tier(2, 3), || redis(Variant::Sentinels)).await;
}

#[tokio::test]
async fn a_gateway_killed_on_a_cluster_executes_nothing_twice() {
    kills_on_stores(by_tier(2, 3), || redis(Variant::Cluster)).await;
}

#[tokio::test]
async fn control_a_lapsed_claim_that_is_executed_again_on_redis_is_caught() {
    join_all(VARIANTS.map(async |variant| control_on_store(redis(variant).await).await)).await;
}

/// A master and a replica that follows it through a proxy, which then loses all that passes.
pub(super) struct Pair {
    pub(super) master: Arc<RedisServer>,
    pub(super) replica: Arc<RedisServer>,
    pub(super) link: FaultProxy,
}

impl Pair {
    pub(super) async fn start() -> Self {
        let start = || RedisServer::start(RedisRelease::Redis7).expect("Redis 7 starts");
        let (master, replica) = spawn_blocking(move || (start(), start())).await.expect("no panic");
        let link = FaultProxy::start(master.address()).await;
        let (master, replica, port) = (Arc::new(master), Arc::new(replica), link.address().port().to_string());
        let (leads, follows) = (Arc::clone(&master), Arc::clone(&replica));
        let follow = move || {
            follows.command(&["REPLICAOF", "127.0.0.1", &port])?;
            leads.wait_for("replication", "state=online")
        };
        spawn_blocking(follow).await.expect("no panic").expect("it follows");
        Self { master, replica, link }
    }

    /// The master ends, and the replica takes its place with what it has.
    pub(super) async fn fail_over(&self) {
        let (master, replica) = (Arc::clone(&self.master), Arc::clone(&self.replica));
        let fail_over = move || {
            master.kill()?;
            replica.command(&["REPLICAOF", "NO", "ONE"])
        };
        spawn_blocking(fail_over).await.expect("no panic").expect("promoted");
    }
}

/// A claim on the master while the replica hears nothing, the failover, and the retry on the new master. How often the upstream
/// executed.
async fn executions_over_a_failover(wait_replicas: &str) -> u32 {
    let pair = Pair::start().await;
    let history = History::default();
    let before = Site::on_store(pair.master.url()).await;
    // What the first gateway has noted about its layout has arrived; from now on nothing does.
    let gateway = before.gateway().set("wait_replicas", wait_replicas).set("store_timeout", "2s").start().await;
    pair.link.blackhole();
    history.send(gateway.front, "k", &[]).await;
    pair.fail_over().await;
    let after = before.gateway().set("store", &pair.replica.url()).start().await;
    history.send(after.front, "k", &[]).await;
    before.upstream.total()
}

/// The protocol's own limit: the class says `until_failover`, and this is why.
#[tokio::test]
async fn a_claim_that_no_replica_has_is_lost_by_a_failover() {
    assert_eq!(executions_over_a_failover("0").await, 2);
}

#[tokio::test]
async fn with_wait_replicas_nothing_goes_upstream_that_a_failover_loses() {
    assert_eq!(executions_over_a_failover("1").await, 1);
}

/// One operation, something that befalls the server while the upstream works on it, and a retry: how often it was executed.
async fn executions_over(settings: &'static str, befalls: fn(&RedisServer) -> std::io::Result<()>) -> u32 {
    let server = spawn_blocking(move || RedisServer::start_with(RedisRelease::Redis7, settings, &[]));
    let server = Arc::new(server.await.expect("no panic").expect("Redis 7 starts"));
    let (site, history) = (Site::on_store(server.url()).await, History::default());
    let gateway = site.gateway().set("record_timeout", "1s").set("cache_for", "0s").start().await;
    let first = history.send(gateway.front, "k", &[("x-test-gate", "shut")]);
    let meanwhile = async {
        site.upstream.arrived(1).await;
        let server = Arc::clone(&server);
        spawn_blocking(move || befalls(&server)).await.expect("no panic").expect("it befalls");
        site.upstream.open("shut");
    };
    tokio::join!(first, meanwhile);
    history.send(gateway.front, "k", &[]).await;
    site.upstream.total()
}

fn restart(server: &RedisServer) -> std::io::Result<()> {
    server.kill()?;
    server.restart()
}

/// What isn't kept is lost, and the class says so: `best_effort`.
#[tokio::test]
async fn a_record_that_the_server_drops_is_executed_again() {
    assert_eq!(executions_over("", |server| server.command(&["FLUSHALL"]).map(drop)).await, 2);
    assert_eq!(executions_over("appendonly no", restart).await, 2);
}

#[tokio::test]
async fn a_record_that_the_server_keeps_is_not() {
    assert_eq!(executions_over("appendonly yes\nappendfsync always", restart).await, 1);
    assert_eq!(executions_over("maxmemory-policy noeviction", |_| Ok(())).await, 1);
}
