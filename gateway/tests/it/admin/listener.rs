//! The accept loop on a real socket.

use std::net::{Ipv4Addr, SocketAddr};

use oncekey_gateway::admin::serve;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{oneshot, watch};

use crate::admin::fixture::fixture;

struct TestServer {
    address: SocketAddr,
    stop: oneshot::Sender<()>,
    task: tokio::task::JoinSet<()>,
}

async fn start_server() -> TestServer {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    let (stop, stopped) = oneshot::channel::<()>();
    let mut task = tokio::task::JoinSet::new();
    let (_, routes) = watch::channel(fixture().await.router);
    task.spawn(serve(listener, routes, async move {
        let _ = stopped.await;
    }));
    TestServer { address, stop, task }
}

async fn exchange(stream: &mut TcpStream, request: &str) -> String {
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = Vec::new();
    let mut buffer = [0; 4096];
    while !response.windows(4).any(|window| window == b"\r\n\r\n") {
        let read = stream.read(&mut buffer).await.unwrap();
        assert!(read > 0, "connection closed before the response");
        response.extend_from_slice(&buffer[..read]);
    }
    String::from_utf8(response).unwrap()
}

#[tokio::test]
async fn authorizes_each_request_on_persistent_connection() {
    let mut server = start_server().await;
    let mut stream = TcpStream::connect(server.address).await.unwrap();
    let allowed =
        exchange(&mut stream, "GET /api/v1/stats HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer fixture\r\n\r\n").await;
    assert!(allowed.starts_with("HTTP/1.1 200"), "{allowed}");
    let denied = exchange(&mut stream, "GET /api/v1/stats HTTP/1.1\r\nHost: a\r\n\r\n").await;
    assert!(denied.starts_with("HTTP/1.1 401"), "{denied}");
    let without_host = exchange(&mut stream, "GET /healthz HTTP/1.0\r\n\r\n").await;
    assert!(without_host.starts_with("HTTP/1.0 200"), "{without_host}");
    server.stop.send(()).unwrap();
    server.task.join_next().await.unwrap().unwrap();
}

#[tokio::test]
async fn shutdown_closes_idle_connections_and_listener() {
    let mut server = start_server().await;
    let mut stream = TcpStream::connect(server.address).await.unwrap();
    exchange(&mut stream, "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n").await;
    server.stop.send(()).unwrap();
    server.task.join_next().await.unwrap().unwrap();
    let mut rest = Vec::new();
    stream.read_to_end(&mut rest).await.unwrap();
    assert!(TcpStream::connect(server.address).await.is_err());
}

#[tokio::test]
async fn held_connections_do_not_starve_health_checks() {
    let slow_body = "POST /api/v1/records/purge HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n\
                     Content-Length: 9\r\n\r\n{";
    for sent in ["", "GET /healthz HTTP/1.1\r\nHo", slow_body] {
        let server = start_server().await;
        let mut held = Vec::new();
        for _ in 0..300 {
            let mut stream = TcpStream::connect(server.address).await.unwrap();
            stream.write_all(sent.as_bytes()).await.unwrap();
            held.push(stream);
        }
        let mut probe = TcpStream::connect(server.address).await.unwrap();
        let response = exchange(&mut probe, "GET /healthz HTTP/1.0\r\n\r\n");
        // The held connections would time out after 30 seconds.
        let response = tokio::time::timeout(std::time::Duration::from_secs(15), response).await.expect(sent);
        assert!(response.starts_with("HTTP/1.0 200"), "{response}");
    }
}
