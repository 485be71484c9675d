//! Pauses between the claim and the first byte.

use std::time::Duration;

use oncekey_core::policy::{OnUnknown, Policy, ResponseClass};
use oncekey_core::{EffectiveState, State};
use oncekey_store::{Clock, Resolution, ResolveResult, Store};
use oncekey_store_test::{Fault, Gate, Op, samples};

use crate::fixture::{Fixture, describe, join_outcomes, run_until_idle, spawn};
use crate::upstream::{Behavior, Upstream};

/// Runs a call whose node is paused between the claim and the claim check.
async fn run_with_pause(fixture: &Fixture, upstream: &std::sync::Arc<Upstream>, pause: Duration) -> String {
    let engine = fixture.node().await;
    let (gate, handler) = (Gate::default(), upstream.handler());
    let mut call = upstream.call("k");
    let held = gate.clone();
    call.handler = std::sync::Arc::new(move |attempt| {
        let (held, handler) = (held.clone(), handler.clone());
        Box::pin(async move {
            held.pass().await;
            handler(attempt).await
        })
    });
    let first = spawn(&engine, call);
    gate.reached().await;
    fixture.clock.advance(pause);
    fixture.store.sweep(fixture.clock.now(), 10).await.expect("swept");
    gate.open();
    join_outcomes(vec![first]).await.remove(0)
}

const SHORT: Duration = Duration::from_secs(29);
const LONG: Duration = Duration::from_secs(31);

#[tokio::test(start_paused = true)]
async fn fresh_claim_needs_no_store_read() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    assert_eq!(run_with_pause(&fixture, &upstream, SHORT).await, "first 1");
    assert_eq!(fixture.store.calls(Op::Get), 0);
}

#[tokio::test(start_paused = true)]
async fn expired_claim_sends_nothing() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    assert_eq!(run_with_pause(&fixture, &upstream, LONG).await, "not executed");
    assert_eq!((upstream.runs(), fixture.state("k").await), (0, EffectiveState::Failed));
}

#[tokio::test(start_paused = true)]
async fn control_unchecked_sender_executes_expired_claim() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    upstream.send_unchecked();
    run_with_pause(&fixture, &upstream, LONG).await;
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn revalidated_claim_executes() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    fixture.store.fail_always(Op::Sweep, Fault::NotApplied);
    let engine = fixture.node().await;
    let gate = fixture.store.hold_after(Op::Claim);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    fixture.clock.advance(LONG);
    gate.open();
    assert_eq!(join_outcomes(vec![first]).await, ["first 1"]);
    assert_eq!(fixture.store.calls(Op::Get), 1);
}

#[tokio::test(start_paused = true)]
async fn failed_revalidation_sends_nothing() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let engine = fixture.node().await;
    fixture.store.fail_next(Op::Get, Fault::NotApplied);
    let gate = fixture.store.hold_after(Op::Claim);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    fixture.clock.advance(LONG);
    gate.open();
    assert_eq!(join_outcomes(vec![first]).await, ["not executed"]);
    assert_eq!(upstream.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn pause_during_revalidation_sends_nothing() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let engine = fixture.node().await;
    let (claim, read) = (fixture.store.hold_after(Op::Claim), fixture.store.hold_after(Op::Get));
    let first = spawn(&engine, upstream.call("k"));
    claim.reached().await;
    fixture.clock.advance(LONG);
    claim.open();
    read.reached().await;
    fixture.clock.advance(LONG);
    read.open();
    assert_eq!(join_outcomes(vec![first]).await, ["not executed"]);
    assert_eq!(upstream.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn replaced_claim_sends_nothing() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let (engine, other) = (fixture.node().await, fixture.node().await);
    let gate = fixture.store.hold_after(Op::Claim);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    fixture.clock.advance(LONG);
    fixture.store.resolve(samples::identity("acc-1", "k").id(), Resolution::Failed).await.expect("resolved");
    assert_eq!(describe(&other.run(upstream.call("k")).await), "first 1");
    gate.open();
    run_until_idle().await;
    assert_eq!(join_outcomes(vec![first]).await, ["waited run 1"]);
    assert_eq!(upstream.runs(), 1);
}

/// Revalidation renews the lease, so neither an operator nor a node with another policy can take
/// over while the request is in flight.
#[tokio::test(start_paused = true)]
async fn revalidated_claim_cannot_be_taken_over() {
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let (engine, other) = (fixture.node().await, fixture.node().await);
    let (claim, sent) =
        (fixture.store.hold_after(Op::Claim), upstream.push_gated(Behavior::Respond(ResponseClass::Completed)));
    let first = spawn(&engine, upstream.call("k"));
    claim.reached().await;
    fixture.clock.advance(LONG);
    claim.open();
    sent.reached().await;
    let id = samples::identity("acc-1", "k").id();
    let resolved = fixture.store.resolve(id, Resolution::Failed).await;
    assert_eq!(resolved.expect("the store responds"), ResolveResult::NotUnknown(State::Processing));
    let retry_policy = Policy { on_unknown: OnUnknown::Retry, ..Policy::default() };
    assert_eq!(describe(&other.run(upstream.call_with_policy("k", retry_policy)).await), "in progress");
    sent.open();
    assert_eq!(join_outcomes(vec![first]).await, ["first 1"]);
    assert_eq!(upstream.runs(), 1);
}
