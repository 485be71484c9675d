//! `Client` and `RawClient` against valid and malformed responses.
//!
//! `x-test-*` headers tell the upstream how to respond (see `src/upstream.rs`). `x-test-cut` closes the
//! connection early, and `x-test-gate` withholds the response.

use std::io::ErrorKind;

use oncekey_testkit::{Client, CountingUpstream, FaultProxy, RawClient, TestRequest, free_address};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

/// Reads one response from a server that sends `bytes` and closes.
async fn read_response_from(bytes: &str) -> std::io::Result<oncekey_testkit::RawResponse> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut raw = RawClient::connect(listener.local_addr().unwrap()).await.unwrap();
    let (mut stream, _) = listener.accept().await.unwrap();
    stream.write_all(bytes.as_bytes()).await.unwrap();
    drop(stream);
    raw.read_response().await
}

#[tokio::test]
async fn client_reuses_connection_and_reconnects() {
    let upstream = CountingUpstream::start().await;
    let proxy = FaultProxy::start(upstream.address()).await;
    let client = Client::new(proxy.address());
    client.post("/", "a", "1", "{}").await.unwrap();
    client.post("/", "a", "2", "{}").await.unwrap();
    assert_eq!(proxy.connections(), 1);
    client.call(&TestRequest::get("/").header("x-test-framing", "close")).await.unwrap();
    client.post("/", "a", "3", "{}").await.unwrap();
    assert_eq!((proxy.connections(), upstream.total()), (2, 4));
}

#[tokio::test]
async fn client_never_retries() {
    let upstream = CountingUpstream::start().await;
    let client = Client::new(upstream.address());
    client.post("/", "a", "0", "{}").await.unwrap();
    for cut in ["fin", "rst"] {
        let request = TestRequest::post("/").scope("a").key(cut).header("x-test-cut", cut);
        assert!(client.call(&request).await.is_err());
        assert_eq!(upstream.executions("a", cut), 1);
    }
}

#[tokio::test]
async fn truncated_body_is_error() {
    let upstream = CountingUpstream::start().await;
    for framing in ["length", "chunked"] {
        let request = TestRequest::post("/").header("x-test-cut", "fin").header("x-test-cut-after", "5");
        assert!(Client::new(upstream.address()).call(&request.header("x-test-framing", framing)).await.is_err());
    }
}

#[tokio::test]
async fn refused_connection_is_error() {
    let address = free_address().unwrap();
    let error = Client::new(address).call(&TestRequest::get("/")).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
}

#[tokio::test]
async fn cancelled_call_closes_connection() {
    let upstream = CountingUpstream::start().await;
    let proxy = FaultProxy::start(upstream.address()).await;
    let client = Client::new(proxy.address());
    let gated = TestRequest::post("/").header("x-test-gate", "never");
    tokio::select! {
        _ = client.call(&gated) => panic!("the gate is closed"),
        () = upstream.wait_for_requests(1) => {}
    }
    client.call(&TestRequest::get("/")).await.unwrap();
    assert_eq!(proxy.connections(), 2);
}

#[tokio::test]
async fn raw_client_preserves_header_case_and_order() {
    let response =
        read_response_from("HTTP/1.1 200 OK\r\nX-B: 1\r\nx-A:2\r\nContent-Length: 2\r\nX-B: \r\n\r\nhi").await.unwrap();
    let headers: Vec<_> = response.headers.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    assert_eq!(headers, [("X-B", "1"), ("x-A", "2"), ("Content-Length", "2"), ("X-B", "")]);
    assert_eq!((response.status, response.body.as_slice()), (200, &b"hi"[..]));
}

#[tokio::test]
async fn raw_client_rejects_ambiguous_framing() {
    for headers in [
        "Content-Length: 2\r\nContent-Length: 3\r\n",
        "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n",
        "Content-Length: two\r\n",
        "Transfer-Encoding: gzip\r\n",
        "no colon\r\n",
    ] {
        let error = read_response_from(&format!("HTTP/1.1 200 OK\r\n{headers}\r\nhi")).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidData, "{headers}");
    }
    let chunk = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhiho\r\n0\r\n\r\n";
    assert_eq!(read_response_from(chunk).await.unwrap_err().kind(), ErrorKind::InvalidData);
    assert_eq!(read_response_from("SSH-2.0\r\n\r\n").await.unwrap_err().kind(), ErrorKind::InvalidData);
}

#[tokio::test]
async fn raw_client_reads_chunk_extensions_and_trailers() {
    let response = read_response_from(
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x=y\r\nhi\r\n1\r\n!\r\n0\r\nX-T: 1\r\n\r\n",
    );
    let response = response.await.unwrap();
    assert_eq!(response.body, b"hi!");
    assert_eq!(response.trailers, [("X-T".to_owned(), "1".to_owned())]);
}

#[tokio::test]
async fn raw_client_reads_pipelined_responses() {
    let upstream = CountingUpstream::start().await;
    let mut raw = RawClient::connect(upstream.address()).await.unwrap();
    raw.write("GET /1 HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
    for serial in ["1", "2"] {
        assert_eq!(raw.read_response().await.unwrap().values("x-serial"), [serial]);
    }
}

#[tokio::test]
async fn head_response_has_no_body() {
    let upstream = CountingUpstream::start().await;
    let mut raw = RawClient::connect(upstream.address()).await.unwrap();
    raw.write("HEAD / HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
    let head = raw.read_head_response().await.unwrap();
    assert!(head.body.is_empty() && head.values("content-length").len() == 1);
    assert_eq!(raw.read_response().await.unwrap().status, 200);
}

#[tokio::test]
async fn raw_client_sends_fin_and_reset() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();

    let mut finished = RawClient::connect(address).await.unwrap();
    let (mut stream, _) = listener.accept().await.unwrap();
    finished.finish().await.unwrap();
    assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
    stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await.unwrap();
    assert_eq!(finished.read_response().await.unwrap().status, 204);

    let reset = RawClient::connect(address).await.unwrap();
    let (mut stream, _) = listener.accept().await.unwrap();
    reset.reset().unwrap();
    assert_eq!(stream.read(&mut [0]).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}
