//! Places orders through two instances of each example, without a gateway, while they and PostgreSQL crash.

use std::sync::Arc;

use oncekey_testkit::{PostgresServer, by_tier};

use super::Sql;
use super::application::{Application, Example};
use super::load::Load;
use crate::server::{blocking, start_postgres};

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// Sends SIGKILL to the process that handles an instance's requests.
    Kill(usize),
    /// Blocks the instances' transactions, kills both instances, and unblocks the transactions.
    KillBothMidTransaction,
    CrashDatabase,
    RestartDatabase,
}

const EVERY_FAULT: [Fault; 5] =
    [Fault::KillBothMidTransaction, Fault::CrashDatabase, Fault::Kill(0), Fault::RestartDatabase, Fault::Kill(1)];

/// Returns 21 faults, which send SIGKILL 20 times.
fn round_of_faults() -> Vec<Fault> {
    EVERY_FAULT.into_iter().chain([Fault::Kill(0), Fault::Kill(1)].repeat(8)).collect()
}

struct Deployment {
    example: Example,
    // The instances are declared first, so that they stop before their database.
    instances: [Application; 2],
    postgres: Arc<PostgresServer>,
    load: Arc<Load>,
    kills: usize,
    database_restarts: usize,
}

impl Deployment {
    async fn start(example: Example) -> Self {
        let postgres = start_postgres("").await;
        let database = postgres.url("postgres");
        example.migrate(&database).await;
        let instances: [_; 2] = tokio::join!(example.start(&database), example.start(&database)).into();
        let load = Load::new(instances.each_ref().map(|instance| instance.address));
        Self { example, instances, postgres, load, kills: 0, database_restarts: 0 }
    }

    async fn sql(&self) -> Sql {
        Sql::connect(&self.postgres.url("postgres")).await
    }

    /// Injects each fault while a new batch of orders is in flight.
    async fn run(&mut self, faults: &[Fault], orders_per_fault: usize) {
        let load = Arc::clone(&self.load);
        load.run(async {
            for &fault in faults {
                self.inject(fault, orders_per_fault).await;
            }
        })
        .await;
    }

    async fn inject(&mut self, fault: Fault, orders: usize) {
        match fault {
            Fault::Kill(index) => {
                self.load.start_batch(orders).await;
                self.kill(index).await;
                self.instances[index].wait_until_serving().await;
            }
            Fault::KillBothMidTransaction => {
                let sql = self.sql().await;
                self.load.start_blocked_batch(&sql, orders).await;
                self.kill(0).await;
                self.kill(1).await;
                sql.execute("COMMIT").await;
                for instance in &self.instances {
                    instance.wait_until_serving().await;
                }
            }
            Fault::CrashDatabase => self.restart_database(orders, PostgresServer::crash).await,
            Fault::RestartDatabase => {
                self.restart_database(orders, |postgres| postgres.stop().and_then(|()| postgres.restart())).await;
            }
        }
    }

    async fn kill(&mut self, index: usize) {
        let instance = &mut self.instances[index];
        if self.example == Example::Express {
            instance.process.kill9().await.expect("SIGKILL");
            *instance = self.example.start_at(instance.address, &self.postgres.url("postgres"), &[]).await;
        } else {
            // gunicorn starts another worker.
            assert_eq!(instance.process.kill9_children().expect("SIGKILL"), 1);
        }
        self.kills += 1;
    }

    async fn restart_database(&mut self, orders: usize, restart: fn(&PostgresServer) -> std::io::Result<()>) {
        self.load.start_batch(orders).await;
        let postgres = Arc::clone(&self.postgres);
        blocking(move || restart(&postgres)).await.expect("restart PostgreSQL");
        self.database_restarts += 1;
    }
}

/// The default tier injects each kind of fault once. The full tier runs `rounds` rounds, each with 1,008 orders
/// and 20 kills.
async fn assert_exactly_once(example: Example, rounds: usize) {
    let (faults, orders_per_fault) = by_tier((EVERY_FAULT.to_vec(), 20), (round_of_faults().repeat(rounds), 48));
    let mut deployment = Deployment::start(example).await;
    deployment.run(&faults, orders_per_fault).await;

    let sql = deployment.sql().await;
    let Deployment { load, kills, database_restarts, .. } = &deployment;
    assert_eq!(load.violations(&sql, example).await, Vec::<String>::new());
    load.assert_records_are_completed(&sql).await;
    let (orders, failures) = (sql.count("orders").await, load.failures());
    assert!(failures > 0, "no fault interrupted a request");
    eprintln!("{orders} orders, {kills} kills, {database_restarts} database restarts, {failures} failed requests");
}

#[tokio::test]
async fn fastapi_places_each_order_once() {
    assert_exactly_once(Example::FastApiInWorker, 10).await;
}

#[tokio::test]
async fn django_places_each_order_once() {
    assert_exactly_once(Example::Django, 10).await;
}

#[tokio::test]
async fn express_places_each_order_once() {
    assert_exactly_once(Example::Express, 1).await;
}

#[tokio::test]
async fn control_without_the_package_places_duplicates() {
    const ORDERS: usize = 6;
    let mut deployment = Deployment::start(Example::UnprotectedFastApi).await;
    deployment.run(&[Fault::KillBothMidTransaction], ORDERS).await;
    let sql = deployment.sql().await;
    assert_eq!(deployment.load.violations(&sql, deployment.example).await.len(), ORDERS);
    assert!(usize::try_from(sql.count("orders").await).expect("a count") >= 2 * ORDERS);
}
