//! Recording, replay and announcement of response trailers.
//!
//! To *announce* trailers is to list their names in the `Trailer` header.

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, Version};
use http_body::Body;
use http_body_util::{BodyExt, Collected};
use oncekey_store::State;
use proptest::prelude::*;

use crate::layer::bodies::{TestBody, full, with_trailer_map, with_trailers};
use crate::layer::harness::*;

fn header_map(lines: &[(&str, &str)]) -> HeaderMap {
    let mut headers = HeaderMap::new();
    for (name, value) in lines {
        headers.append(name.parse::<HeaderName>().unwrap(), HeaderValue::from_str(value).unwrap());
    }
    headers
}

async fn send_and_collect(harness: &Harness, request: Request<TestBody>) -> (HeaderMap, Collected<Bytes>) {
    let (head, body) = harness.head(request).await.into_parts();
    (head.headers, body.collect().await.unwrap())
}

/// Sends a request and returns the `Trailer` header of its response.
async fn announcement(harness: &Harness, request: Request<TestBody>) -> Option<HeaderValue> {
    let (mut headers, _) = send_and_collect(harness, request).await;
    headers.remove("trailer")
}

fn header_pairs(trailers: Option<&HeaderMap>) -> Vec<(String, Vec<u8>)> {
    let lines = trailers.into_iter().flatten();
    lines.map(|(name, value)| (name.as_str().to_owned(), value.as_bytes().to_vec())).collect()
}

/// An [`order`] from a client that accepts trailers.
fn order_with_te(version: Version) -> Request<TestBody> {
    let mut request = order("k");
    request.headers_mut().insert("te", HeaderValue::from_static("gzip, Trailers"));
    *request.version_mut() = version;
    request
}

