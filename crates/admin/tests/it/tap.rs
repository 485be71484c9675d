//! Filters, output format and errors of `GET /api/tap`.
//!
//! This endpoint streams one JSON line per request that the node handles. A `skipped` line counts the
//! events that were dropped because the reader was too slow. The fixture takes its events from
//! `fake_source`.

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::{iter, pending};
use http::Method;
use http_body_util::BodyExt as _;
use oncekey_admin::tap::{
    AttemptSummary, Durations, KEEPALIVE_INTERVAL, RequestSummary, TapError, TapEvent, TapFilter, TapLine, TapSource,
};
use serde_json::{Value, json};

use crate::fixture::fixture;

/// Yields one event and one skipped count. The key filters `too-many` and `shutting-down` return those
/// errors, and `idle` yields nothing.
pub(crate) fn fake_source() -> TapSource {
    TapSource {
        outcomes: vec!["executed", "no_key", "shadow_replayed"],
        open: Box::new(|filter| match filter.key.as_deref() {
            Some("too-many") => Err(TapError::TooMany(8)),
            Some("shutting-down") => Err(TapError::ShuttingDown),
            Some("idle") => Ok(pending().boxed()),
            _ => Ok(iter([event(&filter), TapLine::Skipped { skipped: 3 }]).boxed()),
        }),
    }
}

/// Builds an event that echoes the filter in its path.
fn event(filter: &TapFilter) -> TapLine {
    TapLine::Event(Box::new(TapEvent {
        time: "2025-11-30T10:53:20.000000Z".to_owned(),
        node: "ab".to_owned(),
        request: RequestSummary {
            route: "/orders".to_owned(),
            outcome: "no_key".to_owned(),
            method: "POST".to_owned(),
            path: format!("{filter:?}"),
            status: None,
            problem: None,
        },
        identity: None,
        execution: AttemptSummary::default(),
        durations: Durations::new(Duration::from_micros(12_345), Duration::ZERO, Duration::from_nanos(1)),
    }))
}

async fn lines(path: &str) -> Vec<Value> {
    let response = fixture().await.get(path).await;
    assert_eq!((response.status, &response.headers["content-type"]), (200, &"application/x-ndjson".parse().unwrap()));
    response.text().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[tokio::test]
async fn streams_events_and_skipped_counts() {
    let lines = lines("/api/tap").await;
    assert_eq!(lines[1], json!({"skipped": 3}));
    assert_eq!(lines.len(), 2);
    let line = &lines[0];
    assert_eq!((&line["status"], &line["took_ms"], &line["executed_ms"]), (&Value::Null, &json!(12.345), &json!(0.0)));
    assert!(line.get("key").is_none() && line.get("id").is_none(), "{line}");
    let parsed: TapLine = serde_json::from_value(line.clone()).unwrap();
    assert_eq!(parsed, event(&TapFilter::default()));
    assert_eq!(serde_json::from_str::<TapLine>("{\"skipped\":3}").unwrap(), TapLine::Skipped { skipped: 3 });
}

#[tokio::test]
async fn parses_query_into_filter() {
    let id = "0f0e0d0c-0b0a-8908-8706-050403020100";
    let query = format!("outcome=executed,shadow_replayed&route=/orders&method=post&scope=a%20b&key=k&id={id}");
    let line = &lines(&format!("/api/tap?{query}")).await[0];
    let expected = TapFilter {
        route: Some("/orders".to_owned()),
        outcomes: vec!["executed", "shadow_replayed"],
        method: Some("POST".to_owned()),
        scope: Some("a b".to_owned()),
        key: Some("k".to_owned()),
        id: Some(id.parse().unwrap()),
    };
    assert_eq!(line["path"], format!("{expected:?}"));
}

#[tokio::test]
async fn invalid_query_reports_allowed_values() {
    let fixture = fixture().await;
    for (query, detail) in [
        ("outcome=replyed", "`outcome` is `replyed`; allowed: executed, no_key, shadow_replayed."),
        ("outcome=executed,", "`outcome` is ``; allowed: executed, no_key, shadow_replayed."),
        ("state=unknown", "Unknown parameter `state`; allowed: route, outcome, method, scope, key, id."),
        ("id=7", "`id` is not a valid operation ID."),
        ("key=a&key=b", "`key` is given twice."),
    ] {
        let response = fixture.get(&format!("/api/tap?{query}")).await;
        assert_eq!((response.status, response.detail().as_str()), (400, detail), "{query}");
    }
}

#[tokio::test]
async fn tap_that_cannot_be_opened_returns_error_status() {
    let fixture = fixture().await;
    assert_eq!(fixture.get("/api/tap?key=too-many").await.status, 429);
    assert_eq!(fixture.get("/api/tap?key=shutting-down").await.status, 503);
    assert_eq!(fixture.send(Method::POST, "/api/tap", "{}").await.status, 405);
}

#[tokio::test(start_paused = true)]
async fn idle_stream_sends_keepalives() {
    use tower::ServiceExt as _;
    let request = http::Request::get("/api/tap?key=idle").header("host", "localhost").body(axum::body::Body::empty());
    let mut body = fixture().await.router.oneshot(request.unwrap()).await.unwrap().into_body();
    let start = tokio::time::Instant::now();
    for count in 1..4 {
        let line = body.frame().await.unwrap().unwrap().into_data().unwrap();
        assert_eq!((&line[..], start.elapsed()), (&b"{\"skipped\":0}\n"[..], KEEPALIVE_INTERVAL * count));
    }
}
