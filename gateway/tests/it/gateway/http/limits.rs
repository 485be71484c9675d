//! Limits on connections, header size, time, buffer space and executions.

use std::time::Duration;

use crate::gateway::harness::{assert_problem, keyed, order, raw_order, setup};

const GET: &str = "GET /a HTTP/1.1\r\nHost: a\r\n\r\n";

#[tokio::test]
async fn oversized_head_is_rejected() {
    let (upstream, gateway) = setup("max_header_bytes = \"8KiB\"\nmax_headers = 20\n").await;
    let many = "X-Many: a\r\n".repeat(20);
    let long = format!("X-Long: {}\r\n", "x".repeat(8 * 1024));
    for (label, lines) in [("many headers", many), ("long header", long)] {
        let mut client = gateway.raw().await;
        client.write(format!("GET / HTTP/1.1\r\nHost: a\r\n{lines}\r\n{GET}")).await.expect("send");
        let received = String::from_utf8(client.read_to_end().await.expect("clean close")).expect("UTF-8");
        assert!(received.starts_with("HTTP/1.1 431 "), "{label}: {received}");
        assert_eq!(received.matches("HTTP/1.1").count(), 1, "{label}: {received}");
    }
    assert_eq!(upstream.total(), 0);
    gateway.stop().await;
}

#[tokio::test]
async fn head_timeout_closes_connection() {
    let (upstream, gateway) = setup("header_read_timeout = \"100ms\"\n").await;
    // The middle two could begin the HTTP/2 preface, so they stall while the protocol is being
    // detected.
    for partial in ["G", "P", "PRI * HTTP/2.0\r\n\r\nS", "GET / HTTP/1.1\r\nHost: a\r\nX-Slow: "] {
        let mut client = gateway.raw().await;
        client.write(partial).await.expect("send");
        assert_eq!(client.read_to_end().await.expect("clean close"), b"", "{partial}");
    }
    // The timeout also applies to later requests on a connection.
    let mut client = gateway.raw().await;
    client.write(GET).await.expect("send");
    client.read_response().await.expect("response");
    client.write("GET / HT").await.expect("send");
    assert_eq!(client.read_to_end().await.expect("clean close"), b"");
    assert_eq!(upstream.total(), 1);
    gateway.stop().await;
}

#[tokio::test]
async fn idle_timeout_closes_only_idle_connections() {
    // With a shorter timeout, a busy machine could close a connection before its first request is sent.
    let (upstream, gateway) = setup("client_idle_timeout = \"3s\"\n").await;
    let mut busy = gateway.raw().await;
    busy.write(raw_order("k", &["X-Test-Gate: k"])).await.expect("send");
    upstream.wait_for_requests(1).await;
    let (mut fresh, mut idle) = (gateway.raw().await, gateway.raw().await);
    idle.write(GET).await.expect("send");
    idle.read_response().await.expect("response");
    for client in [&mut fresh, &mut idle] {
        assert_eq!(client.read_to_end().await.expect("clean close"), b"");
    }
    upstream.open_gate("k");
    assert_eq!(busy.read_response().await.expect("response").status, 201);
    let mut http2 = oncekey_testkit::FrameClient::connect(gateway.address).await.expect("connect");
    while http2.read().await.expect("frames").is_some() {}
    gateway.stop().await;
}

#[tokio::test]
async fn body_read_timeout_rejects_without_claiming() {
    let (upstream, gateway) = setup("body_read_timeout = \"100ms\"\n").await;
    let request = raw_order("k", &[]);
    let partial = &request[..request.len() - 5];
    let chunks = b"POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: acc-1\r\nIdempotency-Key: k\r\n\
                   Transfer-Encoding: chunked\r\n\r\n5\r\n{\"amo";
    for partial in [partial, chunks] {
        let mut client = gateway.raw().await;
        client.write(partial).await.expect("send");
        let response = client.read_response().await.expect("response");
        assert_eq!((response.status, response.values("oncekey-problem")), (400, vec!["request-invalid"]));
        assert_eq!(response.values("connection"), ["close"]);
        assert_eq!(client.read_to_end().await.expect("clean close"), b"");
    }
    assert_eq!(upstream.total(), 0);
    let response = gateway.send(&order("k")).await;
    assert_eq!((response.status.as_u16(), response.is_replay()), (201, false));
    gateway.stop().await;
}

