//! Sweeps delete expired records and mark expired claims as unknown.
//!
//! A claim is *live* until its deadline passes or the lease of its *owner*, the node that made it,
//! expires. The deadline is `lifetimes.run` after the claim.

use std::assert_matches;
use std::collections::HashSet;
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_store::{ClaimResult, EffectiveState, ExpectedRecord, State, SweepStats, effective_state};
use tokio::task::JoinSet;

use crate::store::{Fixture, LEASE, granted, samples};

const MICRO: Duration = Duration::from_micros(1);

async fn sweep(fixture: &Fixture, limit: u32) -> SweepStats {
    fixture.store.sweep(fixture.now(), limit).await.expect("sweep")
}

/// A record is deleted at its expiry time and not earlier.
pub async fn only_expired_records_are_deleted(fixture: Fixture) {
    let (outcome, ttl) = fixture.swept_outcome();
    let claim = fixture.finished("acc-1", "k", outcome).await;
    fixture.clock.advance(ttl.saturating_sub(MICRO));
    assert_eq!(sweep(&fixture, 10).await, SweepStats::default());
    fixture.clock.advance(MICRO);
    assert_eq!(sweep(&fixture, 10).await, SweepStats { deleted: 1, marked_unknown: 0, has_more: false });
    assert!(fixture.get(&claim.identity).await.is_none());
    assert_eq!(granted(&fixture.store.claim(samples::claim(&claim.identity, claim.owner)).await), 1);
}

/// The sweep uses the time that the caller passes. If it used the store's clock and that clock jumped
/// ahead, it would delete valid records and their operations could run again.
pub async fn sweep_uses_given_time(fixture: Fixture) {
    let trusted = fixture.now();
    let done = fixture.finished("acc-1", "done", fixture.swept_outcome().0).await;
    let running = fixture.claimed("acc-1", "running").await;
    fixture.clock.jump(Duration::from_hours(365 * 24));
    assert_eq!(fixture.store.sweep(trusted, 10).await.expect("sweep"), SweepStats::default());
    assert_eq!(fixture.snapshot(&running.identity).await.record.state, State::Processing);
    assert!(fixture.get(&done.identity).await.is_some());
}

/// A live claim is neither marked nor deleted, regardless of its age.
pub async fn live_claim_is_never_swept(fixture: Fixture) {
    let mut claim = samples::claim(&samples::identity("acc-1", "k"), fixture.owner().await);
    claim.lifetimes.run = Duration::from_hours(365 * 24);
    granted(&fixture.store.claim(claim.clone()).await);
    fixture.clock.advance(Duration::from_hours(300 * 24));
    fixture.store.heartbeat(claim.owner, LEASE).await.expect("heartbeat");
    assert_eq!(sweep(&fixture, 10).await, SweepStats::default());
    let found = fixture.snapshot(&claim.identity).await;
    assert_eq!(effective_state(&found.record, found.now, found.owner_alive, true), EffectiveState::Processing);
}

/// A claim whose lease has expired becomes unknown as of that expiry, whichever batch of a sweep marks it.
pub async fn abandoned_claim_is_marked_unknown(fixture: Fixture) {
    let first = fixture.claimed("acc-1", "first").await;
    let second = samples::claim(&samples::identity("acc-1", "second"), first.owner);
    granted(&fixture.store.claim(second.clone()).await);
    let lease_expiry = fixture.now().after(LEASE);
    fixture.clock.advance(LEASE + Duration::from_secs(1));
    assert_eq!(fixture.snapshot(&first.identity).await.live_until(), lease_expiry);

    assert_eq!(sweep(&fixture, 1).await, SweepStats { deleted: 0, marked_unknown: 1, has_more: true });
    assert_eq!(sweep(&fixture, 10).await, SweepStats { deleted: 0, marked_unknown: 1, has_more: false });
    for claim in [first, second] {
        let record = fixture.snapshot(&claim.identity).await.record;
        assert_eq!((record.state, record.token), (State::Unknown, claim.token));
        assert_eq!(record.times.ended, Some(lease_expiry));
        assert_eq!(record.times.expires, Some(lease_expiry.after(claim.lifetimes.unknown_ttl)));
    }
}

/// A released lease does not say when it ended, so its claim ends at the time of the sweep.
pub async fn claim_of_released_lease_is_marked_at_sweep(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    fixture.store.heartbeat(claim.owner, Duration::ZERO).await.expect("release lease");
    fixture.clock.advance(Duration::from_secs(1));
    assert_eq!(fixture.snapshot(&claim.identity).await.live_until(), fixture.now());
    assert_eq!(sweep(&fixture, 10).await.marked_unknown, 1);
    assert_eq!(fixture.snapshot(&claim.identity).await.record.times.ended, Some(fixture.now()));
}

