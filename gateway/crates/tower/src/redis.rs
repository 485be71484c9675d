//! The Redis and Valkey store. See `oncekey-redis` for its guarantees and limitations.

use std::sync::Arc;

pub use oncekey_redis::{MigrationReport, RedisOptions, RedisStore, UrlError, migrate};
use oncekey_store::StoreError;

/// Opens the store at `url`. Requires a Tokio runtime to drive the connections.
///
/// The URL has the form `redis://HOST`, `rediss://USER:PASSWORD@HOST`,
/// `redis-cluster://HOST:PORT,HOST:PORT` or `redis-sentinel://HOST:PORT,HOST:PORT/MASTER`.
///
/// ```no_run
/// # async fn run() -> Result<(), oncekey_tower::StoreError> {
/// let store = oncekey_tower::redis::open("redis://127.0.0.1").await?;
/// # Ok(()) }
/// ```
pub async fn open(url: &str) -> Result<Arc<RedisStore>, StoreError> {
    let options = RedisOptions::from_url(url).map_err(|error| StoreError::Misconfigured(error.into()))?;
    oncekey_redis::migrate(options.clone()).await?;
    Ok(Arc::new(RedisStore::open(options).await?))
}

/// Adds Redis locks to a PostgreSQL store, to reduce the queries that duplicates of running operations cause.
///
/// This is the gateway's `redis_lock` setting. The call succeeds even if Redis is unavailable.
///
/// ```no_run
/// # async fn run() -> Result<(), oncekey_tower::StoreError> {
/// let postgres = oncekey_tower::postgres::open("postgres://app@127.0.0.1/orders").await?;
/// let store = oncekey_tower::redis::with_locks(postgres, "redis://127.0.0.1").await?;
/// # Ok(()) }
/// ```
#[cfg(feature = "postgres")]
pub async fn with_locks(
    store: Arc<crate::postgres::PostgresStore>,
    url: &str,
) -> Result<crate::StoreHandle, StoreError> {
    let options = RedisOptions::from_url(url).map_err(|error| StoreError::Misconfigured(error.into()))?;
    // Databases that share a Redis server must not wait for each other's locks.
    let locks = oncekey_redis::RedisLocks::new(options.with_subprefix(&store.identity().await?))?;
    Ok(crate::StoreHandle::from(store).with_locks(locks))
}
