//! Queued operations and workers.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use oncekey_core::policy::{OnUnknown, Policy};
use oncekey_core::{EffectiveState, Fingerprint, OwnerId, Recipe, State};
use oncekey_store::{
    ActionResult, Clock as _, ExpectedRecord, QueuedRequest, ReservedOperation, Resolution, RetrySchedule, Store,
};
use oncekey_testkit::store::{Actions as _, Fault, Op, advance_time, granted, samples};
use oncekey_testkit::with;
use oncekey_tower::internal::{Call, Engine, ExecutionMode};

use crate::engine::fixture::{
    Fixture, join, long_wait_policy, run_until_idle, send, settings, setup, setup_with, spawn,
};
use crate::engine::upstream::{Behavior, Upstream};

fn enqueue_call(upstream: &Arc<Upstream>, key: &str) -> Call {
    let request = QueuedRequest(Bytes::copy_from_slice(key.as_bytes()));
    Call { mode: ExecutionMode::Enqueue(request), ..upstream.call(key) }
}

fn spawn_workers(engine: &Engine, upstream: &Arc<Upstream>, policy: Policy) {
    spawn_workers_with(engine, upstream, move |call| Call { policy: Arc::new(policy.clone()), ..call });
}

fn spawn_workers_with(
    engine: &Engine,
    upstream: &Arc<Upstream>,
    customize: impl Fn(Call) -> Call + Send + Sync + 'static,
) {
    let upstream = Arc::clone(upstream);
    engine.spawn_workers(
        4,
        Arc::new(move |reserved: &ReservedOperation| {
            let key = std::str::from_utf8(&reserved.request.0).map_err(|error| error.to_string())?;
            assert_eq!(reserved.snapshot.record.identity.key().as_str(), key);
            Ok(customize(Call { identity: reserved.snapshot.record.identity.clone(), ..upstream.call(key) }))
        }),
    );
}

impl Fixture {
    /// Advances all clocks until the record has the effective `state`, and returns the time that took.
    async fn advance_until(&self, key: &str, state: EffectiveState) -> Duration {
        const STEP: Duration = Duration::from_millis(500);
        let mut elapsed = Duration::ZERO;
        while self.state(key).await != state {
            self.advance(STEP).await;
            elapsed += STEP;
            assert!(elapsed < Duration::from_hours(2), "still in state {:?}", self.state(key).await);
        }
        elapsed
    }

    async fn advance(&self, time: Duration) {
        self.clock.advance(time);
        advance_time(time).await;
    }
}

#[tokio::test(start_paused = true)]
async fn queued_operation_executes_once_and_replays() {
    let (fixture, upstream, engine) = setup().await;
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "accepted");
    assert_eq!((upstream.runs(), fixture.state("k").await), (0, EffectiveState::Queued));
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "already accepted");
    assert_eq!(send(&engine, upstream.call("k")).await, "already accepted", "an immediate call is also accepted");
    spawn_workers(&engine, &upstream, Policy::default());
    fixture.advance_until("k", EffectiveState::Completed).await;
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "replay run 1");
    assert_eq!(upstream.attempts(), [1]);
    assert!(fixture.store.reserve(10, Duration::ZERO, None).await.unwrap().is_empty(), "the request is deleted");
}

#[tokio::test(start_paused = true)]
async fn rejected_operation_ends_at_once_and_keeps_its_record() {
    // With `follows_unknown`, an earlier attempt ends unknown. The upstream's rejection of the retry does
    // not show whether that attempt took effect, so the record must stay unknown.
    for follows_unknown in [false, true] {
        let (fixture, upstream, engine) = setup().await;
        let policy = Arc::new(with!(Policy::default(), on_unknown = OnUnknown::Retry));
        if follows_unknown {
            upstream.push(Behavior::Disconnect);
            engine.run(upstream.call("k")).await;
        }
        upstream.push(Behavior::RELEASE);
        assert_eq!(send(&engine, Call { policy: policy.clone(), ..enqueue_call(&upstream, "k") }).await, "accepted");
        spawn_workers_with(&engine, &upstream, move |call| Call { policy: policy.clone(), ..call });
        fixture
            .advance_until("k", if follows_unknown { EffectiveState::Unknown } else { EffectiveState::Failed })
            .await;
        fixture.advance(Duration::from_mins(2)).await;
        assert_eq!(upstream.runs(), if follows_unknown { 2 } else { 1 }, "the request is not sent again");
        assert_eq!(fixture.snapshot("k").await.unwrap().response.is_some(), !follows_unknown);
    }
}

