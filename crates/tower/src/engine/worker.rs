//! Workers that execute queued operations (protocol rules L5, L6).
//!
//! Any number of nodes can run workers. A reservation hides an operation from other workers for one
//! lease, but only the claim decides which node executes it. If a node dies, its unstarted
//! operations stay queued and its started ones become unknown. The next worker to reserve them
//! handles both.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use oncekey_core::Scope;
use oncekey_store::ReservedOperation;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};
use tracing::Span;

use super::backoff;
use super::call::Call;
use super::decide::is_running;
use super::flight::{LeaderGuard, Phase, Role};
use super::leader::{Caller, Found, Leader};
use super::mode::ExecutionMode;
use super::node::Node;
use super::reply::Reply;

/// Rebuilds the call for a queued request. The error is logged, so it must not contain request data.
pub type RebuildFn = Arc<dyn Fn(&ReservedOperation) -> Result<Call, String> + Send + Sync>;

/// The longest time between two polls of the queue by an idle node.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long to skip the search for operations outside the busiest scope after it
/// found none.
const SEARCH_INTERVAL: Duration = Duration::from_millis(100);

/// Reserves and executes operations until shutdown begins.
///
/// In arrival order, a scope with a long backlog or with slow operations would collect every
/// worker. A scope that holds half of them therefore gets more only if no other scope is waiting.
pub(super) async fn run(node: Arc<Node>, rebuild: RebuildFn) {
    let mut running = Running::default();
    let mut next_search = Instant::now();
    let mut skipped_scope: Option<Scope> = None;
    loop {
        let workers = node.workers.load(Ordering::Relaxed);
        // Note the busiest scope before waiting. If all its operations end at once, it will hold no
        // workers, but other scopes should still go first.
        let previously_busy = running.scope_occupying(workers / 2 + 1);
        let free = running.wait_for_free_workers(workers).await;
        // Make shutdown wait until the reserved operations have started. Otherwise they would stay
        // hidden from other nodes for a lease.
        let reserving = node.executions.token();
        if node.draining.is_cancelled() {
            return;
        }
        if free == 0 || workers != node.workers.load(Ordering::Relaxed) {
            continue;
        }
        let requested_at = node.clock.elapsed();
        let mut reserved = Vec::new();
        // The first search skips the busy scope and all retries. The second fills the remaining workers
        // from any scope. Do not skip two different scopes in consecutive rounds. Two busy scopes could
        // otherwise take every worker in turn, and starve the retries.
        let busy = running.scope_occupying(workers.div_ceil(2)).or(previously_busy);
        let may_skip = |busy: &Scope| {
            let skipped_another_scope = skipped_scope.as_ref().is_some_and(|skipped| skipped != busy);
            !skipped_another_scope && Instant::now() >= next_search
        };
        skipped_scope = busy.filter(may_skip);
        if let Some(busy) = &skipped_scope {
            reserved = reserve(&node, free, Some(busy)).await;
            if reserved.is_empty() {
                next_search = Instant::now() + SEARCH_INTERVAL;
            }
        }
        if reserved.len() < free {
            reserved.extend(reserve(&node, free - reserved.len(), None).await);
        }
        let queue_drained = reserved.len() < free;
        for operation in reserved {
            let scope = operation.snapshot.record.identity.scope().clone();
            let task = node.executions.spawn(process(Arc::clone(&node), operation, requested_at, Arc::clone(&rebuild)));
            running.insert(scope, task);
        }
        drop(reserving);
        if queue_drained {
            // Local enqueues notify this task. Polling finds those from other nodes. Without
            // jitter, a node that cannot execute an operation would poll just as its own reservation
            // expires, and keep the operation from the nodes that can.
            let _ = timeout(backoff::jitter(POLL_INTERVAL), node.enqueued.notified()).await;
        }
    }
}

