//! Selects the HTTP version and the connection for each request to one address.
//!
//! A request takes a pooled or new connection in one of the HTTP versions that it allows. If it runs
//! under a claim (a *keyed* request), `Attempt::begin` then confirms the claim. That check comes last
//! because the claim could expire while the request waits for a connection.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use http::{Extensions, HeaderValue, Request, Response};
use hyper::body::Incoming;
use oncekey_store::Clock;
use oncekey_tower::RequestBody;
use oncekey_tower::{Attempt, NotExecuted};
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::task::TaskTracker;

use super::body::PooledConnection;
use super::connect::{Address, Connector, NewConnection};
use super::error::SendError;
use super::http2;
use super::options::{Endpoint, HostHeader, HttpVersion, UpstreamOptions};
use super::pool::Sender;
use super::reuse::IdleConnections;

/// After a failed connection attempt, an address is avoided for the attempt's duration multiplied
/// by this factor. A restarted replica then returns quickly, while an unresponsive host delays few
/// requests.
const BACKOFF_FACTOR: u32 = 20;
const MIN_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_secs(30);

/// An HTTP/1 connection or HTTP/2 stream permit that is ready for one request.
pub(super) enum ReadyConnection {
    Http1(Sender),
    Http2(http2::StreamPermit),
}

/// An upstream response before validation.
pub(super) enum RawResponse {
    Http1(Response<Incoming>, PooledConnection),
    Http2(Response<http2::RecvBody>),
}

impl RawResponse {
    pub(super) fn extensions_mut(&mut self) -> &mut Extensions {
        match self {
            Self::Http1(response, _) => response.extensions_mut(),
            Self::Http2(response) => response.extensions_mut(),
        }
    }
}

/// The connection pools and reachability of one upstream address.
pub(super) struct Transport {
    connector: Arc<Connector>,
    /// The `Host` header for requests that do not keep the client's.
    pub(super) host: HeaderValue,
    pub(super) http1_idle: Arc<IdleConnections>,
    /// HTTP/2 connections for keyed requests.
    pub(super) http2_keyed_pool: Arc<http2::Pool>,
    /// HTTP/2 connections for all other requests. They are separate so that slow clients cannot
    /// disrupt keyed requests and cause unknown outcomes.
    pub(super) http2_unkeyed_pool: Arc<http2::Pool>,
    /// Whether the last negotiation chose HTTP/1.1. If so, the next one probably cannot be shared
    /// either, so each request connects without waiting for the others.
    negotiated_http1: AtomicBool,
    pub(super) is_tls: bool,
    /// Set if the last connection attempt failed.
    avoided_until: Mutex<Option<Duration>>,
    clock: Arc<dyn Clock>,
    tasks: TaskTracker,
}

impl Transport {
    pub(super) fn new(endpoint: &Endpoint, address: Address, options: &UpstreamOptions, clock: Arc<dyn Clock>) -> Self {
        let host = match (&options.host, endpoint) {
            (HostHeader::Fixed(authority), _) | (_, Endpoint::Tcp { authority, .. }) => authority.as_str(),
            (_, Endpoint::Unix(_)) => endpoint.host(),
        };
        let connector = Arc::new(Connector::new(endpoint, address, options, Arc::clone(&clock)));
        Self {
            host: HeaderValue::from_str(host).expect("an authority is visible ASCII"),
            http1_idle: Arc::new(IdleConnections::new(Arc::clone(&connector), options, &clock)),
            connector,
            http2_keyed_pool: Arc::new(http2::Pool::new(options.idle_timeout, options.max_connections)),
            http2_unkeyed_pool: Arc::new(http2::Pool::new(options.idle_timeout, options.max_connections)),
            negotiated_http1: AtomicBool::new(false),
            is_tls: matches!(endpoint, Endpoint::Tcp { tls: Some(_), .. }),
            avoided_until: Mutex::default(),
            clock,
            tasks: TaskTracker::new(),
        }
    }

    pub(super) fn address(&self) -> &Address {
        &self.connector.address
    }

    /// Returns whether other addresses should be tried first.
    pub(super) fn is_avoided(&self, now: Duration) -> bool {
        self.avoided_until.lock().is_some_and(|until| now < until)
    }

    /// Records the result of a connection attempt and logs changes of reachability.
    fn record_connect(&self, started: Duration, error: Option<&NotExecuted>) {
        let now = self.clock.elapsed();
        let backoff = (now.saturating_sub(started) * BACKOFF_FACTOR).clamp(MIN_BACKOFF, MAX_BACKOFF);
        let previous = std::mem::replace(&mut *self.avoided_until.lock(), error.map(|_| now + backoff));
        match (previous, error) {
            (None, Some(error)) => {
                tracing::warn!(address = %self.address(), %error, "an upstream address is unreachable");
            }
            (Some(_), None) => tracing::info!(address = %self.address(), "an upstream address is reachable again"),
            _ => {}
        }
    }

