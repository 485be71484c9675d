//! Workers that execute queued operations (protocol rules L5, L6).
//!
//! Any number of nodes can run workers. A reservation hides an operation from other workers for one
//! lease, but only the claim decides which node executes it. If a node dies, its unstarted
//! operations stay queued and its started ones become unknown. The next worker to reserve them
//! handles both.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::policy::Policy;
use oncekey_core::{EffectiveState, Event, Record, RecordId, RecordedResponse, effective_state};
use oncekey_store::{Outcome, RecordSnapshot, ReservedOperation, RetrySchedule, StoreError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};
use tracing::Span;

use crate::leader::Leader;
use crate::node::Node;
use crate::poller::PollResult;
use crate::single_flight::{LeaderGuard, Phase, Role, SharedOutcome};
use crate::{Call, CallOutcome, Engine, ExecutionMode, random};

/// Rebuilds a call from a queued request. The error is logged, so it must not contain request data.
pub type ResumeFn<A> = Arc<dyn Fn(&ReservedOperation) -> Result<Call<A>, String> + Send + Sync>;

/// How often an idle node polls the queue.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The initial and maximum delay between attempts.
const BACKOFF: (Duration, Duration) = (Duration::from_secs(1), Duration::from_mins(5));

const UNREACHABLE_DELAY: Duration = Duration::from_secs(2);

/// Returns the exponential backoff after `attempt`, with 50–100% jitter.
pub(crate) fn backoff_after(attempt: u32) -> Duration {
    jittered(BACKOFF.1.min(BACKOFF.0.saturating_mul(1 << attempt.saturating_sub(1).min(16))))
}

/// Returns the delay after an attempt that never reached the upstream.
pub(crate) fn unreachable_backoff() -> Duration {
    jittered(UNREACHABLE_DELAY)
}

fn jittered(max: Duration) -> Duration {
    let [random, ..] = random::bits();
    max / 2 + max / 2 * u32::from(random) / u32::from(u8::MAX)
}

impl<A: Send + 'static> Engine<A> {
    /// Starts executing queued operations, at most `workers` at a time. Call this only once.
    pub fn spawn_workers(&self, workers: usize, resume: ResumeFn<A>) {
        let node = Arc::clone(&self.node);
        self.node.spawn_background(async move { node.run_workers(workers, resume).await });
    }

    /// Returns the record once `is_done` accepts it or `deadline` passes. Waiting holds no store
    /// connection. Returns immediately if the waiter limit is reached.
    pub async fn wait_for_record(
        &self,
        id: RecordId,
        deadline: Instant,
        is_done: impl Fn(&RecordSnapshot) -> bool + Send + Sync,
    ) -> Result<Option<RecordSnapshot>, StoreError> {
        let node = &self.node;
        let snapshot = node.read(id).await?;
        if snapshot.as_ref().is_none_or(&is_done) || Instant::now() >= deadline {
            return Ok(snapshot);
        }
        let Some(_waiter) = node.flights.add_detached_waiter() else { return Ok(snapshot) };
        loop {
            match timeout_at(deadline, node.poller.poll(id)).await {
                Ok(PollResult::Found(snapshot)) if !is_done(&snapshot) => {}
                Ok(PollResult::Unavailable) => sleep_until(deadline.min(Instant::now() + POLL_INTERVAL)).await,
                Ok(PollResult::Found(_) | PollResult::Missing) | Err(_) => return node.read(id).await,
            }
        }
    }
}

