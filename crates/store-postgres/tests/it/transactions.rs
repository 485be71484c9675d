//! Transactional mode with both drivers, on the oldest and newest supported releases and through PgBouncer.

use std::sync::Arc;
use std::time::Duration;

use deadpool_postgres::{Manager, Pool};
use http::Extensions;
use oncekey_core::State;
use oncekey_store::{
    BeginResult, Claim, RecordSnapshot, Store, StoreError, Transaction, TransactionAction, TransactionHandle,
    TransactionResult, TransactionalStore,
};
use oncekey_store_postgres::{
    PgTransaction, PgTransactionError, PgTransactions, PostgresStore, SqlxTransaction, SqlxTransactions,
    TransactionOptions,
};
use oncekey_store_test::{expect_open, samples};
use oncekey_testkit::wait_until;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::{AssertSqlSafe, Executor};
use tokio_postgres::NoTls;

use crate::fixture::{SqlClient, Target, clock, migrated, open};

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
    store: PostgresStore,
    transactions: Arc<dyn TransactionalStore>,
    db: SqlClient,
}

impl Harness {
    async fn new(driver: Driver, target: Target) -> Self {
        Self::with_options(driver, target, 5, TransactionOptions::default()).await
    }

    async fn with_options(driver: Driver, target: Target, size: u32, options: TransactionOptions) -> Self {
        let database = migrated(target.server()).await;
        let direct = target.server().url(&database);
        let store = open(&direct, clock()).await;
        Self::with_store(driver, store, &target.url(&database), &direct, size, options).await
    }

    /// The pool connects to `url`, and the test's own SQL to `direct`.
    async fn with_store(
        driver: Driver,
        store: PostgresStore,
        url: &str,
        direct: &str,
        size: u32,
        options: TransactionOptions,
    ) -> Self {
        let db = SqlClient::connect_to(direct).await;
        db.execute("CREATE TABLE ledger (key TEXT NOT NULL, amount INT NOT NULL DEFAULT 1)").await;
        let transactions =
            retry_not_applied(async || transactions(driver, &store, url, size, options.clone()).await).await;
        Self { driver, url: url.to_owned(), store, transactions, db }
    }

    async fn open(&self, claim: &Claim) -> TestTransaction {
        self.open_attempt(claim).await.1
    }

    /// Like `open`, but also returns the attempt number.
    async fn open_attempt(&self, claim: &Claim) -> (u32, TestTransaction) {
        let (attempt, transaction) = expect_open(self.transactions.begin(claim.clone()).await);
        (attempt, TestTransaction::new(self.driver, transaction))
    }

    /// Begins a transaction and inserts the ledger row for the claim's key.
    async fn open_and_pay(&self, claim: &Claim) -> TestTransaction {
        let mut tx = self.open(claim).await;
        tx.pay(claim.identity.key().as_str()).await;
        tx
    }

    /// Begins once no other transaction holds the claim.
    async fn open_when_free(&self, claim: &Claim) -> TestTransaction {
        wait_until("the other transaction to end", async || match self.transactions.begin(claim.clone()).await {
            Ok(BeginResult::Busy) => None,
            result => Some(TestTransaction::new(self.driver, expect_open(result).1)),
        })
        .await
    }

    /// Retries on timeouts, which a busy machine can hit while connecting.
    async fn open_with_retry(&self, claim: &Claim) -> TestTransaction {
        let result = retry_not_applied(async || self.transactions.begin(claim.clone()).await).await;
        TestTransaction::new(self.driver, expect_open(Ok(result)).1)
    }

    /// Returns the record that blocks `claim`. Panics if there is none.
    async fn existing(&self, claim: Claim) -> RecordSnapshot {
        let result = self.transactions.begin(claim).await;
        let Ok(BeginResult::Exists(found)) = result else { panic!("{}", describe(&result)) };
        *found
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
                 FULL JOIN (SELECT idempotency_key AS key FROM oncekey.idempotency_keys WHERE status = 'completed') AS k USING (key) \
                 WHERE k.key IS NULL OR coalesce(l.rows, 0) <> 1",
            )
            .await
    }

    /// Counts the ledger rows.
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

/// Opens a transactional store on a new pool of `size` connections to `url`.
async fn transactions(
    driver: Driver,
    store: &PostgresStore,
    url: &str,
    size: u32,
    options: TransactionOptions,
) -> Result<Arc<dyn TransactionalStore>, StoreError> {
    Ok(match driver {
        Driver::TokioPostgres => {
            let manager = Manager::new(url.parse().expect("URL should be valid"), NoTls);
            let pool = Pool::builder(manager).max_size(size as usize).build().expect("pool should be created");
            Arc::new(PgTransactions::with_pool(store, pool, options).await?)
        }
        Driver::Sqlx => {
            // Required by PgBouncer in transaction mode.
            let connect: PgConnectOptions = url.parse().expect("URL should be valid");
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
                Handle::TokioPostgres(PgTransaction::from_extensions(&extensions).expect("transaction should exist"))
            }
            Driver::Sqlx => {
                Handle::Sqlx(SqlxTransaction::from_extensions(&extensions).expect("transaction should exist"))
            }
        };
        Self { transaction, handle }
    }

    /// Inserts a ledger row for `key`, as a handler would.
    async fn pay(&mut self, key: &str) {
        self.handle.run(&format!("INSERT INTO ledger (key) VALUES ('{key}')")).await.expect("query should succeed");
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

fn describe(result: &Result<BeginResult, StoreError>) -> String {
    match result {
        Ok(BeginResult::Open { attempt, .. }) => format!("open, attempt {attempt}"),
        Ok(BeginResult::Exists(found)) => format!("existing record {found:?}"),
        Ok(BeginResult::Busy) => "busy".to_owned(),
        Err(error) => format!("{error:?}"),
    }
}

/// Every way in which a handler's transaction can finish.
fn all_actions() -> [TransactionAction; 3] {
    [
        TransactionAction::Commit(samples::completed("done")),
        TransactionAction::CommitRecord(samples::completed("declined")),
        TransactionAction::RollBack,
    ]
}

#[track_caller]
fn assert_recorded(result: &Result<TransactionResult, StoreError>) {
    assert!(matches!(result, Ok(TransactionResult::Recorded { .. })), "{result:?}");
}
