//! Delayed, failed and fenced outcome writes.
//!
//! By default, a response waits five seconds for its outcome to be written. A claim expires after 630
//! seconds, which is `upstream_timeout` plus one lease.

use std::sync::Arc;
use std::time::Duration;

use oncekey_store::{Clock, EffectiveState, Resolution, State, Store};
use oncekey_testkit::store::{Actions as _, BrokenStore, Defect, Fault, Op, advance_time, samples};
use oncekey_testkit::with;
use oncekey_tower::internal::Settings;
use oncekey_tower::policy::Policy;
use tokio::time::Instant;

use crate::engine::fixture::{
    Fixture, PAST_DEADLINE, join, join_all, run_until_idle, send, settings, setup, setup_with, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, Upstream};

#[tokio::test(start_paused = true)]
async fn outcome_is_recorded_before_response() {
    let (fixture, upstream, engine) = setup().await;
    let recording = fixture.store.hold_before(Op::Finish);
    let first = spawn(&engine, upstream.call("k"));
    recording.reached().await;
    run_until_idle().await;
    assert!(!first.is_finished());
    recording.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(fixture.state("k").await, EffectiveState::Completed);
}

#[tokio::test(start_paused = true)]
async fn control_store_dropping_outcomes_leaves_record_incomplete() {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    let engine =
        fixture.node_on(Arc::new(BrokenStore::new(fixture.store.clone(), Defect::DropsOutcomes)), settings()).await;
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
    assert_ne!(fixture.state("k").await, EffectiveState::Completed);
}

