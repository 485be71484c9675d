//! Open transactions, existing records and store failures at the start of a transaction.
//!
//! Execution N writes `row N` in its transaction. A claim is *busy* while another node's open
//! transaction holds it. A duplicate waits for one second, and a store call times out after five.
//!
//! Outcomes are compared as text (see `describe` in `fixture.rs`). `executed run N` means that the call
//! itself ran the upstream's Nth execution. `replay run N` is a replay of that execution, and
//! `waited run N` is one that the call waited for.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::EffectiveState;
use oncekey_core::policy::ResponseClass;
use oncekey_engine::{Call, Engine, Settings};
use oncekey_store_test::{BeginFault, Gate, advance_time};
use tokio::time::Instant;

use super::Harness;
use crate::fixture::{RunningCall, describe, join, join_all, run_until_idle, send, settings, spawn, start_gated};
use crate::upstream::Behavior;

/// A transaction that is open on another node.
struct RemoteTransaction {
    harness: Harness,
    gate: Gate,
    running: RunningCall,
    local: Engine<u32>,
}

async fn remote_transaction(behavior: Behavior) -> RemoteTransaction {
    let harness = Harness::new().await;
    let local = harness.fixture.node().await;
    let (running, gate) = harness.start_gated(behavior).await;
    RemoteTransaction { harness, gate, running, local }
}

