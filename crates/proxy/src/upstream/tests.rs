//! Tests of the upstream client against scripted servers.

mod connections;
mod h2_connections;
mod h2_errors;
mod h2_requests;
mod h2_responses;
mod h2_streams;
mod requests;
mod responses;
mod tls;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use http::{Method, Request, Response};
use http_body::Frame;
use http_body_util::BodyExt;
use oncekey_core::policy::Policy;
use oncekey_core::record::Origin;
use oncekey_core::{Fingerprint, Identity, Key, Namespace, Recipe, Scope, Timestamp};
use oncekey_engine::{Attempt, Call, Engine, ExecutionMode, Settings};
use oncekey_store::{ManualClock, MemoryStore};
use oncekey_testkit::TEST_TIMEOUT;
use oncekey_tower::RequestBody;
use tokio_util::task::TaskTracker;
use tower::ServiceExt;

use super::{KeepAlive, Upstream, UpstreamBody, UpstreamError, UpstreamOptions};
use crate::drain::Drain;
use crate::headers::ProtectedHeaders;
use crate::scripted::frames::Http2Peer;
use crate::scripted::{Peer, spawn_upstream, with_timeout};
use crate::upstream::HttpVersion;

/// The client under test and its manual clock.
struct Fixture {
    upstream: Upstream,
    clock: Arc<ManualClock>,
}

impl Fixture {
    fn new(address: SocketAddr) -> Self {
        Self::from_authority(&address.to_string())
    }

    fn from_authority(authority: &str) -> Self {
        Self::with_options(authority, |_| {})
    }

    fn http2(address: SocketAddr) -> Self {
        Self::with_options(&address.to_string(), |options| options.http = HttpVersion::Http2)
    }

    fn with_options(authority: &str, configure: impl FnOnce(&mut UpstreamOptions)) -> Self {
        let clock = Arc::new(ManualClock::at(Timestamp::from_micros(0)));
        let mut options = UpstreamOptions::new(authority.parse().unwrap());
        options.connect_timeout = TEST_TIMEOUT;
        options.protected = ProtectedHeaders::new([http::HeaderName::from_static("x-account-id")]);
        configure(&mut options);
        Self { upstream: Upstream::new(options, clock.clone(), Drain::new()), clock }
    }

    async fn send(&self, request: Request<RequestBody>) -> Result<Response<UpstreamBody>, UpstreamError> {
        with_timeout(self.upstream.clone().oneshot(request)).await
    }

    /// Sends a keyed request.
    async fn post(&self) -> Result<Response<UpstreamBody>, UpstreamError> {
        self.send(keyed(start_execution().await.attempt)).await
    }

    /// Sends a keyed request that is expected to time out waiting for a connection or stream.
    async fn post_with_short_timeout(&self) -> Result<Response<UpstreamBody>, UpstreamError> {
        self.send(keyed(start_execution_with(Duration::from_millis(300)).await.attempt)).await
    }
}

fn unprotected(method: Method, body: RequestBody) -> Request<RequestBody> {
    Request::builder().method(method).uri("/orders?a=1").header("host", "shop.example").body(body).unwrap()
}

fn keyed(attempt: Attempt) -> Request<RequestBody> {
    let mut request = unprotected(Method::POST, RequestBody::whole(Bytes::from_static(b"an order")));
    request.extensions_mut().insert(attempt);
    request
}

/// An execution that never completes, with its own store.
struct PendingExecution {
    attempt: Attempt,
    clock: Arc<ManualClock>,
    store: Arc<MemoryStore>,
}

async fn start_execution() -> PendingExecution {
    start_execution_with(TEST_TIMEOUT).await
}

async fn start_execution_with(connect_timeout: Duration) -> PendingExecution {
    let clock = Arc::new(ManualClock::at(Timestamp::from_micros(0)));
    let store = Arc::new(MemoryStore::new(clock.clone()));
    let engine = Engine::<()>::start(store.clone(), clock.clone(), Settings::default()).await.unwrap();
    let (sender, mut attempts) = tokio::sync::mpsc::unbounded_channel();
    let fingerprint = Fingerprint::from_parts([7; 32], Recipe::default());
    let mut policy = Policy::default();
    policy.timing.connect_timeout = connect_timeout;
    let call = Call {
        identity: Identity::new(
            Namespace::default(),
            Scope::new("header:x-account-id", "acc-1").unwrap(),
            Key::from_decoded("k-1").unwrap(),
        ),
        fingerprint: fingerprint.clone(),
        refingerprint: Arc::new(move |_| fingerprint.clone()),
        origin: Origin { route: "*".into(), method: "POST".into(), path: "/orders".into() },
        policy: Arc::new(policy),
        handler: Arc::new(move |attempt| {
            sender.send(attempt).unwrap();
            std::future::pending().boxed()
        }),
        transactions: None,
        fail_open: None,
        probe: None,
        mode: ExecutionMode::Immediate,
        wait_timer: Arc::default(),
    };
    TaskTracker::new().spawn(async move { engine.run(call).await });
    let attempt = with_timeout(attempts.recv()).await.unwrap();
    PendingExecution { attempt, clock, store }
}

async fn read_body(response: Response<UpstreamBody>) -> Result<Bytes, UpstreamError> {
    with_timeout(response.into_body().collect()).await.map(http_body_util::Collected::to_bytes)
}

fn is_not_sent<T>(result: Result<T, UpstreamError>) -> bool {
    matches!(result.map(drop), Err(UpstreamError::NotSent(_)))
}

fn is_interrupted<T>(result: Result<T, UpstreamError>) -> bool {
    matches!(result.map(drop), Err(UpstreamError::Interrupted(_)))
}

/// Creates a body that yields the frames sent to the channel.
fn channel_body() -> (FrameSender, RequestBody) {
    let (chunks, body) = tokio::sync::mpsc::channel(4);
    let frames = futures_util::stream::unfold(body, |mut body: tokio::sync::mpsc::Receiver<_>| async move {
        body.recv().await.map(|frame| (frame, body))
    });
    (chunks, RequestBody::streaming(http_body_util::StreamBody::new(frames)))
}

type FrameSender = tokio::sync::mpsc::Sender<Result<Frame<Bytes>, std::io::Error>>;

fn with_headers(mut request: Request<RequestBody>, headers: &[(&'static str, &'static str)]) -> Request<RequestBody> {
    for (name, value) in headers {
        request.headers_mut().append(*name, http::HeaderValue::from_static(value));
    }
    request
}
