//! Fixtures that give each test its own database on a shared server.

use std::sync::Arc;
use std::time::Duration;

use oncekey_postgres::{PostgresOptions, PostgresStore, migrate};
use oncekey_store::encryption::{Keys, PlaintextPolicy};
use oncekey_store::{
    ClaimRequest, ClaimResult, Clock, ExpectedRecord, ManualClock, Outcome, RecordSnapshot, State, StoreError,
    StoreHandle, WriteResult,
};
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15, POSTGRES_18};
use oncekey_testkit::store::{Actions, Fixture, START, block_on, granted, samples};
use oncekey_testkit::{Postgres, PostgresServer, Release, wait_until};
use tokio::task::{JoinSet, spawn_blocking};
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
    PostgresOptions::from_url(url).expect("URL should be valid")
}

/// Creates a database with the current schema and returns its name.
pub(crate) async fn migrated(server: &Postgres) -> String {
    let migrate_template =
        |template: String| async move { _ = migrate(&options(&server.url(&template))).await.expect("migrated") };
    server.database_like(migrate_template).await.expect("new database should be created")
}

pub(crate) async fn open(url: &str, clock: Arc<dyn Clock>) -> StoreHandle {
    StoreHandle::from(PostgresStore::open(options(url).with_clock(clock)).await.expect("the store opens"))
}

pub(crate) async fn open_with_lock_timeout(url: &str, clock: Arc<dyn Clock>, lock_timeout: Duration) -> StoreHandle {
    let options = options(url)
        .with_clock(clock)
        .with_lock_timeout(lock_timeout)
        .with_timeout(lock_timeout + Duration::from_secs(10));
    StoreHandle::from(PostgresStore::open(options).await.expect("the store opens"))
}

pub(crate) async fn open_with_server_clock(url: &str) -> StoreHandle {
    StoreHandle::from(PostgresStore::open(options(url)).await.expect("the store opens"))
}

/// Opens a store and an SQL client on a new database.
pub(crate) async fn store_and_client() -> (StoreHandle, SqlClient) {
    let database = migrated(&POSTGRES_15).await;
    (open(&POSTGRES_15.url(&database), clock()).await, SqlClient::connect(&database).await)
}

/// Starts a server that no other test uses.
pub(crate) fn start_server(release: Release, settings: &str) -> Arc<PostgresServer> {
    Arc::new(PostgresServer::start_with(release, settings, &[]).expect("PostgreSQL starts"))
}

/// Crashes, stops or starts a server while the store's tasks keep running.
pub(crate) async fn run_blocking(server: &Arc<PostgresServer>, action: fn(&PostgresServer) -> std::io::Result<()>) {
    let server = server.clone();
    spawn_blocking(move || action(&server)).await.expect("task should not panic").expect("server command succeeds");
}

/// Changes a setting of the server at `url`, and waits until it applies.
pub(crate) async fn configure(url: &str, name: &str, value: &str) {
    let db = SqlClient::connect_to(url).await;
    db.execute(&format!("ALTER SYSTEM SET {name} = '{value}'")).await;
    db.execute("SELECT pg_reload_conf()").await;
    db.wait_for_count(&format!("SELECT count(*) WHERE current_setting('{name}') = '{value}'"), 1).await;
    // Make the checkpointer reload, because commits wait for a standby only after that. Use a new connection, which
    // the postmaster accepts once it has signalled every process. The old one could overtake the checkpointer's signal.
    SqlClient::connect_to(url).await.execute("CHECKPOINT").await;
}

/// Awaits `call`, and meanwhile cancels every wait for a standby on the server at `url`.
pub(crate) async fn cancelling_waits<T>(url: &str, call: impl Future<Output = T>) -> T {
    const CANCEL: &str = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    let db = SqlClient::connect_to(url).await;
    let cancel = wait_until("the call to end", async || {
        db.execute(CANCEL).await;
        None
    });
    tokio::select! {
        result = call => result,
        never = cancel => never,
    }
}

/// Builds the next attempt on an unexpired record that `previous` left in `state`.
pub(crate) fn retry_of(previous: &ClaimRequest, state: State) -> ClaimRequest {
    let expected = ExpectedRecord { token: previous.token, state, expired: false };
    samples::retry(&previous.identity, samples::owner(), expected)
}

/// Shorthands for common store calls.
pub(crate) trait StoreExt: Actions {
    /// Claims `key`. Panics unless the claim is granted.
    async fn grant(&self, key: &str) -> ClaimRequest {
        let claim = samples::claim_for(key);
        granted(&self.handle().claim(claim.clone()).await);
        claim
    }

    /// Retries a claim with the same token until the result is definite.
    async fn claim_until_definite(&self, claim: &ClaimRequest) -> Result<ClaimResult, StoreError> {
        wait_until("a claim result", || async {
            match self.handle().claim(claim.clone()).await {
                Err(StoreError::NotApplied(_) | StoreError::MayHaveBeenApplied(_)) => None,
                result => Some(result),
            }
        })
        .await
    }

