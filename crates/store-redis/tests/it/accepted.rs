//! Accepted work where only Redis can show it: what the server keeps of it, and servers that are full, drop records or hang.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Identity, OwnerId, RecordId, State};
use oncekey_store::{Again, Claim, Clock as _, Due, KeptRequest, ManualClock, Replaces, Store as _, StoreError};
use oncekey_store_redis::{RedisOptions, RedisStore, keys};
use oncekey_store_test::{LEASE, START, granted, samples, written};
use oncekey_testkit::shared::key_prefix;
use oncekey_testkit::{Direction, FaultProxy, PATIENCE, RedisCluster, RedisRelease, RedisServer};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::faults::{drop_record, of_key, server};
use crate::place::options;

async fn open(options: RedisOptions) -> RedisStore {
    RedisStore::open(options).await.expect("the store opens")
}

fn request() -> KeptRequest {
    KeptRequest(vec![b'x'; 100_000].into())
}

async fn accepted(store: &RedisStore, key: &str) -> Identity {
    let claim = samples::claim(&samples::identity("acc-1", key), OwnerId::NOBODY);
    assert_eq!(granted(&store.accept(claim.clone(), request()).await), 0);
    claim.identity
}

async fn due(store: &RedisStore) -> Vec<Due> {
    store.due(100, LEASE).await.expect("what is due")
}

async fn start(store: &RedisStore, due: &Due) -> Claim {
    let owner = samples::owner();
    store.heartbeat(owner, LEASE).await.expect("a heartbeat");
    let record = &due.found.record;
    let seen = Replaces { token: record.token, state: record.state, expired: false };
    let claim = samples::retry(&record.identity, owner, seen);
    granted(&store.claim(claim.clone()).await);
    claim
}

/// What waits has no expiry, whatever befalls it meanwhile; what runs and what has ended does.
#[tokio::test]
async fn the_key_of_what_waits_never_expires() {
    let (server, prefix) = (server("").await, key_prefix());
    let store = open(options(&server.url()).with_prefix(&prefix)).await;
    let id = accepted(&store, "k").await.id();
    let expires = || of_key(&server, &prefix, id, "PTTL") != "-1";
    assert!(!expires());
    let due = due(&store).await.pop().expect("it waits");
    assert!(!expires());
    let claim = start(&store, &due).await;
    assert!(expires(), "it runs");
    let again = Again { pause: Duration::ZERO, attempts: 1 };
    assert!(store.postpone(id, claim.token, again).await.expect("put back"));
    assert!(!expires(), "it waits again");
    let claim = start(&store, &store.due(1, LEASE).await.expect("what is due")[0]).await;
    written(&store.record(id, claim.token, samples::completed("x")).await);
    assert!(expires(), "it has ended");
    let size: usize = of_key(&server, &prefix, id, "MEMORY', 'USAGE").parse().expect("a size");
    assert!(size < request().0.len(), "the request is gone: {size} bytes");

    let failed = samples::claim(&samples::identity("acc-1", "failed"), samples::owner());
    granted(&store.claim(failed.clone()).await);
    written(&store.record(failed.identity.id(), failed.token, samples::failed()).await);
    let seen = Replaces { token: failed.token, state: State::Failed, expired: false };
    granted(&store.accept(samples::retry(&failed.identity, OwnerId::NOBODY, seen), request()).await);
    assert_eq!(of_key(&server, &prefix, failed.identity.id(), "PTTL"), "-1", "accepted anew");
}

/// Whatever their names, of which the order is made: one of each in turn.
#[tokio::test]
async fn scopes_take_turns_within_a_bucket() {
    let server = server("").await;
    for (many, few) in [("a", "b"), ("b", "a")] {
        let store = open(options(&server.url()).with_prefix(&key_prefix())).await;
        for (scope, count) in [(many, 10), (few, 2)] {
            let identities = (0..).map(|key| samples::identity(scope, &format!("k-{key}")));
            for identity in identities.filter(|identity| keys::bucket(identity.id()) == 0).take(count) {
                granted(&store.accept(samples::claim(&identity, OwnerId::NOBODY), request()).await);
            }
        }
        let next = store.due(4, LEASE).await.expect("what is due");
        let is_few = |due: &&Due| due.found.record.identity.scope().value() == few;
        assert_eq!((next.len(), next.iter().filter(is_few).count()), (4, 2), "{many} has many");
    }
}

/// Who reads the record, or is turned away by it, isn't sent the request.
#[tokio::test]
async fn a_request_is_sent_to_no_one_who_reads_the_record() {
    let server = server("").await;
    let proxy = FaultProxy::start(server.address()).await;
    let store = open(options(&format!("redis://{}", proxy.address())).with_prefix(&key_prefix())).await;
    let identity = accepted(&store, "k").await;
    let before = proxy.bytes(Direction::Down);
    assert!(store.read(identity.id()).await.expect("read").expect("there").record.is_waiting());
    store.claim(samples::claim(&identity, samples::owner())).await.expect("held");
    assert!(proxy.bytes(Direction::Down) - before < 10_000);
    assert_eq!(due(&store).await[0].request, request(), "the control");
    assert!(proxy.bytes(Direction::Down) - before > 100_000);
}

