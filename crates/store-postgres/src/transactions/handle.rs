//! The transaction handle for tokio-postgres handlers.

use std::any::Any;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::{RwLock, RwLockReadGuard};
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Row, SimpleQueryMessage, Statement, ToStatement};

use super::driver::{BorrowedConnection, Connection};
use super::error::is_retryable_conflict;
use super::pooled::PooledClient;

type Parameter<'a> = &'a (dyn ToSql + Sync);

/// A connection borrowed by a handler.
pub(super) struct BorrowedClient {
    client: RwLock<Option<PooledClient>>,
    conflicted: AtomicBool,
    /// SQL that rolls back dropped savepoints. It runs before the next statement.
    undo: Mutex<String>,
}

impl BorrowedClient {
    pub(super) fn new(client: PooledClient) -> Self {
        Self { client: RwLock::new(Some(client)), conflicted: AtomicBool::new(false), undo: Mutex::default() }
    }
}

impl BorrowedConnection for BorrowedClient {
    type Connection = PooledClient;

    fn handle(self: Arc<Self>) -> Arc<dyn Any + Send + Sync> {
        self
    }

    async fn take_back(&self) -> Option<PooledClient> {
        let mut client = self.client.write().await.take()?;
        let undo = std::mem::take(&mut *self.undo.lock());
        if !undo.is_empty() {
            // If this fails, the next statement also fails and reports the error.
            let _ = client.run(&undo).await;
        }
        Some(client)
    }

    fn has_conflicted(&self) -> bool {
        self.conflicted.load(Ordering::Acquire)
    }
}

/// An error from a statement in a [`PgTransaction`].
#[derive(Debug, thiserror::Error)]
pub enum PgTransactionError {
    /// An error from tokio-postgres.
    #[error(transparent)]
    Postgres(#[from] tokio_postgres::Error),
    /// The handler has returned and the transaction has ended.
    #[error("the transaction has ended; it cannot be used after the handler returns")]
    Ended,
}

/// A handler's transaction, which commits atomically with the recorded response.
///
/// Use it as an axum extractor or call [`PgTransaction::from_extensions`]. Its methods mirror
/// `tokio_postgres::Client`. Clones can be used from several tasks, and their statements run one at
/// a time. Every method fails after the handler returns.
///
/// Do not send `COMMIT`, `ROLLBACK` or `SET TRANSACTION`. If the handler ends the transaction, the
/// operation is marked `unknown`. Dropping a method's future does not undo a statement that was
/// already sent.
#[derive(Clone)]
pub struct PgTransaction(pub(super) Arc<BorrowedClient>);

impl PgTransaction {
    /// Borrows the client, after rolling back any savepoints that were dropped.
    async fn client(&self) -> Result<RwLockReadGuard<'_, PooledClient>, PgTransactionError> {
        let client = self.0.client.read().await;
        let client = RwLockReadGuard::try_map(client, Option::as_ref).map_err(|_| PgTransactionError::Ended)?;
        let undo = std::mem::take(&mut *self.0.undo.lock());
        if !undo.is_empty() {
            self.track_conflict(client.get().map_err(|_| PgTransactionError::Ended)?.batch_execute(&undo).await)?;
        }
        Ok(client)
    }

    /// Remembers whether `result` is a serialization failure or deadlock.
    fn track_conflict<T>(&self, result: Result<T, tokio_postgres::Error>) -> Result<T, PgTransactionError> {
        result.map_err(|error| {
            if error.code().is_some_and(|code| is_retryable_conflict(code.code())) {
                self.0.conflicted.store(true, Ordering::Release);
            }
            error.into()
        })
    }
}

/// Defines methods of [`PgTransaction`] that call the client's method of the same name and remember
/// serialization failures and deadlocks.
macro_rules! delegate_to_client {
    ($($(#[$doc:meta])* $name:ident $(<$generic:ident>)? ($($argument:ident: $type:ty),*) -> $output:ty;)*) => {
        impl PgTransaction {
            $($(#[$doc])*
            pub async fn $name $(<$generic: ?Sized + ToStatement + Sync>)? (&self, $($argument: $type),*)
                -> Result<$output, PgTransactionError>
            {
                let client = self.client().await?;
                let client = client.get().map_err(|_| PgTransactionError::Ended)?;
                self.track_conflict(client.$name($($argument),*).await)
            })*
        }
    };
}

delegate_to_client! {
    /// Executes a statement and returns its rows.
    query<T>(statement: &T, params: &[Parameter<'_>]) -> Vec<Row>;
    /// Executes a statement that must return exactly one row.
    query_one<T>(statement: &T, params: &[Parameter<'_>]) -> Row;
    /// Executes a statement that must return at most one row.
    query_opt<T>(statement: &T, params: &[Parameter<'_>]) -> Option<Row>;
    /// Like `query`, but takes parameter types and saves the round trip to prepare.
    query_typed(statement: &str, params: &[(Parameter<'_>, Type)]) -> Vec<Row>;
    /// Executes a statement and returns the number of affected rows.
    execute<T>(statement: &T, params: &[Parameter<'_>]) -> u64;
    /// Like `execute`, but takes parameter types and saves the round trip to prepare.
    execute_typed(statement: &str, params: &[(Parameter<'_>, Type)]) -> u64;
    /// Executes statements without parameters, separated by semicolons.
    batch_execute(statements: &str) -> ();
    /// Like `batch_execute`, but returns the rows as text.
    simple_query(statements: &str) -> Vec<SimpleQueryMessage>;
    /// Prepares a statement that is valid only in this transaction.
    prepare(statement: &str) -> Statement;
    /// Like `prepare`, with explicit parameter types.
    prepare_typed(statement: &str, types: &[Type]) -> Statement;
    /// Prepares a statement once per pooled connection. Not for PgBouncer in transaction mode.
    prepare_cached(statement: &str) -> Statement;
}

impl PgTransaction {
    /// Creates a savepoint, so that later statements can be rolled back separately.
    pub async fn savepoint(&self, name: &str) -> Result<PgSavepoint, PgTransactionError> {
        let name = format!("\"{}\"", name.replace('"', "\"\""));
        self.batch_execute(&format!("SAVEPOINT {name}")).await?;
        Ok(PgSavepoint { transaction: self.clone(), name, is_open: true })
    }
}

impl std::fmt::Debug for PgTransaction {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PgTransaction")
    }
}

/// A savepoint in a [`PgTransaction`]. If dropped, it rolls back before the next statement.
#[derive(Debug)]
pub struct PgSavepoint {
    transaction: PgTransaction,
    name: String,
    is_open: bool,
}

impl PgSavepoint {
    /// Releases the savepoint and keeps its changes.
    pub async fn commit(mut self) -> Result<(), PgTransactionError> {
        self.is_open = false;
        self.transaction.batch_execute(&format!("RELEASE SAVEPOINT {}", self.name)).await
    }

    /// Rolls back all changes since the savepoint.
    pub async fn rollback(mut self) -> Result<(), PgTransactionError> {
        self.is_open = false;
        self.transaction.batch_execute(&self.rollback_sql()).await
    }

    fn rollback_sql(&self) -> String {
        format!("ROLLBACK TO SAVEPOINT {0}; RELEASE SAVEPOINT {0}; ", self.name)
    }
}

impl Deref for PgSavepoint {
    type Target = PgTransaction;

    fn deref(&self) -> &PgTransaction {
        &self.transaction
    }
}

impl Drop for PgSavepoint {
    fn drop(&mut self) {
        if self.is_open {
            self.transaction.0.undo.lock().push_str(&self.rollback_sql());
        }
    }
}
