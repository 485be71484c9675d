//! Upstream certificate verification and the gateway's client certificate.

use std::path::PathBuf;
use std::sync::Arc;
use std::{fmt, io};

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::ServerName;
use rustls::sign::SingleCertAndKey;
use rustls::{CertificateError, ClientConfig, Error, NamedGroup};
use rustls_platform_verifier::Verifier;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::pem::{Pem, Source, TlsDiagnostic, certified_key, provider};
use super::reload::{PemFiles, ReloadResult, Reloadable, Sources};

/// TLS settings for upstream connections.
#[derive(Clone, Debug)]
pub struct UpstreamTlsOptions {
    /// CA certificates for verifying the upstream. If `None`, the system roots are used.
    pub ca: Option<PathBuf>,
    /// The client certificate to present.
    pub cert: Option<PathBuf>,
    /// The private key. Set whenever `cert` is.
    pub key: Option<PathBuf>,
    /// The name expected in the upstream's certificate. If `None`, each endpoint's host is expected.
    pub server_name: Option<String>,
}

/// The reloadable TLS configuration for upstream connections.
pub struct UpstreamTls {
    pub(super) config: Reloadable<ClientConfig>,
    name: Option<String>,
}

impl UpstreamTls {
    /// Loads the files with blocking I/O. Returns the configuration and any warnings.
    pub fn load(config: &UpstreamTlsOptions) -> Result<(Self, Vec<TlsDiagnostic>), TlsDiagnostic> {
        let sources = Sources {
            cert: config.cert.as_deref().map(|path| Source::new("upstream_tls.cert", path)),
            key: config.key.as_deref().map(|path| Source::new("upstream_tls.key", path)),
            ca: config.ca.as_deref().map(|path| Source::new("upstream_tls.ca", path)),
        };
        let (reloadable, warnings) = Reloadable::load(sources, client_config)?;
        Ok((Self { config: reloadable, name: config.server_name.clone() }, warnings))
    }

    pub(super) fn reload(&self) -> ReloadResult {
        self.config.reload()
    }

    /// Performs the handshake, offering `protocols` in order of preference. On error, no request
    /// data has been sent. Dropping the future closes the connection.
    pub(crate) async fn connect<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
        host: &str,
        protocols: &[&[u8]],
    ) -> io::Result<TlsStream<S>> {
        let name = ServerName::try_from(self.name.as_deref().unwrap_or(host).to_owned()).map_err(io::Error::other)?;
        let protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
        let connector = TlsConnector::from(self.config.current());
        connector.with_alpn(protocols).connect(name, stream).await
    }
}

impl fmt::Debug for UpstreamTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "UpstreamTls({:?})", self.name)
    }
}

fn client_config(files: &PemFiles) -> Result<ClientConfig, TlsDiagnostic> {
    // Offer P-384 last. A server without post-quantum key exchange would otherwise choose it, and OpenSSL 3.0 then needs
    // several milliseconds for each handshake, which with uvicorn means for each keyed request.
    let mut crypto = Arc::unwrap_or_clone(provider());
    crypto.kx_groups.sort_by_key(|group| group.name() == NamedGroup::secp384r1);
    let builder = ClientConfig::builder_with_provider(Arc::new(crypto))
        .with_safe_default_protocol_versions()
        .expect("the provider supports TLS 1.2 and 1.3")
        .dangerous() // Only standard verifiers are used.
        .with_custom_certificate_verifier(verifier(files.ca.as_ref())?);
    Ok(match (&files.cert, &files.key) {
        (Some(cert), Some(key)) => {
            builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(certified_key(cert, key)?)))
        }
        _ => builder.with_no_client_auth(),
    })
}

/// Builds a verifier that trusts only `ca` if given, and the system roots otherwise.
fn verifier(ca: Option<&Pem>) -> Result<Arc<dyn ServerCertVerifier>, TlsDiagnostic> {
    let Some(ca) = ca else {
        let verifier = Verifier::new(provider()).map_err(|error| TlsDiagnostic {
            setting: "upstream_tls.ca",
            message: format!(
                "the system has no certificate authorities to verify HTTPS upstreams ({error}); specify a CA file"
            ),
            unreadable: false,
        })?;
        return Ok(Arc::new(verifier));
    };
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(ca.root_store()?), provider()).build();
    Ok(verifier.expect("the root store is not empty and there are no CRLs"))
}

/// Describes a handshake failure for an operator, including the setting to change.
pub(crate) fn describe_error(error: &io::Error) -> String {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<Error>());
    let certificate = match cause {
        Some(Error::InvalidCertificate(certificate)) => certificate,
        Some(Error::AlertReceived(alert)) => return format!("the upstream rejected the handshake ({alert:?})"),
        Some(error) => return error.to_string(),
        None => return error.to_string(),
    };
    let problem = match certificate {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => "has expired",
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => "is not valid yet",
        CertificateError::UnknownIssuer => "has an unknown issuer (set upstream_tls.ca)",
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            "does not match the host name (set upstream_tls.server_name)"
        }
        _ => "is invalid",
    };
    format!("the certificate {problem}: {certificate}")
}
