//! A store wrapper that records latency and error metrics.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use metrics::{Counter, Histogram, counter, histogram};
use oncekey_core::{Namespace, OwnerId, RecordId, Scope, Timestamp, Token};
use oncekey_store::{
    ActionResult, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Cursor, Filter, Gauges, Guarantee,
    OperationQueue, Operator, Outcome, Page, QueuedRequest, RecordSnapshot, ReservedOperation, Resolution,
    ResolveResult, RetrySchedule, Stats, Store, StoreAdmin, StoreError, StoreHandle, SweepStats, WriteResult,
};
use tokio::time::Instant;

pub(crate) struct MeteredStore {
    inner: StoreHandle,
    claim: Histogram,
    renew: Histogram,
    complete: Histogram,
    lookup: Histogram,
    sweep: Histogram,
    /// A no-op histogram for calls that are rare or may scan.
    untimed: Histogram,
    errors: Counter,
    swept: Counter,
    marked_unknown: Counter,
}

/// Times a store call. A call that is dropped early has timed out and counts as an error.
struct CallTimer<'a> {
    seconds: &'a Histogram,
    errors: &'a Counter,
    started: Instant,
    failed: bool,
}

impl Drop for CallTimer<'_> {
    fn drop(&mut self) {
        self.seconds.record(self.started.elapsed());
        if self.failed {
            self.errors.increment(1);
        }
    }
}

impl MeteredStore {
    /// Registers all metrics immediately.
    pub(crate) fn new(inner: StoreHandle) -> Self {
        let seconds = |op| histogram!("oncekey_store_duration_seconds", "op" => op);
        Self {
            inner,
            claim: seconds("claim"),
            renew: seconds("renew"),
            complete: seconds("complete"),
            lookup: seconds("lookup"),
            sweep: seconds("sweep"),
            untimed: Histogram::noop(),
            errors: store_errors(),
            swept: counter!("oncekey_records_deleted_total"),
            marked_unknown: counter!("oncekey_claims_expired_total"),
        }
    }

    async fn timed<T>(
        &self,
        seconds: &Histogram,
        call: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        let mut timer = CallTimer { seconds, errors: &self.errors, started: Instant::now(), failed: true };
        let result = call.await;
        timer.failed = result.as_ref().is_err_and(|error| !error.is_record_missing());
        result
    }
}

/// Returns the counter of failed and timed-out store calls.
pub(crate) fn store_errors() -> Counter {
    counter!("oncekey_store_errors_total")
}

#[async_trait]
impl Store for MeteredStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        self.timed(&self.claim, self.inner.claim(claim)).await
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        self.timed(&self.complete, self.inner.record_outcome(id, token, outcome)).await
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        self.timed(&self.lookup, self.inner.get(id)).await
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        self.timed(&self.lookup, self.inner.get_metadata(ids)).await
    }

    fn watch_completion(&self, ids: &[RecordId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        self.inner.watch_completion(ids)
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.timed(&self.renew, self.inner.heartbeat(owner, lease)).await
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        self.timed(&self.untimed, self.inner.release_lease(owner)).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        let stats = self.timed(&self.sweep, self.inner.sweep(now, limit)).await?;
        self.swept.increment(stats.deleted);
        self.marked_unknown.increment(stats.marked_unknown);
        Ok(stats)
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        self.timed(&self.untimed, self.inner.add_replays(replays)).await
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        self.timed(&self.untimed, self.inner.resolve(id, resolution)).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.timed(&self.untimed, self.inner.guarantee()).await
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
impl StoreAdmin for MeteredStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        self.timed(&self.untimed, self.inner.admin()?.list(filter, cursor, limit)).await
    }

    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        self.timed(&self.untimed, self.inner.admin()?.apply(ids, command)).await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.timed(&self.untimed, self.inner.admin()?.audit_log(filter, cursor, limit)).await
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        self.timed(&self.untimed, self.inner.admin()?.log_sweep(stats, operator)).await
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        self.timed(&self.untimed, self.inner.admin()?.stats()).await
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        self.timed(&self.untimed, self.inner.admin()?.gauges()).await
    }
}

#[async_trait]
impl OperationQueue for MeteredStore {
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        self.timed(&self.claim, self.inner.queue()?.enqueue(claim, request)).await
    }

    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        self.timed(&self.lookup, self.inner.queue()?.reserve_due(limit, reserve_for)).await
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        self.timed(&self.complete, self.inner.queue()?.reschedule(id, token, schedule)).await
    }

    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        self.timed(&self.complete, self.inner.queue()?.discard(id, queue_token)).await
    }

    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError> {
        self.timed(&self.untimed, self.inner.queue()?.load_request(id)).await
    }

    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        self.timed(&self.lookup, self.inner.queue()?.reserve_except(scope, limit, reserve_for)).await
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        self.timed(&self.untimed, self.inner.queue()?.queued_bytes(scope)).await
    }
}
