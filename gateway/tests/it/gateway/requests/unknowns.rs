//! The `on_unknown` and `trust_outcome` settings and their effect on guarantee levels.
//!
//! After an unknown outcome, `retry` executes again (a *takeover*), and
//! the default, `hold`, keeps reporting it as unknown.

use oncekey_testkit::{CountingUpstream, Options};

use crate::command::stdout_json;
use crate::gateway::harness::{Gateway, order, setup};

const ROUTES: &str = "[[route]]\npath = \"/orders\"\non_unknown = \"retry\"\n\
                      [[route]]\npath = \"/held\"\n";

#[tokio::test]
async fn route_policy_lowers_guarantee_level() {
    let (upstream, gateway) = setup(ROUTES).await;
    let baseline = Gateway::start(&upstream.url(), "[[route]]\npath = \"/held\"\n").await;
    // The store's own guarantee level depends on the test machine's file system.
    let store_level = baseline.stats().await["guarantee"].as_str().expect("guarantee level").to_owned();
    let stats = gateway.stats().await;
    assert_eq!(stats["route_guarantees"], serde_json::json!({"/orders": "best_effort", "/held": store_level}));
    assert_eq!(stats["guarantee"], "best_effort");
    for (route, level) in stats["route_guarantees"].as_object().expect("levels") {
        let line = format!("\"message\":\"guarantee level\",\"route\":\"{route}\",\"guarantee\":{level}");
        gateway.wait_for_log(&line).await;
    }
    let output = stdout_json(&gateway.run_cli(&["stats", "--json", "--config", gateway.config_file()]));
    assert_eq!((&output["guarantee"], &output["route_guarantees"]), (&stats["guarantee"], &stats["route_guarantees"]));
    let metrics = gateway.metrics().await;
    assert!(metrics.contains("oncekey_guarantee_level{level=\"best_effort\"} 1"), "{metrics}");
    assert!(metrics.contains("oncekey_takeovers_total 0"), "{metrics}");
}

#[tokio::test]
async fn retry_policy_reexecutes_and_counts_takeover() {
    let upstream =
        CountingUpstream::start_with(Options { idempotent: true, ..Options::default() }).await.expect("allocate port");
    let gateway = Gateway::start(&upstream.url(), ROUTES).await;
    let cut = gateway.send(&order("k").header("x-test-cut", "rst")).await;
    assert_eq!(cut.status, 504);
    assert_eq!(cut.problem(), Some("outcome-unknown"));
    assert_eq!(cut.header("retry-after"), Some("2"));
    // The upstream is idempotent, so it repeats its first response, including `x-serial`.
    let retry = gateway.send(&order("k")).await;
    assert_eq!(retry.status, 201);
    assert!(!retry.is_replay());
    assert_eq!(retry.header("x-serial"), Some("1"));
    assert!(gateway.send(&order("k")).await.is_replay());
    assert_eq!((upstream.executions("acc-1", "k"), upstream.effects("acc-1", "k")), (2, 1));
    let attempts: Vec<_> =
        upstream.requests().iter().map(|arrival| arrival.headers["oncekey-attempt"].clone()).collect();
    assert_eq!(attempts, ["1", "2"]);
    let metrics = gateway.metrics().await;
    assert!(metrics.contains("oncekey_takeovers_total 1"), "{metrics}");
}

#[tokio::test]
async fn trusted_outcome_header_is_applied_and_stripped() {
    let (upstream, gateway) =
        setup("[[route]]\npath = \"/orders\"\ntrust_outcome = true\n[[route]]\nmethods = [\"PUT\"]\n").await;
    let request = |key: &str, outcome: &str| {
        order(key).header("x-test-header", &format!("Oncekey-Outcome: {outcome}")).header("x-test-status", "200")
    };
    // A retry is replayed after `completed`, executes after `failed`, and gets an error after `unknown`.
    for (outcome, executions) in [("completed", 1), ("failed", 2), ("unknown", 1)] {
        let key = outcome;
        let first = gateway.send(&request(key, outcome)).await;
        assert_eq!((first.status.as_u16(), first.header("oncekey-outcome")), (200, None));
        let retry = gateway.send(&request(key, outcome)).await;
        assert_eq!(retry.is_replay(), outcome == "completed", "{key}");
        assert_eq!(retry.problem().is_some(), outcome == "unknown", "{key}");
        assert_eq!(upstream.executions("acc-1", key), executions, "{key}");
    }
}
