//! Runs the scenario from the README.

use std::process::Command;

use oncekey_testkit::{Client, Process};
use oncekey_verify::{Status, Verifier};

#[tokio::test]
async fn order_is_placed_once() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_example-hyper"));
    let process = Process::start(command.arg("127.0.0.1:0")).unwrap();
    let line = process.stderr().wait_for("listening on http://").await.unwrap();
    let client = Client::new(line.rsplit('/').next().unwrap().parse().unwrap());
    for (key, order, replayed) in [("order-7", 1, false), ("order-7", 1, true), ("order-8", 2, false)] {
        let response = client.post("/orders", "acc-1", key, "tea").await.unwrap();
        assert_eq!(response.is_replay(), replayed, "{key}");
        assert_eq!(response.body, format!("order {order} placed\n"));
    }
}

#[tokio::test]
async fn example_passes_verify() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_example-hyper"));
    let process = Process::start(command.arg("127.0.0.1:0")).unwrap();
    let line = process.stderr().wait_for("listening on http://").await.unwrap();
    let address = line.rsplit('/').next().unwrap();
    let report = Verifier::builder(format!("http://{address}/orders")).build().unwrap().run().await;
    assert_eq!((report.checks[0].status, report.count(Status::Fail)), (Status::Pass, 0), "{report}");
}
