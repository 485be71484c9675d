//! HTTP/2 denial-of-service attacks. The gateway must limit memory use and upstream requests, and
//! keep serving other clients.

use std::io;

use oncekey_testkit::frames::{
    EndStream, StreamOutcome, encode_frame, encode_header, encode_headers, error_code, flag, kind,
};
use oncekey_testkit::{CountingUpstream, FrameClient, TEST_TIMEOUT};

use crate::gateway::harness::{connect_with_small_buffers, order, setup};

/// Memory that one connection may consume, in bytes.
const MAX_MEMORY_GROWTH: u64 = 32 * 1024 * 1024;

const NO_PRELUDE: &[u8] = b"";

const CHUNK_BYTES: usize = 64 * 1024;
const MAX_FLOOD_BYTES: usize = 64 * 1024 * 1024;

/// Floods a gateway and asserts that it stays healthy and closes the connection. Returns the upstream
/// for further checks. The client sends `prelude` once, then `next(0)`, `next(1)` and so on.
async fn flood(settings: &str, prelude: impl AsRef<[u8]>, mut next: impl FnMut(u32) -> Vec<u8>) -> CountingUpstream {
    let (upstream, gateway) = setup(settings).await;
    // Serve one request first, so that one-time allocations do not count as growth.
    gateway.send(&order("before")).await;
    let before = gateway.process.memory().expect("read memory usage").peak;
    let stream = connect_with_small_buffers(gateway.address).await;
    let mut client = FrameClient::handshake(stream).await.expect("handshake");
    client.write(prelude).await.expect("send");
    let (mut sent, mut number) = (0, 0);
    while sent < MAX_FLOOD_BYTES {
        let mut chunk = Vec::new();
        while chunk.len() < CHUNK_BYTES {
            chunk.extend(next(number));
            number += 1;
        }
        sent += chunk.len();
        match client.write(chunk).await {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                panic!("gateway stopped reading without closing the connection")
            }
            Err(_) => break,
        }
    }
    let response = gateway.send(&order("after")).await;
    assert_eq!((response.status.as_u16(), response.is_replay()), (201, false));
    let growth = gateway.process.memory().expect("read memory usage").peak.saturating_sub(before);
    assert!(growth < MAX_MEMORY_GROWTH, "memory grew by {growth} bytes");
    // `client_idle_timeout` is longer than this wait, so it cannot be the cause of the close.
    let closed = async { while client.read().await.expect("connection should close").is_some() {} };
    tokio::time::timeout(TEST_TIMEOUT, closed).await.expect("gateway should close the connection");
    drop(client);
    gateway.stop().await;
    upstream
}

/// Returns the ID of the nth client stream, counting from 0.
const fn stream_id(number: u32) -> u32 {
    2 * number + 1
}

fn get_frame(stream: u32, extra: &[(&str, &str)]) -> Vec<u8> {
    let headers = [(":method", "GET"), (":scheme", "http"), (":authority", "a"), (":path", "/")];
    encode_frame(
        kind::HEADERS,
        flag::END_HEADERS | flag::END_STREAM,
        stream,
        &encode_headers(&[&headers[..], extra].concat()),
    )
}

/// Returns a generator that repeats one frame.
fn repeated(frame: &[u8]) -> impl FnMut(u32) -> Vec<u8> + use<> {
    let chunk = frame.repeat(CHUNK_BYTES.div_ceil(frame.len()));
    move |_| chunk.clone()
}

/// Returns a generator that sends the same frames, encoded once, on a new stream each time.
fn on_each_stream<const N: usize>(mut frames: [Vec<u8>; N]) -> impl FnMut(u32) -> Vec<u8> {
    move |number| {
        for frame in &mut frames {
            // The stream identifier of the frame header (RFC 9113, section 4.1).
            frame[5..9].copy_from_slice(&stream_id(number).to_be_bytes());
        }
        frames.concat()
    }
}

fn cancel_frame(stream: u32) -> Vec<u8> {
    encode_frame(kind::RST_STREAM, 0, stream, &error_code::CANCEL.to_be_bytes())
}

/// CVE-2023-44487: resetting each stream immediately bypasses the concurrency limit.
#[tokio::test]
async fn rapid_reset_closes_connection() {
    let upstream =
        flood("", NO_PRELUDE, on_each_stream([get_frame(1, &[("x-test-gate", "never")]), cancel_frame(1)])).await;
    // An unchecked flood would open hundreds of thousands of streams, so a loose bound is enough.
    assert!(upstream.total() < 500, "{} requests reached the upstream", upstream.total());
}

/// CVE-2025-8671: like rapid reset, but the client provokes the server into resetting.
#[tokio::test]
async fn provoked_resets_close_connection() {
    // A window increment of zero is a protocol error, to which the server responds with a reset.
    let invalid_update = encode_frame(kind::WINDOW_UPDATE, 0, 1, &0_u32.to_be_bytes());
    let upstream =
        flood("", NO_PRELUDE, on_each_stream([get_frame(1, &[("x-test-gate", "never")]), invalid_update])).await;
    assert!(upstream.total() < 500, "{} requests reached the upstream", upstream.total());
}

