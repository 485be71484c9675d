//! Graceful shutdown of client connections.

use tokio::net::TcpStream;
use tokio_util::task::TaskTracker;

use super::*;
use crate::drain::STREAM_GRACE;
use crate::scripted::frames::{GOAWAY, Http2Peer};

/// Starts a shutdown that keeps accepting for `delay` and then waits up to `limit` for connections to
/// close. The task returns how many connections and tunnels it had to abort.
fn spawn_drain(drain: &Drain, delay: Duration, limit: Duration) -> tokio::task::JoinHandle<usize> {
    let drain = drain.clone();
    TaskTracker::new().spawn(async move {
        drain.begin(delay).await;
        drain.wait_for_connections(limit).await;
        drain.abort_remaining().await
    })
}

const LONG_WAIT: Duration = Duration::from_mins(1);

#[tokio::test]
async fn drain_finishes_requests_and_closes_idle_connections() {
    let (arrived, mut arrivals) = mpsc::unbounded_channel();
    let (finish, finish_rx) = tokio::sync::watch::channel(false);
    let service = tower::service_fn(move |request: Request<ClientBody>| {
        let (arrived, mut finish_rx) = (arrived.clone(), finish_rx.clone());
        async move {
            if request.uri().path() == "/slow" {
                arrived.send(()).unwrap();
                finish_rx.wait_for(|finish| *finish).await.unwrap();
            }
            Ok::<_, BodyError>(Response::new(ResponseBody::whole(Bytes::from_static(b"done"))))
        }
    });
    let gateway = Gateway::start(service).await;
    let (mut idle, mut unused, mut running) = (gateway.client().await, gateway.client().await, gateway.client().await);
    idle.send(GET).await;
    idle.read_message().await;
    running.send("GET /slow HTTP/1.1\r\nHost: a\r\n\r\n").await;
    with_timeout(arrivals.recv()).await.unwrap();

    let drained = spawn_drain(&gateway.drain, Duration::ZERO, LONG_WAIT);
    assert_eq!(idle.read_to_end().await.unwrap(), b"");
    assert_eq!(unused.read_to_end().await.unwrap(), b"");
    assert!(TcpStream::connect(gateway.address).await.is_err(), "listener should be closed");
    finish.send(true).unwrap();
    let response = read_last_response(&mut running).await;
    assert_eq!((response.header("connection"), &response.body[..]), (Some("close"), &b"done"[..]));
    assert_eq!(with_timeout(drained).await.unwrap(), 0);
}

#[tokio::test]
async fn shutdown_timeout_aborts_streams_and_tunnels() {
    let gateway = Gateway::proxy_to_script(|mut peer| async move {
        let request = peer.read_message().await;
        if request.header("upgrade").is_some() {
            peer.send("HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\nConnection: upgrade\r\n\r\n").await;
        } else {
            peer.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n").await;
        }
        let _ = peer.read_to_end().await;
    })
    .await;
    let (mut stream, mut tunnel) = (gateway.client().await, gateway.client().await);
    stream.send(GET).await;
    stream.read_head().await.unwrap();
    tunnel.send("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n").await;
    tunnel.read_head().await.unwrap();
    let drained = spawn_drain(&gateway.drain, Duration::ZERO, Duration::from_millis(50));
    assert_eq!(with_timeout(drained).await.unwrap(), 2);
    let truncated = stream.read_to_end().await.unwrap_or_default();
    assert!(!truncated.ends_with(b"0\r\n\r\n"), "aborted stream must not look complete");
    assert_eq!(tunnel.read_to_end().await.unwrap_or_default(), b"");
}

#[tokio::test]
async fn drain_ends_endless_streams_and_waits_for_the_others() {
    // The method, the media type, what the upstream keeps sending, and whether shutdown waits for the end.
    let cases = [
        ("GET", "text/event-stream", "", false),
        ("GET", "Text/Event-Stream; charset=utf-8", "data: 1\n\n", false),
        ("POST", "text/event-stream", ": ping\n\n", false),
        ("POST", "text/event-stream", ": ping\ndata: 1\n\n", true),
        ("POST", "application/grpc+proto", "message", true),
        ("GET", "application/json", "", true),
    ];
    let check = async |(method, media_type, tick, is_awaited): (_, _, &'static str, _)| {
        let listener = Listener::bind();
        let gateway = Gateway::proxy_to(listener.address()).await;
        let mut client = gateway.send(format!("{method} / HTTP/1.1\r\nHost: a\r\n\r\n")).await;
        let mut upstream = listener.accept().await;
        upstream.read_message().await;
        upstream.send(format!("HTTP/1.1 200 OK\r\nContent-Type: {media_type}\r\n\r\n")).await;
        client.read_head().await.unwrap();
        let drained = spawn_drain(&gateway.drain, Duration::ZERO, LONG_WAIT);
        let end = tokio::time::Instant::now() + if is_awaited { STREAM_GRACE * 3 / 2 } else { LONG_WAIT };
        let produce = async {
            while !drained.is_finished() && tokio::time::Instant::now() < end {
                upstream.try_send(tick).await;
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        };
        with_timeout(produce).await;
        drop(upstream);
        let body = client.read_to_end().await.unwrap_or_default();
        assert_eq!(body.ends_with(b"0\r\n\r\n"), is_awaited, "{method} {media_type} {tick:?}");
    };
    futures_util::future::join_all(cases.map(check)).await;
}

#[tokio::test]
async fn drain_closes_tunnels() {
    let gateway = Gateway::proxy_to_script(|mut peer| async move {
        peer.read_message().await;
        peer.send("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n").await;
        let _ = peer.read_to_end().await;
    })
    .await;
    let mut tunnel =
        gateway.send("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n").await;
    tunnel.read_head().await.unwrap();
    assert_eq!(with_timeout(spawn_drain(&gateway.drain, Duration::ZERO, LONG_WAIT)).await.unwrap(), 0);
}

#[tokio::test]
async fn http2_client_is_not_reset_after_goaway() {
    let (gateway, _received) = Gateway::echo().await;
    let mut client = Http2Peer::connect(gateway.client().await).await;
    client.next_any().await.expect("settings");
    let drained = spawn_drain(&gateway.drain, Duration::ZERO, LONG_WAIT);
    let mut goaways = 0;
    while let Some(frame) = client.next().await {
        goaways += usize::from(frame.kind == GOAWAY);
    }
    assert!(goaways > 0);
    // A closed socket would reset on the first write, and the next write would fail.
    let mut peer = client.into_peer();
    for _ in 0..3 {
        assert!(peer.try_send("late data").await, "connection was reset");
    }
    drop(peer);
    assert_eq!(with_timeout(drained).await.unwrap(), 0);
}

#[tokio::test]
async fn accepts_during_shutdown_delay() {
    let (gateway, _received) = Gateway::echo().await;
    let drained = spawn_drain(&gateway.drain, LONG_WAIT, LONG_WAIT);
    tokio::task::yield_now().await;
    assert_eq!(gateway.request(GET).await.start_line(), "http/1.1 200 ok");
    drained.abort();
}
