//! Isolated databases and Redis key prefixes on the shared servers.

use oncekey_testkit::shared::{POSTGRES_15, REDIS_7, REDIS_CLUSTER_URL, SENTINEL_URL, VALKEY_9, key_prefix};

/// Creates a database and returns its name.
pub(crate) async fn database() -> String {
    POSTGRES_15.database().await.expect("create database")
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

/// Returns the URLs of a new database and its cache tier, separated by a space.
pub(crate) async fn tiers(variant: RedisVariant) -> String {
    format!("{} {}", POSTGRES_15.url(&database().await), redis(variant).await)
}
