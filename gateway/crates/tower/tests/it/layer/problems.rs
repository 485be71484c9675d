//! The exact status, headers and JSON of each problem.

use std::collections::BTreeSet;

use bytes::Bytes;
use http::{Request, Response};
use oncekey_testkit::store::{Fault, Op};
use oncekey_tower::NotExecuted;
use serde_json::{Value, json};

use crate::layer::bodies::{TruncatedBody, UnreadBody, from_chunks, full};
use crate::layer::harness::*;

struct ExpectedProblem {
    status: u16,
    code: &'static str,
    title: &'static str,
    retry: &'static str,
    has_retry_after: bool,
    /// The key as sent, if it was valid.
    key: Option<&'static str>,
    has_operation_id: bool,
}

/// A problem about the record for key `"k"`.
const fn record_problem(status: u16, code: &'static str, title: &'static str, retry: &'static str) -> ExpectedProblem {
    ExpectedProblem { status, code, title, retry, has_retry_after: false, key: Some("\"k\""), has_operation_id: true }
}

/// A problem about an invalid request.
const fn request_problem(
    status: u16,
    code: &'static str,
    title: &'static str,
    key: Option<&'static str>,
) -> ExpectedProblem {
    ExpectedProblem { status, code, title, retry: "fix-request", has_retry_after: false, key, has_operation_id: false }
}

/// Checks the entire response and returns its `detail` and `original_status`.
fn assert_problem(response: &Response<Bytes>, expected: &ExpectedProblem) -> (String, Option<Value>) {
    assert_eq!(response.status(), expected.status, "{}", expected.code);
    let mut headers = vec![
        ("content-type", "application/problem+json".to_owned()),
        ("cache-control", "no-store".to_owned()),
        ("oncekey-problem", expected.code.to_owned()),
    ];
    headers.extend(expected.has_retry_after.then(|| ("retry-after", "2".to_owned())));
    headers.extend(expected.key.map(|key| ("idempotency-key", key.to_owned())));
    headers.extend(expected.has_operation_id.then(|| ("oncekey-operation-id", id("k").to_string())));
    let actual = response.headers().iter().map(|(name, value)| (name.as_str(), value.to_str().unwrap().to_owned()));
    assert_eq!(actual.collect::<BTreeSet<_>>(), headers.into_iter().collect(), "{}", expected.code);

    let mut json: Value = serde_json::from_slice(response.body()).unwrap();
    let members = json.as_object_mut().unwrap();
    let detail = members.remove("detail").unwrap().as_str().unwrap().to_owned();
    assert!(detail.ends_with('.') && detail.len() > 20, "{detail}");
    let original_status = members.remove("original_status");
    let mut common = json!({
        "type": format!("urn:oncekey:problem:{}", expected.code),
        "title": expected.title,
        "status": expected.status,
        "code": expected.code,
        "retry": expected.retry,
    });
    if expected.has_operation_id {
        common["operation_id"] = id("k").to_string().into();
    }
    assert_eq!(json, common);
    (detail, original_status)
}

fn keyed() -> Request<crate::layer::bodies::TestBody> {
    order("\"k\"")
}

#[tokio::test(start_paused = true)]
async fn missing_or_invalid_key_and_scope() {
    let harness = Setup::with_route(orders().require_key()).start(Upstream::counting()).await;
    let keyless = harness.send(Request::post("/orders").body(full("")).unwrap()).await;
    let (detail, _) = assert_problem(&keyless, &request_problem(400, "key-missing", "Idempotency key missing", None));
    assert!(detail.contains("Idempotency-Key"), "{detail}");
    let invalid = harness.send(post("a b").body(full("")).unwrap()).await;
    assert_problem(&invalid, &request_problem(400, "key-invalid", "Idempotency key invalid", None));
    let unscoped = Request::post("/orders").header("Idempotency-Key", "\"k\"");
    let unscoped = harness.send(unscoped.body(UnreadBody(1)).unwrap()).await;
    let (detail, _) = assert_problem(&unscoped, &request_problem(400, "scope-missing", "Scope missing", Some("\"k\"")));
    assert!(detail.contains("header:X-Account-Id"), "{detail}");
    let twice = harness.send(post("\"k\"").header("X-Account-Id", "acc-2").body(UnreadBody(1)).unwrap()).await;
    assert_problem(&twice, &request_problem(400, "scope-invalid", "Scope invalid", Some("\"k\"")));
}

