//! Creates a database per test and starts the example on it.

use std::net::SocketAddr;
use std::process::Command;

use oncekey_testkit::shared::{POSTGRES_15, POSTGRES_18, Shared};
use oncekey_testkit::{Postgres, Process};
use sqlx::{Connection as _, PgConnection};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Backend {
    Postgres15,
    Postgres18,
}

/// Generates the tests `CASE::postgres_15` and `CASE::postgres_18` for each
/// `async fn CASE(Backend)`.
macro_rules! test_all_backends {
    ($($case:ident)+) => {
        $(mod $case {
            use crate::database::{Backend, test_all_backends};

            test_all_backends!(@ $case, postgres_15, Backend::Postgres15);
            test_all_backends!(@ #[ignore = "needs PostgreSQL 18"] $case, postgres_18, Backend::Postgres18);
        })+
    };
    (@ $(#[$attribute:meta])? $case:ident, $name:ident, $backend:expr) => {
        #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        $(#[$attribute])?
        async fn $name() {
            super::$case($backend).await;
        }
    };
}
pub(crate) use test_all_backends;

#[derive(Debug, PartialEq)]
pub(crate) struct Counts {
    pub(crate) orders: i64,
    /// Completed records with status 201.
    pub(crate) records: i64,
}

pub(crate) struct TestDatabase {
    url: String,
}

impl TestDatabase {
    pub(crate) async fn new(backend: Backend) -> Self {
        let server = match backend {
            Backend::Postgres15 => &POSTGRES_15,
            Backend::Postgres18 => &POSTGRES_18,
        };
        Self::on(tokio::task::block_in_place(|| Shared::force(server))).await
    }

    pub(crate) async fn on(server: &Postgres) -> Self {
        Self { url: server.url(&server.database().await.unwrap()) }
    }

    pub(crate) async fn start(&self) -> (Process, SocketAddr) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_example-orders"));
        command.env("PORT", "0").env("DATABASE_URL", &self.url).env_remove("IDEMPOTENCY_TTL_HOURS");
        let process = Process::start(&mut command).unwrap();
        let line = process.stderr().wait_for("listening on http://").await.unwrap();
        let address = line.rsplit('/').next().unwrap().parse().unwrap();
        (process, address)
    }

    /// Counts orders and records in one snapshot.
    pub(crate) async fn committed_counts(&self) -> Counts {
        let sql = "SELECT (SELECT count(*) FROM orders), \
            (SELECT count(*) FROM oncekey.idempotency_keys WHERE state = 'completed' AND response_status = 201)";
        let (orders, records) = sqlx::query_as(sql).fetch_one(&mut self.connect().await).await.unwrap();
        Counts { orders, records }
    }

    pub(crate) async fn connect(&self) -> PgConnection {
        PgConnection::connect(&self.url).await.unwrap()
    }
}
