//! How the layer polls the readiness of the inner service.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures_util::future::BoxFuture;
use http::{Request, Response};
use oncekey_store::{ActionResult, State, Store};
use oncekey_testkit::store::Actions as _;
use oncekey_testkit::store::advance_time;
use oncekey_tower::{BodyError, Idempotency, RequestBody};
use parking_lot::Mutex;
use tower::limit::ConcurrencyLimit;
use tower::{Layer, Service, ServiceExt};

use crate::layer::bodies::{TestBody, channel_body};
use crate::layer::harness::*;

async fn protect<S>(inner: S) -> (Idempotency<S>, Setup) {
    let setup = Setup::default();
    let (layer, _) = setup.layer().await;
    (layer.layer(inner), setup)
}

/// If the layer kept the permit from `poll_ready`, the execution could never get one.
#[tokio::test(start_paused = true)]
async fn works_with_concurrency_limit_of_one() {
    let (mut service, _) = protect(ConcurrencyLimit::new(Upstream::counting(), 1)).await;
    for run in 1..=3 {
        let response = call(&mut service, order(&format!("k-{run}"))).await.await.unwrap();
        assert_eq!(collect_body(response).await.body(), &format!("run {run}"));
    }
}

#[tokio::test(start_paused = true)]
async fn upload_holds_no_concurrency_permit() {
    let (mut service, _) = protect(ConcurrencyLimit::new(Upstream::counting(), 1)).await;
    let (_sender, body) = channel_body();
    let slow = call(&mut service, post("slow").body(body).unwrap()).await;
    let slow = spawn(async move { slow.await.map(|response| response.status()) });
    run_pending_tasks().await;
    let response = call(&mut service, order("k")).await.await.unwrap();
    assert_eq!(response.status(), 201);
    assert!(!slow.is_finished());
}

#[derive(Clone, Copy)]
enum Readiness {
    Ready,
    Pending,
    Failed,
}

/// A service whose readiness the test controls.
#[derive(Clone)]
struct ManualService {
    state: Arc<Mutex<ReadinessState>>,
    upstream: Upstream,
}

struct ReadinessState {
    readiness: Readiness,
    wakers: Vec<Waker>,
}

impl ManualService {
    fn new() -> Self {
        let state = ReadinessState { readiness: Readiness::Ready, wakers: Vec::new() };
        Self { state: Arc::new(Mutex::new(state)), upstream: Upstream::counting() }
    }

    fn set_readiness(&self, readiness: Readiness) {
        let mut state = self.state.lock();
        state.readiness = readiness;
        state.wakers.drain(..).for_each(Waker::wake);
    }
}

impl Service<Request<RequestBody>> for ManualService {
    type Response = Response<TestBody>;
    type Error = BodyError;
    type Future = BoxFuture<'static, UpstreamResult>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), BodyError>> {
        let mut state = self.state.lock();
        match state.readiness {
            Readiness::Ready => self.upstream.poll_ready(cx),
            Readiness::Failed => Poll::Ready(Err("closed".into())),
            Readiness::Pending => {
                state.wakers.push(cx.waker().clone());
                Poll::Pending
            }
        }
    }

    fn call(&mut self, request: Request<RequestBody>) -> Self::Future {
        self.upstream.call(request)
    }
}

#[tokio::test(start_paused = true)]
async fn readiness_error_counts_as_not_executed() {
    let inner = ManualService::new();
    let (mut service, _) = protect(inner.clone()).await;
    let response = call(&mut service, order("k")).await;
    inner.set_readiness(Readiness::Failed);
    assert_eq!(problem(&response.await.unwrap()), Some("upstream-unreachable"));
    assert_eq!(
        ServiceExt::<Request<TestBody>>::ready(&mut service).await.err().unwrap().to_string(),
        "closed",
        "the layer propagates the readiness error"
    );
    inner.set_readiness(Readiness::Ready);
    let retry = service.oneshot(order("k")).await.unwrap();
    assert_eq!((retry.status().as_u16(), replayed(&retry)), (201, false));
}

#[tokio::test(start_paused = true)]
async fn readiness_timeout_counts_as_not_executed() {
    let inner = ManualService::new();
    let (mut service, Setup { store, .. }) = protect(inner.clone()).await;
    let response = call(&mut service, order("k")).await;
    inner.set_readiness(Readiness::Pending);
    assert_eq!(problem(&response.await.unwrap()), Some("upstream-unreachable"));
    advance_time(MINUTE).await;
    assert_eq!(store.get(id("k")).await.unwrap().unwrap().record.state, State::Failed);
    inner.set_readiness(Readiness::Ready);
    let retry = collect_body(service.oneshot(order("k")).await.unwrap()).await;
    assert_eq!((retry.body().as_ref(), replayed(&retry)), (&b"run 1"[..], false));
}

#[tokio::test(start_paused = true)]
async fn claim_lost_during_readiness_wait_prevents_execution() {
    let inner = ManualService::new();
    let (mut service, Setup { store, clock, .. }) = protect(inner.clone()).await;
    let response = spawn(call(&mut service, order("k")).await);
    inner.set_readiness(Readiness::Pending);
    run_pending_tasks().await;
    // Let the node's lease expire, because a record with a valid claim cannot be purged.
    clock.advance(MINUTE);
    assert_eq!(store.purge(id("k")).await.unwrap(), ActionResult::Done);
    inner.set_readiness(Readiness::Ready);
    assert_eq!(problem(&response.await.unwrap().unwrap()), Some("upstream-unreachable"));
    assert_eq!(inner.upstream.runs(), 0);
}
