//! Creates and queries the application's tables, which share the database with the records.

use std::time::Duration;

use oncekey_store::StoreError;
use rusqlite::Connection;

use crate::connection::reader::ReaderPool;
use crate::connection::sandbox::{Privilege, Sandbox};
use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::store::SqliteStore;

impl SqliteStore {
    /// Runs the application's schema statements atomically.
    ///
    /// Call this at startup, since it blocks all other writes. The statements should be idempotent
    /// (`CREATE TABLE IF NOT EXISTS …`). They must not begin or end a transaction, change a setting
    /// or attach a file. The table names `audit`, `copy_marker`, `nodes`, `queue`,
    /// `queued_bytes`, `queued_requests`, `records`, `responses` and `shadow_counts` are reserved.
    ///
    /// Returns `NotApplied`, with SQLite's error as the source, if a statement fails or is
    /// rejected. Dropping the future does not cancel the statements.
    ///
    /// ```
    /// # async fn run(store: oncekey_store_sqlite::SqliteStore) -> Result<(), oncekey_store::StoreError> {
    /// store.create_tables("CREATE TABLE IF NOT EXISTS orders (sku TEXT NOT NULL)").await?;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn create_tables(&self, statements: impl Into<String> + Send) -> Result<(), StoreError> {
        self.writer.run(CreateTables(statements.into())).await
    }

    /// Runs `read` on a read-only connection that sees the application's committed rows.
    ///
    /// The outer error comes from the store and the inner one from `read`. Queries have their own
    /// threads, so a slow one delays only other queries. Dropping the future does not cancel it.
    pub async fn query<T: Send + 'static, E: Send + 'static>(
        &self,
        read: impl FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    ) -> Result<Result<T, E>, StoreError> {
        let queries =
            self.queries.get_or_try_init(|| async { self.start_queries().map_err(Error::not_applied) }).await?;
        queries.run(move |connection| Ok(read(connection))).await
    }

    fn start_queries(&self) -> Result<ReaderPool, Error> {
        let sandbox = Sandbox::new(self.clock.clone());
        sandbox.restrict_permanently();
        ReaderPool::start(&self.database, &self.options, "oncekey-query", 2, Some(&sandbox))
    }
}

struct CreateTables(String);

impl Operation for CreateTables {
    type Output = ();

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        let sandbox = transaction.sandbox();
        transaction.write(None, |connection| {
            Ok(sandbox.run(Privilege::Tables, Duration::MAX, || connection.execute_batch(&self.0))?)
        })
    }
}
