//! Fixtures that give each test its own database on a shared server.

use std::sync::Arc;
use std::time::Duration;

use oncekey_store::{Clock, ManualClock, Store};
use oncekey_store_postgres::{PostgresOptions, PostgresStore, migrate};
use oncekey_store_sealed::{Clear, Keys, Sealed};
use oncekey_store_test::{Fixture, START};
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15, POSTGRES_18};
use oncekey_testkit::{Postgres, until};
use tokio::runtime::Handle;
use tokio::task::{JoinSet, block_in_place};
use tokio_postgres::{Client, NoTls};

/// Keys that nobody uses.
pub(crate) const OLD_KEY: &str = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
pub(crate) const NEW_KEY: &str = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=";

pub(crate) fn keys(texts: &[&str]) -> Arc<Keys> {
    Arc::new(Keys::parse(texts.iter().copied()).expect("keys"))
}

pub(crate) fn clock() -> Arc<ManualClock> {
    Arc::new(ManualClock::at(START))
}

pub(crate) fn options(url: &str) -> PostgresOptions {
    PostgresOptions::from_url(url).expect("a URL")
}

/// The name of a new database with the present schema.
pub(crate) async fn migrated(server: &Postgres) -> String {
    let migrated = |model: String| async move { _ = migrate(&options(&server.url(&model))).await.expect("migrated") };
    server.database_like(migrated).await.expect("a new database")
}

/// A store in it that goes by a clock that is turned by hand.
pub(crate) async fn open(url: &str, clock: Arc<dyn Clock>) -> PostgresStore {
    PostgresStore::open(options(url).with_clock(clock)).await.expect("the store opens")
}

/// The same, with statements that wait so long for a row that somebody else holds.
pub(crate) async fn open_waiting(url: &str, clock: Arc<dyn Clock>, lock_timeout: Duration) -> PostgresStore {
    let mut options = options(url).with_clock(clock);
    options.lock_timeout = lock_timeout;
    options.patience += lock_timeout;
    PostgresStore::open(options).await.expect("the store opens")
}

/// A connection of the test's own, for looking behind the store and for standing in its way.
pub(crate) struct Raw {
    pub(crate) client: Client,
    _driver: JoinSet<()>,
}

impl Raw {
    pub(crate) async fn connect(database: &str) -> Self {
        Self::connect_to(&POSTGRES_15.url(database)).await
    }

    pub(crate) async fn connect_to(url: &str) -> Self {
        let (client, connection) = tokio_postgres::connect(url, NoTls).await.expect("connects");
        let mut driver = JoinSet::new();
        driver.spawn(async move { drop(connection.await) });
        Self { client, _driver: driver }
    }

    /// The number that a statement gives.
    pub(crate) async fn count(&self, sql: &str) -> i64 {
        self.client.query_one(sql, &[]).await.expect("a row").get(0)
    }

    /// Asks until the number is there.
    pub(crate) async fn until(&self, sql: &str, wanted: i64) {
        until(sql, async || (self.count(sql).await == wanted).then_some(())).await;
    }
}

/// The suite makes its fixtures outside of any future, though on a runtime's thread.
pub(crate) fn wait<T>(future: impl Future<Output = T>) -> T {
    block_in_place(|| Handle::current().block_on(future))
}

/// A database that is dropped after its test: there are hundreds of them, of some megabytes each.
pub(crate) struct Dropped {
    server: &'static Postgres,
    pub(crate) name: String,
}

impl Dropped {
    pub(crate) fn new(server: &'static Postgres) -> Self {
        Self { server, name: wait(migrated(server)) }
    }
}

impl Drop for Dropped {
    fn drop(&mut self) {
        // One that stays goes with its server.
        let _ = self.server.drop_database(&self.name);
    }
}

fn shared(server: &'static Postgres, url: impl Fn(&str) -> String) -> Fixture {
    Fixture::shared(Dropped::new(server), |place, clock| -> Arc<dyn Store> {
        Arc::new(wait(open(&url(&place.name), clock)))
    })
}

pub(crate) fn direct_15() -> Fixture {
    shared(&POSTGRES_15, |database| POSTGRES_15.url(database))
}

pub(crate) fn direct_18() -> Fixture {
    shared(&POSTGRES_18, |database| POSTGRES_18.url(database))
}

/// Encrypted, in the middle of a rotation.
pub(crate) fn sealed() -> Fixture {
    let mut fixture = direct_15();
    fixture.store = Arc::new(Sealed::new(fixture.store, keys(&[OLD_KEY, NEW_KEY]), Clear::Read));
    fixture.other = Arc::new(Sealed::new(fixture.other, keys(&[NEW_KEY, OLD_KEY]), Clear::Read));
    fixture
}

pub(crate) fn pooled() -> Fixture {
    shared(&POSTGRES_15, |database| PGBOUNCER.url(database))
}
