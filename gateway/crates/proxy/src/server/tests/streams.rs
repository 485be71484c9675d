//! Unprotected traffic streams in both directions without buffering.
//!
//! `proxy_request` sends a request through a new proxy and returns the raw connections of the client
//! and the upstream, so that a test can play both. Received heads and trailers are lowercased.

use super::*;

const TEN_MEGABYTES: usize = 10 * 1024 * 1024;

/// Generates data that reveals lost or duplicated chunks.
fn test_data(size: usize) -> Vec<u8> {
    (0..size).map(|at| u8::try_from((at ^ (at >> 8) ^ (at >> 16)) & 0xff).unwrap()).collect()
}

#[tokio::test]
async fn streams_ten_megabytes_both_ways() {
    for has_length in [true, false] {
        let gateway = Gateway::proxy_to_script(move |mut peer| async move {
            let request = peer.read_message().await;
            let chunked = request.header("transfer-encoding") == Some("chunked");
            assert_eq!(chunked, !has_length, "framing should match the client's");
            peer.send(encode_response(&request.body, has_length)).await;
        })
        .await;
        let body = test_data(TEN_MEGABYTES);
        let mut client = gateway.client().await;
        let framing =
            if has_length { format!("Content-Length: {}", body.len()) } else { "Transfer-Encoding: chunked".into() };
        client.send(format!("POST / HTTP/1.1\r\nHost: a\r\n{framing}\r\n\r\n")).await;
        client.send(if has_length { body.clone() } else { encode_chunked(&body) }).await;
        let response = client.read_message().await;
        assert_eq!(response.header("content-length").is_some(), has_length);
        assert!(response.body == body);
    }
}

