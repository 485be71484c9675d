//! HTTP/2 response framing and headers.

use h2::Reason;

use super::*;
use crate::scripted::frames::{DATA, RST_STREAM};

/// Starts an upstream that runs `script` for the first request on each connection.
async fn respond_with<F, T>(script: F) -> Fixture
where
    F: Fn(Http2Peer, u32) -> T + Send + Sync + 'static,
    T: Future<Output = Http2Peer> + Send + 'static,
{
    let script = Arc::new(script);
    let address = spawn_upstream(move |_, peer| {
        let script = Arc::clone(&script);
        async move {
            let mut frames = Http2Peer::accept(peer, &[]).await;
            let Some((stream, _)) = frames.try_request().await else { return };
            script(frames, stream).await.read_to_end().await;
        }
    })
    .await;
    Fixture::http2(address)
}

/// Returns the response body, or the error from either the head or the body.
async fn body_of(fixture: &Fixture) -> Result<Bytes, UpstreamError> {
    read_body(fixture.post().await?).await
}

const CREATED: (&str, &str) = (":status", "201");

#[tokio::test]
async fn body_without_end_stream_is_error() {
    for declared in [None, Some("4")] {
        let head =
            move || [CREATED].into_iter().chain(declared.map(|length| ("content-length", length))).collect::<Vec<_>>();
        for code in [0, 2, 5, 7, 8] {
            let fixture = respond_with(move |mut frames, stream| async move {
                frames.head(stream, &head(), false).await;
                frames.data(stream, b"half", false).await;
                frames.reset(stream, Reason::from(code)).await;
                frames
            })
            .await;
            assert!(is_interrupted(body_of(&fixture).await), "{declared:?}, code {code}");
        }
        for go_away in [false, true] {
            let address = spawn_upstream(move |_, peer| async move {
                let mut frames = Http2Peer::accept(peer, &[]).await;
                let (stream, _) = frames.request().await;
                frames.head(stream, &head(), false).await;
                frames.data(stream, b"half", false).await;
                if go_away {
                    frames.go_away(stream, Reason::NO_ERROR).await;
                }
            })
            .await;
            assert!(is_interrupted(body_of(&Fixture::http2(address)).await), "{declared:?}, go away {go_away}");
        }
    }
}

#[tokio::test]
async fn content_length_mismatch_is_error() {
    for (declared, sent) in [("9", &b"half"[..]), ("3", b"half"), ("1", b"")] {
        let fixture = respond_with(move |mut frames, stream| async move {
            frames.head(stream, &[CREATED, ("content-length", declared)], false).await;
            frames.data(stream, sent, true).await;
            frames
        })
        .await;
        assert!(is_interrupted(body_of(&fixture).await), "{declared}");
    }
    let fixture = respond_with(|mut frames, stream| async move {
        frames.head(stream, &[CREATED, ("content-length", "4")], true).await;
        frames
    })
    .await;
    assert!(is_interrupted(body_of(&fixture).await), "END_STREAM on a head that declares four bytes");
}

#[tokio::test]
async fn ignores_reset_after_end_stream() {
    for code in [Reason::NO_ERROR, Reason::CANCEL] {
        let address = spawn_upstream(move |_, peer| async move {
            let mut frames = Http2Peer::accept(peer, &[]).await;
            // Respond before reading the body, then cancel the upload.
            let stream = frames.next().await.unwrap().stream;
            frames.ok(stream).await;
            frames.reset(stream, code).await;
            frames.read_to_end().await;
        })
        .await;
        let (unfinished, body) = channel_body();
        let response = Fixture::http2(address).send(unprotected(Method::POST, body)).await.unwrap();
        assert_eq!(read_body(response).await.unwrap(), "ok", "{code:?}");
        with_timeout(unfinished.closed()).await;
    }
}

#[tokio::test]
async fn upload_continues_after_early_response() {
    let (sender, mut bodies) = tokio::sync::mpsc::unbounded_channel();
    let address = spawn_upstream(move |_, peer| {
        let sender = sender.clone();
        async move {
            let mut frames = Http2Peer::accept(peer, &[]).await;
            let stream = frames.next().await.unwrap().stream;
            frames.ok(stream).await;
            let mut body = Vec::new();
            loop {
                let frame = frames.next().await.unwrap();
                assert_eq!(frame.kind, DATA);
                body.extend_from_slice(&frame.payload);
                if frame.is_end_stream() {
                    break;
                }
            }
            sender.send(body).unwrap();
            frames.read_to_end().await;
        }
    })
    .await;
    let fixture = Fixture::http2(address);
    let (chunks, body) = channel_body();
    let response = fixture.send(unprotected(Method::POST, body)).await.unwrap();
    assert_eq!(read_body(response).await.unwrap(), "ok");
    chunks.send(Ok(Frame::data(Bytes::from_static(b"the rest")))).await.unwrap();
    drop(chunks);
    assert_eq!(with_timeout(bodies.recv()).await.unwrap(), b"the rest");
}

#[tokio::test]
async fn skips_informational_responses() {
    let fixture = respond_with(|mut frames, stream| async move {
        frames.head(stream, &[(":status", "100")], false).await;
        frames.head(stream, &[(":status", "103"), ("link", "</a>")], false).await;
        frames.ok(stream).await;
        frames
    })
    .await;
    let response = fixture.post().await.unwrap();
    assert_eq!(response.status(), 200);
    assert!(!response.headers().contains_key("link"));
    assert_eq!(read_body(response).await.unwrap(), "ok");
}