#[tokio::test(start_paused = true)]
async fn only_immediate_duplicates_wait_for_worker() {
    let (fixture, upstream, engine) = setup().await;
    let gate = upstream.push_gated(Behavior::COMPLETE);
    engine.run(enqueue_call(&upstream, "k")).await;
    spawn_workers(&engine, &upstream, Policy::default());
    gate.reached().await;
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "already accepted");
    let remote = fixture.node().await;
    assert_eq!(send(&remote, enqueue_call(&upstream, "k")).await, "already accepted");
    let waiter = spawn(&engine, upstream.call_with_policy("k", long_wait_policy()));
    run_until_idle().await;
    gate.open();
    assert_eq!(join(waiter).await, "waited run 1");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn node_that_cannot_execute_an_operation_does_not_keep_it() {
    let step = Duration::from_millis(100);
    let (fixture, upstream, engine) = setup().await;
    let outdated = fixture.node().await;
    engine.run(enqueue_call(&upstream, "k")).await;
    outdated.spawn_workers(1, Arc::new(|_: &ReservedOperation| Err("no such route".to_owned())));
    // Advance the store's clock at the same rate as Tokio's, and start the second node's workers one
    // tick later. Without jitter, `outdated` would then always poll first when its reservation expires.
    let tick = async || {
        tokio::time::sleep(step / 2).await;
        fixture.clock.advance(step);
        tokio::time::sleep(step / 2).await;
    };
    tick().await;
    spawn_workers(&engine, &upstream, Policy::default());
    let started = tokio::time::Instant::now();
    while upstream.runs() == 0 {
        assert!(started.elapsed() < settings().lease * 60, "the outdated node wins every reservation");
        tick().await;
    }
}

#[tokio::test(start_paused = true)]
async fn mismatch_is_rejected_while_queued() {
    let (_, upstream, engine) = setup().await;
    engine.run(enqueue_call(&upstream, "k")).await;
    let call = upstream.mismatched(enqueue_call(&upstream, "k"));
    assert_eq!(send(&engine, call).await, "mismatch");
}

#[tokio::test(start_paused = true)]
async fn retryable_response_is_retried_up_to_max_attempts() {
    let (fixture, upstream, engine) = setup().await;
    for _ in 0..3 {
        upstream.push(Behavior::FAIL);
    }
    engine.run(enqueue_call(&upstream, "k")).await;
    spawn_workers(&engine, &upstream, with!(Policy::default(), max_attempts = 3));
    let elapsed = fixture.advance_until("k", EffectiveState::Failed).await;
    assert!(elapsed >= Duration::from_millis(1500), "backoff is too short: {elapsed:?}");
    assert_eq!(upstream.attempts(), [1, 2, 3]);
    let snapshot = fixture.snapshot("k").await.expect("record should exist");
    assert_eq!(snapshot.response.map(|response| response.status.as_u16()), Some(201), "the last response is stored");
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "accepted", "enqueued again");
    fixture.advance_until("k", EffectiveState::Completed).await;
    assert_eq!(upstream.attempts(), [1, 2, 3, 4]);
}

#[tokio::test(start_paused = true)]
async fn takeover_is_not_sent_if_it_waited_in_the_queue_past_the_retry_window() {
    let policy = with!(Policy::default(), on_unknown = OnUnknown::Retry, retry_window = Duration::from_secs(10));
    for (wait, final_state, runs) in [(5, EffectiveState::Completed, 2), (10, EffectiveState::Unknown, 1)] {
        let (fixture, upstream, engine) = setup().await;
        upstream.push(Behavior::Disconnect);
        engine.run(upstream.call("k")).await;
        let retry = Call { policy: Arc::new(policy.clone()), ..enqueue_call(&upstream, "k") };
        assert_eq!(send(&engine, retry).await, "accepted");

        fixture.advance(Duration::from_secs(wait)).await;
        spawn_workers(&engine, &upstream, policy.clone());
        fixture.advance_until("k", final_state).await;
        assert_eq!(upstream.runs(), runs);
        let id = samples::identity("acc-1", "k").id();
        assert!(fixture.store.load_request(id).await.unwrap().is_none(), "the request is deleted");
    }
}

