//! The engine's public API.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Fingerprint, OwnerId, RecordId, Timestamp};
use oncekey_store::{Clock, StoreError, StoreHandle};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout_at};
use tracing::{Instrument as _, Span};

use crate::leader::Leader;
use crate::node::Node;
use crate::single_flight::{Flight, LeaderGuard, Phase, Role};
use crate::{Call, CallOutcome, ExecutionMode, Settings, fault, spans};

/// Executes each operation at most once. Clones share their state. `A` is the response type
/// returned to the original caller.
pub struct Engine<A> {
    pub(crate) node: Arc<Node<A>>,
}

impl<A> Clone for Engine<A> {
    fn clone(&self) -> Self {
        Self { node: Arc::clone(&self.node) }
    }
}

enum FollowResult<A> {
    Finished(CallOutcome<A>),
    /// The flight ended without an outcome that applies to this call.
    Rejoin(Box<Call<A>>),
}

impl<A: Send + 'static> Engine<A> {
    /// Registers this process with the store and starts the background tasks. Must be called within
    /// a Tokio runtime. On error, no tasks are left running.
    pub async fn start(
        store: impl Into<StoreHandle>,
        clock: Arc<dyn Clock>,
        settings: Settings,
    ) -> Result<Self, StoreError> {
        let node = Node::start(store.into(), clock, settings).await?;
        Ok(Self { node })
    }

    /// Executes the call or returns its recorded outcome. Dropping the future does not cancel execution.
    ///
    /// Returns within `wait` for a duplicate and within `answer_timeout` for the leader. A call
    /// that fails open returns when its handler finishes.
    pub async fn run(&self, call: Call<A>) -> CallOutcome<A> {
        let arrived = Instant::now();
        let deadline = arrived + call.policy.timing.wait;
        let id = call.identity.id();
        let mut call = call;
        loop {
            if let Some(outcome) = self.cached(id, &call) {
                return outcome;
            }
            match self.node.flights.join(id, &call.fingerprint) {
                Role::Leader(guard) => return self.lead(guard, call, arrived).await,
                // Boxed to keep the leader's future small.
                Role::Follower(flight) => match Box::pin(self.follow_traced(&flight, call, deadline)).await {
                    FollowResult::Finished(outcome) => return outcome,
                    FollowResult::Rejoin(returned) => call = *returned,
                },
            }
        }
    }

    /// Applies new values for `max_inflight`, `max_waiters_all`, `cache_for`, `sweep_every` and
    /// `sweep_batch`. Lower limits take effect as running and waiting calls finish.
    pub fn reconfigure(&self, settings: &Settings) {
        self.node.reconfigure(settings);
    }

    /// Returns the store, wrapped so that calls appear in this node's metrics.
    pub fn store(&self) -> StoreHandle {
        self.node.store.clone()
    }

    /// Returns the owner ID of this process.
    pub fn owner(&self) -> OwnerId {
        self.node.owner
    }

    /// Returns the number of calls waiting for another call's execution.
    pub fn waiters(&self) -> usize {
        self.node.flights.waiters()
    }

    /// Removes a record from the replay cache. Call this after resolving or purging it.
    pub fn invalidate(&self, id: RecordId) {
        self.node.cache.invalidate(id);
    }

    /// Returns whether the store's clock agrees with this node's elapsed time. Records do not
    /// expire while it is ahead.
    pub fn trusts_clock(&self) -> bool {
        self.node.trusts_clock()
    }

    /// Returns whether a fresh reading of the store's clock agrees with this node's elapsed time.
    /// Sweeping with an untrusted reading can delete unexpired records.
    pub fn is_store_time_trusted(&self, now: Timestamp) -> bool {
        self.node.is_store_time_trusted(now)
    }

    /// Waits up to `drain` for running executions, marks the rest unknown and releases the lease.
    /// Returns the number of aborted executions. Stop submitting calls first.
    pub async fn shutdown(&self, drain: Duration) -> usize {
        self.node.shutdown(drain).await
    }

    fn cached(&self, id: RecordId, call: &Call<A>) -> Option<CallOutcome<A>> {
        let cached = self.node.cache.get(id, self.node.clock.elapsed())?;
        if !same_operation(call, &cached.fingerprint) {
            return Some(CallOutcome::Mismatch);
        }
        self.node.replays.count(id);
        Some(CallOutcome::Replayed { response: Arc::clone(&cached.response), waited: false, retryable: false })
    }

    async fn lead(&self, guard: LeaderGuard<A>, call: Call<A>, arrived: Instant) -> CallOutcome<A> {
        let deadline = arrived + call.policy.timing.answer_timeout;
        let flight = Arc::clone(&guard.flight);
        let recoverable = call.policy.can_recover(0) || call.transactions.is_some();
        let (reply, mut receiver) = oneshot::channel();
        // Boxed early because spawning would copy this large future several times.
        let leader = Box::pin(Leader::new(Arc::clone(&self.node), guard, call, arrived, Span::current()).run(reply));
        if fault::broken("tie_to_client") {
            leader.await;
        } else {
            self.node.executions.spawn(leader);
        }
        let outcome = match timeout_at(deadline, &mut receiver).await {
            Ok(outcome) => outcome,
            // No permit became available, so nothing was claimed.
            Err(_) if flight.is_awaiting_permit() => return CallOutcome::Overloaded,
            // A fail-open response cannot be replayed later, so keep waiting, up to `upstream_timeout`.
            Err(_) if flight.is_failing_open() => receiver.await,
            Err(_) => return CallOutcome::InProgress,
        };
        // A closed channel means that the leader panicked. Its guard marks the record unknown.
        outcome.unwrap_or(CallOutcome::Unknown { recoverable })
    }

    async fn follow_traced(&self, flight: &Arc<Flight<A>>, call: Call<A>, deadline: Instant) -> FollowResult<A> {
        let span = spans::wait(&Span::current(), call.identity.id());
        let result = self.follow(flight, call, deadline).instrument(span.clone()).await;
        let outcome = match &result {
            FollowResult::Rejoin(_) => "again",
            FollowResult::Finished(CallOutcome::Replayed { .. }) => "answered",
            FollowResult::Finished(CallOutcome::Executed { .. }) => "inherited",
            FollowResult::Finished(CallOutcome::InProgress | CallOutcome::Accepted { .. }) => "in_progress",
            FollowResult::Finished(CallOutcome::Mismatch) => "mismatch",
            FollowResult::Finished(_) => "unanswered",
        };
        spans::set_outcome(&span, outcome, false);
        result
    }

    async fn follow(&self, flight: &Arc<Flight<A>>, call: Call<A>, deadline: Instant) -> FollowResult<A> {
        let compared_with = flight.fingerprint();
        if !same_operation(&call, &compared_with) || matches!(call.mode, ExecutionMode::Enqueue(_)) {
            return follow_until_claimed(flight, call, deadline).await;
        }
        let (id, wait_timer) = (call.identity.id(), Arc::clone(&call.wait_timer));
        let Some(mut waiter) = self.node.flights.add_waiter(flight, call.policy.max_waiters) else {
            return FollowResult::Finished(CallOutcome::InProgress);
        };
        drop(call); // Waiters must not hold a request body.
        let _timer = wait_timer.start();
        let mut phase = flight.watch();
        let mut may_succeed_leader = true;
        loop {
            if let Phase::Finished(shared) = phase.borrow_and_update().clone() {
                // A successor receives its own outcome before the flight ends.
                if let Ok(outcome) = waiter.reply.try_recv() {
                    return FollowResult::Finished(outcome);
                }
                // The record uses another recipe, and the body needed to recompute the fingerprint
                // is gone. The client must retry.
                if flight.fingerprint().recipe() != compared_with.recipe() {
                    return FollowResult::Finished(CallOutcome::InProgress);
                }
                let outcome = CallOutcome::from(shared);
                if let CallOutcome::Replayed { .. } = outcome {
                    self.node.replays.count(id);
                }
                return FollowResult::Finished(outcome);
            }
            tokio::select! {
                biased;
                received = &mut waiter.reply, if may_succeed_leader => match received {
                    Ok(outcome) => return FollowResult::Finished(outcome),
                    Err(_) => may_succeed_leader = false,
                },
                // The channel closes only after the flight has finished, which the check above handles.
                _ = phase.changed() => {}
                () = sleep_until(deadline) => return FollowResult::Finished(CallOutcome::InProgress),
            }
        }
    }
}

