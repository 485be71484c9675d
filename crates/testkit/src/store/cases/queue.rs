//! Queued operations are stored until executed, reserved and started once.
//!
//! A queued operation is a `processing` record without an owner, plus its stored request. A worker
//! *reserves* it, which hides it from other workers for a while, and *starts* it by claiming the
//! record. The *queue token* is the token of the claim that enqueued it.
//!
//! `fixture` is an empty store with a manual clock (see `fixture.rs`). `fixture.store` and
//! `fixture.other` are two handles to it, which stand for two nodes. `granted` asserts that a claim was
//! granted and returns its attempt number.

use std::collections::HashSet;
use std::time::Duration;

use bytes::Bytes;
use oncekey_core::{EffectiveState, Identity, OwnerId, State, effective_state};
use oncekey_store::{
    ActionResult, AdminAction, Claim, ExpectedRecord, Filter, QueuedRequest, ReservedOperation, Resolution,
    RetrySchedule, StoreError, StoreHandle,
};

use crate::store::{Actions as _, Fixture, LEASE, existing_record, fenced, granted, samples};

const RESERVATION: Duration = Duration::from_secs(10);

fn request(text: &'static str) -> QueuedRequest {
    QueuedRequest(Bytes::from_static(text.as_bytes()))
}

fn queued_claim(identity: &Identity) -> Claim {
    samples::claim(identity, OwnerId::UNASSIGNED)
}

async fn enqueue(fixture: &Fixture, scope: &str, key: &str) -> Claim {
    let claim = queued_claim(&samples::identity(scope, key));
    assert_eq!(
        granted(&fixture.store.enqueue(claim.clone(), request("first")).await),
        0,
        "enqueueing should not count as an attempt"
    );
    claim
}

async fn reserve(fixture: &Fixture) -> Vec<ReservedOperation> {
    fixture.store.reserve(100, RESERVATION, None).await.expect("reserve")
}

async fn reserve_keys(fixture: &Fixture) -> Vec<String> {
    reserve(fixture).await.iter().map(|due| due.snapshot.record.identity.key().as_str().to_owned()).collect()
}

/// Returns a claim that starts a reserved operation.
async fn start_claim(fixture: &Fixture, due: &ReservedOperation) -> Claim {
    let record = &due.snapshot.record;
    let expected = ExpectedRecord { token: record.token, state: record.state, expired: false };
    Claim { must_exist: true, ..samples::retry(&record.identity, fixture.owner().await, expected) }
}

/// A queued operation survives sweeps and blocks other claims indefinitely.
pub async fn queued_operation_never_expires(fixture: Fixture) {
    let claim = enqueue(&fixture, "acc-1", "k").await;
    fixture.clock.advance(Duration::from_hours(24 * 365));
    fixture.store.sweep(fixture.now(), 100).await.expect("sweep");
    let found = fixture.snapshot(&claim.identity).await;
    assert!(found.record.is_queued());
    assert_eq!((found.record.attempts, found.record.token), (0, claim.token));
    assert_eq!(effective_state(&found.record, found.now, found.owner_alive, true), EffectiveState::Queued);
    let another = samples::claim(&claim.identity, fixture.owner().await);
    assert!(existing_record(fixture.store.claim(another).await).record.is_queued());
    let filter = Filter { state: Some(State::Processing), ..Filter::default() };
    assert_eq!(fixture.store.list(&filter, None, 10).await.expect("list page").records.len(), 1);
    let stats = fixture.store.count().await.expect("stats").records;
    assert_eq!((stats["processing"], stats["unknown"]), (1, 0));
}

/// A reservation returns the exact request bytes, the record and the queue token.
pub async fn queued_request_round_trips(fixture: Fixture) {
    let claim = queued_claim(&samples::identity("acc-1", "k"));
    // A large request with every byte value exposes a store that truncates it or treats it as text.
    let bytes: Vec<u8> = (0..=255_u8).cycle().take(700_001).collect();
    let request = QueuedRequest(bytes.into());
    assert_eq!(granted(&fixture.store.enqueue(claim.clone(), request.clone()).await), 0);
    let due = fixture.other.reserve(10, RESERVATION, None).await.expect("reserve").pop().expect("queued operation");
    assert_eq!((due.request, due.queue_token), (request, claim.token));
    assert_eq!((due.snapshot.record.identity, due.snapshot.record.fingerprint), (claim.identity, claim.fingerprint));
}

