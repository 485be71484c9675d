//! Classification of HTTP/2 errors as "not executed" or "outcome unknown".

use h2::Reason;
use oncekey_testkit::CloseMode;
use oncekey_tower::NotExecuted;

use super::*;
use crate::scripted::frames::GOAWAY;

// Values for the last stream ID in a GOAWAY frame. The upstream may have processed every stream up to it.
const NO_STREAM: u32 = 0;
const FIRST_STREAM: u32 = 1;
const MAX_STREAM: u32 = u32::MAX >> 1;

/// Closes the connection. Dropping it sends a FIN.
fn close(peer: Http2Peer, mode: CloseMode) {
    if mode == CloseMode::Rst {
        peer.into_peer().reset();
    }
}

#[tokio::test]
async fn refused_stream_is_not_executed() {
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_reset(stream, Reason::REFUSED_STREAM).await;
    let error = pending.await.err().unwrap();
    assert!(NotExecuted::find(&error).is_some(), "{error:?}");
}

#[tokio::test]
async fn other_reset_codes_are_unknown() {
    // RFC 9113 defines the error codes 0 to 13.
    for code in (0..=13).map(Reason::from).filter(|code| *code != Reason::REFUSED_STREAM) {
        let (mut peer, stream, pending) = start_keyed_over_http2().await;
        peer.send_reset(stream, code).await;
        assert!(is_interrupted(pending.await), "{code:?}");
    }
}

#[tokio::test]
async fn refused_stream_after_informational_response_is_unknown() {
    for status in ["100", "103"] {
        let (mut peer, stream, pending) = start_keyed_over_http2().await;
        peer.send_headers(stream, &[(":status", status)]).await;
        peer.send_reset(stream, Reason::REFUSED_STREAM).await;
        assert!(is_interrupted(pending.await), "{status}");
    }
}

#[tokio::test]
async fn refused_stream_after_response_head_is_unknown() {
    for go_away in [false, true] {
        let (mut peer, stream, pending) = start_keyed_over_http2().await;
        peer.send_headers(stream, &[(":status", "201")]).await;
        let response = pending.await.unwrap();
        if go_away {
            peer.send_goaway(NO_STREAM, Reason::NO_ERROR).await;
        } else {
            peer.send_reset(stream, Reason::REFUSED_STREAM).await;
        }
        assert!(is_interrupted(read_body(response).await), "go away: {go_away}");
    }
}

#[tokio::test]
async fn stream_excluded_by_goaway_is_not_executed() {
    for code in [Reason::NO_ERROR, Reason::ENHANCE_YOUR_CALM, Reason::INTERNAL_ERROR] {
        let (mut peer, _, pending) = start_keyed_over_http2().await;
        peer.send_goaway(NO_STREAM, code).await;
        assert!(is_not_sent(pending.await), "{code:?}");
    }
}

/// A graceful shutdown sends two GOAWAY frames. Only the second has the real last stream ID.
#[tokio::test]
async fn last_goaway_takes_precedence() {
    let (mut peer, _, pending) = start_keyed_over_http2().await;
    peer.send_goaway(MAX_STREAM, Reason::NO_ERROR).await;
    peer.send_goaway(NO_STREAM, Reason::NO_ERROR).await;
    assert!(is_not_sent(pending.await));
}

#[tokio::test]
async fn close_is_unknown_if_goaway_includes_stream() {
    for (last, code) in
        [(FIRST_STREAM, Reason::NO_ERROR), (FIRST_STREAM, Reason::INTERNAL_ERROR), (MAX_STREAM, Reason::NO_ERROR)]
    {
        for mode in [CloseMode::Fin, CloseMode::Rst] {
            let (mut peer, _, pending) = start_keyed_over_http2().await;
            peer.send_goaway(last, code).await;
            close(peer, mode);
            assert!(is_interrupted(pending.await), "{last} {code:?} {mode:?}");
        }
    }
}

#[tokio::test]
async fn stream_included_in_goaway_gets_response() {
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_goaway(stream, Reason::NO_ERROR).await;
    peer.send_ok(stream).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
}

/// The upstream accepts only the first of two streams on one connection.
#[tokio::test]
async fn goaway_classifies_each_stream() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let first = fixture.start_keyed().await;
    let mut peer = listener.accept_http2().await;
    let (stream, _) = peer.read_request().await;
    let second = fixture.start_keyed().await;
    peer.read_request().await;
    peer.send_goaway(stream, Reason::NO_ERROR).await;
    drop(peer);
    assert!(is_interrupted(first.await));
    assert!(is_not_sent(second.await));
}

#[tokio::test]
async fn close_without_goaway_is_unknown() {
    for mode in [CloseMode::Fin, CloseMode::Rst] {
        let (peer, _, pending) = start_keyed_over_http2().await;
        close(peer, mode);
        assert!(is_interrupted(pending.await), "{mode:?}");
    }
}

/// After an error that the client detects, the upstream may still have executed the request.
#[tokio::test]
async fn protocol_violation_is_unknown() {
    for headers in [
        &[(":status", "200"), ("Upper", "case")][..],
        &[("content-type", "text/plain")],
        &[(":status", "101")],
        &[(":status", "200"), ("content-length", "2"), ("content-length", "3")],
    ] {
        let (mut peer, stream, pending) = start_keyed_over_http2().await;
        peer.send_final_headers(stream, headers).await;
        assert!(is_interrupted(pending.await), "{headers:?}");
    }
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_final_data(stream, b"no head yet").await;
    assert!(is_interrupted(pending.await));
    let (mut peer, stream, pending) = start_keyed_over_http2().await;
    peer.send_headers(stream + 20, &[(":status", "200")]).await;
    assert!(is_interrupted(pending.await), "HEADERS on an unopened stream");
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
        let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
        let pending = fixture.start_keyed().await;
        let mut peer = listener.accept().await;
        peer.send(reply).await;
        if reply.is_empty() {
            peer.shutdown().await;
        }
        assert!(is_not_sent(pending.await), "{reply:?}");
        let read = peer.read_to_end().await.unwrap_or_default();
        assert!(!read.windows(8).any(|window| window == b"an order"), "{reply:?}");
    }
}

#[tokio::test]
async fn silent_upstream_receives_no_request() {
    let address = spawn_upstream(|mut peer| async move { drop(peer.read_to_end().await) }).await;
    assert!(is_not_sent(Fixture::http2(address).send_keyed_with_short_timeout().await));
}

#[tokio::test]
async fn immediate_goaway_prevents_request() {
    let address = spawn_upstream(|peer| async move {
        let mut peer = Http2Peer::accept(peer, &[]).await;
        peer.send_goaway(NO_STREAM, Reason::NO_ERROR).await;
        while let Some(frame) = peer.next().await {
            assert_eq!(frame.kind, GOAWAY, "request must not be sent");
        }
    })
    .await;
    assert!(is_not_sent(Fixture::http2(address).send_keyed().await));
}
