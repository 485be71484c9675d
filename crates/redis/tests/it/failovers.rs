//! No key is granted twice while 64 clients run through failovers and slot migrations.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::State;
use oncekey_redis::{RedisOptions, RedisStore, keys};
use oncekey_store::{ClaimResult, StoreError, StoreHandle};
use oncekey_testkit::shared::key_prefix;
use oncekey_testkit::store::samples;
use oncekey_testkit::{RedisCluster, RedisRelease, RedisSentinels, wait_until};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::{JoinSet, spawn_blocking};

use crate::fixture::options;

const CLIENTS: usize = 64;

/// This many clients use the same sequence of keys, so that they race for every claim.
const CLIENTS_PER_KEY: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq)]
enum OnClaimError {
    /// Retries the claim with the same token.
    Retry,
    /// Executes anyway. This is the negative control.
    AssumeGranted,
}

#[derive(Default)]
struct Executions(Mutex<HashMap<String, u32>>);

impl Executions {
    fn add(&self, key: &str) {
        *self.0.lock().entry(key.to_owned()).or_default() += 1;
    }

    /// Returns the number of keys and the highest execution count of any key.
    fn summary(&self) -> (usize, u32) {
        let executions = self.0.lock();
        (executions.len(), executions.values().copied().max().unwrap_or(0))
    }
}

/// Claims a key and executes it if the claim is granted.
async fn execute(store: &StoreHandle, key: &str, on_error: OnClaimError, executions: &Executions) {
    let claim = samples::claim_for(key);
    // An error does not show whether the claim was written, so resend it until Redis replies.
    loop {
        match store.claim(claim.clone()).await {
            Ok(ClaimResult::Exists(_)) => return,
            Ok(ClaimResult::Granted { .. }) => break,
            Err(_) if on_error == OnClaimError::AssumeGranted => break,
            Err(_) => {}
        }
    }
    executions.add(key);
    for _ in 0..100 {
        if store.finish(claim.identity.id(), claim.token, samples::completed("x")).await.is_ok() {
            return;
        }
    }
}

/// Concurrent clients that run until stopped.
struct Workload {
    clients: JoinSet<()>,
    /// The number of operations that the clients have finished.
    done: watch::Sender<u32>,
    stop: watch::Sender<bool>,
    executions: Arc<Executions>,
}

impl Workload {
    fn start(store: &StoreHandle, on_error: OnClaimError) -> Self {
        let done = watch::Sender::new(0);
        let stop = watch::Sender::new(false);
        let executions = Arc::new(Executions::default());
        let mut clients = JoinSet::new();
        for client in 0..CLIENTS {
            let (store, done, stop, executions) =
                (store.clone(), done.clone(), stop.subscribe(), Arc::clone(&executions));
            clients.spawn(async move {
                let mut key_index = 0;
                while !*stop.borrow() {
                    execute(&store, &format!("{}-{key_index}", client / CLIENTS_PER_KEY), on_error, &executions).await;
                    done.send_modify(|done| *done += 1);
                    key_index += 1;
                }
            });
        }
        Self { clients, done, stop, executions }
    }

    async fn wait_for_operations(&self, count: u32) {
        let target = *self.done.borrow() + count;
        self.done.subscribe().wait_for(|done| *done >= target).await.expect("workload is running");
    }

    /// Waits for the clients to finish and returns [`Executions::summary`].
    async fn stop(self) -> (usize, u32) {
        self.stop.send_replace(true);
        self.clients.join_all().await;
        self.executions.summary()
    }
}

async fn open(options: RedisOptions) -> StoreHandle {
    wait_until("the store to open", async || match RedisStore::open(options.clone()).await {
        // With a short timeout, opening can take several attempts.
        Err(StoreError::NotApplied(_)) => None,
        opened => Some(opened.expect("open store").into()),
    })
    .await
}

