//! Reads and maintenance on behalf of an operator. The API and the CLI share them, so that they behave
//! the same.
//!
//! A read that may scan the store, or wait behind a scan, has no time limit here. `store_timeout` is meant for one
//! record, and would fail every search of a large store. The admin API limits each of its calls to a minute.

use std::cmp::Reverse;
use std::time::Duration;

use futures_util::future::try_join_all;
use oncekey_core::OperationId;
use oncekey_store::{AuditFilter, Cursor, Filter, Operator, StoreError, StoreHandle, SweepStats, Timestamp};
use tokio::time::timeout;

use crate::admin::history;
use crate::admin::lookup::KnownSources;
use crate::admin::view::{RecordDetail, RecordView, ResponseView, ScopeKeyReuse, SweepView, UnmatchedPath, is_value};

/// The number of records or audit entries per store call. Small enough not to delay claims.
pub(crate) const PAGE_SIZE: u32 = 1000;

/// The number of records per batch of a sweep. On PostgreSQL, deleting a response writes about its size to the WAL, so
/// a whole page of large responses could outlast `store_timeout`.
const SWEEP_BATCH_SIZE: u32 = 100;

/// How many responses a list reads at once. Each can be as large as `max_response_size`.
const CONCURRENT_READS: usize = 16;

/// Explains why a record that an operator expects may be missing.
pub(crate) const MISSING_RECORD: &str = "An attempt in the application's transaction has no record while it runs, or if it \
    rolls back, for example after a 5xx. A record can also have expired, have been purged, or be in another namespace.";

/// What the admin API needs from its running node.
pub trait NodeHandle: Send + Sync {
    /// Evicts a record from the replay cache.
    fn invalidate(&self, id: OperationId);
    /// Whether the node trusts the store's clock. It stops doing so when that clock jumps ahead, and no
    /// records expire until it is trusted again.
    fn trusts_clock(&self) -> bool;
    /// Checks a fresh reading of the store's clock, to detect a jump that the node has not seen yet.
    fn is_store_time_trusted(&self, now: Timestamp) -> bool;
    /// Returns up to `limit` scopes that reused a key for a different request, highest count first.
    fn key_reuse(&self, limit: usize) -> Vec<ScopeKeyReuse>;
    /// Returns the paths of keyed writes that matched no route, highest count first.
    fn unmatched(&self) -> Vec<UnmatchedPath>;
}

/// An operator's access to a store.
#[derive(Clone, Copy)]
pub(crate) struct Session<'a> {
    pub(crate) store: &'a StoreHandle,
    /// The time limit for each store call that does not scan.
    pub(crate) timeout: Duration,
    /// `None` in a command. It does not run long enough to notice a jump of the store's clock, so it always
    /// trusts that clock.
    pub(crate) node: Option<&'a dyn NodeHandle>,
}

impl<'a> Session<'a> {
    /// Creates the session of a command, which waits as long as the store takes.
    pub(crate) const fn for_command(store: &'a StoreHandle) -> Self {
        Self { store, timeout: Duration::MAX, node: None }
    }

    /// Awaits a store call. The store may still apply one that has timed out.
    pub(crate) async fn call<T>(self, call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
        timeout(self.timeout, call).await.map_err(|elapsed| StoreError::MayHaveBeenApplied(elapsed.into()))?
    }

    /// Like [`Self::call`], for a call that changes nothing.
    pub(crate) async fn read<T>(self, call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
        timeout(self.timeout, call).await.map_err(|elapsed| StoreError::NotApplied(elapsed.into()))?
    }

    fn trusts_clock(self) -> bool {
        self.node.is_none_or(NodeHandle::trusts_clock)
    }

