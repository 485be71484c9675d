//! Begin, commit and rollback without infrastructure failures.

use oncekey_core::State;
use oncekey_store::{BeginResult, ExpectedRecord, Store, StoreAdmin, TransactionAction, TransactionResult};
use oncekey_store_postgres::TransactionOptions;
use oncekey_store_test::{START, granted, samples, written};

use super::{Driver, Harness, Target, claim, describe, test_matrix};

test_matrix! {
    rows_and_record_commit_together
    declined_response_is_recorded_without_rows
    rollback_leaves_nothing
    drop_rolls_back
    duplicate_of_open_transaction_is_busy
    failed_record_can_be_retried
    existing_record_is_not_replaced
    unused_transaction_records_response
}

async fn rows_and_record_commit_together(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let claim = claim("order");
    let (attempt, mut tx) = harness.open(&claim).await;
    assert_eq!(attempt, 1);
    tx.pay("order").await;
    assert_eq!((harness.state(&claim).await, harness.rows().await), (None, 0), "nothing is visible before the commit");
    let result = tx.commit().await;
    let Ok(TransactionResult::Recorded { expires, now }) = result else { panic!("{result:?}") };
    assert_eq!((now, expires), (START, START.after(samples::LIFETIMES.ttl)));
    let found = harness.store.get(claim.identity.id()).await.expect("read succeeds").expect("a record");
    assert_eq!(found.record.state, State::Completed);
    assert_eq!(found.record.token, claim.token);
    assert_eq!(found.record.identity, claim.identity);
    assert_eq!(found.record.fingerprint, claim.fingerprint);
    assert_eq!(found.record.origin, claim.origin);
    assert_eq!((found.record.times.started, found.record.times.ended), (START, Some(START)));
    assert_eq!(found.response, samples::completed("done").response);
    assert_eq!((harness.rows().await, harness.inconsistencies().await), (1, 0));
}

async fn declined_response_is_recorded_without_rows(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let claim = claim("order");
    let (_, mut tx) = harness.open(&claim).await;
    tx.pay("order").await;
    // The response is recorded even after a failed statement.
    tx.handle.run("SELECT 1 / 0").await.expect_err("rejected");
    let result = tx.finish(TransactionAction::CommitRecord(samples::completed("declined"))).await;
    assert!(matches!(result, Ok(TransactionResult::Recorded { .. })), "{result:?}");
    assert_eq!((harness.state(&claim).await, harness.rows().await), (Some(State::Completed), 0));
}

async fn rollback_leaves_nothing(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let claim = claim("order");
    let (_, mut tx) = harness.open(&claim).await;
    tx.pay("order").await;
    let result = tx.finish(TransactionAction::RollBack).await;
    assert!(matches!(result, Ok(TransactionResult::RolledBack)), "{result:?}");
    assert_eq!((harness.state(&claim).await, harness.rows().await), (None, 0));
    let (attempt, mut tx) = harness.open(&claim).await;
    assert_eq!(attempt, 1);
    tx.pay("order").await;
    assert!(matches!(tx.commit().await, Ok(TransactionResult::Recorded { .. })));
    assert_eq!(harness.inconsistencies().await, 0);
}

/// Also covers dropping while a statement is running.
async fn drop_rolls_back(driver: Driver, target: Target) {
    let harness = Harness::with_options(driver, target, 2, TransactionOptions::default()).await;
    let claim = claim("order");
    let (_, mut tx) = harness.open(&claim).await;
    tx.pay("order").await;
    drop(tx);
    let mut tx = harness.open_when_free(&claim).await;
    tx.pay("order").await;
    let sleeping = tokio::time::timeout(std::time::Duration::from_millis(50), tx.handle.run("SELECT pg_sleep(600)"));
    assert!(sleeping.await.is_err(), "the statement is still running");
    drop(tx);
    let mut tx = harness.open_when_free(&claim).await;
    tx.pay("order").await;
    assert!(matches!(tx.commit().await, Ok(TransactionResult::Recorded { .. })));
    assert_eq!((harness.rows().await, harness.inconsistencies().await), (1, 0));
}

