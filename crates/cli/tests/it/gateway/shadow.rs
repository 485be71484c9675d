//! `mode = "shadow"` and `oncekey report`: nothing that a client could see, and counts that are true.

use std::collections::BTreeMap;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Call, CountingUpstream, PostgresServer, Release, until};
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::stand::{Gateway, order, raw_order};
use crate::server::{self, Variant, redis};

const SHADOW: &str = "[defaults]\nmode = \"shadow\"\nmax_request = \"1KiB\"\n\
    [[route]]\npath = \"/orders\"\n[[route]]\npath = \"/payments\"\nkey = \"required\"\n";

const ENFORCE: &str = "[[route]]\npath = \"/orders\"\n";

/// What a gateway has counted of `/orders` in shadow, without what is zero.
async fn outcomes(gateway: &Gateway) -> BTreeMap<String, u64> {
    let text = String::from_utf8(gateway.ask("/metrics").await.body.to_vec()).expect("UTF-8");
    let counts = text.lines().filter_map(|line| {
        let counted = line.strip_prefix("oncekey_requests_total{route=\"/orders\",outcome=\"")?;
        let (outcome, count) = counted.split_once("\"} ")?;
        Some((outcome.to_owned(), count.parse().expect("a count")))
    });
    counts.filter(|(_, count)| *count > 0).collect()
}

async fn counted(gateway: &Gateway, outcome: &str, times: u64) {
    let what = format!("{times} under {outcome}");
    until(&what, async || (outcomes(gateway).await.get(outcome) == Some(&times)).then_some(())).await;
}

fn report(gateway: &Gateway) -> Value {
    let output = gateway.operate(&["report", "--json"]);
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

/// Waits until the report of `/orders` says so: counts are written every second.
async fn reported(gateway: &Gateway, expected: &Value) {
    until(&format!("the report {expected}"), async || (report(gateway)["routes"][0] == *expected).then_some(())).await;
}

/// The bytes of a whole answer, but for its date.
async fn bytes(gateway: &Gateway, request: &[u8]) -> String {
    let mut client = gateway.raw().await;
    client.write(request).await.expect("sent");
    let answer = client.read_to_end().await.expect("an answer");
    let answer = String::from_utf8_lossy(&answer).into_owned();
    let lines = answer.split("\r\n").filter(|line| !line.to_ascii_lowercase().starts_with("date:"));
    lines.collect::<Vec<_>>().join("\r\n")
}

#[tokio::test]
async fn answers_are_those_of_a_proxy_that_guards_nothing() {
    let (watched, plain) = (CountingUpstream::start().await, CountingUpstream::start().await);
    let shadow = Gateway::start(&watched.url(), SHADOW).await;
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
        raw_order("k-8", &[close, "X-Test-Cut: reset"]),
        raw_order("k-9", &[close, "X-Test-Body: echo"]),
        big.into_bytes(),
        format!("POST /payments HTTP/1.1\r\nHost: a\r\n{close}\r\nContent-Length: 0\r\n\r\n").into_bytes(),
    ];
    for request in &requests {
        let shown = String::from_utf8_lossy(&request[..request.len().min(300)]).into_owned();
        assert_eq!(bytes(&shadow, request).await, bytes(&proxy, request).await, "{shown}");
    }
    assert_eq!(watched.total(), plain.total());
    assert_eq!(watched.executions("acc-1", "k-1"), 3, "nothing was held back");
    // What went in is the same too, but for the address that it came through.
    for (one, other) in watched.arrivals().iter().zip(plain.arrivals()) {
        assert_eq!(format!("{one:?}").len(), format!("{other:?}").len());
    }
    shadow.end().await;
    proxy.end().await;
}

