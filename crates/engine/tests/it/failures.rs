//! Waiters and retries of `failed` records.

use oncekey_core::EffectiveState;
use oncekey_core::policy::ResponseClass;

use crate::fixture::{Fixture, count, describe, join_outcomes, long_wait_policy, run_until_idle, spawn};
use crate::upstream::{Behavior, Upstream};

#[tokio::test(start_paused = true)]
async fn failed_record_is_retried_as_next_attempt() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let engine = fixture.node().await;
    for (run, expected) in [(Behavior::Respond(ResponseClass::Failed), "first 1"), (Behavior::Refuse, "not executed")] {
        upstream.push(run);
        assert_eq!(describe(&engine.run(upstream.call("k")).await), expected);
        assert_eq!(fixture.state("k").await, EffectiveState::Failed);
    }
    assert_eq!(describe(&engine.run(upstream.call("k")).await), "first 3");
    assert_eq!(describe(&engine.run(upstream.call("k")).await), "replay run 3");
    assert_eq!(upstream.attempts(), [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn waiters_share_failed_response_and_later_call_executes() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let engine = fixture.node().await;
    let gate = upstream.push_gated(Behavior::Respond(ResponseClass::Failed));
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    let waiters: Vec<_> = (0..20).map(|_| spawn(&engine, upstream.call("k"))).collect();
    run_until_idle().await;
    gate.open();
    assert_eq!(join_outcomes(vec![first]).await, ["first 1"]);
    assert_eq!(count(&join_outcomes(waiters).await, "waited run 1"), 20);
    assert_eq!(describe(&engine.run(upstream.call("k")).await), "first 2");
}

#[tokio::test(start_paused = true)]
async fn waiter_takes_over_when_nothing_was_sent() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let engine = fixture.node().await;
    let gate = upstream.push_gated(Behavior::Refuse);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    let waiters: Vec<_> = (0..20).map(|_| spawn(&engine, upstream.call("k"))).collect();
    run_until_idle().await;
    gate.open();
    assert_eq!(join_outcomes(vec![first]).await, ["not executed"]);
    let outcomes = join_outcomes(waiters).await;
    assert_eq!((count(&outcomes, "first 2"), count(&outcomes, "waited run 2")), (1, 19));
    assert_eq!(upstream.attempts(), [1, 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn successor_gets_original_response_under_contention() {
    let fixture = Fixture::new();
    let engine = fixture.node().await;
    for round in 0..200 {
        let (upstream, key) = (Upstream::new(), format!("key-{round}"));
        let gate = upstream.push_gated(Behavior::Refuse);
        let first = spawn(&engine, upstream.call(&key));
        gate.reached().await;
        let mut waiters: Vec<_> =
            (0..8).map(|_| spawn(&engine, upstream.call_with_policy(&key, long_wait_policy()))).collect();
        while engine.waiters() == 0 {
            tokio::task::yield_now().await;
        }
        gate.open();
        waiters.push(first);
        let outcomes = join_outcomes(waiters).await;
        // A call that arrives after the handover may start the second run itself.
        assert_eq!((upstream.runs(), count(&outcomes, "first 2")), (2, 1), "{outcomes:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn cancelled_waiter_does_not_take_over() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let engine = fixture.node().await;
    let gate = upstream.push_gated(Behavior::Refuse);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    let cancelled = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    let remaining = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    cancelled.abort();
    run_until_idle().await;
    gate.open();
    assert_eq!(join_outcomes(vec![first, remaining]).await, ["not executed", "first 2"]);
}

#[tokio::test(start_paused = true)]
async fn unsent_request_is_not_retried_without_waiter() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let engine = fixture.node().await;
    upstream.push(Behavior::Refuse);
    assert_eq!(describe(&engine.run(upstream.call("k")).await), "not executed");
    run_until_idle().await;
    assert_eq!(upstream.runs(), 1);
}