#[tokio::test(start_paused = true)]
async fn remote_duplicate_waits_without_transaction() {
    let RemoteTransaction { harness, gate, running, local } = remote_transaction(Behavior::COMPLETE).await;
    let started = Instant::now();
    let duplicates = (0..5).map(|_| spawn(&local, harness.call())).collect();
    run_until_idle().await;
    assert_eq!((harness.transactions.open_count(), harness.transactions.max_open()), (1, 1));
    assert_eq!(join_all(duplicates).await, ["in progress"; 5]);
    assert_eq!(started.elapsed().as_secs(), 1, "duplicates give up after the `wait` setting");
    run_until_idle().await;
    gate.open();
    assert_eq!(join(running).await, "executed run 1");
    assert_eq!(send(&local, harness.call()).await, "replay run 1");
    assert_eq!(harness.upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn remote_duplicate_replays_on_commit_and_executes_on_rollback() {
    for (class, expected, rows) in [
        (ResponseClass::Completed, ["replay run 1", "replay run 1"], ["row 1"]),
        (ResponseClass::Failed, ["executed run 2", "waited run 2"], ["row 2"]),
    ] {
        let RemoteTransaction { harness, gate, running, local } = remote_transaction(Behavior::Respond(class)).await;
        let duplicates: Vec<_> = (0..2).map(|_| spawn(&local, harness.call())).collect();
        run_until_idle().await;
        gate.open();
        assert_eq!(join(running).await, "executed run 1");
        assert_eq!(join_all(duplicates).await, expected);
        assert_eq!(harness.rows(), rows);
    }
}

#[tokio::test(start_paused = true)]
async fn remote_mismatch_waits_for_commit() {
    let RemoteTransaction { harness, gate, running, local } = remote_transaction(Behavior::COMPLETE).await;
    let mismatched = || Call { transactions: harness.call().transactions, ..harness.upstream.mismatched_call("k") };
    assert_eq!(send(&harness.engine, mismatched()).await, "mismatch", "the owner knows the fingerprint");
    assert_eq!(send(&local, mismatched()).await, "in progress");
    let waiter = spawn(&local, mismatched());
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![running, waiter]).await, ["executed run 1", "mismatch"]);
    assert_eq!(harness.upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn busy_polling_stops_without_waiters() {
    let RemoteTransaction { harness, gate, running, local } = remote_transaction(Behavior::COMPLETE).await;
    let duplicate = spawn(&local, harness.call());
    run_until_idle().await;
    duplicate.abort();
    advance_time(Duration::from_secs(2)).await;
    assert_eq!(local.shutdown(Duration::from_secs(1)).await, 0, "nothing is still running");
    gate.open();
    assert_eq!(join(running).await, "executed run 1");
    assert_eq!((harness.transactions.total_opened(), harness.upstream.runs()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn busy_wait_holds_no_permit() {
    let RemoteTransaction { harness, gate, running, .. } = remote_transaction(Behavior::COMPLETE).await;
    let local = harness.fixture.node_with(Settings { max_inflight: 1, ..settings() }).await;
    let duplicate = spawn(&local, harness.call());
    run_until_idle().await;
    let other = local.run(harness.upstream.transactional_call("other", &harness.transactions)).await;
    assert_eq!(describe(&other), "executed run 2");
    gate.open();
    assert_eq!(join_all(vec![running, duplicate]).await, ["executed run 1", "replay run 1"]);
}

#[tokio::test(start_paused = true)]
async fn failed_begin_executes_nothing() {
    for (fault, expected) in [(BeginFault::NotApplied, "store unavailable"), (BeginFault::Corrupt, "unreadable")] {
        let harness = Harness::new().await;
        harness.transactions.fail_begin(fault);
        let fail_open = harness.upstream.fail_open_call("k").fail_open;
        let call = Call { fail_open, ..harness.call() };
        assert_eq!(send(&harness.engine, call).await, expected, "must not fail open");
        assert_eq!(harness.upstream.runs(), 0);
        assert_eq!(harness.run().await, "executed run 1");
    }
}

#[tokio::test(start_paused = true)]
async fn hung_begin_times_out() {
    let harness = Harness::new().await;
    let gate = Gate::default();
    harness.transactions.fail_begin(BeginFault::Held(gate.clone()));
    let started = Instant::now();
    assert_eq!(harness.run().await, "store unavailable");
    assert_eq!(started.elapsed().as_secs(), 5);
    gate.open();
    run_until_idle().await;
    assert_eq!((harness.transactions.open_count(), harness.upstream.runs()), (0, 0));
    assert_eq!(harness.run().await, "executed run 1");
}

/// Such records remain when a route is switched to transactional mode.
#[tokio::test(start_paused = true)]
async fn non_transactional_records_follow_normal_rules() {
    for (behavior, retry, attempts) in [
        (Behavior::COMPLETE, "replay run 1", vec![1]),
        (Behavior::FAIL, "executed run 2", vec![1, 2]),
        (Behavior::Refuse, "executed run 2", vec![1, 2]),
        (Behavior::Disconnect, "unknown", vec![1]),
    ] {
        let harness = Harness::new().await;
        harness.upstream.push(behavior);
        harness.engine.run(harness.upstream.call("k")).await;
        assert_eq!(harness.run().await, retry);
        assert_eq!(harness.upstream.attempts(), attempts);
    }
}

#[tokio::test(start_paused = true)]
async fn rollback_leaves_failed_record_unchanged() {
    let harness = Harness::new().await;
    harness.upstream.push(Behavior::FAIL);
    harness.engine.run(harness.upstream.call("k")).await;
    for (behavior, expected) in [(Behavior::FAIL, "executed run 2"), (Behavior::Panic, "not executed")] {
        harness.upstream.push(behavior);
        assert_eq!(harness.run().await, expected);
        assert_eq!((harness.fixture.state("k").await, harness.rows().len()), (EffectiveState::Failed, 0));
    }
    assert_eq!(harness.run().await, "executed run 4");
    assert_eq!(harness.rows().len(), 1);
    assert_eq!(harness.upstream.attempts(), [1, 2, 2, 2], "rolled-back attempts are not counted");
}

#[tokio::test(start_paused = true)]
async fn duplicate_waits_for_non_transactional_execution() {
    let harness = Harness::new().await;
    let local = harness.fixture.node().await;
    let (running, gate) =
        start_gated(&harness.engine, &harness.upstream, harness.upstream.call("k"), Behavior::COMPLETE).await;
    let duplicate = spawn(&local, harness.call());
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![running, duplicate]).await, ["executed run 1", "waited run 1"]);
}

#[tokio::test(start_paused = true)]
async fn only_committed_records_count_towards_quota() {
    let harness = Harness::new().await;
    let engine = harness.fixture.node_with(Settings { max_records_per_scope: Some(2), ..settings() }).await;
    let run = async |key: &str| send(&engine, harness.upstream.transactional_call(key, &harness.transactions)).await;
    for key in ["a", "b", "c"] {
        harness.upstream.push(Behavior::FAIL);
        assert!(run(key).await.starts_with("executed"));
    }
    assert_eq!(run("a").await, "executed run 4");
    assert_eq!(run("b").await, "executed run 5");
    assert_eq!(run("c").await, "quota exceeded");
    assert_eq!(Arc::strong_count(&harness.transactions), 1, "no call is still in memory");
}
