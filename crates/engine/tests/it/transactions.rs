//! Transactional mode.
//!
//! Execution N writes `row N` in its transaction. By default, a caller waits for one minute, an
//! execution times out after ten, and a key has at most 64 waiters. `fixture.clock` decides when
//! leases and records expire, whereas `advance_time` fires Tokio's timers.
//!
//! Outcomes are compared as text (see `describe` in `fixture.rs`). `executed run N` means that the call
//! itself ran the upstream's Nth execution. `replay run N` is a replay of that execution, and
//! `waited run N` is one that the call waited for.

mod begin;
#[cfg(feature = "fault-points")]
mod controls;
mod deferred;
mod finish;
mod jobs;
mod spans;

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::EffectiveState;
use oncekey_core::policy::ResponseClass;
use oncekey_engine::{Call, Engine};
use oncekey_store_test::{FinishFault, Gate, ScriptedTransactions, advance_time};

use crate::fixture::{
    Fixture, RunningCall, count, join, join_all, long_wait_policy, run_until_idle, send, setup, spawn, start_gated,
};
use crate::upstream::{Behavior, Upstream};

/// A node in transactional mode.
struct Harness {
    fixture: Fixture,
    engine: Engine<u32>,
    upstream: Arc<Upstream>,
    transactions: Arc<ScriptedTransactions>,
}

impl Harness {
    async fn new() -> Self {
        let (fixture, upstream, engine) = setup().await;
        let transactions = Arc::new(ScriptedTransactions::new(fixture.store.clone()));
        Self { fixture, engine, upstream, transactions }
    }

    fn call(&self) -> Call<u32> {
        self.upstream.transactional_call("k", &self.transactions)
    }

    async fn run(&self) -> String {
        send(&self.engine, self.call()).await
    }

    async fn start_gated(&self, behavior: Behavior) -> (RunningCall, Gate) {
        start_gated(&self.engine, &self.upstream, self.call(), behavior).await
    }

    async fn assert_nothing_committed(&self) {
        assert!(self.fixture.snapshot("k").await.is_none());
        assert_eq!(self.rows(), [""; 0]);
    }

    fn rows(&self) -> Vec<String> {
        self.transactions.rows()
    }
}

#[tokio::test(start_paused = true)]
async fn rows_and_record_commit_atomically() {
    let harness = Harness::new().await;
    let (first, gate) = harness.start_gated(Behavior::COMPLETE).await;
    harness.assert_nothing_committed().await;
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(harness.fixture.state("k").await, EffectiveState::Completed);
    assert_eq!(harness.rows(), ["row 1"]);
    assert_eq!(harness.run().await, "replay run 1");
    assert_eq!(harness.upstream.runs(), 1);
    assert_eq!(harness.transactions.open_count(), 0);
}

