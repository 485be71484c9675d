//! The TLS connector.

use oncekey_store::tls::TlsOptions;
use tokio_postgres_rustls::MakeRustlsConnect;

use crate::error::PgError;

/// Builds the TLS connector, reading the certificate files if there are any.
pub(crate) fn connector(options: &TlsOptions) -> Result<MakeRustlsConnect, PgError> {
    let mut config = options.client_config().map_err(PgError::tls)?;
    // The server requires this protocol name with `sslnegotiation=direct`.
    config.alpn_protocols = vec![b"postgresql".to_vec()];
    Ok(MakeRustlsConnect::new(config))
}