    async fn end(&self, claim: &ClaimRequest, outcome: Outcome) -> Result<WriteResult, StoreError> {
        self.handle().finish(claim.identity.id(), claim.token, outcome).await
    }

    async fn snapshot(&self, claim: &ClaimRequest) -> RecordSnapshot {
        self.handle().get(claim.identity.id()).await.expect("read succeeds").expect("record exists")
    }
}

impl StoreExt for StoreHandle {}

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

    pub(crate) async fn execute(&self, sql: &str) {
        self.client.batch_execute(sql).await.expect(sql);
    }

    /// Runs a query that returns one integer.
    pub(crate) async fn count(&self, sql: &str) -> i64 {
        self.client.query_one(sql, &[]).await.expect("query should succeed").get(0)
    }

    /// Reads a statistics counter once it includes all earlier statements. Sessions report their
    /// statistics with a delay, so this closes every other session and flushes this one.
    pub(crate) async fn flushed_count(&self, counter: &str) -> i64 {
        const FLUSH: &str = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity \
            WHERE datname = current_database() AND pid <> pg_backend_pid(); SELECT pg_stat_force_next_flush()";
        self.execute(FLUSH).await;
        self.count(counter).await
    }

    /// Polls until exactly one of this database's rows in `pg_stat_activity` matches `condition`.
    pub(crate) async fn wait_for_session(&self, condition: &str) {
        let sql = format!("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND {condition}");
        self.wait_for_count(&sql, 1).await;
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
        block_on(Self::create(server))
    }

    pub(crate) async fn create(server: &'static Postgres) -> Self {
        Self { server, name: migrated(server).await }
    }
}

impl Drop for TestDatabase {
    fn drop(&mut self) {
        // If this fails, the database is removed with its server.
        let _ = self.server.drop_database(&self.name);
    }
}

/// The server to connect to. `Pooled` is PostgreSQL 15 behind PgBouncer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Postgres15,
    Postgres18,
    Pooled,
}

impl Target {
    pub(crate) fn server(self) -> &'static Postgres {
        match self {
            Self::Postgres15 | Self::Pooled => &POSTGRES_15,
            Self::Postgres18 => &POSTGRES_18,
        }
    }

    pub(crate) fn url(self, database: &str) -> String {
        match self {
            Self::Postgres15 => POSTGRES_15.url(database),
            Self::Postgres18 => POSTGRES_18.url(database),
            Self::Pooled => PGBOUNCER.url(database),
        }
    }

    fn fixture(self) -> Fixture {
        Fixture::shared(TestDatabase::new(self.server()), |database, clock| {
            block_on(open(&self.url(&database.name), clock))
        })
    }
}

pub(crate) fn direct_15() -> Fixture {
    Target::Postgres15.fixture()
}

pub(crate) fn direct_18() -> Fixture {
    Target::Postgres18.fixture()
}

/// Two encrypted stores in the middle of a key rotation.
pub(crate) fn encrypted() -> Fixture {
    let mut fixture = direct_15();
    fixture.store = fixture.store.with_encryption(keys(&[OLD_KEY, NEW_KEY]), PlaintextPolicy::Allow);
    fixture.other = fixture.other.with_encryption(keys(&[NEW_KEY, OLD_KEY]), PlaintextPolicy::Allow);
    fixture
}

/// Makes a backslash an escape character in every string literal, as some old applications need.
async fn disable_standard_strings(database: &str) {
    let sql = format!("ALTER DATABASE {database} SET standard_conforming_strings = off");
    POSTGRES_15.execute(database, &sql).await.expect(&sql);
}

/// A store in another schema, in a database without the default one and without standard string literals.
pub(crate) fn custom_schema() -> Fixture {
    let url = |database: &TestDatabase| format!("{}?oncekey_schema=custom", POSTGRES_15.url(&database.name));
    let database = TestDatabase { server: &POSTGRES_15, name: block_on(POSTGRES_15.database()).expect("new database") };
    block_on(disable_standard_strings(&database.name));
    block_on(migrate(&options(&url(&database)))).expect("migrated");
    Fixture::shared(database, |database, clock| block_on(open(&url(database), clock)))
}

pub(crate) fn pooled() -> Fixture {
    Target::Pooled.fixture()
}

pub(crate) fn two_namespaces() -> Fixture {
    Fixture::with_two_namespaces(TestDatabase::new(&POSTGRES_15), |database, clock, namespace| {
        let options = options(&POSTGRES_15.url(&database.name)).with_clock(clock).with_namespace(namespace);
        block_on(PostgresStore::open(options)).expect("the store opens")
    })
}
