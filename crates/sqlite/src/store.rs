//! The store type and its trait implementations, which delegate to `records`, `admin` and `queue`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OwnerId, RecordId, Scope, Timestamp, Token};
use oncekey_store::{
    ActionResult, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Clock, Cursor, Filter, Gauges, Guarantee,
    OperationQueue, Operator, Outcome, Page, QueuedRequest, RecordSnapshot, ReservedOperation, Resolution,
    ResolveResult, RetrySchedule, Stats, Store, StoreAdmin, StoreError, StoreHandle, SweepStats, WriteResult,
    resolve_as_admin,
};

use crate::admin::audit_log::{self, LogSweep};
use crate::admin::{ApplyCommand, gauges, listing};
use crate::connection::reader::ReaderPool;
use crate::connection::writer::Writer;
use crate::connection::{self, DatabaseFile};
use crate::error::Error;
use crate::guarantee::ReadSettings;
use crate::queue::reserve::{self, ReserveDue};
use crate::queue::{self, Discard, Reschedule};
use crate::records::claims::InsertClaim;
use crate::records::outcomes::RecordOutcome;
use crate::records::sweep::Sweep;
use crate::records::{self, AddReplays, Heartbeat, ReleaseLease};
use crate::{SqliteOptions, schema};

/// The attempts for a claim whose conflicting record keeps being deleted.
const MAX_CLAIM_ATTEMPTS: u32 = 5;

/// A store backed by SQLite. Dropping it finishes submitted writes, which blocks for about one commit.
pub struct SqliteStore {
    // Fields drop in order, and the writer must close after the readers. SQLite removes the
    // write-ahead log when the last connection closes, which a read-only connection cannot do.
    /// Threads for short reads.
    pub(crate) lookups: ReaderPool,
    /// A thread for slow reads, such as listings.
    pub(crate) scans: ReaderPool,
    pub(crate) writer: Writer,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) database: DatabaseFile,
    pub(crate) options: SqliteOptions,
    commits: Arc<AtomicU64>,
}

impl SqliteStore {
    /// Opens a database created by [`migrate`](crate::migrate). Blocks on disk I/O.
    ///
    /// Returns `Misconfigured` if the database is not writable, or with a
    /// [`SchemaError`](crate::SchemaError) source if it is missing or incompatible. Returns
    /// `NotApplied` if another process keeps it locked.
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

        Ok(Self { lookups, scans, writer, clock, database, options, commits })
    }

    /// Returns the number of transactions that this store has committed, for measuring batching.
    pub fn commits(&self) -> u64 {
        self.commits.load(Ordering::Relaxed)
    }

    async fn insert_claim(&self, claim: Claim, request: Option<QueuedRequest>) -> Result<ClaimResult, StoreError> {
        claim.check_namespace(self.namespace())?;
        for _ in 0..MAX_CLAIM_ATTEMPTS {
            let found = match self.writer.run(InsertClaim::new(claim.clone(), request.clone())).await? {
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

    async fn reserve(
        &self,
        except: Option<Scope>,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        let reserved =
            self.writer.run(ReserveDue { namespace: self.namespace().clone(), except, limit, reserve_for }).await?;
        if reserved.is_empty() {
            return Ok(Vec::new());
        }
        self.lookups.run(move |connection| reserve::load_requests(connection, reserved)).await
    }

    /// Loads the response if the writer omitted it. This rereads the record, so the result may be a
    /// newer version, or `None` if it was deleted.
    async fn with_response(&self, found: RecordSnapshot) -> Result<Option<RecordSnapshot>, StoreError> {
        if found.response.is_some() || found.record.response_status.is_none() {
            return Ok(found.belongs_to(self.namespace()).then_some(found));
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
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        self.insert_claim(claim, None).await
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        match self.writer.run(RecordOutcome { id, token, outcome }).await? {
            WriteResult::Fenced(Some(found)) => {
                Ok(WriteResult::Fenced(self.with_response(*found).await?.map(Box::new)))
            }
            other => Ok(other),
        }
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        let clock = self.clock.clone();
        let found = self.lookups.run(move |connection| records::get(connection, id, clock.now())).await?;
        Ok(found.filter(|found| found.belongs_to(self.namespace())))
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        let clock = self.clock.clone();
        let ids = ids.to_vec();
        let mut found =
            self.lookups.run(move |connection| records::get_metadata(connection, &ids, clock.now())).await?;
        found.retain(|found| found.belongs_to(self.namespace()));
        Ok(found)
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.writer.run(Heartbeat { owner, lease }).await?
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        self.writer.run(ReleaseLease(owner)).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        self.writer.run(Sweep { namespace: self.namespace().clone(), now, limit }).await
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        if replays.is_empty() {
            return Ok(());
        }
        self.writer.run(AddReplays(replays.to_vec())).await
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        resolve_as_admin(self, id, resolution).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        Ok(self.writer.run(ReadSettings).await?.guarantee(&self.database.path))
    }

    fn namespace(&self) -> &Namespace {
        &self.options.namespace
    }

    fn describe(&self) -> String {
        format!("sqlite:{}", self.database.path.display())
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        StoreHandle::full(self)
    }
}

#[async_trait]
impl StoreAdmin for SqliteStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let clock = self.clock.clone();
        let filter = filter.clone();
        let namespace = self.namespace().clone();
        self.scans
            .run(move |connection| listing::list(connection, &namespace, &filter, cursor, limit, clock.now()))
            .await
    }

    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        self.writer
            .run(ApplyCommand { namespace: self.namespace().clone(), ids: ids.to_vec(), command: command.clone() })
            .await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        let filter = filter.clone();
        let namespace = self.namespace().clone();
        self.scans.run(move |connection| audit_log::list(connection, &namespace, &filter, cursor, limit)).await
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        self.writer.run(LogSweep { namespace: self.namespace().clone(), stats, operator: operator.clone() }).await
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        let clock = self.clock.clone();
        let path = self.database.path.clone();
        let namespace = self.namespace().clone();
        self.scans.run(move |connection| listing::stats(connection, &namespace, &path, clock.now())).await
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        let clock = self.clock.clone();
        let path = self.database.path.clone();
        let namespace = self.namespace().clone();
        self.scans.run(move |connection| gauges::gauges(connection, &namespace, &path, clock.now())).await
    }
}

#[async_trait]
impl OperationQueue for SqliteStore {
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        self.insert_claim(claim, Some(request)).await
    }

    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        self.reserve(None, limit, reserve_for).await
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        self.writer.run(Reschedule { id, token, schedule }).await
    }

    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        self.writer.run(Discard { id, queue_token }).await
    }

    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError> {
        let namespace = self.options.namespace.clone();
        self.lookups.run(move |connection| queue::load_request(connection, &namespace, id)).await
    }

    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        self.reserve(Some(scope.clone()), limit, reserve_for).await
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        let (namespace, scope) = (self.options.namespace.clone(), scope.cloned());
        self.lookups.run(move |connection| queue::queued_bytes(connection, &namespace, scope.as_ref())).await
    }
}
