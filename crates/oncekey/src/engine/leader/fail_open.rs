//! Runs a call without a claim when the store is unavailable (protocol rule D1).
//!
//! A *flight* is the group of concurrent calls for one record on this node. The *caller* is the one
//! that leads it, and the others are *waiters*.

use tracing::Instrument as _;

use super::context::{Context, Replies};
use crate::engine::attempt::NotExecuted;
use crate::engine::call::{Call, CallOutcome, ExecutionMode, FailOpenResult, SharedOutcome};
use crate::engine::single_flight::Phase;
use crate::engine::spans;

/// Handles a call whose claim failed with a store error. Runs it without a claim if its route
/// allows that, and rejects it otherwise. If the store did write the claim, it is cleaned up in the
/// background.
///
/// The flight stays open during execution so that no local duplicate runs concurrently. Waiters
/// must retry. Nothing runs if the caller is already gone, since it will retry. Queued
/// operations never fail open, because a worker would execute them again.
pub(super) async fn run_if_allowed<A>(cx: &Context<A>, call: &Call<A>) -> Replies<A> {
    let Call { fail_open: Some(handler), mode: ExecutionMode::Immediate, .. } = call else {
        return SharedOutcome::StoreUnavailable.into();
    };
    // A fail-open response is not recorded, so it is lost if the caller stops waiting. In this phase,
    // `Dispatcher::lead` keeps waiting past `response_timeout`. Set it before the check below, or the
    // caller could time out between the check and the execution.
    cx.guard.flight.set_phase(Phase::FailOpen);
    if !cx.caller.is_listening() {
        return SharedOutcome::StoreUnavailable.into();
    }
    let id = cx.id();
    tracing::warn!(parent: &cx.span, operation = %id, "store unavailable; forwarding without a claim");
    let span = spans::fail_open(&cx.span, id, &cx.policy.route);
    let result = if cx.node.abort.is_cancelled() {
        FailOpenResult::NotExecuted(NotExecuted::because("the node is shutting down"))
    } else {
        let execution = cx.supervise(cx.execution_deadline(), async { handler().await });
        execution.instrument(span.clone()).await.unwrap_or_else(|(_, reason)| FailOpenResult::Ambiguous(reason))
    };
    match &result {
        FailOpenResult::Responded(_) => spans::set_outcome(&span, "responded"),
        FailOpenResult::NotExecuted(proof) => {
            spans::set_error(&span, "not_executed");
            tracing::warn!(parent: &cx.span, operation = %id, %proof, "fail-open request was not executed");
        }
        FailOpenResult::Ambiguous(reason) => {
            spans::set_error(&span, "unknown");
            tracing::error!(parent: &cx.span, operation = %id, why = reason, "fail-open request has an unknown outcome");
        }
    }
    Replies { caller: Some(CallOutcome::FailOpen(result)), waiters: SharedOutcome::InProgress, hand_over: false }
}
