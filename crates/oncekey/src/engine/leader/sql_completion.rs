//! Attempts whose application records the outcome by calling `oncekey.complete` (protocol rules X3 to X5).
//!
//! The application's commit races with this node's write to end the attempt, and the store
//! lets only one of them succeed. No response is delivered until the winner is known.
//!
//! `oncekey.complete` is a SQL function that the application calls inside its own transaction. `run`
//! calls the handler and prepares the outcome that applies if there was no commit. `finish` then
//! finds out whether there was one. A commit shows up as `WriteResult::Fenced` with a completed
//! record that still has this attempt's token. A 2xx without a commit is a bug in the application and
//! leaves the outcome unknown.
//!
//! The *caller* is the call that the leader executes, and the *waiters* are its concurrent duplicates
//! on this node.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::policy::ResponseClass;
use oncekey_core::{Cause, Event, RecordedResponse, State, Token};
use oncekey_store::{Outcome, RecordSnapshot, RetrySchedule, WriteResult, fault};
use tokio::time::{sleep, timeout};
use tracing::Instrument as _;

use super::context::{Context, Replies};
use super::execute::Granted;
use crate::engine::attempt::Attempt;
use crate::engine::call::{CallOutcome, ExecutionResult, Handler, SharedOutcome};
use crate::engine::late_claims::LateClaim;
use crate::engine::{backoff, spans};

/// The outcome to write and the replies to send if the application has not committed.
pub(super) struct UncommittedOutcome<A> {
    outcome: Outcome,
    /// Set if the operation goes back to the queue instead.
    requeue: Option<RetrySchedule>,
    waiters: SharedOutcome,
    /// See [`Replies::hand_over`].
    hand_over: bool,
    /// The application's HTTP response, if it sent one.
    live: Option<LiveResponse<A>>,
    /// Whether the application may have run, and then responded with a 5xx or not at all.
    handler_failed: bool,
}

/// The response that the application sent over HTTP.
struct LiveResponse<A> {
    original: A,
    recorded: Arc<RecordedResponse>,
    class: ResponseClass,
}

/// The result of the race between the application's commit and this node's write.
enum CommitRaceResult {
    Requeued,
    Write(WriteResult),
    Unconfirmed,
}

impl<A> UncommittedOutcome<A> {
    fn new(event: Event, waiters: SharedOutcome) -> Self {
        Self {
            outcome: Outcome { event, response: None },
            requeue: None,
            waiters,
            hand_over: false,
            live: None,
            handler_failed: false,
        }
    }

    fn after_response(
        cx: &Context<A>,
        granted: Granted,
        original: A,
        response: RecordedResponse,
        class: ResponseClass,
    ) -> Self {
        let recorded = Arc::new(response);
        let status = recorded.status;
        let (event, class) = match class {
            _ if status.is_success() => (Event::MarkUnknown(Cause::NotCommitted), ResponseClass::Unknown),
            // `Release` deletes the record. A queued operation is marked failed instead, because its
            // client got only a 202 and needs the record to learn the result.
            ResponseClass::Released => (if granted.is_dequeued { Event::Fail } else { Event::Release }, class),
            ResponseClass::Completed if !status.is_server_error() => (Event::Complete, class),
            _ => (Event::Fail, ResponseClass::Failed),
        };
        let waiters = if status.is_success() {
            SharedOutcome::Unknown { recoverable: false }
        } else {
            SharedOutcome::Replayed {
                response: Arc::clone(&recorded),
                waited: true,
                retryable: event != Event::Complete,
            }
        };
        // A worker does not retry a 401 or 403, because only the client can renew its credentials
        // (protocol rule L8).
        let is_retryable = class == ResponseClass::Failed && !matches!(status.as_u16(), 401 | 403);
        Self {
            outcome: Outcome {
                event,
                response: matches!(event, Event::Complete | Event::Fail).then(|| Arc::clone(&recorded)),
            },
            requeue: next_attempt(cx, granted, backoff::after_response(granted.number, &recorded))
                .filter(|_| is_retryable),
            waiters,
            hand_over: class == ResponseClass::Released,
            live: Some(LiveResponse { original, recorded, class }),
            handler_failed: status.is_server_error(),
        }
    }

