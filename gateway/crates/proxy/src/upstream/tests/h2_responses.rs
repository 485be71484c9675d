//! HTTP/2 response framing and headers.

use h2::Reason;

use super::*;
use crate::scripted::frames::{DATA, RST_STREAM};

const CREATED: (&str, &str) = (":status", "201");

#[tokio::test]
async fn body_without_end_stream_is_error() {
    for declared in [None, Some("4")] {
        let head: Vec<_> = [CREATED].into_iter().chain(declared.map(|length| ("content-length", length))).collect();
        for code in
            [Reason::NO_ERROR, Reason::INTERNAL_ERROR, Reason::STREAM_CLOSED, Reason::REFUSED_STREAM, Reason::CANCEL]
        {
            let (mut peer, stream, pending) = start_keyed_over_http2().await;
            peer.send_headers(stream, &head).await;
            peer.send_data(stream, b"half").await;
            peer.send_reset(stream, code).await;
            assert!(is_interrupted(body_of(pending).await), "{declared:?}, {code:?}");
        }
        for go_away in [false, true] {
            let (mut peer, stream, pending) = start_keyed_over_http2().await;
            peer.send_headers(stream, &head).await;
            peer.send_data(stream, b"half").await;
            if go_away {
                peer.send_goaway(stream, Reason::NO_ERROR).await;
            }
            drop(peer);
            assert!(is_interrupted(body_of(pending).await), "{declared:?}, go away {go_away}");
        }
    }
}

#[tokio::test]
async fn content_length_mismatch_is_error() {
    for (declared, sent) in [("9", &b"half"[..]), ("3", b"half"), ("1", b"")] {
        let (mut peer, stream, pending) = start_keyed_over_http2().await;
        peer.send_headers(stream, &[CREATED, ("content-length", declared)]).await;
        peer.send_final_data(stream, sent).await;
        assert!(is_interrupted(body_of(pending).await), "{declared}");
    }
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_final_headers(stream, &[CREATED, ("content-length", "4")]).await;
    assert!(is_interrupted(body_of(pending).await), "END_STREAM on a head that declares four bytes");
}

#[tokio::test]
async fn ignores_reset_after_end_stream() {
    for code in [Reason::NO_ERROR, Reason::CANCEL] {
        let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
        let (chunks, body) = channel_body();
        let pending = fixture.start(unprotected_request(Method::POST, body));
        let mut peer = listener.accept_http2().await;
        // Respond before reading the body.
        let stream = peer.next().await.unwrap().stream;
        peer.send_ok(stream).await;
        peer.send_reset(stream, code).await;
        assert_eq!(body_of(pending).await.unwrap(), "ok", "{code:?}");
        with_timeout(chunks.closed()).await;
    }
}

#[tokio::test]
async fn upload_continues_after_early_response() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let (chunks, body) = channel_body();
    let pending = fixture.start(unprotected_request(Method::POST, body));
    let mut peer = listener.accept_http2().await;
    // Respond before reading the body.
    let stream = peer.next().await.unwrap().stream;
    peer.send_ok(stream).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
    chunks.send(Ok(Frame::data(Bytes::from_static(b"the rest")))).await.unwrap();
    drop(chunks);
    let mut body = Vec::new();
    loop {
        let frame = peer.next().await.unwrap();
        assert_eq!(frame.kind, DATA);
        body.extend_from_slice(&frame.payload);
        if frame.is_end_stream() {
            break;
        }
    }
    assert_eq!(body, b"the rest");
}

#[tokio::test]
async fn skips_informational_responses() {
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_headers(stream, &[(":status", "100")]).await;
    peer.send_headers(stream, &[(":status", "103"), ("link", "</a>")]).await;
    peer.send_ok(stream).await;
    let response = pending.await.unwrap();
    assert_eq!(response.status(), 200);
    assert!(!response.headers().contains_key("link"));
    assert_eq!(read_body(response).await.unwrap(), "ok");
}

#[tokio::test]
async fn close_after_informational_response_is_unknown() {
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_headers(stream, &[(":status", "103")]).await;
    drop(peer);
    assert!(is_interrupted(pending.await));
}

#[tokio::test]
async fn bodyless_responses_are_complete() {
    for (status, length) in [("204", None), ("304", Some("9")), ("200", Some("0")), ("201", None)] {
        let (mut peer, stream, pending) = start_keyed_over_http2().await;
        let length = length.map(|length| ("content-length", length));
        let headers: Vec<_> = [(":status", status)].into_iter().chain(length).collect();
        peer.send_final_headers(stream, &headers).await;
        let response = pending.await.unwrap();
        assert_eq!(response.status().as_str(), status);
        assert!(http_body::Body::is_end_stream(response.body()), "{status}");
        assert_eq!(read_body(response).await.unwrap(), "");
    }
}