/// Full and not allowed to evict: nothing more is accepted, and what was is worked off, which is what makes room.
#[tokio::test]
async fn a_full_server_accepts_nothing_and_has_accepted_work_executed() {
    for release in [RedisRelease::Redis7, RedisRelease::Valkey9] {
        let start_server = move || RedisServer::start_with(release, "maxmemory-policy noeviction", &[]);
        let server = spawn_blocking(start_server).await.expect("no panic").expect("it starts");
        let store = open(options(&server.url()).with_prefix(&key_prefix())).await;
        let id = accepted(&store, "there").await.id();
        server.command(&["CONFIG", "SET", "maxmemory", "1"]).expect("full");
        let more = samples::claim(&samples::identity("acc-1", "more"), OwnerId::NOBODY);
        let refused = store.accept(more.clone(), request()).await;
        assert!(matches!(&refused, Err(StoreError::NotApplied(error)) if error.to_string().contains("OOM")));
        assert!(store.read(more.identity.id()).await.expect("read").is_none());
        let first = start(&store, &due(&store).await[0]).await;
        let again = Again { pause: Duration::ZERO, attempts: 1 };
        assert!(store.postpone(id, first.token, again).await.expect("put back"));
        let second = start(&store, &due(&store).await[0]).await;
        written(&store.record(id, second.token, samples::completed("x")).await);
        assert_eq!(store.gauges().await.expect("gauges").backlog, 0);
    }
}

/// Accepting is a promise as a claim is: without the replicas that it waits for it isn't given.
#[tokio::test]
async fn nothing_is_accepted_that_too_few_replicas_have() {
    let server = server("").await;
    let mut options = options(&server.url()).with_prefix(&key_prefix());
    options.wait_replicas = 1;
    options.patience = Duration::from_secs(2);
    let claim = samples::claim(&samples::identity("acc-1", "k"), OwnerId::NOBODY);
    let accepted = open(options.clone()).await.accept(claim.clone(), request()).await;
    assert!(matches!(accepted, Err(StoreError::MayHaveBeenApplied(_))), "{accepted:?}");
    options.wait_replicas = 0;
    assert_eq!(granted(&open(options).await.accept(claim, request()).await), 0, "the control: it is there");
}

/// What the server let go is in nobody's way, and what has expired takes its request along.
#[tokio::test]
async fn what_is_gone_leaves_the_queue() {
    let (server, prefix) = (server("").await, key_prefix());
    let clock = Arc::new(ManualClock::at(START));
    let store = open(options(&server.url()).with_prefix(&prefix).with_clock(clock.clone())).await;
    let backlog = async || store.gauges().await.expect("gauges").backlog;
    drop_record(&server, &prefix, accepted(&store, "dropped").await.id());
    assert_eq!((backlog().await, due(&store).await.len(), backlog().await), (1, 0, 0));

    accepted(&store, "unknown").await;
    let claim = start(&store, &due(&store).await[0]).await;
    written(&store.record(claim.identity.id(), claim.token, samples::written_off()).await);
    assert_eq!(backlog().await, 1);
    clock.advance(samples::LIFETIMES.unknown_ttl);
    assert_eq!(store.sweep(clock.now(), 100).await.expect("swept").deleted, 1);
    assert_eq!(backlog().await, 0);
}

/// A key that is claimed afresh after an unknown operation expired: the request of before isn't executed in its name.
#[tokio::test]
async fn a_request_from_before_an_expiry_is_not_handed_out() {
    let server = server("").await;
    let clock = Arc::new(ManualClock::at(START));
    let store = open(options(&server.url()).with_prefix(&key_prefix()).with_clock(clock.clone())).await;
    accepted(&store, "k").await;
    let old = start(&store, &due(&store).await[0]).await;
    written(&store.record(old.identity.id(), old.token, samples::written_off()).await);
    clock.advance(samples::LIFETIMES.unknown_ttl);
    let seen = Replaces { token: old.token, state: State::Unknown, expired: true };
    assert_eq!(granted(&store.claim(samples::retry(&old.identity, samples::owner(), seen)).await), 1);
    assert_eq!(due(&store).await.len(), 0);
}

/// A master that hangs holds up what it has, and nothing else.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn work_of_other_servers_goes_on_while_one_hangs() {
    const NO_FAILOVER: &str = "cluster-replica-no-failover yes\ncluster-require-full-coverage no";
    let cluster = spawn_blocking(|| RedisCluster::start(RedisRelease::Redis7, NO_FAILOVER)).await.expect("no panic");
    let cluster = cluster.expect("a cluster starts");
    let prefix = key_prefix();
    let mut options = options(&cluster.url()).with_prefix(&prefix);
    options.patience = PATIENCE * 2;
    let store = open(options).await;
    // Slots of the first master, which hangs, and of the others.
    let is_first = |id: RecordId| keys::slot(&keys::Keys::new(&prefix), keys::bucket(id)) < 5462;
    let mut others = 0;
    for number in 0..30 {
        others += usize::from(!is_first(accepted(&store, &number.to_string()).await.id()));
    }
    assert!((1..30).contains(&others), "{others}");
    cluster.nodes[0].pause(true).expect("paused");
    let mut due = Vec::new();
    let handing_out = async {
        // A server that is late is passed over, and has its turn the next time.
        while due.len() < others {
            due.extend(store.due(100, LEASE).await.expect("what is due"));
        }
    };
    timeout(PATIENCE, handing_out).await.expect("others are not waited for");
    cluster.nodes[0].pause(false).expect("it goes on");
    assert!(due.iter().all(|due| !is_first(due.found.record.identity.id())));
    assert_eq!(due.len(), others);
}