/// The end time is the deadline, regardless of when the sweep runs.
pub async fn overdue_claim_is_marked_at_deadline(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    let deadline = fixture.now().after(claim.lifetimes.run);
    fixture.clock.advance(claim.lifetimes.run + Duration::from_hours(1));
    fixture.store.heartbeat(claim.owner, LEASE).await.expect("heartbeat");
    assert_eq!(sweep(&fixture, 10).await.marked_unknown, 1);
    let record = fixture.snapshot(&claim.identity).await.record;
    assert_eq!(record.times.ended, Some(deadline));
    assert_eq!(record.times.expires, Some(deadline.after(claim.lifetimes.unknown_ttl)));
}

/// A claim that expired more than `unknown_ttl` ago is deleted.
pub async fn long_expired_claim_is_deleted(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    fixture.clock.advance(claim.lifetimes.run + claim.lifetimes.unknown_ttl);
    while sweep(&fixture, 10).await != SweepStats::default() {}
    assert!(fixture.get(&claim.identity).await.is_none());
}

/// Each call stays within its limit and reports whether work remains.
pub async fn sweep_respects_limit(fixture: Fixture) {
    let owner = fixture.owner().await;
    let (outcome, ttl) = fixture.swept_outcome();
    for n in 0..25 {
        let claim = samples::claim(&samples::identity("acc-1", &format!("done-{n}")), owner);
        granted(&fixture.store.claim(claim.clone()).await);
        fixture.finish(&claim, outcome.clone()).await;
    }
    fixture.clock.advance(ttl);
    for n in 0..25 {
        // The owner's lease has run out by now, so these claims are expired from the start.
        granted(&fixture.store.claim(samples::claim(&samples::identity("acc-1", &format!("gone-{n}")), owner)).await);
    }
    let mut deleted = 0;
    let mut marked_unknown = 0;
    loop {
        let stats = sweep(&fixture, 10).await;
        assert!(stats.deleted <= 10 && stats.marked_unknown <= 10, "{stats:?}");
        deleted += stats.deleted;
        marked_unknown += stats.marked_unknown;
        if !stats.has_more {
            break;
        }
    }
    assert_eq!((deleted, marked_unknown), (25, 25));
    assert_eq!(sweep(&fixture, 10).await, SweepStats::default());
}

/// Claims replace expired records while two sweepers run. All are granted and none is swept.
pub async fn concurrent_sweeps_preserve_new_claims(fixture: Fixture) {
    let owner = fixture.owner().await;
    let (outcome, ttl) = fixture.swept_outcome();
    let expired_state = if fixture.has_native_expiry { State::Unknown } else { State::Completed };
    let expired = join_all((0..200).map(async |n| {
        let claim = samples::claim(&samples::identity("acc-1", &format!("key-{n}")), owner);
        granted(&fixture.store.claim(claim.clone()).await);
        fixture.finish(&claim, outcome.clone()).await;
        claim
    }))
    .await;
    fixture.clock.advance(ttl);
    let owner = fixture.owner().await;
    let mut sweepers = JoinSet::new();
    for store in [fixture.store.clone(), fixture.other.clone()] {
        let now = fixture.now();
        sweepers.spawn(async move {
            let mut deleted = 0;
            loop {
                // A small limit takes many calls, so that the sweeps interleave with the claims.
                let stats = store.sweep(now, 7).await.expect("sweep");
                deleted += stats.deleted;
                if !stats.has_more {
                    return deleted;
                }
            }
        });
    }
    let mut claimants = JoinSet::new();
    for old in expired {
        let store = fixture.other.clone();
        let expected = ExpectedRecord { token: old.token, state: expired_state, expired: true };
        let claim = samples::retry(&old.identity, owner, expected);
        claimants.spawn(async move {
            let result = store.claim(claim.clone()).await.expect("claim should succeed");
            assert_matches!(
                result,
                ClaimResult::Granted { attempt: 1, .. },
                "the claim should be granted whether or not the record was swept"
            );
            claim
        });
    }
    let claims = claimants.join_all().await;
    let deleted: u64 = sweepers.join_all().await.into_iter().sum();
    assert!(deleted <= 200);
    let mut tokens = HashSet::new();
    for claim in claims {
        let record = fixture.snapshot(&claim.identity).await.record;
        assert_eq!((record.token, record.state), (claim.token, State::Processing));
        tokens.insert(record.token);
    }
    assert_eq!(tokens.len(), 200);
}
