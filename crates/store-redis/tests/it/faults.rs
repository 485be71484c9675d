//! Servers that lose answers, forget scripts, load, are demoted or are full: each claim is settled, once.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{RecordId, State, Timestamp};
use oncekey_store::{Claimed, Clock as _, Filter, ManualClock, Store, StoreError, Swept};
use oncekey_store_redis::{RedisOptions, RedisStore};
use oncekey_store_test::{granted, held, samples, written};
use oncekey_testkit::shared::key_prefix;
use oncekey_testkit::{Cut, Direction, FaultProxy, Redis, RedisRelease, RedisServer};
use tokio::task::spawn_blocking;

use crate::place::options;

pub(crate) async fn server(settings: &'static str) -> Arc<RedisServer> {
    let start = move || RedisServer::start_with(RedisRelease::Redis7, settings, &[]);
    Arc::new(spawn_blocking(start).await.expect("no panic").expect("Redis 7 starts"))
}

async fn open(options: RedisOptions) -> RedisStore {
    RedisStore::open(options).await.expect("the store opens")
}

/// What the server has run of a command.
fn runs(server: &RedisServer, command: &str) -> u32 {
    let stats = server.command(&["INFO", "commandstats"]).expect("stats");
    let line = stats.lines().find(|line| line.starts_with(&format!("cmdstat_{command}:"))).unwrap_or_default();
    let calls = line.split_once("calls=").and_then(|(_, rest)| rest.split(',').next());
    calls.and_then(|calls| calls.parse().ok()).unwrap_or(0)
}

/// The claim's script runs, its answer is lost, and the claim is made again: the token tells that it is its own.
#[tokio::test]
async fn a_claim_whose_answer_is_lost_is_settled_by_its_token() {
    let server = server("").await;
    let proxy = FaultProxy::start(server.address()).await;
    let options = options(&format!("redis://{}", proxy.address())).with_prefix(&key_prefix());
    let store = Arc::new(open(options).await);
    let owner = samples::owner();
    store.heartbeat(owner, Duration::from_mins(1)).await.expect("a heartbeat");
    // The script is known to the server, and both connections are there.
    for key in ["one", "two"] {
        granted(&store.claim(samples::claim(&samples::identity("acc-1", key), owner)).await);
    }
    let claim = samples::claim(&samples::identity("acc-1", "lost"), owner);
    let (before, sent) = (runs(&server, "evalsha"), proxy.bytes(Direction::Up));
    server.pause(true).expect("paused");
    let asking = {
        let (store, claim) = (Arc::clone(&store), claim.clone());
        async move { store.claim(claim).await }
    };
    let cutting = async {
        proxy.passed(Direction::Up, sent + 500).await;
        // What was sent lies in the server's socket; its answer finds nobody.
        proxy.cut(Cut::Fin);
        server.pause(false).expect("it goes on");
    };
    let (answer, ()) = tokio::join!(asking, cutting);
    assert_eq!(granted(&answer), 1, "the first attempt, not a second");
    assert!(runs(&server, "evalsha") >= before + 2, "the script ran twice");
    // The control: another token, as who forgets the first would take.
    let forgetful = samples::claim(&claim.identity, owner);
    assert_eq!(held(store.claim(forgetful).await).record.token, claim.token);
    written(&store.record(claim.identity.id(), claim.token, samples::completed("x")).await);
}

