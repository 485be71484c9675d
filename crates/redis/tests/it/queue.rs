//! Queue storage, and queue behavior when a server is full, drops records or hangs.
//!
//! A "full" server is at `maxmemory`. Records are spread over buckets (groups of keys in one cluster
//! slot), and each bucket has its own queue. `granted` asserts that a claim succeeded and returns its
//! attempt number, which is 0 for a newly queued operation.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Identity, OperationId, OwnerId, State};
use oncekey_redis::keys;
use oncekey_store::{
    Claim, Clock as _, ExpectedRecord, ManualClock, QueuedRequest, ReservedOperation, RetrySchedule, StoreError,
    StoreHandle,
};
use oncekey_testkit::shared::key_prefix;
use oncekey_testkit::store::{Actions as _, LEASE, START, granted, samples, written};
use oncekey_testkit::{Direction, FaultProxy, RedisCluster, RedisRelease, TEST_TIMEOUT};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::fixture::{drop_record, key_command, open, options, server, start_server};

/// Returns a request so large that its presence is obvious in memory usage and network traffic.
fn request() -> QueuedRequest {
    QueuedRequest(vec![b'x'; 100_000].into())
}

async fn enqueue(store: &StoreHandle, key: &str) -> Identity {
    let claim = samples::claim(&samples::identity("acc-1", key), OwnerId::UNASSIGNED);
    assert_eq!(granted(&store.enqueue(claim.clone(), request()).await), 0);
    claim.identity
}

async fn reserve(store: &StoreHandle) -> Vec<ReservedOperation> {
    store.reserve(100, LEASE, None).await.expect("reserve")
}

/// Claims a reserved operation, as a worker does before executing it.
async fn start(store: &StoreHandle, due: &ReservedOperation) -> Claim {
    let owner = samples::owner();
    store.heartbeat(owner, LEASE).await.expect("heartbeat");
    let record = &due.snapshot.record;
    let expected = ExpectedRecord { token: record.token, state: record.state, expired: false };
    let claim = samples::retry(&record.identity, owner, expected);
    granted(&store.claim(claim.clone()).await);
    claim
}

#[tokio::test]
async fn key_has_no_ttl_until_settled() {
    let server = server("").await;
    let prefix = key_prefix();
    let store = open(options(&server.url()).with_prefix(&prefix)).await;
    let id = enqueue(&store, "k").await.id();
    // PTTL returns -1 for a key that never expires.
    let expires = || key_command(&server, &prefix, id, "PTTL") != "-1";
    assert!(!expires());
    let due = reserve(&store).await.pop().expect("queued operation");
    assert!(!expires());
    let claim = start(&store, &due).await;
    assert!(!expires(), "running");
    let schedule = RetrySchedule { delay: Duration::ZERO, attempts: 1 };
    assert!(store.reschedule(id, claim.token, schedule).await.expect("reschedule"));
    assert!(!expires(), "rescheduled");
    let claim = start(&store, &reserve(&store).await[0]).await;
    written(&store.finish(id, claim.token, samples::completed("x")).await);
    assert!(expires(), "completed");
    let size: usize = key_command(&server, &prefix, id, "STRLEN").parse().expect("numeric size");
    assert!(size < request().0.len(), "the request should be deleted: {size} bytes");

    // A failed record already has a TTL, which enqueuing a retry must remove.
    let failed = samples::claim_for("failed");
    granted(&store.claim(failed.clone()).await);
    written(&store.finish(failed.identity.id(), failed.token, samples::failed()).await);
    let expected = ExpectedRecord { token: failed.token, state: State::Failed, expired: false };
    granted(&store.enqueue(samples::retry(&failed.identity, OwnerId::UNASSIGNED, expected), request()).await);
    assert_eq!(key_command(&server, &prefix, failed.identity.id(), "PTTL"), "-1", "enqueued again");
}

/// A scope with 2 operations gets half of the first 4 reservations, although another queued 10 earlier.
/// The names are then swapped, so that the test cannot pass merely because of their sort order.
#[tokio::test]
async fn scopes_alternate_within_bucket() {
    let server = server("").await;
    for (many, few) in [("a", "b"), ("b", "a")] {
        let store = open(options(&server.url())).await;
        for (scope, count) in [(many, 10), (few, 2)] {
            let identities = (0..).map(|key| samples::identity(scope, &format!("k-{key}")));
            for identity in identities.filter(|identity| keys::bucket(identity.id()) == 0).take(count) {
                granted(&store.enqueue(samples::claim(&identity, OwnerId::UNASSIGNED), request()).await);
            }
        }
        let next = store.reserve(4, LEASE, None).await.expect("reserve");
        let is_few = |due: &&ReservedOperation| due.snapshot.record.identity.scope().value() == few;
        assert_eq!((next.len(), next.iter().filter(is_few).count()), (4, 2), "busy scope: {many}");
    }
}

#[tokio::test]
async fn reads_do_not_transfer_queued_request() {
    let server = server("").await;
    let proxy = FaultProxy::start(server.address()).await;
    let store = open(options(&format!("redis://{}", proxy.address()))).await;
    let identity = enqueue(&store, "k").await;
    let before = proxy.bytes(Direction::Down);
    assert!(store.get(identity.id()).await.expect("read").expect("record exists").record.is_queued());
    store.claim(samples::claim(&identity, samples::owner())).await.expect("claim");
    assert!(proxy.bytes(Direction::Down) - before < 10_000);
    assert_eq!(reserve(&store).await[0].request, request(), "control");
    assert!(proxy.bytes(Direction::Down) - before > 100_000);
}

