//! Keys, scopes, bodies and replays.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use http::{HeaderValue, Method};
use http_body::{Frame, SizeHint};
use oncekey::Once;
use sqlx::PgPool;

use crate::fixture::{Answer, Driver as _, Shop, post};
use crate::steps::{Table, handle, send};

fn with_header(mut request: Request, name: &'static str, value: &str) -> Request {
    request.headers_mut().append(name, value.parse().unwrap());
    request
}

#[tokio::test]
async fn bad_keys_bodies_and_scopes_get_problems_without_a_database() {
    let once = Once::new(PgPool::pool("postgres://127.0.0.1:9/none", 1).await);
    let cut = futures_util::stream::iter([Ok("a"), Err(std::io::Error::other("reset"))]);
    let long = "a".repeat(256);
    for (scope, request, expected) in [
        ("alice", post("", ""), "400 key-missing"),
        ("alice", post("a b", ""), "400 key-invalid"),
        ("alice", post(&long, ""), "400 key-invalid"),
        ("alice", with_header(post("a", ""), "idempotency-key", "b"), "400 key-invalid"),
        ("", post("k", ""), "400 scope-missing"),
        ("a\0", post("k", ""), "400 scope-invalid"),
        (&long, post("k", ""), "400 scope-invalid"),
        ("alice", post("k", vec![b'a'; 1024 * 1024 + 1]), "413 body-too-large"),
        ("alice", post("k", vec![b'a'; 3 * 1024 * 1024]), "413 body-too-large"),
        ("alice", post("k", Body::from_stream(cut)), "400 request-invalid"),
    ] {
        let answer = handle(&once, scope, request).await;
        assert_eq!(answer.summary(), expected);
        assert_eq!(answer.header("content-type"), Some("application/problem+json"));
    }
    let page = handle(&once, "alice", with_header(post("", ""), "sec-fetch-mode", "navigate")).await;
    assert_eq!(page.header("content-type"), Some("text/html; charset=utf-8"));
}

/// A body that declares its length, and ends without an error after `sent`. hyper before 1.13.1 gives the application
/// such a body if an HTTP/2 client resets its stream.
struct Truncated {
    declared_length: u64,
    sent: Option<Bytes>,
}

impl HttpBody for Truncated {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        Poll::Ready(self.sent.take().map(|sent| Ok(Frame::data(sent))))
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.declared_length)
    }
}

#[tokio::test]
async fn body_that_is_shorter_than_declared_leaves_the_key_to_its_retry() {
    const SCRIPT: &str = "k\ninsert 1200";
    let shop = Shop::open().await;
    let once = shop.once().await;
    let request = |body| with_header(post("k", body), "content-length", &SCRIPT.len().to_string());
    for length in [SCRIPT.len() - 2, 0] {
        let body = Truncated { declared_length: SCRIPT.len() as u64, sent: Some(SCRIPT[..length].into()) };
        assert_eq!(handle(&once, "alice", request(Body::new(body))).await.summary(), "400 request-invalid");
    }
    assert_eq!(handle(&once, "alice", request(SCRIPT.into())).await.summary(), "201");
    assert_eq!(shop.entries("k").await, 1);
}

#[tokio::test]
async fn middleware_may_replace_the_body_with_a_shorter_one() {
    let once = Shop::open().await.once().await;
    let request = with_header(post("k", "k\ninsert a"), "content-length", "100");
    assert_eq!(handle(&once, "alice", request).await.summary(), "201");
}

#[tokio::test]
async fn replay_has_the_headers_of_the_response_except_cookies() {
    let once = Shop::open().await.once().await;
    let steps = "header X-Tag:é, header X-Tag:b, header Set-Cookie:a=b, header Idempotent-Replayed:true";
    let (first, retry) = (send(&once, "k", steps).await, send(&once, "k", steps).await);
    assert_eq!((first.summary().as_str(), first.header("set-cookie")), ("201", Some("a=b")));
    assert_eq!((retry.summary().as_str(), retry.header("set-cookie")), ("201 replay", None));
    let tags: Vec<_> = retry.headers.get_all("x-tag").iter().map(HeaderValue::as_bytes).collect();
    assert_eq!(tags, ["é".as_bytes(), b"b"]);
    assert_eq!(retry.header("idempotency-key"), Some("k"));
    assert_eq!(retry.header("oncekey-operation-id"), Some(first.header("oncekey-operation-id").unwrap()));
}

#[tokio::test]
async fn oversized_headers_commit_without_being_stored() {
    let shop = Shop::open().await;
    let (once, steps) = (shop.once().await, format!("insert a, header X-Large:{}", "a".repeat(70_000)));
    assert_eq!(send(&once, "k", &steps).await.summary(), "201");
    assert_eq!(send(&once, "k", &steps).await.summary(), "409 response-not-stored");
    assert_eq!(shop.entries("k").await, 1);
}

#[tokio::test]
async fn scopes_are_stored_as_in_python() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    for (number, case) in Table::load().scopes.iter().enumerate() {
        let request = post(&number.to_string(), "\nreturn 201");
        let text = |index: usize| case.parts[index].as_str().map_or(case.parts[index].to_string(), str::to_owned);
        let answer = match (case.parts.len(), case.parts[0].as_i64()) {
            (1, Some(id)) => handle(&once, id, request).await,
            (1, None) => handle(&once, text(0), request).await,
            _ => handle(&once, (text(0), &text(1)), request).await,
        };
        // The database derives the operation ID by itself, as it does for Python.
        let id = answer.header("oncekey-operation-id").unwrap();
        let record = format!("oncekey.idempotency_keys WHERE id = '{id}' AND scope = '{}'", case.stored);
        assert_eq!(shop.count(&record).await, 1, "{}", case.stored);
    }
}

