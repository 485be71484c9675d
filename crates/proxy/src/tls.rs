//! TLS for the listener and the upstream.
//!
//! This module loads, validates and reloads certificate files, builds rustls configurations, and
//! extracts client identities. The `server` and `upstream` modules own the sockets.
//!
//! Every configuration specifies its crypto provider, because any library could set the
//! process-wide default first.

mod distinguished_name;
mod identity;
mod listener;
mod pem;
mod reload;
#[cfg(test)]
mod tests;
mod upstream;

use std::fmt;
use std::sync::Arc;

use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::{ClientConfig, RootCertStore};
use rustls_platform_verifier::BuilderVerifierExt as _;

pub use identity::IdentityError;
pub(crate) use identity::identity;
pub use listener::{ListenerTls, ListenerTlsOptions};
pub use reload::watch_files;
pub(crate) use upstream::describe_error;
pub use upstream::{UpstreamTls, UpstreamTlsOptions};

fn provider() -> Arc<CryptoProvider> {
    Arc::new(aws_lc_rs::default_provider())
}

/// Builds the client configuration for probes and trace export. System roots are loaded only if
/// `secure` is set, since a container may have none.
pub fn client_config(secure: bool) -> Result<ClientConfig, rustls::Error> {
    let tls = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
    let tls = if secure { tls.with_platform_verifier()? } else { tls.with_root_certificates(RootCertStore::empty()) };
    Ok(tls.with_no_client_auth())
}

/// The gateway's TLS configurations.
#[derive(Clone, Debug, Default)]
pub struct Tls {
    /// `None` if the listener uses plaintext.
    pub listener: Option<Arc<ListenerTls>>,
    /// `None` if the upstream uses plaintext.
    pub upstream: Option<Arc<UpstreamTls>>,
}

/// An error or warning about a TLS file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsDiagnostic {
    /// The setting that refers to the file.
    pub setting: &'static str,
    /// A one-sentence description that includes the path.
    pub message: String,
    /// The file could not be read. It may still exist on the deployment host.
    pub unreadable: bool,
}

impl fmt::Display for TlsDiagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.setting, self.message)
    }
}
