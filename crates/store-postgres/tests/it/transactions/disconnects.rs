//! Connection and server failures around COMMIT. The result must be determined and the data consistent.

use std::time::Duration;

use oncekey_core::State;
use oncekey_store::{StoreError, TransactionAction, TransactionResult};
use oncekey_store_postgres::{PostgresStore, TransactionOptions};
use oncekey_store_test::samples;
use oncekey_testkit::shared::PGBOUNCER;
use oncekey_testkit::{CommitFaultProxy, CutPoint, FaultProxy, PostgresServer, Release};

use super::{Driver, Harness, Target, claim, retry_not_applied, test_matrix, transactions};
use crate::fixture::{SqlClient, clock, migrated, options};

test_matrix! {
    interrupted_commit_is_resolved
    terminated_session_is_retryable
    blackholed_commit_is_resolved
    broken_pooled_connections_are_skipped
}

const DRIVERS: [Driver; 2] = [Driver::TokioPostgres, Driver::Sqlx];

async fn harness_with_cutter(driver: Driver, target: Target) -> (Harness, CommitFaultProxy) {
    let database = migrated(target.server()).await;
    let address = if target == Target::Pooled { PGBOUNCER.address() } else { target.server().address() };
    let cutter = CommitFaultProxy::start(address).await;
    let direct = target.server().url(&database);
    let harness = Harness::with_urls(driver, &cutter.url(&database), &direct, 5, TransactionOptions::default()).await;
    (harness, cutter)
}

/// The token in the record shows whether the commit succeeded.
async fn interrupted_commit_is_resolved(driver: Driver, target: Target) {
    let (harness, cutter) = harness_with_cutter(driver, target).await;
    for statement in ["COMMIT", "INSERT INTO idempotency_keys", "RELEASE SAVEPOINT"] {
        for at in [CutPoint::BeforeCommit, CutPoint::AfterCommit] {
            let key = format!("{statement} {at:?}");
            let claim = claim(&key.replace(' ', "-"));
            let key = claim.identity.key().as_str();
            let (_, mut tx) = harness.open(&claim).await;
            tx.pay(key).await;
            let cuts = cutter.cuts();
            cutter.cut_every(1, statement, at);
            let result = tx.commit().await;
            cutter.clear_faults();
            assert_eq!(cutter.cuts(), cuts + 1, "{key}");
            if statement == "COMMIT" && at == CutPoint::AfterCommit {
                assert!(matches!(result, Ok(TransactionResult::Recorded { .. })), "{key}: {result:?}");
            } else {
                assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{key}: {result:?}");
                assert_eq!((harness.state(&claim).await, harness.inconsistencies().await), (None, 0), "{key}");
                let mut retry = harness.open_when_free(&claim).await;
                retry.pay(key).await;
                assert!(matches!(retry.commit().await, Ok(TransactionResult::Recorded { .. })), "{key}");
            }
            assert_eq!(
                (harness.state(&claim).await, harness.inconsistencies().await),
                (Some(State::Completed), 0),
                "{key}"
            );
        }
    }
}

/// Rows committed separately from their record must break the invariant.
#[tokio::test]
async fn control_separate_commit_is_detected() {
    for driver in DRIVERS {
        let (harness, cutter) = harness_with_cutter(driver, Target::Postgres15).await;
        let claim = claim("order");
        let (_, tx) = harness.open(&claim).await;
        harness.db.client.batch_execute("INSERT INTO ledger (key) VALUES ('order')").await.expect("inserted");
        cutter.cut_every(1, "COMMIT", CutPoint::BeforeCommit);
        let result = tx.commit().await;
        assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{result:?}");
        assert_eq!(harness.inconsistencies().await, 1);
    }
}

const TERMINATE: &str = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity \
                   WHERE datname = current_database() AND state = 'idle in transaction'";

async fn terminated_session_is_retryable(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    for action in [
        TransactionAction::Commit(samples::completed("done")),
        TransactionAction::CommitRecord(samples::completed("declined")),
        TransactionAction::RollBack,
    ] {
        let rolls_back = matches!(action, TransactionAction::RollBack);
        let claim = claim("order");
        let mut tx = harness.open_when_free(&claim).await;
        tx.pay("order").await;
        harness.db.client.batch_execute(TERMINATE).await.expect("ended");
        tx.handle.run("SELECT 1").await.expect_err("session was terminated");
        match tx.finish(action).await {
            Ok(TransactionResult::RolledBack) if rolls_back => {}
            Ok(TransactionResult::RetryableConflict) if !rolls_back => {}
            other => panic!("{other:?}"),
        }
        assert_eq!((harness.state(&claim).await, harness.rows().await), (None, 0));
    }
}

