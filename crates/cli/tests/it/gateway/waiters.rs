//! Many duplicates of one slow request all get its response without delaying other keys.

use std::io;
use std::time::Duration;

use oncekey_testkit::{CountingUpstream, TestRequest, TestResponse, raise_open_files};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::harness::{Gateway, order};

fn spawn(gateway: &Gateway, clients: &mut JoinSet<io::Result<TestResponse>>, call: &TestRequest) {
    let (client, call) = (gateway.client(), call.clone());
    clients.spawn(async move { client.call(&call).await });
}

async fn next(clients: &mut JoinSet<io::Result<TestResponse>>) -> TestResponse {
    clients.join_next().await.expect("client").expect("join task").expect("response")
}

/// Sends a slow request and `waiters + 1` duplicates. Asserts that one gets an in-progress response
/// and returns the remaining clients.
async fn fill_waiters(
    gateway: &Gateway,
    upstream: &CountingUpstream,
    waiters: usize,
) -> JoinSet<io::Result<TestResponse>> {
    let mut clients = JoinSet::new();
    let slow = order("slow").header("x-test-gate", "slow");
    let before = upstream.total();
    spawn(gateway, &mut clients, &slow);
    upstream.wait_for_requests(before + 1).await;
    for _ in 0..=waiters {
        spawn(gateway, &mut clients, &slow);
    }
    let overflow = next(&mut clients).await;
    assert_eq!((overflow.status.as_u16(), overflow.problem()), (202, Some("in-progress")));
    assert_eq!(overflow.header("retry-after"), Some("2"));
    let body = overflow.json();
    assert_eq!((&body["detail"], &body["status"]), (&"Processing".into(), &"processing".into()));
    assert_eq!(body["operation_id"].as_str(), overflow.header("oncekey-operation-id"));
    clients
}

/// Releases the slow request and asserts one original response, replayed to all other clients.
async fn release_and_check(mut clients: JoinSet<io::Result<TestResponse>>, upstream: &CountingUpstream) {
    upstream.open_gate("slow");
    let (mut originals, mut bodies) = (0, Vec::new());
    let waiting = clients.len();
    while !clients.is_empty() {
        let response = next(&mut clients).await;
        assert_eq!(response.status, 201, "{response:?}");
        originals += usize::from(!response.is_replay());
        bodies.push(response.body);
    }
    assert_eq!((originals, bodies.len()), (1, waiting));
    bodies.dedup();
    assert_eq!(bodies.len(), 1);
    assert_eq!(upstream.executions("acc-1", "slow"), 1);
}

#[tokio::test]
async fn default_waiter_limit_is_64() {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start(&upstream.url(), "[defaults]\nwait = \"50s\"\n").await;
    let clients = fill_waiters(&gateway, &upstream, 64).await;
    assert_eq!(clients.len(), 65);
    release_and_check(clients, &upstream).await;
    gateway.stop().await;
}

/// Sends unique keys on four connections and returns the sorted latencies.
async fn measure_other_keys(gateway: &Gateway, name: &str) -> Vec<Duration> {
    let mut workers = JoinSet::new();
    for worker in 0..4 {
        let (client, name) = (gateway.client(), name.to_owned());
        workers.spawn(async move {
            let mut latencies = Vec::new();
            for number in 0..100 {
                let start = Instant::now();
                let response = client.call(&order(&format!("{name}-{worker}-{number}"))).await.expect("response");
                latencies.push(start.elapsed());
                assert_eq!((response.status.as_u16(), response.is_replay()), (201, false), "{response:?}");
            }
            latencies
        });
    }
    let mut latencies = workers.join_all().await.concat();
    latencies.sort_unstable();
    latencies
}

#[tokio::test]
async fn waiters_do_not_block_other_keys() {
    raise_open_files().expect("raise open file limit");
    let upstream = CountingUpstream::start().await;
    let settings = "[defaults]\nmax_waiters = 500\nwait = \"50s\"\n";
    let gateway = Gateway::start(&upstream.url(), settings).await;
    let baseline = measure_other_keys(&gateway, "without").await;
    let clients = fill_waiters(&gateway, &upstream, 500).await;
    assert_eq!(clients.len(), 501);
    let loaded = measure_other_keys(&gateway, "with").await;
    let percentile = |latencies: &[Duration], percent: usize| latencies[latencies.len() * percent / 100];
    for (name, latencies) in [("without waiters", &baseline), ("with 500 waiters", &loaded)] {
        eprintln!("other keys {name}: p50 {:?}, p99 {:?}", percentile(latencies, 50), percentile(latencies, 99));
    }
    release_and_check(clients, &upstream).await;
    assert_eq!(upstream.total(), 801, "each other key executed once");
    gateway.stop().await;
}
