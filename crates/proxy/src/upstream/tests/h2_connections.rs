//! HTTP/2 connection reuse, keep-alive and retries.

use std::sync::atomic::{AtomicUsize, Ordering};

use h2::Reason;
use oncekey_store::StoreAdmin;
use tokio::sync::mpsc;

use super::*;
use crate::scripted::frames::{HEADERS, RST_STREAM};

const PING_INTERVAL: Duration = Duration::from_millis(20);

/// Starts an upstream that counts its connections.
pub(super) async fn count_connections<T>(
    configure: impl FnOnce(&mut UpstreamOptions),
    serve: impl Fn(usize, Peer) -> T + Send + 'static,
) -> (Fixture, Arc<AtomicUsize>)
where
    T: Future<Output = ()> + Send + 'static,
{
    let connections = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&connections);
    let address = spawn_upstream(move |number, peer| {
        count.fetch_add(1, Ordering::Relaxed);
        serve(number, peer)
    })
    .await;
    let fixture = Fixture::with_options(&address.to_string(), |options| {
        options.http = HttpVersion::Http2;
        configure(options);
    });
    (fixture, connections)
}

async fn respond_to_all(peer: Peer) {
    let mut frames = Http2Peer::accept(peer, &[]).await;
    while let Some((stream, _)) = frames.try_request().await {
        frames.ok(stream).await;
    }
}

