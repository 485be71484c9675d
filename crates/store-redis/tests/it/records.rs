//! What only this store does with a record: adding to times that are texts, and taking a claim back in one step.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::State;
use oncekey_core::record::Lifetimes;
use oncekey_store::{
    AuditFilter, Claim, Clock as _, Deed, Filter, ManualClock, Replaces, Store as _, StoreError, SystemClock,
};
use oncekey_store_redis::{Migrated, RedisStore, migrate};
use oncekey_store_test::{LEASE, START, granted, samples, written};
use oncekey_testkit::shared::{REDIS_7, key_prefix};
use oncekey_testkit::{PATIENCE, RedisServer, until};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::place::options;

/// Nothing is there to be listed, counted, swept or purged; and whoever took the claim over keeps it.
#[tokio::test]
async fn a_claim_taken_back_leaves_nothing_and_takes_nobody_elses() {
    let store = RedisStore::open(options(&REDIS_7.url()).with_prefix(&key_prefix())).await.expect("the store opens");
    let (owner, identity) = (samples::owner(), samples::identity("acc-1", "k"));
    let id = identity.id();
    store.heartbeat(owner, LEASE).await.expect("a heartbeat");
    let first = samples::claim(&identity, owner);
    granted(&store.claim(first.clone()).await);
    store.withdraw(id, first.token).await.expect("taken back");
    store.withdraw(id, first.token).await.expect("again, as after an answer that was lost");
    assert!(store.read(id).await.expect("read").is_none());
    assert!(store.list(&Filter::default(), None, 10).await.expect("a page").records.is_empty());
    assert_eq!(store.count_scope(identity.namespace(), identity.scope(), 10).await.expect("counted"), 0);
    assert!(store.stats().await.expect("stats").records.values().all(|count| *count == 0));
    assert_eq!(
        store.operate(&[id], &samples::order(Deed::Purge)).await.expect("answered"),
        [oncekey_store::Acted::NotFound]
    );
    assert!(store.audit(&AuditFilter::default(), None, 10).await.expect("a page").lines.is_empty());
    assert_eq!(store.sweep(SystemClock.now(), 10).await.expect("swept").lapsed, 0);

    granted(&store.claim(first.clone()).await);
    written(&store.record(id, first.token, samples::failed()).await);
    let seen = Replaces { token: first.token, state: State::Failed, expired: false };
    let second = samples::retry(&identity, owner, seen);
    granted(&store.claim(second.clone()).await);
    store.withdraw(id, first.token).await.expect("answered");
    assert_eq!(store.read(id).await.expect("read").expect("it stays").record.token, second.token);
}

/// E4: lives and leases go by the server's clock, whatever that of the node says.
#[tokio::test]
async fn its_times_are_the_servers() {
    const AHEAD: Duration = Duration::from_hours(10 * 24);
    let server = spawn_blocking(|| RedisServer::start_ahead(AHEAD)).await.expect("no panic");
    let server = server.expect("it starts");
    let store = RedisStore::open(options(&server.url())).await.expect("the store opens");
    let (owner, identity, before) = (samples::owner(), samples::identity("acc-1", "k"), SystemClock.now());
    store.heartbeat(owner, LEASE).await.expect("a heartbeat");
    let claim = samples::claim(&identity, owner);
    granted(&store.claim(claim.clone()).await);
    let found = store.read(identity.id()).await.expect("read").expect("a record");
    assert!(found.owner_alive);
    assert!([found.now, found.record.times.started].into_iter().all(|time| time >= before.after(AHEAD)));
    // It is long over by the clock of this node.
    written(&store.record(identity.id(), claim.token, samples::completed("x")).await);
    assert_eq!(store.sweep(found.now, 10).await.expect("swept").deleted, 0);
    assert!(store.read(identity.id()).await.expect("read").is_some());
}

/// To the microsecond, whatever is carried over, and up to spans that no floating-point number holds beside the time.
#[tokio::test]
async fn deadlines_and_expiries_are_exact() {
    let micros = |micros| Duration::from_micros(micros);
    for (late, span) in [(0, 1), (1, 999_999), (999_999, 1), (999_999, 999_999), (123_456, 7_500_000_000_999_999)] {
        let clock = Arc::new(ManualClock::at(START));
        clock.advance(micros(late));
        let options = options(&REDIS_7.url()).with_prefix(&key_prefix()).with_clock(clock.clone());
        let store = RedisStore::open(options).await.expect("the store opens");
        let (owner, identity) = (samples::owner(), samples::identity("acc-1", "k"));
        let lifetimes = Lifetimes { run: micros(span), ttl: micros(span + 1), unknown_ttl: micros(1) };
        let claim = Claim { lifetimes, ..samples::claim(&identity, owner) };
        granted(&store.claim(claim.clone()).await);
        written(&store.record(identity.id(), claim.token, samples::completed("x")).await);
        let record = store.read(identity.id()).await.expect("read").expect("there").record;
        assert_eq!(record.lifetimes, lifetimes);
        assert_eq!(record.times.deadline, clock.now().after(micros(span)), "{late} and {span}");
        assert_eq!(record.times.expires, Some(clock.now().after(micros(span + 1))), "{late} and {span}");
    }
}

/// Ends are told to who waits, and to nobody else: a process in which nobody waits hears nothing of all the others' operations.
#[tokio::test]
async fn ends_are_listened_to_while_somebody_waits() {
    let prefix = key_prefix();
    let store = RedisStore::open(options(&REDIS_7.url()).with_prefix(&prefix)).await.expect("the store opens");
    let owner = samples::owner();
    store.heartbeat(owner, LEASE).await.expect("a heartbeat");
    let channel = format!("{prefix}:ended");
    let listeners = async |count: u8| {
        until(&format!("{count} to listen"), async || {
            let heard = REDIS_7.command(&["PUBSUB", "NUMSUB", &channel]).expect("a count");
            (heard.lines().last() == Some(&count.to_string())).then_some(())
        })
        .await;
    };
    for key in ["one", "after-a-pause"] {
        listeners(0).await;
        let claim = samples::claim(&samples::identity("acc-1", key), owner);
        let id = claim.identity.id();
        granted(&store.claim(claim.clone()).await);
        let end = store.ending_of(&[id]).expect("this store tells");
        listeners(1).await;
        written(&store.record(id, claim.token, samples::completed("x")).await);
        timeout(PATIENCE, end).await.expect("it is told");
    }
}

/// Its records would be unreadable, and a sweep would stop halfway.
#[tokio::test]
async fn a_store_of_another_layout_is_refused() {
    let prefix = key_prefix();
    let options = options(&REDIS_7.url()).with_prefix(&prefix);
    let made = migrate(options.clone()).await.expect("noted");
    assert_eq!(made, Migrated { from: 0, to: 2 });
    assert_eq!(migrate(options.clone()).await.expect("the same again"), Migrated { from: 2, to: 2 });
    RedisStore::open(options.clone()).await.expect("the store opens");
    for other in ["1", "3"] {
        REDIS_7.command(&["SET", &format!("{{{prefix}:0}}:layout"), other]).expect("set");
        for refused in [migrate(options.clone()).await.err(), RedisStore::open(options.clone()).await.err()] {
            assert!(matches!(refused, Some(StoreError::Misconfigured(_))), "{refused:?}");
        }
    }
}
