//! Which parts of the original response are replayed.

use bytes::Bytes;
use http::{HeaderMap, Response};
use http_body::Body;
use oncekey_tower::policy::Policy;

use crate::layer::bodies::{all_bytes, chunked, full};
use crate::layer::harness::*;

async fn original_and_replay(harness: &Harness) -> (Response<Bytes>, Response<Bytes>) {
    let (first, replay) = (harness.send(order("k")).await, harness.send(order("k")).await);
    assert_eq!((replayed(&first), replayed(&replay), harness.runs()), (false, true, 1));
    (first, replay)
}

fn without(headers: &HeaderMap, names: &[&str]) -> HeaderMap {
    let mut headers = headers.clone();
    for name in names {
        headers.remove(*name);
    }
    headers
}

#[tokio::test(start_paused = true)]
async fn replay_matches_original_for_any_status() {
    for status in
        [200, 201, 202, 204, 205, 206, 226, 301, 303, 304, 307, 400, 402, 404, 409, 410, 418, 422, 500, 501, 505, 599]
    {
        for body in [Bytes::new(), all_bytes()] {
            let response = move || {
                Response::builder()
                    .status(status)
                    .header("Content-Type", "application/octet-stream")
                    .header("Location", "/orders/7")
                    .header("ETag", "\"7\"")
                    .header("X-Latin", &b"caf\xe9"[..])
                    .header("X-Empty", "")
                    .header("Cache-Control", "max-age=60")
                    .header("Content-Encoding", "gzip")
                    .header("Retry-After", "7")
                    .body(full(body.clone()))
                    .unwrap()
            };
            let harness = Harness::new(Upstream::respond_with(response.clone())).await;
            let (first, replay) = original_and_replay(&harness).await;
            assert_eq!((first.status(), replay.status()), (response().status(), response().status()));
            assert_eq!(first.body(), replay.body());
            assert_eq!(without(first.headers(), &["Idempotency-Key", "Oncekey-Operation-Id"]), *response().headers());
            assert_eq!(*first.headers(), without(replay.headers(), &["Idempotent-Replayed"]), "{status}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn hop_by_hop_headers_are_removed() {
    let response = || {
        Response::builder()
            .header("Connection", "close, X-Hop")
            .header("Connection", "x-other-hop")
            .header("X-Hop", "1")
            .header("X-Other-Hop", "1")
            .header("Keep-Alive", "timeout=5")
            .header("Proxy-Connection", "close")
            .header("TE", "trailers")
            .header("Trailer", "X-Sum")
            .header("Transfer-Encoding", "chunked")
            .header("Upgrade", "h2c")
            .header("X-End", "1")
            .body(chunked([b"a", b"b"]))
            .unwrap()
    };
    let (first, replay) = original_and_replay(&Harness::new(Upstream::respond_with(response)).await).await;
    for response in [&first, &replay] {
        let remaining =
            without(response.headers(), &["Idempotent-Replayed", "Idempotency-Key", "Oncekey-Operation-Id"]);
        assert_eq!(
            remaining.iter().map(|(name, value)| (name.as_str(), value.as_bytes())).collect::<Vec<_>>(),
            [("x-end", &b"1"[..])]
        );
        assert_eq!(response.body(), "ab");
    }
}

#[tokio::test(start_paused = true)]
async fn content_length_comes_from_buffered_body() {
    let response = || Response::builder().header("Content-Length", "256").body(chunked([b"abc", b"", b"d"])).unwrap();
    let harness = Harness::new(Upstream::respond_with(response)).await;
    for _ in 0..2 {
        let response = harness.head(order("k")).await;
        assert!(header_values(&response, "Content-Length").is_empty());
        assert_eq!(response.body().size_hint().exact(), Some(4));
        assert_eq!(collect_body(response).await.body(), "abcd");
    }
}

#[tokio::test(start_paused = true)]
async fn max_response_size_is_inclusive() {
    for (len, stored) in [(999, true), (1000, true), (1001, false)] {
        for chunk_size in [1001, 300] {
            let response = move || {
                let bytes = Bytes::from(vec![7; len]);
                let chunks: Vec<_> = bytes
                    .chunks(chunk_size)
                    .map(|chunk| Ok(http_body::Frame::data(Bytes::copy_from_slice(chunk))))
                    .collect();
                let body = http_body_util::StreamBody::new(futures_util::stream::iter(chunks));
                Response::new(http_body_util::BodyExt::boxed_unsync(body))
            };
            let limit = |policy: &mut Policy| policy.recording.max_response_size = 1000;
            let harness = Setup::with_policy(limit).start(Upstream::respond_with(response)).await;
            assert_eq!(harness.send(order("k")).await.body().len(), len, "the first client receives the full body");
            let replay = harness.send(order("k")).await;
            assert_eq!(problem(&replay), (!stored).then_some("response-not-stored"), "{len} in chunks of {chunk_size}");
            assert_eq!(harness.runs(), 1);
        }
    }
}
