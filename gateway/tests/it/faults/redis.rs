//! Concurrency, kills, failover and data loss with Redis, Valkey, Sentinel and Redis Cluster.
//! Results are checked by [`super::history`].

use std::sync::Arc;

use oncekey_testkit::{FaultProxy, RedisServer, by_tier};

use super::concurrency::{Workload, assert_executes_once};
use super::fixture::Fixture;
use super::kills::{assert_reexecution_caught, assert_survives_kills};
use crate::server::{RedisVariant, blocking, start_redis};

const VARIANTS: [RedisVariant; 4] =
    [RedisVariant::Redis, RedisVariant::Valkey, RedisVariant::Sentinels, RedisVariant::Cluster];

#[tokio::test]
#[ignore = "needs Valkey"]
async fn concurrent_requests_execute_once() {
    // `by_tier` picks the larger number under `cargo xtask test --full`.
    let workload = Workload { gateways: 2, clients: 128, rounds: by_tier(4, 40) };
    for variant in VARIANTS {
        let fixture = Fixture::on_redis(variant).await;
        assert_executes_once(&fixture, workload).await;
    }
}

#[tokio::test]
#[ignore = "needs Valkey"]
async fn store_deduplicates_with_one_client_per_gateway() {
    let workload = Workload { gateways: 6, clients: 6, rounds: by_tier(4, 10) };
    for variant in VARIANTS {
        let fixture = Fixture::on_redis(variant).await;
        assert_executes_once(&fixture, workload).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn kill_on_redis_causes_no_duplicates() {
    assert_survives_kills(by_tier(2, 3), || Fixture::on_redis(RedisVariant::Redis)).await;
}

#[tokio::test]
async fn control_executing_expired_claim() {
    assert_reexecution_caught(Fixture::on_redis(RedisVariant::Redis).await).await;
}

/// A master and a replica connected through a proxy that can drop replication traffic.
struct ReplicaPair {
    master: Arc<RedisServer>,
    replica: Arc<RedisServer>,
    link: FaultProxy,
}

impl ReplicaPair {
    async fn start() -> Self {
        let (master, replica) = (start_redis("").await, start_redis("").await);
        let link = FaultProxy::start(master.address()).await;
        let port = link.address().port().to_string();
        let (source, target) = (Arc::clone(&master), Arc::clone(&replica));
        let replicate = move || {
            target.command(&["REPLICAOF", "127.0.0.1", &port])?;
            source.wait_for("replication", "state=online")
        };
        blocking(replicate).await.expect("start replication");
        Self { master, replica, link }
    }

    /// Kills the master and promotes the replica.
    async fn fail_over(&self) {
        let (master, replica) = (Arc::clone(&self.master), Arc::clone(&self.replica));
        let fail_over = move || {
            master.kill()?;
            replica.command(&["REPLICAOF", "NO", "ONE"])
        };
        blocking(fail_over).await.expect("promote replica");
    }
}

/// Claims with replication blocked, fails over and retries. Returns the execution count.
async fn executions_after_failover(wait_replicas: &str) -> u32 {
    let pair = ReplicaPair::start().await;
    let fixture = Fixture::on_store(pair.master.url()).await;
    // The gateway writes the store's layout metadata at startup. Block replication only afterwards, so
    // that the promoted replica is an initialized store that merely lacks the record.
    let gateway = fixture.gateway().set("wait_replicas", wait_replicas).set("store_timeout", "2s").start().await;
    pair.link.blackhole();
    fixture.send(gateway.address, "k", &[]).await;
    pair.fail_over().await;
    let successor = fixture.gateway().set("store", &pair.replica.url()).start().await;
    fixture.send(successor.address, "k", &[]).await;
    fixture.upstream.total()
}

/// The promoted replica never received the claim, so the retry executes again. This is why durable
/// Redis guarantees only `at_most_once_until_failover`.
#[tokio::test]
async fn failover_loses_unreplicated_claim() {
    assert_eq!(executions_after_failover("0").await, 2);
}

/// No replica acknowledges the first claim, so its request is not sent. Only the retry executes.
#[tokio::test]
async fn wait_replicas_prevents_duplicate_after_failover() {
    assert_eq!(executions_after_failover("1").await, 1);
}

/// Injects a server fault during execution and retries. Returns the execution count.
async fn executions_after_fault(settings: &'static str, fault: fn(&RedisServer) -> std::io::Result<()>) -> u32 {
    let server = start_redis(settings).await;
    let fixture = Fixture::on_store(server.url()).await;
    // Disable the in-memory replay cache, which could serve the retry and hide a lost record.
    let gateway = fixture.gateway().set("record_timeout", "1s").set("replay_cache_ttl", "0s").start().await;
    // The upstream holds this request until the gate opens, so the fault happens during execution.
    let first = fixture.send(gateway.address, "k", &[("x-test-gate", "response")]);
    let inject = async {
        fixture.upstream.wait_for_requests(1).await;
        let server = Arc::clone(&server);
        blocking(move || fault(&server)).await.expect("inject fault");
        fixture.upstream.open_gate("response");
    };
    tokio::join!(first, inject);
    fixture.send(gateway.address, "k", &[]).await;
    fixture.upstream.total()
}

pub(super) fn flush(server: &RedisServer) -> std::io::Result<()> {
    server.command(&["FLUSHALL"]).map(drop)
}

pub(super) fn restart(server: &RedisServer) -> std::io::Result<()> {
    server.kill()?;
    server.restart()
}

/// Once Redis has lost the record, a retry looks like a new request. This is why Redis without
/// persistence guarantees only `best_effort`.
#[tokio::test]
async fn lost_record_executes_again() {
    assert_eq!(executions_after_fault("", flush).await, 2);
    assert_eq!(executions_after_fault("appendonly no", restart).await, 2);
}

#[tokio::test]
async fn persisted_record_executes_once() {
    assert_eq!(executions_after_fault("appendonly yes\nappendfsync always", restart).await, 1);
    assert_eq!(executions_after_fault("maxmemory-policy noeviction", |_| Ok(())).await, 1);
}
