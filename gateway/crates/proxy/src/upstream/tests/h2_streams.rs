//! HTTP/2 multiplexing and stream limits.

use super::*;
use crate::scripted::frames::{HEADERS, MAX_CONCURRENT_STREAMS};

const FIRST_STREAM: u32 = 1;

/// Waits for `batch_size` requests, then responds to all of them.
async fn respond_in_batches(peer: Peer, batch_size: usize, settings: &'static [(u16, u32)]) {
    let mut peer = Http2Peer::accept(peer, settings).await;
    let mut streams = Vec::new();
    while let Some(frame) = peer.next().await {
        if frame.kind == HEADERS {
            streams.push(frame.stream);
        }
        if streams.len() == batch_size {
            for stream in streams.drain(..) {
                peer.send_ok(stream).await;
            }
        }
    }
}

#[tokio::test]
async fn multiplexes_requests_on_one_connection() {
    let (address, connections) = count_connections(|peer| respond_in_batches(peer, 20, &[])).await;
    let fixture = Fixture::http2(address);
    let responses = futures_util::future::join_all((0..20).map(|_| fixture.send_keyed())).await;
    for response in responses {
        assert_eq!(read_body(response.unwrap()).await.unwrap(), "ok");
    }
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn unread_responses_do_not_block_other_streams() {
    // The second case uses tiny frames, because `h2` also limits the overhead of buffered DATA frames.
    for (size, frame_size) in [(1024 * 1024, 16 * 1024), (32 * 1024, 16)] {
        let (address, connections) = count_connections(move |peer| async move {
            let mut connection = h2::server::handshake(peer.into_stream()).await.unwrap();
            while let Some(Ok((_, mut respond))) = connection.accept().await {
                let mut stream = respond.send_response(Response::new(()), false).unwrap();
                for _ in 0..size / frame_size {
                    stream.send_data(Bytes::from(vec![7; frame_size]), false).unwrap();
                }
                stream.send_data(Bytes::new(), true).unwrap();
            }
        })
        .await;
        let fixture = Fixture::http2(address);
        let get = || fixture.send(bodyless_request(Method::GET));
        let mut unread = Vec::new();
        for _ in 0..20 {
            unread.push(get().await.unwrap());
        }
        assert_eq!(body_of(get()).await.unwrap().len(), size);
        for response in unread {
            assert_eq!(read_body(response).await.unwrap().len(), size);
        }
        assert_eq!(connections.load(Ordering::Relaxed), 1);
    }
}

#[tokio::test]
async fn respects_peer_stream_limit() {
    let (address, connections) =
        count_connections(|peer| respond_in_batches(peer, 2, &[(MAX_CONCURRENT_STREAMS, 2)])).await;
    let fixture = Fixture::http2(address);
    let responses = futures_util::future::join_all((0..6).map(|_| fixture.send_keyed())).await;
    for response in responses {
        assert_eq!(read_body(response.unwrap()).await.unwrap(), "ok");
    }
    assert_eq!(connections.load(Ordering::Relaxed), 3);
}

/// Allows one connection with one stream, and occupies it with a request on `FIRST_STREAM`.
async fn with_one_stream() -> (Fixture, Listener, Http2Peer, PendingResponse) {
    let (fixture, listener) = Fixture::scripted_with(HttpVersion::Http2, |options| options.max_connections = 1);
    let pending = fixture.start_keyed().await;
    let mut peer = Http2Peer::accept(listener.accept().await, &[(MAX_CONCURRENT_STREAMS, 1)]).await;
    let (stream, _) = peer.read_request().await;
    assert_eq!(stream, FIRST_STREAM);
    (fixture, listener, peer, pending)
}

#[tokio::test]
async fn waits_for_stream_at_connection_limit() {
    let (fixture, _listener, mut peer, first) = with_one_stream().await;
    let mut second = Box::pin(fixture.send(keyed_request(start_execution().await.attempt)));
    assert!(futures_util::poll!(&mut second).is_pending());
    peer.send_ok(FIRST_STREAM).await;
    assert_eq!(body_of(first).await.unwrap(), "ok");
    let respond = async {
        let (stream, _) = peer.read_request().await;
        peer.send_ok(stream).await;
    };
    let (body, ()) = tokio::join!(body_of(second), respond);
    assert_eq!(body.unwrap(), "ok");
}

#[tokio::test]
async fn connect_timeout_limits_wait_for_stream() {
    let (fixture, _listener, _frames, _first) = with_one_stream().await;
    assert!(is_not_sent(fixture.send_keyed_with_short_timeout().await));
}

/// The claim must be checked after the wait, just before sending.
#[tokio::test]
async fn claim_lost_while_waiting_for_stream_sends_nothing() {
    let (fixture, _listener, mut peer, first) = with_one_stream().await;
    let expired = start_execution().await;
    let mut second = Box::pin(fixture.send(keyed_request(expired.attempt.clone())));
    assert!(futures_util::poll!(&mut second).is_pending());
    expired.lose_claim().await;
    peer.send_ok(FIRST_STREAM).await;
    assert_eq!(body_of(first).await.unwrap(), "ok");
    assert!(is_not_sent(second.await));
    drop(fixture);
    assert!(peer.try_read_request().await.is_none(), "request must not be sent");
}

#[tokio::test]
async fn zero_stream_limit_sends_nothing() {
    let (peer, pending) = start_exchange(HttpVersion::Http2, keyed_request(start_execution().await.attempt)).await;
    let mut peer = Http2Peer::accept(peer, &[(MAX_CONCURRENT_STREAMS, 0)]).await;
    let (result, request) = tokio::join!(pending, peer.try_read_request());
    assert!(is_not_sent(result));
    assert_eq!(request, None);
}
