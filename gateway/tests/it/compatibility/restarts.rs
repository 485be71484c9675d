//! Rolling restarts of three replicas under load, as described in `docs/gateway/deployment.md`.
//!
//! The full tier sends over 10,000 keyed requests to each framework. The default tier sends about 200 to Express.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use futures_util::future::join_all;
use oncekey_testkit::{Client, TestRequest, TestResponse, by_tier, free_address};
use tokio::sync::Notify;

use super::applications::{Application, Framework, stop};
use super::docs::{assert_table, example};
use crate::gateway::harness::{self, Gateway, UPSTREAM_FROM_SETTINGS, assert_problem};

const REPLICAS: usize = 3;
const CLIENTS: usize = 8;
/// Removing, restarting and adding a replica each happen during one batch of requests.
const BATCHES: usize = 3 * REPLICAS;
/// Requests per client and batch in the full tier, chosen so that the total just exceeds 10,000.
const FULL_REQUESTS_PER_CLIENT: usize = 139;

/// Returns the guide's configuration for these replicas.
fn settings(replicas: impl IntoIterator<Item = SocketAddr>) -> String {
    let urls: Vec<_> = replicas.into_iter().map(|address| format!("http://{address}")).collect();
    let documented = example("gateway/deployment", "Shared gateways", "toml");
    let (_documented_replicas, other_settings) = documented.split_once(']').expect("a list of replicas");
    format!("upstream = {urls:?}{other_settings}")
}

/// Returns an order with the credential that the guide's scope needs.
fn order(key: &str) -> TestRequest {
    harness::order(key).header("authorization", "key")
}

/// Clients that send each key once and never retry.
struct Load {
    gateway: SocketAddr,
    responses: RefCell<BTreeMap<String, TestResponse>>,
}

impl Load {
    /// Runs `step` in the middle of a batch of requests, and waits for both.
    async fn during<T>(&self, step: impl Future<Output = T>) -> T {
        let batch = self.responses.borrow().len();
        let requests = by_tier(3, FULL_REQUESTS_PER_CLIENT);
        let under_way = &Notify::new();
        let clients = (0..CLIENTS).map(|index| async move {
            let client = Client::new(self.gateway);
            for number in 0..requests {
                if number == requests / 3 {
                    under_way.notify_one();
                }
                let key = format!("order-{batch}-{index}-{number}");
                let response = client.call(&order(&key)).await.expect("response");
                self.responses.borrow_mut().insert(key, response);
            }
        });
        let step = async {
            under_way.notified().await;
            step.await
        };
        let (_, output) = tokio::join!(join_all(clients), step);
        output
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Restart {
    /// Each replica is removed from the gateway's configuration before it stops.
    Drained,
    /// The gateway still sends requests to a replica while it stops.
    Undrained,
}

/// Restarts each replica, asserts that no key executed twice, and returns the number of unknown outcomes.
async fn rolling_restart(framework: Framework, mode: Restart) -> usize {
    let application = Application::new(framework);
    let addresses = [(); REPLICAS].map(|()| free_address().expect("allocate port"));
    let old = join_all(addresses.map(|address| application.start_replica(address))).await;
    let mut gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &settings(addresses)).await;
    let load = Load { gateway: gateway.address, responses: RefCell::default() };
    let mut new = Vec::new();
    for (replica, address) in old.into_iter().zip(addresses) {
        let listed = addresses.into_iter().filter(|other| mode == Restart::Undrained || *other != address);
        load.during(gateway.reload(&settings(listed))).await;
        let restart = async {
            stop(replica).await;
            application.start_replica(address).await
        };
        new.push(load.during(restart).await);
        load.during(gateway.reload(&settings(addresses))).await;
    }

    let (succeeded, failed): (Vec<_>, Vec<_>) =
        load.responses.take().into_iter().partition(|(_, response)| response.status == 200);
    let retries = join_all(failed.iter().map(|(key, _)| gateway.send(&order(key)))).await;
    join_all(new.into_iter().map(stop)).await;
    for response in failed.iter().map(|(_, response)| response).chain(&retries) {
        assert_problem(response, 504, "outcome-unknown");
    }
    let log = application.log();
    let executed: BTreeSet<_> = log.lines().collect();
    assert_eq!(executed.len(), log.lines().count(), "a key executed twice");
    assert!(succeeded.iter().all(|(key, _)| executed.contains(key.as_str())));
    eprintln!("{framework:?}, {mode:?}, succeeded: {}, unknown: {}", succeeded.len(), failed.len());
    failed.len()
}

fn frameworks() -> Vec<Framework> {
    by_tier(vec![Framework::Express], Framework::ALL.to_vec())
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn drained_restart_causes_no_duplicate_and_no_error() {
    for framework in frameworks() {
        assert_eq!(Box::pin(rolling_restart(framework, Restart::Drained)).await, 0, "{framework:?}");
    }
    let requests = (BATCHES * CLIENTS * FULL_REQUESTS_PER_CLIENT).to_string();
    let row = |framework: Framework| {
        let (name, _) = framework.name_and_packages();
        [name, &requests, "0", "0", "0"].map(str::to_owned).to_vec()
    };
    assert_table(
        &["Application", "Requests", "Duplicates", "Unknown outcomes", "Client errors"],
        Framework::ALL.map(row),
    );
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn undrained_restart_affects_only_requests_in_flight() {
    for framework in frameworks() {
        let unknown = Box::pin(rolling_restart(framework, Restart::Undrained)).await;
        // A stopping server closes its idle connections and its listener at different moments, so each
        // restart can interrupt two requests of each client.
        assert!(unknown <= 2 * CLIENTS * REPLICAS, "{framework:?}: {unknown}");
    }
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn request_on_a_killed_replica_does_not_move_to_another() {
    let application = Application::new(Framework::Express);
    let (first, second) = (free_address().unwrap(), free_address().unwrap());
    let mut killed = application.start_replica(second).await;
    let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &settings([first, second])).await;
    // The application blocks the key `slow` until `finish`.
    let interrupted = gateway.send_in_background(&order("slow"));
    application.wait_for_execution("slow").await;
    let _survivor = application.start_replica(first).await;
    killed.kill9().await.unwrap();
    application.finish("slow");
    assert_problem(&interrupted.await, 504, "outcome-unknown");
    assert_eq!(application.executions("slow"), 1);

    // Negative control: the log shows a request that does reach a second replica.
    Client::new(first).call(&order("slow")).await.unwrap();
    assert_eq!(application.executions("slow"), 2);
}