/// What is sent to two gateways, in the order in which the store must see it; what it must be counted as.
async fn mixed(one: &Gateway, two: &Gateway, upstream: &CountingUpstream) -> Value {
    let (first, other) = (one.client(), two.client());
    let other_body = |key: &str| Call::post("/orders").scope("acc-1").key(key).json("{\"amount\":1}");
    let status = |key: &str, status: &str| order(key).header("x-test-status", status);
    for (call, outcome, times) in [
        (order("a"), "shadow_executed", 1),
        (order("a"), "shadow_replayed", 1),
        // Of another scope, and the same again.
        (Call::post("/orders").scope("acc-2").key("a").json("{}"), "shadow_executed", 2),
        (Call::post("/orders").scope("acc-2").key("a").json("{}"), "shadow_replayed", 2),
        (other_body("a"), "shadow_mismatch", 1),
        (status("limited", "429"), "shadow_failed", 1),
        (order("limited"), "shadow_executed", 3),
        (status("lost", "504"), "shadow_unknown", 1),
        (order("lost"), "shadow_unknown", 2),
        (Call::post("/orders").scope("acc-1").json("{}"), "no_key", 1),
        (order("not a key"), "shadow_rejected", 1),
        (Call::post("/orders").key("a").json("{}"), "shadow_rejected", 2),
        (order("large").json("1".repeat(2000)), "shadow_rejected", 3),
    ] {
        first.call(&call).await.expect("an answer");
        counted(one, outcome, times).await;
    }
    for (call, outcome, times) in [(order("a"), "shadow_replayed", 1), (other_body("a"), "shadow_mismatch", 1)] {
        other.call(&call).await.expect("an answer");
        counted(two, outcome, times).await;
    }
    let before = upstream.total();
    let slow = order("race").header("x-test-gate", "race");
    let mut running = JoinSet::new();
    running.spawn(async move { first.call(&slow).await });
    upstream.arrived(before + 1).await;
    until("a claim", async || (one.ask("/api/stats").await.json()["records"]["processing"] == 1).then_some(())).await;
    assert_eq!(other.call(&order("race")).await.expect("an answer").status, 201, "it doesn't wait");
    counted(two, "shadow_waited", 1).await;
    upstream.open("race");
    running.join_next().await.expect("it runs").expect("no panic").expect("an answer");
    counted(one, "shadow_executed", 4).await;
    json!({
        "route": "/orders", "requests": 17, "executed": 4, "replayed": 3, "waited": 1, "mismatch": 2, "unknown": 2,
        "failed": 1, "other_scope": 1, "no_key": 1,
        "refused": {"key-invalid": 1, "scope-missing": 1, "body-too-large": 1}, "store_error": 0, "missed": 0,
    })
}

/// Two gateways on one store, then one that is killed, then a third.
async fn counts_are_the_tests_own(mut one: Gateway, two: Gateway, upstream: &CountingUpstream, settings: &str) {
    let url = upstream.url();
    let mut expected = mixed(&one, &two, upstream).await;
    let keyless = Call::post("/payments").scope("acc-1").json("{}");
    assert_eq!(one.send(&keyless).await.status, 201);
    assert_eq!(upstream.total(), 18, "each request was executed");
    reported(&two, &expected).await;
    let (requests, shadows): (u64, u64) = {
        let mut all = outcomes(&one).await;
        for (outcome, count) in outcomes(&two).await {
            *all.entry(outcome).or_default() += count;
        }
        (all.values().sum(), all.iter().filter(|(name, _)| name.starts_with("shadow_")).map(|(_, n)| n).sum())
    };
    assert_eq!((requests, shadows), (17, 16));
    let payments = json!({"key-missing": 1});
    // What wasn't written yet goes with the process.
    until("its count", async || (report(&two)["routes"][1]["refused"] == payments).then_some(())).await;

    one.process.kill9().await.expect("killed");
    let third = one.second(&url, settings).await;
    third.send(&order("a")).await;
    counted(&third, "shadow_replayed", 1).await;
    expected["replayed"] = json!(4);
    expected["requests"] = json!(18);
    reported(&third, &expected).await;
    assert_eq!(report(&third)["routes"][1]["refused"], payments);
    let text = third.operate(&["report"]);
    let (text, said) = (String::from_utf8_lossy(&text.stdout).into_owned(), text.stderr);
    assert!(text.lines().nth(1).is_some_and(|line| line.starts_with("18 ") && line.ends_with(" /orders")), "{text}");
    assert!(String::from_utf8_lossy(&said).contains("5 were duplicates"), "{}", String::from_utf8_lossy(&said));
    third.end().await;
    two.end().await;
}

#[tokio::test]
async fn on_sqlite_the_report_is_the_tests_own_count() {
    let upstream = CountingUpstream::start().await;
    let one = Gateway::start(&upstream.url(), SHADOW).await;
    let two = one.second(&upstream.url(), SHADOW).await;
    counts_are_the_tests_own(one, two, &upstream, SHADOW).await;
}

async fn on_a_server(store: &str, settings: &str) {
    let upstream = CountingUpstream::start().await;
    let url = upstream.url();
    let (one, two) = tokio::join!(Gateway::on_server(store, &url, settings), Gateway::on_server(store, &url, settings));
    counts_are_the_tests_own(one, two, &upstream, settings).await;
}

#[tokio::test]
async fn on_postgresql_the_report_is_the_tests_own_count() {
    on_a_server(&POSTGRES_15.url(&server::database().await), SHADOW).await;
}

#[tokio::test]
async fn on_redis_the_report_is_the_tests_own_count() {
    for variant in [Variant::Valkey, Variant::Cluster] {
        on_a_server(&redis(variant).await, SHADOW).await;
    }
}

/// The counts are PostgreSQL's: the report asks it alone.
#[tokio::test]
async fn behind_redis_the_report_is_the_tests_own_count() {
    for mode in ["cache", "lock"] {
        let fast = format!("fast = \"{}\"\nfast_mode = \"{mode}\"\n", redis(Variant::Redis).await);
        on_a_server(&POSTGRES_15.url(&server::database().await), &format!("{fast}{SHADOW}")).await;
    }
}

