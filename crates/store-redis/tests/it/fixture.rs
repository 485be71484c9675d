//! Fixtures that give each test its own key prefix on a shared server.

use std::sync::Arc;

use oncekey_store::{Clock, StoreHandle};
use oncekey_store_redis::{RedisOptions, RedisStore};
use oncekey_store_sealed::{EncryptedStore, Keys, PlaintextPolicy};
use oncekey_store_test::{Fixture, block_on};
use oncekey_testkit::shared::{REDIS_7, REDIS_CLUSTER_URL, SENTINEL_URL, VALKEY_9, VALKEY_CLUSTER_URL, key_prefix};

pub(crate) fn options(url: &str) -> RedisOptions {
    RedisOptions::from_url(url).expect("valid URL")
}

/// Opens two handles to an empty store with a manual clock.
pub(crate) fn from_url(url: &str) -> Fixture {
    let options = options(url).with_prefix(&key_prefix());
    Fixture::shared((), |(), clock: Arc<dyn Clock>| {
        block_on(RedisStore::open(options.clone().with_clock(clock))).expect("open store")
    })
}

pub(crate) const OLD_KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
pub(crate) const NEW_KEY: &str = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=";

pub(crate) fn encrypted(store: impl Into<StoreHandle>, keys: &[&str]) -> EncryptedStore {
    let keys = Keys::parse(keys.iter().copied()).expect("keys");
    EncryptedStore::new(store, Arc::new(keys), PlaintextPolicy::Allow)
}

/// Simulates two nodes partway through a key rotation.
fn with_key_rotation(mut fixture: Fixture) -> Fixture {
    fixture.store = encrypted(fixture.store, &[OLD_KEY, NEW_KEY]).into();
    fixture.other = encrypted(fixture.other, &[NEW_KEY, OLD_KEY]).into();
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
