//! Ends claims that reach the store after their owner has moved on (protocol rule D2).
//!
//! An unacknowledged claim may still be in a proxy or a socket buffer. It can arrive after the write
//! that was meant to end it, or after its record was released or purged. The owner's heartbeat would
//! then keep it valid although nothing executes, so the owner keeps checking for it.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_core::{Event, OperationId, Record, State, Timestamp, Token, transition};
use oncekey_store::{Claim, ClaimResult, Outcome, RetrySchedule, StoreError, StoreHandle};
use parking_lot::Mutex;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

/// How long a claim is watched. With default settings, Linux retransmits for about 15 minutes.
const WATCH_FOR: Duration = Duration::from_hours(1);

/// The maximum number of watched claims. When the list is full, new claims are not added. Claims
/// from the start of an outage are the most likely to arrive late, because they were written to a
/// connection that was still open.
const MAX_WATCHED: usize = 50_000;

/// The limit on the bytes of queued requests that watched claims keep in memory.
const MAX_REQUEST_BYTES: usize = 64 * 1024 * 1024;

/// Records per query.
const BATCH_SIZE: usize = 500;

/// How to end an abandoned claim.
#[derive(Clone, Copy)]
pub(super) enum Cleanup {
    /// Record `Fail` or `Revert` if nothing was executed, or `MarkUnknown` if the execution was lost.
    Record(Event),
    /// Return the operation to the queue.
    Requeue(RetrySchedule),
}

impl Cleanup {
    /// Makes the write once. It has no effect unless the record has `token`.
    pub(super) async fn apply(
        self,
        store: &StoreHandle,
        id: OperationId,
        token: Token,
        restore: Option<&Claim>,
    ) -> Result<(), StoreError> {
        match self {
            Self::Record(event) => store.finish(id, token, Outcome { event, response: None }).await.map(drop),
            Self::Requeue(schedule) => requeue(store, id, token, schedule, restore).await.map(drop),
        }
    }
}

/// Returns an operation that has had no effect to the queue. Returns `false` if the claim was lost.
///
/// If the worker's lease has lapsed, a sweep may have marked the record unknown, and its request may be
/// gone. The claim `restore` then replaces exactly that record with a queued one.
pub(super) async fn requeue(
    store: &StoreHandle,
    id: OperationId,
    token: Token,
    schedule: RetrySchedule,
    restore: Option<&Claim>,
) -> Result<bool, StoreError> {
    let is_requeued = store.reschedule(id, token, schedule).await?;
    let Some(restore) = restore.filter(|_| !is_requeued) else { return Ok(is_requeued) };
    match store.claim(restore.clone()).await {
        Err(error) if error.is_record_missing() => Ok(false),
        result => Ok(matches!(result?, ClaimResult::Granted { .. })),
    }
}

/// A claim with an unacknowledged write (a *copy*) that may still reach the store.
#[derive(Clone)]
pub(super) struct LateClaim {
    id: OperationId,
    token: Token,
    cleanup: Cleanup,
    /// For a worker's claim, see [`requeue`].
    restore: Option<Arc<Claim>>,
    /// When the outcome was written, if it left a record that must be kept.
    recorded_at: Option<Timestamp>,
}

impl LateClaim {
    /// Describes a claim under which nothing was or will be executed.
    pub(super) fn abandoned(id: OperationId, token: Token, cleanup: Cleanup, restore: Option<Arc<Claim>>) -> Self {
        Self { id, token, cleanup, restore, recorded_at: None }
    }

    /// Describes a claim that ended with `event` at the store time `at`. Returns `None` if the
    /// operation may have taken effect and `at` is unknown. Without that time, the real record
    /// could be mistaken for a late copy and deleted.
    pub(super) fn finished(id: OperationId, token: Token, event: Event, at: Option<Timestamp>) -> Option<Self> {
        // After `Release` or `Fail`, a retry may execute anyway, so deleting the wrong record cannot
        // cause an extra execution. Those two events therefore do not need the time.
        let recorded_at = match event {
            Event::Release => None,
            Event::Fail => at,
            _ => Some(at?),
        };
        Some(Self { id, token, cleanup: Cleanup::Record(Event::Release), restore: None, recorded_at })
    }

    fn request_len(&self) -> usize {
        self.restore.as_ref().and_then(|restore| restore.request.as_ref()).map_or(0, |request| request.0.len())
    }

    fn has_arrived(&self, record: &Record) -> bool {
        let is_open = match self.cleanup {
            Cleanup::Record(event) => transition(Some(record.state), event, true).is_ok(),
            // A sweep may have found the claim before this check did.
            Cleanup::Requeue(_) if record.state == State::Unknown => self.restore.is_some(),
            Cleanup::Requeue(_) => record.state == State::Processing && !record.is_queued(),
        };
        // A record created before the outcome was written is the original, not a late copy. It can
        // be `processing` again if a failover lost the outcome, and must not be deleted.
        let is_copy = self.recorded_at.is_none_or(|at| record.state == State::Processing && record.times.created > at);
        record.token == self.token && is_open && is_copy
    }
}

/// The claims that a node watches. The list is empty unless store calls have failed.
pub(super) struct LateClaims {
    store: StoreHandle,
    watched: Mutex<Vec<(Instant, LateClaim)>>,
}

impl LateClaims {
    pub(super) fn new(store: StoreHandle) -> Self {
        Self { store, watched: Mutex::default() }
    }

    /// Watches a claim. It stays on the list after it is found, because there may be several copies.
    pub(super) fn watch(&self, mut claim: LateClaim) {
        let mut watched = self.watched.lock();
        claim
            .restore
            .take_if(|_| watched.iter().map(|(_, claim)| claim.request_len()).sum::<usize>() > MAX_REQUEST_BYTES);
        if watched.len() < MAX_WATCHED {
            watched.push((Instant::now(), claim));
        } else {
            tracing::warn!(operation = %claim.id, "too many unacknowledged claims to watch; leaving this one to expire");
        }
    }

    /// Returns whether the record is a watched claim, which the next check will end.
    pub(super) fn will_end(&self, record: &Record) -> bool {
        self.watched.lock().iter().any(|(_, claim)| claim.has_arrived(record))
    }

    /// Checks the watched claims three times per `lease`, until the future is dropped.
    pub(super) async fn run(&self, lease: Duration) {
        let mut ticks = interval(lease / 3);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            self.watched.lock().retain(|(since, _)| since.elapsed() < WATCH_FOR);
            let claims: Vec<_> = self.watched.lock().iter().map(|(_, claim)| claim.clone()).collect();
            for batch in claims.chunks(BATCH_SIZE) {
                if !matches!(timeout(lease / 3, self.check(batch)).await, Ok(Ok(()))) {
                    tracing::debug!("cannot check for late claims; retrying at the next interval");
                }
            }
        }
    }

    async fn check(&self, batch: &[LateClaim]) -> Result<(), StoreError> {
        let ids: Vec<_> = batch.iter().map(|claim| claim.id).collect();
        let found = self.store.get_many(&ids).await?;
        let mut writes = Vec::new();
        for claim in batch {
            if found.iter().any(|snapshot| claim.has_arrived(&snapshot.record)) {
                tracing::warn!(operation = %claim.id, "ending a claim that reached the store late");
                writes.push(claim.cleanup.apply(&self.store, claim.id, claim.token, claim.restore.as_deref()));
            }
        }
        join_all(writes).await.into_iter().collect()
    }
}
