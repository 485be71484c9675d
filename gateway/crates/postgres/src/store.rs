//! The store type, which hands each call to a writer or a connection.
//!
//! Claims and outcomes are conditional writes. If one changes nothing, the store reads the record and
//! uses `oncekey_store::change` to learn why. A record is *held* while an application's open
//! transaction locks its row through `oncekey.complete`. The store does not wait for such a lock (see
//! `is_not_held`).
//!
//! An ordinary read never proves that a write has succeeded. The write may be missing from the synchronous standbys,
//! and the read may come from a former primary. So the store *confirms* a record, with one statement that both reads it
//! and waits for the standbys (protocol rule E2). Each result rests on one of these statements:
//!
//! | Result | Statement |
//! |---|---|
//! | `Granted`, `Written` | The write, if it changed the record and its wait was not cancelled, or a confirmation |
//! | `Fenced` | A confirmation |
//! | `Exists`, with the claim's own token | A confirmation |
//! | `Exists`, with another token | A read, since nothing is executed. A read confirms a transactional response. |
//! | An error | Any, since the caller retries an outcome, and does not rely on a claim |

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Namespace, OperationId};
use oncekey_store::change::{self, ClaimChange, OutcomeChange};
use oncekey_store::transfer::{CopyMarker, CopyStatus, Transfer, check_in_service};
use oncekey_store::{
    AuditFilter, AuditPage, ClaimRequest, ClaimResult, Counting, Cursor, Filter, Gauges, Guarantee, Outcome, OwnerId,
    Page, RecordSnapshot, Steps, Store, StoreError, StoreInfo, SweepStats, Timestamp, Token, Update, WriteResult,
};
use tokio_postgres::types::Type;

use crate::connection::recovery::Recovery;
use crate::connection::{Server, Session};
use crate::error::PgError;
use crate::records::changes::{Change, ChangeResult, Finish};
use crate::records::reader::Reader;
use crate::records::writer::Writer;
use crate::records::{self, sweep, update};
use crate::sql::may_be_held;
use crate::{PostgresOptions, audit_log, guarantee, listing, schema, stats};

/// Attempts for a write whose record changes between the conflict and the following read.
const MAX_ATTEMPTS: u32 = 5;

/// A store backed by a PostgreSQL database.
///
/// Writes that were submitted before the store is dropped still finish, as long as the runtime is running.
pub struct PostgresStore {
    /// Writes claims and outcomes.
    changes: Writer,
    /// For short statements. Each session is shared with one of the `readers`.
    lookups: Vec<Arc<Session>>,
    readers: Vec<Reader>,
    /// The round-robin counter for `lookups` and `readers`.
    next: AtomicUsize,
    /// For statements that may scan or block. Requests and heartbeats must not wait behind them.
    scans: Arc<Session>,
    recovery: Recovery,
    info: StoreInfo,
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
        let namespace = options.namespace.clone();
        let info = StoreInfo { namespace, location: options.redacted_url(), has_sql_interface: true };
        // Three connections are set aside: two for claims and outcomes, and one for scans.
        let lookup_count = options.connections.saturating_sub(3).max(1);
        let server = Server::new(options).map_err(PgError::into_open_error)?;
        let scans = Arc::new(Session::for_scans(&server));
        schema::check(&scans).await.map_err(PgError::into_open_error)?;
        let lookups: Vec<_> = (0..lookup_count).map(|_| Arc::new(Session::new(&server))).collect();
        let writers = [(); 2].map(|()| Arc::new(Session::new(&server)));
        let sessions = lookups.iter().chain([&scans]).chain(&writers).cloned().collect();
        Ok(Self {
            changes: Writer::start(&server, writers),
            recovery: Recovery::new(server, sessions),
            readers: lookups.iter().cloned().map(Reader::start).collect(),
            lookups,
            next: AtomicUsize::new(0),
            scans,
            info,
        })
    }

    /// Returns a unique identifier for this store, made of letters, digits and hyphens. It does not
    /// depend on the address or role, and survives a failover.
    ///
    /// Fails with `Misconfigured` if the role lacks permission to query it.
    #[doc(hidden)]
    pub async fn identity(&self) -> Result<String, StoreError> {
        schema::identity(&self.scans).await.map_err(PgError::into_open_error)
    }

    async fn write(&self, change: Change) -> Result<Option<ChangeResult>, StoreError> {
        self.recovery.reconnect_if_refused(self.changes.run(change).await).await
    }

    /// Reads a record that may hold the caller's write, and waits until the synchronous standbys have it.
    async fn confirm(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        match self.write(Change::Confirm(id)).await {
            Ok(Some(ChangeResult::Exists(found))) => Ok(Some(*found)),
            Ok(_) => Ok(None),
            // Even if the confirmation was never sent, the caller's write may have been applied.
            Err(StoreError::NotApplied(cause)) => Err(StoreError::MayHaveBeenApplied(cause)),
            Err(error) => Err(error),
        }
    }

    /// Picks a session for a short statement, round-robin.
    fn lookup_session(&self) -> &Session {
        let next = self.next.fetch_add(1, Ordering::Relaxed);
        &self.lookups[next % self.lookups.len()]
    }
}

