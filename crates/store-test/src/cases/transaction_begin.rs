//! Conflicts when a transaction begins.
//!
//! `fixture.base` is the ordinary store, and `fixture.rows` is an application table (see
//! `transaction_fixture.rs`). `fixture.begin` returns the attempt number and the transaction.
//! `fixture.commit(transaction, row, body)` writes `row` to that table and commits it with a response.
//! `fixture.transactions` and `fixture.other` are two handles that stand for two processes.

use std::time::Duration;

use futures_util::future::join_all;
use oncekey_core::{OwnerId, State};
use oncekey_store::{BeginResult, ExpectedRecord, QueuedRequest, TransactionAction, TransactionResult};

use crate::{TransactionFixture, existing_record, granted, samples};

/// A second transaction in the same process gets `Busy`. The first has no visible record yet.
pub async fn open_transaction_blocks_duplicate(fixture: TransactionFixture) {
    let claim = fixture.claim("k").await;
    let (attempt, transaction) = fixture.begin(&claim).await;
    assert_eq!(attempt, 1);
    let second = fixture.transactions.begin(fixture.claim("k").await).await.expect("begin");
    assert!(matches!(second, BeginResult::Busy));
    assert!(fixture.base.get(&claim.identity).await.is_none(), "nothing is committed");
    let (_, other) = fixture.begin(&fixture.claim("other").await).await;
    drop((transaction, other));
}

/// The second process either gets `Busy` or loses when it finishes.
pub async fn only_one_of_two_processes_commits(fixture: TransactionFixture) {
    let (first, second) = (fixture.claim("k").await, fixture.claim("k").await);
    let (_, transaction) = fixture.begin(&first).await;
    let second_begin = fixture.other.begin(second).await.expect("begin");
    let result = fixture.commit(transaction, "row", "first").await;
    assert!(matches!(result, TransactionResult::Recorded { .. }));
    match second_begin {
        BeginResult::Busy => {}
        BeginResult::Open { transaction, .. } => {
            let result = fixture.commit(transaction, "row", "second").await;
            match result {
                TransactionResult::RetryableConflict => {}
                TransactionResult::RecordExists(existing) => assert_eq!(existing.record.token, first.token),
                result => panic!("the second transaction should lose, got {result:?}"),
            }
        }
        BeginResult::Exists(found) => panic!("found a record before any commit: {found:?}"),
    }
    assert_eq!(fixture.rows.count("row").await, 1);
    assert_eq!(fixture.base.snapshot(&first.identity).await.record.token, first.token);
}

/// 32 transactions race for one record across both handles.
pub async fn only_one_concurrent_transaction_commits(fixture: TransactionFixture) {
    let mut claims = Vec::new();
    for _ in 0..32 {
        claims.push(fixture.claim("k").await);
    }
    let tasks = claims.into_iter().enumerate().map(async |(number, claim)| {
        let store = if number % 2 == 0 { &fixture.transactions } else { &fixture.other };
        let BeginResult::Open { transaction, .. } = store.begin(claim).await.expect("begin") else { return false };
        let result = fixture.commit(transaction, "row", "one").await;
        matches!(result, TransactionResult::Recorded { .. })
    });
    let committed = join_all(tasks).await.into_iter().filter(|committed| *committed).count();
    assert_eq!((committed, fixture.rows.count("row").await), (1, 1));
}

/// Transactions on different records do not conflict.
pub async fn transactions_on_distinct_records_all_commit(fixture: TransactionFixture) {
    let tasks = (0..32).map(async |number| {
        let (_, transaction) = fixture.begin(&fixture.claim(&format!("k-{number}")).await).await;
        fixture.commit(transaction, "row", "one").await
    });
    assert!(join_all(tasks).await.iter().all(|result| matches!(result, TransactionResult::Recorded { .. })));
    assert_eq!(fixture.rows.count("row").await, 32);
}

/// Both `begin` and `claim` find a committed record, on every handle.
pub async fn committed_record_blocks_begin(fixture: TransactionFixture) {
    let first = fixture.claim("k").await;
    let (_, transaction) = fixture.begin(&first).await;
    fixture.commit(transaction, "row", "first").await;
    let found = fixture.expect_existing(&fixture.claim("k").await).await;
    assert_eq!((found.record.token, found.response), (first.token, Some(samples::response("first"))));
    assert!(matches!(fixture.other.begin(fixture.claim("k").await).await, Ok(BeginResult::Exists(_))));
    assert_eq!(existing_record(fixture.base.store.claim(fixture.claim("k").await).await).record.token, first.token);
}

/// `begin` finds a non-transactional claim, and later its outcome.
pub async fn plain_claim_blocks_begin(fixture: TransactionFixture) {
    let first = fixture.base.claimed("acc-1", "k").await;
    let found = fixture.expect_existing(&fixture.claim("k").await).await;
    assert_eq!((found.record.token, found.record.state, found.owner_alive), (first.token, State::Processing, true));
    fixture.base.finish(&first, samples::completed("first")).await;
    let found = fixture.expect_existing(&fixture.claim("k").await).await;
    assert_eq!((found.record.state, found.response), (State::Completed, Some(samples::response("first"))));
}

/// The next attempt keeps the original fingerprint.
pub async fn transaction_retries_failed_record(fixture: TransactionFixture) {
    let first = fixture.base.finished("acc-1", "k", samples::failed()).await;
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let mut second = samples::retry(&first.identity, fixture.base.owner().await, expected);
    second.fingerprint = samples::other_fingerprint();
    let (attempt, transaction) = fixture.begin(&second).await;
    assert_eq!(attempt, 2);
    fixture.commit(transaction, "row", "second").await;
    let record = fixture.base.snapshot(&first.identity).await.record;
    assert_eq!((record.attempts, record.token, record.fingerprint), (2, second.token, first.fingerprint));
}

