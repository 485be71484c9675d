//! Gives each test its own database with the schema, and connections to it.

use std::future::poll_fn;
use std::pin::pin;
use std::{env, fs};

use oncekey_core::sql::Schema;
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15, POSTGRES_18};
use oncekey_testkit::{Postgres, wait_until};
use tokio::task::JoinSet;
use tokio_postgres::error::{DbError, SqlState};
use tokio_postgres::{AsyncMessage, Client, NoTls, Row};

/// Names a file with a script to test instead of the real one. `sql-mutants` sets it.
const SCRIPT_VARIABLE: &str = "ONCEKEYTEST_SQL_SCRIPT";

pub(crate) const ISOLATION_LEVELS: [&str; 3] = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"];

/// Returns the script that installs the schema.
pub(crate) fn script() -> String {
    match env::var_os(SCRIPT_VARIABLE) {
        Some(path) => fs::read_to_string(path).expect(SCRIPT_VARIABLE),
        None => Schema::default().install_statement(),
    }
}

/// The server to connect to. `Pooled` is PostgreSQL 15 behind PgBouncer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Postgres15,
    Postgres18,
    Pooled,
}

/// Generates the tests `CASE::postgres_15`, `CASE::postgres_18` and `CASE::pgbouncer` for an `async fn CASE(Target)`.
/// `unpooled` leaves out the last one, for a case that needs sessions of its own.
macro_rules! test_each_target {
    ($case:ident) => {
        test_each_target!(@ $case:
            postgres_15 Postgres15,
            postgres_18 Postgres18 "needs PostgreSQL 18",
            pgbouncer Pooled "needs PgBouncer"
        );
    };
    ($case:ident, unpooled) => {
        test_each_target!(@ $case: postgres_15 Postgres15, postgres_18 Postgres18 "needs PostgreSQL 18");
    };
    (@ $case:ident: $($name:ident $target:ident $($reason:literal)?),+) => {
        mod $case {$(
            #[tokio::test]
            $(#[ignore = $reason])?
            async fn $name() {
                super::$case(crate::fixture::Target::$target).await;
            }
        )+}
    };
}
pub(crate) use test_each_target;

/// Creates a database with the schema, and returns its name.
pub(crate) async fn installed_database(server: &Postgres) -> String {
    let install = async |template: String| server.execute(&template, &script()).await.expect("the script is valid");
    server.database_like(install).await.expect("the server is running")
}

/// A database on a shared server. It is dropped with this value, because each takes several megabytes.
pub(crate) struct Shop {
    server: &'static Postgres,
    pub(crate) name: String,
    pub(crate) url: String,
}

impl Shop {
    /// Creates a database with the schema and an application's table, `orders`.
    pub(crate) async fn open(target: Target) -> Self {
        let server: &Postgres = if target == Target::Postgres18 { &POSTGRES_18 } else { &POSTGRES_15 };
        let name = installed_database(server).await;
        let url = if target == Target::Pooled { PGBOUNCER.url(&name) } else { server.url(&name) };
        let shop = Self { server, name, url };
        shop.connect().await.execute("CREATE TABLE orders (key text)").await;
        shop
    }

    /// Creates a database without the schema.
    pub(crate) async fn empty() -> Self {
        let name = POSTGRES_15.database().await.expect("the server is running");
        Self { server: &POSTGRES_15, url: POSTGRES_15.url(&name), name }
    }

    pub(crate) async fn connect(&self) -> SqlClient {
        SqlClient::connect(&self.url).await
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        // If this fails, the database is removed with its server.
        _ = self.server.drop_database(&self.name);
    }
}

/// A connection. Its statements are not prepared, so that they work behind PgBouncer.
pub(crate) struct SqlClient {
    pub(crate) client: Client,
    _driver: JoinSet<()>,
}

impl SqlClient {
    /// Connects, and copies the server's notices to the test's output, so that `RAISE NOTICE` can trace a function.
    pub(crate) async fn connect(url: &str) -> Self {
        let (client, mut connection) = tokio_postgres::connect(url, NoTls).await.expect(url);
        let mut driver = JoinSet::new();
        driver.spawn(async move {
            while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await {
                if let AsyncMessage::Notice(notice) = message {
                    eprintln!("{}", notice.message());
                }
            }
        });
        Self { client, _driver: driver }
    }

    pub(crate) async fn execute(&self, sql: &str) {
        self.client.batch_execute(sql).await.expect(sql);
    }

    /// Begins a transaction. A call that wrongly waits for a lock fails instead of hanging.
    pub(crate) async fn begin(&self, isolation: &str) {
        self.execute(&format!("BEGIN ISOLATION LEVEL {isolation}; SET LOCAL lock_timeout = '10s'")).await;
    }

    pub(crate) async fn row(&self, sql: &str) -> Row {
        self.client.query_typed(sql, &[]).await.expect(sql).remove(0)
    }

    /// Runs a query that returns one integer.
    pub(crate) async fn count(&self, sql: &str) -> i64 {
        self.row(sql).await.get(0)
    }

    /// Asserts an SQL condition.
    pub(crate) async fn assert(&self, condition: &str) {
        assert_eq!(self.row(&format!("SELECT {condition}")).await.get::<_, Option<bool>>(0), Some(true), "{condition}");
    }

    /// Runs statements that must fail with `code`.
    pub(crate) async fn assert_error(&self, sql: &str, code: &SqlState) -> DbError {
        let error = self.client.batch_execute(sql).await.expect_err(sql);
        assert_eq!(error.code(), Some(code), "{sql}: {error:?}");
        error.as_db_error().expect("an error with a code is the server's").clone()
    }

    /// Polls until an SQL condition is true.
    pub(crate) async fn wait_for(&self, condition: &str) {
        let select = format!("SELECT {condition}");
        wait_until(condition, async || self.row(&select).await.get::<_, bool>(0).then_some(())).await;
    }

    /// Forces a race. Runs `rival` until it waits for a lock of this session, and then runs `sql`, which must free that
    /// lock. Fails if `rival` ends without waiting.
    pub(crate) async fn overtake(&self, rival: impl Future<Output = ()>, sql: &str) {
        const IS_BLOCKING: &str =
            "EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))";
        let mut rival = pin!(rival);
        tokio::select! {
            () = &mut rival => panic!("the rival did not wait for: {sql}"),
            () = self.wait_for(IS_BLOCKING) => self.execute(sql).await,
        }
        rival.await;
    }
}
