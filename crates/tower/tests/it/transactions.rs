//! Transactional mode: how each response affects the handler's rows and the record.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use futures_util::FutureExt;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use oncekey_core::policy::{OnStoreError, Policy};
use oncekey_core::response::RecordedBody;
use oncekey_core::{RecordedResponse, TraceContext};
use oncekey_engine::Attempt;
use oncekey_store::{BeforeCommitHandler, MemoryStore, Store, TransactionHandle};
use oncekey_store_test::{FaultyStore, FinishFault, Gate, RowBuffer, ScriptedTransactions};
use oncekey_tower::{BodyError, Idempotency, RequestBody, RouteError, Routes};
use tower::util::BoxCloneSyncService;
use tower::{Layer, ServiceExt, service_fn};

use crate::bodies::{TestBody, from_chunks, full, with_trailer_map};
use crate::harness::*;

type Handler = BoxCloneSyncService<Request<RequestBody>, Response<TestBody>, BodyError>;

/// A route in transactional mode.
struct Fixture {
    service: Idempotency<Handler>,
    store: Arc<FaultyStore>,
    transactions: Arc<ScriptedTransactions>,
    runs: Arc<AtomicUsize>,
    metrics: metrics_util::debugging::Snapshotter,
}

/// The effects of all requests so far.
#[derive(Debug, PartialEq)]
struct Effects {
    /// The number of the handler's rows that are committed.
    rows: usize,
    /// Whether the response is stored for replay.
    recorded: bool,
    /// How often the handler was called.
    runs: usize,
}

/// Leaves a route's policy unchanged.
fn default_policy(_: &mut Policy) {}

fn buffer(handle: &TransactionHandle) -> &RowBuffer {
    handle.0.downcast_ref::<RowBuffer>().expect("transaction should be scripted")
}

impl Fixture {
    /// Uses a handler that writes a row and returns `respond()`.
    async fn respond_with(
        policy: fn(&mut Policy),
        respond: impl Fn() -> UpstreamResult + Clone + Send + Sync + 'static,
    ) -> Self {
        let handler = move |request: &Request<RequestBody>| {
            buffer(request.extensions().get::<TransactionHandle>().expect("transaction should be present"))
                .write("row");
            respond()
        };
        Self::new(policy, handler).await
    }

    async fn new(
        change: fn(&mut Policy),
        handler: impl Fn(&Request<RequestBody>) -> UpstreamResult + Clone + Send + Sync + 'static,
    ) -> Self {
        let setup = Setup::default();
        let store = Arc::clone(&setup.store);
        let transactions = Arc::new(ScriptedTransactions::new(store.clone()));
        let route = orders().policy(change).transactional(transactions.clone());
        let (layer, metrics) = Setup { routes: vec![route], ..setup }.layer().await;
        let runs = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&runs);
        let service = service_fn(move |request| {
            counter.fetch_add(1, Ordering::SeqCst);
            let handler = handler.clone();
            async move { handler(&request) }
        });
        let service = layer.layer(BoxCloneSyncService::new(service));
        Self { service, store, transactions, runs, metrics }
    }

    async fn send(&self, request: Request<TestBody>) -> Response<Bytes> {
        collect_body(self.service.clone().oneshot(request).await.unwrap()).await
    }

    async fn effects(&self) -> Effects {
        Effects {
            rows: self.transactions.rows().len(),
            recorded: self.store.get(id("k")).await.unwrap().is_some(),
            runs: self.runs.load(Ordering::SeqCst),
        }
    }

    async fn recorded(&self) -> Arc<RecordedResponse> {
        self.store.get(id("k")).await.unwrap().unwrap().response.unwrap()
    }
}

fn status_response(status: u16) -> Response<TestBody> {
    Response::builder().status(status).header("X-Handler", "yes").body(full("handler")).unwrap()
}

