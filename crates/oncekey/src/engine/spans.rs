//! The engine's `tracing` spans, which show the duration and outcome of each step.
//!
//! Attributes are limited to operation IDs, configured routes, numbers and fixed labels. They must
//! never contain keys, scopes or body data.
//!
//! Each span reports its result in `oncekey.outcome`.

use oncekey_core::policy::ResponseClass;
use oncekey_core::{Event, RecordId};
use oncekey_store::ClaimResult;
use tracing::Span;
use tracing::field::Empty;

use crate::engine::call::{ExecutionResult, SharedOutcome};
use crate::engine::claim::ClaimError;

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

/// Covers a claim.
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
        Err(ClaimError::Unavailable) => set_error(span, "unavailable"),
        Err(ClaimError::Cancelled) => set_outcome(span, "cancelled"),
        Err(ClaimError::Expired) => set_error(span, "expired"),
        Err(ClaimError::Unreadable) => set_error(span, "unreadable"),
    }
}

/// Records the end of a wait. `None` means that the call will try to claim again.
pub(crate) fn on_wait(span: &Span, shared: Option<&SharedOutcome>) {
    let outcome = match shared {
        None => "retry",
        Some(SharedOutcome::Replayed { .. }) => "replayed",
        Some(SharedOutcome::InProgress | SharedOutcome::Accepted { .. }) => "in_progress",
        Some(SharedOutcome::KeyReused) => "key_reused",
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
        ExecutionResult::Ambiguous(..) => set_error(span, "unknown"),
    }
}

fn on_response(span: &Span, class: ResponseClass) {
    match class {
        ResponseClass::Completed => set_outcome(span, "completed"),
        ResponseClass::Failed => set_outcome(span, "failed"),
        ResponseClass::Released => set_outcome(span, "released"),
        ResponseClass::Unknown => set_error(span, "unknown"),
    }
}