fn encode_response(body: &[u8], has_length: bool) -> Vec<u8> {
    if has_length {
        [format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", body.len()).as_bytes(), body].concat()
    } else {
        [b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", &encode_chunked(body)[..]].concat()
    }
}

fn encode_chunked(body: &[u8]) -> Vec<u8> {
    let mut encoded = Vec::new();
    for chunk in body.chunks(50_000) {
        encoded.extend_from_slice(format!("{:x}\r\n", chunk.len()).as_bytes());
        encoded.extend_from_slice(chunk);
        encoded.extend_from_slice(b"\r\n");
    }
    encoded.extend_from_slice(b"0\r\n\r\n");
    encoded
}

/// Asserts that the next bytes from `peer` are `expected`.
async fn assert_receives(peer: &mut Peer, expected: &str) {
    assert_eq!(peer.read_bytes(expected.len()).await, expected.as_bytes());
}

#[tokio::test]
async fn forwards_each_chunk_immediately() {
    let (mut client, mut upstream) =
        proxy_request("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n").await;
    upstream.read_head().await;
    assert_receives(&mut upstream, "3\r\none\r\n").await;
    upstream.send("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n").await;
    upstream.send("b\r\ndata: one\n\n\r\n").await;
    assert_eq!(client.read_head().await.unwrap().header("content-type"), Some("text/event-stream"));
    assert_receives(&mut client, "B\r\ndata: one\n\n\r\n").await;
    client.send("3\r\ntwo\r\n0\r\n\r\n").await;
    assert_receives(&mut upstream, "3\r\ntwo\r\n").await;
    upstream.send("b\r\ndata: two\n\n\r\n0\r\n\r\n").await;
    assert_receives(&mut client, "B\r\ndata: two\n\n\r\n0\r\n\r\n").await;
}

/// Sends until the peer stops reading. Returns the number of bytes sent.
async fn send_until_stalled(peer: &mut Peer, limit: usize) -> usize {
    let chunk = vec![b'x'; 64 * 1024];
    let mut sent = 0;
    while sent < limit {
        if tokio::time::timeout(Duration::from_millis(300), peer.send(&chunk)).await.is_err() {
            break;
        }
        sent += chunk.len();
    }
    sent
}

/// Upper limit for kernel socket buffers across two loopback connections.
const MAX_OS_BUFFERED: usize = 48 * 1024 * 1024;

#[tokio::test]
async fn slow_client_applies_backpressure() {
    let (_client, mut upstream) = proxy_request(GET).await;
    upstream.read_message().await;
    upstream.send("HTTP/1.1 200 OK\r\n\r\n").await;
    assert!(send_until_stalled(&mut upstream, 2 * MAX_OS_BUFFERED).await < MAX_OS_BUFFERED);
}

#[tokio::test]
async fn slow_upstream_applies_backpressure() {
    let (mut client, mut upstream) =
        proxy_request("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000000\r\n\r\n").await;
    upstream.read_head().await;
    assert!(send_until_stalled(&mut client, 2 * MAX_OS_BUFFERED).await < MAX_OS_BUFFERED);
}

#[tokio::test]
async fn forwards_trailers_both_ways() {
    let gateway = Gateway::proxy_to_script(|mut peer| async move {
        let request = peer.read_message().await;
        assert_eq!((request.header("te"), &request.trailers[..]), (Some("trailers"), "x-in: 1"));
        peer.send(
            "HTTP/1.1 200 OK\r\nTrailer: X-Out\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX-Out: 2\r\n\r\n",
        )
        .await;
    })
    .await;
    let head = "POST / HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: TE\r\nTrailer: X-In\r\nTransfer-Encoding: chunked\r\n\r\n";
    let response = gateway.request(format!("{head}2\r\nhi\r\n0\r\nX-In: 1\r\n\r\n")).await;
    assert_eq!((&response.body[..], &response.trailers[..]), (&b"ok"[..], "x-out: 2"));
}

#[tokio::test]
async fn bodyless_responses_keep_connection_usable() {
    let gateway = Gateway::proxy_to_script(|mut peer| async move {
        while let Some(request) = peer.try_read_message().await {
            peer.send(match request.start_line().split(' ').nth(1).unwrap() {
                "/head" => "HTTP/1.1 200 OK\r\nContent-Length: 1234\r\nETag: \"a\"\r\n\r\n",
                "/204" => "HTTP/1.1 204 No Content\r\n\r\n",
                "/304" => "HTTP/1.1 304 Not Modified\r\nETag: \"a\"\r\n\r\n",
                _ => "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
            })
            .await;
        }
    })
    .await;
    let mut client = gateway.client().await;
    for (method, path, status) in
        [("HEAD", "/head", "200 ok"), ("GET", "/204", "204 no content"), ("GET", "/304", "304 not modified")]
    {
        client.send(format!("{method} {path} HTTP/1.1\r\nHost: a\r\n\r\n")).await;
        let response = client.read_head().await.unwrap();
        assert_eq!(response.start_line(), format!("http/1.1 {status}"));
        assert_eq!(response.header("content-length"), (method == "HEAD").then_some("1234"));
        client.send(GET).await;
        assert_eq!(client.read_message().await.body, b"ok");
    }
}

#[tokio::test]
async fn forwards_client_address() {
    let forwarded = "GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 192.0.2.1\r\nX-Forwarded-For: 192.0.2.2\r\n\r\n";
    for (request, expected) in [(GET, "127.0.0.1"), (forwarded, "192.0.2.1, 192.0.2.2, 127.0.0.1")] {
        let (_client, mut upstream) = proxy_request(request).await;
        assert_eq!(upstream.read_message().await.header("x-forwarded-for"), Some(expected));
    }
}

#[tokio::test]
async fn distinguishes_unreachable_upstream_from_unknown_outcome() {
    let unreachable = oncekey_testkit::free_address().unwrap();
    let response =
        Gateway::proxy_to(unreachable).await.request("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n1").await;
    assert_eq!((response.start_line(), response.header("retry-after")), ("http/1.1 502 bad gateway", Some("2")));
    assert_eq!(response.header("oncekey-problem"), Some("upstream-unreachable"));

    let gateway = Gateway::proxy_to_script(|mut peer| async move { drop(peer.read_message().await) }).await;
    let response = gateway.request("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n1").await;
    assert_eq!(response.start_line(), "http/1.1 504 gateway timeout");
    assert_eq!(response.header("oncekey-problem"), Some("outcome-unknown"));
    // A GET has no effect, so its outcome is never reported as unknown.
    assert_eq!(gateway.request(GET).await.header("oncekey-problem"), Some("upstream-unreachable"));
}

#[tokio::test]
async fn response_truncation_reaches_client() {
    for truncated in ["Content-Length: 9\r\n\r\nhalf", "Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n"] {
        let (mut client, mut upstream) = proxy_request(GET).await;
        upstream.read_message().await;
        upstream.send(format!("HTTP/1.1 200 OK\r\n{truncated}")).await;
        client.read_head().await.unwrap();
        drop(upstream);
        let rest = client.read_to_end().await.unwrap_or_default();
        assert!(
            rest.len() < 10 && !rest.ends_with(b"0\r\n\r\n"),
            "{:?} looks complete",
            String::from_utf8_lossy(&rest)
        );
    }
}

#[tokio::test]
async fn malformed_chunks_never_complete_upstream_request() {
    let request = format!("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\nzz\r\n{GET}");
    let (mut client, mut upstream) = proxy_request(&request).await;
    assert_eq!(read_last_response(&mut client).await.start_line(), "http/1.1 400 bad request");
    assert!(upstream.try_read_message().await.is_none());
}

#[tokio::test]
async fn early_upstream_response_reaches_uploading_client() {
    let gateway = Gateway::proxy_to_script(|mut peer| async move {
        peer.read_head().await;
        peer.send("HTTP/1.1 413 Payload Too Large\r\nConnection: close\r\nContent-Length: 3\r\n\r\nbig").await;
        peer.shutdown().await;
        let _ = peer.read_to_end().await;
    })
    .await;
    let mut client = gateway.client().await;
    let upload = vec![b'x'; 4 * 1024 * 1024];
    client.send(format!("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: {}\r\n\r\n", upload.len())).await;
    client.send(&upload).await;
    let response = client.read_message().await;
    assert_eq!((response.start_line(), &response.body[..]), ("http/1.1 413 payload too large", &b"big"[..]));
}
