//! Compares complete JSON responses, since scripts depend on the field names.
//!
//! The node ID and the fingerprint are the bytes `ab` and `cd` repeated.
//!
//! Completed records expire after 48 hours and unknown ones after 30 days. Clearing `trusts_clock`
//! simulates a store clock that jumped ahead, which suspends expiry.

use std::time::Duration;

use bytes::Bytes;
use http::Method;
use oncekey_core::response::RecordedBody;
use oncekey_store::{Cause, Event, Store};
use serde_json::{Value, json};

use crate::admin::fixture::{Fixture, LEASE, fixture, response};

fn expected_record(id: &str, state: &str) -> Value {
    json!({
        "id": id,
        "namespace": "default",
        "scope": "acc-1",
        "scope_source": "header:X-Account-Id",
        "key": "k-1",
        "state": state,
        "route": "/orders",
        "method": "POST",
        "path": "/orders",
        "fingerprint": "cd".repeat(32),
        "created_at": "2025-11-30T10:53:20.000000Z",
        "started_at": "2025-11-30T10:53:20.000000Z",
        "completed_at": null,
        "expires_at": null,
        "response_status": null,
        "attempts": 1,
        "cause": null,
        "replays": 0,
        "owner": "ab".repeat(16),
    })
}

async fn get_record(fixture: &Fixture, id: &str) -> Value {
    let response = fixture.get(&format!("/api/v1/records/{id}")).await;
    assert_eq!(response.status, 200);
    assert_eq!(response.headers["content-type"], "application/json");
    let mut record = response.json();
    // The version and the history have their own tests.
    assert!(record.as_object_mut().unwrap().remove("version").is_some_and(|version| version.is_string()));
    assert!(record.as_object_mut().unwrap().remove("history").is_some_and(|history| history.is_array()));
    record
}

#[tokio::test]
async fn processing_record_has_no_completion_or_expiry() {
    let fixture = fixture().await;
    let id = fixture.processing("acc-1", "k-1").await.to_string();
    assert_eq!(get_record(&fixture, &id).await, expected_record(&id, "processing"));
}

#[tokio::test]
async fn completed_record_has_completion_time_and_status() {
    let fixture = fixture().await;
    let id = fixture.completed("k-1").await;
    fixture.store.add_replays(&[(id, 3)]).await.unwrap();
    let id = id.to_string();
    let mut expected = expected_record(&id, "completed");
    expected["completed_at"] = json!("2025-11-30T10:53:20.000000Z");
    expected["expires_at"] = json!("2025-12-02T10:53:20.000000Z");
    expected["response_status"] = json!(201);
    expected["replays"] = json!(3);
    assert_eq!(get_record(&fixture, &id).await, expected);
}

#[tokio::test]
async fn unknown_record_has_expiry_but_no_completion() {
    let fixture = fixture().await;
    let id = fixture.unknown("k-1").await.to_string();
    let mut expected = expected_record(&id, "unknown");
    expected["expires_at"] = json!("2025-12-30T10:53:20.000000Z");
    expected["cause"] = json!("timeout");
    assert_eq!(get_record(&fixture, &id).await, expected);
}

#[tokio::test]
async fn expired_claim_is_unknown_before_sweep() {
    let fixture = fixture().await;
    let id = fixture.processing("acc-1", "k-1").await.to_string();
    fixture.clock.advance(LEASE);
    let mut expected = expected_record(&id, "unknown");
    // The claim's deadline (630 s) plus 30 days.
    expected["expires_at"] = json!("2025-12-30T11:03:50.000000Z");
    expected["cause"] = json!("owner lost");
    assert_eq!(get_record(&fixture, &id).await, expected);
}

#[tokio::test]
async fn expired_record_is_hidden_while_clock_is_trusted() {
    let fixture = fixture().await;
    let id = fixture.completed("k-1").await;
    fixture.clock.advance(Duration::from_hours(48));
    assert_eq!(fixture.get(&format!("/api/v1/records/{id}")).await.status, 404);
    assert_eq!(fixture.get("/api/v1/records").await.json(), json!({"records": [], "next": null}));

    fixture.trusts_clock.store(false, std::sync::atomic::Ordering::Relaxed);
    assert_eq!(fixture.get(&format!("/api/v1/records/{id}")).await.status, 200);
}

#[tokio::test]
async fn list_and_show_use_same_format() {
    let fixture = fixture().await;
    let id = fixture.completed("k-1").await.to_string();
    let listed = fixture.get("/api/v1/records").await.json();
    let mut shown = fixture.get(&format!("/api/v1/records/{id}")).await.json();
    shown.as_object_mut().unwrap().remove("history");
    assert_eq!(listed, json!({"records": [shown], "next": null}));
}

