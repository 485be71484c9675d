//! Everything outside a node: its connection to the store, and the upstream.
//!
//! A node never performs I/O. It leaves each store call in the [`Network`], and the cluster runs the
//! calls one at a time. Their order therefore depends only on the scenario.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::future::BoxFuture;
use http::{Response, StatusCode};
use oncekey_core::policy::ResponseClass;
use oncekey_core::{Fingerprint, OperationId, Recipe, RecordedResponse};
use oncekey_store::{
    AuditFilter, AuditPage, Cause, ClaimRequest, ClaimResult, Clock as _, Counting, Cursor, Event, Filter, Gauges,
    Guarantee, ManualClock, Outcome, OwnerId, Page, RecordSnapshot, State, Store, StoreError, StoreHandle, StoreInfo,
    SweepStats, Timestamp, Token, Update, WriteResult, claim_header,
};
use oncekey_tower::ResponseBody;
use oncekey_tower::internal::{Attempt, AttemptResponse, Classified, Failure, Handler, NotExecuted};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::model::model::{CheckResult, KeyModel, MOVED_BODY, ORIGINAL_BODY, Request};
use crate::model::steps::{Fault, Key, Route, ScheduledFault, Upstream};

/// A claim that arrives later than this may be past its deadline, so it counts as lost.
const MAX_CLAIM_DELAY: Duration = Duration::from_mins(10);

pub(crate) type SharedNetwork = Arc<Mutex<Network>>;

pub(crate) struct Network {
    clock: Arc<ManualClock>,
    /// Store calls to run next.
    pub(crate) ready: VecDeque<BoxFuture<'static, ()>>,
    /// Store calls and replies that a fault has delayed.
    pub(crate) delayed: VecDeque<BoxFuture<'static, ()>>,
    /// Dropping a sender releases an upstream response.
    pub(crate) held_responses: VecDeque<oneshot::Sender<()>>,
    pub(crate) fault: Option<ScheduledFault>,
    pub(crate) upstream: Upstream,
    pub(crate) slow: bool,
    pub(crate) crashed: Vec<OwnerId>,
    pub(crate) models: BTreeMap<Key, KeyModel>,
    /// The keys whose records must be checked after this step.
    pub(crate) changed: BTreeSet<Key>,
    /// The violated guarantees, which fail the test at the end of the step. Panicking on the spot would
    /// not work, because the engine catches panics in handlers.
    pub(crate) violations: Vec<String>,
}

impl Network {
    pub(crate) fn new(clock: Arc<ManualClock>) -> Self {
        Self {
            clock,
            ready: VecDeque::new(),
            delayed: VecDeque::new(),
            held_responses: VecDeque::new(),
            fault: None,
            upstream: Upstream::Created,
            slow: false,
            crashed: Vec::new(),
            models: Key::all().map(|key| (key, KeyModel::default())).collect(),
            changed: BTreeSet::new(),
            violations: Vec::new(),
        }
    }

    /// Returns a key's model and schedules a check of its record.
    pub(crate) fn model_for_update(&mut self, key: Key) -> &mut KeyModel {
        self.changed.insert(key);
        self.models.entry(key).or_default()
    }

    pub(crate) fn check(&mut self, key: Key, check: impl FnOnce(&mut KeyModel, Timestamp) -> CheckResult) {
        if let Err(violation) = check(self.models.entry(key).or_default(), self.clock.now()) {
            self.violations.push(format!("{violation}: {key:?}"));
        }
    }

    fn on_finished(&mut self, key: Key, token: Token, outcome: &Outcome) {
        self.model_for_update(key).on_claim_ended(token);
        if let (Event::Complete, Some(response)) = (outcome.event, &outcome.response) {
            self.check(key, |model, now| model.on_completed(response, now));
            let [first, moved] = key.chain();
            if key == first && self.delayed.is_empty() {
                let now = self.clock.now();
                self.model_for_update(moved).on_first_completed(response, now);
            }
        }
    }

    fn next_fault(&mut self) -> Option<Fault> {
        let ScheduledFault { fault, after_calls } = self.fault.take()?;
        if after_calls > 0 {
            self.fault = Some(ScheduledFault { fault, after_calls: after_calls - 1 });
            return None;
        }
        if fault == Fault::Abandoned {
            // Refuse the node's retry too, so that it gives up on a write that will still arrive.
            self.fault = Some(ScheduledFault { fault: Fault::Refused, after_calls: 0 });
        }
        Some(fault)
    }
}

pub(crate) fn key_of(id: OperationId) -> Key {
    static KEYS: LazyLock<BTreeMap<OperationId, Key>> =
        LazyLock::new(|| Key::all().map(|key| (key.identity().id(), key)).collect());
    KEYS[&id]
}

