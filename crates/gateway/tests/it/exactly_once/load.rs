//! Clients that send each order to two servers at once, and retry until both have responded with 201.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use oncekey_testkit::{Client, TEST_TIMEOUT, TestResponse};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::application::Example;
use super::{Sql, order};

const CLIENTS: usize = 16;
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The state that the clients share.
pub(super) struct Load {
    servers: Mutex<[SocketAddr; 2]>,
    /// Whether every third order asks to be queued.
    queues_orders: bool,
    /// One permit for each order that may start. It keeps the clients from finishing before the faults.
    permits: Semaphore,
    /// The number of permits that have been added.
    total: AtomicUsize,
    next_key: AtomicUsize,
    queued: AtomicUsize,
    failures: AtomicUsize,
    /// The two success responses for each key.
    placed: watch::Sender<BTreeMap<String, [TestResponse; 2]>>,
}

impl Load {
    pub(super) fn new(servers: [SocketAddr; 2]) -> Arc<Self> {
        Arc::new(Self::idle(servers))
    }

    pub(super) fn with_queued_orders(gateways: [SocketAddr; 2]) -> Arc<Self> {
        Arc::new(Self { queues_orders: true, ..Self::idle(gateways) })
    }

    fn idle(servers: [SocketAddr; 2]) -> Self {
        Self {
            servers: Mutex::new(servers),
            queues_orders: false,
            permits: Semaphore::new(0),
            total: AtomicUsize::new(0),
            next_key: AtomicUsize::new(0),
            queued: AtomicUsize::new(0),
            failures: AtomicUsize::new(0),
            placed: watch::Sender::default(),
        }
    }

    pub(super) fn set_server(&self, index: usize, address: SocketAddr) {
        self.servers.lock()[index] = address;
    }

    /// Returns the number of orders that a gateway has queued.
    pub(super) fn queued(&self) -> usize {
        self.queued.load(Ordering::Relaxed)
    }

    /// Returns the number of requests that got no response or a 5xx.
    pub(super) fn failures(&self) -> usize {
        self.failures.load(Ordering::Relaxed)
    }

    /// Runs the clients until `scenario` has ended and all orders of its batches have been placed.
    pub(super) async fn run(self: &Arc<Self>, scenario: impl Future<Output = ()>) {
        let clients: JoinSet<_> = (0..CLIENTS).map(|_| Arc::clone(self).run_client()).collect();
        let scenario = async {
            scenario.await;
            self.wait_for_orders(self.total.load(Ordering::Relaxed)).await;
            self.permits.close();
        };
        tokio::join!(scenario, clients.join_all());
    }

    /// Starts more orders. Returns when more orders have been placed than the earlier batches had.
    pub(super) async fn start_batch(&self, size: usize) {
        let earlier = self.add_orders(size);
        self.wait_for_orders(earlier + 1).await;
    }

    /// Locks the table `orders` in a transaction of `sql`, and returns when a new order is waiting for it.
    pub(super) async fn start_blocked_batch(&self, sql: &Sql, size: usize) {
        self.wait_for_orders(self.total.load(Ordering::Relaxed)).await;
        sql.execute("BEGIN; LOCK TABLE orders").await;
        self.add_orders(size);
        sql.wait_for_any("pg_locks WHERE relation = 'orders'::regclass AND NOT granted").await;
    }

    /// Returns the earlier number of orders.
    fn add_orders(&self, count: usize) -> usize {
        self.permits.add_permits(count);
        self.total.fetch_add(count, Ordering::Relaxed)
    }

    async fn wait_for_orders(&self, count: usize) {
        let mut placed = self.placed.subscribe();
        let reached = timeout(TEST_TIMEOUT, placed.wait_for(|placed| placed.len() >= count)).await.is_ok();
        assert!(reached, "only {} of {count} orders were placed", self.placed.borrow().len());
    }

    async fn run_client(self: Arc<Self>) {
        while let Ok(permit) = self.permits.acquire().await {
            permit.forget();
            let number = self.next_key.fetch_add(1, Ordering::Relaxed);
            let (key, is_async) = (format!("key-{number}"), self.queues_orders && number % 3 == 2);
            let ((first, first_was_queued), (second, second_was_queued)) =
                tokio::join!(self.place(&key, number, is_async), self.place(&key, number + 1, is_async));
            self.queued.fetch_add((first_was_queued || second_was_queued).into(), Ordering::Relaxed);
            self.placed.send_modify(|placed| _ = placed.insert(key, [first, second]));
        }
    }

    /// Retries an order at alternating servers until it succeeds. Also returns whether it was queued.
    async fn place(&self, key: &str, mut server_index: usize, is_async: bool) -> (TestResponse, bool) {
        let request = order("/orders", key);
        let request = if is_async { request.header("prefer", "respond-async") } else { request };
        let mut was_queued = false;
        loop {
            let client = Client::new(self.servers.lock()[server_index % 2]);
            match client.call(&request).await {
                Ok(response) if response.status == 201 => return (response, was_queued),
                Ok(response) if is_async && response.status == 202 => was_queued = true,
                Ok(response) if response.problem() == Some("in-progress") => {}
                result => {
                    if let Ok(response) = result {
                        assert_ne!(response.problem(), Some("outcome-unknown"), "{key}");
                        assert!(response.status.is_server_error(), "{response:?}");
                    }
                    self.failures.fetch_add(1, Ordering::Relaxed);
                }
            }
            server_index += 1;
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Asserts that each order has a completed record, and that there is no other record.
    pub(super) async fn assert_records_are_completed(&self, sql: &Sql) {
        wait_for_abandoned_attempts(sql).await;
        assert_eq!(sql.count("oncekey.idempotency_keys WHERE status <> 'completed'").await, 0);
        let records = sql.count("oncekey.idempotency_keys").await;
        assert_eq!(usize::try_from(records), Ok(self.placed.borrow().len()));
    }

    /// Describes each key that does not have exactly one row, and two equal responses with that row's ID.
    pub(super) async fn violations(&self, sql: &Sql, example: Example) -> Vec<String> {
        wait_for_abandoned_attempts(sql).await;
        let select = format!("SELECT {}, array_agg(order_id::text) FROM orders GROUP BY 1", example.sku());
        let rows = sql.client.query(&select, &[]).await.expect("read orders");
        let placed = self.placed.borrow();
        assert_eq!(rows.len(), placed.len());
        let violations = rows.iter().filter_map(|row| {
            let (key, ids): (&str, Vec<&str>) = (row.get(0), row.get(1));
            let [first, second] = &placed[key];
            let are_equal = first.body == second.body
                && ["content-type", "location"].iter().all(|name| first.header(name) == second.header(name));
            let is_correct = are_equal && ids.len() == 1 && first.json()["order_id"] == ids[0];
            (!is_correct).then(|| format!("{key} has the rows {ids:?} and the responses {first:?} and {second:?}"))
        });
        violations.collect()
    }
}

async fn wait_for_abandoned_attempts(sql: &Sql) {
    sql.execute("BEGIN; LOCK TABLE orders; COMMIT").await;
}
