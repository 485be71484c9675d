//! The shared test harness: the layer around a scripted inner service.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{Request, Response};
use http_body_util::BodyExt;
use metrics_util::debugging::{DebugValue, DebuggingRecorder, Snapshotter};
use oncekey_core::{Identity, Key, Namespace, OperationId, Scope};
use oncekey_store::{ManualClock, MemoryStore, State, Store};
use oncekey_testkit::store::{FaultyStore, START};
use oncekey_tower::internal::Routes;
use oncekey_tower::internal::{Engine, Settings};
use oncekey_tower::policy::Policy;
use oncekey_tower::{
    BodyError, ForwardAuth, Idempotency, IdempotencyLayer, Oncekey, OncekeyBuilder, RequestBody, ResponseBody, Route,
    ScopeExtractor,
};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tower::{Layer, Service, ServiceExt};

use crate::layer::bodies::{BodySender, TestBody, channel_body, full};

pub(crate) type UpstreamResult = Result<Response<TestBody>, BodyError>;
type Script = dyn Fn(usize) -> BoxFuture<'static, UpstreamResult> + Send + Sync;

/// An inner service that records its requests. The script receives the zero-based call index.
pub(crate) struct Upstream {
    requests: Arc<Mutex<Vec<Request<Bytes>>>>,
    script: Arc<Script>,
    ready: bool,
}

impl Upstream {
    pub(crate) fn new<F>(script: impl Fn(usize) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = UpstreamResult> + Send + 'static,
    {
        let script = move |number| script(number).boxed();
        Self { requests: Arc::default(), script: Arc::new(script), ready: false }
    }

    pub(crate) fn respond_with(respond: impl Fn() -> Response<TestBody> + Send + Sync + 'static) -> Self {
        Self::new(move |_| std::future::ready(Ok(respond())))
    }

    pub(crate) fn runs(&self) -> usize {
        self.requests.lock().len()
    }

    /// Never responds.
    pub(crate) fn hanging() -> Self {
        Self::new(|_| std::future::pending())
    }

    /// Responds with 201 and the call count.
    pub(crate) fn counting() -> Self {
        Self::new(|number| async move { Ok(created(format!("run {}", number + 1))) })
    }
}

/// An upstream that waits for a notification before each response.
pub(crate) fn gated(respond: impl Fn(usize) -> UpstreamResult + Send + Sync + 'static) -> (Arc<Notify>, Upstream) {
    let gate = Arc::new(Notify::new());
    let upstream_gate = Arc::clone(&gate);
    let respond = Arc::new(respond);
    let upstream = Upstream::new(move |number| {
        let (gate, respond) = (Arc::clone(&upstream_gate), Arc::clone(&respond));
        async move {
            gate.notified().await;
            respond(number)
        }
    });
    (gate, upstream)
}

/// Returns an upstream that can be called once, and the sender for its response body.
pub(crate) fn streaming_upstream(
    head: impl Fn() -> http::response::Builder + Send + Sync + 'static,
) -> (BodySender, Upstream) {
    let (sender, body) = channel_body();
    let body = Mutex::new(Some(body));
    let respond = move || head().body(body.lock().take().expect("upstream should be called once")).unwrap();
    (sender, Upstream::respond_with(respond))
}

pub(crate) fn created(body: impl Into<Bytes>) -> Response<TestBody> {
    Response::builder().status(201).body(full(body)).unwrap()
}

impl Clone for Upstream {
    /// A clone starts unready, as Tower allows. This detects a layer that calls it without polling it.
    fn clone(&self) -> Self {
        Self { requests: Arc::clone(&self.requests), script: Arc::clone(&self.script), ready: false }
    }
}

impl Service<Request<RequestBody>> for Upstream {
    type Response = Response<TestBody>;
    type Error = BodyError;
    type Future = BoxFuture<'static, UpstreamResult>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), BodyError>> {
        self.ready = true;
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<RequestBody>) -> Self::Future {
        assert!(std::mem::take(&mut self.ready), "a service must be polled ready before each call");
        let (requests, script) = (Arc::clone(&self.requests), Arc::clone(&self.script));
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let body = body.collect().await?.to_bytes();
            let number = {
                let mut requests = requests.lock();
                requests.push(Request::from_parts(head, body));
                requests.len() - 1
            };
            script(number).await
        })
    }
}