    /// Takes an idle HTTP/1.1 connection if that version is allowed. `deadline` limits the wait for a spare.
    pub(super) async fn take_idle(
        &self,
        allowed_versions: HttpVersion,
        is_keyed: bool,
        deadline: Instant,
    ) -> Option<ReadyConnection> {
        let is_allowed = match allowed_versions {
            // The pool may hold connections that were opened without offering HTTP/2, which gRPC needs.
            HttpVersion::Auto => self.negotiated_http1.load(Ordering::Relaxed) || !self.is_tls,
            version => version == HttpVersion::Http1,
        };
        if is_allowed { self.http1_idle.take(is_keyed, deadline).await.map(ReadyConnection::Http1) } else { None }
    }

    /// Reserves an HTTP/2 stream or opens a connection.
    pub(super) async fn acquire(
        &self,
        allowed_versions: HttpVersion,
        attempt: Option<&Attempt>,
        deadline: Instant,
    ) -> Result<ReadyConnection, NotExecuted> {
        let pool = if attempt.is_some() { &self.http2_keyed_pool } else { &self.http2_unkeyed_pool };
        loop {
            if allowed_versions == HttpVersion::Http1 {
                return self.open(deadline, allowed_versions, pool).await;
            }
            if let Some(permit) = pool.acquire(deadline).await? {
                return Ok(ReadyConnection::Http2(permit));
            }
            if allowed_versions == HttpVersion::Auto && self.negotiated_http1.load(Ordering::Relaxed) {
                return self.open(deadline, allowed_versions, pool).await;
            }
            let _guard = pool.lock_connect(deadline).await?;
            // Requests connect one at a time, so that a burst shares one HTTP/2 connection instead of
            // opening one each. Check whether another request opened it while this one waited.
            match pool.try_acquire() {
                http2::Checkout::Acquired(permit) => return Ok(ReadyConnection::Http2(permit)),
                http2::Checkout::CanConnect => return self.open(deadline, allowed_versions, pool).await,
                http2::Checkout::Full => {}
            }
        }
    }

    async fn open(
        &self,
        deadline: Instant,
        allowed_versions: HttpVersion,
        pool: &Arc<http2::Pool>,
    ) -> Result<ReadyConnection, NotExecuted> {
        let started = self.clock.elapsed();
        // Box the connect future so that it does not enlarge the futures of requests that reuse a
        // connection.
        let result = Box::pin(self.connector.connect(deadline, allowed_versions)).await;
        self.record_connect(started, result.as_ref().err());
        match result? {
            NewConnection::Http1(sender) => {
                self.negotiated_http1.fetch_or(allowed_versions == HttpVersion::Auto, Ordering::Relaxed);
                Ok(ReadyConnection::Http1(sender))
            }
            NewConnection::Http2(connection) => {
                self.negotiated_http1.store(false, Ordering::Relaxed);
                let permit = pool.add(connection);
                permit
                    .map(ReadyConnection::Http2)
                    .ok_or_else(|| NotExecuted::because("the upstream allows no concurrent streams"))
            }
        }
    }

    /// Returns a connection that a keyed request has taken, but not used.
    pub(super) fn release(&self, connection: ReadyConnection) {
        if let ReadyConnection::Http1(sender) = connection {
            self.http1_idle.any.put(sender);
        }
    }

    /// Sends a request, preferring the `idle` connection. If the request is returned unsent, retries
    /// once on another connection. `deadline` limits only the wait for a connection.
    pub(super) async fn send(
        &self,
        mut idle: Option<ReadyConnection>,
        mut request: Box<Request<RequestBody>>,
        attempt: Option<&Attempt>,
        allowed_versions: HttpVersion,
        deadline: Instant,
    ) -> Result<RawResponse, SendError> {
        let mut may_retry = true;
        loop {
            let connection = match idle.take() {
                Some(connection) => connection,
                None => match Box::pin(self.acquire(allowed_versions, attempt, deadline)).await {
                    Ok(connection) => connection,
                    Err(reason) => return Err(SendError::Unsent(request, reason)),
                },
            };
            if let Some(attempt) = attempt {
                if let Err(proof) = attempt.begin().await {
                    self.release(connection);
                    return Err(SendError::NotExecuted(proof));
                }
                // Writing to a connection that the upstream has just closed would leave the outcome
                // unknown, so have the socket check for a close first.
                if let ReadyConnection::Http1(sender) = &connection {
                    sender.socket.check_for_close();
                }
            }
            match self.send_once(connection, request).await {
                Err(SendError::Unsent(unsent, _)) if may_retry => request = unsent,
                result => return result,
            }
            may_retry = false;
        }
    }

    async fn send_once(
        &self,
        connection: ReadyConnection,
        request: Box<Request<RequestBody>>,
    ) -> Result<RawResponse, SendError> {
        match connection {
            ReadyConnection::Http1(mut sender) => match sender.requests.try_send_request(*request).await {
                Ok(response) => {
                    Ok(RawResponse::Http1(response, PooledConnection { sender, idle: Arc::clone(&self.http1_idle) }))
                }
                Err(mut error) => Err(match error.take_message() {
                    Some(unsent) => SendError::closed_before(unsent),
                    None => SendError::Interrupted(error.into_error().into()),
                }),
            },
            ReadyConnection::Http2(permit) => {
                Box::pin(http2::send(permit, *request, &self.connector.scheme(), &self.tasks))
                    .await
                    .map(RawResponse::Http2)
            }
        }
    }
}
