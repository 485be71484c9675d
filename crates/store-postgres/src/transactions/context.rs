//! Begins transactions and holds the state that they share.
//!
//! A transaction claims its operation by taking an advisory lock derived from the record ID, with the
//! SQL from `Script`. It then checks for an existing record. Its own record is written only at commit
//! (see `open.rs`).

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use oncekey_core::Timestamp;
use oncekey_store::change::{self, ClaimChange};
use oncekey_store::{BeginResult, Claim, RecordSnapshot, StoreError};
use tokio::time::timeout;
use tokio_postgres::types::Type;

use super::TransactionOptions;
use super::driver::{Connection, Pool};
use super::error::TransactionError;
use super::open::OpenTransaction;
use super::protocol::{LockResult, Script};
use crate::connection::{Server, Session};
use crate::error::PgError;
use crate::records::reader::Reader;
use crate::store::PostgresStore;

/// How many times to try for a working connection, since idle ones may be broken.
const MAX_ATTEMPTS: u32 = 5;

/// State shared by all transactions of one pool.
pub(super) struct TransactionContext {
    pub(super) server: Arc<Server>,
    pub(super) options: TransactionOptions,
    /// A connection outside the pool, used to terminate stuck transactions.
    pub(super) control: Arc<Session>,
    /// Reads records in batches, outside the transactions. Under SERIALIZABLE, looking up a missing
    /// record takes a predicate lock on the whole page, which would cause serialization failures
    /// between unrelated transactions.
    reader: Reader,
}

impl TransactionContext {
    /// Fails unless the pool's connections can see and write the store's tables.
    pub(super) async fn new(
        store: &PostgresStore,
        options: TransactionOptions,
        pool: &impl Pool,
    ) -> Result<Arc<Self>, StoreError> {
        let server = Arc::clone(store.server());
        let control = Arc::new(Session::new(&server));
        let context = Self { reader: Reader::start(Arc::clone(&control)), control, server, options };
        context.verify(pool).await?;
        Ok(Arc::new(context))
    }

    /// Inserts a marker through the store and reads it through the pool. This proves that both use
    /// the same tables, regardless of URLs and poolers. The marker is a node with an
    /// unexpired lease, so that sweeps do not delete it.
    async fn verify(&self, pool: &impl Pool) -> Result<(), StoreError> {
        const INSERT_MARKER: &str = "\
            INSERT INTO oncekey.idempotency_nodes (owner, alive_until) \
            VALUES (uuid_send(gen_random_uuid()), coalesce($1, clock_timestamp()) + interval '10 minutes') \
            RETURNING encode(owner, 'hex')";
        const DELETE_MARKER: &str = "DELETE FROM oncekey.idempotency_nodes WHERE owner = decode($1, 'hex')";
        let now = self.server.clock_override();
        let inserted =
            self.control.query(INSERT_MARKER, &[(&now, Type::TIMESTAMPTZ)]).await.map_err(PgError::into_open_error)?;
        let marker: String = inserted
            .first()
            .and_then(|row| row.try_get(0).ok())
            .ok_or(PgError::Other("marker insert returned no rows"))
            .map_err(PgError::not_applied)?;
        let check = format!(
            "SELECT EXISTS (SELECT FROM oncekey.idempotency_nodes WHERE owner = decode('{marker}', 'hex'))::text, \
                 (has_table_privilege('oncekey.idempotency_keys', 'SELECT') \
                     AND has_table_privilege('oncekey.idempotency_keys', 'INSERT') \
                     AND has_table_privilege('oncekey.idempotency_keys', 'UPDATE') \
                     AND has_table_privilege('oncekey.idempotency_nodes', 'UPDATE') \
                     AND has_table_privilege('oncekey.idempotency_queue', 'SELECT') \
                     AND has_table_privilege('oncekey.idempotency_queue', 'DELETE') \
                     AND has_sequence_privilege('oncekey.idempotency_claims', 'USAGE'))::text"
        );
        let result = self.with_pool_timeout(pool.query_text(self.server.qualify(&check).into_owned())).await;
        self.control.query(DELETE_MARKER, &[(&marker, Type::TEXT)]).await.map_err(PgError::into_open_error)?;
        let misconfigured = |reason| Err(StoreError::Misconfigured(TransactionError::Misconfigured(reason).into()));
        match result {
            Ok(rows) => match rows.first().map(Vec::as_slice) {
                Some([Some(visible), Some(allowed)]) if visible == "true" && allowed == "true" => Ok(()),
                Some([Some(visible), ..]) if visible == "true" => misconfigured(
                    "the pool's role cannot write oncekey's tables; grant SELECT, INSERT and UPDATE on \
                     idempotency_keys, SELECT and UPDATE on idempotency_nodes, SELECT and DELETE on \
                     idempotency_queue, and USAGE on the sequence idempotency_claims",
                ),
                _ => misconfigured("the pool and the store see different tables; use the same database"),
            },
            Err(error) if error.is_missing_table() => {
                misconfigured("the pool cannot see oncekey's tables; use the store's database")
            }
            Err(error) => Err(error.not_applied()),
        }
    }

