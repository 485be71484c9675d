//! Opens and migrates the configured store, with its locks and encryption.

use std::sync::Arc;
use std::time::Duration;

use oncekey_postgres::{PostgresOptions, PostgresStore};
use oncekey_redis::{RedisLocks, RedisOptions, RedisStore};
use oncekey_sqlite::{SqliteOptions, SqliteStore};
use oncekey_store::encryption::Keys;
use oncekey_store::{MemoryStore, StoreError, StoreHandle, SystemClock};
use oncekey_tower::internal::ShutdownSignal;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use crate::config::{Config, Settings, StoreUrl};
use crate::error::Error;

const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Opens the gateway's store, retrying while it is unavailable.
pub(crate) async fn open_for_gateway(
    settings: &Settings,
    keys: Option<Arc<Keys>>,
    migrate: bool,
    retry: Retry<'_>,
) -> Result<StoreHandle, Error> {
    if let Some(keys) = &keys {
        tracing::info!(key = %keys.primary_id(), "recorded responses and fingerprints are encrypted");
    }
    if matches!(settings.store, StoreUrl::Memory) {
        tracing::warn!("store memory: all records are lost when the process exits");
    }
    retry.run(|| open(settings, keys.clone(), migrate)).await
}

/// Repeats the store calls of the startup.
#[derive(Clone, Copy)]
pub(crate) struct Retry<'a> {
    pub(crate) deadline: Instant,
    /// Cancelled when a call finds the store unavailable.
    pub(crate) has_failed: &'a ShutdownSignal,
}

impl Retry<'_> {
    /// Repeats `call` while the store is unavailable. Any other error fails immediately.
    pub(crate) async fn run<T, F>(self, call: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, StoreError>>,
    {
        loop {
            match call().await {
                Err(error @ (StoreError::NotApplied(_) | StoreError::MayHaveBeenApplied(_)))
                    if Instant::now() < self.deadline =>
                {
                    tracing::warn!(%error, "the store is unavailable; retrying");
                    self.has_failed.cancel();
                }
                result => return Ok(result?),
            }
            sleep(RETRY_INTERVAL).await;
        }
    }
}

/// Opens the store for an operator command. Fails unless it exists and has the current schema.
pub(crate) async fn open_for_operator(config: &Config) -> Result<StoreHandle, Error> {
    let keys = config.encryption_keys()?;
    match &config.settings.store {
        StoreUrl::Memory => Err(memory_store_error()),
        url @ StoreUrl::Sqlite(path) if !path.exists() => Err(Error::unavailable(format_args!(
            "Store {url} does not exist; select the gateway's store with --store, --config, ONCEKEY_STORE or ONCEKEY_CONFIG."
        ))),
        _ => open(&config.settings, keys, false).await.map_err(Error::from),
    }
}

/// Opens the store for `copy`, without its locks and encryption. Fails unless the store
/// exists and has the current schema.
pub async fn open_for_copy(settings: &Settings) -> Result<StoreHandle, Error> {
    match &settings.store {
        StoreUrl::Memory => Err(memory_store_error()),
        url @ StoreUrl::Sqlite(path) if !path.exists() => {
            Err(Error::unavailable(format_args!("Store {url} does not exist.")))
        }
        _ => Ok(open(&Settings { redis_lock: None, ..settings.clone() }, None, false).await?),
    }
}

/// Opens the store without retrying. It encrypts if there are `keys`.
pub(crate) async fn open(
    settings: &Settings,
    keys: Option<Arc<Keys>>,
    migrate: bool,
) -> Result<StoreHandle, StoreError> {
    let namespace = settings.namespace.clone();
    let store: StoreHandle = match &settings.store {
        StoreUrl::Memory => MemoryStore::default().with_namespace(namespace).into(),
        StoreUrl::Sqlite(path) => open_sqlite(SqliteOptions::new(path).with_namespace(namespace), migrate).await?,
        StoreUrl::Postgres(url) => open_postgres(url, settings, migrate).await?,
        StoreUrl::Redis(url) => open_redis(redis_options(url, settings), migrate).await?.into(),
    };
    let Some(keys) = keys else { return Ok(store) };
    Ok(store.with_encryption(keys, settings.encryption_unencrypted.value))
}

