//! The fault proxy between a client and the counting upstream.
//!
//! `Up` is traffic toward the upstream, and `Down` is traffic toward the client. `X-Test-*` headers
//! tell the upstream how to respond (see `src/upstream.rs`).

use std::io::ErrorKind;

use oncekey_testkit::{
    Client, CloseMode, CountingUpstream, Direction, FaultProxy, RawClient, TestRequest, free_address,
};

const GET: &str = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
/// The upstream does not answer this request until the test calls `open_gate("g")`.
const GATED: &str = "GET / HTTP/1.1\r\nHost: a\r\nX-Test-Gate: g\r\n\r\n";

async fn start_upstream_and_proxy() -> (CountingUpstream, FaultProxy) {
    let upstream = CountingUpstream::start().await;
    let proxy = FaultProxy::start(upstream.address()).await;
    (upstream, proxy)
}

#[tokio::test]
async fn forwards_and_counts_traffic() {
    let (upstream, proxy) = start_upstream_and_proxy().await;
    let mut raw = RawClient::connect(proxy.address()).await.unwrap();
    raw.write(GET).await.unwrap();
    assert_eq!(raw.read_response().await.unwrap().status, 200);
    assert_eq!(proxy.bytes(Direction::Up), GET.len() as u64);
    proxy.wait_for_bytes(Direction::Down, 50).await;
    assert_eq!((proxy.connections(), upstream.total()), (1, 1));
}

#[tokio::test]
async fn forwards_large_bodies() {
    let (_upstream, proxy) = start_upstream_and_proxy().await;
    let body: Vec<u8> = (0..5_000_000u32).map(|at| at.to_le_bytes()[1]).collect();
    let request = TestRequest::post("/").header("x-test-body", "echo").body(body.clone());
    assert_eq!(Client::new(proxy.address()).call(&request).await.unwrap().body, body);
}

#[tokio::test]
async fn forwards_fin_both_ways() {
    let (_upstream, proxy) = start_upstream_and_proxy().await;
    let mut raw = RawClient::connect(proxy.address()).await.unwrap();
    raw.write(GET).await.unwrap();
    raw.read_response().await.unwrap();
    raw.finish().await.unwrap();
    assert!(raw.read_to_end().await.unwrap().is_empty(), "upstream should close gracefully");
}

#[tokio::test]
async fn forwards_reset() {
    let (_upstream, proxy) = start_upstream_and_proxy().await;
    let mut raw = RawClient::connect(proxy.address()).await.unwrap();
    raw.write("GET / HTTP/1.1\r\nHost: a\r\nX-Test-Cut: rst\r\n\r\n").await.unwrap();
    assert_eq!(raw.read_response().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn cut_closes_only_existing_connections() {
    let (upstream, proxy) = start_upstream_and_proxy().await;
    for (number, cut, kind) in
        [(1, CloseMode::Fin, ErrorKind::UnexpectedEof), (2, CloseMode::Rst, ErrorKind::ConnectionReset)]
    {
        let mut raw = RawClient::connect(proxy.address()).await.unwrap();
        raw.write(GATED).await.unwrap();
        upstream.wait_for_requests(number).await;
        proxy.cut(cut);
        assert_eq!(raw.read_response().await.unwrap_err().kind(), kind, "{cut:?}");
    }
    let response = Client::new(proxy.address()).call(&TestRequest::get("/")).await.unwrap();
    assert_eq!(response.status, 200);
}

#[tokio::test]
async fn blackhole_discards_traffic() {
    let (upstream, proxy) = start_upstream_and_proxy().await;
    let mut raw = RawClient::connect(proxy.address()).await.unwrap();
    raw.write(GET).await.unwrap();
    raw.read_response().await.unwrap();
    let before = proxy.bytes(Direction::Up);

    proxy.blackhole();
    raw.write(vec![b'x'; 8 << 20]).await.unwrap();
    assert_eq!(proxy.bytes(Direction::Up), before);
    // Discarded data never reaches the upstream, but new connections work.
    proxy.release();
    assert_eq!(upstream.total(), 1);
    assert_eq!(Client::new(proxy.address()).call(&TestRequest::get("/")).await.unwrap().status, 200);
}

#[tokio::test]
async fn release_forwards_held_data() {
    let (upstream, proxy) = start_upstream_and_proxy().await;
    let mut raw = RawClient::connect(proxy.address()).await.unwrap();
    proxy.hold();
    raw.write(GET).await.unwrap();
    proxy.wait_for_holds(Direction::Up, 1).await;
    assert_eq!((proxy.bytes(Direction::Up), upstream.total()), (0, 0));

    proxy.release();
    assert_eq!(raw.read_response().await.unwrap().status, 200);
}

#[tokio::test]
async fn holds_response_after_forwarding_request() {
    let (upstream, proxy) = start_upstream_and_proxy().await;
    let mut raw = RawClient::connect(proxy.address()).await.unwrap();
    raw.write(GATED).await.unwrap();
    upstream.wait_for_requests(1).await;
    proxy.hold();
    upstream.open_gate("g");
    proxy.wait_for_holds(Direction::Down, 1).await;
    assert_eq!(proxy.bytes(Direction::Down), 0);
    proxy.release();
    assert_eq!(raw.read_response().await.unwrap().status, 200);
}

#[tokio::test]
async fn unreachable_target_resets_client() {
    let proxy = FaultProxy::start(free_address().unwrap()).await;
    let mut raw = RawClient::connect(proxy.address()).await.unwrap();
    assert_eq!(raw.read_to_end().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}
