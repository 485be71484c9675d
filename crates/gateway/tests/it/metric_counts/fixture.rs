//! A layer with a fault-injecting store, a thread-local metrics recorder, and the expected counts.
//!
//! Counts are keyed by the metric's name and its label values, separated by spaces, as in
//! `oncekey_requests_total /orders executed`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use metrics::LocalRecorderGuard;
use metrics_util::debugging::{DebugValue, DebuggingRecorder, Snapshotter};
use oncekey::engine::{Engine, NotExecuted, Settings};
use oncekey::{BodyError, IdempotencyLayer, RequestBody, ResponseBody, Route, Routes, ScopeExtractor};
use oncekey_core::policy::OnUnknown;
use oncekey_core::{Identity, Key, Namespace, RecordId, Scope};
use oncekey_postgres::{PostgresOptions, PostgresStore};
use oncekey_sqlite::{SqliteOptions, SqliteStore};
use oncekey_store::{Clock, ManualClock, Store};
use oncekey_testkit::store::{Fault, FaultyStore, Op, START};
use oncekey_testkit::{TempDir, wait_until};
use tokio::sync::{Semaphore, watch};
use tower::{Layer, ServiceExt, service_fn};

use crate::server::postgres_url;

type UpstreamResult = Result<Response<Full<Bytes>>, BodyError>;
type ResponseFuture = BoxFuture<'static, Response<ResponseBody>>;

#[derive(Default)]
pub(super) struct ExpectedCounts {
    requests: BTreeMap<String, u64>,
    problems: BTreeMap<String, u64>,
    keyed_requests: u64,
    errors: u64,
    pub(super) executions: u64,
    pub(super) waits: u64,
    pub(super) takeovers: u64,
    pub(super) fenced: u64,
    pub(super) swept: u64,
}

impl ExpectedCounts {
    /// Counts a keyed request.
    pub(super) fn request(&mut self, route: &str, outcome: &str, problem: Option<&str>) {
        *self.requests.entry(format!("{route} {outcome}")).or_default() += 1;
        if let Some(code) = problem {
            *self.problems.entry(format!("{route} {code}")).or_default() += 1;
        }
        self.keyed_requests += 1;
    }

    /// Counts a request rejected during header validation.
    pub(super) fn rejected(&mut self, route: &str, code: &str) {
        self.request(route, "rejected", Some(code));
        // Such a request adds no sample to `oncekey_overhead_duration_seconds`.
        self.keyed_requests -= 1;
    }
}

pub(super) struct Fixture {
    send: Arc<dyn Fn(Request<Full<Bytes>>) -> ResponseFuture>,
    pub(super) engine: Engine,
    pub(super) store: Arc<FaultyStore>,
    pub(super) clock: Arc<ManualClock>,
    pub(super) expected: ExpectedCounts,
    gate: Arc<Semaphore>,
    arrivals: watch::Receiver<u64>,
    expected_arrivals: u64,
    metrics: Snapshotter,
    _recorder_guard: LocalRecorderGuard<'static>,
}

pub(super) async fn on_sqlite() -> (TempDir, Fixture) {
    let directory = oncekey_testkit::scratch_dir().expect("create scratch directory");
    let options = SqliteOptions::new(directory.path().join("records.db"));
    oncekey_sqlite::migrate(&options).expect("migrate database");
    let clock = Arc::new(ManualClock::at(START));
    let store = SqliteStore::open(options, clock.clone()).expect("open store");
    (directory, Fixture::start(Arc::new(store), clock).await)
}

pub(super) async fn on_postgres() -> Fixture {
    let url = postgres_url().await;
    let clock = Arc::new(ManualClock::at(START));
    let options = || PostgresOptions::from_url(&url).expect("valid URL").with_clock(clock.clone());
    oncekey_postgres::migrate(&options()).await.expect("migrate database");
    let store = PostgresStore::open(options()).await.expect("open store");
    Fixture::start(Arc::new(store), clock).await
}

pub(super) fn numbered_key(number: u64) -> String {
    format!("key-{number}")
}

