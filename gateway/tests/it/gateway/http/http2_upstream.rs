//! HTTP/1.1 clients with an HTTP/2 upstream.

use futures_util::future::join_all;
use oncekey_testkit::{CountingUpstream, TestRequest, payload};

use crate::gateway::harness::{Gateway, assert_bodies_are_streamed, order, raw_order};
use crate::gateway::requests::responses::replayed_headers;

const HTTP2_CONFIG: &str = "upstream_http = \"2\"\n";

#[tokio::test]
async fn replay_matches_with_any_framing() {
    let upstream = CountingUpstream::start_http2().await;
    let gateway = Gateway::start(&upstream.url(), HTTP2_CONFIG).await;
    for (key, lines) in [
        ("length", &["X-Test-Body-Bytes: 70000"][..]),
        ("no-length", &["X-Test-Body-Bytes: 70000", "X-Test-Framing: chunked"]),
        ("empty", &["X-Test-Body: none"]),
        ("no-content", &["X-Test-Status: 204"]),
        ("redirect", &["X-Test-Status: 302", "X-Test-Header: Location: /orders/1"]),
        ("error", &["X-Test-Status: 500", "X-Test-Header: Set-Cookie: a=1"]),
        ("interim", &["X-Test-Informational: 103"]),
        ("lines", &["X-Test-Header: X-Note: z", "X-Test-Header: X-Note: a"]),
    ] {
        let first = gateway.exchange(raw_order(key, lines)).await;
        let replay = gateway.exchange(raw_order(key, lines)).await;
        assert_eq!(replay.values("idempotent-replayed"), ["true"], "{key}: {replay:?}");
        assert_eq!((first.status, replayed_headers(&first)), (replay.status, replayed_headers(&replay)), "{key}");
        assert!(first.body == replay.body, "{key}: the bodies differ");
        assert_eq!(first.values("via"), ["2.0 oncekey"]);
        assert_eq!(upstream.executions("acc-1", key), 1);
    }
    let replay = gateway.exchange(raw_order("length", &["X-Test-Body-Bytes: 70000"])).await;
    assert!(replay.body == payload(1, 70_000));
    gateway.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn concurrent_keys_execute_once_each() {
    let upstream = CountingUpstream::start_http2().await;
    let gateway =
        Gateway::start(&upstream.url(), &format!("{HTTP2_CONFIG}[defaults]\nduplicate_wait = \"50s\"\n")).await;
    let requests: Vec<TestRequest> = (0..200).map(|number| order(&format!("k-{number}"))).collect();
    let send_twice = async |request| tokio::join!(gateway.send(request), gateway.send(request));
    for (first, duplicate) in join_all(requests.iter().map(send_twice)).await {
        assert_eq!([first.status, duplicate.status], [201, 201]);
        assert_eq!(first.body, duplicate.body);
    }
    assert_eq!(upstream.total(), 200);
    gateway.stop().await;
}

#[tokio::test]
async fn trailers_are_recorded_without_te_header() {
    let upstream = CountingUpstream::start_http2().await;
    let gateway = Gateway::start(&upstream.url(), HTTP2_CONFIG).await;
    let script = ["X-Test-Framing: chunked", "X-Test-Trailer: X-Sum: 42"];
    let first = gateway.exchange(raw_order("k", &script)).await;
    assert!(first.trailers.is_empty(), "{first:?}");
    let with_te = [&script[..], &["TE: trailers", "Connection: TE"]].concat();
    let replay = gateway.exchange(raw_order("k", &with_te)).await;
    assert_eq!(replay.values("idempotent-replayed"), ["true"]);
    assert_eq!(replay.trailers, [("x-sum".to_owned(), "42".to_owned())]);
    assert_eq!(upstream.total(), 1);
    gateway.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn large_bodies_are_streamed() {
    let upstream = CountingUpstream::start_http2().await;
    let gateway = Gateway::start(&upstream.url(), HTTP2_CONFIG).await;
    assert_bodies_are_streamed(&gateway).await;
    gateway.stop().await;
}