#[tokio::test]
async fn each_scope_and_namespace_has_its_own_keys() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    let request = || post("k", "k\ninsert a");
    let send_all = async || {
        [
            handle(&once, ("a", "bc"), request()).await,
            handle(&once, ("ab", "c"), request()).await,
            handle(&once, uuid::Uuid::from_u128(7), request()).await,
            handle(&once.clone().namespace("oncekey.eu"), ("a", "bc"), request()).await,
        ]
    };
    let (answers, retries) = (send_all().await, send_all().await);
    assert_eq!(shop.entries("k").await, 4);
    // Each execution has another body, so this fails if a retry gets the response of another caller.
    for (first, retry) in answers.iter().zip(&retries) {
        assert_eq!((retry.summary().as_str(), retry.text()), ("201 replay", first.text()));
    }
    assert_eq!(handle(&once, uuid::Uuid::from_u128(7).to_string(), request()).await.text(), answers[2].text());
}

#[tokio::test]
async fn only_post_and_patch_need_a_key_and_reads_ignore_one() {
    let once = Shop::open().await.once().await;
    for (method, key, expected) in [
        (Method::PATCH, "", "400 key-missing"),
        (Method::PUT, "", "201"),
        (Method::DELETE, "", "201"),
        (Method::DELETE, "k", "201"),
        (Method::DELETE, "k", "201 replay"),
        (Method::POST, "k", "409 key-reused"),
        (Method::GET, "k", "201"),
    ] {
        let mut request = post(key, "\nreturn 201");
        *request.method_mut() = method;
        assert_eq!(handle(&once, "alice", request).await.summary(), expected);
    }
}

#[tokio::test]
async fn optional_key_needs_neither_a_scope_nor_a_schema() {
    let shop = Shop::without_schema().await;
    let once = shop.once().await.require_key(false).max_request_size(1);
    for _ in 0..2 {
        let answer = handle(&once, "", post("", "old\ninsert a")).await;
        assert_eq!((answer.status, answer.header("oncekey-operation-id")), (201, None));
    }
    assert_eq!(shop.entries("old").await, 2);
}

async fn echo(once: &Once<PgPool>, content_type: &str, body: &'static str) -> String {
    use axum::extract::FromRequest as _;
    let request = with_header(post("", body), "content-type", content_type);
    let request = <oncekey::axum::Idempotent>::from_request(request, &()).await.unwrap();
    Answer::read(request.run(once, "alice", async |_, body| Ok::<_, ()>(body)).await).await.summary()
}

#[tokio::test]
async fn key_can_come_from_a_form_or_a_json_field() {
    const FORM: &str = "application/x-www-form-urlencoded";
    let once = Shop::open().await.once().await;
    let form = once.clone().key_from(["form:key"]).fingerprint_ignore(["form:csrf"]);
    assert_eq!(echo(&form, FORM, "key=a&item=tea&csrf=1").await, "200");
    assert_eq!(echo(&form, FORM, "key=a&item=tea&csrf=2").await, "200 replay");
    assert_eq!(echo(&form, FORM, "key=a&item=jam&csrf=2").await, "409 key-reused");
    assert_eq!(echo(&form, FORM, "item=tea").await, "400 key-missing");
    for expected in ["200", "200 replay"] {
        assert_eq!(echo(&form, FORM, "key=Z%C3%BCrich+1").await, expected);
    }

    // A list from a configuration file is not an array of literals.
    let sources: Vec<String> = vec!["json:/id".to_owned()];
    let json = once.key_from(&sources);
    assert_eq!(echo(&json, "application/json", r#"{"id": 7, "at": 1}"#).await, "200");
    assert_eq!(echo(&json, "application/json", r#"{"at":1,"id":7}"#).await, "200 replay");
    assert_eq!(echo(&json, "application/json", r#"{"id": null}"#).await, "400 key-missing");
    let optional = json.clone().require_key(false);
    for _ in 0..2 {
        assert_eq!(echo(&optional, "application/json", r#"{"id": null}"#).await, "200");
    }
    // A retry is compared with the settings of its first request.
    let changed = json.fingerprint_ignore("/at,/nonce".split(','));
    assert_eq!(echo(&changed, "application/json", r#"{"id": 7, "at": 1}"#).await, "200 replay");
    assert_eq!(echo(&changed, "application/json", r#"{"id": 7, "at": 2}"#).await, "409 key-reused");
}

#[tokio::test]
async fn headers_of_a_gateway_are_ignored() {
    let shop = Shop::open().await;
    let request = with_header(with_header(post("k", "k\ninsert a"), "oncekey-claim", "x"), "oncekey-outcome", "failed");
    assert_eq!(handle(&shop.once().await, "alice", request).await.summary(), "201");
    assert_eq!(shop.entries("k").await, 1);
}

#[tokio::test]
async fn key_runs_again_after_its_ttl() {
    let shop = Shop::open().await;
    let once = shop.once().await.ttl(Duration::from_millis(1));
    send(&once, "k", "insert a").await;
    shop.wait_for_count("oncekey.idempotency_keys WHERE expires_at > now()", 0).await;
    assert_eq!(send(&once, "k", "insert a").await.summary(), "201");
}

#[tokio::test]
async fn unknown_outcome_of_an_at_most_once_route_is_honored() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    send(&once, "k", "insert a").await;
    shop.execute("UPDATE oncekey.idempotency_keys SET state = 'unknown', transactional = false").await;
    assert_eq!(send(&once, "k", "insert a").await.summary(), "504 outcome-unknown");
}
