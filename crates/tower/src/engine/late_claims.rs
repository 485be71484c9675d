//! Ends claims that reach the store after their owner has moved on (protocol rule D2).
//!
//! An unacknowledged claim may still be in a proxy or a socket buffer. It can arrive after the write
//! that was meant to end it, or after its record was released or purged. The owner's heartbeat would
//! then keep it valid although nothing executes, so the owner keeps checking for it.

use std::time::Duration;

use futures_util::future::join_all;
use oncekey_core::{Event, OperationId, Record, State, Timestamp, Token, transition};
use oncekey_store::{Outcome, StoreError, StoreHandle};
use parking_lot::Mutex;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

/// How long a claim is watched. With default settings, Linux retransmits for about 15 minutes.
const WATCH_FOR: Duration = Duration::from_hours(1);

/// The maximum number of watched claims. When the list is full, new claims are not added. Claims
/// from the start of an outage are the most likely to arrive late, because they were written to a
/// connection that was still open.
const MAX_WATCHED: usize = 50_000;

/// Records per query.
const BATCH_SIZE: usize = 500;

/// A claim with an unacknowledged write (a *copy*) that may still reach the store.
#[derive(Clone, Copy)]
pub(super) struct LateClaim {
    id: OperationId,
    token: Token,
    /// The event that ends the claim once it has arrived.
    cleanup: Event,
    /// When the outcome was written, if it left a record that must be kept.
    recorded_at: Option<Timestamp>,
}

impl LateClaim {
    /// Describes a claim under which nothing was or will be executed.
    pub(super) const fn abandoned(id: OperationId, token: Token, cleanup: Event) -> Self {
        Self { id, token, cleanup, recorded_at: None }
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
        Some(Self { id, token, cleanup: Event::Release, recorded_at })
    }

    fn has_arrived(&self, record: &Record) -> bool {
        let is_open = transition(Some(record.state), self.cleanup, true).is_ok();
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
    pub(super) fn watch(&self, claim: LateClaim) {
        let mut watched = self.watched.lock();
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
            let claims: Vec<_> = self.watched.lock().iter().map(|(_, claim)| *claim).collect();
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
                writes.push(self.store.finish(claim.id, claim.token, Outcome { event: claim.cleanup, response: None }));
            }
        }
        join_all(writes).await.into_iter().try_for_each(|written| written.map(drop))
    }
}
