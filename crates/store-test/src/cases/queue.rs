//! Queued operations are stored until executed, reserved fairly and started once.
//!
//! A queued operation is a `processing` record without an owner, plus its stored request. A worker
//! *reserves* it, which hides it from other workers for a while, and *starts* it by claiming the
//! record. The *queue token* is the token of the claim that enqueued it.
//!
//! `f` is an empty store with a manual clock (see `fixture.rs`). `f.store` and `f.other` are two
//! handles to it, which stand for two nodes. `granted` asserts that a claim was granted and returns
//! its attempt number.

use std::collections::HashSet;
use std::time::Duration;

use bytes::Bytes;
use oncekey_core::{EffectiveState, Identity, OwnerId, State, effective_state};
use oncekey_store::{
    ActionResult, AdminAction, Claim, ExpectedRecord, Filter, OperationQueue, QueuedRequest, ReservedOperation,
    Resolution, RetrySchedule, StoreError,
};

use crate::{Fixture, LEASE, existing_record, fenced, granted, samples};

const RESERVATION: Duration = Duration::from_secs(10);

fn request(text: &'static str) -> QueuedRequest {
    QueuedRequest(Bytes::from_static(text.as_bytes()))
}

fn queued_claim(identity: &Identity) -> Claim {
    samples::claim(identity, OwnerId::UNASSIGNED)
}

async fn enqueue(f: &Fixture, scope: &str, key: &str) -> Claim {
    let claim = queued_claim(&samples::identity(scope, key));
    assert_eq!(
        granted(&f.queue().enqueue(claim.clone(), request("first")).await),
        0,
        "enqueueing should not count as an attempt"
    );
    claim
}

async fn reserve(f: &Fixture) -> Vec<ReservedOperation> {
    f.queue().reserve_due(100, RESERVATION).await.expect("reserve")
}

async fn reserve_keys(f: &Fixture) -> Vec<String> {
    reserve(f).await.iter().map(|due| due.snapshot.record.identity.key().as_str().to_owned()).collect()
}

/// Returns a claim that starts a reserved operation.
async fn start_claim(f: &Fixture, due: &ReservedOperation) -> Claim {
    let record = &due.snapshot.record;
    let expected = ExpectedRecord { token: record.token, state: record.state, expired: false };
    Claim { must_exist: true, ..samples::retry(&record.identity, f.owner().await, expected) }
}

/// A queued operation survives sweeps and blocks other claims indefinitely.
pub async fn queued_operation_never_expires(f: Fixture) {
    let claim = enqueue(&f, "acc-1", "k").await;
    f.clock.advance(Duration::from_hours(24 * 365));
    f.store.sweep(f.now(), 100).await.expect("sweep");
    let found = f.snapshot(&claim.identity).await;
    assert!(found.record.is_queued());
    assert_eq!((found.record.attempts, found.record.token), (0, claim.token));
    assert_eq!(effective_state(&found.record, found.now, found.owner_alive, true), EffectiveState::Queued);
    let another = samples::claim(&claim.identity, f.owner().await);
    assert!(existing_record(f.store.claim(another).await).record.is_queued());
    let filter = Filter { state: Some(State::Processing), ..Filter::default() };
    assert_eq!(f.admin().list(&filter, None, 10).await.expect("list page").records.len(), 1);
    let stats = f.admin().stats().await.expect("stats").records;
    assert_eq!((stats["processing"], stats["unknown"]), (1, 0));
}

/// A reservation returns the exact request bytes, the record and the queue token.
pub async fn queued_request_round_trips(f: Fixture) {
    let claim = queued_claim(&samples::identity("acc-1", "k"));
    // A large request with every byte value exposes a store that truncates it or treats it as text.
    let bytes: Vec<u8> = (0..=255_u8).cycle().take(700_001).collect();
    let request = QueuedRequest(bytes.into());
    assert_eq!(granted(&f.queue().enqueue(claim.clone(), request.clone()).await), 0);
    let due = f.other_queue().reserve_due(10, RESERVATION).await.expect("reserve").pop().expect("queued operation");
    assert_eq!((due.request, due.queue_token), (request, claim.token));
    assert_eq!((due.snapshot.record.identity, due.snapshot.record.fingerprint), (claim.identity, claim.fingerprint));
}

/// A retry with the same token is granted. A different token gets the existing record.
pub async fn enqueue_is_idempotent(f: Fixture) {
    let claim = enqueue(&f, "acc-1", "k").await;
    assert_eq!(granted(&f.other_queue().enqueue(claim.clone(), request("first")).await), 0);
    let another = queued_claim(&claim.identity);
    assert_eq!(existing_record(f.queue().enqueue(another, request("second")).await).record.token, claim.token);
    let due = reserve(&f).await;
    assert_eq!(due.len(), 1);
    assert_eq!(due[0].request, request("first"));
}

