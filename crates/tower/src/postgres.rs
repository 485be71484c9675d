//! The PostgreSQL store, and transactions that commit exactly once for each key.
//!
//! oncekey can record a response in your own transaction, so that your rows and the response commit together or
//! not at all. You begin and commit that transaction as usual, with any library that has a [`Transaction`].
//!
//! - The handler of a [transactional route](crate::Route::transactional) takes a [`Claim`] from the request.
//! - A queue consumer, or any other code without the layer, calls [`Operation::claim`].

mod claim;
mod error;
mod operation;
mod transaction;

use std::sync::Arc;

pub use claim::Claim;
pub use error::Error;
pub use oncekey_core::sql::{InvalidSchema, Schema};
pub use oncekey_postgres::{
    MigrationReport, PostgresOptions, PostgresStore, SchemaError, UrlError, migrate, migration_sql,
};
use oncekey_store::StoreError;
pub use operation::{ClaimResult, Operation, OperationClaim};
pub use transaction::Transaction;

/// Creates or migrates the tables and opens the store.
///
/// The URL has the form `postgres://USER@HOST/DATABASE?sslmode=verify-full`. Requires a Tokio
/// runtime for the store's background tasks.
///
/// # Errors
///
/// [`StoreError::Misconfigured`] if the URL, the role or the schema is unusable, or if the URL allows TLS and rustls has
/// no provider (see the feature `aws-lc-rs`). Any other variant means that the server is unavailable.
///
/// ```no_run
/// # async fn run() -> Result<(), oncekey_tower::StoreError> {
/// let store = oncekey_tower::postgres::open("postgres://app@127.0.0.1/orders").await?;
/// # Ok(()) }
/// ```
pub async fn open(url: &str) -> Result<Arc<PostgresStore>, StoreError> {
    let options = PostgresOptions::from_url(url).map_err(|error| StoreError::Misconfigured(error.into()))?;
    migrate(&options).await?;
    Ok(Arc::new(PostgresStore::open(options).await?))
}