#[tokio::test(start_paused = true)]
async fn failed_write_responds_after_timeout_and_retries() {
    for fault in [Fault::NotApplied, Fault::RequestLost, Fault::Misconfigured] {
        let (fixture, upstream, engine) = setup().await;
        fixture.store.fail_always(Op::Finish, fault);
        let started = Instant::now();
        assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
        assert_eq!(started.elapsed().as_secs(), 5);
        assert_eq!(send(&engine, upstream.call("k")).await, "in progress", "a retry doesn't run it again");
        fixture.store.heal(Op::Finish);
        advance_time(Duration::from_secs(2)).await;
        assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
        assert_eq!(upstream.runs(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn endless_durations_do_not_overflow() {
    let [lease, replay_cache_ttl, store_timeout, record_retry_timeout, sweep_interval] = [Duration::MAX; 5];
    let endless = with!(
        settings(),
        node_lease = lease,
        replay_cache_ttl = replay_cache_ttl,
        store_timeout = store_timeout,
        record_retry_timeout = record_retry_timeout,
        sweep_interval = sweep_interval
    );
    let (_fixture, upstream, engine) = setup_with(endless).await;
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn hung_write_responds_and_retries() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.hold_before(Op::Finish);
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
    run_until_idle().await;
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn outcome_over_byte_limit_is_recorded_without_body() {
    let (fixture, upstream, engine) = setup_with(with!(Settings::default(), unrecorded_bytes = "run 1".len())).await;
    fixture.store.fail_always(Op::Finish, Fault::NotApplied);
    // Both writes fail, and `unrecorded_bytes` has room for only one of the two bodies.
    let calls = vec![spawn(&engine, upstream.call("a")), spawn(&engine, upstream.call("b"))];
    assert_eq!(join_all(calls).await, ["executed run 1", "executed run 2"]);
    fixture.store.heal(Op::Finish);
    advance_time(Duration::from_secs(2)).await;
    let mut outcomes = [send(&engine, upstream.call("a")).await, send(&engine, upstream.call("b")).await];
    outcomes.sort();
    assert!(outcomes[0] == "replay not stored" && outcomes[1].starts_with("replay run"), "{outcomes:?}");
    assert_eq!(upstream.runs(), 2);
}

#[tokio::test(start_paused = true)]
async fn retry_without_body_preserves_already_written_body() {
    let (fixture, upstream, engine) = setup_with(with!(Settings::default(), unrecorded_bytes = 0)).await;
    // The first write stores the body but is never acknowledged. The zero byte limit makes the engine
    // retry without the body, which must not erase the stored one.
    fixture.store.hold_after(Op::Finish);
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
    run_until_idle().await;
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn abandoned_outcome_becomes_unknown() {
    let (fixture, upstream, engine) =
        setup_with(with!(settings(), record_retry_timeout = Duration::from_mins(1))).await;
    fixture.store.fail_always(Op::Finish, Fault::NotApplied);
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
    advance_time(Duration::from_secs(70)).await;
    let tries = fixture.store.calls(Op::Finish);
    advance_time(Duration::from_secs(70)).await;
    assert_eq!(fixture.store.calls(Op::Finish), tries, "retries must stop after record_retry_timeout");
    assert_eq!(send(&engine, upstream.call("k")).await, "in progress");
    fixture.clock.advance(PAST_DEADLINE);
    assert_eq!(send(&engine, upstream.call("k")).await, "unknown");
    assert_eq!(upstream.runs(), 1);
}

/// Resolves an expired claim while it is still executing. Returns the outcomes of the caller and of a retry.
async fn resolve_during_execution(bug: Option<Defect>) -> [String; 2] {
    let fixture = Fixture::new();
    let upstream = Upstream::new();
    let store: Arc<dyn Store> = match bug {
        Some(bug) => Arc::new(BrokenStore::new(fixture.store.clone(), bug)),
        None => fixture.store.clone(),
    };
    let engine = fixture.node_on(store, settings()).await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    fixture.clock.advance(PAST_DEADLINE);
    let id = samples::identity("acc-1", "k").id();
    let resolution = Resolution::Completed { response: samples::response("resolved"), token: samples::token() };
    fixture.store.resolve(id, resolution).await.expect("the store responds");
    gate.open();
    let first = join(first).await;
    [first, send(&engine, upstream.call("k")).await]
}

#[tokio::test(start_paused = true)]
async fn operator_resolution_fences_late_outcome() {
    assert_eq!(resolve_during_execution(None).await, ["waited resolved", "replay resolved"]);
}

#[tokio::test(start_paused = true)]
async fn control_store_ignoring_tokens_skips_fencing() {
    assert_ne!(resolve_during_execution(Some(Defect::IgnoresTokens)).await, ["waited resolved", "replay resolved"]);
}

#[tokio::test(start_paused = true)]
async fn late_outcome_is_recorded_without_takeover() {
    let (fixture, upstream, engine) = setup().await;
    let (first, gate) = start_gated(&engine, &upstream, upstream.call("k"), Behavior::COMPLETE).await;
    fixture.clock.advance(PAST_DEADLINE);
    fixture.store.sweep(fixture.clock.now(), 10).await.expect("the store responds");
    assert_eq!(fixture.snapshot("k").await.expect("record should exist").record.state, State::Unknown);
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn first_write_finishes_when_retries_are_disabled() {
    let (fixture, upstream, engine) = setup_with(with!(settings(), record_retry_timeout = Duration::ZERO)).await;
    let recording = fixture.store.hold_before(Op::Finish);
    let first = spawn(&engine, upstream.call("k"));
    recording.reached().await;
    advance_time(Duration::from_millis(100)).await;
    recording.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(fixture.state("k").await, EffectiveState::Completed);
}

/// A failover could undo what a read has found. Only `finish` confirms a record that refuses an outcome.
#[tokio::test(start_paused = true)]
async fn success_without_a_commit_is_sent_to_the_store_although_its_claim_has_ended() {
    let (fixture, upstream, engine) = setup().await;
    let call = upstream.call_with_policy("k", with!(Policy::default(), transactional = true));
    let (first, gate) = start_gated(&engine, &upstream, call, Behavior::COMPLETE).await;
    let claim = fixture.store.last_claim().expect("a claim");
    fixture.store.finish(claim.identity.id(), claim.token, samples::failed()).await.expect("the claim ends");
    let before = fixture.store.calls(Op::Finish);
    gate.open();
    join(first).await;
    assert_eq!(fixture.store.calls(Op::Finish), before + 1);
}
