//! Runs the handler under a granted claim and records its outcome.
//!
//! The *caller* is the call that the leader executes, and the *waiters* are its concurrent duplicates
//! on this node. The outcome is written as an `Event`. `Release` deletes the record to free the key.
//! `Revert` returns it to `unknown` after a retry that sent nothing, and does not count that attempt.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use oncekey_core::policy::{Policy, ResponseClass};
use oncekey_core::{Cause, Event, RecordedResponse, State, Token};
use oncekey_store::{Outcome, RecordSnapshot, RetrySchedule, WriteResult, fault};
use tokio::time::{Instant, timeout};
use tracing::Instrument as _;

use super::context::{Context, Next, Replies};
use crate::engine::attempt::Attempt;
use crate::engine::call::{CallOutcome, ExecutionResult, Handler, SharedOutcome, StreamCapture};
use crate::engine::{backoff, spans};

/// The facts about a granted claim that affect how it ends.
#[derive(Clone, Copy)]
pub(super) struct Granted {
    pub(super) token: Token,
    /// The attempt number.
    pub(super) number: u32,
    /// Why an earlier attempt may have taken effect.
    pub(super) cause: Option<Cause>,
    /// Whether a worker took the operation from the queue.
    pub(super) is_dequeued: bool,
    /// See [`crate::engine::claim::ClaimReply::was_resent`].
    pub(super) was_resent: bool,
}

/// The effects of a finished execution on the record, the caller and the waiters.
pub(super) struct Completion<A> {
    record: Outcome,
    caller: CallOutcome<A>,
    waiters: SharedOutcome,
    /// See [`Replies::hand_over`].
    hand_over: bool,
    /// Continues a streamed response once the outcome is recorded.
    continuation: Option<BoxFuture<'static, ()>>,
}

impl<A> Completion<A> {
    fn new(cx: &Context<A>, granted: Granted, result: ExecutionResult<A>) -> Self {
        match result {
            ExecutionResult::Responded { original, response, class, conclusive } => {
                Self::with_response(cx, granted, original, response, class, conclusive)
            }
            ExecutionResult::Streaming { original, response, class, conclusive, continuation, .. } => Self {
                continuation: Some(continuation),
                ..Self::with_response(cx, granted, original, response, class, conclusive)
            },
            ExecutionResult::NotExecuted(proof) => {
                tracing::warn!(operation = %cx.id(), reason = %proof, "nothing was executed");
                let Some(cause) = granted.cause else {
                    return Self { hand_over: true, ..Self::without_response(Event::Fail, SharedOutcome::NotExecuted) };
                };
                tracing::warn!(operation = %cx.id(), %cause, "the outcome of an earlier attempt is still unknown");
                let recoverable = cx.policy.can_recover(granted.number - 1);
                Self::without_response(Event::Revert(cause), SharedOutcome::Unknown { recoverable })
            }
            ExecutionResult::Ambiguous(cause, reason) => Self::unknown(cx, cause, &reason),
        }
    }

    fn with_response(
        cx: &Context<A>,
        granted: Granted,
        original: A,
        response: RecordedResponse,
        class: ResponseClass,
        conclusive: bool,
    ) -> Self {
        let is_released = class == ResponseClass::Released;
        let cause = match (class, response.status.as_u16()) {
            (ResponseClass::Unknown, status @ 400..) => Some(Cause::Status(status)),
            (ResponseClass::Unknown, _) => Some(Cause::Reported),
            // If an earlier attempt may have taken effect, an error response to this one does not
            // disprove that. The record stays unknown (protocol rule E14).
            _ if !conclusive => granted.cause,
            _ => None,
        };
        if let Some(cause) = cause {
            let mut unknown = Self::unknown(cx, cause, "the response does not show whether the operation took effect");
            if is_released && granted.is_dequeued {
                // The upstream rejected the request, for example with a 401. `recoverable: false` makes
                // the worker delete the queued request instead of sending the same credentials again.
                unknown.waiters = SharedOutcome::Unknown { recoverable: false };
            }
            return Self { caller: CallOutcome::Executed { original, class: ResponseClass::Unknown }, ..unknown };
        }
        let response = Arc::new(response);
        let event = match class {
            ResponseClass::Completed => Event::Complete,
            // `Release` deletes the record. A queued operation is marked failed instead, because its
            // client got only a 202 and needs the record to learn the result.
            ResponseClass::Released if !granted.is_dequeued => Event::Release,
            _ => Event::Fail,
        };
        Self {
            record: Outcome { event, response: (event != Event::Release).then(|| Arc::clone(&response)) },
            caller: CallOutcome::Executed { original, class },
            waiters: SharedOutcome::Replayed { response, waited: true, retryable: event != Event::Complete },
            hand_over: is_released,
            continuation: None,
        }
    }

