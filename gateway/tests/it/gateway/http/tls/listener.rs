//! The TLS listener: interoperability, ALPN and connection close.

use std::io::ErrorKind;
use std::process::Command;

use oncekey_testkit::{Http2Client, RawClient};

use super::*;
use crate::gateway::harness::{order, raw_order, setup};
use crate::server::blocking;

#[tokio::test]
#[ignore = "needs curl"]
async fn curl_gets_replay_over_tls12_and_tls13() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.listener_settings()).await;
    for version in ["1.2", "1.3"] {
        let mut outputs = Vec::new();
        for _ in 0..2 {
            let url = format!("https://localhost:{}/orders", gateway.address.port());
            let mut curl = Command::new("curl");
            curl.args(["--silent", "--show-error", "--fail-with-body", "--ipv4", "--dump-header", "-", &url]);
            curl.arg("--cacert").arg(certs.path("ca.pem"));
            curl.args([&format!("--tlsv{version}"), "--tls-max", version, "--data", "{}"]);
            curl.args(["--write-out", "over %{http_version}"]);
            curl.args(["--header", "X-Account-Id: acc-1", "--header", &format!("Idempotency-Key: curl-{version}")]);
            let output = blocking(move || curl.output()).await.expect("run curl");
            assert!(output.status.success(), "{version}: {}", String::from_utf8_lossy(&output.stderr));
            outputs.push(String::from_utf8(output.stdout).expect("UTF-8").to_ascii_lowercase());
        }
        assert!(outputs.iter().all(|output| output.ends_with("over 2")), "{outputs:?}");
        assert!(!outputs[0].contains("idempotent-replayed") && outputs[1].contains("idempotent-replayed: true"));
        assert_eq!(upstream.executions("acc-1", &format!("curl-{version}")), 1);
    }
    let proto = upstream.requests()[0].headers.get("x-forwarded-proto").cloned();
    assert_eq!(proto.as_ref().map(http::HeaderValue::as_bytes), Some(&b"https"[..]));
    gateway.stop().await;
}

/// Without TLS, the gateway could not tell this redirect from one that asks for `https`.
#[tokio::test]
async fn redirect_to_the_own_url_is_replayed() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.listener_settings()).await;
    let location = format!("Location: https://{}/orders", gateway.address);
    let request = order("k").header("x-test-status", "307").header("x-test-header", &location);
    for is_replay in [false, true] {
        let response = tls_client(&gateway, &certs.connector()).call(&request).await.expect("response");
        assert_eq!((response.status.as_u16(), response.is_replay()), (307, is_replay));
    }
    assert_eq!(upstream.requests()[0].headers["host"], gateway.address.to_string());
    gateway.stop().await;
}

/// Sends a request and prints the status, using only the standard library.
const PYTHON_CLIENT: &str = "
import ssl, sys, urllib.request
url, authority = sys.argv[1:]
context = ssl.create_default_context(cafile=authority)
context.verify_flags |= ssl.VERIFY_X509_STRICT
headers = {'X-Account-Id': 'acc-1', 'Idempotency-Key': 'python'}
with urllib.request.urlopen(urllib.request.Request(url, b'{}', headers), context=context) as response:
    print(response.status, response.headers.get('Idempotent-Replayed'), response.read() != b'')
";

#[tokio::test]
async fn python_strict_verification_succeeds() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.listener_settings()).await;
    for expected in ["201 None True\n", "201 true True\n"] {
        let mut python = Command::new("python3");
        python.args(["-c", PYTHON_CLIENT, &format!("https://localhost:{}/orders", gateway.address.port())]);
        python.arg(certs.path("ca.pem"));
        let output = blocking(move || python.output()).await.expect("run python3");
        assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{output:?}");
    }
    assert_eq!(upstream.executions("acc-1", "python"), 1);
    gateway.stop().await;
}

#[tokio::test]
async fn failed_server_verification_sends_nothing() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.listener_settings()).await;
    let untrusted = TestCa::new("another root").connector("localhost");
    tls_client(&gateway, &untrusted).call(&order("k")).await.expect_err("an unknown authority");
    tls_client(&gateway, &certs.authority.connector("other.example"))
        .call(&order("k"))
        .await
        .expect_err("a wrong name");
    assert_eq!(upstream.total(), 0);
    gateway.stop().await;
}

#[tokio::test]
async fn plaintext_request_is_rejected() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.listener_settings()).await;
    let mut plain = gateway.raw().await;
    plain.write(raw_order("k", &[])).await.expect("send");
    plain.read_response().await.expect_err("plaintext should get no HTTP response");
    assert_eq!(upstream.total(), 0);
    gateway.stop().await;
}

#[tokio::test]
async fn half_closed_client_gets_response_and_close_notify() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.listener_settings()).await;
    let mut client = raw_tls_client(&gateway, &certs.connector()).await;
    client.write(raw_order("k", &["X-Test-Gate: g"])).await.expect("send");
    client.finish().await.expect("half-close");
    upstream.wait_for_requests(1).await;
    upstream.open_gate("g");
    assert_eq!(client.read_response().await.expect("response").status, 201);
    // Without a close_notify this would be an error.
    assert_eq!(client.read_to_end().await.expect("clean close"), b"");
    gateway.stop().await;
}