impl std::fmt::Debug for PostgresStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PostgresStore").field("location", &self.info.location).finish_non_exhaustive()
    }
}

#[async_trait]
impl Store for PostgresStore {
    fn info(&self) -> &StoreInfo {
        &self.info
    }

    async fn claim(&self, claim: ClaimRequest) -> Result<ClaimResult, StoreError> {
        let claim = Arc::new(claim);
        let id = claim.identity.id();
        for _ in 0..MAX_ATTEMPTS {
            let (mut existing, is_unconfirmed) = match self.write(Change::Claim(claim.clone())).await? {
                Some(ChangeResult::Written { attempt, now, .. }) => return Ok(ClaimResult::Granted { attempt, now }),
                Some(ChangeResult::Unconfirmed) => (None, true),
                Some(ChangeResult::Exists(found)) => (Some(*found), false),
                None => (self.get(id).await?, false),
            };
            if is_unconfirmed || existing.as_ref().is_some_and(|found| found.record.token == claim.token) {
                existing = self.confirm(id).await?;
            }
            // The conflicting record was deleted meanwhile, or a failover has lost the claim, so try again.
            let Some(found) = existing else { continue };
            if found.record.identity != claim.identity {
                return Err(PgError::Corrupt { id, reason: "two operations have the same record ID" }.not_applied());
            }
            match change::on_claim(Some((&found.record, found.owner_alive)), &claim, found.now) {
                ClaimChange::AlreadyGranted { attempt } => return Ok(ClaimResult::Granted { attempt, now: found.now }),
                ClaimChange::Exists => return Ok(ClaimResult::Exists(Box::new(found))),
                // The claim is allowed, but the write skips a row that an application has locked.
                // Retrying cannot succeed until that transaction ends, so report the existing record.
                ClaimChange::Put(_) if may_be_held(&found.record) => {
                    return Ok(ClaimResult::Exists(Box::new(found)));
                }
                // The record has become replaceable, so try again.
                ClaimChange::Put(_) => {}
            }
        }
        Err(PgError::Contended.not_applied())
    }

    async fn finish(&self, id: OperationId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        for _ in 0..MAX_ATTEMPTS {
            let change = Change::Finish(Finish { id, token, outcome: outcome.clone() });
            if let Some(ChangeResult::Written { now, expires, .. }) = self.write(change).await? {
                return Ok(WriteResult::Written { expires, now });
            }
            // Decide only from a confirmed record, because any result ends the caller's retries. Even a record that is
            // missing or refuses the outcome may stem from an earlier write of this outcome, which a failover can undo.
            let Some(found) = self.confirm(id).await? else { return Ok(WriteResult::Fenced(None)) };
            match change::on_outcome(&found.record, token, outcome.event, outcome.status(), found.now) {
                OutcomeChange::AlreadyWritten(expires) => return Ok(WriteResult::Written { expires, now: found.now }),
                OutcomeChange::Fenced => return Ok(WriteResult::Fenced(Some(Box::new(found)))),
                // The outcome is valid, but the write skips a row that an application has locked.
                _ if may_be_held(&found.record) => return Err(PgError::Held.not_applied()),
                // The record changed after the write and now accepts the outcome, so try again.
                OutcomeChange::Put(_) | OutcomeChange::Delete => {}
            }
        }
        Err(PgError::Contended.not_applied())
    }

