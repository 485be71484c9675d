//! Connection and server failures around COMMIT. If the server is reachable, the store must find out
//! whether the transaction committed. The application's rows must always match the record.
//!
//! The helpers are in `../transactions.rs`. `test_matrix!` runs each case with both drivers on each
//! server configuration. To *pay* is to insert a row into the application's `ledger` table, as a
//! handler would. `rows()` counts those rows, and `inconsistencies()` counts the keys whose rows do
//! not match their record.

use std::net::SocketAddr;
use std::time::Duration;

use oncekey_core::State;
use oncekey_store::{StoreError, TransactionAction, TransactionResult};
use oncekey_store_postgres::{PostgresStore, TransactionOptions};
use oncekey_store_test::samples::claim_for;
use oncekey_testkit::shared::PGBOUNCER;
use oncekey_testkit::{CommitFaultProxy, CutPoint, FaultProxy, Postgres, PostgresServer, Release};

use super::{Driver, Harness, Target, all_actions, assert_recorded, retry_not_applied, test_matrix};
use crate::fixture::{SqlClient, clock, migrated, open, options};

test_matrix! {
    interrupted_commit_is_resolved
    terminated_session_is_retryable
    blackholed_commit_is_resolved
    broken_pooled_connections_are_skipped
}

const DRIVERS: [Driver; 2] = [Driver::TokioPostgres, Driver::Sqlx];

fn address(target: Target) -> SocketAddr {
    if target == Target::Pooled { PGBOUNCER.address() } else { target.server().address() }
}

/// The pool connects through `via`. The store connects directly and times out after `timeout`.
async fn harness_via(driver: Driver, server: &Postgres, via: SocketAddr, timeout: Duration) -> Harness {
    let database = migrated(server).await;
    let direct = server.url(&database);
    let options = options(&direct).with_clock(clock()).with_timeout(timeout);
    let store = retry_not_applied(async || PostgresStore::open(options.clone()).await).await;
    let url = PostgresServer::url_at(via, &database);
    Harness::with_store(driver, store, &url, &direct, 2, TransactionOptions::default()).await
}

async fn harness_with_proxy(driver: Driver, target: Target) -> (Harness, CommitFaultProxy) {
    let database = migrated(target.server()).await;
    let proxy = CommitFaultProxy::start(address(target)).await;
    let direct = target.server().url(&database);
    let store = open(&direct, clock()).await;
    let harness =
        Harness::with_store(driver, store, &proxy.url(&database), &direct, 5, TransactionOptions::default()).await;
    (harness, proxy)
}

/// Cuts the connection at each statement of the commit. The store gets no reply, so it must look for
/// a record with its token. Only a cut after `COMMIT` has run leaves one.
async fn interrupted_commit_is_resolved(driver: Driver, target: Target) {
    let (harness, proxy) = harness_with_proxy(driver, target).await;
    for statement in ["COMMIT", "INSERT INTO oncekey.idempotency_keys", "RELEASE SAVEPOINT"] {
        for at in [CutPoint::BeforeCommit, CutPoint::AfterCommit] {
            let key = format!("{statement} {at:?}");
            let claim = claim_for(&key.replace(' ', "-"));
            let key = claim.identity.key().as_str();
            let tx = harness.open_and_pay(&claim).await;
            let cuts = proxy.cuts();
            proxy.cut_every(1, statement, at);
            let result = tx.commit().await;
            proxy.clear_faults();
            assert_eq!(proxy.cuts(), cuts + 1, "{key}");
            if statement == "COMMIT" && at == CutPoint::AfterCommit {
                assert!(matches!(result, Ok(TransactionResult::Recorded { .. })), "{key}: {result:?}");
            } else {
                assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{key}: {result:?}");
                assert_eq!((harness.state(&claim).await, harness.inconsistencies().await), (None, 0), "{key}");
                let mut retry = harness.open_when_free(&claim).await;
                retry.pay(key).await;
                assert!(matches!(retry.commit().await, Ok(TransactionResult::Recorded { .. })), "{key}");
            }
            assert_eq!(harness.state(&claim).await, Some(State::Completed), "{key}");
            assert_eq!(harness.inconsistencies().await, 0, "{key}");
        }
    }
}

