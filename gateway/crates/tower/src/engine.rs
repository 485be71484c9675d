//! Claims, executes, records and replays operations on any store.
//!
//! A *node* is one running process, with one [`Engine`]. The concurrent calls for one record on a node
//! form a *flight*. One of them, the *leader*, calls the store and runs its handler. The others, the
//! *followers*, wait for its reply. Across nodes, the store grants a single *claim*: the exclusive right
//! to execute the operation.
//!
//! | Step | Module |
//! |---|---|
//! | Replay from the cache, or join the flight | this one, `flight`, `follower` |
//! | Claim, execute and record | `leader`, with `writer` for the store calls |
//! | What to do about an existing record | `decide`, a pure function |
//! | What to write and reply after an attempt | `settle`, a pure function |
//! | Continue in the key's next record after a redirect | `redirects` |
//!
//! The leader runs in its own task. If its caller goes away, the handler runs on until it finishes or
//! reaches `upstream_timeout`, and the outcome is recorded for the next retry.
//!
//! Each step is a `tracing` span with the target [`SPAN_TARGET`], nested in the caller's span.

mod attempt;
mod backoff;
mod call;
mod decide;
mod flight;
mod follower;
mod gauges;
mod late_claims;
mod leader;
mod lease;
mod lock;
mod lost_outcomes;
mod node;
mod poller;
mod random;
mod redirects;
mod replay_cache;
mod reply;
mod settings;
mod settle;
mod spans;
mod store_time;
#[cfg(test)]
mod tests;
mod timers;
mod transactional;
mod waiters;
mod writer;

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use oncekey_core::{OperationId, RecordedResponse};
use oncekey_store::{Clock, Event, Outcome, OwnerId, Record, RecordSnapshot, StoreError, StoreHandle, Timestamp};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tracing::Span;

pub use self::attempt::{Attempt, NotExecuted};
use self::call::Answer;
pub use self::call::{AttemptResponse, Call, CallResult, Classified, Failure, Handler};
use self::flight::{LeaderGuard, Role};
use self::follower::Follower;
use self::leader::{Caller, Leader};
use self::node::Node;
pub use self::node::sweep;
use self::poller::PollResult;
pub use self::reply::Reply;
pub(crate) use self::settings::MAX_TIMEOUT;
pub use self::settings::Settings;
pub use self::spans::SPAN_TARGET;
pub use self::timers::Timers;
pub use self::waiters::DisconnectSignal;
pub use crate::body::pace::Pace;
pub use crate::body::stream::ResponseStream;
use crate::future::pin_in_place;
pub use crate::shutdown::ShutdownSignal;

/// The delay after a failed poll in [`Engine::wait_for_record`].
const POLL_RETRY_DELAY: Duration = Duration::from_millis(500);

/// Executes each operation at most once. Clones share their state.
#[derive(Clone)]
pub struct Engine {
    node: Arc<Node>,
}

impl Engine {
    /// Registers this process with the store and starts the background tasks. Must be called within
    /// a Tokio runtime. On error, no tasks are left running.
    pub async fn start(
        store: impl Into<StoreHandle>,
        clock: Arc<dyn Clock>,
        settings: Settings,
    ) -> Result<Self, StoreError> {
        Ok(Self { node: Node::start(store.into(), clock, settings.bounded()).await? })
    }

    /// Returns whether the claim of `attempt` is in this engine's store.
    ///
    /// If another engine made the claim, this reads the record and compares the token, because two engines can use the
    /// same database through separate connections.
    pub(crate) async fn has_claim_of(&self, attempt: &Attempt) -> Result<bool, StoreError> {
        if Arc::ptr_eq(&attempt.lease, &self.node.lease) {
            return Ok(true);
        }
        Ok(self.node.read(attempt.id).await?.is_some_and(|found| found.record.token == attempt.token))
    }

    /// Executes the call or returns its recorded outcome. Dropping the future does not cancel execution.
    ///
    /// A duplicate returns within the policy's `duplicate_wait`. If `response_timeout` is set, the call that executes
    /// returns at most that long after it got its claim. A call that fails open (runs without a claim because the store
    /// is down) returns when its handler finishes.
    pub fn run(&self, call: Call) -> impl Future<Output = CallResult> + Send {
        self.run_with_id(call).map(|(_, result)| result)
    }

