//! Fault injection for code that uses a store.
//!
//! A test chooses a store method (`Op`) and what happens to its calls (`Fault`). A `Gate` pauses a
//! call until the test opens it.

use std::collections::{HashMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::OperationId;
use oncekey_store::{
    AuditFilter, AuditPage, ClaimRequest, ClaimResult, Counting, Cursor, Expected, Filter, Gauges, Guarantee, Outcome,
    OwnerId, Page, RecordSnapshot, Steps, Store, StoreError, StoreHandle, StoreInfo, SweepStats, Timestamp, Token,
    Update, WriteResult,
};
use parking_lot::Mutex;

use crate::store::Gate;

/// A kind of store call. Some methods have several kinds, depending on their arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(missing_docs, reason = "variants are named after the methods of the store and its handle")]
pub enum Op {
    Claim,
    Finish,
    Get,
    GetMany,
    Heartbeat,
    ReleaseLease,
    Sweep,
    SetExpiry,
    AddReplays,
    List,
    Resolve,
    Purge,
    Import,
    LogSweep,
    AuditLog,
    Count,
    Stats,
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
    inner: Arc<dyn Store>,
    methods: Mutex<HashMap<Op, MethodState>>,
    last_claim: Mutex<Option<ClaimRequest>>,
}

impl FaultyStore {
    /// Wraps `inner`, initially without faults. Encryption and locks belong on the wrapper's handle.
    pub fn new(inner: impl Into<StoreHandle>) -> Self {
        let inner = inner.into();
        assert!(!inner.is_encrypted() && inner.locks().is_none(), "only the backend is wrapped");
        Self { inner: Arc::clone(inner.backend()), methods: Mutex::default(), last_claim: Mutex::default() }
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
    pub fn last_claim(&self) -> Option<ClaimRequest> {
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
    fn info(&self) -> &StoreInfo {
        self.inner.info()
    }

    async fn claim(&self, claim: ClaimRequest) -> Result<ClaimResult, StoreError> {
        *self.last_claim.lock() = Some(claim.clone());
        self.intercept(Op::Claim, self.inner.claim(claim)).await
    }

    async fn finish(&self, id: OperationId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        self.intercept(Op::Finish, self.inner.finish(id, token, outcome)).await
    }

    async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        self.intercept(Op::Get, self.inner.get(id)).await
    }

    async fn get_many(&self, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        self.intercept(Op::GetMany, self.inner.get_many(ids)).await
    }

    fn watch_completion(&self, ids: &[OperationId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        self.inner.watch_completion(ids)
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let op = if lease.is_zero() { Op::ReleaseLease } else { Op::Heartbeat };
        self.intercept(op, self.inner.heartbeat(owner, lease)).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        self.intercept(Op::Sweep, self.inner.sweep(now, limit)).await
    }

    async fn add_replays(&self, replays: &[(OperationId, u32)]) -> Result<(), StoreError> {
        self.intercept(Op::AddReplays, self.inner.add_replays(replays)).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.intercept(Op::Guarantee, self.inner.guarantee()).await
    }

    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        self.intercept(Op::List, self.inner.list(filter, cursor, limit)).await
    }

    async fn find_steps(&self, operations: &[OperationId]) -> Result<Steps, StoreError> {
        self.intercept(Op::List, self.inner.find_steps(operations)).await
    }

    async fn update(&self, updates: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        let op = match updates.first() {
            Some(Update { expected: Expected::Absent, put: Some(_), .. }) => Op::Import,
            Some(Update { expected: Expected::Absent, .. }) | None => Op::LogSweep,
            Some(Update { put: None, .. }) => Op::Purge,
            Some(Update { audit: None, .. }) => Op::SetExpiry,
            Some(_) => Op::Resolve,
        };
        self.intercept(op, self.inner.update(updates)).await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.intercept(Op::AuditLog, self.inner.audit_log(filter, cursor, limit)).await
    }

    async fn stats(&self, counting: Counting) -> Result<Gauges, StoreError> {
        let op = if counting == Counting::Exact { Op::Count } else { Op::Stats };
        self.intercept(op, self.inner.stats(counting)).await
    }
}
