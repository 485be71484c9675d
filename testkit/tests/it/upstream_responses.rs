//! Scripted responses of the counting upstream.
//!
//! See `CountingUpstream` in `src/upstream.rs`.

use std::collections::HashSet;
use std::time::Duration;

use oncekey_testkit::{Client, CountingUpstream, RawClient, RawResponse, TestRequest, payload};

/// Sends a POST with these script headers and reads the response.
async fn run_script(upstream: &CountingUpstream, lines: &str) -> RawResponse {
    let mut raw = send_script(upstream, lines).await;
    raw.read_response().await.unwrap()
}

/// Sends a POST with these script headers.
async fn send_script(upstream: &CountingUpstream, lines: &str) -> RawClient {
    let mut raw = RawClient::connect(upstream.address()).await.unwrap();
    raw.write(format!("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n{lines}\r\nbody")).await.unwrap();
    raw
}

#[tokio::test]
async fn uses_scripted_status() {
    let upstream = CountingUpstream::start().await;
    for status in [200, 202, 302, 307, 404, 422, 500, 503] {
        assert_eq!(run_script(&upstream, &format!("X-Test-Status: {status}\r\n")).await.status, status);
    }
}

#[tokio::test]
async fn bodyless_status_keeps_connection_usable() {
    let upstream = CountingUpstream::start().await;
    for status in [204, 304] {
        let mut raw = send_script(&upstream, &format!("X-Test-Status: {status}\r\n")).await;
        let response = raw.read_response().await.unwrap();
        assert_eq!((response.status, response.body.len()), (status, 0));
        raw.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
        assert_eq!(raw.read_response().await.unwrap().status, 200);
    }
}

#[tokio::test]
async fn scripted_headers_keep_order() {
    let upstream = CountingUpstream::start().await;
    let lines =
        "X-Test-Header: Set-Cookie: a=1\r\nX-Test-Header: Set-Cookie: b=2; Path=/\r\nX-Test-Header: Location: /x\r\n";
    let response = run_script(&upstream, lines).await;
    assert_eq!(response.values("Set-Cookie"), ["a=1", "b=2; Path=/"]);
    assert_eq!(response.values("Location"), ["/x"]);
}

#[tokio::test]
async fn payload_is_unique_and_covers_all_bytes() {
    let upstream = CountingUpstream::start().await;
    for serial in 1..=2 {
        let response = run_script(&upstream, "X-Test-Body-Bytes: 100000\r\n").await;
        assert_eq!(response.body, payload(serial, 100_000));
        assert_eq!(response.values("content-length"), ["100000"]);
        assert_eq!(response.body.iter().collect::<HashSet<_>>().len(), 256);
    }
    assert_ne!(payload(1, 100), payload(2, 100));
}

#[tokio::test]
async fn sends_echo_and_empty_bodies() {
    let upstream = CountingUpstream::start().await;
    assert_eq!(run_script(&upstream, "X-Test-Body: echo\r\n").await.body, b"body");
    let none = run_script(&upstream, "X-Test-Body: none\r\n").await;
    assert_eq!((none.body.len(), none.values("content-length")), (0, vec!["0"]));
}

#[tokio::test]
async fn supports_all_framings() {
    let upstream = CountingUpstream::start().await;
    let length = run_script(&upstream, "X-Test-Framing: length\r\n").await;
    let chunked = run_script(&upstream, "X-Test-Framing: chunked\r\n").await;
    let close = run_script(&upstream, "X-Test-Framing: close\r\n").await;

    assert_eq!(length.values("content-length"), [length.body.len().to_string()]);
    assert_eq!(chunked.values("transfer-encoding"), ["chunked"]);
    assert!(close.values("content-length").is_empty() && close.values("transfer-encoding").is_empty());
    for (serial, response) in (1..).zip([length, chunked, close]) {
        let body: serde_json::Value = serde_json::from_slice(&response.body).unwrap();
        assert_eq!(body["serial"], serial);
    }
}

#[tokio::test]
async fn trailers_follow_chunked_body() {
    let upstream = CountingUpstream::start().await;
    let lines = "TE: trailers\r\nX-Test-Framing: chunked\r\nX-Test-Trailer: X-Checksum: abc\r\n";
    let response = run_script(&upstream, lines).await;
    assert_eq!(response.trailers, [("x-checksum".to_owned(), "abc".to_owned())]);
}

#[tokio::test]
async fn informational_response_comes_first() {
    let upstream = CountingUpstream::start().await;
    let mut raw = send_script(&upstream, "X-Test-Informational: 103\r\n").await;
    assert_eq!(raw.read_response().await.unwrap().status, 103);
    assert_eq!(raw.read_response().await.unwrap().status, 201);
}

#[tokio::test]
async fn first_event_arrives_before_body_gate_opens() {
    let upstream = CountingUpstream::start().await;
    let lines = "X-Test-Body: sse\r\nX-Test-Framing: chunked\r\nX-Test-Body-Gate: rest\r\n";
    let mut raw = send_script(&upstream, lines).await;
    let head = String::from_utf8(raw.read_until("\r\n\r\n").await.unwrap()).unwrap();
    assert!(head.contains("content-type: text/event-stream"), "{head}");
    raw.read_until("data: event 1\n\n").await.unwrap();

    upstream.open_gate("rest");
    raw.read_until("data: event 3\n\n\r\n0\r\n\r\n").await.unwrap();
}

#[tokio::test]
async fn delays_response() {
    let upstream = CountingUpstream::start().await;
    let client = Client::new(upstream.address());
    let start = tokio::time::Instant::now();
    client.call(&TestRequest::post("/").header("x-test-delay-ms", "50")).await.unwrap();
    assert!(start.elapsed() >= Duration::from_millis(50));
}

#[tokio::test]
async fn upgrade_echoes_input() {
    let upstream = CountingUpstream::start().await;
    let mut raw = RawClient::connect(upstream.address()).await.unwrap();
    raw.write("GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n").await.unwrap();
    let response = raw.read_response().await.unwrap();
    assert_eq!((response.status, response.values("upgrade")), (101, vec!["echo"]));
    raw.write("any bytes\0\n").await.unwrap();
    assert_eq!(raw.read_until("\n").await.unwrap(), b"any bytes\0\n");
    raw.finish().await.unwrap();
    assert!(raw.read_to_end().await.unwrap().is_empty());
}

#[tokio::test]
async fn invalid_script_returns_500() {
    let upstream = CountingUpstream::start().await;
    for line in [
        "X-Test-Status: many",
        "X-Test-Body: xml",
        "X-Test-Framing: none",
        "X-Test-Cut: off",
        "X-Test-Cut-After: 3",
        "X-Test-Header: no colon",
    ] {
        let response = run_script(&upstream, &format!("{line}\r\n")).await;
        let name = line.split(':').next().unwrap().to_lowercase();
        assert_eq!(response.status, 500, "{line}");
        assert!(String::from_utf8_lossy(&response.body).to_lowercase().contains(&name), "{line}");
    }
}
