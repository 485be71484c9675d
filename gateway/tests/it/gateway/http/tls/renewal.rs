//! Certificate renewal under load.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use oncekey_testkit::CountingUpstream;
use oncekey_testkit::tls::TlsProxy;
use tokio::task::JoinSet;

use super::*;
use crate::gateway::harness::{UPSTREAM_FROM_SETTINGS, order, setup};

const CLIENTS: usize = 4;
const RENEWALS: usize = 50;

/// Opens a connection per request, so that handshakes overlap with every step of a renewal.
async fn send_until(
    done: Arc<AtomicBool>,
    address: std::net::SocketAddr,
    connector: TestConnector,
    number: usize,
) -> usize {
    let mut sent = 0;
    while !done.load(Ordering::Relaxed) || sent == 0 {
        let key = format!("k-{number}-{sent}");
        let response = Client::over_tls(address, connector.clone()).call(&order(&key)).await;
        assert_eq!(response.expect("request should succeed").status, 201);
        sent += 1;
    }
    sent
}

/// Returns the certificate presented to a new connection.
async fn served_certificate(gateway: &Gateway, connector: &TestConnector) -> Vec<u8> {
    let stream = tokio::net::TcpStream::connect(gateway.address).await.expect("connect");
    let stream = connector.connect(stream).await.expect("TLS handshake");
    let (_, session) = stream.get_ref();
    session.peer_certificates().expect("server certificate")[0].to_vec()
}

/// Replaces the certificate and reloads the gateway.
async fn renew(gateway: &mut Gateway, certs: &TlsFixture, connector: &TestConnector) {
    let issued = certs.authority.issue(&["localhost"]);
    certs.write_cert("server", &issued);
    gateway.reload(&certs.listener_settings()).await;
    assert_eq!(served_certificate(gateway, connector).await, issued.chain()[0].to_vec());
}

#[tokio::test]
#[ignore = "slow"]
async fn renewal_does_not_fail_requests() {
    let certs = TlsFixture::new();
    let (upstream, mut gateway) = setup(&certs.listener_settings()).await;
    let done = Arc::new(AtomicBool::new(false));
    let mut clients = JoinSet::new();
    for number in 0..CLIENTS {
        // Force full handshakes, because resumption skips the certificate.
        clients.spawn(send_until(Arc::clone(&done), gateway.address, certs.connector().without_resumption(), number));
    }
    let connector = certs.connector().without_resumption();
    for _ in 0..RENEWALS {
        renew(&mut gateway, &certs, &connector).await;
    }
    done.store(true, Ordering::Relaxed);
    let sent: usize = clients.join_all().await.iter().sum();
    assert_eq!(upstream.total() as usize, sent);

    // Negative control: an untrusted certificate does fail requests.
    certs.write_cert("server", &TestCa::new("another root").issue(&["localhost"]));
    gateway.reload(&certs.listener_settings()).await;
    Client::over_tls(gateway.address, connector).call(&order("k")).await.expect_err("an unknown authority");
    gateway.stop().await;
}

#[tokio::test]
async fn invalid_renewal_keeps_old_certificate() {
    let certs = TlsFixture::new();
    let (_upstream, mut gateway) = setup(&certs.listener_settings()).await;
    let connector = certs.connector().without_resumption();
    let before = served_certificate(&gateway, &connector).await;
    // Replace the certificate but not its private key, as in a half-finished renewal.
    certs.write("server.pem", &certs.authority.issue(&["localhost"]).cert);
    let (reloaded, log) = gateway.try_reload(&certs.listener_settings()).await;
    assert!(!reloaded);
    assert!(
        log.iter().any(|line| line.contains("tls.key: ") && line.contains("does not match the certificate")),
        "{log:?}"
    );
    assert_eq!(served_certificate(&gateway, &connector).await, before);
    renew(&mut gateway, &certs, &connector).await;
    gateway.stop().await;
}

#[tokio::test]
async fn reload_can_switch_to_tls_upstream() {
    let certs = TlsFixture::new();
    let upstream = CountingUpstream::start().await;
    let plain = format!("upstream = \"{}\"\n", upstream.url());
    let mut gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &plain).await;
    assert_eq!(gateway.send(&order("a")).await.status, 201);
    let config = TestCa::server_config(&certs.authority.issue(&["localhost"]), None);
    let tls_proxy = TlsProxy::start(upstream.address(), config).await;
    let tls_config = format!("upstream = \"{}\"\n{}", tls_proxy.local_url(), certs.upstream_settings());
    gateway.reload(&tls_config).await;
    assert_eq!(gateway.send(&order("b")).await.status, 201);
    assert_eq!((tls_proxy.handshakes(), upstream.total()), (1, 2));

    // A missing file rejects the whole reload.
    let (reloaded, _) = gateway.try_reload(&tls_config.replace("ca.pem", "absent.pem")).await;
    assert!(!reloaded);
    assert_eq!(gateway.send(&order("c")).await.status, 201);

    // Enabling TLS on the listener requires a restart.
    let (reloaded, log) = gateway.try_reload(&format!("{tls_config}{}", certs.listener_settings())).await;
    assert!(reloaded && log.iter().any(|line| line.contains("tls.cert, tls.key")), "{log:?}");
    assert_eq!(gateway.send(&order("d")).await.status, 201);
    gateway.stop().await;
}
