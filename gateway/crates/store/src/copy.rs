//! Moves records and audit entries between stores, for `oncekey copy`.
//!
//! Everything is read and written exactly as it is stored, so encrypted data stays encrypted. Every
//! call can be repeated after an error or a cancellation.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use futures_util::{Stream, TryStreamExt as _, stream};
use oncekey_core::OperationId;

use crate::audit::{AuditEntry, AuditFilter};
use crate::claim::{FullRecord, RecordSnapshot};
use crate::error::StoreError;
use crate::handle::StoreHandle;
use crate::listing::Filter;
use crate::store::{Expected, Update};
use crate::{Record, State};

/// The number of records or audit entries to read or write in one call.
pub const PAGE_RECORDS: u16 = 500;

/// The size at which the records for one call are complete, in bytes of responses.
pub const PAGE_BYTES: usize = 4 * 1024 * 1024;

/// The number of responses that an export reads concurrently.
const CONCURRENT_READS: usize = 32;

/// Returns whether a record is `completed` and its attempt was transactional, in this store or before a copy.
///
/// Only PostgreSQL stores [`Record::transactional`]. Elsewhere such a record has a claim that lasts no time, as it does
/// when an application has claimed it in its own transaction. No other claim is that short.
pub(crate) fn is_completed_transaction(record: &Record) -> bool {
    record.state == State::Completed && (record.transactional || record.lifetimes.run.is_zero())
}

#[doc(hidden)]
impl StoreHandle {
    /// Reads all records of the namespace, newest first. Fails with `Corrupt` instead of skipping a
    /// record. The store must be out of service.
    pub fn export(&self) -> impl Stream<Item = Result<FullRecord, StoreError>> {
        let pages = stream::try_unfold(Some(None), move |cursor| async move {
            let Some(cursor) = cursor else { return Ok(None) };
            let page = self.backend().list(&Filter::default(), cursor, PAGE_RECORDS.into()).await?;
            Ok(Some((stream::iter(page.records.into_iter().map(Ok)), page.next.map(Some))))
        });
        let records = pages.try_flatten().map_ok(|listed| self.load(listed)).try_buffered(CONCURRENT_READS);
        records.try_filter_map(|record| std::future::ready(Ok(record)))
    }

    /// Adds the response. Returns `None` if the record has expired meanwhile.
    async fn load(&self, listed: RecordSnapshot) -> Result<Option<FullRecord>, StoreError> {
        let id = listed.record.identity.id();
        let found = if listed.record.response_status.is_some() { self.backend().get(id).await? } else { Some(listed) };
        Ok(found.map(|RecordSnapshot { record, response, .. }| FullRecord { record, response }))
    }

    /// Inserts the records that do not exist yet. They must belong to this namespace.
    ///
    /// Existing records are never changed. Returns the IDs of those with a different token or state.
    pub async fn import(&self, records: Vec<FullRecord>) -> Result<Vec<OperationId>, StoreError> {
        let (mut versions, mut updates) = (Vec::new(), Vec::new());
        for mut full in records {
            if is_completed_transaction(&full.record) {
                full.record.transactional = self.supports_sql_completion();
                if !full.record.transactional {
                    full.record.lifetimes.run = Duration::ZERO;
                }
            }
            let id = full.record.identity.id();
            versions.push((id, (full.record.token, full.record.state)));
            updates.push(Update::new(id, Expected::Absent, Some(full)));
        }
        let refused = versions.into_iter().zip(self.update(updates).await?).filter(|(_, is_applied)| !is_applied);
        let mut conflicts: HashMap<_, _> = refused.map(|(version, _)| version).collect();
        let ids: Vec<_> = conflicts.keys().copied().collect();
        for RecordSnapshot { record, .. } in self.backend().get_many(&ids).await? {
            if conflicts.get(&record.identity.id()) == Some(&(record.token, record.state)) {
                conflicts.remove(&record.identity.id());
            }
        }
        Ok(conflicts.into_keys().collect())
    }

    /// Appends the entries of `source`'s audit log that this store does not have yet, oldest first.
    /// Returns the number of entries in `source`.
    pub async fn import_audit_log(&self, source: &Self) -> Result<usize, StoreError> {
        let key =
            |entry: &AuditEntry| (entry.at, entry.operator.call_id.clone(), entry.subject().map(|subject| subject.id));
        let existing: HashSet<_> = self.read_audit_log().await?.iter().map(key).collect();
        let mut entries = source.read_audit_log().await?;
        let count = entries.len();
        entries.retain(|entry| !existing.contains(&key(entry)));
        for page in entries.rchunks(PAGE_RECORDS.into()) {
            self.update(page.iter().rev().cloned().map(Update::log).collect()).await?;
        }
        Ok(count)
    }

    /// Reads the whole log, whose length sweeps limit.
    async fn read_audit_log(&self) -> Result<Vec<AuditEntry>, StoreError> {
        let (mut entries, mut cursor) = (Vec::new(), None);
        loop {
            let page = self.audit_log(&AuditFilter::default(), cursor, PAGE_RECORDS.into()).await?;
            entries.extend(page.entries);
            cursor = page.next;
            if cursor.is_none() {
                return Ok(entries);
            }
        }
    }
}