#[tokio::test]
async fn rejected_body_after_pipelining_closes_cleanly() {
    let certs = TlsFixture::new();
    let settings = format!("{}[defaults]\nmax_request_size = \"8KiB\"\n", certs.listener_settings());
    let (_upstream, gateway) = setup(&settings).await;
    let mut client = raw_tls_client(&gateway, &certs.connector()).await;
    client.write([raw_order("a", &[]), raw_order("b", &[])].concat()).await.expect("send");
    for _ in 0..2 {
        assert_eq!(client.read_response().await.expect("response").status, 201);
    }
    let length = 1024 * 1024;
    let head = format!(
        "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: acc-1\r\nIdempotency-Key: c\r\nContent-Length: {length}\r\n\r\n"
    );
    client.write(head).await.expect("send");
    client.write(vec![b'x'; length]).await.expect("gateway should drain the body");
    assert_eq!(client.read_response().await.expect("response").status, 413);
    client.read_to_end().await.expect("clean close");
    gateway.stop().await;
}

#[tokio::test]
async fn alpn_selects_multiplexed_http2() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.listener_settings()).await;
    let client = Http2Client::over_tls(gateway.address, &certs.connector()).await.expect("negotiate HTTP/2");
    let gated = order("a").header("x-test-gate", "g");
    let first = client.call(&gated);
    let second = async {
        upstream.wait_for_requests(1).await;
        let response = client.call(&order("b")).await;
        upstream.open_gate("g");
        response
    };
    let (first, second) = tokio::join!(first, second);
    for response in [first, second] {
        assert_eq!(response.expect("response").status, 201);
    }
    assert!(client.call(&order("a")).await.expect("response").is_replay());
    assert_eq!(upstream.total(), 2);
    assert_eq!(upstream.requests()[0].headers["x-forwarded-proto"], "https");
    // Shutdown sends GOAWAY and close_notify. The client's own GOAWAY may hit a closed socket.
    gateway.stop().await;
    let close_error = client.wait_for_close().await;
    let is_broken_pipe = |error: &h2::Error| error.get_io().is_some_and(|error| error.kind() == ErrorKind::BrokenPipe);
    assert!(close_error.as_ref().is_none_or(|error| error.is_go_away() || is_broken_pipe(error)), "{close_error:?}");
}

/// An HTTP/1.0 response of unknown length is delimited by the connection close.
#[tokio::test]
async fn close_delimited_response_resets_only_if_truncated() {
    let certs = TlsFixture::new();
    let (_upstream, gateway) = setup(&certs.listener_settings()).await;
    for (cut, complete) in [("", true), ("X-Test-Cut-After: 20000\r\nX-Test-Cut: fin\r\n", false)] {
        let mut client = raw_tls_client(&gateway, &certs.connector()).await;
        let request = format!(
            "GET /long HTTP/1.0\r\nHost: a\r\nX-Test-Body-Bytes: 100000\r\nX-Test-Framing: chunked\r\n{cut}\r\n"
        );
        client.write(request).await.expect("send");
        let read = client.read_to_end().await;
        if complete {
            assert!(read.expect("clean close").len() > 100_000);
        } else {
            assert_eq!(read.expect_err("connection should be reset").kind(), ErrorKind::ConnectionReset);
        }
    }
    gateway.stop().await;
}

#[tokio::test]
async fn pending_handshake_does_not_delay_shutdown() {
    let certs = TlsFixture::new();
    let (_upstream, gateway) = setup(&certs.listener_settings()).await;
    let mut silent = RawClient::connect(gateway.address).await.expect("connect");
    // Serving a later connection shows that the silent one has been accepted.
    assert_eq!(tls_client(&gateway, &certs.connector()).call(&order("k")).await.expect("response").status, 201);
    gateway.stop().await;
    assert_eq!(silent.read_to_end().await.expect("connection should close"), b"");
}

#[tokio::test]
async fn alpn_falls_back_to_http1() {
    let certs = TlsFixture::new();
    let (_upstream, gateway) = setup(&certs.listener_settings()).await;
    let is_served = async |offered: &[&[u8]]| {
        let result = tls_client(&gateway, &certs.connector().with_alpn(offered)).call(&order("k")).await;
        result.is_ok_and(|response| response.status == 201)
    };
    assert!(is_served(&[b"http/1.1"]).await);
    assert!(is_served(&[]).await);
    assert!(!is_served(&[b"acme-tls/1"]).await);
    gateway.stop().await;
}

#[tokio::test]
async fn stalled_handshake_makes_room_at_the_connection_limit() {
    let certs = TlsFixture::new();
    let (_upstream, gateway) = setup(&format!("max_connections = 1\n{}", certs.listener_settings())).await;
    // Together, the timeouts of these handshakes would outlast the client's.
    let _stalled = futures_util::future::join_all([(); 7].map(|()| gateway.raw())).await;
    assert_eq!(tls_client(&gateway, &certs.connector()).call(&order("k")).await.expect("response").status, 201);
    gateway.stop().await;
}
