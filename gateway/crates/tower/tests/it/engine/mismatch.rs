//! Reuse of a key for a different request.
//!
//! A *recipe* is the version and settings with which a fingerprint was computed. Each record keeps
//! its own, which can differ from the route's current one.

use std::sync::Arc;

use oncekey_core::{Fingerprint, Recipe};
use oncekey_testkit::store::{Fault, Op};
use oncekey_testkit::with;
use oncekey_tower::internal::{Call, Settings};

use crate::engine::fixture::{
    Fixture, join, join_all, long_wait_policy, run_until_idle, send, setup, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, TestHandler, Upstream};

#[tokio::test(start_paused = true)]
async fn mismatch_is_rejected_immediately_during_execution() {
    let (_, upstream, engine) = setup().await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    let other = spawn(&engine, upstream.mismatched_call("k"));
    run_until_idle().await;
    assert!(other.is_finished());
    assert_eq!(join(other).await, "mismatch");
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn mismatch_is_rejected_once_claim_is_granted() {
    let (fixture, upstream, engine) = setup().await;
    let claim_gate = fixture.store.hold_before(Op::Claim);
    let gate = upstream.push_gated(Behavior::COMPLETE);
    let first = spawn(&engine, upstream.call("k"));
    claim_gate.reached().await;
    let other = spawn(&engine, upstream.mismatched_call("k"));
    run_until_idle().await;
    assert!(!other.is_finished(), "the record's fingerprint is not known yet");
    claim_gate.open();
    gate.reached().await;
    run_until_idle().await;
    assert!(other.is_finished());
    assert_eq!(join(other).await, "mismatch");
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn different_request_executes_after_failed_claim() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Claim, Fault::NotApplied);
    let calls = vec![spawn(&engine, upstream.call("k")), spawn(&engine, upstream.mismatched_call("k"))];
    assert_eq!(join_all(calls).await, ["store unavailable", "executed run 1"]);
}

#[tokio::test(start_paused = true)]
async fn mismatch_is_rejected_in_every_state() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    for replay_cache_ttl in [std::time::Duration::ZERO, Settings::default().replay_cache_ttl] {
        let engine = fixture.node_with(with!(Settings::default(), replay_cache_ttl = replay_cache_ttl)).await;
        let cases = [
            ("completed", Behavior::COMPLETE),
            ("failed", Behavior::FAIL),
            ("refused", Behavior::Refuse),
            ("unknown", Behavior::Disconnect),
        ];
        for (state, behavior) in cases {
            let key = format!("{state}-{}", replay_cache_ttl.as_secs());
            upstream.push(behavior);
            engine.run(upstream.call(&key)).await;
            let runs = upstream.runs();
            assert_eq!(send(&engine, upstream.mismatched_call(&key)).await, "mismatch", "{key}");
            assert_eq!(upstream.runs(), runs, "{key}");
        }
    }
}

/// Returns a call whose recipe includes a header that varies between retries. Such calls match only
/// under the old recipe.
fn call_with_new_recipe(upstream: &Arc<Upstream>, header_value: u8) -> Call {
    let recipe = Recipe::new(&[http::HeaderName::from_static("x-tenant")]).expect("recipe should be valid");
    let digest =
        |recipe: &Recipe| if *recipe == Recipe::default() { 1 } else { unreachable!("no record has the new recipe") };
    Call {
        fingerprint: Fingerprint::from_parts([header_value; 32], recipe),
        handler: Box::new(TestHandler { digest, ..upstream.handler() }),
        ..upstream.call("k")
    }
}

#[tokio::test(start_paused = true)]
async fn retry_is_compared_under_record_recipe() {
    let (_, upstream, engine) = setup().await;
    engine.run(upstream.call("k")).await;
    assert_eq!(send(&engine, call_with_new_recipe(&upstream, 7)).await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn concurrent_retries_are_compared_under_record_recipe() {
    let (_, upstream, engine) = setup().await;
    upstream.push(Behavior::FAIL);
    engine.run(upstream.call("k")).await;
    let gate = upstream.push_gated(Behavior::COMPLETE);
    let leader = spawn(&engine, call_with_new_recipe(&upstream, 7));
    let early = spawn(&engine, call_with_new_recipe(&upstream, 8));
    gate.reached().await;
    let late = spawn(&engine, call_with_new_recipe(&upstream, 9));
    let other = spawn(&engine, upstream.mismatched_call("k"));
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![leader, early, late]).await, ["executed run 2", "waited run 2", "waited run 2"]);
    assert_eq!(join(other).await, "mismatch");
    assert_eq!(upstream.runs(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn mismatched_leader_does_not_reject_matching_calls() {
    let (_, upstream, engine) = setup().await;
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
    for _ in 0..2_000 {
        let call = |mut call: Call| {
            call.policy = Arc::new(long_wait_policy());
            spawn(&engine, call)
        };
        let others = [call(upstream.mismatched_call("k")), call(upstream.mismatched_call("k"))];
        let matching = [call(upstream.call("k")), call(upstream.call("k"))];
        // An early call may arrive just before the first execution ends and count as a waiter.
        let matching = join_all(matching.into()).await;
        for outcome in matching {
            assert!(outcome == "replay run 1" || outcome == "waited run 1", "{outcome}");
        }
        assert_eq!(join_all(others.into()).await, ["mismatch", "mismatch"]);
    }
}
