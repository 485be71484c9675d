//! HTTP/1 connection failures, reuse and retries.

use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::future::BoxFuture;
use oncekey_engine::NotExecuted;
use oncekey_store::StoreAdmin;
use oncekey_testkit::free_address;
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::mpsc;

use super::*;
use crate::upstream::transport::{RawResponse, ReadyConnection};

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

/// Starts an upstream that counts its connections.
async fn count_connections<T>(serve: impl Fn(Peer) -> T + Send + 'static) -> (SocketAddr, Arc<AtomicUsize>)
where
    T: Future<Output = ()> + Send + 'static,
{
    let connections = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&connections);
    let address = spawn_upstream(move |_, peer| {
        count.fetch_add(1, Ordering::Relaxed);
        serve(peer)
    })
    .await;
    (address, connections)
}

async fn respond_to_all(mut peer: Peer, response: &'static str) {
    while peer.try_message().await.is_some() {
        peer.send(response).await;
    }
}

#[tokio::test]
async fn refused_connection_is_not_executed() {
    let error = Fixture::new(free_address().unwrap()).post().await.err().unwrap();
    assert!(NotExecuted::find(&error).is_some(), "{error:?}");
}

#[tokio::test]
async fn dns_failure_is_not_executed() {
    assert!(is_not_sent(Fixture::from_authority("no-such-host.invalid:80").post().await));
}

#[tokio::test]
async fn connect_timeout_is_not_executed() {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let full = socket.listen(1).unwrap();
    let address = full.local_addr().unwrap();
    // Fill the accept backlog so that further connection attempts hang.
    let mut queued = Vec::new();
    while let Ok(stream) = tokio::time::timeout(Duration::from_millis(100), TcpStream::connect(address)).await {
        queued.push(stream.unwrap());
    }
    assert!(is_not_sent(Fixture::new(address).post_with_short_timeout().await));
}

#[tokio::test]
async fn tries_every_resolved_address() {
    // `localhost` is ::1 and 127.0.0.1 on most machines; only the latter listens here.
    let (address, _) = count_connections(|peer| respond_to_all(peer, OK)).await;
    let response = Fixture::from_authority(&format!("localhost:{}", address.port())).post().await.unwrap();
    assert_eq!(read_body(response).await.unwrap(), "ok");
}

#[tokio::test]
async fn immediate_reset_is_retried_at_most_once() {
    let (address, connections) = count_connections(|peer| async move { peer.reset() }).await;
    assert!(Fixture::new(address).post().await.is_err());
    assert!(connections.load(Ordering::Relaxed) <= 2);
}

/// Asserts that running `action` after reading the request leaves the outcome unknown and causes no retry.
async fn assert_interrupted(action: impl Fn(Peer) -> BoxFuture<'static, ()> + Send + Sync + 'static) {
    let received = Arc::new(AtomicUsize::new(0));
    let action = Arc::new(action);
    let count = Arc::clone(&received);
    let (address, _) = count_connections(move |mut peer| {
        let (count, action) = (Arc::clone(&count), Arc::clone(&action));
        async move {
            peer.message().await;
            count.fetch_add(1, Ordering::Relaxed);
            action(peer).await;
        }
    })
    .await;
    assert!(is_interrupted(Fixture::new(address).post().await));
    assert_eq!(received.load(Ordering::Relaxed), 1, "request must not be resent");
}

#[tokio::test]
async fn reset_after_request_is_unknown() {
    assert_interrupted(|peer| async move { peer.reset() }.boxed()).await;
}

#[tokio::test]
async fn close_without_response_is_unknown() {
    assert_interrupted(|peer| async move { drop(peer) }.boxed()).await;
}

#[tokio::test]
async fn truncated_head_is_unknown() {
    assert_interrupted(|mut peer| async move { peer.send("HTTP/1.1 201 Created\r\nContent-Le").await }.boxed()).await;
}