#[tokio::test(start_paused = true)]
async fn forbidden_trailers_are_removed() {
    let sent = [
        ("X-Sum", "2"),
        ("Content-Length", "7"),
        ("Transfer-Encoding", "chunked"),
        ("Set-Cookie", "a=1"),
        ("Idempotent-Replayed", "true"),
        ("Oncekey-Outcome", "failed"),
        ("Idempotency-Key", "forged"),
        ("X-Sum", "1"),
    ];
    for stream in [false, true] {
        let response = move || Response::new(with_trailer_map("body", header_map(&sent)));
        let harness =
            Setup::with_policy(|policy| policy.recording.stream = stream).start(Upstream::respond_with(response)).await;
        // Check the original response and, if it was buffered, its replay.
        let requests = if stream { 1 } else { 2 };
        for _ in 0..requests {
            let (_, response) = send_and_collect(&harness, order("k")).await;
            assert_eq!(response.trailers(), Some(&header_map(&[("X-Sum", "2"), ("X-Sum", "1")])));
        }
        assert_eq!(harness.runs(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn trailers_are_announced_to_http1_clients_with_te() {
    for announced in [false, true] {
        let response = move || {
            let builder =
                if announced { Response::builder().header("Trailer", "X-Other") } else { Response::builder() };
            builder.body(with_trailer_map("body", header_map(&[("X-Sum", "1"), ("X-B", "2"), ("X-Sum", "3")]))).unwrap()
        };
        let harness = Harness::new(Upstream::respond_with(response)).await;
        for _ in 0..2 {
            assert!(announcement(&harness, order("k")).await.is_none());
            assert!(announcement(&harness, order_with_te(Version::HTTP_2)).await.is_none());
            assert_eq!(announcement(&harness, order_with_te(Version::HTTP_11)).await.unwrap(), "x-sum, x-b");
        }
    }
    let harness =
        Harness::new(Upstream::respond_with(|| Response::builder().header("Trailer", "X").body(full("")).unwrap()))
            .await;
    assert!(announcement(&harness, order_with_te(Version::HTTP_11)).await.is_none(), "the response has no trailers");
}

#[tokio::test(start_paused = true)]
async fn body_with_trailers_has_no_exact_length() {
    let harness = Harness::new(Upstream::respond_with(|| Response::new(with_trailers("body")))).await;
    for _ in 0..2 {
        let response = harness.head(order("k")).await;
        assert_eq!((response.body().size_hint().exact(), response.body().size_hint().lower()), (None, 4));
        assert!(!response.body().is_end_stream());
    }
}

#[tokio::test(start_paused = true)]
async fn streamed_response_keeps_trailers_and_announcement() {
    let response = || Response::builder().header("Trailer", "X-Sum").body(with_trailers("body")).unwrap();
    let harness =
        Setup::with_policy(|policy| policy.recording.stream = true).start(Upstream::respond_with(response)).await;
    let (headers, response) = send_and_collect(&harness, order("k")).await;
    assert_eq!(headers["trailer"], "X-Sum");
    assert_eq!(response.trailers().unwrap()["x-sum"], "1");
    let (_, replay) = send_and_collect(&harness, order("k")).await;
    assert_eq!((replay.trailers(), harness.runs()), (response.trailers(), 1));
}

#[tokio::test(start_paused = true)]
async fn trailers_count_toward_max_response_size() {
    // The body (4 bytes), the trailer's name (1) and a value of 95 bytes just fit the limit of 100.
    for (value, stored) in [(95, true), (96, false)] {
        let response = move || Response::new(with_trailer_map("body", header_map(&[("x", &"v".repeat(value))])));
        let limit = |policy: &mut oncekey_tower::policy::Policy| policy.recording.max_response_size = 100;
        let harness = Setup::with_policy(limit).start(Upstream::respond_with(response)).await;
        let (_, first) = send_and_collect(&harness, order("k")).await;
        assert_eq!(first.trailers().unwrap()["x"].len(), value, "the first client receives the full trailer");
        assert_eq!(first.to_bytes(), "body");
        let retry = harness.send(order("k")).await;
        assert_eq!(problem(&retry), (!stored).then_some("response-not-stored"), "{value}");
        assert_eq!(harness.runs(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn request_trailers_are_ignored() {
    let harness = Harness::new(Upstream::counting()).await;
    for request in [post("k").body(with_trailers("{}")).unwrap(), post("k").body(full("{}")).unwrap()] {
        assert_eq!(harness.send(request).await.body(), "run 1");
    }
    assert_eq!(harness.state("k").await, Some(State::Completed));
}

/// Generates headers, a body and trailers.
fn any_response() -> impl Strategy<Value = (HeaderMap, Vec<u8>, HeaderMap)> {
    let name = prop_oneof!["[a-c]", "x-[a-z0-9]{1,6}", Just("grpc-status".to_owned())];
    let value = "[ -~]{0,8}";
    let lines = prop::collection::vec((name, value), 0..6).prop_map(|lines| {
        let lines: Vec<_> = lines.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        header_map(&lines)
    });
    (lines.clone(), prop::collection::vec(any::<u8>(), 0..40), lines)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn replay_matches_original_including_trailers((headers, body, trailers) in any_response()) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(async move {
            let (sent_body, sent_trailers) = (body.clone(), trailers.clone());
            let harness = Harness::new(Upstream::respond_with(move || {
                let mut response = Response::new(with_trailer_map(sent_body.clone(), sent_trailers.clone()));
                *response.headers_mut() = headers.clone();
                response
            })).await;
            let (first, first_body) = send_and_collect(&harness, order_with_te(Version::HTTP_11)).await;
            let (mut retry, retry_body) = send_and_collect(&harness, order_with_te(Version::HTTP_11)).await;
            prop_assert_eq!(retry.get("idempotent-replayed"), Some(&HeaderValue::from_static("true")));
            oncekey_core::response::retain(&mut retry, |name| name != "idempotent-replayed");
            prop_assert_eq!(header_pairs(Some(&first)), header_pairs(Some(&retry)), "header order is preserved");
            prop_assert_eq!(header_pairs(first_body.trailers()), header_pairs(Some(&trailers)));
            prop_assert_eq!(header_pairs(first_body.trailers()), header_pairs(retry_body.trailers()));
            prop_assert_eq!(first_body.to_bytes(), Bytes::from(body.clone()));
            prop_assert_eq!(retry_body.to_bytes(), Bytes::from(body));
            prop_assert_eq!(harness.runs(), 1);
            Ok(())
        })?;
    }
}
