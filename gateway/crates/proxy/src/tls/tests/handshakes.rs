//! Handshakes between the listener and upstream configurations.

use std::sync::Arc;

use rustls::server::Acceptor;
use rustls::{NamedGroup, ProtocolVersion};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::LazyConfigAcceptor;

use super::*;

async fn connected_sockets() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (client, accepted) = tokio::join!(TcpStream::connect(listener.local_addr().unwrap()), listener.accept());
    (client.unwrap(), accepted.unwrap().0)
}

/// rustls panics if two providers are compiled in and none is selected. This test builds every
/// configuration in one process, alongside a third-party client.
#[tokio::test]
async fn configurations_need_no_default_provider() {
    let files = TlsFiles::new();
    files.write_cert("client", &files.authority.issue(&["gateway"]));
    let mtls_listener = ListenerTlsOptions { client_ca: Some(files.path("ca.pem")), ..files.listener() };
    let mtls_upstream = UpstreamTlsOptions {
        cert: Some(files.path("client.pem")),
        key: Some(files.path("client.key")),
        ..files.upstream()
    };
    for listener in [files.listener(), mtls_listener] {
        for upstream in [files.upstream(), mtls_upstream.clone()] {
            let (listener, _) = ListenerTls::load(&listener).unwrap();
            let (upstream, _) = UpstreamTls::load(&upstream).unwrap();
            let (client, server) = connected_sockets().await;
            let (client, server) =
                tokio::join!(upstream.connect(client, "localhost", &[b"http/1.1"]), listener.accept(server));
            let (client, server) = (client.unwrap(), server.unwrap());
            let ((_, client_tls), (_, server_tls)) = (client.get_ref(), server.get_ref());
            assert_eq!(client_tls.protocol_version(), Some(ProtocolVersion::TLSv1_3));
            assert_eq!(server_tls.alpn_protocol(), Some(&b"http/1.1"[..]));
        }
    }
    // Without a custom CA the system roots apply, and this machine may have none.
    let system = UpstreamTls::load(&UpstreamTlsOptions { ca: None, ..files.upstream() });
    assert!(
        system.is_ok() || system.is_err_and(|diagnostic| diagnostic.message.contains("no certificate authorities"))
    );
    reqwest::Client::builder().build().expect("reqwest client should build");
    assert!(rustls::crypto::CryptoProvider::get_default().is_none(), "no default provider should be installed");
}

#[tokio::test]
async fn upstream_is_offered_p384_last() {
    let (upstream, _) = UpstreamTls::load(&TlsFiles::new().upstream()).unwrap();
    let (client, server) = connected_sockets().await;
    let (_, groups) = tokio::join!(upstream.connect(client, "localhost", &[b"http/1.1"]), async {
        let handshake = LazyConfigAcceptor::new(Acceptor::default(), server).await.unwrap();
        handshake.client_hello().named_groups().unwrap().to_vec()
    });
    assert!(groups.contains(&NamedGroup::X25519) && groups.last() == Some(&NamedGroup::secp384r1), "{groups:?}");
}

#[tokio::test]
async fn unsupported_alpn_fails_handshake() {
    let files = TlsFiles::new();
    let (listener, _) = ListenerTls::load(&files.listener()).unwrap();
    let (upstream, _) = UpstreamTls::load(&files.upstream()).unwrap();
    let (client, server) = connected_sockets().await;
    let (client, server) = tokio::join!(upstream.connect(client, "localhost", &[b"spdy/3"]), listener.accept(server));
    assert!(client.is_err() && server.is_err());
}

#[tokio::test(start_paused = true)]
async fn handshake_times_out() {
    let files = TlsFiles::new();
    let (listener, _) = ListenerTls::load(&files.listener()).unwrap();
    let (_silent, server) = connected_sockets().await;
    let error = listener.accept(server).await.unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::TimedOut);
}

/// Resumption would skip verification of the client certificate.
#[tokio::test]
async fn client_auth_disables_session_resumption() {
    for (client_auth, expect_resumed) in [(false, true), (true, false)] {
        let files = TlsFiles::new();
        let client_ca = client_auth.then(|| files.path("ca.pem"));
        let (listener, _) = ListenerTls::load(&ListenerTlsOptions { client_ca, ..files.listener() }).unwrap();
        let (upstream, _) = UpstreamTls::load(&files.upstream()).unwrap();
        let mut kinds = Vec::new();
        for _ in 0..2 {
            let (client, server) = connected_sockets().await;
            let (client, server) =
                tokio::join!(upstream.connect(client, "localhost", &[b"http/1.1"]), listener.accept(server));
            let (mut client, mut server) = (client.unwrap(), server.unwrap());
            // Tickets follow the handshake. Reading a byte ensures that the client has processed them.
            server.write_all(b"x").await.unwrap();
            server.flush().await.unwrap();
            client.read_exact(&mut [0]).await.unwrap();
            let (_, server_tls) = server.get_ref();
            kinds.push(server_tls.handshake_kind());
        }
        assert_eq!(kinds[1] == Some(rustls::HandshakeKind::Resumed), expect_resumed, "{kinds:?}");
    }
}

#[test]
fn early_data_is_disabled() {
    let files = TlsFiles::new();
    let (listener, _) = ListenerTls::load(&files.listener()).unwrap();
    let (upstream, _) = UpstreamTls::load(&files.upstream()).unwrap();
    assert_eq!(listener.0.current().max_early_data_size, 0);
    assert!(!Arc::clone(&upstream.config.current()).enable_early_data);
}