/// Migrates slots and kills a master under load. The master then restarts as a replica. Returns
/// [`Executions::summary`].
async fn run_cluster_failover(release: RedisRelease, on_error: OnClaimError) -> (usize, u32) {
    let cluster = spawn_blocking(move || RedisCluster::start(release, "")).await.expect("join task");
    let cluster = Arc::new(cluster.expect("start cluster"));
    let prefix = key_prefix();
    // Without `wait_replicas`, a failover may lose claims. The control has a short timeout so that its
    // claims fail during the failover instead of waiting it out.
    let options = options(&cluster.url())
        .with_prefix(&prefix)
        .with_wait_replicas(1)
        .with_timeout(Duration::from_millis(if on_error == OnClaimError::AssumeGranted { 200 } else { 3000 }));
    let workload = Workload::start(&open(options).await, on_error);
    workload.wait_for_operations(200).await;

    let moving = Arc::clone(&cluster);
    let move_slots = move || {
        // The store's keys are grouped into buckets, each in one slot.
        for bucket in 0..keys::BUCKETS {
            let slot = keys::slot(&keys::Keys::new(&prefix), bucket);
            // Move the slots of master 1, the middle third of the 16384, to master 2. Only master 0 is
            // killed.
            if (5462..10924).contains(&slot) {
                moving.move_slot(slot, 1, 2)?;
            }
        }
        Ok::<_, std::io::Error>(())
    };
    spawn_blocking(move_slots).await.expect("join task").expect("moved");
    workload.wait_for_operations(200).await;

    let failing = Arc::clone(&cluster);
    let fail_over = move || {
        failing.nodes[0].kill()?;
        failing.wait_for_failover(0)?;
        failing.nodes[0].restart()?;
        failing.wait_until_healthy()
    };
    spawn_blocking(fail_over).await.expect("join task").expect("failed over");
    workload.wait_for_operations(400).await;
    workload.stop().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn redis_cluster_failover_grants_no_key_twice() {
    let (keys, max_executions) = run_cluster_failover(RedisRelease::Redis7, OnClaimError::Retry).await;
    assert!(keys > 100 && max_executions == 1, "{keys} keys, at most {max_executions} executions");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn valkey_cluster_failover_grants_no_key_twice() {
    let (keys, max_executions) = run_cluster_failover(RedisRelease::Valkey9, OnClaimError::Retry).await;
    assert!(keys > 100 && max_executions == 1, "{keys} keys, at most {max_executions} executions");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn control_assuming_claim_granted_executes_twice() {
    let (_, max_executions) = run_cluster_failover(RedisRelease::Redis7, OnClaimError::AssumeGranted).await;
    assert!(max_executions > 1, "nothing was executed twice");
}

/// Each claim reaches at least one of two replicas, and Sentinel promotes the more recent one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sentinel_failover_preserves_replicated_claims() {
    let sentinels = spawn_blocking(|| RedisSentinels::start(RedisRelease::Redis7, 2, "")).await.expect("join task");
    let sentinels = Arc::new(sentinels.expect("sentinels start"));
    let options = options(&sentinels.url()).with_wait_replicas(1).with_timeout(Duration::from_secs(5));
    let store = open(options).await;
    let workload = Workload::start(&store, OnClaimError::Retry);
    workload.wait_for_operations(200).await;
    let failing = Arc::clone(&sentinels);
    let fail_over = move || {
        let before = failing.master()?;
        failing.servers[0].kill()?;
        failing.wait_for_failover(before)
    };
    spawn_blocking(fail_over).await.expect("join task").expect("failed over");
    workload.wait_for_operations(400).await;
    let (keys, max_executions) = workload.stop().await;
    assert!(keys > 100 && max_executions == 1, "{keys} keys, at most {max_executions} executions");
    let stats = store.count().await.expect("stats").records;
    assert!(stats[State::Completed.name()] > 100, "{stats:?}");
}

/// The old master cannot be demoted here, so it never returns an error that would reveal the failover.
#[tokio::test]
async fn planned_sentinel_failover_moves_writes_to_new_master() {
    let start = || {
        let sentinels = RedisSentinels::start(RedisRelease::Redis7, 1, "")?;
        sentinels.servers[0].command(&["ACL", "SETUSER", "default", "-slaveof", "-replicaof"])?;
        Ok::<_, std::io::Error>(Arc::new(sentinels))
    };
    let sentinels = spawn_blocking(start).await.expect("join task").expect("sentinels start");
    let prefix = key_prefix();
    let store = open(options(&sentinels.url()).with_prefix(&prefix)).await;
    let switching = Arc::clone(&sentinels);
    spawn_blocking(move || switching.switch_over()).await.expect("join task").expect("failed over");

    let promoted = open(options(&sentinels.servers[1].url()).with_prefix(&prefix)).await;
    wait_until("a claim on the new master", async || {
        let claim = samples::claim_for(&key_prefix());
        store.claim(claim.clone()).await.ok()?;
        promoted.get(claim.identity.id()).await.ok()?
    })
    .await;
}