/// A retry with the same token is granted. A different token gets the existing record.
pub async fn enqueue_is_idempotent(fixture: Fixture) {
    let claim = enqueue(&fixture, "acc-1", "k").await;
    assert_eq!(granted(&fixture.other.enqueue(claim.clone(), request("first")).await), 0);
    let another = queued_claim(&claim.identity);
    assert_eq!(existing_record(fixture.store.enqueue(another, request("second")).await).record.token, claim.token);
    let due = reserve(&fixture).await;
    assert_eq!(due.len(), 1);
    assert_eq!(due[0].request, request("first"));
}

/// No node can reserve an operation again until its reservation expires.
pub async fn reservation_hides_operation(fixture: Fixture) {
    enqueue(&fixture, "acc-1", "k").await;
    assert_eq!(reserve(&fixture).await.len(), 1);
    assert_eq!(fixture.other.reserve(100, RESERVATION, None).await.expect("reserve").len(), 0);
    fixture.clock.advance(RESERVATION);
    assert_eq!(reserve(&fixture).await.len(), 1, "the reservation should expire");
}

/// Only one of two workers gets the claim. The request stays stored while it runs.
pub async fn only_one_worker_starts_operation(fixture: Fixture) {
    let claim = enqueue(&fixture, "acc-1", "k").await;
    let reserved = reserve(&fixture).await.pop().expect("queued operation");
    let (one, two) = (start_claim(&fixture, &reserved).await, start_claim(&fixture, &reserved).await);
    assert_eq!(granted(&fixture.store.claim(one.clone()).await), 1);
    assert_eq!(existing_record(fixture.other.claim(two).await).record.token, one.token);
    let found = fixture.snapshot(&claim.identity).await;
    assert_eq!((found.record.owner, found.owner_alive, found.record.state), (one.owner, true, State::Processing));
    fixture.clock.advance(RESERVATION);
    // Unfinished operations are offered again after each reservation expires. `owner_alive` tells the
    // next worker whether the first is still running it or has died.
    let running = reserve(&fixture).await.pop().expect("not finished yet");
    assert!(running.snapshot.owner_alive, "the worker should be alive");
    fixture.clock.advance(LEASE);
    let abandoned = reserve(&fixture).await.pop().expect("not finished yet");
    assert_eq!((abandoned.snapshot.owner_alive, abandoned.request), (false, request("first")));
}

/// Completing or failing discards the request. An unknown outcome keeps it for a possible retry.
pub async fn known_outcome_discards_request(fixture: Fixture) {
    for (key, outcome, is_retained) in [
        ("completed", samples::completed("done"), false),
        ("failed", samples::failed(), false),
        ("unknown", samples::unknown(), true),
    ] {
        let claim = enqueue(&fixture, "acc-1", key).await;
        let started = start_claim(&fixture, &reserve(&fixture).await.pop().expect("queued operation")).await;
        assert_eq!(granted(&fixture.store.claim(started.clone()).await), 1);
        fixture.finish(&started, outcome).await;
        fixture.clock.advance(RESERVATION);
        assert_eq!(reserve_keys(&fixture).await, if is_retained { vec![key] } else { vec![] }, "{key}");
        fixture.store.discard(claim.identity.id(), claim.token).await.expect("discard");
        fixture.clock.advance(RESERVATION);
        assert_eq!(reserve(&fixture).await.len(), 0, "{key}");
    }
}

/// A rescheduled operation keeps its attempt count and becomes due after the delay.
pub async fn rescheduled_operation_is_retried(fixture: Fixture) {
    enqueue(&fixture, "acc-1", "k").await;
    let started = start_claim(&fixture, &reserve(&fixture).await.pop().expect("queued operation")).await;
    assert_eq!(granted(&fixture.store.claim(started.clone()).await), 1);
    let id = started.identity.id();
    let schedule = RetrySchedule { delay: Duration::from_mins(1), attempts: 1 };
    assert!(!fixture.store.reschedule(id, samples::token(), schedule).await.expect("reschedule"), "another token");
    // The second call stands for a retry after a lost reply, and must also succeed.
    for _ in 0..2 {
        assert!(fixture.store.reschedule(id, started.token, schedule).await.expect("reschedule"));
    }
    let found = fixture.snapshot(&started.identity).await;
    assert!(found.record.is_queued());
    assert_eq!(found.record.attempts, 1);
    fixture.clock.advance(Duration::from_secs(59));
    assert_eq!(reserve(&fixture).await.len(), 0);
    fixture.clock.advance(Duration::from_secs(1));
    let due = reserve(&fixture).await.pop().expect("due after the delay");
    let next = start_claim(&fixture, &due).await;
    assert_eq!(granted(&fixture.store.claim(next.clone()).await), 2);
    fenced(fixture.store.finish(id, started.token, samples::completed("late")).await);
    assert!(
        !fixture.store.reschedule(id, started.token, schedule).await.expect("fenced"),
        "token of an earlier attempt"
    );
    fixture.finish(&next, samples::completed("done")).await;
    assert!(!fixture.store.reschedule(id, next.token, schedule).await.expect("fenced"), "already completed");
}

