//! `mode = "shadow"` and `oncekey report`. Clients see no difference, and the counts are exact.
//!
//! Shadow mode forwards every request and only counts what the gateway would have done. For example,
//! `shadow_replayed` counts requests that would have been replayed.
//!
//! The tests cause each outcome with `x-test-*` headers, which tell `CountingUpstream` how to respond.
//! Requests are evaluated in the background, so the tests wait for each count.

use std::collections::BTreeMap;

use oncekey_testkit::{CountingUpstream, TestRequest, wait_until};
use serde_json::{Value, json};

use super::harness::{Gateway, keyed, order, raw_order, setup};
use crate::command::{oncekey, stderr, stdout, stdout_json};
use crate::server::{RedisVariant, postgres_url, redis, start_postgres};

const SHADOW: &str = "[defaults]\nmode = \"shadow\"\nmax_request = \"1KiB\"\n\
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

fn report(gateway: &Gateway) -> Value {
    stdout_json(&gateway.run_cli(&["report", "--json"]))
}

/// Waits until the report for `/orders` equals `expected`. Counts are saved every second.
async fn wait_for_report(gateway: &Gateway, expected: &Value) {
    wait_until(&format!("the report {expected}"), async || (report(gateway)["routes"][0] == *expected).then_some(()))
        .await;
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

/// Sends a fixed sequence of requests to two gateways and returns the expected report.
async fn send_mixed_traffic(gateway: &Gateway, peer: &Gateway, upstream: &CountingUpstream) -> Value {
    let (client, peer_client) = (gateway.client(), peer.client());
    let other_body = |key: &str| keyed(key).json("{\"amount\":1}");
    let status = |key: &str, status: &str| order(key).header("x-test-status", status);
    for (request, outcome, count) in [
        // Each row gives a request, its outcome, and that outcome's total so far.
        (order("a"), "shadow_executed", 1),
        (order("a"), "shadow_replayed", 1),
        // The same key in another scope, then its duplicate.
        (TestRequest::post("/orders").scope("acc-2").key("a").json("{}"), "shadow_executed", 2),
        (TestRequest::post("/orders").scope("acc-2").key("a").json("{}"), "shadow_replayed", 2),
        (other_body("a"), "shadow_key_reused", 1),
        (status("limited", "429"), "shadow_failed", 1),
        (order("limited"), "shadow_executed", 3),
        (status("lost", "504"), "shadow_unknown", 1),
        (order("lost"), "shadow_unknown", 2),
        (TestRequest::post("/orders").scope("acc-1").json("{}"), "no_key", 1),
        (order("not a key"), "shadow_rejected", 1),
        (TestRequest::post("/orders").key("a").json("{}"), "shadow_rejected", 2),
        (order("large").json("1".repeat(2000)), "shadow_rejected", 3),
    ] {
        client.call(&request).await.expect("response");
        wait_for_count(gateway, outcome, count).await;
    }
    for (request, outcome, count) in [(order("a"), "shadow_replayed", 1), (other_body("a"), "shadow_key_reused", 1)] {
        peer_client.call(&request).await.expect("response");
        wait_for_count(peer, outcome, count).await;
    }
    // Hold one request at the upstream, so that its duplicate on the other gateway finds a running
    // claim.
    let before = upstream.total();
    let slow = order("race").header("x-test-gate", "race");
    let running = gateway.send_in_background(&slow);
    upstream.wait_for_requests(before + 1).await;
    wait_until("a claim", async || (gateway.stats().await["records"]["processing"] == 1).then_some(())).await;
    assert_eq!(peer_client.call(&order("race")).await.expect("response").status, 201, "duplicate should not wait");
    wait_for_count(peer, "shadow_waited", 1).await;
    upstream.open_gate("race");
    running.await;
    wait_for_count(gateway, "shadow_executed", 4).await;
    json!({
        "route": "/orders", "requests": 17, "executed": 4, "replayed": 3, "waited": 1, "mismatch": 2, "unknown": 2,
        "failed": 1, "other_scope": 1, "no_key": 1,
        "refused": {"key-invalid": 1, "scope-missing": 1, "body-too-large": 1}, "store_error": 0, "missed": 0,
    })
}

/// Checks the report with two gateways, and again after one is killed and replaced.
async fn assert_report(mut gateway: Gateway, peer: Gateway, upstream: &CountingUpstream, settings: &str) {
    let url = upstream.url();
    let mut expected = send_mixed_traffic(&gateway, &peer, upstream).await;
    let keyless = TestRequest::post("/payments").scope("acc-1").json("{}");
    assert_eq!(gateway.send(&keyless).await.status, 201);
    assert_eq!(upstream.total(), 18, "each request was executed");
    wait_for_report(&peer, &expected).await;
    let counters: Vec<_> = outcomes(&gateway).await.into_iter().chain(outcomes(&peer).await).collect();
    let total =
        |prefix| counters.iter().filter(|(name, _)| name.starts_with(prefix)).map(|(_, count)| count).sum::<u64>();
    // Of the 17 requests to `/orders`, only the `no_key` one has no shadow outcome.
    assert_eq!((total(""), total("shadow_")), (17, 16));
    let payments = json!({"key-missing": 1});
    // Wait for the counts to be saved, or the kill would lose them.
    wait_until("the counts to be saved", async || (report(&peer)["routes"][1]["refused"] == payments).then_some(()))
        .await;

    gateway.process.kill9().await.expect("SIGKILL");
    let replacement = gateway.start_peer(&url, settings).await;
    replacement.send(&order("a")).await;
    wait_for_count(&replacement, "shadow_replayed", 1).await;
    expected["replayed"] = json!(4);
    expected["requests"] = json!(18);
    wait_for_report(&replacement, &expected).await;
    assert_eq!(report(&replacement)["routes"][1]["refused"], payments);
    let output = replacement.run_cli(&["report"]);
    let text = stdout(&output);
    assert!(text.lines().nth(1).is_some_and(|line| line.starts_with("18 ") && line.ends_with(" /orders")), "{text}");
    // Four requests would have been replayed, and one would have waited.
    assert!(stderr(&output).contains("5 were duplicates"), "{output:?}");
    replacement.stop().await;
    peer.stop().await;
}

#[tokio::test]
async fn report_is_exact_on_sqlite() {
    let (upstream, gateway) = setup(SHADOW).await;
    let peer = gateway.start_peer(&upstream.url(), SHADOW).await;
    assert_report(gateway, peer, &upstream, SHADOW).await;
}

async fn assert_report_on(store: &str, settings: &str) {
    let upstream = CountingUpstream::start().await;
    let url = upstream.url();
    let (gateway, peer) =
        tokio::join!(Gateway::on_store(store, &url, settings), Gateway::on_store(store, &url, settings));
    assert_report(gateway, peer, &upstream, settings).await;
}

#[tokio::test]
async fn report_is_exact_on_postgres() {
    assert_report_on(&postgres_url().await, SHADOW).await;
}

#[tokio::test]
async fn report_is_exact_on_redis() {
    for variant in [RedisVariant::Valkey, RedisVariant::Cluster] {
        assert_report_on(&redis(variant).await, SHADOW).await;
    }
}

#[tokio::test]
async fn store_outage_is_counted_without_failing_requests() {
    let upstream = CountingUpstream::start().await;
    let server = start_postgres("").await;
    let store = server.url(&server.database().await.expect("open database"));
    let settings = format!("store_timeout = \"200ms\"\n{SHADOW}");
    let gateway = Gateway::on_store(&store, &upstream.url(), &settings).await;
    server.stop().expect("stop server");
    for n in 0..20 {
        assert_eq!(gateway.send(&order(&format!("key-{}", n % 10))).await.status, 201, "{n}");
    }
    assert_eq!(upstream.total(), 20);
    wait_for_count(&gateway, "shadow_store_error", 20).await;
    server.restart().expect("restart server");
    // Counts from the outage are saved after recovery.
    wait_until("the counts", async || (try_report(&gateway)?["routes"][0]["store_error"] == 20).then_some(())).await;
    wait_until("a count", async || {
        gateway.send(&order("back")).await;
        (outcomes(&gateway).await.get("shadow_executed") == Some(&1)).then_some(())
    })
    .await;
    gateway.stop().await;
}

/// Returns `None` if the store is unavailable.
fn try_report(gateway: &Gateway) -> Option<Value> {
    let output = gateway.run_cli(&["report", "--json"]);
    output.status.success().then(|| serde_json::from_slice(&output.stdout).expect("JSON"))
}

#[derive(Debug, PartialEq)]
struct AfterSwitch {
    executions: u32,
    /// Whether each enforced request found an existing record.
    found_record: [bool; 2],
}

/// Both shadow requests and the first enforced one execute. Only the last request is a duplicate.
const SHADOW_RECORDS_IGNORED: AfterSwitch = AfterSwitch { executions: 3, found_record: [false, true] };

/// Sends a key twice in shadow mode and twice after enforcement starts.
async fn switch_to_enforce(rules: &str) -> AfterSwitch {
    let upstream = CountingUpstream::start().await;
    let mut gateway = Gateway::start_broken(rules, &upstream.url(), SHADOW).await;
    gateway.send(&order("k")).await;
    wait_for_count(&gateway, "shadow_executed", 1).await;
    gateway.send(&order("k")).await;
    wait_for_count(&gateway, "shadow_replayed", 1).await;
    assert_eq!(gateway.stats().await["shadow"], json!(["/orders", "/payments"]));
    gateway.reload(ENFORCE).await;
    assert_eq!(gateway.stats().await.get("shadow"), None);
    let mut found_record = [false; 2];
    for found in &mut found_record {
        let response = gateway.send(&order("k")).await;
        *found = response.is_replay() || response.problem().is_some();
    }
    gateway.stop().await;
    AfterSwitch { executions: upstream.executions("acc-1", "k"), found_record }
}

#[tokio::test]
async fn enforcement_ignores_shadow_records() {
    assert_eq!(switch_to_enforce("").await, SHADOW_RECORDS_IGNORED);
}

/// With this deliberate bug, the first enforced request finds the record that shadow mode created.
#[cfg(feature = "fault-points")]
#[tokio::test]
async fn control_shadow_claims_in_real_namespace() {
    assert_ne!(switch_to_enforce("shadow_claims_are_real").await, SHADOW_RECORDS_IGNORED);
}

#[tokio::test]
async fn shadow_route_is_reported_without_guarantee() {
    let settings = "[[route]]\npath = \"/orders\"\nmode = \"shadow\"\nrequire = \"exactly_once\"\n[[route]]\npath = \"/refunds\"\n";
    let (_upstream, gateway) = setup(settings).await;
    gateway.wait_for_log("shadow mode: requests are observed but not protected").await;
    let stats = gateway.stats().await;
    // `classes` lists the guarantee level of each route, and must leave out the shadow route.
    assert_eq!(stats["classes"], json!({"/refunds": "at_most_once"}));
    assert_eq!(stats["shadow"], json!(["/orders"]));
    assert_eq!(gateway.admin_get("/api/status").await.json()["shadow"], json!(["/orders"]));
    let output = oncekey().args(["check-config", gateway.config_file()]).output().expect("run command");
    assert!(output.status.success(), "{output:?}");
    assert!(stdout(&output).contains("mode = \"shadow\""), "{output:?}");
    gateway.stop().await;
}

#[tokio::test]
async fn unreachable_upstream_counts_as_failed() {
    let unreachable = format!("http://{}", oncekey_testkit::free_address().expect("allocate port"));
    let gateway = Gateway::start(&unreachable, SHADOW).await;
    for count in 1..=2 {
        let response = gateway.send(&order("k")).await;
        assert_eq!(response.status, 502);
        wait_for_count(&gateway, "shadow_failed", count).await;
    }
    gateway.stop().await;
}
