//! Leases, deadlines and expiry by the store's clock.
//!
//! A claim is *live* until its deadline passes or the lease of its *owner*, the node that made it,
//! expires. The deadline is `lifetimes.run` after the claim. A record's *effective state* is its
//! stored state adjusted for time: an expired claim normally counts as `unknown`, and an expired
//! record as absent.

use std::time::Duration;

use futures_util::future::join_all;
use oncekey_store::{EffectiveState, RecordSnapshot, effective_state};

use crate::store::{Actions as _, Fixture, LEASE, existing_record, granted, samples};

fn state_of(found: &RecordSnapshot) -> EffectiveState {
    effective_state(&found.record, found.now, found.owner_alive, true)
}

/// Returns whether the claim's owner is alive, and checks that all read paths agree.
async fn is_alive(fixture: &Fixture, claim: &oncekey_store::ClaimRequest) -> bool {
    let id = claim.identity.id();
    let mut seen = Vec::new();
    for store in [&fixture.store, &fixture.other] {
        seen.push(store.get(id).await.expect("read").expect("record exists").owner_alive);
        seen.push(store.get_many(&[id]).await.expect("get metadata")[0].owner_alive);
        let page = store.list(&oncekey_store::Filter::default(), None, 10).await.expect("list");
        seen.push(page.records[0].owner_alive);

        let existing = existing_record(store.claim(samples::claim(&claim.identity, claim.owner)).await);
        seen.push(existing.owner_alive);
    }
    assert!(seen.windows(2).all(|pair| pair[0] == pair[1]), "read paths disagree: {seen:?}");
    seen[0]
}

/// A lease ends exactly one lease duration after the heartbeat.
pub async fn lease_expires_on_time(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    fixture.clock.advance(LEASE.saturating_sub(Duration::from_micros(1)));
    assert!(is_alive(&fixture, &claim).await);
    fixture.clock.advance(Duration::from_micros(1));
    assert!(!is_alive(&fixture, &claim).await);
    assert_eq!(fixture.other.heartbeat(claim.owner, LEASE).await.expect("heartbeat"), fixture.now());
    assert!(is_alive(&fixture, &claim).await, "a heartbeat should renew an expired lease");
}

/// An owner has no lease before its first heartbeat.
pub async fn owner_without_heartbeat_is_dead(fixture: Fixture) {
    let claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    granted(&fixture.store.claim(claim.clone()).await);
    assert!(!is_alive(&fixture, &claim).await);
}

/// Releasing a lease immediately expires that owner's claims and no others.
pub async fn released_lease_expires_claims(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    fixture.other.release_lease(claim.owner).await.expect("release lease");
    fixture.other.release_lease(claim.owner).await.expect("release lease again");
    assert!(!is_alive(&fixture, &claim).await);
    assert_eq!(state_of(&fixture.snapshot(&claim.identity).await), EffectiveState::Unknown);
    let other = fixture.claimed("acc-1", "other").await;
    assert!(fixture.snapshot(&other.identity).await.owner_alive);
}

/// The deadline applies even while the owner is alive.
pub async fn claim_expires_at_deadline(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    fixture.clock.advance(claim.lifetimes.run.saturating_sub(Duration::from_micros(1)));
    fixture.store.heartbeat(claim.owner, LEASE).await.expect("heartbeat");
    assert_eq!(state_of(&fixture.snapshot(&claim.identity).await), EffectiveState::Processing);
    fixture.clock.advance(Duration::from_micros(1));
    let found = fixture.snapshot(&claim.identity).await;
    assert!(found.owner_alive);
    assert_eq!(state_of(&found), EffectiveState::Unknown);
}

/// The caller, not the store, decides to treat an expired record as absent.
pub async fn expired_record_is_still_returned(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    let expires = fixture.finish(&claim, samples::completed("old")).await;
    fixture.clock.advance(claim.lifetimes.ttl);
    let found = fixture.snapshot(&claim.identity).await;
    assert_eq!((found.now, found.record.times.expires), (expires, Some(expires)));
    assert_eq!(state_of(&found), EffectiveState::Absent);
    assert!(found.response.is_some());
    existing_record(fixture.store.claim(samples::claim(&claim.identity, claim.owner)).await);
}

/// A batch read skips missing records and omits responses.
pub async fn get_many_omits_responses(fixture: Fixture) {
    let owners = [fixture.owner().await, fixture.owner().await, fixture.owner().await];
    let mut ids = join_all((0..300).map(async |n| {
        let claim = samples::claim(&samples::identity("acc-1", &format!("key-{n}")), owners[n % owners.len()]);
        assert_eq!(granted(&fixture.store.claim(claim.clone()).await), 1);
        if n % 2 == 0 {
            fixture.finish(&claim, samples::completed("x")).await;
        }
        claim.identity.id()
    }))
    .await;
    let mut requested = vec![samples::identity("acc-1", "absent").id()];
    requested.extend(&ids);
    let found = fixture.other.get_many(&requested).await.expect("get metadata");
    let mut seen: Vec<_> = found.iter().map(|found| found.record.identity.id()).collect();
    seen.sort();
    ids.sort();
    assert_eq!(seen, ids);
    assert!(found.iter().all(|found| found.response.is_none() && found.owner_alive));
    assert_eq!(found.iter().filter(|found| found.record.response_status == Some(201)).count(), 150);
    assert!(fixture.store.get_many(&[]).await.expect("get metadata").is_empty());
}
