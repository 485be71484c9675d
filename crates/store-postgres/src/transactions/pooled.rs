//! The tokio-postgres driver, using a deadpool pool.
//!
//! It implements the traits in `driver.rs` for transactional mode. `Script`, `Commit` and `PREPARE`
//! supply the SQL that surrounds the handler (see `protocol.rs`), and `INSERT` writes the record.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use deadpool_postgres::{Manager, ManagerConfig, Object, RecyclingMethod};
use oncekey_core::Timestamp;
use oncekey_core::sql::Schema;
use oncekey_store::{BeginResult, Claim, StoreError, TransactionalStore, fault};
use tokio::time::timeout;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Row, SimpleQueryMessage, Statement};

use super::TransactionOptions;
use super::context::TransactionContext;
use super::driver::{Connection, Pool, Times};
use super::error::TransactionError;
use super::handle::BorrowedClient;
use super::protocol::{Commit, PREPARE, Rows, Script, Value};
use super::record::{INSERT, INSERT_TYPES};
use crate::connection::{Param, direct, tls};
use crate::error::PgError;
use crate::store::PostgresStore;

/// Resets session state that a handler may have changed. Equivalent to deadpool's
/// `RecyclingMethod::Clean`, but pipelined to save a round trip.
const RESET: &str = "\
    CLOSE ALL; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; UNLISTEN *; SELECT pg_advisory_unlock_all(); \
    DISCARD TEMP; DISCARD SEQUENCES";

/// Transactions on tokio-postgres. Handlers get a [`PgTransaction`](crate::PgTransaction).
///
/// ```
/// use oncekey_store_postgres::{PgTransactions, TransactionOptions};
///
/// # async fn run(store: oncekey_store_postgres::PostgresStore)
/// # -> Result<(), Box<dyn std::error::Error>> {
/// let transactions = PgTransactions::open(&store, 16, TransactionOptions::default()).await?;
/// # Ok(())
/// # }
/// ```
pub struct PgTransactions {
    context: Arc<TransactionContext>,
    pool: ClientPool,
}

impl PgTransactions {
    /// Creates a pool of up to `size` connections to the store's database. Session state is reset
    /// for each handler.
    ///
    /// Fails with `NotApplied` if the server is unreachable.
    pub async fn open(store: &PostgresStore, size: usize, options: TransactionOptions) -> Result<Self, StoreError> {
        Self::new(store, ClientPool::owned(store, size, options.clone())?, options).await
    }

    /// Uses an existing pool. Session state set by a handler persists unless the pool's recycling
    /// method resets it.
    ///
    /// Fails with `Misconfigured` if the pool cannot see or write the store's tables.
    pub async fn with_pool(
        store: &PostgresStore,
        pool: deadpool_postgres::Pool,
        options: TransactionOptions,
    ) -> Result<Self, StoreError> {
        Self::new(store, ClientPool::external(pool, options.clone()), options).await
    }

    async fn new(store: &PostgresStore, pool: ClientPool, options: TransactionOptions) -> Result<Self, StoreError> {
        let context = TransactionContext::new(store, options, &pool).await?;
        let direct = timeout(context.timeout(), pool.is_direct()).await.unwrap_or(Err(TransactionError::Timeout));
        pool.use_prepared.store(direct.map_err(TransactionError::not_applied)?, Ordering::Relaxed);
        Ok(Self { context, pool })
    }
}

#[async_trait]
impl TransactionalStore for PgTransactions {
    async fn begin(&self, claim: Claim) -> Result<BeginResult, StoreError> {
        self.context.begin(&self.pool, claim).await
    }
}

/// A deadpool pool, created either by oncekey or by the application.
pub(super) struct ClientPool {
    pool: deadpool_postgres::Pool,
    /// Whether oncekey created the pool and is its only user.
    is_owned: bool,
    options: TransactionOptions,
    /// Whether to prepare statements once per connection, as parsing and planning dominate the
    /// server's cost. False behind a pooler (see `direct`) and after a prepared statement goes
    /// missing.
    use_prepared: Arc<AtomicBool>,
}

impl ClientPool {
    /// Whether connections reach the server without a pooler.
    async fn is_direct(&self) -> Result<bool, TransactionError> {
        let client = self.get().await?;
        let startup_pid = direct::backend_pid(client.get()?).await;
        let rows = client.query_text("SELECT pg_backend_pid()::text").await?;
        client.release().await;
        let pid = rows.first().and_then(|row| row.first()?.as_deref()?.parse().ok());
        Ok(startup_pid.is_some() && startup_pid == pid)
    }