    /// Like [`run`](Self::run), and also returns the ID of the record that answered the call.
    ///
    /// A request that follows a redirect has a record of its own, whose ID differs from `call.identity.id()`.
    pub(crate) fn run_with_id(&self, call: Call) -> impl Future<Output = (OperationId, CallResult)> + Send {
        // Box the call, because it is large and would otherwise enlarge each future that it passes through.
        let mut call = Box::new(call);
        call.bound_durations();
        async move {
            let id = call.identity.id();
            let (id, result) = match self.lead_or_follow(call).await {
                (CallResult::Reply(reply), Some(call)) if redirects::may_continue(&reply) => {
                    Box::pin(redirects::follow(self, call, reply)).await
                }
                (result, _) => (id, result),
            };
            if let CallResult::Reply(Reply::Replayed { response, retryable, .. }) = &result {
                self.node.cache.count_replay(id);
                if !retryable {
                    self.count_replayed_error(response);
                }
            }
            (id, result)
        }
    }

    /// Counts the replay of a completed record's response if that is a 5xx (protocol rule A5). The process that
    /// recorded the error may have exited before Prometheus saw its count, and no alert would fire otherwise.
    pub(crate) fn count_replayed_error(&self, response: &RecordedResponse) {
        if response.status.is_server_error() {
            self.node.counters.recorded_errors.increment(1);
        }
    }

    async fn lead_or_follow(&self, call: Box<Call>) -> Answer {
        let arrived = Instant::now();
        let mut follower = None;
        let guard = loop {
            // Answer from the replay cache if possible. The call is not handed back to be checked for redirects,
            // because the cache never holds a redirect.
            if let Some(reply) = self.node.cache.reply_to(&call, self.node.clock.elapsed()) {
                return (reply.into(), None);
            }
            match self.node.flights.join(call.identity.id(), &call.fingerprint) {
                Role::Leader(guard) => break guard,
                // If the leader has no reply to share, its followers join again and one of them leads.
                Role::Follower(flight) => {
                    let waiting = follower.get_or_insert_with(|| Follower::new(&self.node, &call, arrived));
                    if let Some(reply) = Box::pin(waiting.wait(&flight)).await {
                        drop(follower);
                        return (reply.into(), Some(call));
                    }
                }
            }
        };
        let (has_followed, has_waited) = follower.map_or((false, false), |follower| (true, follower.has_waited));
        let (sender, receiver) = oneshot::channel();
        let caller = Caller { sender: Some(sender), arrived, has_waited, has_followed, span: Span::current() };
        self.lead(guard, call, caller, receiver).await
    }

    /// Spawns the leader and waits for its result.
    async fn lead(
        &self,
        guard: LeaderGuard,
        call: Box<Call>,
        caller: Caller,
        receiver: oneshot::Receiver<Answer>,
    ) -> Answer {
        let time_limit = call.policy.timing.response_timeout;
        let flight = Arc::clone(&guard.flight);
        let recoverable = call.policy.can_recover(0, Duration::ZERO);
        let is_transactional = call.policy.transactional;
        let (node, policy, timers) = (Arc::clone(&self.node), Arc::clone(&call.policy), Arc::clone(&call.timers));
        // Box the leader's future before spawning it, because `spawn` would copy the large future several times.
        let leader = pin_in_place(|| async move { Leader::new(&node, guard, &policy, caller).run(call).await });
        self.node.executions.spawn(leader);
        // Watch the client only while the call waits for another node, because watching costs a read of its socket.
        let watch_client = async {
            flight.wait_until_running_elsewhere().await;
            timers.watch_client().await
        };
        // Wait for the leader's result. If `response_timeout` passes first, stop waiting and reply `in-progress`,
        // unless the application has already committed a response. That timeout starts only when the claim is granted,
        // because a client that gets `in-progress` needs a record to poll.
        let response_timeout = async {
            match time_limit {
                Some(time_limit) => Box::pin(flight.wait_until_executing_for(time_limit)).await,
                None => std::future::pending().await,
            }
        };
        let result = tokio::select! {
            biased;
            result = receiver => result,
            never = watch_client => match never {},
            () = response_timeout => {
                let mut committed = None;
                if is_transactional {
                    committed = Box::pin(transactional::find_commit(&self.node, flight.id, &flight.state().1)).await;
                }
                return (committed.unwrap_or(Reply::InProgress).into(), None);
            }
        };
        // If the leader panicked, the channel closes without a result. Report the outcome as unknown in that case.
        result.unwrap_or((Reply::Unknown { recoverable }.into(), None))
    }