#[tokio::test(start_paused = true)]
async fn invalid_or_oversized_request() {
    let harness = Harness::new(Upstream::counting()).await;
    let expected = request_problem(400, "request-invalid", "Request invalid", Some("\"k\""));
    for protocol in ["websocket", "h2c, websocket", "custom/2"] {
        let upgrade = harness.send(post("\"k\"").header("Upgrade", protocol).body(UnreadBody(1)).unwrap()).await;
        assert_problem(&upgrade, &expected);
    }
    // The request may be a retry, so a new key could execute the operation twice.
    let expected = ExpectedProblem { retry: "same-key", ..expected };
    let truncated = harness.send(post("\"k\"").body(from_chunks([Ok("{".into()), Err("cut")])).unwrap()).await;
    let (detail, _) = assert_problem(&truncated, &expected);
    assert!(detail.contains("nothing was executed"), "{detail}");
    let short = TruncatedBody { declared_len: 15, data: Some("{\"amount\":12".into()) };
    assert_problem(&harness.send(post("\"k\"").body(short).unwrap()).await, &expected);
    let too_large = harness.send(post("\"k\"").body(UnreadBody(1024 * 1024 + 1)).unwrap()).await;
    let expected = request_problem(413, "body-too-large", "Request body too large", Some("\"k\""));
    let (detail, _) = assert_problem(&too_large, &expected);
    assert!(detail.contains("1048576"), "{detail}");
    assert_eq!((harness.runs(), harness.state("k").await), (0, None));
}

