//! Random, overlapping faults on whole deployments, in the style of Jepsen. See "Chaos" in `docs/internals/testing.md`.
//!
//! A run consists of rounds. In each, [`clients`] place orders while every [store](stores), [node](nodes) and
//! network link suffers its own series of faults. Then the faults end, the nodes must recover, and the
//! [`checker`] compares what the clients saw with the upstream's ledger.

mod checker;
mod clients;
mod clock;
mod history;
mod nodes;
mod stores;

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use oncekey_store::GuaranteeLevel::{self, AtMostOnce, AtMostOnceUntilFailover, BestEffort, ExactlyOnce};
use tokio::time::sleep;

use self::checker::{Check, Report};
use self::clients::Clients;
use self::history::History;
use self::nodes::{Deployment, Service};
use self::stores::{Cluster, Memory, Postgres, Redis, Sentinel, Sqlite, Standby, Store};
use crate::exactly_once::application::Example;
use crate::server::blocking;

/// How long after the end of the faults every node must work again. Deadlines use the [`clock`].
const RECOVERY_TIME: Duration = Duration::from_secs(15);

/// How long after that every operation must have ended.
const SETTLING_TIME: Duration = Duration::from_secs(15);

/// Starts the store, and the server for `redis_lock` if there is one.
type StartStores = fn() -> std::io::Result<Vec<Arc<dyn Store>>>;

/// A deployment to test.
struct Topology {
    stores: StartStores,
    service: Service,
    /// Extra settings for the gateways.
    settings: &'static str,
    /// The level that the documentation promises. A run is held to it even if the nodes report a lower one.
    promise: GuaranteeLevel,
}

impl Topology {
    fn new(stores: StartStores, promise: GuaranteeLevel) -> Self {
        Self { stores, service: Service::Gateways, settings: "", promise }
    }

    async fn assert_survives(self) {
        let report = self.run().await;
        assert!(report.violations.is_empty(), "{report}");
        eprintln!("{report}");
    }

    /// Runs rounds until one fails or the time is up.
    async fn run(self) -> Report {
        let (seed, seconds) = (option("ONCEKEYTEST_CHAOS_SEED", 1), option("ONCEKEYTEST_CHAOS_SECONDS", 0));
        eprintln!("seed {seed}");
        let mut rng = Rng::with_seed(seed);
        let stores = blocking(self.stores).await.expect("start the stores");
        let mut deployment = Deployment::start(self.service, &stores, self.settings).await;
        let history = History::new();
        let clients = Clients::new(&deployment, &history);
        loop {
            let first_key = history.key_count();
            let mut slow_nodes = Vec::new();
            let mut client_rng = rng.fork();
            let round = async {
                inject_faults(&stores, &mut deployment, &history, &mut rng).await;
                tokio::select! {
                    nodes = deployment.wait_for_recovery(&history) => slow_nodes = nodes,
                    () = clients.probe() => {}
                }
            };
            clients.place_orders_during(round, &mut client_rng).await;
            let blocked = deployment.wait_for_records_to_end(&history).await;
            let is_last = history.now().as_secs() >= seconds;
            // A lost record shows only when its key is sent again.
            clients.retry(if is_last { 0 } else { first_key }, blocked.is_empty()).await;
            let report = checker::check(&history, &deployment.ledger().await, &self, &slow_nodes, &blocked);
            if is_last || !report.violations.is_empty() {
                return Report { seed, ..report };
            }
        }
    }
}

/// Reads an option of `cargo xtask chaos`.
#[expect(clippy::disallowed_methods, reason = "test-only variable")]
fn option(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |value| value.parse().expect(variable))
}

/// Gives each store each of its faults once, in a random order. Meanwhile, the nodes and links get random faults.
/// Returns when everything has been repaired.
async fn inject_faults(stores: &[Arc<dyn Store>], deployment: &mut Deployment, history: &History, rng: &mut Rng) {
    let is_over = Cell::new(false);
    let store_faults = join_all(stores.iter().map(|store| {
        let (store, history, mut rng) = (Arc::clone(store), history.clone(), rng.fork());
        blocking(move || stores::inject_faults(&*store, &history, &mut rng))
    }));
    let store_faults = async {
        // A store may have few faults of its own.
        let (results, ()) = tokio::join!(store_faults, sleep(Duration::from_secs(10)));
        is_over.set(true);
        results
    };
    let (results, ()) = tokio::join!(store_faults, deployment.inject_faults(history, rng, &is_over));
    results.into_iter().collect::<std::io::Result<()>>().expect("inject a store fault");
}

/// Returns a duration that is as likely to be shorter than the nodes' lease and timeouts as to be longer.
fn fault_duration(rng: &mut Rng) -> Duration {
    Duration::from_millis(rng.u64(100..4000))
}

