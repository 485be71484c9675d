//! A store wrapper with one deliberate defect.
//!
//! `controls.rs` uses it to check that the conformance suite detects each defect.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use oncekey_core::response::RecordedBody;
use oncekey_core::{Namespace, OwnerId, RecordId, RecordedResponse, Timestamp, Token};
use oncekey_store::{
    ActionResult, AdminAction, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Cursor, Filter, Gauges,
    Guarantee, Operator, Outcome, Page, RecordSnapshot, Resolution, ResolveResult, Stats, Store, StoreAdmin,
    StoreError, StoreHandle, SweepStats, WriteResult, resolve_as_admin,
};
use oncekey_testkit::store::samples;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Defect {
    /// Grants a claim although a record exists.
    GrantsTwice,
    /// Writes outcomes without checking the token.
    IgnoresTokens,
    /// Replaces a record that no longer matches the expected one.
    IgnoresStates,
    /// Sweeps with a clock that is years ahead.
    SweepsLive,
    /// Converts bodies to UTF-8 lossily.
    CorruptsBinary,
    IgnoresCursors,
    FoldsCase,
    IgnoresLeaseRelease,
    CountsExpiredAsRunning,
    PurgesLive,
    /// Applies admin commands to records that do not match the filter.
    IgnoresFilters,
    SkipsAuditLog,
    AuditsRejections,
}

pub(crate) struct BrokenStore {
    pub(crate) inner: StoreHandle,
    pub(crate) defect: Defect,
}

impl BrokenStore {
    fn has(&self, defect: Defect) -> bool {
        self.defect == defect
    }

    fn corrupt(&self, found: RecordSnapshot) -> RecordSnapshot {
        let response = found.response.map(|response| {
            let RecordedBody::Stored(body) = &response.body else { return response };
            let text = String::from_utf8_lossy(body).into_owned();
            let body = if self.has(Defect::CorruptsBinary) { Bytes::from(text) } else { body.clone() };
            Arc::new(RecordedResponse { body: RecordedBody::Stored(body), ..RecordedResponse::clone(&response) })
        });
        RecordSnapshot { response, ..found }
    }
}

#[async_trait]
impl Store for BrokenStore {
    async fn claim(&self, mut claim: Claim) -> Result<ClaimResult, StoreError> {
        if self.has(Defect::FoldsCase) {
            let folded = claim.identity.key().as_str().to_ascii_lowercase();
            claim.identity = samples::with_key(&claim.identity, &folded);
        }
        if self.has(Defect::IgnoresStates) {
            let found = self.inner.get(claim.identity.id()).await?;
            claim.replaces = claim.replaces.zip(found).map(|(expected, found)| oncekey_store::ExpectedRecord {
                token: found.record.token,
                state: found.record.state,
                ..expected
            });
        }
        match self.inner.claim(claim).await? {
            ClaimResult::Exists(found) if self.has(Defect::GrantsTwice) => {
                Ok(ClaimResult::Granted { attempt: found.record.attempts, now: found.now })
            }
            ClaimResult::Exists(found) => Ok(ClaimResult::Exists(Box::new(self.corrupt(*found)))),
            granted @ ClaimResult::Granted { .. } => Ok(granted),
        }
    }

    async fn record_outcome(
        &self,
        id: RecordId,
        mut token: Token,
        outcome: Outcome,
    ) -> Result<WriteResult, StoreError> {
        if self.has(Defect::IgnoresTokens) {
            token = self.inner.get(id).await?.map_or(token, |found| found.record.token);
        }
        self.inner.record_outcome(id, token, outcome).await
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        Ok(self.inner.get(id).await?.map(|found| self.corrupt(found)))
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        self.inner.get_metadata(ids).await
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.inner.heartbeat(owner, lease).await
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        if self.has(Defect::IgnoresLeaseRelease) { Ok(()) } else { self.inner.release_lease(owner).await }
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        let ahead = if self.has(Defect::SweepsLive) { Duration::from_hours(900 * 24) } else { Duration::ZERO };
        self.inner.sweep(now.after(ahead), limit).await
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        self.inner.add_replays(replays).await
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        resolve_as_admin(self, id, resolution).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.inner.guarantee().await
    }

    fn namespace(&self) -> &Namespace {
        self.inner.namespace()
    }

    fn describe(&self) -> String {
        self.inner.describe()
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        StoreHandle::minimal(self.clone()).with_admin(self)
    }
}

#[async_trait]
impl StoreAdmin for BrokenStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        self.inner.admin()?.list(filter, cursor.filter(|_| !self.has(Defect::IgnoresCursors)), limit).await
    }

    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        let mut command = command.clone();
        if self.has(Defect::PurgesLive) && matches!(command.action, AdminAction::Purge) {
            for id in ids {
                if let Some(found) = self.inner.get(*id).await? {
                    self.inner.release_lease(found.record.owner).await?;
                }
            }
        }
        if self.has(Defect::IgnoresFilters) {
            command.filter = None;
        }
        if self.has(Defect::SkipsAuditLog) {
            command.operator = None;
        }
        let results = self.inner.admin()?.apply(ids, &command).await?;
        if self.has(Defect::AuditsRejections)
            && let Some(operator) = &command.operator
            && !results.contains(&ActionResult::Done)
        {
            self.inner.admin()?.log_sweep(SweepStats::default(), operator).await?;
        }
        Ok(results)
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.inner.admin()?.audit_log(filter, cursor.filter(|_| !self.has(Defect::IgnoresCursors)), limit).await
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        self.inner.admin()?.log_sweep(stats, operator).await
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        self.inner.admin()?.stats().await
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        let mut gauges = self.inner.admin()?.gauges().await?;
        if self.has(Defect::CountsExpiredAsRunning) {
            let unknown = gauges.stats.records.insert("unknown", 0).unwrap_or_default();
            *gauges.stats.records.entry("processing").or_default() += unknown;
        }
        Ok(gauges)
    }
}
