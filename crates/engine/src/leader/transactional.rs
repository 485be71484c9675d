//! Transactional mode (protocol rule G3). The claim, the handler's rows and the record share one
//! transaction, which ends before any reply is sent.
//!
//! Uncommitted work has no effect, so the outcome is known whenever the store can tell how the
//! transaction ended. No lease check is needed, and a panic, a timeout or a shutdown all mean that
//! nothing was executed.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use oncekey_core::policy::ResponseClass;
use oncekey_core::{Event, RecordId, RecordedResponse};
use oncekey_store::{
    BeforeCommit, BeginResult, Claim, Outcome, StoreError, Transaction, TransactionAction, TransactionHandle,
    TransactionResult, TransactionalStore,
};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tracing::{Instrument as _, Span};

use super::{AttemptResult, Leader, Reply};
use crate::execute::{Execution, send_reply};
use crate::single_flight::{Phase, SharedOutcome};
use crate::stopwatch::StopwatchGuard;
use crate::{Attempt, CallOutcome, ExecutionResult, Stopwatch, fault, random, spans};

/// The retry limit for serialization failures and deadlocks.
const MAX_CONFLICT_RETRIES: u32 = 10;

/// The initial and maximum delay for polling a busy claim and for retrying after a conflict.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(200));

/// Returns an exponential backoff with 50–100% jitter.
fn backoff(tries: u32) -> Duration {
    let max = BACKOFF.1.min(BACKOFF.0.saturating_mul(1 << tries.min(8)));
    let [random, ..] = random::bits();
    max / 2 + max / 2 * u32::from(random) / u32::from(u8::MAX)
}

/// The state of a wait for another open transaction, including the polls during it.
pub(super) struct BusyWait {
    polls: u32,
    span: Span,
    /// Runs while the original caller waits.
    timer: Option<StopwatchGuard>,
}

enum HandlerOutcome<A> {
    Responded {
        first: A,
        /// Reads the rest of a streamed response.
        rest: Option<BoxFuture<'static, ()>>,
        response: Arc<RecordedResponse>,
        /// Never [`ResponseClass::Unknown`].
        class: ResponseClass,
    },
    /// The handler did nothing, so a waiter may try.
    NotExecuted,
    /// The handler failed or was aborted. That would likely recur, so no waiter takes over.
    Aborted,
}

/// Receives the handler's outcome, which a deferred handler produces only just before the commit.
type Slot<A> = Arc<Mutex<Option<HandlerOutcome<A>>>>;

impl<A: Send + 'static> HandlerOutcome<A> {
    fn new(result: ExecutionResult<A>, id: RecordId) -> Self {
        let responded = |first, rest, response, class| {
            let class = if class == ResponseClass::Unknown { ResponseClass::Failed } else { class };
            Self::Responded { first, rest, response: Arc::new(response), class }
        };
        match result {
            ExecutionResult::Responded { first, response, class } => responded(first, None, response, class),
            ExecutionResult::Streaming { first, response, class, rest } => {
                responded(first, Some(rest), response, class)
            }
            ExecutionResult::NotExecuted(proof) => {
                tracing::warn!(operation = %id, reason = %proof, "nothing was executed");
                Self::NotExecuted
            }
            ExecutionResult::Ambiguous(reason) => {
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
            Self::NotExecuted | Self::Aborted => spans::set_outcome(execution, "not_executed", true),
        }
    }

    fn action(&self) -> TransactionAction {
        let Self::Responded { response, class, .. } = self else { return TransactionAction::RollBack };
        let outcome = Outcome { event: Event::Complete, response: Some(Arc::clone(response)) };
        match class {
            ResponseClass::Completed => TransactionAction::Commit(outcome),
            ResponseClass::Declined if fault::broken("keep_declined_rows") => TransactionAction::Commit(outcome),
            ResponseClass::Declined => TransactionAction::CommitRecord(outcome),
            ResponseClass::Failed | ResponseClass::Unknown if fault::broken("commit_errors") => {
                TransactionAction::Commit(outcome)
            }
            ResponseClass::Failed | ResponseClass::Unknown => TransactionAction::RollBack,
        }
    }

    /// Whether a record is to be committed.
    fn commits(&self) -> bool {
        !matches!(self.action(), TransactionAction::RollBack)
    }

    /// Whether the handler itself reported a failure.
    fn is_error(&self) -> bool {
        !matches!(self, Self::Responded { class: ResponseClass::Completed, .. })
    }
}

