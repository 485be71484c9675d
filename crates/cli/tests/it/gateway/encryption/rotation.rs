//! A key is replaced while requests come: node by node, as the docs say it. Nothing is lost, and nothing is executed twice.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, CountingUpstream, by_tier, until};
use tokio::task::JoinSet;

use super::{FIRST, KEY_1, KEY_2, SECOND};
use crate::gateway::stand::{Gateway, order};
use crate::server::{self, Variant, redis};

const OLD_FIRST: &str = "[encryption]\nkeys = [\"env:ONCEKEY_KEY_1\", \"env:ONCEKEY_KEY_2\"]\n";
const NEW_FIRST: &str = "[encryption]\nkeys = [\"env:ONCEKEY_KEY_2\", \"env:ONCEKEY_KEY_1\"]\n";

/// Clients that send every order twice, to whichever gateways there are, until they are told to stop.
struct Load {
    targets: Arc<Mutex<Vec<SocketAddr>>>,
    sent: Arc<AtomicUsize>,
    stop: Arc<AtomicBool>,
    clients: JoinSet<()>,
}

impl Load {
    fn start(nodes: &[Gateway]) -> Self {
        let targets = Arc::new(Mutex::new(nodes.iter().map(|node| node.address).collect()));
        let mut load = Self { targets, sent: Arc::default(), stop: Arc::default(), clients: JoinSet::new() };
        for _ in 0..4 {
            let (targets, sent, stop) = (load.targets.clone(), load.sent.clone(), load.stop.clone());
            load.clients.spawn(async move {
                while !stop.load(Ordering::Acquire) {
                    let number = sent.fetch_add(1, Ordering::AcqRel);
                    for nth in 0..2 {
                        executed(&targets, number, number + nth).await;
                    }
                    // Limits the request rate; the rotation itself mostly waits for gateways to drain.
                    tokio::time::sleep(Duration::from_millis(by_tier(50, 0))).await;
                }
            });
        }
        load
    }

    /// Waits until this many more orders were begun.
    async fn more(&self, orders: usize) {
        let wanted = self.sent.load(Ordering::Acquire) + orders;
        until("more orders", || std::future::ready((self.sent.load(Ordering::Acquire) >= wanted).then_some(()))).await;
    }

    /// Puts a gateway in the place of another one, which then ends.
    async fn replace(&self, gateway: &mut Gateway, by: Gateway) {
        let old = std::mem::replace(gateway, by);
        self.targets.lock().expect("unpoisoned").push(gateway.address);
        self.targets.lock().expect("unpoisoned").retain(|target| *target != old.address);
        self.more(10).await;
        old.end().await;
    }

    async fn end(mut self) -> usize {
        self.stop.store(true, Ordering::Release);
        while let Some(client) = self.clients.join_next().await {
            client.expect("every order was answered");
        }
        self.sent.load(Ordering::Acquire)
    }
}

/// Sends an order until a gateway takes it; one that ends takes none.
async fn executed(targets: &Mutex<Vec<SocketAddr>>, number: usize, nth: usize) {
    loop {
        let target = {
            let targets = targets.lock().expect("unpoisoned");
            targets[nth % targets.len()]
        };
        match Client::new(target).call(&order(&format!("k-{number}"))).await {
            Ok(answer) if answer.status == 503 => {}
            Ok(answer) => {
                assert_eq!(answer.status, 201, "k-{number}: {answer:?}");
                return;
            }
            Err(_) => {}
        }
        tokio::task::yield_now().await;
    }
}

/// `top` is what the settings begin with: a Redis in front of the store.
async fn rotate(store: Option<String>, top: &str) {
    let [first, second] = [FIRST, SECOND].map(|keys| format!("{top}{keys}"));
    let upstream = CountingUpstream::start().await;
    let url = upstream.url();
    let both = [KEY_1, KEY_2];
    let keeper = match &store {
        Some(store) => Gateway::on_server_within(&[KEY_1], store, &url, &first).await,
        None => Gateway::within(&[KEY_1], &url, &first).await,
    };
    let mut nodes =
        [keeper.second_within(&[KEY_1], &url, &first).await, keeper.second_within(&[KEY_1], &url, &first).await];
    let load = Load::start(&nodes);
    load.more(20).await;
    for settings in [OLD_FIRST, NEW_FIRST] {
        for node in &mut nodes {
            let next = keeper.second_within(&both, &url, &format!("{top}{settings}")).await;
            load.replace(node, next).await;
        }
    }
    // Beside the load, and while it is still going on.
    let rekey = nodes[0].operate_within(&both, &["rekey", "--json"]);
    assert!(rekey.status.success(), "{rekey:?}");
    for node in &mut nodes {
        let next = keeper.second_within(&[KEY_2], &url, &second).await;
        load.replace(node, next).await;
    }
    load.more(20).await;
    let orders = load.end().await;
    let targets = Mutex::new(nodes.iter().map(|node| node.address).collect());
    for number in 0..orders {
        executed(&targets, number, number).await;
        assert_eq!(upstream.executions("acc-1", &format!("k-{number}")), 1, "k-{number}");
    }
    let [one, two] = nodes;
    for gateway in [one, two, keeper] {
        gateway.end().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_sqlite_nothing_is_lost_and_nothing_runs_twice() {
    rotate(None, "").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_postgres_nothing_is_lost_and_nothing_runs_twice() {
    rotate(Some(POSTGRES_15.url(&server::database().await)), "").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_redis_nothing_is_lost_and_nothing_runs_twice() {
    rotate(Some(redis(Variant::Cluster).await), "").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn behind_redis_nothing_is_lost_and_nothing_runs_twice() {
    for mode in ["cache", "lock"] {
        let top = format!("fast = \"{}\"\nfast_mode = \"{mode}\"\n", redis(Variant::Redis).await);
        rotate(Some(POSTGRES_15.url(&server::database().await)), &top).await;
    }
}

/// The negative control: a key that is dropped before its records are rekeyed leaves them unreadable, and the check sees it.
#[tokio::test]
async fn a_key_that_is_dropped_too_early_is_missed() {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::within(&[KEY_1], &upstream.url(), FIRST).await;
    assert_eq!(gateway.send(&order("k-0")).await.status, 201);
    let next = gateway.second_within(&[KEY_2], &upstream.url(), SECOND).await;
    assert_eq!(next.send(&order("k-0")).await.problem(), Some("record-unreadable"));
    for gateway in [gateway, next] {
        gateway.end().await;
    }
}