macro_rules! topologies {
    ($($name:ident: $topology:expr;)*) => {$(
        #[tokio::test]
        #[ignore = "slow"]
        async fn $name() {
            $topology.assert_survives().await;
        }
    )*};
}

fn synchronous_postgres() -> std::io::Result<Vec<Arc<dyn Store>>> {
    Ok(vec![Postgres::start(Standby::Synchronous)?])
}

fn asynchronous_postgres() -> std::io::Result<Vec<Arc<dyn Store>>> {
    Ok(vec![Postgres::start(Standby::Asynchronous)?])
}

fn single_postgres() -> std::io::Result<Vec<Arc<dyn Store>>> {
    Ok(vec![Postgres::start(Standby::None)?])
}

fn pooled_postgres() -> std::io::Result<Vec<Arc<dyn Store>>> {
    Ok(vec![Postgres::start_behind_pooler()?])
}

fn postgres_behind_endpoint() -> std::io::Result<Vec<Arc<dyn Store>>> {
    Ok(vec![Postgres::start_behind_endpoint()?])
}

/// The reported level is lower, but `wait_replicas` covers each primary's only replica, so no claim may be lost.
fn with_replicated_claims(stores: StartStores) -> Topology {
    Topology { settings: "wait_replicas = 1", ..Topology::new(stores, AtMostOnce) }
}

fn exactly_once(service: Service) -> Topology {
    Topology { service, ..Topology::new(synchronous_postgres, ExactlyOnce) }
}

fn at_most_once(service: Service) -> Topology {
    Topology { service, ..Topology::new(synchronous_postgres, AtMostOnce) }
}

topologies! {
    sqlite: Topology::new(|| Ok(vec![Sqlite::create()?]), AtMostOnce);
    postgres_sync: Topology::new(synchronous_postgres, AtMostOnce);
    postgres_async: Topology::new(asynchronous_postgres, AtMostOnceUntilFailover);
    pgbouncer: Topology::new(pooled_postgres, AtMostOnce);
    redis_lock: Topology::new(|| Ok(vec![Postgres::start(Standby::None)?, Redis::start_for_locks()?]), AtMostOnce);
    redis: Topology::new(|| Ok(vec![Redis::start()?]), AtMostOnceUntilFailover);
    sentinel: with_replicated_claims(|| Ok(vec![Sentinel::start()?]));
    cluster: with_replicated_claims(|| Ok(vec![Cluster::start()?]));
    transactional: exactly_once(Service::TransactionalRoute);
    fastapi: exactly_once(Service::Instances(Example::FastApiInWorker));
    django: exactly_once(Service::Instances(Example::Django));
    fastapi_at_most_once: at_most_once(Service::Instances(Example::AtMostOnceFastApi));
    django_at_most_once: at_most_once(Service::Instances(Example::AtMostOnceDjango));
    fastapi_resumable: exactly_once(Service::Instances(Example::ResumableFastApi));
    django_resumable: exactly_once(Service::Instances(Example::ResumableDjango));
    django_atomic_requests: exactly_once(Service::Instances(Example::AtomicRequestsDjango));
    // node-postgres cannot choose between two hosts.
    express: Topology { stores: single_postgres, ..exactly_once(Service::Instances(Example::Express)) };
    axum: Topology { stores: postgres_behind_endpoint, ..exactly_once(Service::Instances(Example::Axum)) };
    axum_pgbouncer: Topology { stores: pooled_postgres, ..exactly_once(Service::Instances(Example::AxumBehindPooler)) };
}

#[tokio::test]
#[ignore = "slow"]
async fn control_sharing_no_store() {
    let topology = Topology::new(|| Ok(vec![Arc::new(Memory)]), BestEffort);
    topology.run().await.assert_caught(&[Check::OneExecution, Check::EqualReplays]);
}

/// No order fits in the size limit.
#[tokio::test]
#[ignore = "slow"]
async fn control_refusing_every_order() {
    let settings = "defaults.max_request_size = '1B'";
    let topology = Topology { settings, ..Topology::new(|| Ok(vec![Arc::new(Memory)]), BestEffort) };
    topology.run().await.assert_caught(&[Check::NoKeyIsBlocked, Check::NodesRecover]);
}

#[tokio::test]
#[ignore = "slow"]
async fn control_promising_too_much() {
    Topology::new(asynchronous_postgres, AtMostOnce).run().await.assert_caught(&[Check::OneExecution]);
}

#[tokio::test]
#[ignore = "slow"]
async fn control_without_the_package() {
    let topology =
        Topology { stores: single_postgres, ..exactly_once(Service::Instances(Example::UnprotectedFastApi)) };
    topology.run().await.assert_caught(&[Check::OneExecution, Check::EqualReplays]);
}
