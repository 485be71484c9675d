//! Places orders, some of them queued, through the FastAPI example while the application, two gateways
//! and PostgreSQL crash and pause.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use oncekey_testkit::{PostgresServer, Process, by_tier, free_address};
use tokio::time::sleep;

use super::Sql;
use super::application::{Application, Example};
use super::load::Load;
use crate::gateway::harness::Gateway;
use crate::server::{blocking, start_postgres};

/// A short lease, so that takeovers happen quickly. It may also expire on a busy machine, which is
/// harmless: the assertions must hold under that fault too.
const LEASE: &str = "lease = \"1s\"\n";
const LONGER_THAN_LEASE: Duration = Duration::from_millis(1300);

/// Breaks `oncekey.complete` for the negative control, so that a replaced attempt can still commit.
const REMOVE_TOKEN_CHECK: &str = "DO $$ BEGIN \
    EXECUTE replace(pg_get_functiondef('oncekey.complete'::regproc), 'IF NOT FOUND THEN', 'IF false THEN'); END $$";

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

struct Deployment {
    postgres: Arc<PostgresServer>,
    application: Application,
    gateways: [Gateway; 2],
    load: Arc<Load>,
    kills: usize,
}

async fn start_application(postgres: &PostgresServer, address: SocketAddr) -> Application {
    // The application contacts its gateway only to look up an order, which these tests do not do.
    let environment = [("GATEWAY_URL", "http://gateway.invalid")];
    Example::FastApi.start_at(address, &postgres.url("postgres"), &environment).await
}

async fn start_gateway(postgres: &PostgresServer, upstream: SocketAddr) -> Gateway {
    let settings = format!("{LEASE}{}", Example::FastApi.read("oncekey.toml"));
    Gateway::on_store(&postgres.url("postgres"), &format!("http://{upstream}"), &settings).await
}

impl Deployment {
    async fn start() -> Self {
        let (postgres, address) = (start_postgres("").await, free_address().expect("allocate port"));
        let application = start_application(&postgres, address).await;
        let gateways = [start_gateway(&postgres, address).await, start_gateway(&postgres, address).await];
        let load = Load::with_queued_orders(gateways.each_ref().map(|gateway| gateway.address));
        Self { postgres, application, gateways, load, kills: 0 }
    }

    async fn sql(&self) -> Sql {
        Sql::connect(&self.postgres.url("postgres")).await
    }

    /// Injects each fault while a new batch of orders is in flight.
    async fn run(&mut self, faults: &[Fault], orders_per_fault: usize) {
        let load = Arc::clone(&self.load);
        load.run(async {
            for &fault in faults {
                // `KillGatewaysMidTransaction` starts its batch itself, after it has locked the table.
                if !matches!(fault, Fault::KillGatewaysMidTransaction) {
                    load.start_batch(orders_per_fault).await;
                }
                self.inject(fault, orders_per_fault).await;
            }
        })
        .await;
    }

    async fn inject(&mut self, fault: Fault, orders_per_fault: usize) {
        match fault {
            Fault::KillApplication => {
                self.application.process.kill9().await.expect("SIGKILL");
                self.kills += 1;
                self.application = start_application(&self.postgres, self.application.address).await;
            }
            Fault::KillGateway(index) => self.kill_gateway(index).await,
            Fault::PauseApplication => pause(&mut self.application.process).await,
            Fault::PauseGateway(index) => pause(&mut self.gateways[index].process).await,
            Fault::CrashDatabase => {
                let postgres = Arc::clone(&self.postgres);
                blocking(move || postgres.crash()).await.expect("crash PostgreSQL");
            }
            Fault::KillGatewaysMidTransaction => {
                let sql = self.sql().await;
                self.load.start_blocked_batch(&sql, orders_per_fault).await;
                self.kill_gateway(0).await;
                self.kill_gateway(1).await;
                sql.wait_for_any("oncekey.idempotency_keys WHERE status = 'processing' AND attempts > 1").await;
                sql.execute("COMMIT").await;
            }
        }
    }

    async fn kill_gateway(&mut self, index: usize) {
        self.gateways[index].process.kill9().await.expect("SIGKILL");
        self.kills += 1;
        self.gateways[index] = start_gateway(&self.postgres, self.application.address).await;
        self.load.set_server(index, self.gateways[index].address);
    }

    async fn violations(&self) -> Vec<String> {
        let sql = self.sql().await;
        self.load.assert_records_are_completed(&sql).await;
        self.load.violations(&sql, Example::FastApi).await
    }
}

async fn pause(process: &mut Process) {
    process.pause().expect("SIGSTOP");
    sleep(LONGER_THAN_LEASE).await;
    process.resume().expect("SIGCONT");
}

/// The default tier injects each kind of fault once, with 6 orders per fault. The full tier runs
/// 12 rounds of 20 faults with 42 orders each, which is more than 10,000 orders and 200 kills.
#[tokio::test]
async fn fastapi_places_each_order_once() {
    let faults = by_tier(EVERY_FAULT.to_vec(), round_of_faults().repeat(12));
    let orders_per_fault = by_tier(6, 42);
    let mut deployment = Deployment::start().await;
    deployment.run(&faults, orders_per_fault).await;
    assert_eq!(deployment.violations().await, Vec::<String>::new());
    assert!(deployment.load.queued() > 0);
    let retried = deployment.sql().await.count("oncekey.idempotency_keys WHERE attempts > 1").await;
    eprintln!(
        "{} orders, {} queued, {retried} with several attempts, {} kills",
        faults.len() * orders_per_fault,
        deployment.load.queued(),
        deployment.kills
    );
}

#[tokio::test]
async fn control_without_token_check_places_duplicates() {
    let mut deployment = Deployment::start().await;
    deployment.sql().await.execute(REMOVE_TOKEN_CHECK).await;
    deployment.run(&[Fault::KillGatewaysMidTransaction], 1).await;
    deployment.sql().await.wait_for_any("(SELECT FROM orders OFFSET 1) AS duplicates").await;
    assert_eq!(deployment.violations().await.len(), 1);
}