#[tokio::test(start_paused = true)]
async fn key_reused_response() {
    let harness = Harness::new(Upstream::counting()).await;
    harness.send(keyed()).await;
    let other = harness.send(post("\"k\"").body(full(r#"{"amount":1300}"#)).unwrap()).await;
    assert_problem(&other, &record_problem(409, "key-reused", "Idempotency key used for another request", "never"));
}

#[tokio::test(start_paused = true)]
async fn response_not_stored_includes_original_status() {
    let harness = Setup::with_policy(|policy| policy.recording.max_response_size = 3).start(Upstream::counting()).await;
    harness.send(keyed()).await;
    let retry = harness.send(keyed()).await;
    let (_, original) =
        assert_problem(&retry, &record_problem(409, "response-not-stored", "Response not stored", "never"));
    assert_eq!(original, Some(201.into()));
}

#[tokio::test(start_paused = true)]
async fn upstream_unreachable_response() {
    let harness = Harness::new(Upstream::new(|_| async { Err(NotExecuted::because("refused").into()) })).await;
    let expected = ExpectedProblem {
        has_retry_after: true,
        ..record_problem(502, "upstream-unreachable", "Upstream unreachable", "same-key")
    };
    let (detail, _) = assert_problem(&harness.send(keyed()).await, &expected);
    assert!(detail.contains("this request was not executed"), "{detail}");
}

#[tokio::test(start_paused = true)]
async fn outcome_unknown_response() {
    let harness = Harness::new(Upstream::new(|_| async { Err("reset".into()) })).await;
    for _ in 0..2 {
        let expected = record_problem(504, "outcome-unknown", "Outcome unknown", "same-key");
        let (detail, _) = assert_problem(&harness.send(keyed()).await, &expected);
        assert!(detail.contains("do not repeat it under a new key"), "{detail}");
    }
}

#[tokio::test(start_paused = true)]
async fn store_unavailable_and_record_unreadable() {
    let harness = Harness::new(Upstream::counting()).await;
    harness.store.fail_next(Op::Claim, Fault::NotApplied);
    let expected = ExpectedProblem {
        has_retry_after: true,
        ..record_problem(503, "store-unavailable", "Store unavailable", "same-key")
    };
    let (detail, _) = assert_problem(&harness.send(keyed()).await, &expected);
    // The detail covers only this request. An earlier one with the same key may have executed.
    assert!(detail.starts_with("This request was not executed"), "{detail}");
    harness.store.fail_next(Op::Claim, Fault::Corrupt);
    let expected = record_problem(500, "record-unreadable", "Record unreadable", "never");
    assert_problem(&harness.send(keyed()).await, &expected);
    assert_eq!(harness.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn overloaded_response() {
    let setup = Setup { budget: 300 * 1024, ..Setup::default() };
    let harness = setup.start(Upstream::new(|_| std::future::pending())).await;
    let large = |key| post(key).body(full(vec![0; 150 * 1024])).unwrap();
    let _running = harness.spawn(large("other"));
    run_pending_tasks().await;
    let expected = ExpectedProblem {
        has_retry_after: true,
        has_operation_id: false,
        ..record_problem(503, "overloaded", "Overloaded", "same-key")
    };
    let (detail, _) = assert_problem(&harness.send(large("\"k\"")).await, &expected);
    assert!(detail.contains("This attempt was not executed"), "{detail}");
}

#[tokio::test(start_paused = true)]
async fn in_progress_response() {
    let harness = Setup::with_policy(|policy| policy.timing.response_timeout = Some(MINUTE))
        .start(Upstream::new(|_| std::future::pending()))
        .await;
    let first = harness.spawn(keyed());
    run_pending_tasks().await;
    for response in [harness.send(keyed()).await, first.await.unwrap()] {
        assert_eq!(response.status(), 202);
        let body = format!(r#"{{"detail":"Processing","status":"processing","operation_id":"{}"}}"#, id("k"));
        assert_eq!(response.body(), &body);
        let headers: BTreeSet<_> =
            response.headers().iter().map(|(name, value)| (name.as_str(), value.as_bytes())).collect();
        let id = id("k").to_string();
        let location = format!("/oncekey/operations/{id}");
        let expected: [(&str, &[u8]); 7] = [
            ("location", location.as_bytes()),
            ("content-type", b"application/json"),
            ("cache-control", b"no-store"),
            ("retry-after", b"2"),
            ("oncekey-problem", b"in-progress"),
            ("idempotency-key", b"\"k\""),
            ("oncekey-operation-id", id.as_bytes()),
        ];
        assert_eq!(headers, BTreeSet::from(expected));
    }
}

#[tokio::test(start_paused = true)]
async fn retry_after_rounds_up_and_is_never_zero() {
    for (millis, seconds) in [(0, "1"), (300, "1"), (1000, "1"), (1001, "2"), (90_000, "90")] {
        let policy = |policy: &mut oncekey_tower::policy::Policy| {
            policy.timing.retry_after = std::time::Duration::from_millis(millis);
        };
        let harness = Setup::with_policy(policy).start(Upstream::counting()).await;
        harness.store.fail_next(Op::Claim, Fault::NotApplied);
        assert_eq!(header_values(&harness.send(keyed()).await, "Retry-After"), [seconds], "{millis} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn navigation_gets_a_page_with_the_same_status_and_headers() {
    let harness = Harness::new(Upstream::counting()).await;
    let send =
        async |mode, body| harness.send(post("k").header("Sec-Fetch-Mode", mode).body(full(body)).unwrap()).await;
    let original = send("navigate", "first").await;
    assert_eq!(send("navigate", "first").await.body(), original.body(), "the application's responses are unchanged");

    let (mut page, mut json) = (send("navigate", "changed").await, send("cors", "changed").await);
    assert_eq!(page.headers_mut().remove("content-type").unwrap(), "text/html; charset=utf-8");
    assert_eq!(json.headers_mut().remove("content-type").unwrap(), "application/problem+json");
    assert_eq!((page.status(), page.headers()), (json.status(), json.headers()));
    assert!(String::from_utf8_lossy(page.body()).contains("<h1>This form was already sent</h1>"));
}
