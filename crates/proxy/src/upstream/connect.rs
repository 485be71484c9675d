//! Opens upstream connections. Every failure here occurs before the request is sent (protocol rule E6).

use std::net::SocketAddr;
use std::sync::Arc;

use http::uri::Scheme;
use hyper::client::conn::http1::Builder;
use hyper_util::rt::TokioIo;
use oncekey_engine::NotExecuted;
use oncekey_store::Clock;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_util::task::TaskTracker;

use super::http2;
use super::negotiate::{IoStream, NegotiatedVersion, Negotiator};
use super::options::{HttpVersion, KeepAlive, UpstreamOptions};
use super::pool::Sender;

/// Buffer limit per direction, in bytes. Response heads up to this size always fit. Heads of twice
/// this size never do, which leaves the outcome unknown.
const BUFFER_SIZE: usize = 64 * 1024;
/// Maximum number of response headers.
const MAX_HEADERS: usize = 256;

pub(super) struct Connector {
    host: String,
    port: u16,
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
    pub(super) fn new(options: &UpstreamOptions, clock: Arc<dyn Clock>) -> Self {
        let authority = &options.authority;
        let tls = options.tls.clone();
        let mut http = Builder::new();
        http.max_buf_size(BUFFER_SIZE).max_headers(MAX_HEADERS);
        Self {
            host: authority.host().trim_start_matches('[').trim_end_matches(']').to_owned(),
            port: authority.port_u16().unwrap_or(if tls.is_some() { 443 } else { 80 }),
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

    /// Opens a connection, resolving the host name each time. Dropping the future closes the socket.
    pub(super) async fn connect(&self, deadline: Instant, offer: HttpVersion) -> Result<NewConnection, NotExecuted> {
        let stream = self.connect_tcp(deadline).await?;
        // Nagle's algorithm would delay small requests.
        let _ = stream.set_nodelay(true);
        let timed_out = |_| NotExecuted::because("the upstream accepted the connection but the handshake timed out");
        timeout_at(deadline, self.handshake(stream, offer)).await.map_err(timed_out)?
    }

    async fn handshake(&self, stream: TcpStream, offer: HttpVersion) -> Result<NewConnection, NotExecuted> {
        let (stream, version) = self.negotiator.negotiate(stream, &self.host, offer).await?;
        match version {
            NegotiatedVersion::Http1 => self.handshake_http1(stream).await.map(NewConnection::Http1),
            NegotiatedVersion::Http2 => {
                let clock = Arc::clone(&self.clock);
                http2::Connection::open(stream, clock, self.keep_alive, &self.tasks).await.map(NewConnection::Http2)
            }
        }
    }

    async fn handshake_http1(&self, stream: Box<dyn IoStream>) -> Result<Sender, NotExecuted> {
        let (sender, connection) = self
            .http
            .handshake(TokioIo::new(stream))
            .await
            .map_err(|error| NotExecuted::because(format!("the connection to the upstream failed: {error}")))?;
        self.tasks.spawn(async move {
            // A pending request receives the error. Errors on an idle connection do not matter.
            let _ = connection.with_upgrades().await;
        });
        Ok(sender)
    }

    /// Tries each resolved address with an equal share of the remaining time, so that one
    /// unresponsive address cannot use it all.
    async fn connect_tcp(&self, deadline: Instant) -> Result<TcpStream, NotExecuted> {
        let addresses = self.resolve(deadline).await?;
        let mut last_error = "the host name has no addresses".to_owned();
        for (tried, address) in addresses.iter().enumerate() {
            let remaining = u32::try_from(addresses.len() - tried).unwrap_or(u32::MAX);
            let now = Instant::now();
            let share = deadline.saturating_duration_since(now) / remaining;
            last_error = match timeout_at(now + share, TcpStream::connect(address)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => format!("{address}: {error}"),
                Err(_) => format!("{address}: timed out"),
            };
        }
        Err(NotExecuted::because(format!("cannot connect to the upstream: {last_error}")))
    }

    async fn resolve(&self, deadline: Instant) -> Result<Vec<SocketAddr>, NotExecuted> {
        let lookup = tokio::net::lookup_host((self.host.as_str(), self.port));
        match timeout_at(deadline, lookup).await {
            Ok(Ok(addresses)) => Ok(addresses.collect()),
            Ok(Err(error)) => Err(NotExecuted::because(format!("cannot resolve the upstream host: {error}"))),
            Err(_) => Err(NotExecuted::because("timed out resolving the upstream host")),
        }
    }
}
