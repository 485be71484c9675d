//! Record expiry, sweeping and lease renewal.
//!
//! By default, the lease is 30 seconds, a sweep runs every minute, and unknown records are kept for 30
//! days.

use std::time::Duration;

use oncekey_store::EffectiveState;
use oncekey_testkit::store::{Fault, Op, advance_time};
use oncekey_testkit::with;
use oncekey_tower::internal::Settings;

use crate::engine::fixture::{join, run_until_idle, send, settings, setup, setup_with, spawn};
use crate::engine::upstream::Behavior;

const TTL: Duration = Duration::from_hours(48);

fn without_sweeps() -> Settings {
    with!(settings(), sweep_interval = Duration::from_hours(24 * 365))
}

#[tokio::test(start_paused = true)]
async fn expired_record_is_absent_before_sweep() {
    let (fixture, upstream, engine) = setup_with(without_sweeps()).await;
    engine.run(upstream.call("k")).await;
    fixture.clock.advance(TTL.saturating_sub(Duration::from_micros(1)));
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    fixture.clock.advance(Duration::from_micros(1));
    assert_eq!(send(&engine, upstream.mismatched_call("k")).await, "executed run 2");
    assert_eq!(upstream.attempts(), [1, 1], "an expired key starts at attempt 1");
}

#[tokio::test(start_paused = true)]
async fn unknown_record_uses_unknown_ttl() {
    let (fixture, upstream, engine) = setup_with(without_sweeps()).await;
    upstream.push(Behavior::Disconnect);
    engine.run(upstream.call("k")).await;
    fixture.clock.advance(TTL * 2);
    assert_eq!(send(&engine, upstream.call("k")).await, "unknown");
    fixture.clock.advance(Duration::from_hours(30 * 24));
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn clock_jump_suspends_expiry_and_sweeping() {
    let (fixture, upstream, engine) = setup().await;
    engine.run(upstream.call("k")).await;
    fixture.clock.jump(TTL * 2);
    let sweeps = fixture.store.calls(Op::Sweep);
    advance_time(Duration::from_mins(3)).await;
    assert_eq!(fixture.store.calls(Op::Sweep), sweeps);
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn delayed_store_response_does_not_disable_expiry() {
    let (fixture, upstream, engine) = setup_with(without_sweeps()).await;
    engine.run(upstream.call("k")).await;
    // Pause the node after the store has responded.
    let gate = fixture.store.hold_after(Op::Claim);
    let late = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    fixture.clock.advance(Duration::from_mins(10));
    gate.open();
    assert_eq!(join(late).await, "replay run 1");
    fixture.clock.advance(TTL);
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn sweep_runs_in_batches_and_resumes_after_failure() {
    let (fixture, upstream, engine) = setup_with(with!(settings(), sweep_batch_size = 2)).await;
    for key in ["a", "b", "c", "d", "e"] {
        engine.run(upstream.call(key)).await;
    }
    fixture.clock.advance(TTL);
    fixture.store.fail_next(Op::Sweep, Fault::NotApplied);
    advance_time(Duration::from_secs(61)).await;
    assert!(fixture.snapshot("a").await.is_some());
    advance_time(Duration::from_mins(1)).await;
    for key in ["a", "b", "c", "d", "e"] {
        assert!(fixture.snapshot(key).await.is_none(), "{key}");
    }
}

#[tokio::test(start_paused = true)]
async fn heartbeats_keep_claims_valid() {
    let (fixture, upstream, engine) = setup().await;
    upstream.push(Behavior::Hang);
    let _first = spawn(&engine, upstream.call("k"));
    for _ in 0..50 {
        advance_time(Duration::from_secs(10)).await;
        fixture.clock.advance(Duration::from_secs(10));
        assert_eq!(fixture.state("k").await, EffectiveState::Processing);
    }
}

#[tokio::test(start_paused = true)]
async fn lease_renewal_cost_is_independent_of_running_calls() {
    // Returns the number of heartbeats in five minutes, and checks that nothing else reaches the store.
    let heartbeats_with = async |running: usize| {
        let (fixture, upstream, engine) = setup_with(without_sweeps()).await;
        let mut calls = Vec::new();
        for number in 0..running {
            upstream.push(Behavior::Hang);
            calls.push(spawn(&engine, upstream.call(&format!("k-{number}"))));
        }
        run_until_idle().await;
        assert_eq!(upstream.runs() as usize, running);
        let other_calls = || [Op::Claim, Op::Finish, Op::Get, Op::GetMany].map(|op| fixture.store.calls(op));
        let other_calls_before = other_calls();
        let heartbeats_before = fixture.store.calls(Op::Heartbeat);
        advance_time(Duration::from_mins(5)).await;
        assert_eq!(other_calls(), other_calls_before);
        fixture.store.calls(Op::Heartbeat) - heartbeats_before
    };
    let heartbeats = heartbeats_with(1).await;
    assert!(heartbeats > 0);
    assert_eq!(heartbeats_with(50).await, heartbeats);
}

#[tokio::test(start_paused = true)]
async fn one_hung_heartbeat_does_not_expire_lease() {
    let (fixture, upstream, engine) = setup_with(without_sweeps()).await;
    upstream.push(Behavior::Hang);
    let _first = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    fixture.store.hold_before(Op::Heartbeat);
    for _ in 0..8 {
        advance_time(Duration::from_secs(5)).await;
        fixture.clock.advance(Duration::from_secs(5));
        assert_eq!(fixture.state("k").await, EffectiveState::Processing);
    }
}
