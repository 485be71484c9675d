//! Opens and migrates the configured store, with its locks and encryption.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use oncekey_postgres::{PostgresOptions, PostgresStore};
use oncekey_redis::{RedisLocks, RedisOptions, RedisStore};
use oncekey_sqlite::{SqliteOptions, SqliteStore};
use oncekey_store::encryption::{EncryptedStore, Keys};
use oncekey_store::transfer::StoreTransfer;
use oncekey_store::{Clock, MemoryStore, StoreAdmin, StoreError, StoreHandle, SystemClock};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use crate::config::{EncryptionConfig, PostgresUrl, RedisUrl, StoreConfig, StoreUrl};
use crate::error::Error;

const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Opens the gateway's store, migrating its schema if `auto_migrate` is set.
///
/// An unavailable store is retried until `start_timeout`. A misconfigured store fails immediately.
pub(crate) async fn open_for_gateway(config: &StoreConfig, clock: Arc<dyn Clock>) -> Result<StoreHandle, Error> {
    if matches!(config.url, StoreUrl::Memory) {
        tracing::warn!("store memory: all records are lost when the process exits");
    }
    let deadline = Instant::now() + config.start_timeout;
    loop {
        match open(config, config.auto_migrate, Arc::clone(&clock)).await {
            Err(error @ (StoreError::NotApplied(_) | StoreError::MayHaveBeenApplied(_)))
                if Instant::now() < deadline =>
            {
                tracing::warn!(%error, "the store is unavailable; retrying");
            }
            result => return Ok(result?),
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// Opens the store for an operator command. It must exist and have the current schema.
async fn open_for_operator(config: &StoreConfig) -> Result<StoreHandle, Error> {
    match &config.url {
        StoreUrl::Memory => return Err(memory_store_error()),
        StoreUrl::Sqlite(path) if !path.exists() => {
            return Err(Error::unavailable(format_args!(
                "Store {} does not exist; select the gateway's store with --store, --config or ONCEKEY_STORE.",
                config.url
            )));
        }
        StoreUrl::Sqlite(_) | StoreUrl::Postgres(_) | StoreUrl::Redis(_) => {}
    }
    open_existing(config).await.map_err(Error::from)
}

/// Opens the administrative interface. Fails unless the store exists and has the current schema.
pub async fn open_admin(config: &StoreConfig) -> Result<Arc<dyn StoreAdmin>, Error> {
    open_for_operator(config).await?.admin().cloned().map_err(Error::usage)
}

/// Opens the store for `copy`, without its locks and encryption. Fails unless the store
/// exists and has the current schema.
pub async fn open_for_copy(config: &StoreConfig) -> Result<Arc<dyn StoreTransfer>, Error> {
    Ok(match &config.url {
        StoreUrl::Memory => return Err(memory_store_error()),
        StoreUrl::Sqlite(path) if !path.exists() => {
            return Err(Error::unavailable(format_args!("Store {} does not exist.", config.url)));
        }
        StoreUrl::Sqlite(path) => {
            let options = SqliteOptions::new(path).with_namespace(config.namespace.clone());
            let task = spawn_blocking(move || SqliteStore::open(options, Arc::new(SystemClock)));
            Arc::new(task.await.map_err(Error::failed)??)
        }
        StoreUrl::Postgres(url) => Arc::new(PostgresStore::open(postgres_options(url, config)?).await?),
        StoreUrl::Redis(url) => Arc::new(RedisStore::open(redis_options(url, config)?).await?),
    })
}

/// Opens the store without retrying or migrating.
pub(crate) async fn open_existing(config: &StoreConfig) -> Result<StoreHandle, StoreError> {
    open(config, false, Arc::new(SystemClock)).await
}

async fn open(config: &StoreConfig, migrate: bool, clock: Arc<dyn Clock>) -> Result<StoreHandle, StoreError> {
    let store = match &config.url {
        StoreUrl::Memory => MemoryStore::new(clock).with_namespace(config.namespace.clone()).into(),
        StoreUrl::Sqlite(path) => {
            open_sqlite(SqliteOptions::new(path).with_namespace(config.namespace.clone()), migrate, clock).await?
        }
        StoreUrl::Postgres(url) => open_postgres(url, config, migrate).await?,
        StoreUrl::Redis(url) => open_redis(redis_options(url, config)?, migrate).await?.into(),
    };
    let Some(encryption) = &config.encryption else { return Ok(store) };
    Ok(EncryptedStore::new(store, require_keys(encryption)?, encryption.plaintext).into())
}

fn misconfigured(error: impl fmt::Display) -> StoreError {
    StoreError::Misconfigured(error.to_string().into())
}

/// Fails if the keys have not been read, so that the store never falls back to plaintext.
fn require_keys(encryption: &EncryptionConfig) -> Result<Arc<Keys>, StoreError> {
    encryption.keys.clone().ok_or_else(|| misconfigured("the `[encryption]` keys have not been loaded"))
}

/// Creates or upgrades the schema. Returns the old and new versions.
pub async fn migrate(config: &StoreConfig) -> Result<(u32, u32), Error> {
    match &config.url {
        StoreUrl::Memory => Err(memory_store_error()),
        StoreUrl::Sqlite(path) => {
            let options = SqliteOptions::new(path);
            let task = spawn_blocking(move || oncekey_sqlite::migrate(&options));
            let migrated = task.await.map_err(Error::failed)??;
            Ok((migrated.from, migrated.to))
        }
        StoreUrl::Postgres(url) => {
            let migrated = oncekey_postgres::migrate(&postgres_options(url, config)?).await?;
            Ok((migrated.from, migrated.to))
        }
        StoreUrl::Redis(url) => {
            let migrated = oncekey_redis::migrate(redis_options(url, config)?).await?;
            Ok((migrated.from, migrated.to))
        }
    }
}

/// Returns the schema SQL for running the migration manually.
pub fn migration_sql(config: &StoreConfig) -> Result<String, Error> {
    match &config.url {
        StoreUrl::Postgres(url) => Ok(oncekey_postgres::migration_sql(&postgres_options(url, config)?)),
        StoreUrl::Sqlite(_) | StoreUrl::Redis(_) | StoreUrl::Memory => Err(Error::usage(format_args!(
            "--print-sql requires a postgres:// store, but the store is {}.",
            config.url
        ))),
    }
}

fn memory_store_error() -> Error {
    Error::usage("A memory: store exists only inside the gateway process; use the gateway's admin API.")
}

/// Builds the PostgreSQL connection options.
pub(crate) fn postgres_options(url: &PostgresUrl, config: &StoreConfig) -> Result<PostgresOptions, StoreError> {
    Ok(url
        .options()
        .map_err(misconfigured)?
        .with_namespace(config.namespace.clone())
        .with_connections(config.connections))
}

/// Builds the Redis connection options.
pub(crate) fn redis_options(url: &RedisUrl, config: &StoreConfig) -> Result<RedisOptions, StoreError> {
    Ok(url
        .options()
        .map_err(misconfigured)?
        .with_namespace(config.namespace.clone())
        .with_connections(config.connections)
        .with_timeout(config.timeout)
        .with_wait_replicas(config.wait_replicas))
}

async fn open_redis(options: RedisOptions, migrate: bool) -> Result<Arc<RedisStore>, StoreError> {
    if migrate {
        oncekey_redis::migrate(options.clone()).await?;
    }
    Ok(Arc::new(RedisStore::open(options).await?))
}

async fn open_postgres(url: &PostgresUrl, config: &StoreConfig, migrate: bool) -> Result<StoreHandle, StoreError> {
    let options = postgres_options(url, config)?;
    // Reject invalid Redis options before changing or waiting for the database.
    let redis = config.redis_lock.as_ref().map(|url| redis_options(url, config)).transpose()?;
    if migrate {
        oncekey_postgres::migrate(&options).await?;
    }
    let store = PostgresStore::open(options).await?;
    let Some(redis) = redis else { return Ok(StoreHandle::from(store)) };
    // Prefix the Redis keys with the database's identity. Otherwise two databases that share a Redis
    // server would wait for each other's locks. The database name would not do, since it may be
    // equal.
    let redis = redis.with_subprefix(&store.identity().await?);
    Ok(StoreHandle::from(store).with_locks(RedisLocks::new(redis)?))
}

async fn open_sqlite(options: SqliteOptions, migrate: bool, clock: Arc<dyn Clock>) -> Result<StoreHandle, StoreError> {
    let opened = spawn_blocking(move || {
        if migrate {
            oncekey_sqlite::migrate(&options)?;
        }
        SqliteStore::open(options, clock)
    });
    match opened.await {
        Ok(store) => Ok(StoreHandle::from(store?)),
        Err(panicked) => Err(StoreError::NotApplied(panicked.into())),
    }
}
