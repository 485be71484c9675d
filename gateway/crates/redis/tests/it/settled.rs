//! Completed and failed records, which Redis expires by itself and which are in no index.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_store::record::Lifetimes;
use oncekey_store::{ClaimRequest, Clock as _, ManualClock, Outcome, StoreHandle, SystemClock};
use oncekey_testkit::shared::{REDIS_7, key_prefix};
use oncekey_testkit::store::{Actions as _, START, granted, insert_completed, samples, written};
use oncekey_testkit::wait_until;

use crate::fixture::{key_command, open, options, server};

async fn insert(store: &StoreHandle, key: &str, ttl: Duration, outcome: Outcome) -> ClaimRequest {
    let claim = ClaimRequest { lifetimes: Lifetimes { ttl, ..samples::LIFETIMES }, ..samples::claim_for(key) };
    granted(&store.claim(claim.clone()).await);
    written(&store.finish(claim.identity.id(), claim.token, outcome).await);
    claim
}

#[tokio::test]
async fn key_expires_just_after_its_record() {
    let prefix = key_prefix();
    let store = open(options(&REDIS_7.url()).with_prefix(&prefix)).await;
    // PEXPIRETIME returns milliseconds since 1970, or -1 for a key that never expires.
    let key_expiry = |id| key_command(&REDIS_7, &prefix, id, "PEXPIRETIME").parse::<i64>().expect("number");
    let completed = insert_completed(&store, "completed", "x").await;
    // An unknown record has no key TTL, and a late outcome is written by a different script.
    let late = insert(&store, "late", samples::LIFETIMES.ttl, samples::unknown()).await;
    assert_eq!(key_expiry(late.identity.id()), -1);
    written(&store.finish(late.identity.id(), late.token, samples::failed()).await);
    for id in [completed, late.identity.id()] {
        let record = store.get(id).await.expect("read").expect("record exists").record;
        let margin = key_expiry(id) - record.times.expires.expect("expiry").as_micros() / 1000;
        assert!((0..60_000).contains(&margin), "{margin} ms");
    }
}

/// Memory would grow without bound if any key outlived the records.
#[tokio::test]
async fn expired_records_leave_nothing_behind() {
    let server = server("").await;
    let store = open(options(&server.url())).await;
    let keys: Vec<_> = (0..200).map(|number| number.to_string()).collect();
    join_all(keys.iter().map(|key| insert(&store, key, Duration::from_millis(1), samples::completed("x")))).await;
    wait_until("all keys to be deleted", async || {
        store.sweep(SystemClock.now(), 1000).await.expect("sweep");
        (server.command(&["DBSIZE"]).expect("count keys") == "0").then_some(())
    })
    .await;
}

#[tokio::test]
async fn counts_follow_purges_and_expiry() {
    let clock = Arc::new(ManualClock::at(START));
    let store = open(options(&REDIS_7.url()).with_clock(clock.clone())).await;
    // Returns the numbers of completed and failed records, and whether they use any space.
    let counts = async || {
        let stats = store.count().await.expect("stats");
        (stats.records["completed"], stats.records["failed"], stats.bytes > 0)
    };
    let ttl = Duration::from_hours(1);
    let purged = insert(&store, "purged", ttl, samples::completed("x")).await;
    insert(&store, "completed", ttl, samples::completed("x")).await;
    insert(&store, "failed", 2 * ttl, samples::failed()).await;
    store.purge(purged.identity.id()).await.expect("purge");
    clock.advance(ttl.saturating_sub(Duration::from_micros(1)));
    assert_eq!(counts().await, (1, 1, true));
    // A record may count for up to 2% longer than its TTL.
    clock.advance(ttl / 50);
    assert_eq!(counts().await, (0, 1, true));
    clock.advance(ttl + ttl / 50);
    assert_eq!(counts().await, (0, 0, false));
}
