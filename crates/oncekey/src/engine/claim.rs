//! Claim acquisition with a timeout and recovery from lost acknowledgements (protocol rules D1, D2).
//!
//! A store call can fail although its write was applied, or will be applied later. After such an
//! *ambiguous* failure, the store may hold a claim that nobody executes, which would block retries. So
//! when this node gives up on (*abandons*) a claim, it ends the claim with a background write. It also
//! *watches* the record, in case the claim arrives after that write (see `late_claims.rs`).

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use oncekey_core::{Cause, EffectiveState, Event, RecordId, Token, effective_state};
use oncekey_store::{Claim, ClaimResult, QueuedRequest, RecordSnapshot, RetrySchedule, StoreError, StoreHandle};
use tokio::time::{Instant, sleep, timeout_at};

use crate::engine::late_claims::LateClaim;
use crate::engine::recorder::{AbandonAction, ExecutionId, Recorder};

/// The delay before retrying an ambiguous claim.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// The reason why a claim returned neither a grant nor a record. The details are already logged.
#[derive(Clone, Copy)]
pub(crate) enum ClaimError {
    /// The store failed or timed out.
    Unavailable,
    /// The claim was granted but expired before the acknowledgement arrived.
    Expired,
    /// The record exists but cannot be read.
    Unreadable,
    /// The queued operation was purged after a worker reserved it.
    Cancelled,
}

#[derive(Clone)]
pub(crate) enum ClaimPurpose {
    Execute,
    /// Start a queued operation. An abandoned claim is requeued with this schedule.
    Dequeue(RetrySchedule),
    Enqueue(QueuedRequest),
}

impl ClaimPurpose {
    /// Returns how to clean up an abandoned claim that may have been applied.
    pub(crate) fn abandon_action(&self, claim: &Claim) -> Option<AbandonAction> {
        match self {
            Self::Execute => Some(AbandonAction::Record(claim.cause.map_or(Event::Fail, Event::Revert))),
            Self::Dequeue(schedule) => Some(AbandonAction::Requeue(*schedule)),
            // A retry may already have found the queued record and received a 202. Cleaning it up would
            // cancel an operation that the client expects to run.
            Self::Enqueue(_) => None,
        }
    }
}

/// The store's reply to a claim.
pub(crate) struct ClaimReply {
    pub(crate) result: ClaimResult,
    /// Whether an unacknowledged copy of the claim may still arrive. If the claim was granted, the
    /// caller watches for that copy once the outcome is recorded.
    pub(crate) was_resent: bool,
}

/// An in-flight claim. It is `'static` so that it can finish in the background after a timeout.
type ClaimFuture = BoxFuture<'static, Result<ClaimResult, StoreError>>;

fn send(store: &StoreHandle, claim: &Claim, purpose: &ClaimPurpose) -> ClaimFuture {
    let store = store.clone();
    let request = match purpose {
        ClaimPurpose::Enqueue(request) => Some(request.clone()),
        ClaimPurpose::Execute | ClaimPurpose::Dequeue(_) => None,
    };
    let claim = Claim { request, ..claim.clone() };
    Box::pin(async move { store.claim(claim).await })
}

