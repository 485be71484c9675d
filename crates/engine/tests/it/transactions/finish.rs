//! Failures during commit and rollback.
//!
//! Execution N writes `row N` in its transaction. The engine retries a conflict ten times, so a call
//! executes at most eleven times.
//!
//! Outcomes are compared as text (see `describe` in `fixture.rs`). `executed run N` means that the call
//! itself ran the upstream's Nth execution. `replay run N` is a replay of that execution.
//! `unknown, recoverable` is an unknown outcome that a retry can resolve.

use std::time::Duration;

use oncekey_core::policy::ResponseClass;
use oncekey_store::Store;
use oncekey_store_test::{FinishFault, Gate, advance_time, samples};
use tokio::time::Instant;

use super::Harness;
use crate::fixture::{join, join_all, long_wait_policy, run_until_idle, spawn};
use crate::upstream::Behavior;

#[tokio::test(start_paused = true)]
async fn conflicting_transaction_retries_and_commits_once() {
    for conflicts in [1, 10] {
        let harness = Harness::new().await;
        for _ in 0..conflicts {
            harness.transactions.fail_finish(FinishFault::RetryableConflict);
        }
        assert_eq!(harness.run().await, format!("executed run {}", conflicts + 1));
        assert_eq!(harness.rows(), [format!("row {}", conflicts + 1)]);
        assert_eq!(harness.run().await, format!("replay run {}", conflicts + 1));
    }
}

/// After the last retry, an error response is passed on, because it probably describes the conflict.
/// A success response is withheld, because nothing was committed.
#[tokio::test(start_paused = true)]
async fn exhausted_conflict_retries_never_report_success() {
    let cases = [
        (ResponseClass::Completed, "store unavailable"),
        (ResponseClass::Declined, "executed run 11"),
        (ResponseClass::Failed, "executed run 11"),
    ];
    for (class, expected) in cases {
        let harness = Harness::new().await;
        for _ in 0..11 {
            harness.transactions.fail_finish(FinishFault::RetryableConflict);
            harness.upstream.push(Behavior::Respond(class));
        }
        assert_eq!(harness.run().await, expected);
        harness.assert_nothing_committed().await;
        assert_eq!(harness.run().await, "executed run 12", "a retry runs");
    }
}

#[tokio::test(start_paused = true)]
async fn failed_commit_is_reported_and_retryable() {
    for (fault, expected) in [(FinishFault::NotApplied, "store unavailable"), (FinishFault::RolledBack, "not executed")]
    {
        for class in [ResponseClass::Completed, ResponseClass::Declined] {
            let harness = Harness::new().await;
            harness.transactions.fail_finish(fault.clone());
            harness.upstream.push(Behavior::Respond(class));
            assert_eq!(harness.run().await, expected);
            harness.assert_nothing_committed().await;
            assert_eq!(harness.run().await, "executed run 2");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn ambiguous_commit_is_resolved_by_retry() {
    for (fault, retry, rows) in
        [(FinishFault::ReplyLost, "replay run 1", ["row 1"]), (FinishFault::RequestLost, "executed run 2", ["row 2"])]
    {
        let harness = Harness::new().await;
        harness.transactions.fail_finish(fault);
        assert_eq!(harness.run().await, "unknown, recoverable");
        assert_eq!(harness.run().await, retry);
        assert_eq!(harness.rows(), rows);
    }
}

#[tokio::test(start_paused = true)]
async fn hung_commit_is_unknown() {
    let harness = Harness::new().await;
    let gate = Gate::default();
    harness.transactions.fail_finish(FinishFault::Held(gate.clone()));
    let first = spawn(&harness.engine, harness.call());
    gate.reached().await;
    advance_time(Duration::from_mins(9)).await;
    let waiter = spawn(&harness.engine, oncekey_engine::Call { policy: long_wait_policy().into(), ..harness.call() });
    assert_eq!(join_all(vec![first, waiter]).await, ["in progress", "unknown, recoverable"]);
}

#[tokio::test(start_paused = true)]
async fn failed_rollback_counts_as_rollback() {
    for fault in [FinishFault::NotApplied, FinishFault::RolledBack] {
        let harness = Harness::new().await;
        harness.transactions.fail_finish(fault);
        harness.upstream.push(Behavior::FAIL);
        assert_eq!(harness.run().await, "executed run 1");
        assert_eq!(harness.rows().len(), 0);
        assert_eq!(harness.run().await, "executed run 2");
    }
}

/// A store reports an ambiguous rollback if the handler issued its own `COMMIT`. The operation may then
/// have taken effect despite the handler's error, so no waiter may execute it again.
#[tokio::test(start_paused = true)]
async fn ambiguous_rollback_is_unknown() {
    for behavior in [Behavior::FAIL, Behavior::Disconnect, Behavior::Panic, Behavior::Refuse] {
        let harness = Harness::new().await;
        harness.transactions.fail_finish(FinishFault::RequestLost);
        let (first, gate) = harness.start_gated(behavior).await;
        let other = spawn(&harness.engine, harness.call());
        run_until_idle().await;
        gate.open();
        assert_eq!(join_all(vec![first, other]).await, ["unknown, recoverable"; 2]);
        assert_eq!(harness.upstream.runs(), 1);
    }
}

/// The response waits for the rollback, so that a retry does not find the transaction still open.
#[tokio::test(start_paused = true)]
async fn hung_rollback_waits_for_store_timeout() {
    let harness = Harness::new().await;
    harness.transactions.fail_finish(FinishFault::Held(Gate::default()));
    harness.upstream.push(Behavior::FAIL);
    let started = Instant::now();
    assert_eq!(harness.run().await, "executed run 1");
    assert_eq!(started.elapsed().as_secs(), 5);
}

/// A non-transactional claim can commit a record while the transaction is open.
#[tokio::test(start_paused = true)]
async fn concurrently_committed_record_is_replayed() {
    let harness = Harness::new().await;
    let (first, gate) = harness.start_gated(Behavior::COMPLETE).await;
    let mut claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    claim.fingerprint = crate::upstream::fingerprint(1);
    let store = &harness.fixture.store;
    store.claim(claim.clone()).await.expect("the store responds");
    store
        .record_outcome(claim.identity.id(), claim.token, samples::completed("theirs"))
        .await
        .expect("the store responds");
    gate.open();
    assert_eq!(join(first).await, "replay theirs");
    assert_eq!((harness.rows().len(), harness.upstream.runs()), (0, 1));
}