#[tokio::test(start_paused = true)]
async fn unreachable_upstream_uses_no_attempts() {
    let (fixture, upstream, engine) = setup().await;
    for _ in 0..20 {
        upstream.push(Behavior::Refuse);
    }
    engine.run(enqueue_call(&upstream, "k")).await;
    spawn_workers(&engine, &upstream, with!(Policy::default(), max_attempts = 2));
    fixture.advance_until("k", EffectiveState::Completed).await;
    assert_eq!(upstream.attempts(), [1; 21]);
}

#[tokio::test(start_paused = true)]
async fn operation_of_dead_worker_follows_policy() {
    for (on_unknown, final_state, runs) in
        [(OnUnknown::Hold, EffectiveState::Unknown, 0), (OnUnknown::Retry, EffectiveState::Completed, 1)]
    {
        let (fixture, upstream, engine) = setup().await;
        engine.run(enqueue_call(&upstream, "k")).await;
        // Simulate a worker that dies: reserve and claim the operation as an owner that sends no
        // heartbeats.
        let reserved = fixture.store.reserve(1, Duration::from_secs(30), None).await.unwrap().remove(0);
        let replaces =
            ExpectedRecord { token: reserved.snapshot.record.token, state: State::Processing, expired: false };
        let dead = samples::retry(&samples::identity("acc-1", "k"), samples::owner(), replaces);
        assert_eq!(granted(&fixture.store.claim(dead).await), 1);
        spawn_workers_with(&engine, &upstream, move |call| Call {
            policy: Arc::new(with!(Policy::default(), on_unknown = on_unknown)),
            ..call
        });
        fixture.advance_until("k", final_state).await;
        fixture.advance(Duration::from_mins(5)).await;
        assert_eq!((upstream.runs(), fixture.state("k").await), (runs, final_state), "{on_unknown:?}");
        // Under `hold`, a worker discards the request when it next reserves it, within one lease.
        fixture.advance(settings().lease).await;
        assert_eq!(fixture.store.handle().stats().await.expect("gauges").backlog, 0, "{on_unknown:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn unknown_outcome_discards_queued_request() {
    let (fixture, upstream, engine) = setup().await;
    upstream.push(Behavior::Disconnect);
    engine.run(enqueue_call(&upstream, "k")).await;
    spawn_workers(&engine, &upstream, Policy::default());
    fixture.advance_until("k", EffectiveState::Unknown).await;
    run_until_idle().await;
    assert_eq!(fixture.store.handle().stats().await.expect("gauges").backlog, 0);
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "unknown");
}

#[tokio::test(start_paused = true)]
async fn enqueue_on_unknown_record_follows_policy() {
    for (on_unknown, expected, runs) in [(OnUnknown::Hold, "unknown", 1), (OnUnknown::Retry, "accepted", 2)] {
        let (fixture, upstream, engine) = setup().await;
        let policy = with!(Policy::default(), on_unknown = on_unknown);
        upstream.push(Behavior::Disconnect);
        engine.run(upstream.call_with_policy("k", policy.clone())).await;
        fixture.advance(Duration::from_secs(1)).await;
        let retry = Call { policy: Arc::new(policy.clone()), ..enqueue_call(&upstream, "k") };
        assert_eq!(send(&engine, retry).await, expected, "{on_unknown:?}");
        spawn_workers(&engine, &upstream, policy);
        fixture.advance(Duration::from_mins(5)).await;
        assert_eq!(upstream.runs(), runs, "{on_unknown:?}");
    }
}

/// A reload can change a route's fingerprint settings (its recipe) while an operation is queued. The
/// record must keep the old settings, or retries would be rejected as different requests.
#[tokio::test(start_paused = true)]
async fn queued_operation_retains_recipe() {
    let (fixture, upstream, engine) = setup().await;
    let gate = upstream.push_gated(Behavior::COMPLETE);
    engine.run(enqueue_call(&upstream, "k")).await;
    // After a reload, the same request matches only under the old recipe.
    let recipe = Recipe::new(&[http::HeaderName::from_static("x-tenant")]).expect("recipe should be valid");
    let reloaded = move |call: Call| Call { fingerprint: Fingerprint::from_parts([9; 32], recipe.clone()), ..call };
    spawn_workers_with(&engine, &upstream, reloaded.clone());
    gate.reached().await;
    assert_eq!(send(&engine, reloaded(enqueue_call(&upstream, "k"))).await, "already accepted");
    gate.open();
    fixture.advance_until("k", EffectiveState::Completed).await;
    assert_eq!(send(&engine, reloaded(enqueue_call(&upstream, "k"))).await, "replay run 1");
}

/// The operation runs once whichever store call fails. Writes are retried with the same token. If the
/// reply to a reservation is lost, the reservation expires and a worker reserves the operation again.
#[tokio::test(start_paused = true)]
async fn lost_store_responses_lose_no_operations() {
    for (op, fault) in [
        (Op::Enqueue, Fault::ReplyLost),
        (Op::Reserve, Fault::ReplyLost),
        (Op::Claim, Fault::ReplyLost),
        (Op::Claim, Fault::RequestLost),
        (Op::Finish, Fault::ReplyLost),
        (Op::Finish, Fault::NotApplied),
    ] {
        let (fixture, upstream, engine) = setup().await;
        fixture.store.fail_next(op, fault.clone());
        assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "accepted", "{op:?} {fault:?}");
        spawn_workers(&engine, &upstream, Policy::default());
        fixture.advance_until("k", EffectiveState::Completed).await;
        assert_eq!(upstream.runs(), 1, "{op:?} {fault:?}");
    }
}