#[tokio::test]
async fn a_server_that_has_forgotten_the_scripts_is_given_them_again() {
    let server = server("").await;
    let mut options = options(&server.url()).with_prefix(&key_prefix());
    for wait_replicas in [0, 1] {
        options.wait_replicas = wait_replicas;
        options.patience = Duration::from_secs(if wait_replicas == 0 { 60 } else { 3 });
        let store = open(options.clone()).await;
        for key in ["a", "b"] {
            server.command(&["SCRIPT", "FLUSH"]).expect("flushed");
            let key = format!("{key}-{wait_replicas}");
            let claimed = store.claim(samples::claim(&samples::identity("acc-1", &key), samples::owner())).await;
            match wait_replicas {
                0 => assert_eq!(granted(&claimed), 1),
                // It got as far as the replicas, of which there are none.
                _ => assert!(matches!(claimed, Err(StoreError::MayHaveBeenApplied(_))), "{claimed:?}"),
            }
        }
    }
    let error = server.command(&["EVALSHA", "0000000000000000000000000000000000000000", "0"]).expect_err("the control");
    assert!(error.to_string().contains("NOSCRIPT"), "{error}");
}

/// A replica takes no writes and is never read: claims fail as not applied, and go on once it has become a master.
#[tokio::test]
async fn a_demoted_server_refuses_claims_until_it_is_promoted() {
    let (server, other) = (server("").await, server("").await);
    let mut options = options(&server.url()).with_prefix(&key_prefix());
    options.patience = Duration::from_secs(2);
    let store = open(options.clone()).await;
    let claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    server.command(&["REPLICAOF", "127.0.0.1", &other.address().port().to_string()]).expect("demoted");
    server.wait_for("replication", "master_link_status:up").expect("it follows");
    let refused = store.claim(claim.clone()).await;
    assert!(matches!(refused, Err(StoreError::NotApplied(_))), "{refused:?}");
    let opened = RedisStore::open(options.clone()).await;
    assert!(matches!(opened, Err(StoreError::NotApplied(_))), "a replica isn't opened: {opened:?}");
    options.patience = Duration::from_secs(30);
    let patient = {
        // Made anew each time until there is a master.
        let claim = claim.clone();
        async move { open(options).await.claim(claim).await }
    };
    let promoted = Arc::clone(&server);
    let promoting = spawn_blocking(move || promoted.command(&["REPLICAOF", "NO", "ONE"]));
    let (answer, promoted) = tokio::join!(patient, promoting);
    promoted.expect("no panic").expect("promoted");
    assert_eq!(granted(&answer), 1);
}

/// A server that loads its data after a start answers LOADING; claims wait for it.
#[tokio::test]
async fn a_server_that_loads_is_waited_for() {
    let server =
        server("appendonly yes\nappendfsync no\nkey-load-delay 20000\nloading-process-events-interval-bytes 1024")
            .await;
    let mut options = options(&server.url()).with_prefix(&key_prefix());
    options.patience = Duration::from_mins(1);
    let store = open(options).await;
    let kept = samples::claim(&samples::identity("acc-1", "kept"), samples::owner());
    granted(&store.claim(kept.clone()).await);
    for number in 0..50 {
        server.command(&["SET", &format!("filler-{number}"), &"x".repeat(2000)]).expect("set");
    }
    server.command(&["BGREWRITEAOF"]).expect("rewriting");
    server.wait_for("persistence", "aof_rewrite_in_progress:0").expect("rewritten");
    server.kill().expect("killed");
    let restarting = {
        let server = Arc::clone(&server);
        spawn_blocking(move || server.restart())
    };
    let found = held(store.claim(samples::claim(&kept.identity, samples::owner())).await);
    restarting.await.expect("no panic").expect("restarted");
    assert_eq!(found.record.token, kept.token);
}

/// Full and not allowed to evict: claims are refused and nothing is written; what runs stays valid and is recorded.
#[tokio::test]
async fn a_full_server_refuses_claims_and_records_what_runs() {
    for release in [RedisRelease::Redis7, RedisRelease::Valkey9] {
        full(release).await;
    }
}

