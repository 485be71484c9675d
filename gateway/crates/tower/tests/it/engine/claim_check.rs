//! Pauses between the claim and the first byte.
//!
//! Before sending, a node *revalidates* a claim with the store if it is older than the 30-second lease.

use std::sync::Arc;
use std::time::Duration;

use oncekey_sqlite::{SqliteOptions, SqliteStore};
use oncekey_store::transfer::Transfer as _;
use oncekey_store::transfer::{CopyMarker, CopyStage};
use oncekey_store::{ActionResult, Clock, EffectiveState, Resolution, State, Store};
use oncekey_testkit::TEST_TIMEOUT;
use oncekey_testkit::store::{Actions as _, Fault, Gate, Op, samples};
use oncekey_testkit::with;
use oncekey_tower::policy::{OnUnknown, Policy};

use crate::engine::fixture::{Fixture, PAST_LEASE, join, run_until_idle, send, settings, setup, spawn};
use crate::engine::upstream::{Behavior, TestHandler, Upstream};

const WITHIN_LEASE: Duration = Duration::from_secs(29);

/// Runs a call whose node is paused between the claim and the claim check.
async fn run_with_pause(fixture: &Fixture, upstream: &Arc<Upstream>, pause: Duration) -> String {
    let engine = fixture.node().await;
    let gate = Gate::default();
    let mut call = upstream.call("k");
    call.handler = Box::new(TestHandler { gate: gate.clone(), ..upstream.handler() });
    let first = spawn(&engine, call);
    gate.reached().await;
    fixture.clock.advance(pause);
    fixture.store.sweep(fixture.clock.now(), 10).await.expect("the store responds");
    gate.open();
    join(first).await
}

#[tokio::test(start_paused = true)]
async fn fresh_claim_needs_no_store_read() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    assert_eq!(run_with_pause(&fixture, &upstream, WITHIN_LEASE).await, "executed run 1");
    assert_eq!(fixture.store.calls(Op::Get), 0);
}

#[tokio::test(start_paused = true)]
async fn expired_claim_sends_nothing() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    assert_eq!(run_with_pause(&fixture, &upstream, PAST_LEASE).await, "not executed");
    assert_eq!((upstream.runs(), fixture.state("k").await), (0, EffectiveState::Failed));
}

#[tokio::test(start_paused = true)]
async fn control_unchecked_sender_executes_expired_claim() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    upstream.send_unchecked();
    run_with_pause(&fixture, &upstream, PAST_LEASE).await;
    assert_eq!(upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn revalidated_claim_executes() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    fixture.store.fail_always(Op::Sweep, Fault::NotApplied);
    let engine = fixture.node().await;
    let gate = fixture.store.hold_after(Op::Claim);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    fixture.clock.advance(PAST_LEASE);
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(fixture.store.calls(Op::Get), 1);
}

#[tokio::test(start_paused = true)]
async fn failed_revalidation_sends_nothing() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Get, Fault::NotApplied);
    let gate = fixture.store.hold_after(Op::Claim);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    fixture.clock.advance(PAST_LEASE);
    gate.open();
    assert_eq!(join(first).await, "not executed");
    assert_eq!(upstream.runs(), 0);
}

#[tokio::test]
async fn retired_store_is_unavailable_and_never_fails_open() {
    let directory = oncekey_testkit::scratch_dir().expect("create directory");
    let (fixture, upstream) = (Fixture::new(), Upstream::new());
    let options = SqliteOptions::new(directory.path().join("old.db"));
    oncekey_sqlite::migrate(&options).expect("migrate");
    let store = Arc::new(SqliteStore::open(options, fixture.clock.clone()).expect("open"));
    let engine = fixture.node_on(store.clone(), with!(settings(), store_timeout = TEST_TIMEOUT)).await;
    let marker = CopyMarker { stage: CopyStage::Retired, copy_id: 1, peer: "new.db".to_owned() };
    store.set_copy_marker(Some(&marker)).await.expect("retire");
    fixture.clock.advance(PAST_LEASE);
    for call in [upstream.call("first"), upstream.fail_open_call("second")] {
        assert_eq!(send(&engine, call).await, "store unavailable");
    }
    assert_eq!(upstream.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn pause_during_revalidation_sends_nothing() {
    let (fixture, upstream, engine) = setup().await;
    let (claim, read) = (fixture.store.hold_after(Op::Claim), fixture.store.hold_after(Op::Get));
    let first = spawn(&engine, upstream.call("k"));
    claim.reached().await;
    fixture.clock.advance(PAST_LEASE);
    claim.open();
    read.reached().await;
    fixture.clock.advance(PAST_LEASE);
    read.open();
    assert_eq!(join(first).await, "not executed");
    assert_eq!(upstream.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn replaced_claim_sends_nothing() {
    let (fixture, upstream, engine) = setup().await;
    let other = fixture.node().await;
    let gate = fixture.store.hold_after(Op::Claim);
    let first = spawn(&engine, upstream.call("k"));
    gate.reached().await;
    fixture.clock.advance(PAST_LEASE);
    fixture.store.resolve(samples::identity("acc-1", "k").id(), Resolution::Failed).await.expect("the store responds");
    assert_eq!(send(&other, upstream.call("k")).await, "executed run 1");
    gate.open();
    run_until_idle().await;
    assert_eq!(join(first).await, "waited run 1");
    assert_eq!(upstream.runs(), 1);
}

/// Revalidation renews the lease, so neither an operator nor a node with another policy can take
/// over while the request is in flight.
#[tokio::test(start_paused = true)]
async fn revalidated_claim_cannot_be_taken_over() {
    let (fixture, upstream, engine) = setup().await;
    let other = fixture.node().await;
    let claim = fixture.store.hold_after(Op::Claim);
    let sent = upstream.push_gated(Behavior::COMPLETE);
    let first = spawn(&engine, upstream.call("k"));
    claim.reached().await;
    fixture.clock.advance(PAST_LEASE);
    claim.open();
    sent.reached().await;
    let id = samples::identity("acc-1", "k").id();
    let resolved = fixture.store.resolve(id, Resolution::Failed).await;
    assert_eq!(resolved.expect("the store responds"), ActionResult::NotUnknown(State::Processing));
    let retry_policy = with!(Policy::default(), on_unknown = OnUnknown::Retry);
    assert_eq!(send(&other, upstream.call_with_policy("k", retry_policy)).await, "in progress");
    sent.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(upstream.runs(), 1);
}