/// The connection stays open but drops all data. The store terminates the backend to learn the result.
async fn blackholed_commit_is_resolved(driver: Driver, target: Target) {
    let database = migrated(target.server()).await;
    let address = if target == Target::Pooled { PGBOUNCER.address() } else { target.server().address() };
    let proxy = FaultProxy::start(address).await;
    let direct = target.server().url(&database);
    let store_options = options(&direct).with_clock(clock()).with_timeout(Duration::from_secs(3));
    let store = PostgresStore::open(store_options).await.expect("opens");
    let url = PostgresServer::url_at(proxy.address(), &database);
    let db = SqlClient::connect_to(&direct).await;
    db.client.batch_execute("CREATE TABLE ledger (key TEXT NOT NULL)").await.expect("a table");
    let transactions =
        transactions(driver, &store, &url, 2, TransactionOptions::default()).await.expect("transactions");
    let harness = Harness { driver, url: url.clone(), store: store.into(), transactions, db };
    let claim = claim("order");
    let (_, mut tx) = harness.open(&claim).await;
    tx.pay("order").await;
    proxy.blackhole();
    let result = tx.commit().await;
    assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{result:?}");
    assert_eq!((harness.state(&claim).await, harness.rows().await), (None, 0));
}

async fn broken_pooled_connections_are_skipped(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let (one, two) = (harness.open(&claim("one")).await.1, harness.open(&claim("two")).await.1);
    for tx in [one, two] {
        assert!(matches!(tx.finish(TransactionAction::RollBack).await, Ok(TransactionResult::RolledBack)));
    }
    let terminate = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity \
               WHERE datname = current_database() AND pid <> pg_backend_pid() AND state = 'idle'";
    harness.db.client.batch_execute(terminate).await.expect("ended");
    let mut tx = harness.open_when_free(&claim("order")).await;
    tx.pay("order").await;
    assert!(matches!(tx.commit().await, Ok(TransactionResult::Recorded { .. })));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_restart_rolls_back() {
    let server = PostgresServer::start(Release::V15).expect("PostgreSQL 15 starts");
    for driver in DRIVERS {
        let url = server.url(&migrated(&server).await);
        let store_options = options(&url).with_clock(clock()).with_timeout(Duration::from_secs(5));
        let store = PostgresStore::open(store_options).await.expect("opens");
        let transactions =
            transactions(driver, &store, &url, 2, TransactionOptions::default()).await.expect("transactions");
        let db = SqlClient::connect_to(&url).await;
        db.client.batch_execute("CREATE TABLE ledger (key TEXT NOT NULL)").await.expect("a table");
        let harness = Harness { driver, url: url.clone(), store: store.into(), transactions, db };
        let claim = claim("order");
        let (_, mut tx) = harness.open(&claim).await;
        tx.pay("order").await;
        tokio::task::block_in_place(|| server.crash()).expect("restarted after crash");
        let result = tx.commit().await;
        assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{result:?}");
        let db = SqlClient::connect_to(&url).await;
        let harness = Harness { db, ..harness };
        assert_eq!((harness.state(&claim).await, harness.rows().await), (None, 0));
        let mut tx = harness.open_when_free(&claim).await;
        tx.pay("order").await;
        assert!(matches!(tx.commit().await, Ok(TransactionResult::Recorded { .. })));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unresolvable_commit_may_have_been_applied() {
    let server = PostgresServer::start(Release::V15).expect("PostgreSQL 15 starts");
    for driver in DRIVERS {
        let url = server.url(&migrated(&server).await);
        let store_options = options(&url).with_clock(clock()).with_timeout(Duration::from_millis(300));
        let store = retry_not_applied(async || PostgresStore::open(store_options.clone()).await).await;
        let transactions =
            retry_not_applied(async || transactions(driver, &store, &url, 2, TransactionOptions::default()).await)
                .await;
        let db = SqlClient::connect_to(&url).await;
        let harness = Harness { driver, url: url.clone(), store: store.into(), transactions, db };
        let tx = harness.open_with_retry(&claim("order")).await;
        tokio::task::block_in_place(|| server.kill()).expect("crashed");
        let result = tx.commit().await;
        assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{result:?}");
        tokio::task::block_in_place(|| server.restart()).expect("restarted");
    }
}
