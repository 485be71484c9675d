//! Responses sent before the request body is read, and clients that half-close.
//!
//! The helpers are in the parent module. `Gateway::reject_uploads` responds 200 to a GET and 413 to
//! anything else, without reading the body. `Gateway::echo` responds with `METHOD HOST TARGET BODY`.
//! `read_last_response` reads a response and asserts that the connection then closes. Received heads are
//! lowercased.
//!
//! To keep a connection usable, the server drains (reads and discards) up to 64 KiB of an unread body.

use super::*;

fn post_head(size: usize) -> String {
    format!("POST /orders HTTP/1.1\r\nHost: a\r\nContent-Length: {size}\r\n\r\n")
}

#[tokio::test]
async fn early_response_survives_large_upload() {
    let gateway = Gateway::reject_uploads().await;
    let mut client = gateway.client().await;
    let upload = vec![b'x'; 20 * 1024 * 1024];
    client.send(post_head(upload.len())).await;
    client.send(&upload).await;
    let response = read_last_response(&mut client).await;
    assert_eq!(response.start_line(), "http/1.1 413 payload too large");
    assert_eq!(response.header("connection"), Some("close"));
}

#[tokio::test]
async fn early_response_survives_declined_upgrade() {
    let gateway = Gateway::reject_uploads().await;
    let mut client = gateway.client().await;
    let upload = vec![b'x'; 20 * 1024 * 1024];
    let offer = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEAAEAAAAIAAAAA";
    client.send(format!("POST / HTTP/1.1\r\nHost: a\r\n{offer}\r\nContent-Length: {}\r\n\r\n", upload.len())).await;
    client.send(&upload).await;
    assert_eq!(read_last_response(&mut client).await.start_line(), "http/1.1 413 payload too large");
}

#[tokio::test]
async fn small_unread_body_is_drained_not_parsed() {
    let gateway = Gateway::reject_uploads().await;
    let mut client = gateway.client().await;
    let smuggled = "GET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n";
    client.send(post_head(smuggled.len())).await;
    client.send(smuggled).await;
    client.send(GET).await;
    assert_eq!(client.read_message().await.start_line(), "http/1.1 413 payload too large");
    assert_eq!(client.read_message().await.start_line(), "http/1.1 200 ok");
    // The next response must belong to this request, not to the smuggled one.
    client.send(post_head(3)).await;
    client.send("abc").await;
    assert_eq!(client.read_message().await.start_line(), "http/1.1 413 payload too large");
}

#[tokio::test]
async fn small_unread_chunked_body_is_drained() {
    let gateway = Gateway::reject_uploads().await;
    let mut client = gateway.send("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n").await;
    client.send("3\r\ndef\r\n0\r\n\r\n").await;
    client.send(GET).await;
    let response = client.read_message().await;
    assert_eq!((response.start_line(), response.header("connection")), ("http/1.1 413 payload too large", None));
    assert_eq!(client.read_message().await.start_line(), "http/1.1 200 ok");
}

#[tokio::test]
async fn large_unread_body_closes_connection() {
    let gateway = Gateway::reject_uploads().await;
    let mut client = gateway.send(post_head(100_000)).await;
    client.send(vec![b'x'; 100_000]).await;
    client.send(GET).await;
    let response = read_last_response(&mut client).await;
    assert_eq!(response.header("connection"), Some("close"));
}

#[tokio::test]
async fn draining_missing_body_times_out() {
    let gateway = Gateway::reject_uploads().await;
    let mut client = gateway.send(post_head(10)).await;
    let response = read_last_response(&mut client).await;
    assert_eq!(response.start_line(), "http/1.1 413 payload too large");
}

#[tokio::test]
async fn early_response_skips_100_continue() {
    let gateway = Gateway::reject_uploads().await;
    let mut client =
        gateway.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nExpect: 100-continue\r\n\r\n").await;
    let response = read_last_response(&mut client).await;
    assert_eq!(
        (response.start_line(), response.header("connection")),
        ("http/1.1 413 payload too large", Some("close"))
    );
}

#[tokio::test]
async fn reading_body_sends_100_continue() {
    let (gateway, _received) = Gateway::echo().await;
    let mut client =
        gateway.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nExpect: 100-continue\r\n\r\n").await;
    assert_eq!(client.read_head().await.unwrap().head, "http/1.1 100 continue");
    client.send("abc").await;
    assert_eq!(client.read_message().await.body, b"POST a / abc");
}

#[tokio::test]
async fn half_closed_client_gets_response() {
    let (gateway, _received) = Gateway::echo().await;
    let mut client = gateway.send(format!("{}abc", post_head(3))).await;
    client.shutdown().await;
    assert_eq!(read_last_response(&mut client).await.body, b"POST a /orders abc");
}

#[tokio::test]
async fn half_close_during_body_is_rejected() {
    let (gateway, mut received) = Gateway::echo().await;
    let mut client = gateway.send(format!("{}ab", post_head(3))).await;
    client.shutdown().await;
    assert_eq!(read_last_response(&mut client).await.start_line(), "http/1.1 400 bad request");
    assert!(received.try_recv().is_err());
}

#[tokio::test]
async fn panic_closes_only_its_connection() {
    let service = tower::service_fn(|request: Request<ClientBody>| async move {
        assert_ne!(request.uri().path(), "/panic", "intentional panic");
        Ok::<_, BodyError>(Response::new(ResponseBody::whole(Bytes::new())))
    });
    let gateway = Gateway::start(service).await;
    let mut other = gateway.client().await;
    let mut client = gateway.send("GET /panic HTTP/1.1\r\nHost: a\r\n\r\n").await;
    assert!(client.try_read_message().await.is_none());
    other.send(GET).await;
    assert_eq!(other.read_message().await.start_line(), "http/1.1 200 ok");
    assert_eq!(gateway.request(GET).await.start_line(), "http/1.1 200 ok");
}
