//! HTTP/2 clients: concurrent streams, resets, early responses and shutdown.
//!
//! The `head` and `data` methods of `FrameClient` take the stream ID first. Clients use odd IDs.

use std::io;

use oncekey_testkit::frames::{EndStream, StreamOutcome, encode_headers, error_code, flag, kind};
use oncekey_testkit::{FrameClient, Http2Client, TEST_TIMEOUT, TestRequest};

use crate::gateway::harness::{Gateway, order, setup};

const MAX_STREAM_ID: u32 = 0x7fff_ffff;

impl Gateway {
    async fn http2(&self) -> Http2Client {
        Http2Client::connect(self.address).await.expect("connect")
    }

    async fn frame_client(&self) -> FrameClient {
        FrameClient::connect(self.address).await.expect("connect")
    }
}

/// Encodes the header block of an order for account `acc-1`, with extra headers.
fn order_head(key: &str, extra: &[(&str, &str)]) -> Vec<u8> {
    let mut headers = vec![
        (":method", "POST"),
        (":scheme", "http"),
        (":authority", "api.example"),
        (":path", "/orders"),
        ("x-account-id", "acc-1"),
        ("idempotency-key", key),
        ("content-type", "application/json"),
    ];
    headers.extend_from_slice(extra);
    encode_headers(&headers)
}

/// Some clients abort a request by resetting its stream with `NO_ERROR`. If the gateway took that for
/// the end of the body, it would execute a truncated request.
#[tokio::test]
async fn no_error_reset_does_not_complete_body() {
    let (upstream, gateway) = setup("").await;
    for (key, length) in [("open", None), ("length", Some(("content-length", "15")))] {
        let mut client = gateway.frame_client().await;
        client.head(1, order_head(key, length.as_slice()), EndStream::No).await.expect("send");
        client.data(1, "{\"amount\":12", EndStream::No).await.expect("send");
        // Wait until the gateway has read the partial body.
        client.ping().await;
        client.send(kind::RST_STREAM, 0, 1, error_code::NO_ERROR.to_be_bytes()).await.expect("send");
        client.head(3, order_head(key, &[]), EndStream::No).await.expect("send");
        client.data(3, "{\"amount\":1200}", EndStream::Yes).await.expect("send");
        assert_eq!(client.outcome(3).await.expect("frames"), StreamOutcome::Response(201), "{key}");
        assert_eq!(upstream.executions("acc-1", key), 1, "{:?}", upstream.requests());
    }
    // For an unprotected request, the upstream must see that the body is truncated.
    let mut client = gateway.frame_client().await;
    let put = [(":method", "PUT"), (":scheme", "http"), (":authority", "a"), (":path", "/f"), ("x-test-body", "none")];
    client.head(1, encode_headers(&put), EndStream::No).await.expect("send");
    client.data(1, "half", EndStream::No).await.expect("send");
    upstream.wait_for_requests(3).await;
    client.send(kind::RST_STREAM, 0, 1, error_code::NO_ERROR.to_be_bytes()).await.expect("send");
    client.head(3, encode_headers(&put), EndStream::Yes).await.expect("send");
    assert_eq!(client.outcome(3).await.expect("frames"), StreamOutcome::Response(200));
    drop(client);
    gateway.stop().await;
    assert_eq!(upstream.bodies(), 3, "only the two orders and the empty PUT should have complete bodies");
}

#[tokio::test]
async fn disconnect_during_body_creates_no_claim() {
    let (upstream, gateway) = setup("").await;
    let mut client = gateway.frame_client().await;
    client.head(1, order_head("k", &[]), EndStream::No).await.expect("send");
    client.data(1, "{\"amount\":12", EndStream::No).await.expect("send");
    drop(client);
    let response = gateway.send(&order("k")).await;
    assert_eq!((response.status.as_u16(), response.is_replay()), (201, false));
    assert_eq!(upstream.total(), 1);
    gateway.stop().await;
}

/// The reset tells the client to stop sending the body. The connection stays usable.
#[tokio::test]
async fn early_response_resets_stream_with_no_error() {
    let (upstream, gateway) = setup("[defaults]\nmax_request_size = \"8KiB\"\n").await;
    let mut client = gateway.frame_client().await;
    for (stream, key, length, status) in
        [(1, "long", Some("20000"), 413), (3, "chunks", None, 413), (5, "not a key", Some("15"), 400)]
    {
        let length = length.map(|length| ("content-length", length));
        client.head(stream, order_head(key, length.as_slice()), EndStream::No).await.expect("send");
        if key == "chunks" {
            client.data(stream, vec![b'x'; 9000], EndStream::No).await.expect("send");
        }
        let outcome = client.outcome(stream).await.expect("frames");
        assert_eq!(outcome, StreamOutcome::Response(status), "{key}");
        assert_eq!(client.reset_code(stream).await.expect("frames"), Some(error_code::NO_ERROR), "{key}");
        // Data that was already in flight is ignored.
        client.data(stream, "x", EndStream::Yes).await.expect("send");
    }
    client.head(7, order_head("k", &[]), EndStream::No).await.expect("send");
    client.data(7, "{\"amount\":1200}", EndStream::Yes).await.expect("send");
    assert_eq!(client.outcome(7).await.expect("frames"), StreamOutcome::Response(201));
    assert_eq!(upstream.total(), 1);
    drop(client);
    gateway.stop().await;
}

