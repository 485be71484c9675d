//! Shadow mode, which counts the outcomes that requests would have had without affecting them.
//!
//! Events are queued per record and evaluated in order in the background. Processes coordinate
//! through claims in a separate namespace, so shadow claims never block real ones. Because
//! evaluation is asynchronous, a duplicate that reaches another process while the outcome is being
//! written counts as concurrent.

mod counters;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use futures_util::future::BoxFuture;
use http::{HeaderMap, StatusCode};
use oncekey_core::policy::{OnUnknown, Policy, RecordingPolicy, ResponseClass};
use oncekey_core::problem::Code;
use oncekey_core::record::Origin;
use oncekey_core::response::RecordedBody;
use oncekey_core::{Event, Fingerprint, Identity, OwnerId, Recipe, RecordId, RecordedResponse, Scope, Token};
use oncekey_store::{Claim, ClaimResult, Clock, Outcome, ShadowCount, StoreError, StoreHandle, fault};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tokio_util::task::TaskTracker;

use self::counters::ShadowCounters;
use crate::call::{ExecutionMode, RequestMatcher, SharedOutcome};
use crate::claim::{ClaimPurpose, acquire_claim};
use crate::decide::{Decision, DecisionContext, decide};
use crate::random;
use crate::recorder::{AbandonAction, Recorder};
use crate::settings::Settings;
use crate::store_time::StoreTime;

/// The limit on observed requests, which caps the backlog when the store is slow. Further requests
/// count as missed.
const MAX_PENDING: usize = 10_000;

/// The number of records evaluated concurrently, high enough for stores to batch their calls.
const MAX_CONCURRENT: usize = 64;

/// How many times to try claiming a record that other nodes keep changing.
const MAX_CLAIMS: u32 = 5;

/// The statuses that mark a shadow record's outcome as known or unknown. Both kinds are stored as
/// `completed`, because an `unknown` record would alert operators.
const KNOWN_STATUS: StatusCode = StatusCode::OK;
const UNKNOWN_STATUS: StatusCode = StatusCode::GATEWAY_TIMEOUT;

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
pub struct PendingObservation {
    shadow: Arc<Shadow>,
    id: RecordId,
    state: Option<(ClaimSlot, OwnedSemaphorePermit)>,
}

impl PendingObservation {
    /// Reports that the response has completed or failed.
    pub fn finish(mut self, class: ResponseClass) {
        self.submit(class);
    }

    fn submit(&mut self, class: ResponseClass) {
        if let Some((slot, permit)) = self.state.take() {
            self.shadow.push(self.id, ShadowEvent::Finished { slot, class, permit });
        }
    }
}

impl Drop for PendingObservation {
    fn drop(&mut self) {
        self.submit(ResponseClass::Completed);
    }
}

/// Holds the claim if this request is granted one.
type ClaimSlot = Arc<Mutex<Option<ShadowClaim>>>;

struct ShadowClaim {
    id: RecordId,
    token: Token,
    policy: Arc<Policy>,
    on_outcome: Arc<dyn Fn(ShadowOutcome) + Send + Sync>,
}

enum ShadowEvent {
    Started {
        request: Box<ShadowRequest>,
        slot: ClaimSlot,
    },
    /// The request counts towards `MAX_PENDING` until `permit` is dropped.
    Finished {
        slot: ClaimSlot,
        class: ResponseClass,
        permit: OwnedSemaphorePermit,
    },
}

/// The pending events and counters of this process.
pub(crate) struct Shadow {
    store: StoreHandle,
    clock: Arc<dyn Clock>,
    store_time: Arc<StoreTime>,
    owner: OwnerId,
    settings: Settings,
    /// The policy for existing records. It never probes or takes over, whatever the route's policy.
    hold_policy: Policy,
    queues: Mutex<HashMap<RecordId, VecDeque<ShadowEvent>>>,
    pending: Arc<Semaphore>,
    concurrency: Semaphore,
    tasks: TaskTracker,
    /// Needed because observations can be dropped outside the runtime.
    runtime: Handle,
    /// A separate recorder, so that shadow claims neither use the real one's limits nor delay shutdown.
    pub(crate) recorder: Recorder,
    counters: ShadowCounters,
}

impl Shadow {
    /// Must be called within a Tokio runtime.
    pub(crate) fn new(
        store: StoreHandle,
        clock: Arc<dyn Clock>,
        store_time: Arc<StoreTime>,
        owner: OwnerId,
        settings: Settings,
    ) -> Arc<Self> {
        let tasks = TaskTracker::new();
        let max_unrecorded_bytes = 0; // Shadow records have no bodies.
        Arc::new(Self {
            recorder: Recorder::new(store.clone(), tasks.clone(), settings.record_time_limit(), max_unrecorded_bytes),
            store,
            clock,
            store_time,
            owner,
            settings,
            hold_policy: Policy { on_unknown: OnUnknown::Hold, ..Policy::default() },
            queues: Mutex::default(),
            pending: Arc::new(Semaphore::new(MAX_PENDING)),
            concurrency: Semaphore::new(MAX_CONCURRENT),
            tasks,
            runtime: Handle::current(),
            counters: ShadowCounters::default(),
        })
    }

