//! The `on_unknown = "retry"` policy.
//!
//! A *takeover* is a retry that claims a record whose outcome is unknown. The *owner* is the node that ran
//! the earlier attempt, and the *rival* is a second node.

use std::sync::Arc;
use std::time::Duration;

use metrics_util::debugging::{DebugValue, DebuggingRecorder};
use oncekey_core::policy::ResponseClass;
use oncekey_store::{ActionResult, Clock, EffectiveState, Resolution, State, Store};
use oncekey_testkit::store::{Actions as _, Fault, Gate, Op, advance_time};
use oncekey_testkit::with;
use oncekey_tower::internal::Call;
use oncekey_tower::policy::{OnUnknown, Policy, Timing};

use crate::engine::fixture::{
    Fixture, PAST_LEASE, RunningCall, count, join, join_all, run_until_idle, send, settings, setup, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, Upstream, open_gate};

const SECOND: Duration = Duration::from_secs(1);

fn retry_policy() -> Policy {
    with!(Policy::default(), on_unknown = OnUnknown::Retry)
}

fn call(upstream: &Arc<Upstream>) -> Call {
    upstream.call_with_policy("k", retry_policy())
}

#[tokio::test(start_paused = true)]
async fn retry_executes_after_unknown_outcome() {
    let (fixture, upstream, engine) = setup().await;
    for behavior in [Behavior::Disconnect, Behavior::Panic, Behavior::Disconnect] {
        upstream.push(behavior);
        assert_eq!(send(&engine, call(&upstream)).await, "unknown, recoverable");
        run_until_idle().await; // A panic is marked unknown in the background.
        assert_eq!(fixture.state("k").await, EffectiveState::Unknown);
    }
    assert_eq!(send(&engine, call(&upstream)).await, "executed run 4");
    assert_eq!(send(&engine, call(&upstream)).await, "replay run 4");
    assert_eq!(upstream.attempts(), [1, 2, 3, 4]);
}

#[tokio::test(start_paused = true)]
async fn retry_is_held_after_the_retry_window() {
    let (fixture, upstream, engine) = setup().await;
    let call = || upstream.call_with_policy("k", with!(retry_policy(), retry_window = 10 * SECOND));
    upstream.push(Behavior::Disconnect);
    assert_eq!(send(&engine, call()).await, "unknown, recoverable");

    // The second attempt starts within the window, and ends after it.
    fixture.clock.advance(8 * SECOND);
    let (second, gate) = start_gated(&engine, &upstream, call(), Behavior::Disconnect).await;
    fixture.clock.advance(3 * SECOND);
    advance_time(3 * SECOND).await;
    gate.open();
    assert_eq!(join(second).await, "unknown");
    assert_eq!(send(&engine, call()).await, "unknown");
    assert_eq!(upstream.runs(), 2);
}

