//! Parsing and echoing of the idempotency key.

use http::{HeaderName, Method, Request};
use oncekey_core::KeyFormat;

use crate::layer::bodies::{UnreadBody, full};
use crate::layer::harness::*;

#[tokio::test(start_paused = true)]
async fn quoted_and_bare_keys_match_and_echo_as_sent() {
    let harness = Harness::new(Upstream::counting()).await;
    for (spelling, replay) in [("\"k-1\"", false), ("k-1", true), ("\"k-1\";a=1", true)] {
        let response = harness.send(order(spelling)).await;
        assert_eq!(response.status(), 201);
        assert_eq!(response.body(), "run 1");
        assert_eq!(replayed(&response), replay, "{spelling}");
        assert_eq!(header_values(&response, "Idempotency-Key"), [spelling]);
        assert_eq!(header_values(&response, "Oncekey-Operation-Id"), [id("k-1").to_string()]);
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_key_is_rejected_before_reading_body() {
    let harness = Harness::new(Upstream::counting()).await;
    let long = "k".repeat(256);
    for key in ["", " ", "\"\"", "a b", "a,b", "\"open", "\"a\" b", &long] {
        let response = harness.send(post(key).body(UnreadBody(10)).unwrap()).await;
        assert_eq!(problem(&response), Some("key-invalid"), "{key:?}");
        assert!(header_values(&response, "Idempotency-Key").is_empty(), "invalid key {key:?} must not be echoed");
    }
    let response =
        harness.send(Request::post("/orders").header("Idempotency-Key", &b"k\xff"[..]).body(full("")).unwrap());
    assert_eq!(problem(&response.await), Some("key-invalid"));
    assert_eq!(harness.runs(), 0);
    let longest = "k".repeat(255);
    assert_eq!(harness.send(order(&longest)).await.status(), 201);
}

#[tokio::test(start_paused = true)]
async fn repeated_key_header_is_rejected() {
    let harness = Harness::new(Upstream::counting()).await;
    for second in ["k", "other"] {
        let response = harness.send(post("k").header("Idempotency-Key", second).body(full("")).unwrap()).await;
        assert_eq!(problem(&response), Some("key-invalid"), "{second}");
    }
    assert_eq!(harness.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn uuid_format_validates_and_ignores_case() {
    let harness = Setup::with_route(orders().key_format(KeyFormat::Uuid4)).start(Upstream::counting()).await;
    let upper = "7C9E6679-7425-40DE-944B-E07FC1F90AE7";
    for key in ["k-1", "7c9e6679742540de944be07fc1f90ae7", "7c9e6679-7425-10de-944b-e07fc1f90ae7"] {
        assert_eq!(problem(&harness.send(order(key)).await), Some("key-invalid"), "{key}");
    }
    assert!(!replayed(&harness.send(order(upper)).await));
    let retry = harness.send(order(&upper.to_lowercase())).await;
    assert!(replayed(&retry));
    assert_eq!(header_values(&retry, "Idempotency-Key"), [upper.to_lowercase()]);
}

#[tokio::test(start_paused = true)]
async fn missing_key_is_rejected_only_when_required() {
    let keyless = || Request::post("/orders").header("X-Account-Id", "acc-1").body(full("{}")).unwrap();
    let optional = Harness::new(Upstream::counting()).await;
    for run in 1..=2 {
        let response = optional.send(keyless()).await;
        assert_eq!(response.body(), &format!("run {run}"));
        assert!(header_values(&response, "Oncekey-Operation-Id").is_empty());
    }
    let required = Setup::with_route(orders().require_key()).start(Upstream::counting()).await;
    assert_eq!(problem(&required.send(keyless()).await), Some("key-missing"));
    assert_eq!(required.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn custom_key_header_replaces_default() {
    let route = orders().key_header(HeaderName::from_static("x-request-key"));
    let harness = Setup::with_route(route).start(Upstream::counting()).await;
    let request = |name| post("other").header(name, "k-1").body(full("{}")).unwrap();
    assert!(!replayed(&harness.send(request("X-Unrelated")).await), "the request has no key");
    assert!(!replayed(&harness.send(request("X-Request-Key")).await));
    let retry = harness.send(request("X-Request-Key")).await;
    assert!(replayed(&retry));
    assert_eq!(header_values(&retry, "X-Request-Key"), ["k-1"]);
    assert!(header_values(&retry, "Idempotency-Key").is_empty());
    assert_eq!(
        harness.requests.lock()[1].headers()["Idempotency-Key"],
        "other",
        "the default header is forwarded unchanged"
    );
}

#[tokio::test(start_paused = true)]
async fn safe_methods_pass_through() {
    let harness = Harness::new(Upstream::counting()).await;
    for method in [Method::GET, Method::HEAD, Method::OPTIONS] {
        for _ in 0..2 {
            let request = post("k-1").method(&method).header("Accept-Encoding", "br").body(full("")).unwrap();
            let response = harness.send(request).await;
            assert!(!replayed(&response));
            assert!(header_values(&response, "Oncekey-Operation-Id").is_empty());
        }
    }
    assert_eq!(harness.runs(), 6);
    assert!(harness.requests.lock().iter().all(|request| request.headers()["Accept-Encoding"] == "br"), "untouched");
    assert_eq!(harness.state("k-1").await, None);
}

#[tokio::test(start_paused = true)]
async fn http_version_upgrade_is_ignored() {
    let harness = Harness::new(Upstream::counting()).await;
    for (runs, offer) in [(1, "h2c"), (2, "HTTP/2.0, h2c"), (3, "")] {
        let request = post(&format!("k-{runs}")).header("Upgrade", offer).body(full("{}")).unwrap();
        assert_eq!(problem(&harness.send(request).await), None, "{offer}");
        assert_eq!(harness.runs(), runs, "{offer}");
    }
}
