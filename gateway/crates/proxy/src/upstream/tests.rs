//! Tests of the upstream client against scripted servers.
//!
//! A *keyed* request carries an `Attempt`, through which the client confirms its claim before sending.
//! `start_execution` obtains one from a real engine. An *unprotected* request has none.
//!
//! Requests are for `/orders?a=1` on `shop.example`. `keyed_request` is a POST with the 8-byte body
//! `an order`. `is_not_sent` means that the request was provably not executed. `is_interrupted` means that
//! the outcome is unknown. `free_address` returns an address that refuses connections.

mod connections;
mod h2_connections;
mod h2_errors;
mod h2_requests;
mod h2_responses;
mod h2_streams;
mod replicas;
mod requests;
mod responses;
mod tls;
mod uvicorn;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{Method, Request, Response};
use http_body::Frame;
use http_body_util::BodyExt;
use oncekey_core::{Fingerprint, Identity, Key, Namespace, Recipe, Scope};
use oncekey_store::record::Origin;
use oncekey_store::{ManualClock, MemoryStore, Timestamp};
use oncekey_testkit::TEST_TIMEOUT;
use oncekey_testkit::store::Actions as _;
use oncekey_tower::RequestBody;
use oncekey_tower::ResponseBody;
use oncekey_tower::internal::{Attempt, AttemptResponse, Call, Engine, Failure, Handler, Settings};
use oncekey_tower::policy::Policy;
use tokio::sync::oneshot;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};
use tower::ServiceExt;

use super::transport::{RawResponse, ReadyConnection, Transport};
use super::{Endpoint, HostHeader, HttpVersion, KeepAlive, Upstream, UpstreamBody, UpstreamError, UpstreamOptions};
use crate::drain::Drain;
use crate::headers::ProtectedHeaders;
use crate::scripted::frames::Http2Peer;
use crate::scripted::{Listener, Peer, spawn_upstream, with_timeout};

type SendResult = Result<Response<UpstreamBody>, UpstreamError>;

/// The result of a request that runs in the background.
type PendingResponse = BoxFuture<'static, SendResult>;

/// The client under test and its manual clock.
struct Fixture {
    upstream: Upstream,
    clock: Arc<ManualClock>,
}

impl Fixture {
    fn new(address: SocketAddr) -> Self {
        Self::from_authority(&address.to_string())
    }

    fn with_replicas(addresses: &[SocketAddr]) -> Self {
        let endpoints = addresses.iter().map(|address| Endpoint::http(address.to_string().parse().unwrap()));
        Self::with_options("unused", |options| options.endpoints = endpoints.collect())
    }

    fn from_authority(authority: &str) -> Self {
        Self::with_options(authority, |_| {})
    }

    /// Creates a client for an upstream that the test controls.
    fn scripted(http: HttpVersion) -> (Self, Listener) {
        Self::scripted_with(http, |_| {})
    }

    fn scripted_with(http: HttpVersion, configure: impl FnOnce(&mut UpstreamOptions)) -> (Self, Listener) {
        let listener = Listener::bind();
        let fixture = Self::with_options(&listener.address().to_string(), |options| {
            options.http = http;
            configure(options);
        });
        (fixture, listener)
    }

    fn http2(address: SocketAddr) -> Self {
        Self::with_options(&address.to_string(), |options| options.http = HttpVersion::Http2)
    }

    fn with_options(authority: &str, configure: impl FnOnce(&mut UpstreamOptions)) -> Self {
        let clock = Arc::new(ManualClock::at(Timestamp::from_micros(0)));
        let mut options = UpstreamOptions::new(vec![Endpoint::http(authority.parse().unwrap())]);
        options.connect_timeout = TEST_TIMEOUT;
        options.protected = ProtectedHeaders::new([http::HeaderName::from_static("x-account-id")]);
        configure(&mut options);
        Self { upstream: Upstream::new(options, clock.clone(), Drain::new()), clock }
    }

    async fn send(&self, request: Request<RequestBody>) -> SendResult {
        with_timeout(self.upstream.clone().oneshot(request)).await
    }