fn identity(key: &str) -> Identity {
    let scope = Scope::new("header:X-Account-Id", "acc-1").expect("valid scope");
    Identity::new(Namespace::default(), scope, Key::from_decoded(key).expect("valid key"))
}

pub(super) fn record_id(key: &str) -> RecordId {
    identity(key).id()
}

fn route(path: &str, on_unknown: OnUnknown) -> Route {
    Route::post(path).scope(ScopeExtractor::trusted_header("X-Account-Id")).on_unknown(on_unknown).policy(|policy| {
        // Long timeouts prevent `in-progress` responses on a slow machine.
        policy.timing.response_timeout = Some(Duration::from_mins(5));
        policy.timing.record_timeout = Duration::from_mins(5);
    })
}

/// The upstream's behavior for one request. It is passed as a request extension.
#[derive(Clone, Copy)]
pub(super) enum Behavior {
    Respond(u16),
    /// Fails after the request may have run.
    LoseConnection,
    /// Fails before the request runs.
    RefuseConnection,
    /// Responds with 201 after [`Fixture::open_gate`].
    WaitForGate,
}

async fn upstream(request: Request<RequestBody>, gate: Arc<Semaphore>, arrivals: watch::Sender<u64>) -> UpstreamResult {
    let behavior = *request.extensions().get::<Behavior>().expect("every request has a behavior");
    let status = match behavior {
        Behavior::Respond(status) => status,
        Behavior::LoseConnection => return Err("the connection broke".into()),
        Behavior::RefuseConnection => return Err(NotExecuted::because("refused").into()),
        Behavior::WaitForGate => {
            arrivals.send_modify(|arrived| *arrived += 1);
            gate.acquire().await?.forget();
            201
        }
    };
    Ok(Response::builder().status(status).body(Full::new(Bytes::from_static(b"{}")))?)
}

impl Fixture {
    async fn start(store: Arc<dyn Store>, clock: Arc<ManualClock>) -> Self {
        // A thread-local recorder is sufficient because all instrumented code runs on this thread.
        let recorder: &'static DebuggingRecorder = Box::leak(Box::new(DebuggingRecorder::new()));
        let recorder_guard = metrics::set_default_local_recorder(recorder);
        let store = Arc::new(FaultyStore::new(store));
        let settings = Settings { store_timeout: Duration::from_mins(5), ..Settings::default() };
        let node_clock: Arc<dyn Clock> = clock.clone();
        let engine =
            Engine::start(Arc::clone(&store) as Arc<dyn Store>, node_clock, settings).await.expect("start engine");
        let routes = vec![route("/orders", OnUnknown::Hold), route("/retried", OnUnknown::Retry)];
        let routes = Routes::new(routes).expect("valid routes");
        let layer = IdempotencyLayer::new(engine.clone(), 64 << 20).with_routes(routes).expect("supported routes");
        let gate = Arc::new(Semaphore::new(0));
        let (arrival_tx, arrivals) = watch::channel(0);
        let upstream_gate = Arc::clone(&gate);
        let service =
            layer.layer(service_fn(move |request| upstream(request, Arc::clone(&upstream_gate), arrival_tx.clone())));
        let send =
            move |request| service.clone().oneshot(request).map(|response| response.expect("service responds")).boxed();
        Self {
            send: Arc::new(send),
            engine,
            store,
            clock,
            expected: ExpectedCounts::default(),
            gate,
            arrivals,
            expected_arrivals: 0,
            metrics: recorder.snapshotter(),
            _recorder_guard: recorder_guard,
        }
    }

