//! Deliberately buggy stores for negative controls.
//!
//! A negative control repeats a test's scenario with a bug, to show that the test would detect it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OwnerId, RecordId, Scope, Timestamp, Token};
use oncekey_store::transfer::{CopyMarker, CopyStatus};
use oncekey_store::{
    AuditFilter, AuditPage, Claim, ClaimResult, Counting, Cursor, Filter, Gauges, Guarantee, Outcome, Page, QueueEntry,
    RecordSnapshot, ReservedOperation, RetrySchedule, Store, StoreError, StoreInfo, SweepStats, Update, WriteResult,
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StoreBug {
    GrantsAllClaims,
    /// Acknowledges outcomes without writing them.
    DropsOutcomes,
    IgnoresTokens,
    /// Reports every owner as alive.
    IgnoresLeases,
}

pub(crate) struct BrokenStore {
    inner: Arc<dyn Store>,
    bug: StoreBug,
}

impl BrokenStore {
    pub(crate) fn new(inner: Arc<dyn Store>, bug: StoreBug) -> Self {
        Self { inner, bug }
    }

    fn with_lease_bug(&self, snapshot: RecordSnapshot) -> RecordSnapshot {
        RecordSnapshot { owner_alive: snapshot.owner_alive || self.bug == StoreBug::IgnoresLeases, ..snapshot }
    }
}

#[async_trait]
impl Store for BrokenStore {
    fn info(&self) -> &StoreInfo {
        self.inner.info()
    }

    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        match self.inner.claim(claim).await? {
            ClaimResult::Exists(snapshot) if self.bug == StoreBug::GrantsAllClaims => {
                Ok(ClaimResult::Granted { attempt: 1, now: snapshot.now })
            }
            ClaimResult::Exists(snapshot) => Ok(ClaimResult::Exists(Box::new(self.with_lease_bug(*snapshot)))),
            granted @ ClaimResult::Granted { .. } => Ok(granted),
        }
    }

    async fn finish(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        let Some(snapshot) = self.inner.get(id).await? else { return Ok(WriteResult::Fenced(None)) };
        match self.bug {
            StoreBug::DropsOutcomes => {
                let expires = snapshot.now.after(Duration::from_hours(1));
                Ok(WriteResult::Written { expires, now: snapshot.now })
            }
            StoreBug::IgnoresTokens => self.inner.finish(id, snapshot.record.token, outcome).await,
            StoreBug::GrantsAllClaims | StoreBug::IgnoresLeases => self.inner.finish(id, token, outcome).await,
        }
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        Ok(self.inner.get(id).await?.map(|snapshot| self.with_lease_bug(snapshot)))
    }

    async fn get_many(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        Ok(self.inner.get_many(ids).await?.into_iter().map(|snapshot| self.with_lease_bug(snapshot)).collect())
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.inner.heartbeat(owner, lease).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        self.inner.sweep(now, limit).await
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        self.inner.add_replays(replays).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.inner.guarantee().await
    }

    async fn reserve(
        &self,
        limit: u32,
        reserve_for: Duration,
        except: Option<&Scope>,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        self.inner.reserve(limit, reserve_for, except).await
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        self.inner.queued_bytes(scope).await
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        self.inner.reschedule(id, token, schedule).await
    }

    async fn queue_entry(&self, id: RecordId) -> Result<Option<QueueEntry>, StoreError> {
        self.inner.queue_entry(id).await
    }

    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        self.inner.list(filter, cursor, limit).await
    }

    async fn update(&self, updates: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        self.inner.update(updates).await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.inner.audit_log(filter, cursor, limit).await
    }

    async fn stats(&self, counting: Counting) -> Result<Gauges, StoreError> {
        self.inner.stats(counting).await
    }

    async fn namespaces(&self) -> Result<Vec<Namespace>, StoreError> {
        self.inner.namespaces().await
    }

    async fn copy_status(&self) -> Result<CopyStatus, StoreError> {
        self.inner.copy_status().await
    }

    async fn set_copy_marker(&self, marker: Option<&CopyMarker>) -> Result<(), StoreError> {
        self.inner.set_copy_marker(marker).await
    }
}
