//! Concurrent duplicates cause one execution.

use std::sync::Arc;

use oncekey_store::Store;
use oncekey_testkit::store::{BrokenStore, Defect};
use oncekey_testkit::with;
use oncekey_tower::policy::Policy;

use crate::engine::fixture::{
    Fixture, count, join, join_all, long_wait_policy, run_until_idle, settings, setup, spawn, start_gated,
};
use crate::engine::upstream::{Behavior, Upstream};

#[tokio::test(start_paused = true)]
async fn five_hundred_duplicates_execute_once() {
    let (_, upstream, engine) = setup().await;
    let gate = upstream.push_gated(Behavior::COMPLETE);
    let policy = with!(Policy::default(), max_waiters_per_key = 500);
    let calls = (0..500).map(|_| spawn(&engine, upstream.call_with_policy("k", policy.clone()))).collect();
    gate.reached().await;
    run_until_idle().await;
    gate.open();
    let outcomes = join_all(calls).await;
    assert_eq!(upstream.runs(), 1);
    assert_eq!(count(&outcomes, "executed run 1"), 1);
    assert_eq!(count(&outcomes, "waited run 1"), 499);
}

const CALLS_PER_ROUND: usize = 32;

/// The result of sending one key's duplicates at the same time.
#[derive(Debug)]
struct Round {
    executions: u32,
    outcomes: Vec<String>,
}

/// Races duplicates on real threads across two nodes, with a new key in each round.
async fn race_duplicates(wrap_store: impl Fn(Arc<dyn Store>) -> Arc<dyn Store>) -> Vec<Round> {
    let fixture = Fixture::new();
    let mut nodes = Vec::new();
    for _ in 0..2 {
        nodes.push(fixture.node_on(wrap_store(fixture.store.clone()), settings()).await);
    }
    let mut rounds = Vec::new();
    for round in 0..50 {
        let upstream = Upstream::new();
        let call = |index: usize| {
            spawn(&nodes[index % 2], upstream.call_with_policy(&format!("key-{round}"), long_wait_policy()))
        };
        let outcomes = join_all((0..CALLS_PER_ROUND).map(call).collect()).await;
        rounds.push(Round { executions: upstream.runs(), outcomes });
    }
    rounds
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn duplicates_racing_on_two_nodes_execute_once() {
    for Round { executions, outcomes } in race_duplicates(|store| store).await {
        assert_eq!(executions, 1);
        assert_eq!(count(&outcomes, "executed run 1"), 1, "{outcomes:?}");
        let replays = count(&outcomes, "waited run 1") + count(&outcomes, "replay run 1");
        assert_eq!(replays, CALLS_PER_ROUND - 1, "{outcomes:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn control_store_granting_all_claims_executes_twice() {
    let rounds = race_duplicates(|store| Arc::new(BrokenStore::new(store, Defect::GrantsTwice))).await;
    assert!(rounds.iter().any(|round| round.executions > 1), "{rounds:?}");
}

#[tokio::test(start_paused = true)]
async fn keys_and_scopes_are_independent() {
    let (_, upstream, engine) = setup().await;
    let (slow, gate) = start_gated(&engine, &upstream, upstream.call("slow"), Behavior::COMPLETE).await;
    let mut same_key = upstream.call("slow");
    same_key.identity = oncekey_testkit::store::samples::identity("acc-2", "slow");
    let others = vec![spawn(&engine, upstream.call("fast")), spawn(&engine, same_key)];
    assert_eq!(join_all(others).await, ["executed run 2", "executed run 3"]);
    gate.open();
    assert_eq!(join(slow).await, "executed run 1");
}