/// CVE-2024-27316: a header block that never ends.
#[tokio::test]
async fn continuation_flood_closes_connection() {
    let prelude = encode_frame(kind::HEADERS, 0, 1, &encode_headers(&[(":method", "GET")]));
    flood("", prelude, repeated(&encode_frame(kind::CONTINUATION, 0, 1, &encode_header("x-more", "x".repeat(1000)))))
        .await;
    let prelude = encode_frame(kind::HEADERS, 0, 1, &encode_headers(&[(":method", "GET")]));
    flood("", prelude, repeated(&encode_frame(kind::CONTINUATION, 0, 1, b""))).await;
}

/// Once a large header is in the dynamic table, each repetition costs the client one byte.
#[tokio::test]
async fn hpack_bomb_closes_connection() {
    let mut header_block =
        encode_headers(&[(":method", "GET"), (":scheme", "http"), (":authority", "a"), (":path", "/")]);
    // The header just fits in the dynamic table, whose default size is 4096 bytes.
    let mut indexed = encode_header("x-bomb", "x".repeat(3900));
    // 0x40 adds the header to the dynamic table, and each 0xbe refers to that entry (RFC 7541, section
    // 6).
    indexed[0] = 0x40;
    header_block.extend(indexed);
    header_block.extend([0xbe; 8000]);
    let bomb = encode_frame(kind::HEADERS, flag::END_HEADERS | flag::END_STREAM, 1, &header_block);
    flood("", NO_PRELUDE, on_each_stream([bomb])).await;
}

/// Unread acknowledgements must not accumulate. The gateway stops reading, then times out.
#[tokio::test]
async fn ping_and_settings_floods_close_connection() {
    let settings = "write_timeout = \"300ms\"\n";
    flood(settings, NO_PRELUDE, repeated(&encode_frame(kind::PING, 0, 0, &[0; 8]))).await;
    flood(settings, NO_PRELUDE, repeated(&encode_frame(kind::SETTINGS, 0, 0, b""))).await;
}

#[tokio::test]
async fn unread_responses_close_connection() {
    let settings = "write_timeout = \"300ms\"\n";
    let extra = [("x-test-body-bytes", "60000")];
    flood(settings, NO_PRELUDE, on_each_stream([get_frame(1, &extra)])).await;
}

#[tokio::test]
async fn empty_data_flood_closes_connection() {
    let headers = [(":method", "PUT"), (":scheme", "http"), (":authority", "a"), (":path", "/")];
    let prelude = encode_frame(kind::HEADERS, flag::END_HEADERS, 1, &encode_headers(&headers));
    flood("", prelude, repeated(&encode_frame(kind::DATA, 0, 1, b""))).await;
}

/// A client can keep reading its socket but grant no flow control window. No socket write blocks then,
/// so `write_timeout` must also apply to each stream, or the response would be held forever.
#[tokio::test]
async fn flow_control_stall_resets_stream() -> io::Result<()> {
    let (_upstream, gateway) = setup("write_timeout = \"300ms\"\n").await;
    let mut client = FrameClient::connect(gateway.address).await?;
    // Set `INITIAL_WINDOW_SIZE` (setting 4) to ten bytes.
    client.send(kind::SETTINGS, 0, 0, [0, 4, 0, 0, 0, 10]).await?;
    client.write(get_frame(1, &[("x-test-body-bytes", "1000000")])).await?;
    assert_eq!(client.reset_code(1).await?, Some(error_code::CANCEL));
    client.write(get_frame(3, &[("x-test-body", "none")])).await?;
    assert_eq!(client.outcome(3).await?, StreamOutcome::Response(200));
    // A response that fits in the stream's send buffer can be dropped only by closing the connection.
    client.write(get_frame(5, &[("x-test-body-bytes", "1000")])).await?;
    while client.read().await?.is_some() {}
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    gateway.stop().await;
    Ok(())
}

/// Memory for a declared body is allocated only as the body arrives.
#[tokio::test]
async fn content_length_does_not_preallocate() -> io::Result<()> {
    const STREAMS: u32 = 100;
    const CONTENT_LENGTH: u64 = 64 * 1024 * 1024;
    let settings = "max_buffer_size = \"1MiB\"\nbody_read_timeout = \"1s\"\n[defaults]\nmax_request_size = \"64MiB\"\n";
    let (_upstream, gateway) = setup(settings).await;
    let before = gateway.process.memory()?.peak_virtual;
    let mut client = FrameClient::connect(gateway.address).await?;
    for stream in (0..STREAMS).map(stream_id) {
        let key = stream.to_string();
        let head = encode_headers(&[
            (":method", "POST"),
            (":scheme", "http"),
            (":authority", "a"),
            (":path", "/orders"),
            ("x-account-id", "acc-1"),
            ("idempotency-key", &key),
            ("content-length", &CONTENT_LENGTH.to_string()),
        ]);
        client.head(stream, head, EndStream::No).await?;
    }
    // No body is sent, so each stream gets an error response when `body_read_timeout` passes.
    for _ in 0..STREAMS {
        while client.read().await?.expect("response for each stream").kind != kind::HEADERS {}
    }
    let growth = gateway.process.memory()?.peak_virtual.saturating_sub(before);
    // Preallocation would reserve the full declared size. A quarter of it allows for unrelated growth.
    assert!(growth < u64::from(STREAMS) * CONTENT_LENGTH / 4, "{growth} bytes");
    drop(client);
    gateway.stop().await;
    Ok(())
}