/// A 2xx or 3xx commits. Most 4xx are final responses, so they are recorded although the rows are rolled
/// back. A 401, 429 or 5xx leaves nothing behind, so the retry executes again.
#[tokio::test(start_paused = true)]
async fn status_determines_commit_and_record() {
    for (status, rows, recorded) in [
        (200, 1, true),
        (201, 1, true),
        (303, 1, true),
        (400, 0, true),
        (404, 0, true),
        (422, 0, true),
        (401, 0, false),
        (429, 0, false),
        (500, 0, false),
        (502, 0, false),
        (503, 0, false),
    ] {
        let fixture = Fixture::respond_with(default_policy, move || Ok(status_response(status))).await;
        let first = fixture.send(order("k")).await;
        assert_eq!((first.status().as_u16(), &first.body()[..], replayed(&first)), (status, &b"handler"[..], false));
        assert_eq!((header_values(&first, "X-Handler"), problem(&first)), (vec!["yes"], None), "delivered unchanged");
        assert_eq!(header_values(&first, "Oncekey-Operation-Id").len(), 1);
        assert_eq!(fixture.effects().await, Effects { rows, recorded, runs: 1 }, "{status}");
        let retry = fixture.send(order("k")).await;
        assert_eq!((retry.status().as_u16(), replayed(&retry)), (status, recorded));
        assert_eq!(fixture.effects().await, Effects { rows, recorded, runs: if recorded { 1 } else { 2 } }, "{status}");
        let counts = take_counters(&fixture.metrics).remove("oncekey_requests_total").unwrap();
        let count = |outcome: &str| counts.get(&("/orders".to_owned(), outcome.to_owned())).copied().unwrap_or(0);
        assert_eq!(
            (count("executed"), count("replayed"), count("failed")),
            if recorded { (1, 1, 0) } else { (0, 0, 2) }
        );
    }
}

#[tokio::test(start_paused = true)]
async fn retry_status_and_declared_outcome_apply() {
    let fixture =
        Fixture::respond_with(|policy| policy.recording.retry_status.insert(409), || Ok(status_response(409))).await;
    fixture.send(order("k")).await;
    assert_eq!(fixture.effects().await, Effects { rows: 0, recorded: false, runs: 1 });
    for (status, declared, rows, recorded) in [
        (500, "completed", 0, true),
        (429, "completed", 0, true),
        (201, "failed", 0, false),
        (201, "completed", 1, true),
    ] {
        let respond = move || {
            let mut response = status_response(status);
            response.headers_mut().insert("oncekey-outcome", HeaderValue::from_static(declared));
            Ok(response)
        };
        let fixture = Fixture::respond_with(|policy| policy.recording.trust_outcome = true, respond).await;
        fixture.send(order("k")).await;
        assert_eq!(fixture.effects().await, Effects { rows, recorded, runs: 1 }, "{status} {declared}");
    }
}

#[tokio::test(start_paused = true)]
async fn panic_error_and_truncation_roll_back() {
    let failures: [fn() -> UpstreamResult; 3] = [
        || panic!("injected panic"),
        || Err("connection reset".into()),
        || Ok(Response::new(from_chunks([Ok("half".into()), Err("reset")]))),
    ];
    for failure in failures {
        let fixture = Fixture::respond_with(default_policy, failure).await;
        assert_eq!(problem(&fixture.send(order("k")).await), Some("upstream-unreachable"));
        assert_eq!(fixture.effects().await, Effects { rows: 0, recorded: false, runs: 1 });
        fixture.send(order("k")).await;
        assert_eq!(fixture.effects().await, Effects { rows: 0, recorded: false, runs: 2 }, "a retry runs");
    }
}

/// The gate delays the rollback so that the second request arrives in time to wait for the first.
#[tokio::test(start_paused = true)]
async fn waiter_receives_rolled_back_response() {
    let fixture = Fixture::respond_with(default_policy, || Ok(status_response(500))).await;
    let gate = Gate::default();
    fixture.transactions.fail_finish(FinishFault::Held(gate.clone()));
    let send = |fixture: &Fixture| fixture.service.clone().oneshot(order("k")).boxed();
    let (first, second) = (spawn(send(&fixture)), spawn(send(&fixture)));
    gate.reached().await;
    run_pending_tasks().await;
    gate.open();
    let mut responses =
        [collect_body(first.await.unwrap().unwrap()).await, collect_body(second.await.unwrap().unwrap()).await];
    responses.sort_by_key(replayed);
    assert_eq!(
        responses.each_ref().map(|response| (response.status().as_u16(), replayed(response))),
        [(500, false), (500, true)]
    );
    assert_eq!(fixture.effects().await, Effects { rows: 0, recorded: false, runs: 1 });
}

