//! Classification of HTTP/2 errors as "not executed" or "outcome unknown".

use h2::Reason;
use oncekey_engine::NotExecuted;

use super::*;
use crate::scripted::frames::{GOAWAY, HEADERS};

/// Starts an upstream that reads one request, runs `action`, and panics on any further request.
async fn after_request<F, T>(action: F) -> Fixture
where
    F: Fn(Http2Peer, u32) -> T + Send + Sync + 'static,
    T: Future<Output = Http2Peer> + Send + 'static,
{
    let action = Arc::new(action);
    let address = spawn_upstream(move |number, peer| {
        let action = Arc::clone(&action);
        async move {
            assert_eq!(number, 0, "request must not be resent");
            let mut frames = Http2Peer::accept(peer, &[]).await;
            let (stream, body) = frames.request().await;
            assert_eq!(body, b"an order");
            let mut frames = action(frames, stream).await;
            assert!(frames.try_request().await.is_none(), "request must not be resent");
        }
    })
    .await;
    Fixture::http2(address)
}

#[tokio::test]
async fn refused_stream_is_not_executed() {
    let fixture = after_request(|mut frames, stream| async move {
        frames.reset(stream, Reason::REFUSED_STREAM).await;
        frames
    })
    .await;
    let error = fixture.post().await.err().unwrap();
    assert!(NotExecuted::find(&error).is_some(), "{error:?}");
}

#[tokio::test]
async fn other_reset_codes_are_unknown() {
    for code in 0..=13 {
        let code = Reason::from(code);
        if code == Reason::REFUSED_STREAM {
            continue;
        }
        let fixture = after_request(move |mut frames, stream| async move {
            frames.reset(stream, code).await;
            frames
        })
        .await;
        assert!(is_interrupted(fixture.post().await), "{code:?}");
    }
}

#[tokio::test]
async fn refused_stream_after_informational_response_is_unknown() {
    for status in ["100", "103"] {
        let fixture = after_request(move |mut frames, stream| async move {
            frames.head(stream, &[(":status", status)], false).await;
            frames.reset(stream, Reason::REFUSED_STREAM).await;
            frames
        })
        .await;
        assert!(is_interrupted(fixture.post().await), "{status}");
    }
}

#[tokio::test]
async fn refused_stream_after_response_head_is_unknown() {
    let (read_tx, read_rx) = tokio::sync::mpsc::unbounded_channel::<()>();
    let read_rx = Arc::new(tokio::sync::Mutex::new(read_rx));
    for go_away in [false, true] {
        let read_rx = Arc::clone(&read_rx);
        let fixture = after_request(move |mut frames, stream| {
            let read_rx = Arc::clone(&read_rx);
            async move {
                frames.head(stream, &[(":status", "201")], false).await;
                with_timeout(read_rx.lock().await.recv()).await;
                if go_away {
                    frames.go_away(0, Reason::NO_ERROR).await;
                } else {
                    frames.reset(stream, Reason::REFUSED_STREAM).await;
                }
                frames
            }
        })
        .await;
        let response = fixture.post().await.unwrap();
        read_tx.send(()).unwrap();
        assert!(is_interrupted(read_body(response).await), "go away: {go_away}");
    }
}

#[tokio::test]
async fn stream_excluded_by_goaway_is_not_executed() {
    for code in [Reason::NO_ERROR, Reason::ENHANCE_YOUR_CALM, Reason::INTERNAL_ERROR] {
        let fixture = after_request(move |mut frames, _| async move {
            frames.go_away(0, code).await;
            frames
        })
        .await;
        assert!(is_not_sent(fixture.post().await), "{code:?}");
    }
}

/// A graceful shutdown sends two GOAWAY frames. Only the second has the real last stream ID.
#[tokio::test]
async fn last_goaway_takes_precedence() {
    let fixture = after_request(|mut frames, _| async move {
        frames.go_away(u32::MAX >> 1, Reason::NO_ERROR).await;
        frames.go_away(0, Reason::NO_ERROR).await;
        frames
    })
    .await;
    assert!(is_not_sent(fixture.post().await));
}

#[tokio::test]
async fn close_after_goaway_including_stream_is_unknown() {
    for (last, code) in [(1, Reason::NO_ERROR), (1, Reason::INTERNAL_ERROR), (u32::MAX >> 1, Reason::NO_ERROR)] {
        for reset in [false, true] {
            let address = spawn_upstream(move |number, peer| async move {
                assert_eq!(number, 0, "request must not be resent");
                let mut frames = Http2Peer::accept(peer, &[]).await;
                frames.request().await;
                frames.go_away(last, code).await;
                if reset {
                    frames.reset_connection();
                }
            })
            .await;
            assert!(is_interrupted(Fixture::http2(address).post().await), "{last} {code:?} {reset}");
        }
    }
}