/// Requests a claim until the store responds or `timeout` elapses.
///
/// If an acknowledgement is lost, the claim is sent again with the same token, so the store
/// recognizes it if the first write succeeded. An abandoned claim is cleaned up in the background,
/// and watched in case it arrives after its cleanup.
///
/// An enqueue is written only once, because a second copy could arrive after a purge and undo it
/// (protocol rule L7). Its retries only ask whether the first write has arrived.
pub(crate) async fn acquire_claim(
    store: &StoreHandle,
    recorder: &Recorder,
    mut claim: Box<Claim>,
    mut purpose: ClaimPurpose,
    timeout: Duration,
) -> Result<ClaimReply, ClaimError> {
    let id = claim.identity.id();
    let deadline = Instant::now() + timeout;
    // Dropping this future also abandons the claim.
    let guard =
        ClaimGuard { recorder, id, token: claim.token, executing: None, on_drop: purpose.abandon_action(&claim) };
    // After one ambiguous failure, a later error does not prove that the claim was not applied.
    let mut ambiguous = false;
    loop {
        let is_confirming = ambiguous && matches!(purpose, ClaimPurpose::Enqueue(_));
        let mut pending = send(store, &claim, &purpose);
        match timeout_at(deadline, &mut pending).await {
            // The record has this claim's token but was not granted, so the claim expired during the
            // call. Nothing was executed. Dropping the guard records that, so that a retry can execute.
            Ok(Ok(ClaimResult::Exists(snapshot))) if snapshot.record.token == claim.token => {
                return Err(ClaimError::Expired);
            }
            // The unacknowledged enqueue has not appeared in the store but may still arrive, so keep
            // asking. If the call were accepted now and the operation then purged, the delayed write
            // would queue it again. A running or completed record is returned as usual.
            Ok(Ok(ClaimResult::Exists(found))) if is_confirming && !is_running_or_completed(&found) => {}
            Ok(Err(error)) if is_confirming && error.is_record_missing() => {}
            Ok(Ok(result)) => {
                if ambiguous && matches!(result, ClaimResult::Exists(_)) {
                    guard.watch();
                }
                guard.disarm();
                return Ok(ClaimReply { result, was_resent: ambiguous });
            }
            Ok(Err(StoreError::MayHaveBeenApplied(error))) => {
                tracing::warn!(operation = %id, %error, "claim acknowledgement lost; retrying");
                ambiguous = true;
                if let ClaimPurpose::Enqueue(request) = &mut purpose {
                    // From now on, only ask whether the first write arrived. With these fields, the
                    // store can neither insert nor replace a record, so the request need not be sent
                    // again.
                    claim.must_exist = true;
                    claim.replaces = None;
                    *request = QueuedRequest(Bytes::new());
                }
            }
            Ok(Err(error)) if error.is_record_missing() => {
                guard.disarm();
                tracing::info!(operation = %id, "queued operation was cancelled");
                return Err(ClaimError::Cancelled);
            }
            Ok(Err(StoreError::Corrupt(error))) => {
                guard.disarm_unless(ambiguous);
                tracing::error!(operation = %id, %error, "cannot read record");
                return Err(ClaimError::Unreadable);
            }
            Ok(Err(error @ (StoreError::NotApplied(_) | StoreError::Misconfigured(_)))) => {
                guard.disarm_unless(ambiguous);
                tracing::warn!(operation = %id, %error, "claim failed");
                return Err(ClaimError::Unavailable);
            }
            Err(_) => {
                tracing::warn!(operation = %id, "claim exceeded store_timeout and was abandoned");
                metrics::counter!("oncekey_store_errors_total").increment(1); // The call continues and may still succeed.
                guard.abandon_after(pending);
                return Err(ClaimError::Unavailable);
            }
        }
        // `timeout_at` ignores the deadline if the call is ready at once. Without this check, a store
        // that fails immediately would be retried forever.
        if Instant::now() + RETRY_DELAY >= deadline {
            return Err(ClaimError::Unavailable);
        }
        sleep(RETRY_DELAY).await;
    }
}

fn is_running_or_completed(found: &RecordSnapshot) -> bool {
    let trust_clock = true;
    let state = effective_state(&found.record, found.now, found.owner_alive, trust_clock);
    matches!(state, EffectiveState::Processing | EffectiveState::Completed)
}

/// Abandons an unfinished claim when dropped.
pub(crate) struct ClaimGuard<'a> {
    recorder: &'a Recorder,
    id: RecordId,
    token: Token,
    executing: Option<ExecutionId>,
    /// `None` once disarmed.
    on_drop: Option<AbandonAction>,
}

impl<'a> ClaimGuard<'a> {
    /// Guards a claim whose execution is starting. Dropping the guard marks the record unknown.
    pub(crate) fn executing(recorder: &'a Recorder, id: RecordId, token: Token) -> Self {
        let on_drop = Some(AbandonAction::Record(Event::MarkUnknown(Cause::OwnerLost)));
        Self { recorder, id, token, executing: Some(recorder.execution_started()), on_drop }
    }

    /// Replaces the action that dropping the guard takes.
    pub(crate) fn set_action(&mut self, action: Option<AbandonAction>) {
        self.on_drop = action;
    }

    pub(crate) fn disarm(mut self) {
        self.on_drop = None;
    }

    /// Drops the guard, which abandons the claim only if an earlier write may have been applied.
    fn disarm_unless(mut self, ambiguous: bool) {
        if !ambiguous {
            self.on_drop = None;
        }
    }

    /// Watches for the late arrival of a claim that will not be executed.
    fn watch(&self) {
        if let Some(action) = self.on_drop
            && self.executing.is_none()
        {
            self.recorder.late_claims.watch(LateClaim::abandoned(self.id, self.token, action));
        }
    }

    /// Abandons the claim once the pending store call has finished.
    fn abandon_after(mut self, pending: ClaimFuture) {
        self.watch();
        if let Some(action) = self.on_drop.take() {
            self.recorder.abandon_claim_after(pending, self.id, self.token, action);
        }
    }
}

impl Drop for ClaimGuard<'_> {
    fn drop(&mut self) {
        if let Some(execution) = self.executing {
            self.recorder.execution_finished(execution);
        }
        if let Some(action) = self.on_drop {
            self.watch();
            self.recorder.abandon_claim(self.id, self.token, action);
        }
    }
}
