//! Places orders through each example while the application, two gateways and PostgreSQL crash and pause.
//!
//! The full test tier is `cargo xtask test --full`; `by_tier(default, full)` picks a value for the run.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use oncekey_testkit::{Client, PostgresServer, Process, TEST_TIMEOUT, by_tier, free_address};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::{Example, Sql, order};
use crate::gateway::harness::Gateway;
use crate::server::{blocking, start_postgres};

const CLIENTS: usize = 16;

/// A short lease, so that takeovers happen quickly. It may also expire on a busy machine, which is
/// harmless: the assertions must hold under that fault too.
const LEASE: &str = "lease = \"1s\"\n";
const LONGER_THAN_LEASE: Duration = Duration::from_millis(1300);

/// Breaks `oncekey_complete` for the negative control, so that a replaced attempt can still commit.
const REMOVE_TOKEN_CHECK: &str = "DO $$ BEGIN \
    EXECUTE replace(pg_get_functiondef('oncekey_complete'::regproc), 'IF NOT FOUND THEN', 'IF false THEN'); END $$";

#[derive(Clone, Copy, Debug)]
enum Fault {
    KillApplication,
    KillGateway(usize),
    PauseApplication,
    PauseGateway(usize),
    CrashDatabase,
    /// Blocks the application's transactions, kills both gateways, and unblocks the transactions once a
    /// retry has taken over one of their keys.
    KillGatewaysMidTransaction,
}

const EVERY_FAULT: [Fault; 6] = [
    Fault::KillGatewaysMidTransaction,
    Fault::KillApplication,
    Fault::PauseGateway(0),
    Fault::CrashDatabase,
    Fault::KillGateway(1),
    Fault::PauseApplication,
];

/// Returns 20 faults, which send SIGKILL 18 times.
fn round_of_faults() -> Vec<Fault> {
    let kills = [Fault::KillGateway(0), Fault::KillApplication, Fault::KillGateway(1)];
    EVERY_FAULT.into_iter().chain(kills.into_iter().cycle().take(14)).collect()
}

/// The state that the clients share.
struct Load {
    gateways: Mutex<[SocketAddr; 2]>,
    /// One permit for each order that may start. It keeps the clients from finishing before the faults.
    permits: Semaphore,
    next_key: AtomicUsize,
    /// The success response for each key.
    placed: watch::Sender<BTreeMap<String, Value>>,
}

impl Load {
    async fn run_client(self: Arc<Self>) {
        while let Ok(permit) = self.permits.acquire().await {
            permit.forget();
            let number = self.next_key.fetch_add(1, Ordering::Relaxed);
            let key = format!("key-{number}");
            let (first, duplicate) = tokio::join!(self.place(&key, number), self.place(&key, number + 1));
            assert_eq!(first, duplicate, "{key}");
            self.placed.send_modify(|placed| _ = placed.insert(key, first));
        }
    }

    /// Retries an order at alternating gateways until it succeeds.
    async fn place(&self, key: &str, mut gateway_index: usize) -> Value {
        loop {
            let client = Client::new(self.gateways.lock()[gateway_index % 2]);
            if let Ok(response) = client.call(&order("/orders", key)).await {
                if response.status == 201 {
                    return response.json();
                }
                assert_ne!(response.problem(), Some("outcome-unknown"), "{key}");
                assert!(response.status.is_server_error() || response.problem() == Some("in-progress"), "{response:?}");
            }
            gateway_index += 1;
            sleep(Duration::from_millis(200)).await;
        }
    }

    async fn wait_for_orders(&self, count: usize) {
        let mut placed = self.placed.subscribe();
        let reached = timeout(TEST_TIMEOUT, placed.wait_for(|placed| placed.len() >= count)).await.is_ok();
        assert!(reached, "only {} of {count} orders were placed", self.placed.borrow().len());
    }
}

struct Deployment {
    example: Example,
    postgres: Arc<PostgresServer>,
    address: SocketAddr,
    application: Process,
    gateways: [Gateway; 2],
    load: Arc<Load>,
    kills: usize,
}

async fn start_gateway(example: Example, postgres: &PostgresServer, upstream: SocketAddr) -> Gateway {
    let settings = format!("{LEASE}{}", example.read("oncekey.toml"));
    Gateway::on_store(&postgres.url("postgres"), &format!("http://{upstream}"), &settings).await
}

impl Deployment {
    async fn start(example: Example) -> Self {
        let postgres = start_postgres("").await;
        postgres.execute("postgres", &example.read("schema.sql")).await.expect("create the table");
        let address = free_address().expect("allocate port");
        let application = example.start(&postgres.url("postgres"), address).await;
        let gateways =
            [start_gateway(example, &postgres, address).await, start_gateway(example, &postgres, address).await];
        let load = Arc::new(Load {
            gateways: Mutex::new(gateways.each_ref().map(|gateway| gateway.address)),
            permits: Semaphore::new(0),
            next_key: AtomicUsize::new(0),
            placed: watch::Sender::default(),
        });
        Self { example, postgres, address, application, gateways, load, kills: 0 }
    }

    async fn sql(&self) -> Sql {
        Sql::connect(&self.postgres.url("postgres")).await
    }