#[tokio::test]
async fn stream_included_in_goaway_gets_response() {
    let fixture = after_request(|mut frames, stream| async move {
        frames.go_away(stream, Reason::NO_ERROR).await;
        frames.ok(stream).await;
        frames
    })
    .await;
    assert_eq!(read_body(fixture.post().await.unwrap()).await.unwrap(), "ok");
}

/// The upstream accepts only the first of two streams on one connection.
#[tokio::test]
async fn goaway_classifies_each_stream() {
    let address = spawn_upstream(|number, peer| async move {
        assert_eq!(number, 0, "request must not be resent");
        let mut frames = Http2Peer::accept(peer, &[]).await;
        let mut heads = 0;
        while heads < 2 {
            let frame = frames.next().await.unwrap();
            heads += usize::from(frame.kind == HEADERS);
        }
        frames.go_away(1, Reason::NO_ERROR).await;
    })
    .await;
    let fixture = Fixture::http2(address);
    let (first, second) = tokio::join!(fixture.post(), fixture.post());
    let not_sent = [is_not_sent(first), is_not_sent(second)];
    assert_eq!(not_sent.iter().filter(|not_sent| **not_sent).count(), 1, "{not_sent:?}");
}

#[tokio::test]
async fn close_without_goaway_is_unknown() {
    for reset in [false, true] {
        let address = spawn_upstream(move |number, peer| async move {
            assert_eq!(number, 0, "request must not be resent");
            let mut frames = Http2Peer::accept(peer, &[]).await;
            frames.request().await;
            if reset {
                frames.reset_connection();
            }
        })
        .await;
        assert!(is_interrupted(Fixture::http2(address).post().await), "reset: {reset}");
    }
}

/// An error that the client detects says nothing about what the upstream has executed.
#[tokio::test]
async fn protocol_violation_is_unknown() {
    for headers in [
        &[(":status", "200"), ("Upper", "case")][..],
        &[("content-type", "text/plain")],
        &[(":status", "101")],
        &[(":status", "200"), ("content-length", "2"), ("content-length", "3")],
    ] {
        let fixture = after_request(move |mut frames, stream| async move {
            frames.head(stream, headers, true).await;
            frames
        })
        .await;
        assert!(is_interrupted(fixture.post().await), "{headers:?}");
    }
    let fixture = after_request(|mut frames, stream| async move {
        frames.data(stream, b"no head yet", true).await;
        frames
    })
    .await;
    assert!(is_interrupted(fixture.post().await));
    let fixture = after_request(|mut frames, stream| async move {
        frames.send(HEADERS, 4, stream + 20, &[0x88]).await;
        frames
    })
    .await;
    assert!(is_interrupted(fixture.post().await), "HEADERS on an unopened stream");
}

/// The initial PING detects these upstreams before the request is sent.
#[tokio::test]
async fn non_http2_upstream_receives_no_request() {
    for reply in [
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n",
        "HTTP/1.1 505 HTTP Version Not Supported\r\nContent-Length: 0\r\n\r\n",
        "220 mail.example ESMTP\r\n",
        "",
    ] {
        let (sender, mut read) = tokio::sync::mpsc::unbounded_channel();
        let address = spawn_upstream(move |_, mut peer| {
            let sender = sender.clone();
            async move {
                peer.send(reply).await;
                if reply.is_empty() {
                    peer.shutdown().await;
                }
                let _ = sender.send(peer.read_to_end().await.unwrap_or_default());
            }
        })
        .await;
        assert!(is_not_sent(Fixture::http2(address).post().await), "{reply:?}");
        let read = with_timeout(read.recv()).await.unwrap();
        assert!(!read.windows(8).any(|window| window == b"an order"), "{reply:?}");
    }
}

#[tokio::test]
async fn silent_upstream_receives_no_request() {
    let address = spawn_upstream(|_, mut peer| async move { drop(peer.read_to_end().await) }).await;
    assert!(is_not_sent(Fixture::http2(address).post_with_short_timeout().await));
}

#[tokio::test]
async fn immediate_goaway_prevents_request() {
    let address = spawn_upstream(|_, peer| async move {
        let mut frames = Http2Peer::accept(peer, &[]).await;
        frames.go_away(0, Reason::NO_ERROR).await;
        while let Some(frame) = frames.next().await {
            assert_eq!(frame.kind, GOAWAY, "request must not be sent");
        }
    })
    .await;
    assert!(is_not_sent(Fixture::http2(address).post().await));
}