/// The pool has two connections, so this also shows that duplicates do not hold one.
async fn duplicate_of_open_transaction_is_busy(driver: Driver, target: Target) {
    let harness = Harness::with_options(driver, target, 2, TransactionOptions::default()).await;
    let first = claim("order");
    let (_, mut tx) = harness.open(&first).await;
    tx.pay("order").await;
    for _ in 0..20 {
        let result = harness.transactions.begin(claim("order")).await;
        assert!(matches!(result, Ok(BeginResult::Busy)), "{}", describe(&result));
    }
    let (_, other) = harness.open(&claim("other")).await;
    drop(other.finish(TransactionAction::RollBack).await.expect("rolled back"));
    assert!(matches!(tx.commit().await, Ok(TransactionResult::Recorded { .. })));
    let result = harness.transactions.begin(claim("order")).await;
    let Ok(BeginResult::Exists(found)) = result else { panic!("{}", describe(&result)) };
    assert_eq!(found.record.token, first.token);
    assert_eq!(found.response, samples::completed("done").response);
}

async fn failed_record_can_be_retried(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let first = claim("order");
    granted(&harness.store.claim(first.clone()).await);
    written(&harness.store.record_outcome(first.identity.id(), first.token, samples::failed()).await);
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let retry = samples::retry(&first.identity, samples::owner(), expected);
    let (attempt, mut tx) = harness.open(&retry).await;
    assert_eq!(attempt, 2);
    tx.pay("order").await;
    assert!(matches!(tx.commit().await, Ok(TransactionResult::Recorded { .. })));
    let found = harness.store.get(first.identity.id()).await.expect("read succeeds").expect("a record");
    assert_eq!((found.record.state, found.record.attempts), (State::Completed, 2));
    // The attempt count restarts for an expired record, even if it is purged before the commit.
    let expected = ExpectedRecord { token: retry.token, state: State::Completed, expired: true };
    let reuse = samples::retry(&first.identity, samples::owner(), expected);
    let (attempt, tx) = harness.open(&reuse).await;
    assert_eq!(attempt, 1);
    harness.store.purge(first.identity.id()).await.expect("purged");
    assert!(matches!(tx.commit().await, Ok(TransactionResult::Recorded { .. })));
    let found = harness.store.get(first.identity.id()).await.expect("read succeeds").expect("a record");
    assert_eq!((found.record.token, found.record.attempts), (reuse.token, 1));
}

async fn existing_record_is_not_replaced(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let first = claim("order");
    granted(&harness.store.claim(first.clone()).await);
    let result = harness.transactions.begin(claim("order")).await;
    assert!(
        matches!(&result, Ok(BeginResult::Exists(found)) if found.record.token == first.token),
        "{}",
        describe(&result)
    );
    // Replacing fails if the state differs or the owner's lease is valid.
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let result = harness.transactions.begin(samples::retry(&first.identity, samples::owner(), expected)).await;
    assert!(matches!(result, Ok(BeginResult::Exists(_))), "{}", describe(&result));
    harness.store.heartbeat(first.owner, samples::LIFETIMES.run).await.expect("a heartbeat");
    let expected = ExpectedRecord { token: first.token, state: State::Processing, expired: false };
    let result = harness.transactions.begin(samples::retry(&first.identity, samples::owner(), expected)).await;
    assert!(matches!(result, Ok(BeginResult::Exists(_))), "{}", describe(&result));
}

async fn unused_transaction_records_response(driver: Driver, target: Target) {
    let harness = Harness::new(driver, target).await;
    let claim = claim("order");
    let (_, tx) = harness.open(&claim).await;
    assert!(matches!(tx.commit().await, Ok(TransactionResult::Recorded { .. })));
    assert_eq!(harness.state(&claim).await, Some(State::Completed));
}
