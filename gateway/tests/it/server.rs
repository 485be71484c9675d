//! Isolated databases and Redis key prefixes on the shared servers, and dedicated servers.

use std::io;
use std::sync::Arc;

use oncekey_testkit::shared::{POSTGRES_15, REDIS_7, REDIS_CLUSTER_URL, SENTINEL_URL, VALKEY_9, key_prefix};
use oncekey_testkit::{PostgresServer, RedisRelease, RedisServer, Release};

/// Creates a database and returns its name.
pub(crate) async fn database() -> String {
    POSTGRES_15.database().await.expect("create database")
}

/// Creates a database and returns its URL.
pub(crate) async fn postgres_url() -> String {
    POSTGRES_15.url(&database().await)
}

/// A Redis server type or topology.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RedisVariant {
    Redis,
    Valkey,
    Sentinels,
    Cluster,
}

/// Returns a store URL with a unique key prefix.
pub(crate) async fn redis(variant: RedisVariant) -> String {
    let url = move || match variant {
        RedisVariant::Redis => REDIS_7.url(),
        RedisVariant::Valkey => VALKEY_9.url(),
        RedisVariant::Sentinels => SENTINEL_URL.clone(),
        RedisVariant::Cluster => REDIS_CLUSTER_URL.clone(),
    };
    let url = tokio::task::spawn_blocking(url).await.expect("start Redis");
    format!("{url}?prefix={}", key_prefix())
}

/// Starts a dedicated PostgreSQL server with additional settings.
pub(crate) async fn start_postgres(settings: &str) -> Arc<PostgresServer> {
    let settings = settings.to_owned();
    Arc::new(
        blocking(move || PostgresServer::start_with(Release::V15, &settings, &[])).await.expect("start PostgreSQL"),
    )
}

/// Starts a dedicated Redis server with additional settings.
pub(crate) async fn start_redis(settings: &'static str) -> Arc<RedisServer> {
    Arc::new(blocking(move || RedisServer::start_with(RedisRelease::Redis7, settings, &[])).await.expect("start Redis"))
}

/// Runs a blocking call without stalling the upstreams and proxies on the test's runtime.
pub(crate) async fn blocking<T: Send + 'static>(
    call: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    tokio::task::spawn_blocking(call).await.expect("join task")
}
