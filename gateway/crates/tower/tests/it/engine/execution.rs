//! Caller cancellation and unknown outcomes under the `hold` policy.
//!
//! By default, a caller waits for one minute and an execution times out after ten.

use std::time::Duration;

use oncekey_store::EffectiveState;
use oncekey_testkit::store::Op;
use oncekey_testkit::with;
use oncekey_tower::policy::{Policy, Timing};

use crate::engine::fixture::{join, join_all, run_until_idle, send, setup, spawn, start_gated};
use crate::engine::upstream::{Behavior, TestHandler};

#[tokio::test(start_paused = true)]
async fn ambiguous_result_is_unknown_and_not_retried() {
    let (fixture, upstream, engine) = setup().await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::Disconnect).await;
    let waiter = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![first, waiter]).await, ["unknown", "unknown"]);
    assert_eq!(send(&engine, upstream.call("k")).await, "unknown");
    assert_eq!((upstream.runs(), fixture.state("k").await), (1, EffectiveState::Unknown));
}

#[tokio::test(start_paused = true)]
async fn timed_out_execution_is_marked_unknown() {
    let (fixture, upstream, engine) = setup().await;
    upstream.push(Behavior::Hang);
    let started = tokio::time::Instant::now();
    assert_eq!(send(&engine, upstream.call("k")).await, "unknown");
    assert_eq!(started.elapsed(), Duration::from_mins(10));
    assert_eq!(fixture.snapshot("k").await.expect("record should exist").record.state, oncekey_store::State::Unknown);
    assert_eq!(send(&engine, upstream.call("k")).await, "unknown");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn panic_is_marked_unknown_before_reply() {
    let (fixture, upstream, engine) = setup().await;
    upstream.push(Behavior::Panic);
    assert_eq!(send(&engine, upstream.call("in-the-future")).await, "unknown");
    assert_eq!(fixture.state("in-the-future").await, EffectiveState::Unknown);
    let mut call = upstream.call("in-the-closure");
    call.handler = Box::new(TestHandler { panics: true, ..upstream.handler() });
    assert_eq!(send(&engine, call).await, "unknown");
    assert_eq!(fixture.state("in-the-closure").await, EffectiveState::Unknown);
}

#[tokio::test(start_paused = true)]
async fn cancellation_in_any_phase_does_not_stop_execution() {
    for phase in ["claiming", "claimed", "running", "recording"] {
        let (fixture, upstream, engine) = setup().await;
        let gate = match phase {
            "claiming" => fixture.store.hold_before(Op::Claim),
            "claimed" => fixture.store.hold_after(Op::Claim),
            "running" => upstream.push_gated(Behavior::COMPLETE),
            _ => fixture.store.hold_before(Op::Finish),
        };
        let first = spawn(&engine, upstream.call("k"));
        gate.reached().await;
        let waiter = spawn(&engine, upstream.call("k"));
        run_until_idle().await;
        first.abort();
        run_until_idle().await;
        gate.open();
        assert_eq!(join(waiter).await, "waited run 1", "{phase}");
        assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1", "{phase}");
        assert_eq!(upstream.runs(), 1, "{phase}");
    }
}

#[tokio::test(start_paused = true)]
async fn unlimited_durations_do_not_overflow() {
    let (_fixture, upstream, engine) = setup().await;
    let timing = with!(
        Timing::default(),
        ttl = Duration::MAX,
        unknown_ttl = Duration::MAX,
        duplicate_wait = Duration::MAX,
        retry_after = Duration::MAX,
        response_timeout = Some(Duration::MAX),
        upstream_timeout = Duration::MAX,
        connect_timeout = Duration::MAX,
        record_timeout = Duration::MAX
    );
    let call = || upstream.call_with_policy("k", with!(Policy::default(), timing = timing));
    let (first, gate) = start_gated(&engine, &upstream, call(), Behavior::COMPLETE).await;
    let waiter = spawn(&engine, call());
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![first, waiter]).await, ["executed run 1", "waited run 1"]);
}
