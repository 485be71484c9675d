//! The TLS handshake with a client, including ALPN and the client certificate.

use std::net::SocketAddr;
use std::sync::Arc;

use http::{Extensions, Request, Response};
use oncekey_tower::{BodyError, ResponseBody};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tower::Service;

use super::ClientBody;
use super::connection::{Client, Protocol, Server};
use super::socket::Transport;
use crate::tls::{self, IdentityError, ListenerTls};

/// Request extension that is present on TLS connections.
#[derive(Clone, Debug)]
pub struct TlsInfo {
    client_identity: Result<Option<Arc<str>>, IdentityError>,
}

impl TlsInfo {
    fn new(stream: &TlsStream<TcpStream>) -> Self {
        let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let name = certificate.map_or(Ok(None), tls::identity);
        Self { client_identity: name.map(|name| name.map(Arc::from)) }
    }

    /// Returns the identity in the client certificate, if there is one. The handshake has already
    /// verified it.
    pub fn client_identity(&self) -> Result<Option<&str>, IdentityError> {
        self.client_identity.as_ref().map(Option::as_deref).map_err(|error| *error)
    }
}

impl Transport for TlsStream<TcpStream> {
    /// A missing close_notify also signals truncation, but many clients ignore it.
    fn reset_on_close(&self) {
        self.get_ref().0.reset_on_close();
    }
}

/// Performs the handshake and serves the connection. A timeout or shutdown cancels the handshake,
/// which is safe because no request has been read.
pub(super) async fn serve_tls<S>(server: Server<S>, tls: Arc<ListenerTls>, stream: TcpStream, peer: SocketAddr)
where
    S: Service<Request<ClientBody>, Response = Response<ResponseBody>> + Clone + Send + Sync + 'static,
    S::Future: Send,
    S::Error: Into<BodyError>,
{
    match server.drain.stop_token().run_until_cancelled(tls.accept(stream)).await {
        None => {}
        // Scanners and health checks cause this constantly, so log at debug level.
        Some(Err(error)) => tracing::debug!(%error, "client TLS handshake failed"),
        Some(Ok(stream)) => {
            let alpn = stream.get_ref().1.alpn_protocol();
            let protocol = if alpn == Some(b"h2") { Protocol::Http2 } else { Protocol::Http1 };
            let mut extensions = Extensions::new();
            extensions.insert(TlsInfo::new(&stream));
            server.serve(Client { stream, peer, protocol, extensions }).await;
        }
    }
}
