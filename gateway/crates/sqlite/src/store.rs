//! The store type, which hands each call to the writer or to a reader thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OperationId};
use oncekey_store::transfer::{CopyMarker, CopyStatus, Transfer};
use oncekey_store::{
    AuditFilter, AuditPage, ClaimRequest, ClaimResult, Clock, Counting, Cursor, Filter, FullRecord, Gauges, Guarantee,
    Outcome, OwnerId, Page, RecordSnapshot, Store, StoreError, StoreInfo, SweepStats, Timestamp, Token, Update,
    WriteResult,
};
use rusqlite::Connection;

use crate::connection::reader::ReaderPool;
use crate::connection::writer::Writer;
use crate::connection::{self, DatabaseFile};
use crate::error::Error;
use crate::records::{self, claims, outcomes, sweep, update};
use crate::{SqliteOptions, audit_log, guarantee, listing, row, schema, stats};

/// The attempts for a claim whose conflicting record keeps being deleted.
const MAX_CLAIM_ATTEMPTS: u32 = 5;

/// A store backed by SQLite. Dropping it finishes submitted writes, which blocks for about one commit.
pub struct SqliteStore {
    // Fields drop in order, and the writer must close after the readers. SQLite removes the
    // write-ahead log when the last connection closes, which a read-only connection cannot do.
    /// Threads for short reads.
    lookups: ReaderPool,
    /// A thread for slow reads, such as listings.
    scans: ReaderPool,
    writer: Writer,
    clock: Arc<dyn Clock>,
    database: DatabaseFile,
    info: StoreInfo,
    commits: Arc<AtomicU64>,
}

impl SqliteStore {
    /// Opens a database created by [`migrate`](crate::migrate). Blocks on disk I/O.
    ///
    /// Returns `Misconfigured` if the database is not writable, or with a
    /// [`SchemaError`](crate::SchemaError) source if it is missing or incompatible. Returns
    /// `NotApplied` if another process keeps it locked.
    #[doc(hidden)]
    pub fn open(options: SqliteOptions, clock: Arc<dyn Clock>) -> Result<Self, StoreError> {
        Self::open_file(options, clock).map_err(Error::into_open_error)
    }

    fn open_file(options: SqliteOptions, clock: Arc<dyn Clock>) -> Result<Self, Error> {
        connection::check_sqlite_version()?;
        let database = schema::check(&options)?;
        let commits = Arc::new(AtomicU64::new(0));
        // Two threads, so that one large body does not delay all other replays.
        let lookups = ReaderPool::start(&database, &options, "oncekey-reader", 2)?;
        let scans = ReaderPool::start(&database, &options, "oncekey-scanner", 1)?;
        let writer = Writer::start(database.clone(), options.clone(), clock.clone(), commits.clone())?;
        let location = format!("sqlite:{}", database.path.display());
        let info = StoreInfo { namespace: options.namespace, location, has_sql_interface: false };
        Ok(Self { lookups, scans, writer, clock, database, info, commits })
    }

    /// Returns the number of transactions that this store has committed, for measuring batching.
    #[doc(hidden)]
    pub fn commits(&self) -> u64 {
        self.commits.load(Ordering::Relaxed)
    }

    /// Runs a read on one of `readers`, passing it the store's namespace and the current time.
    async fn read<T: Send + 'static>(
        &self,
        readers: &ReaderPool,
        read: impl FnOnce(&Connection, &Namespace, Timestamp) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (namespace, clock) = (self.info.namespace.clone(), self.clock.clone());
        readers.run(move |connection| read(connection, &namespace, clock.now())).await
    }

    /// Loads the response if the writer omitted it. This rereads the record, so the result may be a
    /// newer version, or `None` if it was deleted.
    async fn with_response(&self, found: RecordSnapshot) -> Result<Option<RecordSnapshot>, StoreError> {
        if found.response.is_some() || found.record.response_status.is_none() {
            return Ok(found.belongs_to(&self.info.namespace).then_some(found));
        }
        self.get(found.record.identity.id()).await
    }
}

impl std::fmt::Debug for SqliteStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SqliteStore").field("path", &self.database.path).finish_non_exhaustive()
    }
}

#[async_trait]
impl Store for SqliteStore {
    fn info(&self) -> &StoreInfo {
        &self.info
    }

