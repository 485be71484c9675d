//! Wait timeouts, waiter limits and execution permits.
//!
//! In these tests, a duplicate waits for one second.

use std::sync::Arc;
use std::time::Duration;

use oncekey_testkit::store::{Gate, Op, advance_time, samples};
use oncekey_testkit::with;
use oncekey_tower::internal::Call;
use oncekey_tower::policy::{Policy, Timing};
use tokio::time::Instant;

use crate::engine::fixture::{
    count, join, join_all, run_until_idle, send, settings, setup, setup_with, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, TestHandler};

#[tokio::test(start_paused = true)]
async fn duplicate_times_out_after_wait() {
    let (_, upstream, engine) = setup().await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    let started = Instant::now();
    assert_eq!(send(&engine, upstream.call("k")).await, "in progress");
    assert_eq!(started.elapsed().as_secs(), 1);
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn execution_continues_after_response_timeout() {
    let (_, upstream, engine) = setup().await;
    let gate = upstream.push_gated(Behavior::COMPLETE);
    let timing = with!(Timing::default(), response_timeout = Some(Duration::from_mins(1)));
    assert_eq!(
        send(&engine, upstream.call_with_policy("k", with!(Policy::default(), timing = timing))).await,
        "in progress"
    );
    gate.open();
    run_until_idle().await;
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn per_key_waiter_limit_is_enforced() {
    let (_, upstream, engine) = setup().await;
    let gate = upstream.push_gated(Behavior::COMPLETE);
    let policy = with!(Policy::default(), max_waiters_per_key = 3);
    let call = || spawn(&engine, upstream.call_with_policy("k", policy.clone()));
    let first = call();
    gate.reached().await;
    let waiters: Vec<_> = (0..5).map(|_| call()).collect();
    run_until_idle().await;
    assert_eq!(waiters.iter().filter(|call| call.is_finished()).count(), 2);
    gate.open();
    let outcomes = join_all(waiters).await;
    assert_eq!((count(&outcomes, "waited run 1"), count(&outcomes, "overloaded")), (3, 2));
    assert_eq!(join(first).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn global_waiter_limit_excludes_cancelled_waiters() {
    let (_, upstream, engine) = setup_with(with!(settings(), max_waiters_total = 2)).await;
    let gates = ["a", "b"].map(|_| upstream.push_gated(Behavior::COMPLETE));
    let firsts = vec![spawn(&engine, upstream.call("a")), spawn(&engine, upstream.call("b"))];
    run_until_idle().await;
    let leaving = spawn(&engine, upstream.call("a"));
    let staying = spawn(&engine, upstream.call("b"));
    run_until_idle().await;
    assert_eq!(send(&engine, upstream.call("a")).await, "overloaded");
    leaving.abort();
    run_until_idle().await;
    let late = spawn(&engine, upstream.call("a"));
    run_until_idle().await;
    assert!(!late.is_finished(), "the cancelled waiter frees its slot");
    gates.iter().for_each(Gate::open);
    assert_eq!(join_all(firsts).await, ["executed run 1", "executed run 2"]);
    assert_eq!(join_all(vec![staying, late]).await, ["waited run 2", "waited run 1"]);
}

#[tokio::test(start_paused = true)]
async fn leader_drops_its_request_before_recording() {
    let (fixture, upstream, engine) = setup().await;
    let gate = upstream.push_gated(Behavior::COMPLETE);
    let body = Arc::new(());
    // The reference count of `body` shows how many requests are still in memory.
    let with_body = || Call {
        handler: Box::new(TestHandler { body: Some(Arc::clone(&body)), ..upstream.handler() }),
        ..upstream.call("k")
    };
    let first = spawn(&engine, with_body());
    gate.reached().await;
    let waiters: Vec<_> = (0..10).map(|_| spawn(&engine, with_body())).collect();
    run_until_idle().await;
    // The references belong to this test, the leader and the ten waiters.
    assert_eq!(Arc::strong_count(&body), 12, "each call keeps its request in case the key is released");
    let recording = fixture.store.hold_before(Op::Finish);
    gate.open();
    recording.reached().await;
    assert_eq!(Arc::strong_count(&body), 11, "recording needs no body");
    recording.open();
    assert_eq!(count(&join_all(waiters).await, "waited run 1"), 10);
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(Arc::strong_count(&body), 1);
}

#[tokio::test(start_paused = true)]
async fn call_without_permit_is_overloaded() {
    let (fixture, upstream, engine) = setup_with(with!(settings(), max_inflight = 1)).await;
    let (running, gate) = start_gated(&engine, &upstream, upstream.call("a"), Behavior::COMPLETE).await;
    let timing = with!(Timing::default(), response_timeout = Some(Duration::from_secs(3)));
    let policy = with!(Policy::default(), timing = timing);
    assert_eq!(send(&engine, upstream.call_with_policy("b", policy)).await, "overloaded");
    assert!(fixture.snapshot("b").await.is_none());
    gate.open();
    assert_eq!(join(running).await, "executed run 1");
    assert_eq!(send(&engine, upstream.call("b")).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn limits_can_change_during_execution() {
    let narrow = with!(settings(), max_inflight = 1, max_waiters_total = 0);
    let (fixture, upstream, engine) = setup_with(narrow).await;
    let gates = ["a", "b"].map(|_| upstream.push_gated(Behavior::COMPLETE));
    let a = spawn(&engine, upstream.call("a"));
    gates[0].reached().await;
    assert_eq!(send(&engine, upstream.call("a")).await, "overloaded", "no waiters are allowed");
    let b = spawn(&engine, upstream.call("b"));
    run_until_idle().await;
    assert!(fixture.snapshot("b").await.is_none(), "there is only one permit");

    engine.reconfigure(&with!(narrow, max_inflight = 2, max_waiters_total = 1));
    gates[1].reached().await;
    let waiter = spawn(&engine, upstream.call("a"));
    run_until_idle().await;
    assert_eq!(send(&engine, upstream.call("a")).await, "overloaded", "the waiter limit is reached");

    // Lowering the limits interrupts nothing. When `a` ends, `b` alone fills the new limit, so `c` must
    // keep waiting.
    engine.reconfigure(&with!(narrow, max_inflight = 1));
    let c = spawn(&engine, upstream.call("c"));
    gates[0].open();
    assert_eq!(join_all(vec![a, waiter]).await, ["executed run 1", "waited run 1"]);
    run_until_idle().await;
    assert!(fixture.snapshot("c").await.is_none(), "b holds the only permit");
    gates[1].open();
    assert_eq!(join_all(vec![b, c]).await, ["executed run 2", "executed run 3"]);
}

#[tokio::test(start_paused = true)]
async fn new_sweep_interval_applies_immediately() {
    let slow = with!(settings(), sweep_interval = Duration::from_hours(24));
    let (fixture, upstream, engine) = setup_with(slow).await;
    run_until_idle().await;
    let timing = with!(Timing::default(), ttl = Duration::from_secs(1));
    let policy = with!(Policy::default(), timing = timing);
    engine.run(upstream.call_with_policy("a", policy)).await;
    fixture.clock.advance(Duration::from_secs(2));
    advance_time(Duration::from_mins(10)).await;
    assert!(fixture.snapshot("a").await.is_some(), "no sweep has run");
    engine.reconfigure(&with!(slow, sweep_interval = Duration::from_secs(1)));
    advance_time(Duration::from_secs(2)).await;
    assert!(fixture.snapshot("a").await.is_none());
}

#[tokio::test(start_paused = true)]
async fn one_permit_serves_many_keys_and_handover() {
    let (_, upstream, engine) = setup_with(with!(settings(), max_inflight = 1)).await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("a"), Behavior::Refuse).await;
    let waiter = spawn(&engine, upstream.call("a"));
    let others: Vec<_> = ["b", "c", "d"].map(|key| spawn(&engine, upstream.call(key))).into();
    run_until_idle().await;
    gate.open();
    assert_eq!(join(first).await, "not executed");
    assert_eq!(join_all(others).await, ["executed run 2", "executed run 3", "executed run 4"]);
    assert_eq!(join(waiter).await, "executed run 5");
}

#[tokio::test(start_paused = true)]
async fn existing_record_is_served_without_execution_permit() {
    let (_, upstream, engine) = setup_with(with!(settings(), max_inflight = 1)).await;
    engine.run(upstream.call("done")).await;
    let (running, gate) = start_gated(&engine, &upstream, upstream.call("a"), Behavior::COMPLETE).await;
    let (replay, mismatch) = (spawn(&engine, upstream.call("done")), spawn(&engine, upstream.mismatched_call("done")));
    run_until_idle().await;
    assert!(replay.is_finished() && mismatch.is_finished(), "must not wait for the permit");
    assert_eq!(join(replay).await, "replay run 1");
    assert_eq!(join(mismatch).await, "mismatch");
    gate.open();
    assert_eq!(join(running).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn call_waits_five_seconds_for_permit() {
    let (_, upstream, engine) = setup_with(with!(settings(), max_inflight = 1)).await;
    let _running = start_gated(&engine, &upstream, upstream.call("a"), Behavior::COMPLETE).await;
    let started = Instant::now();
    assert_eq!(send(&engine, upstream.call("b")).await, "overloaded");
    assert_eq!(started.elapsed().as_secs(), 5);
}

fn in_other_scope(call: Call) -> Call {
    Call { identity: samples::identity("acc-2", "k"), ..call }
}

/// One in every 128 permits is kept for other scopes.
#[tokio::test(start_paused = true)]
async fn one_scope_cannot_take_all_permits() {
    let (_, upstream, engine) = setup_with(with!(settings(), max_inflight = 128)).await;
    let _gates: Vec<_> = (0..127).map(|_| upstream.push_gated(Behavior::COMPLETE)).collect();
    let _calls: Vec<_> = (0..130).map(|number| spawn(&engine, upstream.call(&format!("k-{number}")))).collect();
    advance_time(Duration::from_secs(1)).await;
    assert_eq!(send(&engine, in_other_scope(upstream.call("k"))).await, "executed run 128");
}

#[tokio::test(start_paused = true)]
async fn one_scope_cannot_take_all_waiter_slots() {
    let (_, upstream, engine) = setup_with(with!(settings(), max_waiters_total = 4)).await;
    let gates = ["acc-1", "acc-2"].map(|_| upstream.push_gated(Behavior::COMPLETE));
    // Each scope sends one call that executes and four duplicates. The first scope gets three of
    // the four waiter slots.
    let early: Vec<_> = (0..5).map(|_| spawn(&engine, upstream.call("k"))).collect();
    run_until_idle().await;
    let late: Vec<_> = (0..5).map(|_| spawn(&engine, in_other_scope(upstream.call("k")))).collect();
    run_until_idle().await;
    assert_eq!(engine.waiters(), 4);
    gates.iter().for_each(Gate::open);
    assert_eq!(count(&join_all(early).await, "waited run 1"), 3);
    assert_eq!(count(&join_all(late).await, "waited run 2"), 1);
    assert_eq!(engine.waiters(), 0);
}
