//! The `/metrics` endpoint. Counters exist from startup, and each request counts under exactly one outcome.
//!
//! `docs/reference/metrics.md` defines the outcomes. The route label `*` is the default route, and `-`
//! stands for requests that match no route.

use std::collections::BTreeMap;

use oncekey_testkit::{CountingUpstream, TestRequest, wait_until};
use tokio::task::JoinSet;

use crate::gateway::harness::{Gateway, keyed, order, setup};

const OUTCOMES: [&str; 17] = [
    "executed",
    "replayed",
    "waited",
    "key_reused",
    "in_progress",
    "unknown",
    "failed",
    "rejected",
    "no_key",
    "fail_open",
    "store_error",
    // Routes with `response_timeout`.
    "accepted",
    // Shadow mode.
    "shadow_executed",
    "shadow_replayed",
    "shadow_key_reused",
    "shadow_rejected",
    "shadow_missed",
];

type Counters = BTreeMap<String, u64>;

/// Returns a metric's values, keyed by label set (`route="…",outcome="…"`).
async fn counters(gateway: &Gateway, name: &str) -> Counters {
    let text = gateway.metrics().await;
    let values = text.lines().filter_map(|line| {
        let (labels, value) = line.strip_prefix(name)?.strip_prefix('{')?.split_once("} ")?;
        Some((labels.to_owned(), value.parse().expect("count")))
    });
    values.collect()
}

/// Returns the route's counter that has `label` as the value of another label.
fn find_counter(counters: &Counters, route: &str, label: &str) -> Option<u64> {
    let (route, label) = (format!("route=\"{route}\""), format!("=\"{label}\""));
    let (_, count) = counters.iter().find(|(labels, _)| labels.contains(&route) && labels.contains(&label))?;
    Some(*count)
}

#[tokio::test]
async fn idle_routes_have_few_series() {
    let routes = (0..158).map(|number| format!("[[route]]\npath = '/r{number}'\n")).collect::<Vec<_>>().concat();
    let (_upstream, gateway) = setup(&format!("{routes}[[route]]\npath = '/open'\nfail_open = true\n")).await;
    let requests = counters(&gateway, "oncekey_requests_total").await;
    assert_eq!(find_counter(&requests, "/r7", "executed"), Some(0));
    assert_eq!(find_counter(&requests, "/open", "fail_open"), Some(0));
    let series = gateway.metrics().await.lines().filter(|line| line.starts_with("oncekey_")).count();
    assert!(series < 500, "{series} series");

    gateway.send(&TestRequest::post("/r7")).await;
    let requests = counters(&gateway, "oncekey_requests_total").await;
    assert_eq!(["no_key", "unknown"].map(|outcome| find_counter(&requests, "/r7", outcome)), [Some(1), Some(0)]);
    gateway.stop().await;
}