/// Queued operations must still run, since finishing them frees memory.
#[tokio::test]
async fn full_server_rejects_enqueue_but_drains_queue() {
    for release in [RedisRelease::Redis7, RedisRelease::Valkey9] {
        let server = start_server(release, "maxmemory-policy noeviction").await;
        let store = open(options(&server.url())).await;
        let id = enqueue(&store, "existing").await.id();
        server.command(&["CONFIG", "SET", "maxmemory", "1"]).expect("limit memory");
        let more = samples::claim(&samples::identity("acc-1", "rejected"), OwnerId::UNASSIGNED);
        let rejected = store.enqueue(more.clone(), request()).await;
        assert!(matches!(&rejected, Err(StoreError::NotApplied(error)) if error.to_string().contains("OOM")));
        assert!(store.get(more.identity.id()).await.expect("read").is_none());
        let first = start(&store, &reserve(&store).await[0]).await;
        let schedule = RetrySchedule { delay: Duration::ZERO, attempts: 1 };
        assert!(store.reschedule(id, first.token, schedule).await.expect("reschedule"));
        let second = start(&store, &reserve(&store).await[0]).await;
        written(&store.finish(id, second.token, samples::completed("x")).await);
        assert_eq!(store.stats().await.expect("gauges").backlog, 0);
    }
}

#[tokio::test]
async fn enqueue_requires_replica_acknowledgement() {
    let server = server("").await;
    let options = options(&server.url()).with_wait_replicas(1).with_timeout(Duration::from_secs(2));
    let claim = samples::claim(&samples::identity("acc-1", "k"), OwnerId::UNASSIGNED);
    let result = open(options.clone()).await.enqueue(claim.clone(), request()).await;
    assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{result:?}");
    let options = options.with_wait_replicas(0).with_timeout(TEST_TIMEOUT);
    assert_eq!(granted(&open(options).await.enqueue(claim, request()).await), 0, "control: no replicas required");
}

#[tokio::test]
async fn dropped_and_expired_records_leave_queue() {
    let server = server("").await;
    let prefix = key_prefix();
    let clock = Arc::new(ManualClock::at(START));
    let store = open(options(&server.url()).with_prefix(&prefix).with_clock(clock.clone())).await;
    let backlog = async || store.stats().await.expect("gauges").backlog;
    drop_record(&server, &prefix, enqueue(&store, "dropped").await.id());
    // The queue entry outlives the evicted record until a reservation finds it and removes it.
    assert_eq!((backlog().await, reserve(&store).await.len(), backlog().await), (1, 0, 0));

    enqueue(&store, "unknown").await;
    let claim = start(&store, &reserve(&store).await[0]).await;
    written(&store.finish(claim.identity.id(), claim.token, samples::unknown()).await);
    assert_eq!(backlog().await, 1);
    clock.advance(samples::LIFETIMES.unknown_ttl);
    assert_eq!(store.sweep(clock.now(), 100).await.expect("sweep").deleted, 1);
    assert_eq!(backlog().await, 0);
}

/// An unknown operation expires and a new operation claims its key.
#[tokio::test]
async fn request_of_expired_operation_is_not_reserved() {
    let server = server("").await;
    let clock = Arc::new(ManualClock::at(START));
    let store = open(options(&server.url()).with_clock(clock.clone())).await;
    enqueue(&store, "k").await;
    let old = start(&store, &reserve(&store).await[0]).await;
    written(&store.finish(old.identity.id(), old.token, samples::unknown()).await);
    clock.advance(samples::LIFETIMES.unknown_ttl);
    let expected = ExpectedRecord { token: old.token, state: State::Unknown, expired: true };
    assert_eq!(granted(&store.claim(samples::retry(&old.identity, samples::owner(), expected)).await), 1);
    assert_eq!(reserve(&store).await.len(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hung_master_does_not_block_other_queues() {
    // Keep a replica from replacing the hung master, and let the other masters serve without it.
    const NO_FAILOVER: &str = "cluster-replica-no-failover yes\ncluster-require-full-coverage no";
    let cluster = spawn_blocking(|| RedisCluster::start(RedisRelease::Redis7, NO_FAILOVER)).await.expect("join task");
    let cluster = cluster.expect("start cluster");
    let prefix = key_prefix();
    // The store's timeout exceeds the test's, so waiting for the hung master would fail the test.
    let options = options(&cluster.url()).with_prefix(&prefix).with_timeout(TEST_TIMEOUT * 2);
    let store = open(options).await;
    // The first master, which will hang, owns the slots below 5462.
    let is_on_hung_master = |id: OperationId| keys::slot(&keys::Keys::new(&prefix), keys::bucket(id)) < 5462;
    let mut reachable = 0;
    for number in 0..30 {
        reachable += usize::from(!is_on_hung_master(enqueue(&store, &number.to_string()).await.id()));
    }
    assert!((1..30).contains(&reachable), "{reachable}");
    cluster.nodes[0].pause(true).expect("pause server");
    let mut due = Vec::new();
    let reserve_all = async {
        // A slow server is skipped until the next call.
        while due.len() < reachable {
            due.extend(store.reserve(100, LEASE, None).await.expect("reserve"));
        }
    };
    timeout(TEST_TIMEOUT, reserve_all).await.expect("the hung master should not block the others");
    cluster.nodes[0].pause(false).expect("resume server");
    assert!(due.iter().all(|due| !is_on_hung_master(due.snapshot.record.identity.id())));
    assert_eq!(due.len(), reachable);
}