/// A failed operation keeps its record and takes the new request.
pub async fn failed_operation_can_be_enqueued_again(fixture: Fixture) {
    let first = fixture.finished("acc-1", "k", samples::failed()).await;
    fixture.clock.advance(Duration::from_secs(1));
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let claim = Claim { replaces: Some(expected), ..queued_claim(&first.identity) };
    assert_eq!(granted(&fixture.store.enqueue(claim, request("second")).await), 1);
    let due = reserve(&fixture).await.pop().expect("queued operation");
    assert_eq!(due.request, request("second"));
    assert!(due.snapshot.record.times.created < due.snapshot.record.times.started);
    assert_eq!(granted(&fixture.store.claim(start_claim(&fixture, &due).await).await), 2);
}

/// A late call cannot discard the request of a queued record, and a stale token cannot discard a newer
/// request. Without its request, an operation cannot be requeued.
pub async fn discard_requires_unknown_record_and_matching_token(fixture: Fixture) {
    let first = enqueue(&fixture, "acc-1", "k").await;
    let id = first.identity.id();
    fixture.store.discard(id, first.token).await.expect("discard");
    let started = start_claim(&fixture, &reserve(&fixture).await.pop().expect("queued operation")).await;
    granted(&fixture.store.claim(started.clone()).await);
    fixture.finish(&started, samples::unknown()).await;

    fixture.store.discard(id, samples::token()).await.expect("discard");
    assert!(fixture.store.load_request(id).await.expect("load request").is_some());
    fixture.store.discard(id, first.token).await.expect("discard");
    let unknown = ExpectedRecord { token: started.token, state: State::Unknown, expired: false };
    let retry = samples::retry(&first.identity, started.owner, unknown);
    granted(&fixture.store.claim(retry.clone()).await);
    let schedule = RetrySchedule { delay: Duration::ZERO, attempts: 1 };
    assert!(!fixture.store.reschedule(id, retry.token, schedule).await.expect("reschedule"));
}

/// A request can be read in its stored form until it is deleted.
pub async fn request_can_be_loaded(fixture: Fixture) {
    let Claim { identity, token, .. } = enqueue(&fixture, "acc-1", "k").await;
    let id = identity.id();
    let (stored_token, stored) = fixture.other.load_request(id).await.expect("load").expect("request exists");
    assert_eq!(stored_token, token);
    assert_eq!(stored == request("first"), !fixture.other.is_encrypted());
    fixture.store.purge(id).await.expect("purge");
    assert_eq!(fixture.store.load_request(id).await.expect("load"), None);
}

/// A purged operation is never reserved, and a worker that had reserved it cannot start it.
pub async fn queued_operation_can_be_purged(fixture: Fixture) {
    let claim = enqueue(&fixture, "acc-1", "k").await;
    let id = claim.identity.id();
    let start = start_claim(&fixture, &reserve(&fixture).await[0]).await;
    let resolved = fixture
        .store
        .apply(&[id], &samples::command(AdminAction::Resolve(Resolution::Failed)))
        .await
        .expect("store call");
    assert_eq!(resolved, [ActionResult::NotUnknown(State::Processing)]);
    assert_eq!(
        fixture.store.apply(&[id], &samples::command(AdminAction::Purge)).await.expect("purge"),
        [ActionResult::Done]
    );
    let started = fixture.other.claim(start).await;
    assert!(started.as_ref().is_err_and(StoreError::is_record_missing), "{started:?}");
    assert!(fixture.get(&claim.identity).await.is_none());
    fixture.clock.advance(RESERVATION);
    assert_eq!(reserve(&fixture).await.len(), 0);
}

/// Workers can skip a scope with many operations to reach one with few.
pub async fn busy_scope_does_not_starve_others(fixture: Fixture) {
    for n in 0..200 {
        enqueue(&fixture, "many", &format!("m-{n}")).await;
    }
    for n in 0..5 {
        enqueue(&fixture, "few", &format!("f-{n}")).await;
    }
    let many = samples::identity("many", "k");
    // Skipping "many" leaves the five operations of "few": one for the first call, four for the
    // second.
    for (limit, expected) in [(1, 1), (100, 4)] {
        let others = fixture.store.reserve(limit, RESERVATION, Some(many.scope())).await.expect("reserve");
        let scopes: Vec<_> = others.iter().map(|due| due.snapshot.record.identity.scope().value()).collect();
        assert_eq!(scopes, vec!["few"; expected]);
        assert_eq!(others[0].request, request("first"));
    }
    for n in 5..10 {
        enqueue(&fixture, "few", &format!("f-{n}")).await;
    }
    let mut seen = HashSet::new();
    loop {
        let more = reserve(&fixture).await;
        if more.is_empty() {
            break;
        }
        assert!(more.iter().all(|due| seen.insert(due.snapshot.record.identity.id())), "reserved twice");
    }
    // All 210 operations, except the five that `reserve_except` returned.
    assert_eq!(seen.len(), 205);
}

