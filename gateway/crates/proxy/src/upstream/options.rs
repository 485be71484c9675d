//! Settings of the upstream client.
//!
//! A *keyed* request has an idempotency key and runs under a claim. All other requests are
//! *unprotected*.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use http::HeaderMap;
use http::uri::Authority;
use oncekey_core::TraceContext;

use crate::headers::ProtectedHeaders;
use crate::tls::UpstreamTls;

/// The upstream's addresses and connection settings.
#[derive(Clone, Debug)]
pub struct UpstreamOptions {
    /// The interchangeable servers that share the requests.
    pub endpoints: Vec<Endpoint>,
    /// The `Host` header to send.
    pub host: HostHeader,
    /// The HTTP version to use.
    pub http: HttpVersion,
    /// Who may see the key of a keyed request.
    pub key_header: KeyHeader,
    /// Connections idle for this long are not reused.
    pub idle_timeout: Duration,
    /// Connect timeout for unprotected requests. Keyed requests use their route's timeout.
    pub connect_timeout: Duration,
    /// Response head timeout for unprotected requests. A client's EOF does not cancel a request, so
    /// nothing else would end the wait for a hung upstream. For keyed requests, the caller enforces
    /// the route's timeout.
    pub header_read_timeout: Duration,
    /// Maximum number of idle HTTP/1.1 connections per address.
    pub max_idle: usize,
    /// Maximum number of HTTP/2 connections per address, counted separately for keyed and unprotected
    /// requests. At the limit, requests wait for a free stream.
    pub max_connections: usize,
    /// Keep-alive for HTTP/2 connections that have open streams.
    pub keep_alive: KeepAlive,
    /// The key and scope headers of all routes. They are forwarded even if a client marks them as
    /// hop-by-hop by listing them in its `Connection` header.
    pub protected: ProtectedHeaders,
    /// Trace context propagation.
    pub traces: TraceHooks,
}

impl UpstreamOptions {
    /// Returns the default options for `endpoints`.
    pub fn new(endpoints: Vec<Endpoint>) -> Self {
        Self {
            endpoints,
            host: HostHeader::Preserve,
            http: HttpVersion::Auto,
            key_header: KeyHeader::Auto,
            idle_timeout: Duration::from_secs(1),
            connect_timeout: Duration::from_secs(5),
            header_read_timeout: Duration::from_mins(10),
            max_idle: 512,
            max_connections: 512,
            // By default, gRPC servers allow one PING every five minutes.
            keep_alive: KeepAlive { interval: Duration::from_secs(310), timeout: Duration::from_secs(20) },
            protected: ProtectedHeaders::default(),
            traces: TraceHooks::default(),
        }
    }
}

/// The location of an upstream server.
#[derive(Clone, Debug)]
pub enum Endpoint {
    /// A host, which may resolve to several addresses.
    Tcp {
        /// Host and port. The port defaults to 80, or 443 with TLS.
        authority: Authority,
        /// The TLS configuration for `https`.
        tls: Option<Arc<UpstreamTls>>,
    },
    /// The path of a Unix socket. Its host name is `localhost`.
    Unix(PathBuf),
}

impl Endpoint {
    /// Returns a TCP endpoint without TLS.
    pub fn http(authority: Authority) -> Self {
        Self::Tcp { authority, tls: None }
    }

    /// Returns the host without the brackets of an IPv6 address.
    pub(super) fn host(&self) -> &str {
        match self {
            Self::Tcp { authority, .. } => authority.host().trim_matches(['[', ']']),
            Self::Unix(_) => "localhost",
        }
    }
}

/// Selects the `Host` header of upstream requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostHeader {
    /// The client's header, or the endpoint's host and port if the client sent none.
    Preserve,
    /// The host and port of the endpoint that receives the request.
    Endpoint,
    /// A fixed value.
    Fixed(Authority),
}

/// The HTTP version for upstream connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HttpVersion {
    /// HTTP/1.1, unless the upstream negotiates HTTP/2 through ALPN.
    Auto,
    /// HTTP/1.1.
    Http1,
    /// HTTP/2 only: with prior knowledge over plain TCP, negotiated through ALPN over TLS.
    Http2,
}

/// Controls the `Idempotency-Key` and `X-Idempotency-Key` headers of keyed requests.
///
/// Go's HTTP client, which Caddy and Traefik use, takes either header as permission to resend a request
/// without a body when a reused connection drops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyHeader {
    /// If such a resend could repeat the operation, the headers are hop-by-hop. An application still
    /// receives them, but a proxy removes them.
    Auto,
    /// The headers are forwarded like any other.
    Always,
    /// The headers are removed.
    Never,
}

/// HTTP/2 PING settings. A connection closes if a PING is not acknowledged within `timeout`.
#[derive(Clone, Copy, Debug)]
pub struct KeepAlive {
    /// Time between PINGs.
    pub interval: Duration,
    /// How long to wait for the acknowledgement.
    pub timeout: Duration,
}

/// Connects upstream requests to a tracing system. Both functions run inside the request's span.
#[derive(Clone, Copy, Debug)]
pub struct TraceHooks {
    /// Writes the current span's context into the headers of an outgoing request.
    pub inject: fn(&mut HeaderMap),
    /// Returns the context to store with a recorded response, so that replays can link to it.
    pub execution_context: fn() -> Option<TraceContext>,
}

impl Default for TraceHooks {
    /// Forwards the client's trace headers unchanged and stores no context.
    fn default() -> Self {
        Self { inject: |_| {}, execution_context: || None }
    }
}
