//! Conflicts with ordinary claims, serialization failures, deadlocks and lock timeouts.
//!
//! The helpers are in `../transactions.rs`. `test_matrix!` runs each case with both drivers on each
//! server configuration. To *pay* is to insert a row into the application's `ledger` table, as a
//! handler would. `rows()` counts those rows, and `inconsistencies()` counts the keys whose rows do
//! not match their record.
//!
//! The SQLSTATE codes are `40001` (serialization failure), `40P01` (deadlock) and `55P03` (lock
//! timeout).

use std::time::Duration;

use oncekey_core::State;
use oncekey_store::{Store, TransactionAction, TransactionResult};
use oncekey_store_postgres::{Isolation, TransactionOptions};
use oncekey_store_test::samples::claim_for;
use oncekey_store_test::{granted, samples, written};

use super::{Driver, Harness, Target, TestTransaction, all_actions, assert_recorded, test_matrix, transactions};
use crate::fixture::{StoreExt, retry_of};

test_matrix! {
    ordinary_claim_never_waits_for_handler
    concurrent_reclaim_prevents_commit
    serialization_failure_is_retryable
    unrelated_serializable_requests_commit
    deadlock_is_retryable
    lock_wait_times_out
}

/// The rival claim is granted immediately, and the transaction detects it at commit.
async fn ordinary_claim_never_waits_for_handler(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let own = claim_for("order");
    let tx = harness.open_and_pay(&own).await;
    let rival = harness.store.grant("order").await;
    let result = tx.commit().await;
    let Ok(TransactionResult::RecordExists(found)) = result else { panic!("{result:?}") };
    assert_eq!(found.record.token, rival.token);
    assert_eq!((harness.rows().await, harness.state(&own).await), (0, Some(State::Processing)));
    written(&harness.store.finish(&rival, samples::completed("rival's")).await);
}

/// Two callers retry the same failed record, and the rival claims it first.
async fn concurrent_reclaim_prevents_commit(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let first = harness.store.grant("order").await;
    written(&harness.store.finish(&first, samples::failed()).await);
    let retry = || retry_of(&first, State::Failed);
    let tx = harness.open_and_pay(&retry()).await;
    let rival = retry();
    granted(&harness.store.claim(rival.clone()).await);
    let result = tx.commit().await;
    let Ok(TransactionResult::RecordExists(found)) = result else { panic!("{result:?}") };
    assert_eq!(found.record.token, rival.token);
    assert_eq!(harness.rows().await, 0);
}

/// SERIALIZABLE tracks index reads by page, so transactions that looked up their own records could
/// abort each other despite having different keys. Five overlapping transactions must all commit,
/// whether the isolation level is explicit or the database default.
async fn unrelated_serializable_requests_commit(driver: Driver, target: Target) {
    let options = TransactionOptions::default().with_isolation(Isolation::Serializable);
    let mut harness = Harness::with_options(driver, target, 5, options).await;
    for by_default in [false, true] {
        // PgBouncer's existing connections do not pick up the new default.
        if by_default && target == Target::Pooled {
            continue;
        }
        if by_default {
            let (_, database_and_query) = harness.url.rsplit_once('/').expect("the URL has a database");
            let name = database_and_query.split('?').next().expect("the URL has a database");
            let sql = format!("ALTER DATABASE \"{name}\" SET default_transaction_isolation = serializable");
            harness.db.execute(&sql).await;
            harness.transactions = transactions(driver, &harness.store, &harness.url, 5, TransactionOptions::default())
                .await
                .expect("transactional store should open");
        }
        let mut pending = Vec::new();
        for n in 0..5 {
            pending.push((n, harness.open(&claim_for(&format!("{by_default}-{n}"))).await));
        }
        for (n, tx) in &mut pending {
            tx.pay(&format!("{by_default}-{n}")).await;
        }
        for (n, tx) in pending {
            let result = tx.commit().await;
            assert!(matches!(result, Ok(TransactionResult::Recorded { .. })), "{by_default}-{n}: {result:?}");
        }
        // Duplicates and retries also work at this isolation level.
        harness.existing(claim_for(&format!("{by_default}-0"))).await;
        let first = claim_for(&format!("{by_default}-failed"));
        let tx = harness.open(&first).await;
        assert_recorded(&tx.finish(TransactionAction::Commit(samples::failed())).await);
        let (attempt, tx) = harness.open_attempt(&retry_of(&first, State::Failed)).await;
        assert_eq!((attempt, tx.finish(TransactionAction::RollBack).await.is_ok()), (2, true));
    }
    assert_eq!(harness.rows().await, if target == Target::Pooled { 5 } else { 10 });
    assert_eq!(harness.inconsistencies().await, 0);
}

