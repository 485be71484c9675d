//! Upstream TLS: error classification, connection reuse and ALPN.
//!
//! In TLS 1.3, the client finishes its handshake before the server checks the client certificate. A
//! rejection can therefore arrive either before or after the request is sent.

use std::assert_matches;

use oncekey_testkit::tls::rustls::{ServerConfig, ServerConnection};
use oncekey_testkit::tls::{TestCa, TlsProxy};
use oncekey_testkit::{CountingUpstream, TempDir};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::tls::{UpstreamTls, UpstreamTlsOptions};

struct TlsFixture {
    authority: TestCa,
    directory: TempDir,
}

impl TlsFixture {
    fn new() -> Self {
        Self { authority: TestCa::new("root"), directory: oncekey_testkit::scratch_dir().unwrap() }
    }

    /// Returns a server configuration that requires a client certificate, which the gateway lacks.
    fn mtls_server(&self) -> ServerConfig {
        TestCa::server_config(&self.authority.issue(&["localhost"]), Some(&TestCa::new("clients")))
    }

    fn server(&self, protocols: &[&[u8]]) -> ServerConfig {
        let mut config = TestCa::server_config(&self.authority.issue(&["localhost"]), None);
        config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
        config
    }

    fn client(&self, port: u16, http: HttpVersion) -> Fixture {
        let ca = self.directory.path().join("ca.pem");
        std::fs::write(&ca, self.authority.pem()).unwrap();
        let config =
            UpstreamTlsOptions { ca: Some(ca), cert: None, key: None, server_name: Some("localhost".to_owned()) };
        let (tls, _) = UpstreamTls::load(&config).unwrap();
        let authority = format!("127.0.0.1:{port}");
        Fixture::with_options(&authority, |options| {
            options.endpoints = vec![Endpoint::Tcp { authority: authority.parse().unwrap(), tls: Some(Arc::new(tls)) }];
            options.http = http;
        })
    }
}

/// Runs a TLS 1.3 server handshake until the client considers it complete.
async fn start_handshake(stream: &mut TcpStream, config: ServerConfig) -> ServerConnection {
    let mut tls = ServerConnection::new(Arc::new(config)).unwrap();
    while tls.is_handshaking() && !tls.wants_write() {
        read_tls_records(stream, &mut tls).await.unwrap();
    }
    write_tls_records(stream, &mut tls).await;
    tls
}

async fn read_tls_records(
    stream: &mut TcpStream,
    tls: &mut ServerConnection,
) -> Result<(), oncekey_testkit::tls::rustls::Error> {
    let mut buffer = vec![0; 4096];
    let length = stream.read(&mut buffer).await.unwrap();
    assert!(length > 0, "client closed during the handshake");
    let mut received = &buffer[..length];
    while !received.is_empty() {
        tls.read_tls(&mut received).unwrap();
        tls.process_new_packets()?;
    }
    Ok(())
}

async fn write_tls_records(stream: &mut TcpStream, tls: &mut ServerConnection) {
    let mut bytes = Vec::new();
    while tls.wants_write() {
        tls.write_tls(&mut bytes).unwrap();
    }
    stream.write_all(&bytes).await.unwrap();
}

/// Continues the handshake until it fails for lack of a client certificate, then sends the alert.
async fn reject_client(mut stream: TcpStream, mut tls: ServerConnection) {
    while read_tls_records(&mut stream, &mut tls).await.is_ok() {}
    write_tls_records(&mut stream, &mut tls).await;
    stream.shutdown().await.unwrap();
}

/// Waits until `count` unread bytes are available.
async fn wait_for_bytes(stream: &TcpStream, count: usize) {
    let mut bytes = vec![0; count];
    while stream.peek(&mut bytes).await.unwrap() < count {
        tokio::task::yield_now().await;
    }
}

/// The size of a request body. It far exceeds the client's handshake messages, so receiving this many
/// bytes proves that the client has started to send the request.
const REQUEST_SIZE: usize = 16 * 1024;

#[tokio::test]
async fn client_auth_failure_after_sending_is_unknown() {
    let tls_fixture = TlsFixture::new();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let fixture = tls_fixture.client(listener.local_addr().unwrap().port(), HttpVersion::Http1);
    let server = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let tls = start_handshake(&mut stream, tls_fixture.mtls_server()).await;
        wait_for_bytes(&stream, REQUEST_SIZE).await;
        reject_client(stream, tls).await;
    };
    let mut request = unprotected_request(Method::POST, RequestBody::whole(vec![b'x'; REQUEST_SIZE].into()));
    request.extensions_mut().insert(start_execution().await.attempt);
    let (sent, ()) = tokio::join!(fixture.send(request), with_timeout(server));
    let error = sent.err().unwrap();
    assert_matches!(error, UpstreamError::Interrupted(_));
}