    fn without_response(cx: &Context<A>, granted: Granted, reason: &str) -> Self {
        tracing::warn!(operation = %cx.id(), reason, "the attempt ended without a response");
        let requeue = next_attempt(cx, granted, backoff::after_attempt(granted.number));
        Self { requeue, handler_failed: true, ..Self::new(Event::Fail, SharedOutcome::NotCommitted) }
    }

    /// Returns whether the application responded with a 2xx.
    fn expects_commit(&self) -> bool {
        self.outcome.event == Event::MarkUnknown(Cause::NotCommitted)
    }

    pub(super) fn deletes_record(&self) -> bool {
        self.outcome.event == Event::Release
    }

    /// Returns the replies for an attempt that can no longer commit.
    fn into_replies(self) -> Replies<A> {
        let live = self.live.filter(|live| !live.recorded.status.is_success());
        let caller = live.map(|LiveResponse { original, class, .. }| CallOutcome::Executed { original, class });
        Replies { caller, waiters: self.waiters, hand_over: self.hand_over }
    }
}

/// Schedules a queued operation again, unless it has used all its attempts.
fn next_attempt<A>(cx: &Context<A>, granted: Granted, delay: Duration) -> Option<RetrySchedule> {
    let attempts = granted.number;
    (granted.is_dequeued && attempts < cx.policy.max_attempts).then_some(RetrySchedule { delay, attempts })
}

/// Runs the handler to completion.
pub(super) async fn run<A>(
    cx: &Context<A>,
    granted: Granted,
    handler: Handler<A>,
    attempt: Attempt,
) -> UncommittedOutcome<A> {
    let span = spans::execute(&cx.span, cx.id(), &cx.policy.route, attempt.number);
    let result = cx.run_handler(handler, attempt, cx.execution_deadline()).instrument(span.clone()).await;
    spans::on_execute(&span, &result);
    let _entered = span.enter();
    let uncommitted = match result {
        ExecutionResult::Responded { original, response, class, .. } => {
            UncommittedOutcome::after_response(cx, granted, original, response, class)
        }
        ExecutionResult::Streaming { original, response, class, continuation, .. } => {
            cx.node.spawn_abortable(continuation);
            UncommittedOutcome::after_response(cx, granted, original, response, class)
        }
        ExecutionResult::NotExecuted(proof) => {
            tracing::warn!(operation = %cx.id(), reason = %proof, "nothing was executed");
            // Nothing ran, so this attempt does not count toward `max_attempts`.
            let uncounted = RetrySchedule { delay: backoff::after_unreachable(), attempts: granted.number - 1 };
            let requeue = granted.is_dequeued.then_some(uncounted);
            UncommittedOutcome {
                requeue,
                hand_over: true,
                ..UncommittedOutcome::new(Event::Fail, SharedOutcome::NotExecuted)
            }
        }
        ExecutionResult::Ambiguous(_, reason) => UncommittedOutcome::without_response(cx, granted, &reason),
    };
    // `cause` is set if an earlier, non-transactional attempt may have taken effect. In that case the
    // outcome stays unknown unless this attempt commits (protocol rule E14).
    let Some(cause) = granted.cause.filter(|_| !uncommitted.expects_commit()) else { return uncommitted };
    let (event, attempts) = match uncommitted.waiters {
        SharedOutcome::NotExecuted => (Event::Revert(cause), granted.number - 1),
        _ => (Event::MarkUnknown(cause), granted.number),
    };
    let unknown = SharedOutcome::Unknown { recoverable: cx.policy.can_recover(attempts) && !granted.is_dequeued };
    UncommittedOutcome {
        live: uncommitted.live,
        requeue: uncommitted.requeue,
        handler_failed: uncommitted.handler_failed,
        ..UncommittedOutcome::new(event, unknown)
    }
}

