//! Ambiguous request framing and request targets.
//!
//! The helpers are in the parent module. `Gateway::echo` responds with `METHOD HOST TARGET BODY` and
//! also sends that text to the `received` channel. `GET` is a valid request for `/next` on
//! `shop.example`. `read_last_response` reads a response and asserts that the connection then closes.
//! Received heads are lowercased.

use super::*;

/// Asserts that each request gets a 400 and closes the connection without reaching the service.
async fn assert_rejected(requests: &[&str]) {
    let (gateway, mut received) = Gateway::echo().await;
    for request in requests {
        let mut client = gateway.send(request).await;
        // A lenient server would go on to serve this request.
        client.try_send(GET).await;
        let response = read_last_response(&mut client).await;
        assert!(response.start_line().ends_with(" 400 bad request"), "{request:?}: {}", response.start_line());
        assert!(received.try_recv().is_err(), "{request:?} was served");
    }
}

#[tokio::test]
async fn rejects_missing_duplicate_or_invalid_host() {
    assert_rejected(&[
        "GET / HTTP/1.1\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a, b\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a/b\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: u@a\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a b\r\n\r\n",
        "GET http://a/ HTTP/1.1\r\n\r\n",
        "GET / HTTP/1.0\r\nHost: a\r\nHost: b\r\n\r\n",
    ])
    .await;
}

#[tokio::test]
async fn rejects_invalid_content_length() {
    assert_rejected(&[
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nContent-Length: 4\r\n\r\nabc",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3, 3\r\n\r\nabc",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: +3\r\n\r\nabc",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: -3\r\n\r\nabc",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0x3\r\n\r\nabc",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length:\r\n\r\nabc",
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\nabc",
    ])
    .await;
}

