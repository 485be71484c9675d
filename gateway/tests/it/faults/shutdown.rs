//! Graceful shutdown on SIGTERM. Running operations are finished and recorded. Those that exceed
//! `shutdown_timeout` are marked unknown immediately.
//!
//! The `x-test-gate` header keeps a request running at the upstream until the test opens the gate, so that
//! the signal arrives during execution. The keys are retried on a new process.

use std::time::Duration;

use futures_util::future::join_all;
use oncekey_testkit::{Client, RawClient, TEST_TIMEOUT, wait_until};
use tokio::net::TcpStream;

use super::fixture::{Fixture, Gateway, GatewayBuilder, Records};
use super::history::{Stats, assert_caught};

const KEYS: [&str; 4] = ["one", "two", "three", "four"];

/// The lease outlasts the test, so a record is unknown only if it was explicitly marked.
fn configure(fixture: &Fixture) -> GatewayBuilder {
    fixture.gateway().set("node_lease", "1h").set("duplicate_wait", "100ms")
}

async fn wait_for_listener_close(gateway: &Gateway) {
    wait_until("the listener to close", async || TcpStream::connect(gateway.address).await.err()).await;
}

/// Retries every key on a new process.
async fn retry_all(fixture: &Fixture) -> Result<Stats, String> {
    let successor = configure(fixture).start().await;
    for _ in 0..2 {
        join_all(KEYS.map(|key| fixture.send(successor.address, key, &[]))).await;
    }
    fixture.check(&successor.records().await)
}

/// Sends SIGTERM while requests are running, then lets them finish if the gateway `waits` for them.
async fn drain(waits: bool) -> Result<Stats, String> {
    let fixture = Fixture::new().await;
    let mut gateway = configure(&fixture).set("shutdown_timeout", if waits { "70s" } else { "0s" }).start().await;
    let address = gateway.address;
    let requests = KEYS.map(|key| fixture.send(address, key, &[("x-test-gate", "response")]));
    let shutdown = async {
        fixture.upstream.wait_for_requests(4).await;
        gateway.process.terminate().expect("signal process");
        if !waits {
            return gateway.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
        }
        gateway.wait_for_status("/readyz", 503).await;
        gateway.wait_for_status("/healthz", 200).await;
        wait_for_listener_close(&gateway).await;
        fixture.upstream.open_gate("response");
        gateway.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit")
    };
    let (_, exit) = tokio::join!(join_all(requests), shutdown);
    assert_eq!(exit.code(), Some(0));
    let records = fixture.records();
    let completed = KEYS.iter().filter(|key| records.state(key) == "completed").count();
    let stats = retry_all(&fixture).await?;
    if completed == KEYS.len() {
        Ok(stats)
    } else {
        Err(format!("only {completed} of 4 outcomes were recorded before exit"))
    }
}

#[tokio::test]
async fn shutdown_finishes_running_requests() {
    let stats = drain(true).await.expect("history should be consistent");
    assert_eq!(stats.executions, 4);
    assert_eq!(stats.completed, 4);
    assert_eq!(stats.no_response, 0);
}

#[tokio::test]
async fn control_exiting_without_drain() {
    assert_caught(drain(false).await, "only 0 of 4 outcomes");
}

/// Sends SIGTERM while requests are running that never finish.
async fn exceed_shutdown_timeout() -> Result<Stats, String> {
    let fixture = Fixture::new().await;
    let mut gateway = configure(&fixture).set("shutdown_timeout", "1s").start().await;
    let address = gateway.address;
    let requests = KEYS.map(|key| fixture.send(address, key, &[("x-test-gate", "never")]));
    let shutdown = async {
        fixture.upstream.wait_for_requests(4).await;
        gateway.process.terminate().expect("signal process");
        gateway.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit")
    };
    let (_, exit) = tokio::join!(join_all(requests), shutdown);
    assert_eq!(exit.code(), Some(0));
    check_all_unknown(&fixture.records())?;
    gateway.process.stderr().wait_for("\"cut_executions\":4").await.expect("interrupted executions should be logged");
    retry_all(&fixture).await
}

fn check_all_unknown(records: &Records) -> Result<(), String> {
    match KEYS.iter().find(|key| records.state(key) != "unknown") {
        Some(key) => Err(format!("{key} is {} after shutdown", records.state(key))),
        None => Ok(()),
    }
}

#[tokio::test]
async fn shutdown_timeout_marks_running_operations_unknown() {
    let stats = exceed_shutdown_timeout().await.expect("history should be consistent");
    // Clients get a response before their connections close.
    assert_eq!(stats.executions, 4);
    assert_eq!(stats.unknown, 4);
    assert_eq!(stats.no_response, 0);
}

#[tokio::test]
async fn second_sigterm_exits_immediately() {
    let fixture = Fixture::new().await;
    let mut gateway = fixture.gateway().start().await;
    let address = gateway.address;
    let requests = KEYS.map(|key| fixture.send(address, key, &[("x-test-gate", "never")]));
    let shutdown = async {
        fixture.upstream.wait_for_requests(4).await;
        gateway.process.terminate().expect("signal process");
        gateway.wait_for_status("/readyz", 503).await;
        wait_for_listener_close(&gateway).await;
        gateway.process.terminate().expect("signal process");
        // Well below the default `shutdown_timeout` of 70 seconds.
        gateway.process.wait_for_exit(Duration::from_secs(10)).await.expect("process should exit immediately")
    };
    let (_, exit) = tokio::join!(join_all(requests), shutdown);
    assert_eq!(exit.code(), Some(1));
    let successor = fixture.gateway().start().await;
    for _ in 0..2 {
        join_all(KEYS.map(|key| fixture.send(successor.address, key, &[]))).await;
    }
    let stats = fixture.check(&successor.records().await).expect("history should be consistent");
    assert_eq!((stats.executions, stats.unknown), (4, 4));
}

#[tokio::test]
async fn accepts_connections_during_shutdown_delay() {
    let fixture = Fixture::new().await;
    let mut gateway = configure(&fixture).set("shutdown_delay", "3s").start().await;
    gateway.process.terminate().expect("signal process");
    gateway.wait_for_status("/readyz", 503).await;
    let response = fixture.send(gateway.address, KEYS[0], &[]).await.expect("a new connection is served");
    assert_eq!(response.status, 201);
    wait_for_listener_close(&gateway).await;
    let exit = gateway.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
    assert_eq!(exit.code(), Some(0));
}

#[tokio::test]
async fn idle_connections_do_not_delay_shutdown() {
    let fixture = Fixture::new().await;
    let mut gateway = configure(&fixture).start().await;
    let kept_alive = Client::new(gateway.address);
    fixture.history.send_on(&kept_alive, KEYS[0], &[]).await.expect("response");
    let _idle = RawClient::connect(gateway.address).await.expect("connect");
    gateway.process.terminate().expect("signal process");
    let exit = gateway.process.wait_for_exit(Duration::from_secs(10)).await.expect("process should exit");
    assert_eq!(exit.code(), Some(0));
}
