//! The library's metrics, as the Prometheus exporter for each version of `metrics` shows them.

use axum::body::Body;
use axum::extract::{FromRequest as _, Request};
use http::StatusCode;
use oncekey::Once;
use oncekey::axum::Idempotent;
use oncekey_testkit::shared::POSTGRES_15;
use sqlx::PgPool;

/// A counter, a gauge and a histogram.
const SERIES: [&str; 3] = [
    r#"oncekey_requests_total{route="*",outcome="executed"} 1"#,
    "oncekey_executions_in_flight 0",
    r#"oncekey_execution_duration_seconds_count{route="*"} 1"#,
];

#[tokio::test]
async fn exporter_gets_the_series_if_its_feature_is_on() {
    let current = metrics_exporter_prometheus::PrometheusBuilder::new().install_recorder().unwrap();
    let previous = metrics_exporter_prometheus_0_18::PrometheusBuilder::new().install_recorder().unwrap();
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
    let once = Once::new(PgPool::connect(&url).await.unwrap());
    once.install().await.unwrap();

    let request = Request::post("/orders").header("idempotency-key", "k").body(Body::empty()).unwrap();
    let request = <Idempotent>::from_request(request, &()).await.unwrap();
    let response = request.run(&once, "alice", async |_, _| Ok::<_, StatusCode>(StatusCode::CREATED)).await;
    assert_eq!(response.status(), 201);

    for (version, is_on, page) in [
        ("0.24", cfg!(feature = "metrics-0_24"), previous.render()),
        ("0.25", cfg!(feature = "metrics-0_25"), current.render()),
    ] {
        for series in SERIES {
            assert_eq!(page.lines().any(|line| line == series), is_on, "{series} with metrics {version}:\n{page}");
        }
    }
}
