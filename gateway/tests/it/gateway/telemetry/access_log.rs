//! The `access_log` setting.

use oncekey_testkit::TestRequest;
use serde_json::{Value, json};

use crate::gateway::harness::{order, setup};

#[tokio::test]
async fn each_request_is_logged_once_with_its_outcome() {
    let (_upstream, mut gateway) = setup("").await;
    gateway.send(&order("not-logged")).await;
    gateway.reload("access_log = true\n").await;
    let first = gateway.send(&order("k")).await;
    gateway.send(&order("k")).await;
    gateway.send(&order("k").json("{}")).await;
    gateway.send(&order("lost").header("x-test-cut", "fin")).await;
    gateway.send(&TestRequest::post("/orders").json("{}")).await;
    gateway.send(&TestRequest::post("/orders").key("k").json("{}")).await;

    gateway.terminate().await;
    let log = gateway.process.stderr().wait_for_eof().await;
    let lines = log.iter().filter(|line| line.contains("oncekey::access"));
    let lines: Vec<Value> = lines.map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let actual: Value = lines.iter().map(|line| json!([line["outcome"], line["status"], line["problem"]])).collect();
    let expected = json!([
        ["executed", 201, null],
        ["replayed", 201, null],
        ["key_reused", 409, "key-reused"],
        ["unknown", 504, "outcome-unknown"],
        ["no_key", 201, null],
        ["rejected", 400, "scope-missing"],
    ]);
    assert_eq!(actual, expected);
    assert_eq!(lines[0]["operation_id"], first.header("oncekey-operation-id").expect("operation ID"));
    assert_eq!([&lines[0]["method"], &lines[0]["route"]], ["POST", "*"]);
}