#[tokio::test(start_paused = true)]
async fn control_hold_policy_never_reexecutes() {
    let (_, upstream, engine) = setup().await;
    upstream.push(Behavior::Disconnect);
    assert_eq!(send(&engine, upstream.call("k")).await, "unknown");
    assert_eq!(send(&engine, upstream.call("k")).await, "unknown");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn waiters_do_not_take_over_unknown_record() {
    let (fixture, upstream, engine) = setup().await;
    let other = fixture.node().await;
    let gate = upstream.push_gated(Behavior::Disconnect);
    let mut calls = vec![spawn(&engine, call(&upstream))];
    gate.reached().await;
    calls.extend([&engine, &engine, &other, &other].map(|node| spawn(node, call(&upstream))));
    run_until_idle().await;
    gate.open();
    assert_eq!(count(&join_all(calls).await, "unknown, recoverable"), 5);
    assert_eq!(upstream.runs(), 1);
    assert_eq!(send(&other, call(&upstream)).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn concurrent_retries_take_over_once() {
    let (fixture, upstream, engine) = setup().await;
    let other = fixture.node().await;
    upstream.push(Behavior::Disconnect);
    engine.run(call(&upstream)).await;
    let nodes = [&engine, &other].into_iter().cycle().take(20);
    let outcomes = join_all(nodes.map(|node| spawn(node, call(&upstream))).collect()).await;
    assert_eq!(count(&outcomes, "executed run 2"), 1, "{outcomes:?}");
    assert_eq!(count(&outcomes, "waited run 2") + count(&outcomes, "replay run 2"), 19, "{outcomes:?}");
    assert_eq!(upstream.attempts(), [1, 2]);
}

/// An owner whose heartbeats stop while its run is held at the gate.
struct StalledOwner {
    fixture: Fixture,
    upstream: Arc<Upstream>,
    gate: Gate,
    first: RunningCall,
    rival: oncekey_tower::internal::Engine,
}

async fn stalled_owner() -> StalledOwner {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    let node_store = fixture.store_handle();
    let owner = fixture.node_on(node_store.clone(), settings()).await;
    let rival = fixture.node().await;
    let (first, gate) = start_gated(&owner, &upstream, call(&upstream), Behavior::COMPLETE).await;
    node_store.fail_always(Op::Heartbeat, Fault::NotApplied);
    fixture.clock.advance(PAST_LEASE);
    StalledOwner { fixture, upstream, gate, first, rival }
}

#[tokio::test(start_paused = true)]
async fn takeover_fences_late_outcome() {
    let StalledOwner { fixture, upstream, gate, first, rival } = stalled_owner().await;
    assert_eq!(send(&rival, call(&upstream)).await, "executed run 2");
    gate.open();
    // The fenced owner's caller gets the recorded response too.
    assert_eq!(join(first).await, "waited run 2");
    assert_eq!(upstream.attempts(), [1, 2]);
    let record = fixture.snapshot("k").await.expect("record should exist").record;
    assert_eq!((record.state, record.attempts), (State::Completed, 2));
}

#[tokio::test(start_paused = true)]
async fn metrics_count_store_calls_takeovers_and_fenced_writes() {
    let recorder = DebuggingRecorder::new();
    let _guard = metrics::set_default_local_recorder(&recorder);
    let StalledOwner { fixture, upstream, gate, first, rival } = stalled_owner().await;
    fixture.store.fail_next(Op::Finish, Fault::NotApplied);
    rival.run(call(&upstream)).await;
    gate.open();
    join(first).await;
    fixture.clock.advance(Duration::from_hours(48));
    oncekey_tower::internal::sweep(&rival.store(), fixture.clock.now(), 10).await.expect("the store responds");

    let snapshot = recorder.snapshotter().snapshot().into_vec();
    for (name, op, expected) in [
        ("oncekey_takeovers_total", None, 1),
        ("oncekey_fenced_writes_total", None, 1),
        ("oncekey_store_errors_total", None, 1),
        ("oncekey_records_deleted_total", None, 1),
        ("oncekey_store_duration_seconds", Some("claim"), fixture.store.calls(Op::Claim)),
        ("oncekey_store_duration_seconds", Some("complete"), fixture.store.calls(Op::Finish)),
    ] {
        let is_wanted = |key: &metrics::Key| key.name() == name && key.labels().next().map(metrics::Label::value) == op;
        let count = match snapshot.iter().find(|(key, ..)| is_wanted(key.key())) {
            Some((.., DebugValue::Counter(count))) => *count,
            Some((.., DebugValue::Histogram(samples))) => samples.len() as u64,
            other => panic!("{name}: {other:?}"),
        };
        assert_eq!(count, expected, "{name} {op:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn fenced_owner_reports_in_progress_during_takeover() {
    let StalledOwner { upstream, gate, first, rival, .. } = stalled_owner().await;
    let (takeover, takeover_gate) = start_gated(&rival, &upstream, call(&upstream), Behavior::COMPLETE).await;
    gate.open();
    assert_eq!(join(first).await, "in progress");
    takeover_gate.open();
    assert_eq!(join(takeover).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn fenced_owner_reports_failed_or_unknown_takeover() {
    // A takeover can only fail after an operator has settled the first attempt.
    for (is_resolved, behavior, expected) in [
        (true, Behavior::FAIL, "waited run 2"),
        (true, Behavior::Refuse, "in progress"),
        (false, Behavior::FAIL, "unknown, recoverable"),
        (false, Behavior::Refuse, "unknown, recoverable"),
        (false, Behavior::Disconnect, "unknown, recoverable"),
        (false, Behavior::Respond(ResponseClass::Unknown), "unknown, recoverable"),
    ] {
        let StalledOwner { fixture, upstream, gate, first, rival, .. } = stalled_owner().await;
        if is_resolved {
            fixture.store.resolve(call(&upstream).identity.id(), Resolution::Failed).await.unwrap();
        }
        upstream.push(behavior);
        rival.run(call(&upstream)).await;
        gate.open();
        assert_eq!(join(first).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn fenced_owner_never_gets_response_of_different_request() {
    let StalledOwner { fixture, upstream, gate, first, rival } = stalled_owner().await;
    let id = fixture.snapshot("k").await.expect("record should exist").record.identity.id();
    assert_eq!(fixture.store.purge(id).await.expect("the store responds"), ActionResult::Done);
    assert_eq!(send(&rival, upstream.mismatched_call("k")).await, "executed run 2");
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn late_outcome_is_recorded_before_takeover() {
    let StalledOwner { fixture, upstream, gate, first, rival } = stalled_owner().await;
    fixture.store.sweep(fixture.clock.now(), 10).await.expect("the store responds");
    assert_eq!(fixture.snapshot("k").await.map(|snapshot| snapshot.record.state), Some(State::Unknown));
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(send(&rival, call(&upstream)).await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn outcome_between_read_and_takeover_wins() {
    let StalledOwner { fixture, upstream, gate, first, rival } = stalled_owner().await;
    // Let the rival see the expired claim, then hold the claim that would replace it.
    fixture.store.fail_next(Op::Claim, Fault::HeldAfter(open_gate()));
    let takeover_claim = fixture.store.hold_before(Op::Claim);
    let retry = spawn(&rival, call(&upstream));
    takeover_claim.reached().await;
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    takeover_claim.open();
    assert_eq!(join(retry).await, "replay run 1");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn live_owner_is_not_taken_over_before_deadline() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    let timing = with!(Timing::default(), upstream_timeout = Duration::from_hours(2));
    let call = || upstream.call_with_policy("k", with!(retry_policy(), timing = timing));
    let (owner, rival) = (fixture.node().await, fixture.node().await);
    let (first, gate) = start_gated(&owner, &upstream, call(), Behavior::COMPLETE).await;
    for _ in 0..60 {
        fixture.clock.advance(Duration::from_secs(29));
        advance_time(Duration::from_secs(11)).await; // Allow one heartbeat.
        assert_eq!(send(&rival, call()).await, "in progress");
    }
    gate.open();
    run_until_idle().await;
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(send(&rival, call()).await, "replay run 1");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn clock_jump_does_not_allow_takeover() {
    let (fixture, upstream, owner) = setup().await;
    let rival = fixture.node().await;
    let (first, gate) = start_gated(&owner, &upstream, call(&upstream), Behavior::COMPLETE).await;
    fixture.clock.jump(Duration::from_hours(1));
    assert_eq!(send(&rival, call(&upstream)).await, "unknown, recoverable");
    assert_eq!(upstream.runs(), 1);
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
}

/// Runs a call whose owner is paused past its lease, after claiming and before sending. Calls
/// `during_pause` at that point, and returns the call's outcome last.
async fn run_with_pause(during_pause: impl AsyncFnOnce(&Fixture, &Arc<Upstream>)) -> (Fixture, Arc<Upstream>, String) {
    let (fixture, upstream, owner) = setup().await;
    let gate = fixture.store.hold_after(Op::Claim);
    let first = spawn(&owner, call(&upstream));
    gate.reached().await;
    fixture.clock.advance(PAST_LEASE);
    during_pause(&fixture, &upstream).await;
    gate.open();
    let outcome = join(first).await;
    (fixture, upstream, outcome)
}

#[tokio::test(start_paused = true)]
async fn replaced_owner_sends_nothing() {
    let (_, upstream, outcome) = run_with_pause(async |fixture, upstream| {
        let rival = fixture.node().await;
        assert_eq!(send(&rival, call(upstream)).await, "executed run 1");
    })
    .await;
    assert_eq!((outcome.as_str(), upstream.runs()), ("waited run 1", 1));
}

#[tokio::test(start_paused = true)]
async fn control_unchecked_owner_executes_after_takeover() {
    let (_, upstream, _) = run_with_pause(async |fixture, upstream| {
        upstream.send_unchecked();
        let rival = fixture.node().await;
        assert_eq!(send(&rival, call(upstream)).await, "executed run 1");
    })
    .await;
    assert_eq!(upstream.runs(), 2);
}

#[tokio::test(start_paused = true)]
async fn resumed_owner_renews_lease_before_sending() {
    let mut heartbeats = 0;
    let (fixture, upstream, outcome) =
        run_with_pause(async |fixture, _| heartbeats = fixture.store.calls(Op::Heartbeat)).await;
    assert_eq!((outcome.as_str(), upstream.runs()), ("executed run 1", 1));
    // No periodic heartbeat was due, so this one came from the claim check.
    assert_eq!(fixture.store.calls(Op::Heartbeat), heartbeats + 1);
}

#[tokio::test(start_paused = true)]
async fn failed_lease_renewal_sends_nothing() {
    let (_, upstream, outcome) =
        run_with_pause(async |fixture, _| fixture.store.fail_next(Op::Heartbeat, Fault::NotApplied)).await;
    assert_eq!((outcome.as_str(), upstream.runs()), ("not executed", 0));
}

#[tokio::test(start_paused = true)]
async fn failed_takeover_never_fails_open() {
    let (fixture, upstream, engine) = setup().await;
    upstream.push(Behavior::Disconnect);
    engine.run(call(&upstream)).await;
    // Let the first claim find the unknown record, and fail the second, which would take it over.
    fixture.store.fail_next(Op::Claim, Fault::HeldAfter(open_gate()));
    fixture.store.fail_next(Op::Claim, Fault::NotApplied);
    let mut call = call(&upstream);
    Arc::make_mut(&mut call.policy).fail_open = true;
    assert_eq!(send(&engine, call).await, "store unavailable");
    assert_eq!(upstream.runs(), 1);
}