/// Configuration for a [`Harness`].
pub(crate) struct Setup {
    pub(crate) routes: Vec<Route>,
    pub(crate) auth: Option<ForwardAuth>,
    /// The memory budget for buffered bodies, in bytes.
    pub(crate) budget: u64,
    pub(crate) store: Arc<FaultyStore>,
    pub(crate) clock: Arc<ManualClock>,
}

impl Default for Setup {
    fn default() -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let store = Arc::new(FaultyStore::new(Arc::new(MemoryStore::new(clock.clone()))));
        Self { routes: vec![orders()], auth: None, budget: 64 * 1024 * 1024, store, clock }
    }
}

impl Setup {
    pub(crate) fn with_route(route: Route) -> Self {
        Self { routes: vec![route], ..Self::default() }
    }

    pub(crate) fn with_policy(change: impl FnOnce(&mut Policy)) -> Self {
        Self::with_route(orders().policy(change))
    }

    /// Shares the store and clock of another harness, like a second node.
    pub(crate) fn sharing(self, other: &Harness) -> Self {
        Self { store: Arc::clone(&other.store), clock: Arc::clone(&other.clock), ..self }
    }

    pub(crate) async fn start(self, upstream: Upstream) -> Harness {
        let requests = Arc::clone(&upstream.requests);
        let (layer, metrics) = self.layer().await;
        Harness { service: layer.layer(upstream), requests, store: self.store, clock: self.clock, metrics }
    }

    pub(crate) async fn layer(&self) -> (IdempotencyLayer, Snapshotter) {
        let engine = Engine::start(self.store.clone(), self.clock.clone(), Settings::default()).await.unwrap();
        let recorder = DebuggingRecorder::new();
        let routes = Routes::new(self.routes.clone()).unwrap();
        let layer = metrics::with_local_recorder(&recorder, || {
            IdempotencyLayer::new(engine, self.budget).with_routes(routes).unwrap()
        });
        (layer.with_forward_auth(self.auth.clone()), recorder.snapshotter())
    }
}

pub(crate) fn account_scope() -> ScopeExtractor {
    ScopeExtractor::trusted_header("X-Account-Id")
}

pub(crate) fn route_at(path: &str) -> Route {
    Route::at(path).scope(account_scope())
}

pub(crate) fn orders() -> Route {
    route_at("/orders")
}

/// Starts configuring an instance on a new memory store.
pub(crate) fn builder() -> OncekeyBuilder {
    Oncekey::builder(MemoryStore::default(), account_scope())
}

pub(crate) struct Harness {
    pub(crate) service: Idempotency<Upstream>,
    pub(crate) requests: Arc<Mutex<Vec<Request<Bytes>>>>,
    pub(crate) store: Arc<FaultyStore>,
    pub(crate) clock: Arc<ManualClock>,
    pub(crate) metrics: Snapshotter,
}

impl Harness {
    pub(crate) async fn new(upstream: Upstream) -> Self {
        Setup::default().start(upstream).await
    }

    pub(crate) fn runs(&self) -> usize {
        self.requests.lock().len()
    }

    /// Sends a request and returns the response without reading its body.
    pub(crate) async fn head<B>(&self, request: Request<B>) -> Response<ResponseBody>
    where
        B: http_body::Body<Data = Bytes> + Send + 'static,
        B::Error: Into<BodyError>,
    {
        self.service.clone().oneshot(request).await.unwrap()
    }

    pub(crate) async fn send<B>(&self, request: Request<B>) -> Response<Bytes>
    where
        B: http_body::Body<Data = Bytes> + Send + 'static,
        B::Error: Into<BodyError>,
    {
        collect_body(self.head(request).await).await
    }

    /// Runs [`Self::send`] in a new task.
    pub(crate) fn spawn(&self, request: Request<TestBody>) -> JoinHandle<Response<Bytes>> {
        let response = self.service.clone().oneshot(request).boxed();
        spawn(async move { collect_body(response.await.unwrap()).await })
    }

    /// Runs [`Self::head`] in a new task.
    pub(crate) fn spawn_head(&self, request: Request<TestBody>) -> JoinHandle<Response<ResponseBody>> {
        let response = self.service.clone().oneshot(request).boxed();
        spawn(async move { response.await.unwrap() })
    }

    /// Returns the record state for `key` in account `acc-1`.
    pub(crate) async fn state(&self, key: &str) -> Option<State> {
        self.store.get(id(key)).await.unwrap().map(|snapshot| snapshot.record.state)
    }

