//! Third-party HTTP/2 clients using prior knowledge: curl, h2load and Python's httpx.

use std::process::Stdio;

use futures_util::future::join_all;
use oncekey_testkit::{TEST_TIMEOUT, run_python};
use serde_json::Value;
use tokio::process::Command;

use crate::gateway::harness::setup;

/// Runs a program and returns its stdout.
async fn run(program: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    let output =
        tokio::time::timeout(TEST_TIMEOUT, command.output()).await.expect("process should exit").expect("run command");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{program}: {text}{}", String::from_utf8_lossy(&output.stderr));
    text
}

const HEADER_ARGS: [&str; 4] = ["-H", "X-Account-Id: acc-1", "-H", "Content-Type: application/json"];

#[tokio::test]
#[ignore = "needs curl"]
async fn curl_gets_replay_and_mismatch() {
    let (upstream, gateway) = setup("[defaults]\nmax_request_size = \"8KiB\"\n").await;
    let url = format!("http://{}/orders", gateway.address);
    let long = "x".repeat(20_000);
    let curl = async |body: &str| {
        let arguments = ["-sS", "-i", "--http2-prior-knowledge", "-H", "Idempotency-Key: k", "-d", body, &*url];
        run("curl", &[&arguments[..], &HEADER_ARGS[..]].concat()).await.to_lowercase()
    };
    let (first, replay) = (curl("{\"amount\":1200}").await, curl("{\"amount\":1200}").await);
    assert!(first.starts_with("http/2 201") && !first.contains("idempotent-replayed"), "{first}");
    assert!(replay.starts_with("http/2 201") && replay.contains("idempotent-replayed: true"), "{replay}");
    assert_eq!(first.split("\r\n\r\n").last(), replay.split("\r\n\r\n").last());
    let (reused, large) = (curl("{\"amount\":1201}").await, curl(&long).await);
    assert!(reused.starts_with("http/2 409") && reused.contains("oncekey-problem: key-reused"), "{reused}");
    assert!(large.starts_with("http/2 413") && large.contains("oncekey-problem: body-too-large"), "{large}");
    assert_eq!(upstream.total(), 1);
    gateway.stop().await;
}

/// Sends 50 requests for each of eight keys, over two connections with ten streams each.
#[tokio::test]
#[ignore = "needs h2load"]
async fn h2load_executes_each_key_once() {
    let (upstream, gateway) = setup("[defaults]\nduplicate_wait = \"50s\"\n").await;
    let directory = oncekey_testkit::scratch_dir().expect("create directory");
    let body = directory.path().join("order.json");
    std::fs::write(&body, "{\"amount\":1200}").expect("write file");
    let url = format!("http://{}/orders", gateway.address);
    let body = body.display().to_string();
    let load = async |number| {
        let key = format!("Idempotency-Key: load-{number}");
        let arguments = ["-n", "50", "-c", "2", "-m", "10", "-d", &*body, "-H", &*key, &*url];
        run("h2load", &[&arguments[..], &HEADER_ARGS[..]].concat()).await
    };
    for report in join_all((0..8).map(&load)).await {
        assert!(report.contains("50 succeeded, 0 failed, 0 errored, 0 timeout"), "{report}");
        assert!(report.contains("status codes: 50 2xx, 0 3xx, 0 4xx, 0 5xx"), "{report}");
    }
    for number in 0..8 {
        assert_eq!(upstream.executions("acc-1", &format!("load-{number}")), 1);
    }
    assert_eq!(upstream.total(), 8);
    gateway.stop().await;
}

#[tokio::test]
async fn httpx_concurrent_and_cancelled_streams_execute_once() {
    let (upstream, gateway) = setup("[defaults]\nduplicate_wait = \"50s\"\n").await;
    let url = format!("http://{}", gateway.address);
    let output = run_python("http2_client.py", &[&*url]).await.expect("run program");
    let report: Value = serde_json::from_str(&output).expect("JSON");
    let responses = report["duplicates"].as_array().expect("array");
    assert_eq!(responses.len(), 20);
    for response in responses {
        assert_eq!(response["version"], "HTTP/2");
        assert_eq!(response["status"], 201);
        assert_eq!(response["body"], responses[0]["body"]);
    }
    assert_eq!(responses.iter().filter(|response| response["replayed"].is_null()).count(), 1, "{report}");
    let retry_after_cancel = &report["cancelled"];
    assert_eq!(retry_after_cancel["status"], 201, "{report}");
    assert_eq!(retry_after_cancel["replayed"], "true", "{report}");
    assert_eq!((upstream.executions("acc-1", "duplicates"), upstream.executions("acc-1", "cancelled")), (1, 1));
    gateway.stop().await;
}