/// Rows committed separately from their record must be counted by `inconsistencies()`.
#[tokio::test]
async fn control_separate_commit_is_detected() {
    for driver in DRIVERS {
        let (harness, proxy) = harness_with_proxy(driver, Target::Postgres15).await;
        let claim = claim_for("order");
        let tx = harness.open(&claim).await;
        harness.db.execute("INSERT INTO ledger (key) VALUES ('order')").await;
        proxy.cut_every(1, "COMMIT", CutPoint::BeforeCommit);
        let result = tx.commit().await;
        assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{result:?}");
        assert_eq!(harness.inconsistencies().await, 1);
    }
}

/// Terminates the handler's session and waits up to 60 seconds for it to exit.
const TERMINATE: &str = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity \
                   WHERE datname = current_database() AND state = 'idle in transaction'";

async fn terminated_session_is_retryable(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    for action in all_actions() {
        let rolls_back = matches!(action, TransactionAction::RollBack);
        let claim = claim_for("order");
        let mut tx = harness.open_when_free(&claim).await;
        tx.pay("order").await;
        harness.db.execute(TERMINATE).await;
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
    let proxy = FaultProxy::start(address(target)).await;
    let harness = harness_via(driver, target.server(), proxy.address(), Duration::from_secs(3)).await;
    let claim = claim_for("order");
    let tx = harness.open_and_pay(&claim).await;
    proxy.blackhole();
    let result = tx.commit().await;
    assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{result:?}");
    assert_eq!((harness.state(&claim).await, harness.rows().await), (None, 0));
}

async fn broken_pooled_connections_are_skipped(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    // Two overlapping transactions leave two idle connections in the pool, which are then terminated.
    let one = harness.open(&claim_for("one")).await;
    let two = harness.open(&claim_for("two")).await;
    for tx in [one, two] {
        assert!(matches!(tx.finish(TransactionAction::RollBack).await, Ok(TransactionResult::RolledBack)));
    }
    let terminate = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity \
               WHERE datname = current_database() AND pid <> pg_backend_pid() AND state = 'idle'";
    harness.db.execute(terminate).await;
    let mut tx = harness.open_when_free(&claim_for("order")).await;
    tx.pay("order").await;
    assert_recorded(&tx.commit().await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_restart_rolls_back() {
    let server = PostgresServer::start(Release::V15).expect("PostgreSQL 15 starts");
    for driver in DRIVERS {
        let harness = harness_via(driver, &server, server.address(), Duration::from_secs(5)).await;
        let claim = claim_for("order");
        let tx = harness.open_and_pay(&claim).await;
        tokio::task::block_in_place(|| server.crash()).expect("restarted after crash");
        let result = tx.commit().await;
        assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{result:?}");
        let db = SqlClient::connect_to(&harness.url).await;
        let harness = Harness { db, ..harness };
        assert_eq!((harness.state(&claim).await, harness.rows().await), (None, 0));
        let mut tx = harness.open_when_free(&claim).await;
        tx.pay("order").await;
        assert_recorded(&tx.commit().await);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unresolvable_commit_may_have_been_applied() {
    let server = PostgresServer::start(Release::V15).expect("PostgreSQL 15 starts");
    for driver in DRIVERS {
        let harness = harness_via(driver, &server, server.address(), Duration::from_millis(300)).await;
        let tx = harness.open_with_retry(&claim_for("order")).await;
        tokio::task::block_in_place(|| server.kill()).expect("crashed");
        let result = tx.commit().await;
        assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{result:?}");
        tokio::task::block_in_place(|| server.restart()).expect("restarted");
    }
}
