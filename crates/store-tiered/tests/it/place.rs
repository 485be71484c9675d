//! Fixtures that give each test its own database and key prefix on the shared servers.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use oncekey_store::{Clock, MemoryStore, Store};
use oncekey_store_postgres::{PostgresOptions, PostgresStore, migrate};
use oncekey_store_redis::{RedisOptions, RedisStore};
use oncekey_store_sealed::{Clear, Keys, Sealed};
use oncekey_store_test::Fixture;
use oncekey_store_tiered::{FastClaims, Patience, TieredStore};
use oncekey_testkit::shared::{POSTGRES_15, POSTGRES_18, REDIS_7, VALKEY_9, VALKEY_CLUSTER_URL, key_prefix};
use oncekey_testkit::{PATIENCE, Postgres, free_address};
use tokio::runtime::Handle;
use tokio::task::block_in_place;

/// The life of a copy of a running record.
const BEHIND: Duration = Duration::from_secs(1);

/// Copies at `url` in this space.
pub(crate) fn redis(url: &str, space: &str) -> RedisOptions {
    RedisOptions::from_url(url).expect("a URL").within(space)
}

fn tiered(durable: Arc<dyn Store>, redis: RedisOptions, clock: Arc<dyn Clock>) -> Arc<dyn Store> {
    tiered_with(Patience::default(), durable, redis, clock)
}

/// For tests of what Redis answers, however busy the machine is.
pub(crate) const PATIENT: Patience = Patience { asked: PATIENCE, told: PATIENCE };

/// Both tiers, with this patience for Redis.
pub(crate) fn tiered_with(
    patience: Patience,
    durable: Arc<dyn Store>,
    redis: RedisOptions,
    clock: Arc<dyn Clock>,
) -> Arc<dyn Store> {
    Arc::new(TieredStore::with_patience(durable, redis, clock, patience).expect("the tiers open"))
}

fn on_memory(url: &str) -> Fixture {
    let redis = redis(url, &key_prefix());
    let mut fixture = Fixture::shared(OnceLock::<Arc<MemoryStore>>::new(), |memory, clock| {
        let memory = memory.get_or_init(|| Arc::new(MemoryStore::new(clock.clone())));
        tiered(memory.clone(), redis.clone(), clock)
    });
    fixture.behind = BEHIND;
    fixture
}

fn on_postgres(server: &'static Postgres, url: &str) -> Fixture {
    let redis = redis(url, &key_prefix());
    let mut fixture = Fixture::shared(Dropped::new(server), |database, clock| {
        let options = PostgresOptions::from_url(&server.url(&database.name)).expect("a URL");
        let durable = wait(PostgresStore::open(options.with_clock(clock.clone()))).expect("the store opens");
        tiered(Arc::new(durable), redis.clone(), clock)
    });
    fixture.behind = BEHIND;
    fixture
}

pub(crate) fn memory_redis_7() -> Fixture {
    on_memory(&REDIS_7.url())
}

pub(crate) const OLD_KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
pub(crate) const NEW_KEY: &str = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=";

/// `store`, sealed by these keys.
pub(crate) fn sealed(store: Arc<dyn Store>, keys: &[&str]) -> Sealed {
    let keys = Keys::parse(keys.iter().copied()).expect("keys");
    Sealed::new(store, Arc::new(keys), Clear::Read)
}

/// Two nodes in the middle of a rotation of keys.
pub(crate) fn sealed_memory_redis_7() -> Fixture {
    let mut fixture = memory_redis_7();
    fixture.store = Arc::new(sealed(fixture.store, &[OLD_KEY, NEW_KEY]));
    fixture.other = Arc::new(sealed(fixture.other, &[NEW_KEY, OLD_KEY]));
    fixture
}

pub(crate) fn memory_valkey_cluster() -> Fixture {
    on_memory(&VALKEY_CLUSTER_URL)
}

pub(crate) fn postgres_15_redis_7() -> Fixture {
    on_postgres(&POSTGRES_15, &REDIS_7.url())
}

pub(crate) fn postgres_18_valkey_9() -> Fixture {
    on_postgres(&POSTGRES_18, &VALKEY_9.url())
}

/// Nobody is where Redis should be.
pub(crate) fn postgres_15_without_redis() -> Fixture {
    let nobody = free_address().expect("a free port");
    on_postgres(&POSTGRES_15, &format!("redis://{nobody}"))
}

/// The suite makes its fixtures outside of any future, though on a runtime's thread.
fn wait<T>(future: impl Future<Output = T>) -> T {
    block_in_place(|| Handle::current().block_on(future))
}

/// A database that is dropped after its test: there are hundreds of them, of some megabytes each.
struct Dropped {
    server: &'static Postgres,
    name: String,
}

impl Dropped {
    fn new(server: &'static Postgres) -> Self {
        let migrated = |model: String| async move {
            let options = PostgresOptions::from_url(&server.url(&model)).expect("a URL");
            migrate(&options).await.expect("migrated");
        };
        Self { server, name: wait(server.database_like(migrated)).expect("a new database") }
    }
}

impl Drop for Dropped {
    fn drop(&mut self) {
        // One that stays goes with its server.
        let _ = self.server.drop_database(&self.name);
    }
}

/// Claims in Redis, results in PostgreSQL.
pub(crate) fn claims_in_redis() -> Fixture {
    let redis = redis(&REDIS_7.url(), &key_prefix());
    let mut fixture = Fixture::shared(Dropped::new(&POSTGRES_15), |database, clock| {
        let options = PostgresOptions::from_url(&POSTGRES_15.url(&database.name)).expect("a URL");
        let durable = wait(PostgresStore::open(options.with_clock(clock.clone()))).expect("the store opens");
        let claims = wait(RedisStore::open(redis.clone().with_clock(clock))).expect("the store opens");
        Arc::new(FastClaims::new(Arc::new(durable), Arc::new(claims)))
    });
    fixture.accepts = false;
    fixture
}
