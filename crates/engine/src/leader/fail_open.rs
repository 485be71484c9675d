//! Runs a call without a claim when the store is unavailable and the policy allows it (protocol rule D1).

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures_util::FutureExt;
use tokio::time::timeout;
use tracing::Instrument as _;

use super::{Leader, Reply, send_reply};
use crate::single_flight::{Phase, SharedOutcome};
use crate::{CallOutcome, ExecutionMode, FailOpenHandler, FailOpenResult, NotExecuted, spans};

impl<A: Send + 'static> Leader<A> {
    /// Finishes a flight whose claim failed, failing open if allowed. Nothing executes under that
    /// claim, which is released if it was applied after all.
    ///
    /// The flight stays open during execution so that no local duplicate runs concurrently. Waiters
    /// are told to retry. Nothing runs if the caller is already gone, since it will retry. Queued
    /// operations never fail open, because a worker would execute them again.
    pub(super) async fn finish_unclaimed(self, mut reply: Option<Reply<A>>) {
        let call = self
            .call
            .as_ref()
            .filter(|call| call.transactions.is_none() && matches!(call.mode, ExecutionMode::Immediate));
        let Some(handler) = call.and_then(|call| call.fail_open.clone()) else {
            return self.finish(reply, SharedOutcome::StoreUnavailable);
        };
        // Set the phase before checking the caller: a caller that times out later sees it and keeps waiting.
        self.guard.flight.set_phase(Phase::FailOpen);
        if reply.as_ref().is_none_or(Reply::is_closed) {
            return self.finish(reply, SharedOutcome::StoreUnavailable);
        }
        tracing::warn!(parent: &self.span, operation = %self.guard.id, "store unavailable; forwarding without a claim");
        let span = spans::fail_open(&self.span, self.guard.id, &self.policy.route);
        let result = self.run_fail_open(handler).instrument(span.clone()).await;
        spans::on_fail_open(&span, &result);
        drop(span);
        match &result {
            FailOpenResult::Responded(_) => {}
            FailOpenResult::NotExecuted(proof) => {
                tracing::warn!(parent: &self.span, operation = %self.guard.id, %proof, "fail-open request was not executed");
            }
            FailOpenResult::Ambiguous(reason) => {
                tracing::error!(parent: &self.span, operation = %self.guard.id, why = reason, "fail-open request has an unknown outcome");
            }
        }
        send_reply(&mut reply, Some(CallOutcome::FailOpen(result)));
        self.guard.finish(SharedOutcome::InProgress);
    }

    async fn run_fail_open(&self, handler: FailOpenHandler<A>) -> FailOpenResult<A> {
        if self.node.abort.is_cancelled() {
            return FailOpenResult::NotExecuted(NotExecuted::because("the node is shutting down"));
        }
        let limit = self.policy.timing.upstream_timeout;
        let handler = AssertUnwindSafe(async move { Arc::clone(&handler)().await }).catch_unwind();
        tokio::select! {
            biased; // Prefer a finished result over cancellation.
            result = timeout(limit, handler) => match result {
                Ok(Ok(result)) => result,
                Ok(Err(_)) => FailOpenResult::Ambiguous("the handler panicked".to_owned()),
                Err(_) => FailOpenResult::Ambiguous("the handler exceeded upstream_timeout".to_owned()),
            },
            () = self.node.abort.cancelled() => FailOpenResult::Ambiguous("the node shut down during execution".to_owned()),
        }
    }
}