    pub(super) fn timeout(&self) -> Duration {
        self.server.options().timeout
    }

    pub(super) fn now(&self) -> Option<Timestamp> {
        self.server.clock_override().map(|at| at.0)
    }

    /// Limits a call to the time allowed for acquiring a connection and running one statement.
    pub(super) fn with_pool_timeout<T>(
        &self,
        call: impl Future<Output = Result<T, TransactionError>>,
    ) -> impl Future<Output = Result<T, TransactionError>> {
        // An `async fn` would store the large `call` future twice.
        timeout(self.options.acquire_timeout + self.timeout(), call)
            .map(|result| result.unwrap_or(Err(TransactionError::Timeout)))
    }

    /// Like `with_pool_timeout`, but retries if the connection is broken. `call` must be safe to repeat.
    pub(super) async fn with_reconnect<T, F>(&self, call: impl Fn() -> F) -> Result<T, TransactionError>
    where
        F: Future<Output = Result<T, TransactionError>>,
    {
        for _ in 1..MAX_ATTEMPTS {
            match self.with_pool_timeout(call()).await {
                Err(TransactionError::ConnectionLost(_)) => {}
                result => return result,
            }
        }
        self.with_pool_timeout(call()).await
    }

    /// See [`oncekey_store::TransactionalStore::begin`].
    pub(super) async fn begin<P: Pool>(self: &Arc<Self>, pool: &P, claim: Claim) -> Result<BeginResult, StoreError> {
        let script = Script::new(&claim, &self.options, self.now(), self.server.options().schema.clone());
        let (connection, rows) =
            self.with_reconnect(|| pool.begin(&script)).await.map_err(TransactionError::not_applied)?;
        let LockResult { locked, pid, now: started } =
            LockResult::parse(&rows).map_err(TransactionError::not_applied)?;
        if !locked {
            self.roll_back(connection).await;
            return Ok(BeginResult::Busy);
        }
        // Read only after taking the lock. Otherwise a duplicate could commit between the read and the
        // lock, and the handler would run for a finished operation.
        match self.check_claim(&claim).await? {
            Ok(attempt) => {
                let borrowed = Some(connection.lend());
                let context = Arc::clone(self);
                let open = OpenTransaction { context, claim, script, pid, started, attempt, borrowed };
                Ok(BeginResult::Open { attempt, transaction: Box::new(open) })
            }
            Err(found) => {
                self.roll_back(connection).await;
                Ok(BeginResult::Exists(found))
            }
        }
    }

    /// Rolls back and releases the connection. If that fails, closing the connection rolls back.
    pub(super) async fn roll_back(&self, mut connection: impl Connection) {
        if let Ok(Ok(())) = timeout(self.timeout(), connection.run("ROLLBACK")).await {
            connection.release().await;
        }
    }

    /// Returns the claim's attempt number, or the existing record that prevents it.
    async fn check_claim(&self, claim: &Claim) -> Result<Result<u32, Box<RecordSnapshot>>, StoreError> {
        let found = self.get_record(claim).await?;
        let existing = found.as_ref().map(|found| (&found.record, found.owner_alive));
        // Without a record, the result does not depend on the time, so zero serves as a placeholder.
        let now = found.as_ref().map_or(Timestamp::from_micros(0), |found| found.now);
        match (change::on_claim(existing, claim, now), found) {
            (ClaimChange::Put(record), _) => Ok(Ok(record.attempts)),
            (ClaimChange::AlreadyGranted { .. } | ClaimChange::Exists, Some(found)) => Ok(Err(Box::new(found))),
            (ClaimChange::AlreadyGranted { .. } | ClaimChange::Exists, None) => Err(StoreError::record_missing()),
        }
    }

    pub(super) async fn get_record(&self, claim: &Claim) -> Result<Option<RecordSnapshot>, StoreError> {
        let id = claim.identity.id();
        let found = self.reader.get(id).await.map_err(PgError::not_applied)?;
        match found {
            Some(found) if found.record.identity != claim.identity => {
                Err(PgError::Corrupt { id, reason: "two operations have the same record ID" }.not_applied())
            }
            found => Ok(found),
        }
    }

    /// Terminates backend `pid` if it holds `lock`, and returns whether it did.
    pub(super) async fn terminate(&self, pid: i32, lock: i64) -> Result<bool, PgError> {
        let terminated = self.control.query(Script::TERMINATE, &[(&pid, Type::INT4), (&lock, Type::INT8)]).await?;
        Ok(!terminated.is_empty())
    }
}