#[tokio::test]
async fn close_after_informational_response_is_unknown() {
    assert_interrupted(|mut peer| async move { peer.send("HTTP/1.1 100 Continue\r\n\r\n").await }.boxed()).await;
}

#[tokio::test]
async fn non_http_response_is_unknown() {
    assert_interrupted(|mut peer| async move { peer.send("220 mail.example ESMTP\r\n").await }.boxed()).await;
}

#[tokio::test]
async fn unprotected_request_times_out() {
    let (address, _) = count_connections(|mut peer| async move { drop(peer.read_to_end().await) }).await;
    let mut options = UpstreamOptions::new(address.to_string().parse().unwrap());
    options.head_timeout = Duration::from_millis(50);
    let clock = Arc::new(ManualClock::at(Timestamp::from_micros(0)));
    let hanging = Upstream::new(options, clock, Drain::new());
    assert!(is_interrupted(
        with_timeout(hanging.oneshot(unprotected(Method::GET, RequestBody::whole(Bytes::new())))).await
    ));
}

#[tokio::test]
async fn reuses_connection_after_body_is_read() {
    let (address, connections) = count_connections(|peer| respond_to_all(peer, OK)).await;
    let fixture = Fixture::new(address);
    for _ in 0..5 {
        read_body(fixture.post().await.unwrap()).await.unwrap();
    }
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn bodyless_response_releases_connection() {
    let (address, connections) =
        count_connections(|peer| respond_to_all(peer, "HTTP/1.1 204 No Content\r\n\r\n")).await;
    let fixture = Fixture::new(address);
    for _ in 0..3 {
        drop(fixture.post().await.unwrap());
    }
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

/// The declared body could be mistaken for the response to another client's request.
#[tokio::test]
async fn status_204_with_declared_body_closes_connection() {
    for framing in ["Content-Length: 2", "Transfer-Encoding: chunked"] {
        let response: &'static str = format!("HTTP/1.1 204 No Content\r\n{framing}\r\n\r\n").leak();
        let (address, connections) = count_connections(move |peer| respond_to_all(peer, response)).await;
        let fixture = Fixture::new(address);
        for _ in 0..3 {
            drop(fixture.post().await.unwrap());
        }
        assert_eq!(connections.load(Ordering::Relaxed), 3, "{framing}");
    }
}

#[tokio::test]
async fn expired_idle_connection_is_not_reused() {
    let (address, connections) = count_connections(|peer| respond_to_all(peer, OK)).await;
    let fixture = Fixture::new(address);
    for (idle, opened) in [(0, 1), (999, 1), (1000, 2), (5000, 3)] {
        fixture.clock.advance(Duration::from_millis(idle));
        read_body(fixture.post().await.unwrap()).await.unwrap();
        assert_eq!(connections.load(Ordering::Relaxed), opened, "after {idle} ms");
    }
}

#[tokio::test]
async fn closed_idle_connection_is_not_reused() {
    let (closed, mut closed_rx) = mpsc::unbounded_channel();
    let (address, _) = count_connections(move |mut peer| {
        let closed = closed.clone();
        async move {
            peer.message().await;
            peer.send(OK).await;
            drop(peer);
            closed.send(()).unwrap();
        }
    })
    .await;
    let fixture = Fixture::new(address);
    for _ in 0..50 {
        read_body(fixture.post().await.expect("request should succeed")).await.unwrap();
        with_timeout(closed_rx.recv()).await.unwrap();
        // Wait for the runtime to notice the close.
        with_timeout(fixture.upstream.0.transport.pool.wait_for_all_closed()).await;
    }
}

#[tokio::test]
async fn dropping_body_closes_connection() {
    let (sender, mut ends) = mpsc::unbounded_channel();
    let (address, _) = count_connections(move |mut peer| {
        let sender = sender.clone();
        async move {
            peer.message().await;
            peer.send("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf").await;
            sender.send(peer.read_to_end().await.is_ok_and(|more| more.is_empty())).unwrap();
        }
    })
    .await;
    drop(Fixture::new(address).post().await.unwrap());
    assert!(with_timeout(ends.recv()).await.unwrap());
}

#[tokio::test]
async fn cancelling_request_closes_connection() {
    let (sender, mut events) = mpsc::unbounded_channel();
    let (address, _) = count_connections(move |mut peer| {
        let sender = sender.clone();
        async move {
            peer.message().await;
            sender.send("read").unwrap();
            peer.read_to_end().await.unwrap();
            sender.send("ended").unwrap();
        }
    })
    .await;
    let fixture = Fixture::new(address);
    let mut exchange = Box::pin(fixture.post());
    tokio::select! {
        _ = &mut exchange => panic!("unexpected response"),
        read = events.recv() => assert_eq!(read, Some("read")),
    }
    drop(exchange);
    assert_eq!(with_timeout(events.recv()).await, Some("ended"));
}

#[tokio::test]
async fn uploading_connection_is_not_reused() {
    let (address, connections) = count_connections(|mut peer| async move {
        // Respond before reading the body.
        peer.head().await;
        peer.send(OK).await;
        let _ = peer.read_to_end().await;
    })
    .await;
    let fixture = Fixture::new(address);
    let (unfinished, body) = channel_body();
    let upload = fixture.send(unprotected(Method::POST, body)).await.unwrap();
    read_body(upload).await.unwrap();
    read_body(fixture.post().await.unwrap()).await.unwrap();
    assert_eq!(connections.load(Ordering::Relaxed), 2);
    drop(unfinished);
}

#[tokio::test]
async fn lost_claim_sends_nothing_and_keeps_connection() {
    let (address, connections) = count_connections(|peer| respond_to_all(peer, OK)).await;
    let fixture = Fixture::new(address);
    read_body(fixture.post().await.unwrap()).await.unwrap();
    let expired = start_execution().await;
    expired.clock.advance(Duration::from_mins(1));
    expired.store.purge(expired.attempt.id).await.unwrap();
    assert!(is_not_sent(fixture.send(keyed(expired.attempt)).await));
    read_body(fixture.post().await.unwrap()).await.unwrap();
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn unsent_request_retries_on_new_connection() {
    let (address, connections) = count_connections(|peer| respond_to_all(peer, OK)).await;
    let fixture = Fixture::new(address);
    let shared = &fixture.upstream.0;
    let attempt = start_execution().await.attempt;
    let closed = closed_sender().await;
    let sent = with_timeout(shared.send(
        Some(ReadyConnection::Http1(closed)),
        keyed(attempt.clone()),
        Some(&attempt),
        HttpVersion::Http1,
    ))
    .await;
    assert!(matches!(sent, Ok(RawResponse::Http1(response, _)) if response.status() == 200));
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn unsent_request_with_failed_reconnect_is_not_executed() {
    let fixture = Fixture::new(free_address().unwrap());
    let attempt = start_execution().await.attempt;
    let closed = Some(ReadyConnection::Http1(closed_sender().await));
    let sent =
        with_timeout(fixture.upstream.0.send(closed, keyed(attempt.clone()), Some(&attempt), HttpVersion::Http1)).await;
    assert!(is_not_sent(sent));
}

/// Returns a connection that the upstream closed after it was taken from the pool.
async fn closed_sender() -> crate::upstream::pool::Sender {
    let (close, close_rx) = mpsc::unbounded_channel::<()>();
    let close_rx = Arc::new(tokio::sync::Mutex::new(close_rx));
    let address = spawn_upstream(move |_, mut peer| {
        let close_rx = Arc::clone(&close_rx);
        async move {
            peer.message().await;
            peer.send(OK).await;
            close_rx.lock().await.recv().await;
        }
    })
    .await;
    let fixture = Fixture::new(address);
    read_body(fixture.post().await.unwrap()).await.unwrap();
    let sender = fixture.upstream.0.transport.pool.take().unwrap();
    close.send(()).unwrap();
    with_timeout(async {
        while !sender.is_closed() {
            tokio::task::yield_now().await;
        }
    })
    .await;
    sender
}