#[tokio::test]
async fn head_response_keeps_content_length() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let pending = fixture.start(bodyless_request(Method::HEAD));
    let mut peer = listener.accept_http2().await;
    let (stream, _) = peer.read_request().await;
    peer.send_final_headers(stream, &[(":status", "200"), ("content-length", "9")]).await;
    let response = pending.await.unwrap();
    assert_eq!(response.headers()["content-length"], "9");
    assert_eq!(read_body(response).await.unwrap(), "");
}

#[tokio::test]
async fn receives_trailers_after_body() {
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_headers(stream, &[(":status", "200"), ("trailer", "x-sum")]).await;
    peer.send_data(stream, b"ok").await;
    peer.send_final_headers(stream, &[("x-sum", "9"), ("grpc-status", "0")]).await;
    let collected = with_timeout(pending.await.unwrap().into_body().collect()).await.unwrap();
    assert_eq!(collected.trailers().unwrap()["x-sum"], "9");
    assert_eq!(collected.trailers().unwrap()["grpc-status"], "0");
    assert_eq!(collected.to_bytes(), "ok");
}

#[tokio::test]
async fn receives_trailers_without_body() {
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_headers(stream, &[(":status", "200")]).await;
    peer.send_final_headers(stream, &[("grpc-status", "7")]).await;
    let collected = with_timeout(pending.await.unwrap().into_body().collect()).await.unwrap();
    assert_eq!(collected.trailers().unwrap()["grpc-status"], "7");
    assert_eq!(collected.to_bytes(), "");
}

#[tokio::test]
async fn adds_via_and_strips_hop_by_hop_headers() {
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    let headers = [
        (":status", "200"),
        ("set-cookie", "a=1"),
        ("set-cookie", "b=2"),
        ("via", "1.1 cache"),
        ("proxy-authenticate", "Basic"),
    ];
    peer.send_final_headers(stream, &headers).await;
    let response = pending.await.unwrap();
    assert_eq!(response.version(), http::Version::HTTP_11);
    assert_eq!(sorted_names(response.headers()), ["set-cookie", "via"]);
    assert_eq!(response.headers()["via"], "1.1 cache, 2.0 oncekey");
    assert_eq!(response.headers().get_all("set-cookie").iter().collect::<Vec<_>>(), ["a=1", "b=2"]);
}

#[tokio::test]
async fn response_head_size_is_limited() {
    // The limit is 64 KiB, and each header counts as about 240 bytes.
    for (lines, accepted) in [(200, true), (800, false)] {
        let (mut peer, stream, pending) = start_keyed_over_http2().await;
        let value = "v".repeat(200);
        let names: Vec<_> = (0..lines).map(|number| format!("x-{number}")).collect();
        let headers: Vec<_> =
            [CREATED].into_iter().chain(names.iter().map(|name| (name.as_str(), value.as_str()))).collect();
        peer.send_final_headers(stream, &headers).await;
        let result = pending.await;
        if accepted {
            assert_eq!(result.unwrap().headers().len(), lines + 1, "expected all headers plus Via");
        } else {
            assert!(is_interrupted(result), "{lines} lines");
        }
    }
}

#[tokio::test]
async fn receives_body_larger_than_window() {
    const SIZE: usize = 3 * 1024 * 1024;
    // Use an `h2` server because the scripted peer ignores flow control.
    let address = spawn_upstream(|peer| async move {
        let mut connection = h2::server::handshake(peer.into_stream()).await.unwrap();
        while let Some(Ok((_, mut respond))) = connection.accept().await {
            let mut stream = respond.send_response(Response::new(()), false).unwrap();
            stream.send_data(Bytes::from(vec![7; SIZE]), true).unwrap();
        }
    })
    .await;
    let body = body_of(Fixture::http2(address).send_keyed()).await.unwrap();
    assert_eq!(body.len(), SIZE);
}

#[tokio::test]
async fn dropping_body_resets_stream() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept_http2().await;
    let (stream, _) = peer.read_request().await;
    peer.send_headers(stream, &[CREATED]).await;
    drop(pending.await.unwrap());
    let frame = peer.next().await.unwrap();
    assert_eq!((frame.kind, frame.stream, frame.error_code()), (RST_STREAM, stream, Reason::CANCEL.into()));
}
