//! A database with a table of entries, and the means to send requests to a route on it.

use std::sync::{Arc, Mutex};

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::Request;
use axum::response::Response;
use http::HeaderMap;
use oncekey::{Connection, Database, Once};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{TEST_TIMEOUT, wait_until};
use sqlx::postgres::PgPoolOptions;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection, PgPool};
use tracing::Dispatch;
use tracing::subscriber::{DefaultGuard, NoSubscriber};

const TABLES: &str = "
    CREATE TABLE entries (id serial PRIMARY KEY, tag text NOT NULL, name text NOT NULL);
    CREATE TABLE taken (name text PRIMARY KEY); INSERT INTO taken VALUES ('taken');
    CREATE TABLE children (parent text REFERENCES taken DEFERRABLE INITIALLY DEFERRED)";

/// A PostgreSQL library, used as an application would use it.
pub(crate) trait Driver: Database + Clone {
    /// Returns a pool of `size` connections, which connects on demand.
    async fn pool(url: &str, size: u32) -> Self;

    /// Runs a statement on a connection of the pool, outside any transaction.
    async fn execute_alone(&self, sql: &str);

    /// Runs a statement, and returns whether it succeeded.
    async fn execute(connection: &mut Connection<Self>, sql: &str) -> bool;

    /// Runs a query that stays prepared, unless the driver's cache of statements is disabled.
    async fn query_cached(connection: &mut Connection<Self>) -> bool;

    /// Runs a statement in a transaction that a service begins for itself, and then commits or rolls that back.
    async fn execute_nested(connection: &mut Connection<Self>, sql: &str, commits: bool);
}

impl Driver for PgPool {
    async fn pool(url: &str, size: u32) -> Self {
        PgPoolOptions::new().max_connections(size).acquire_timeout(TEST_TIMEOUT).connect_lazy(url).unwrap()
    }

    async fn execute_alone(&self, sql: &str) {
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(self).await.unwrap();
    }

    async fn execute(connection: &mut PgConnection, sql: &str) -> bool {
        sqlx::query(AssertSqlSafe(sql)).persistent(false).execute(connection).await.is_ok()
    }

    async fn query_cached(connection: &mut PgConnection) -> bool {
        sqlx::query("SELECT 1").execute(connection).await.is_ok()
    }

    async fn execute_nested(connection: &mut PgConnection, sql: &str, commits: bool) {
        let mut nested = connection.begin().await.unwrap();
        assert!(Self::execute(&mut nested, sql).await);
        if commits { nested.commit().await.unwrap() } else { nested.rollback().await.unwrap() }
    }
}

/// A database of its own on the shared server.
pub(crate) struct Shop {
    pub(crate) name: String,
}

impl Shop {
    /// Creates the application's tables and oncekey's schema.
    pub(crate) async fn open() -> Self {
        let shop = Self::without_schema().await;
        shop.once().await.install().await.unwrap();
        shop
    }

    pub(crate) async fn without_schema() -> Self {
        let shop = Self { name: POSTGRES_15.database().await.unwrap() };
        shop.execute(TABLES).await;
        shop
    }

    pub(crate) fn url(&self) -> String {
        POSTGRES_15.url(&self.name)
    }

    /// Returns a `Once` with a new pool of sqlx 0.9.
    pub(crate) async fn once(&self) -> Once<PgPool> {
        Once::new(PgPool::pool(&self.url(), 4).await)
    }

    pub(crate) async fn execute(&self, sql: &str) {
        POSTGRES_15.execute(&self.name, sql).await.unwrap();
    }

    /// Counts the rows of `SELECT * FROM {from}`.
    pub(crate) async fn count(&self, from: &str) -> i64 {
        POSTGRES_15.number(&self.name, &format!("SELECT count(*) FROM {from}")).await.unwrap()
    }

    pub(crate) async fn entries(&self, tag: &str) -> i64 {
        self.count(&format!("entries WHERE tag = '{tag}'")).await
    }

    pub(crate) async fn wait_for_count(&self, from: &str, expected: i64) {
        wait_until(&format!("{expected} of {from}"), async || (self.count(from).await == expected).then_some(())).await;
    }

    /// Blocks the step `wait` until the returned connection is dropped.
    pub(crate) async fn close_gate(&self) -> PgConnection {
        let mut connection = PgConnection::connect(&self.url()).await.unwrap();
        sqlx::raw_sql("SELECT pg_advisory_lock(1)").execute(&mut connection).await.unwrap();
        connection
    }

    /// Waits until `count` handlers are blocked in the step `wait`.
    pub(crate) async fn wait_at_gate(&self, count: i64) {
        self.wait_for_count("pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'", count)
            .await;
    }
}

/// Returns a POST to `/orders`. An empty key is left out.
pub(crate) fn post(key: &str, body: impl Into<Body>) -> Request {
    let builder = Request::post("/orders");
    let builder = if key.is_empty() { builder } else { builder.header("idempotency-key", key) };
    builder.body(body.into()).unwrap()
}

/// A response that has been read.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl Answer {
    pub(crate) async fn read(response: Response) -> Self {
        let (head, body) = response.into_parts();
        Self { status: head.status.as_u16(), headers: head.headers, body: to_bytes(body, usize::MAX).await.unwrap() }
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().unwrap())
    }

    pub(crate) fn is_replay(&self) -> bool {
        self.header("idempotent-replayed") == Some("true")
    }

    /// Returns the status, followed by the problem's code or `replay`, such as `409 key-reused`.
    pub(crate) fn summary(&self) -> String {
        match self.header("oncekey-problem").or(self.is_replay().then_some("replay")) {
            Some(kind) => format!("{} {kind}", self.status),
            None => self.status.to_string(),
        }
    }

    pub(crate) fn text(&self) -> &str {
        str::from_utf8(&self.body).unwrap()
    }
}

/// What this thread has logged since `Log::capture`.
pub(crate) struct Log {
    text: Arc<Mutex<Vec<u8>>>,
    _guard: DefaultGuard,
    _noop: Dispatch,
}

impl Log {
    pub(crate) fn capture() -> Self {
        struct Writer(Arc<Mutex<Vec<u8>>>);
        impl std::io::Write for Writer {
            fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
                self.0.lock().unwrap().write(bytes)
            }
            fn flush(&mut self) -> std::io::Result<()> {
                Ok(())
            }
        }
        let text = Arc::default();
        let shared = Arc::clone(&text);
        let subscriber = tracing_subscriber::fmt().with_ansi(false).with_writer(move || Writer(Arc::clone(&shared)));
        // Register a second subscriber, which does nothing. With only one in the process, `tracing` disables a log
        // statement for every thread if another test's thread reaches it first.
        let noop = Dispatch::new(NoSubscriber::new());
        Self { text, _guard: tracing::subscriber::set_default(subscriber.finish()), _noop: noop }
    }

    pub(crate) fn count(&self, text: &str) -> usize {
        String::from_utf8_lossy(&self.text.lock().unwrap()).matches(text).count()
    }
}