/// Sends a request to the upstream.
async fn execute(connection: Arc<Connection>, request: Request, attempt: Attempt) -> Result<AttemptResponse, Failure> {
    attempt.begin().await.map_err(Failure::NotSent)?;
    let request = Request { key: key_of(attempt.id), ..request };
    let (key, network) = (request.key, &connection.network);
    let upstream = network.lock().upstream;
    let (status, class) = match upstream {
        Upstream::Created | Upstream::Disconnects => (StatusCode::CREATED, ResponseClass::Completed),
        Upstream::Redirects | Upstream::Moves => (StatusCode::TEMPORARY_REDIRECT, ResponseClass::Completed),
        Upstream::Unauthorized => (StatusCode::UNAUTHORIZED, ResponseClass::Released),
        Upstream::Throttles => (StatusCode::TOO_MANY_REQUESTS, ResponseClass::Failed),
        Upstream::Unreachable => return Err(Failure::NotSent(NotExecuted::because("refused"))),
    };
    let response = Arc::new(network.lock().model_for_update(key).new_response(key, Some(request.body), status));
    let mut responds = upstream != Upstream::Disconnects;
    if key.route == Route::Transactional && upstream.takes_effect() {
        responds &= connection.commit(request, attempt, upstream, Arc::clone(&response)).await;
    } else {
        network.lock().check(key, |model, now| model.on_sent(request, upstream, now));
    }
    if network.lock().slow {
        let (release, released) = oneshot::channel();
        network.lock().held_responses.push_back(release);
        let _ = released.await;
    }
    if !responds {
        return Err(Failure::Lost(Cause::ConnectionLost, String::new()));
    }
    let classified = Classified { response, class, conclusive: status.is_success(), is_in_progress: false };
    Ok(AttemptResponse { original: Response::new(ResponseBody::whole("".into())).into(), classified, stream: None })
}

/// Sends a request to the simulated upstream.
pub(crate) struct Sender(pub(crate) Arc<Connection>, pub(crate) Request);

impl Handler for Sender {
    fn fingerprint(&self, recipe: &Recipe) -> Fingerprint {
        Fingerprint::from_parts([self.1.body; 32], recipe.clone())
    }

    fn follows(&self, redirects: &[RecordSnapshot]) -> bool {
        self.1.body == MOVED_BODY
            && matches!(redirects, [first] if first.record.fingerprint.digest()[0] == ORIGINAL_BODY)
    }

    fn execute(self: Box<Self>, attempt: Attempt) -> BoxFuture<'static, Result<AttemptResponse, Failure>> {
        Box::pin(execute(self.0, self.1, attempt))
    }

    fn forward(self: Box<Self>) -> BoxFuture<'static, Result<Response<ResponseBody>, Failure>> {
        unreachable!("no route fails open")
    }
}

/// A node's connection to the store. It reports acknowledged writes to the model.
pub(crate) struct Connection {
    info: StoreInfo,
    network: SharedNetwork,
    /// Replaced when the encryption keys change.
    pub(crate) store: Mutex<StoreHandle>,
    last_heartbeat: Mutex<Option<Timestamp>>,
}

impl Connection {
    pub(crate) fn new(store: StoreHandle, network: SharedNetwork) -> Self {
        Self {
            info: store.backend().info().clone(),
            network,
            store: Mutex::new(store),
            last_heartbeat: Mutex::new(None),
        }
    }

    fn next_fault(&self) -> Option<Fault> {
        self.network.lock().next_fault()
    }

    fn now(&self) -> Timestamp {
        self.network.lock().clock.now()
    }

    /// Queues a store call for the cluster to run, and returns the result that the node sees under
    /// `fault`.
    async fn send<T, F>(
        &self,
        fault: Option<Fault>,
        call: impl FnOnce(StoreHandle, SharedNetwork) -> F,
    ) -> Result<T, StoreError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, StoreError>> + Send + 'static,
    {
        let call = call(self.store.lock().clone(), Arc::clone(&self.network));
        let network = Arc::clone(&self.network);
        let (sender, reply) = oneshot::channel();
        let task = Box::pin(async move {
            let result = call.await;
            if let Err(error) = &result {
                network.lock().violations.push(format!("the store failed: {error}"));
            }
            let send_reply = async move { drop(sender.send(result)) };
            if fault == Some(Fault::ReplyDelayed) {
                network.lock().delayed.push_back(Box::pin(send_reply));
            } else {
                send_reply.await;
            }
        });
        match fault {
            Some(Fault::Refused) => return Err(StoreError::NotApplied("refused".into())),
            Some(Fault::Delayed | Fault::Overtaken | Fault::Abandoned) => self.network.lock().delayed.push_back(task),
            Some(Fault::ReplyLost | Fault::ReplyDelayed) | None => self.network.lock().ready.push_back(task),
        }
        if matches!(fault, Some(Fault::ReplyLost | Fault::Overtaken | Fault::Abandoned)) {
            return Err(StoreError::MayHaveBeenApplied("connection lost".into()));
        }
        reply.await.expect("the network outlives the nodes")
    }

