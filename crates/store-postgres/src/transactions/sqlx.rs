//! The sqlx driver, using the application's pool.
//!
//! It implements the traits in `driver.rs` for transactional mode. `Script` supplies the SQL that
//! takes the claim's advisory lock, and `Commit` the SQL that writes the record (see `protocol.rs`).

use std::sync::Arc;

use ::sqlx::{AssertSqlSafe, Executor, PgPool, Postgres, Row, Transaction};
use async_trait::async_trait;
use oncekey_core::Timestamp;
use oncekey_store::{BeginResult, Claim, StoreError, TransactionalStore, fault};
use tokio::time::timeout;

use super::TransactionOptions;
use super::context::TransactionContext;
use super::driver::{Connection, Pool, Times};
use super::error::TransactionError;
use super::protocol::{Commit, Rows, Script, Value};
use super::sqlx_handle::BorrowedTransaction;
use crate::store::PostgresStore;

/// Transactions on sqlx. Handlers get a [`SqlxTransaction`](crate::SqlxTransaction).
///
/// ```
/// use oncekey_store_postgres::{SqlxTransactions, TransactionOptions};
///
/// # async fn run(store: oncekey_store_postgres::PostgresStore, pool: sqlx::PgPool)
/// # -> Result<(), Box<dyn std::error::Error>> {
/// let transactions = SqlxTransactions::with_pool(&store, pool, TransactionOptions::default()).await?;
/// # Ok(())
/// # }
/// ```
pub struct SqlxTransactions {
    context: Arc<TransactionContext>,
    pool: SqlxPool,
}

impl SqlxTransactions {
    /// Like [`with_pool`](Self::with_pool), with the default options.
    pub async fn new(store: &PostgresStore, pool: PgPool) -> Result<Self, StoreError> {
        Self::with_pool(store, pool, TransactionOptions::default()).await
    }

    /// Uses an existing pool.
    ///
    /// Fails with `Misconfigured` if the pool cannot see or write the store's tables.
    pub async fn with_pool(
        store: &PostgresStore,
        pool: PgPool,
        options: TransactionOptions,
    ) -> Result<Self, StoreError> {
        let pool = SqlxPool { pool, options: options.clone() };
        Ok(Self { context: TransactionContext::new(store, options, &pool).await?, pool })
    }
}

#[async_trait]
impl TransactionalStore for SqlxTransactions {
    async fn begin(&self, claim: Claim) -> Result<BeginResult, StoreError> {
        self.context.begin(&self.pool, claim).await
    }
}

struct SqlxPool {
    pool: PgPool,
    options: TransactionOptions,
}

impl Pool for SqlxPool {
    type Connection = PooledTransaction;

    async fn begin(&self, script: &Script) -> Result<(PooledTransaction, Rows), TransactionError> {
        let begin = self.pool.begin_with(AssertSqlSafe(script.begin.clone()));
        let mut transaction = match timeout(self.options.acquire_timeout, begin).await {
            Ok(Ok(transaction)) => transaction,
            Ok(Err(::sqlx::Error::PoolTimedOut)) | Err(_) => {
                return Err(TransactionError::NoConnection("timed out waiting for the pool".to_owned()));
            }
            Ok(Err(error)) => return Err(error.into()),
        };
        let rows = query_text(&mut transaction, format!("{}; {}", script.open(), script.set_savepoint())).await?;
        Ok((PooledTransaction { transaction: Some(transaction), is_rolled_back: false }, rows))
    }

    async fn query_text(&self, sql: String) -> Result<Rows, TransactionError> {
        let mut connection = self.pool.acquire().await?;
        query_text(&mut connection, sql).await
    }
}

/// Runs `sql` and returns its rows. All columns must be text.
async fn query_text(connection: &mut ::sqlx::PgConnection, sql: String) -> Result<Rows, TransactionError> {
    let rows = connection.fetch_all(::sqlx::raw_sql(AssertSqlSafe(sql))).await?;
    rows.iter()
        .map(|row| (0..row.len()).map(|column| row.try_get(column)).collect())
        .collect::<Result<_, _>>()
        .map_err(TransactionError::from)
}

/// A pooled transaction. If dropped, sqlx rolls it back before reusing the connection.
pub(super) struct PooledTransaction {
    pub(super) transaction: Option<Transaction<'static, Postgres>>,
    /// Set if the handler failed to create a savepoint. sqlx then rolls back the whole transaction, so
    /// writing the record would commit it without the handler's changes.
    pub(super) is_rolled_back: bool,
}

impl PooledTransaction {
    fn get(&mut self) -> Result<&mut Transaction<'static, Postgres>, TransactionError> {
        if self.is_rolled_back {
            return Err(TransactionError::savepoint_failed());
        }
        self.transaction.as_mut().ok_or(TransactionError::Unexpected)
    }
}

impl Connection for PooledTransaction {
    type Borrowed = BorrowedTransaction;

    fn lend(self) -> Arc<BorrowedTransaction> {
        Arc::new(BorrowedTransaction::new(self))
    }

    async fn run(&mut self, sql: &str) -> Result<(), TransactionError> {
        self.get()?.execute(::sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))).await?;
        Ok(())
    }

    async fn commit(&mut self, commit: &Commit<'_>) -> Result<Times, TransactionError> {
        self.run(&commit.preamble(false)).await?;
        let mut write = ::sqlx::query(AssertSqlSafe(commit.schema.qualify(commit.write))).persistent(false);
        for value in &commit.values {
            write = match *value {
                Value::Bytes(bytes) => write.bind(bytes.map(<[u8]>::to_vec)),
                Value::Text(text) => write.bind(text.map(str::to_owned)),
                Value::Int(number) => write.bind(number),
                Value::Small(number) => write.bind(number),
                Value::Bool(flag) => write.bind(flag),
            };
        }
        let row = write.fetch_one(&mut **self.get()?).await?;
        let time = |column: usize| row.try_get(column).map(Timestamp::from_micros);
        let times = (time(0)?, time(1)?);
        // In an aborted transaction, COMMIT rolls back without an error. The write above succeeded, so
        // this transaction is not aborted and the result of COMMIT can be trusted.
        let commit_future = self.transaction.take().ok_or(TransactionError::Unexpected)?.commit();
        let (committed, ()) = tokio::join!(commit_future, fault::point("commit_sent"));
        committed?;
        Ok(times)
    }

    async fn release(mut self) {
        // sqlx sends any pending ROLLBACK before it reuses the connection.
        drop(self.transaction.take());
    }
}