fn finished<A>(finished: SharedOutcome) -> Execution<A> {
    Execution::Finished { caller: Some(finished.clone().into()), shared: finished }
}

impl<A: Send + 'static> Leader<A> {
    /// Claims, executes and records in one transaction.
    pub(super) async fn transact(
        &mut self,
        transactions: &dyn TransactionalStore,
        claim: Claim,
        reply: &mut Option<Reply<A>>,
    ) -> AttemptResult<A> {
        let (requested_at, replaces) = (self.node.clock.elapsed(), claim.replaces);
        let (number, transaction) = match self.begin(transactions, claim).await {
            Ok(BeginResult::Open { attempt, transaction }) => (attempt, transaction),
            Ok(BeginResult::Exists(snapshot)) => return AttemptResult::Exists { snapshot, requested_at },
            Ok(BeginResult::Busy) => return AttemptResult::Busy,
            Err(shared) => return AttemptResult::Reply(shared),
        };
        let is_new = replaces.is_none_or(|expected| expected.expired);
        self.on_granted(number, replaces);
        self.guard.recoverable = true; // A retry finds out whether it committed.
        fault::point("after_claim").await;
        if is_new {
            self.guard.flight.set_fingerprint(&self.call().fingerprint);
        }
        self.guard.flight.set_phase(Phase::Running);
        let result = self.execute_in(transaction, number, reply).await;
        match result {
            AttemptResult::Executed(Execution::Released(_)) => AttemptResult::Executed(Execution::Released(replaces)),
            AttemptResult::Executed(Execution::Finished {
                shared: SharedOutcome::Recorded { retryable: false, .. },
                ..
            }) if is_new => {
                self.count_new_record();
                result
            }
            result => result,
        }
    }

    /// Begins a transaction. During a busy wait, the call is traced in the wait span, and any
    /// result except `Busy` ends the wait.
    async fn begin(
        &mut self,
        transactions: &dyn TransactionalStore,
        claim: Claim,
    ) -> Result<BeginResult, SharedOutcome> {
        let id = self.guard.id;
        let pending = timeout(self.node.settings.store_timeout, transactions.begin(claim));
        let span = self.busy.as_ref().map_or_else(|| spans::claim(&self.span, id), |busy| busy.span.clone());
        let result = match pending.instrument(span.clone()).await {
            Ok(Ok(result)) => Ok(result),
            Ok(Err(StoreError::Corrupt(error))) => {
                tracing::error!(parent: &self.span, operation = %id, %error, "cannot read record");
                Err(SharedOutcome::Unreadable)
            }
            Ok(Err(error)) => {
                tracing::warn!(parent: &self.span, operation = %id, %error, "cannot begin transaction");
                Err(SharedOutcome::StoreUnavailable)
            }
            Err(_) => {
                tracing::warn!(parent: &self.span, operation = %id, "beginning a transaction exceeded store_timeout");
                Err(SharedOutcome::StoreUnavailable)
            }
        };
        if self.busy.is_none() || !matches!(result, Ok(BeginResult::Busy)) {
            spans::on_begin(&span, result.as_ref());
            self.busy = None;
        }
        result
    }

    async fn execute_in(
        &mut self,
        transaction: Box<dyn Transaction>,
        number: u32,
        reply: &mut Option<Reply<A>>,
    ) -> AttemptResult<A> {
        let id = self.guard.id;
        let handle = Some(TransactionHandle(transaction.handle()));
        let policy = Arc::clone(&self.policy);
        let attempt =
            Attempt { id, number, previous_state: self.previous_state, policy, transaction: handle, claim: None };
        let slot = Slot::default();
        let span = spans::execute(&self.span, id, &self.policy.route, number);
        let action = match self.run_handler(attempt).instrument(span.clone()).await {
            ExecutionResult::Deferred(deferred) => {
                let slot = Arc::clone(&slot);
                // The callback continues the execution span.
                let callback: BeforeCommit = Box::new(move |connection| {
                    let handled = HandlerOutcome::new(span.in_scope(|| deferred(connection)), id);
                    handled.record_in_span(&span);
                    let action = handled.action();
                    *slot.lock() = Some(handled);
                    action
                });
                TransactionAction::BeforeCommit(callback)
            }
            result => {
                let handled = HandlerOutcome::new(result, id);
                handled.record_in_span(&span);
                drop(span);
                let action = handled.action();
                *slot.lock() = Some(handled);
                action
            }
        };
        if fault::broken("answer_before_record")
            && let Some(HandlerOutcome::Responded { first, class, .. }) = slot.lock().take()
        {
            send_reply(reply, Some(CallOutcome::Executed { first, class }));
        }
        let span = spans::finish_transaction(&self.span, id);
        fault::point("before_record").await;
        let requested_at = self.node.clock.elapsed();
        let settings = &self.node.settings;
        let rolls_back = matches!(action, TransactionAction::RollBack);
        let time_limit = if rolls_back { settings.store_timeout } else { settings.record_retry };
        let result = timeout(time_limit, transaction.finish(action)).instrument(span.clone()).await;
        let handled = slot.lock().take();
        let commits = handled.as_ref().map(HandlerOutcome::commits);
        spans::on_transaction_finish(&span, &result, commits);
        drop(span);
        let commits = commits.unwrap_or(true);
        fault::point("before_reply").await;
        match result {
            Ok(Ok(TransactionResult::RecordExists(snapshot))) => AttemptResult::Exists { snapshot, requested_at },
            Ok(Ok(TransactionResult::RetryableConflict)) => self.on_conflict(handled),
            Ok(Ok(TransactionResult::Recorded { .. })) if commits => AttemptResult::Executed(self.on_commit(handled)),
            Ok(Ok(TransactionResult::Recorded { .. })) => {
                tracing::error!(operation = %id, "transaction was committed instead of rolled back");
                AttemptResult::Executed(finished(SharedOutcome::Unknown { recoverable: true }))
            }
            Ok(Err(StoreError::MayHaveBeenApplied(error))) if rolls_back => {
                tracing::error!(operation = %id, %error, "transaction may have been committed before its rollback");
                AttemptResult::Executed(finished(SharedOutcome::Unknown { recoverable: true }))
            }
            // Even a failed rollback leaves nothing committed.
            Ok(_) | Err(_) if !commits => AttemptResult::Executed(self.on_rollback(handled)),
            Ok(Ok(TransactionResult::RolledBack)) => {
                tracing::error!(operation = %id, "transaction was rolled back instead of committed");
                AttemptResult::Executed(finished(SharedOutcome::NotExecuted))
            }
            Ok(Err(StoreError::MayHaveBeenApplied(_))) if fault::broken("unsettled_commits") => {
                AttemptResult::Executed(self.on_commit(handled))
            }
            Ok(Err(StoreError::MayHaveBeenApplied(error))) => {
                tracing::error!(operation = %id, %error, "cannot determine whether the transaction committed");
                AttemptResult::Executed(finished(SharedOutcome::Unknown { recoverable: true }))
            }
            Ok(Err(error)) => {
                tracing::warn!(operation = %id, %error, "cannot commit transaction");
                AttemptResult::Executed(finished(SharedOutcome::StoreUnavailable))
            }
            Err(_) => {
                tracing::error!(operation = %id, "finishing a transaction exceeded record_retry");
                AttemptResult::Executed(finished(SharedOutcome::Unknown { recoverable: true }))
            }
        }
    }

    fn on_commit(&self, handled: Option<HandlerOutcome<A>>) -> Execution<A> {
        match handled {
            Some(HandlerOutcome::Responded { first, rest, response, class }) => {
                self.respond(first, rest, response, class)
            }
            // Only an injected fault or a store bug gets here. A retry reads the record.
            Some(HandlerOutcome::NotExecuted | HandlerOutcome::Aborted) | None => {
                finished(SharedOutcome::Unknown { recoverable: true })
            }
        }
    }

    fn on_rollback(&self, handled: Option<HandlerOutcome<A>>) -> Execution<A> {
        match handled {
            Some(HandlerOutcome::Responded { first, rest, response, .. }) => {
                self.respond(first, rest, response, ResponseClass::Failed)
            }
            Some(HandlerOutcome::NotExecuted) => Execution::Released(None),
            Some(HandlerOutcome::Aborted) | None => finished(SharedOutcome::NotExecuted),
        }
    }

    /// Builds the outcomes for the leader's caller and the waiters.
    fn respond(
        &self,
        first: A,
        rest: Option<BoxFuture<'static, ()>>,
        response: Arc<RecordedResponse>,
        class: ResponseClass,
    ) -> Execution<A> {
        if let Some(rest) = rest {
            self.node.executions.spawn(self.node.abort.clone().run_until_cancelled_owned(rest));
        }
        let retryable = class == ResponseClass::Failed;
        let shared = SharedOutcome::Recorded { response, waited: true, retryable };
        Execution::Finished { caller: Some(CallOutcome::Executed { first, class }), shared }
    }

    /// Retries after a conflict. At the limit, returns the handler's error response, which probably
    /// describes the conflict. A success response is never returned, since nothing committed.
    fn on_conflict(&mut self, handled: Option<HandlerOutcome<A>>) -> AttemptResult<A> {
        if self.conflict_retries < MAX_CONFLICT_RETRIES && !self.node.abort.is_cancelled() {
            self.conflict_retries += 1;
            return AttemptResult::RetryableConflict;
        }
        tracing::warn!(parent: &self.span, operation = %self.guard.id, "too many transaction conflicts; nothing was executed");
        match handled {
            Some(handled @ HandlerOutcome::Responded { .. }) if handled.is_error() => {
                AttemptResult::Executed(self.on_rollback(Some(handled)))
            }
            _ => AttemptResult::Executed(finished(SharedOutcome::StoreUnavailable)),
        }
    }

    /// Gives the conflicting transaction time to finish.
    pub(super) async fn back_off(&self) {
        self.node.abort.run_until_cancelled(sleep(backoff(self.conflict_retries))).await;
    }

    /// Sleeps before polling a busy claim again, without holding a connection or a permit. Returns
    /// `false` once no caller is waiting.
    pub(super) async fn wait_busy(&mut self, reply: &mut Option<Reply<A>>) -> bool {
        let busy = self.busy.get_or_insert_with(|| BusyWait {
            polls: 0,
            span: spans::wait(&self.span, self.guard.id),
            timer: self.wait_timer.as_ref().map(Stopwatch::start),
        });
        let polls = busy.polls;
        busy.polls += 1;
        let deadline = self.arrived + self.policy.timing.wait;
        let remaining = deadline.saturating_duration_since(Instant::now());
        let delay = if reply.is_some() { backoff(polls).min(remaining) } else { backoff(polls) };
        self.node.abort.run_until_cancelled(sleep(delay)).await;
        // The leader's caller is a duplicate here, so the `wait` timeout applies.
        if reply.as_ref().is_some_and(|reply| reply.is_closed() || Instant::now() >= deadline) {
            busy.timer = None;
            send_reply(reply, Some(CallOutcome::InProgress));
        }
        if reply.is_none() && !self.node.abort.is_cancelled() {
            *reply = self.next_successor();
        }
        let keep_waiting = reply.is_some() && !self.node.abort.is_cancelled();
        if !keep_waiting && let Some(busy) = self.busy.take() {
            spans::set_outcome(&busy.span, "in_progress", false);
        }
        keep_waiting
    }
}