/// Waits until the record's fingerprint is known. The call retains its body because it may still
/// match under the record's older recipe. An enqueue call returns as soon as the operation is
/// running.
async fn follow_until_claimed<A>(flight: &Flight<A>, call: Call<A>, deadline: Instant) -> FollowResult<A> {
    let mut phase = flight.watch();
    let _timer = call.wait_timer.start();
    loop {
        // Cloned so that the lock is not held while fingerprinting.
        let current = phase.borrow_and_update().clone();
        match current {
            Phase::Running | Phase::FailOpen if !same_operation(&call, &flight.fingerprint()) => {
                return FollowResult::Finished(CallOutcome::Mismatch);
            }
            Phase::Running if matches!(call.mode, ExecutionMode::Enqueue(_)) => {
                return FollowResult::Finished(CallOutcome::Accepted { newly_queued: false });
            }
            Phase::AwaitingPermit | Phase::Claiming | Phase::Running | Phase::FailOpen => {}
            Phase::Finished(_) => return FollowResult::Rejoin(Box::new(call)),
        }
        match timeout_at(deadline, phase.changed()).await {
            Ok(_) => {}
            Err(_) => return FollowResult::Finished(CallOutcome::InProgress),
        }
    }
}

/// Returns whether `call` matches `fingerprint` under that fingerprint's recipe.
pub(crate) fn same_operation<A>(call: &Call<A>, fingerprint: &Fingerprint) -> bool {
    if call.fingerprint.recipe() == fingerprint.recipe() {
        call.fingerprint == *fingerprint
    } else {
        (call.refingerprint)(fingerprint.recipe()) == *fingerprint
    }
}