#[tokio::test]
async fn rejects_unsupported_transfer_encoding() {
    assert_rejected(&[
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked, chunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: identity\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: identity\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: xchunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: \"chunked\"\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding:\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.0\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    ])
    .await;
}

#[tokio::test]
async fn rejects_malformed_head() {
    assert_rejected(&[
        "GET / HTTP/1.1\r\nHost: a\r\nX-A: 1\r\n folded\r\n\r\n",
        "GET / HTTP/1.1\r\nHost : a\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nX-A: nul\0\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nX-A: cr\rX-B: 1\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nno colon\r\n\r\n",
        "GET / HTTP/1.2\r\nHost: a\r\n\r\n",
        "GET /a b HTTP/1.1\r\nHost: a\r\n\r\n",
    ])
    .await;
}

#[tokio::test]
async fn rejects_non_path_target() {
    assert_rejected(&[
        "CONNECT a:443 HTTP/1.1\r\nHost: a:443\r\n\r\n",
        "GET * HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET a:80 HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET http://u:p@a/ HTTP/1.1\r\nHost: a\r\n\r\n",
    ])
    .await;
}

#[tokio::test]
async fn rejects_malformed_chunks() {
    let (gateway, mut received) = Gateway::echo().await;
    for chunks in [
        "5\r\nhelloXX\r\n0\r\n\r\n",
        "-1\r\n\r\n",
        "0x1\r\na\r\n0\r\n\r\n",
        "5 5\r\nhello\r\n0\r\n\r\n",
        "fffffffffffffffff\r\n",
        "1\r\nx\r\n0\r\n\n",
        "1\r\nx\r\n0\r\na: b\n\r\n",
        "\r\n",
    ] {
        let mut client = gateway
            .send(format!("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n{chunks}{GET}"))
            .await;
        let response = read_last_response(&mut client).await;
        assert_eq!(response.start_line(), "http/1.1 400 bad request", "{chunks:?}");
        assert_eq!(response.header("oncekey-problem"), Some("request-invalid"));
        assert_eq!(response.header("connection"), Some("close"));
        assert!(received.try_recv().is_err(), "{chunks:?} was served");
    }
}

#[tokio::test]
async fn rejection_is_problem_response() {
    let (gateway, _received) = Gateway::echo().await;
    let response = gateway.request("GET / HTTP/1.1\r\n\r\n").await;
    assert_eq!(response.header("content-type"), Some("application/problem+json"));
    assert_eq!(response.header("cache-control"), Some("no-store"));
    let problem: serde_json::Value = serde_json::from_slice(&response.body).unwrap();
    assert_eq!(problem["code"], "request-invalid");
    assert_eq!(problem["status"], 400);
}

#[tokio::test]
async fn chunked_overrides_content_length_and_closes_connection() {
    let (gateway, mut received) = Gateway::echo().await;
    for framings in
        ["Content-Length: 2\r\nTransfer-Encoding: chunked", "Transfer-Encoding: chunked\r\nContent-Length: 2"]
    {
        let mut client = gateway
            .send(format!("POST /first HTTP/1.1\r\nHost: a\r\n{framings}\r\n\r\n5\r\nhello\r\n0\r\n\r\n{GET}"))
            .await;
        let response = read_last_response(&mut client).await;
        assert_eq!(response.start_line(), "http/1.1 200 ok");
        assert_eq!(response.header("connection"), Some("close"));
        assert_eq!(received.recv().await.unwrap(), "POST a /first hello");
        assert!(received.try_recv().is_err(), "the second request was run");
    }
}

#[tokio::test]
async fn accepts_duplicate_equal_content_lengths() {
    let (gateway, mut received) = Gateway::echo().await;
    gateway.request("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nContent-Length: 3\r\n\r\nabc").await;
    assert_eq!(received.recv().await.unwrap(), "POST a / abc");
}

#[tokio::test]
async fn pipelined_responses_keep_order() {
    let (gateway, _received) = Gateway::echo().await;
    let mut client = gateway.send(format!("POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\n1{GET}{GET}")).await;
    assert_eq!(client.read_message().await.body, b"POST h /a 1");
    assert_eq!(client.read_message().await.body, b"GET shop.example /next ");
    assert_eq!(client.read_message().await.body, b"GET shop.example /next ");
}

#[tokio::test]
async fn absolute_target_overrides_host() {
    let (gateway, mut received) = Gateway::echo().await;
    gateway.request("GET http://inner:81/p?q=1 HTTP/1.1\r\nHost: outer\r\n\r\n").await;
    assert_eq!(received.recv().await.unwrap(), "GET inner:81 /p?q=1 ");
    gateway.request("GET http://inner HTTP/1.1\r\nHost: outer\r\n\r\n").await;
    assert_eq!(received.recv().await.unwrap(), "GET inner / ");
}

#[tokio::test]
async fn accepts_options_asterisk() {
    let (gateway, mut received) = Gateway::echo().await;
    gateway.request("OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n").await;
    assert_eq!(received.recv().await.unwrap(), "OPTIONS a * ");
}

#[tokio::test]
async fn rejects_oversized_head() {
    let (gateway, _received) = Gateway::echo().await;
    let mut client = gateway.client().await;
    client.try_send(format!("GET / HTTP/1.1\r\nHost: a\r\nX-Long: {}\r\n\r\n", "x".repeat(200_000))).await;
    assert_eq!(read_last_response(&mut client).await.start_line(), "http/1.1 431 request header fields too large");
}

#[tokio::test]
async fn head_and_idle_timeouts_close_connection() {
    let options = ServerOptions {
        header_read_timeout: Duration::from_secs(2),
        idle_timeout: Duration::from_secs(2),
        ..options()
    };
    let service = tower::service_fn(|_| async { Ok::<_, BodyError>(Response::new(ResponseBody::whole(Bytes::new()))) });
    let gateway = Gateway::with_options(service, options, Drain::new()).await;
    let mut slow = gateway.send("GET / HTTP/1.1\r\nHo").await;
    assert_eq!(slow.read_to_end().await.unwrap(), b"");
    let mut idle = gateway.send(GET).await;
    idle.read_message().await;
    assert_eq!(idle.read_to_end().await.unwrap(), b"");
}
