//! An in-memory store for tests, trials and the `memory:` URL.

mod table;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OperationId};
use parking_lot::{Mutex, MutexGuard};

use crate::change::{self, ClaimChange, OutcomeChange};
use crate::{
    AUDIT_RETENTION, AuditFilter, AuditPage, ClaimRequest, ClaimResult, Clock, Counting, Cursor, Expected, Filter,
    FullRecord, Gauges, Guarantee, GuaranteeLevel, Outcome, OwnerId, Page, RecordSnapshot, State, Stats, Store,
    StoreError, StoreInfo, SweepStats, SystemClock, Timestamp, Token, Update, WriteResult,
};
use table::{EncodedResponse, Entry, Table};

/// A non-durable store whose records are lost when the process exits.
///
/// Share it with an `Arc`. Calls wait only for a mutex and take full effect on the first poll.
pub struct MemoryStore {
    clock: Arc<dyn Clock>,
    info: StoreInfo,
    table: Mutex<Table>,
}

impl MemoryStore {
    /// Creates an empty store that uses `clock`.
    #[doc(hidden)]
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        let info =
            StoreInfo { namespace: Namespace::default(), location: "memory".to_owned(), has_sql_interface: false };
        Self { clock, info, table: Mutex::default() }
    }

    /// Returns an empty store with the same clock that is bound to `namespace` instead of `default`.
    #[must_use]
    pub fn with_namespace(self, namespace: Namespace) -> Self {
        Self { info: StoreInfo { namespace, ..self.info }, ..Self::new(self.clock) }
    }

    /// Locks the table and then reads the clock.
    fn lock(&self) -> (MutexGuard<'_, Table>, Timestamp) {
        (self.table.lock(), self.clock.now())
    }
}

impl Default for MemoryStore {
    /// Creates an empty store that uses the system clock.
    fn default() -> Self {
        Self::new(Arc::new(SystemClock))
    }
}

impl std::fmt::Debug for MemoryStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MemoryStore").finish_non_exhaustive()
    }
}

#[async_trait]
impl Store for MemoryStore {
    fn info(&self) -> &StoreInfo {
        &self.info
    }

    async fn claim(&self, claim: ClaimRequest) -> Result<ClaimResult, StoreError> {
        let id = claim.identity.id();
        let (mut table, now) = self.lock();
        let existing = table.records.get(&id).map(|entry| (&*entry.record, table.is_alive(entry.record.owner, now)));
        if existing.is_some_and(|(record, _)| record.identity != claim.identity) {
            return Err(StoreError::Corrupt(format!("two operations share the id {id}").into()));
        }
        match change::on_claim(existing, &claim, now) {
            ClaimChange::Put(record) => {
                let attempt = record.attempts;
                let seq = table.by_claim.last_key_value().map_or(0, |(seq, _)| seq + 1);
                table.remove(id);
                table.insert(Entry { record, response: None, seq });
                Ok(ClaimResult::Granted { attempt, now })
            }
            ClaimChange::AlreadyGranted { attempt } => Ok(ClaimResult::Granted { attempt, now }),
            ClaimChange::Exists => {
                Ok(ClaimResult::Exists(Box::new(table.snapshot(id, now).expect("a record prevented the claim"))))
            }
        }
    }

    async fn finish(&self, id: OperationId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        let response = outcome.response.as_deref().map(EncodedResponse::new);
        let (mut table, now) = self.lock();
        let Some(entry) = table.records.get(&id) else { return Ok(WriteResult::Fenced(None)) };
        let expires = match change::on_outcome(&entry.record, token, outcome.event, outcome.status(), now) {
            OutcomeChange::Put(record) => {
                let expires = record.times.expires.unwrap_or(now);
                table.modify(id, |entry| (entry.record, entry.response) = (record, response));
                expires
            }
            OutcomeChange::Delete => {
                table.remove(id);
                now
            }
            OutcomeChange::AlreadyWritten(expires) => expires,
            OutcomeChange::Fenced => return Ok(WriteResult::Fenced(table.snapshot(id, now).map(Box::new))),
        };
        Ok(WriteResult::Written { expires, now })
    }

