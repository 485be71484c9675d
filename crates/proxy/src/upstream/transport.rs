//! Selects the HTTP version and the connection for each request.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use http::{Extensions, Request, Response};
use hyper::body::Incoming;
use oncekey_engine::{Attempt, NotExecuted};
use oncekey_store::Clock;
use oncekey_tower::RequestBody;
use tokio::time::Instant;
use tokio_util::task::TaskTracker;

use super::connect::{Connector, NewConnection};
use super::error::SendError;
use super::http2;
use super::options::{HttpVersion, UpstreamOptions};
use super::pool::{Pool, Sender};

/// An HTTP/1 connection or HTTP/2 stream permit that is ready for one request.
pub(super) enum ReadyConnection {
    Http1(Sender),
    Http2(http2::StreamPermit),
}

/// An upstream response before validation.
pub(super) enum RawResponse {
    Http1(Response<Incoming>, Sender),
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

pub(super) struct Transport {
    connector: Connector,
    /// The HTTP versions allowed for requests other than upgrades.
    pub(super) offer: HttpVersion,
    /// Idle HTTP/1.1 connections.
    pub(super) pool: Arc<Pool>,
    /// HTTP/2 connections for keyed requests.
    pub(super) keyed: Arc<http2::Pool>,
    /// HTTP/2 connections for all other requests. They are separate so that slow clients cannot
    /// disrupt keyed requests and cause unknown outcomes.
    pub(super) unprotected: Arc<http2::Pool>,
    /// Whether the last connection used HTTP/1.1. If so, connections are opened concurrently.
    negotiated_http1: AtomicBool,
    connect_timeout: Duration,
    tasks: TaskTracker,
}

impl Transport {
    pub(super) fn new(options: &UpstreamOptions, clock: Arc<dyn Clock>) -> Self {
        Self {
            connector: Connector::new(options, Arc::clone(&clock)),
            offer: options.http,
            pool: Arc::new(Pool::new(options.idle_timeout, options.max_idle, clock)),
            keyed: Arc::new(http2::Pool::new(options.idle_timeout, options.max_connections)),
            unprotected: Arc::new(http2::Pool::new(options.idle_timeout, options.max_connections)),
            negotiated_http1: AtomicBool::new(false),
            connect_timeout: options.connect_timeout,
            tasks: TaskTracker::new(),
        }
    }

    /// Returns the HTTP versions allowed for an upgrade request.
    pub(super) fn offer_for_upgrades(&self) -> Result<HttpVersion, NotExecuted> {
        if self.offer == HttpVersion::Http2 {
            return Err(NotExecuted::because("protocol upgrades require HTTP/1.1, but `upstream_http` is \"2\""));
        }
        Ok(HttpVersion::Http1)
    }

    /// Takes an idle HTTP/1.1 connection if `offer` allows that version.
    pub(super) fn take_idle(&self, offer: HttpVersion) -> Option<ReadyConnection> {
        if offer == HttpVersion::Http2 { None } else { self.pool.take().map(ReadyConnection::Http1) }
    }

    /// Reserves an HTTP/2 stream or opens a connection, within the route's connect timeout.
    pub(super) async fn acquire(
        &self,
        offer: HttpVersion,
        attempt: Option<&Attempt>,
    ) -> Result<ReadyConnection, NotExecuted> {
        let timeout = attempt.map_or(self.connect_timeout, |attempt| attempt.policy.timing.connect_timeout);
        let deadline = Instant::now() + timeout;
        let pool = if attempt.is_some() { &self.keyed } else { &self.unprotected };
        loop {
            if offer == HttpVersion::Http1 {
                return self.open(deadline, offer, pool).await;
            }
            if let Some(permit) = pool.acquire(deadline).await? {
                return Ok(ReadyConnection::Http2(permit));
            }
            if offer == HttpVersion::Auto && self.negotiated_http1.load(Ordering::Relaxed) {
                return self.open(deadline, offer, pool).await;
            }
            let _guard = pool.lock_connect(deadline).await?;
            // The previous lock holder may have opened a connection.
            match pool.try_acquire() {
                http2::Checkout::Acquired(permit) => return Ok(ReadyConnection::Http2(permit)),
                http2::Checkout::CanConnect => return self.open(deadline, offer, pool).await,
                http2::Checkout::Full => {}
            }
        }
    }

    async fn open(
        &self,
        deadline: Instant,
        offer: HttpVersion,
        pool: &Arc<http2::Pool>,
    ) -> Result<ReadyConnection, NotExecuted> {
        // Box the connect future so that requests on pooled connections stay small.
        match Box::pin(self.connector.connect(deadline, offer)).await? {
            NewConnection::Http1(sender) => {
                self.negotiated_http1.store(true, Ordering::Relaxed);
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

    /// Returns an unused connection to its pool.
    pub(super) fn release(&self, connection: ReadyConnection) {
        if let ReadyConnection::Http1(sender) = connection {
            self.pool.put(sender);
        }
    }

    /// Sends a request without retrying.
    pub(super) async fn send(
        &self,
        connection: ReadyConnection,
        request: Request<RequestBody>,
    ) -> Result<RawResponse, SendError> {
        match connection {
            ReadyConnection::Http1(mut sender) => match sender.try_send_request(request).await {
                Ok(response) => Ok(RawResponse::Http1(response, sender)),
                Err(mut error) => Err(match error.take_message() {
                    Some(unsent) => SendError::Unsent(Box::new(unsent)),
                    None => SendError::Interrupted(error.into_error().into()),
                }),
            },
            ReadyConnection::Http2(permit) => {
                http2::send(permit, request, &self.connector.scheme(), &self.tasks).await.map(RawResponse::Http2)
            }
        }
    }
}
