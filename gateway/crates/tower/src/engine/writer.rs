//! Writes claims and outcomes to a store that can fail at any moment (protocol rules D1 to D3).
//!
//! A store call can fail although its write was applied, or will be applied later. After such an *ambiguous* failure,
//! the store may hold a claim that nobody executes, which would block retries.
//!
//! So when this node gives up on a claim, it *abandons* the claim: a background task writes an event that ends it. The
//! node also keeps checking the record, in case the claim arrives after that write (see `late_claims.rs`).

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::OperationId;
use oncekey_store::{
    ClaimRequest, ClaimResult, Event, Outcome, RecordSnapshot, StoreError, StoreHandle, Timestamp, Token, WriteResult,
};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::TaskTracker;

use super::late_claims::{LateClaim, LateClaims};
use super::settings::Settings;
use crate::future::with_deadline;

/// The delay before a claim is sent again, after its acknowledgement was lost.
const CLAIM_RETRY_DELAY: Duration = Duration::from_millis(20);

/// The delay after a failed outcome write. It doubles up to [`MAX_RETRY_DELAY`].
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(20);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(1);

/// The maximum number of background tasks that end claims which this node has given up. It limits memory use during a
/// store outage, when every request can leave such a claim.
const MAX_CLEANUP_TASKS: usize = 10_000;

pub(super) struct Writer {
    pub(super) late_claims: LateClaims,
    store: StoreHandle,
    /// The tasks that end abandoned claims.
    pub(super) cleanups: TaskTracker,
    store_timeout: Duration,
    retry_for: Duration,
    /// Limits the memory for response bodies that were sent to their clients but are not yet written to the store. One
    /// permit stands for one byte.
    unrecorded_bytes: Semaphore,
    cleanup_tasks: Arc<Semaphore>,
}

/// The store's reply to a claim.
pub(super) enum Claimed<'a> {
    Granted(OpenClaim<'a>),
    Exists(Box<RecordSnapshot>),
}

/// Why the store neither granted a claim nor returned an existing record. The details are already logged.
pub(super) enum ClaimError {
    /// The store failed or timed out.
    Unavailable,
    /// The claim was granted but expired before the acknowledgement arrived.
    Expired,
    /// The record exists but cannot be read.
    Unreadable,
}

impl Writer {
    pub(super) fn new(store: StoreHandle, settings: &Settings) -> Self {
        Self {
            late_claims: LateClaims::new(store.clone()),
            store,
            cleanups: TaskTracker::new(),
            store_timeout: settings.store_timeout,
            // Allow at least `store_timeout`, so that an outcome can be written even if `record_retry_timeout` is zero.
            retry_for: settings.record_retry_timeout.max(settings.store_timeout),
            unrecorded_bytes: Semaphore::new(settings.unrecorded_bytes.min(Semaphore::MAX_PERMITS)),
            cleanup_tasks: Arc::new(Semaphore::new(MAX_CLEANUP_TASKS)),
        }
    }

    /// Asks the store for a claim, until the store answers or `store_timeout` elapses.
    ///
    /// If an acknowledgement is lost, the claim is sent again with the same token, so the store recognizes it if the
    /// first write succeeded.
    ///
    /// If the claim may have been written but is not returned to the caller, a background task ends it with the event
    /// `cleanup`. That also happens if this future is dropped.
    pub(super) async fn claim(&self, claim: Box<ClaimRequest>, cleanup: Event) -> Result<Claimed<'_>, ClaimError> {
        let (id, token) = (claim.identity.id(), claim.token);
        let deadline = Instant::now() + self.store_timeout;
        let mut open = OpenClaim { writer: self, id, token, number: 0, cleanup: Some(cleanup), may_arrive_late: false };
        // Remember whether any try may have written the claim. If one may have, the claim must be cleaned up even if a
        // later try fails with an error that means "nothing was written".
        let mut is_ambiguous = false;
        let error = loop {
            // The future owns its arguments, so that it can finish in the background after a timeout.
            let (store, copy) = (self.store.clone(), ClaimRequest::clone(&claim));
            let mut pending = Box::pin(async move { store.claim(copy).await });
            let Ok(result) = with_deadline(deadline, &mut pending).await else {
                tracing::warn!(operation = %id, "claim exceeded store_timeout and was abandoned");
                metrics::counter!("oncekey_store_errors_total").increment(1);
                open.abandon_after(pending);
                return Err(ClaimError::Unavailable);
            };
            match result {
                Ok(ClaimResult::Granted { attempt, .. }) => {
                    (open.number, open.may_arrive_late) = (attempt, is_ambiguous);
                    return Ok(Claimed::Granted(open));
                }
                // The record has our token, but the claim was not granted. So an earlier try wrote the claim, and the
                // claim has since expired. Dropping `open` records that nothing was executed under it.
                Ok(ClaimResult::Exists(found)) if found.record.token == token => return Err(ClaimError::Expired),
                Ok(ClaimResult::Exists(found)) => {
                    if let Some(cleanup) = open.cleanup.take().filter(|_| is_ambiguous) {
                        self.late_claims.watch(LateClaim::abandoned(id, token, cleanup));
                    }
                    return Ok(Claimed::Exists(found));
                }
                Err(StoreError::MayHaveBeenApplied(error)) => {
                    tracing::warn!(operation = %id, %error, "claim acknowledgement lost; retrying");
                    is_ambiguous = true;
                }
                Err(StoreError::Corrupt(error)) => {
                    tracing::error!(operation = %id, %error, "cannot read record");
                    break ClaimError::Unreadable;
                }
                Err(error) => {
                    tracing::warn!(operation = %id, %error, "claim failed");
                    break ClaimError::Unavailable;
                }
            }
            // Check the deadline here too, because `with_deadline` never times out a call that returns immediately. A
            // store that fails immediately would otherwise be retried forever.
            if Instant::now() + CLAIM_RETRY_DELAY >= deadline {
                break ClaimError::Unavailable;
            }
            sleep(CLAIM_RETRY_DELAY).await;
        };
        open.cleanup = open.cleanup.filter(|_| is_ambiguous);
        Err(error)
    }

    /// Writes an outcome, and retries on errors. Returns `None` if it gives up, after `record_retry_timeout` or on a
    /// corrupt record. The claim is then left to expire, or to be ended by `lost_outcomes.rs`.
    pub(super) async fn finish(&self, id: OperationId, token: Token, outcome: &Outcome) -> Option<WriteResult> {
        retry(id, self.retry_for, || self.store.finish(id, token, outcome.clone())).await
    }

    /// Reserves memory for the body of a response that was sent to its client but is not yet written to the store.
    ///
    /// If the body does not fit within `unrecorded_bytes`, removes it from the outcome instead. That is safe, because a
    /// retry of a completed operation then gets `response-not-stored` and does not execute.
    pub(super) fn reserve_memory(&self, outcome: &mut Outcome) -> Option<SemaphorePermit<'_>> {
        let response = outcome.response.as_mut()?;
        let bytes = u32::try_from(response.body.stored_bytes()?.len()).unwrap_or(u32::MAX);
        let permit = self.unrecorded_bytes.try_acquire_many(bytes).ok();
        if permit.is_none() {
            tracing::warn!("too many bytes are waiting to be recorded; recording an outcome without its body");
            *response = Arc::new(response.without_body());
        }
        permit
    }
}