    /// Returns the nonzero request counts since the last snapshot.
    pub(crate) fn take_request_counts(&self) -> Counts {
        self.take_counts().0
    }

    /// Returns the nonzero request and problem counts since the last snapshot.
    pub(crate) fn take_counts(&self) -> (Counts, Counts) {
        let mut all = take_counters(&self.metrics);
        let mut above_zero = |name| {
            let counts: Counts = all.remove(name).unwrap();
            counts.into_iter().filter(|(_, count)| *count > 0).collect()
        };
        (above_zero("oncekey_requests_total"), above_zero("oncekey_problems_total"))
    }
}

/// Counter values by route and by outcome or problem code.
pub(crate) type Counts = BTreeMap<(String, String), u64>;

/// Builds the expected counts of the `/orders` route.
pub(crate) fn orders_counts<const N: usize>(counts: [(&str, u64); N]) -> Counts {
    counts.map(|(label, count)| (("/orders".to_owned(), label.to_owned()), count)).into()
}

/// Returns the counts by route and a second label since the last snapshot, by counter name.
pub(crate) fn take_counters(metrics: &Snapshotter) -> BTreeMap<String, Counts> {
    let mut all: BTreeMap<String, Counts> = BTreeMap::new();
    for (key, _, _, value) in metrics.snapshot().into_vec() {
        let (_, key) = key.into_parts();
        let DebugValue::Counter(count) = value else { continue };
        let labels: BTreeMap<_, _> = key.labels().map(|label| (label.key(), label.value())).collect();
        if labels.len() < 2 {
            continue;
        }
        let (_, outcome_or_code) =
            labels.iter().find(|(name, _)| **name != "route").expect("counter should have a second label");
        assert_eq!(labels.len(), 2, "{labels:?}");
        let by_label = all.entry(key.name().to_owned()).or_default();
        by_label.insert((labels["route"].to_owned(), (*outcome_or_code).to_owned()), count);
    }
    all
}

#[expect(clippy::disallowed_methods, reason = "test tasks stop with the test runtime")]
pub(crate) fn spawn<T: Send + 'static>(task: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(task)
}

/// Waits until a service is ready, calls it and returns its response future without awaiting it.
pub(crate) async fn call<S: Service<Request<TestBody>>>(service: &mut S, request: Request<TestBody>) -> S::Future {
    service.ready().await.ok().expect("service should become ready").call(request)
}

/// Yields to other tasks without advancing the clock.
pub(crate) async fn run_pending_tasks() {
    for _ in 0..100 {
        tokio::task::yield_now().await;
    }
}

pub(crate) async fn collect_body(response: Response<ResponseBody>) -> Response<Bytes> {
    let (head, body) = response.into_parts();
    Response::from_parts(head, body.collect().await.expect("body should not fail").to_bytes())
}

/// Starts a `POST /orders` request for account `acc-1`.
pub(crate) fn post(key: &str) -> http::request::Builder {
    Request::post("/orders").header("Idempotency-Key", key).header("X-Account-Id", "acc-1")
}

/// A [`post`] request with the default JSON body.
pub(crate) fn order(key: &str) -> Request<TestBody> {
    post(key).header("Content-Type", "application/json").body(full(r#"{"amount":1200}"#)).unwrap()
}

/// Returns the operation ID for `key` in account `acc-1`.
pub(crate) fn id(key: &str) -> OperationId {
    let key = Key::from_decoded(key).unwrap();
    Identity::new(Namespace::default(), Scope::new("header:X-Account-Id", "acc-1").unwrap(), key).id()
}

pub(crate) fn header_values<'a, B>(response: &'a Response<B>, name: &str) -> Vec<&'a str> {
    response.headers().get_all(name).iter().map(|value| value.to_str().unwrap()).collect()
}

pub(crate) fn replayed<B>(response: &Response<B>) -> bool {
    match header_values(response, "Idempotent-Replayed")[..] {
        [] => false,
        ["true"] => true,
        ref other => panic!("expected Idempotent-Replayed to be `true` or absent, got {other:?}"),
    }
}

/// Returns the problem code, if any.
pub(crate) fn problem<B>(response: &Response<B>) -> Option<&str> {
    match header_values(response, "Oncekey-Problem")[..] {
        [] => None,
        [code] => Some(code),
        ref other => panic!("expected one problem code, got {other:?}"),
    }
}

pub(crate) const SECOND: Duration = Duration::from_secs(1);
pub(crate) const MINUTE: Duration = Duration::from_mins(1);
