//! Claims that replace an existing record.
//!
//! Such a claim names the token and state that it observed, in an `ExpectedRecord`.

use oncekey_store::{ExpectedRecord, State};

use crate::store::{Fixture, LEASE, existing_record, fenced, granted, samples};

/// Reclaiming a failed record starts the next attempt at the same operation.
pub async fn failed_record_is_retried(fixture: Fixture) {
    let first = fixture.finished("acc-1", "k", samples::failed()).await;
    let id = first.identity.id();
    fixture.store.add_replays(&[(id, 3)]).await.expect("count");
    let before = fixture.snapshot(&first.identity).await.record;
    fixture.clock.advance(LEASE);

    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let second = samples::retry(&first.identity, fixture.owner().await, expected);
    assert_eq!(granted(&fixture.other.claim(second.clone()).await), 2);
    let after = fixture.snapshot(&first.identity).await;
    assert_eq!((after.record.state, after.record.token), (State::Processing, second.token));
    assert_eq!(after.record.owner, second.owner);
    assert_eq!((after.record.attempts, after.record.replays), (2, 3));
    assert_eq!(after.record.times.created, before.times.created);
    assert_eq!(after.record.times.started, fixture.now());
    assert_eq!(after.record.times.deadline, fixture.now().after(second.lifetimes.run));
    assert_eq!((after.record.times.ended, after.record.times.expires), (None, None));
    assert!(after.record.response_status.is_none() && after.response.is_none());
    assert_eq!(
        fenced(fixture.store.finish(id, first.token, samples::completed("late")).await)
            .map(|found| found.record.attempts),
        Some(2)
    );
}

/// The next attempt keeps the original fingerprint and recipe.
pub async fn retry_keeps_fingerprint(fixture: Fixture) {
    let first = fixture.finished("acc-1", "k", samples::failed()).await;
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let mut second = samples::retry(&first.identity, fixture.owner().await, expected);
    second.fingerprint = samples::other_fingerprint();
    granted(&fixture.store.claim(second).await);
    assert_eq!(fixture.snapshot(&first.identity).await.record.fingerprint, first.fingerprint);
}

/// The new record inherits nothing from the expired one.
pub async fn expired_record_is_replaced(fixture: Fixture) {
    let first = fixture.finished("acc-1", "k", samples::completed("old")).await;
    let id = first.identity.id();
    fixture.store.add_replays(&[(id, 3)]).await.expect("count");
    fixture.clock.advance(first.lifetimes.ttl);

    let expected = ExpectedRecord { token: first.token, state: State::Completed, expired: true };
    let mut second = samples::retry(&first.identity, fixture.owner().await, expected);
    second.fingerprint = samples::other_fingerprint();
    assert_eq!(granted(&fixture.store.claim(second.clone()).await), 1);
    let after = fixture.snapshot(&first.identity).await;
    assert_eq!((after.record.attempts, after.record.replays), (1, 0));
    assert_eq!(after.record.times.created, fixture.now());
    assert_eq!(after.record.fingerprint, second.fingerprint);
    assert!(after.response.is_none(), "the old response should be deleted");
}

/// A late outcome changes the state but keeps the token. A store that compared only tokens would
/// grant the retry and execute a completed operation again.
pub async fn changed_state_blocks_reclaim(fixture: Fixture) {
    let first = fixture.finished("acc-1", "k", samples::unknown()).await;
    fixture.finish(&first, samples::completed("late")).await;
    let expected = ExpectedRecord { token: first.token, state: State::Unknown, expired: false };
    let found =
        existing_record(fixture.store.claim(samples::retry(&first.identity, fixture.owner().await, expected)).await);
    assert_eq!(found.record.state, State::Completed);
}

/// Only one of two claims that expect the same record replaces it.
pub async fn changed_token_blocks_reclaim(fixture: Fixture) {
    let first = fixture.finished("acc-1", "k", samples::failed()).await;
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let second = samples::retry(&first.identity, fixture.owner().await, expected);
    let third = samples::retry(&first.identity, fixture.owner().await, expected);
    assert_eq!(granted(&fixture.store.claim(second.clone()).await), 2);
    assert_eq!(granted(&fixture.other.claim(second.clone()).await), 2, "a repeated claim should not add an attempt");
    assert_eq!(existing_record(fixture.store.claim(third).await).record.token, second.token);
}

/// A claim is not taken over if its owner has renewed the lease since it was read.
pub async fn renewed_lease_blocks_reclaim(fixture: Fixture) {
    let first = fixture.claimed("acc-1", "k").await;
    fixture.clock.advance(LEASE);
    let expected = ExpectedRecord { token: first.token, state: State::Processing, expired: false };
    let second = samples::retry(&first.identity, fixture.owner().await, expected);
    fixture.store.heartbeat(first.owner, LEASE).await.expect("late heartbeat should succeed");
    assert_eq!(existing_record(fixture.store.claim(second.clone()).await).record.token, first.token);
    fixture.clock.advance(LEASE);
    assert_eq!(granted(&fixture.store.claim(second).await), 2, "the lease has expired again");
}