    /// Creates a pool of up to `size` connections to the store's database.
    pub(super) fn owned(store: &PostgresStore, size: usize, options: TransactionOptions) -> Result<Self, StoreError> {
        let server = store.server().options();
        let tls = tls::connector(&server.tls).map_err(PgError::into_open_error)?;
        let config = ManagerConfig { recycling_method: RecyclingMethod::Fast };
        let pool = deadpool_postgres::Pool::builder(Manager::from_config(server.config.clone(), tls, config))
            .max_size(size.max(1))
            .build()
            .map_err(|error| StoreError::Misconfigured(error.into()))?;
        Ok(Self { pool, is_owned: true, options, use_prepared: Arc::default() })
    }

    /// Wraps the application's pool.
    pub(super) fn external(pool: deadpool_postgres::Pool, options: TransactionOptions) -> Self {
        Self { pool, is_owned: false, options, use_prepared: Arc::default() }
    }

    /// Resets the session state if oncekey owns the pool.
    async fn reset(&self, client: &PooledClient) -> Result<(), TransactionError> {
        if self.is_owned { Ok(client.get()?.batch_execute(RESET).await?) } else { Ok(()) }
    }

    /// Acquires a connection and runs `sql` on it.
    pub(super) async fn acquire_with(&self, sql: &str) -> Result<PooledClient, TransactionError> {
        let client = self.get().await?;
        let (reset, opened) = tokio::join!(self.reset(&client), client.send(sql));
        reset.and(opened).map(|()| client)
    }

    /// Runs a standalone statement.
    pub(super) async fn query(&self, sql: &str, params: &[Param<'_>]) -> Result<Vec<Row>, TransactionError> {
        let client = self.get().await?;
        let (reset, rows) = tokio::join!(self.reset(&client), async {
            Ok::<_, TransactionError>(client.get()?.query_typed(sql, params).await?)
        });
        reset?;
        if !matches!(rows, Err(TransactionError::ConnectionLost(_))) {
            client.release().await;
        }
        rows
    }

    async fn get(&self) -> Result<PooledClient, TransactionError> {
        match timeout(self.options.acquire_timeout, self.pool.get()).await {
            Ok(Ok(object)) => {
                Ok(PooledClient { object: Some(object), insert: None, use_prepared: Arc::clone(&self.use_prepared) })
            }
            Ok(Err(error)) => Err(TransactionError::NoConnection(error.to_string())),
            Err(_) => Err(TransactionError::NoConnection("timed out waiting for the pool".to_owned())),
        }
    }
}

impl Pool for ClientPool {
    type Connection = PooledClient;

    async fn begin(&self, script: &Script) -> Result<(PooledClient, Rows), TransactionError> {
        let mut client = self.get().await?;
        client.insert = client.prepare(&script.schema).await?;
        // Pipelined in one round trip.
        let (reset, opened) = tokio::join!(self.reset(&client), client.open(script));
        reset?;
        let rows = opened?;
        Ok((client, rows))
    }

    async fn query_text(&self, sql: String) -> Result<Rows, TransactionError> {
        let client = self.get().await?;
        let rows = client.query_text(&sql).await?;
        client.release().await;
        Ok(rows)
    }
}

/// A pooled connection. Only `release` returns it to the pool. Dropping it closes the connection,
/// because the next user could otherwise inherit an open transaction.
pub(super) struct PooledClient {
    object: Option<Object>,
    /// The prepared [`INSERT`]. If set, [`PREPARE`] has also run. These statements read no table,
    /// so their plans never become stale.
    insert: Option<Statement>,
    use_prepared: Arc<AtomicBool>,
}

impl PooledClient {
    pub(super) fn get(&self) -> Result<&Object, TransactionError> {
        self.object.as_ref().ok_or(TransactionError::Unexpected)
    }