    async fn claim(&self, claim: ClaimRequest) -> Result<ClaimResult, StoreError> {
        let id = claim.identity.id();
        let claim = Arc::new(claim);
        for _ in 0..MAX_CLAIM_ATTEMPTS {
            let claim = claim.clone();
            let result = self.writer.run(Some(id), 0, move |connection, now| claims::claim(connection, &claim, now));
            let found = match result.await? {
                ClaimResult::Exists(found) => *found,
                granted @ ClaimResult::Granted { .. } => return Ok(granted),
            };
            // A large response needs a second read. If the record was deleted before that read, the
            // key is free again, so repeat the claim.
            if let Some(found) = self.with_response(found).await? {
                return Ok(ClaimResult::Exists(Box::new(found)));
            }
        }
        Err(StoreError::NotApplied("the record was deleted each time before it could be read".into()))
    }

    async fn finish(&self, id: OperationId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        let size = outcome.size();
        let finish = move |connection: &Connection, now| outcomes::finish(connection, id, token, &outcome, now);
        match self.writer.run(Some(id), size, finish).await? {
            WriteResult::Fenced(Some(found)) => {
                Ok(WriteResult::Fenced(self.with_response(*found).await?.map(Box::new)))
            }
            other => Ok(other),
        }
    }

    async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        let found = self.read(&self.lookups, move |connection, _, now| records::get(connection, id, now)).await?;
        Ok(found.filter(|found| found.belongs_to(&self.info.namespace)))
    }

    async fn get_many(&self, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        let ids = ids.to_vec();
        self.read(&self.lookups, move |connection, namespace, now| {
            let rows = ids.iter().map(|id| row::find(connection, *id, now)).collect::<Result<Vec<_>, _>>()?;
            Ok(rows.into_iter().flatten().map(|(_, found)| found).filter(|found| found.belongs_to(namespace)).collect())
        })
        .await
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.writer
            .run(None, 0, move |connection, now| records::heartbeat(connection, owner, lease, now).map(|()| now))
            .await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        let namespace = self.info.namespace.clone();
        self.writer.run(None, 0, move |connection, _| sweep::sweep(connection, &namespace, now, limit)).await
    }

    async fn add_replays(&self, replays: &[(OperationId, u32)]) -> Result<(), StoreError> {
        let replays = replays.to_vec();
        self.writer.run(None, 0, move |connection, _| records::add_replays(connection, &replays)).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        let path = self.database.path.clone();
        self.writer.run(None, 0, move |connection, _| guarantee::read(connection, &path)).await
    }

    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let (filter, before) = (filter.clone(), Cursor::upper_bound(cursor.as_ref())?);
        self.read(&self.scans, move |connection, namespace, now| {
            listing::list(connection, namespace, &filter, before, limit, now)
        })
        .await
    }

    /// Applies all updates in one transaction.
    async fn update(&self, updates: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        let namespace = self.info.namespace.clone();
        let size = updates.iter().filter_map(|update| update.put.as_ref()).map(FullRecord::size).sum();
        let apply = move |connection: &Connection, now| {
            updates.iter().map(|update| update::apply(connection, &namespace, update, now)).collect()
        };
        self.writer.run(None, size, apply).await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        let (filter, before) = (filter.clone(), Cursor::upper_bound(cursor.as_ref())?);
        self.read(&self.scans, move |connection, namespace, _| {
            audit_log::list(connection, namespace, &filter, before, limit)
        })
        .await
    }

    async fn stats(&self, counting: Counting) -> Result<Gauges, StoreError> {
        let limit = if counting == Counting::Exact { i64::MAX } else { stats::SCAN_LIMIT };
        self.read(&self.scans, move |connection, namespace, now| stats::read(connection, namespace, now, limit)).await
    }

    fn transfer(&self) -> Result<&dyn Transfer, StoreError> {
        Ok(self)
    }
}

#[async_trait]
impl Transfer for SqliteStore {
    async fn namespaces(&self) -> Result<Vec<Namespace>, StoreError> {
        self.scans.run(listing::namespaces).await
    }

    async fn copy_status(&self) -> Result<CopyStatus, StoreError> {
        self.read(&self.scans, |connection, _, now| records::copy_status(connection, now)).await
    }

    async fn set_copy_marker(&self, marker: Option<&CopyMarker>) -> Result<(), StoreError> {
        let (update, marker) =
            ("REPLACE INTO copy_marker (rowid, marker) VALUES (1, ?1)", marker.map(CopyMarker::to_string));
        self.writer.run(None, 0, move |connection, _| Ok(connection.execute(update, [&marker])?)).await.map(drop)
    }
}
