//! Pool timeouts, validation and connection reuse.
//!
//! The helpers are in `../transactions.rs`. `test_matrix!` runs each case with both drivers on each
//! server configuration. To *pay* is to insert a row into the application's `ledger` table, as a
//! handler would. `rows()` counts those rows, and `inconsistencies()` counts the keys whose rows do
//! not match their record.

use std::sync::Arc;
use std::time::Duration;

use deadpool_postgres::{Hook, HookError, Manager, Pool};
use oncekey_store::{Store, StoreError, TransactionAction};
use oncekey_store_postgres::{PgTransactions, TransactionOptions};
use oncekey_store_test::samples::claim_for;
use oncekey_store_test::{START, samples};
use oncekey_testkit::shared::POSTGRES_15;
use tokio::task::JoinSet;
use tokio_postgres::NoTls;

use super::{Driver, Harness, Target, assert_recorded, describe, retry_not_applied, test_matrix, transactions};
use crate::fixture::{clock, migrated, open, open_in_custom_schema};

test_matrix! {
    pool_wait_times_out
    duplicates_do_not_exhaust_pool
    misconfigured_pool_is_rejected
}

async fn pool_wait_times_out(driver: Driver, target: Target) {
    let options = TransactionOptions::default().with_acquire_timeout(Duration::from_secs(1));
    let mut harness = Harness::new(driver, target).await;
    harness.transactions =
        retry_not_applied(async || transactions(driver, &harness.store, &harness.url, 1, options.clone()).await).await;
    let mut tx = harness.open_with_retry(&claim_for("one")).await;
    let result = harness.transactions.begin(claim_for("two")).await;
    assert!(matches!(result, Err(StoreError::NotApplied(_))), "{}", describe(&result));
    tx.pay("one").await;
    assert_recorded(&tx.commit().await);
    // The connection may take a moment to return to the pool.
    let mut tx = harness.open_with_retry(&claim_for("two")).await;
    tx.pay("two").await;
    assert_recorded(&tx.commit().await);
    assert_eq!(harness.inconsistencies().await, 0);
}

/// With five connections, 20 other requests finish while one slow request has 500 duplicates.
async fn duplicates_do_not_exhaust_pool(driver: Driver, target: Target) {
    let options = TransactionOptions::default().with_acquire_timeout(Duration::from_mins(1));
    let harness = Arc::new(Harness::with_options(driver, target, 5, options).await);
    let slow = harness.open_and_pay(&claim_for("slow")).await;
    let (mut duplicates, mut others) = (JoinSet::new(), JoinSet::new());
    for n in 0..500 {
        let transactions = Arc::clone(&harness.transactions);
        duplicates.spawn(async move { describe(&transactions.begin(claim_for("slow")).await) });
        if n % 25 == 0 {
            let harness = Arc::clone(&harness);
            others.spawn(async move {
                let key = format!("other-{n}");
                let tx = harness.open_and_pay(&claim_for(&key)).await;
                tx.commit().await
            });
        }
    }
    for result in others.join_all().await {
        assert_recorded(&result);
    }
    assert!(duplicates.join_all().await.iter().all(|result| result == "busy"));
    assert_recorded(&slow.commit().await);
    assert_eq!((harness.rows().await, harness.inconsistencies().await), (21, 0));
}

/// Covers another database, a missing schema and missing privileges.
async fn misconfigured_pool_is_rejected(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let open_error =
        async |url: &str| match transactions(driver, &harness.store, url, 2, TransactionOptions::default()).await {
            Err(StoreError::Misconfigured(error)) => error.to_string(),
            Err(error) => panic!("{error:?}"),
            Ok(_) => panic!("expected an error"),
        };
    let other = migrated(target.server()).await;
    assert!(open_error(&target.url(&other)).await.contains("different tables"));
    let empty = target.server().database().await.expect("database should be available");
    assert!(open_error(&target.url(&empty)).await.contains("cannot see oncekey's tables"));
    // Roles are shared by the whole server, so the database's ID keeps the name unique across tests.
    let database_id = harness.db.count("SELECT oid::bigint FROM pg_database WHERE datname = current_database()").await;
    let role = format!("bare_{database_id}");
    harness.db.execute(&format!("CREATE ROLE {role} LOGIN; GRANT USAGE ON SCHEMA oncekey TO {role}; GRANT SELECT ON oncekey.idempotency_nodes TO {role}")).await;
    // PgBouncer is configured with only one user.
    if target != Target::Pooled {
        assert!(open_error(&harness.url.replace("postgres@", &format!("{role}@"))).await.contains("cannot write"));
    }
    harness.db.execute(&format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

/// To check that a pool sees the same tables, the store inserts a marker row and reads it through the
/// pool. Here a sweep runs between the two, and must not delete the marker.
#[tokio::test]
async fn pool_check_survives_concurrent_sweep() {
    let database = migrated(&POSTGRES_15).await;
    let store = Arc::new(open(&POSTGRES_15.url(&database), clock()).await);
    let sweeper = Arc::clone(&store);
    let sweep = Hook::async_fn(move |_, _| {
        let store = Arc::clone(&sweeper);
        Box::pin(async move {
            store.sweep(START, 100).await.map_err(|error| HookError::message(error.to_string()))?;
            Ok(())
        })
    });
    let manager = Manager::new(POSTGRES_15.url(&database).parse().expect("URL should be valid"), NoTls);
    let pool = Pool::builder(manager).post_create(sweep).build().expect("pool should be created");
    let result = PgTransactions::with_pool(&store, pool, TransactionOptions::default()).await;
    assert!(result.is_ok(), "{:?}", result.err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn owned_pool_resets_session_state() {
    let harness = Harness::new(Driver::TokioPostgres, Target::Postgres15).await;
    let own =
        PgTransactions::open(&harness.store, 1, TransactionOptions::default()).await.expect("pool should be created");
    let harness = Harness { transactions: Arc::new(own), ..harness };
    let application_name = "SELECT application_name FROM pg_stat_activity WHERE pid = pg_backend_pid()";
    // The pool has one connection. Without a reset, the second handler would see the first one's
    // application name and fail to create the temporary table.
    for key in ["one", "two"] {
        let tx = harness.open(&claim_for(key)).await;
        let super::Handle::TokioPostgres(handle) = &tx.handle else { panic!("tokio-postgres") };
        assert_eq!(
            handle.query_one(application_name, &[]).await.expect("name should exist").get::<_, &str>(0),
            "oncekey"
        );
        handle
            .batch_execute("SET application_name = 'dirty'; CREATE TEMP TABLE left_behind ()")
            .await
            .expect("command should succeed");
        assert_recorded(&tx.finish(TransactionAction::Commit(samples::completed("done"))).await);
    }
}

#[tokio::test]
async fn pool_uses_the_schema_of_the_store() {
    for driver in [Driver::TokioPostgres, Driver::Sqlx] {
        let url = POSTGRES_15.url(&POSTGRES_15.database().await.expect("new database"));
        let store = open_in_custom_schema(&url).await;
        let harness = Harness::with_store(driver, store, &url, &url, 1, TransactionOptions::default()).await;
        harness.open_and_pay(&claim_for("order")).await.commit().await.expect("committed");
        assert_eq!(harness.db.count("SELECT count(*) FROM custom.idempotency_keys").await, 1);
    }
}
