//! HTTP/2 connection reuse, keep-alive and retries.

use h2::Reason;

use super::*;
use crate::scripted::frames::{HEADERS, RST_STREAM};
use crate::upstream::http2::Checkout;

const PING_INTERVAL: Duration = Duration::from_millis(20);

/// Completes a keyed request that must arrive on a new connection.
async fn open_connection(fixture: &Fixture, listener: &Listener) -> Http2Peer {
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept_http2().await;
    let (stream, _) = peer.read_request().await;
    peer.send_ok(stream).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
    peer
}

/// Completes a keyed request that must arrive on the connection `peer`.
async fn assert_reused(fixture: &Fixture, peer: &mut Http2Peer) {
    let pending = fixture.start_keyed().await;
    let (stream, _) = peer.read_request().await;
    peer.send_ok(stream).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
}

/// Sends GOAWAY and waits for the client to process it.
async fn send_goaway_and_wait(fixture: &Fixture, peer: &mut Http2Peer, last_stream: u32) {
    peer.send_goaway(last_stream, Reason::NO_ERROR).await;
    wait_for(|| matches!(fixture.transport().http2_keyed_pool.try_acquire(), Checkout::CanConnect)).await;
}

async fn respond_to_all(peer: Peer) {
    let mut peer = Http2Peer::accept(peer, &[]).await;
    while let Some((stream, _)) = peer.try_read_request().await {
        peer.send_ok(stream).await;
    }
}

#[tokio::test]
async fn keyed_requests_use_separate_connections() {
    let (address, connections) = count_connections(respond_to_all).await;
    let fixture = Fixture::http2(address);
    for _ in 0..2 {
        body_of(fixture.send_keyed()).await.unwrap();
        let other = fixture.send(bodyless_request(Method::POST)).await;
        read_body(other.unwrap()).await.unwrap();
    }
    assert_eq!(connections.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn goaway_finishes_open_streams_and_blocks_new_ones() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept_http2().await;
    let (stream, _) = peer.read_request().await;
    send_goaway_and_wait(&fixture, &mut peer, stream).await;
    open_connection(&fixture, &listener).await;
    peer.send_ok(stream).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
    assert!(peer.try_read_request().await.is_none(), "unexpected stream after GOAWAY");
}

#[tokio::test]
async fn expired_idle_connection_is_not_reused() {
    let (address, connections) = count_connections(respond_to_all).await;
    let fixture = Fixture::http2(address);
    // The idle timeout is one second.
    for (idle_ms, total_connections) in [(0, 1), (999, 1), (1000, 2), (5000, 3)] {
        fixture.clock.advance(Duration::from_millis(idle_ms));
        body_of(fixture.send_keyed()).await.unwrap();
        assert_eq!(connections.load(Ordering::Relaxed), total_connections, "after {idle_ms} ms");
    }
}

/// A silent peer may be dead, and checking with an extra PING could exceed its rate limit.
#[tokio::test]
async fn silent_busy_connection_is_skipped_until_it_responds() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept_http2().await;
    let (stream, _) = peer.read_request().await;
    // The first request stays unanswered. Its connection takes new requests until the peer has been
    // silent for the idle timeout of one second.
    fixture.clock.advance(Duration::from_millis(999));
    assert_reused(&fixture, &mut peer).await;
    fixture.clock.advance(Duration::from_secs(1));
    let _second = open_connection(&fixture, &listener).await;
    // Let the second connection reach its idle timeout. A response head on the first one then proves
    // that its peer is alive, so the next request must use it again.
    fixture.clock.advance(Duration::from_secs(1));
    peer.send_headers(stream, &[(":status", "200")]).await;
    let _unfinished = pending.await.unwrap();
    assert_reused(&fixture, &mut peer).await;
    assert_eq!(peer.pings, 1, "expected only the initial PING");
}

#[tokio::test]
async fn ping_timeout_detects_dead_peer() {
    let keep_alive = KeepAlive { interval: PING_INTERVAL, timeout: Duration::from_secs(2) };
    let (fixture, listener) = Fixture::scripted_with(HttpVersion::Http2, |options| options.keep_alive = keep_alive);
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept_http2().await;
    peer.read_request().await;
    // The peer stops reading, so it acknowledges no further PING.
    assert!(is_interrupted(pending.await));
}

#[tokio::test]
async fn slow_peer_stays_connected_while_acknowledging_pings() {
    let (fixture, listener) =
        Fixture::scripted_with(HttpVersion::Http2, |options| options.keep_alive.interval = PING_INTERVAL);
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept_http2().await;
    let (stream, _) = peer.read_request().await;
    let before = peer.pings;
    while peer.pings < before + 5 {
        peer.next_any().await.unwrap();
    }
    peer.send_ok(stream).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
}

#[tokio::test]
async fn cancelling_request_resets_only_its_stream() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept_http2().await;
    let (stream, _) = peer.read_request().await;
    drop(pending);
    let frame = peer.next().await.unwrap();
    assert_eq!((frame.kind, frame.stream), (RST_STREAM, stream));
    assert_reused(&fixture, &mut peer).await;
}

#[tokio::test]
async fn cancelling_upload_resets_stream() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let (_unfinished, body) = channel_body();
    let pending = fixture.start(unprotected_request(Method::POST, body));
    let mut peer = listener.accept_http2().await;
    assert_eq!(peer.next().await.unwrap().kind, HEADERS);
    drop(pending);
    assert_eq!(peer.next().await.unwrap().kind, RST_STREAM);
}

#[tokio::test]
async fn lost_claim_sends_nothing_and_keeps_connection() {
    let (address, connections) = count_connections(respond_to_all).await;
    let fixture = Fixture::http2(address);
    body_of(fixture.send_keyed()).await.unwrap();
    let expired = start_execution().await;
    expired.lose_claim().await;
    assert!(is_not_sent(fixture.send(keyed_request(expired.attempt)).await));
    body_of(fixture.send_keyed()).await.unwrap();
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn goaway_after_checkout_retries_on_new_connection() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Http2);
    let mut peer = open_connection(&fixture, &listener).await;
    let Checkout::Acquired(permit) = fixture.transport().http2_keyed_pool.try_acquire() else {
        panic!("no free stream")
    };
    send_goaway_and_wait(&fixture, &mut peer, 1).await;
    tokio::select! {
        sent = fixture.send_keyed_on(ReadyConnection::Http2(permit)) => assert!(sent.is_ok()),
        () = listener.accept().then(respond_to_all) => panic!("the client closed the new connection"),
    }
    assert!(peer.try_read_request().await.is_none(), "unexpected stream after GOAWAY");
}

#[tokio::test]
async fn upgrade_is_not_sent_over_http2() {
    let (address, connections) = count_connections(respond_to_all).await;
    let fixture = Fixture::http2(address);
    let mut request = bodyless_request(Method::GET);
    request.headers_mut().insert("connection", "upgrade".parse().unwrap());
    request.headers_mut().insert("upgrade", "websocket".parse().unwrap());
    // The server adds this extension to every upgradable request.
    request.extensions_mut().insert(hyper::upgrade::on(Request::new(())));
    assert!(is_not_sent(fixture.send(request).await));
    assert_eq!(connections.load(Ordering::Relaxed), 0);
}