/// A guard for a claim that the store may hold. If the guard is dropped without [`close`](Self::close), a background
/// task ends the claim, so that it does not block retries.
pub(super) struct OpenClaim<'a> {
    writer: &'a Writer,
    id: OperationId,
    pub(super) token: Token,
    /// The attempt number, or zero until the claim is granted.
    pub(super) number: u32,
    /// The event to write if this guard is dropped without being closed. It is `Fail` or `Revert` while nothing has
    /// been executed, and `MarkUnknown` once the operation may have taken effect.
    cleanup: Option<Event>,
    /// Whether the claim was sent more than once, so that an unacknowledged write of it may still reach the store.
    may_arrive_late: bool,
}

impl OpenClaim<'_> {
    /// Changes how the claim ends if it is abandoned.
    pub(super) fn set_cleanup(&mut self, cleanup: Event) {
        self.cleanup = Some(cleanup);
    }

    /// Consumes the guard without writing its cleanup event, because the attempt has ended with `event`. `at` is the
    /// store's time when `event` was written, if known.
    ///
    /// If a write of the claim was never acknowledged, the node keeps checking for it. That write could still arrive
    /// after the record is deleted, and would then recreate the claim and block the key.
    pub(super) fn close(mut self, event: Event, at: Option<Timestamp>) {
        self.cleanup = None;
        if self.may_arrive_late
            && let Some(late) = LateClaim::finished(self.id, self.token, event, at)
        {
            self.writer.late_claims.watch(late);
        }
    }

    /// Ends the claim in a background task. The task first waits for `pending`, the store call that may still write the
    /// claim. A write that ends the claim would have no effect if it reached the store before the claim itself.
    fn abandon_after(&mut self, pending: impl Future + Send + 'static) {
        let Some(cleanup) = self.cleanup.take() else { return };
        let Self { writer, id, token, .. } = *self;
        if self.number == 0 {
            writer.late_claims.watch(LateClaim::abandoned(id, token, cleanup));
        }
        let Ok(permit) = Arc::clone(&writer.cleanup_tasks).try_acquire_owned() else {
            tracing::warn!(operation = %id, "too many abandoned claims to release; leaving this one to expire");
            return;
        };
        let (store, retry_for) = (writer.store.clone(), writer.retry_for);
        writer.cleanups.spawn(async move {
            let _permit = permit;
            let _ = timeout(retry_for, pending).await;
            retry(id, retry_for, || store.finish(id, token, Outcome { event: cleanup, response: None })).await;
        });
    }
}

impl Drop for OpenClaim<'_> {
    fn drop(&mut self) {
        self.abandon_after(std::future::ready(()));
    }
}

/// Retries `write` until it succeeds. Returns `None` after `retry_for` or if the record is corrupt.
async fn retry<T, F>(id: OperationId, retry_for: Duration, write: impl Fn() -> F) -> Option<T>
where
    F: Future<Output = Result<T, StoreError>>,
{
    let deadline = Instant::now() + retry_for;
    let mut delay = FIRST_RETRY_DELAY;
    loop {
        match with_deadline(deadline, pin!(write())).await {
            Ok(Ok(value)) => return Some(value),
            // Give up only on a corrupt record. Any other error, even a revoked privilege, may be fixed before the
            // deadline.
            Ok(Err(error @ StoreError::Corrupt(_))) => {
                tracing::error!(operation = %id, %error, "cannot record outcome");
                return None;
            }
            Ok(Err(error)) => tracing::warn!(operation = %id, %error, "failed to record outcome; retrying"),
            Err(_) => break,
        }
        // Check the deadline here too, because `with_deadline` never times out a call that returns immediately. A store
        // that fails immediately would otherwise be retried forever.
        if Instant::now() + delay >= deadline {
            break;
        }
        sleep(delay).await;
        delay = MAX_RETRY_DELAY.min(delay * 2);
    }
    tracing::error!(operation = %id, "outcome not recorded within record_retry_timeout; giving up");
    None
}
