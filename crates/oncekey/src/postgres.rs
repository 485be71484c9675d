//! The PostgreSQL store. See `oncekey-postgres` for its guarantees.
//!
//! # Exactly once
//!
//! A [`Claim`] records a response in your own transaction, so that your rows and the response commit
//! together or not at all. There are two ways to get one:
//!
//! - The handler of a transactional route takes it from the request. See [`Claim::commit`].
//! - A queue consumer, or any other code without the layer, calls [`Operation::claim`].
//!
//! Both work with tokio-postgres and deadpool, and with sqlx if the `sqlx` feature is enabled.

mod claim;
mod driver;
mod error;
mod operation;

use std::sync::Arc;

pub use claim::Claim;
pub use driver::Transaction;
pub use error::Error;
pub use oncekey_core::sql::Schema;
pub use oncekey_postgres::{
    MigrationReport, PostgresOptions, PostgresStore, SchemaError, UrlError, migrate, migration_sql,
};
use oncekey_store::StoreError;
pub use operation::{ClaimResult, Operation, sweep};

/// Creates or migrates the tables and opens the store.
///
/// The URL has the form `postgres://USER@HOST/DATABASE?sslmode=verify-full`. Requires a Tokio
/// runtime for the store's background tasks.
///
/// ```no_run
/// # async fn run() -> Result<(), oncekey::StoreError> {
/// let store = oncekey::postgres::open("postgres://app@127.0.0.1/orders").await?;
/// # Ok(()) }
/// ```
pub async fn open(url: &str) -> Result<Arc<PostgresStore>, StoreError> {
    let options = PostgresOptions::from_url(url).map_err(|error| StoreError::Misconfigured(error.into()))?;
    migrate(&options).await?;
    Ok(Arc::new(PostgresStore::open(options).await?))
}
