//! The `on_unknown = "probe"` policy.
//!
//! A *probe* asks the upstream whether an operation took effect. An `Absent` result allows another
//! execution only once the *settle time* has passed since the attempt started. `found` is the body of
//! the response that a probe reports. `clock.jump` moves only the store's time, like a faulty time
//! server.
//!
//! Outcomes are compared as text (see `describe` in `fixture.rs`). `executed run N` means that the call
//! itself ran the upstream's Nth execution. `replay run N` is a replay of that execution.
//! `unknown, recoverable` is an unknown outcome that a retry can resolve.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use oncekey_core::policy::{OnUnknown, Policy, ResponseClass};
use oncekey_core::{EffectiveState, State};
use oncekey_engine::{Call, Engine, Probe, ProbeResult};
use oncekey_store_test::{Fault, Gate, Op, samples};
use parking_lot::Mutex;

use crate::fixture::{
    Fixture, PAST_LEASE, RunningCall, count, describe, join, join_all, run_until_idle, send, settings, setup, spawn,
    start_gated,
};
use crate::upstream::{Behavior, Upstream, mismatched};

const SETTLE_TIME: Duration = Duration::from_mins(10);

/// Returns scripted results in order, each behind a gate, and then `Absent`.
#[derive(Default)]
struct MockProbe {
    calls: AtomicU32,
    next: Mutex<VecDeque<(Gate, ProbeResult)>>,
}

impl MockProbe {
    fn new(results: impl IntoIterator<Item = ProbeResult>) -> Arc<Self> {
        let mock = Arc::new(Self::default());
        for result in results {
            mock.push_gated(result).open();
        }
        mock
    }

    fn push_gated(&self, result: ProbeResult) -> Gate {
        let gate = Gate::default();
        self.next.lock().push_back((gate.clone(), result));
        gate
    }

    fn calls(&self) -> u32 {
        self.calls.load(Ordering::SeqCst)
    }

    fn probe(self: &Arc<Self>) -> Probe {
        let mock = Arc::clone(self);
        Probe::new(move |identity| {
            assert_eq!(identity.key().as_str(), "k");
            mock.calls.fetch_add(1, Ordering::SeqCst);
            let next = mock.next.lock().pop_front();
            Box::pin(async move {
                let Some((gate, result)) = next else { return ProbeResult::Absent };
                gate.pass().await;
                result
            })
        })
    }
}

fn found() -> ProbeResult {
    ProbeResult::Completed(samples::response("found"))
}

fn inconclusive() -> ProbeResult {
    ProbeResult::Inconclusive("the upstream responded with 500".to_owned())
}

/// A node, an upstream, and a record whose only execution was lost.
struct Harness {
    fixture: Fixture,
    upstream: Arc<Upstream>,
    engine: Engine<u32>,
}

impl Harness {
    async fn new() -> Self {
        let (fixture, upstream, engine) = setup().await;
        upstream.push(Behavior::Disconnect);
        let harness = Self { fixture, upstream, engine };
        assert_eq!(harness.retry(&MockProbe::new([])).await, "unknown, recoverable");
        harness
    }

    fn call(&self, mock: &Arc<MockProbe>) -> Call<u32> {
        self.call_with_policy(mock, Policy::default())
    }

    fn call_with_policy(&self, mock: &Arc<MockProbe>, policy: Policy) -> Call<u32> {
        let policy = Policy { on_unknown: OnUnknown::Probe { settle: SETTLE_TIME }, ..policy };
        Call { probe: Some(mock.probe()), ..self.upstream.call_with_policy("k", policy) }
    }

    async fn retry(&self, mock: &Arc<MockProbe>) -> String {
        send(&self.engine, self.call(mock)).await
    }
}

#[tokio::test(start_paused = true)]
async fn probed_outcome_is_recorded_and_replayed() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([found()]);
    for _ in 0..3 {
        assert_eq!(harness.retry(&mock).await, "replay found");
    }
    assert_eq!((mock.calls(), harness.upstream.runs()), (1, 1));
    let record = harness.fixture.snapshot("k").await.expect("record should exist").record;
    assert_eq!((record.state, record.attempts, record.response_status), (State::Completed, 1, Some(201)));
}

#[tokio::test(start_paused = true)]
async fn absent_operation_executes_only_after_settle_time() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([]);
    harness.fixture.clock.advance(SETTLE_TIME.saturating_sub(Duration::from_micros(1)));
    assert_eq!(harness.retry(&mock).await, "unknown, recoverable");
    assert_eq!((mock.calls(), harness.upstream.runs()), (1, 1));
    harness.fixture.clock.advance(Duration::from_micros(1));
    assert_eq!(harness.retry(&mock).await, "executed run 2");
    assert_eq!(harness.upstream.attempts(), [1, 2]);
    assert_eq!(harness.retry(&mock).await, "replay run 2");
    assert_eq!(mock.calls(), 2);
}

