//! Waiters and retries of `failed` records.

use oncekey_store::EffectiveState;

use crate::engine::fixture::{
    Fixture, count, join, join_all, long_wait_policy, run_until_idle, send, setup, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, Upstream};

#[tokio::test(start_paused = true)]
async fn failed_record_is_retried_as_next_attempt() {
    let (fixture, upstream, engine) = setup().await;
    for (behavior, expected) in [(Behavior::FAIL, "executed run 1"), (Behavior::Refuse, "not executed")] {
        upstream.push(behavior);
        assert_eq!(send(&engine, upstream.call("k")).await, expected);
        assert_eq!(fixture.state("k").await, EffectiveState::Failed);
    }
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 3");
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 3");
    assert_eq!(upstream.attempts(), [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn waiters_share_failed_response_and_later_call_executes() {
    let (_, upstream, engine) = setup().await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::FAIL).await;
    let waiters: Vec<_> = (0..20).map(|_| spawn(&engine, upstream.call("k"))).collect();
    run_until_idle().await;
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(count(&join_all(waiters).await, "waited run 1"), 20);
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn waiter_takes_over_when_nothing_was_sent() {
    let (_, upstream, engine) = setup().await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::Refuse).await;
    let waiters: Vec<_> = (0..20).map(|_| spawn(&engine, upstream.call("k"))).collect();
    run_until_idle().await;
    gate.open();
    assert_eq!(join(first).await, "not executed");
    let outcomes = join_all(waiters).await;
    assert_eq!((count(&outcomes, "executed run 2"), count(&outcomes, "waited run 2")), (1, 19));
    assert_eq!(upstream.attempts(), [1, 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn successor_gets_original_response_under_contention() {
    let fixture = Fixture::new();
    let engine = fixture.node().await;
    for round in 0..200 {
        let upstream = Upstream::new();
        let key = format!("key-{round}");
        let (first, gate) = start_gated(&engine, &upstream, upstream.call(&key), Behavior::Refuse).await;
        let mut waiters: Vec<_> =
            (0..8).map(|_| spawn(&engine, upstream.call_with_policy(&key, long_wait_policy()))).collect();
        while engine.waiters() == 0 {
            tokio::task::yield_now().await;
        }
        gate.open();
        waiters.push(first);
        let outcomes = join_all(waiters).await;
        // A call that arrives after the handover may start the second run itself.
        assert_eq!((upstream.runs(), count(&outcomes, "executed run 2")), (2, 1), "{outcomes:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn cancelled_waiter_does_not_take_over() {
    let (_, upstream, engine) = setup().await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::Refuse).await;
    let cancelled = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    let remaining = spawn(&engine, upstream.call("k"));
    run_until_idle().await;
    cancelled.abort();
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![first, remaining]).await, ["not executed", "executed run 2"]);
}

#[tokio::test(start_paused = true)]
async fn unsent_request_is_not_retried_without_waiter() {
    let (_, upstream, engine) = setup().await;
    upstream.push(Behavior::Refuse);
    assert_eq!(send(&engine, upstream.call("k")).await, "not executed");
    run_until_idle().await;
    assert_eq!(upstream.runs(), 1);
}
