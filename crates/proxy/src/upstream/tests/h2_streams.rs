//! HTTP/2 multiplexing and stream limits.

use std::sync::atomic::Ordering;

use oncekey_store::StoreAdmin;
use tokio::sync::mpsc;

use super::h2_connections::count_connections;
use super::*;
use crate::scripted::frames::{HEADERS, MAX_STREAMS};

/// Waits for `batch_size` requests, then responds to all of them.
async fn respond_in_batches(peer: Peer, batch_size: usize, settings: &'static [(u16, u32)]) {
    let mut frames = Http2Peer::accept(peer, settings).await;
    let mut streams = Vec::new();
    while let Some(frame) = frames.next().await {
        if frame.kind == HEADERS {
            streams.push(frame.stream);
        }
        if streams.len() == batch_size {
            for stream in streams.drain(..) {
                frames.ok(stream).await;
            }
        }
    }
}

#[tokio::test]
async fn multiplexes_requests_on_one_connection() {
    let (fixture, connections) = count_connections(|_| {}, |_, peer| respond_in_batches(peer, 20, &[])).await;
    let responses = futures_util::future::join_all((0..20).map(|_| fixture.post())).await;
    for response in responses {
        assert_eq!(read_body(response.unwrap()).await.unwrap(), "ok");
    }
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn unread_responses_do_not_block_other_streams() {
    // Include small frames, which count against the data frame budget.
    for (size, frame_size) in [(1024 * 1024, 16 * 1024), (32 * 1024, 16)] {
        let (fixture, connections) = count_connections(
            |_| {},
            move |_, peer| async move {
                let mut connection = h2::server::handshake(peer.into_stream()).await.unwrap();
                while let Some(Ok((_, mut respond))) = connection.accept().await {
                    let mut stream = respond.send_response(Response::new(()), false).unwrap();
                    for _ in 0..size / frame_size {
                        stream.send_data(Bytes::from(vec![7; frame_size]), false).unwrap();
                    }
                    stream.send_data(Bytes::new(), true).unwrap();
                }
            },
        )
        .await;
        let get = || fixture.send(unprotected(Method::GET, RequestBody::whole(Bytes::new())));
        let mut unread = Vec::new();
        for _ in 0..20 {
            unread.push(get().await.unwrap());
        }
        assert_eq!(read_body(get().await.unwrap()).await.unwrap().len(), size);
        for response in unread {
            assert_eq!(read_body(response).await.unwrap().len(), size);
        }
        assert_eq!(connections.load(Ordering::Relaxed), 1);
    }
}

#[tokio::test]
async fn respects_peer_stream_limit() {
    let (fixture, connections) =
        count_connections(|_| {}, |_, peer| respond_in_batches(peer, 2, &[(MAX_STREAMS, 2)])).await;
    let responses = futures_util::future::join_all((0..6).map(|_| fixture.post())).await;
    for response in responses {
        assert_eq!(read_body(response.unwrap()).await.unwrap(), "ok");
    }
    assert_eq!(connections.load(Ordering::Relaxed), 3);
}

/// Allows one connection with one stream. Each response waits for a message on the returned sender.
async fn with_one_stream() -> (Fixture, mpsc::UnboundedReceiver<u32>, mpsc::UnboundedSender<()>) {
    let (release, release_rx) = mpsc::unbounded_channel::<()>();
    let release_rx = Arc::new(tokio::sync::Mutex::new(release_rx));
    let (sender, requests) = mpsc::unbounded_channel();
    let (fixture, _) = count_connections(
        |options| options.max_connections = 1,
        move |number, peer| {
            let (release_rx, sender) = (Arc::clone(&release_rx), sender.clone());
            async move {
                assert_eq!(number, 0, "connection limit exceeded");
                let mut frames = Http2Peer::accept(peer, &[(MAX_STREAMS, 1)]).await;
                while let Some((stream, _)) = frames.try_request().await {
                    sender.send(stream).unwrap();
                    release_rx.lock().await.recv().await;
                    frames.ok(stream).await;
                }
            }
        },
    )
    .await;
    (fixture, requests, release)
}

#[tokio::test]
async fn waits_for_stream_at_connection_limit() {
    let (fixture, mut requests, release) = with_one_stream().await;
    let mut first = Box::pin(fixture.post());
    tokio::select! {
        _ = &mut first => panic!("unexpected response"),
        stream = requests.recv() => assert_eq!(stream, Some(1)),
    }
    let mut second = Box::pin(fixture.post());
    assert!(futures_util::poll!(&mut second).is_pending());
    for _ in 0..2 {
        release.send(()).unwrap();
    }
    assert_eq!(read_body(first.await.unwrap()).await.unwrap(), "ok");
    assert_eq!(read_body(second.await.unwrap()).await.unwrap(), "ok");
}

#[tokio::test]
async fn connect_timeout_limits_wait_for_stream() {
    let (fixture, mut requests, _release) = with_one_stream().await;
    let mut first = Box::pin(fixture.post());
    tokio::select! {
        _ = &mut first => panic!("unexpected response"),
        stream = requests.recv() => assert_eq!(stream, Some(1)),
    }
    assert!(is_not_sent(fixture.post_with_short_timeout().await));
}

/// The claim must be checked after the wait, just before sending.
#[tokio::test]
async fn claim_lost_while_waiting_for_stream_sends_nothing() {
    let (fixture, mut requests, release) = with_one_stream().await;
    let mut first = Box::pin(fixture.post());
    tokio::select! {
        _ = &mut first => panic!("unexpected response"),
        stream = requests.recv() => assert_eq!(stream, Some(1)),
    }
    let expired = start_execution().await;
    let mut second = Box::pin(fixture.send(keyed(expired.attempt.clone())));
    assert!(futures_util::poll!(&mut second).is_pending());
    expired.clock.advance(Duration::from_mins(1));
    expired.store.purge(expired.attempt.id).await.unwrap();
    release.send(()).unwrap();
    assert_eq!(read_body(first.await.unwrap()).await.unwrap(), "ok");
    assert!(is_not_sent(second.await));
    assert!(requests.try_recv().is_err(), "request must not be sent");
}

#[tokio::test]
async fn zero_stream_limit_sends_nothing() {
    let (fixture, _) = count_connections(
        |_| {},
        |_, peer| async move {
            let mut frames = Http2Peer::accept(peer, &[(MAX_STREAMS, 0)]).await;
            assert!(frames.try_request().await.is_none(), "request must not be sent");
        },
    )
    .await;
    assert!(is_not_sent(fixture.post().await));
}
