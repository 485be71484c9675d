//! Fault injection for code that uses a store.
//!
//! A test chooses a store method (`Op`) and what happens to its calls (`Fault`). A `Gate` pauses a
//! call until the test opens it.

use std::collections::{HashMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OwnerId, RecordId, Scope, Timestamp, Token};
use oncekey_store::{
    ActionResult, AdminAction, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Cursor, Filter, Gauges,
    Guarantee, OperationQueue, Operator, Outcome, Page, QueuedRequest, RecordSnapshot, ReservedOperation, Resolution,
    ResolveResult, RetrySchedule, Stats, Store, StoreAdmin, StoreError, StoreHandle, SweepStats, WriteResult,
};
use parking_lot::Mutex;

use crate::store::Gate;

/// A store method. `apply` counts as `Resolve` or `Purge`, depending on its action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(missing_docs, reason = "variants are named after `Store` methods")]
pub enum Op {
    Claim,
    RecordOutcome,
    Get,
    GetMetadata,
    Heartbeat,
    ReleaseLease,
    Sweep,
    Enqueue,
    ReserveDue,
    ReserveExcept,
    QueuedBytes,
    Reschedule,
    Discard,
    LoadRequest,
    AddReplays,
    List,
    Resolve,
    Purge,
    LogSweep,
    AuditLog,
    Stats,
    Gauges,
    Guarantee,
}

/// A fault to inject into a call.
#[derive(Clone, Debug)]
pub enum Fault {
    /// Skips the call and returns `NotApplied`.
    NotApplied,
    /// Applies the call and returns `MayHaveBeenApplied`.
    ReplyLost,
    /// Skips the call and returns `MayHaveBeenApplied`.
    RequestLost,
    /// Skips the call and returns `Corrupt`.
    Corrupt,
    /// Skips the call and returns `Misconfigured`.
    Misconfigured,
    /// Waits at the gate, then applies the call.
    HeldBefore(Gate),
    /// Applies the call, then waits at the gate.
    HeldAfter(Gate),
}

#[derive(Default)]
struct MethodState {
    /// Faults for the next calls, one each.
    next: VecDeque<Fault>,
    /// The fault for every call once `next` is empty.
    always: Option<Fault>,
    calls: u64,
}

/// A store wrapper that injects faults.
pub struct FaultyStore {
    inner: StoreHandle,
    methods: Mutex<HashMap<Op, MethodState>>,
    last_claim: Mutex<Option<Claim>>,
}

impl FaultyStore {
    /// Wraps `inner`, initially without faults.
    pub fn new(inner: impl Into<StoreHandle>) -> Self {
        Self { inner: inner.into(), methods: Mutex::default(), last_claim: Mutex::default() }
    }

    /// Queues a fault for one call of `op`. Queued faults apply in order.
    pub fn fail_next(&self, op: Op, fault: Fault) {
        self.methods.lock().entry(op).or_default().next.push_back(fault);
    }

    /// Injects `fault` into every call of `op` until [`FaultyStore::heal`].
    pub fn fail_always(&self, op: Op, fault: Fault) {
        self.methods.lock().entry(op).or_default().always = Some(fault);
    }

    /// Removes all faults for `op`. Calls already waiting at a gate keep waiting.
    pub fn heal(&self, op: Op) {
        let mut methods = self.methods.lock();
        let method = methods.entry(op).or_default();
        method.next.clear();
        method.always = None;
    }

    /// Holds the next call of `op` before it is applied.
    pub fn hold_before(&self, op: Op) -> Gate {
        let gate = Gate::default();
        self.fail_next(op, Fault::HeldBefore(gate.clone()));
        gate
    }

    /// Holds the next call of `op` after it is applied.
    pub fn hold_after(&self, op: Op) -> Gate {
        let gate = Gate::default();
        self.fail_next(op, Fault::HeldAfter(gate.clone()));
        gate
    }

    /// Returns the number of calls of `op`, including failed ones.
    pub fn calls(&self, op: Op) -> u64 {
        self.methods.lock().get(&op).map_or(0, |method| method.calls)
    }

    /// Returns the argument of the latest `claim` call, so that a test can deliver it late or twice.
    pub fn last_claim(&self) -> Option<Claim> {
        self.last_claim.lock().clone()
    }