    /// Sends a request and returns the response status.
    pub(super) fn send(
        &self,
        route: &str,
        key: &str,
        behavior: Behavior,
    ) -> impl Future<Output = u16> + Send + 'static {
        self.send_with_body(route, key, behavior, "{}")
    }

    pub(super) fn send_with_body(
        &self,
        route: &str,
        key: &str,
        behavior: Behavior,
        body: &str,
    ) -> impl Future<Output = u16> + Send + 'static {
        let request = Request::post(route)
            .header("Idempotency-Key", key)
            .header("X-Account-Id", "acc-1")
            .header("Content-Type", "application/json")
            .extension(behavior)
            .body(Full::new(Bytes::copy_from_slice(body.as_bytes())))
            .expect("valid request");
        let response = (self.send)(request);
        async move {
            let (head, body) = response.await.into_parts();
            body.collect().await.expect("read body");
            head.status.as_u16()
        }
    }

    /// Makes the next `op` call fail and counts the expected error.
    pub(super) fn fail(&mut self, op: Op, fault: Fault) {
        self.store.fail_next(op, fault);
        self.expected.errors += 1;
    }

    /// Waits until another execution reaches the gate.
    pub(super) async fn wait_for_execution(&mut self) {
        self.expected_arrivals += 1;
        let target = self.expected_arrivals;
        self.arrivals.wait_for(|arrived| *arrived == target).await.expect("upstream is running");
    }

    pub(super) async fn wait_for_waiters(&self, waiters: usize) {
        wait_until("the waiters", async || (self.engine.waiters() >= waiters).then_some(())).await;
    }

    /// Releases one execution.
    pub(super) fn open_gate(&self) {
        self.gate.add_permits(1);
    }

    /// Returns the expected nonzero counts.
    pub(super) fn expected_metrics(&self) -> BTreeMap<String, u64> {
        let expected = &self.expected;
        let labelled = |name: &str, counts: &BTreeMap<String, u64>| -> Vec<(String, u64)> {
            counts.iter().map(|(labels, count)| (format!("{name} {labels}"), *count)).collect()
        };
        let mut all = labelled("oncekey_requests_total", &expected.requests);
        all.extend(labelled("oncekey_problems_total", &expected.problems));
        for (name, count) in [
            ("oncekey_store_errors_total", expected.errors),
            ("oncekey_takeovers_total", expected.takeovers),
            ("oncekey_fenced_writes_total", expected.fenced),
            ("oncekey_records_deleted_total", expected.swept),
            ("oncekey_execution_duration_seconds", expected.executions),
            ("oncekey_wait_duration_seconds", expected.waits),
            ("oncekey_overhead_duration_seconds", expected.keyed_requests),
            ("oncekey_store_duration_seconds claim", self.store.calls(Op::Claim)),
            ("oncekey_store_duration_seconds complete", self.store.calls(Op::RecordOutcome)),
        ] {
            all.push((name.to_owned(), count));
        }
        all.into_iter().filter(|(_, count)| *count > 0).collect()
    }

    /// Returns the nonzero counts of the tracked metrics since the last call. For histograms, this
    /// is the number of samples.
    pub(super) fn take_metrics(&self) -> BTreeMap<String, u64> {
        let mut counts: BTreeMap<String, u64> = BTreeMap::new();
        for (key, _, _, value) in self.metrics.snapshot().into_vec() {
            let (_, key) = key.into_parts();
            let labels: BTreeMap<_, _> = key.labels().map(|label| (label.key(), label.value())).collect();
            let label = |name: &str| labels.get(name).copied().unwrap_or_default();
            let (name, count) = match (key.name(), value) {
                (name @ "oncekey_requests_total", DebugValue::Counter(count)) => {
                    (format!("{name} {} {}", label("route"), label("outcome")), count)
                }
                (name @ "oncekey_problems_total", DebugValue::Counter(count)) => {
                    (format!("{name} {} {}", label("route"), label("code")), count)
                }
                ("oncekey_claims_expired_total", _) | (_, DebugValue::Gauge(_)) => continue,
                (name, DebugValue::Counter(count)) => (name.to_owned(), count),
                (name @ "oncekey_store_duration_seconds", DebugValue::Histogram(values)) => match label("op") {
                    op @ ("claim" | "complete") => (format!("{name} {op}"), values.len() as u64),
                    // Background tasks also make the other calls, so their counts vary.
                    _ => continue,
                },
                (name, DebugValue::Histogram(values)) => (name.to_owned(), values.len() as u64),
            };
            *counts.entry(name).or_default() += count;
        }
        counts.retain(|_, count| *count > 0);
        counts
    }
}
