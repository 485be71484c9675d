//! Handlers that defer their work until just before the commit.
//!
//! Outcomes are compared as text (see `describe` in `fixture.rs`). `executed run N` means that the call
//! itself ran the upstream's Nth execution. `replay run N` is a replay of that execution.
//! `unknown, recoverable` is an unknown outcome that a retry can resolve.

use oncekey_core::EffectiveState;
use oncekey_core::policy::ResponseClass;
use oncekey_store_test::FinishFault;

use super::Harness;
use crate::fixture::send;
use crate::upstream::Behavior;

#[tokio::test(start_paused = true)]
async fn deferred_response_selects_commit_or_rollback() {
    // Each case is the response's class, the number of committed rows and the outcome of a retry.
    // `Declined` records the response but rolls back the handler's row.
    for (class, rows, retry) in [
        (ResponseClass::Completed, 1, "replay run 1"),
        (ResponseClass::Declined, 0, "replay run 1"),
        (ResponseClass::Failed, 0, "executed run 2"),
        (ResponseClass::Unknown, 0, "executed run 2"),
    ] {
        let harness = Harness::new().await;
        harness.upstream.push(Behavior::Defer(class));
        assert_eq!(harness.run().await, "executed run 1");
        assert_eq!(harness.rows().len(), rows);
        assert_eq!(harness.run().await, retry);
    }
}

#[tokio::test(start_paused = true)]
async fn deferred_panic_rolls_back() {
    let harness = Harness::new().await;
    harness.upstream.push(Behavior::DeferPanic);
    assert_eq!(harness.run().await, "not executed");
    harness.assert_nothing_committed().await;
    assert_eq!(harness.run().await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn deferred_response_requires_successful_commit() {
    for (fault, expected) in [
        (FinishFault::RetryableConflict, "executed run 2"),
        (FinishFault::RolledBack, "not executed"),
        (FinishFault::NotApplied, "store unavailable"),
        (FinishFault::ReplyLost, "unknown, recoverable"),
        (FinishFault::RequestLost, "unknown, recoverable"),
    ] {
        let harness = Harness::new().await;
        harness.upstream.push(Behavior::Defer(ResponseClass::Completed));
        harness.transactions.fail_finish(fault.clone());
        assert_eq!(harness.run().await, expected, "{fault:?}");
    }
}

/// The callback never runs, but the handler may already have had effects.
#[tokio::test(start_paused = true)]
async fn deferring_without_transaction_is_unknown() {
    let harness = Harness::new().await;
    harness.upstream.push(Behavior::Defer(ResponseClass::Completed));
    assert_eq!(send(&harness.engine, harness.upstream.call("k")).await, "unknown");
    assert_eq!((harness.fixture.state("k").await, harness.rows().len()), (EffectiveState::Unknown, 0));
}
