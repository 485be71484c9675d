//! Protocol upgrades and tunnels.

use super::*;

const UPGRADE_REQUEST: &str = "GET /chat HTTP/1.1\r\nHost: a\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: x\r\n\r\n";
const UPGRADE_RESPONSE: &str =
    "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: y\r\n\r\n";

/// Proxies to an upstream that upgrades, reads to EOF and echoes the data twice.
async fn echo_gateway() -> Gateway {
    Gateway::proxy_to_script(|_, mut peer| async move {
        let request = peer.message().await;
        assert_eq!((request.header("upgrade"), request.header("connection")), (Some("websocket"), Some("upgrade")));
        // Send the first tunneled bytes together with the head.
        peer.send(format!("{UPGRADE_RESPONSE}hello")).await;
        let received = peer.read_to_end().await.unwrap();
        peer.send([&received[..], &received[..]].concat()).await;
    })
    .await
}

#[tokio::test]
async fn tunnel_is_bidirectional_and_supports_half_close() {
    let gateway = echo_gateway().await;
    let mut client = gateway.client().await;
    client.send(format!("{UPGRADE_REQUEST}early ")).await;
    let head = Message { head: client.head().await.unwrap(), body: Vec::new(), trailers: String::new() };
    assert_eq!(head.start_line(), "http/1.1 101 switching protocols");
    assert_eq!((head.header("upgrade"), head.header("connection")), (Some("websocket"), Some("upgrade")));
    assert_eq!(head.header("sec-websocket-accept"), Some("y"));
    assert_eq!(client.bytes(5).await, b"hello");
    client.send("late").await;
    client.shutdown().await;
    assert_eq!(client.read_to_end().await.unwrap(), b"early lateearly late");
}

#[tokio::test]
async fn declined_upgrade_keeps_connection_usable() {
    let gateway = Gateway::proxy_to_script(|_, mut peer| async move {
        while let Some(request) = peer.try_message().await {
            let status = if request.header("upgrade").is_some() { "403 Forbidden" } else { "200 OK" };
            peer.send(format!("HTTP/1.1 {status}\r\nContent-Length: 2\r\n\r\nok")).await;
        }
    })
    .await;
    let mut client = gateway.client().await;
    client.send(UPGRADE_REQUEST).await;
    assert_eq!(client.message().await.start_line(), "http/1.1 403 forbidden");
    client.send(GET).await;
    assert_eq!(client.message().await.start_line(), "http/1.1 200 ok");
}

#[tokio::test]
async fn unsupported_upgrades_are_not_forwarded() {
    let gateway = Gateway::proxy_to_script(|_, mut peer| async move {
        let request = peer.message().await;
        assert_eq!((request.header("upgrade"), request.header("connection")), (None, None), "{}", request.head);
        peer.send("HTTP/1.1 204 No Content\r\n\r\n").await;
    })
    .await;
    for request in [
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: x\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket, HTTP/2.0\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: TLS/1.0\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n\r\n",
        "GET / HTTP/1.0\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
        "POST / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nContent-Length: 2\r\n\r\nhi",
    ] {
        assert!(gateway.request(request).await.start_line().ends_with("204 no content"), "{request:?}");
    }
}

#[tokio::test]
async fn unsolicited_upgrade_returns_502() {
    let gateway = Gateway::proxy_to_script(|_, mut peer| async move {
        peer.message().await;
        peer.send(UPGRADE_RESPONSE).await;
        assert!(peer.read_to_end().await.unwrap().is_empty());
    })
    .await;
    assert_eq!(gateway.request(GET).await.start_line(), "http/1.1 502 bad gateway");
}