#[tokio::test]
async fn without_its_store_every_request_passes_and_the_miss_is_counted() {
    let upstream = CountingUpstream::start().await;
    let server = tokio::task::spawn_blocking(|| PostgresServer::start(Release::V15)).await;
    let server = server.expect("no panic").expect("PostgreSQL");
    let store = server.url(&server.database().await.expect("a database"));
    let settings = format!("store_timeout = \"200ms\"\n{SHADOW}");
    let gateway = Gateway::on_server(&store, &upstream.url(), &settings).await;
    server.stop().expect("stopped");
    for n in 0..20 {
        assert_eq!(gateway.send(&order(&format!("key-{}", n % 10))).await.status, 201, "{n}");
    }
    assert_eq!(upstream.total(), 20);
    counted(&gateway, "shadow_store_error", 20).await;
    server.restart().expect("PostgreSQL is there again");
    // What is counted while the store is away isn't lost.
    let route = |routes: Value| routes["routes"][0].clone();
    until("the counts", async || (route(try_report(&gateway)?)["store_error"] == 20).then_some(())).await;
    until("a count", async || {
        gateway.send(&order("back")).await;
        (outcomes(&gateway).await.get("shadow_executed") == Some(&1)).then_some(())
    })
    .await;
    gateway.end().await;
}

/// A report, if the store is there.
fn try_report(gateway: &Gateway) -> Option<Value> {
    let output = gateway.operate(&["report", "--json"]);
    output.status.success().then(|| serde_json::from_slice(&output.stdout).expect("JSON"))
}

/// How often a request is executed that is sent in shadow, again in shadow, and twice more once the route is enforced.
async fn switched(rules: &str) -> (u32, [bool; 2]) {
    let upstream = CountingUpstream::start().await;
    let mut gateway = Gateway::breaking(rules, &upstream.url(), SHADOW).await;
    gateway.send(&order("k")).await;
    counted(&gateway, "shadow_executed", 1).await;
    gateway.send(&order("k")).await;
    counted(&gateway, "shadow_replayed", 1).await;
    assert_eq!(gateway.ask("/api/stats").await.json()["shadow"], json!(["/orders", "/payments"]));
    let (taken, said) = gateway.reload(ENFORCE).await;
    assert!(taken, "{said:?}");
    assert_eq!(gateway.ask("/api/stats").await.json().get("shadow"), None);
    let mut replays = [false; 2];
    for replay in &mut replays {
        let answer = gateway.send(&order("k")).await;
        *replay = answer.is_replay() || answer.problem().is_some();
    }
    gateway.end().await;
    (upstream.executions("acc-1", "k"), replays)
}

#[tokio::test]
async fn the_first_request_after_the_switch_is_executed_and_its_retry_replayed() {
    assert_eq!(switched("").await, (3, [false, true]));
}

/// The control: claims of shadow mode in the namespace of real ones are found by the test above.
#[tokio::test]
async fn claims_of_shadow_mode_that_are_real_ones_are_caught() {
    assert_ne!(switched("shadow_claims_are_real").await, (3, [false, true]));
}

#[tokio::test]
async fn a_route_in_shadow_is_announced_and_promises_nothing() {
    let upstream = CountingUpstream::start().await;
    let settings = "[[route]]\npath = \"/orders\"\nmode = \"shadow\"\nrequire = \"exactly_once\"\n[[route]]\npath = \"/refunds\"\n";
    let gateway = Gateway::start(&upstream.url(), settings).await;
    let said = gateway.process.stderr().all().join("\n");
    assert!(said.contains("in shadow: its requests pass untouched"), "{said}");
    let stats = gateway.ask("/api/stats").await.json();
    assert_eq!((&stats["classes"], &stats["shadow"]), (&json!({"/refunds": "at_most_once"}), &json!(["/orders"])));
    assert_eq!(gateway.ask("/api/status").await.json()["shadow"], json!(["/orders"]));
    let output = super::stand::oncekey().args(["check-config", gateway.config_file()]).output().expect("it runs");
    assert!(output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).contains("mode = \"shadow\""), "{output:?}");
    gateway.end().await;
}

/// What provably wasn't sent may run again, with nobody the wiser.
#[tokio::test]
async fn an_upstream_that_is_not_there_leaves_nothing_unknown() {
    let nowhere = format!("http://{}", oncekey_testkit::free_address().expect("a port"));
    let gateway = Gateway::start(&nowhere, SHADOW).await;
    for times in 1..=2 {
        let answer = gateway.send(&order("k")).await;
        assert_eq!(answer.status, 502);
        counted(&gateway, "shadow_failed", times).await;
    }
    gateway.end().await;
}
