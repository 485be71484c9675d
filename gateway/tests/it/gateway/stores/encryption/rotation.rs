//! The documented node-by-node key rotation, under load. No record is lost or executed twice.
//! The `keys` tests show what happens if the old key is dropped too early.
//!
//! A gateway encrypts with its first key and decrypts with any. The steps are: add the new key last,
//! move it to the front, and keep the old key until its records have expired.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use oncekey_testkit::{Client, CountingUpstream, by_tier, wait_until};
use tokio::task::JoinSet;

use super::{KEY_1, KEY_1_CONFIG, KEY_2};
use crate::gateway::harness::{Gateway, order};
use crate::server::{RedisVariant, postgres_url, redis};

const OLD_FIRST: &str = "[encryption]\nkeys = [\"env:ONCEKEY_KEY_1\", \"env:ONCEKEY_KEY_2\"]\n";
const NEW_FIRST: &str = "[encryption]\nkeys = [\"env:ONCEKEY_KEY_2\", \"env:ONCEKEY_KEY_1\"]\n";

/// Clients that send each order twice to the current gateways until stopped.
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
                    for attempt in 0..2 {
                        send_order(&targets, number, number + attempt).await;
                    }
                    // The rotation mostly waits for gateways to drain. Without a pause, the clients
                    // would meanwhile create many orders, each of which is retried at the end.
                    tokio::time::sleep(Duration::from_millis(by_tier(50, 0))).await;
                }
            });
        }
        load
    }

    /// Waits until `orders` more orders have started.
    async fn wait_for_orders(&self, orders: usize) {
        let target = self.sent.load(Ordering::Acquire) + orders;
        wait_until("more orders", async || (self.sent.load(Ordering::Acquire) >= target).then_some(())).await;
    }

    /// Moves traffic to `replacement` and stops the old gateway.
    async fn replace(&self, gateway: &mut Gateway, replacement: Gateway) {
        let old = std::mem::replace(gateway, replacement);
        self.targets.lock().expect("lock").push(gateway.address);
        self.targets.lock().expect("lock").retain(|target| *target != old.address);
        self.wait_for_orders(10).await;
        old.stop().await;
    }

    async fn finish(mut self) -> usize {
        self.stop.store(true, Ordering::Release);
        while let Some(client) = self.clients.join_next().await {
            client.expect("all requests should succeed");
        }
        self.sent.load(Ordering::Acquire)
    }
}

/// Sends order `number` to the target at `index` (modulo their count), retrying if it is shutting down.
async fn send_order(targets: &Mutex<Vec<SocketAddr>>, number: usize, index: usize) {
    let request = order(&format!("k-{number}"));
    let response = wait_until("a gateway to accept the order", || async {
        let targets = targets.lock().expect("lock").clone();
        let response = Client::new(targets[index % targets.len()]).call(&request).await;
        response.ok().filter(|response| response.status != 503)
    })
    .await;
    assert_eq!(response.status, 201, "k-{number}: {response:?}");
}

/// Runs the rotation. `cache_config` is prepended to each node's settings.
async fn rotate(store: Option<String>, cache_config: &str) {
    let old_key_only = format!("{cache_config}{KEY_1_CONFIG}");
    let upstream = CountingUpstream::start().await;
    let url = upstream.url();
    let both_keys = [KEY_1, KEY_2];
    // This gateway gets no traffic. It keeps the SQLite directory alive while the others are replaced.
    let store_owner = match &store {
        Some(store) => Gateway::on_store_with_env(&[KEY_1], store, &url, &old_key_only).await,
        None => Gateway::start_with_env(&[KEY_1], &url, &old_key_only).await,
    };
    let mut nodes = [
        store_owner.start_peer_with_env(&[KEY_1], &url, &old_key_only).await,
        store_owner.start_peer_with_env(&[KEY_1], &url, &old_key_only).await,
    ];
    let load = Load::start(&nodes);
    load.wait_for_orders(20).await;
    for settings in [OLD_FIRST, NEW_FIRST] {
        for node in &mut nodes {
            let next = store_owner.start_peer_with_env(&both_keys, &url, &format!("{cache_config}{settings}")).await;
            load.replace(node, next).await;
        }
    }
    load.wait_for_orders(20).await;
    let orders = load.finish().await;
    let targets = Mutex::new(nodes.iter().map(|node| node.address).collect());
    for number in 0..orders {
        send_order(&targets, number, number).await;
        assert_eq!(upstream.executions("acc-1", &format!("k-{number}")), 1, "k-{number}");
    }
    for gateway in nodes.into_iter().chain([store_owner]) {
        gateway.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn rotation_on_sqlite_preserves_records() {
    rotate(None, "").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn rotation_on_postgres_preserves_records() {
    rotate(Some(postgres_url().await), "").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Redis Cluster"]
async fn rotation_on_redis_preserves_records() {
    rotate(Some(redis(RedisVariant::Cluster).await), "").await;
}