    async fn get(&self, id: OperationId) -> Result<Option<RecordSnapshot>, StoreError> {
        let reader = &self.readers[self.next.fetch_add(1, Ordering::Relaxed) % self.readers.len()];
        let found = self.recovery.reconnect_if_refused(reader.get(id).await.map_err(PgError::not_applied)).await?;
        Ok(found.filter(|found| found.belongs_to(&self.info.namespace)))
    }

    async fn get_many(&self, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        self.recovery
            .reconnect_if_refused(records::get_many(self.lookup_session(), ids).await.map_err(PgError::not_applied))
            .await
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        // A node's first write is a heartbeat. A missing privilege must stop its startup, not be waited out.
        let classify = |error: PgError| {
            if error.rejection_code().is_some() { error.into_open_error() } else { error.into_write_error() }
        };
        let renewed = records::heartbeat(self.lookup_session(), owner, lease).await;
        let (now, marker) = self.recovery.reconnect_if_refused(renewed.map_err(classify)).await?;
        check_in_service(marker.as_deref().filter(|_| !lease.is_zero())).map(|()| now)
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        self.recovery
            .reconnect_if_refused(sweep::sweep(&self.scans, now, limit).await.map_err(PgError::into_write_error))
            .await
    }

    async fn add_replays(&self, replays: &[(OperationId, u32)]) -> Result<(), StoreError> {
        records::add_replays(&self.scans, replays).await.map_err(PgError::into_write_error)
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        let settings = guarantee::read_and_remember(self.lookup_session()).await.map_err(PgError::not_applied)?;
        Ok(settings.guarantee())
    }

    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let before = Cursor::upper_bound(cursor.as_ref())?;
        self.recovery
            .reconnect_if_refused(listing::list(&self.scans, filter, before, limit).await.map_err(PgError::not_applied))
            .await
    }

    async fn find_steps(&self, operations: &[OperationId]) -> Result<Steps, StoreError> {
        self.recovery
            .reconnect_if_refused(listing::find_steps(&self.scans, operations).await.map_err(PgError::not_applied))
            .await
    }

    async fn update(&self, updates: Vec<Update>) -> Result<Vec<bool>, StoreError> {
        self.recovery
            .reconnect_if_refused(update::apply(&self.scans, &updates).await.map_err(PgError::into_write_error))
            .await
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        let before = Cursor::upper_bound(cursor.as_ref())?;
        self.recovery
            .reconnect_if_refused(
                audit_log::list(&self.scans, filter, before, limit).await.map_err(PgError::not_applied),
            )
            .await
    }

    async fn stats(&self, counting: Counting) -> Result<Gauges, StoreError> {
        self.recovery.reconnect_if_refused(stats::read(&self.scans, counting).await.map_err(PgError::not_applied)).await
    }

    fn transfer(&self) -> Result<&dyn Transfer, StoreError> {
        Ok(self)
    }
}

#[async_trait]
impl Transfer for PostgresStore {
    async fn namespaces(&self) -> Result<Vec<Namespace>, StoreError> {
        listing::namespaces(&self.scans).await.map_err(PgError::not_applied)
    }

    async fn copy_status(&self) -> Result<CopyStatus, StoreError> {
        let (marker, has_leases) = records::copy_status(&self.scans).await.map_err(PgError::not_applied)?;
        Ok(CopyStatus { marker: marker.map(|marker| marker.parse()).transpose()?, has_leases })
    }

    async fn set_copy_marker(&self, marker: Option<&CopyMarker>) -> Result<(), StoreError> {
        const UPSERT: &str =
            "INSERT INTO oncekey.idempotency_copy (marker) VALUES ($1) ON CONFLICT (one) DO UPDATE SET marker = $1";
        let marker = marker.map(CopyMarker::to_string);
        self.scans.query(UPSERT, &[(&marker, Type::TEXT)]).await.map(drop).map_err(PgError::into_write_error)
    }
}
