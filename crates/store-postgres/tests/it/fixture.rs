//! Fixtures that give each test its own database on a shared server.

use std::sync::Arc;
use std::time::Duration;

use oncekey_store::{Clock, ManualClock, Store};
use oncekey_store_postgres::{PostgresOptions, PostgresStore, migrate};
use oncekey_store_sealed::{EncryptedStore, Keys, PlaintextPolicy};
use oncekey_store_test::{Fixture, START, block_on};
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15, POSTGRES_18};
use oncekey_testkit::{Postgres, wait_until};
use tokio::task::JoinSet;
use tokio_postgres::{Client, NoTls};

/// Encryption keys for tests only.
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

/// Creates a database with the current schema and returns its name.
pub(crate) async fn migrated(server: &Postgres) -> String {
    let migrate_template =
        |template: String| async move { _ = migrate(&options(&server.url(&template))).await.expect("migrated") };
    server.database_like(migrate_template).await.expect("a new database")
}

pub(crate) async fn open(url: &str, clock: Arc<dyn Clock>) -> PostgresStore {
    PostgresStore::open(options(url).with_clock(clock)).await.expect("the store opens")
}

pub(crate) async fn open_with_lock_timeout(url: &str, clock: Arc<dyn Clock>, lock_timeout: Duration) -> PostgresStore {
    let options = options(url)
        .with_clock(clock)
        .with_lock_timeout(lock_timeout)
        .with_timeout(lock_timeout + Duration::from_secs(10));
    PostgresStore::open(options).await.expect("the store opens")
}

/// A separate connection for inspecting tables and holding locks.
pub(crate) struct SqlClient {
    pub(crate) client: Client,
    _driver: JoinSet<()>,
}

impl SqlClient {
    pub(crate) async fn connect(database: &str) -> Self {
        Self::connect_to(&POSTGRES_15.url(database)).await
    }

    pub(crate) async fn connect_to(url: &str) -> Self {
        let (client, connection) = tokio_postgres::connect(url, NoTls).await.expect("connects");
        let mut driver = JoinSet::new();
        driver.spawn(async move { drop(connection.await) });
        Self { client, _driver: driver }
    }

    /// Runs a query that returns one integer.
    pub(crate) async fn count(&self, sql: &str) -> i64 {
        self.client.query_one(sql, &[]).await.expect("a row").get(0)
    }

    /// Polls until the query returns `expected`.
    pub(crate) async fn wait_for_count(&self, sql: &str, expected: i64) {
        wait_until(sql, async || (self.count(sql).await == expected).then_some(())).await;
    }
}

/// A database that is dropped after its test, since the suite creates hundreds of several megabytes each.
pub(crate) struct TestDatabase {
    server: &'static Postgres,
    pub(crate) name: String,
}

impl TestDatabase {
    pub(crate) fn new(server: &'static Postgres) -> Self {
        Self { server, name: block_on(migrated(server)) }
    }
}

impl Drop for TestDatabase {
    fn drop(&mut self) {
        // If this fails, the database is removed with its server.
        let _ = self.server.drop_database(&self.name);
    }
}

fn shared(server: &'static Postgres, url: impl Fn(&str) -> String) -> Fixture {
    Fixture::shared(TestDatabase::new(server), |database, clock| -> Arc<dyn Store> {
        Arc::new(block_on(open(&url(&database.name), clock)))
    })
}

pub(crate) fn direct_15() -> Fixture {
    shared(&POSTGRES_15, |database| POSTGRES_15.url(database))
}

pub(crate) fn direct_18() -> Fixture {
    shared(&POSTGRES_18, |database| POSTGRES_18.url(database))
}

/// Two encrypted stores in the middle of a key rotation.
pub(crate) fn encrypted() -> Fixture {
    let mut fixture = direct_15();
    fixture.store = EncryptedStore::new(fixture.store, keys(&[OLD_KEY, NEW_KEY]), PlaintextPolicy::Allow).into();
    fixture.other = EncryptedStore::new(fixture.other, keys(&[NEW_KEY, OLD_KEY]), PlaintextPolicy::Allow).into();
    fixture
}

pub(crate) fn pooled() -> Fixture {
    shared(&POSTGRES_15, |database| PGBOUNCER.url(database))
}