#[tokio::test]
async fn counters_match_client_outcomes() {
    let settings = "[defaults]\nduplicate_wait = \"50s\"\nmax_waiters_per_key = 3\nmax_request_size = \"1KiB\"\n[[route]]\npath = \"/orders\"\n";
    let (upstream, gateway) = setup(settings).await;
    let mut expected: BTreeMap<&str, u64> = BTreeMap::new();
    let mut problems: BTreeMap<&str, u64> = BTreeMap::new();
    let keyless = || TestRequest::post("/orders").scope("acc-1").json("{}");
    let cases = [
        ("executed", None, order("a")),
        ("executed", None, order("b").header("x-test-status", "422")),
        ("replayed", None, order("a")),
        ("replayed", None, order("b")),
        ("key_reused", Some("key-reused"), keyed("a").json("{}")),
        ("failed", None, order("c").header("x-test-status", "429")),
        ("executed", None, order("c")),
        ("unknown", Some("outcome-unknown"), order("d").header("x-test-cut", "rst")),
        ("unknown", Some("outcome-unknown"), order("d")),
        ("unknown", None, order("e").header("x-test-status", "502")),
        ("rejected", Some("key-invalid"), keyless().header("idempotency-key", "a b")),
        ("rejected", Some("scope-missing"), TestRequest::post("/orders").key("a")),
        ("rejected", Some("body-too-large"), keyed("f").body(vec![b' '; 1025])),
        ("executed", None, keyed("g").header("x-test-body-bytes", "2000000")),
        ("replayed", Some("response-not-stored"), keyed("g")),
        ("no_key", None, keyless()),
        ("unmatched", None, TestRequest::get("/orders").key("a").scope("acc-1")),
        ("unmatched", None, TestRequest::post("/elsewhere").key("a").scope("acc-1")),
    ];
    for (outcome, problem, request) in cases {
        let response = gateway.send(&request).await;
        assert_eq!(response.problem(), problem, "{outcome}: {response:?}");
        *expected.entry(outcome).or_default() += 1;
        if let Some(code) = problem {
            *problems.entry(code).or_default() += 1;
        }
    }
    // Of five concurrent requests, one executes, three wait and one exceeds `max_waiters_per_key`.
    let before = upstream.total();
    let mut clients = JoinSet::new();
    for number in 0..5 {
        clients.spawn(gateway.send(&order("slow").header("x-test-gate", "g")));
        if number == 0 {
            upstream.wait_for_requests(before + 1).await;
        }
    }
    let overflow = clients.join_next().await.expect("client").expect("join task");
    assert_eq!(overflow.problem(), Some("overloaded"));
    upstream.open_gate("g");
    assert!(clients.join_all().await.iter().all(|response| response.status == 201));
    for (outcome, count) in [("executed", 1), ("waited", 3), ("rejected", 1)] {
        *expected.entry(outcome).or_default() += count;
    }
    problems.insert("overloaded", 1);

    let requests = counters(&gateway, "oncekey_requests_total").await;
    for outcome in OUTCOMES {
        let count = expected.get(outcome).copied().unwrap_or(0);
        assert_eq!(find_counter(&requests, "/orders", outcome), Some(count), "{outcome}");
    }
    assert_eq!(find_counter(&requests, "-", "unmatched"), Some(2));
    // The 18 cases and the five concurrent requests.
    assert_eq!(requests.values().sum::<u64>(), 18 + 5, "each request counts once");
    let problem_counts = counters(&gateway, "oncekey_problems_total").await;
    for (code, count) in &problems {
        assert_eq!(find_counter(&problem_counts, "/orders", code), Some(*count), "{code}");
    }
    assert_eq!(problem_counts.values().sum::<u64>(), problems.values().sum::<u64>());
    gateway.stop().await;
}

#[tokio::test]
async fn exposes_version_and_guarantee_level() {
    let (_upstream, gateway) = setup("").await;
    let build = counters(&gateway, "oncekey_build_info").await;
    assert_eq!(build.keys().collect::<Vec<_>>(), [&format!("version=\"{}\"", env!("CARGO_PKG_VERSION"))]);
    let level = gateway.stats().await["guarantee"].as_str().expect("guarantee level").to_owned();
    let levels = counters(&gateway, "oncekey_guarantee_level").await;
    let effective: Vec<_> = levels.iter().filter(|(_, value)| **value == 1).map(|(labels, _)| labels.clone()).collect();
    assert_eq!(effective, [format!("level=\"{level}\"")]);
    gateway.stop().await;
}

/// Asserts that the gauges converge on the store's contents and the in-flight requests.
async fn assert_gauges(gateway: &Gateway, upstream: &CountingUpstream) {
    for n in 0..5 {
        gateway.send(&order(&format!("done-{n}"))).await;
    }
    gateway.send(&order("cut").header("x-test-cut", "rst")).await;
    let mut clients = JoinSet::new();
    clients.spawn(gateway.send(&order("slow").header("x-test-gate", "g")));
    upstream.wait_for_requests(7).await;
    clients.spawn(gateway.send(&order("slow").header("x-test-gate", "g")));
    let expected = ["oncekey_executions_in_flight 1", "oncekey_waiters 1", "oncekey_store_up 1"];
    let records = [("processing", 1), ("completed", 5), ("failed", 0), ("unknown", 1)];
    wait_until("the gauges", || async {
        let text = gateway.metrics().await;
        let has_line = |line: &str| text.lines().any(|other| other == line);
        let counts_match =
            records.iter().all(|(state, count)| has_line(&format!("oncekey_records{{state=\"{state}\"}} {count}")));
        let gauge = |name: &str| -> f64 {
            let line =
                text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')).expect("value should exist");
            line.parse().expect("number")
        };
        let nonzero = gauge("oncekey_processing_oldest_age_seconds") > 0.0 && gauge("oncekey_store_size_bytes") > 0.0;
        (counts_match && nonzero && expected.iter().all(|line| has_line(line))).then_some(())
    })
    .await;
    upstream.open_gate("g");
    clients.join_all().await;
}

#[tokio::test]
async fn gauges_match_sqlite_store() {
    let (upstream, gateway) = setup("[defaults]\nduplicate_wait = \"50s\"\n").await;
    assert_gauges(&gateway, &upstream).await;
    gateway.stop().await;
}
