//! The replay cache and replay counts.
//!
//! `setup` disables the cache. With `Settings::default()`, it keeps a record for one second.

use std::time::Duration;

use oncekey_store::ActionResult;
use oncekey_testkit::store::{Actions as _, Op, advance_time, samples};
use oncekey_testkit::with;
use oncekey_tower::internal::Settings;

use crate::engine::fixture::{join, run_until_idle, send, setup, setup_with, spawn};

#[tokio::test(start_paused = true)]
async fn cached_replay_skips_store() {
    let (fixture, upstream, engine) = setup_with(Settings::default()).await;
    engine.run(upstream.call("k")).await;
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    let claims = fixture.store.calls(Op::Claim);
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    assert_eq!(fixture.store.calls(Op::Claim), claims);
    fixture.clock.advance(Duration::from_secs(1));
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    assert_eq!(fixture.store.calls(Op::Claim), claims + 1);
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    assert_eq!(fixture.store.calls(Op::Claim), claims + 1, "the record is cached again");
}

#[tokio::test(start_paused = true)]
async fn uncached_replay_queries_store() {
    let (fixture, upstream, engine) = setup().await;
    engine.run(upstream.call("k")).await;
    let claims = fixture.store.calls(Op::Claim);
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    assert_eq!(fixture.store.calls(Op::Claim), claims + 1);
}

#[tokio::test(start_paused = true)]
async fn purge_reaches_other_nodes_within_replay_cache_ttl() {
    let (fixture, upstream, local) = setup_with(Settings::default()).await;
    let remote = fixture.node_with(Settings::default()).await;
    local.run(upstream.call("k")).await;
    assert_eq!(send(&remote, upstream.call("k")).await, "replay run 1");
    let id = samples::identity("acc-1", "k").id();
    assert_eq!(fixture.store.purge(id).await.expect("the store responds"), ActionResult::Done);
    local.invalidate(id);
    assert_eq!(send(&remote, upstream.call("k")).await, "replay run 1");
    assert_eq!(send(&local, upstream.call("k")).await, "executed run 2");
    fixture.clock.advance(Duration::from_secs(1));
    assert_eq!(send(&remote, upstream.call("k")).await, "replay run 2");
}

#[tokio::test(start_paused = true)]
async fn cached_record_is_not_replayed_after_expiry() {
    let settings = with!(Settings::default(), replay_cache_ttl = Duration::from_mins(1));
    let (fixture, upstream, engine) = setup_with(settings).await;
    engine.run(upstream.call("k")).await;
    // Cache the record two seconds before its default lifetime of 48 hours ends.
    fixture.clock.advance(Duration::from_hours(48) - Duration::from_secs(2));
    assert_eq!(send(&engine, upstream.call("k")).await, "replay run 1");
    fixture.clock.advance(Duration::from_secs(2));
    assert_eq!(send(&engine, upstream.call("k")).await, "executed run 2");
}

#[tokio::test(start_paused = true)]
async fn cache_ttl_starts_before_store_read() {
    let (fixture, upstream, engine) = setup().await;
    let other = fixture.node_with(Settings::default()).await;
    engine.run(upstream.call("k")).await;
    let gate = fixture.store.hold_after(Op::Claim);
    let late = spawn(&other, upstream.call("k"));
    gate.reached().await;
    fixture.clock.advance(Duration::from_secs(2));
    gate.open();
    assert_eq!(join(late).await, "replay run 1");
    let claims = fixture.store.calls(Op::Claim);
    other.run(upstream.call("k")).await;
    assert_eq!(fixture.store.calls(Op::Claim), claims + 1);
}

#[tokio::test(start_paused = true)]
async fn replays_are_counted_in_batches() {
    let (fixture, upstream, engine) = setup_with(Settings::default()).await;
    for _ in 0..11 {
        engine.run(upstream.call("a")).await;
        engine.run(upstream.call("b")).await;
    }
    run_until_idle().await;
    advance_time(Duration::from_secs(2)).await;
    assert_eq!(fixture.snapshot("a").await.expect("record should exist").record.replays, 10);
    assert_eq!(fixture.snapshot("b").await.expect("record should exist").record.replays, 10);
    assert_eq!(fixture.store.calls(Op::AddReplays), 1);
}