async fn full(release: RedisRelease) {
    let start = move || RedisServer::start_with(release, "maxmemory-policy noeviction", &[]);
    let server = spawn_blocking(start).await.expect("no panic").expect("it starts");
    let store = open(options(&server.url()).with_prefix(&key_prefix())).await;
    let there = samples::claim(&samples::identity("acc-1", "there"), samples::owner());
    granted(&store.claim(there.clone()).await);
    server.command(&["CONFIG", "SET", "maxmemory", "1"]).expect("full");
    let identity = samples::identity("acc-1", "more");
    let refused = store.claim(samples::claim(&identity, samples::owner())).await;
    assert!(matches!(&refused, Err(StoreError::NotApplied(error)) if error.to_string().contains("OOM")), "{refused:?}");
    assert!(store.read(identity.id()).await.expect("read").is_none());
    store.heartbeat(there.owner, Duration::from_mins(1)).await.expect("a heartbeat");
    assert!(store.read(there.identity.id()).await.expect("read").expect("there").owner_alive);
    written(&store.record(there.identity.id(), there.token, samples::completed("x")).await);
    server.command(&["CONFIG", "SET", "maxmemory", "0"]).expect("room");
    granted(&store.claim(samples::claim(&identity, samples::owner())).await);
}

/// The control: a server that evicts lets go of a claim that runs, and the key is free. It is `best_effort`, and says so.
#[tokio::test]
async fn control_a_full_server_that_evicts_loses_claims() {
    let server = server("maxmemory-policy allkeys-random").await;
    let store = open(options(&server.url()).with_prefix(&key_prefix())).await;
    let promise = store.promise().await.expect("a promise");
    assert!(promise.shortfalls.iter().any(|why| why.contains("maxmemory-policy")), "{promise:?}");
    let claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    granted(&store.claim(claim.clone()).await);
    server.command(&["CONFIG", "SET", "maxmemory", "1"]).expect("full");
    // Any command makes room first.
    let _ = server.command(&["SET", "x", "y"]);
    server.command(&["CONFIG", "SET", "maxmemory", "0"]).expect("room");
    assert!(store.read(claim.identity.id()).await.expect("read").is_none());
    assert_eq!(granted(&store.claim(samples::claim(&claim.identity, claim.owner)).await), 1);
}

/// What a command says of a record's key, which isn't text.
pub(crate) fn of_key(server: &Redis, prefix: &str, id: RecordId, command: &str) -> String {
    let key = oncekey_store_redis::keys::Keys::new(prefix).record(id);
    let text: Vec<String> = key.iter().map(|byte| format!("\\{byte:03}")).collect();
    let script = format!("return redis.call('{command}', '{}')", text.concat());
    server.command(&["EVAL", &script, "0"]).expect("an answer")
}

/// Deletes a record as an eviction does.
pub(crate) fn drop_record(server: &Redis, prefix: &str, id: RecordId) {
    assert_eq!(of_key(server, prefix, id, "DEL"), "1");
}

/// What a sweep finds in the indexes of records that the server let go is taken out of them.
#[tokio::test]
async fn what_the_server_let_go_leaves_the_indexes_with_the_next_sweep() {
    let server = server("").await;
    let (prefix, clock) = (key_prefix(), Arc::new(ManualClock::at(oncekey_store_test::START)));
    let store = open(options(&server.url()).with_prefix(&prefix).with_clock(clock.clone())).await;
    let owner = samples::owner();
    store.heartbeat(owner, Duration::from_secs(30)).await.expect("a heartbeat");
    let (running, done) = ("running", "done");
    let mut claims = Vec::new();
    for key in [running, done] {
        let claim = samples::claim(&samples::identity("acc-1", key), owner);
        granted(&store.claim(claim.clone()).await);
        claims.push(claim);
    }
    written(&store.record(claims[1].identity.id(), claims[1].token, samples::completed("x")).await);
    for claim in &claims {
        drop_record(&server, &prefix, claim.identity.id());
    }
    let one = &claims[0].identity;
    let count = async || store.count_scope(one.namespace(), one.scope(), 10).await.expect("a count");
    assert_eq!(count().await, 2, "nobody has noticed");
    assert!(store.list(&Filter::default(), None, 10).await.expect("a page").records.is_empty());
    clock.advance(samples::LIFETIMES.ttl);
    store.sweep(clock.now(), 100).await.expect("swept");
    assert_eq!(count().await, 0);
    assert!(store.stats().await.expect("stats").records.values().all(|count| *count == 0));
}

