//! Locks in front of the store (protocol rule W5).

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::BoxFuture;
use oncekey_core::OperationId;
use oncekey_store::encryption::{Keys, PlaintextPolicy};
use oncekey_store::{OperationLocks, StoreHandle};
use oncekey_testkit::store::{Fault, Op, advance_time};
use oncekey_testkit::with;
use oncekey_tower::internal::Engine;
use oncekey_tower::policy::{OnUnknown, Policy, Timing};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use crate::engine::fixture::{
    Fixture, PAST_DEADLINE, PAST_LEASE, join, long_wait_policy, run_until_idle, send, settings, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, Upstream};

#[derive(Clone, Default)]
struct MemoryLocks {
    held: Arc<Mutex<HashMap<OperationId, Lock>>>,
    unlocked: Arc<Notify>,
    loses_unlocks: bool,
    unlock_delay: Option<Duration>,
}

#[derive(Clone)]
struct Lock {
    value: Vec<u8>,
    expires: Instant,
}

#[async_trait]
impl OperationLocks for MemoryLocks {
    async fn lock(&self, id: OperationId, value: &[u8], ttl: Duration) {
        self.held.lock().insert(id, Lock { value: value.to_vec(), expires: Instant::now() + ttl });
    }

    async fn unlock(&self, id: OperationId, _: &[u8]) {
        if let Some(delay) = self.unlock_delay {
            sleep(delay).await;
        }
        if !self.loses_unlocks {
            self.held.lock().remove(&id);
            self.unlocked.notify_waiters();
        }
    }

    async fn get(&self, id: OperationId) -> Option<Vec<u8>> {
        self.held.lock().get(&id).filter(|lock| lock.expires > Instant::now()).map(|lock| lock.value.clone())
    }

    fn watch_unlock(&self, _: OperationId) -> BoxFuture<'static, ()> {
        Box::pin(Arc::clone(&self.unlocked).notified_owned())
    }
}

/// Starts two nodes that share `store` and `locks`.
async fn nodes(fixture: &Fixture, store: StoreHandle, locks: &MemoryLocks) -> [Engine; 2] {
    let store = store.with_locks(locks.clone());
    let start = async || Engine::start(store.clone(), fixture.clock.clone(), settings()).await.expect("node starts");
    [start().await, start().await]
}

fn queries(fixture: &Fixture) -> u64 {
    [Op::Claim, Op::Get, Op::GetMany].map(|op| fixture.store.calls(op)).iter().sum()
}

