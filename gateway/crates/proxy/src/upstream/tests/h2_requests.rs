//! Requests as an HTTP/2 upstream receives them.

use http::{HeaderMap, HeaderValue};

use super::*;
use crate::scripted::frames::{INITIAL_WINDOW_SIZE, RST_STREAM, WINDOW_UPDATE};

struct ReceivedRequest {
    head: http::request::Parts,
    body: Vec<u8>,
    trailers: Option<HeaderMap>,
}

/// Sends a request and returns it as an `h2` server received it.
async fn forward(request: Request<RequestBody>) -> ReceivedRequest {
    let (peer, pending) = start_exchange(HttpVersion::Http2, request).await;
    let mut connection = h2::server::handshake(peer.into_stream()).await.unwrap();
    let (request, mut respond) = with_timeout(connection.accept()).await.unwrap().unwrap();
    // The connection performs I/O only while it is polled.
    TaskTracker::new().spawn(async move { connection.accept().await });
    let (head, mut stream) = request.into_parts();
    let mut body = Vec::new();
    while let Some(data) = with_timeout(stream.data()).await {
        body.extend_from_slice(&data.unwrap());
    }
    let trailers = stream.trailers().await.unwrap();
    respond.send_response(Response::new(()), true).unwrap();
    pending.await.unwrap();
    ReceivedRequest { head, body, trailers }
}

#[tokio::test]
async fn converts_keyed_request_to_http2() {
    let request = with_headers(
        keyed_request(start_execution().await.attempt),
        &[
            ("connection", "keep-alive, x-hop"),
            ("x-hop", "1"),
            ("keep-alive", "timeout=5"),
            ("transfer-encoding", "chunked"),
            ("upgrade", "websocket"),
            ("cookie", "a=1; b=2"),
            ("idempotency-key", "k-1"),
            ("expect", "100-continue"),
        ],
    );
    let ReceivedRequest { head, body, .. } = forward(request).await;
    assert_eq!(head.uri, "http://shop.example/orders?a=1");
    let expected =
        ["content-length", "cookie", "idempotency-key", "te", "via", "x-forwarded-host", "x-forwarded-proto"];
    assert_eq!(sorted_names(&head.headers), expected);
    assert_eq!(head.headers["te"], "trailers");
    assert_eq!(head.headers["content-length"], "8");
    assert_eq!(head.headers["via"], "1.1 oncekey");
    assert_eq!(body, b"an order");
}

#[tokio::test]
async fn forwards_streaming_body_with_trailers() {
    let (chunks, body) = channel_body();
    chunks.send(Ok(Frame::data(Bytes::from_static(b"stre")))).await.unwrap();
    chunks.send(Ok(Frame::data(Bytes::new()))).await.unwrap();
    chunks.send(Ok(Frame::data(Bytes::from_static(b"amed")))).await.unwrap();
    let trailers = [("x-sum".parse().unwrap(), "9".parse().unwrap())].into_iter().collect();
    chunks.send(Ok(Frame::trailers(trailers))).await.unwrap();
    drop(chunks);
    let received = forward(with_headers(unprotected_request(Method::POST, body), &[("trailer", "x-sum")])).await;
    assert!(!received.head.headers.contains_key("content-length"));
    assert!(!received.head.headers.contains_key("te"), "client did not request trailers");
    assert_eq!(received.body, b"streamed");
    assert_eq!(received.trailers.unwrap()["x-sum"], "9");
}

#[tokio::test]
async fn empty_body_has_content_length_only_for_post() {
    for method in [Method::GET, Method::DELETE, Method::POST] {
        let received = forward(bodyless_request(method.clone())).await;
        assert_eq!(received.head.method, method);
        assert_eq!(received.head.headers.contains_key("content-length"), method == Method::POST);
        assert!(received.body.is_empty());
    }
}

#[tokio::test]
async fn forwards_options_asterisk() {
    let mut request = bodyless_request(Method::OPTIONS);
    *request.uri_mut() = "*".parse().unwrap();
    assert_eq!(forward(request).await.head.uri.path(), "*");
}

#[tokio::test]
async fn missing_host_defaults_to_upstream() {
    let mut request = bodyless_request(Method::GET);
    request.headers_mut().remove("host");
    *request.version_mut() = http::Version::HTTP_10;
    let received = forward(request).await;
    assert!(received.head.uri.authority().unwrap().as_str().starts_with("127.0.0.1:"));
    assert_eq!(received.head.headers["via"], "1.0 oncekey");
}

#[tokio::test]
async fn unrepresentable_request_is_not_sent() {
    let is_rejected = |request| async move {
        let address = spawn_upstream(|peer| async move {
            assert!(Http2Peer::accept(peer, &[]).await.try_read_request().await.is_none(), "request must not be sent");
        })
        .await;
        is_not_sent(Fixture::http2(address).send(request).await)
    };
    let connect = bodyless_request(Method::CONNECT);
    assert!(is_rejected(connect).await);
    let mut host = bodyless_request(Method::GET);
    host.headers_mut().insert("host", HeaderValue::from_static("a b"));
    assert!(is_rejected(host).await);
}

#[tokio::test]
async fn upload_respects_flow_control() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let pending = fixture.start_keyed().await;
    // The upstream allows three bytes at a time.
    let mut peer = Http2Peer::accept(listener.accept().await, &[(INITIAL_WINDOW_SIZE, 3)]).await;
    let stream = peer.next().await.unwrap().stream;
    for chunk in ["an ", "ord", "er"] {
        let frame = peer.next().await.unwrap();
        assert_eq!(frame.payload, chunk.as_bytes());
        assert_eq!(frame.is_end_stream(), chunk == "er");
        peer.send(WINDOW_UPDATE, 0, stream, &3_u32.to_be_bytes()).await;
    }
    peer.send_ok(stream).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
}

#[tokio::test]
async fn body_error_resets_stream() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let (chunks, body) = channel_body();
    let pending = fixture.start(unprotected_request(Method::POST, body));
    chunks.send(Ok(Frame::data(Bytes::from_static(b"half")))).await.unwrap();
    chunks.send(Err(std::io::Error::other("the client hung up"))).await.unwrap();
    let mut peer = listener.accept_http2().await;
    let mut frame = peer.next().await.unwrap();
    while frame.kind != RST_STREAM {
        assert!(!frame.is_end_stream(), "truncated body must not have END_STREAM");
        frame = peer.next().await.unwrap();
    }
    assert_eq!(frame.error_code(), u32::from(h2::Reason::CANCEL));
    assert!(is_interrupted(pending.await));
}
