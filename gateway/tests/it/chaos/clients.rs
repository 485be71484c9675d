//! Clients that send each order to random nodes until they have a final response.

use std::cell::Cell;
use std::net::SocketAddr;
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use oncekey_store::GuaranteeLevel;
use oncekey_testkit::{Client, TestRequest};
use tokio::time::sleep;

use super::SETTLING_TIME;
use super::history::{Event, History, Key, Seen};
use super::nodes::{Deployment, LONG_ORDERS, NODES};
use crate::exactly_once::order;

const KEY_INTERVAL: Duration = Duration::from_millis(100);
/// Limits the backlog after an outage, so that recovery does not depend on the speed of the machine.
const MAX_OPEN_ORDERS: usize = 40;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RETRY_DELAY_MS: u64 = 3000;

pub(super) struct Clients {
    history: History,
    nodes: Vec<Node>,
    /// Whether the nodes have the route [`LONG_ORDERS`].
    has_polls: bool,
}

struct Node {
    address: SocketAddr,
    /// Only a gateway has an admin address and a reported level.
    admin: Option<SocketAddr>,
    level: Cell<Option<GuaranteeLevel>>,
}

impl Clients {
    pub(super) fn new(deployment: &Deployment, history: &History) -> Self {
        let nodes = deployment.addresses().map(|(address, admin)| Node { address, admin, level: Cell::new(None) });
        Self { history: history.clone(), nodes: nodes.collect(), has_polls: deployment.has_polls() }
    }

    /// Starts orders at a steady rate until `round` ends, and then gives them time to finish.
    pub(super) async fn place_orders_during(&self, round: impl Future<Output = ()>, rng: &mut Rng) {
        let is_over = Cell::new(false);
        let ticks = stream::unfold((), async |()| {
            sleep(KEY_INTERVAL).await;
            (!is_over.get()).then_some(((), ()))
        });
        let orders = ticks.for_each_concurrent(MAX_OPEN_ORDERS, |()| self.place_order(rng.fork()));
        let deadline = async {
            round.await;
            is_over.set(true);
            self.history.clock.sleep(SETTLING_TIME).await;
        };
        tokio::select! {
            () = orders => {}
            () = deadline => {}
            _ = join_all(self.nodes.iter().map(Node::watch_level)) => {}
        }
    }

    /// Keeps sending new orders to every node, whatever the backlog is. Never returns.
    pub(super) async fn probe(&self) {
        let probe = async |node| {
            loop {
                let (key, request) = self.new_order(false);
                self.send(key, &request, node, REQUEST_TIMEOUT).await;
                self.history.clock.sleep(Duration::from_secs(1)).await;
            }
        };
        join_all((0..NODES).map(&probe)).await;
    }

    /// Sends the keys from number `first` on once more, and retries them if `is_patient`.
    pub(super) async fn retry(&self, first: usize, is_patient: bool) {
        let keys: Vec<_> = self.history.log().keys.keys().skip(first).copied().collect();
        let retry = async |key: Key| {
            let (request, rng) = (request_for(key), Rng::with_seed(key.number as u64));
            if is_patient {
                self.history.clock.timeout(SETTLING_TIME, self.run_client(key, &request, rng)).await;
            } else {
                self.send(key, &request, 0, Duration::from_millis(100)).await;
            }
        };
        stream::iter(keys).for_each_concurrent(16, &retry).await;
    }

    fn new_order(&self, prefers_polls: bool) -> (Key, TestRequest) {
        let key = Key { number: self.history.key_count(), is_polled: prefers_polls && self.has_polls };
        self.history.log().keys.insert(key, Vec::new());
        (key, request_for(key))
    }

    async fn place_order(&self, mut rng: Rng) {
        let (key, request) = self.new_order(rng.u8(..3) == 0);
        // A few executions outlast a lease.
        let delay_ms = if rng.u8(..20) == 0 { 3000 } else { rng.u64(..300) };
        let request = request.header("x-test-delay-ms", &delay_ms.to_string());
        match rng.u8(..10) {
            // This client disconnects and never returns, so no retry helps the operation to end.
            0 => drop(self.send(key, &request, rng.usize(..NODES), Duration::from_millis(50)).await),
            1..5 => self.run_client(key, &request, rng).await,
            _ => drop(tokio::join!(self.run_client(key, &request, rng.fork()), self.run_client(key, &request, rng))),
        }
    }

    /// After a 202 with a `Location`, the client polls for the response. After any other failure, it repeats its order.
    async fn run_client(&self, key: Key, order: &TestRequest, mut rng: Rng) {
        let mut poll = None;
        for attempt in 1.. {
            match self.send(key, poll.as_ref().unwrap_or(order), rng.usize(..NODES), REQUEST_TIMEOUT).await {
                Seen::Running(location) => poll = Some(TestRequest::get(location).scope("acc-1")),
                seen if seen.is_final() => return,
                _ => poll = None,
            }
            // On a slow machine, retries at the usual rate would keep the nodes overloaded.
            self.history.clock.sleep(Duration::from_millis(rng.u64(..MAX_RETRY_DELAY_MS.min(400 * attempt)))).await;
        }
    }

    async fn send(&self, key: Key, request: &TestRequest, node: usize, limit: Duration) -> Seen {
        let (sent, level) = (self.history.now(), self.nodes[node].level.get());
        let seen = match self.history.clock.timeout(limit, Client::new(self.nodes[node].address).call(request)).await {
            Some(Ok(response)) => Seen::new(&response),
            Some(Err(error)) => Seen::Nothing(error.to_string()),
            None => Seen::Nothing("timed out".to_owned()),
        };
        let event = Event { node, time: sent..self.history.now(), level, seen: seen.clone() };
        self.history.log().keys.entry(key).or_default().push(event);
        seen
    }
}

fn request_for(key: Key) -> TestRequest {
    order(if key.is_polled { LONG_ORDERS } else { "/orders" }, &key.to_string())
}

impl Node {
    /// Keeps reading the level that the node reports. Never returns.
    async fn watch_level(&self) {
        let Some(admin) = self.admin else { return std::future::pending().await };
        loop {
            if let Ok(response) = Client::new(admin).call(&TestRequest::get("/metrics")).await {
                let metrics = String::from_utf8_lossy(&response.body);
                let is_set = |level: &_| metrics.contains(&format!("oncekey_guarantee_level{{level=\"{level}\"}} 1"));
                self.level.set(GuaranteeLevel::ALL.into_iter().find(is_set));
            }
            sleep(Duration::from_secs(2)).await;
        }
    }
}