/// A key that is claimed anew after the server let its record go: the place that was left behind keeps no sweep busy.
#[tokio::test]
async fn a_place_left_behind_goes_though_its_key_is_claimed_anew() {
    let server = server("").await;
    let clock = Arc::new(ManualClock::at(oncekey_store_test::START));
    let prefix = key_prefix();
    let store = open(options(&server.url()).with_prefix(&prefix).with_clock(clock.clone())).await;
    let claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    granted(&store.claim(claim.clone()).await);
    written(&store.record(claim.identity.id(), claim.token, samples::completed("x")).await);
    drop_record(&server, &prefix, claim.identity.id());
    clock.advance(samples::LIFETIMES.ttl);
    let again = samples::claim(&claim.identity, samples::owner());
    store.heartbeat(again.owner, Duration::from_mins(1)).await.expect("a heartbeat");
    granted(&store.claim(again.clone()).await);
    let swept = store.sweep(clock.now(), 1).await.expect("swept");
    assert!(swept.more, "it was found, and nothing deleted: {swept:?}");
    assert_eq!(store.sweep(clock.now(), 1).await.expect("swept"), Swept::default());
    assert_eq!(store.read(claim.identity.id()).await.expect("read").expect("there").record.token, again.token);
}

/// A response of many bytes and every value, and times that no double holds exactly, pass through the scripts as they are.
#[tokio::test]
async fn numbers_past_what_lua_holds_are_kept_exactly() {
    let server = server("").await;
    let clock = Arc::new(ManualClock::at(Timestamp::from_micros(9_007_199_254_740_993)));
    let store = open(options(&server.url()).with_prefix(&key_prefix()).with_clock(clock)).await;
    let mut claim = samples::claim(&samples::identity("acc-1", "k"), samples::owner());
    claim.lifetimes.ttl = Duration::from_micros(3);
    granted(&store.claim(claim.clone()).await);
    let expires = written(&store.record(claim.identity.id(), claim.token, samples::completed("x")).await);
    assert_eq!(expires.as_micros(), 9_007_199_254_740_996, "a double would say …997 or …996 by luck, and …993 never");
    let record = store.read(claim.identity.id()).await.expect("read").expect("there").record;
    assert_eq!(record.times.created.as_micros(), 9_007_199_254_740_993);
    assert_eq!(record.state, State::Completed);
}

/// A claim of the same key by 64 at once through two stores while the connections are cut again and again: one is granted.
#[tokio::test]
async fn of_claims_on_connections_that_are_cut_one_is_granted() {
    let server = server("").await;
    let proxy = FaultProxy::start(server.address()).await;
    let options = options(&format!("redis://{}", proxy.address())).with_prefix(&key_prefix());
    let stores = [Arc::new(open(options.clone()).await), Arc::new(open(options).await)];
    let owner = samples::owner();
    for round in 0..10 {
        let identity = samples::identity("acc-1", &format!("key-{round}"));
        let mut asking = tokio::task::JoinSet::new();
        for number in 0..64 {
            let (store, claim) = (Arc::clone(&stores[number % 2]), samples::claim(&identity, owner));
            asking.spawn(async move { matches!(store.claim(claim).await, Ok(Claimed::Granted { .. })) });
        }
        let before = proxy.bytes(Direction::Up);
        proxy.passed(Direction::Up, before + 2000).await;
        proxy.cut(Cut::Rst);
        let granted = asking.join_all().await.into_iter().filter(|granted| *granted).count();
        assert_eq!(granted, 1, "round {round}");
    }
}