/// The new record inherits nothing from the expired one.
pub async fn transaction_replaces_expired_record(fixture: TransactionFixture) {
    let first = fixture.base.finished("acc-1", "k", samples::completed("old")).await;
    let id = first.identity.id();
    fixture.base.store.add_replays(&[(id, 3)]).await.expect("count");
    fixture.base.clock.advance(first.lifetimes.ttl);
    let expected = ExpectedRecord { token: first.token, state: State::Completed, expired: true };
    let (attempt, transaction) =
        fixture.begin(&samples::retry(&first.identity, fixture.base.owner().await, expected)).await;
    assert_eq!(attempt, 1);
    fixture.commit(transaction, "row", "new").await;
    let found = fixture.base.snapshot(&first.identity).await;
    assert_eq!((found.record.attempts, found.record.replays), (1, 0));
    assert_eq!((found.record.times.created, found.response), (fixture.base.now(), Some(samples::response("new"))));
}

/// Both the token and the state must match the expected record.
pub async fn changed_record_blocks_begin(fixture: TransactionFixture) {
    let first = fixture.base.finished("acc-1", "k", samples::failed()).await;
    let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let other = samples::retry(&first.identity, fixture.base.owner().await, expected);
    granted(&fixture.base.store.claim(other.clone()).await);
    fixture.base.finish(&other, samples::failed()).await;
    let owner = fixture.base.owner().await;
    let found = fixture.expect_existing(&samples::retry(&first.identity, owner, expected)).await;
    assert_eq!(found.record.token, other.token);
    let unknown = ExpectedRecord { token: other.token, state: State::Unknown, expired: false };
    let found = fixture.expect_existing(&samples::retry(&first.identity, owner, unknown)).await;
    assert_eq!(found.record.state, State::Failed);
}

/// A rollback leaves the operation queued, and a commit discards its request.
pub async fn transaction_executes_queued_operation(fixture: TransactionFixture) {
    if fixture.base.store.queue().is_err() {
        return;
    }
    let reserve_for = Duration::from_secs(10);
    let queued = samples::claim(&samples::identity("acc-1", "k"), OwnerId::UNASSIGNED);
    let request = QueuedRequest("the request".into());
    granted(&fixture.base.queue().enqueue(queued.clone(), request.clone()).await);
    assert!(
        fixture.expect_existing(&fixture.claim("k").await).await.record.is_queued(),
        "a new claim should find the queued record"
    );
    for (action, rows) in [(TransactionAction::RollBack, 0), (TransactionAction::Commit(samples::completed("done")), 1)]
    {
        let due =
            fixture.base.queue().reserve_due(10, reserve_for).await.expect("reserve").pop().expect("queued operation");
        assert_eq!((&due.request, due.queue_token, due.snapshot.record.is_queued()), (&request, queued.token, true));
        let expected = ExpectedRecord { token: due.snapshot.record.token, state: State::Processing, expired: false };
        let claim = samples::retry(&queued.identity, fixture.base.owner().await, expected);
        let (attempt, transaction) = fixture.begin_when_free(&claim).await;
        assert_eq!(attempt, 1, "a rollback should not count as an attempt");
        fixture.finish(transaction, "row", action).await.expect("finish");
        assert_eq!(fixture.rows.count("row").await, rows);
        fixture.base.clock.advance(reserve_for);
    }
    assert_eq!(fixture.base.snapshot(&queued.identity).await.record.state, State::Completed);
    assert_eq!(
        fixture.base.queue().reserve_due(10, reserve_for).await.expect("reserve").len(),
        0,
        "the commit should discard the request"
    );
}

/// An operation stays queued during its transaction, so a purge can still cancel it.
pub async fn purged_operation_never_commits(fixture: TransactionFixture) {
    let Ok(queue) = fixture.base.store.queue() else { return };
    let queued = samples::claim(&samples::identity("acc-1", "k"), OwnerId::UNASSIGNED);
    granted(&queue.enqueue(queued.clone(), QueuedRequest("the request".into())).await);
    let expected = ExpectedRecord { token: queued.token, state: State::Processing, expired: false };
    let mut claim = samples::retry(&queued.identity, fixture.base.owner().await, expected);
    claim.must_exist = true;
    let (_, transaction) = fixture.begin_when_free(&claim).await;
    fixture.base.admin().purge(queued.identity.id()).await.expect("purge");
    // The store may report the missing record in any way, as long as it commits nothing.
    let _ = fixture.finish(transaction, "row", TransactionAction::Commit(samples::completed("done"))).await;
    assert_eq!(fixture.rows.count("row").await, 0);
    assert!(fixture.base.get(&queued.identity).await.is_none());
}

/// Cancelling `begin` does not block later transactions.
pub async fn cancelled_begin_releases_record(fixture: TransactionFixture) {
    let claim = fixture.claim("k").await;
    // Drops either the pending future or the transaction that it returned.
    drop(tokio::time::timeout(Duration::ZERO, fixture.transactions.begin(claim)).await);
    let (attempt, transaction) = fixture.begin_when_free(&fixture.claim("k").await).await;
    fixture.commit(transaction, "row", "one").await;
    assert_eq!((attempt, fixture.rows.count("row").await), (1, 1));
}
