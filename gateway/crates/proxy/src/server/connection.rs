//! Protocol selection and limits for a client connection.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use http::{Extensions, Request};
use hyper::body::Incoming;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};

use super::activity::ActivityTracker;
use super::dispatch::Dispatcher;
use super::driver::{CloseSignals, Timeouts, drive};
use super::handler::HandlerSource;
use super::limiter::ConnectionLimiter;
use super::progress::WriteProgress;
use super::socket::{Socket, Transport};
use super::state::ConnectionState;
use super::streams::StreamExecutor;
use crate::client_info::ClientAddress;
use crate::drain::Drain;

/// The smallest HTTP/1 buffer that hyper allows, in bytes.
const MIN_BUFFER_SIZE: usize = 8 * 1024;

/// hyper parses this many headers on the stack unless a limit is set explicitly.
const HYPER_DEFAULT_MAX_HEADERS: usize = 100;

/// Receive window and send buffer size per stream, in bytes.
const STREAM_WINDOW: u32 = 64 * 1024;

/// The largest window that HTTP/2 allows.
const MAX_WINDOW: u32 = (1 << 31) - 1;

/// HTTP/2 keep-alive settings.
const PING_INTERVAL: Duration = Duration::from_secs(30);
const PING_TIMEOUT: Duration = Duration::from_secs(20);

/// Number of streams reset for client protocol errors before the connection is closed.
const MAX_ERROR_RESETS: usize = 256;

/// Idle timeout for a closing connection. It must exceed `LINGER_TIMEOUT` in `socket.rs`, or the socket
/// could be dropped while it still discards input, which resets the connection.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(12);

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
    pub header_read_timeout: Duration,
    /// Maximum time between two chunks of a request body.
    pub body_read_timeout: Duration,
    /// Maximum time that writing a response may stall.
    pub write_timeout: Duration,
    /// Maximum time a connection stays open without a request.
    pub idle_timeout: Duration,
}

/// The HTTP version of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    /// HTTP/2 if the connection starts with the preface, otherwise HTTP/1. Used for plaintext
    /// connections, which have no ALPN.
    Detect,
    /// HTTP/1.1 or 1.0.
    Http1,
    /// HTTP/2.
    Http2,
}

/// An accepted client connection.
pub(super) struct Client<T> {
    pub(super) stream: T,
    pub(super) peer: SocketAddr,
    pub(super) protocol: Protocol,
    /// Client information added to every request.
    pub(super) extensions: Extensions,
}

/// Serves the connections of one listener.
#[derive(Clone)]
pub(super) struct Server {
    pub(super) handler: HandlerSource,
    pub(super) options: ServerOptions,
    pub(super) drain: Drain,
    pub(super) limiter: ConnectionLimiter,
}

impl Server {
    pub(super) fn new(handler: HandlerSource, options: ServerOptions, drain: Drain) -> Self {
        Self { handler, limiter: ConnectionLimiter::new(options.max_connections), options, drain }
    }

    /// Serves a connection until it closes or shutdown aborts it. Dropping the future closes the
    /// connection, but keyed executions continue.
    pub(super) async fn serve<T: Transport>(self, client: Client<T>) {
        let drain = self.drain.clone();
        tokio::select! {
            biased;
            () = self.serve_http(client) => {}
            () = drain.aborted() => {}
        }
    }

    /// Runs a step that precedes the first request. Returns `None` on a timeout, an eviction or a shutdown.
    pub(super) async fn open<F: Future>(&self, step: F, activity: &ActivityTracker) -> Option<F::Output> {
        // No request has started, so there is nothing to shut down gracefully or to wait for.
        let signals = self.close_signals(Some(self.options.header_read_timeout), Duration::ZERO);
        drive(pin!(step), |_| {}, activity, signals).await
    }

    async fn serve_http<T: Transport>(self, mut client: Client<T>) {
        client.extensions.insert(ClientAddress::new(client.peer.ip()));
        let activity = Arc::new(ActivityTracker::default());
        let state = Arc::new(ConnectionState::new(&activity));
        let timeout = self.options.write_timeout;
        let mut socket = Socket::new(client.stream, Arc::clone(&state), Arc::clone(&activity), timeout);
        let is_http2 = match client.protocol {
            Protocol::Http1 => false,
            Protocol::Http2 => true,
            Protocol::Detect => match self.open(socket.begins_with_preface(), &activity).await {
                Some(Ok(has_preface)) => has_preface,
                Some(Err(_)) | None => return,
            },
        };
        if is_http2 {
            // The client replies to our GOAWAY with its own. Closing with that frame unread would reset
            // the connection and destroy responses that the client has not read yet. The socket
            // therefore lingers: it discards input for a while before it closes.
            state.set_linger();
            self.serve_http2(socket, client.extensions, &activity).await;
        } else {
            self.serve_http1(socket, client.extensions, state, activity).await;
        }
    }