/// The lost write may only be delayed. If the call were accepted, that write could undo a later purge.
#[tokio::test(start_paused = true)]
async fn call_is_not_accepted_while_its_enqueue_may_still_arrive() {
    for state in [EffectiveState::Absent, EffectiveState::Failed, EffectiveState::Queued] {
        let (fixture, upstream, engine) = setup().await;
        if state == EffectiveState::Failed {
            upstream.push(Behavior::FAIL);
            engine.run(upstream.call("k")).await;
            fixture.store.hold_before(Op::Enqueue).open(); // This write finds the record.
        } else if state == EffectiveState::Queued {
            engine.run(enqueue_call(&upstream, "k")).await;
        }
        fixture.store.fail_next(Op::Enqueue, Fault::RequestLost);
        assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "store unavailable", "{state:?}");
        assert_eq!(fixture.state("k").await, state);

        assert!(send(&engine, enqueue_call(&upstream, "k")).await.ends_with("accepted"));
        spawn_workers(&engine, &upstream, Policy::default());
        fixture.advance_until("k", EffectiveState::Completed).await;
        assert_eq!(upstream.runs(), if state == EffectiveState::Failed { 2 } else { 1 });
    }
}

/// The enqueue times out after it was written, so its client gets a 503. A retry finds the record and
/// gets a 202, so the first node must not cancel the operation as part of its cleanup.
#[tokio::test(start_paused = true)]
async fn timed_out_enqueue_still_executes_if_applied() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    let node_store = fixture.store_handle();
    let slow = fixture.node_on(node_store.clone(), settings()).await;
    let gate = node_store.hold_after(Op::Enqueue);
    assert_eq!(send(&slow, enqueue_call(&upstream, "k")).await, "store unavailable");
    let engine = fixture.node().await;
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "already accepted");
    gate.open();
    run_until_idle().await;
    spawn_workers(&engine, &upstream, Policy::default());
    fixture.advance_until("k", EffectiveState::Completed).await;
    assert_eq!(upstream.runs(), 1);
}

