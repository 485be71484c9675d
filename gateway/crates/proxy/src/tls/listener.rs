//! The listener's certificate and client certificate verification.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::{RootCertStore, ServerConfig};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use super::pem::{Source, TlsDiagnostic, certified_key, provider};
use super::reload::{PemFiles, ReloadResult, Reloadable, Sources};

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum plaintext buffered for encryption per connection, in bytes.
const BUFFER_LIMIT: usize = 16 * 1024;

/// Listed in order of preference.
const ALPN_PROTOCOLS: [&[u8]; 2] = [b"h2", b"http/1.1"];

/// TLS settings of the listener.
#[derive(Clone, Debug)]
pub struct ListenerTlsOptions {
    /// The certificate chain.
    pub cert: PathBuf,
    /// The private key.
    pub key: PathBuf,
    /// CA certificates for verifying clients. If `None`, no client certificate is requested.
    pub client_ca: Option<PathBuf>,
}

/// The listener's reloadable TLS configuration.
pub struct ListenerTls(pub(super) Reloadable<ServerConfig>);

impl ListenerTls {
    /// Loads the files with blocking I/O. Returns the configuration and any warnings.
    pub fn load(config: &ListenerTlsOptions) -> Result<(Self, Vec<TlsDiagnostic>), TlsDiagnostic> {
        let sources = Sources {
            cert: Some(Source::new("tls.cert", &config.cert)),
            key: Some(Source::new("tls.key", &config.key)),
            ca: config.client_ca.as_deref().map(|path| Source::new("tls.client_ca", path)),
        };
        let (reloadable, warnings) = Reloadable::load(sources, server_config)?;
        Ok((Self(reloadable), warnings))
    }

    pub(super) fn reload(&self) -> ReloadResult {
        self.0.reload()
    }

    pub(super) fn update_from(&self, fresh: &Self) {
        self.0.update_from(&fresh.0);
    }

    /// Performs the handshake with a ten-second timeout. Dropping the future closes the connection.
    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let handshake = TlsAcceptor::from(self.0.current())
            .accept_with(stream, |connection| connection.set_buffer_limit(Some(BUFFER_LIMIT)));
        let result = tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake).await;
        result.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }
}

impl fmt::Debug for ListenerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ListenerTls")
    }
}

fn server_config(files: &PemFiles) -> Result<ServerConfig, TlsDiagnostic> {
    let (Some(cert), Some(key)) = (&files.cert, &files.key) else {
        unreachable!("a listener always has a certificate and a key");
    };
    let certified = certified_key(cert, key)?;
    let builder = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("the provider supports TLS 1.2 and 1.3");
    let builder = match &files.ca {
        None => builder.with_no_client_auth(),
        Some(ca) => builder.with_client_cert_verifier(verifier(ca.root_store()?)),
    };
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
    config.alpn_protocols = ALPN_PROTOCOLS.iter().map(|protocol| protocol.to_vec()).collect();
    if files.ca.is_some() {
        // Resumption skips certificate verification, so a session could outlive its certificate or CA.
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
    }
    Ok(config)
}

/// Builds a verifier that rejects invalid client certificates but allows clients without one. Each
/// route decides whether it requires a certificate.
fn verifier(authorities: RootCertStore) -> Arc<dyn rustls::server::danger::ClientCertVerifier> {
    WebPkiClientVerifier::builder_with_provider(Arc::new(authorities), provider())
        .allow_unauthenticated()
        .build()
        .expect("the root store is not empty and there are no CRLs")
}
