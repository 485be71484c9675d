//! The store type and its trait implementations, which delegate to `records`, `admin` and `queue`.
//!
//! Claims and outcomes are conditional writes. If one changes nothing, the store reads the record and
//! uses `oncekey_store::change` to learn why. A record is *held* while an application's open
//! transaction locks its row through `oncekey.complete`. The store does not wait for such a lock (see
//! `records/held.rs`).

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OwnerId, RecordId, Scope, Timestamp, Token};
use oncekey_store::change::{self, ClaimChange, OutcomeChange};
use oncekey_store::transfer::check_in_service;
use oncekey_store::{
    ActionResult, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Cursor, Filter, Gauges, Guarantee,
    OperationQueue, Operator, Outcome, Page, QueuedRequest, RecordSnapshot, ReservedOperation, Resolution,
    ResolveResult, RetrySchedule, Stats, Store, StoreAdmin, StoreError, StoreHandle, SweepStats, WriteResult,
    resolve_as_admin,
};

use crate::admin::{self, audit_log, gauges, listing};
use crate::connection::writer::Writer;
use crate::connection::{Server, Session};
use crate::error::PgError;
use crate::queue::Queue;
use crate::queue::enqueue::Enqueue;
use crate::records::changes::Change;
use crate::records::claims::{ClaimAttempt, PendingClaim};
use crate::records::outcomes::PendingOutcome;
use crate::records::reader::Reader;
use crate::records::{self, held, sweep};
use crate::{PostgresOptions, guarantee, schema};

/// Attempts for a write whose record changes between the conflict and the following read.
const MAX_ATTEMPTS: u32 = 5;

/// A store backed by a PostgreSQL database.
///
/// Writes that were submitted before the store is dropped still finish, as long as the runtime is running.
pub struct PostgresStore {
    /// Writes claims and outcomes.
    changes: Writer<Change>,
    enqueues: Writer<Enqueue>,
    queue: Queue,
    /// For short statements. Each session is shared with one of the `readers`.
    lookups: Vec<Arc<Session>>,
    readers: Vec<Reader>,
    /// The round-robin counter for `lookups` and `readers`.
    next: AtomicUsize,
    /// For statements that may scan or block. Requests and heartbeats must not wait behind them.
    pub(crate) scans: Session,
    location: String,
}

impl PostgresStore {
    /// Connects to a database prepared by [`migrate`](crate::migrate). Spawns background tasks on
    /// the current Tokio runtime.
    ///
    /// # Errors
    ///
    /// Returns `Misconfigured` if the server rejects the role, or with a
    /// [`SchemaError`](crate::SchemaError) source if the schema is missing or incompatible. Returns
    /// `NotApplied` if the server is unreachable.
    pub async fn open(options: PostgresOptions) -> Result<Self, StoreError> {
        let location = options.redacted_url();
        // Three connections are set aside: two for claims and outcomes, and one for scans.
        let lookup_count = options.connections.saturating_sub(3).max(1);
        let server = Server::new(options).map_err(PgError::into_open_error)?;
        let scans = Session::for_scans(&server);
        schema::check(&scans).await.map_err(PgError::into_open_error)?;
        let lookups: Vec<_> = (0..lookup_count).map(|_| Arc::new(Session::new(&server))).collect();
        Ok(Self {
            changes: Writer::start(&server),
            enqueues: Writer::start(&server),
            queue: Queue::new(&server),
            readers: lookups.iter().cloned().map(Reader::start).collect(),
            lookups,
            next: AtomicUsize::new(0),
            scans,
            location,
        })
    }

    /// Returns a unique identifier for this store, made of letters, digits and hyphens. It does not
    /// depend on the address or role, and survives a failover.
    ///
    /// Fails with `Misconfigured` if the role lacks permission to query it.
    pub async fn identity(&self) -> Result<String, StoreError> {
        schema::identity(&self.scans).await.map_err(PgError::into_open_error)
    }

    /// Picks a session for a short statement, round-robin.
    fn lookup_session(&self) -> &Session {
        let next = self.next.fetch_add(1, Ordering::Relaxed);
        &self.lookups[next % self.lookups.len()]
    }

    /// Picks a reader, round-robin.
    fn reader(&self) -> &Reader {
        let next = self.next.fetch_add(1, Ordering::Relaxed);
        &self.readers[next % self.readers.len()]
    }

    /// Reads a record of this namespace, without waiting for other lookups to join the batch.
    async fn fetch(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        let found = self.reader().get(id).await.map_err(PgError::not_applied)?;
        Ok(found.filter(|found| found.belongs_to(self.namespace())))
    }

    /// Attempts a claim with `write` and interprets any existing record.
    async fn claim_with<F>(&self, claim: &Claim, write: impl Fn() -> F + Send + Sync) -> Result<ClaimResult, StoreError>
    where
        F: Future<Output = Result<Option<ClaimAttempt>, StoreError>> + Send,
    {
        claim.check_namespace(self.namespace())?;
        let id = claim.identity.id();
        for _ in 0..MAX_ATTEMPTS {
            let existing = match write().await? {
                Some(ClaimAttempt::Granted { attempt, now }) => return Ok(ClaimResult::Granted { attempt, now }),
                Some(ClaimAttempt::Exists(found)) => Some(*found),
                None => self.fetch(id).await?,
            };
            if existing.is_none() && claim.must_exist {
                return Err(StoreError::record_missing());
            }
            // The conflicting record was deleted meanwhile, so try again.
            let Some(found) = existing else { continue };
            if found.record.identity != claim.identity {
                return Err(PgError::Corrupt { id, reason: "two operations have the same record ID" }.not_applied());
            }
            match change::on_claim(Some((&found.record, found.owner_alive)), claim, found.now) {
                ClaimChange::AlreadyGranted { attempt } => return Ok(ClaimResult::Granted { attempt, now: found.now }),
                ClaimChange::Exists => return Ok(ClaimResult::Exists(Box::new(found))),
                // The claim is allowed, but the write skips a row that an application has locked.
                // Retrying cannot succeed until that transaction ends, so report the existing record.
                ClaimChange::Put(_) if held::may_be_held(&found.record) => {
                    return Ok(ClaimResult::Exists(Box::new(found)));
                }
                // The record has become replaceable, so try again.
                ClaimChange::Put(_) => {}
            }
        }
        Err(PgError::Contended.not_applied())
    }
}

