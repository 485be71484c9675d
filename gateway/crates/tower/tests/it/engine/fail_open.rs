//! Failing open while the store is unavailable.
//!
//! By default, a store call times out after five seconds and an execution after ten minutes.

use std::time::Duration;

use oncekey_store::EffectiveState;
use oncekey_testkit::store::{Fault, Gate, Op, advance_time};
use oncekey_testkit::with;
use tokio::time::Instant;

use crate::engine::fixture::{join, join_all, run_until_idle, send, settings, setup, spawn, start_gated};
use crate::engine::upstream::Behavior;

#[tokio::test(start_paused = true)]
async fn failed_claim_fails_open_without_record() {
    for fault in [Fault::NotApplied, Fault::RequestLost] {
        let (fixture, upstream, engine) = setup().await;
        fixture.store.fail_always(Op::Claim, fault);
        assert_eq!(send(&engine, upstream.fail_open_call("k")).await, "fail open 1");
        assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable", "the default fails closed");
        assert_eq!((upstream.runs(), upstream.attempts().len()), (1, 0), "not under a claim");
        fixture.store.heal(Op::Claim);
        run_until_idle().await;
        assert_eq!(fixture.state("k").await, EffectiveState::Absent);
        assert_eq!(send(&engine, upstream.fail_open_call("k")).await, "executed run 2", "protected again");
    }
}

/// The claim was applied, but the call must not also execute under it.
#[tokio::test(start_paused = true)]
async fn ambiguous_claim_is_released_and_fails_open_once() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_always(Op::Claim, Fault::ReplyLost);
    let started = Instant::now();
    assert_eq!(send(&engine, upstream.fail_open_call("k")).await, "fail open 1");
    assert!(started.elapsed() <= Duration::from_secs(5));
    fixture.store.heal(Op::Claim);
    run_until_idle().await;
    assert_eq!((upstream.runs(), upstream.attempts().len()), (1, 0));
    assert_eq!(fixture.state("k").await, EffectiveState::Failed, "the claim is released");
}

#[tokio::test(start_paused = true)]
async fn hung_claim_fails_open_and_is_released() {
    for is_applied in [false, true] {
        let (fixture, upstream, engine) = setup().await;
        let gate = if is_applied { fixture.store.hold_after(Op::Claim) } else { fixture.store.hold_before(Op::Claim) };
        let started = Instant::now();
        assert_eq!(send(&engine, upstream.fail_open_call("k")).await, "fail open 1");
        assert_eq!(started.elapsed().as_secs(), 5);
        gate.open();
        run_until_idle().await;
        assert_eq!(fixture.state("k").await, EffectiveState::Failed);
        assert_eq!((upstream.runs(), upstream.attempts().len()), (1, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn local_duplicates_do_not_fail_open_concurrently() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_always(Op::Claim, Fault::NotApplied);
    let gate = Gate::default();
    let first = spawn(&engine, upstream.gated_fail_open_call("k", &gate));
    run_until_idle().await;
    let others = (0..3).map(|_| spawn(&engine, upstream.gated_fail_open_call("k", &gate))).collect();
    run_until_idle().await;
    assert_eq!(upstream.runs(), 1);
    gate.open();
    assert_eq!(join(first).await, "fail open 1");
    assert_eq!(join_all(others).await, ["in progress"; 3]);
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn unreadable_record_never_fails_open() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Claim, Fault::Corrupt);
    assert_eq!(send(&engine, upstream.fail_open_call("k")).await, "unreadable");
    assert_eq!(upstream.runs(), 0);
}

/// The duplicate sees the operation running on another node before the store fails.
#[tokio::test(start_paused = true)]
async fn record_seen_while_waiting_never_fails_open() {
    let (fixture, upstream, engine) = setup().await;
    let node_store = fixture.store_handle();
    let failing_node = fixture.node_on(node_store.clone(), settings()).await;
    let running = upstream.push_gated(Behavior::Refuse);
    let original = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    let duplicate = spawn(&failing_node, upstream.fail_open_call("k"));
    run_until_idle().await;
    node_store.fail_always(Op::Claim, Fault::NotApplied);
    running.open();
    assert_eq!(join_all(vec![original, duplicate]).await, ["not executed", "store unavailable"]);
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn record_seen_while_awaiting_permit_never_fails_open() {
    let (fixture, upstream, engine) = setup().await;
    let node_store = fixture.store_handle();
    let saturated_node = fixture.node_on(node_store.clone(), with!(settings(), max_inflight = 1)).await;
    let (original, running) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    let (other, busy) = start_gated(&saturated_node, &upstream, upstream.call("other"), Behavior::COMPLETE).await;
    let duplicate = spawn(&saturated_node, upstream.fail_open_call("k"));
    run_until_idle().await;
    node_store.fail_always(Op::Claim, Fault::NotApplied);
    busy.open();
    assert_eq!(join_all(vec![other, duplicate]).await, ["executed run 2", "store unavailable"]);
    running.open();
    assert_eq!(join(original).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn cancelled_call_does_not_fail_open() {
    let (fixture, upstream, engine) = setup().await;
    let gate = fixture.store.hold_before(Op::Claim);
    let call = spawn(&engine, upstream.fail_open_call("k"));
    run_until_idle().await;
    call.abort();
    advance_time(Duration::from_secs(6)).await;
    gate.open();
    run_until_idle().await;
    assert_eq!((upstream.runs(), fixture.state("k").await), (0, EffectiveState::Failed));
}

/// The response is not recorded, so asking the caller to retry would execute it again.
#[tokio::test(start_paused = true)]
async fn fail_open_ignores_response_timeout() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_always(Op::Claim, Fault::NotApplied);
    let gate = Gate::default();
    let first = spawn(&engine, upstream.gated_fail_open_call("k", &gate));
    advance_time(Duration::from_mins(9)).await;
    assert_eq!(send(&engine, upstream.gated_fail_open_call("k", &gate)).await, "in progress");
    gate.open();
    assert_eq!(join(first).await, "fail open 1");

    let hung = spawn(&engine, upstream.gated_fail_open_call("k", &Gate::default()));
    advance_time(Duration::from_mins(10)).await;
    assert_eq!(join(hung).await, "fail open, unknown");
}
