//! Record histories.
//!
//! The node ID is the byte `ab` repeated.

use std::time::Duration;

use oncekey_core::OperationId;
use oncekey_store::{ClaimRequest, ExpectedRecord, Store};
use serde::Deserialize;

use crate::admin::fixture::{Fixture, LEASE, claim, fixture};

#[derive(Debug, Deserialize)]
struct Entry {
    event: String,
    at: Option<String>,
    detail: String,
}

async fn history(fixture: &Fixture, id: OperationId) -> Vec<Entry> {
    let record = fixture.get(&format!("/api/v1/records/{id}")).await.json();
    Vec::deserialize(&record["history"]).unwrap()
}

fn events(history: &[Entry]) -> Vec<&str> {
    history.iter().map(|entry| entry.event.as_str()).collect()
}

#[tokio::test]
async fn shows_execution_and_replays() {
    let fixture = fixture().await;
    let id = fixture.completed("k-1").await;
    fixture.store.add_replays(&[(id, 3)]).await.unwrap();
    let history = history(&fixture, id).await;
    assert_eq!(events(&history), ["claimed", "completed", "replayed"]);
    assert!(history[0].detail.contains(&"ab".repeat(16)), "missing node ID: {history:?}");
    assert!(history[1].detail.contains("201"), "{history:?}");
    assert_eq!(history[2].at, None, "the times of replays are not recorded");
    assert!(history[2].detail.contains("3 times"), "{history:?}");
}

#[tokio::test]
async fn does_not_say_that_an_unknown_operation_was_executed() {
    let fixture = fixture().await;
    let history = history(&fixture, fixture.unknown("k-1").await).await;
    assert_eq!(events(&history), ["claimed", "unknown"]);
    assert!(history.iter().all(|entry| !entry.detail.contains("executed")), "{history:?}");
}

#[tokio::test]
async fn shows_resolution_before_second_attempt() {
    let fixture = fixture().await;
    let id = fixture.unknown("k-1").await;
    fixture.clock.advance(Duration::from_secs(5));
    let resolution = r#"{"as":"failed","reason":"not in the ledger"}"#;
    fixture.resolve(id, resolution).await;
    fixture.clock.advance(Duration::from_secs(5));
    let record = fixture.store.get(id).await.unwrap().unwrap().record;
    let replaces = Some(ExpectedRecord { token: record.token, state: record.state, expired: false });
    let token = oncekey_store::Token::from_bytes([9; 16]);
    fixture.store.claim(ClaimRequest { token, replaces, ..claim("acc-1", "k-1") }).await.unwrap();
    let history = history(&fixture, id).await;
    assert_eq!(events(&history), ["claimed", "resolved", "attempted"]);
    assert_eq!(history[1].at.as_deref(), Some("2025-11-30T10:53:25.000000Z"));
    assert_eq!(history[1].detail, "Resolved from unknown as failed by token (api): not in the ledger");
    assert!(history[2].detail.starts_with("Attempt 2 by node"), "{history:?}");
}

#[tokio::test]
async fn recreated_record_shows_earlier_purge() {
    let fixture = fixture().await;
    let id = fixture.completed("k-1").await;
    fixture.clock.advance(Duration::from_secs(1));
    fixture.purge(id, "").await;
    fixture.clock.advance(Duration::from_secs(1));
    fixture.unknown("k-1").await;
    assert_eq!(events(&history(&fixture, id).await), ["purged", "claimed", "unknown"]);
}

#[tokio::test]
async fn shows_unswept_claim_expiry() {
    let fixture = fixture().await;
    let id = fixture.processing("acc-1", "k-1").await;
    assert_eq!(events(&history(&fixture, id).await), ["claimed"]);
    fixture.clock.advance(LEASE);
    let history = history(&fixture, id).await;
    assert_eq!(events(&history), ["claimed", "unknown"]);
    assert!(history[1].at.is_none() && history[1].detail.contains("node is gone"), "{history:?}");
}

#[tokio::test]
async fn resolution_appears_once() {
    let fixture = fixture().await;
    let id = fixture.unknown("k-1").await;
    fixture.clock.advance(Duration::from_secs(5));
    let resolution = r#"{"as":"completed","response":{"status":200}}"#;
    fixture.resolve(id, resolution).await;
    assert_eq!(events(&history(&fixture, id).await), ["claimed", "resolved"]);
}