impl std::fmt::Debug for PostgresStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PostgresStore").field("location", &self.location).finish_non_exhaustive()
    }
}

#[async_trait]
impl Store for PostgresStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        let claim = Arc::new(claim);
        self.claim_with(&claim, || self.changes.claim(PendingClaim::new(claim.clone()))).await
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        let status = outcome.response.as_ref().map(|response| response.status.as_u16());
        for _ in 0..MAX_ATTEMPTS {
            let pending = PendingOutcome::new(id, token, outcome.clone());
            let pending =
                pending.ok_or_else(|| PgError::Other("an outcome must be completed, failed or unknown").not_applied());
            if let Some(times) = self.changes.record_outcome(pending?).await? {
                return Ok(WriteResult::Written { expires: times.expires, now: times.now });
            }
            let Some(found) = self.fetch(id).await? else { return Ok(WriteResult::Fenced(None)) };
            match change::on_outcome(&found.record, token, outcome.event, status, found.now) {
                OutcomeChange::AlreadyWritten(expires) => return Ok(WriteResult::Written { expires, now: found.now }),
                OutcomeChange::Fenced => return Ok(WriteResult::Fenced(Some(Box::new(found)))),
                // The outcome is valid, but the write skips a row that an application has locked.
                _ if held::may_be_held(&found.record) => return Err(PgError::Held.not_applied()),
                // The record changed after the write and now accepts the outcome, so try again.
                OutcomeChange::Put(_) | OutcomeChange::Delete => {}
            }
        }
        Err(PgError::Contended.not_applied())
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        let found = self.reader().get_paced(id).await.map_err(PgError::not_applied)?;
        Ok(found.filter(|found| found.belongs_to(self.namespace())))
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        records::get_metadata(self.lookup_session(), ids).await.map_err(PgError::not_applied)
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        let (now, marker) =
            records::heartbeat(self.lookup_session(), owner, lease).await.map_err(PgError::into_write_error)?;
        check_in_service(marker.as_deref()).map(|()| now)
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        records::release_lease(self.lookup_session(), owner).await.map_err(PgError::into_write_error)
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        sweep::sweep(&self.scans, now, limit).await.map_err(PgError::into_write_error)
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        if replays.is_empty() {
            return Ok(());
        }
        records::add_replays(&self.scans, replays).await.map_err(PgError::into_write_error)
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        resolve_as_admin(self, id, resolution).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        let settings = guarantee::read(self.lookup_session()).await.map_err(PgError::not_applied)?;
        Ok(settings.guarantee())
    }

    fn namespace(&self) -> &Namespace {
        self.scans.server().namespace()
    }

    fn describe(&self) -> String {
        self.location.clone()
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        let schema = self.scans.server().schema().clone();
        StoreHandle::full(self).with_sql_completion(schema)
    }
}

#[async_trait]
impl StoreAdmin for PostgresStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        listing::list(&self.scans, filter, cursor, limit).await.map_err(PgError::not_applied)
    }

    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        admin::apply(&self.scans, ids, command).await.map_err(PgError::into_write_error)
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        audit_log::list(&self.scans, filter, cursor, limit).await.map_err(PgError::not_applied)
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        audit_log::log_sweep(&self.scans, stats, operator).await.map_err(PgError::into_write_error)
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        listing::stats(&self.scans).await.map_err(PgError::not_applied)
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        gauges::read(&self.scans, self.queue.position()).await.map_err(PgError::not_applied)
    }
}

#[async_trait]
impl OperationQueue for PostgresStore {
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        let claim = Arc::new(claim);
        self.claim_with(&claim, || self.enqueues.run(Enqueue::new(claim.clone(), request.clone()))).await
    }

    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        self.queue.reserve_due(limit, reserve_for).await.map_err(PgError::into_write_error)
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        if self.queue.reschedule(id, token, schedule).await.map_err(PgError::into_write_error)? {
            return Ok(true);
        }
        // If the token matches and the request exists, only an application's row lock can have
        // prevented the write. Return an error, because `false` would mean that retrying is pointless.
        let is_running =
            self.fetch(id).await?.is_some_and(|found| found.record.token == token && held::may_be_held(&found.record));
        if is_running && self.load_request(id).await?.is_some() { Err(PgError::Held.not_applied()) } else { Ok(false) }
    }

    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        self.queue.discard(id, queue_token).await.map_err(PgError::into_write_error)
    }

    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError> {
        self.queue.load_request(id).await.map_err(PgError::not_applied)
    }

    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        self.queue.reserve_except(scope, limit, reserve_for).await.map_err(PgError::into_write_error)
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        self.queue.queued_bytes(scope).await.map_err(PgError::not_applied)
    }
}