#[tokio::test(start_paused = true)]
async fn failed_commit_never_returns_success() {
    for (fault, code, recorded) in [
        (FinishFault::NotApplied, "store-unavailable", false),
        (FinishFault::RolledBack, "upstream-unreachable", false),
        // The layer cannot tell these two apart, but only the first has committed.
        (FinishFault::ReplyLost, "outcome-unknown", true),
        (FinishFault::RequestLost, "outcome-unknown", false),
    ] {
        let fixture = Fixture::respond_with(default_policy, || Ok(status_response(201))).await;
        fixture.transactions.fail_finish(fault);
        let first = fixture.send(order("k")).await;
        assert_eq!((problem(&first), header_values(&first, "X-Handler").len()), (Some(code), 0));
        assert_eq!(header_values(&first, "Retry-After").len(), 1, "response should have Retry-After");
        assert_eq!(replayed(&fixture.send(order("k")).await), recorded);
        assert_eq!(fixture.effects().await, Effects { rows: 1, recorded: true, runs: if recorded { 1 } else { 2 } });
    }
}

#[tokio::test(start_paused = true)]
async fn retained_attempt_does_not_hold_transaction() {
    let attempts = Arc::new(parking_lot::Mutex::new(Vec::new()));
    let handler_attempts = Arc::clone(&attempts);
    let fixture = Fixture::new(default_policy, move |request| {
        let extensions = request.extensions();
        let found = extensions.get::<TransactionHandle>().is_some();
        handler_attempts.lock().extend(extensions.get::<Attempt>().cloned());
        Ok(created(if found { "has transaction" } else { "no transaction" }))
    })
    .await;
    assert_eq!(fixture.send(order("k")).await.body(), "has transaction");
    assert_eq!(fixture.effects().await, Effects { rows: 0, recorded: true, runs: 1 }, "the transaction still commits");
    assert_eq!(attempts.lock().len(), 1);
    assert!(attempts.lock()[0].transaction.is_none());
}

/// Returns a placeholder response whose closure builds the real one inside the transaction.
fn deferred(build: impl FnOnce(&RowBuffer) -> Response<Bytes> + Send + 'static) -> Response<TestBody> {
    let mut placeholder = Response::new(full("placeholder"));
    placeholder.extensions_mut().insert(BeforeCommitHandler::new(Box::new(|connection| {
        let buffer = connection.downcast_ref::<RowBuffer>().expect("transaction should be scripted");
        buffer.write("row");
        build(buffer)
    })));
    placeholder
}

#[tokio::test(start_paused = true)]
async fn deferred_response_is_classified_normally() {
    for (status, rows, recorded) in [(201, 1, true), (404, 0, true), (429, 0, false), (500, 0, false)] {
        let build = move |_: &_| {
            Ok(deferred(move |_| {
                let response =
                    Response::builder().status(status).header("Oncekey-Problem", "handler").header("X-Handler", "yes");
                response.body("deferred".into()).unwrap()
            }))
        };
        let fixture = Fixture::new(default_policy, build).await;
        let first = fixture.send(order("k")).await;
        assert_eq!((first.status().as_u16(), &first.body()[..], problem(&first)), (status, &b"deferred"[..], None));
        assert_eq!(header_values(&first, "X-Handler"), ["yes"]);
        assert_eq!(fixture.effects().await, Effects { rows, recorded, runs: 1 });
        let retry = fixture.send(order("k")).await;
        assert_eq!((&retry.body()[..], replayed(&retry)), (&b"deferred"[..], recorded));
    }
    let fixture = Fixture::new(default_policy, |_| Ok(deferred(|_| panic!("injected panic")))).await;
    assert_eq!(problem(&fixture.send(order("k")).await), Some("upstream-unreachable"));
    assert_eq!(fixture.effects().await, Effects { rows: 0, recorded: false, runs: 1 });
}

