//! Runs the handler under a granted claim and records its outcome.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures_util::FutureExt;
use oncekey_core::{State, Token};
use oncekey_store::{ExpectedRecord, RecordSnapshot};
use tokio::time::{Instant, timeout, timeout_at};
use tracing::Instrument as _;

use crate::attempt::ConfirmedClaim;
use crate::claim::ClaimGuard;
use crate::completion::Completion;
use crate::leader::{Leader, Reply};
use crate::recorder::RecordStatus;
use crate::single_flight::SharedOutcome;
use crate::{Attempt, CallOutcome, ExecutionResult, NotExecuted, fault, spans};

/// How the leader's own execution ended.
pub(crate) enum Execution<A> {
    /// The flight is finished. `caller` is `None` if the leader's caller already has a reply.
    Finished { caller: Option<CallOutcome<A>>, shared: SharedOutcome },
    /// Nothing was executed and the record is `failed` or absent, so a waiter may claim it.
    Released(Option<ExpectedRecord>),
}

impl<A: Send + 'static> Leader<A> {
    pub(crate) async fn execute(
        &mut self,
        number: u32,
        claim: Arc<ConfirmedClaim>,
        claim_guard: ClaimGuard<'_>,
        reply: &mut Option<Reply<A>>,
    ) -> Execution<A> {
        let token = claim.token;
        let (id, policy, claim) = (self.guard.id, Arc::clone(&self.policy), Some(claim));
        let span = spans::execute(&self.span, id, &policy.route, number);
        let attempt = Attempt {
            id,
            number,
            previous_state: self.previous_state,
            policy: Arc::clone(&policy),
            transaction: None,
            claim,
        };
        let deadline = Instant::now() + policy.timing.upstream_timeout;
        let mut result = self.run_handler(attempt).instrument(span.clone()).await;
        if let ExecutionResult::Continuing { first, rest } = result {
            // The caller gets the early response and fetches the final one from the record later.
            send_reply(reply, Some(CallOutcome::Started { first }));
            result = self.run_until(deadline, rest).instrument(span.clone()).await;
        }
        spans::on_execute(&span, &result);
        let completion = span.in_scope(|| Completion::new(result, id, self.guard.recoverable));
        drop(span);
        if !matches!(completion.shared, SharedOutcome::NotExecuted) {
            self.call = None;
        }
        let schedule = self.retry_schedule(&completion, number);
        let execution = match schedule {
            Some(schedule) if self.requeue(token, schedule).await => {
                // Waiters learn that the operation is still queued.
                Execution::Finished {
                    caller: Some(completion.first),
                    shared: SharedOutcome::Accepted { newly_queued: false },
                }
            }
            _ => self.record(token, completion, reply).await,
        };
        claim_guard.disarm();
        fault::point("before_reply").await;
        execution
    }

    /// Runs the handler with a timeout. A panic is treated as an ambiguous result.
    pub(crate) async fn run_handler(&self, attempt: Attempt) -> ExecutionResult<A> {
        if self.node.abort.is_cancelled() {
            return ExecutionResult::NotExecuted(NotExecuted::because("the node is shutting down"));
        }
        let deadline = Instant::now() + self.policy.timing.upstream_timeout;
        let handler = Arc::clone(&self.call().handler);
        // Call the closure inside the future, because the call itself can panic.
        self.run_until(deadline, async move { handler(attempt).await }).await
    }

    async fn run_until(
        &self,
        deadline: Instant,
        handler: impl Future<Output = ExecutionResult<A>>,
    ) -> ExecutionResult<A> {
        let handler = AssertUnwindSafe(handler).catch_unwind();
        tokio::select! {
            biased; // Prefer a finished result over cancellation.
            result = timeout_at(deadline, handler) => match result {
                Ok(Ok(result)) => result,
                Ok(Err(_)) => ExecutionResult::Ambiguous("the handler panicked".to_owned()),
                Err(_) => ExecutionResult::Ambiguous("the handler exceeded upstream_timeout".to_owned()),
            },
            () = self.node.abort.cancelled() => ExecutionResult::Ambiguous("the node shut down during execution".to_owned()),
        }
    }

    /// Records the outcome before replying. After `record_timeout`, replies anyway and keeps
    /// retrying the write (protocol rules E2, D3).
    async fn record(&self, token: Token, completion: Completion<A>, reply: &mut Option<Reply<A>>) -> Execution<A> {
        let Completion { mut outcome, first, rest, mut shared } = completion;
        let id = self.guard.id;
        let span = spans::record(&self.span, id, outcome.event);
        let mut first = Some(first);
        if fault::broken("answer_before_record") {
            send_reply(reply, first.take());
        }
        fault::point("before_record").await;
        let time_limit = self.policy.timing.record_timeout;
        let first_write = timeout(time_limit, self.node.recorder.write(id, token, outcome.clone()));
        let first_write = first_write.instrument(span.clone()).await;
        if let Some(rest) = rest {
            self.node.executions.spawn(self.node.abort.clone().run_until_cancelled_owned(rest));
        }
        let status = if let Ok(status) = first_write {
            status
        } else {
            tracing::warn!(parent: &self.span, operation = %id, "outcome not recorded within record_timeout; responding anyway");
            send_reply(reply, first.take());
            let reservation = self.node.recorder.reserve_bytes(&mut outcome);
            if reservation.stripped {
                shared = SharedOutcome::InProgress; // Frees the body. Retries read the record.
            }
            self.node.recorder.write(id, token, outcome.clone()).instrument(span.clone()).await
        };
        spans::on_record(&span, &status);
        let shared = match status {
            RecordStatus::Written if matches!(shared, SharedOutcome::NotExecuted) => {
                return Execution::Released(Some(ExpectedRecord { token, state: State::Failed, expired: false }));
            }
            RecordStatus::Written => shared,
            RecordStatus::Fenced(snapshot) => match snapshot
                .and_then(|snapshot| self.outcome_after_fencing(*snapshot, token))
            {
                // The record was taken over, so all callers get its new outcome.
                Some(shared) => return Execution::Finished { caller: first.map(|_| shared.clone().into()), shared },
                // This response was not recorded, so it must not be replayed to waiters.
                None if matches!(shared, SharedOutcome::Recorded { .. }) => SharedOutcome::InProgress,
                None => shared,
            },
            RecordStatus::Abandoned => SharedOutcome::Unknown { recoverable: self.guard.recoverable },
        };
        Execution::Finished { caller: first, shared }
    }

    /// Returns the outcome of a record that an operator, a probe or another execution has taken over.
    ///
    /// Returns `None` if the record belongs to a different request or still has this token. The
    /// execution's own result applies then.
    fn outcome_after_fencing(&self, snapshot: RecordSnapshot, token: Token) -> Option<SharedOutcome> {
        if snapshot.record.token != token && snapshot.is_encrypted() {
            return Some(SharedOutcome::Unreadable);
        }
        let RecordSnapshot { record, response, .. } = snapshot;
        if record.token == token || record.fingerprint != self.guard.flight.fingerprint() {
            return None;
        }
        let recorded = |retryable| move |response| SharedOutcome::Recorded { response, waited: true, retryable };
        match record.state {
            State::Completed => response.map(recorded(false)),
            State::Processing => Some(SharedOutcome::InProgress),
            State::Failed => Some(response.map_or(SharedOutcome::InProgress, recorded(true))),
            State::Unknown => Some(SharedOutcome::Unknown { recoverable: self.policy.can_recover(record.attempts) }),
        }
    }
}

/// Replies at most once. A closed receiver is fine, because a retry reads the record.
pub(crate) fn send_reply<A>(reply: &mut Option<Reply<A>>, outcome: Option<CallOutcome<A>>) {
    if let Some(outcome) = outcome
        && let Some(reply) = reply.take()
    {
        let _ = reply.send(outcome);
    }
}