    /// Sends a request in the background. Dropping the result cancels it.
    fn start(&self, request: Request<RequestBody>) -> PendingResponse {
        let task = TaskTracker::new().spawn(self.upstream.clone().oneshot(request));
        with_timeout(AbortOnDropHandle::new(task)).map(Result::unwrap).boxed()
    }

    /// Sends a keyed request in the background.
    async fn start_keyed(&self) -> PendingResponse {
        self.start(keyed_request(start_execution().await.attempt))
    }

    /// Sends a keyed request on a connection that was checked out earlier.
    async fn send_keyed_on(&self, connection: ReadyConnection) -> Result<RawResponse, UpstreamError> {
        let shared = &self.upstream.0;
        let attempt = start_execution().await.attempt;
        let transport = &shared.balancer.replicas().await.transports[0];
        let deadline = tokio::time::Instant::now() + TEST_TIMEOUT;
        let request = keyed_request(attempt.clone());
        let response = transport.send(Some(connection), Box::new(request), Some(&attempt), shared.http, deadline);
        Ok(with_timeout(response).await?)
    }

    fn transport(&self) -> Arc<Transport> {
        self.upstream.0.balancer.only_transport()
    }

    /// Sends a keyed request.
    async fn send_keyed(&self) -> SendResult {
        self.send(keyed_request(start_execution().await.attempt)).await
    }

    /// Sends a keyed request that is expected to time out waiting for a connection or stream.
    async fn send_keyed_with_short_timeout(&self) -> SendResult {
        self.send(keyed_request(start_execution_with(Duration::from_millis(300)).await.attempt)).await
    }
}

/// Starts an upstream that counts its connections.
async fn count_connections<T>(serve: impl Fn(Peer) -> T + Send + 'static) -> (SocketAddr, Arc<AtomicUsize>)
where
    T: Future<Output = ()> + Send + 'static,
{
    let connections = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&connections);
    let address = spawn_upstream(move |peer| {
        count.fetch_add(1, Ordering::Relaxed);
        serve(peer)
    });
    (address.await, connections)
}

/// Sends `request` from a new client and returns the upstream's end of the connection. The test
/// fails if the client connects again.
async fn start_exchange(http: HttpVersion, request: Request<RequestBody>) -> (Peer, PendingResponse) {
    let (fixture, listener) = Fixture::scripted(http);
    let pending = fixture.start(request);
    let peer = listener.accept().await;
    // Keep the client and the listener alive until the response arrives.
    let pending = pending.inspect(move |_| drop((fixture, listener))).boxed();
    (peer, pending)
}

/// Sends a keyed request and returns the upstream after it has read the request.
async fn start_keyed_over_http1() -> (Peer, PendingResponse) {
    let (mut peer, pending) = start_exchange(HttpVersion::Auto, keyed_request(start_execution().await.attempt)).await;
    peer.read_message().await;
    (peer, pending)
}

/// Like [`start_keyed_over_http1`], but also returns the stream ID. A resent request would time out.
async fn start_keyed_over_http2() -> (Http2Peer, u32, PendingResponse) {
    let (peer, pending) = start_exchange(HttpVersion::Http2, keyed_request(start_execution().await.attempt)).await;
    let mut peer = Http2Peer::accept(peer, &[]).await;
    let (stream, body) = peer.read_request().await;
    assert_eq!(body, b"an order");
    (peer, stream, pending)
}

/// Lets the client's tasks run until `condition` holds.
async fn wait_for(condition: impl Fn() -> bool) {
    oncekey_testkit::wait_until("the client's state to change", || async { condition().then_some(()) }).await;
}

fn sorted_names(headers: &http::HeaderMap) -> Vec<&str> {
    let mut names: Vec<_> = headers.keys().map(http::HeaderName::as_str).collect();
    names.sort_unstable();
    names
}

fn bodyless_request(method: Method) -> Request<RequestBody> {
    unprotected_request(method, RequestBody::whole(Bytes::new()))
}

fn unprotected_request(method: Method, body: RequestBody) -> Request<RequestBody> {
    Request::builder().method(method).uri("/orders?a=1").header("host", "shop.example").body(body).unwrap()
}