/// No node can reserve an operation again until its reservation expires.
pub async fn reservation_hides_operation(f: Fixture) {
    enqueue(&f, "acc-1", "k").await;
    assert_eq!(reserve(&f).await.len(), 1);
    assert_eq!(f.other_queue().reserve_due(100, RESERVATION).await.expect("reserve").len(), 0);
    f.clock.advance(RESERVATION);
    assert_eq!(reserve(&f).await.len(), 1, "the reservation should expire");
}

/// Only one of two workers gets the claim. The request stays stored while it runs.
pub async fn only_one_worker_starts_operation(f: Fixture) {
    let claim = enqueue(&f, "acc-1", "k").await;
    let reserved = reserve(&f).await.pop().expect("queued operation");
    let (one, two) = (start_claim(&f, &reserved).await, start_claim(&f, &reserved).await);
    assert_eq!(granted(&f.store.claim(one.clone()).await), 1);
    assert_eq!(existing_record(f.other.claim(two).await).record.token, one.token);
    let found = f.snapshot(&claim.identity).await;
    assert_eq!((found.record.owner, found.owner_alive, found.record.state), (one.owner, true, State::Processing));
    f.clock.advance(RESERVATION);
    // Unfinished operations are offered again after each reservation expires. `owner_alive` tells the
    // next worker whether the first is still running it or has died.
    let running = reserve(&f).await.pop().expect("not finished yet");
    assert!(running.snapshot.owner_alive, "the worker should be alive");
    f.clock.advance(LEASE);
    let abandoned = reserve(&f).await.pop().expect("not finished yet");
    assert_eq!((abandoned.snapshot.owner_alive, abandoned.request), (false, request("first")));
}

/// Completing or failing discards the request. An unknown outcome keeps it for a possible retry.
pub async fn known_outcome_discards_request(f: Fixture) {
    for (key, outcome, is_retained) in [
        ("completed", samples::completed("done"), false),
        ("failed", samples::failed(), false),
        ("unknown", samples::unknown(), true),
    ] {
        let claim = enqueue(&f, "acc-1", key).await;
        let started = start_claim(&f, &reserve(&f).await.pop().expect("queued operation")).await;
        assert_eq!(granted(&f.store.claim(started.clone()).await), 1);
        f.finish(&started, outcome).await;
        f.clock.advance(RESERVATION);
        assert_eq!(reserve_keys(&f).await, if is_retained { vec![key] } else { vec![] }, "{key}");
        f.queue().discard(claim.identity.id(), claim.token).await.expect("discard");
        f.clock.advance(RESERVATION);
        assert_eq!(reserve(&f).await.len(), 0, "{key}");
    }
}

/// A rescheduled operation keeps its attempt count and becomes due after the delay.
pub async fn rescheduled_operation_is_retried(f: Fixture) {
    enqueue(&f, "acc-1", "k").await;
    let started = start_claim(&f, &reserve(&f).await.pop().expect("queued operation")).await;
    assert_eq!(granted(&f.store.claim(started.clone()).await), 1);
    let id = started.identity.id();
    let schedule = RetrySchedule { delay: Duration::from_mins(1), attempts: 1 };
    assert!(!f.queue().reschedule(id, samples::token(), schedule).await.expect("reschedule"), "another token");
    // The second call stands for a retry after a lost reply, and must also succeed.
    for _ in 0..2 {
        assert!(f.queue().reschedule(id, started.token, schedule).await.expect("reschedule"));
    }
    let found = f.snapshot(&started.identity).await;
    assert!(found.record.is_queued());
    assert_eq!(found.record.attempts, 1);
    f.clock.advance(Duration::from_secs(59));
    assert_eq!(reserve(&f).await.len(), 0);
    f.clock.advance(Duration::from_secs(1));
    let due = reserve(&f).await.pop().expect("due after the delay");
    let next = start_claim(&f, &due).await;
    assert_eq!(granted(&f.store.claim(next.clone()).await), 2);
    fenced(f.store.record_outcome(id, started.token, samples::completed("late")).await);
    assert!(!f.queue().reschedule(id, started.token, schedule).await.expect("fenced"), "token of an earlier attempt");
    f.finish(&next, samples::completed("done")).await;
    assert!(!f.queue().reschedule(id, next.token, schedule).await.expect("fenced"), "already completed");
}

