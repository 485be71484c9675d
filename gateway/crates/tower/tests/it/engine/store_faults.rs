//! Store failures at claim time.
//!
//! A store call times out after five seconds by default.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::StatusCode;
use oncekey_core::{Fingerprint, RecordedResponse};
use oncekey_store::{Cause, EffectiveState, Event, Outcome, Store as _};
use oncekey_testkit::store::{Fault, Op, granted, samples, written};
use tokio::time::Instant;

use crate::engine::fixture::{join, join_all, long_wait_policy, run_until_idle, send, setup, spawn};

#[tokio::test(start_paused = true)]
async fn failed_claim_executes_nothing() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Claim, Fault::NotApplied);
    assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable");
    assert_eq!(upstream.runs(), 0);
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
    assert_eq!(upstream.attempts(), [1]);
}

#[tokio::test(start_paused = true)]
async fn corrupt_record_is_not_treated_as_absent() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Claim, Fault::Corrupt);
    assert_eq!(send(&engine, upstream.call("k")).await, "unreadable");
    assert_eq!(upstream.runs(), 0);
}

/// Covers each encrypted part and each record state, both for claims and for waiters.
#[tokio::test(start_paused = true)]
async fn undecryptable_record_is_never_reexecuted() {
    let encrypted = Arc::new(RecordedResponse::encrypted(StatusCode::CREATED, Bytes::from_static(b"sealed")));
    for event in [Event::Complete, Event::Fail, Event::MarkUnknown(Cause::Timeout)] {
        for encrypts_fingerprint in [false, true] {
            let (fixture, upstream, engine) = setup().await;
            // An unknown outcome has no response, so only its fingerprint can be encrypted.
            let has_response = !matches!(event, Event::MarkUnknown(_));
            let mut claim = samples::claim(&upstream.call("k").identity, samples::owner());
            claim.fingerprint = if encrypts_fingerprint || !has_response {
                Fingerprint::encrypted(b"sealed")
            } else {
                upstream.call("k").fingerprint
            };
            granted(&fixture.store.claim(claim.clone()).await);
            fixture.store.heartbeat(claim.owner, Duration::from_mins(1)).await.expect("heartbeat should succeed");
            let waiting = encrypts_fingerprint.then(|| spawn(&engine, upstream.call("k")));
            run_until_idle().await;
            let response = has_response.then(|| Arc::clone(&encrypted));
            written(&fixture.store.finish(claim.identity.id(), claim.token, Outcome { event, response }).await);
            for _ in 0..2 {
                assert_eq!(send(&engine, upstream.call("k")).await, "unreadable", "{event:?}");
            }
            if let Some(waiting) = waiting {
                assert_eq!(join(waiting).await, "unreadable", "{event:?}");
            }
            assert_eq!(upstream.runs(), 0);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn hung_claim_times_out_and_is_released() {
    for is_applied in [false, true] {
        let (fixture, upstream, engine) = setup().await;
        let gate = if is_applied { fixture.store.hold_after(Op::Claim) } else { fixture.store.hold_before(Op::Claim) };
        let started = Instant::now();
        assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable");
        assert_eq!(started.elapsed().as_secs(), 5);
        gate.open();
        run_until_idle().await;
        assert_eq!(fixture.state("k").await, EffectiveState::Failed, "released by its token");
        assert_eq!(upstream.runs(), 0, "an abandoned claim must not execute");
        assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
        assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    }
}

#[tokio::test(start_paused = true)]
async fn releasing_abandoned_claim_does_not_affect_retry() {
    let (fixture, upstream, engine) = setup().await;
    let gate = fixture.store.hold_before(Op::Claim);
    assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable");
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
    gate.open();
    run_until_idle().await;
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn lost_claim_acknowledgement_executes_once() {
    for fault in [Fault::ReplyLost, Fault::RequestLost] {
        let (fixture, upstream, engine) = setup().await;
        fixture.store.fail_next(Op::Claim, fault);
        assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
        assert_eq!(upstream.attempts(), [1], "the leader must recognize its own claim");
    }
}

#[tokio::test(start_paused = true)]
async fn ambiguous_claim_is_released_after_store_failure() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Claim, Fault::ReplyLost);
    fixture.store.fail_next(Op::Claim, Fault::NotApplied);
    assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable");
    run_until_idle().await;
    assert_eq!((upstream.runs(), fixture.state("k").await), (0, EffectiveState::Failed));
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn repeatedly_ambiguous_claim_times_out() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_always(Op::Claim, Fault::ReplyLost);
    let started = Instant::now();
    assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable");
    assert!(started.elapsed() <= Duration::from_secs(5));
    fixture.store.heal(Op::Claim);
    run_until_idle().await;
    assert_eq!((upstream.runs(), fixture.state("k").await), (0, EffectiveState::Failed));
}

#[tokio::test(start_paused = true)]
async fn waiters_share_claim_failure() {
    let (fixture, upstream, engine) = setup().await;
    let gate = fixture.store.hold_before(Op::Claim);
    let calls = (0..2).map(|_| spawn(&engine, upstream.call_with_policy("k", long_wait_policy()))).collect();
    assert_eq!(join_all(calls).await, ["store unavailable", "store unavailable"]);
    gate.open();
    run_until_idle().await;
    assert_eq!(upstream.runs(), 0);
}
