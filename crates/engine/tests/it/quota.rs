//! The `max_records_per_scope` quota.
//!
//! Outcomes are compared as text (see `describe` in `fixture.rs`). `executed run N` means that the call
//! itself ran the upstream's Nth execution. `replay run N` is a replay of that execution, and
//! `waited run N` is one that the call waited for.

use std::time::Duration;

use oncekey_engine::Settings;
use oncekey_store::{Clock, Store};
use oncekey_store_test::{Fault, Op, samples};

use crate::fixture::{join_all, run_until_idle, send, settings, setup, setup_with, spawn};
use crate::upstream::Behavior;

fn quota(limit: u64) -> Settings {
    Settings { max_records_per_scope: Some(limit), ..settings() }
}

#[tokio::test(start_paused = true)]
async fn quota_is_enforced_per_scope() {
    let (fixture, upstream, engine) = setup_with(quota(3)).await;
    for (key, expected) in [
        ("a", "executed run 1"),
        ("b", "executed run 2"),
        ("c", "executed run 3"),
        ("d", "quota exceeded"),
        ("e", "quota exceeded"),
    ] {
        assert_eq!(send(&engine, upstream.call(key)).await, expected);
    }
    let mut other = upstream.call("a");
    other.identity = samples::identity("acc-2", "a");
    assert_eq!(send(&engine, other).await, "executed run 4");
    assert_eq!(upstream.runs(), 4);
    assert_eq!(fixture.store.calls(Op::Claim), 4, "rejected calls must not claim");
}

#[tokio::test(start_paused = true)]
async fn existing_records_bypass_quota() {
    let (_, upstream, engine) = setup_with(quota(3)).await;
    assert_eq!(send(&engine, upstream.call("done")).await, "executed run 1");
    upstream.push(Behavior::FAIL);
    assert_eq!(send(&engine, upstream.call("failed")).await, "executed run 2");
    let gate = upstream.push_gated(Behavior::COMPLETE);
    let running = spawn(&engine, upstream.call("running"));
    run_until_idle().await;
    assert_eq!(send(&engine, upstream.call("new")).await, "quota exceeded");
    assert_eq!(send(&engine, upstream.call("done")).await, "replay run 1");
    assert_eq!(send(&engine, upstream.mismatched_call("done")).await, "mismatch");
    let waiting = spawn(&engine, upstream.call("running"));
    run_until_idle().await;
    gate.open();
    assert_eq!(join_all(vec![running, waiting]).await, ["executed run 3", "waited run 3"]);
    assert_eq!(send(&engine, upstream.call("failed")).await, "executed run 4");
    assert_eq!(upstream.attempts(), [1, 1, 1, 2]);
    assert_eq!(send(&engine, upstream.call("new")).await, "quota exceeded");
}

#[tokio::test(start_paused = true)]
async fn expired_record_counts_until_swept() {
    let (fixture, upstream, engine) =
        setup_with(Settings { sweep_every: Duration::from_hours(24 * 9), ..quota(1) }).await;
    assert_eq!(send(&engine, upstream.call("a")).await, "executed run 1");
    // Records expire after 48 hours by default.
    fixture.clock.advance(Duration::from_hours(49));
    assert_eq!(send(&engine, upstream.call("a")).await, "quota exceeded", "a new record, and not swept yet");
    assert_eq!(send(&engine, upstream.call("b")).await, "quota exceeded");
    fixture.store.sweep(fixture.clock.now(), 100).await.expect("the store responds");
    // The node caches the scope's record count for one second.
    fixture.clock.advance(Duration::from_secs(1));
    assert_eq!(send(&engine, upstream.call("b")).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn scope_count_is_cached_for_one_second() {
    let (fixture, upstream, local) = setup_with(quota(5)).await;
    let remote = fixture.node_with(quota(5)).await;
    let initial_calls = fixture.store.calls(Op::CountScope);
    assert_eq!(send(&local, upstream.call("a")).await, "executed run 1");
    for key in ["b", "c", "d", "e"] {
        remote.run(upstream.call(key)).await;
    }
    assert_eq!(fixture.store.calls(Op::CountScope) - initial_calls, 2, "once on each node");
    assert_eq!(send(&local, upstream.call("f")).await, "executed run 6", "the cached count is stale");
    fixture.clock.advance(Duration::from_secs(1));
    assert_eq!(send(&local, upstream.call("g")).await, "quota exceeded");
    assert_eq!(fixture.store.calls(Op::CountScope) - initial_calls, 3);
}

#[tokio::test(start_paused = true)]
async fn count_failure_is_store_unavailable() {
    let (fixture, upstream, engine) = setup_with(quota(5)).await;
    fixture.store.fail_next(Op::CountScope, Fault::NotApplied);
    assert_eq!(send(&engine, upstream.call("a")).await, "store unavailable");
    let gate = fixture.store.hold_before(Op::CountScope);
    assert_eq!(send(&engine, upstream.call("a")).await, "store unavailable", "counting must time out");
    gate.open();
    assert_eq!((upstream.runs(), fixture.store.calls(Op::Claim)), (0, 0));
    assert_eq!(send(&engine, upstream.call("a")).await, "executed run 1");
}

#[tokio::test(start_paused = true)]
async fn no_quota_skips_counting() {
    let (fixture, upstream, engine) = setup().await;
    for key in ["a", "b", "c"] {
        engine.run(upstream.call(key)).await;
    }
    assert_eq!(fixture.store.calls(Op::CountScope), 0);
}
