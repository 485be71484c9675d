//! The upstream API as a tower service, over HTTP/1.1 or HTTP/2.
//!
//! This client has its own connection pool so that it can check the claim just before sending and
//! distinguish "not executed" from "possibly executed" (protocol rules E6, E7 and E10). Callers
//! enforce deadlines by dropping the future, and the engine interprets the response.
//!
//! The client never follows redirects or decompresses bodies. It retries a request only if no byte
//! of it was sent.

mod body;
mod connect;
mod http2;
mod negotiate;
mod pool;
mod request;
mod response;
#[cfg(test)]
mod tests;
mod transport;
mod tunnel;

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use http::uri::Authority;
use http::{HeaderMap, HeaderValue, Request, Response};
use hyper::ext::ReasonPhrase;
use oncekey_core::TraceContext;
use oncekey_engine::{Attempt, NotExecuted};
use oncekey_store::Clock;
use oncekey_tower::{BodyError, NotExecutedFlag, RequestBody};

pub use self::body::UpstreamBody;
use self::negotiate::ProtocolOffer;
use self::request::PreparedRequest;
pub use self::request::persist_client_info;
use self::transport::{RawResponse, ReadyConnection, SendError, Transport};
use crate::drain::Drain;
pub use crate::headers::ProtectedHeaders;
use crate::tls::UpstreamTls;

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

/// HTTP/2 PING settings. A connection closes if a PING is not acknowledged within `timeout`.
#[derive(Clone, Copy, Debug)]
pub struct KeepAlive {
    /// Time between PINGs.
    pub interval: Duration,
    /// How long to wait for the acknowledgement.
    pub timeout: Duration,
}

/// The upstream's address and connection settings.
#[derive(Clone, Debug)]
pub struct UpstreamOptions {
    /// Host and port. The port defaults to 80, or 443 with TLS.
    pub authority: Authority,
    /// The HTTP version to use.
    pub http: HttpVersion,
    /// The TLS configuration for an `https` upstream.
    pub tls: Option<Arc<UpstreamTls>>,
    /// Connections idle for this long are not reused.
    pub idle_timeout: Duration,
    /// Connect timeout for unprotected requests. Keyed requests use their route's timeout.
    pub connect_timeout: Duration,
    /// Response head timeout for unprotected requests. A client's EOF does not cancel a request, so
    /// nothing else would end the wait for a hung upstream. The caller times keyed requests.
    pub head_timeout: Duration,
    /// Maximum number of idle HTTP/1.1 connections.
    pub max_idle: usize,
    /// Maximum number of HTTP/2 connections per pool. At the limit, requests wait for a free stream.
    pub max_connections: usize,
    /// Keep-alive for HTTP/2 connections that have open streams.
    pub keep_alive: KeepAlive,
    /// The key and scope headers of all routes, which `Connection` cannot remove.
    pub protected: ProtectedHeaders,
    /// Trace context propagation.
    pub traces: TraceHooks,
}

impl UpstreamOptions {
    /// Returns the default options for `authority`.
    pub fn new(authority: Authority) -> Self {
        Self {
            authority,
            http: HttpVersion::Auto,
            tls: None,
            idle_timeout: Duration::from_secs(1),
            connect_timeout: Duration::from_secs(5),
            head_timeout: Duration::from_mins(10),
            max_idle: 512,
            max_connections: 512,
            // By default, gRPC servers allow one PING every five minutes.
            keep_alive: KeepAlive { interval: Duration::from_secs(310), timeout: Duration::from_secs(20) },
            protected: ProtectedHeaders::default(),
            traces: TraceHooks::default(),
        }
    }
}

