//! Isolated databases and Redis key prefixes on the shared servers.

use oncekey_testkit::shared::{POSTGRES_15, REDIS_7, REDIS_CLUSTER_URL, SENTINEL_URL, VALKEY_9, key_prefix};

/// The name of a new database.
pub(crate) async fn database() -> String {
    POSTGRES_15.database().await.expect("a new database")
}

/// How Redis is run.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Variant {
    Redis,
    Valkey,
    Sentinels,
    Cluster,
}

/// The URL of a store of this kind, with keys that no other test uses.
pub(crate) async fn redis(variant: Variant) -> String {
    let url = move || match variant {
        Variant::Redis => REDIS_7.url(),
        Variant::Valkey => VALKEY_9.url(),
        Variant::Sentinels => SENTINEL_URL.clone(),
        Variant::Cluster => REDIS_CLUSTER_URL.clone(),
    };
    let url = tokio::task::spawn_blocking(url).await.expect("it starts");
    format!("{url}?prefix={}", key_prefix())
}

/// A new database, and a Redis of this kind in front of it.
pub(crate) async fn tiers(variant: Variant) -> String {
    format!("{} {}", POSTGRES_15.url(&database().await), redis(variant).await)
}