/// The record may be left from an enqueue that was never replicated.
#[tokio::test(start_paused = true)]
async fn duplicate_is_accepted_only_once_store_confirms_record() {
    let (fixture, upstream, engine) = setup().await;
    engine.run(enqueue_call(&upstream, "k")).await;
    fixture.store.hold_before(Op::Enqueue).open(); // This write finds the record.
    fixture.store.fail_always(Op::Enqueue, Fault::ReplyLost);
    for call in [enqueue_call(&upstream, "k"), upstream.fail_open_call("k")] {
        assert_eq!(send(&engine, call).await, "store unavailable");
    }
    fixture.store.heal(Op::Enqueue);
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "already accepted");
    assert_eq!(upstream.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn duplicate_gets_no_202_while_the_enqueue_is_unconfirmed() {
    let (fixture, upstream, engine) = setup().await;
    let gate = fixture.store.hold_before(Op::Enqueue);
    let _first = spawn(&engine, enqueue_call(&upstream, "k"));
    gate.reached().await;
    let mut policy = Policy::default();
    policy.timing.duplicate_wait = Duration::from_millis(10);
    let duplicate = Call { policy: Arc::new(policy), ..enqueue_call(&upstream, "k") };
    assert_eq!(send(&engine, duplicate).await, "store unavailable");
}

/// Nothing ran under the abandoned claim, so the operation must not fail.
#[tokio::test(start_paused = true)]
async fn abandoned_worker_claim_is_requeued() {
    let (fixture, upstream, engine) = setup().await;
    engine.run(enqueue_call(&upstream, "k")).await;
    let gate = fixture.store.hold_after(Op::Claim);
    spawn_workers(&engine, &upstream, Policy::default());
    gate.reached().await;
    fixture.advance(settings().store_timeout * 2).await;
    gate.open();
    fixture.advance_until("k", EffectiveState::Completed).await;
    assert_eq!(upstream.attempts(), [1]);
}

/// Failing open could execute the operation now and again in a worker.
#[tokio::test(start_paused = true)]
async fn enqueue_never_fails_open() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Enqueue, Fault::NotApplied);
    let call = Call { mode: enqueue_call(&upstream, "k").mode, ..upstream.fail_open_call("k") };
    assert_eq!(send(&engine, call).await, "store unavailable");
    assert_eq!(upstream.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn failed_enqueue_is_not_accepted() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Enqueue, Fault::NotApplied);
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "store unavailable");
    assert_eq!(fixture.state("k").await, EffectiveState::Absent);
}

#[tokio::test(start_paused = true)]
async fn draining_node_starts_no_operations() {
    let (fixture, upstream, engine) = setup_with(with!(settings(), lease = Duration::from_secs(5))).await;
    let gate = upstream.push_gated(Behavior::COMPLETE);
    engine.run(enqueue_call(&upstream, "a")).await;
    spawn_workers(&engine, &upstream, Policy::default());
    gate.reached().await;
    let other = fixture.node().await;
    let (aborted, ()) = tokio::join!(engine.shutdown(Duration::from_mins(1)), async {
        run_until_idle().await;
        other.run(enqueue_call(&upstream, "b")).await;
        fixture.advance(Duration::from_secs(3)).await;
        gate.open();
    });
    assert_eq!((aborted, upstream.runs()), (0, 1), "only the running operation finishes");
    let record = fixture.snapshot("b").await.expect("record should exist").record;
    assert_eq!((record.owner, fixture.state("a").await), (OwnerId::UNASSIGNED, EffectiveState::Completed));
    spawn_workers(&other, &upstream, Policy::default());
    fixture.advance_until("b", EffectiveState::Completed).await;
}

/// The purge arrives between the reservation and the claim. The key may then be used again.
#[tokio::test(start_paused = true)]
async fn purged_operation_never_runs() {
    for is_key_reused in [false, true] {
        let (fixture, upstream, engine) = setup().await;
        engine.run(enqueue_call(&upstream, "k")).await;
        let gate = fixture.store.hold_before(Op::Claim);
        spawn_workers(&engine, &upstream, Policy::default());
        gate.reached().await;
        fixture.store.purge(samples::identity("acc-1", "k").id()).await.unwrap();
        if is_key_reused {
            assert_eq!(send(&fixture.node().await, enqueue_call(&upstream, "k")).await, "accepted");
            // Hide the new operation from the workers, so that any execution must be the purged one.
            fixture.store.reserve(1, Duration::from_hours(1), None).await.unwrap();
        }
        gate.open();
        fixture.advance(Duration::from_mins(1)).await;
        let state = if is_key_reused { EffectiveState::Queued } else { EffectiveState::Absent };
        assert_eq!((upstream.runs(), fixture.state("k").await), (0, state));
    }
}

fn enqueue_in_scope(upstream: &Arc<Upstream>, scope: &str, key: &str) -> Call {
    Call { identity: samples::identity(scope, key), ..enqueue_call(upstream, key) }
}