    /// Polls a record, and returns it once `is_done` returns true for it or `deadline` passes. No store connection is
    /// held between polls. If too many calls are already waiting, returns the record without waiting.
    pub(crate) async fn wait_for_record(
        &self,
        id: OperationId,
        deadline: Instant,
        is_done: impl Fn(&RecordSnapshot) -> bool + Send + Sync,
    ) -> Result<Option<RecordSnapshot>, StoreError> {
        let node = &self.node;
        let snapshot = node.read(id).await?;
        let unfinished = snapshot.as_ref().filter(|found| !is_done(found) && Instant::now() < deadline);
        let slot = unfinished.and_then(|found| node.waiters.try_acquire(found.record.identity.scope().into(), None));
        let Some(mut slot) = slot else { return Ok(snapshot) };
        loop {
            match slot.hold_during(timeout_at(deadline, node.poller.poll(id))).await {
                Ok(PollResult::Found(snapshot)) if !is_done(&snapshot) => {}
                Ok(PollResult::Unavailable) => sleep_until(deadline.min(Instant::now() + POLL_RETRY_DELAY)).await,
                Ok(PollResult::Found(_) | PollResult::Missing) | Err(_) => return node.read(id).await,
            }
        }
    }

    /// Marks a transactional attempt whose claim has expired as `failed`, as the next sweep would, and returns the
    /// resulting record. The application can then no longer commit. If it has already committed, the record stays
    /// `completed`.
    pub(crate) async fn end_abandoned(&self, record: &Record) -> Result<Option<RecordSnapshot>, StoreError> {
        let (node, id) = (&self.node, record.identity.id());
        let write = node.store.finish(id, record.token, Outcome { event: Event::Fail, response: None });
        let written = timeout(node.settings.store_timeout, write).await;
        written.map_err(|elapsed| StoreError::MayHaveBeenApplied(elapsed.into()))??;
        node.read(id).await
    }

    /// Applies new values for `max_inflight`, `max_waiters_total`, `replay_cache_ttl`, `sweep_interval` and
    /// `sweep_batch_size`. Lower limits take effect as running and waiting calls finish.
    pub fn reconfigure(&self, settings: &Settings) {
        self.node.reconfigure(&settings.bounded());
    }

    /// Returns the store.
    pub fn store(&self) -> StoreHandle {
        self.node.store.clone()
    }

    /// Returns the random ID that identifies this node as the owner of its claims.
    pub fn owner(&self) -> OwnerId {
        self.node.lease.owner
    }

    /// Returns the number of calls waiting for another call's execution.
    pub fn waiters(&self) -> usize {
        self.node.waiters.count()
    }

    /// Removes a record from the replay cache. Call this after resolving or purging it.
    pub fn invalidate(&self, id: OperationId) {
        self.node.cache.invalidate(id);
    }

    /// Returns whether the store's clock was trusted when this node last read it.
    ///
    /// The clock is not trusted while it has jumped ahead, compared with the node's own monotonic clock. The node then
    /// treats no record as expired.
    pub fn trusts_clock(&self) -> bool {
        self.node.lease.store_time.is_trusted()
    }

    /// Returns whether `now`, a time that the caller has just read from the store's clock, can be trusted.
    ///
    /// Unlike [`trusts_clock`](Self::trusts_clock), this detects a forward jump of that clock which the node has not
    /// seen yet. A sweep that used such a time could delete records that have not expired.
    pub fn is_store_time_trusted(&self, now: Timestamp) -> bool {
        self.node.lease.store_time.would_trust(now, self.node.clock.elapsed())
    }

    /// Waits up to `time_limit` for running executions, marks the rest unknown and releases the lease.
    /// Returns the number of aborted executions. Stop submitting calls first.
    pub async fn shutdown(&self, time_limit: Duration) -> usize {
        self.node.shutdown(time_limit).await
    }
}
