//! Runs the scenario from the README.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use oncekey_testkit::{Client, Process, TempDir, TestRequest};
use oncekey_verify::{Status, Verifier};

async fn start(dir: &Path) -> (Process, Client) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_example-axum"));
    let process = Process::start(command.arg("127.0.0.1:0").arg(dir.join("orders.db"))).unwrap();
    let line = process.stderr().wait_for("listening on http://").await.unwrap();
    let address: SocketAddr = line.rsplit('/').next().unwrap().parse().unwrap();
    (process, Client::new(address))
}

#[tokio::test]
async fn order_is_placed_once_across_restart() {
    let dir = TempDir::new().unwrap();
    let (mut process, client) = start(dir.path()).await;
    let first = client.post("/orders", "acc-1", "order-7", "tea").await.unwrap();
    assert!(first.body.starts_with(b"order 1 placed by attempt 1 of "), "{first:?}");
    assert_eq!((first.status.as_u16(), first.is_replay()), (201, false));
    let retry = client.post("/orders", "acc-1", "order-7", "tea").await.unwrap();
    assert_eq!(retry.status, first.status);
    assert!(retry.is_replay());
    assert_eq!(retry.body, first.body);
    let other = client.post("/orders", "acc-1", "order-7", "coffee").await.unwrap();
    assert_eq!((other.status.as_u16(), other.problem()), (409, Some("key-reused")));
    let keyless = client.call(&TestRequest::post("/orders")).await.unwrap();
    assert_eq!(&keyless.body[..], b"order 2 placed\n");

    process.kill9().await.unwrap();
    let (_process, client) = start(dir.path()).await;
    let after_restart = client.post("/orders", "acc-1", "order-7", "tea").await.unwrap();
    assert_eq!((after_restart.is_replay(), &after_restart.body), (true, &first.body));
}

#[tokio::test]
async fn example_passes_verify() {
    let dir = TempDir::new().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_example-axum"));
    let process = Process::start(command.arg("127.0.0.1:0").arg(dir.path().join("orders.db"))).unwrap();
    let line = process.stderr().wait_for("listening on http://").await.unwrap();
    let address = line.rsplit('/').next().unwrap();
    let report = Verifier::builder(format!("http://{address}/orders")).build().unwrap().run().await;
    assert_eq!((report.checks[0].status, report.count(Status::Fail)), (Status::Pass, 0), "{report}");
}