    /// Like [`Self::list`], but first tries the IDs that `sources` can compute, and scans only if none of them matches.
    ///
    /// A match hides the records that have the same scope and key from an unknown source, so changes must use `list`.
    pub(crate) async fn search(
        self,
        sources: &KnownSources,
        filter: &Filter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<(Vec<RecordView>, Option<Cursor>), StoreError> {
        let ids = sources.ids(self.store.namespace(), filter);
        if cursor.is_none() && !ids.is_empty() {
            let mut found = self.read(self.store.get_many(&ids)).await?;
            found.sort_by_key(|found| Reverse(found.record.times.started));
            let records: Vec<_> = found
                .iter()
                .filter(|found| filter.matches(found))
                .filter_map(|found| RecordView::new(found, self.trusts_clock()))
                .collect();
            // Only a scan has a cursor for a second page.
            if (1..=limit as usize).contains(&records.len()) {
                return Ok((self.mark_unfinished(records).await?, None));
            }
        }
        self.list(filter, cursor, limit).await
    }

    /// Returns up to `limit` unexpired records and the cursor of the next page.
    pub(crate) async fn list(
        self,
        filter: &Filter,
        mut cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<(Vec<RecordView>, Option<Cursor>), StoreError> {
        let mut records = Vec::new();
        let mut missing = limit;
        // The store also lists expired records. One read could therefore give a short or empty page, so
        // keep reading until the page is full.
        loop {
            let page = self.store.list(filter, cursor, missing).await?;
            for listed in page.records {
                if let Some(view) = RecordView::new(&listed, self.trusts_clock()) {
                    records.push(view);
                    missing = missing.saturating_sub(1);
                }
            }
            cursor = page.next;
            if missing == 0 || cursor.is_none() {
                return Ok((self.mark_unfinished(records).await?, cursor));
            }
        }
    }

    /// Reads the responses that a list lacks, where only those can tell a value of `run_then` from an ordinary 202.
    async fn mark_unfinished(self, mut records: Vec<RecordView>) -> Result<Vec<RecordView>, StoreError> {
        let mut candidates: Vec<_> = records.iter_mut().filter(|record| record.may_be_unfinished()).collect();
        for batch in candidates.chunks_mut(CONCURRENT_READS) {
            let reads: Vec<_> = batch.iter().map(|record| self.read(self.store.get(record.id))).collect();
            for (record, found) in batch.iter_mut().zip(try_join_all(reads).await?) {
                record.unfinished = found.as_ref().is_some_and(is_value);
            }
        }
        Ok(records)
    }

    /// Returns a record with its history, or `None` if it does not exist or has expired.
    pub(crate) async fn show(self, id: OperationId, with_response: bool) -> Result<Option<RecordDetail>, StoreError> {
        let Some(found) = self.read(self.store.get(id)).await? else { return Ok(None) };
        let Some(record) = RecordView::new(&found, self.trusts_clock()) else {
            return Ok(None);
        };
        let filter = AuditFilter { id: Some(id), ..AuditFilter::default() };
        let audit_log = self.store.audit_log(&filter, None, history::MAX_AUDIT_ENTRIES).await?;
        let history = history::history(&found, record.state, &audit_log.entries);
        let response = with_response.then(|| found.response.as_deref().map(ResponseView::new));
        let response_not_stored = history::is_response_not_stored(&found);
        Ok(Some(RecordDetail { record, history, response_not_stored, response }))
    }

    /// Deletes all expired records and marks expired claims `unknown`. The sweep is added to the audit log
    /// even if it fails partway.
    ///
    /// Returns `None` if the store's clock has jumped ahead, because records would be deleted too early.
    pub(crate) async fn sweep(self, operator: &Operator) -> Result<Option<SweepView>, StoreError> {
        let mut totals = SweepStats::default();
        let sweep = async {
            let Some(now) = self.store_now().await? else { return Ok(true) };
            let is_trusted = self.node.is_none_or(|node| node.is_store_time_trusted(now));
            if is_trusted {
                self.sweep_at(now, &mut totals).await?;
            }
            Ok::<_, StoreError>(is_trusted)
        };
        let result = sweep.await;
        let view = SweepView { deleted: totals.deleted, marked_unknown: totals.marked_unknown };
        let logged = self.call(self.store.log_sweep(totals, operator)).await;
        let is_trusted = result?;
        logged.map(|()| is_trusted.then_some(view))
    }

    /// Reads the store's clock by listing one record. Returns `None` if the store is empty.
    pub(crate) async fn store_now(self) -> Result<Option<Timestamp>, StoreError> {
        let page = self.call(self.store.list(&Filter::default(), None, 1)).await?;
        Ok(page.records.first().map(|listed| listed.now))
    }

    /// Sweeps in batches at the store's time `now`, and adds each batch to `totals`. Writes no audit entry.
    pub(crate) async fn sweep_at(self, now: Timestamp, totals: &mut SweepStats) -> Result<(), StoreError> {
        loop {
            let batch = self.call(self.store.sweep(now, SWEEP_BATCH_SIZE)).await?;
            totals.deleted += batch.deleted;
            totals.marked_unknown += batch.marked_unknown;
            if !batch.has_more {
                return Ok(());
            }
        }
    }
}