/// Each request has two bytes, so the queue holds eight. One scope may fill seven eighths of it.
#[tokio::test(start_paused = true)]
async fn backlog_is_bounded_and_leaves_room_for_other_scopes() {
    let settings = with!(settings(), max_queue_size = 16);
    let (fixture, upstream, engine) = setup_with(settings).await;
    // Pause the write of `k0`, to check that a request uses queue space before it is stored.
    let gate = fixture.store.hold_before(Op::Enqueue);
    let held = spawn(&engine, enqueue_call(&upstream, "k0"));
    gate.reached().await;
    for n in 1..9 {
        let outcome = send(&engine, enqueue_call(&upstream, &format!("k{n}"))).await;
        assert_eq!(outcome, if n < 7 { "accepted" } else { "overloaded" }, "{n}");
    }
    gate.open();
    assert_eq!(join(held).await, "accepted");

    let other = fixture.node_with(settings).await;
    assert_eq!(send(&other, enqueue_in_scope(&upstream, "acc-2", "k0")).await, "accepted");
    assert_eq!(send(&other, enqueue_in_scope(&upstream, "acc-3", "k0")).await, "overloaded");
    assert_eq!(send(&other, enqueue_call(&upstream, "k0")).await, "already accepted");
    assert_eq!(fixture.state("k8").await, EffectiveState::Absent);
    spawn_workers(&engine, &upstream, Policy::default());
    fixture.advance_until("k0", EffectiveState::Completed).await;
    assert_eq!(send(&other, enqueue_call(&upstream, "k8")).await, "accepted");
}

#[tokio::test(start_paused = true)]
async fn busy_scope_yields_free_workers_to_other_scopes() {
    let (fixture, upstream, engine) = setup().await;
    let slow = Upstream::new();
    let gates: Vec<_> = (0..10).map(|_| slow.push_gated(Behavior::COMPLETE)).collect();
    for n in 0..10 {
        engine.run(enqueue_in_scope(&upstream, "slow", &format!("k{n}"))).await;
    }
    let slow_upstream = Arc::clone(&slow);
    spawn_workers_with(&engine, &upstream, move |call| match call.identity.scope().value() {
        "slow" => Call { handler: Box::new(slow_upstream.handler()), ..call },
        _ => call,
    });
    run_until_idle().await;
    assert_eq!(slow.runs(), 4, "a lone scope uses every worker");
    for n in 0..5 {
        engine.run(enqueue_call(&upstream, &format!("k{n}"))).await;
    }
    // Free one worker. It must run all five operations of the other scope before a fifth slow one.
    gates[0].open();
    fixture.advance(Duration::from_secs(1)).await;
    assert_eq!((upstream.runs(), slow.runs()), (5, 5));
}

/// An abandoned reservation would hide the operation from other nodes for a lease.
#[tokio::test(start_paused = true)]
async fn shutdown_runs_operation_that_is_being_reserved() {
    let (fixture, upstream, engine) = setup().await;
    engine.run(enqueue_call(&upstream, "k")).await;
    let gate = fixture.store.hold_after(Op::Reserve);
    spawn_workers(&engine, &upstream, Policy::default());
    gate.reached().await;
    tokio::join!(engine.shutdown(Duration::from_mins(1)), async {
        run_until_idle().await;
        gate.open();
    });
    assert_eq!(fixture.state("k").await, EffectiveState::Completed);
}

/// `oncekey copy` can move the records to another store while a node's lease is expired. The failing
/// heartbeats simulate the old store after such a copy.
#[tokio::test(start_paused = true)]
async fn node_that_was_paused_during_a_copy_accepts_nothing() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_always(Op::Heartbeat, Fault::Misconfigured);
    fixture.clock.advance(settings().lease);
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "store unavailable");
    assert_eq!(fixture.state("k").await, EffectiveState::Absent);

    fixture.store.heal(Op::Heartbeat);
    assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "accepted");
}