#[tokio::test(start_paused = true)]
async fn recorded_error_rolls_back_rows() {
    let harness = Harness::new().await;
    harness.upstream.push(Behavior::Respond(ResponseClass::Declined));
    assert_eq!(harness.run().await, "executed run 1");
    assert_eq!(harness.run().await, "replay run 1");
    assert_eq!((harness.rows().len(), harness.upstream.runs()), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn retryable_response_rolls_back_everything() {
    for class in [ResponseClass::Failed, ResponseClass::Unknown] {
        let harness = Harness::new().await;
        harness.upstream.push(Behavior::Respond(class));
        assert_eq!(harness.run().await, "executed run 1");
        harness.assert_nothing_committed().await;
        assert_eq!(harness.run().await, "executed run 2");
        assert_eq!(harness.rows(), ["row 2"]);
        assert_eq!(harness.upstream.attempts(), [1, 1]);
    }
}

#[tokio::test(start_paused = true)]
async fn waiters_share_rolled_back_response() {
    let harness = Harness::new().await;
    let (first, gate) = harness.start_gated(Behavior::FAIL).await;
    let others = (0..3).map(|_| spawn(&harness.engine, harness.call())).collect();
    run_until_idle().await;
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(join_all(others).await, ["waited run 1"; 3]);
    assert_eq!(harness.upstream.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn handler_failure_rolls_back_and_counts_as_not_executed() {
    for behavior in [Behavior::Panic, Behavior::Disconnect, Behavior::Hang] {
        let harness = Harness::new().await;
        let (first, gate) = harness.start_gated(behavior).await;
        // Send a duplicate one second before the execution times out.
        advance_time(Duration::from_secs(9 * 60 + 59)).await;
        let other = spawn(&harness.engine, Call { policy: Arc::new(long_wait_policy()), ..harness.call() });
        run_until_idle().await;
        gate.open();
        // The first caller has reached `answer_timeout`.
        assert_eq!(join_all(vec![first, other]).await, ["in progress", "not executed"]);
        harness.assert_nothing_committed().await;
        assert_eq!(harness.run().await, "executed run 2", "a retry runs");
    }
}

#[tokio::test(start_paused = true)]
async fn waiter_takes_over_when_nothing_was_executed() {
    let harness = Harness::new().await;
    let (first, gate) = harness.start_gated(Behavior::Refuse).await;
    let other = spawn(&harness.engine, harness.call());
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![first, other]).await, ["not executed", "executed run 2"]);
    assert_eq!(harness.rows(), ["row 2"]);
}

#[tokio::test(start_paused = true)]
async fn commit_precedes_response_and_survives_disconnect() {
    let harness = Harness::new().await;
    let gate = Gate::default();
    harness.transactions.fail_finish(FinishFault::Held(gate.clone()));
    let mut first = spawn(&harness.engine, harness.call());
    gate.reached().await;
    let early = tokio::time::timeout(Duration::from_secs(30), &mut first).await;
    assert!(early.is_err(), "responded before the commit");
    first.abort();
    run_until_idle().await;
    gate.open();
    run_until_idle().await;
    assert_eq!(harness.rows(), ["row 1"]);
    assert_eq!(harness.run().await, "replay run 1");
}

#[tokio::test(start_paused = true)]
async fn five_hundred_duplicates_hold_one_transaction() {
    let harness = Harness::new().await;
    let gate = harness.upstream.push_gated(Behavior::COMPLETE);
    let calls: Vec<_> = (0..500).map(|_| spawn(&harness.engine, harness.call())).collect();
    gate.reached().await;
    run_until_idle().await;
    assert_eq!((harness.transactions.open_count(), harness.transactions.total_opened()), (1, 1));
    gate.open();
    let outcomes = join_all(calls).await;
    assert_eq!((count(&outcomes, "executed run 1"), count(&outcomes, "waited run 1")), (1, 64));
    assert_eq!(count(&outcomes, "in progress"), 435, "over max_waiters");
    assert_eq!((harness.transactions.total_opened(), harness.rows().len(), harness.upstream.runs()), (1, 1, 1));
}

#[tokio::test(start_paused = true)]
async fn open_transaction_outlives_lease() {
    let harness = Harness::new().await;
    let (first, gate) = harness.start_gated(Behavior::COMPLETE).await;
    harness.fixture.clock.advance(Duration::from_mins(20));
    gate.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!((harness.fixture.state("k").await, harness.rows().len()), (EffectiveState::Completed, 1));
}

#[tokio::test(start_paused = true)]
async fn shutdown_rolls_back_open_transaction() {
    let harness = Harness::new().await;
    let (first, _gate) = harness.start_gated(Behavior::COMPLETE).await;
    assert_eq!(harness.engine.shutdown(Duration::from_secs(1)).await, 0, "nothing becomes unknown");
    assert_eq!(join(first).await, "not executed");
    harness.assert_nothing_committed().await;
    assert_eq!((harness.transactions.open_count(), harness.upstream.finished()), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn stream_starts_after_commit_and_is_recorded_without_body() {
    let harness = Harness::new().await;
    let (rest, commit) = (Gate::default(), Gate::default());
    harness.transactions.fail_finish(FinishFault::Held(commit.clone()));
    harness.upstream.push(Behavior::Stream(rest.clone()));
    let first = spawn(&harness.engine, harness.call());
    commit.reached().await;
    run_until_idle().await;
    assert!(!first.is_finished(), "the response must wait for the commit");
    commit.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!((harness.rows().len(), harness.upstream.finished()), (1, 0), "committed while the stream is open");
    rest.open();
    run_until_idle().await;
    assert_eq!(harness.upstream.finished(), 1);
    assert_eq!(harness.run().await, "replay not stored");
}