    /// Injects each fault while a new batch of orders is in flight.
    async fn run(&mut self, faults: &[Fault], orders_per_fault: usize) {
        let clients: JoinSet<_> = (0..CLIENTS).map(|_| Arc::clone(&self.load).run_client()).collect();
        let inject_all = async {
            for (index, &fault) in faults.iter().enumerate() {
                // `KillGatewaysMidTransaction` starts its batch itself, after it has locked the table.
                if matches!(fault, Fault::KillGatewaysMidTransaction) {
                    self.load.wait_for_orders(index * orders_per_fault).await;
                } else {
                    self.load.permits.add_permits(orders_per_fault);
                    self.load.wait_for_orders(index * orders_per_fault + 1).await;
                }
                self.inject(fault, orders_per_fault).await;
            }
            self.load.wait_for_orders(faults.len() * orders_per_fault).await;
            self.load.permits.close();
        };
        tokio::join!(inject_all, clients.join_all());
    }

    async fn inject(&mut self, fault: Fault, orders_per_fault: usize) {
        match fault {
            Fault::KillApplication => {
                self.application.kill9().await.expect("SIGKILL");
                self.kills += 1;
                self.application = self.example.start(&self.postgres.url("postgres"), self.address).await;
            }
            Fault::KillGateway(index) => self.kill_gateway(index).await,
            Fault::PauseApplication => pause(&mut self.application).await,
            Fault::PauseGateway(index) => pause(&mut self.gateways[index].process).await,
            Fault::CrashDatabase => {
                let postgres = Arc::clone(&self.postgres);
                blocking(move || postgres.crash()).await.expect("crash PostgreSQL");
            }
            Fault::KillGatewaysMidTransaction => {
                let sql = self.sql().await;
                sql.execute("BEGIN; LOCK TABLE orders").await;
                self.load.permits.add_permits(orders_per_fault);
                sql.wait_for_any("pg_locks WHERE relation = 'orders'::regclass AND NOT granted").await;
                self.kill_gateway(0).await;
                self.kill_gateway(1).await;
                sql.wait_for_any("idempotency_keys WHERE status = 'processing' AND attempts > 1").await;
                sql.execute("COMMIT").await;
            }
        }
    }

    async fn kill_gateway(&mut self, index: usize) {
        self.gateways[index].process.kill9().await.expect("SIGKILL");
        self.kills += 1;
        self.gateways[index] = start_gateway(self.example, &self.postgres, self.address).await;
        self.load.gateways.lock()[index] = self.gateways[index].address;
    }

    /// Returns the keys that do not have exactly one row with the order ID that their clients received.
    async fn violations(&self) -> Vec<String> {
        let sql = self.sql().await;
        // Wait for any transaction of an abandoned attempt.
        sql.execute("BEGIN; LOCK TABLE orders; COMMIT").await;
        assert_eq!(sql.count("idempotency_keys WHERE status <> 'completed'").await, 0);
        let select = "SELECT content::json #>> '{items,0,sku}', array_agg(order_id) FROM orders GROUP BY 1";
        let rows = sql.client.query(select, &[]).await.expect("read orders");
        let placed = self.load.placed.borrow();
        assert_eq!(rows.len(), placed.len());
        let orders = rows.iter().map(|row| (row.get::<_, &str>(0), row.get::<_, Vec<&str>>(1)));
        orders
            .filter(|(key, ids)| ids.len() != 1 || placed[*key]["order_id"] != ids[0])
            .map(|(key, ids)| format!("{key} has {} rows {ids:?} and the response {}", ids.len(), placed[key]))
            .collect()
    }
}

async fn pause(process: &mut Process) {
    process.pause().expect("SIGSTOP");
    sleep(LONGER_THAN_LEASE).await;
    process.resume().expect("SIGCONT");
}

/// The default tier injects each kind of fault once, with 6 orders per fault. The full tier runs
/// `rounds` rounds of 20 faults, with 42 orders per fault.
async fn assert_exactly_once(example: Example, rounds: usize) {
    let faults = by_tier(EVERY_FAULT.to_vec(), round_of_faults().repeat(rounds));
    let orders_per_fault = by_tier(6, 42);
    let mut deployment = Deployment::start(example).await;
    deployment.run(&faults, orders_per_fault).await;
    assert_eq!(deployment.violations().await, Vec::<String>::new());
    let retried = deployment.sql().await.count("idempotency_keys WHERE attempts > 1").await;
    eprintln!(
        "{} orders, {retried} with several attempts, {} kills",
        faults.len() * orders_per_fault,
        deployment.kills
    );
}

#[tokio::test]
async fn fastapi_places_each_order_once() {
    // Twelve rounds add up to more than 10,000 orders and 200 kills.
    assert_exactly_once(Example::FastApi, 12).await;
}

#[tokio::test]
async fn django_places_each_order_once() {
    assert_exactly_once(Example::Django, 1).await;
}

#[tokio::test]
async fn express_places_each_order_once() {
    assert_exactly_once(Example::Express, 1).await;
}

#[tokio::test]
async fn control_without_token_check_places_duplicates() {
    let mut deployment = Deployment::start(Example::FastApi).await;
    deployment.sql().await.execute(REMOVE_TOKEN_CHECK).await;
    deployment.run(&[Fault::KillGatewaysMidTransaction], 1).await;
    deployment.sql().await.wait_for_any("(SELECT FROM orders OFFSET 1) AS duplicates").await;
    assert_eq!(deployment.violations().await.len(), 1);
}
