//! Evaluates the Prometheus rules on the metrics that `examples/orders` really exports.

use std::collections::BTreeMap;

use oncekey_testkit::{Client, TestRequest, scratch_dir, wait_until};
use serde_json::{Value, json};

use super::prometheus::Prometheus;
use super::promtool::test_rules;
use super::{read_file, repo_path};
use crate::exactly_once::application::Example;
use crate::exactly_once::{Sql, order};
use crate::server::postgres_url;

/// The limit on an execution, instead of five minutes. The library refreshes the age of a claim every 30 seconds, so
/// the test waits about that long.
const PROCESSING_SECONDS: f64 = 10.0;

/// The value of each series, by its name and labels.
type Scrape = BTreeMap<String, f64>;

/// Scrapes `/metrics` until the gauge `name` is above `limit`.
async fn scrape_when_above(client: &Client, name: &str, limit: f64) -> Scrape {
    wait_until(name, async || {
        let body = client.call(&TestRequest::get("/metrics")).await.expect("response").body;
        let text = String::from_utf8_lossy(&body);
        let samples = text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '));
        let scrape: Scrape = samples.map(|(series, value)| (series.to_owned(), value.parse().expect(value))).collect();
        (*scrape.get(name)? > limit).then_some(scrape)
    })
    .await
}

/// Returns promtool's input for a process that exports `before` for five minutes, and `after` from then on.
fn input_series(before: &Scrape, after: &Scrape) -> Vec<Value> {
    let input = |(series, value): (&String, &f64)| {
        let (name, labels) = series.split_once('{').unwrap_or((series, "}"));
        let earlier = before.get(series).map_or("_x5".to_owned(), |value| format!("{value}+0x4"));
        json!({ "series": format!(r#"{name}{{job="orders",instance="a",{labels}"#), "values": format!("{earlier} {value}+0x15") })
    };
    after.iter().map(input).collect()
}

/// Returns a check that exactly these alerts are firing after a quarter of an hour.
fn expect_firing(alerts: &[&str]) -> Value {
    let sample = |alert: &&str| json!({ "labels": format!(r#"{{alertname="{alert}"}}"#), "value": 1 });
    let samples: Vec<_> = alerts.iter().map(sample).collect();
    json!({ "expr": r#"count by (alertname) (ALERTS{alertstate="firing"})"#, "eval_time": "15m", "exp_samples": samples })
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn reused_keys_and_a_stuck_transaction_raise_their_alerts() {
    let database = postgres_url().await;
    let application = Example::Axum.start(&database).await;
    let client = Client::new(application.address);
    let status = async |request: TestRequest| client.call(&request).await.expect("response").status;
    assert_eq!(status(order("/orders", "first")).await, 201);
    let healthy = scrape_when_above(&client, "oncekey_store_up", 0.0).await;

    assert_eq!(status(order("/orders", "second")).await, 201);
    for _ in 0..20 {
        assert_eq!(status(order("/orders?gift=true", "first")).await, 409);
    }
    let sql = Sql::connect(&database).await;
    sql.execute("BEGIN; LOCK TABLE orders").await;
    let troubled = tokio::select! {
        scrape = scrape_when_above(&client, "oncekey_processing_oldest_age_seconds", PROCESSING_SECONDS) => scrape,
        status = status(order("/orders", "stuck")) => panic!("the order should wait for the lock, but got {status}"),
    };

    let has_percentile = json!({
        "expr": "count(oncekey:execution_duration_seconds:p95_5m > 0)",
        "eval_time": "7m",
        "exp_samples": [{ "labels": "{}", "value": 1 }],
    });
    let alerts = expect_firing(&["OncekeyKeyReusedJump", "OncekeyProcessingTooOld"]);
    // JSON is valid YAML. The second test is the control.
    let tests = json!({
        "rule_files": ["parameters.yml", repo_path("deploy/prometheus/rules.yml")],
        "tests": [
            { "interval": "1m", "input_series": input_series(&healthy, &troubled), "promql_expr_test": [alerts, has_percentile] },
            { "interval": "1m", "input_series": input_series(&healthy, &healthy), "promql_expr_test": [expect_firing(&[])] },
        ],
    });
    let limit = |seconds: f64| format!("{{name: processing_seconds}}\n        expr: {seconds}");
    let parameters = read_file("deploy/prometheus/parameters.yml").replace(&limit(300.0), &limit(PROCESSING_SECONDS));
    let folder = scratch_dir().expect("create scratch directory");
    std::fs::write(folder.path().join("parameters.yml"), parameters).expect("write file");
    std::fs::write(folder.path().join("tests.yml"), tests.to_string()).expect("write file");
    test_rules(&[folder.path().join("tests.yml")]).unwrap_or_else(|output| panic!("{output}"));
}

#[tokio::test]
#[ignore = "needs Prometheus"]
async fn failing_route_starts_its_alert_only_once_most_attempts_have_failed() {
    const ALERT: &str = "ALERTS{alertname='OncekeyRouteFailing', route='/orders'}";
    let database = postgres_url().await;
    let application = Example::Axum.start(&database).await;
    let (client, prometheus) = (Client::new(application.address), Prometheus::scraping(application.address).await);
    let status = async |key| client.call(&order("/orders", key)).await.expect("response").status;
    for key in ["first", "second"] {
        assert_eq!(status(key).await, 201);
    }
    Sql::connect(&database).await.execute("DROP TABLE orders").await;
    for _ in 0..2 {
        assert_eq!(status("third").await, 500);
    }
    prometheus.wait_for_series("oncekey:failed_attempts:increase10m == 2 and oncekey:attempts:increase10m == 4").await;
    assert_eq!(prometheus.query(ALERT).await, []);
    assert_eq!(status("third").await, 500);
    // The alert is pending now. promtool's tests cover the five minutes until it fires.
    prometheus.wait_for_series(ALERT).await;
}
