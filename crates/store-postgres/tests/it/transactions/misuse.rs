//! Handler misuse must be detected or harmless.
//!
//! The helpers are in `../transactions.rs`. `test_matrix!` runs each case with both drivers on each
//! server configuration. To *pay* is to insert a row into the application's `ledger` table, as a
//! handler would. `rows()` counts those rows, and `inconsistencies()` counts the keys whose rows do
//! not match their record.

use oncekey_core::State;
use oncekey_store::{StoreError, TransactionAction, TransactionResult};
use oncekey_store_postgres::TransactionOptions;
use oncekey_store_test::samples;
use oncekey_store_test::samples::claim_for;
use sqlx::Acquire;
use tokio::task::JoinSet;

use super::{Driver, Handle, Harness, Target, all_actions, assert_recorded, extensions, test_matrix};
use crate::fixture::retry_of;

test_matrix! {
    ignored_error_prevents_commit
    manual_commit_or_rollback_marks_unknown
    leaked_handle_returns_errors
    handler_settings_do_not_affect_record
    marking_unknown_is_retried
    commit_restores_synchronous_commit
    trigger_error_is_not_record_conflict
    deallocate_causes_one_retry
}

/// A failed statement aborts the transaction even if the handler ignores the error. Recording its
/// response would report success for rows that were rolled back.
async fn ignored_error_prevents_commit(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let claim = claim_for("order");
    let mut tx = harness.open_and_pay(&claim).await;
    tx.handle.run("SELECT 1 / 0").await.expect_err("rejected");
    let result = tx.commit().await;
    assert!(matches!(result, Err(StoreError::NotApplied(_))), "{result:?}");
    assert_eq!((harness.state(&claim).await, harness.rows().await), (None, 0));
    // The connection is still usable, and a transaction without statements commits.
    let tx = harness.open(&claim).await;
    assert_recorded(&tx.commit().await);
    assert_eq!(harness.state(&claim).await, Some(State::Completed));
}

/// The handler's effects are unknown regardless of its response, so it must not run again.
async fn manual_commit_or_rollback_marks_unknown(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    for (n, sql) in ["COMMIT", "ROLLBACK", "COMMIT; BEGIN", "ROLLBACK; BEGIN"].into_iter().enumerate() {
        for (m, action) in all_actions().into_iter().enumerate() {
            let own = claim_for(&format!("{n}-{m}"));
            let mut tx = harness.open_and_pay(&own).await;
            tx.handle.run(sql).await.expect("statement succeeds");
            let result = tx.finish(action).await;
            assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{sql} {m}: {result:?}");
            assert_eq!(harness.state(&own).await, Some(State::Unknown), "{sql} {m}");
            harness.existing(claim_for(&format!("{n}-{m}"))).await;
        }
    }
}

/// A handle that outlives the handler must not run statements. A sqlx handle keeps exclusive use of
/// the connection, so it also prevents the commit. An idle tokio-postgres handle does not.
async fn leaked_handle_returns_errors(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let own = claim_for("order");
    let tx = harness.open_and_pay(&own).await;
    let super::TestTransaction { transaction, mut handle } = tx;
    let extensions = extensions(&*transaction);
    let result = transaction.finish(TransactionAction::Commit(samples::completed("done"))).await;
    match handle {
        Handle::TokioPostgres(_) => assert_recorded(&result),
        Handle::Sqlx(_) => assert!(matches!(result, Err(StoreError::NotApplied(_))), "{result:?}"),
    }
    handle.run("INSERT INTO ledger VALUES ('late')").await.expect_err("transaction has ended");
    if let Handle::TokioPostgres(_) = handle {
        let late =
            oncekey_store_postgres::PgTransaction::from_extensions(&extensions).expect("transaction should exist");
        assert_eq!(late.batch_execute("SELECT 1").await.expect_err("ended").to_string(), ENDED);
    }
    assert_eq!(harness.inconsistencies().await, 0);
    drop(handle);
    assert_recorded(&harness.open_and_pay(&claim_for("next")).await.commit().await);
    assert_eq!(harness.inconsistencies().await, 0);
}

const ENDED: &str = "the transaction has ended; it cannot be used after the handler returns";