/// Creates or upgrades the schema. Returns the old and new versions.
pub async fn migrate(settings: &Settings) -> Result<(u32, u32), Error> {
    match &settings.store {
        StoreUrl::Memory => Err(memory_store_error()),
        StoreUrl::Sqlite(path) => {
            let options = SqliteOptions::new(path);
            let task = spawn_blocking(move || oncekey_sqlite::migrate(&options));
            let migrated = task.await.map_err(Error::failed)??;
            Ok((migrated.from, migrated.to))
        }
        StoreUrl::Postgres(url) => {
            let migrated = oncekey_postgres::migrate(&postgres_options(url, settings)).await?;
            Ok((migrated.from, migrated.to))
        }
        StoreUrl::Redis(url) => {
            let migrated = oncekey_redis::migrate(redis_options(url, settings)).await?;
            Ok((migrated.from, migrated.to))
        }
    }
}

/// Returns the schema SQL for running the migration manually.
pub(crate) fn migration_sql(settings: &Settings) -> Result<String, Error> {
    match &settings.store {
        StoreUrl::Postgres(url) => Ok(oncekey_postgres::migration_sql(&postgres_options(url, settings))),
        StoreUrl::Sqlite(_) | StoreUrl::Redis(_) | StoreUrl::Memory => Err(Error::usage(format_args!(
            "--print-sql requires a postgres:// store, but the store is {}.",
            settings.store
        ))),
    }
}

fn memory_store_error() -> Error {
    Error::usage("A memory: store exists only inside the gateway process; use the gateway's admin API.")
}

/// Adds the other settings to the options from a PostgreSQL URL.
pub(crate) fn postgres_options(url: &PostgresOptions, settings: &Settings) -> PostgresOptions {
    url.clone().with_namespace(settings.namespace.clone()).with_connections(settings.store_connections.value)
}

/// Adds the other settings to the options from a Redis URL.
pub(crate) fn redis_options(url: &RedisOptions, settings: &Settings) -> RedisOptions {
    url.clone()
        .with_namespace(settings.namespace.clone())
        .with_connections(settings.store_connections.value)
        .with_timeout(settings.store_timeout.value)
        .with_wait_replicas(settings.wait_replicas.value)
}

async fn open_redis(options: RedisOptions, migrate: bool) -> Result<Arc<RedisStore>, StoreError> {
    if migrate {
        oncekey_redis::migrate(options.clone()).await?;
    }
    Ok(Arc::new(RedisStore::open(options).await?))
}

async fn open_postgres(url: &PostgresOptions, settings: &Settings, migrate: bool) -> Result<StoreHandle, StoreError> {
    let options = postgres_options(url, settings);
    if migrate {
        oncekey_postgres::migrate(&options).await?;
    }
    let store = PostgresStore::open(options).await?;
    let Some(url) = &settings.redis_lock else { return Ok(StoreHandle::from(store)) };
    // Prefix the Redis keys with the database's identity. Otherwise two databases that share a Redis
    // server would wait for each other's locks. The database name would not do, since it may be
    // equal.
    let redis = redis_options(url, settings).with_subprefix(&store.identity().await?);
    Ok(StoreHandle::from(store).with_locks(RedisLocks::new(redis)?))
}

async fn open_sqlite(options: SqliteOptions, migrate: bool) -> Result<StoreHandle, StoreError> {
    let opened = spawn_blocking(move || {
        if migrate {
            oncekey_sqlite::migrate(&options)?;
        }
        SqliteStore::open(options, Arc::new(SystemClock))
    });
    match opened.await {
        Ok(store) => Ok(StoreHandle::from(store?)),
        Err(panicked) => Err(StoreError::NotApplied(panicked.into())),
    }
}