    async fn serve_http1<T: Transport>(
        &self,
        socket: Socket<T>,
        extensions: Extensions,
        state: Arc<ConnectionState>,
        activity: Arc<ActivityTracker>,
    ) {
        let dispatcher = self.dispatcher(extensions, &activity);
        let service_state = Arc::clone(&state);
        let tracker = Arc::clone(&activity);
        let service = service_fn(move |request: Request<Incoming>| {
            Arc::clone(&dispatcher).dispatch_http1(
                Box::new(request),
                Arc::clone(&service_state),
                WriteProgress::new(tracker.begin_request()),
            )
        });
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new())
            // `drive` enforces the head and idle timeouts.
            .header_read_timeout(None)
            .max_buf_size(self.options.max_header_bytes.max(MIN_BUFFER_SIZE))
            // A client that half-closes after the request still gets the response.
            .half_close(true);
        // Setting any limit, even the default, makes hyper parse headers on the heap.
        if self.options.max_headers != HYPER_DEFAULT_MAX_HEADERS {
            http.max_headers(self.options.max_headers);
        }
        let mut http = Box::pin(http.serve_connection(TokioIo::new(socket), service).with_upgrades());
        let signals = self.close_signals(Some(self.options.header_read_timeout), SHUTDOWN_TIMEOUT);
        // Ignore client errors such as a malformed head or a disconnect. hyper has already
        // responded where possible.
        let shutdown = http1::UpgradeableConnection::graceful_shutdown;
        Arc::clone(&state.disconnect).scope(drive(http.as_mut(), shutdown, &activity, signals)).await;
        drop(http);
        state.close_unused_upgrade().await;
    }

    async fn serve_http2<T: Transport>(
        &self,
        socket: Socket<T>,
        extensions: Extensions,
        activity: &Arc<ActivityTracker>,
    ) {
        let options = &self.options;
        let streams = StreamExecutor::new(options.write_timeout, options.max_streams);
        let dispatcher = self.dispatcher(extensions, activity);
        let executor = streams.clone();
        let tracker = Arc::clone(activity);
        let service = service_fn(move |request: Request<Incoming>| {
            let progress = WriteProgress::new(tracker.begin_request());
            executor.set_next(&progress);
            Arc::clone(&dispatcher).dispatch_http2(Box::new(request), progress)
        });
        let mut http = http2::Builder::new(streams.clone());
        http.timer(TokioTimer::new())
            .max_concurrent_streams(options.max_streams)
            .max_local_error_reset_streams(MAX_ERROR_RESETS)
            .max_header_list_size(u32::try_from(options.max_header_bytes).unwrap_or(u32::MAX))
            .initial_stream_window_size(STREAM_WINDOW)
            // Unread request bodies use up the connection's window. If it were smaller than all stream
            // windows together, a few unread bodies could block every other upload.
            .initial_connection_window_size(STREAM_WINDOW.saturating_mul(options.max_streams).min(MAX_WINDOW))
            .max_send_buf_size(STREAM_WINDOW as usize)
            .keep_alive_interval(PING_INTERVAL)
            .keep_alive_timeout(PING_TIMEOUT);
        let mut http = Box::pin(http.serve_connection(TokioIo::new(socket), service));
        let signals = self.close_signals(None, SHUTDOWN_TIMEOUT);
        tokio::select! {
            biased;
            _ = drive(http.as_mut(), http2::Connection::graceful_shutdown, activity, signals) => {}
            () = streams.aborted() => tracing::debug!("closing HTTP/2 connection: the client stopped reading or reset too many streams"),
        }
    }

    fn dispatcher(&self, extensions: Extensions, activity: &Arc<ActivityTracker>) -> Arc<Dispatcher> {
        let ServerOptions { body_read_timeout, max_headers, .. } = self.options;
        let activity = Arc::clone(activity);
        Arc::new(Dispatcher { handler: self.handler.clone(), activity, extensions, body_read_timeout, max_headers })
    }

    fn close_signals(&self, head: Option<Duration>, shutdown: Duration) -> CloseSignals<'_> {
        let timeouts = Timeouts { idle: self.options.idle_timeout, head, shutdown };
        CloseSignals { stopping: self.drain.stopping(), limiter: &self.limiter, timeouts }
    }
}
