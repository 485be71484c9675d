//! HTTP/1 connection failures, reuse and retries.

use oncekey_testkit::free_address;
use oncekey_tower::NotExecuted;
use tokio::net::{TcpSocket, TcpStream};

use super::*;

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

#[tokio::test]
async fn refused_connection_is_not_executed() {
    let error = Fixture::new(free_address().unwrap()).send_keyed().await.err().unwrap();
    assert!(NotExecuted::find(&error).is_some(), "{error:?}");
}

#[tokio::test]
async fn dns_failure_is_not_executed() {
    assert!(is_not_sent(Fixture::from_authority("no-such-host.invalid:80").send_keyed().await));
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "other systems can reject a connection when the backlog is full")]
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
    assert!(is_not_sent(Fixture::new(address).send_keyed_with_short_timeout().await));

    // With a second, working address, the client must give up on the hanging one early enough to send
    // the request within the same connect timeout.
    let fixture = Fixture::with_replicas(&[address, spawn_upstream(|peer| peer.respond_to_all(OK)).await]);
    let request = keyed_request(start_execution_with(Duration::from_secs(4)).await.attempt);
    assert_eq!(body_of(fixture.send(request)).await.unwrap(), "ok");
}

#[tokio::test]
async fn tries_every_resolved_address() {
    // `localhost` is ::1 and 127.0.0.1 on most machines; this server listens only on 127.0.0.1.
    let address = spawn_upstream(|peer| peer.respond_to_all(OK)).await;
    let response = Fixture::from_authority(&format!("localhost:{}", address.port())).send_keyed().await.unwrap();
    assert_eq!(read_body(response).await.unwrap(), "ok");
}

#[tokio::test]
async fn immediate_reset_is_retried_at_most_once() {
    let (address, connections) = count_connections(|peer| async move { peer.reset() }).await;
    assert!(Fixture::new(address).send_keyed().await.is_err());
    assert!(connections.load(Ordering::Relaxed) <= 2);
}

#[tokio::test]
async fn reset_after_request_is_unknown() {
    let (peer, pending) = start_keyed_over_http1().await;
    peer.reset();
    assert!(is_interrupted(pending.await));
}

#[tokio::test]
async fn close_without_response_is_unknown() {
    for sent in
        ["", "HTTP/1.1 201 Created\r\nContent-Le", "HTTP/1.1 100 Continue\r\n\r\n", "220 mail.example ESMTP\r\n"]
    {
        let (mut peer, pending) = start_keyed_over_http1().await;
        peer.send(sent).await;
        drop(peer);
        assert!(is_interrupted(pending.await), "{sent:?}");
    }
}

#[tokio::test]
async fn unprotected_request_times_out() {
    let address = spawn_upstream(|mut peer| async move { drop(peer.read_to_end().await) }).await;
    let fixture =
        Fixture::with_options(&address.to_string(), |options| options.header_read_timeout = Duration::from_millis(50));
    assert!(is_interrupted(fixture.send(bodyless_request(Method::GET)).await));
}

#[tokio::test]
async fn reuses_connection_after_body_is_read() {
    let (address, connections) = count_connections(|peer| peer.respond_to_all(OK)).await;
    let fixture = Fixture::new(address);
    for _ in 0..5 {
        body_of(fixture.send_keyed()).await.unwrap();
    }
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn bodyless_response_releases_connection() {
    let (address, connections) = count_connections(|peer| peer.respond_to_all("HTTP/1.1 204 No Content\r\n\r\n")).await;
    let fixture = Fixture::new(address);
    for _ in 0..3 {
        drop(fixture.send_keyed().await.unwrap());
    }
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

/// The declared body could be mistaken for the response to another client's request.
#[tokio::test]
async fn status_204_with_declared_body_closes_connection() {
    for framing in ["Content-Length: 2", "Transfer-Encoding: chunked"] {
        let response: &'static str = format!("HTTP/1.1 204 No Content\r\n{framing}\r\n\r\n").leak();
        let (address, connections) = count_connections(move |peer| peer.respond_to_all(response)).await;
        let fixture = Fixture::new(address);
        for _ in 0..3 {
            drop(fixture.send_keyed().await.unwrap());
        }
        assert_eq!(connections.load(Ordering::Relaxed), 3, "{framing}");
    }
}

#[tokio::test]
async fn only_status_500_closes_connection() {
    for (status, expected) in [(500, 4), (429, 1), (502, 1), (503, 1)] {
        let response: &'static str = format!("HTTP/1.1 {status} Error\r\nContent-Length: 2\r\n\r\nno").leak();
        let (address, connections) = count_connections(move |peer| peer.respond_to_all(response)).await;
        let fixture = Fixture::new(address);
        for _ in 0..2 {
            assert_eq!(body_of(fixture.send_keyed()).await.unwrap(), "no");
            assert_eq!(body_of(fixture.send(bodyless_request(Method::GET))).await.unwrap(), "no");
        }
        assert_eq!(connections.load(Ordering::Relaxed), expected, "{status}");
    }
}

/// Only a reset keeps the gateway's port out of `TIME_WAIT`.
#[tokio::test]
async fn connection_is_reset_after_the_whole_body_of_a_500() {
    let (mut peer, pending) = start_keyed_over_http1().await;
    peer.send("HTTP/1.1 500 Error\r\nContent-Length: 4\r\n\r\nha").await;
    let response = pending.await.unwrap();
    peer.send("lf").await;
    assert_eq!(read_body(response).await.unwrap(), "half");
    let error = peer.into_stream().peek(&mut [0]).await.unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn expired_idle_connection_is_not_reused() {
    let (address, connections) = count_connections(|peer| peer.respond_to_all(OK)).await;
    let fixture = Fixture::new(address);
    // The idle timeout is one second.
    for (idle_ms, total_connections) in [(0, 1), (999, 1), (1000, 2), (5000, 3)] {
        fixture.clock.advance(Duration::from_millis(idle_ms));
        body_of(fixture.send_keyed()).await.unwrap();
        assert_eq!(connections.load(Ordering::Relaxed), total_connections, "after {idle_ms} ms");
    }
}

#[tokio::test]
async fn closed_idle_connection_is_not_reused() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Auto);
    // `open_connection` fails unless each request arrives on a new connection.
    for _ in 0..50 {
        drop(open_connection(&fixture, &listener).await);
        wait_for(|| fixture.transport().http1_idle.any.all_closed()).await;
    }
}

#[tokio::test]
async fn dropping_body_closes_connection() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Auto);
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept().await;
    peer.read_message().await;
    peer.send("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf").await;
    drop(pending.await.unwrap());
    assert_eq!(peer.read_to_end().await.unwrap(), b"");
}