/// A failed operation keeps its record and takes the new request.
pub async fn failed_operation_can_be_enqueued_again(f: Fixture) {
    let first = f.finished("acc-1", "k", samples::failed()).await;
    f.clock.advance(Duration::from_secs(1));
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let claim = Claim { replaces: Some(expected), ..queued_claim(&first.identity) };
    assert_eq!(granted(&f.queue().enqueue(claim, request("second")).await), 1);
    let due = reserve(&f).await.pop().expect("queued operation");
    assert_eq!(due.request, request("second"));
    assert!(due.snapshot.record.times.created < due.snapshot.record.times.started);
    assert_eq!(granted(&f.store.claim(start_claim(&f, &due).await).await), 2);
}

/// A late call cannot discard the request of a queued record, and a stale token cannot discard a newer
/// request. Without its request, an operation cannot be requeued.
pub async fn discard_requires_unknown_record_and_matching_token(f: Fixture) {
    let first = enqueue(&f, "acc-1", "k").await;
    let id = first.identity.id();
    f.queue().discard(id, first.token).await.expect("discard");
    let started = start_claim(&f, &reserve(&f).await.pop().expect("queued operation")).await;
    granted(&f.store.claim(started.clone()).await);
    f.finish(&started, samples::unknown()).await;

    f.queue().discard(id, samples::token()).await.expect("discard");
    assert!(f.queue().load_request(id).await.expect("load request").is_some());
    f.queue().discard(id, first.token).await.expect("discard");
    let unknown = ExpectedRecord { token: started.token, state: State::Unknown, expired: false };
    let retry = samples::retry(&first.identity, started.owner, unknown);
    granted(&f.store.claim(retry.clone()).await);
    let schedule = RetrySchedule { delay: Duration::ZERO, attempts: 1 };
    assert!(!f.queue().reschedule(id, retry.token, schedule).await.expect("reschedule"));
}

/// A request can be read and replaced in place, but a deleted one is never restored.
pub async fn request_can_be_replaced(f: Fixture) {
    let Claim { identity, token, .. } = enqueue(&f, "acc-1", "k").await;
    let id = identity.id();
    let replace = async |token| f.queue().replace_request(id, token, request("second")).await.expect("replace");
    assert!(!replace(samples::token()).await);
    assert_eq!(f.other_queue().load_request(id).await.expect("load"), Some((token, request("first"))));
    assert!(replace(token).await);
    assert_eq!(reserve(&f).await[0].request, request("second"));
    f.admin().purge(id).await.expect("purge");
    assert!(!replace(token).await);
    assert_eq!(f.queue().load_request(id).await.expect("load"), None);
}

/// A purged operation is never reserved, and a worker that had reserved it cannot start it.
pub async fn queued_operation_can_be_purged(f: Fixture) {
    let claim = enqueue(&f, "acc-1", "k").await;
    let id = claim.identity.id();
    let start = start_claim(&f, &reserve(&f).await[0]).await;
    let resolved =
        f.admin().apply(&[id], &samples::command(AdminAction::Resolve(Resolution::Failed))).await.expect("store call");
    assert_eq!(resolved, [ActionResult::NotUnknown(State::Processing)]);
    assert_eq!(
        f.admin().apply(&[id], &samples::command(AdminAction::Purge)).await.expect("purge"),
        [ActionResult::Done]
    );
    let started = f.other.claim(start).await;
    assert!(started.as_ref().is_err_and(StoreError::is_record_missing), "{started:?}");
    assert!(f.get(&claim.identity).await.is_none());
    f.clock.advance(RESERVATION);
    assert_eq!(reserve(&f).await.len(), 0);
}

/// A scope with few operations does not wait behind one with many.
pub async fn busy_scope_does_not_starve_others(f: Fixture) {
    for n in 0..200 {
        enqueue(&f, "many", &format!("m-{n}")).await;
    }
    for n in 0..5 {
        enqueue(&f, "few", &format!("f-{n}")).await;
    }
    let many = samples::identity("many", "k");
    // Skipping "many" leaves the five operations of "few": one for the first call, four for the
    // second.
    for (limit, expected) in [(1, 1), (100, 4)] {
        let others = f.queue().reserve_except(many.scope(), limit, RESERVATION).await.expect("reserve");
        let scopes: Vec<_> = others.iter().map(|due| due.snapshot.record.identity.scope().value()).collect();
        assert_eq!(scopes, vec!["few"; expected]);
        assert_eq!(others[0].request, request("first"));
    }
    for n in 5..10 {
        enqueue(&f, "few", &format!("f-{n}")).await;
    }
    // In arrival order, the first 130 operations would all belong to "many". A fair queue includes
    // the five new ones of "few". The test cannot require them among the first ten, because a store
    // may shard its queue and order each shard separately.
    let next = f.queue().reserve_due(130, RESERVATION).await.expect("reserve");
    let few = next.iter().filter(|due| due.snapshot.record.identity.scope().value() == "few").count();
    assert_eq!((next.len(), few), (130, 5));
    let mut seen: HashSet<_> = next.iter().map(|due| due.snapshot.record.identity.id()).collect();
    loop {
        let more = reserve(&f).await;
        if more.is_empty() {
            break;
        }
        assert!(more.iter().all(|due| seen.insert(due.snapshot.record.identity.id())), "reserved twice");
    }
    // All 210 operations, except the five that `reserve_except` returned.
    assert_eq!(seen.len(), 205);
}

