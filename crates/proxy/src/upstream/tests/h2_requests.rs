//! Requests as an HTTP/2 upstream receives them.

use http::{HeaderMap, HeaderName, HeaderValue};
use tokio::sync::mpsc;

use super::*;
use crate::scripted::frames::WINDOW;

struct ReceivedRequest {
    head: http::request::Parts,
    body: Vec<u8>,
    trailers: Option<HeaderMap>,
}

/// Sends a request and returns it as an `h2` server received it.
async fn forward(request: Request<RequestBody>) -> ReceivedRequest {
    let (sender, mut messages) = mpsc::unbounded_channel();
    let address = spawn_upstream(move |_, peer| {
        let sender = sender.clone();
        async move {
            let mut connection = h2::server::handshake(peer.into_stream()).await.unwrap();
            while let Some(Ok((request, mut respond))) = connection.accept().await {
                let sender = sender.clone();
                TaskTracker::new().spawn(async move {
                    let (head, mut stream) = request.into_parts();
                    let mut body = Vec::new();
                    while let Some(data) = stream.data().await {
                        let data = data.unwrap();
                        stream.flow_control().release_capacity(data.len()).unwrap();
                        body.extend_from_slice(&data);
                    }
                    let trailers = stream.trailers().await.unwrap();
                    sender.send(ReceivedRequest { head, body, trailers }).unwrap();
                    respond.send_response(Response::new(()), true).unwrap();
                });
            }
        }
    })
    .await;
    Fixture::http2(address).send(request).await.unwrap();
    with_timeout(messages.recv()).await.unwrap()
}

#[tokio::test]
async fn converts_keyed_request_to_http2() {
    let request = with_headers(
        keyed(start_execution().await.attempt),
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
    let mut names: Vec<&str> = head.headers.keys().map(HeaderName::as_str).collect();
    names.sort_unstable();
    let expected =
        ["content-length", "cookie", "idempotency-key", "te", "via", "x-forwarded-host", "x-forwarded-proto"];
    assert_eq!(names, expected);
    assert_eq!(
        (&head.headers["te"], &head.headers["content-length"]),
        (&"trailers".parse().unwrap(), &"8".parse().unwrap())
    );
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
    let received = forward(with_headers(unprotected(Method::POST, body), &[("trailer", "x-sum")])).await;
    assert!(!received.head.headers.contains_key("content-length"));
    assert!(!received.head.headers.contains_key("te"), "client did not request trailers");
    assert_eq!(received.body, b"streamed");
    assert_eq!(received.trailers.unwrap()["x-sum"], "9");
}

#[tokio::test]
async fn empty_body_has_content_length_only_for_post() {
    for method in [Method::GET, Method::DELETE, Method::POST] {
        let received = forward(unprotected(method.clone(), RequestBody::whole(Bytes::new()))).await;
        assert_eq!(received.head.method, method);
        assert_eq!(received.head.headers.contains_key("content-length"), method == Method::POST);
        assert!(received.body.is_empty());
    }
}

#[tokio::test]
async fn forwards_options_asterisk() {
    let mut request = unprotected(Method::OPTIONS, RequestBody::whole(Bytes::new()));
    *request.uri_mut() = "*".parse().unwrap();
    assert_eq!(forward(request).await.head.uri.path(), "*");
}

#[tokio::test]
async fn missing_host_defaults_to_upstream() {
    let mut request = unprotected(Method::GET, RequestBody::whole(Bytes::new()));
    request.headers_mut().remove("host");
    *request.version_mut() = http::Version::HTTP_10;
    let received = forward(request).await;
    assert!(received.head.uri.authority().unwrap().as_str().starts_with("127.0.0.1:"));
    assert_eq!(received.head.headers["via"], "1.0 oncekey");
}

#[tokio::test]
async fn unrepresentable_request_is_not_sent() {
    let is_rejected = |request| async move {
        let address = spawn_upstream(|_, peer| async move {
            assert!(Http2Peer::accept(peer, &[]).await.try_request().await.is_none(), "request must not be sent");
        })
        .await;
        is_not_sent(Fixture::http2(address).send(request).await)
    };
    let connect = unprotected(Method::CONNECT, RequestBody::whole(Bytes::new()));
    assert!(is_rejected(connect).await);
    let mut host = unprotected(Method::GET, RequestBody::whole(Bytes::new()));
    host.headers_mut().insert("host", HeaderValue::from_static("a b"));
    assert!(is_rejected(host).await);
}

#[tokio::test]
async fn upload_respects_flow_control() {
    let (sender, mut bodies) = mpsc::unbounded_channel();
    let address = spawn_upstream(move |_, peer| {
        let sender = sender.clone();
        async move {
            let mut frames = Http2Peer::accept(peer, &[(WINDOW, 3)]).await;
            let mut frame = frames.next().await.unwrap();
            let stream = frame.stream;
            let mut chunks = Vec::new();
            while !frame.is_end_stream() {
                frame = frames.next().await.unwrap();
                chunks.push(String::from_utf8(frame.payload.clone()).unwrap());
                frames.send(8, 0, stream, &3_u32.to_be_bytes()).await;
            }
            sender.send(chunks).unwrap();
            frames.ok(stream).await;
            frames.read_to_end().await;
        }
    })
    .await;
    assert_eq!(read_body(Fixture::http2(address).post().await.unwrap()).await.unwrap(), "ok");
    assert_eq!(with_timeout(bodies.recv()).await.unwrap(), ["an ", "ord", "er"]);
}

#[tokio::test]
async fn body_error_resets_stream() {
    let (sender, mut ends) = mpsc::unbounded_channel();
    let address = spawn_upstream(move |_, peer| {
        let sender = sender.clone();
        async move {
            let mut frames = Http2Peer::accept(peer, &[]).await;
            let mut frame = frames.next().await.unwrap();
            while frame.kind != crate::scripted::frames::RST_STREAM {
                assert!(!frame.is_end_stream(), "truncated body must not have END_STREAM");
                frame = frames.next().await.unwrap();
            }
            sender.send(frame.code()).unwrap();
            frames.read_to_end().await;
        }
    })
    .await;
    let (chunks, body) = channel_body();
    chunks.send(Ok(Frame::data(Bytes::from_static(b"half")))).await.unwrap();
    chunks.send(Err(std::io::Error::other("the client hung up"))).await.unwrap();
    assert!(is_interrupted(Fixture::http2(address).send(unprotected(Method::POST, body)).await));
    assert_eq!(with_timeout(ends.recv()).await.unwrap(), u32::from(h2::Reason::CANCEL));
}
