//! Duplicates and owner failures across two nodes that share a store.
//!
//! A duplicate waits for one second in these tests, and the lease is 30 seconds.

use std::sync::Arc;
use std::time::Duration;

use oncekey_store::Store;
use oncekey_testkit::store::{BrokenStore, Defect, Fault, Gate, Op, advance_time};
use tokio::time::Instant;

use crate::engine::fixture::{
    Fixture, PAST_LEASE, RunningCall, count, join, join_all, run_until_idle, send, settings, setup, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, Upstream};

/// One node with a call held at `gate`, and a second idle node.
struct TwoNodes {
    fixture: Fixture,
    upstream: Arc<Upstream>,
    gate: Gate,
    first: RunningCall,
    other: oncekey_tower::internal::Engine,
}

async fn two_nodes(behavior: Behavior) -> TwoNodes {
    let (fixture, upstream, node) = setup().await;
    let other = fixture.node().await;
    let (first, gate) = start_gated(&node, &upstream, upstream.call("k"), behavior).await;
    TwoNodes { fixture, upstream, gate, first, other }
}

#[tokio::test(start_paused = true)]
async fn remote_duplicate_waits_for_replay() {
    let TwoNodes { upstream, gate, first, other, .. } = two_nodes(Behavior::COMPLETE).await;
    let waiters: Vec<_> = (0..10).map(|_| spawn(&other, upstream.call("k"))).collect();
    run_until_idle().await;
    assert!(waiters.iter().all(|waiter| !waiter.is_finished()));
    gate.open();
    assert_eq!(count(&join_all(waiters).await, "waited run 1"), 10);
    assert_eq!(join(first).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn remote_duplicate_times_out_after_wait() {
    let TwoNodes { fixture, upstream, first, other, .. } = two_nodes(Behavior::COMPLETE).await;
    let started = Instant::now();
    assert_eq!(send(&other, upstream.call("k")).await, "in progress");
    let waited = started.elapsed();
    assert!(Duration::from_secs(1) <= waited && waited < Duration::from_millis(1100), "{waited:?}");
    run_until_idle().await;
    let polls = fixture.store.calls(Op::GetMany);
    advance_time(Duration::from_secs(5)).await;
    assert_eq!(fixture.store.calls(Op::GetMany), polls, "polling must stop without waiters");
    assert!(!first.is_finished());
}

#[tokio::test(start_paused = true)]
async fn remote_mismatch_is_rejected() {
    let TwoNodes { upstream, other, .. } = two_nodes(Behavior::COMPLETE).await;
    let same = spawn(&other, upstream.call("k"));
    run_until_idle().await;
    assert_eq!(send(&other, upstream.mismatched_call("k")).await, "mismatch");
    assert!(!same.is_finished());
}

#[tokio::test(start_paused = true)]
async fn remote_waiters_share_failed_response() {
    let TwoNodes { upstream, gate, first, other, .. } = two_nodes(Behavior::FAIL).await;
    let waiters: Vec<_> = (0..5).map(|_| spawn(&other, upstream.call("k"))).collect();
    run_until_idle().await;
    gate.open();
    assert_eq!(count(&join_all(waiters).await, "waited run 1"), 5);
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn remote_waiter_takes_over_when_nothing_was_sent() {
    let TwoNodes { upstream, gate, first, other, .. } = two_nodes(Behavior::Refuse).await;
    let waiters: Vec<_> = (0..5).map(|_| spawn(&other, upstream.call("k"))).collect();
    run_until_idle().await;
    gate.open();
    let outcomes = join_all(waiters).await;
    assert_eq!((count(&outcomes, "executed run 2"), count(&outcomes, "waited run 2")), (1, 4));
    assert_eq!(join(first).await, "not executed");
    assert_eq!(upstream.attempts(), [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn remote_waiter_replaces_cancelled_leader() {
    let TwoNodes { upstream, gate, first, other, .. } = two_nodes(Behavior::Refuse).await;
    let leader = spawn(&other, upstream.call("k"));
    run_until_idle().await;
    let waiter = spawn(&other, upstream.call("k"));
    run_until_idle().await;
    leader.abort();
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![first, waiter]).await, ["not executed", "executed run 2"]);
}

/// Expires the owner's lease while a duplicate waits on another node. Returns the duplicate's outcome
/// and the number of executions.
async fn run_with_dead_owner(wrap_store: impl Fn(Arc<dyn Store>) -> Arc<dyn Store>) -> (String, u32) {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    let dying = fixture.store_handle();
    dying.fail_always(Op::Finish, Fault::NotApplied);
    let node = fixture.node_on(dying.clone(), settings()).await;
    let other = fixture.node_on(wrap_store(fixture.store.clone()), settings()).await;
    upstream.push(Behavior::Hang);
    let _first = spawn(&node, upstream.call("k"));
    run_until_idle().await;
    dying.fail_always(Op::Heartbeat, Fault::NotApplied);
    let waiter = spawn(&other, upstream.call("k"));
    run_until_idle().await;
    fixture.clock.advance(PAST_LEASE);
    let outcome = join(waiter).await;
    (outcome, upstream.runs())
}

#[tokio::test(start_paused = true)]
async fn dead_owner_yields_unknown_without_reexecution() {
    assert_eq!(run_with_dead_owner(|store| store).await, ("unknown".to_owned(), 1));
}

#[tokio::test(start_paused = true)]
async fn control_store_ignoring_leases_hides_dead_owner() {
    let (outcome, _) = run_with_dead_owner(|store| Arc::new(BrokenStore::new(store, Defect::IgnoresLeases))).await;
    assert_ne!(outcome, "unknown");
}

#[tokio::test(start_paused = true)]
async fn store_outage_does_not_extend_wait() {
    for fault in [Fault::NotApplied, Fault::HeldBefore(Gate::default())] {
        let TwoNodes { fixture, upstream, other, .. } = two_nodes(Behavior::COMPLETE).await;
        fixture.store.fail_always(Op::GetMany, fault);
        assert_eq!(send(&other, upstream.call("k")).await, "in progress");
    }
}

#[tokio::test(start_paused = true)]
async fn poller_recovers_from_hung_query() {
    let TwoNodes { fixture, upstream, gate, other, .. } = two_nodes(Behavior::COMPLETE).await;
    fixture.store.hold_before(Op::GetMany);
    assert_eq!(send(&other, upstream.call("k")).await, "in progress");
    advance_time(Duration::from_secs(10)).await;
    let waiter = spawn(&other, upstream.call("k"));
    run_until_idle().await;
    gate.open();
    assert_eq!(join(waiter).await, "waited run 1");
}
