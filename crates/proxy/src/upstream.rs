//! The upstream API as a tower service, over HTTP/1.1 or HTTP/2.
//!
//! This client has its own connection pool so that it can check the claim just before sending and
//! distinguish "not executed" from "possibly executed" (protocol rules E6, E7 and E10). Callers
//! enforce deadlines by dropping the future, and the engine interprets the response.
//!
//! The client never follows redirects or decompresses bodies. It retries a request only if no byte
//! of it was sent.
//!
//! # Example
//!
//! ```no_run
//! use std::sync::Arc;
//!
//! use oncekey_proxy::Drain;
//! use oncekey_proxy::upstream::{Upstream, UpstreamError, UpstreamOptions};
//! use oncekey_store::SystemClock;
//! use tower::ServiceExt;
//!
//! # async fn forward(request: http::Request<oncekey_tower::RequestBody>) -> Result<(), http::Error> {
//! let options = UpstreamOptions::new("127.0.0.1:3000".parse()?);
//! let upstream = Upstream::new(options, Arc::new(SystemClock), Drain::new());
//! match upstream.oneshot(request).await {
//!     Ok(response) => println!("{}", response.status()),
//!     Err(UpstreamError::NotSent(_)) => println!("safe to retry"),
//!     Err(UpstreamError::Interrupted(_)) => println!("the outcome is unknown"),
//! }
//! # Ok(())
//! # }
//! ```

mod body;
mod connect;
mod error;
mod http2;
mod negotiate;
mod options;
mod pool;
mod request;
mod response;
#[cfg(test)]
mod tests;
mod transport;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use http::{HeaderValue, Request, Response};
use hyper::ext::ReasonPhrase;
use oncekey_engine::{Attempt, NotExecuted};
use oncekey_store::Clock;
use oncekey_tower::{NotExecutedFlag, RequestBody};

pub use self::body::UpstreamBody;
use self::error::SendError;
pub use self::error::UpstreamError;
pub use self::options::{HttpVersion, KeepAlive, TraceHooks, UpstreamOptions};
use self::request::PreparedRequest;
pub use self::request::persist_client_info;
use self::transport::{RawResponse, ReadyConnection, Transport};
use crate::drain::Drain;
pub use crate::headers::ProtectedHeaders;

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
        offer: HttpVersion,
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