#[tokio::test(start_paused = true)]
async fn unconfirmed_requeue_does_not_cancel_the_operation() {
    for fault in [Fault::ReplyLost, Fault::RequestLost] {
        let record_retry_timeout = Duration::from_secs(1);
        let (fixture, upstream, engine) = setup_with(with!(
            settings(),
            record_retry_timeout = record_retry_timeout,
            store_timeout = record_retry_timeout
        ))
        .await;
        upstream.push(Behavior::Refuse);
        fixture.store.fail_always(Op::Reschedule, fault.clone());
        assert_eq!(send(&engine, enqueue_call(&upstream, "k")).await, "accepted");
        spawn_workers(&engine, &upstream, Policy::default());
        advance_time(2 * record_retry_timeout).await;
        assert!(fixture.store.calls(Op::Reschedule) > 1);
        fixture.store.heal(Op::Reschedule);
        advance_time(settings().lease).await;
        assert_eq!(fixture.state("k").await, EffectiveState::Queued, "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn paused_worker_requeues_its_unsent_operation_after_a_sweep() {
    let (fixture, upstream, engine) = setup().await;
    send(&engine, enqueue_call(&upstream, "k")).await;
    let gate = fixture.store.hold_after(Op::Claim);
    spawn_workers(&engine, &upstream, Policy::default());
    gate.reached().await;
    fixture.clock.advance(settings().lease * 2);
    fixture.store.sweep(fixture.clock.now(), 10).await.unwrap();
    gate.open();
    for _ in 0..600 {
        fixture.advance(Duration::from_secs(1)).await;
    }
    assert_eq!((fixture.state("k").await, upstream.runs()), (EffectiveState::Completed, 1));
}

#[tokio::test(start_paused = true)]
async fn late_claim_of_a_worker_is_requeued_after_a_sweep() {
    let (fixture, upstream, engine) = setup().await;
    send(&engine, enqueue_call(&upstream, "k")).await;
    fixture.store.fail_always(Op::Claim, Fault::RequestLost);
    spawn_workers(&engine, &upstream, Policy::default());
    advance_time(settings().store_timeout * 2).await;

    // The claim arrives after its cleanup, and expires before its owner looks for it.
    fixture.store.heal(Op::Claim);
    granted(&fixture.store.claim(fixture.store.last_claim().unwrap()).await);
    fixture.clock.advance(settings().lease * 2);
    assert_eq!(fixture.store.sweep(fixture.clock.now(), 10).await.unwrap().marked_unknown, 1);
    fixture.advance_until("k", EffectiveState::Completed).await;
    assert_eq!(upstream.runs(), 1);
}

/// A requeue keeps the token and the stored state, so a compare-and-set does not notice it. That is safe,
/// because the result is the same as if the requeue had come second and been refused.
#[tokio::test(start_paused = true)]
async fn change_to_an_expired_claim_has_one_result_whether_or_not_a_requeue_precedes_it() {
    for (op, state, runs) in [(Op::Claim, EffectiveState::Completed, 1), (Op::Resolve, EffectiveState::Failed, 0)] {
        for is_requeued_first in [false, true] {
            let (fixture, upstream, engine) = setup().await;
            send(&engine, enqueue_call(&upstream, "k")).await;
            let queued = fixture.snapshot("k").await.unwrap().record;
            let replaces = ExpectedRecord { token: queued.token, state: State::Processing, expired: false };
            let expired = samples::retry(&queued.identity, samples::owner(), replaces);
            granted(&fixture.store.claim(expired.clone()).await);
            let (id, schedule) = (queued.identity.id(), RetrySchedule { delay: Duration::ZERO, attempts: 0 });
            let requeue = async || fixture.store.reschedule(id, expired.token, schedule).await.unwrap();

            let change = async {
                if op == Op::Claim {
                    let policy = with!(Policy::default(), on_unknown = OnUnknown::Retry);
                    assert_eq!(send(&engine, upstream.call_with_policy("k", policy)).await, "executed run 1");
                } else {
                    assert_eq!(fixture.store.resolve(id, Resolution::Failed).await.unwrap(), ActionResult::Done);
                }
            };
            fixture.store.hold_before(Op::Claim).open(); // This call finds the expired claim.
            let gate = fixture.store.hold_before(op);
            tokio::join!(change, async {
                gate.reached().await;
                assert!(!is_requeued_first || requeue().await);
                gate.open();
            });
            assert!(!requeue().await);
            spawn_workers(&engine, &upstream, Policy::default());
            fixture.advance(Duration::from_mins(1)).await;
            assert_eq!((fixture.state("k").await, upstream.runs()), (state, runs), "{op:?} {is_requeued_first}");
            assert!(fixture.store.load_request(id).await.unwrap().is_none());
        }
    }
}
