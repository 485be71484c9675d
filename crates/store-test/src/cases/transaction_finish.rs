//! The effects of committing and rolling back a transaction.
//!
//! `fixture.base` is the ordinary store, and `fixture.rows` is an application table (see
//! `transaction_fixture.rs`). `fixture.begin` returns the attempt number and the transaction.
//! `fixture.commit(transaction, row, body)` writes `row` to that table and commits it with a response.

use oncekey_core::State;
use oncekey_store::{Claim, ExpectedRecord, TransactionAction, TransactionResult};

use crate::{TransactionFixture, fenced, samples};

/// The committed record has the claim's token and the store's timestamps.
pub async fn commit_writes_row_and_record(fixture: TransactionFixture) {
    let claim = fixture.claim("k").await;
    let (_, transaction) = fixture.begin(&claim).await;
    let result = fixture.commit(transaction, "row", "done").await;
    let TransactionResult::Recorded { expires, now } = result else { panic!("expected Recorded, got {result:?}") };
    assert_eq!(expires, now.after(claim.lifetimes.ttl));
    let found = fixture.base.snapshot(&claim.identity).await;
    assert_eq!((fixture.rows.count("row").await, found.response), (1, Some(samples::response("done"))));
    let record = found.record;
    assert_eq!((record.state, record.token, record.owner), (State::Completed, claim.token, claim.owner));
    assert_eq!((record.attempts, record.response_status, record.fingerprint), (1, Some(201), claim.fingerprint));
    assert_eq!((record.times.expires, record.origin, record.lifetimes), (Some(expires), claim.origin, claim.lifetimes));
}

/// `CommitRecord` stores the response without the handler's rows.
pub async fn record_only_commit_discards_rows(fixture: TransactionFixture) {
    let claim = fixture.claim("k").await;
    let (_, transaction) = fixture.begin(&claim).await;
    let result = fixture
        .finish(transaction, "row", TransactionAction::CommitRecord(samples::completed("no")))
        .await
        .expect("commit");
    assert!(matches!(result, TransactionResult::Recorded { .. }));
    let found = fixture.base.snapshot(&claim.identity).await;
    assert_eq!((fixture.rows.count("row").await, found.response), (0, Some(samples::response("no"))));
}

async fn assert_rolled_back(fixture: &TransactionFixture, claim: &Claim) {
    assert!(fixture.base.get(&claim.identity).await.is_none());
    assert_eq!(fixture.rows.count("row").await, 0);
    let (attempt, transaction) = fixture.begin_when_free(&fixture.claim("k").await).await;
    fixture.commit(transaction, "row", "second").await;
    assert_eq!((attempt, fixture.rows.count("row").await), (1, 1), "the rollback should leave no trace");
}

/// After a rollback, the next claim is attempt 1.
pub async fn rollback_discards_row_and_record(fixture: TransactionFixture) {
    let claim = fixture.claim("k").await;
    let (_, transaction) = fixture.begin(&claim).await;
    let result = fixture.finish(transaction, "row", TransactionAction::RollBack).await.expect("roll back");
    assert!(matches!(result, TransactionResult::RolledBack));
    assert_rolled_back(&fixture, &claim).await;
}

/// A transaction rolls back when its task is cancelled.
pub async fn dropped_transaction_rolls_back(fixture: TransactionFixture) {
    let claim = fixture.claim("k").await;
    let (_, transaction) = fixture.begin(&claim).await;
    let handle = transaction.handle();
    drop(transaction);
    drop(handle);
    assert_rolled_back(&fixture, &claim).await;
}

/// The record that the claim would have replaced is unchanged.
pub async fn rollback_preserves_previous_record(fixture: TransactionFixture) {
    let first = fixture.base.finished("acc-1", "k", samples::failed()).await;
    let before = fixture.base.snapshot(&first.identity).await.record;
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    for _ in 0..2 {
        let (attempt, transaction) =
            fixture.begin(&samples::retry(&first.identity, fixture.base.owner().await, expected)).await;
        assert_eq!(attempt, 2);
        fixture.finish(transaction, "row", TransactionAction::RollBack).await.expect("roll back");
        assert_eq!(fixture.base.snapshot(&first.identity).await.record, before);
    }
}

/// Other tokens cannot change the record, and repeating its outcome succeeds.
pub async fn committed_record_is_fenced(fixture: TransactionFixture) {
    let claim = fixture.claim("k").await;
    let id = claim.identity.id();
    let (_, transaction) = fixture.begin(&claim).await;
    fixture.commit(transaction, "row", "done").await;
    let other = fixture.base.store.record_outcome(id, samples::token(), samples::completed("late")).await;
    assert_eq!(fenced(other).map(|found| found.record.token), Some(claim.token));
    fixture.base.finish(&claim, samples::completed("done")).await;
    assert_eq!(fixture.base.snapshot(&claim.identity).await.response, Some(samples::response("done")));
}

/// A 900 KiB response is stored intact.
pub async fn large_response_is_committed(fixture: TransactionFixture) {
    let claim = fixture.claim("k").await;
    let response = samples::with_body(vec![0xfe; 900 * 1024].into());
    let outcome = oncekey_store::Outcome { event: oncekey_core::Event::Complete, response: Some(response.clone()) };
    let (_, transaction) = fixture.begin(&claim).await;
    fixture.finish(transaction, "row", TransactionAction::Commit(outcome)).await.expect("commit");
    assert_eq!(fixture.base.snapshot(&claim.identity).await.response, Some(response));
}

/// Claims, sweeps, heartbeats and listings proceed while a transaction is open.
pub async fn open_transaction_does_not_block_store(fixture: TransactionFixture) {
    let (_, transaction) = fixture.begin(&fixture.claim("k").await).await;
    fixture.base.finished("acc-1", "other", samples::completed("other")).await;
    fixture.base.store.sweep(fixture.base.now(), 100).await.expect("sweep");
    assert_eq!(
        fixture.base.admin().list(&oncekey_store::Filter::default(), None, 10).await.expect("list").records.len(),
        1
    );
    fixture.commit(transaction, "row", "done").await;
    assert_eq!(fixture.rows.count("row").await, 1);
}
