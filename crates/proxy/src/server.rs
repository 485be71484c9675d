//! The gateway's server for HTTP/1.0, HTTP/1.1 and HTTP/2.
//!
//! The server accepts connections, rejects malformed requests, drains unread bodies and closes
//! connections without losing the last response. The inner service handles keys and records, and
//! `upstream` prepares headers for the next hop.
//!
//! An HTTP/1 connection uses up to about 32 KiB, and much less while idle. The stream limit caps
//! the memory of an HTTP/2 connection.

mod activity;
mod body;
mod connection;
mod descriptors;
mod dispatch;
mod driver;
mod errors;
mod handler;
mod handshake;
mod limiter;
mod progress;
mod socket;
mod state;
mod streams;
#[cfg(test)]
mod tests;
mod validate;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use http::{Extensions, HeaderValue, Request, Response};
use oncekey_tower::{BodyError, ResponseBody};
use tokio::net::{TcpListener, TcpStream};
use tower::Service;

pub use self::body::{ClientBody, ClientBodyError};
use self::connection::{Client, Protocol, Server};
pub use self::descriptors::raise_descriptor_limit;
pub use self::errors::ErrorResponses;
pub use self::handler::{Handler, SharedHandler};
pub use self::handshake::TlsInfo;
use self::limiter::ConnectionPermit;
pub use self::validate::validate_http1;
use crate::drain::Drain;
use crate::tls::ListenerTls;

/// Delay before accepting again when the process is out of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// Limits and timeouts for client connections.
#[derive(Clone, Debug)]
pub struct ServerOptions {
    /// Maximum number of concurrent connections.
    pub max_connections: usize,
    /// Maximum number of concurrent streams per HTTP/2 connection.
    pub max_streams: u32,
    /// Maximum size of a request head, in bytes.
    pub max_header_bytes: usize,
    /// Maximum number of headers per request.
    pub max_headers: usize,
    /// Timeout for reading a request head, measured from its first byte.
    pub head_timeout: Duration,
    /// Maximum time between two chunks of a request body.
    pub body_timeout: Duration,
    /// Maximum time that writing a response may stall.
    pub write_timeout: Duration,
    /// Maximum time a connection stays open without a request.
    pub idle_timeout: Duration,
}

/// Request extension that holds the client's IP address.
#[derive(Clone, Debug)]
pub(crate) struct ClientAddress(HeaderValue);

impl ClientAddress {
    fn new(peer: IpAddr) -> Self {
        Self(HeaderValue::from_str(&peer.to_canonical().to_string()).expect("an IP address is visible ASCII"))
    }

    /// Returns the address formatted for `X-Forwarded-For`.
    pub(crate) fn as_value(&self) -> &HeaderValue {
        &self.0
    }
}

/// Spawns a task on `drain` that serves `listener` until shutdown, using TLS if configured.
///
/// The service receives requests in origin form, with a valid `Host`, the original HTTP version, a
/// `ClientAddress` extension and a streaming body. A service error becomes a problem response. A
/// panic closes the connection.
pub fn serve<S>(
    listener: TcpListener,
    tls: Option<Arc<ListenerTls>>,
    handler: SharedHandler<S>,
    options: &ServerOptions,
    drain: &Drain,
) where
    S: Service<Request<ClientBody>, Response = Response<ResponseBody>> + Clone + Send + Sync + 'static,
    S::Future: Send,
    S::Error: Into<BodyError>,
{
    drain.spawn(accept(listener, tls, Server::new(handler, options.clone(), drain.clone())));
}

async fn accept<S>(listener: TcpListener, tls: Option<Arc<ListenerTls>>, server: Server<S>)
where
    S: Service<Request<ClientBody>, Response = Response<ResponseBody>> + Clone + Send + Sync + 'static,
    S::Future: Send,
    S::Error: Into<BodyError>,
{
    let stopping = server.drain.stop_token();
    let accept_loop = async {
        loop {
            match listener.accept().await {
                Ok((stream, peer)) => {
                    let permit = server.limiter.acquire().await;
                    server.drain.spawn(serve_connection(server.clone(), tls.clone(), stream, peer, permit));
                }
                Err(error) if is_connection_error(&error) => {}
                Err(error) => {
                    tracing::warn!(%error, "failed to accept a connection; retrying");
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                }
            }
        }
    };
    tokio::select! {
        () = accept_loop => {}
        () = stopping.cancelled() => {}
    }
}

/// Serves a plaintext or TLS connection and releases its permit afterwards.
async fn serve_connection<S>(
    server: Server<S>,
    tls: Option<Arc<ListenerTls>>,
    stream: TcpStream,
    peer: SocketAddr,
    permit: ConnectionPermit,
) where
    S: Service<Request<ClientBody>, Response = Response<ResponseBody>> + Clone + Send + Sync + 'static,
    S::Future: Send,
    S::Error: Into<BodyError>,
{
    // Nagle's algorithm would delay the last packet of a response.
    let _ = stream.set_nodelay(true);
    match tls {
        None => server.serve(Client { stream, peer, protocol: Protocol::Detect, extensions: Extensions::new() }).await,
        // Box the TLS future so that idle plaintext connections stay small.
        Some(tls) => Box::pin(handshake::serve_tls(server, tls, stream, peer)).await,
    }
    drop(permit);
}

/// Returns whether `accept` failed because the client disconnected. Other errors, such as running
/// out of descriptors or memory, persist and need a backoff.
fn is_connection_error(error: &std::io::Error) -> bool {
    use std::io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset)
}