impl<A: Send + 'static> Node<A> {
    async fn read(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        let read = timeout(self.settings.store_timeout, self.store.get(id)).await;
        read.unwrap_or_else(|_| Err(StoreError::NotApplied("reading the record exceeded store_timeout".into())))
    }

    async fn run_workers(self: Arc<Self>, workers: usize, resume: ResumeFn<A>) {
        let Ok(queue) = self.store.queue() else { return };
        let semaphore = Arc::new(Semaphore::new(workers));
        loop {
            let Ok(first) = Arc::clone(&semaphore).acquire_owned().await else { return };
            let mut permits = vec![first];
            permits.extend(std::iter::from_fn(|| Arc::clone(&semaphore).try_acquire_owned().ok()));
            if self.draining.is_cancelled() {
                return;
            }
            let requested_at = self.clock.elapsed();
            let limit = u32::try_from(permits.len()).unwrap_or(u32::MAX);
            let reserved =
                match timeout(self.settings.store_timeout, queue.reserve_due(limit, self.settings.lease)).await {
                    Ok(Ok(reserved)) => reserved,
                    Ok(Err(error)) => {
                        tracing::warn!(%error, "cannot reserve queued operations");
                        Vec::new()
                    }
                    Err(_) => Vec::new(),
                };
            let queue_drained = reserved.len() < permits.len();
            for (reserved, permit) in reserved.into_iter().zip(permits) {
                self.executions.spawn(Arc::clone(&self).process(reserved, requested_at, Arc::clone(&resume), permit));
            }
            if queue_drained {
                // Local enqueues notify this task. Polling finds those from other nodes.
                let _ = timeout(POLL_INTERVAL, self.enqueued.notified()).await;
            }
        }
    }

    async fn process(
        self: Arc<Self>,
        reserved: ReservedOperation,
        requested_at: Duration,
        resume: ResumeFn<A>,
        permit: OwnedSemaphorePermit,
    ) {
        let record = &reserved.snapshot.record;
        let trusted = self.observe_store_time(reserved.snapshot.now, requested_at);
        if effective_state(record, reserved.snapshot.now, reserved.snapshot.owner_alive, trusted)
            == EffectiveState::Processing
        {
            return; // Another worker is executing it.
        }
        let id = record.identity.id();
        let call = match resume(&reserved) {
            Ok(call) => Call { fingerprint: record.fingerprint.clone(), mode: ExecutionMode::Dequeued, ..call },
            Err(reason) => {
                tracing::error!(operation = %id, why = reason, "this node cannot execute a queued operation; leaving it queued");
                return;
            }
        };
        let Some(guard) = self.become_leader(&call).await else { return };
        let flight = Arc::clone(&guard.flight);
        let in_transaction = call.transactions.is_some();
        let policy = Arc::clone(&call.policy);
        let (reply, receiver) = oneshot::channel();
        let leader = Leader::new(Arc::clone(&self), guard, call, Instant::now(), Span::none());
        leader.with_reserved(reserved.snapshot.clone(), requested_at).run(reply).await;
        let Phase::Finished(shared) = flight.watch().borrow().clone() else { return };
        match &shared {
            // The operation will never run again, so delete its request.
            SharedOutcome::Unknown { recoverable: false } => {
                if let Ok(queue) = self.store.queue()
                    && let Err(error) = queue.discard(id, reserved.queue_token).await
                {
                    tracing::warn!(operation = %id, %error, "cannot discard a queued request that will not be executed");
                }
            }
            // A rollback leaves the operation queued.
            SharedOutcome::Recorded { retryable: true, response, .. } if in_transaction => {
                self.on_rollback(record, &policy, Some(Arc::clone(response))).await;
            }
            SharedOutcome::NotExecuted if in_transaction => self.on_rollback(record, &policy, None).await,
            _ => {}
        }
        if let Ok(CallOutcome::NotExecuted) = receiver.await {
            // Hold the permit so that the backlog does not flood an unavailable upstream.
            self.draining.run_until_cancelled(sleep(unreachable_backoff())).await;
        }
        drop(permit);
    }

    /// Counts a rolled-back attempt. Reschedules the operation or, at the attempt limit, fails it
    /// with its last response.
    async fn on_rollback(&self, record: &Record, policy: &Policy, response: Option<Arc<RecordedResponse>>) {
        let (id, attempts) = (record.identity.id(), record.attempts + 1);
        if attempts < policy.max_attempts {
            self.recorder
                .reschedule(id, record.token, RetrySchedule { delay: backoff_after(attempts), attempts })
                .await;
        } else {
            self.recorder.write(id, record.token, Outcome { event: Event::Fail, response }).await;
        }
    }

    /// Starts a flight, first waiting for any client's flight on the same record.
    async fn become_leader(&self, call: &Call<A>) -> Option<LeaderGuard<A>> {
        loop {
            let flight = match self.flights.join(call.identity.id(), &call.fingerprint) {
                Role::Leader(guard) => return Some(guard),
                Role::Follower(flight) => flight,
            };
            let mut phase = flight.watch();
            let finished = phase.wait_for(|phase| matches!(phase, Phase::Finished(_)));
            // The reservation expires after one lease.
            timeout(self.settings.lease, finished).await.ok()?.ok()?;
            drop(phase);
            tokio::task::yield_now().await;
        }
    }
}