#[tokio::test]
async fn body_read_timeout_applies_to_unprotected_requests() {
    let (upstream, gateway) = setup("body_read_timeout = \"100ms\"\n").await;
    let mut client = gateway.raw().await;
    client.write("PUT /f HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nabc").await.expect("send");
    upstream.wait_for_requests(1).await;
    let response = client.read_response().await.expect("response");
    assert_eq!((response.status, response.values("oncekey-problem")), (400, vec!["request-invalid"]));
    gateway.stop().await;
}

#[tokio::test]
async fn write_timeout_releases_connection_permit() {
    let (_upstream, gateway) = setup("write_timeout = \"300ms\"\nmax_connections = 1\n").await;
    let mut stalled = gateway.raw().await;
    stalled.write("GET / HTTP/1.1\r\nHost: a\r\nX-Test-Body-Bytes: 100000000\r\n\r\n").await.expect("send");
    let head = stalled.read_until("\r\n\r\n").await.expect("response head");
    assert!(head.starts_with(b"HTTP/1.1 200"));
    // The stalled client holds the only connection permit, so this succeeds only after it times out.
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    // The connection ends either with a reset or before the full body.
    if let Ok(rest) = stalled.read_to_end().await {
        assert!(rest.len() < 100_000_000, "response should be truncated");
    }
    gateway.stop().await;
}

#[tokio::test]
async fn connection_limit_evicts_longest_idle() {
    let (upstream, gateway) = setup("max_connections = 3\n").await;
    let (mut busy, mut oldest, mut newer) = (gateway.raw().await, gateway.raw().await, gateway.raw().await);
    busy.write(raw_order("slow", &["X-Test-Gate: g"])).await.expect("send");
    upstream.wait_for_requests(1).await;
    for client in [&mut oldest, &mut newer] {
        client.write(GET).await.expect("send");
        client.read_response().await.expect("response");
    }
    let mut new_client = gateway.raw().await;
    new_client.write(GET).await.expect("send");
    assert_eq!(new_client.read_response().await.expect("response").status, 200);
    assert_eq!(oldest.read_to_end().await.expect("clean close"), b"");
    newer.write(GET).await.expect("send");
    assert_eq!(newer.read_response().await.expect("response").status, 200);
    upstream.open_gate("g");
    assert_eq!(busy.read_response().await.expect("response").status, 201);
    gateway.stop().await;
}

#[tokio::test]
async fn connection_limit_waits_when_none_is_idle() {
    let (upstream, gateway) = setup("max_connections = 1\n").await;
    let mut busy = gateway.raw().await;
    busy.write(raw_order("slow", &["X-Test-Gate: g"])).await.expect("send");
    upstream.wait_for_requests(1).await;
    let mut new_client = gateway.raw().await;
    new_client.write(GET).await.expect("send");
    let early = tokio::time::timeout(Duration::from_millis(200), new_client.read_response()).await;
    assert!(early.is_err(), "the blocked request holds the only permit: {early:?}");
    assert_eq!(upstream.total(), 1);
    upstream.open_gate("g");
    assert_eq!(busy.read_response().await.expect("response").status, 201);
    assert_eq!(new_client.read_response().await.expect("response").status, 200);
    assert_eq!(busy.read_to_end().await.expect("clean close"), b"");
    gateway.stop().await;
}

#[tokio::test]
async fn announced_bodies_take_no_buffer_space() {
    let (_upstream, gateway) = setup("max_buffer_size = '4MiB'\nbody_read_timeout = '1h'").await;
    let mut stalled = Vec::new();
    // Announce 10 MiB and send none of it. If that reserved space, the last request would find none
    // left.
    for number in 0..10 {
        let mut client = gateway.raw().await;
        let head = format!(
            "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: other-{number}\r\nIdempotency-Key: k\r\n\
             Content-Length: 1048576\r\nExpect: 100-continue\r\n\r\n"
        );
        client.write(head).await.expect("send");
        assert_eq!(client.read_response().await.expect("response").status, 100);
        stalled.push(client);
    }
    assert_eq!(gateway.send(&keyed("k").body(vec![7; 100_000])).await.status, 201);
}

#[tokio::test]
async fn request_without_permit_is_rejected_before_response_timeout() {
    let (upstream, gateway) = setup("max_inflight = 1\n[defaults]\nresponse_timeout = '1h'").await;
    let running = gateway.send_in_background(&order("slow").header("x-test-gate", "slow"));
    upstream.wait_for_requests(1).await;
    assert_problem(&gateway.send(&order("k")).await, 503, "overloaded");
    upstream.open_gate("slow");
    assert_eq!(running.await.status, 201);
    assert_eq!(gateway.send(&order("k")).await.status, 201);
}