/// `DEALLOCATE ALL` removes the store's statements. The commit fails once, and the store stops preparing.
async fn deallocate_causes_one_retry(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let prepares = driver == Driver::TokioPostgres && target != Target::Pooled;
    for runs_again in [prepares, false] {
        let mut tx = harness.open(&claim_for("order")).await;
        if let (Handle::TokioPostgres(handle), true) = (&tx.handle, runs_again) {
            // The pattern is split so that this query does not match its own text.
            let count = "SELECT count(*) FROM pg_prepared_statements WHERE statement LIKE '%INSERT INTO oncekey.idempotency' || '_keys%'";
            assert_eq!(handle.query_one(count, &[]).await.expect("query should succeed").get::<_, i64>(0), 1);
        }
        tx.pay("order").await;
        tx.handle.run("DEALLOCATE ALL").await.expect("statement succeeds");
        match tx.commit().await {
            Ok(TransactionResult::RetryableConflict) if runs_again => assert_eq!(harness.rows().await, 0),
            Ok(TransactionResult::Recorded { .. }) if !runs_again => break,
            result => panic!("{result:?}"),
        }
    }
    assert_eq!((harness.rows().await, harness.inconsistencies().await), (1, 0));
}

/// Multi-tenant handlers commonly set a role and a search path. Here the role cannot write records and
/// the path leads to a decoy table, so the commit succeeds only if the store restores both.
async fn handler_settings_do_not_affect_record(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let database_id = harness.db.count("SELECT oid::bigint FROM pg_database WHERE datname = current_database()").await;
    let role = format!("tenant_{database_id}");
    let sql = format!(
        "CREATE ROLE {role}; GRANT INSERT ON ledger TO {role}; CREATE SCHEMA elsewhere; \
                       CREATE TABLE elsewhere.idempotency_keys (id INT)"
    );
    harness.db.execute(&sql).await;
    for (n, scope) in ["LOCAL", "SESSION"].into_iter().enumerate() {
        let key = format!("order-{n}");
        let claim = claim_for(&key);
        let mut tx = harness.open(&claim).await;
        let sql = format!("SET {scope} ROLE {role}; SET {scope} statement_timeout = '10min'");
        tx.handle.run(&sql).await.expect("command should succeed");
        tx.pay(&key).await;
        tx.handle.run(&format!("SET {scope} search_path = elsewhere")).await.expect("command should succeed");
        assert_recorded(&tx.commit().await);
        assert_eq!((harness.state(&claim).await, harness.inconsistencies().await), (Some(State::Completed), 0));
    }
    harness.db.execute(&format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

/// A trigger rejects the first two writes of the unknown outcome. If the store gave up, the rows that
/// the handler committed would have no record, and a retry would write them again.
async fn marking_unknown_is_retried(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let sql = "CREATE SEQUENCE tries; \
         CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS \
             $$ BEGIN IF nextval('tries') < 3 THEN RAISE 'not yet'; END IF; RETURN NEW; END $$; \
         CREATE TRIGGER refuse BEFORE INSERT ON oncekey.idempotency_keys FOR EACH ROW EXECUTE FUNCTION refuse()";
    harness.db.execute(sql).await;
    let own = claim_for("order");
    let mut tx = harness.open_and_pay(&own).await;
    tx.handle.run("COMMIT").await.expect("statement succeeds");
    let result = tx.finish(TransactionAction::RollBack).await;
    assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{result:?}");
    assert_eq!((harness.state(&own).await, harness.rows().await), (Some(State::Unknown), 1));
}

/// If the handler's `synchronous_commit = off` stayed in effect, a crash could lose the record. A
/// deferred trigger captures the setting at commit.
async fn commit_restores_synchronous_commit(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let sql = "CREATE TABLE seen (said TEXT); \
         CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS \
             $$ BEGIN INSERT INTO seen VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$; \
         CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON ledger DEFERRABLE INITIALLY DEFERRED \
             FOR EACH ROW EXECUTE FUNCTION note()";
    harness.db.execute(sql).await;
    for scope in ["LOCAL", "SESSION"] {
        let mut tx = harness.open(&claim_for(scope)).await;
        tx.handle.run(&format!("SET {scope} synchronous_commit = off")).await.expect("command should succeed");
        tx.pay(scope).await;
        assert_recorded(&tx.commit().await);
    }
    assert_eq!(harness.db.count("SELECT count(*) FROM seen WHERE said = 'on'").await, 2);
}

/// The store's SQL divides by zero to abort a transaction whose record has changed. The same error
/// from an application's trigger must be reported as a failure, not mistaken for such a conflict.
async fn trigger_error_is_not_record_conflict(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let sql = "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN 1 / 0; END $$; \
         CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON ledger DEFERRABLE INITIALLY DEFERRED \
             FOR EACH ROW EXECUTE FUNCTION fail()";
    harness.db.execute(sql).await;
    let first = claim_for("order");
    let tx = harness.open(&first).await;
    assert_recorded(&tx.finish(TransactionAction::Commit(samples::failed())).await);
    let (attempt, mut tx) = harness.open_attempt(&retry_of(&first, State::Failed)).await;
    tx.pay("order").await;
    let result = tx.commit().await;
    assert!(matches!(result, Err(StoreError::NotApplied(_))), "attempt {attempt}: {result:?}");
    assert_eq!((harness.state(&first).await, harness.rows().await), (Some(State::Failed), 0));
}

/// sqlx tracks savepoint depth, so it would apply the next COMMIT to a leaked savepoint.
#[tokio::test]
async fn leaked_savepoint_is_rolled_back() {
    let harness = Harness::with_options(Driver::Sqlx, Target::Postgres15, 1, TransactionOptions::default()).await;
    for (n, action) in all_actions().into_iter().enumerate() {
        let key = format!("order-{n}");
        let mut tx = harness.open(&claim_for(&key)).await;
        let Handle::Sqlx(handle) = &mut tx.handle else { panic!("sqlx") };
        for _ in 0..2 {
            let mut forgotten = handle.begin().await.expect("savepoint should be created");
            sqlx::query("INSERT INTO ledger VALUES ('forgotten')")
                .execute(&mut *forgotten)
                .await
                .expect("query should succeed");
            std::mem::forget(forgotten);
        }
        let rolls_back = matches!(action, TransactionAction::RollBack);
        let result = tx.finish(action).await;
        let expected = if rolls_back { "RolledBack" } else { "Recorded" };
        assert!(format!("{result:?}").starts_with(&format!("Ok({expected}")), "{n}: {result:?}");
        assert_eq!((harness.rows().await, harness.state(&claim_for(&key)).await.is_some()), (0, !rolls_back));
    }
    // The pool's only connection is still usable.
    assert_recorded(&harness.open_and_pay(&claim_for("next")).await.commit().await);
    assert_eq!(harness.rows().await, 1);
}

/// sqlx rolls back the whole transaction if creating a savepoint fails or is cancelled. Later
/// statements must fail instead of autocommitting, and the operation must not become unknown.
#[tokio::test]
async fn failed_savepoint_rolls_back_cleanly() {
    let harness = Harness::with_options(Driver::Sqlx, Target::Postgres15, 1, TransactionOptions::default()).await;
    for savepoint_fails in [true, false] {
        for handler_continues in [true, false] {
            for rolls_back in [true, false] {
                let key = format!("{savepoint_fails}-{handler_continues}-{rolls_back}");
                let mut tx = harness.open_and_pay(&claim_for(&key)).await;
                if savepoint_fails {
                    tx.handle.run("SELECT 1 / 0").await.expect_err("rejected");
                }
                let Handle::Sqlx(handle) = &mut tx.handle else { panic!("sqlx") };
                if savepoint_fails {
                    handle.begin().await.map(drop).expect_err("the transaction has failed");
                } else {
                    // Cancel the call. It occasionally completes on the first poll, so repeat if needed.
                    while futures_util::FutureExt::now_or_never(handle.begin()).is_some() {}
                }
                if handler_continues {
                    tx.handle.run("INSERT INTO ledger VALUES ('late')").await.expect_err("transaction has ended");
                    let Handle::Sqlx(handle) = &mut tx.handle else { panic!("sqlx") };
                    handle.begin().await.map(drop).expect_err("transaction has ended");
                }
                if rolls_back {
                    let result = tx.finish(TransactionAction::RollBack).await;
                    assert!(matches!(result, Ok(TransactionResult::RolledBack)), "{key}: {result:?}");
                } else {
                    let result = tx.commit().await;
                    assert!(matches!(result, Err(StoreError::NotApplied(_))), "{key}: {result:?}");
                }
                assert_eq!((harness.rows().await, harness.state(&claim_for(&key)).await), (0, None), "{key}");
            }
        }
    }
    assert_recorded(&harness.open_and_pay(&claim_for("next")).await.commit().await);
    assert_eq!(harness.rows().await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaked_handle_does_not_hold_pool_slot() {
    let harness =
        Harness::with_options(Driver::TokioPostgres, Target::Postgres15, 1, TransactionOptions::default()).await;
    let tx = harness.open(&claim_for("order")).await;
    let Handle::TokioPostgres(leaked) = &tx.handle else { panic!("tokio-postgres") };
    let (leaked, busy) = (leaked.clone(), leaked.clone());
    let mut sleeps = JoinSet::new();
    sleeps.spawn(async move { busy.batch_execute("SELECT pg_sleep(600)").await });
    harness.db.wait_for_session("wait_event = 'PgSleep'").await;
    let result = tx.commit().await;
    assert!(matches!(result, Err(StoreError::NotApplied(_))), "{result:?}");
    sleeps
        .join_next()
        .await
        .expect("task should exist")
        .expect("task should not panic")
        .expect_err("its session was ended");
    assert_recorded(&harness.open_and_pay(&claim_for("next")).await.commit().await);
    assert_eq!(leaked.batch_execute("SELECT 1").await.expect_err("ended").to_string(), ENDED);
}