#[tokio::test]
async fn cancelling_request_closes_connection() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Auto);
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept().await;
    peer.read_message().await;
    drop(pending);
    assert_eq!(peer.read_to_end().await.unwrap(), b"");
}

#[tokio::test]
async fn uploading_connection_is_not_reused() {
    let (address, connections) = count_connections(|mut peer| async move {
        // Respond before reading the body.
        peer.read_head().await;
        peer.send(OK).await;
        let _ = peer.read_to_end().await;
    })
    .await;
    let fixture = Fixture::new(address);
    let (unfinished, body) = channel_body();
    let upload = fixture.send(unprotected_request(Method::POST, body)).await.unwrap();
    read_body(upload).await.unwrap();
    body_of(fixture.send_keyed()).await.unwrap();
    assert_eq!(connections.load(Ordering::Relaxed), 2);
    drop(unfinished);
}

#[tokio::test]
async fn lost_claim_sends_nothing_and_keeps_connection() {
    let (address, connections) = count_connections(|peer| peer.respond_to_all(OK)).await;
    let fixture = Fixture::new(address);
    body_of(fixture.send_keyed()).await.unwrap();
    let expired = start_execution().await;
    expired.lose_claim().await;
    assert!(is_not_sent(fixture.send(keyed_request(expired.attempt)).await));
    body_of(fixture.send_keyed()).await.unwrap();
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn unsent_request_retries_on_new_connection() {
    let (address, connections) = count_connections(|peer| peer.respond_to_all(OK)).await;
    let sent = Fixture::new(address).send_keyed_on(closed_connection().await).await;
    assert!(matches!(sent, Ok(RawResponse::Http1(response, _)) if response.status() == 200));
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn unsent_request_with_failed_reconnect_is_not_executed() {
    let fixture = Fixture::new(free_address().unwrap());
    assert!(is_not_sent(fixture.send_keyed_on(closed_connection().await).await));
}

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "other systems can deliver the close after the request")]
async fn just_closed_connection_is_replaced_before_sending() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Auto);
    let peer = open_connection(&fixture, &listener).await;
    let request = keyed_request(start_execution().await.attempt);
    // There is no `await` between the close and the request, so Tokio still considers the pooled
    // connection open. The client must detect the close itself and use a new connection.
    drop(peer);
    let pending = fixture.start(request);
    let mut peer = listener.accept().await;
    peer.read_message().await;
    peer.send(OK).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
}

#[tokio::test]
async fn busy_connection_is_replaced_after_ten_seconds() {
    let (address, connections) = count_connections(|peer| peer.respond_to_all(OK)).await;
    let fixture = Fixture::new(address);
    // The requests span 15 seconds, and no pause reaches the idle timeout of one second. Only the
    // connection's age can therefore cause the second connection.
    for _ in 0..30 {
        body_of(fixture.send_keyed()).await.unwrap();
        fixture.clock.advance(Duration::from_millis(500));
    }
    assert_eq!(connections.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn early_response_survives_failed_upload() {
    // Without `Content-Length`, only a clean close ends the body, so the reset makes it incomplete.
    for (framing, is_complete) in [("Content-Length: 2\r\n", true), ("", false)] {
        let (chunks, body) = channel_body();
        let (mut peer, pending) = start_exchange(HttpVersion::Auto, unprotected_request(Method::POST, body)).await;
        peer.read_head().await;
        // The client writes the next chunk before the runtime tells it about the response.
        peer.send(format!("HTTP/1.1 401 Unauthorized\r\n{framing}\r\nno")).await;
        peer.reset();
        chunks.try_send(Ok(Frame::data(Bytes::from_static(b"more")))).unwrap();
        let response = pending.await.unwrap();
        assert_eq!(response.status(), 401);
        assert_eq!(read_body(response).await.is_ok(), is_complete, "{framing:?}");
    }
}

/// Completes a request on a new connection, which the client then pools.
async fn open_connection(fixture: &Fixture, listener: &Listener) -> Peer {
    let pending = fixture.start_keyed().await;
    let mut peer = listener.accept().await;
    peer.read_message().await;
    peer.send(OK).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
    peer
}

/// Returns a connection that the upstream closed after it was taken from the pool.
async fn closed_connection() -> ReadyConnection {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Auto);
    let peer = open_connection(&fixture, &listener).await;
    let sender = fixture.transport().http1_idle.any.take().unwrap();
    drop(peer);
    wait_for(|| sender.is_closed()).await;
    ReadyConnection::Http1(sender)
}
