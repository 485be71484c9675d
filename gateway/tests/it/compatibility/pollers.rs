//! Follows a slow payment with azure-core's poller, which knows nothing about oncekey.

use std::process::Command;

use futures_util::future::join_all;
use oncekey_testkit::{Process, python};

use super::docs::example;
use crate::gateway::harness::setup;

const POLLER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compatibility/azure_poller.py");

#[tokio::test]
#[ignore = "runs third-party software"]
async fn standard_poller_reports_the_result_of_the_payment() {
    let routes = example("gateway/async-operations", "Slow requests and polling", "toml");
    let defaults = "[defaults]\nscope = ['authorization']";
    let (upstream, gateway) = setup(&format!("{routes}{defaults}")).await;
    let cases = [
        ("paid", "201", "Succeeded 201"),
        ("declined", "402", "Failed 402"),
        ("failed", "429", "Failed 429"),
        ("released", "401", "Failed 404"),
        ("unknown", "502", "Failed 504"),
        ("moved", "307", "Failed 404"),
        ("moved-permanently", "308", "Failed 404"),
        ("see-other", "303", "Succeeded 200"),
    ];
    let payments = cases.iter().map(async |&(key, upstream_status, expected)| {
        let mut command = Command::new(python().expect("Python"));
        command.args([POLLER, &format!("http://{}", gateway.address), key, upstream_status]);
        let poller = Process::start(&mut command).expect("start Python");
        assert_eq!(poller.stdout().wait_for("GET").await.expect("a poll"), "GET 202", "{key}");
        upstream.open_gate(key);
        assert_eq!(poller.stdout().wait_for("result:").await.expect("a result"), format!("result: {expected}"));
    });
    join_all(payments).await;
    // Only the 303 is followed with a GET.
    assert_eq!(upstream.requests().len(), cases.len() + 1);
}
