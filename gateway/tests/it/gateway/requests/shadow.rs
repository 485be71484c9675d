//! `mode = "shadow"`. Clients see no difference, and each node counts the repeats that it sees.
//!
//! Shadow mode forwards every request and only counts what the gateway would have done. For example,
//! `shadow_replayed` counts requests that would have been replayed.
//!
//! Requests are evaluated in the background, so the tests wait for each count.

use std::collections::BTreeMap;

use oncekey_testkit::{CountingUpstream, TestRequest, wait_until};
use serde_json::json;

use crate::command::{oncekey, stdout};
use crate::gateway::harness::{Gateway, keyed, order, raw_order, setup};

const SHADOW: &str = "[defaults]\nmode = \"shadow\"\nmax_request_size = \"1KiB\"\n\
    [[route]]\npath = \"/orders\"\n[[route]]\npath = \"/payments\"\nkey = \"required\"\n";

const ENFORCE: &str = "[[route]]\npath = \"/orders\"\n";

/// Returns the nonzero outcome counters of `/orders`.
async fn outcomes(gateway: &Gateway) -> BTreeMap<String, u64> {
    let text = gateway.metrics().await;
    let counts = text.lines().filter_map(|line| {
        let rest = line.strip_prefix("oncekey_requests_total{route=\"/orders\",outcome=\"")?;
        let (outcome, count) = rest.split_once("\"} ")?;
        Some((outcome.to_owned(), count.parse().expect("count")))
    });
    counts.filter(|(_, count)| *count > 0).collect()
}

async fn wait_for_count(gateway: &Gateway, outcome: &str, count: u64) {
    let label = format!("{outcome} to reach {count}");
    wait_until(&label, async || (outcomes(gateway).await.get(outcome) == Some(&count)).then_some(())).await;
}

/// Returns the complete response without its `Date` header.
async fn raw_response(gateway: &Gateway, request: &[u8]) -> String {
    let mut client = gateway.raw().await;
    client.write(request).await.expect("send");
    let response = client.read_to_end().await.expect("response");
    let response = String::from_utf8_lossy(&response).into_owned();
    let lines = response.split("\r\n").filter(|line| !line.to_ascii_lowercase().starts_with("date:"));
    lines.collect::<Vec<_>>().join("\r\n")
}

#[tokio::test]
async fn responses_match_plain_proxy() {
    let (shadowed, plain) = (CountingUpstream::start().await, CountingUpstream::start().await);
    let shadow = Gateway::start(&shadowed.url(), SHADOW).await;
    let proxy = Gateway::start(&plain.url(), "[[route]]\npath = \"/none\"\n").await;
    let close = "Connection: close";
    let big = format!(
        "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: acc-1\r\nIdempotency-Key: big\r\n{close}\r\nContent-Length: 5000\r\n\r\n{}",
        "x".repeat(5000)
    );
    let requests = [
        raw_order("k-1", &[close]),
        raw_order("k-1", &[close]),
        raw_order("k-1", &[close, "X-Test-Framing: chunked", "TE: trailers", "X-Test-Trailer: X-Sum: 7"]),
        raw_order("k-2", &[close, "X-Test-Status: 204"]),
        raw_order("k-3", &[close, "X-Test-Status: 503"]),
        raw_order("k-4", &[close, "X-Test-Body-Bytes: 3000000"]),
        raw_order("k-4", &[close, "X-Test-Header: Oncekey-Unguarded: x", "X-Test-Header: Idempotent-Replayed: true"]),
        raw_order("not a key", &[close]),
        raw_order("k-5", &[close, "Idempotency-Key: k-6"]),
        raw_order("k-7", &[close, "Oncekey-Attempt: 9", "Accept-Encoding: gzip"]),
        raw_order("k-8", &[close, "X-Test-Cut: rst"]),
        raw_order("k-9", &[close, "X-Test-Body: echo"]),
        big.into_bytes(),
        format!("POST /payments HTTP/1.1\r\nHost: a\r\n{close}\r\nContent-Length: 0\r\n\r\n").into_bytes(),
    ];
    for request in &requests {
        let label = String::from_utf8_lossy(&request[..request.len().min(300)]).into_owned();
        assert_eq!(raw_response(&shadow, request).await, raw_response(&proxy, request).await, "{label}");
    }
    assert_eq!(shadowed.total(), plain.total());
    assert_eq!(shadowed.executions("acc-1", "k-1"), 3, "every duplicate should be forwarded");
    // The forwarded requests also match.
    for (actual, expected) in shadowed.requests().iter().zip(plain.requests()) {
        assert_eq!(actual.method, expected.method);
        assert_eq!(actual.target, expected.target);
        assert_eq!(actual.headers, expected.headers);
    }
    shadow.stop().await;
    proxy.stop().await;
}

#[tokio::test]
async fn repeats_are_counted_and_logged_by_each_node() {
    let (upstream, mut gateway) = setup(SHADOW).await;
    // Each row gives a request, its outcome, and that outcome's total so far.
    for (request, outcome, count) in [
        (order("k"), "shadow_executed", 1),
        (order("k"), "shadow_replayed", 1),
        (TestRequest::post("/orders").scope("acc-2").key("k").json("{}"), "shadow_executed", 2),
        (keyed("k").json("{\"amount\":1}"), "shadow_key_reused", 1),
        (TestRequest::post("/orders").scope("acc-1").json("{}"), "no_key", 1),
        (order("not a key"), "shadow_rejected", 1),
        (order("large").json("1".repeat(2000)), "shadow_rejected", 2),
    ] {
        assert_eq!(gateway.send(&request).await.status, 201);
        wait_for_count(&gateway, outcome, count).await;
    }
    gateway.wait_for_log("\"problem\":\"key-invalid\"").await;
    let peer = gateway.start_peer(&upstream.url(), SHADOW).await;
    peer.send(&order("k")).await;
    wait_for_count(&peer, "shadow_executed", 1).await;

    // Nothing was recorded, so the first enforced request executes once more.
    gateway.reload(ENFORCE).await;
    assert_eq!(gateway.stats().await.get("shadow"), None);
    let first = gateway.send(&order("k")).await;
    assert_eq!((first.status.as_u16(), first.is_replay()), (201, false));
    assert!(gateway.send(&order("k")).await.is_replay());
    let id = first.header("oncekey-operation-id").expect("operation ID");
    gateway.wait_for_log(&format!("shadow mode: repeated key\",\"operation\":\"{id}\"")).await;
}

#[tokio::test]
async fn shadow_route_is_reported_without_guarantee() {
    let settings = "[[route]]\npath = \"/orders\"\nmode = \"shadow\"\nmin_guarantee = \"exactly_once\"\n[[route]]\npath = \"/refunds\"\n";
    let (_upstream, gateway) = setup(settings).await;
    gateway.wait_for_log("shadow mode: requests are observed but not protected").await;
    let stats = gateway.stats().await;
    // `route_guarantees` lists the guarantee level of each route, and must leave out the shadow route.
    assert_eq!(stats["route_guarantees"], json!({"/refunds": "at_most_once"}));
    assert_eq!(stats["shadow"], json!(["/orders"]));
    assert_eq!(gateway.admin_get("/api/v1/status").await.json()["shadow"], json!(["/orders"]));
    let output = oncekey().args(["check-config", gateway.config_file()]).output().expect("run command");
    assert!(output.status.success(), "{output:?}");
    assert!(stdout(&output).contains("mode = \"shadow\""), "{output:?}");
    gateway.stop().await;
}
