//! Checks when the guide's own clients retry and when they stop, with the arguments that the guide prints.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::response::{Html, Response};
use axum::routing::{get, post};
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use http::HeaderMap;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::applications::LocalServer;
use super::clients::{AXIOS, CURL, FETCH, Library, Order, REQUESTS};

const IN_PROGRESS: (&str, &str) = ("oncekey-problem", "in-progress");
const UNKNOWN: (&str, &str) = ("oncekey-problem", "outcome-unknown");
const REPLAYED: (&str, &str) = ("idempotent-replayed", "true");
const RETRY_SOON: (&str, &str) = ("retry-after", "1");

#[derive(Clone, Copy)]
enum Answer {
    Status(u16, &'static [(&'static str, &'static str)]),
    /// A 201 whose connection breaks in the middle of the body.
    Truncated,
}
use Answer::{Status, Truncated};

/// Keys, and the answers to their first attempts. The next attempt gets the order.
const RETRIED: &[(&str, &[Answer])] = &[
    ("gateway-in-progress", &[Status(202, &[IN_PROGRESS, RETRY_SOON])]),
    ("package-in-progress", &[Status(409, &[IN_PROGRESS, RETRY_SOON]); 8]),
    ("longer-pause", &[Status(409, &[IN_PROGRESS, ("retry-after", "7")])]),
    ("date-as-pause", &[Status(503, &[("retry-after", "Wed, 21 Oct 2015 07:28:00 GMT")])]),
    ("store-down", &[Status(503, &[("oncekey-problem", "store-unavailable"), RETRY_SOON])]),
    ("recoverable-unknown", &[Status(504, &[UNKNOWN, RETRY_SOON])]),
    ("unrecorded-error", &[Status(500, &[])]),
    ("proxy-error", &[Status(502, &[])]),
    ("rate-limited", &[Status(429, &[])]),
    // A waiting duplicate gets the first attempt's failure as a replay, although the key is free again (W4).
    ("shared-failure", &[Status(503, &[REPLAYED, RETRY_SOON])]),
    ("shared-failure-without-a-pause", &[Status(500, &[REPLAYED])]),
    ("truncated", &[Truncated]),
];

/// Keys whose last answer must end the client with an error, although another attempt would get the order.
const FINAL: &[(&str, &[Answer])] = &[
    ("recorded-error", &[Status(500, &[]), Status(500, &[REPLAYED])]),
    ("unknown", &[Status(504, &[UNKNOWN])]),
    ("reused", &[Status(409, &[("oncekey-problem", "key-reused")])]),
    ("not-stored", &[Status(409, &[("oncekey-problem", "response-not-stored")])]),
    ("unreadable", &[Status(500, &[("oncekey-problem", "record-unreadable")])]),
    ("refused", &[Status(409, &[])]),
    ("refused-earlier", &[Truncated, Status(422, &[REPLAYED])]),
    ("expired-token", &[Truncated, Status(401, &[])]),
    ("missing-receipt", &[Status(303, &[("location", "/missing")])]),
    ("past-the-deadline", &[Status(202, &[IN_PROGRESS, ("retry-after", "3600")])]),
];

impl Answer {
    fn response(self) -> Response {
        match self {
            Status(status, headers) => {
                let head = headers.iter().fold(Response::builder(), |head, (name, value)| head.header(*name, *value));
                // Errors have an ID too, so that a client that takes one for success is caught.
                head.status(status).body(format!(r#"{{"id":"{status}"}}"#).into())
            }
            Truncated => {
                // Yielding makes the server send the first piece before it closes the connection.
                let pieces = stream::iter([Ok(r#"{"id":"#), Err(io::Error::other("cut"))]).then(|piece| async {
                    tokio::task::yield_now().await;
                    piece
                });
                Response::builder().status(201).body(Body::from_stream(pieces))
            }
        }
        .expect("valid response")
    }
}

async fn retries_until_the_answer_is_final(library: Library) {
    let attempts = Arc::new(Mutex::new(BTreeMap::<&str, Vec<Instant>>::new()));
    let log = Arc::clone(&attempts);
    let respond = move |headers: HeaderMap, _body: String| async move {
        let (key, answers) =
            RETRIED.iter().chain(FINAL).find(|(key, _)| headers["idempotency-key"] == key).expect("key");
        let mut log = log.lock().await;
        let times = log.entry(key).or_default();
        let answer = answers.get(times.len()).copied().unwrap_or(Status(201, &[]));
        times.push(Instant::now());
        answer.response()
    };
    let page = get(Html("<title>Shop</title>"));
    let server = LocalServer::start(Router::new().route("/", page).route("/orders", post(respond))).await;
    let client = library.start(None).await;
    let create = |key| client.create_as_printed(Order { origin: &server.url, ..Order::new(&server.url, key) });

    // The first call runs alone, because it loads the browser's page.
    let mut results = vec![create(RETRIED[0].0).await];
    results.extend(join_all(RETRIED[1..].iter().chain(FINAL).map(|(key, _)| create(key))).await);
    client.stop().await;

    let attempts = attempts.lock().await;
    let (retried, stopped) = results.split_at(RETRIED.len());
    for ((key, answers), result) in RETRIED.iter().zip(retried) {
        assert_eq!((result.as_deref(), attempts[key].len()), (Ok("201"), answers.len() + 1), "{key}");
    }
    for ((key, answers), result) in FINAL.iter().zip(stopped) {
        assert_eq!((result.is_err(), attempts[key].len()), (true, answers.len()), "{key}: {result:?}");
        // Only the API's own refusal shows that there is no order.
        let is_unconfirmed = result.as_ref().is_err_and(|error| error.contains("Unconfirmed ("));
        assert_eq!(is_unconfirmed, !key.starts_with("refused"), "{key}: {result:?}");
    }
    // Timers may round down a little.
    assert!(attempts["longer-pause"][1] - attempts["longer-pause"][0] > Duration::from_millis(6900));
}

#[tokio::test]
async fn requests_retries_until_the_answer_is_final() {
    retries_until_the_answer_is_final(REQUESTS).await;
}

#[tokio::test]
async fn axios_retries_until_the_answer_is_final() {
    retries_until_the_answer_is_final(AXIOS).await;
}

#[tokio::test]
async fn curl_retries_until_the_answer_is_final() {
    retries_until_the_answer_is_final(CURL).await;
}

#[tokio::test]
async fn chromium_retries_until_the_answer_is_final() {
    retries_until_the_answer_is_final(FETCH).await;
}