#[tokio::test(start_paused = true)]
async fn duplicates_read_the_record_once_a_second() {
    for (behavior, expected) in [
        (Behavior::COMPLETE, "waited run 1"),
        (Behavior::FAIL, "waited run 1"),
        (Behavior::RELEASE, "executed run 2"),
        (Behavior::Disconnect, "unknown"),
    ] {
        let (fixture, upstream) = (Fixture::new(), Upstream::new());
        let [owner, peer] = nodes(&fixture, fixture.store.clone().into(), &MemoryLocks::default()).await;
        let (_first, gate) = start_gated(&owner, &upstream, upstream.call("k"), behavior).await;
        assert_eq!(send(&peer, upstream.call("k")).await, "in progress");
        let before = queries(&fixture);
        let waiter = spawn(&peer, upstream.call_with_policy("k", long_wait_policy()));
        advance_time(Duration::from_secs(20)).await;
        assert!(queries(&fixture) <= before + 20);
        assert_eq!(fixture.store.calls(Op::Claim), 1);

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
    assert_eq!(send(&peer, upstream.call_with_policy("k", long_wait_policy())).await, "replay run 1");
    assert!(started.elapsed() < Duration::from_secs(3));
}

#[tokio::test(start_paused = true)]
async fn stale_lock_does_not_turn_a_retry_into_a_duplicate() {
    for behavior in [Behavior::FAIL, Behavior::Disconnect] {
        let (fixture, upstream) = (Fixture::new(), Upstream::new());
        let locks = MemoryLocks { loses_unlocks: true, ..MemoryLocks::default() };
        let [owner, peer] = nodes(&fixture, fixture.store.clone().into(), &locks).await;
        let call = || upstream.call_with_policy("k", with!(long_wait_policy(), on_unknown = OnUnknown::Retry));
        upstream.push(behavior);
        owner.run(call()).await;
        assert_eq!(send(&peer, call()).await, "executed run 2");
    }
}

#[tokio::test(start_paused = true)]
async fn waiter_that_misses_the_unlock_shares_the_failure() {
    for (fails_during_wait, expected) in [(true, "waited run 1"), (false, "executed run 2")] {
        let (fixture, upstream) = (Fixture::new(), Upstream::new());
        let locks = MemoryLocks { loses_unlocks: true, ..MemoryLocks::default() };
        let [owner, peer] = nodes(&fixture, fixture.store.clone().into(), &locks).await;
        let (first, gate) = start_gated(&owner, &upstream, upstream.call("k"), Behavior::FAIL).await;
        let duplicate = || spawn(&peer, upstream.call_with_policy("k", long_wait_policy()));
        let early = fails_during_wait.then(duplicate);
        run_until_idle().await;
        fixture.clock.advance(Duration::from_millis(500));
        gate.open();
        join(first).await;

        let waiter = early.unwrap_or_else(duplicate);
        run_until_idle().await;
        fixture.clock.advance(Duration::from_millis(500));
        assert_eq!(join(waiter).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn lock_does_not_hide_the_record() {
    for wait in [Duration::ZERO, Duration::from_mins(1)] {
        let (fixture, upstream) = (Fixture::new(), Upstream::new());
        let locks = MemoryLocks { loses_unlocks: true, ..MemoryLocks::default() };
        let [owner, peer] = nodes(&fixture, fixture.store.clone().into(), &locks).await;
        owner.run(upstream.call("k")).await;
        locks.held.lock().values_mut().for_each(|lock| lock.expires += Duration::from_hours(1));

        let policy = with!(Policy::default(), timing = with!(Timing::default(), duplicate_wait = wait));
        let started = Instant::now();
        assert_eq!(send(&peer, upstream.call_with_policy("k", policy)).await, "replay run 1");
        assert!(started.elapsed() < Duration::from_secs(2));
    }
}

#[tokio::test(start_paused = true)]
async fn expired_claim_is_taken_over_while_its_owner_reaches_the_locks() {
    for (failing, elapsed) in [(Op::Heartbeat, PAST_LEASE), (Op::Finish, PAST_DEADLINE)] {
        let (fixture, upstream, locks) = (Fixture::new(), Upstream::new(), MemoryLocks::default());
        let owner_store = fixture.store_handle();
        let [owner, _] = nodes(&fixture, owner_store.clone().into(), &locks).await;
        let [peer, _] = nodes(&fixture, fixture.store.clone().into(), &locks).await;
        let call = || upstream.call_with_policy("k", with!(Policy::default(), on_unknown = OnUnknown::Retry));
        let _running = start_gated(&owner, &upstream, call(), Behavior::COMPLETE).await;
        owner_store.fail_always(failing, Fault::NotApplied);
        // Small steps let the heartbeats keep up.
        for _ in 0..elapsed.as_secs() {
            fixture.clock.advance(Duration::from_secs(1));
            advance_time(Duration::from_millis(500)).await;
        }
        assert_eq!(send(&peer, call()).await, "executed run 2", "{failing:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn lock_of_an_encrypted_store_has_no_fingerprint() {
    let (fixture, upstream, locks) = (Fixture::new(), Upstream::new(), MemoryLocks::default());
    let keys = Keys::parse(["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]).unwrap();
    let store = StoreHandle::from(fixture.store.clone()).with_encryption(Arc::new(keys), PlaintextPolicy::Allow);
    let [owner, peer] = nodes(&fixture, store, &locks).await;
    let (_first, gate) = start_gated(&owner, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    let lengths: Vec<_> = locks.held.lock().values().map(|lock| lock.value.len()).collect();
    assert_eq!(lengths, [16]);

    // The duplicate compares its request with the record once, and then waits for the lock.
    let before = queries(&fixture);
    let waiter = spawn(&peer, upstream.call_with_policy("k", long_wait_policy()));
    run_until_idle().await;
    advance_time(Duration::from_secs(20)).await;
    assert!(queries(&fixture) <= before + 21);
    gate.open();
    assert_eq!(join(waiter).await, "waited run 1");
}
