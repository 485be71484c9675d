//! Health, readiness, metrics and the paths that are not served.

use http::Method;
use oncekey_gateway::admin::{Readiness, publish_build, publish_guarantee};
use oncekey_store::GuaranteeLevel;

use crate::admin::fixture::fixture;

#[tokio::test]
async fn node_state_affects_readiness_but_not_liveness() {
    let fixture = fixture().await;
    for (readiness, status, text) in [
        (Readiness::Starting, 503, "starting\n"),
        (Readiness::Ready, 200, "ready\n"),
        (Readiness::Draining, 503, "draining\n"),
    ] {
        fixture.readiness.send_replace(readiness);
        for path in ["/readyz", "/readyz?store", "/readyz?store="] {
            let response = fixture.get(path).await;
            assert_eq!((response.status, response.text()), (status, text), "{path}");
        }
        assert_eq!(fixture.get("/healthz").await.status, 200);
    }
}

#[tokio::test]
async fn responses_have_security_headers() {
    let fixture = fixture().await;
    for path in
        ["/healthz", "/readyz", "/metrics", "/api/v1/records", "/api/v1/stats", "/", "/nowhere", "/api/v1/records/17"]
    {
        let headers = fixture.get(path).await.headers;
        assert_eq!(headers["cache-control"], "no-store", "{path}");
        assert_eq!(headers["x-content-type-options"], "nosniff", "{path}");
        assert!(headers["content-security-policy"].to_str().unwrap().starts_with("default-src 'none'"), "{path}");
    }
}

#[tokio::test]
async fn metrics_use_prometheus_text_format() {
    let response = fixture().await.get("/metrics").await;
    assert_eq!(response.status, 200);
    assert_eq!(response.headers["content-type"], "text/plain; version=0.0.4; charset=utf-8");
}

#[test]
fn recorder_renders_values_and_help() {
    let handle = oncekey_gateway::admin::install_metrics().unwrap();
    publish_build("1.2.3");
    publish_guarantee(GuaranteeLevel::AtMostOnce);
    publish_guarantee(GuaranteeLevel::BestEffort);
    metrics::counter!("oncekey_requests_total", "route" => "/orders", "outcome" => "executed").increment(2);
    let text = handle.render();
    for line in [
        "# TYPE oncekey_requests_total counter",
        "# HELP oncekey_requests_total Requests",
        "oncekey_requests_total{route=\"/orders\",outcome=\"executed\"} 2",
        "oncekey_build_info{version=\"1.2.3\"} 1",
        "oncekey_guarantee_level{level=\"best_effort\"} 1",
        "oncekey_guarantee_level{level=\"at_most_once\"} 0",
    ] {
        assert!(text.contains(line), "{line} is missing in\n{text}");
    }
}

#[tokio::test]
async fn not_found_lists_available_paths() {
    let fixture = fixture().await;
    for path in ["/index.html", "/api", "/api/v1/records/", "/api/v1/records/resolve/x", "/healthz/"] {
        let response = fixture.get(path).await;
        assert_eq!(response.status, 404, "{path}");
        response.detail();
    }
    assert!(fixture.get("/nothing").await.detail().contains("/api/v1/records"));
}

#[tokio::test]
async fn wrong_method_returns_allow_header() {
    let fixture = fixture().await;
    for (method, path, allowed) in [
        (Method::PUT, "/api/v1/records/17", "GET,HEAD,DELETE"),
        (Method::GET, "/api/v1/sweep", "POST"),
        (Method::POST, "/healthz", "GET,HEAD"),
        (Method::OPTIONS, "/api/v1/records", "GET,HEAD"),
    ] {
        let response = fixture.send(method, path, "").await;
        assert_eq!(response.status, 405, "{path}");
        assert_eq!(response.headers["allow"], allowed, "{path}");
        response.detail();
    }
}

#[tokio::test]
async fn dashboard_allows_only_same_origin_scripts() {
    let fixture = fixture().await;
    let page = fixture.get("/").await;
    assert_eq!((page.status, &page.headers["content-type"]), (200, &"text/html; charset=utf-8".parse().unwrap()));
    let policy = page.headers["content-security-policy"].to_str().unwrap();
    assert!(policy.starts_with("default-src 'none'; script-src 'self';") && !policy.contains("unsafe"), "{policy}");
    let text = String::from_utf8(page.body.to_vec()).unwrap();
    let assets: Vec<_> = text.split('"').filter(|part| part.starts_with("/dashboard/")).collect();
    assert_eq!(assets.len(), 5, "two style sheets, two scripts and the license of uPlot");
    for path in assets {
        assert_eq!(fixture.get(path).await.status, 200, "{path}");
    }
    // The policy blocks inline styles and event handlers such as `onclick=`, so the page must have none.
    let is_inline_code = |word: &&str| word.starts_with("style=") || (word.starts_with("on") && word.contains('='));
    assert_eq!(text.split_whitespace().find(is_inline_code), None);
}

#[tokio::test]
async fn status_reports_component_states() {
    let fixture = fixture().await;
    let status = fixture.get("/api/v1/status").await.json();
    assert_eq!(status["node"]["state"], "ready");
    // `guarantee` is the lowest guarantee level of any route. The fixture's `/refunds` route is
    // `best_effort`.
    assert_eq!(status["guarantee"]["state"], "best_effort", "lowest effective level");
    assert_eq!(status["upstream"]["state"], "unseen");
    assert_eq!(status["role"], "token");
    assert_eq!(status["namespace"], "default");
}

#[tokio::test]
async fn invalid_metrics_parameters_name_the_allowed_values() {
    let fixture = fixture().await;
    for (path, allowed) in [
        ("/api/v1/metrics?range=59s", "from 1m to 24h"),
        ("/api/v1/metrics?range=soon", "from 1m to 24h"),
        ("/api/v1/metrics?rnage=5m", "allowed: range"),
    ] {
        let response = fixture.get(path).await;
        assert_eq!(response.status, 400, "{path}");
        assert!(response.detail().contains(allowed), "{}", response.detail());
    }
}

#[tokio::test]
async fn key_reuse_lists_scopes_that_reused_keys() {
    let fixture = fixture().await;
    // The fixture reports one scope that reused a key.
    let scopes = fixture.get("/api/v1/key-reuse").await.json();
    assert_eq!(scopes, serde_json::json!({"scopes":[{"scope":"acc-1","count":3}]}));
}
