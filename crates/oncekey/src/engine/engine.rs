//! The engine's public API.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use oncekey_core::{Fingerprint, OwnerId, RecordId, Timestamp};
use oncekey_store::{Clock, RecordSnapshot, StoreError, StoreHandle};
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::engine::call::{Call, CallOutcome, SharedOutcome};
use crate::engine::dispatcher::Dispatcher;
use crate::engine::node::Node;
use crate::engine::poller::PollResult;
use crate::engine::settings::Settings;
use crate::engine::worker::{self, ResumeFn};

/// The delay after a failed poll in [`Engine::wait_for_record`].
const POLL_RETRY_DELAY: Duration = Duration::from_millis(500);

/// Executes each operation at most once. Clones share their state. `A` is the response type
/// returned to the original caller.
pub struct Engine<A> {
    dispatcher: Dispatcher<A>,
}

impl<A> Clone for Engine<A> {
    fn clone(&self) -> Self {
        Self { dispatcher: self.dispatcher.clone() }
    }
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
        Ok(Self { dispatcher: Dispatcher::new(node) })
    }

    /// Executes the call or returns its recorded outcome. Dropping the future does not cancel execution.
    ///
    /// A duplicate returns within the policy's `wait`, and the call that executes returns within
    /// `response_timeout`. A call that fails open returns when its handler finishes.
    pub fn run(&self, call: Call<A>) -> impl Future<Output = CallOutcome<A>> + Send {
        self.dispatcher.run(Box::new(call))
    }

    /// Returns a replay if this node has cached the record and its fingerprint equals `fingerprint`.
    ///
    /// [`run`](Self::run) would return the same replay. Checking first only saves building a [`Call`].
    pub fn cached_replay(&self, id: RecordId, fingerprint: &Fingerprint) -> Option<SharedOutcome> {
        self.dispatcher.cached_replay(id, fingerprint)
    }

    /// Starts executing queued operations, at most `workers` at a time. Call this only once.
    /// Does nothing if the store has no queue.
    pub fn spawn_workers(&self, workers: usize, resume: ResumeFn<A>) {
        self.set_workers(workers);
        self.node().spawn_background(worker::run(self.dispatcher.clone(), resume));
    }

    /// Changes the limit given to [`spawn_workers`](Self::spawn_workers). Running operations finish.
    /// With zero, this node starts no queued operations.
    pub fn set_workers(&self, workers: usize) {
        self.node().workers.store(workers, Ordering::Relaxed);
        self.node().enqueued.notify_one();
    }

    /// Returns the record once `is_done` accepts it or `deadline` passes. Waiting holds no store
    /// connection. Returns immediately if the waiter limit is reached.
    pub async fn wait_for_record(
        &self,
        id: RecordId,
        deadline: Instant,
        is_done: impl Fn(&RecordSnapshot) -> bool + Send + Sync,
    ) -> Result<Option<RecordSnapshot>, StoreError> {
        let node = self.node();
        let snapshot = node.read(id).await?;
        let Some(found) = &snapshot else { return Ok(None) };
        if is_done(found) || Instant::now() >= deadline {
            return Ok(snapshot);
        }
        let Some(slot) = node.waiters.try_acquire(found.record.identity.scope().into(), None) else {
            return Ok(snapshot);
        };
        let mut slot = std::pin::pin!(slot.hold());
        loop {
            let polled = tokio::select! {
                polled = timeout_at(deadline, node.poller.poll(id)) => polled,
                never = &mut slot => match never {},
            };
            match polled {
                Ok(PollResult::Found(snapshot)) if !is_done(&snapshot) => {}
                Ok(PollResult::Unavailable) => sleep_until(deadline.min(Instant::now() + POLL_RETRY_DELAY)).await,
                Ok(PollResult::Found(_) | PollResult::Missing) | Err(_) => return node.read(id).await,
            }
        }
    }

    /// Applies new values for `max_inflight`, `max_waiters_total`, `max_queue_size`, `replay_cache_ttl`, `sweep_interval` and
    /// `sweep_batch_size`. Lower limits take effect as running and waiting calls finish.
    pub fn reconfigure(&self, settings: &Settings) {
        self.node().reconfigure(settings);
    }

    /// Returns the store, wrapped so that calls appear in this node's metrics.
    pub fn store(&self) -> StoreHandle {
        self.node().store.clone()
    }

    /// Returns the owner ID of this process.
    pub fn owner(&self) -> OwnerId {
        self.node().owner
    }

    /// Returns the number of calls waiting for another call's execution.
    pub fn waiters(&self) -> usize {
        self.node().waiters.count()
    }

    /// Removes a record from the replay cache. Call this after resolving or purging it.
    pub fn invalidate(&self, id: RecordId) {
        self.node().cache.invalidate(id);
    }

    /// Returns whether the store's clock agreed with this node's elapsed time when the node last read
    /// it. Records do not expire while that clock is ahead.
    pub fn trusts_clock(&self) -> bool {
        self.node().store_time.is_trusted()
    }

    /// Like [`trusts_clock`](Self::trusts_clock), but checks `now`, a reading that the caller has just
    /// taken from the store's clock. This detects a jump that the node has not seen yet. Sweeping with
    /// an untrusted reading can delete unexpired records.
    pub fn is_store_time_trusted(&self, now: Timestamp) -> bool {
        self.node().store_time.would_trust(now, self.node().clock.elapsed())
    }

    /// Waits up to `drain` for running executions, marks the rest unknown and releases the lease.
    /// Returns the number of aborted executions. Stop submitting calls first.
    pub async fn shutdown(&self, drain: Duration) -> usize {
        self.node().shutdown(drain).await
    }

    fn node(&self) -> &Node {
        &self.dispatcher.node
    }
}
