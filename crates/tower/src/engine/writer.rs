//! Writes claims and outcomes to a store that can fail at any moment (protocol rules D1 to D3).
//!
//! A store call can fail although its write was applied, or will be applied later. After such an
//! *ambiguous* failure, the store may hold a claim that nobody executes, which would block retries. So
//! when this node gives up on (*abandons*) a claim, it ends the claim with a background write. It also
//! *watches* the record, in case the claim arrives after that write (see `late_claims.rs`).

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Event, OperationId, Timestamp, Token};
use oncekey_store::{ClaimRequest, ClaimResult, Outcome, RecordSnapshot, StoreError, StoreHandle, WriteResult};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::TaskTracker;

use super::late_claims::{LateClaim, LateClaims};
use super::settings::Settings;
use crate::future::with_deadline;

/// The delay before an ambiguous claim is sent again.
const CLAIM_RETRY_DELAY: Duration = Duration::from_millis(20);

/// The delay after a failed outcome write. It doubles up to [`MAX_RETRY_DELAY`].
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(20);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Limits memory use during a store outage, when every request can leave an abandoned claim.
const MAX_CLEANUP_TASKS: usize = 10_000;

pub(super) struct Writer {
    pub(super) late_claims: LateClaims,
    store: StoreHandle,
    /// The tasks that end abandoned claims.
    pub(super) cleanups: TaskTracker,
    store_timeout: Duration,
    retry_for: Duration,
    /// One permit for each byte of the outcomes that are still unrecorded after their response was sent.
    unrecorded_bytes: Semaphore,
    cleanup_tasks: Arc<Semaphore>,
}

/// The store's reply to a claim.
pub(super) enum Claimed<'a> {
    Granted(OpenClaim<'a>),
    Exists(Box<RecordSnapshot>),
}

/// The reason why a claim returned neither a grant nor a record. The details are already logged.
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
            // Even if `record_retry_timeout` is zero, the first write gets the time of any other store call.
            retry_for: settings.record_retry_timeout.max(settings.store_timeout),
            unrecorded_bytes: Semaphore::new(settings.unrecorded_bytes.min(Semaphore::MAX_PERMITS)),
            cleanup_tasks: Arc::new(Semaphore::new(MAX_CLEANUP_TASKS)),
        }
    }

    /// Requests a claim until the store responds or `store_timeout` elapses. If the claim may have been
    /// written but is not returned, the event `cleanup` ends it. That includes dropping this future.
    ///
    /// If an acknowledgement is lost, the claim is sent again with the same token, so the store
    /// recognizes it if the first write succeeded.
    pub(super) async fn claim(&self, claim: Box<ClaimRequest>, cleanup: Event) -> Result<Claimed<'_>, ClaimError> {
        let (id, token) = (claim.identity.id(), claim.token);
        let deadline = Instant::now() + self.store_timeout;
        let mut open = OpenClaim { writer: self, id, token, number: 0, cleanup: Some(cleanup), may_arrive_late: false };
        // After one ambiguous failure, a later error does not prove that the claim was not applied.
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
                // The record has this claim's token but was not granted, so the claim expired during the
                // call. Nothing was executed. The cleanup records that, so that a retry can execute.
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
            // `with_deadline` ignores the deadline if the call is ready at once. Without this check, a store
            // that fails immediately would be retried forever.
            if Instant::now() + CLAIM_RETRY_DELAY >= deadline {
                break ClaimError::Unavailable;
            }
            sleep(CLAIM_RETRY_DELAY).await;
        };
        open.cleanup = open.cleanup.filter(|_| is_ambiguous);
        Err(error)
    }

    /// Writes an outcome, retrying on errors. Returns `None` if it was given up, in which case the record
    /// becomes unknown when its claim expires.
    pub(super) async fn finish(&self, id: OperationId, token: Token, outcome: &Outcome) -> Option<WriteResult> {
        retry(id, self.retry_for, || self.store.finish(id, token, outcome.clone())).await
    }

    /// Reserves memory for an outcome that is still unrecorded after its response was sent. Over
    /// the limit, the body is dropped. That is safe, because a retry gets `response-not-stored` and
    /// does not execute.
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

/// A claim that the store may hold. Dropping it without [`close`](Self::close) abandons it.
pub(super) struct OpenClaim<'a> {
    writer: &'a Writer,
    id: OperationId,
    pub(super) token: Token,
    /// The attempt number, or zero until the claim is granted.
    pub(super) number: u32,
    /// The event that ends the claim if it is abandoned: `Fail` or `Revert` if nothing was executed, or `MarkUnknown`
    /// if the execution was lost.
    cleanup: Option<Event>,
    /// Whether an unacknowledged copy of the claim may still reach the store.
    may_arrive_late: bool,
}

impl OpenClaim<'_> {
    /// Changes how the claim ends if it is abandoned.
    pub(super) fn set_cleanup(&mut self, cleanup: Event) {
        self.cleanup = Some(cleanup);
    }

    /// Notes that the claim needs no cleanup, because it ended with `event` at the store time `at`.
    ///
    /// A late copy could still recreate the claim after the record is deleted. That would block the key,
    /// so the node keeps checking for it.
    pub(super) fn close(mut self, event: Event, at: Option<Timestamp>) {
        self.cleanup = None;
        if self.may_arrive_late
            && let Some(late) = LateClaim::finished(self.id, self.token, event, at)
        {
            self.writer.late_claims.watch(late);
        }
    }

    /// Ends the claim in the background, once the pending store call has finished.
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
            // Only corruption is permanent. A revoked privilege or a changed role may be fixed in time.
            Ok(Err(error @ StoreError::Corrupt(_))) => {
                tracing::error!(operation = %id, %error, "cannot record outcome");
                return None;
            }
            Ok(Err(error)) => tracing::warn!(operation = %id, %error, "failed to record outcome; retrying"),
            Err(_) => break,
        }
        // `with_deadline` ignores the deadline if the call is ready at once. Without this check, a store
        // that fails immediately would be retried forever.
        if Instant::now() + delay >= deadline {
            break;
        }
        sleep(delay).await;
        delay = MAX_RETRY_DELAY.min(delay * 2);
    }
    tracing::error!(operation = %id, "outcome not recorded within record_retry_timeout; giving up");
    None
}
