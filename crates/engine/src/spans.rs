//! The engine's `tracing` spans, which show the duration and outcome of each step.
//!
//! Attributes are limited to operation IDs, configured routes, numbers and fixed labels. They must
//! never contain keys, scopes or body data.
//!
//! Each span reports its result in `oncekey.outcome`. Two of the values need an explanation: `busy`
//! means that another open transaction holds the claim, and `declined` means that the response is
//! recorded but the handler's writes are rolled back.

use oncekey_core::policy::ResponseClass;
use oncekey_core::{Event, RecordId};
use oncekey_store::{BeginResult, ClaimResult, StoreError, TransactionResult};
use tokio::time::error::Elapsed;
use tracing::Span;
use tracing::field::Empty;

use crate::call::{ExecutionResult, SharedOutcome};
use crate::claim::ClaimError;

/// The target of all spans in oncekey's libraries, for use in subscriber filters. The spans are at
/// level `INFO` and cost almost nothing when disabled.
pub const SPAN_TARGET: &str = "oncekey::spans";

/// Creates a span with the fields that all steps share, followed by any extra fields.
macro_rules! step_span {
    ($parent:expr, $name:literal, $id:expr $(, $($field:tt)*)?) => {
        tracing::info_span!(
            target: SPAN_TARGET,
            parent: $parent,
            $name,
            oncekey.operation_id = %$id,
            oncekey.outcome = Empty,
            otel.status_code = Empty
            $(, $($field)*)?
        )
    };
}

/// Covers a claim or the start of a transaction.
pub(crate) fn claim(parent: &Span, id: RecordId) -> Span {
    step_span!(parent, "claim", id, oncekey.attempt = Empty)
}

/// Covers a wait for another call's execution on any node.
pub(crate) fn wait(parent: &Span, id: RecordId) -> Span {
    step_span!(parent, "wait", id)
}

/// Covers the handler, which runs inside this span.
pub(crate) fn execute(parent: &Span, id: RecordId, route: &str, attempt: u32) -> Span {
    step_span!(parent, "execute", id, oncekey.route = route, oncekey.attempt = attempt)
}

/// Covers a handler that runs without a claim because the store is unavailable.
pub(crate) fn fail_open(parent: &Span, id: RecordId, route: &str) -> Span {
    step_span!(parent, "fail_open", id, oncekey.route = route)
}

/// Covers the write of an outcome. `oncekey.event` names the requested change to the record.
pub(crate) fn record(parent: &Span, id: RecordId, event: Event) -> Span {
    let event = match event {
        Event::Complete => "complete",
        Event::Fail => "fail",
        Event::Release => "release",
        // The other outcome events leave the record unknown.
        _ => "mark_unknown",
    };
    step_span!(parent, "record", id, oncekey.event = event)
}

pub(crate) fn finish_transaction(parent: &Span, id: RecordId) -> Span {
    step_span!(parent, "record", id, oncekey.event = Empty)
}

pub(crate) fn set_outcome(span: &Span, outcome: &'static str) {
    span.record("oncekey.outcome", outcome);
}

/// Sets the outcome and marks the span as an error.
pub(crate) fn set_error(span: &Span, outcome: &'static str) {
    set_outcome(span, outcome);
    span.record("otel.status_code", "ERROR");
}

pub(crate) fn on_claim(span: &Span, result: Result<&ClaimResult, &ClaimError>) {
    match result {
        Ok(ClaimResult::Granted { attempt, .. }) => set_outcome(span.record("oncekey.attempt", attempt), "granted"),
        Ok(ClaimResult::Exists(_)) => set_outcome(span, "exists"),
        Err(error) => on_claim_error(span, *error),
    }
}

