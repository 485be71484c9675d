//! The PostgreSQL store, which several hosts can share, and which [transactional routes](crate::Route::transactional) need.

use std::sync::Arc;

pub use oncekey_core::sql::{InvalidSchema, Schema};
pub use oncekey_postgres::{
    MigrationReport, PostgresOptions, PostgresStore, SchemaError, UrlError, migrate, migration_sql,
};
use oncekey_store::StoreError;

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
