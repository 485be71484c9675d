//! Locks in front of the store (protocol rule W5). Outcomes are compared as text (see `fixture.rs`).

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::BoxFuture;
use oncekey_core::RecordId;
use oncekey_engine::Engine;
use oncekey_store::{OperationLocks, StoreHandle};
use oncekey_store_test::{Op, advance_time};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::fixture::{Fixture, join, long_wait_policy, run_until_idle, send, settings, spawn, start_gated};
use crate::upstream::{Behavior, Upstream};

#[derive(Clone, Default)]
struct MemoryLocks {
    held: Arc<Mutex<HashMap<RecordId, Lock>>>,
    unlocked: Arc<Notify>,
    loses_unlocks: bool,
}

#[derive(Clone)]
struct Lock {
    value: Vec<u8>,
    expires: Instant,
}

#[async_trait]
impl OperationLocks for MemoryLocks {
    async fn lock(&self, id: RecordId, value: &[u8], ttl: Duration) {
        self.held.lock().insert(id, Lock { value: value.to_vec(), expires: Instant::now() + ttl });
    }

    async fn unlock(&self, id: RecordId, _: &[u8]) {
        if !self.loses_unlocks {
            self.held.lock().remove(&id);
            self.unlocked.notify_waiters();
        }
    }

    async fn get(&self, id: RecordId) -> Option<Vec<u8>> {
        self.held.lock().get(&id).filter(|lock| lock.expires > Instant::now()).map(|lock| lock.value.clone())
    }

    fn watch_unlock(&self, _: RecordId) -> BoxFuture<'static, ()> {
        Box::pin(Arc::clone(&self.unlocked).notified_owned())
    }
}

/// Starts two nodes that share `store` and `locks`.
async fn nodes(fixture: &Fixture, store: StoreHandle, locks: &MemoryLocks) -> [Engine<u32>; 2] {
    let store = store.with_locks(locks.clone());
    let start = async || Engine::start(store.clone(), fixture.clock.clone(), settings()).await.expect("node starts");
    [start().await, start().await]
}

fn queries(fixture: &Fixture) -> u64 {
    [Op::Claim, Op::Get, Op::GetMetadata].map(|op| fixture.store.calls(op)).iter().sum()
}

#[tokio::test(start_paused = true)]
async fn duplicates_wait_without_querying_the_store() {
    for (behavior, expected) in [
        (Behavior::COMPLETE, "waited run 1"),
        (Behavior::FAIL, "waited run 1"),
        (Behavior::RELEASE, "executed run 2"),
        (Behavior::Disconnect, "unknown"),
    ] {
        let (fixture, upstream) = (Fixture::new(), Upstream::new());
        let [owner, peer] = nodes(&fixture, fixture.store.clone().into(), &MemoryLocks::default()).await;
        let (_first, gate) = start_gated(&owner, &upstream, upstream.call("k"), behavior).await;
        let before = queries(&fixture);
        assert_eq!(send(&peer, upstream.call("k")).await, "in progress");
        let waiter = spawn(&peer, upstream.call_with_policy("k", long_wait_policy()));
        advance_time(Duration::from_secs(20)).await;
        assert_eq!(queries(&fixture), before);

        gate.open();
        let finished = Instant::now();
        assert_eq!(join(waiter).await, expected);
        assert!(finished.elapsed() < Duration::from_millis(50), "the unlock wakes the waiter");
    }
}

#[tokio::test(start_paused = true)]
async fn different_request_is_rejected_at_once() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let [owner, peer] = nodes(&fixture, fixture.store.clone().into(), &MemoryLocks::default()).await;
    let _running = start_gated(&owner, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    assert_eq!(send(&peer, upstream.mismatched_call("k")).await, "mismatch");
}

#[tokio::test(start_paused = true)]
async fn lost_lock_does_not_permit_an_execution() {
    let (fixture, upstream, locks) = (Fixture::new(), Upstream::new(), MemoryLocks::default());
    let [owner, peer] = nodes(&fixture, fixture.store.clone().into(), &locks).await;
    let _running = start_gated(&owner, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    locks.held.lock().clear();
    assert_eq!((send(&peer, upstream.call("k")).await.as_str(), upstream.runs()), ("in progress", 1));
}

#[tokio::test(start_paused = true)]
async fn stale_lock_only_delays_a_replay() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let locks = MemoryLocks { loses_unlocks: true, ..MemoryLocks::default() };
    let [owner, peer] = nodes(&fixture, fixture.store.clone().into(), &locks).await;
    owner.run(upstream.call("k")).await;
    let started = Instant::now();
    assert_eq!(send(&peer, upstream.call_with_policy("k", long_wait_policy())).await, "waited run 1");
    assert!(started.elapsed() < Duration::from_secs(3));
}

#[tokio::test(start_paused = true)]
async fn lock_of_an_encrypted_store_has_no_fingerprint() {
    let (fixture, upstream, locks) = (Fixture::new(), Upstream::new(), MemoryLocks::default());
    let [owner, peer] = nodes(&fixture, StoreHandle::from(fixture.store.clone()).mark_encrypted(), &locks).await;
    let (_first, gate) = start_gated(&owner, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    let lengths: Vec<_> = locks.held.lock().values().map(|lock| lock.value.len()).collect();
    assert_eq!(lengths, [16]);

    // The duplicate compares its request with the record once, and then waits for the lock.
    let before = queries(&fixture);
    let waiter = spawn(&peer, upstream.call_with_policy("k", long_wait_policy()));
    run_until_idle().await;
    advance_time(Duration::from_secs(20)).await;
    assert_eq!(queries(&fixture), before + 1);
    gate.open();
    assert_eq!(join(waiter).await, "waited run 1");
}
