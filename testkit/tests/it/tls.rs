//! The TLS proxy and test certificates.

use oncekey_testkit::tls::{TestCa, TlsProxy};
use oncekey_testkit::{Client, CountingUpstream, RawClient, TestRequest};

const REQUEST: &str = "GET / HTTP/1.1\r\nHost: a\r\nX-Test-Framing: close\r\n\r\n";

#[tokio::test]
async fn sends_close_notify_unless_disabled() {
    let authority = TestCa::new("root");
    let upstream = CountingUpstream::start().await;
    let config = TestCa::server_config(&authority.issue(&["localhost"]), None);
    let proxy = TlsProxy::start(upstream.address(), config).await;
    let connector = authority.connector("localhost");
    for truncated in [false, true] {
        if truncated {
            proxy.skip_close_notify();
        }
        let mut client = RawClient::connect_tls(proxy.address(), &connector).await.expect("TLS is established");
        client.write(REQUEST).await.expect("write should succeed");
        let result = client.read_to_end().await;
        assert_eq!(result.is_err(), truncated, "{result:?}");
    }
    assert_eq!(proxy.handshakes(), 2);
    assert_eq!(proxy.resumed(), 1, "the second connection should resume the session");
    assert_eq!(upstream.total(), 2);
}

#[tokio::test]
async fn verifies_client_and_server_certificates() {
    let authority = TestCa::new("root");
    let upstream = CountingUpstream::start().await;
    let clients = TestCa::new("clients");
    let config = TestCa::server_config(&authority.issue(&["localhost"]), Some(&clients));
    let proxy = TlsProxy::start(upstream.address(), config).await;
    let valid = clients.issue(&["a"]);
    let get = async |connector| Client::over_tls(proxy.address(), connector).call(&TestRequest::get("/")).await;
    get(authority.connector_with_cert(&valid, "localhost")).await.unwrap();

    let expired = clients.issue_expired(&["a"]);
    let untrusted = TestCa::new("clients").issue(&["a"]);
    for (case, connector) in [
        ("expired client certificate", authority.connector_with_cert(&expired, "localhost")),
        ("untrusted client certificate", authority.connector_with_cert(&untrusted, "localhost")),
        ("no client certificate", authority.connector("localhost")),
        ("wrong server name", authority.connector_with_cert(&valid, "other.example")),
        ("untrusted server certificate", TestCa::new("root").connector_with_cert(&valid, "localhost")),
    ] {
        assert!(get(connector).await.is_err(), "{case}");
    }
    assert_eq!(upstream.total(), 1);
}
