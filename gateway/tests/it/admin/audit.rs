//! The audit log.

use http::Method;
use oncekey_gateway::admin::{Access, AdminToken, Tokens};
use serde_json::{Value, json};

use crate::admin::fixture::{Fixture, fixture, fixture_with, send_request};

async fn audit_entries(fixture: &Fixture, query: &str) -> Vec<Value> {
    let response = fixture.get(&format!("/api/v1/audit?{query}")).await;
    assert_eq!(response.status, 200, "{query}: {}", response.text());
    response.json()["audit"].as_array().unwrap().clone()
}

#[tokio::test]
async fn resolve_purge_and_sweep_are_audited() {
    let fixture = fixture().await;
    let (first, second) = (fixture.unknown("k-1").await, fixture.unknown("k-2").await);
    let resolution =
        json!({"as": "completed", "response": {"status": 201, "body": "s3nsitive"}, "reason": "in the ledger"});
    fixture.resolve(first, &resolution.to_string()).await;
    fixture.purge(second, r#"{"reason":"a test"}"#).await;
    fixture.send(Method::POST, "/api/v1/sweep", r#"{"reason":"disk"}"#).await;

    let response = fixture.get("/api/v1/audit").await;
    assert!(!response.text().contains("s3nsitive"), "audit entries must omit bodies");
    let mut entries = response.json()["audit"].as_array().unwrap().clone();
    // The call ID is generated, so check only its length.
    for entry in &mut entries {
        let call = entry.as_object_mut().unwrap().remove("call_id").unwrap();
        assert_eq!(call.as_str().unwrap().len(), 16);
    }
    let at = "2025-11-30T10:53:20.000000Z";
    let sweep = json!({
        "at": at, "action": "sweep", "operator": "token", "via": "api", "address": null, "reason": "disk",
        "id": null, "namespace": null, "scope": null, "scope_source": null, "key": null, "route": null,
        "before": null, "after": null, "response_status": null, "deleted": 0, "marked_unknown": 0,
    });
    let purge = json!({
        "at": at, "action": "purge", "operator": "token", "via": "api", "address": null, "reason": "a test",
        "id": second.to_string(), "namespace": "default", "scope": "acc-1", "scope_source": "header:X-Account-Id",
        "key": "k-2", "route": "/orders",
        "before": "unknown", "after": null, "response_status": null, "deleted": null, "marked_unknown": null,
    });
    let resolve = json!({
        "at": at, "action": "resolve", "operator": "token", "via": "api", "address": null, "reason": "in the ledger",
        "id": first.to_string(), "namespace": "default", "scope": "acc-1", "scope_source": "header:X-Account-Id",
        "key": "k-1", "route": "/orders",
        "before": "unknown", "after": "completed", "response_status": 201, "deleted": null, "marked_unknown": null,
    });
    assert_eq!(entries, [sweep, purge, resolve]);
}

#[tokio::test]
async fn entries_share_call_id_and_exclude_rejected_actions() {
    let fixture = fixture().await;
    for number in 0..3 {
        fixture.unknown(&format!("k-{number}")).await;
    }
    let running = fixture.processing("acc-2", "k").await;
    fixture.send(Method::POST, "/api/v1/records/purge", r#"{"filter":{"scope":"acc-1"},"reason":"cleared"}"#).await;
    fixture.purge(running, "").await;
    fixture.resolve(running, r#"{"as":"failed"}"#).await;
    let entries = audit_entries(&fixture, "").await;
    assert_eq!(entries.len(), 3);
    assert!(entries.iter().all(|entry| entry["call_id"] == entries[0]["call_id"] && entry["reason"] == "cleared"));
}

#[tokio::test]
async fn entry_records_caller_role() {
    let token = |secret: &str| Some(AdminToken::new(secret).unwrap());
    let fixture =
        fixture_with(Access::new(Tokens { read_write: token("s3cret"), read_only: token("read0nly") }).unwrap()).await;
    let id = fixture.unknown("k-1").await;
    let purge = http::Request::builder().method(Method::DELETE).uri(format!("/api/v1/records/{id}"));
    let purge = purge.header("authorization", "Bearer s3cret").body(axum::body::Body::empty()).unwrap();
    assert_eq!(send_request(&fixture.router, purge).await.status, 200);
    let list = http::Request::builder().uri("/api/v1/audit").header("authorization", "Bearer read0nly");
    let entries = send_request(&fixture.router, list.body(axum::body::Body::empty()).unwrap()).await;
    assert_eq!(entries.json()["audit"][0]["operator"], "token");
    assert!(!entries.text().contains("s3cret"));
}

#[tokio::test]
async fn supports_filters_and_pagination() {
    let fixture = fixture().await;
    let mut ids = Vec::new();
    for number in 0..5 {
        ids.push(fixture.unknown(&format!("k-{number}")).await);
    }
    fixture.send(Method::POST, "/api/v1/records/purge", r#"{"all":true}"#).await;
    fixture.send(Method::POST, "/api/v1/sweep", "").await;

    // The log now has five purges and one sweep. Add another entry after reading each page.
    let mut seen = 0;
    let mut query = "limit=2".to_owned();
    loop {
        let page = fixture.get(&format!("/api/v1/audit?{query}")).await.json();
        seen += page["audit"].as_array().unwrap().len();
        fixture.send(Method::POST, "/api/v1/sweep", "").await;
        let Some(next) = page["next"].as_str() else { break };
        query = format!("limit=2&cursor={next}");
    }
    assert_eq!(seen, 6, "new entries must not shift pages");
    for (query, expected) in [
        (format!("id={}", ids[2]), 1),
        ("key=k-1".to_owned(), 1),
        ("scope=acc-1".to_owned(), 5),
        ("scope=acc-1&key=k-1".to_owned(), 1),
        ("scope=acc-1'--".to_owned(), 0),
    ] {
        assert_eq!(audit_entries(&fixture, &query).await.len(), expected, "{query}");
    }
    for query in ["id=17", "limit=0", "limit=1001", "cursor=x", "action=purge", "key=a&key=b", "key=%00"] {
        assert_eq!(fixture.get(&format!("/api/v1/audit?{query}")).await.status, 400, "{query}");
    }
}

#[tokio::test]
async fn reason_is_length_limited_free_text() {
    let fixture = fixture().await;
    let id = fixture.unknown("k-1").await;
    let path = format!("/api/v1/records/{id}");
    for body in [r#"{"reasons":"x"}"#.to_owned(), "why".to_owned(), json!({"reason": "r".repeat(1001)}).to_string()] {
        assert_eq!(fixture.send(Method::DELETE, &path, &body).await.status, 400, "{body}");
        assert_eq!(fixture.send(Method::POST, "/api/v1/sweep", &body).await.status, 400, "{body}");
    }
    let hostile = "<script>\u{202e}'; DROP TABLE audit; --\n";
    assert_eq!(fixture.send(Method::DELETE, &path, &json!({"reason": hostile}).to_string()).await.status, 200);
    assert_eq!(audit_entries(&fixture, "").await[0]["reason"], hostile);
    let id = fixture.unknown("k-2").await;
    let nul = fixture.purge(id, r#"{"reason":"a\u0000b"}"#).await;
    assert_eq!(nul.status, 400);
}