/// Reserves up to `limit` operations for one lease. A failure is logged and reserves nothing.
async fn reserve(node: &Node, limit: usize, except: Option<&Scope>) -> Vec<ReservedOperation> {
    let limit = u32::try_from(limit).unwrap_or(u32::MAX);
    match timeout(node.settings.store_timeout, node.store.reserve(limit, node.settings.lease, except)).await {
        Ok(Ok(reserved)) => return reserved,
        Ok(Err(error)) => tracing::warn!(%error, "cannot reserve queued operations"),
        Err(_) => tracing::warn!("reserving queued operations exceeded store_timeout"),
    }
    Vec::new()
}

/// The operations that occupy this node's workers. Dropping it does not stop them.
#[derive(Default)]
struct Running {
    tasks: FuturesUnordered<BoxFuture<'static, Scope>>,
    counts: HashMap<Scope, usize>,
}

impl Running {
    fn insert(&mut self, scope: Scope, task: JoinHandle<()>) {
        *self.counts.entry(scope.clone()).or_default() += 1;
        self.tasks.push(task.map(|_| scope).boxed());
    }

    /// Returns a scope that occupies at least this many workers.
    fn scope_occupying(&self, workers: usize) -> Option<Scope> {
        self.counts.iter().find(|(_, count)| **count >= workers).map(|(scope, _)| scope.clone())
    }

    /// Returns the number of free workers, or zero if none becomes free within [`POLL_INTERVAL`].
    async fn wait_for_free_workers(&mut self, workers: usize) -> usize {
        loop {
            let free = workers.saturating_sub(self.tasks.len());
            // Collect all finished tasks first, and wait only if no worker is free.
            let scope = tokio::select! {
                biased;
                Some(scope) = self.tasks.next() => scope,
                () = std::future::ready(()), if free > 0 => return free,
                () = sleep(POLL_INTERVAL) => return 0,
            };
            match self.counts.get_mut(&scope) {
                Some(count) if *count > 1 => *count -= 1,
                _ => {
                    self.counts.remove(&scope);
                }
            }
        }
    }
}

async fn process(node: Arc<Node>, reserved: ReservedOperation, requested_at: Duration, rebuild: RebuildFn) {
    if is_running(&reserved.snapshot) {
        return; // Another worker is executing it.
    }
    let record = &reserved.snapshot.record;
    let id = record.identity.id();
    let mut call = match rebuild(&reserved) {
        Ok(call) => Box::new(Call {
            fingerprint: record.fingerprint.clone(),
            mode: ExecutionMode::Dequeued(record.token),
            ..call
        }),
        Err(reason) => {
            tracing::error!(operation = %id, reason, "this node cannot execute a queued operation; leaving it queued");
            return;
        }
    };
    call.bound_durations();
    // Give up after one lease. The reservation has then expired, so any worker can reserve the operation again.
    let Ok(guard) = timeout(node.settings.lease, become_leader(&node, &call)).await else { return };
    let policy = Arc::clone(&call.policy);
    let caller =
        Caller { sender: None, arrived: Instant::now(), has_waited: false, has_followed: false, span: Span::none() };
    let found = Found { snapshot: Box::new(reserved.snapshot), requested_at };
    let is_finished = match Leader::new(&node, guard, &policy, caller).run(call, Some((found, reserved.request))).await
    {
        Reply::Unknown { recoverable } => !recoverable,
        Reply::NotExecuted => {
            // Keep the worker busy so that the backlog does not flood an unavailable upstream.
            node.draining.run_until_cancelled(sleep(backoff::after_unreachable())).await;
            false
        }
        _ => false,
    };
    let discard = node.store.discard(id, reserved.queue_token);
    if is_finished && !matches!(timeout(node.settings.store_timeout, discard).await, Ok(Ok(()))) {
        tracing::warn!(operation = %id, "cannot discard a queued request that will not be executed");
    }
}

/// Becomes this node's leader for the record, first waiting for any client call that leads it now.
async fn become_leader(node: &Node, call: &Call) -> LeaderGuard {
    loop {
        match node.flights.join(call.identity.id(), &call.fingerprint) {
            Role::Leader(guard) => return guard,
            Role::Follower(flight) => {
                let changed = flight.changed();
                if !matches!(flight.state().0, Phase::Ended(_)) {
                    changed.await;
                }
            }
        }
    }
}