/// Two nodes drain 200 operations concurrently without overlap.
pub async fn every_operation_starts_once(fixture: Fixture) {
    for n in 0..200 {
        enqueue(&fixture, &format!("acc-{}", n % 7), &format!("k-{n}")).await;
    }
    let drain = async |store: &StoreHandle| {
        let owner = fixture.owner().await;
        let mut started = 0;
        loop {
            let due = store.reserve(16, RESERVATION, None).await.expect("reserve");
            if due.is_empty() {
                return started;
            }
            for due in due {
                let record = &due.snapshot.record;
                let expected = ExpectedRecord { token: record.token, state: record.state, expired: false };
                // Each claim is attempt 1, so the sum counts the operations started.
                started += granted(&store.claim(samples::retry(&record.identity, owner, expected)).await);
            }
        }
    };
    let (one, two) = tokio::join!(drain(&fixture.store), drain(&fixture.other));
    assert_eq!(one + two, 200);
}

/// Gauges report the backlog and the time since its oldest operation was accepted, across retries.
pub async fn gauges_report_backlog(fixture: Fixture) {
    let empty = fixture.store.stats().await.expect("gauges");
    assert_eq!((empty.backlog, empty.oldest_queued), (0, None));
    enqueue(&fixture, "acc-1", "a").await;
    fixture.clock.advance(Duration::from_mins(5));
    enqueue(&fixture, "acc-1", "b").await;
    let gauges = fixture.store.stats().await.expect("gauges");
    assert_eq!((gauges.backlog, gauges.oldest_queued), (2, Some(Duration::from_mins(5))));
    assert_eq!(gauges.oldest_processing, None, "queued operations are not running");
    assert_eq!((gauges.stats.records["processing"], gauges.stats.records["unknown"]), (2, 0));
    for due in reserve(&fixture).await {
        let started = start_claim(&fixture, &due).await;
        granted(&fixture.store.claim(started.clone()).await);
        let schedule = RetrySchedule { delay: RESERVATION, attempts: 1 };
        assert!(fixture.store.reschedule(started.identity.id(), started.token, schedule).await.expect("reschedule"));
    }
    assert_eq!(fixture.store.stats().await.expect("gauges").oldest_queued, Some(Duration::from_mins(5)));
}

/// Sizes include reserved operations and follow deletions.
pub async fn queued_bytes_are_measured(fixture: Fixture) {
    let first = enqueue(&fixture, "acc-1", "a").await;
    let (id, scope) = (first.identity.id(), Some(first.identity.scope()));
    let bytes = async |scope| fixture.other.queued_bytes(scope).await.expect("measure");
    // The request "first" has five bytes, and a wrapper such as encryption may add a fixed overhead.
    let size = bytes(None).await;
    assert!((5..100).contains(&size), "{size}");
    reserve(&fixture).await;
    enqueue(&fixture, "acc-1", "b").await;
    enqueue(&fixture, "acc-2", "a").await;
    assert_eq!((bytes(None).await, bytes(scope).await), (3 * size, 2 * size));
    fixture.store.purge(id).await.expect("purge");
    assert_eq!((bytes(None).await, bytes(scope).await), (2 * size, size));
}

/// A caller that lost the reply to an enqueue repeats it with `must_exist` to learn whether it was
/// applied. That call must neither overwrite the stored request nor recreate a purged operation.
pub async fn enqueue_with_must_exist_writes_nothing(fixture: Fixture) {
    let claim = Claim { must_exist: true, ..enqueue(&fixture, "acc-1", "k").await };
    let id = claim.identity.id();
    let stored = fixture.store.load_request(id).await.expect("load").expect("request exists");
    granted(&fixture.store.enqueue(claim.clone(), request("")).await);
    assert_eq!(fixture.store.load_request(id).await.expect("load"), Some(stored));
    fixture.store.apply(&[id], &samples::command(AdminAction::Purge)).await.expect("purge");
    assert!(fixture.store.enqueue(claim, request("")).await.is_err_and(|error| error.is_record_missing()));
    assert!(fixture.store.get(id).await.expect("read").is_none());
}
