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
mod dispatch;
mod driver;
mod handler;
mod limiter;
mod progress;
mod socket;
mod state;
mod streams;
#[cfg(test)]
mod tests;
mod validate;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::Extensions;
use tokio::net::{TcpListener, TcpStream};

use self::activity::ActivityTracker;
pub use self::body::{ClientBody, ClientBodyError};
pub use self::connection::ServerOptions;
use self::connection::{Client, Protocol, Server};
pub use self::handler::{ErrorResponses, HandlerSource, HttpHandler, HttpService, ServiceFuture, SharedHandler};
use self::limiter::ConnectionPermit;
pub use self::validate::validate_http1;
pub use crate::client_info::TlsInfo;
use crate::drain::Drain;
use crate::tls::ListenerTls;

/// Delay before accepting again when the process is out of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// Spawns a task on `drain` that serves `listener` until shutdown, using TLS if configured.
///
/// The service receives requests in origin form, with a valid `Host`, the original HTTP version and
/// a streaming body. A service error becomes a problem response. A panic closes the connection.
pub fn serve(
    listener: TcpListener,
    tls: Option<Arc<ListenerTls>>,
    handler: HandlerSource,
    options: &ServerOptions,
    drain: &Drain,
) {
    drain.spawn(accept(listener, tls, Server::new(handler, options.clone(), drain.clone())));
}

async fn accept(listener: TcpListener, tls: Option<Arc<ListenerTls>>, server: Server) {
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
        () = server.drain.stopping().cancelled() => {}
    }
}

/// Serves a plaintext or TLS connection and releases its permit afterwards.
async fn serve_connection(
    server: Server,
    tls: Option<Arc<ListenerTls>>,
    stream: TcpStream,
    peer: SocketAddr,
    permit: ConnectionPermit,
) {
    // Nagle's algorithm would delay the last packet of a response.
    let _ = stream.set_nodelay(true);
    match tls {
        None => server.serve(Client { stream, peer, protocol: Protocol::Detect, extensions: Extensions::new() }).await,
        // Box the TLS future so that idle plaintext connections stay small.
        Some(tls) => Box::pin(serve_tls(server, tls, stream, peer)).await,
    }
    drop(permit);
}

/// Performs the handshake and serves the connection. A timeout, eviction or shutdown cancels the handshake,
/// which is safe because no request has been read.
async fn serve_tls(server: Server, tls: Arc<ListenerTls>, stream: TcpStream, peer: SocketAddr) {
    let handshake = server.open(tls.accept(stream), &ActivityTracker::default()).await;
    match handshake {
        None => {}
        // Scanners and health checks cause this constantly, so log at debug level.
        Some(Err(error)) => tracing::debug!(%error, "client TLS handshake failed"),
        Some(Ok(stream)) => {
            let alpn = stream.get_ref().1.alpn_protocol();
            let protocol = if alpn == Some(b"h2") { Protocol::Http2 } else { Protocol::Http1 };
            let mut extensions = Extensions::new();
            extensions.insert(TlsInfo::new(&stream));
            extensions.insert(http::uri::Scheme::HTTPS);
            server.serve(Client { stream, peer, protocol, extensions }).await;
        }
    }
}

/// Returns whether `accept` failed because the client disconnected. Other errors, such as running
/// out of descriptors or memory, persist and need a backoff.
fn is_connection_error(error: &std::io::Error) -> bool {
    use std::io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset)
}