fn keyed_request(attempt: Attempt) -> Request<RequestBody> {
    let mut request = unprotected_request(Method::POST, RequestBody::whole(Bytes::from_static(b"an order")));
    request.extensions_mut().insert(attempt);
    request
}

/// An execution that never completes, with its own store.
struct PendingExecution {
    attempt: Attempt,
    clock: Arc<ManualClock>,
    store: Arc<MemoryStore>,
}

impl PendingExecution {
    /// Lets the lease expire and deletes the record, so that the attempt can no longer confirm its claim.
    async fn lose_claim(&self) {
        self.clock.advance(Duration::from_mins(1));
        self.store.purge(self.attempt.id).await.unwrap();
    }
}

/// Passes on its attempt and never finishes.
struct AttemptSender(oneshot::Sender<Attempt>);

impl Handler for AttemptSender {
    fn fingerprint(&self, _: &Recipe) -> Fingerprint {
        unreachable!("there is only one request")
    }

    fn execute(self: Box<Self>, attempt: Attempt) -> BoxFuture<'static, Result<AttemptResponse, Failure>> {
        self.0.send(attempt).unwrap();
        std::future::pending().boxed()
    }

    fn forward(self: Box<Self>) -> BoxFuture<'static, Result<Response<ResponseBody>, Failure>> {
        unreachable!("the route does not fail open")
    }
}

async fn start_execution() -> PendingExecution {
    start_execution_with(TEST_TIMEOUT).await
}

/// Runs a call on a new engine until its handler is invoked, and returns the handler's attempt.
async fn start_execution_with(connect_timeout: Duration) -> PendingExecution {
    let clock = Arc::new(ManualClock::at(Timestamp::from_micros(0)));
    let store = Arc::new(MemoryStore::new(clock.clone()));
    let engine = Engine::start(store.clone(), clock.clone(), Settings::default()).await.unwrap();
    let (sender, attempt) = oneshot::channel();
    let mut policy = Policy::default();
    policy.timing.connect_timeout = connect_timeout;
    let call = Call {
        host: oncekey_core::fingerprint::Host::Ignored,
        identity: Identity::new(
            Namespace::default(),
            Scope::new("header:x-account-id", "acc-1").unwrap(),
            Key::from_decoded("k-1").unwrap(),
        ),
        fingerprint: Fingerprint::from_parts([7; 32], Recipe::default()),
        origin: Origin { route: "*".into(), method: "POST".into(), path: "/orders".into() },
        policy: Arc::new(policy),
        handler: Box::new(AttemptSender(sender)),
        timers: Arc::default(),
    };
    TaskTracker::new().spawn(async move { engine.run(call).await });
    let attempt = with_timeout(attempt).await.unwrap();
    PendingExecution { attempt, clock, store }
}

async fn read_body(response: Response<UpstreamBody>) -> Result<Bytes, UpstreamError> {
    with_timeout(response.into_body().collect()).await.map(http_body_util::Collected::to_bytes)
}

/// Returns the response body, or the error from either the head or the body.
async fn body_of(response: impl Future<Output = SendResult>) -> Result<Bytes, UpstreamError> {
    read_body(response.await?).await
}

fn is_not_sent<T>(result: Result<T, UpstreamError>) -> bool {
    matches!(result.map(drop), Err(UpstreamError::NotSent(_)))
}

fn is_interrupted<T>(result: Result<T, UpstreamError>) -> bool {
    matches!(result.map(drop), Err(UpstreamError::Interrupted(_)))
}

/// Creates a body that yields the frames sent to the channel.
fn channel_body() -> (FrameSender, RequestBody) {
    let (sender, mut receiver) = tokio::sync::mpsc::channel(4);
    let frames = futures_util::stream::poll_fn(move |cx| receiver.poll_recv(cx));
    (sender, RequestBody::streaming(http_body_util::StreamBody::new(frames)))
}

type FrameSender = tokio::sync::mpsc::Sender<Result<Frame<Bytes>, std::io::Error>>;

fn with_headers(mut request: Request<RequestBody>, headers: &[(&'static str, &'static str)]) -> Request<RequestBody> {
    for (name, value) in headers {
        request.headers_mut().append(*name, http::HeaderValue::from_static(value));
    }
    request
}
