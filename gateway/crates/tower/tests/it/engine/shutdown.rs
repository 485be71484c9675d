//! Graceful shutdown.

use std::time::Duration;

use oncekey_store::{EffectiveState, State};
use oncekey_testkit::store::{Fault, Gate, Op, advance_time};
use oncekey_testkit::with;

use crate::engine::fixture::{
    Fixture, join, join_all, run_until_idle, send, settings, setup, setup_with, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, Upstream};

const DRAIN: Duration = Duration::from_secs(70);

#[tokio::test(start_paused = true)]
async fn shutdown_drains_running_executions() {
    let (fixture, upstream, engine) = setup().await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    let (aborted, ()) = tokio::join!(engine.shutdown(DRAIN), async {
        advance_time(Duration::from_secs(30)).await;
        gate.open();
    });
    assert_eq!(aborted, 0);
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(fixture.state("k").await, EffectiveState::Completed);
}

#[tokio::test(start_paused = true)]
async fn shutdown_timeout_marks_executions_unknown() {
    let (fixture, upstream, engine) = setup().await;
    let other = fixture.node().await;
    upstream.push(Behavior::Hang);
    upstream.push(Behavior::Stream(Gate::default()));
    let hanging = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    let streaming = spawn(&engine, upstream.call("streamed"));
    assert_eq!(join(streaming).await, "executed run 2");
    assert_eq!(engine.shutdown(Duration::from_secs(1)).await, 1, "the stream is recorded already");
    assert_eq!(join(hanging).await, "unknown");
    assert_eq!(fixture.snapshot("k").await.expect("record should exist").record.state, State::Unknown);
    assert_eq!(send(&other, upstream.call("k")).await, "unknown");
}

#[tokio::test(start_paused = true)]
async fn released_lease_leaves_unrecorded_outcome_unknown() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    let store = fixture.store_handle();
    let engine = fixture.node_on(store.clone(), settings()).await;
    upstream.push(Behavior::Hang);
    let _first = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    store.fail_always(Op::Finish, Fault::NotApplied);
    assert_eq!(engine.shutdown(Duration::from_secs(1)).await, 1);
    assert_eq!(fixture.state("k").await, EffectiveState::Unknown);
    let heartbeats = store.calls(Op::Heartbeat);
    advance_time(Duration::from_mins(5)).await;
    assert_eq!(store.calls(Op::Heartbeat), heartbeats);
    assert_eq!(fixture.state("k").await, EffectiveState::Unknown);
}

#[tokio::test(start_paused = true)]
async fn shutdown_timeout_rejects_calls_awaiting_permit() {
    let (fixture, upstream, engine) = setup_with(with!(settings(), max_inflight = 1)).await;
    upstream.push(Behavior::Hang);
    let hanging = spawn(&engine, upstream.call("a"));
    run_until_idle().await;
    let queued = spawn(&engine, upstream.call("b"));
    run_until_idle().await;
    assert_eq!(engine.shutdown(Duration::from_secs(1)).await, 1);
    assert_eq!(join_all(vec![hanging, queued]).await, ["unknown", "overloaded"]);
    assert_eq!((upstream.runs(), fixture.state("b").await), (1, EffectiveState::Absent));
}

#[tokio::test(start_paused = true)]
async fn claim_granted_after_abort_is_released() {
    let (fixture, upstream, engine) = setup().await;
    let gate = fixture.store.hold_after(Op::Claim);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    let (_, ()) = tokio::join!(engine.shutdown(Duration::from_secs(1)), async {
        advance_time(Duration::from_secs(2)).await;
        gate.open();
    });
    assert_eq!(join(first).await, "not executed");
    assert_eq!((upstream.runs(), fixture.state("k").await), (0, EffectiveState::Failed));
}

#[tokio::test(start_paused = true)]
async fn shutdown_waits_only_briefly_for_abandoned_claims() {
    for store_recovers in [false, true] {
        let (fixture, upstream, engine) = setup().await;
        let claim = fixture.store.hold_after(Op::Claim);
        assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable");
        let _heartbeat = (!store_recovers).then(|| fixture.store.hold_before(Op::ReleaseLease));
        let started = tokio::time::Instant::now();
        let (aborted, ()) = tokio::join!(engine.shutdown(DRAIN), async {
            advance_time(Duration::from_secs(1)).await;
            if store_recovers {
                claim.open();
            }
        });
        assert_eq!(aborted, 0);
        assert!(started.elapsed() < settings().store_timeout * 2, "{:?}", started.elapsed());
        assert_eq!(fixture.state("k").await, EffectiveState::Failed);
    }
}

#[tokio::test(start_paused = true)]
async fn shutdown_flushes_replay_counts() {
    let (fixture, upstream, engine) = setup().await;
    for _ in 0..3 {
        engine.run(upstream.call("k")).await;
    }
    engine.shutdown(DRAIN).await;
    assert_eq!(fixture.snapshot("k").await.expect("record should exist").record.replays, 2);
}