#[tokio::test]
async fn response_is_included_only_on_request() {
    let fixture = fixture().await;
    let id = fixture.completed("k-1").await;
    for path in
        [format!("/api/v1/records/{id}"), format!("/api/v1/records/{id}?body=false"), "/api/v1/records".to_owned()]
    {
        let response = fixture.get(&path).await;
        assert!(!response.text().contains("order_id"), "{path}");
        assert!(response.json().get("response").is_none(), "{path}");
    }
    let response = fixture.get(&format!("/api/v1/records/{id}?body=true")).await.json();
    assert_eq!(response["state"], "completed");
    assert_eq!(
        response["response"],
        json!({
            "status": 201,
            "headers": [["content-type", "application/json"], ["x-a", "1"], ["x-a", "2"]],
            "body": "{\"order_id\":1}",
        })
    );
}

#[tokio::test]
async fn represents_binary_and_unstored_bodies() {
    let fixture = fixture().await;
    let binary = response(200, &[], RecordedBody::Stored(Bytes::from_static(b"\xff\x00")));
    let streamed = response(200, &[], RecordedBody::NotStored);
    let cases = [
        ("k-1", Event::Complete, Some(binary), json!({"status": 200, "headers": [], "body_base64": "/wA="})),
        ("k-2", Event::Complete, Some(streamed), json!({"status": 200, "headers": [], "body_stored": false})),
        ("k-3", Event::MarkUnknown(Cause::Timeout), None, Value::Null),
    ];
    for (key, event, response, expected) in cases {
        let id = fixture.finished(key, event, response).await;
        assert_eq!(fixture.get(&format!("/api/v1/records/{id}?body=true")).await.json()["response"], expected, "{key}");
    }
}

#[tokio::test]
async fn show_rejects_invalid_parameters() {
    let fixture = fixture().await;
    let id = fixture.completed("k-1").await;
    for query in ["body=yes", "body=", "bodies=true", "body=true&body=true"] {
        let response = fixture.get(&format!("/api/v1/records/{id}?{query}")).await;
        assert_eq!(response.status, 400, "{query}");
        assert!(response.detail().contains("true, false"), "{query}");
    }
}

#[tokio::test]
async fn missing_or_malformed_id_returns_404() {
    let fixture = fixture().await;
    for id in ["00000000-0000-8000-8000-000000000000", "17", "%ff", "a%2Fb"] {
        for path in [format!("/api/v1/records/{id}"), format!("/api/v1/records/{id}?body=true")] {
            assert_eq!(fixture.get(&path).await.status, 404, "{path}");
        }
    }
}

#[tokio::test]
async fn stats_report_counts_and_guarantees() {
    let fixture = fixture().await;
    fixture.completed("k-1").await;
    fixture.unknown("k-2").await;
    let mut stats = fixture.get("/api/v1/stats").await.json();
    assert!(stats["bytes"].as_u64().unwrap() > 0);
    stats["bytes"] = json!(0);
    assert_eq!(
        stats,
        json!({
            "records": {"processing": 0, "completed": 1, "failed": 0, "unknown": 1},
            "bytes": 0,
            "guarantee": "best_effort",
            "route_guarantees": {"/orders": "at_most_once", "/refunds": "best_effort"},
            "store": "memory",
            "namespace": "default",
            "version": env!("CARGO_PKG_VERSION"),
        })
    );
}

#[tokio::test]
async fn hostile_scope_is_returned_as_data() {
    let fixture = fixture().await;
    let scope = "<script>alert(1)</script>\u{202e}é\"\\";
    let id = fixture.processing(scope, "k-1").await;
    let response = fixture.get(&format!("/api/v1/records/{id}")).await;
    assert_eq!(response.json()["scope"], scope);
    assert_eq!(response.headers["x-content-type-options"], "nosniff");
}

#[tokio::test]
async fn sweep_reports_counts() {
    let fixture = fixture().await;
    fixture.completed("k-1").await;
    fixture.clock.advance(Duration::from_hours(48));
    fixture.processing("acc-1", "k-2").await;
    let swept = fixture.send(Method::POST, "/api/v1/sweep", "").await;
    assert_eq!(swept.json(), json!({"deleted": 1, "marked_unknown": 1}));
    assert_eq!(
        fixture.send(Method::POST, "/api/v1/sweep", "{}").await.json(),
        json!({"deleted": 0, "marked_unknown": 0})
    );
}

#[tokio::test]
async fn untrusted_clock_prevents_sweep() {
    let fixture = fixture().await;
    fixture.completed("k-1").await;
    fixture.clock.advance(Duration::from_hours(48));
    fixture.trusts_clock.store(false, std::sync::atomic::Ordering::Relaxed);
    assert_eq!(fixture.send(Method::POST, "/api/v1/sweep", "").await.status, 503);
    assert_eq!(fixture.get("/api/v1/records").await.json()["records"].as_array().unwrap().len(), 1);
}
