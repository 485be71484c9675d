//! Shadow mode, which counts the outcomes that requests would have had without affecting them.
//!
//! Events are queued per record and evaluated in order in the background. Processes coordinate
//! through claims in a separate namespace, so shadow claims never block real ones. Because
//! evaluation is asynchronous, a duplicate that reaches another process while the outcome is being
//! written counts as concurrent.

mod counters;
mod evaluate;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use oncekey_core::policy::{Policy, ResponseClass};
use oncekey_core::problem::Code;
use oncekey_core::record::Origin;
use oncekey_core::{Fingerprint, Identity, Namespace, Recipe, RecordId, Token};
use oncekey_store::{StoreError, StoreHandle};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::task::TaskTracker;

use crate::Engine;
use crate::node::Node;
use crate::recorder::Recorder;
use counters::ShadowCounters;

/// The limit on observed requests, which caps the backlog when the store is slow. Further requests
/// count as missed.
const MAX_PENDING: usize = 10_000;

/// The number of records evaluated concurrently, high enough for stores to batch their calls.
const MAX_CONCURRENT: usize = 64;

/// The outcome that a request would have had outside shadow mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShadowOutcome {
    /// Executed and recorded.
    Execute,
    /// Failed, so that a retry would execute again.
    Fail,
    /// Served from the recorded response.
    Replay,
    /// Waited for a concurrent execution.
    Wait,
    /// Rejected because the key was used for a different request.
    Mismatch,
    /// This or the original request has an unknown outcome (`outcome-unknown`).
    Unknown,
    /// Rejected with this problem before claiming.
    Reject(Code),
    /// Passed through because it has no key and needs none.
    Pass,
    /// Not evaluated because the store failed.
    StoreError,
    /// Not evaluated because too many requests were pending or the response preceded the end of the request.
    Missed,
}

impl ShadowOutcome {
    /// Returns the name used in stored counts.
    pub const fn kind(self) -> &'static str {
        match self {
            Self::Execute => "executed",
            Self::Fail => "failed",
            Self::Replay => "replayed",
            Self::Wait => "waited",
            Self::Mismatch => "mismatch",
            Self::Unknown => "unknown",
            Self::Reject(code) => code.as_str(),
            Self::Pass => "no_key",
            Self::StoreError => "store_error",
            Self::Missed => "missed",
        }
    }
}

/// The count kind for an unexpired key that was first used in another scope. It is counted in
/// addition to the request's outcome.
pub const OTHER_SCOPE: &str = "other_scope";

/// A fully received keyed request on a shadow route.
pub struct ShadowRequest {
    /// Namespace, scope and key.
    pub identity: Identity,
    /// Request details shown to operators.
    pub origin: Origin,
    /// The route's policy.
    pub policy: Arc<Policy>,
    /// Computes the fingerprint, or the problem that the request would be rejected with.
    pub fingerprint: BoxFuture<'static, Result<Fingerprint, Code>>,
    /// Computes the fingerprint under an existing record's recipe.
    pub refingerprint: Arc<dyn Fn(&Recipe) -> Fingerprint + Send + Sync>,
    /// Called once with the outcome.
    pub on_outcome: Arc<dyn Fn(ShadowOutcome) + Send + Sync>,
}

/// An observed request that is awaiting its response. Dropping it counts as completion, because a
/// real execution would continue after a client disconnect.
pub struct PendingObservation<A: Send + 'static> {
    node: Arc<Node<A>>,
    id: RecordId,
    state: Option<(ClaimSlot, OwnedSemaphorePermit)>,
}

/// Holds the claim if this request is granted one.
type ClaimSlot = Arc<Mutex<Option<ShadowClaim>>>;

struct ShadowClaim {
    id: RecordId,
    token: Token,
    namespace: Namespace,
    policy: Arc<Policy>,
    on_outcome: Arc<dyn Fn(ShadowOutcome) + Send + Sync>,
}

enum ShadowEvent {
    Started(Box<ShadowRequest>, ClaimSlot),
    Finished(ClaimSlot, ResponseClass, OwnedSemaphorePermit),
}

/// The pending events and counters of this process.
pub(crate) struct Shadow {
    queues: Mutex<HashMap<RecordId, VecDeque<ShadowEvent>>>,
    pending: Arc<Semaphore>,
    concurrency: Semaphore,
    tasks: TaskTracker,
    /// Needed because observations can be dropped outside the runtime.
    runtime: Handle,
    /// A separate recorder, so that shadow claims neither use the real one's limits nor delay shutdown.
    recorder: Recorder,
    counters: ShadowCounters,
}

impl Shadow {
    /// `retry_for` limits how long releasing an abandoned claim is retried. Must be called within a
    /// Tokio runtime.
    pub(crate) fn new(store: StoreHandle, retry_for: Duration) -> Self {
        let tasks = TaskTracker::new();
        Self {
            queues: Mutex::default(),
            pending: Arc::new(Semaphore::new(MAX_PENDING)),
            concurrency: Semaphore::new(MAX_CONCURRENT),
            recorder: Recorder::new(store, tasks.clone(), retry_for, 0),
            tasks,
            runtime: Handle::current(),
            counters: ShadowCounters::default(),
        }
    }