#[tokio::test]
async fn client_auth_failure_before_sending_is_not_executed() {
    let tls_fixture = TlsFixture::new();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let fixture = tls_fixture.client(listener.local_addr().unwrap().port(), HttpVersion::Http1);
    let server = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let tls = start_handshake(&mut stream, tls_fixture.mtls_server()).await;
        reject_client(stream, tls).await;
        // The client retries an unsent request on a new connection. Close the listener so that this
        // retry fails at once instead of waiting for a handshake.
        drop(listener);
    };
    let transport = &fixture.upstream.0.balancer.replicas().await.transports[0];
    let deadline = tokio::time::Instant::now() + TEST_TIMEOUT;
    let (connection, ()) =
        with_timeout(async { tokio::join!(transport.acquire(HttpVersion::Http1, None, deadline), server) }).await;
    let connection = connection.expect("client handshake should complete");
    let ReadyConnection::Http1(sender) = &connection else { panic!("expected an HTTP/1.1 connection") };
    wait_for(|| sender.is_closed()).await;
    assert!(is_not_sent(fixture.send_keyed_on(connection).await));
}

#[tokio::test]
async fn connection_is_not_reused_after_close_notify() {
    let tls_fixture = TlsFixture::new();
    let (plain, opened) = count_connections(|mut peer| async move {
        peer.read_message().await;
        peer.send("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok").await;
    })
    .await;
    let proxy = TlsProxy::start(plain, tls_fixture.server(&[])).await;
    let fixture = tls_fixture.client(proxy.address().port(), HttpVersion::Auto);
    for number in 1..=20 {
        read_body(fixture.send_keyed().await.expect("request should succeed")).await.unwrap();
        wait_for(|| fixture.transport().http1_idle.any.all_closed()).await;
        assert_eq!(opened.load(Ordering::Relaxed), number);
    }
}

#[tokio::test]
async fn reuses_connections_and_resumes_sessions() {
    let tls_fixture = TlsFixture::new();
    let http1_upstream = CountingUpstream::start().await;
    let proxy = TlsProxy::start(http1_upstream.address(), tls_fixture.server(&[b"http/1.1"])).await;
    let fixture = tls_fixture.client(proxy.address().port(), HttpVersion::Auto);
    // The idle timeout is one second.
    for (idle_ms, total_handshakes) in [(0, 1), (999, 1), (1000, 2)] {
        fixture.clock.advance(Duration::from_millis(idle_ms));
        body_of(fixture.send_keyed()).await.unwrap();
        assert_eq!(proxy.handshakes(), total_handshakes);
    }
    assert_eq!(proxy.resumed(), 1, "the second connection resumes the session");
    assert_eq!(http1_upstream.total(), 3);
}

#[tokio::test]
async fn alpn_selects_version_unless_configured() {
    let tls_fixture = TlsFixture::new();
    let (http1_upstream, http2_upstream) = (CountingUpstream::start().await, CountingUpstream::start_http2().await);
    for (supported, setting, expected) in [
        (&[&b"h2"[..], b"http/1.1"][..], HttpVersion::Auto, Some("h2")),
        (&[b"http/1.1"], HttpVersion::Auto, Some("http/1.1")),
        (&[], HttpVersion::Auto, None),
        (&[b"h2", b"http/1.1"], HttpVersion::Http1, Some("http/1.1")),
        (&[b"h2", b"http/1.1"], HttpVersion::Http2, Some("h2")),
    ] {
        let backend = if expected == Some("h2") { &http2_upstream } else { &http1_upstream };
        let proxy = TlsProxy::start(backend.address(), tls_fixture.server(supported)).await;
        let response = tls_fixture.client(proxy.address().port(), setting).send_keyed().await.unwrap();
        assert_eq!(response.status(), 201, "{supported:?} {setting:?}");
        assert_eq!(proxy.last_alpn().as_deref(), expected.map(str::as_bytes), "{supported:?} {setting:?}");
    }
    // If the required version is unsupported, the request is not sent.
    for supported in [&[&b"http/1.1"[..]][..], &[]] {
        let proxy = TlsProxy::start(http1_upstream.address(), tls_fixture.server(supported)).await;
        assert!(is_not_sent(tls_fixture.client(proxy.address().port(), HttpVersion::Http2).send_keyed().await));
    }
    assert_eq!((http1_upstream.total(), http2_upstream.total()), (3, 2));
}