    /// Prepares the statements unless they are cached. If the server rejects them, the pool stops
    /// using prepared statements. Errors are reported as `ConnectionLost`, because that makes the
    /// caller retry on another connection.
    async fn prepare(&self, schema: &Schema) -> Result<Option<Statement>, TransactionError> {
        if !self.use_prepared.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let client = self.get()?;
        let cache_size = client.statement_cache.size();
        let mut insert = client.prepare_typed_cached(&schema.qualify(&INSERT), &INSERT_TYPES).await;
        // If the driver's cache grew, `INSERT` was new to this connection, so `PREPARE` must run too.
        // A duplicate is harmless: an application that clears the driver's cache removes `INSERT` but
        // leaves the statements of `PREPARE` on the server.
        if client.statement_cache.size() > cache_size
            && let Err(error) = client.batch_execute(&PREPARE).await
            && error.code() != Some(&SqlState::DUPLICATE_PSTATEMENT)
        {
            insert = Err(error);
        }
        insert.map(Some).map_err(|error| {
            let error = TransactionError::from(error);
            // A network failure does not mean that preparing is unsupported.
            if error.is_rejected() {
                self.use_prepared.store(false, Ordering::Relaxed);
            }
            TransactionError::ConnectionLost(error.to_string())
        })
    }

    /// Disables prepared statements if one has gone missing, as after `DEALLOCATE ALL`. The driver
    /// would still consider it cached, so later transactions would keep failing.
    fn track_deallocation<T>(&self, result: Result<T, TransactionError>) -> Result<T, TransactionError> {
        if result.as_ref().is_err_and(TransactionError::is_missing_statement) {
            self.use_prepared.store(false, Ordering::Relaxed);
        }
        result
    }

    /// Begins a transaction and returns the row of [`Script::open`].
    async fn open(&self, script: &Script) -> Result<Rows, TransactionError> {
        let open = if self.insert.is_some() { script.open_prepared() } else { script.open() };
        let opened = self.query_text(&format!("{}; {open}; {}", script.begin, script.set_savepoint())).await;
        match self.track_deallocation(opened) {
            // Nothing has run yet, so the caller can retry on another connection.
            Err(error) if error.is_missing_statement() => Err(TransactionError::ConnectionLost(error.to_string())),
            opened => opened,
        }
    }

    /// Runs the statement that writes the record, in its prepared form if there is one.
    async fn write(&self, commit: &Commit<'_>) -> Result<Vec<Row>, TransactionError> {
        let params: Vec<_> = commit.values.iter().map(Value::param).collect();
        let Some(insert) = self.insert.as_ref().filter(|_| commit.is_insert()) else {
            return Ok(self.get()?.query_typed(&commit.schema.qualify(commit.write), &params).await?);
        };
        let values: Vec<&(dyn ToSql + Sync)> = params.iter().map(|(value, _)| *value).collect();
        self.track_deallocation(self.get()?.query(insert, &values).await.map_err(TransactionError::from))
    }

    /// Runs statements without parameters.
    async fn send(&self, sql: &str) -> Result<(), TransactionError> {
        Ok(self.get()?.batch_execute(sql).await?)
    }

    async fn query_text(&self, sql: &str) -> Result<Rows, TransactionError> {
        let messages = self.get()?.simple_query(sql).await?;
        let row = |message: &SimpleQueryMessage| match message {
            SimpleQueryMessage::Row(row) => {
                Some((0..row.len()).map(|column| row.get(column).map(str::to_owned)).collect())
            }
            _ => None,
        };
        Ok(messages.iter().filter_map(row).collect())
    }
}

impl Drop for PooledClient {
    fn drop(&mut self) {
        if let Some(object) = self.object.take() {
            drop(Object::take(object));
        }
    }
}

impl Connection for PooledClient {
    type Borrowed = BorrowedClient;

    fn lend(self) -> Arc<BorrowedClient> {
        Arc::new(BorrowedClient::new(self))
    }

    async fn run(&mut self, sql: &str) -> Result<(), TransactionError> {
        self.send(sql).await
    }

    async fn commit(&mut self, commit: &Commit<'_>) -> Result<Times, TransactionError> {
        // Pipelined, so the record's row is never locked during a round trip. If a statement fails,
        // later ones have no effect and COMMIT rolls back.
        let preamble = commit.preamble(self.insert.is_some());
        let (preamble_result, written, committed, ()) =
            tokio::join!(self.send(&preamble), self.write(commit), self.send("COMMIT"), fault::point("commit_sent"));
        self.track_deallocation(preamble_result)?;
        let rows = written?;
        committed?;
        let row = rows.first().ok_or(TransactionError::Unexpected)?;
        let time = |column| row.try_get(column).map(Timestamp::from_micros);
        Ok((time(0)?, time(1)?))
    }

    async fn release(mut self) {
        drop(self.object.take());
    }
}