    /// Stands for an application's transaction that calls `oncekey.complete`. Returns whether it committed.
    async fn commit(
        &self,
        request: Request,
        attempt: Attempt,
        upstream: Upstream,
        response: Arc<RecordedResponse>,
    ) -> bool {
        let transaction = |store: StoreHandle, network: SharedNetwork| async move {
            let Some(RecordSnapshot { record, .. }) = store.get(attempt.id).await? else { return Ok(false) };
            let claim = claim_header::encode(attempt.id, record.token, &attempt.policy.recording);
            if record.state != State::Processing || attempt.claim_header() != Some(claim) {
                return Ok(false);
            }
            let outcome = Outcome { event: Event::Complete, response: Some(response) };
            store.finish(attempt.id, record.token, outcome.clone()).await?;
            let mut network = network.lock();
            network.check(request.key, |model, now| model.on_sent(request, upstream, now));
            network.on_finished(request.key, record.token, &outcome);
            Ok(true)
        };
        self.send(None, transaction).await.unwrap_or(false)
    }
}

#[async_trait]
impl Store for Connection {
    fn info(&self) -> &StoreInfo {
        &self.info
    }

    async fn claim(&self, claim: ClaimRequest) -> Result<ClaimResult, StoreError> {
        let (key, token, owner) = (key_of(claim.identity.id()), claim.token, claim.owner);
        let sent_at = self.now();
        self.send(self.next_fault(), |store, network| async move {
            let result = store.claim(claim).await?;
            if let ClaimResult::Granted { now, .. } = result {
                let mut network = network.lock();
                let is_lost = network.crashed.contains(&owner) || now.since(sent_at) > MAX_CLAIM_DELAY;
                network.model_for_update(key).on_claimed(token, owner);
                network.model_for_update(key).on_owners_lost(|_| is_lost);
            }
            Ok(result)
        })
        .await
    }

    async fn finish(&self, id: OperationId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        self.send(self.next_fault(), |store, network| async move {
            let result = store.finish(id, token, outcome.clone()).await?;
            if let WriteResult::Written { .. } = result {
                network.lock().on_finished(key_of(id), token, &outcome);
            }
            Ok(result)
        })
        .await
    }

    async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        self.send(self.next_fault(), |store, _| async move { store.get(id).await }).await
    }

    async fn get_many(&self, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        let ids = ids.to_vec();
        self.send(None, |store, _| async move { store.get_many(&ids).await }).await
    }

    /// Skips heartbeats while the store's clock stands still, because they are slow on Redis.
    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let now = self.now();
        let previous = self.last_heartbeat.lock().replace(now);
        if previous.is_some_and(|previous| now.since(previous) < Duration::from_secs(1)) {
            return Ok(now);
        }
        self.send(None, |store, _| async move { store.heartbeat(owner, lease).await }).await
    }

    /// Does nothing, because sweeping is a step of its own.
    async fn sweep(&self, _: Timestamp, _: u32) -> Result<SweepStats, StoreError> {
        Ok(SweepStats::default())
    }

    async fn add_replays(&self, _: &[(OperationId, u32)]) -> Result<(), StoreError> {
        Ok(())
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        unreachable!("no level is required")
    }

    /// A node updates a record only to change the expiry of a redirect.
    async fn update(&self, updates: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        self.send(self.next_fault(), |store, network| async move {
            let id = updates[0].id;
            network.lock().changed.insert(key_of(id));
            // The update has decrypted values, so only its expiry may reach the store.
            let redirect = &updates[0].put.as_ref().expect("a node deletes no record").record;
            let expires = redirect.times.expires.expect("completed records expire");
            let is_set = store.set_expiry(id, redirect.token, expires).await?;
            if let Some(response) = store.get(id).await?.and_then(|found| found.response).filter(|_| is_set) {
                network
                    .lock()
                    .model_for_update(key_of(id))
                    .on_expiry_changed(expires, RecordedResponse::clone(&response));
            }
            Ok(vec![is_set])
        })
        .await
    }

    async fn stats(&self, _: Counting) -> Result<Gauges, StoreError> {
        Err(StoreError::NotApplied("the model has no gauges".into()))
    }

    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let filter = filter.clone();
        self.send(None, move |store, _| async move { store.list(&filter, cursor, limit).await }).await
    }

    async fn audit_log(&self, _: &AuditFilter, _: Option<Cursor>, _: u32) -> Result<AuditPage, StoreError> {
        unreachable!("only operators make this call")
    }
}