/// A serialization failure must lead to a retry, whether the handler ignores it, responds with a
/// client error, or fails.
async fn serialization_failure_is_retryable(driver: Driver, target: Target) {
    let options = TransactionOptions::default().with_isolation(Isolation::Serializable);
    let harness = Harness::with_options(driver, target, 5, options).await;
    harness.db.execute("INSERT INTO ledger VALUES ('seat', 1)").await;
    for (n, action) in all_actions().into_iter().enumerate() {
        let claim = claim_for(&format!("statement-{n}"));
        let mut tx = harness.open(&claim).await;
        tx.handle.run("SELECT * FROM ledger").await.expect("read succeeds");
        harness.db.execute("UPDATE ledger SET amount = amount + 1").await;
        let code = tx.handle.run("UPDATE ledger SET amount = amount - 1").await.expect_err("rejected");
        assert_eq!(code, "40001");
        let result = tx.finish(action).await;
        assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{result:?}");
        assert_eq!(harness.state(&claim).await, None);
    }
    // Fail at commit: each transaction reads rows that the other writes.
    let [one, two] = ["one", "two"].map(claim_for);
    let mut first = harness.open(&one).await;
    let mut second = harness.open(&two).await;
    for tx in [&mut first, &mut second] {
        tx.handle.run("SELECT count(*) FROM ledger").await.expect("read succeeds");
    }
    first.pay("one").await;
    let paid = second.handle.run("INSERT INTO ledger (key) VALUES ('two')").await;
    assert_recorded(&first.commit().await);
    let result = second.commit().await;
    assert!(matches!(result, Ok(TransactionResult::RetryableConflict)), "{paid:?}, {result:?}");
    assert_eq!((harness.state(&one).await, harness.state(&two).await), (Some(State::Completed), None));
    // The retry succeeds.
    assert_recorded(&harness.open_and_pay(&two).await.commit().await);
}

async fn deadlock_is_retryable(driver: Driver, target: Target) {
    // A short lock timeout would end the wait before the server detects the deadlock.
    let options = TransactionOptions::default().with_lock_timeout(Duration::from_mins(1));
    let harness = Harness::with_options(driver, target, 5, options).await;
    harness.db.execute("INSERT INTO ledger VALUES ('a', 0), ('b', 0)").await;
    let mut first = harness.open(&claim_for("one")).await;
    let mut second = harness.open(&claim_for("two")).await;
    let update = |row: &str| format!("UPDATE ledger SET amount = amount + 1 WHERE key = '{row}'");
    first.handle.run(&update("a")).await.expect("row locked");
    second.handle.run(&update("b")).await.expect("row locked");
    let update_and_commit = async |mut tx: TestTransaction, row: &str| {
        let updated = tx.handle.run(&update(row)).await;
        (updated, tx.commit().await)
    };
    let (one, two) = tokio::join!(update_and_commit(first, "b"), update_and_commit(second, "a"));
    let (won, lost) = if one.0.is_ok() { (one, two) } else { (two, one) };
    assert_eq!(won.0, Ok(()));
    assert_recorded(&won.1);
    assert_eq!(lost.0, Err("40P01".to_owned()));
    assert!(matches!(lost.1, Ok(TransactionResult::RetryableConflict)), "{lost:?}");
    assert_eq!(harness.db.count("SELECT sum(amount) FROM ledger").await, 2);
}

async fn lock_wait_times_out(driver: Driver, target: Target) {
    let options = TransactionOptions::default().with_lock_timeout(Duration::from_millis(50));
    let harness = Harness::with_options(driver, target, 5, options).await;
    harness.db.execute("BEGIN; LOCK TABLE ledger").await;
    let claim = claim_for("order");
    let mut tx = harness.open(&claim).await;
    assert_eq!(tx.handle.run("INSERT INTO ledger VALUES ('order')").await, Err("55P03".to_owned()));
    let result = tx.finish(TransactionAction::RollBack).await;
    assert!(matches!(result, Ok(TransactionResult::RolledBack)), "{result:?}");
    harness.db.execute("ROLLBACK").await;
    assert_eq!(harness.state(&claim).await, None);
}