#[tokio::test]
async fn close_after_informational_response_is_unknown() {
    let address = spawn_upstream(|_, peer| async move {
        let mut frames = Http2Peer::accept(peer, &[]).await;
        let (stream, _) = frames.request().await;
        frames.head(stream, &[(":status", "103")], false).await;
    })
    .await;
    assert!(is_interrupted(Fixture::http2(address).post().await));
}

#[tokio::test]
async fn bodyless_responses_are_complete() {
    for (status, length) in [("204", None), ("304", Some("9")), ("200", Some("0")), ("201", None)] {
        let fixture = respond_with(move |mut frames, stream| async move {
            let length = length.map(|length| ("content-length", length));
            let headers: Vec<_> = [(":status", status)].into_iter().chain(length).collect();
            frames.head(stream, &headers, true).await;
            frames
        })
        .await;
        let response = fixture.post().await.unwrap();
        assert_eq!(response.status().as_str(), status);
        assert!(http_body::Body::is_end_stream(response.body()), "{status}");
        assert_eq!(read_body(response).await.unwrap(), "");
    }
}

#[tokio::test]
async fn head_response_keeps_content_length() {
    let fixture = respond_with(|mut frames, stream| async move {
        frames.head(stream, &[(":status", "200"), ("content-length", "9")], true).await;
        frames
    })
    .await;
    let response = fixture.send(unprotected(Method::HEAD, RequestBody::whole(Bytes::new()))).await.unwrap();
    assert_eq!(response.headers()["content-length"], "9");
    assert_eq!(read_body(response).await.unwrap(), "");
}

#[tokio::test]
async fn receives_trailers_after_body() {
    let fixture = respond_with(|mut frames, stream| async move {
        frames.head(stream, &[(":status", "200"), ("trailer", "x-sum")], false).await;
        frames.data(stream, b"ok", false).await;
        frames.head(stream, &[("x-sum", "9"), ("grpc-status", "0")], true).await;
        frames
    })
    .await;
    let collected = with_timeout(fixture.post().await.unwrap().into_body().collect()).await.unwrap();
    assert_eq!(
        (&collected.trailers().unwrap()["x-sum"], &collected.trailers().unwrap()["grpc-status"]),
        (&"9".parse().unwrap(), &"0".parse().unwrap())
    );
    assert_eq!(collected.to_bytes(), "ok");
}

#[tokio::test]
async fn receives_trailers_without_body() {
    let fixture = respond_with(|mut frames, stream| async move {
        frames.head(stream, &[(":status", "200")], false).await;
        frames.head(stream, &[("grpc-status", "7")], true).await;
        frames
    })
    .await;
    let collected = with_timeout(fixture.post().await.unwrap().into_body().collect()).await.unwrap();
    assert_eq!(collected.trailers().unwrap()["grpc-status"], "7");
    assert_eq!(collected.to_bytes(), "");
}

#[tokio::test]
async fn adds_via_and_strips_hop_by_hop_headers() {
    let fixture = respond_with(|mut frames, stream| async move {
        let headers = [
            (":status", "200"),
            ("set-cookie", "a=1"),
            ("set-cookie", "b=2"),
            ("via", "1.1 cache"),
            ("proxy-authenticate", "Basic"),
        ];
        frames.head(stream, &headers, true).await;
        frames
    })
    .await;
    let response = fixture.post().await.unwrap();
    assert_eq!(response.version(), http::Version::HTTP_11);
    let mut names: Vec<&str> = response.headers().keys().map(http::HeaderName::as_str).collect();
    names.sort_unstable();
    assert_eq!(names, ["set-cookie", "via"]);
    assert_eq!(response.headers()["via"], "1.1 cache, 2.0 oncekey");
    assert_eq!(response.headers().get_all("set-cookie").iter().collect::<Vec<_>>(), ["a=1", "b=2"]);
}

#[tokio::test]
async fn response_head_size_is_limited() {
    for (lines, accepted) in [(200, true), (800, false)] {
        let fixture = respond_with(move |mut frames, stream| async move {
            let value = "v".repeat(200);
            let names: Vec<_> = (0..lines).map(|number| format!("x-{number}")).collect();
            let headers: Vec<_> =
                [CREATED].into_iter().chain(names.iter().map(|name| (name.as_str(), value.as_str()))).collect();
            frames.head(stream, &headers, true).await;
            frames
        })
        .await;
        let result = fixture.post().await;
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
    let address = spawn_upstream(|_, peer| async move {
        let mut connection = h2::server::handshake(peer.into_stream()).await.unwrap();
        while let Some(Ok((_, mut respond))) = connection.accept().await {
            let mut stream = respond.send_response(Response::new(()), false).unwrap();
            stream.send_data(Bytes::from(vec![7; SIZE]), true).unwrap();
        }
    })
    .await;
    let body = read_body(Fixture::http2(address).post().await.unwrap()).await.unwrap();
    assert_eq!(body.len(), SIZE);
}

#[tokio::test]
async fn dropping_body_resets_stream() {
    let (sender, mut codes) = tokio::sync::mpsc::unbounded_channel();
    let fixture = respond_with(move |mut frames, stream| {
        let sender = sender.clone();
        async move {
            frames.head(stream, &[CREATED], false).await;
            let frame = frames.next().await.unwrap();
            assert_eq!((frame.kind, frame.stream), (RST_STREAM, stream));
            sender.send(frame.code()).unwrap();
            frames
        }
    })
    .await;
    drop(fixture.post().await.unwrap());
    assert_eq!(with_timeout(codes.recv()).await.unwrap(), u32::from(Reason::CANCEL));
}
