//! Transactional mode (protocol rule G3). The claim, the handler's rows and the record share one
//! transaction, which ends before any reply is sent.
//!
//! Uncommitted work has no effect, so the outcome is known whenever the store can tell how the
//! transaction ended. No lease check is needed, and a panic, a timeout or a shutdown all mean that
//! nothing was executed.
//!
//! The class of the response decides how the transaction ends. `Completed` commits the rows and the
//! record, `Declined` commits only the record, and the others roll back both. A *deferred* handler
//! returns a callback, which the store runs inside the transaction to produce the response.
//!
//! `fault::broken` is false except in tests, which use it to inject a named bug.

use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;

use futures_util::future::BoxFuture;
use oncekey_core::policy::ResponseClass;
use oncekey_core::{Event, RecordId, RecordedResponse};
use oncekey_store::{
    BeginResult, Claim, Outcome, StoreError, Transaction, TransactionAction, TransactionHandle, TransactionResult,
    TransactionalStore, fault,
};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tracing::{Instrument as _, Span};

use super::context::{Context, Next, Replies};
use crate::attempt::Attempt;
use crate::call::{CallOutcome, ExecutionResult, Handler, SharedOutcome};
use crate::claim::ClaimError;
use crate::stopwatch::StopwatchGuard;
use crate::{backoff, spans};

/// The retry limit for serialization failures and deadlocks.
const MAX_CONFLICT_RETRIES: u32 = 10;

/// A leader's contention with other transactions, tracked across rounds.
#[derive(Default)]
pub(super) struct Contention {
    conflicts: u32,
    /// Set while another open transaction holds the claim.
    busy: Option<BusyWait>,
}

/// The state of a wait for another open transaction, including the polls during it.
struct BusyWait {
    polls: u32,
    span: Span,
    _timer: StopwatchGuard,
}

impl Contention {
    /// Gives a conflicting transaction time to finish.
    pub(super) async fn back_off<A>(&self, cx: &Context<A>) {
        cx.node.abort.run_until_cancelled(sleep(backoff::contention(self.conflicts))).await;
    }

    /// Sleeps before retrying a claim that another transaction holds. Returns `Break` once the
    /// caller stops waiting.
    pub(super) async fn wait_for_transaction<A>(&mut self, cx: &mut Context<A>) -> ControlFlow<Replies<A>> {
        let busy = self.busy.get_or_insert_with(|| BusyWait {
            polls: 0,
            span: spans::wait(&cx.span, cx.id()),
            _timer: cx.caller.wait_timer.start(),
        });
        let remaining = cx.wait_deadline().saturating_duration_since(Instant::now());
        cx.node.abort.run_until_cancelled(sleep(backoff::contention(busy.polls).min(remaining))).await;
        busy.polls += 1;
        let is_aborted = cx.node.abort.is_cancelled();
        if !is_aborted && !cx.expire_caller() {
            return Continue(());
        }
        spans::set_outcome(&busy.span, "in_progress");
        self.busy = None;
        Break(Replies { hand_over: !is_aborted, ..SharedOutcome::InProgress.into() })
    }
}

/// An [`ExecutionResult`] reduced to the cases that exist in a transaction.
enum HandlerOutcome<A> {
    Responded {
        original: A,
        /// Reads the rest of a streamed response.
        continuation: Option<BoxFuture<'static, ()>>,
        response: Arc<RecordedResponse>,
        /// Never [`ResponseClass::Unknown`].
        class: ResponseClass,
    },
    /// The handler did nothing, so a waiter may try.
    NotExecuted,
    /// The handler failed or was aborted. That would likely recur, so no waiter takes over.
    Aborted,
}

