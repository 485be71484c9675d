//! Unprotected traffic: streamed bodies, upgrades, trailers and interim responses.

use oncekey_testkit::payload;

use super::harness::{assert_bodies_are_streamed, setup};

#[tokio::test]
async fn large_bodies_are_streamed() {
    let (_upstream, gateway) = setup("").await;
    assert_bodies_are_streamed(&gateway).await;
    gateway.stop().await;
}

#[tokio::test]
async fn large_response_is_unchanged() {
    let (upstream, gateway) = setup("").await;
    for framing in ["length", "chunked", "close"] {
        let request =
            format!("GET /f HTTP/1.1\r\nHost: a\r\nX-Test-Body-Bytes: 10485760\r\nX-Test-Framing: {framing}\r\n\r\n");
        let response = gateway.exchange(request).await;
        assert!(response.body == payload(upstream.total(), 10_485_760), "{framing}");
    }
    gateway.stop().await;
}

const UPGRADE: &str = "GET /socket HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: echo\r\n";

#[tokio::test]
async fn upgrade_tunnels_both_directions() {
    let (_upstream, gateway) = setup("").await;
    let mut client = gateway.raw().await;
    client.write(format!("{UPGRADE}\r\n")).await.expect("send");
    let head =
        String::from_utf8(client.read_until("\r\n\r\n").await.expect("response head")).expect("UTF-8").to_lowercase();
    assert!(head.starts_with("http/1.1 101") && head.contains("upgrade: echo"), "{head}");
    for message in ["one", "GET / HTTP/1.1\r\n\r\n", "three"] {
        client.write(message).await.expect("send");
        assert_eq!(client.read_until(message).await.expect("echo should arrive"), message.as_bytes());
    }
    client.finish().await.expect("half-close");
    assert_eq!(client.read_to_end().await.expect("peer should close the connection"), b"");
    gateway.stop().await;
}

#[tokio::test]
async fn keyed_upgrade_is_rejected() {
    let (upstream, gateway) = setup("").await;
    let upgrade = UPGRADE.replace("GET", "POST");
    let keyed = format!("{upgrade}X-Account-Id: acc-1\r\nIdempotency-Key: k\r\nContent-Length: 0\r\n\r\n");
    let rejected = gateway.exchange(keyed).await;
    assert_eq!((rejected.status, rejected.values("oncekey-problem")), (400, vec!["request-invalid"]));
    assert_eq!(rejected.values("idempotency-key"), ["k"]);
    assert_eq!(upstream.total(), 0);
    gateway.stop().await;
}

#[tokio::test]
async fn final_response_and_trailers_follow_interim_response() {
    let (_upstream, gateway) = setup("").await;
    let mut client = gateway.raw().await;
    let request = "GET /a HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: TE\r\nX-Test-Informational: 103\r\n\
                   X-Test-Framing: chunked\r\nX-Test-Trailer: X-Sum: 42\r\n\r\n";
    client.write(request).await.expect("send");
    let mut response = client.read_response().await.expect("response");
    while response.status < 200 {
        response = client.read_response().await.expect("response");
    }
    assert_eq!(response.status, 200);
    assert_eq!(response.trailers, [("x-sum".to_owned(), "42".to_owned())]);
    gateway.stop().await;
}
