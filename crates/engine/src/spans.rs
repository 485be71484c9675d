//! The engine's `tracing` spans, which show the duration and outcome of each step.
//!
//! Attributes are limited to operation IDs, configured routes, numbers and fixed labels. They must
//! never contain keys, scopes or body data.

use oncekey_core::policy::ResponseClass;
use oncekey_core::{Event, RecordId};
use oncekey_store::{BeginResult, StoreError, TransactionResult};
use tokio::time::error::Elapsed;
use tracing::Span;
use tracing::field::Empty;

use crate::call::{ExecutionResult, FailOpenResult};
use crate::claim::ClaimOutcome;
use crate::recorder::RecordStatus;
use crate::single_flight::SharedOutcome;

/// The target of all spans in oncekey's libraries, for use in subscriber filters. The spans are at
/// level `INFO` and cost almost nothing when disabled.
pub const SPAN_TARGET: &str = "oncekey::spans";

macro_rules! step {
    ($name:literal of $id:expr, in $parent:expr $(, $($field:tt)*)?) => {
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
    step!("claim" of id, in parent, oncekey.attempt = Empty)
}

/// Covers a wait for another call's execution on any node.
pub(crate) fn wait(parent: &Span, id: RecordId) -> Span {
    step!("wait" of id, in parent)
}

/// Covers the handler, which runs inside this span.
pub(crate) fn execute(parent: &Span, id: RecordId, route: &str, attempt: u32) -> Span {
    step!("execute" of id, in parent, oncekey.route = route, oncekey.attempt = attempt)
}

pub(crate) fn fail_open(parent: &Span, id: RecordId, route: &str) -> Span {
    step!("pass" of id, in parent, oncekey.route = route)
}

pub(crate) fn record(parent: &Span, id: RecordId, event: Event) -> Span {
    let event = match event {
        Event::Complete => "complete",
        Event::Fail => "fail",
        // `MarkUnknown` is the only other outcome event.
        _ => "write_off",
    };
    step!("record" of id, in parent, oncekey.event = event)
}

pub(crate) fn finish_transaction(parent: &Span, id: RecordId) -> Span {
    step!("record" of id, in parent, oncekey.event = Empty)
}

/// Records a step's outcome. `failed` marks the span as an error.
pub(crate) fn set_outcome(step: &Span, outcome: &'static str, failed: bool) {
    step.record("oncekey.outcome", outcome);
    if failed {
        step.record("otel.status_code", "ERROR");
    }
}

pub(crate) fn on_claim(claim: &Span, result: &ClaimOutcome) {
    let (outcome, failed) = match result {
        ClaimOutcome::Granted { attempt } => {
            claim.record("oncekey.attempt", attempt);
            ("granted", false)
        }
        ClaimOutcome::Exists(_) => ("held", false),
        ClaimOutcome::Unavailable => ("unavailable", true),
        ClaimOutcome::Lost => ("lost", true),
        ClaimOutcome::Unreadable => ("unreadable", true),
    };
    set_outcome(claim, outcome, failed);
}

/// Records the first result of `begin`, or the result that ends a busy wait.
pub(crate) fn on_begin(span: &Span, result: Result<&BeginResult, &SharedOutcome>) {
    let (outcome, failed) = match result {
        Ok(BeginResult::Open { attempt, .. }) => {
            span.record("oncekey.attempt", attempt);
            ("granted", false)
        }
        Ok(BeginResult::Exists(_)) => ("held", false),
        Ok(BeginResult::Busy) => ("busy", false),
        Err(SharedOutcome::Unreadable) => ("unreadable", true),
        Err(_) => ("unavailable", true),
    };
    set_outcome(span, outcome, failed);
}

/// Records the end of a wait for another node. `None` means that this node will claim again.
pub(crate) fn on_remote_wait(wait: &Span, shared: Option<&SharedOutcome>) {
    let outcome = match shared {
        None => "again",
        Some(SharedOutcome::Recorded { .. }) => "answered",
        Some(SharedOutcome::InProgress | SharedOutcome::Accepted { .. }) => "in_progress",
        Some(SharedOutcome::Mismatch) => "mismatch",
        Some(_) => "unanswered",
    };
    set_outcome(wait, outcome, false);
}

pub(crate) fn on_execute<A>(execution: &Span, result: &ExecutionResult<A>) {
    match result {
        ExecutionResult::Responded { class, .. } | ExecutionResult::Streaming { class, .. } => {
            on_response(execution, *class)
        }
        ExecutionResult::NotExecuted(_) => set_outcome(execution, "not_executed", true),
        ExecutionResult::Continuing { .. } | ExecutionResult::Deferred(_) | ExecutionResult::Ambiguous(_) => {
            set_outcome(execution, "unknown", true);
        }
    }
}

pub(crate) fn on_response(execution: &Span, class: ResponseClass) {
    let (outcome, failed) = match class {
        ResponseClass::Completed => ("completed", false),
        ResponseClass::Declined => ("declined", false),
        ResponseClass::Failed => ("failed", false),
        ResponseClass::Unknown => ("unknown", true),
    };
    set_outcome(execution, outcome, failed);
}

pub(crate) fn on_fail_open<A>(span: &Span, result: &FailOpenResult<A>) {
    let (outcome, failed) = match result {
        FailOpenResult::Responded(_) => ("answered", false),
        FailOpenResult::NotExecuted(_) => ("not_executed", true),
        FailOpenResult::Ambiguous(_) => ("unknown", true),
    };
    set_outcome(span, outcome, failed);
}

pub(crate) fn on_record(span: &Span, status: &RecordStatus) {
    let (outcome, failed) = match status {
        RecordStatus::Written => ("written", false),
        RecordStatus::Fenced(_) => ("fenced", true),
        RecordStatus::Abandoned => ("given_up", true),
    };
    set_outcome(span, outcome, failed);
}

/// `commits` is whether a commit was requested, or `None` if the deferred handler never ran.
pub(crate) fn on_transaction_finish(
    span: &Span,
    result: &Result<Result<TransactionResult, StoreError>, Elapsed>,
    commits: Option<bool>,
) {
    span.record("oncekey.event", commits.map(|commits| if commits { "complete" } else { "roll_back" }));
    let rolls_back = commits == Some(false);
    let (outcome, failed) = match result {
        Ok(Ok(TransactionResult::Recorded { .. })) => ("written", rolls_back),
        Ok(Ok(TransactionResult::RecordExists(_))) => ("held", false),
        Ok(Ok(TransactionResult::RetryableConflict)) => ("again", false),
        Ok(_) | Err(_) if rolls_back => ("rolled_back", false),
        Ok(Ok(TransactionResult::RolledBack)) => ("rolled_back", true),
        Ok(Err(StoreError::MayHaveBeenApplied(_))) | Err(_) => ("unknown", true),
        Ok(Err(_)) => ("unavailable", true),
    };
    set_outcome(span, outcome, failed);
}