impl<A> HandlerOutcome<A> {
    /// Converts a handler's result.
    ///
    /// `is_uncertain` means that an earlier attempt outside a transaction may have taken effect. An
    /// error response to this attempt does not disprove that, so it is rolled back and the record stays
    /// unknown. Only a `conclusive` response is recorded: a success, or one whose outcome the handler
    /// stated explicitly.
    fn new(result: ExecutionResult<A>, id: RecordId, is_uncertain: bool) -> Self {
        let responded = |original, continuation, response, class, conclusive: bool| {
            let class = match class {
                ResponseClass::Completed | ResponseClass::Declined if is_uncertain && !conclusive => {
                    ResponseClass::Failed
                }
                ResponseClass::Unknown => ResponseClass::Failed,
                class => class,
            };
            Self::Responded { original, continuation, response: Arc::new(response), class }
        };
        match result {
            ExecutionResult::Responded { original, response, class, conclusive } => {
                responded(original, None, response, class, conclusive)
            }
            ExecutionResult::Streaming { original, response, class, conclusive, continuation, .. } => {
                responded(original, Some(continuation), response, class, conclusive)
            }
            ExecutionResult::NotExecuted(proof) => {
                tracing::warn!(operation = %id, reason = %proof, "nothing was executed");
                Self::NotExecuted
            }
            ExecutionResult::Ambiguous(_, reason) => {
                tracing::error!(operation = %id, reason, "transaction rolled back");
                Self::Aborted
            }
            ExecutionResult::Continuing { .. } => {
                tracing::error!(operation = %id, "a handler cannot continue after responding in a transaction; rolling back");
                Self::Aborted
            }
            ExecutionResult::Deferred(_) => {
                tracing::error!(operation = %id, "a deferred handler cannot defer again");
                Self::Aborted
            }
        }
    }

    fn record_in_span(&self, execution: &Span) {
        match self {
            Self::Responded { class, .. } => spans::on_response(execution, *class),
            Self::NotExecuted | Self::Aborted => spans::set_error(execution, "not_executed"),
        }
    }

    fn action(&self) -> TransactionAction {
        let Self::Responded { response, class, .. } = self else { return TransactionAction::RollBack };
        let outcome = Outcome { event: Event::Complete, response: Some(Arc::clone(response)) };
        match class {
            ResponseClass::Completed => TransactionAction::Commit(outcome),
            ResponseClass::Declined if fault::broken("commit_rows_on_error") => TransactionAction::Commit(outcome),
            ResponseClass::Declined => TransactionAction::CommitRecord(outcome),
            ResponseClass::Failed | ResponseClass::Unknown if fault::broken("commit_errors") => {
                TransactionAction::Commit(outcome)
            }
            ResponseClass::Failed | ResponseClass::Released | ResponseClass::Unknown => TransactionAction::RollBack,
        }
    }

    /// Whether a record is to be committed.
    fn commits(&self) -> bool {
        !matches!(self.action(), TransactionAction::RollBack)
    }
}

/// Begins a transaction. If the leader is waiting for another transaction, the call is traced as
/// part of that wait, and any result except `Busy` ends the wait.
pub(super) async fn begin<A>(
    cx: &Context<A>,
    transactions: &dyn TransactionalStore,
    claim: Claim,
    contention: &mut Contention,
) -> Result<BeginResult, ClaimError> {
    let id = cx.id();
    let pending = timeout(cx.node.settings.store_timeout, transactions.begin(claim));
    let span = match &contention.busy {
        Some(busy) => busy.span.clone(),
        None => spans::claim(&cx.span, id),
    };
    let result = match pending.instrument(span.clone()).await {
        Ok(Ok(result)) => Ok(result),
        Ok(Err(error)) if error.is_record_missing() => Err(ClaimError::Cancelled),
        Ok(Err(StoreError::Corrupt(error))) => {
            tracing::error!(parent: &cx.span, operation = %id, %error, "cannot read record");
            Err(ClaimError::Unreadable)
        }
        Ok(Err(error)) => {
            tracing::warn!(parent: &cx.span, operation = %id, %error, "cannot begin transaction");
            Err(ClaimError::Unavailable)
        }
        Err(_) => {
            tracing::warn!(parent: &cx.span, operation = %id, "beginning a transaction exceeded store_timeout");
            Err(ClaimError::Unavailable)
        }
    };
    if contention.busy.is_none() || !matches!(result, Ok(BeginResult::Busy)) {
        spans::on_begin(&span, &result);
        contention.busy = None;
    }
    result
}

