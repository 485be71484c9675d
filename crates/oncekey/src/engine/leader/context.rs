//! The state and result types that the leader shares with its steps.
//!
//! A *flight* is the group of concurrent calls for one record on this node. Its *caller* is the call
//! that the leader executes, and the others are *waiters*.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use oncekey_core::policy::Policy;
use oncekey_core::{Cause, RecordId};
use oncekey_store::RecordSnapshot;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};
use tracing::Span;

use crate::engine::attempt::{Attempt, NotExecuted};
use crate::engine::call::{CallOutcome, ExecutionResult, Handler, SharedOutcome};
use crate::engine::claim::ClaimError;
use crate::engine::node::Node;
use crate::engine::single_flight::LeaderGuard;
use crate::engine::stopwatch::Stopwatch;

/// The state that every step of a leader needs. It holds no request data.
pub(super) struct Context<A> {
    pub(super) node: Arc<Node>,
    pub(super) guard: LeaderGuard<A>,
    pub(super) policy: Arc<Policy>,
    pub(super) caller: Caller<A>,
    /// The parent of the leader's spans. It is never entered, so that it ends with the response.
    pub(super) span: Span,
}

impl<A> Context<A> {
    pub(super) fn id(&self) -> RecordId {
        self.guard.id
    }

    /// Returns when the caller stops waiting for another call's execution.
    pub(super) fn wait_deadline(&self) -> Instant {
        self.caller.arrived + self.policy.timing.duplicate_wait()
    }

    /// Replies "in progress" and returns `true` if the caller is gone or past its wait deadline.
    pub(super) fn expire_caller(&mut self) -> bool {
        let expired = !self.caller.is_listening() || Instant::now() >= self.wait_deadline();
        if expired {
            self.caller.send(SharedOutcome::InProgress.into());
        }
        expired
    }

    /// Returns the deadline of an execution that starts now.
    pub(super) fn execution_deadline(&self) -> Instant {
        Instant::now() + self.policy.timing.upstream_timeout
    }

    /// Calls the handler, unless the node is shutting down.
    pub(super) async fn run_handler(
        &self,
        handler: Handler<A>,
        attempt: Attempt,
        deadline: Instant,
    ) -> ExecutionResult<A> {
        if self.node.abort.is_cancelled() {
            return ExecutionResult::NotExecuted(NotExecuted::because("the node is shutting down"));
        }
        // Call the closure inside the future, because the call itself can panic.
        self.supervise(deadline, async move { handler(attempt).await })
            .await
            .unwrap_or_else(|(cause, reason)| ExecutionResult::Ambiguous(cause, reason))
    }

    /// Runs application code. A panic, a timeout or a shutdown is returned with a message to log.
    pub(super) async fn supervise<T>(
        &self,
        deadline: Instant,
        handler: impl Future<Output = T>,
    ) -> Result<T, (Cause, String)> {
        tokio::select! {
            biased; // Prefer a finished result over cancellation.
            result = timeout_at(deadline, AssertUnwindSafe(handler).catch_unwind()) => match result {
                Ok(Ok(result)) => Ok(result),
                Ok(Err(_)) => Err((Cause::HandlerFailed, "the handler panicked".to_owned())),
                Err(_) => Err((Cause::Timeout, "the handler exceeded upstream_timeout".to_owned())),
            },
            () = self.node.abort.cancelled() => Err((Cause::Shutdown, "the node shut down during execution".to_owned())),
        }
    }
}

/// The call that the leader works for.
pub(super) struct Caller<A> {
    /// `None` once the reply is sent.
    pub(super) reply: Option<oneshot::Sender<CallOutcome<A>>>,
    /// When the call arrived.
    pub(super) arrived: Instant,
    pub(super) wait_timer: Arc<Stopwatch>,
}

impl<A> Caller<A> {
    pub(super) fn needs_reply(&self) -> bool {
        self.reply.is_some()
    }

    /// Returns whether a reply would still be received.
    pub(super) fn is_listening(&self) -> bool {
        self.reply.as_ref().is_some_and(|reply| !reply.is_closed())
    }

    /// Replies at most once. A closed receiver is fine, because a retry reads the record.
    pub(super) fn send(&mut self, outcome: CallOutcome<A>) {
        if let Some(reply) = self.reply.take() {
            let _ = reply.send(outcome);
        }
    }
}

/// The replies that end a flight.
pub(super) struct Replies<A> {
    /// The outcome for the leader's caller. With `None`, the caller is treated like a waiter.
    pub(super) caller: Option<CallOutcome<A>>,
    pub(super) waiters: SharedOutcome,
    /// If set, the waiters do not receive `waiters`. The oldest one becomes the leader and runs its
    /// own call.
    pub(super) hand_over: bool,
}

impl<A> Replies<A> {
    /// Gives `outcome` only to the caller, and makes the oldest waiter the next leader.
    pub(super) fn hand_over(outcome: SharedOutcome) -> Self {
        Self { hand_over: true, ..outcome.into() }
    }
}

impl<A> From<SharedOutcome> for Replies<A> {
    fn from(outcome: SharedOutcome) -> Self {
        Self { caller: None, waiters: outcome, hand_over: false }
    }
}

/// The leader's next step after an attempt to claim and execute.
pub(super) enum Next<A> {
    Finish(Replies<A>),
    /// A record exists. `requested_at` is this node's elapsed time from before it was read.
    Decide {
        snapshot: Box<RecordSnapshot>,
        requested_at: Duration,
    },
    /// The store failed without revealing anything about the record.
    TryFailOpen,
}

impl<A> Next<A> {
    /// Finishes with the same outcome for all calls.
    pub(super) fn reply(outcome: SharedOutcome) -> Self {
        Self::Finish(outcome.into())
    }
}

impl<A> From<ClaimError> for Next<A> {
    fn from(error: ClaimError) -> Self {
        match error {
            ClaimError::Unavailable => Self::TryFailOpen,
            ClaimError::Cancelled => Self::reply(SharedOutcome::InProgress),
            ClaimError::Expired => Self::reply(SharedOutcome::StoreUnavailable),
            ClaimError::Unreadable => Self::reply(SharedOutcome::Unreadable),
        }
    }
}
