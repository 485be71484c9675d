//! Ends claims that reach the store after their node has given up on them or finished with them (protocol rule D2).
//!
//! A claim write that was not acknowledged may still be in a proxy or a socket buffer. It can arrive after the write
//! that was meant to end the claim, or after the record was released or purged. The node's heartbeat would then keep
//! the claim valid and block retries, although nothing executes. So the node *watches* such a claim: it reads the
//! record at intervals, and ends the claim if it appears.

use std::time::Duration;

use futures_util::future::join_all;
use oncekey_core::OperationId;
use oncekey_store::{Event, Outcome, Record, State, StoreError, StoreHandle, Timestamp, Token, transition};
use parking_lot::Mutex;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

/// How long a claim is watched. With default settings, Linux retransmits for about 15 minutes.
const WATCH_FOR: Duration = Duration::from_hours(1);

/// The maximum number of watched claims. When the list is full, it keeps its old claims and takes no new ones. The old
/// claims are the most likely to arrive late, because they were sent at the start of the outage, on a connection that
/// was still open.
const MAX_WATCHED: usize = 50_000;

/// Records per query.
const BATCH_SIZE: usize = 500;

/// A claim that was sent to the store without being acknowledged. That write may still arrive, as a *late copy*.
#[derive(Clone, Copy)]
pub(super) struct LateClaim {
    id: OperationId,
    token: Token,
    /// The event that ends the claim once it has arrived.
    cleanup: Event,
    /// The store's time when the attempt's outcome was written. A record created before this time belongs to the
    /// attempt that ran, and must be kept. If this is `None`, any unfinished record with the token counts as a late
    /// copy.
    recorded_at: Option<Timestamp>,
}

impl LateClaim {
    /// Describes a claim under which nothing was or will be executed.
    pub(super) const fn abandoned(id: OperationId, token: Token, cleanup: Event) -> Self {
        Self { id, token, cleanup, recorded_at: None }
    }

    /// Describes a claim whose attempt has ended with `event`. `at` is the store's time when that outcome was written.
    ///
    /// Returns `None`, so that the claim is not watched, if the operation may have taken effect and `at` is `None`.
    /// Without that time, the attempt's own record could be mistaken for a delayed write of the claim, and be deleted.
    pub(super) fn finished(id: OperationId, token: Token, event: Event, at: Option<Timestamp>) -> Option<Self> {
        // For `Release` and `Fail`, watch the claim even if `at` is `None`. These events already allow a retry to
        // execute, so deleting the attempt's own record by mistake cannot cause an extra execution.
        let recorded_at = match event {
            Event::Release => None,
            Event::Fail => at,
            _ => Some(at?),
        };
        Some(Self { id, token, cleanup: Event::Release, recorded_at })
    }

    fn has_arrived(&self, record: &Record) -> bool {
        let is_open = transition(Some(record.state), self.cleanup, true).is_ok();
        // Only a record that was created after the outcome was written can come from a delayed write. An older record
        // belongs to the attempt that ran, and must be kept, even if a failover has made it `processing` again.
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

    /// Adds a claim to the list that the node checks at intervals. The claim stays on the list even after one delayed
    /// write of it has been found and ended, because the claim may have been sent several times.
    pub(super) fn watch(&self, claim: LateClaim) {
        let mut watched = self.watched.lock();
        if watched.len() < MAX_WATCHED {
            watched.push((Instant::now(), claim));
        } else {
            tracing::warn!(operation = %claim.id, "too many unacknowledged claims to watch; leaving this one to expire");
        }
    }

    /// Returns whether the record was created by a delayed write of a watched claim. The next check ends such a claim.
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
