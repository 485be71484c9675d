//! Protocol upgrades and tunnels.
//!
//! `proxy_request` sends a request through a new proxy and returns the raw connections of the client
//! and the upstream, so that a test can play both. Received heads and trailers are lowercased.

use super::*;

const UPGRADE_REQUEST: &str = "GET /chat HTTP/1.1\r\nHost: a\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: x\r\n\r\n";
const UPGRADE_RESPONSE: &str =
    "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: y\r\n\r\n";

#[tokio::test]
async fn tunnel_is_bidirectional_and_supports_half_close() {
    let (mut client, mut upstream) = proxy_request(&format!("{UPGRADE_REQUEST}early ")).await;
    let request = upstream.read_message().await;
    assert_eq!((request.header("upgrade"), request.header("connection")), (Some("websocket"), Some("upgrade")));
    // Send the first tunneled bytes together with the head.
    upstream.send(format!("{UPGRADE_RESPONSE}hello")).await;
    let head = client.read_head().await.unwrap();
    assert_eq!(head.start_line(), "http/1.1 101 switching protocols");
    assert_eq!((head.header("upgrade"), head.header("connection")), (Some("websocket"), Some("upgrade")));
    assert_eq!(head.header("sec-websocket-accept"), Some("y"));
    assert_eq!(client.read_bytes(5).await, b"hello");
    client.send("late").await;
    client.shutdown().await;
    assert_eq!(upstream.read_to_end().await.unwrap(), b"early late");
    upstream.send("goodbye").await;
    drop(upstream);
    assert_eq!(client.read_to_end().await.unwrap(), b"goodbye");
}

#[tokio::test]
async fn declined_upgrade_keeps_connection_usable() {
    let gateway = Gateway::proxy_to_script(|mut peer| async move {
        while let Some(request) = peer.try_read_message().await {
            let status = if request.header("upgrade").is_some() { "403 Forbidden" } else { "200 OK" };
            peer.send(format!("HTTP/1.1 {status}\r\nContent-Length: 2\r\n\r\nok")).await;
        }
    })
    .await;
    let mut client = gateway.send(UPGRADE_REQUEST).await;
    assert_eq!(client.read_message().await.start_line(), "http/1.1 403 forbidden");
    client.send(GET).await;
    assert_eq!(client.read_message().await.start_line(), "http/1.1 200 ok");
}

#[tokio::test]
async fn unsupported_upgrades_are_not_forwarded() {
    for request in [
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: x\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket, HTTP/2.0\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: TLS/1.0\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n\r\n",
        "GET / HTTP/1.0\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nContent-Length: 2\r\n\r\nhi",
    ] {
        let (mut client, mut upstream) = proxy_request(request).await;
        let received = upstream.read_message().await;
        assert_eq!((received.header("upgrade"), received.header("connection")), (None, None), "{request:?}");
        upstream.send("HTTP/1.1 204 No Content\r\n\r\n").await;
        assert!(client.read_message().await.start_line().ends_with("204 no content"), "{request:?}");
    }
}

#[tokio::test]
async fn unsolicited_upgrade_returns_502() {
    let (mut client, mut upstream) = proxy_request(GET).await;
    upstream.read_message().await;
    upstream.send(UPGRADE_RESPONSE).await;
    assert_eq!(client.read_message().await.start_line(), "http/1.1 502 bad gateway");
    assert_eq!(upstream.read_to_end().await.unwrap(), b"");
}
