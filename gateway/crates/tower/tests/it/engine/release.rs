//! Responses that free the key, and earlier attempts that prevent that.

use oncekey_store::{Cause, EffectiveState, State};
use oncekey_testkit::store::{Fault, Op};
use oncekey_testkit::with;
use oncekey_tower::policy::{OnUnknown, Policy};

use crate::engine::fixture::{join, run_until_idle, send, setup, spawn, start_gated};
use crate::engine::upstream::{Behavior, Upstream};

#[tokio::test(start_paused = true)]
async fn released_key_leaves_no_record() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Finish, Fault::ReplyLost);
    for key in ["a", "b"] {
        upstream.push(Behavior::RELEASE);
        engine.run(upstream.call(key)).await;
        assert_eq!(fixture.state(key).await, EffectiveState::Absent);
    }
    assert_eq!(send(&engine, upstream.mismatched_call("a")).await, "executed run 3");
}

#[tokio::test(start_paused = true)]
async fn waiter_executes_own_request_after_release() {
    for is_remote in [false, true] {
        let (fixture, rejecting, engine) = setup().await;
        let node = if is_remote { fixture.node().await } else { engine.clone() };
        let (first, gate) = start_gated(&engine, &rejecting, rejecting.call("k"), Behavior::RELEASE).await;
        let accepting = Upstream::new();
        let second = spawn(&node, accepting.call("k"));
        run_until_idle().await;
        let third = spawn(&node, rejecting.call("k"));
        run_until_idle().await;
        gate.open();
        // The first two calls are each execution 1 of their own upstream. The third call shares the
        // response of the second.
        assert_eq!(
            [join(first).await, join(second).await, join(third).await],
            ["executed run 1", "executed run 1", "waited run 1"]
        );
        assert_eq!((rejecting.runs(), accepting.runs()), (1, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn rejected_or_unsent_retry_leaves_outcome_unknown() {
    // The first attempt always loses its connection. Each row describes the retry, its expected result,
    // and the record's attempt count afterward.
    for (behavior, reply, attempts) in [
        (Behavior::RELEASE, "executed run 2", 2),
        (Behavior::FAIL, "executed run 2", 2),
        (Behavior::Refuse, "unknown, recoverable", 1),
    ] {
        let (fixture, upstream, engine) = setup().await;
        let call = || upstream.call_with_policy("k", with!(Policy::default(), on_unknown = OnUnknown::Retry));
        upstream.push(Behavior::Disconnect);
        upstream.push(behavior);
        engine.run(call()).await;
        assert_eq!(send(&engine, call()).await, reply);
        let record = fixture.snapshot("k").await.expect("the record remains").record;
        assert_eq!(
            (record.state, record.cause, record.attempts),
            (State::Unknown, Some(Cause::ConnectionLost), attempts)
        );
        assert_eq!(send(&engine, call()).await, "executed run 3");
        assert_eq!(fixture.state("k").await, EffectiveState::Completed);
    }
}