/// Runs the handler in an open transaction, then commits or rolls back.
pub(super) async fn run<A: Send + 'static>(
    cx: &mut Context<A>,
    transaction: Box<dyn Transaction>,
    handler: Handler<A>,
    mut attempt: Attempt,
    is_uncertain: bool,
    contention: &mut Contention,
) -> Next<A> {
    let id = cx.id();
    attempt.transaction = Some(TransactionHandle(transaction.handle()));
    let span = spans::execute(&cx.span, id, &cx.policy.route, attempt.number);
    let result = cx.run_handler(handler, attempt, cx.execution_deadline()).instrument(span.clone()).await;
    let slot = OutcomeSlot::default();
    let action = choose_action(result, id, is_uncertain, span, Arc::clone(&slot));
    if fault::broken("respond_before_record")
        && let Some(HandlerOutcome::Responded { original, class, .. }) = slot.lock().take()
    {
        cx.caller.send(CallOutcome::Executed { original, class });
    }

    let span = spans::finish_transaction(&cx.span, id);
    fault::point("before_record").await;
    let requested_at = cx.node.clock.elapsed();
    let rolls_back = matches!(action, TransactionAction::RollBack);
    let time_limit = if rolls_back { cx.node.settings.store_timeout } else { cx.node.settings.record_time_limit() };
    let result = timeout(time_limit, transaction.finish(action)).instrument(span.clone()).await;
    let outcome = slot.lock().take();
    let commits = outcome.as_ref().map(HandlerOutcome::commits);
    let requested = match commits {
        Some(true) => spans::RequestedAction::Commit,
        Some(false) => spans::RequestedAction::RollBack,
        None => spans::RequestedAction::Undecided,
    };
    spans::on_transaction_finish(&span, &result, requested);
    drop(span);
    fault::point("before_reply").await;

    // The outcome is missing if the store has not run a deferred handler's callback. The transaction
    // may still commit then, so it must not be reported as rolled back.
    let commits = commits.unwrap_or(true);
    match result {
        Ok(Ok(TransactionResult::RecordExists(snapshot))) => Next::Decide { snapshot, requested_at },
        Ok(Ok(TransactionResult::RetryableConflict)) => on_conflict(cx, outcome, contention),
        Ok(Ok(TransactionResult::Recorded { .. })) if commits => on_commit(cx, outcome),
        Ok(Ok(TransactionResult::Recorded { .. })) => {
            tracing::error!(operation = %id, "transaction was committed instead of rolled back");
            Next::reply(SharedOutcome::Unknown { recoverable: true })
        }
        Ok(Err(StoreError::MayHaveBeenApplied(error))) if rolls_back => {
            tracing::error!(operation = %id, %error, "transaction may have been committed before its rollback");
            Next::reply(SharedOutcome::Unknown { recoverable: true })
        }
        // Even a failed rollback leaves nothing committed.
        Ok(_) | Err(_) if !commits => on_rollback(cx, outcome),
        Ok(Ok(TransactionResult::RolledBack)) => {
            tracing::error!(operation = %id, "transaction was rolled back instead of committed");
            Next::reply(SharedOutcome::NotExecuted)
        }
        Ok(Err(StoreError::MayHaveBeenApplied(_))) if fault::broken("assume_commit_succeeded") => {
            on_commit(cx, outcome)
        }
        Ok(Err(StoreError::MayHaveBeenApplied(error))) => {
            tracing::error!(operation = %id, %error, "cannot determine whether the transaction committed");
            Next::reply(SharedOutcome::Unknown { recoverable: true })
        }
        Ok(Err(error)) => {
            tracing::warn!(operation = %id, %error, "cannot commit transaction");
            Next::reply(SharedOutcome::StoreUnavailable)
        }
        Err(_) => {
            tracing::error!(operation = %id, "finishing a transaction exceeded record_retry");
            Next::reply(SharedOutcome::Unknown { recoverable: true })
        }
    }
}

