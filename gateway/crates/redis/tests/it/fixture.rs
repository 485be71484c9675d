//! Fixtures that give each test its own key prefix on a shared server.

use std::sync::Arc;

use oncekey_core::OperationId;
use oncekey_redis::{RedisOptions, RedisStore};
use oncekey_store::StoreHandle;
use oncekey_store::encryption::{Keys, PlaintextPolicy};
use oncekey_testkit::shared::{REDIS_7, REDIS_CLUSTER_URL, SENTINEL_URL, VALKEY_9, VALKEY_CLUSTER_URL, key_prefix};
use oncekey_testkit::store::{Fixture, block_on};
use oncekey_testkit::{Redis, RedisRelease, RedisServer, TEST_TIMEOUT};
use tokio::task::spawn_blocking;

/// Returns options with a unique key prefix, and a timeout that a loaded machine does not reach.
pub(crate) fn options(url: &str) -> RedisOptions {
    RedisOptions::from_url(url).expect("valid URL").with_prefix(&key_prefix()).with_timeout(TEST_TIMEOUT)
}

pub(crate) async fn open(options: RedisOptions) -> StoreHandle {
    StoreHandle::from(RedisStore::open(options).await.expect("open store"))
}

/// Starts a private Redis 7 server.
pub(crate) async fn server(settings: &'static str) -> Arc<RedisServer> {
    Arc::new(start_server(RedisRelease::Redis7, settings).await)
}

pub(crate) async fn start_server(release: RedisRelease, settings: &'static str) -> RedisServer {
    spawn_blocking(move || RedisServer::start_with(release, settings, &[]))
        .await
        .expect("join task")
        .expect("start server")
}

/// Runs a Lua script in which `key` is a record's key. The test client cannot send binary arguments.
pub(crate) fn key_script(server: &Redis, prefix: &str, id: OperationId, script: &str) -> String {
    let key = oncekey_redis::keys::Keys::new(prefix).record(id);
    let escaped_bytes: Vec<String> = key.iter().map(|byte| format!("\\{byte:03}")).collect();
    server.command(&["EVAL", &format!("local key = '{}' {script}", escaped_bytes.concat()), "0"]).expect("run script")
}

/// Runs a command on a record's key.
pub(crate) fn key_command(server: &Redis, prefix: &str, id: OperationId, command: &str) -> String {
    key_script(server, prefix, id, &format!("return redis.call('{command}', key)"))
}

/// Simulates the eviction of a record.
pub(crate) fn drop_record(server: &Redis, prefix: &str, id: OperationId) {
    assert_eq!(key_command(server, prefix, id, "DEL"), "1");
}

/// Opens two handles to an empty store with a manual clock.
pub(crate) fn from_url(url: &str) -> Fixture {
    let options = options(url);
    let mut fixture = Fixture::shared((), |(), clock| block_on(open(options.clone().with_clock(clock))));
    fixture.has_native_expiry = true;
    fixture
}

pub(crate) const OLD_KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
pub(crate) const NEW_KEY: &str = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=";

pub(crate) fn encrypted(store: impl Into<StoreHandle>, keys: &[&str]) -> StoreHandle {
    let keys = Keys::parse(keys.iter().copied()).expect("keys");
    store.into().with_encryption(Arc::new(keys), PlaintextPolicy::Allow)
}

/// Simulates two nodes partway through a key rotation.
fn with_key_rotation(mut fixture: Fixture) -> Fixture {
    fixture.store = encrypted(fixture.store, &[OLD_KEY, NEW_KEY]);
    fixture.other = encrypted(fixture.other, &[NEW_KEY, OLD_KEY]);
    fixture
}

pub(crate) fn encrypted_redis_7() -> Fixture {
    with_key_rotation(redis_7())
}

pub(crate) fn encrypted_valkey_cluster() -> Fixture {
    with_key_rotation(valkey_cluster())
}

pub(crate) fn redis_7() -> Fixture {
    from_url(&REDIS_7.url())
}

pub(crate) fn valkey_9() -> Fixture {
    from_url(&VALKEY_9.url())
}

pub(crate) fn sentinel() -> Fixture {
    from_url(&SENTINEL_URL)
}

pub(crate) fn cluster() -> Fixture {
    from_url(&REDIS_CLUSTER_URL)
}

pub(crate) fn valkey_cluster() -> Fixture {
    from_url(&VALKEY_CLUSTER_URL)
}

pub(crate) fn two_namespaces() -> Fixture {
    Fixture::with_two_namespaces(options(&REDIS_CLUSTER_URL), |options, clock, namespace| {
        block_on(open(options.clone().with_clock(clock).with_namespace(namespace)))
    })
}
