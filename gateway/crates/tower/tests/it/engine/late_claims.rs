//! Claims that reach the store after the write that was meant to end them.

use std::time::Duration;

use oncekey_store::{ClaimRequest, EffectiveState, Store};
use oncekey_testkit::store::{Actions as _, Fault, Op, advance_time, granted};
use oncekey_testkit::with;
use oncekey_tower::policy::{OnUnknown, Policy};

use crate::engine::fixture::{Fixture, long_wait_policy, send, settings, setup, spawn, start_gated};
use crate::engine::upstream::Behavior;

/// Delivers `claim` minutes after its call failed, and returns the record's state one lease later.
async fn deliver_late(fixture: &Fixture, claim: &ClaimRequest) -> EffectiveState {
    fixture.store.heal(Op::Claim);
    advance_time(Duration::from_mins(3)).await;
    granted(&fixture.store.claim(claim.clone()).await);
    advance_time(settings().node_lease).await;
    fixture.state("k").await
}

#[tokio::test(start_paused = true)]
async fn claim_overtaken_by_its_cleanup_is_ended() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_always(Op::Claim, Fault::RequestLost);
    assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable");
    assert_eq!(deliver_late(&fixture, &fixture.store.last_claim().unwrap()).await, EffectiveState::Failed);
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn unacknowledged_retry_returns_to_failed() {
    let (fixture, upstream, engine) = setup().await;
    upstream.push(Behavior::FAIL);
    engine.run(upstream.call("k")).await;
    fixture.store.hold_before(Op::Claim).open(); // This call finds the failed record.
    fixture.store.fail_next(Op::Claim, Fault::ReplyLost);
    fixture.store.fail_next(Op::Claim, Fault::NotApplied);
    fixture.store.fail_next(Op::Finish, Fault::NotApplied);
    assert_eq!(send(&engine, upstream.call("k")).await, "store unavailable");
    advance_time(Duration::from_secs(1)).await;
    assert_eq!((upstream.runs(), fixture.state("k").await), (1, EffectiveState::Failed));
}

#[tokio::test(start_paused = true)]
async fn late_takeover_returns_to_unknown() {
    let (fixture, upstream, engine) = setup().await;
    let call = || upstream.call_with_policy("k", with!(Policy::default(), on_unknown = OnUnknown::Retry));
    upstream.push(Behavior::Disconnect);
    engine.run(call()).await;
    // Let the first claim call through, so that it finds the unknown record. The second call, which
    // takes the record over, is lost.
    fixture.store.hold_before(Op::Claim).open();
    fixture.store.fail_always(Op::Claim, Fault::RequestLost);
    assert_eq!(send(&engine, call()).await, "store unavailable");
    assert_eq!(deliver_late(&fixture, &fixture.store.last_claim().unwrap()).await, EffectiveState::Unknown);
    assert_eq!(send(&engine, call()).await, "executed run 2");
    assert_eq!(upstream.attempts(), [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn copies_of_claim_do_not_occupy_released_or_purged_key() {
    for behavior in [Behavior::RELEASE, Behavior::COMPLETE, Behavior::Disconnect] {
        let (fixture, upstream, engine) = setup().await;
        upstream.push(behavior);
        fixture.store.fail_next(Op::Claim, Fault::RequestLost);
        engine.run(upstream.call("k")).await;
        let (claim, state) = (fixture.store.last_claim().unwrap(), fixture.state("k").await);
        // The engine recognizes a late claim by a creation time after the outcome, so the clock must
        // move.
        fixture.clock.advance(Duration::from_secs(1));
        advance_time(settings().node_lease).await;
        assert_eq!(fixture.state("k").await, state, "the original record is left alone");
        fixture.store.purge(claim.identity.id()).await.unwrap();
        // A claim can be resent several times, so the engine must keep checking after it has ended one.
        for _ in 0..2 {
            assert_eq!(deliver_late(&fixture, &claim).await, EffectiveState::Absent);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn executed_claim_restored_by_failover_is_not_released() {
    let (fixture, upstream, engine) = setup().await;
    fixture.store.fail_next(Op::Claim, Fault::RequestLost);
    engine.run(upstream.call("k")).await;
    let claim = fixture.store.last_claim().unwrap();
    // Simulate a failover that loses the outcome. The store's clock has not moved, so purging the
    // record and repeating the claim recreates it exactly as it was during the execution.
    fixture.store.purge(claim.identity.id()).await.unwrap();
    assert_eq!(deliver_late(&fixture, &claim).await, EffectiveState::Processing);
}

#[tokio::test(start_paused = true)]
async fn claim_whose_outcome_was_lost_ends_within_a_lease() {
    for (transactional, expected) in [(false, EffectiveState::Unknown), (true, EffectiveState::Failed)] {
        let (fixture, upstream, engine) = setup().await;
        let other = fixture.node().await;
        let _running = start_gated(&engine, &upstream, upstream.call("running"), Behavior::COMPLETE).await;
        let _elsewhere = start_gated(&other, &upstream, upstream.call("elsewhere"), Behavior::COMPLETE).await;
        engine.run(upstream.call("k")).await;
        // Simulate the failover by restoring the claim. A waiting retry must not hide it from its owner.
        let claim = ClaimRequest { transactional, ..fixture.store.last_claim().unwrap() };
        fixture.store.purge(claim.identity.id()).await.unwrap();
        granted(&fixture.store.claim(claim).await);
        let _retry = (!transactional).then(|| spawn(&engine, upstream.call_with_policy("k", long_wait_policy())));
        for _ in 0..settings().node_lease.as_secs() {
            fixture.clock.advance(Duration::from_secs(1));
            advance_time(Duration::from_secs(1)).await;
        }
        assert_eq!(fixture.state("k").await, expected);
        for key in ["running", "elsewhere"] {
            assert_eq!(fixture.state(key).await, EffectiveState::Processing, "{key}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn acknowledged_claims_are_not_watched() {
    let (fixture, upstream, engine) = setup().await;
    upstream.push(Behavior::RELEASE);
    for _ in 0..3 {
        engine.run(upstream.call("k")).await;
    }
    advance_time(settings().node_lease).await;
    assert_eq!(fixture.store.calls(Op::GetMany), 0);
}
