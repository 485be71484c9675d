//! Opens upstream connections. Every failure here occurs before the request is sent (protocol rule E6).

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::{fmt, io};

use http::uri::Scheme;
use hyper::client::conn::http1::Builder;
use hyper_util::rt::TokioIo;
use oncekey_store::Clock;
use oncekey_tower::NotExecuted;
use tokio::net::{TcpStream, UnixStream};
use tokio::time::{Instant, timeout_at};
use tokio_util::task::TaskTracker;

use super::http2;
use super::negotiate::{IoStream, NegotiatedVersion, Negotiator};
use super::options::{Endpoint, HttpVersion, KeepAlive, UpstreamOptions};
use super::pool::Sender;
use super::socket::{Socket, SocketControl};

/// hyper's buffer limit per direction, in bytes. It also limits response heads, but only approximately:
/// a head up to this size is always accepted, and one of twice this size is always rejected. The
/// request has been sent by then, so a rejected head leaves the outcome unknown.
const BUFFER_SIZE: usize = 64 * 1024;
/// Maximum number of response headers.
const MAX_HEADERS: usize = 256;

/// A resolved address of an [`Endpoint`].
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Address {
    Tcp(SocketAddr),
    Unix(PathBuf),
}

impl Address {
    async fn connect(&self, control: Arc<SocketControl>) -> io::Result<Box<dyn IoStream>> {
        match self {
            Self::Tcp(address) => {
                let stream = TcpStream::connect(address).await?;
                // Nagle's algorithm would delay small requests.
                let _ = stream.set_nodelay(true);
                Ok(Box::new(Socket::new(stream, control)))
            }
            Self::Unix(path) => Ok(Box::new(Socket::new(UnixStream::connect(path).await?, control))),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => address.fmt(f),
            Self::Unix(path) => write!(f, "unix:{}", path.display()),
        }
    }
}

pub(super) struct Connector {
    pub(super) address: Address,
    host: String,
    negotiator: Negotiator,
    http: Builder,
    clock: Arc<dyn Clock>,
    keep_alive: KeepAlive,
    tasks: TaskTracker,
}

pub(super) enum NewConnection {
    Http1(Sender),
    Http2(Arc<http2::Connection>),
}

impl Connector {
    pub(super) fn new(endpoint: &Endpoint, address: Address, options: &UpstreamOptions, clock: Arc<dyn Clock>) -> Self {
        let tls = match endpoint {
            Endpoint::Tcp { tls, .. } => tls.clone(),
            Endpoint::Unix(_) => None,
        };
        let mut http = Builder::new();
        http.max_buf_size(BUFFER_SIZE).max_headers(MAX_HEADERS);
        Self {
            address,
            host: endpoint.host().to_owned(),
            negotiator: Negotiator::new(tls),
            http,
            clock,
            keep_alive: options.keep_alive,
            tasks: TaskTracker::new(),
        }
    }

    pub(super) fn scheme(&self) -> Scheme {
        self.negotiator.scheme()
    }

    /// Opens a connection in one of the `allowed_versions` (`Auto` allows both). Dropping the
    /// future closes the socket.
    pub(super) async fn connect(
        &self,
        deadline: Instant,
        allowed_versions: HttpVersion,
    ) -> Result<NewConnection, NotExecuted> {
        let control = Arc::new(SocketControl::default());
        let stream = timeout_at(deadline, self.address.connect(Arc::clone(&control)))
            .await
            .unwrap_or_else(|elapsed| Err(elapsed.into()))
            .map_err(|error| {
                NotExecuted::because(format!("cannot connect to the upstream: {}: {error}", self.address))
            })?;
        let timed_out = |_| NotExecuted::because("the upstream accepted the connection but the handshake timed out");
        timeout_at(deadline, self.handshake(stream, control, allowed_versions)).await.map_err(timed_out)?
    }

    async fn handshake(
        &self,
        stream: Box<dyn IoStream>,
        control: Arc<SocketControl>,
        allowed_versions: HttpVersion,
    ) -> Result<NewConnection, NotExecuted> {
        let (stream, version) = self.negotiator.negotiate(stream, &self.host, allowed_versions).await?;
        match version {
            NegotiatedVersion::Http1 => self.handshake_http1(stream, control).await.map(NewConnection::Http1),
            NegotiatedVersion::Http2 => {
                let clock = Arc::clone(&self.clock);
                http2::Connection::open(stream, clock, self.keep_alive, &self.tasks).await.map(NewConnection::Http2)
            }
        }
    }

    async fn handshake_http1(
        &self,
        stream: Box<dyn IoStream>,
        control: Arc<SocketControl>,
    ) -> Result<Sender, NotExecuted> {
        let (requests, connection) = self
            .http
            .handshake(TokioIo::new(stream))
            .await
            .map_err(|error| NotExecuted::because(format!("the connection to the upstream failed: {error}")))?;
        self.tasks.spawn(async move {
            // A pending request receives the error. Errors on an idle connection do not matter.
            let _ = connection.with_upgrades().await;
        });
        Ok(Sender { requests, socket: control, opened_at: self.clock.elapsed() })
    }
}