/// Records the first result of `begin`, or the result that ends a wait for another transaction.
pub(crate) fn on_begin(span: &Span, result: &Result<BeginResult, ClaimError>) {
    match result {
        Ok(BeginResult::Open { attempt, .. }) => set_outcome(span.record("oncekey.attempt", attempt), "granted"),
        Ok(BeginResult::Exists(_)) => set_outcome(span, "exists"),
        Ok(BeginResult::Busy) => set_outcome(span, "busy"),
        Err(error) => on_claim_error(span, *error),
    }
}

fn on_claim_error(span: &Span, error: ClaimError) {
    match error {
        ClaimError::Unavailable => set_error(span, "unavailable"),
        ClaimError::Cancelled => set_outcome(span, "cancelled"),
        ClaimError::Expired => set_error(span, "expired"),
        ClaimError::Unreadable => set_error(span, "unreadable"),
    }
}

/// Records the end of a wait. `None` means that the call will try to claim again.
pub(crate) fn on_wait(span: &Span, shared: Option<&SharedOutcome>) {
    let outcome = match shared {
        None => "retry",
        Some(SharedOutcome::Replayed { .. }) => "replayed",
        Some(SharedOutcome::InProgress | SharedOutcome::Accepted { .. }) => "in_progress",
        Some(SharedOutcome::Mismatch) => "key_reused",
        Some(_) => "not_replayed",
    };
    set_outcome(span, outcome);
}

pub(crate) fn on_execute<A>(span: &Span, result: &ExecutionResult<A>) {
    match result {
        ExecutionResult::Responded { class, .. } | ExecutionResult::Streaming { class, .. } => {
            on_response(span, *class);
        }
        ExecutionResult::NotExecuted(_) => set_error(span, "not_executed"),
        ExecutionResult::Continuing { .. } | ExecutionResult::Deferred(_) | ExecutionResult::Ambiguous(..) => {
            set_error(span, "unknown");
        }
    }
}

pub(crate) fn on_response(span: &Span, class: ResponseClass) {
    match class {
        ResponseClass::Completed => set_outcome(span, "completed"),
        ResponseClass::Declined => set_outcome(span, "declined"),
        ResponseClass::Failed => set_outcome(span, "failed"),
        ResponseClass::Released => set_outcome(span, "released"),
        ResponseClass::Unknown => set_error(span, "unknown"),
    }
}

/// How the handler asked for its transaction to end.
#[derive(Clone, Copy)]
pub(crate) enum RequestedAction {
    Commit,
    RollBack,
    /// The store has not run the deferred handler, so the transaction may still commit.
    Undecided,
}

/// Records the requested action and the result of a transaction.
///
/// The span is an error if the result differs from the requested action. A conflict or an existing
/// record is never an error, because the call then retries or uses that record.
pub(crate) fn on_transaction_finish(
    span: &Span,
    result: &Result<Result<TransactionResult, StoreError>, Elapsed>,
    requested: RequestedAction,
) {
    let event = match requested {
        RequestedAction::Commit => Some("complete"),
        RequestedAction::RollBack => Some("roll_back"),
        RequestedAction::Undecided => None,
    };
    span.record("oncekey.event", event);

    let wants_rollback = matches!(requested, RequestedAction::RollBack);
    let (outcome, is_error) = match result {
        Ok(Ok(TransactionResult::Recorded { .. })) => ("written", wants_rollback),
        Ok(Ok(TransactionResult::RolledBack)) => ("rolled_back", !wants_rollback),
        Ok(Ok(TransactionResult::RecordExists(_))) => ("exists", false),
        Ok(Ok(TransactionResult::RetryableConflict)) => ("retry", false),
        // A rollback needs no acknowledgement, because losing the connection also rolls back.
        Ok(Err(_)) | Err(_) if wants_rollback => ("rolled_back", false),
        Ok(Err(StoreError::MayHaveBeenApplied(_))) | Err(_) => ("unknown", true),
        Ok(Err(_)) => ("unavailable", true),
    };
    if is_error {
        set_error(span, outcome);
    } else {
        set_outcome(span, outcome);
    }
}
