//! Stores return responses exactly as they were recorded.

use std::sync::Arc;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use oncekey_core::response::RecordedBody;
use oncekey_core::{RecordedResponse, TraceContext};
use oncekey_store::{Event, Outcome};

use crate::store::{Fixture, existing_record, samples};

/// Records `response` and checks it through every read path.
async fn round_trip(fixture: &Fixture, key: &str, event: Event, response: Arc<RecordedResponse>) {
    let claim = fixture.claimed("acc-1", key).await;
    let outcome = Outcome { event, response: Some(response.clone()) };
    fixture.finish(&claim, outcome).await;
    for store in [&fixture.store, &fixture.other] {
        let read = store.get(claim.identity.id()).await.expect("read").expect("record exists");
        assert_eq!(read.response.as_deref(), Some(&*response), "{key}, read");
        assert_eq!(read.record.response_status, Some(response.status.as_u16()), "{key}");
        let existing = existing_record(store.claim(samples::claim(&claim.identity, claim.owner)).await);
        assert_eq!(existing.response.as_deref(), Some(&*response), "{key}, claim");
    }
}

/// Covers every byte value, an empty body and invalid UTF-8.
pub async fn binary_bodies_round_trip(fixture: Fixture) {
    let all: Vec<u8> = (0..=255).collect();
    let bodies: [(&str, Bytes); 4] = [
        ("all", all.into()),
        ("empty", Bytes::new()),
        ("nul", Bytes::from_static(b"\0")),
        ("latin1", Bytes::from_static(b"caf\xe9")),
    ];
    for (key, body) in bodies {
        round_trip(&fixture, key, Event::Complete, samples::with_body(body)).await;
    }
}

/// `NotStored` and an empty body stay distinct.
pub async fn unstored_body_differs_from_empty_body(fixture: Fixture) {
    let mut response = RecordedResponse::clone(&samples::response(""));
    response.body = RecordedBody::NotStored;
    round_trip(&fixture, "not-stored", Event::Complete, Arc::new(response)).await;
    round_trip(&fixture, "empty", Event::Complete, samples::response("")).await;
}

/// Covers repeated headers and their order, non-ASCII and empty values, and no headers.
pub async fn headers_round_trip(fixture: Fixture) {
    let mut headers = HeaderMap::new();
    for link in ["</1>; rel=a", "</2>; rel=b", "</1>; rel=a"] {
        headers.append(http::header::LINK, HeaderValue::from_static(link));
    }
    headers.insert(http::header::ETAG, HeaderValue::from_bytes(b"\"\xe9\xff\"").expect("value should be valid"));
    headers.insert(HeaderName::from_static("x-empty"), HeaderValue::from_static(""));
    headers.append(HeaderName::from_static("x-tab"), HeaderValue::from_static("a\tb, c: d"));
    let body = RecordedBody::Stored(Bytes::from_static(b"{}"));
    let response = RecordedResponse { status: StatusCode::OK, headers, body, trailers: HeaderMap::new(), trace: None };
    let bare = RecordedResponse { headers: HeaderMap::new(), ..response.clone() };
    round_trip(&fixture, "lines", Event::Complete, Arc::new(response)).await;
    round_trip(&fixture, "none", Event::Complete, Arc::new(bare)).await;
}

/// Covers trailers with and without headers and a body.
pub async fn trailers_round_trip(fixture: Fixture) {
    let mut response = RecordedResponse::clone(&samples::response("x"));
    for sum in ["2", "1", "2", "\u{e9}"] {
        response.trailers.append(
            HeaderName::from_static("x-sum"),
            HeaderValue::from_bytes(sum.as_bytes()).expect("value should be valid"),
        );
    }
    response.trailers.insert(HeaderName::from_static("grpc-message"), HeaderValue::from_static(""));
    round_trip(&fixture, "trailers", Event::Complete, Arc::new(response.clone())).await;
    response.headers.clear();
    response.body = RecordedBody::Stored(Bytes::new());
    round_trip(&fixture, "trailers-only", Event::Fail, Arc::new(response)).await;
}

/// Covers a trace context with and without trailers.
pub async fn trace_context_round_trips(fixture: Fixture) {
    let mut response = RecordedResponse::clone(&samples::response("x"));
    response.trace = TraceContext::new([7; 16], [9; 8]);
    round_trip(&fixture, "traced", Event::Complete, Arc::new(response.clone())).await;
    response.trailers.insert(HeaderName::from_static("x-sum"), HeaderValue::from_static("1"));
    round_trip(&fixture, "traced-trailers", Event::Fail, Arc::new(response)).await;
}

/// Covers standard, bodiless and unassigned status codes.
pub async fn statuses_round_trip(fixture: Fixture) {
    for status in [200, 201, 204, 302, 304, 404, 422, 500, 599, 799] {
        let mut response = RecordedResponse::clone(&samples::response("x"));
        response.status = StatusCode::from_u16(status).expect("status should be valid");
        round_trip(&fixture, &format!("status-{status}"), Event::Complete, Arc::new(response)).await;
    }
}

/// A retryable response is stored with the failed record.
pub async fn failed_record_keeps_response(fixture: Fixture) {
    round_trip(&fixture, "failed", Event::Fail, samples::response("try again")).await;
}

/// A 10 MiB body is stored intact.
pub async fn large_body_round_trips(fixture: Fixture) {
    const LENGTH: usize = 10 * 1024 * 1024;
    // An irregular pattern whose length is not a power of two, so a misplaced chunk changes the body.
    let pattern: Vec<u8> = (0..7 * 65_536_u32)
        .map(|n| {
            let [low, high, ..] = n.to_le_bytes();
            if n % 7 == 0 { high } else { low }
        })
        .collect();
    let mut body = pattern.repeat(LENGTH.div_ceil(pattern.len()));
    body.truncate(LENGTH);
    round_trip(&fixture, "large", Event::Complete, samples::with_body(body.into())).await;
}

/// A late completion replaces the response of an earlier failure.
pub async fn later_response_replaces_earlier(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    let failed = Outcome { event: Event::Fail, response: Some(samples::response("busy")) };
    fixture.finish(&claim, failed).await;
    fixture.finish(&claim, samples::completed("done")).await;
    assert_eq!(fixture.snapshot(&claim.identity).await.response, Some(samples::response("done")));
}

/// A recorded redirect is kept for longer, and then for less long, as the record that follows it changes.
pub async fn changed_expiry_keeps_response(fixture: Fixture) {
    let claim = fixture.finished("acc-1", "k", samples::completed("moved")).await;
    let (id, mut expected) = (claim.identity.id(), fixture.snapshot(&claim.identity).await);
    for ttl in [samples::LIFETIMES.unknown_ttl, samples::LIFETIMES.ttl * 2] {
        let expires = fixture.now().after(ttl);
        assert!(fixture.store.set_expiry(id, claim.token, expires).await.expect("set expiry"));
        assert!(!fixture.store.set_expiry(id, samples::token(), fixture.now()).await.expect("set expiry"));
        fixture.store.sweep(fixture.now().after(samples::LIFETIMES.ttl), 10).await.expect("sweep");
        expected.record.times.expires = Some(expires);
        let found = fixture.snapshot(&claim.identity).await;
        assert_eq!((&found.record, &found.response), (&expected.record, &expected.response));
    }
}
