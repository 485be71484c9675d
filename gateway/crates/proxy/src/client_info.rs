//! Request extensions that describe the client's connection.

use std::net::IpAddr;
use std::sync::Arc;

use http::HeaderValue;
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

use crate::tls::{self, IdentityError};

/// Request extension that holds the client's IP address.
#[derive(Clone, Debug)]
pub(crate) struct ClientAddress(HeaderValue);

impl ClientAddress {
    pub(crate) fn new(peer: IpAddr) -> Self {
        Self(HeaderValue::from_str(&peer.to_canonical().to_string()).expect("an IP address is visible ASCII"))
    }

    /// Returns the address formatted for `X-Forwarded-For`.
    pub(crate) fn as_value(&self) -> &HeaderValue {
        &self.0
    }
}

/// Request extension that is present on TLS connections.
#[derive(Clone, Debug)]
pub struct TlsInfo {
    client_identity: Result<Option<Arc<str>>, IdentityError>,
}

impl TlsInfo {
    pub(crate) fn new(stream: &TlsStream<TcpStream>) -> Self {
        let (_, connection) = stream.get_ref();
        let client_identity = match connection.peer_certificates() {
            Some([leaf, ..]) => tls::identity(leaf).map(|name| name.map(Arc::from)),
            _ => Ok(None),
        };
        Self { client_identity }
    }

    /// Returns the identity in the client certificate, if there is one. The handshake has already
    /// verified it.
    pub fn client_identity(&self) -> Result<Option<&str>, IdentityError> {
        self.client_identity.as_ref().map(Option::as_deref).map_err(|error| *error)
    }
}