/// A failure to get a complete response from the upstream.
#[derive(Debug, thiserror::Error)]
pub enum UpstreamError {
    /// The request was not sent, or the upstream provably did not process it.
    #[error("the upstream did not receive or did not process the request")]
    NotSent(#[source] NotExecuted),
    /// The request may have been sent, so its outcome is unknown.
    #[error("the upstream request was interrupted")]
    Interrupted(#[source] BodyError),
}

impl UpstreamError {
    fn interrupted(cause: impl Into<BodyError>) -> Self {
        Self::Interrupted(cause.into())
    }
}

/// A client for the upstream. Clones share the connection pools.
#[derive(Clone)]
pub struct Upstream(Arc<Shared>);

struct Shared {
    transport: Transport,
    /// The default `Host` for HTTP/1.0 requests that have none.
    host: HeaderValue,
    head_timeout: Duration,
    protected: ProtectedHeaders,
    traces: TraceHooks,
    drain: Drain,
}

impl Upstream {
    /// Creates a client without connecting. `clock` measures idle time, and tunnels are spawned on `drain`.
    #[expect(clippy::missing_panics_doc, reason = "every authority is a valid header value")]
    pub fn new(options: UpstreamOptions, clock: Arc<dyn Clock>, drain: Drain) -> Self {
        let host = HeaderValue::from_str(options.authority.as_str()).expect("an authority is visible ASCII");
        Self(Arc::new(Shared {
            transport: Transport::new(&options, clock),
            host,
            head_timeout: options.head_timeout,
            protected: options.protected,
            traces: options.traces,
            drain,
        }))
    }

    /// Checks that a connection can be opened, without sending a request.
    pub async fn check_connection(&self) -> Result<(), NotExecuted> {
        let transport = &self.0.transport;
        transport.acquire(transport.offer, None).await.map(|connection| transport.release(connection))
    }
}

/// Resolves when the response head arrives. Dropping it closes the connection or resets the stream,
/// but the upstream may still execute the request.
pub type ResponseFuture = Pin<Box<dyn Future<Output = Result<Response<UpstreamBody>, UpstreamError>> + Send>>;

impl tower::Service<Request<RequestBody>> for Upstream {
    type Response = Response<UpstreamBody>;
    type Error = UpstreamError;
    type Future = ResponseFuture;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), UpstreamError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<RequestBody>) -> ResponseFuture {
        let shared = Arc::clone(&self.0);
        // Shadow mode needs to know if the request was not sent.
        let unsent = request.extensions().get::<NotExecutedFlag>().cloned();
        Box::pin(async move {
            let result = shared.exchange(request).await;
            if let (Some(unsent), Err(UpstreamError::NotSent(_))) = (unsent, &result) {
                unsent.mark();
            }
            result
        })
    }
}

impl Shared {
    async fn exchange(&self, request: Request<RequestBody>) -> Result<Response<UpstreamBody>, UpstreamError> {
        let PreparedRequest { mut request, attempt, upgrade } = request::prepare(request, &self.protected, &self.host);
        (self.traces.inject)(request.headers_mut());
        // Upgrades require HTTP/1.1.
        let offer = if upgrade.is_some() { self.transport.offer_for_upgrades() } else { Ok(self.transport.offer) };
        let offer = offer.map_err(UpstreamError::NotSent)?;
        let sent = self.send(self.transport.take_idle(offer), request, attempt.as_ref(), offer);
        let response = if attempt.is_some() {
            let mut response = sent.await?;
            // Records do not store the reason phrase. Remove it so that the first response matches
            // its replays.
            response.extensions_mut().remove::<ReasonPhrase>();
            if let Some(execution) = (self.traces.execution_context)() {
                response.extensions_mut().insert(execution);
            }
            response
        } else {
            let result = tokio::time::timeout(self.head_timeout, sent).await;
            result.map_err(|_| UpstreamError::interrupted("timed out waiting for the upstream response"))??
        };
        response::receive(response, upgrade, self)
    }

    /// Sends the request, preferring the `idle` connection. If the request is returned unsent,
    /// retries once on another connection.
    async fn send(
        &self,
        mut idle: Option<ReadyConnection>,
        mut request: Request<RequestBody>,
        attempt: Option<&Attempt>,
        offer: ProtocolOffer,
    ) -> Result<RawResponse, UpstreamError> {
        for _ in 0..2 {
            let connection = match idle.take() {
                Some(connection) => connection,
                None => self.transport.acquire(offer, attempt).await.map_err(UpstreamError::NotSent)?,
            };
            if let Some(attempt) = attempt
                && let Err(error) = attempt.begin().await
            {
                self.transport.release(connection);
                return Err(UpstreamError::NotSent(error));
            }
            match self.transport.send(connection, request).await {
                Ok(response) => return Ok(response),
                Err(SendError::Unsent(unsent)) => request = *unsent,
                Err(SendError::NotExecuted(proof)) => return Err(UpstreamError::NotSent(proof)),
                Err(SendError::Interrupted(cause)) => return Err(UpstreamError::Interrupted(cause)),
            }
        }
        Err(UpstreamError::NotSent(NotExecuted::because(
            "the upstream closed the connection twice before the request was sent",
        )))
    }
}