    fn next_fault(&self, op: Op) -> Option<Fault> {
        let mut methods = self.methods.lock();
        let method = methods.entry(op).or_default();
        method.calls += 1;
        method.next.pop_front().or_else(|| method.always.clone())
    }

    async fn intercept<T>(
        &self,
        op: Op,
        call: impl Future<Output = Result<T, StoreError>> + Send,
    ) -> Result<T, StoreError> {
        let injected = || format!("injected into {op:?}").into();
        match self.next_fault(op) {
            None => call.await,
            Some(Fault::NotApplied) => Err(StoreError::NotApplied(injected())),
            Some(Fault::RequestLost) => Err(StoreError::MayHaveBeenApplied(injected())),
            Some(Fault::Corrupt) => Err(StoreError::Corrupt(injected())),
            Some(Fault::Misconfigured) => Err(StoreError::Misconfigured(injected())),
            Some(Fault::ReplyLost) => {
                call.await?;
                Err(StoreError::MayHaveBeenApplied(injected()))
            }
            Some(Fault::HeldBefore(gate)) => {
                gate.pass().await;
                call.await
            }
            Some(Fault::HeldAfter(gate)) => {
                let result = call.await;
                gate.pass().await;
                result
            }
        }
    }
}

#[async_trait]
impl Store for FaultyStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        *self.last_claim.lock() = Some(claim.clone());
        self.intercept(Op::Claim, self.inner.claim(claim)).await
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        self.intercept(Op::RecordOutcome, self.inner.record_outcome(id, token, outcome)).await
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        self.intercept(Op::Get, self.inner.get(id)).await
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        self.intercept(Op::GetMetadata, self.inner.get_metadata(ids)).await
    }

    fn watch_completion(&self, ids: &[RecordId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        self.inner.watch_completion(ids)
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.intercept(Op::Heartbeat, self.inner.heartbeat(owner, lease)).await
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        self.intercept(Op::ReleaseLease, self.inner.release_lease(owner)).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        self.intercept(Op::Sweep, self.inner.sweep(now, limit)).await
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        self.intercept(Op::AddReplays, self.inner.add_replays(replays)).await
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        self.intercept(Op::Resolve, self.inner.resolve(id, resolution)).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.intercept(Op::Guarantee, self.inner.guarantee()).await
    }

    fn namespace(&self) -> &Namespace {
        self.inner.namespace()
    }

    fn describe(&self) -> String {
        self.inner.describe()
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        self.inner.wrap(self.clone())
    }
}

#[async_trait]
impl StoreAdmin for FaultyStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        self.intercept(Op::List, self.inner.admin()?.list(filter, cursor, limit)).await
    }

    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        let op = match command.action {
            AdminAction::Resolve(_) => Op::Resolve,
            AdminAction::Purge => Op::Purge,
        };
        self.intercept(op, self.inner.admin()?.apply(ids, command)).await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.intercept(Op::AuditLog, self.inner.admin()?.audit_log(filter, cursor, limit)).await
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        self.intercept(Op::LogSweep, self.inner.admin()?.log_sweep(stats, operator)).await
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        self.intercept(Op::Stats, self.inner.admin()?.stats()).await
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        self.intercept(Op::Gauges, self.inner.admin()?.gauges()).await
    }
}

#[async_trait]
impl OperationQueue for FaultyStore {
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        self.intercept(Op::Enqueue, self.inner.queue()?.enqueue(claim, request)).await
    }

    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        self.intercept(Op::ReserveDue, self.inner.queue()?.reserve_due(limit, reserve_for)).await
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        self.intercept(Op::Reschedule, self.inner.queue()?.reschedule(id, token, schedule)).await
    }

    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        self.intercept(Op::Discard, self.inner.queue()?.discard(id, queue_token)).await
    }

    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError> {
        self.intercept(Op::LoadRequest, self.inner.queue()?.load_request(id)).await
    }

    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        self.intercept(Op::ReserveExcept, self.inner.queue()?.reserve_except(scope, limit, reserve_for)).await
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        self.intercept(Op::QueuedBytes, self.inner.queue()?.queued_bytes(scope)).await
    }
}
