//! A store wrapper with one deliberate defect.
//!
//! A negative control repeats a test's scenario on it, to show that the test would detect the defect.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use oncekey_core::response::RecordedBody;
use oncekey_core::{OperationId, RecordedResponse};
use oncekey_store::{
    AuditFilter, AuditPage, ClaimRequest, ClaimResult, Counting, Cursor, Expected, Filter, Gauges, Guarantee, Outcome,
    OwnerId, Page, RecordSnapshot, Store, StoreError, StoreInfo, SweepStats, Timestamp, Token, Update, WriteResult,
};

use crate::store::samples;

/// A deliberate defect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the other variants need no explanation")]
pub enum Defect {
    /// Grants a claim although a record exists.
    GrantsTwice,
    /// Writes outcomes without checking the token.
    IgnoresTokens,
    /// Acknowledges outcomes without writing them.
    DropsOutcomes,
    /// Reports every owner as alive.
    IgnoresLeases,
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
    /// Updates a record although its claim is live.
    UpdatesLive,
    /// Updates a record that no longer has the expected token and state.
    IgnoresVersions,
    SkipsAuditLog,
    AuditsRejections,
}

/// A store wrapper with one [`Defect`].
pub struct BrokenStore {
    inner: Arc<dyn Store>,
    defect: Defect,
}

impl BrokenStore {
    /// Wraps `inner`.
    pub fn new(inner: Arc<dyn Store>, defect: Defect) -> Self {
        Self { inner, defect }
    }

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
        RecordSnapshot { response, owner_alive: found.owner_alive || self.has(Defect::IgnoresLeases), ..found }
    }
}

#[async_trait]
impl Store for BrokenStore {
    fn info(&self) -> &StoreInfo {
        self.inner.info()
    }

    async fn claim(&self, mut claim: ClaimRequest) -> Result<ClaimResult, StoreError> {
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

    async fn finish(&self, id: OperationId, mut token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        if self.has(Defect::DropsOutcomes)
            && let Some(RecordSnapshot { now, .. }) = self.inner.get(id).await?
        {
            return Ok(WriteResult::Written { expires: now.after(Duration::from_hours(1)), now });
        }
        if self.has(Defect::IgnoresTokens) {
            token = self.inner.get(id).await?.map_or(token, |found| found.record.token);
        }
        self.inner.finish(id, token, outcome).await
    }

    async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        Ok(self.inner.get(id).await?.map(|found| self.corrupt(found)))
    }

    async fn get_many(&self, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        Ok(self.inner.get_many(ids).await?.into_iter().map(|found| self.corrupt(found)).collect())
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let ignores_release = lease.is_zero() && self.has(Defect::IgnoresLeaseRelease);
        self.inner.heartbeat(if ignores_release { samples::owner() } else { owner }, lease).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        let ahead = if self.has(Defect::SweepsLive) { Duration::from_hours(900 * 24) } else { Duration::ZERO };
        self.inner.sweep(now.after(ahead), limit).await
    }

    async fn add_replays(&self, replays: &[(OperationId, u32)]) -> Result<(), StoreError> {
        self.inner.add_replays(replays).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.inner.guarantee().await
    }

    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        self.inner.list(filter, cursor.filter(|_| !self.has(Defect::IgnoresCursors)), limit).await
    }

    async fn update(&self, mut updates: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        for update in &mut updates {
            if self.has(Defect::SkipsAuditLog) {
                update.audit = None;
            }
            let Some(RecordSnapshot { record, .. }) = self.inner.get(update.id).await? else { continue };
            if self.has(Defect::UpdatesLive) {
                self.inner.heartbeat(record.owner, Duration::ZERO).await?;
            }
            if self.has(Defect::IgnoresVersions) {
                update.expected = Expected::of(&record);
            }
        }
        if self.has(Defect::AuditsRejections) {
            let entries = updates.iter_mut().filter_map(|update| update.audit.take());
            self.inner.update(entries.map(Update::log).collect()).await?;
        }
        self.inner.update(updates).await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.inner.audit_log(filter, cursor.filter(|_| !self.has(Defect::IgnoresCursors)), limit).await
    }

    async fn stats(&self, counting: Counting) -> Result<Gauges, StoreError> {
        let mut gauges = self.inner.stats(counting).await?;
        if self.has(Defect::CountsExpiredAsRunning) && counting == Counting::Bounded {
            let unknown = gauges.stats.records.insert("unknown", 0).unwrap_or_default();
            *gauges.stats.records.entry("processing").or_default() += unknown;
        }
        Ok(gauges)
    }
}
