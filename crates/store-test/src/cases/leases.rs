//! Leases, deadlines and expiry by the store's clock.
//!
//! A claim is *live* until its deadline passes or the lease of its *owner*, the node that made it,
//! expires. The deadline is `lifetimes.run` after the claim. A record's *effective state* is its
//! stored state adjusted for time: an expired claim normally counts as `unknown`, and an expired
//! record as absent.
//!
//! `f` is an empty store with a manual clock (see `fixture.rs`). `f.store` and `f.other` are two
//! handles to it, which stand for two nodes. `f.claimed(scope, key)` makes a claim whose owner has a
//! lease of length `LEASE`.

use std::time::Duration;

use futures_util::future::join_all;
use oncekey_core::{EffectiveState, effective_state};
use oncekey_store::RecordSnapshot;

use crate::{Fixture, LEASE, existing_record, granted, samples};

fn state_of(found: &RecordSnapshot) -> EffectiveState {
    effective_state(&found.record, found.now, found.owner_alive, true)
}

/// Returns whether the claim's owner is alive, and checks that all read paths agree.
async fn is_alive(f: &Fixture, claim: &oncekey_store::Claim) -> bool {
    let id = claim.identity.id();
    let mut seen = Vec::new();
    for store in [&f.store, &f.other] {
        seen.push(store.get(id).await.expect("read").expect("record exists").owner_alive);
        seen.push(store.get_metadata(&[id]).await.expect("get metadata")[0].owner_alive);
        if let Ok(admin) = store.admin() {
            let page = admin.list(&oncekey_store::Filter::default(), None, 10).await.expect("list");
            seen.push(page.records[0].owner_alive);
        }
        let existing = existing_record(store.claim(samples::claim(&claim.identity, claim.owner)).await);
        seen.push(existing.owner_alive);
    }
    assert!(seen.windows(2).all(|pair| pair[0] == pair[1]), "read paths disagree: {seen:?}");
    seen[0]
}

/// A lease ends exactly one lease duration after the heartbeat.
pub async fn lease_expires_on_time(f: Fixture) {
    let claim = f.claimed("acc-1", "k").await;
    f.clock.advance(LEASE.saturating_sub(Duration::from_micros(1)));
    assert!(is_alive(&f, &claim).await);
    f.clock.advance(Duration::from_micros(1));
    assert!(!f.snapshot(&claim.identity).await.owner_alive);
    // A store with a cache may report the owner as alive for this much longer.
    f.clock.advance(f.max_staleness);
    assert!(!is_alive(&f, &claim).await);
    assert_eq!(f.other.heartbeat(claim.owner, LEASE).await.expect("heartbeat"), f.now());
    assert!(is_alive(&f, &claim).await, "a heartbeat should renew an expired lease");
}

/// An owner has no lease before its first heartbeat.
pub async fn owner_without_heartbeat_is_dead(f: Fixture) {
    let claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    granted(&f.store.claim(claim.clone()).await);
    assert!(!is_alive(&f, &claim).await);
}

/// Releasing a lease immediately expires that owner's claims and no others.
pub async fn released_lease_expires_claims(f: Fixture) {
    let claim = f.claimed("acc-1", "k").await;
    f.other.release_lease(claim.owner).await.expect("release lease");
    f.other.release_lease(claim.owner).await.expect("release lease again");
    assert!(!is_alive(&f, &claim).await);
    assert_eq!(state_of(&f.snapshot(&claim.identity).await), EffectiveState::Unknown);
    let other = f.claimed("acc-1", "other").await;
    assert!(f.snapshot(&other.identity).await.owner_alive);
}

/// The deadline applies even while the owner is alive.
pub async fn claim_expires_at_deadline(f: Fixture) {
    let claim = f.claimed("acc-1", "k").await;
    f.clock.advance(claim.lifetimes.run.saturating_sub(Duration::from_micros(1)));
    f.store.heartbeat(claim.owner, LEASE).await.expect("heartbeat");
    assert_eq!(state_of(&f.snapshot(&claim.identity).await), EffectiveState::Processing);
    f.clock.advance(Duration::from_micros(1));
    let found = f.snapshot(&claim.identity).await;
    assert!(found.owner_alive);
    assert_eq!(state_of(&found), EffectiveState::Unknown);
}

/// The caller, not the store, decides to treat an expired record as absent.
pub async fn expired_record_is_still_returned(f: Fixture) {
    let claim = f.claimed("acc-1", "k").await;
    let expires = f.finish(&claim, samples::completed("old")).await;
    f.clock.advance(claim.lifetimes.ttl);
    let found = f.snapshot(&claim.identity).await;
    assert_eq!((found.now, found.record.times.expires), (expires, Some(expires)));
    assert_eq!(state_of(&found), EffectiveState::Absent);
    assert!(found.response.is_some());
    existing_record(f.store.claim(samples::claim(&claim.identity, claim.owner)).await);
}

/// A batch read skips missing records and omits responses.
pub async fn get_metadata_omits_responses(f: Fixture) {
    let owners = [f.owner().await, f.owner().await, f.owner().await];
    let mut ids = join_all((0..300).map(async |n| {
        let claim = samples::claim(&samples::identity("acc-1", &format!("key-{n}")), owners[n % owners.len()]);
        assert_eq!(granted(&f.store.claim(claim.clone()).await), 1);
        if n % 2 == 0 {
            f.finish(&claim, samples::completed("x")).await;
        }
        claim.identity.id()
    }))
    .await;
    let mut requested = vec![samples::identity("acc-1", "absent").id()];
    requested.extend(&ids);
    let found = f.other.get_metadata(&requested).await.expect("get metadata");
    let mut seen: Vec<_> = found.iter().map(|found| found.record.identity.id()).collect();
    seen.sort();
    ids.sort();
    assert_eq!(seen, ids);
    assert!(found.iter().all(|found| found.response.is_none() && found.owner_alive));
    assert_eq!(found.iter().filter(|found| found.record.response_status == Some(201)).count(), 150);
    assert!(f.store.get_metadata(&[]).await.expect("get metadata").is_empty());
}
