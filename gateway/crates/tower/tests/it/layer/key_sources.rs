//! Routes that take their key from the query or body.

use bytes::Bytes;
use http::Request;
use oncekey_core::Namespace;
use oncekey_tower::Route;
use oncekey_tower::internal::{Inspection, Routes};

use crate::layer::bodies::{TestBody, from_chunks, full, gzip};
use crate::layer::harness::*;

fn keyed_by(source: &str) -> Route {
    orders().key_from([source.parse().unwrap()])
}

fn json_post() -> http::request::Builder {
    Request::post("/orders").header("X-Account-Id", "acc-1").header("Content-Type", "application/json")
}

fn event(body: impl Into<Bytes>) -> Request<TestBody> {
    json_post().body(full(body)).unwrap()
}

fn compressed(body: &str) -> Request<TestBody> {
    json_post().header("Content-Encoding", "gzip").body(full(gzip(body, 1))).unwrap()
}

#[tokio::test]
async fn key_in_body_executes_once() {
    let harness = Setup::with_route(keyed_by("json:/id").require_key()).start(Upstream::counting()).await;
    let first = harness.send(event(r#"{ "id": "k" }"#)).await;
    assert_eq!(header_values(&first, "Oncekey-Operation-Id"), [id("k").to_string()]);
    assert_eq!(harness.requests.lock()[0].body(), r#"{ "id": "k" }"#);
    assert!(replayed(&harness.send(compressed(r#"{"id":"k"}"#)).await));
    assert_eq!(problem(&harness.send(order("k")).await), Some("key-missing"));
    assert_eq!(harness.runs(), 1);
}

#[tokio::test]
async fn any_text_in_the_body_is_a_key() {
    let harness = Setup::with_route(keyed_by("json:/id")).start(Upstream::counting()).await;
    for id in ["2026-01-02 03:04:05", "Zürich", "Zurich", &"k".repeat(300)] {
        let body = format!(r#"{{"id":"{id}"}}"#);
        assert!(!replayed(&harness.send(event(body.clone())).await));
        assert!(replayed(&harness.send(event(body)).await));
    }
    assert_eq!(harness.runs(), 4);
}

#[tokio::test(start_paused = true)]
async fn request_with_only_the_other_part_of_a_composite_key_has_no_key() {
    let sources = ["header:X-Organization", "header:Idempotency-Key"].map(|source| source.parse().unwrap());
    for (route, expected) in [(orders(), None), (orders().require_key(), Some("key-missing"))] {
        let harness = Setup::with_route(route.key_from(sources.clone())).start(Upstream::counting()).await;
        let request = json_post().header("X-Organization", "7").body(full("")).unwrap();
        assert_eq!(problem(&harness.send(request).await), expected);
        assert_eq!(problem(&harness.send(order("k")).await), Some("key-invalid"));
    }
}

#[tokio::test(start_paused = true)]
async fn key_in_query_executes_once() {
    let harness = Setup::with_route(keyed_by("query:id")).start(Upstream::counting()).await;
    for uri in ["/orders?id=a", "/orders?id=%61", "/orders?id=b"] {
        harness.send(json_post().uri(uri).body(full("")).unwrap()).await;
    }
    assert_eq!(harness.runs(), 2);
}

#[tokio::test(start_paused = true)]
async fn body_is_keyless_only_if_fully_read_and_without_key() {
    let harness = Setup::with_route(keyed_by("json:/id").max_request_size(100)).start(Upstream::counting()).await;
    // An oversized body might contain a key, so it is rejected instead of being forwarded.
    let large = " ".repeat(101);
    let chunked = json_post().body(from_chunks([Ok(large.clone().into())])).unwrap();
    for request in [compressed(&large), chunked, event(large)] {
        assert_eq!(problem(&harness.send(request).await), Some("body-too-large"));
    }
    let anonymous = |body: &'static str| Request::post("/orders").body(full(body)).unwrap();
    assert_eq!(problem(&harness.send(anonymous(r#"{"id":1}"#)).await), Some("scope-missing"));
    assert_eq!(harness.send(anonymous("{}")).await.body(), "run 1");
    assert_eq!(harness.requests.lock()[0].body(), "{}");
}

#[tokio::test(start_paused = true)]
async fn shadow_mode_reads_key_from_body() {
    let harness = Setup::with_route(keyed_by("json:/id").shadow()).start(Upstream::counting()).await;
    for (body, outcome) in [
        (r#"{"id":1}"#, "shadow_executed"),
        (r#"{"id":1}"#, "shadow_replayed"),
        (r#"{"id":true}"#, "shadow_rejected"),
        ("{}", "no_key"),
    ] {
        assert_eq!(harness.send(event(body)).await.status(), 201);
        run_pending_tasks().await;
        assert_eq!(harness.take_request_counts(), orders_counts([(outcome, 1)]));
    }
    assert_eq!(harness.runs(), 4);
}

#[test]
fn inspected_body_may_be_as_large_as_the_limit() {
    let routes = Routes::new(vec![keyed_by("body").max_request_size(2)]).unwrap();
    let (head, _) = event("").into_parts();
    for (body, is_keyed) in [("12", true), ("123", false)] {
        let inspection = routes.inspect(&head, body.as_bytes(), &Namespace::default());
        assert_eq!(matches!(inspection, Inspection::Keyed(..)), is_keyed, "{inspection:?}");
    }
}