    /// Lets the store create its schema for counts.
    pub(crate) async fn prepare(&self) -> Result<(), StoreError> {
        self.save_counts(&[]).await
    }

    pub(crate) fn count(&self, route: &str, kind: &'static str) {
        self.counters.add(route, kind, self.clock.now());
    }

    /// Saves changed counts. After a failure, the next flush includes them again.
    pub(crate) async fn flush(&self) {
        let counts = self.counters.unwritten();
        if counts.is_empty() {
            return;
        }
        match self.save_counts(&counts).await {
            Ok(()) => self.counters.mark_written(&counts, self.clock.now()),
            Err(error) => tracing::debug!(%error, "failed to save shadow counts; will retry"),
        }
    }

    async fn save_counts(&self, counts: &[ShadowCount]) -> Result<(), StoreError> {
        self.store.shadow_stats()?.save_shadow_counts(self.owner, counts).await
    }

    /// Waits until all queued events are processed.
    pub(crate) async fn drain(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }

    pub(crate) fn observe(self: &Arc<Self>, request: ShadowRequest) -> Option<PendingObservation> {
        let Ok(permit) = Arc::clone(&self.pending).try_acquire_owned() else {
            self.count(&request.policy.route, ShadowOutcome::Missed.kind());
            (request.on_outcome)(ShadowOutcome::Missed);
            return None;
        };
        let id = request.identity.id();
        let slot = ClaimSlot::default();
        self.push(id, ShadowEvent::Started { request: Box::new(request), slot: Arc::clone(&slot) });
        Some(PendingObservation { shadow: Arc::clone(self), id, state: Some((slot, permit)) })
    }

    fn push(self: &Arc<Self>, id: RecordId, event: ShadowEvent) {
        let mut queues = self.queues.lock();
        if let Some(queue) = queues.get_mut(&id) {
            queue.push_back(event);
            return;
        }
        queues.insert(id, VecDeque::from([event]));
        self.tasks.spawn_on(Arc::clone(self).process_events(id), &self.runtime);
    }

    async fn process_events(self: Arc<Self>, id: RecordId) {
        let mut queue = QueueGuard { shadow: &self, id, done: false };
        while let Some(event) = queue.next() {
            let _permit = self.concurrency.acquire().await;
            match event {
                ShadowEvent::Started { request, slot } => self.evaluate(*request, &slot).await,
                ShadowEvent::Finished { slot, class, permit: _pending } => {
                    let claim = slot.lock().take();
                    if let Some(claim) = claim {
                        self.finish(claim, class).await;
                    }
                }
            }
        }
    }

    /// Makes a shadow claim and reports the outcome. If the claim is granted, reporting waits until
    /// the request finishes.
    async fn evaluate(&self, request: ShadowRequest, slot: &ClaimSlot) {
        let ShadowRequest { identity, origin, policy, fingerprint, refingerprint, on_outcome } = request;
        let namespace = identity.namespace();
        let report = |outcome: ShadowOutcome| {
            self.count(&policy.route, outcome.kind());
            on_outcome(outcome);
        };
        let fingerprint = match fingerprint.await {
            Ok(fingerprint) => fingerprint,
            Err(code) => return report(ShadowOutcome::Reject(code)),
        };
        let claim_namespace =
            if fault::broken("shadow_claims_are_real") { namespace.clone() } else { namespace.shadow() };
        let mut claim = Claim {
            identity: identity.with_namespace(claim_namespace),
            token: random::token(),
            owner: self.owner,
            fingerprint,
            origin,
            lifetimes: policy.timing.lifetimes(self.settings.lease),
            replaces: None,
            cause: None,
            must_exist: false,
            transactional: false,
        };
        let attempt = match self.acquire(&mut claim, &*refingerprint).await {
            Ok(attempt) => attempt,
            Err(outcome) => return report(outcome),
        };
        *slot.lock() = Some(ShadowClaim { id: claim.identity.id(), token: claim.token, policy, on_outcome });
        if attempt == 1 {
            self.track_key_scope(&identity, claim).await;
        }
    }