/// Uses the application's response if it has committed. Otherwise ends the claim, so that the
/// application can no longer commit. After `record_timeout`, tells the caller that the store is
/// unavailable and keeps trying.
pub(super) async fn finish<A>(
    cx: &mut Context<A>,
    granted: Granted,
    mut uncommitted: UncommittedOutcome<A>,
) -> Replies<A> {
    let (event, requeue) = (uncommitted.outcome.event, uncommitted.requeue);
    let expects_commit = uncommitted.expects_commit();
    let span = spans::record(&cx.span, cx.id(), if expects_commit { Event::Complete } else { event });
    let limit = cx.policy.timing.record_timeout;
    fault::point("before_record").await;
    let outcome = uncommitted.outcome.clone();
    let first_try = async {
        // An application may send its 2xx just before it commits, and ending the claim at once could
        // prevent that commit. Wait for half of the time limit, which leaves the rest for the write.
        if expects_commit && let Ok(found) = timeout(limit / 2, wait_until_ended(cx, granted.token)).await {
            return CommitRaceResult::Write(WriteResult::Fenced(found.map(Box::new)));
        }
        end_attempt(cx, granted.token, requeue, outcome).await
    };
    let race = if let Ok(race) = timeout(limit, first_try).instrument(span.clone()).await {
        race
    } else {
        tracing::warn!(parent: &span, operation = %cx.id(), "cannot confirm within record_timeout whether the attempt committed");
        cx.caller.send(SharedOutcome::StoreUnavailable.into());
        // Drop the response to free its memory while the write is retried. No client has seen it, so
        // the attempt can be recorded as failed instead of completed. The waiters read the record.
        let event = if event == Event::Complete { Event::Fail } else { event };
        uncommitted =
            UncommittedOutcome { hand_over: true, ..UncommittedOutcome::new(event, SharedOutcome::StoreUnavailable) };
        end_attempt(cx, granted.token, requeue, uncommitted.outcome.clone()).instrument(span.clone()).await
    };

    let _entered = span.enter();
    match race {
        CommitRaceResult::Write(result) => conclude(cx, granted, uncommitted, result),
        CommitRaceResult::Requeued => {
            report_repeated_failure(cx, granted, &uncommitted);
            tracing::info!(operation = %cx.id(), "queued operation rescheduled");
            let waiters = SharedOutcome::Accepted { newly_queued: false };
            Replies { caller: Some(uncommitted.waiters.into()), waiters, hand_over: false }
        }
        CommitRaceResult::Unconfirmed => {
            spans::set_error(&span, "given_up");
            SharedOutcome::StoreUnavailable.into()
        }
    }
}

/// Polls until the record is no longer `processing` with this attempt's token. The first read
/// normally finds the commit.
async fn wait_until_ended<A>(cx: &Context<A>, token: Token) -> Option<RecordSnapshot> {
    let is_running = |found: &RecordSnapshot| found.record.token == token && found.record.state == State::Processing;
    let mut polls = 0;
    loop {
        match cx.node.read(cx.id()).await {
            Ok(found) if !found.as_ref().is_some_and(is_running) => return found,
            Ok(_) | Err(_) => sleep(backoff::contention(polls)).await,
        }
        polls += 1;
    }
}

/// Makes the conditional write that ends the attempt. It is retried while the application has the
/// row locked.
async fn end_attempt<A>(
    cx: &Context<A>,
    token: Token,
    requeue: Option<RetrySchedule>,
    outcome: Outcome,
) -> CommitRaceResult {
    let recorder = &cx.node.recorder;
    if let Some(schedule) = requeue {
        match recorder.reschedule(cx.id(), token, schedule).await {
            Some(true) => return CommitRaceResult::Requeued,
            Some(false) => {}
            // The store did not confirm the requeue. Writing `outcome` now could cancel an operation
            // that should be retried, so leave the record for a worker to take over when the claim
            // expires.
            None => return CommitRaceResult::Unconfirmed,
        }
    }
    recorder.try_write(cx.id(), token, outcome).await.map_or(CommitRaceResult::Unconfirmed, CommitRaceResult::Write)
}

