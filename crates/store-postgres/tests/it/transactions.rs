//! Transactional mode with both drivers, on the oldest and newest supported releases and through PgBouncer.

use std::sync::Arc;
use std::time::Duration;

use deadpool_postgres::{Manager, Pool};
use http::Extensions;
use oncekey_core::State;
use oncekey_store::{
    BeginResult, Claim, Store, StoreError, Transaction, TransactionAction, TransactionHandle, TransactionResult,
    TransactionalStore,
};
use oncekey_store_postgres::{
    PgTransaction, PgTransactionError, PgTransactions, PostgresStore, SqlxTransaction, SqlxTransactions,
    TransactionOptions,
};
use oncekey_store_test::samples;
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15, POSTGRES_18};
use oncekey_testkit::{Postgres, wait_until};
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::{AssertSqlSafe, Executor};
use tokio_postgres::NoTls;

use crate::fixture::{SqlClient, clock, migrated, open};

mod conflicts;
mod disconnects;
mod drivers;
mod lifecycle;
mod misuse;
mod pools;
mod suite;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Driver {
    TokioPostgres,
    Sqlx,
}

/// The server to connect to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    Postgres15,
    Postgres18,
    Pooled,
}

impl Target {
    fn server(self) -> &'static Postgres {
        match self {
            Self::Postgres15 | Self::Pooled => &POSTGRES_15,
            Self::Postgres18 => &POSTGRES_18,
        }
    }

    fn url(self, database: &str) -> String {
        match self {
            Self::Postgres15 => POSTGRES_15.url(database),
            Self::Postgres18 => POSTGRES_18.url(database),
            Self::Pooled => PGBOUNCER.url(database),
        }
    }
}

/// Runs each case with each driver and target.
macro_rules! test_matrix {
    ($($case:ident)+) => {
        $(mod $case {
            use crate::transactions::{Driver, Target, test_matrix};

            test_matrix!(@ $case, tokio_postgres_15, Driver::TokioPostgres, Target::Postgres15);
            test_matrix!(@ $case, tokio_postgres_18, Driver::TokioPostgres, Target::Postgres18);
            test_matrix!(@ $case, tokio_postgres_pooled, Driver::TokioPostgres, Target::Pooled);
            test_matrix!(@ $case, sqlx_15, Driver::Sqlx, Target::Postgres15);
            test_matrix!(@ $case, sqlx_18, Driver::Sqlx, Target::Postgres18);
            test_matrix!(@ $case, sqlx_pooled, Driver::Sqlx, Target::Pooled);
        })+
    };
    (@ $case:ident, $name:ident, $driver:expr, $target:expr) => {
        #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        async fn $name() {
            super::$case($driver, $target).await;
        }
    };
}
use test_matrix;

/// A database with an application table, a store and a transaction pool.
struct Harness {
    driver: Driver,
    url: String,
    store: Arc<PostgresStore>,
    transactions: Arc<dyn TransactionalStore>,
    db: SqlClient,
}

impl Harness {
    async fn new(driver: Driver, target: Target) -> Self {
        Self::with_options(driver, target, 5, TransactionOptions::default()).await
    }

    async fn with_options(driver: Driver, target: Target, size: u32, options: TransactionOptions) -> Self {
        let database = migrated(target.server()).await;
        Self::with_urls(driver, &target.url(&database), &target.server().url(&database), size, options).await
    }

    /// The pool connects to `url`. The store and the test connect to `direct`.
    async fn with_urls(driver: Driver, url: &str, direct: &str, size: u32, options: TransactionOptions) -> Self {
        let db = SqlClient::connect_to(direct).await;
        db.client
            .batch_execute("CREATE TABLE ledger (key TEXT NOT NULL, amount INT NOT NULL DEFAULT 1)")
            .await
            .expect("a table");
        let store = Arc::new(open(direct, clock()).await);
        let transactions = transactions(driver, &store, url, size, options).await.expect("transactions");
        Self { driver, url: url.to_owned(), store, transactions, db }
    }

    async fn open(&self, claim: &Claim) -> (u32, TestTransaction) {
        match self.transactions.begin(claim.clone()).await {
            Ok(BeginResult::Open { attempt, transaction }) => (attempt, TestTransaction::new(self.driver, transaction)),
            other => panic!("expected an open transaction, got {}", describe(&other)),
        }
    }

    /// Begins once no other transaction holds the claim.
    async fn open_when_free(&self, claim: &Claim) -> TestTransaction {
        wait_until("the other transaction to end", async || match self.transactions.begin(claim.clone()).await {
            Ok(BeginResult::Open { transaction, .. }) => Some(TestTransaction::new(self.driver, transaction)),
            Ok(BeginResult::Busy) => None,
            other => panic!("expected an open transaction, got {}", describe(&other)),
        })
        .await
    }

    /// Retries on timeouts, which a busy machine can hit while connecting.
    async fn open_with_retry(&self, claim: &Claim) -> TestTransaction {
        let result = retry_not_applied(async || self.transactions.begin(claim.clone()).await).await;
        match result {
            BeginResult::Open { transaction, .. } => TestTransaction::new(self.driver, transaction),
            other => panic!("expected an open transaction, got {}", describe(&Ok(other))),
        }
    }

