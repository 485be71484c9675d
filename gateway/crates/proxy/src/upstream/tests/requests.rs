//! Requests as an HTTP/1 upstream receives them.

use super::*;
use crate::scripted::Message;

/// Sends a request and returns it as the upstream received it.
async fn forward(request: Request<RequestBody>) -> Message {
    let (mut peer, pending) = start_exchange(HttpVersion::Auto, request).await;
    let message = peer.read_message().await;
    peer.send("HTTP/1.1 204 No Content\r\n\r\n").await;
    pending.await.unwrap();
    message
}

#[tokio::test]
async fn keyed_body_always_uses_content_length() {
    let request = keyed_request(start_execution().await.attempt);
    let request = with_headers(request, &[("transfer-encoding", "chunked"), ("expect", "100-continue")]);
    let message = forward(request).await;
    assert_eq!(message.start_line(), "post /orders?a=1 http/1.1");
    assert_eq!(message.header("content-length"), Some("8"));
    assert_eq!(message.header("transfer-encoding"), None);
    assert_eq!(message.header("expect"), None);
    assert_eq!(message.body, b"an order");
}

#[tokio::test]
async fn empty_body_has_content_length_when_expected() {
    for (method, length) in [(Method::POST, Some("0")), (Method::PUT, Some("0")), (Method::GET, None)] {
        let message = forward(bodyless_request(method)).await;
        assert_eq!(message.header("content-length"), length, "{}", message.start_line());
    }
    let explicit = with_headers(bodyless_request(Method::DELETE), &[("content-length", "0")]);
    assert_eq!(forward(explicit).await.header("content-length"), Some("0"));
}

#[tokio::test]
async fn unknown_length_body_is_chunked_for_any_method() {
    for method in [Method::POST, Method::GET, Method::DELETE] {
        let (chunks, body) = channel_body();
        chunks.send(Ok(Frame::data(Bytes::from_static(b"streamed")))).await.unwrap();
        drop(chunks);
        let message = forward(unprotected_request(method, body)).await;
        assert_eq!(message.header("transfer-encoding"), Some("chunked"));
        assert_eq!(message.body, b"streamed", "{}", message.start_line());
    }
}

#[tokio::test]
async fn forwards_trailers() {
    let (chunks, body) = channel_body();
    chunks.send(Ok(Frame::data(Bytes::from_static(b"streamed")))).await.unwrap();
    chunks
        .send(Ok(Frame::trailers([("x-sum".parse().unwrap(), "9".parse().unwrap())].into_iter().collect())))
        .await
        .unwrap();
    drop(chunks);
    let request =
        with_headers(unprotected_request(Method::POST, body), &[("trailer", "x-sum"), ("te", "gzip, trailers")]);
    let message = forward(request).await;
    assert_eq!(message.trailers, "x-sum: 9");
    assert_eq!((message.header("te"), message.header("connection")), (Some("trailers"), Some("te")));
}

/// The record must not depend on the capabilities of the first client.
#[tokio::test]
async fn only_keyed_requests_always_accept_trailers() {
    let message = forward(keyed_request(start_execution().await.attempt)).await;
    assert_eq!((message.header("te"), message.header("connection")), (Some("trailers"), Some("te")));
    let message = forward(bodyless_request(Method::POST)).await;
    assert_eq!((message.header("te"), message.header("connection")), (None, None));
}

#[tokio::test]
async fn connection_header_cannot_strip_protected_headers() {
    let request = with_headers(
        keyed_request(start_execution().await.attempt),
        &[
            ("connection", "X-Account-Id, idempotency-key, close, host"),
            ("connection", "x-hop, authorization, content-type, oncekey-attempt, content-length, x-forwarded-for"),
            ("x-account-id", "acc-1"),
            ("idempotency-key", "k-1"),
            ("authorization", "Bearer t"),
            ("content-type", "text/plain"),
            ("oncekey-attempt", "1"),
            ("x-forwarded-for", "192.0.2.1"),
            ("x-hop", "1"),
            ("keep-alive", "timeout=5"),
            ("proxy-connection", "keep-alive"),
            ("proxy-authorization", "Basic x"),
            ("upgrade", "websocket"),
        ],
    );
    let message = forward(request).await;
    for name in ["x-account-id", "idempotency-key", "authorization", "content-type", "oncekey-attempt", "host"] {
        assert!(message.header(name).is_some(), "{name} is missing: {}", message.head);
    }
    assert_eq!(message.header("connection"), Some("te"));
    for name in ["x-hop", "keep-alive", "proxy-connection", "proxy-authorization", "upgrade"] {
        assert_eq!(message.header(name), None);
    }
    assert_eq!((message.header("content-length"), message.header("x-forwarded-for")), (Some("8"), Some("192.0.2.1")));
}

#[tokio::test]
async fn adds_forwarding_headers() {
    let message = forward(bodyless_request(Method::GET)).await;
    assert_eq!(message.header("host"), Some("shop.example"));
    assert_eq!(message.header("x-forwarded-host"), Some("shop.example"));
    assert_eq!(message.header("x-forwarded-proto"), Some("http"));
    assert_eq!(message.header("via"), Some("1.1 oncekey"));
    let existing = [("x-forwarded-proto", "https"), ("x-forwarded-host", "outer"), ("via", "1.0 a"), ("via", "1.1 b")];
    let message = forward(with_headers(bodyless_request(Method::GET), &existing)).await;
    assert_eq!(message.header("x-forwarded-proto"), Some("https"));
    assert_eq!(message.header("x-forwarded-host"), Some("outer"));
    assert_eq!(message.header("via"), Some("1.0 a, 1.1 b, 1.1 oncekey"));
}

#[tokio::test]
async fn missing_host_defaults_to_upstream() {
    let mut request = bodyless_request(Method::GET);
    request.headers_mut().remove("host");
    *request.version_mut() = http::Version::HTTP_10;
    let message = forward(request).await;
    assert!(message.header("host").unwrap().starts_with("127.0.0.1:"));
    assert_eq!(message.header("via"), Some("1.0 oncekey"));
    assert!(message.start_line().ends_with("http/1.1"));
}