/// Chooses the replies once the attempt has ended. A committed response takes precedence. The caller
/// gets the application's HTTP response instead only if this attempt committed the same status and
/// body.
fn conclude<A>(
    cx: &Context<A>,
    granted: Granted,
    uncommitted: UncommittedOutcome<A>,
    result: WriteResult,
) -> Replies<A> {
    let (is_written, ended_at, found) = match result {
        WriteResult::Written { now, .. } => (true, Some(now), None),
        WriteResult::Fenced(found) => (false, found.as_ref().map(|found| found.now), found),
    };
    // The claim was sent more than once. A delayed write of it could still arrive and block the key, so
    // keep checking for it (see `late_claims.rs`).
    if granted.was_resent
        && let Some(late) = LateClaim::finished(cx.id(), granted.token, uncommitted.outcome.event, ended_at)
    {
        cx.node.recorder.late_claims.watch(late);
    }
    let completed = found.filter(|found| found.record.state == State::Completed && !found.is_encrypted());
    let is_own = completed.as_ref().is_some_and(|found| found.record.token == granted.token);
    if !is_own {
        report_repeated_failure(cx, granted, &uncommitted);
    }
    if uncommitted.expects_commit() && !is_own {
        cx.node.integration_errors.increment(1);
        tracing::error!(
            operation = %cx.id(), route = &*cx.policy.route,
            "integration error: the application responded with success but did not commit a call to oncekey.complete"
        );
    }

    // Another attempt may have completed the record. Replay its response only if the fingerprints
    // match and the application did not reject this request with a `release_status`, such as 401.
    let is_retry = |found: &RecordSnapshot| {
        !uncommitted.deletes_record() && found.record.fingerprint == cx.guard.flight.fingerprint()
    };
    match completed.filter(|found| is_own || is_retry(found)).and_then(|found| found.response) {
        Some(response) => {
            let live = uncommitted.live.filter(|live| is_own && compare_responses(cx, &live.recorded, &response));
            Replies {
                caller: live
                    .map(|live| CallOutcome::Executed { original: live.original, class: ResponseClass::Completed }),
                waiters: SharedOutcome::Replayed { response, waited: true, retryable: false },
                hand_over: false,
            }
        }
        None if is_written => uncommitted.into_replies(),
        // The claim was lost before this response was recorded. Another attempt may still commit a
        // different one, so delivering this one could give the client two responses for one key.
        None if uncommitted.outcome.event == Event::Complete => Replies::hand_over(SharedOutcome::NotCommitted),
        None => Replies { hand_over: true, ..uncommitted.into_replies() },
    }
}

/// Logs and counts a retry whose handler failed without completing the record.
///
/// An application that commits its rows before its call to `oncekey.complete` fails in this way on every
/// attempt, and writes the rows again each time. The gateway cannot see those rows, so the failures are
/// the only sign of it.
fn report_repeated_failure<A>(cx: &Context<A>, granted: Granted, uncommitted: &UncommittedOutcome<A>) {
    if uncommitted.handler_failed && granted.number > 1 {
        cx.node.repeated_failures.increment(1);
        tracing::warn!(
            operation = %cx.id(), route = &*cx.policy.route, attempt = granted.number,
            status = uncommitted.live.as_ref().map(|live| live.recorded.status.as_u16()),
            "repeated failure: another attempt ended without a commit; \
             if the application commits its rows before it calls oncekey.complete, each attempt duplicates them"
        );
    }
}

/// Returns whether the application sent the status and body that it committed. Logs and counts a
/// difference, but never the bodies, which may be confidential.
fn compare_responses<A>(cx: &Context<A>, sent: &RecordedResponse, committed: &RecordedResponse) -> bool {
    let body_differs = sent.body != committed.body;
    if sent.status == committed.status && !body_differs {
        return true;
    }
    cx.node.response_differences.increment(1);
    tracing::warn!(
        operation = %cx.id(), route = &*cx.policy.route,
        sent_status = sent.status.as_u16(), committed_status = committed.status.as_u16(), body_differs,
        "the application's response differs from the one that it committed, so the client gets the committed one; \
         send the same status and bytes that were passed to oncekey.complete"
    );
    false
}
