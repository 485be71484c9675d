//! The `client-cert` scope source.

use oncekey_testkit::tls::rcgen::{CertificateParams, DnType, SanType};
use oncekey_testkit::{Http2Client, TestRequest, TestResponse};

use super::*;
use crate::gateway::harness::{assert_problem, setup};

impl TlsFixture {
    /// Returns settings that request client certificates and take the scope from `sources`.
    fn client_cert_config(&self, sources: &str) -> String {
        let ca = self.path_setting("client_ca", "ca.pem");
        format!("{}{ca}[defaults]\nscope = {sources}\n", self.listener_settings())
    }

    /// Issues a client certificate and returns a connector that presents it.
    fn issue_client(&self, configure: impl FnOnce(&mut CertificateParams)) -> TestConnector {
        let issued = self.authority.issue_with(&[], configure);
        self.authority.connector_with_cert(&issued, "localhost")
    }
}

fn order(key: &str) -> TestRequest {
    TestRequest::post("/orders").key(key).json(r#"{"amount":1200}"#)
}

async fn send(gateway: &Gateway, connector: &TestConnector, request: &TestRequest) -> TestResponse {
    tls_client(gateway, connector).call(request).await.expect("response")
}

fn uri(text: &str) -> impl FnOnce(&mut CertificateParams) {
    let name = SanType::URI(text.try_into().expect("ASCII"));
    |params| params.subject_alt_names = vec![name]
}

fn common_name(text: &str) -> impl FnOnce(&mut CertificateParams) {
    move |params| params.distinguished_name.push(DnType::CommonName, text)
}

#[tokio::test]
async fn certificate_scope_separates_clients_and_survives_renewal() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.client_cert_config(r#"["client-cert"]"#)).await;
    let (first, second) = (certs.issue_client(uri("spiffe://shop/a")), certs.issue_client(common_name("b, O=shop")));
    for client in [&first, &second] {
        let response = send(&gateway, client, &order("k")).await;
        assert_eq!((response.status.as_u16(), response.is_replay()), (201, false));
    }
    let renewed = certs.issue_client(uri("spiffe://shop/a"));
    assert!(send(&gateway, &renewed, &order("k")).await.is_replay());
    let http2 = Http2Client::over_tls(gateway.address, &renewed).await.expect("negotiate HTTP/2");
    assert!(http2.call(&order("k")).await.expect("response").is_replay());
    assert_eq!(upstream.total(), 2);

    let records = gateway.admin_get("/api/v1/records").await.json();
    let mut scopes: Vec<_> = records["records"]
        .as_array()
        .expect("array")
        .iter()
        .map(|record| (record["scope_source"].as_str().unwrap_or(""), record["scope"].as_str().unwrap_or("")))
        .collect();
    scopes.sort_unstable();
    assert_eq!(scopes, [("client-cert", "dn:CN=b\\, O=shop"), ("client-cert", "uri:spiffe://shop/a")]);
    gateway.stop().await;
}

#[tokio::test]
async fn missing_certificate_falls_back_to_next_source() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.client_cert_config(r#"["client-cert", "header:X-Account-Id"]"#)).await;
    let anonymous = certs.connector();
    // Headers cannot stand in for a certificate.
    let forged = order("k").header("client-cert", "uri:spiffe://shop/a").header("x-forwarded-client-cert", "URI=a");
    let missing = send(&gateway, &anonymous, &forged).await;
    assert_problem(&missing, 400, "scope-missing");
    assert!(missing.json()["detail"].as_str().is_some_and(|detail| detail.contains("client-cert")));
    let nameless = certs.issue_client(|_| {});
    assert_eq!(send(&gateway, &nameless, &order("k")).await.problem(), Some("scope-missing"));
    assert_eq!(upstream.total(), 0);
    // A header scope never collides with a certificate scope.
    let certified = certs.issue_client(uri("spiffe://shop/a"));
    assert_eq!(send(&gateway, &certified, &order("k").scope("acc-1")).await.status, 201);
    let by_header = send(&gateway, &anonymous, &order("k").scope("uri:spiffe://shop/a")).await;
    assert_eq!((by_header.status.as_u16(), by_header.is_replay()), (201, false));
    gateway.stop().await;
}

#[tokio::test]
async fn certificates_that_differ_in_a_later_name_have_separate_scopes() {
    let certs = TlsFixture::new();
    let (_upstream, gateway) = setup(&certs.client_cert_config(r#"["client-cert"]"#)).await;
    // With the long name, the identity exceeds the limit of a scope.
    for first in ["spiffe://shop".to_owned(), "a".repeat(300)] {
        for (second, is_replay) in [("spiffe://shop/a", false), ("spiffe://shop/b", false), ("spiffe://shop/a", true)] {
            let names = [first.as_str(), second].map(|name| SanType::URI(name.try_into().expect("ASCII")));
            let client = certs.issue_client(|params| params.subject_alt_names = names.into());
            let response = send(&gateway, &client, &order("k")).await;
            assert_eq!((response.status.as_u16(), response.is_replay()), (201, is_replay), "{first} {second}");
        }
    }
    gateway.stop().await;
}

#[tokio::test]
async fn invalid_certificate_closes_connection() {
    let certs = TlsFixture::new();
    let (upstream, gateway) = setup(&certs.client_cert_config(r#"["client-cert", "header:X-Account-Id"]"#)).await;
    // This authority has the trusted one's name, but another key.
    let untrusted = TestCa::new("Test CA").issue_with(&[], uri("spiffe://shop/a"));
    let expired = certs.authority.issue_expired(&["a"]);
    for issued in [untrusted, expired] {
        let connector = certs.authority.connector_with_cert(&issued, "localhost");
        tls_client(&gateway, &connector).call(&order("k").scope("acc-1")).await.expect_err("handshake should fail");
    }
    assert_eq!(upstream.total(), 0);
    gateway.stop().await;
}