/// For a deferred response, the trace context is on the placeholder.
#[tokio::test(start_paused = true)]
async fn trace_context_is_recorded_for_direct_and_deferred_responses() {
    let trace = TraceContext::new([1; 16], [2; 8]).expect("IDs are nonzero");
    let traced = move |mut response: Response<TestBody>| {
        response.extensions_mut().insert(trace);
        Ok(response)
    };
    let fixtures = [
        Fixture::new(default_policy, move |_| traced(created("now"))).await,
        Fixture::new(default_policy, move |_| traced(deferred(|_| Response::new("deferred".into())))).await,
    ];
    for fixture in fixtures {
        fixture.send(order("k")).await;
        assert_eq!(fixture.recorded().await.trace, Some(trace));
    }
}

#[tokio::test(start_paused = true)]
async fn oversized_deferred_response_retries_and_is_not_stored() {
    let large = |_: &_| Ok(deferred(|_| Response::new(vec![b'x'; 1024 * 1024 + 1].into())));
    let fixture = Fixture::new(default_policy, large).await;
    // The first transaction conflicts, so the engine runs the handler a second time.
    fixture.transactions.fail_finish(FinishFault::RetryableConflict);
    assert_eq!(fixture.send(order("k")).await.body().len(), 1024 * 1024 + 1, "the full body is delivered");
    assert_eq!(fixture.effects().await, Effects { rows: 1, recorded: true, runs: 2 });
    assert_eq!(fixture.recorded().await.body, RecordedBody::NotStored);
    assert_eq!(problem(&fixture.send(order("k")).await), Some("response-not-stored"));
}

#[tokio::test(start_paused = true)]
async fn deferred_work_without_transaction_is_unknown() {
    let harness = Harness::new(Upstream::new(|_| async { Ok(deferred(|_| Response::new("deferred".into()))) })).await;
    assert_eq!(problem(&harness.send(order("k")).await), Some("outcome-unknown"));
}

#[tokio::test(start_paused = true)]
async fn stream_starts_after_commit() {
    let events =
        || Ok(Response::builder().header("Content-Type", "text/event-stream").body(full("data: 1\n\n")).unwrap());
    let fixture = Fixture::respond_with(default_policy, events).await;
    let gate = Gate::default();
    fixture.transactions.fail_finish(FinishFault::Held(gate.clone()));
    let first = spawn(fixture.service.clone().oneshot(order("k")).boxed());
    gate.reached().await;
    run_pending_tasks().await;
    assert!(!first.is_finished());
    gate.open();
    let first = first.await.unwrap().unwrap();
    assert_eq!(fixture.effects().await, Effects { rows: 1, recorded: true, runs: 1 });
    assert_eq!(fixture.recorded().await.body, RecordedBody::NotStored);
    assert_eq!(collect_body(first).await.body(), "data: 1\n\n");
}

#[tokio::test(start_paused = true)]
async fn grpc_status_determines_commit() {
    const EMPTY_MESSAGE: &[u8] = &[0; 5];
    // The codes are `OK`, `NOT_FOUND`, `INTERNAL`, `UNAVAILABLE` and a missing status.
    for (code, rows, recorded) in [("0", 1, true), ("5", 0, true), ("13", 0, false), ("14", 0, false), ("", 0, false)] {
        let response = move || {
            let status =
                (!code.is_empty()).then(|| (HeaderName::from_static("grpc-status"), HeaderValue::from_static(code)));
            let body = with_trailer_map(EMPTY_MESSAGE, HeaderMap::from_iter(status));
            Ok(Response::builder().header("Content-Type", "application/grpc").body(body).unwrap())
        };
        let fixture = Fixture::respond_with(default_policy, response).await;
        fixture.send(post("k").header("Content-Type", "application/grpc").body(full(EMPTY_MESSAGE)).unwrap()).await;
        assert_eq!(fixture.effects().await, Effects { rows, recorded, runs: 1 }, "{code}");
    }
}

#[test]
fn transactional_route_cannot_fail_open() {
    let transactions = ScriptedTransactions::new(Arc::new(MemoryStore::default()));
    let route = orders().on_store_error(OnStoreError::Open).transactional(transactions);
    assert_eq!(Routes::new(vec![route]).unwrap_err(), RouteError::FailOpenTransaction("/orders".to_owned()));
}
