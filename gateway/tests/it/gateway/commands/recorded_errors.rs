//! A payment that charged and then failed is found and resolved, and every node gives the new outcome.

use oncekey_testkit::{CountingUpstream, Process, TEST_TIMEOUT, TestRequest, node, scratch_dir, wait_until};

use crate::command::{stderr, stdout};
use crate::gateway::harness::{Gateway, order};
use crate::gateway::stores::encryption::{KEY_1, KEY_1_CONFIG};
use crate::server::{RedisVariant, postgres_url, redis};

fn payment() -> TestRequest {
    order("charged").header("x-test-status", "500")
}

/// Records a success and a 500 on two nodes, which have both replayed the 500.
async fn nodes_with_an_error(store: &str, upstream: &CountingUpstream, settings: &str) -> [Gateway; 2] {
    let first = Gateway::on_store_with_env(&[KEY_1], store, &upstream.url(), settings).await;
    let second = first.start_peer_with_env(&[KEY_1], &upstream.url(), settings).await;
    assert!(first.send(&order("paid")).await.status.is_success());
    assert_eq!(first.send(&payment()).await.status, 500);
    for node in [&first, &second] {
        let replay = node.send(&payment()).await;
        assert_eq!((replay.status.as_u16(), replay.is_replay()), (500, true));
    }
    // Each node counts its replay, and the first one has also counted the error when it recorded it.
    first.wait_for_metric("oncekey_recorded_errors_total 2").await;
    second.wait_for_metric("oncekey_recorded_errors_total 1").await;
    [first, second]
}

async fn assert_retries_get_the_order(nodes: &[Gateway; 2], upstream: &CountingUpstream) {
    for node in nodes {
        let retry = async || Some(node.send(&payment()).await).filter(|retry| retry.status != 500);
        let retry = wait_until("the replay cache to expire", retry).await;
        assert_eq!((retry.status.as_u16(), retry.is_replay(), &retry.body[..]), (201, true, &br#"{"id":7}"#[..]));
    }
    assert_eq!(upstream.executions("acc-1", "charged"), 1);
}

#[tokio::test]
async fn command_resolves_a_recorded_error_on_every_store() {
    let directory = scratch_dir().expect("create directory");
    let response = directory.path().join("response.json");
    std::fs::write(&response, r#"{"status":201,"body":{"id":7}}"#).expect("write file");
    let sqlite = format!("sqlite:{}", directory.path().join("oncekey.db").display());
    for (store, settings) in
        [(sqlite, ""), (postgres_url().await, ""), (redis(RedisVariant::Redis).await, KEY_1_CONFIG)]
    {
        let upstream = CountingUpstream::start().await;
        let nodes = nodes_with_an_error(&store, &upstream, settings).await;
        let run = |arguments: &[&str]| nodes[0].run_cli_with_env(&[KEY_1], arguments);

        let listing = stdout(&run(&["records", "list", "--status", "5xx"])).to_string();
        let rows: Vec<Vec<_>> = listing.lines().map(|line| line.split_whitespace().collect()).collect();
        let id = rows[1][0];
        let record = nodes[0].admin_get(&format!("/api/v1/records/{id}")).await.json();
        assert_eq!((rows.len(), rows[0][2], Some(rows[1][2])), (2, "EXPIRES", record["expires_at"].as_str()));

        let file = response.to_str().expect("UTF-8 path");
        let resolved = run(&["records", "resolve", id, "--as", "completed", "--response", file]);
        assert!(resolved.status.success(), "{resolved:?}");
        assert!(!stderr(&resolved).contains('{'), "no log line is among the output: {resolved:?}");
        assert_retries_get_the_order(&nodes, &upstream).await;
    }
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn dashboard_resolves_a_recorded_error() {
    let upstream = CountingUpstream::start().await;
    let nodes = nodes_with_an_error(&postgres_url().await, &upstream, "").await;
    let restarted = nodes[0].start_peer_with_env(&[KEY_1], &upstream.url(), "").await;
    let mut browser = node().expect("Node.js is installed");
    browser.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/recorded_error.cjs"));
    browser.args([&nodes[0], &restarted].map(|node| crate::command::dashboard_link(node.admin)));
    browser.arg(concat!(env!("CARGO_TARGET_TMPDIR"), "/screenshots"));
    let mut browser = Process::start(&mut browser).expect("start Node.js");
    let status = browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit");
    assert!(status.success(), "{:?}", browser.stderr().all());
    assert_retries_get_the_order(&nodes, &upstream).await;
}