    fn unknown(cx: &Context<A>, cause: Cause, reason: &str) -> Self {
        tracing::error!(operation = %cx.id(), %cause, reason, "the outcome is unknown");
        Self::without_response(Event::MarkUnknown(cause), cx.guard.unknown_outcome())
    }

    fn without_response(event: Event, waiters: SharedOutcome) -> Self {
        Self {
            record: Outcome { event, response: None },
            caller: waiters.clone().into(),
            waiters,
            hand_over: false,
            continuation: None,
        }
    }

    /// Starts streaming to the caller, and adds the body to the outcome if the stream ends in time.
    /// The status has already shown that the operation completed, so a failure only loses the body.
    async fn capture_stream(&mut self, cx: &mut Context<A>, capture: StreamCapture, deadline: Instant) {
        let StreamCapture { response, recorded } = capture;
        // Start the stream now. The stream holds back its end until `recorded` is dropped, so that is
        // all that remains to do once the outcome is recorded.
        let release_stream_end: BoxFuture<'static, ()> = Box::pin(async move { drop(recorded) });
        if let Some(stream) = self.continuation.replace(release_stream_end) {
            cx.node.spawn_abortable(stream);
        }
        // The caller gets its response now. The value left in `self.caller` is never sent.
        cx.caller.send(std::mem::replace(&mut self.caller, self.waiters.clone().into()));
        if let Ok(Ok(response)) = cx.supervise(deadline, response).await {
            let response = Arc::new(response);
            self.record.response = Some(Arc::clone(&response));
            self.waiters = SharedOutcome::Replayed { response, waited: true, retryable: false };
        }
    }

    /// Returns when to retry a queued operation after attempt `number`, or `None` if it is finished.
    /// Attempts that never reached the upstream are not counted (protocol rule L6).
    pub(super) fn retry_schedule(&self, number: u32, policy: &Policy) -> Option<RetrySchedule> {
        match &self.waiters {
            SharedOutcome::Replayed { response, .. } if self.caller.is_final_rejection(response) => None,
            SharedOutcome::NotExecuted => {
                Some(RetrySchedule { delay: backoff::after_unreachable(), attempts: number - 1 })
            }
            SharedOutcome::Replayed { response, retryable: true, .. } if number < policy.max_attempts => {
                Some(RetrySchedule { delay: backoff::after_response(number, response), attempts: number })
            }
            _ => None,
        }
    }

    /// Returns the replies for an operation that went back to the queue instead of being recorded.
    pub(super) fn into_requeued(self) -> Replies<A> {
        Replies {
            caller: Some(self.caller),
            waiters: SharedOutcome::Accepted { newly_queued: false },
            hand_over: false,
        }
    }
}

/// Runs the handler to completion.
pub(super) async fn run<A>(
    cx: &mut Context<A>,
    granted: Granted,
    handler: Handler<A>,
    attempt: Attempt,
) -> Box<Completion<A>> {
    let span = spans::execute(&cx.span, cx.id(), &cx.policy.route, attempt.number);
    let deadline = cx.execution_deadline();
    let mut result = cx.run_handler(handler, attempt, deadline).instrument(span.clone()).await;
    spans::on_execute(&span, &result);
    let capture = match &mut result {
        ExecutionResult::Streaming { capture, .. } => capture.take(),
        _ => None,
    };
    let mut completion = span.in_scope(|| Box::new(Completion::new(cx, granted, result)));
    if let Some(capture) = capture.filter(|_| completion.record.event == Event::Complete) {
        Box::pin(completion.capture_stream(cx, capture, deadline)).instrument(span).await;
    }
    completion
}

