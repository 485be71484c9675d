//! An HTTP server that counts executions and injects faults on request.
//!
//! A script is the set of `X-Test-*` request headers that tells the test server how to respond. A gate is a
//! named point at which a request waits until the test opens it. A cut closes the connection before the
//! response is complete.

mod content;
mod handler;
mod http2;
mod raw;
mod script;
mod socket;
mod state;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;

pub use self::content::payload;
pub use self::state::RecordedRequest;

use self::socket::SharedSocket;
use self::state::State;
use crate::loopback::Server;
use crate::wait::wait_for_count;

/// Options for a [`CountingUpstream`].
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Use HTTP/2 with prior knowledge instead of HTTP/1.1.
    pub http2: bool,
    /// Apply only one effect per scope and key, and return the same response for every execution.
    pub idempotent: bool,
}

/// An HTTP/1.1 or HTTP/2 server on loopback that counts executions. Dropping it closes the listener
/// and all connections.
///
/// # Counting
/// A request counts as executed as soon as its head is read, so every duplicate from the gateway is
/// detected. Each execution gets a unique serial number, returned in `X-Serial` and in the body.
///
/// # Effects
/// An execution takes effect once its body is read, even if the client then disconnects.
///
/// # Scripting
/// These request headers control the response. A gate blocks until the test calls
/// [`open_gate`](Self::open_gate).
///
/// | Header | Behavior |
/// |---|---|
/// | `X-Test-Status: N` | Sets the status (default: 201 for POST, otherwise 200). 204 and 304 have no body. |
/// | `X-Test-Header: NAME: VALUE` | Appends a response header. May be repeated. |
/// | `X-Test-Body: json` | Sends `{"serial":…,"execution":…,"scope":…,"key":…}` (default). |
/// | `X-Test-Body: none`, `echo`, `sse` | Sends no body, the request body, or three server-sent events. |
/// | `X-Test-Body-Bytes: N` | Sends N bytes of [`payload`] as `application/octet-stream`. |
/// | `X-Test-Framing: length`, `chunked`, `close` | Selects the body framing (default: `length`). |
/// | `X-Test-Trailer: NAME: VALUE` | Adds a trailer. Requires `chunked` and `TE: trailers`. |
/// | `X-Test-Informational: N` | Sends a 1xx response first. |
/// | `X-Test-Delay-Ms: N` | Waits N milliseconds after reading the request. |
/// | `X-Test-Gate: NAME` | Waits for the gate before responding. |
/// | `X-Test-Body-Gate: NAME` | Waits for the gate after the first body chunk. |
/// | `X-Test-Cut: fin`, `rst` | Closes the connection instead of responding. |
/// | `X-Test-Cut-After: N` | Sends the head and N body bytes before the cut. |
/// | `Upgrade: echo` | Responds with 101, then echoes all input. |
///
/// HTTP/2 has no framing options or upgrades, but adds these headers:
///
/// | Header | Behavior |
/// |---|---|
/// | `X-Test-Reset: CODE` | Resets the stream with a code such as `CANCEL` instead of responding. |
/// | `X-Test-Go-Away: yes` | Sends a GOAWAY that includes this stream and closes without responding. |
/// | `X-Test-Cut-After: N` | Also applies to the two faults above. |
/// | `X-Test-Refuse: stream` | Sends REFUSED_STREAM. |
/// | `X-Test-Refuse: go-away` | Sends a GOAWAY that excludes this stream and closes. |
///
/// `X-Test-Refuse` applies only to the first request for a scope and key, after any `X-Test-Gate`.
/// That request is not executed or counted.
///
/// An invalid script gets a 500 response with an explanation, so typos do not go unnoticed.
#[derive(Debug)]
pub struct CountingUpstream {
    state: Arc<State>,
    server: Server,
}

impl CountingUpstream {
    /// Starts an HTTP/1.1 server on a free port.
    ///
    /// # Panics
    /// If binding a loopback port fails.
    pub async fn start() -> Self {
        Self::start_with(Options::default()).await.expect("a loopback port should be free")
    }

