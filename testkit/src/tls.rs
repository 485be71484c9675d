//! Test certificates, TLS configurations and a TLS-terminating proxy.

mod proxy;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

pub use rcgen;
pub use rustls;

pub use self::proxy::TlsProxy;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, KeyUsagePurpose};

fn provider() -> Arc<CryptoProvider> {
    Arc::new(aws_lc_rs::default_provider())
}

/// A self-signed certificate authority.
#[derive(Debug)]
pub struct TestCa(CertifiedIssuer<'static, KeyPair>);

/// A certificate and its private key, in PEM.
#[derive(Clone, Debug)]
pub struct IssuedCert {
    /// The certificate, optionally followed by its chain.
    pub cert: String,
    /// The private key.
    pub key: String,
}

impl TestCa {
    /// Creates a CA with a new key.
    ///
    /// # Panics
    /// If key generation fails.
    pub fn new(name: &str) -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate().expect("key generation should succeed");
        Self(CertifiedIssuer::self_signed(params, key).expect("certificate parameters should be valid"))
    }

    /// Returns the CA certificate in PEM format.
    pub fn pem(&self) -> String {
        self.0.pem()
    }

    /// Issues a server or client certificate for the given DNS names and IP addresses.
    pub fn issue(&self, names: &[&str]) -> IssuedCert {
        self.issue_with(names, |_| {})
    }

    /// Issues a certificate with custom parameters.
    ///
    /// # Panics
    /// If the names or parameters are invalid.
    pub fn issue_with(&self, names: &[&str], configure: impl FnOnce(&mut CertificateParams)) -> IssuedCert {
        let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
        let mut params = CertificateParams::new(names).expect("names should be valid");
        params.distinguished_name = rcgen::DistinguishedName::new();
        // Strict clients, including recent Python versions, require this extension.
        params.use_authority_key_identifier_extension = true;
        configure(&mut params);
        let key = KeyPair::generate().expect("key generation should succeed");
        let cert = params.signed_by(&key, &self.0).expect("certificate parameters should be valid");
        IssuedCert { cert: cert.pem(), key: key.serialize_pem() }
    }

    /// Issues an expired certificate.
    pub fn issue_expired(&self, names: &[&str]) -> IssuedCert {
        self.issue_with(names, |params| {
            params.not_before = rcgen::date_time_ymd(2020, 1, 1);
            params.not_after = rcgen::date_time_ymd(2021, 1, 1);
        })
    }

    fn roots(&self) -> RootCertStore {
        let mut roots = RootCertStore::empty();
        roots.add(self.0.der().clone()).expect("the CA certificate is a valid trust anchor");
        roots
    }

    /// Builds a server configuration that presents `issued`. If `client_ca` is set, clients must
    /// present a certificate from that CA.
    ///
    /// # Panics
    /// If the key does not match the certificate.
    pub fn server_config(issued: &IssuedCert, client_ca: Option<&Self>) -> ServerConfig {
        let builder = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .expect("the provider supports TLS 1.2 and 1.3");
        let builder = match client_ca {
            None => builder.with_no_client_auth(),
            Some(client_ca) => {
                let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(client_ca.roots()), provider());
                builder.with_client_cert_verifier(verifier.build().expect("the root store is not empty"))
            }
        };
        builder.with_single_cert(issued.chain(), issued.private_key()).expect("key should match the certificate")
    }

    /// Returns a connector that trusts this CA and expects the server name `name`.
    ///
    /// # Panics
    /// If `name` is invalid.
    pub fn connector(&self, name: &str) -> TestConnector {
        self.build_connector(name, None)
    }

    /// Like [`connector`](Self::connector), but also presents a client certificate.
    ///
    /// # Panics
    /// If `name` is invalid or the key does not match the certificate.
    pub fn connector_with_cert(&self, client: &IssuedCert, name: &str) -> TestConnector {
        self.build_connector(name, Some(client))
    }

    fn build_connector(&self, name: &str, client: Option<&IssuedCert>) -> TestConnector {
        let builder = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .expect("the provider supports TLS 1.2 and 1.3")
            .with_root_certificates(self.roots());
        let config = match client {
            None => builder.with_no_client_auth(),
            Some(client) => builder
                .with_client_auth_cert(client.chain(), client.private_key())
                .expect("key should match the certificate"),
        };
        let name = ServerName::try_from(name.to_owned()).expect("server name should be valid");
        TestConnector { config: Arc::new(config), name }
    }
}

impl IssuedCert {
    /// Writes `NAME.pem` and `NAME.key` to `directory` and returns their paths.
    pub fn write(&self, directory: &Path, name: &str) -> io::Result<(PathBuf, PathBuf)> {
        let (cert, key) = (directory.join(format!("{name}.pem")), directory.join(format!("{name}.key")));
        std::fs::write(&cert, &self.cert)?;
        std::fs::write(&key, &self.key)?;
        Ok((cert, key))
    }

    /// Parses the certificate chain.
    ///
    /// # Panics
    /// If `cert` is not valid PEM.
    pub fn chain(&self) -> Vec<CertificateDer<'static>> {
        let chain: Result<_, _> = CertificateDer::pem_slice_iter(self.cert.as_bytes()).collect();
        chain.expect("chain should be valid PEM")
    }

    fn private_key(&self) -> PrivateKeyDer<'static> {
        PrivateKeyDer::from_pem_slice(self.key.as_bytes()).expect("key should be valid PEM")
    }
}

/// A TLS client configuration and the expected server name. Sessions are resumed by default.
#[derive(Clone, Debug)]
pub struct TestConnector {
    config: Arc<ClientConfig>,
    name: ServerName<'static>,
}

impl TestConnector {
    /// Sets the ALPN protocols to offer.
    #[must_use]
    pub fn with_alpn(self, protocols: &[&[u8]]) -> Self {
        let mut config = ClientConfig::clone(&self.config);
        config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
        Self { config: Arc::new(config), ..self }
    }

    /// Forces a full handshake for every connection.
    #[must_use]
    pub fn without_resumption(self) -> Self {
        let mut config = ClientConfig::clone(&self.config);
        config.resumption = rustls::client::Resumption::disabled();
        Self { config: Arc::new(config), ..self }
    }

    /// Establishes TLS on a connection.
    pub async fn connect(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        TlsConnector::from(Arc::clone(&self.config)).connect(self.name.clone(), stream).await
    }
}