    async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        let (table, now) = self.lock();
        Ok(table.snapshot(id, now))
    }

    async fn get_many(&self, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        let (table, now) = self.lock();
        Ok(ids.iter().filter_map(|id| table.metadata(*id, now)).collect())
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let (mut table, now) = self.lock();
        table.owners.insert(owner, change::lease_expiry(now, lease));
        Ok(now)
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        let (mut table, limit) = (self.table.lock(), limit as usize);
        // Expire claims first, so that a very old claim is also deleted in the same sweep.
        let running = table.indexes.running.iter().filter_map(|id| table.metadata(*id, now));
        let ended =
            running.filter_map(|found| change::on_claim_expiry(&found.record, found.owner_alive, found.live_until()));
        let ended: Vec<_> = ended.take(limit).collect();
        let marked = ended.len();
        for record in ended {
            table.modify(record.identity.id(), |entry| *entry.record = record);
        }
        let mut deleted = 0;
        while deleted < limit
            && let Some(&(_, id)) = table.indexes.by_expiry.first().filter(|(expires, _)| *expires <= now)
        {
            table.remove(id);
            deleted += 1;
        }
        while let Some(oldest) =
            table.audit_log.first_entry().filter(|oldest| oldest.get().at.after(AUDIT_RETENTION) <= now)
        {
            oldest.remove();
        }
        // Delete expired leases only after the last batch of claims, which would otherwise lose their end times.
        if marked < limit {
            table.owners.retain(|_, until| now < *until);
        }
        Ok(SweepStats {
            deleted: deleted as u64,
            marked_unknown: marked as u64,
            has_more: marked.max(deleted) == limit,
        })
    }

    async fn add_replays(&self, replays: &[(OperationId, u32)]) -> Result<(), StoreError> {
        let mut table = self.table.lock();
        for (id, count) in replays {
            if let Some(entry) = table.records.get_mut(id) {
                entry.record.replays = entry.record.replays.saturating_add(u64::from(*count));
            }
        }
        Ok(())
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        let mut guarantee = Guarantee::default();
        guarantee.limit(GuaranteeLevel::BestEffort, "the `memory:` store loses all records when the process exits");
        // Whoever chooses this store has consented to that.
        guarantee.losses.clear();
        Ok(guarantee)
    }

    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let (table, now) = self.lock();
        let older = table.by_claim.range(..Cursor::upper_bound(cursor.as_ref())?).rev();
        let records = older.filter_map(|(seq, id)| Some((*seq, table.metadata(*id, now)?)));
        let matching = records.filter(|(_, found)| filter.matches(found));
        Cursor::paginate(matching.map(Ok), limit).map(|(records, next)| Page { records, next })
    }

    async fn update(&self, updates: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        let (mut table, now) = self.lock();
        let apply = |Update { id, expected, put, audit, .. }| {
            let found = table.metadata(id, now).map(|found| (found.record, found.owner_alive));
            let actual = match found {
                Some((record, owner_alive)) if change::is_live(&record, owner_alive, now) => return false,
                Some((record, _)) => Expected::of(&record),
                None => Expected::Absent,
            };
            if actual != expected {
                return false;
            }
            let oldest = table.by_claim.first_key_value().map_or(0, |(seq, _)| *seq);
            let seq = table.remove(id).map_or(oldest - 1, |replaced| replaced.seq);
            if let Some(FullRecord { record, response }) = put {
                let response = response.as_deref().map(EncodedResponse::new);
                table.insert(Entry { record: Box::new(record), response, seq });
            }
            if let Some(entry) = audit {
                table.log(entry);
            }
            true
        };
        Ok(updates.into_iter().map(apply).collect())
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        let table = self.table.lock();
        let older = table.audit_log.range(..Cursor::upper_bound(cursor.as_ref())?).rev();
        let matching = older.filter(|(_, entry)| filter.matches(entry)).map(|(seq, entry)| Ok((*seq, entry.clone())));
        Cursor::paginate(matching, limit).map(|(entries, next)| AuditPage { entries, next })
    }

    /// Takes time in proportion to the number of `processing` records.
    async fn stats(&self, _: Counting) -> Result<Gauges, StoreError> {
        let (table, now) = self.lock();
        let mut counts = table.indexes.counts;
        let mut oldest_processing = None;
        for record in table.indexes.running.iter().map(|id| &table.records[id].record) {
            if change::is_live(record, table.is_alive(record.owner, now), now) {
                oldest_processing = oldest_processing.max(Some(now.since(record.times.started)));
            } else {
                // An expired claim is stored as `processing` until a sweep, but is reported as unknown.
                counts[State::Processing as usize] -= 1;
                counts[State::Unknown as usize] += 1;
            }
        }
        let first_expired = table.indexes.by_expiry.first().filter(|(expires, _)| *expires <= now);
        Ok(Gauges {
            stats: Stats::new(counts, table.indexes.bytes),
            oldest_processing,
            oldest_expired: first_expired.map(|(expires, _)| now.since(*expires)),
        })
    }
}
