//! HTTP/1.0 clients.
//!
//! The helpers are in the parent module. `Gateway::echo` responds with `METHOD HOST TARGET BODY`, with
//! `-` for a missing host. `read_last_response` reads a response and asserts that the connection then closes.
//! Received heads are lowercased.

use super::*;

#[tokio::test]
async fn keep_alive_is_opt_in() {
    let (gateway, _received) = Gateway::echo().await;
    let mut client = gateway.send("GET /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n").await;
    let response = client.read_message().await;
    assert_eq!((response.start_line(), response.header("connection")), ("http/1.0 200 ok", Some("keep-alive")));
    client.send("GET /b HTTP/1.0\r\n\r\n").await;
    let response = read_last_response(&mut client).await;
    assert_eq!((response.header("connection"), &response.body[..]), (None, &b"GET - /b "[..]));
}

/// Proxies to an upstream that sends a chunked response and truncates it for `/cut`.
async fn chunked_gateway() -> Gateway {
    Gateway::proxy_to_script(|mut peer| async move {
        let request = peer.read_message().await;
        peer.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n").await;
        if !request.start_line().contains("/cut") {
            peer.send("0\r\n\r\n").await;
        }
    })
    .await
}

#[tokio::test]
async fn unknown_length_body_is_close_delimited() {
    let gateway = chunked_gateway().await;
    let mut client = gateway.send("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n").await;
    let response = client.read_head().await.unwrap();
    assert_eq!(response.start_line(), "http/1.0 200 ok");
    assert_eq!(client.read_to_end().await.unwrap(), b"hello");
    assert_eq!((response.header("transfer-encoding"), response.header("connection")), (None, None));
}

#[tokio::test]
async fn truncated_body_resets_connection() {
    let gateway = chunked_gateway().await;
    let mut client = gateway.send("GET /cut HTTP/1.0\r\n\r\n").await;
    assert!(client.read_to_end().await.is_err(), "a graceful close would make the body look complete");
}

#[tokio::test]
async fn rejected_request_closes_connection() {
    let (gateway, _received) = Gateway::echo().await;
    let mut client = gateway.send("GET / HTTP/1.0\r\nConnection: keep-alive\r\nHost: a\r\nHost: b\r\n\r\n").await;
    let response = read_last_response(&mut client).await;
    assert_eq!((response.start_line(), response.header("connection")), ("http/1.0 400 bad request", None));
}