    async fn state(&self, claim: &Claim) -> Option<State> {
        let found = self.store.get(claim.identity.id()).await.expect("read succeeds")?;
        Some(found.record.state)
    }

    /// Counts keys that break the invariant: completed records have exactly one ledger row and
    /// others have none.
    async fn inconsistencies(&self) -> i64 {
        self.db
            .count(
                "SELECT count(*) FROM (SELECT key, count(*) FROM ledger GROUP BY key) AS l (key, rows) \
                 FULL JOIN (SELECT idempotency_key AS key FROM idempotency_keys WHERE status = 'completed') AS k USING (key) \
                 WHERE k.key IS NULL OR coalesce(l.rows, 0) <> 1",
            )
            .await
    }

    async fn rows(&self) -> i64 {
        self.db.count("SELECT count(*) FROM ledger").await
    }
}

async fn retry_not_applied<T>(call: impl AsyncFn() -> Result<T, StoreError>) -> T {
    wait_until("the call to succeed", async || match call().await {
        Err(StoreError::NotApplied(_)) => None,
        result => Some(result.expect("call succeeds")),
    })
    .await
}

async fn transactions(
    driver: Driver,
    store: &PostgresStore,
    url: &str,
    size: u32,
    options: TransactionOptions,
) -> Result<Arc<dyn TransactionalStore>, StoreError> {
    Ok(match driver {
        Driver::TokioPostgres => {
            let manager = Manager::new(url.parse().expect("a URL"), NoTls);
            let pool = Pool::builder(manager).max_size(size as usize).build().expect("a pool");
            Arc::new(PgTransactions::with_pool(store, pool, options).await?)
        }
        Driver::Sqlx => {
            // Required by PgBouncer in transaction mode.
            let connect: PgConnectOptions = url.parse().expect("a URL");
            let connect = connect.statement_cache_capacity(0).extra_float_digits(None);
            let pool = PgPoolOptions::new().max_connections(size).acquire_timeout(Duration::from_mins(1));
            let pool = pool.connect_lazy_with(connect);
            Arc::new(SqlxTransactions::with_pool(store, pool, options).await?)
        }
    })
}

/// A transaction and the handle that a handler would use.
struct TestTransaction {
    transaction: Box<dyn Transaction>,
    handle: Handle,
}

enum Handle {
    TokioPostgres(PgTransaction),
    Sqlx(SqlxTransaction),
}

impl TestTransaction {
    fn new(driver: Driver, transaction: Box<dyn Transaction>) -> Self {
        let extensions = extensions(&*transaction);
        let handle = match driver {
            Driver::TokioPostgres => {
                Handle::TokioPostgres(PgTransaction::from_extensions(&extensions).expect("a transaction"))
            }
            Driver::Sqlx => Handle::Sqlx(SqlxTransaction::from_extensions(&extensions).expect("a transaction")),
        };
        Self { transaction, handle }
    }

    async fn pay(&mut self, key: &str) {
        self.handle.run(&format!("INSERT INTO ledger (key) VALUES ('{key}')")).await.expect("a row");
    }

    /// Drops the handle first, as a returning handler does.
    async fn finish(self, action: TransactionAction) -> Result<TransactionResult, StoreError> {
        drop(self.handle);
        self.transaction.finish(action).await
    }

    async fn commit(self) -> Result<TransactionResult, StoreError> {
        self.finish(TransactionAction::Commit(samples::completed("done"))).await
    }
}

impl Handle {
    /// On failure, returns the SQLSTATE, or the message if there is none.
    async fn run(&mut self, sql: &str) -> Result<(), String> {
        match self {
            Self::TokioPostgres(transaction) => transaction.batch_execute(sql).await.map_err(|error| match &error {
                PgTransactionError::Postgres(cause) => {
                    cause.code().map_or_else(|| cause.to_string(), |code| code.code().to_owned())
                }
                ended @ PgTransactionError::Ended => ended.to_string(),
            }),
            Self::Sqlx(transaction) => {
                let result = transaction.execute(sqlx::raw_sql(AssertSqlSafe(sql.to_owned()))).await;
                result.map(drop).map_err(|error| {
                    let code = error.as_database_error().and_then(sqlx::error::DatabaseError::code);
                    code.map_or_else(|| error.to_string(), std::borrow::Cow::into_owned)
                })
            }
        }
    }
}

fn extensions(transaction: &dyn Transaction) -> Extensions {
    let mut extensions = Extensions::new();
    extensions.insert(TransactionHandle(transaction.handle()));
    extensions
}

fn claim(key: &str) -> Claim {
    samples::claim_for(key)
}

fn describe(result: &Result<BeginResult, StoreError>) -> String {
    match result {
        Ok(BeginResult::Open { attempt, .. }) => format!("open, attempt {attempt}"),
        Ok(BeginResult::Exists(found)) => format!("existing record {found:?}"),
        Ok(BeginResult::Busy) => "busy".to_owned(),
        Err(error) => format!("{error:?}"),
    }
}