#[tokio::test(start_paused = true)]
async fn probe_does_not_reset_settle_time() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([]);
    for _ in 0..9 {
        harness.fixture.clock.advance(SETTLE_TIME / 10);
        assert_eq!(harness.retry(&mock).await, "unknown, recoverable");
    }
    harness.fixture.clock.advance(SETTLE_TIME / 10);
    assert_eq!(harness.retry(&mock).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn settle_time_is_checked_before_probe() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([]);
    let gate = mock.push_gated(ProbeResult::Absent);
    harness.fixture.clock.advance(SETTLE_TIME.saturating_sub(Duration::from_secs(1)));
    let retry = spawn(&harness.engine, harness.call(&mock));
    gate.reached().await;
    // The settle time ends during the probe. The upstream may have looked before then, so its `Absent`
    // must not allow another execution.
    harness.fixture.clock.advance(Duration::from_secs(2));
    gate.open();
    assert_eq!(join(retry).await, "unknown, recoverable");
    assert_eq!(harness.upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn inconclusive_probe_is_repeated() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([inconclusive(), inconclusive(), found()]);
    harness.fixture.clock.advance(SETTLE_TIME);
    for expected in ["unknown, recoverable", "unknown, recoverable", "replay found"] {
        assert_eq!(harness.retry(&mock).await, expected);
    }
    assert_eq!((mock.calls(), harness.upstream.runs()), (3, 1));
}

#[tokio::test(start_paused = true)]
async fn concurrent_retries_share_one_probe() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([]);
    let gate = mock.push_gated(found());
    let mut calls = vec![spawn(&harness.engine, harness.call(&mock))];
    gate.reached().await;
    calls.extend((0..5).map(|_| spawn(&harness.engine, harness.call(&mock))));
    run_until_idle().await;
    // Mismatches are detected while the probe runs.
    assert_eq!(send(&harness.engine, mismatched(harness.call(&mock))).await, "mismatch");
    gate.open();
    assert_eq!(count(&join_all(calls).await, "replay found"), 6);
    assert_eq!((mock.calls(), harness.upstream.runs()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn mismatch_does_not_probe() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([]);
    assert_eq!(send(&harness.engine, mismatched(harness.call(&mock))).await, "mismatch");
    assert_eq!(mock.calls(), 0);
}

#[tokio::test(start_paused = true)]
async fn finished_record_does_not_probe() {
    for class in [ResponseClass::Completed, ResponseClass::Failed] {
        let (fixture, upstream, engine) = setup().await;
        let harness = Harness { fixture, upstream, engine };
        let mock = MockProbe::new([]);
        harness.upstream.push(Behavior::Respond(class));
        assert_eq!(harness.retry(&mock).await, "executed run 1");
        harness.retry(&mock).await;
        assert_eq!(mock.calls(), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn exhausted_attempts_probe_but_do_not_execute() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([ProbeResult::Absent, found()]);
    let exhausted = || Policy { max_attempts: 1, ..Policy::default() };
    harness.fixture.clock.advance(SETTLE_TIME);
    let retry = || harness.engine.run(harness.call_with_policy(&mock, exhausted()));
    assert_eq!(describe(&retry().await), "unknown, recoverable");
    assert_eq!(describe(&retry().await), "replay found");
    assert_eq!(harness.upstream.runs(), 1);
}

/// Stops an owner's heartbeats during execution, which makes its record effectively unknown.
async fn stalled_owner() -> (Harness, Gate, RunningCall) {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    let node_store = fixture.store_handle();
    let owner = fixture.node_on(node_store.clone(), settings()).await;
    let harness = Harness { engine: fixture.node().await, fixture, upstream };
    let (first, gate) =
        start_gated(&owner, &harness.upstream, harness.call(&MockProbe::new([])), Behavior::COMPLETE).await;
    node_store.fail_always(Op::Heartbeat, Fault::NotApplied);
    harness.fixture.clock.advance(PAST_LEASE);
    (harness, gate, first)
}

#[tokio::test(start_paused = true)]
async fn inconclusive_probe_does_not_fence_owner() {
    let (harness, gate, first) = stalled_owner().await;
    let mock = MockProbe::new([ProbeResult::Absent, inconclusive()]);
    for _ in 0..2 {
        assert_eq!(harness.retry(&mock).await, "unknown, recoverable");
    }
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(harness.retry(&mock).await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn owner_outcome_during_probe_wins() {
    for (elapsed, result) in [(Duration::ZERO, found()), (SETTLE_TIME, ProbeResult::Absent)] {
        let (harness, gate, first) = stalled_owner().await;
        harness.fixture.clock.advance(elapsed);
        let mock = MockProbe::new([]);
        let probe_gate = mock.push_gated(result);
        let retry = spawn(&harness.engine, harness.call(&mock));
        probe_gate.reached().await;
        gate.open();
        run_until_idle().await;
        probe_gate.open();
        assert_eq!(join_all(vec![first, retry]).await, ["executed run 1", "replay run 1"]);
        assert_eq!(harness.retry(&mock).await, "replay run 1");
        assert_eq!(harness.upstream.runs(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn fenced_owner_gets_probed_outcome() {
    let (harness, gate, first) = stalled_owner().await;
    assert_eq!(harness.retry(&MockProbe::new([found()])).await, "replay found");
    gate.open();
    assert_eq!(join(first).await, "waited found");
}

#[tokio::test(start_paused = true)]
async fn absent_probes_on_two_nodes_execute_once() {
    let harness = Harness::new().await;
    harness.fixture.clock.advance(SETTLE_TIME);
    let mock = MockProbe::new([]);
    let other = harness.fixture.node().await;
    let gates = [mock.push_gated(ProbeResult::Absent), mock.push_gated(ProbeResult::Absent)];
    let calls = vec![spawn(&harness.engine, harness.call(&mock)), spawn(&other, harness.call(&mock))];
    for gate in &gates {
        gate.reached().await;
    }
    gates.iter().for_each(Gate::open);
    let mut outcomes = join_all(calls).await;
    outcomes.sort_unstable();
    assert_eq!(outcomes[0], "executed run 2");
    assert!(outcomes[1].ends_with("run 2"), "{outcomes:?}");
    assert_eq!((mock.calls(), harness.upstream.attempts()), (2, vec![1, 2]));
}

#[tokio::test(start_paused = true)]
async fn first_write_wins_between_conflicting_probes() {
    let harness = Harness::new().await;
    harness.fixture.clock.advance(SETTLE_TIME);
    let other = harness.fixture.node().await;
    let (local, remote) = (MockProbe::new([]), MockProbe::new([]));
    let early = local.push_gated(found());
    let late = remote.push_gated(ProbeResult::Absent);
    let calls = [spawn(&harness.engine, harness.call(&local)), spawn(&other, harness.call(&remote))];
    early.reached().await;
    late.reached().await;
    early.open();
    run_until_idle().await;
    late.open();
    assert_eq!(join_all(calls.into()).await, ["replay found", "replay found"]);
    assert_eq!(harness.upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn ambiguous_probe_write_is_retried() {
    for fault in [Fault::ReplyLost, Fault::RequestLost] {
        let harness = Harness::new().await;
        harness.fixture.store.fail_next(Op::Resolve, fault);
        let mock = MockProbe::new([found()]);
        assert_eq!(harness.retry(&mock).await, "replay found");
        assert_eq!(harness.retry(&mock).await, "replay found");
        assert_eq!(mock.calls(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn unrecorded_probe_outcome_is_not_returned() {
    let harness = Harness::new().await;
    harness.fixture.store.fail_next(Op::Resolve, Fault::NotApplied);
    let mock = MockProbe::new([found(), found()]);
    assert_eq!(harness.retry(&mock).await, "store unavailable");
    assert_eq!(harness.fixture.state("k").await, EffectiveState::Unknown);
    assert_eq!(harness.retry(&mock).await, "replay found");
}

/// The store's clock jumps past the record's expiry, so the store refuses the probe's result. The node
/// distrusts that clock and still sees an unknown record. It must reply instead of probing in a loop.
#[tokio::test(start_paused = true)]
async fn record_expired_by_clock_jump_is_probed_once() {
    let harness = Harness::new().await;
    harness.fixture.clock.jump(Duration::from_hours(31 * 24));
    let mock = MockProbe::new([found(), found()]);
    assert_eq!(harness.retry(&mock).await, "unknown, recoverable");
    assert_eq!((mock.calls(), harness.upstream.runs()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn probe_panic_affects_only_its_caller() {
    let harness = Harness::new().await;
    let panics = Probe::new(|_| Box::pin(async { panic!("test panic") }));
    let call = Call { probe: Some(panics), ..harness.call(&MockProbe::new([])) };
    assert_eq!(send(&harness.engine, call).await, "unknown, recoverable");
    assert_eq!(harness.retry(&MockProbe::new([found()])).await, "replay found");
}

#[tokio::test(start_paused = true)]
async fn missing_probe_holds_record() {
    let harness = Harness::new().await;
    harness.fixture.clock.advance(SETTLE_TIME);
    let call = Call { probe: None, ..harness.call(&MockProbe::new([])) };
    assert_eq!(send(&harness.engine, call).await, "unknown");
    assert_eq!(harness.upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn shutdown_cancels_probe() {
    let harness = Harness::new().await;
    let mock = MockProbe::new([]);
    let gate = mock.push_gated(ProbeResult::Absent);
    let retry = spawn(&harness.engine, harness.call(&mock));
    gate.reached().await;
    harness.engine.shutdown(Duration::ZERO).await;
    assert_eq!(join(retry).await, "unknown, recoverable");
}
