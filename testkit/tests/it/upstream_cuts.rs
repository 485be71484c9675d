//! Truncated responses of the counting upstream.
//!
//! See `CountingUpstream` in `src/upstream.rs`.

use std::io::ErrorKind;

use oncekey_testkit::{CountingUpstream, RawClient};

/// Sends a POST with these script lines and reads until the connection ends.
async fn read_until_close(upstream: &CountingUpstream, lines: &str) -> (String, std::io::Result<Vec<u8>>) {
    let mut raw = RawClient::connect(upstream.address()).await.unwrap();
    raw.write(format!("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n{lines}\r\n")).await.unwrap();
    let head = raw.read_until("\r\n\r\n").await.unwrap();
    (String::from_utf8(head).unwrap(), raw.read_to_end().await)
}

/// Sends a POST with these script lines and returns the error from reading the response.
async fn read_error(upstream: &CountingUpstream, lines: &str) -> ErrorKind {
    let mut raw = RawClient::connect(upstream.address()).await.unwrap();
    raw.write(format!("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n{lines}\r\n")).await.unwrap();
    raw.read_response().await.unwrap_err().kind()
}

#[tokio::test]
async fn cut_without_offset_sends_no_response() {
    let upstream = CountingUpstream::start().await;
    assert_eq!(read_error(&upstream, "X-Test-Cut: fin\r\n").await, ErrorKind::UnexpectedEof);
    assert_eq!(read_error(&upstream, "X-Test-Cut: rst\r\n").await, ErrorKind::ConnectionReset);
    assert_eq!(upstream.total(), 2, "both requests should count as executed");
}

#[tokio::test]
async fn cut_truncates_body() {
    let upstream = CountingUpstream::start().await;
    let (head, body) =
        read_until_close(&upstream, "X-Test-Cut: fin\r\nX-Test-Cut-After: 10\r\nX-Test-Body-Bytes: 50\r\n").await;
    assert!(head.starts_with("HTTP/1.1 201 Created\r\n") && head.contains("content-length: 50"), "{head}");
    assert_eq!(body.unwrap().len(), 10);
}

#[tokio::test]
async fn cut_at_zero_sends_only_head() {
    let upstream = CountingUpstream::start().await;
    let (head, body) = read_until_close(&upstream, "X-Test-Cut: fin\r\nX-Test-Cut-After: 0\r\n").await;
    assert!(head.contains("content-length"), "{head}");
    assert!(body.unwrap().is_empty());
}

#[tokio::test]
async fn reset_during_body_is_error() {
    let upstream = CountingUpstream::start().await;
    let lines = "X-Test-Cut: rst\r\nX-Test-Cut-After: 10\r\nX-Test-Body-Bytes: 50\r\n";
    assert_eq!(read_error(&upstream, lines).await, ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn cut_omits_terminating_chunk() {
    let upstream = CountingUpstream::start().await;
    // Cut after the last data byte, so only the terminator is missing.
    let lines = "X-Test-Cut: fin\r\nX-Test-Cut-After: 20\r\nX-Test-Body-Bytes: 20\r\nX-Test-Framing: chunked\r\n";
    let (head, body) = read_until_close(&upstream, lines).await;
    assert!(head.contains("transfer-encoding: chunked"), "{head}");
    let body = body.unwrap();
    // One chunk: a four-byte size line (20 is 0x14), the data and CRLF.
    assert!(body.starts_with(b"14\r\n") && body.len() == 4 + 20 + 2, "{body:?}");
}

#[tokio::test]
async fn reset_of_close_delimited_body_is_error() {
    let upstream = CountingUpstream::start().await;
    let lines = "X-Test-Cut: rst\r\nX-Test-Cut-After: 20\r\nX-Test-Body-Bytes: 20\r\nX-Test-Framing: close\r\n";
    assert_eq!(read_error(&upstream, lines).await, ErrorKind::ConnectionReset);
}