    /// Starts a server with custom options. Fails if no loopback port is free.
    pub async fn start_with(options: Options) -> io::Result<Self> {
        let state = Arc::new(State::new(options));
        let server = Server::start(&state, |stream, state| serve(SharedSocket::new(stream), state)).await?;
        Ok(Self { state, server })
    }

    /// Starts an HTTP/2 server on a free port.
    ///
    /// # Panics
    /// If binding a loopback port fails.
    pub async fn start_http2() -> Self {
        let options = Options { http2: true, ..Options::default() };
        Self::start_with(options).await.expect("a loopback port should be free")
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.server.address
    }

    /// Returns `http://ADDRESS`, for use with `--upstream`.
    pub fn url(&self) -> String {
        format!("http://{}", self.server.address)
    }

    /// Returns the number of executions for the raw values of `X-Account-Id` and `Idempotency-Key`.
    /// A missing header matches the empty string.
    pub fn executions(&self, scope: &str, key: &str) -> u32 {
        self.state.executions(scope, key)
    }

    /// Returns the number of effects for a scope and key.
    pub fn effects(&self, scope: &str, key: &str) -> u32 {
        self.state.effects(scope, key)
    }

    /// Waits until the total number of effects reaches `effects`.
    ///
    /// # Panics
    /// After [`TEST_TIMEOUT`](crate::TEST_TIMEOUT).
    pub async fn wait_for_effects(&self, effects: u32) {
        wait_for_count(&self.state.effect_count, effects, "effects").await;
    }

    /// Returns the total number of executions, with or without a key.
    pub fn total(&self) -> u32 {
        self.state.total()
    }

    /// Returns all executed requests in order of arrival.
    pub fn requests(&self) -> Vec<RecordedRequest> {
        self.requests_after(0)
    }

    /// Returns the requests that arrived after the first `count`, in order.
    pub fn requests_after(&self, count: u32) -> Vec<RecordedRequest> {
        self.state.requests_after(count)
    }

    /// Waits until a total of `count` requests have arrived.
    ///
    /// # Panics
    /// After [`TEST_TIMEOUT`](crate::TEST_TIMEOUT).
    pub async fn wait_for_requests(&self, count: u32) {
        wait_for_count(&self.state.request_count, count, "requests").await;
    }

    /// Waits until `X-Test-Refuse` has rejected a total of `count` requests.
    ///
    /// # Panics
    /// After [`TEST_TIMEOUT`](crate::TEST_TIMEOUT).
    pub async fn wait_for_refusals(&self, count: u32) {
        wait_for_count(&self.state.refusal_count, count, "refusals").await;
    }

    /// Waits until a total of `count` request bodies have been fully read.
    ///
    /// # Panics
    /// After [`TEST_TIMEOUT`](crate::TEST_TIMEOUT).
    pub async fn wait_for_bodies(&self, count: u32) {
        wait_for_count(&self.state.body_count, count, "request bodies").await;
    }

    /// Returns the number of fully read request bodies, including empty ones.
    pub fn bodies(&self) -> u32 {
        *self.state.body_count.borrow()
    }

    /// Opens a gate for waiting and future requests.
    pub fn open_gate(&self, gate: &str) {
        self.state.open_gate(gate);
    }
}

/// State shared by the requests of one connection.
struct Connection {
    socket: SharedSocket,
    state: Arc<State>,
    /// Set by the request that switches protocols.
    upgrade: Mutex<Option<OnUpgrade>>,
}

/// Serves one connection. Errors are ignored because tests cause disconnects on purpose.
async fn serve(socket: SharedSocket, state: Arc<State>) {
    if state.options.http2 {
        return http2::serve(socket, state).await;
    }
    let stream = TokioIo::new(socket.clone());
    let connection = Arc::new(Connection { socket, state, upgrade: Mutex::default() });
    let service = service_fn(|request| handler::handle(Arc::clone(&connection), request));
    let _ = http1::Builder::new().serve_connection(stream, service).with_upgrades().await;
    let upgrade = connection.upgrade.lock().take();
    if let Some(upgrade) = upgrade {
        let _ = handler::echo(upgrade).await;
    }
}