/// Records the outcome before the reply is sent. After `record_timeout`, replies anyway and keeps
/// retrying the write (protocol rules E2, D3).
pub(super) async fn record<A>(cx: &mut Context<A>, granted: Granted, completion: Box<Completion<A>>) -> Next<A> {
    let Completion { record: mut outcome, caller, mut waiters, mut hand_over, continuation } = *completion;
    let (token, event) = (granted.token, outcome.event);
    let mut caller = Some(caller);
    let id = cx.id();
    let recorder = &cx.node.recorder;
    let span = spans::record(&cx.span, id, event);
    fault::point("before_record").await;
    let first_write = timeout(cx.policy.timing.record_timeout, recorder.write(id, token, outcome.clone()));
    let first_write = first_write.instrument(span.clone()).await;
    if let Some(continuation) = continuation {
        cx.node.spawn_abortable(continuation);
    }
    let result = if let Ok(result) = first_write {
        result
    } else {
        tracing::warn!(parent: &cx.span, operation = %id, "outcome not recorded within record_timeout; responding anyway");
        if let Some(reply) = caller.take() {
            cx.caller.send(reply);
        }
        let reservation = recorder.reserve_bytes(&mut outcome);
        if reservation.stripped {
            waiters = SharedOutcome::InProgress; // Frees the body. Retries read the record.
        }
        recorder.write(id, token, outcome).instrument(span.clone()).await
    };
    // A copy of the claim went unacknowledged, so it could still arrive and recreate the claim after the
    // record is deleted. That would block the key, so keep checking for it (see `late_claims.rs`).
    if granted.was_resent {
        recorder.watch_finished(id, token, event, result.as_ref());
    }
    match result {
        Some(WriteResult::Written { .. }) => spans::set_outcome(&span, "written"),
        // Another request may have claimed the released key. This client was rejected, for example
        // with a 401, so it must not receive that request's response.
        Some(WriteResult::Fenced(_)) if event == Event::Release => spans::set_outcome(&span, "fenced"),
        Some(WriteResult::Fenced(snapshot)) => {
            spans::set_error(&span, "fenced");
            hand_over = false;
            if let Some(outcome) = snapshot.and_then(|snapshot| outcome_after_fencing(cx, *snapshot, token)) {
                caller = Some(outcome.clone().into());
                waiters = outcome;
            } else if matches!(waiters, SharedOutcome::Replayed { .. }) {
                // This response was not recorded, so it must not be replayed.
                waiters = SharedOutcome::InProgress;
            }
        }
        None => {
            spans::set_error(&span, "given_up");
            hand_over = false;
            waiters = cx.guard.unknown_outcome();
        }
    }
    Next::Finish(Replies { caller, waiters, hand_over })
}

/// Returns the outcome of a record that an operator or another execution has taken over.
///
/// Returns `None` if the record belongs to a different request or still has this token. The
/// execution's own result applies then.
fn outcome_after_fencing<A>(cx: &Context<A>, snapshot: RecordSnapshot, token: Token) -> Option<SharedOutcome> {
    if snapshot.record.token != token && snapshot.is_encrypted() {
        return Some(SharedOutcome::Unreadable);
    }
    let RecordSnapshot { record, response, .. } = snapshot;
    if record.token == token || record.fingerprint != cx.guard.flight.fingerprint() {
        return None;
    }
    let retryable = record.state == State::Failed;
    let replay = response.map(|response| SharedOutcome::Replayed { response, waited: true, retryable });
    match record.state {
        State::Completed => replay,
        State::Processing => Some(SharedOutcome::InProgress),
        State::Failed => Some(replay.unwrap_or(SharedOutcome::InProgress)),
        State::Unknown => Some(SharedOutcome::Unknown { recoverable: cx.policy.can_recover(record.attempts) }),
    }
}