#[tokio::test]
async fn keyed_requests_use_separate_connections() {
    let (fixture, connections) = count_connections(|_| {}, |_, peer| respond_to_all(peer)).await;
    for _ in 0..2 {
        read_body(fixture.post().await.unwrap()).await.unwrap();
        let other = fixture.send(unprotected(Method::POST, RequestBody::whole(Bytes::new()))).await;
        read_body(other.unwrap()).await.unwrap();
    }
    assert_eq!(connections.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn goaway_finishes_open_streams_and_blocks_new_ones() {
    let (resume, resume_rx) = mpsc::unbounded_channel::<()>();
    let (sender, mut goaway_sent) = mpsc::unbounded_channel();
    let resume_rx = Arc::new(tokio::sync::Mutex::new(resume_rx));
    let (fixture, connections) = count_connections(
        |_| {},
        move |number, peer| {
            let (resume_rx, sender) = (Arc::clone(&resume_rx), sender.clone());
            async move {
                if number > 0 {
                    return respond_to_all(peer).await;
                }
                let mut frames = Http2Peer::accept(peer, &[]).await;
                let (stream, _) = frames.request().await;
                frames.go_away(stream, Reason::NO_ERROR).await;
                sender.send(()).unwrap();
                resume_rx.lock().await.recv().await;
                frames.ok(stream).await;
                assert!(frames.try_request().await.is_none(), "unexpected stream after GOAWAY");
            }
        },
    )
    .await;
    let mut first = Box::pin(fixture.post());
    tokio::select! {
        _ = &mut first => panic!("unexpected response"),
        event = goaway_sent.recv() => event.unwrap(),
    }
    // Wait for the client to process the GOAWAY.
    with_timeout(async {
        while !matches!(fixture.upstream.0.transport.keyed.try_acquire(), crate::upstream::http2::Checkout::CanConnect)
        {
            tokio::task::yield_now().await;
        }
    })
    .await;
    assert_eq!(read_body(fixture.post().await.unwrap()).await.unwrap(), "ok");
    resume.send(()).unwrap();
    assert_eq!(read_body(first.await.unwrap()).await.unwrap(), "ok");
    assert_eq!(connections.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn expired_idle_connection_is_not_reused() {
    let (fixture, connections) = count_connections(|_| {}, |_, peer| respond_to_all(peer)).await;
    for (idle, opened) in [(0, 1), (999, 1), (1000, 2), (5000, 3)] {
        fixture.clock.advance(Duration::from_millis(idle));
        read_body(fixture.post().await.unwrap()).await.unwrap();
        assert_eq!(connections.load(Ordering::Relaxed), opened, "after {idle} ms");
    }
}

/// A silent peer may be dead, and checking with an extra PING could exceed its rate limit.
#[tokio::test]
async fn silent_busy_connection_is_skipped_until_it_responds() {
    let (resume, resume_rx) = mpsc::unbounded_channel::<()>();
    let (sender, mut started) = mpsc::unbounded_channel();
    let resume_rx = Arc::new(tokio::sync::Mutex::new(resume_rx));
    let (fixture, connections) = count_connections(
        |_| {},
        move |number, peer| {
            let (resume_rx, sender) = (Arc::clone(&resume_rx), sender.clone());
            async move {
                if number > 0 {
                    return respond_to_all(peer).await;
                }
                let mut frames = Http2Peer::accept(peer, &[]).await;
                let (slow, _) = frames.request().await;
                sender.send(()).unwrap();
                let (quick, _) = frames.request().await;
                frames.ok(quick).await;
                resume_rx.lock().await.recv().await;
                frames.head(slow, &[(":status", "200")], false).await;
                let (quick, _) = frames.request().await;
                assert_eq!(frames.pings, 1, "expected only the initial PING");
                frames.ok(quick).await;
                frames.read_to_end().await;
            }
        },
    )
    .await;
    let mut slow = Box::pin(fixture.post());
    tokio::select! {
        _ = &mut slow => panic!("unexpected response"),
        event = started.recv() => event.unwrap(),
    }
    for (silent, opened) in [(999, 1), (1000, 2)] {
        fixture.clock.advance(Duration::from_millis(silent));
        read_body(fixture.post().await.unwrap()).await.unwrap();
        assert_eq!(connections.load(Ordering::Relaxed), opened, "after {silent} ms");
    }
    // Expire the second connection, then let the first one respond.
    fixture.clock.advance(Duration::from_secs(1));
    resume.send(()).unwrap();
    let unfinished = slow.await.unwrap();
    read_body(fixture.post().await.unwrap()).await.unwrap();
    assert_eq!(connections.load(Ordering::Relaxed), 2);
    drop(unfinished);
}

#[tokio::test]
async fn ping_timeout_detects_dead_peer() {
    let (fixture, _) = count_connections(
        |options| options.keep_alive = KeepAlive { interval: PING_INTERVAL, timeout: Duration::from_secs(2) },
        |_, peer| async move {
            let mut frames = Http2Peer::accept(peer, &[]).await;
            frames.request().await;
            frames.ack_pings = false;
            frames.read_to_end().await;
        },
    )
    .await;
    assert!(is_interrupted(fixture.post().await));
}

#[tokio::test]
async fn slow_peer_stays_connected_while_acknowledging_pings() {
    let (fixture, _) = count_connections(
        |options| options.keep_alive.interval = PING_INTERVAL,
        |_, peer| async move {
            let mut frames = Http2Peer::accept(peer, &[]).await;
            let (stream, _) = frames.request().await;
            let before = frames.pings;
            // Only PING frames arrive here.
            while frames.pings < before + 5 {
                frames.next_any().await;
            }
            frames.ok(stream).await;
            frames.read_to_end().await;
        },
    )
    .await;
    assert_eq!(read_body(fixture.post().await.unwrap()).await.unwrap(), "ok");
}

#[tokio::test]
async fn cancelling_request_resets_only_its_stream() {
    let (sender, mut events) = mpsc::unbounded_channel();
    let (fixture, connections) = count_connections(
        |_| {},
        move |_, peer| {
            let sender = sender.clone();
            async move {
                let mut frames = Http2Peer::accept(peer, &[]).await;
                let (cancelled, _) = frames.request().await;
                sender.send("read").unwrap();
                let frame = frames.next().await.unwrap();
                assert_eq!((frame.kind, frame.stream), (RST_STREAM, cancelled));
                sender.send("reset").unwrap();
                while let Some((stream, _)) = frames.try_request().await {
                    frames.ok(stream).await;
                }
            }
        },
    )
    .await;
    let mut exchange = Box::pin(fixture.post());
    tokio::select! {
        _ = &mut exchange => panic!("unexpected response"),
        read = events.recv() => assert_eq!(read, Some("read")),
    }
    drop(exchange);
    assert_eq!(with_timeout(events.recv()).await, Some("reset"));
    read_body(fixture.post().await.unwrap()).await.unwrap();
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn cancelling_upload_resets_stream() {
    let (sender, mut events) = mpsc::unbounded_channel();
    let (fixture, _) = count_connections(
        |_| {},
        move |_, peer| {
            let sender = sender.clone();
            async move {
                let mut frames = Http2Peer::accept(peer, &[]).await;
                assert_eq!(frames.next().await.unwrap().kind, HEADERS);
                sender.send("read").unwrap();
                assert_eq!(frames.next().await.unwrap().kind, RST_STREAM);
                sender.send("reset").unwrap();
            }
        },
    )
    .await;
    let (_unfinished, body) = channel_body();
    let mut exchange = Box::pin(fixture.send(unprotected(Method::POST, body)));
    tokio::select! {
        _ = &mut exchange => panic!("unexpected response"),
        read = events.recv() => assert_eq!(read, Some("read")),
    }
    drop(exchange);
    assert_eq!(with_timeout(events.recv()).await, Some("reset"));
}

#[tokio::test]
async fn lost_claim_sends_nothing_and_keeps_connection() {
    let (fixture, connections) = count_connections(|_| {}, |_, peer| respond_to_all(peer)).await;
    read_body(fixture.post().await.unwrap()).await.unwrap();
    let expired = start_execution().await;
    expired.clock.advance(Duration::from_mins(1));
    expired.store.purge(expired.attempt.id).await.unwrap();
    assert!(is_not_sent(fixture.send(keyed(expired.attempt)).await));
    read_body(fixture.post().await.unwrap()).await.unwrap();
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn goaway_after_checkout_retries_on_new_connection() {
    let (close, close_rx) = mpsc::unbounded_channel::<()>();
    let close_rx = Arc::new(tokio::sync::Mutex::new(close_rx));
    let (fixture, connections) = count_connections(
        |_| {},
        move |number, peer| {
            let close_rx = Arc::clone(&close_rx);
            async move {
                if number > 0 {
                    return respond_to_all(peer).await;
                }
                let mut frames = Http2Peer::accept(peer, &[]).await;
                let (stream, _) = frames.request().await;
                frames.ok(stream).await;
                close_rx.lock().await.recv().await;
                frames.go_away(stream, Reason::NO_ERROR).await;
                assert!(frames.try_request().await.is_none(), "unexpected stream after GOAWAY");
            }
        },
    )
    .await;
    read_body(fixture.post().await.unwrap()).await.unwrap();
    let shared = &fixture.upstream.0;
    let attempt = start_execution().await.attempt;
    let chosen = with_timeout(shared.transport.acquire(HttpVersion::Http2, Some(&attempt))).await.unwrap();
    close.send(()).unwrap();
    with_timeout(async {
        while !matches!(shared.transport.keyed.try_acquire(), crate::upstream::http2::Checkout::CanConnect) {
            tokio::task::yield_now().await;
        }
    })
    .await;
    let sent =
        with_timeout(shared.send(Some(chosen), keyed(attempt.clone()), Some(&attempt), HttpVersion::Http2)).await;
    assert!(sent.is_ok());
    assert_eq!(connections.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn upgrade_is_not_sent_over_http2() {
    let (fixture, connections) = count_connections(|_| {}, |_, peer| respond_to_all(peer)).await;
    let mut request = unprotected(Method::GET, RequestBody::whole(Bytes::new()));
    request.headers_mut().insert("connection", "upgrade".parse().unwrap());
    request.headers_mut().insert("upgrade", "websocket".parse().unwrap());
    let mut raw = http::Request::new(());
    // The server adds this extension to every upgradable request.
    let upgrade = hyper::upgrade::on(&mut raw);
    request.extensions_mut().insert(upgrade);
    assert!(is_not_sent(fixture.send(request).await));
    assert_eq!(connections.load(Ordering::Relaxed), 0);
}