/// Receives the handler's outcome, which a deferred handler produces only just before the commit.
type OutcomeSlot<A> = Arc<Mutex<Option<HandlerOutcome<A>>>>;

/// Chooses how to finish the transaction. Ends the execution `span` once `slot` is filled.
fn choose_action<A: Send + 'static>(
    result: ExecutionResult<A>,
    id: RecordId,
    is_uncertain: bool,
    span: Span,
    slot: OutcomeSlot<A>,
) -> TransactionAction {
    let save_outcome = move |result, span: Span| {
        let outcome = HandlerOutcome::new(result, id, is_uncertain);
        outcome.record_in_span(&span);
        let action = outcome.action();
        *slot.lock() = Some(outcome);
        action
    };
    match result {
        ExecutionResult::Deferred(deferred) => TransactionAction::BeforeCommit(Box::new(move |connection| {
            let result = span.in_scope(|| deferred(connection));
            save_outcome(result, span)
        })),
        result => save_outcome(result, span),
    }
}

fn on_commit<A>(cx: &Context<A>, outcome: Option<HandlerOutcome<A>>) -> Next<A> {
    match outcome {
        Some(HandlerOutcome::Responded { original, continuation, response, class }) => {
            respond(cx, original, continuation, response, class)
        }
        // Only an injected fault or a store bug gets here. A retry reads the record.
        Some(HandlerOutcome::NotExecuted | HandlerOutcome::Aborted) | None => {
            Next::reply(SharedOutcome::Unknown { recoverable: true })
        }
    }
}

fn on_rollback<A>(cx: &Context<A>, outcome: Option<HandlerOutcome<A>>) -> Next<A> {
    match outcome {
        Some(HandlerOutcome::Responded { original, continuation, response, class }) => {
            let class = if class == ResponseClass::Released { class } else { ResponseClass::Failed };
            respond(cx, original, continuation, response, class)
        }
        Some(HandlerOutcome::NotExecuted) => Next::Finish(Replies::hand_over(SharedOutcome::NotExecuted)),
        Some(HandlerOutcome::Aborted) | None => Next::reply(SharedOutcome::NotExecuted),
    }
}

/// Retries after a conflict. At the limit, returns the handler's error response, which probably
/// describes the conflict. A success response is never returned, since nothing committed.
fn on_conflict<A>(cx: &Context<A>, outcome: Option<HandlerOutcome<A>>, contention: &mut Contention) -> Next<A> {
    if contention.conflicts < MAX_CONFLICT_RETRIES && !cx.node.abort.is_cancelled() {
        contention.conflicts += 1;
        return Next::RetryConflict;
    }
    tracing::warn!(parent: &cx.span, operation = %cx.id(), "too many transaction conflicts; nothing was executed");
    match outcome {
        Some(HandlerOutcome::Responded { class, .. }) if class != ResponseClass::Completed => on_rollback(cx, outcome),
        _ => Next::reply(SharedOutcome::StoreUnavailable),
    }
}

/// Gives the handler's response to the caller and its recorded form to the waiters.
fn respond<A>(
    cx: &Context<A>,
    original: A,
    continuation: Option<BoxFuture<'static, ()>>,
    response: Arc<RecordedResponse>,
    class: ResponseClass,
) -> Next<A> {
    if let Some(continuation) = continuation {
        cx.node.spawn_abortable(continuation);
    }
    let hand_over = class == ResponseClass::Released;
    let retryable = matches!(class, ResponseClass::Released | ResponseClass::Failed);
    let waiters = SharedOutcome::Replayed { response, waited: true, retryable };
    Next::Finish(Replies { caller: Some(CallOutcome::Executed { original, class }), waiters, hand_over })
}
