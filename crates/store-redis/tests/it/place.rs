//! Fixtures that give each test its own key prefix on a shared server.

use std::sync::Arc;

use oncekey_store::{Clock, Store};
use oncekey_store_redis::{RedisOptions, RedisStore};
use oncekey_store_sealed::{Clear, Keys, Sealed};
use oncekey_store_test::Fixture;
use oncekey_testkit::shared::{REDIS_7, REDIS_CLUSTER_URL, SENTINEL_URL, VALKEY_9, VALKEY_CLUSTER_URL, key_prefix};
use tokio::runtime::Handle;
use tokio::task::block_in_place;

pub(crate) fn options(url: &str) -> RedisOptions {
    RedisOptions::from_url(url).expect("a URL")
}

/// An empty store at `url`, twice, by a clock that is turned by hand.
pub(crate) fn fixture(url: &str) -> Fixture {
    let options = options(url).with_prefix(&key_prefix());
    Fixture::shared((), |(), clock: Arc<dyn Clock>| {
        let opening = RedisStore::open(options.clone().with_clock(clock));
        let store = block_in_place(|| Handle::current().block_on(opening)).expect("the store opens");
        Arc::new(store) as Arc<dyn Store>
    })
}

pub(crate) const OLD_KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
pub(crate) const NEW_KEY: &str = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=";

/// `store`, sealed by these keys.
pub(crate) fn sealed(store: Arc<dyn Store>, keys: &[&str]) -> Sealed {
    let keys = Keys::parse(keys.iter().copied()).expect("keys");
    Sealed::new(store, Arc::new(keys), Clear::Read)
}

/// Two nodes in the middle of a rotation of keys.
fn rotating(mut fixture: Fixture) -> Fixture {
    fixture.store = Arc::new(sealed(fixture.store, &[OLD_KEY, NEW_KEY]));
    fixture.other = Arc::new(sealed(fixture.other, &[NEW_KEY, OLD_KEY]));
    fixture
}

pub(crate) fn sealed_redis_7() -> Fixture {
    rotating(redis_7())
}

pub(crate) fn sealed_valkey_cluster() -> Fixture {
    rotating(valkey_cluster())
}

pub(crate) fn redis_7() -> Fixture {
    fixture(&REDIS_7.url())
}

pub(crate) fn valkey_9() -> Fixture {
    fixture(&VALKEY_9.url())
}

pub(crate) fn sentinel() -> Fixture {
    fixture(&SENTINEL_URL)
}

pub(crate) fn cluster() -> Fixture {
    fixture(&REDIS_CLUSTER_URL)
}

pub(crate) fn valkey_cluster() -> Fixture {
    fixture(&VALKEY_CLUSTER_URL)
}