#[tokio::test]
async fn expect_header_is_not_forwarded() {
    let (upstream, gateway) = setup("").await;
    let client = gateway.http2().await;
    let response = client.call(&order("k").header("expect", "100-continue")).await.expect("response");
    assert_eq!(response.status, 201);
    assert!(!upstream.requests()[0].headers.contains_key("expect"));
    gateway.stop().await;
}

#[tokio::test]
async fn large_bodies_are_streamed() {
    let (upstream, gateway) = setup("").await;
    let client = gateway.http2().await;
    let sent = vec![7; 8 * 1024 * 1024];
    let response = client.call(&TestRequest::new(http::Method::PUT, "/f").body(sent)).await.expect("response");
    assert_eq!(response.status, 200);
    upstream.wait_for_bodies(1).await;
    assert_eq!(upstream.requests()[0].headers["transfer-encoding"], "chunked");
    let response = client.call(&TestRequest::get("/f").header("x-test-body-bytes", "8388608")).await.expect("response");
    assert!(response.body == oncekey_testkit::payload(2, 8_388_608));
    gateway.stop().await;
}

/// The first GOAWAY announces the shutdown with the highest possible stream ID, so that requests in
/// transit are still accepted. The second gives the last stream that was accepted.
#[tokio::test]
async fn shutdown_sends_two_goaways_and_finishes_streams() {
    let (upstream, mut gateway) = setup("").await;
    let mut client = gateway.frame_client().await;
    client.head(1, order_head("k", &[("x-test-gate", "k")]), EndStream::No).await.expect("send");
    client.data(1, "{\"amount\":1200}", EndStream::Yes).await.expect("send");
    upstream.wait_for_requests(1).await;
    let idle = gateway.http2().await;
    gateway.process.terminate().expect("SIGTERM");
    assert_eq!(read_goaway(&mut client).await, MAX_STREAM_ID);
    assert_eq!(read_goaway(&mut client).await, 1);
    assert!(idle.wait_for_close().await.is_none(), "idle connection should close cleanly");
    // Later streams are not processed, so the client can retry them elsewhere.
    client.head(3, order_head("late", &[]), EndStream::No).await.expect("send");
    client.data(3, "{\"amount\":1200}", EndStream::Yes).await.expect("send");
    upstream.open_gate("k");
    let mut responded = false;
    while let Some(frame) = client.read().await.expect("frames") {
        assert!(frame.stream != 3 || frame.kind == kind::RST_STREAM, "{frame:?}");
        responded |= frame.stream == 1 && frame.flags & flag::END_STREAM != 0;
    }
    assert!(responded);
    assert_eq!(upstream.total(), 1, "{:?}", upstream.requests());
    assert!(gateway.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").success());
}

/// Reads until the next GOAWAY, which must report no error. Returns its last stream ID.
async fn read_goaway(client: &mut FrameClient) -> u32 {
    loop {
        let frame = client.read().await.expect("frames").expect("GOAWAY before close");
        if frame.kind == kind::GOAWAY {
            assert_eq!(frame.error_code(), error_code::NO_ERROR);
            return u32::from_be_bytes(*frame.payload.first_chunk().expect("stream ID"));
        }
    }
}

/// A client that ignores pings must not use up the whole drain timeout.
#[tokio::test]
#[ignore = "slow"]
async fn unresponsive_client_does_not_delay_shutdown() {
    let (_upstream, mut gateway) = setup("shutdown_timeout = \"1h\"\n").await;
    let mut silent = gateway.frame_client().await;
    assert_eq!(silent.read().await.expect("frames").expect("settings").kind, kind::SETTINGS);
    // This second client stalls in the middle of the HTTP/2 preface.
    let mut partial = gateway.raw().await;
    partial.write("PRI * HT").await.expect("send");
    gateway.terminate().await;
    drop((silent, partial));
}

#[tokio::test]
async fn max_streams_is_enforced() -> io::Result<()> {
    let (upstream, gateway) = setup("max_streams = 3\n").await;
    let mut client = gateway.frame_client().await;
    for stream in [1, 3, 5, 7] {
        client.head(stream, order_head(&stream.to_string(), &[("x-test-gate", "g")]), EndStream::No).await?;
        client.data(stream, "{}", EndStream::Yes).await?;
    }
    // The fourth request is not processed, so the client can retry it.
    assert_eq!(client.outcome(7).await?, StreamOutcome::Reset(error_code::REFUSED_STREAM));
    upstream.wait_for_requests(3).await;
    upstream.open_gate("g");
    assert_eq!(client.outcome(5).await?, StreamOutcome::Response(201));
    assert_eq!(upstream.total(), 3);
    drop(client);
    gateway.stop().await;
    Ok(())
}