    /// Waits until all queued events are processed.
    pub(crate) async fn drain(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }
}

impl<A: Send + 'static> Engine<A> {
    /// Prepares the store for shadow counts. Call this before enabling a shadow route. An error
    /// means that the store cannot serve one.
    pub async fn prepare_shadow(&self) -> Result<(), StoreError> {
        self.node.store.shadow_stats()?.save_shadow_counts(self.node.owner, &[]).await
    }

    /// Counts a shadow request whose outcome is already known.
    pub fn count_shadow(&self, namespace: &Namespace, route: &str, outcome: ShadowOutcome) {
        self.node.count_shadow(namespace, route, outcome.kind());
    }

    /// Starts observing a keyed request without waiting. If too many are pending, counts it as
    /// missed and returns `None`.
    pub fn observe(&self, request: ShadowRequest) -> Option<PendingObservation<A>> {
        let Ok(permit) = Arc::clone(&self.node.shadow.pending).try_acquire_owned() else {
            self.node.report_shadow(
                request.identity.namespace(),
                &request.policy,
                &*request.on_outcome,
                ShadowOutcome::Missed,
            );
            return None;
        };
        let (id, slot) = (request.identity.id(), ClaimSlot::default());
        self.node.push_shadow_event(id, ShadowEvent::Started(Box::new(request), Arc::clone(&slot)));
        Some(PendingObservation { node: Arc::clone(&self.node), id, state: Some((slot, permit)) })
    }
}

impl<A: Send + 'static> PendingObservation<A> {
    /// Reports that the response has completed or failed.
    pub fn finish(mut self, class: ResponseClass) {
        self.submit(class);
    }

    fn submit(&mut self, class: ResponseClass) {
        if let Some((slot, permit)) = self.state.take() {
            self.node.push_shadow_event(self.id, ShadowEvent::Finished(slot, class, permit));
        }
    }
}

impl<A: Send + 'static> Drop for PendingObservation<A> {
    fn drop(&mut self) {
        self.submit(ResponseClass::Completed);
    }
}

/// Removes a record's event queue when its task ends, even by panic.
struct QueueGuard<'a> {
    shadow: &'a Shadow,
    id: RecordId,
    done: bool,
}

impl QueueGuard<'_> {
    fn next(&mut self) -> Option<ShadowEvent> {
        let mut queues = self.shadow.queues.lock();
        let event = queues.get_mut(&self.id).and_then(VecDeque::pop_front);
        if event.is_none() {
            // Remove it under the same lock, so that no event is added to a queue without a task.
            queues.remove(&self.id);
            self.done = true;
        }
        event
    }
}

impl Drop for QueueGuard<'_> {
    fn drop(&mut self) {
        if !self.done {
            self.shadow.queues.lock().remove(&self.id);
        }
    }
}

impl<A: Send + 'static> Node<A> {
    fn push_shadow_event(self: &Arc<Self>, id: RecordId, event: ShadowEvent) {
        let mut queues = self.shadow.queues.lock();
        if let Some(queue) = queues.get_mut(&id) {
            queue.push_back(event);
            return;
        }
        queues.insert(id, VecDeque::from([event]));
        self.shadow.tasks.spawn_on(Arc::clone(self).process_shadow_events(id), &self.shadow.runtime);
    }

    async fn process_shadow_events(self: Arc<Self>, id: RecordId) {
        let mut queue = QueueGuard { shadow: &self.shadow, id, done: false };
        while let Some(event) = queue.next() {
            let _permit = self.shadow.concurrency.acquire().await;
            match event {
                ShadowEvent::Started(request, slot) => self.evaluate_shadow(*request, &slot).await,
                ShadowEvent::Finished(slot, class, _pending) => {
                    let claim = slot.lock().take();
                    if let Some(claim) = claim {
                        self.finish_shadow(claim, class).await;
                    }
                }
            }
        }
    }

    pub(crate) fn count_shadow(&self, namespace: &Namespace, route: &str, kind: &'static str) {
        self.shadow.counters.add(namespace, route, kind, self.clock.now());
    }

    fn report_shadow(
        &self,
        namespace: &Namespace,
        policy: &Policy,
        on_outcome: &(dyn Fn(ShadowOutcome) + Send + Sync),
        outcome: ShadowOutcome,
    ) {
        self.count_shadow(namespace, &policy.route, outcome.kind());
        on_outcome(outcome);
    }

    /// Saves changed counts. After a failure, the next flush includes them again.
    pub(crate) async fn flush_shadow(&self) {
        let counts = self.shadow.counters.unwritten();
        if counts.is_empty() {
            return;
        }
        let Ok(stats) = self.store.shadow_stats() else { return };
        match stats.save_shadow_counts(self.owner, &counts).await {
            Ok(()) => self.shadow.counters.mark_written(&counts, self.clock.now()),
            Err(error) => tracing::debug!(%error, "failed to save shadow counts; will retry"),
        }
    }
}