/// Two nodes drain 200 operations concurrently without overlap.
pub async fn every_operation_starts_once(f: Fixture) {
    for n in 0..200 {
        enqueue(&f, &format!("acc-{}", n % 7), &format!("k-{n}")).await;
    }
    let drain = async |store: &dyn OperationQueue| {
        let owner = f.owner().await;
        let mut started = 0;
        loop {
            let due = store.reserve_due(16, RESERVATION).await.expect("reserve");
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
    let (one, two) = tokio::join!(drain(f.queue()), drain(f.other_queue()));
    assert_eq!(one + two, 200);
}

/// Gauges report the backlog and the time since its oldest operation was accepted, across retries.
pub async fn gauges_report_backlog(f: Fixture) {
    let empty = f.admin().gauges().await.expect("gauges");
    assert_eq!((empty.backlog, empty.oldest_queued), (0, None));
    enqueue(&f, "acc-1", "a").await;
    f.clock.advance(Duration::from_mins(5));
    enqueue(&f, "acc-1", "b").await;
    let gauges = f.admin().gauges().await.expect("gauges");
    assert_eq!((gauges.backlog, gauges.oldest_queued), (2, Some(Duration::from_mins(5))));
    assert_eq!(gauges.oldest_processing, None, "queued operations are not running");
    assert_eq!((gauges.stats.records["processing"], gauges.stats.records["unknown"]), (2, 0));
    for due in reserve(&f).await {
        let started = start_claim(&f, &due).await;
        granted(&f.store.claim(started.clone()).await);
        let schedule = RetrySchedule { delay: RESERVATION, attempts: 1 };
        assert!(f.queue().reschedule(started.identity.id(), started.token, schedule).await.expect("reschedule"));
    }
    assert_eq!(f.admin().gauges().await.expect("gauges").oldest_queued, Some(Duration::from_mins(5)));
}

/// Sizes include reserved operations and follow replacements and deletions.
pub async fn queued_bytes_are_measured(f: Fixture) {
    let first = enqueue(&f, "acc-1", "a").await;
    let (id, scope) = (first.identity.id(), Some(first.identity.scope()));
    let bytes = async |scope| f.other_queue().queued_bytes(scope).await.expect("measure");
    // The request "first" has five bytes, and a wrapper such as encryption may add a fixed overhead.
    // "second" is one byte longer, which explains the `+ 1` below.
    let size = bytes(None).await;
    assert!((5..100).contains(&size), "{size}");
    reserve(&f).await;
    enqueue(&f, "acc-1", "b").await;
    enqueue(&f, "acc-2", "a").await;
    f.queue().replace_request(id, first.token, request("second")).await.expect("replace");
    assert_eq!((bytes(None).await, bytes(scope).await), (3 * size + 1, 2 * size + 1));
    f.admin().purge(id).await.expect("purge");
    assert_eq!((bytes(None).await, bytes(scope).await), (2 * size, size));
}

/// A caller that lost the reply to an enqueue repeats it with `must_exist` to learn whether it was
/// applied. That call must neither overwrite the stored request nor recreate a purged operation.
pub async fn enqueue_that_must_exist_writes_nothing(f: Fixture) {
    let claim = Claim { must_exist: true, ..enqueue(&f, "acc-1", "k").await };
    let id = claim.identity.id();
    granted(&f.queue().enqueue(claim.clone(), request("")).await);
    assert_eq!(f.queue().load_request(id).await.expect("load"), Some((claim.token, request("first"))));
    f.admin().apply(&[id], &samples::command(AdminAction::Purge)).await.expect("purge");
    assert!(f.queue().enqueue(claim, request("")).await.is_err_and(|error| error.is_record_missing()));
    assert!(f.store.get(id).await.expect("read").is_none());
}
