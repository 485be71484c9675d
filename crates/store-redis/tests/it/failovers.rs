//! Masters that end and slots that move while 64 clients work: no key is granted twice.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{Event, State};
use oncekey_store::{Claimed, Outcome, Recorded, Store, StoreError};
use oncekey_store_redis::{RedisOptions, RedisStore, keys};
use oncekey_store_test::samples;
use oncekey_testkit::shared::key_prefix;
use oncekey_testkit::{RedisCluster, RedisRelease, RedisSentinels, until};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::{JoinSet, spawn_blocking};

use crate::place::options;

const CLIENTS: usize = 64;

/// Clients that ask for the same key at the same time.
const RIVALS: usize = 4;

/// What is done with a claim that the store can't tell about.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Faith {
    /// It is asked for again, with the same token.
    Asks,
    /// It is taken for granted: the broken variant.
    Believes,
}

/// Executions by key.
#[derive(Default)]
struct Book(Mutex<HashMap<String, u32>>);

impl Book {
    fn executed(&self, key: &str) {
        *self.0.lock().entry(key.to_owned()).or_default() += 1;
    }

    /// How many keys were executed, and the most that one was.
    fn tally(&self) -> (usize, u32) {
        let book = self.0.lock();
        (book.len(), book.values().copied().max().unwrap_or(0))
    }
}

/// Claims one key and executes it, unless someone else does.
async fn operate(store: &RedisStore, key: &str, faith: Faith, book: &Book) {
    let claim = samples::claim(&samples::identity("acc-1", key), samples::owner());
    // Only a definite reply ends the loop: giving up must not count as an execution.
    loop {
        match store.claim(claim.clone()).await {
            Ok(Claimed::Held(_)) => return,
            Ok(Claimed::Granted { .. }) => break,
            Err(_) if faith == Faith::Believes => break,
            Err(_) => {}
        }
    }
    book.executed(key);
    for _ in 0..100 {
        let outcome = Outcome { event: Event::Complete, response: Some(samples::response("x")) };
        match store.record(claim.identity.id(), claim.token, outcome).await {
            Ok(Recorded::Written { .. } | Recorded::Fenced(_)) => return,
            Err(_) => {}
        }
    }
}

/// Clients that work until they are told to stop.
struct Crowd {
    clients: JoinSet<()>,
    done: watch::Sender<u32>,
    stop: watch::Sender<bool>,
    book: Arc<Book>,
}

impl Crowd {
    fn start(store: &Arc<RedisStore>, faith: Faith) -> Self {
        let (done, stop, book) = (watch::Sender::new(0), watch::Sender::new(false), Arc::new(Book::default()));
        let mut clients = JoinSet::new();
        for client in 0..CLIENTS {
            let (store, done, stop, book) = (Arc::clone(store), done.clone(), stop.subscribe(), Arc::clone(&book));
            clients.spawn(async move {
                let mut number = 0;
                while !*stop.borrow() {
                    operate(&store, &format!("{}-{number}", client / RIVALS), faith, &book).await;
                    done.send_modify(|done| *done += 1);
                    number += 1;
                }
            });
        }
        Self { clients, done, stop, book }
    }

    /// Waits until so many more operations have ended.
    async fn worked(&self, more: u32) {
        let target = *self.done.borrow() + more;
        self.done.subscribe().wait_for(|done| *done >= target).await.expect("the crowd works");
    }

    /// Lets everyone finish, and says how many keys were executed, and the most that one was.
    async fn end(mut self) -> (usize, u32) {
        self.stop.send_replace(true);
        while let Some(client) = self.clients.join_next().await {
            client.expect("no panic");
        }
        self.book.tally()
    }
}

async fn open(options: RedisOptions) -> Arc<RedisStore> {
    until("the store to open", async || match RedisStore::open(options.clone()).await {
        // One that is told to be impatient may need several tries.
        Err(StoreError::NotApplied(_)) => None,
        opened => Some(Arc::new(opened.expect("it opens"))),
    })
    .await
}

/// A master is killed and one of the slots in use moved away, while everyone works. The killed one comes back as a replica.
async fn cluster(release: RedisRelease, faith: Faith) -> (usize, u32) {
    let cluster = spawn_blocking(move || RedisCluster::start(release, "")).await.expect("no panic");
    let cluster = Arc::new(cluster.expect("a cluster starts"));
    let prefix = key_prefix();
    let mut options = options(&cluster.url()).with_prefix(&prefix);
    options.wait_replicas = 1;
    options.patience = Duration::from_millis(if faith == Faith::Believes { 200 } else { 3000 });
    let crowd = Crowd::start(&open(options).await, faith);
    crowd.worked(200).await;

    let moving = Arc::clone(&cluster);
    let move_slots = move || {
        for bucket in 0..keys::BUCKETS {
            let slot = keys::slot(&keys::Keys::new(&prefix), bucket);
            // The slots of the second master, which stays.
            if (5462..10924).contains(&slot) {
                moving.move_slot(slot, 1, 2)?;
            }
        }
        Ok::<_, std::io::Error>(())
    };
    spawn_blocking(move_slots).await.expect("no panic").expect("moved");
    crowd.worked(200).await;

    let failing = Arc::clone(&cluster);
    let fail_over = move || {
        failing.nodes[0].kill()?;
        failing.failed_over(0)?;
        failing.nodes[0].restart()?;
        failing.settled()
    };
    spawn_blocking(fail_over).await.expect("no panic").expect("failed over");
    crowd.worked(400).await;
    crowd.end().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_that_loses_a_master_and_moves_slots_grants_no_key_twice() {
    let (keys, most) = cluster(RedisRelease::Redis7, Faith::Asks).await;
    assert!(keys > 100 && most == 1, "{keys} keys, at most {most} executions");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn so_does_a_valkey_cluster() {
    let (keys, most) = cluster(RedisRelease::Valkey9, Faith::Asks).await;
    assert!(keys > 100 && most == 1, "{keys} keys, at most {most} executions");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn control_a_client_that_believes_in_claims_it_has_no_answer_about_is_caught() {
    let (_, most) = cluster(RedisRelease::Redis7, Faith::Believes).await;
    assert!(most > 1, "nothing was executed twice");
}

/// Two replicas, of which one has each claim: the sentinels promote the one that has more.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sentinels_that_fail_over_lose_no_claim_that_a_replica_has() {
    let sentinels = spawn_blocking(|| RedisSentinels::start(RedisRelease::Redis7, 2, "")).await.expect("no panic");
    let sentinels = Arc::new(sentinels.expect("sentinels start"));
    let mut options = options(&sentinels.url()).with_prefix(&key_prefix());
    options.wait_replicas = 1;
    let store = open(options).await;
    let crowd = Crowd::start(&store, Faith::Asks);
    crowd.worked(200).await;
    let failing = Arc::clone(&sentinels);
    let fail_over = move || {
        let before = failing.master()?;
        failing.servers[0].kill()?;
        failing.failed_over(before)
    };
    spawn_blocking(fail_over).await.expect("no panic").expect("failed over");
    crowd.worked(400).await;
    let (keys, most) = crowd.end().await;
    assert!(keys > 100 && most == 1, "{keys} keys, at most {most} executions");
    let stats = store.stats().await.expect("stats").records;
    assert!(stats[State::Completed.name()] > 100, "{stats:?}");
}