    /// Requests a claim, renewing its token whenever it has to replace a record. Returns the attempt
    /// number, or the outcome of a request that would not have executed.
    async fn acquire(
        &self,
        claim: &mut Claim,
        refingerprint: &(dyn Fn(&Recipe) -> Fingerprint + Send + Sync),
    ) -> Result<u32, ShadowOutcome> {
        for _ in 0..MAX_CLAIMS {
            let requested_at = self.clock.elapsed();
            let time_limit = self.settings.store_timeout;
            let result =
                acquire_claim(&self.store, &self.recorder, Box::new(claim.clone()), ClaimPurpose::Execute, time_limit);
            let found = match result.await.map_err(|_| ShadowOutcome::StoreError)?.result {
                ClaimResult::Granted { attempt, .. } => return Ok(attempt),
                ClaimResult::Exists(found) => found,
            };
            let facts = DecisionContext {
                request: RequestMatcher { fingerprint: &claim.fingerprint, refingerprint },
                mode: &ExecutionMode::Immediate,
                trust_clock: self.store_time.observe(found.now, requested_at),
                waited: false,
            };
            let is_known = found.record.response_status != Some(UNKNOWN_STATUS.as_u16());
            let outcome = match decide(&found, &facts, &self.hold_policy) {
                Decision::Reclaim(expected) => {
                    claim.replaces = Some(expected);
                    claim.token = random::token();
                    continue;
                }
                Decision::Mismatch { .. } => ShadowOutcome::Mismatch,
                Decision::WaitForOwner | Decision::Reply(SharedOutcome::Accepted { .. }) => ShadowOutcome::Wait,
                Decision::Reply(SharedOutcome::Replayed { .. }) if is_known => ShadowOutcome::Replay,
                Decision::Reply(SharedOutcome::Unreadable) => ShadowOutcome::StoreError,
                Decision::Reply(_) | Decision::Probe { .. } => ShadowOutcome::Unknown,
            };
            return Err(outcome);
        }
        // The record keeps changing, so other nodes are executing it.
        Err(ShadowOutcome::Wait)
    }

    /// Records and reports the outcome of a request that holds the claim.
    async fn finish(&self, claim: ShadowClaim, class: ResponseClass) {
        let ShadowClaim { id, token, policy, on_outcome } = claim;
        let (predicted, outcome) = match class {
            ResponseClass::Completed => (ShadowOutcome::Execute, completed(KNOWN_STATUS)),
            ResponseClass::Failed => (ShadowOutcome::Fail, failed()),
            ResponseClass::Released => (ShadowOutcome::Fail, Outcome { event: Event::Release, response: None }),
            // Under `on_unknown = "retry"`, the next request would execute again. Storing the shadow
            // record as failed makes that request count as an execution too.
            ResponseClass::Unknown if matches!(policy.on_unknown, OnUnknown::Retry) => {
                (ShadowOutcome::Unknown, failed())
            }
            ResponseClass::Unknown => (ShadowOutcome::Unknown, completed(UNKNOWN_STATUS)),
        };
        let predicted = if self.record(id, token, outcome).await { predicted } else { ShadowOutcome::StoreError };
        self.count(&policy.route, predicted.kind());
        on_outcome(predicted);
    }

    /// Counts a key that was first used in another scope. The first use is stored in a
    /// scope-independent record whose fingerprint is derived from the operation ID. The ID depends
    /// on the scope, so the same key from another scope shows up as a mismatch.
    async fn track_key_scope(&self, identity: &Identity, granted: Claim) {
        // Repeat the 16-byte ID to fill the 32-byte digest.
        let digest = std::array::from_fn(|index| identity.id().as_bytes()[index % 16]);
        let fingerprint = |recipe: &Recipe| Fingerprint::from_parts(digest, recipe.clone());
        let any_scope = Scope::new("any", "any").expect("scope should be valid");
        let mut claim = Claim {
            identity: Identity::new(identity.namespace().shadow_keys(), any_scope, identity.key().clone()),
            token: random::token(),
            fingerprint: fingerprint(&Recipe::default()),
            replaces: None,
            must_exist: false,
            ..granted
        };
        match self.acquire(&mut claim, &fingerprint).await {
            Ok(_) => {
                self.record(claim.identity.id(), claim.token, completed(KNOWN_STATUS)).await;
            }
            Err(ShadowOutcome::Mismatch) => self.count(&claim.origin.route, OTHER_SCOPE),
            Err(_) => {}
        }
    }

    /// Records an outcome and returns whether the call succeeded. On failure, releases the claim in
    /// the background so that it does not become `unknown`.
    async fn record(&self, id: RecordId, token: Token, outcome: Outcome) -> bool {
        let result = timeout(self.settings.store_timeout, self.store.record_outcome(id, token, outcome)).await;
        let recorded = matches!(result, Ok(Ok(_)));
        if !recorded {
            self.recorder.abandon_claim(id, token, AbandonAction::Record(Event::Fail));
        }
        recorded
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

fn completed(status: StatusCode) -> Outcome {
    let response =
        RecordedResponse::new(status, &HeaderMap::new(), RecordedBody::NotStored, &RecordingPolicy::default());
    Outcome { event: Event::Complete, response: Some(Arc::new(response)) }
}

const fn failed() -> Outcome {
    Outcome { event: Event::Fail, response: None }
}
