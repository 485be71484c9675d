//! The middleware `finish_after_disconnect`.

use std::future::pending;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::routing::{any, post};
use futures_util::FutureExt as _;
use http::{HeaderMap, StatusCode};
use oncekey::axum::{Idempotent, finish_after_disconnect};
use oncekey_testkit::{Client, TestRequest};
use oncekey_verify::{Status, Verifier};
use sqlx::PgPool;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tower::ServiceExt as _;
use tracing::Instrument as _;

use crate::failed_attempts::CANCELLED;
use crate::fixture::{Answer, Log, Shop};
use crate::steps::{run_script, to_result};

/// Reports that axum has dropped a request.
struct OnDrop(mpsc::UnboundedSender<()>);

impl Drop for OnDrop {
    fn drop(&mut self) {
        _ = self.0.send(());
    }
}

#[tokio::test]
async fn order_outlasts_its_client_only_with_the_middleware() {
    for has_middleware in [true, false] {
        let (shop, log) = (Shop::open().await, Log::capture());
        let (once, gate) = (shop.once().await, shop.close_gate().await);
        let handler = async move |request: Idempotent<String>| {
            request.run(&once, "alice", async |tx, script| to_result(run_script::<PgPool>(tx, &script).await)).await
        };
        let mut router = Router::new().route("/orders", post(handler));
        if has_middleware {
            router = router.layer(from_fn(finish_after_disconnect));
        }
        let (dropped, mut drops) = mpsc::unbounded_channel();
        let router = router.layer(from_fn(move |request: Request, next: Next| {
            let guard = OnDrop(dropped.clone());
            next.run(request).inspect(move |_| drop(guard))
        }));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = Client::new(listener.local_addr().unwrap());
        let _server = JoinSet::from_iter([axum::serve(listener, router).into_future()]);

        let order = TestRequest::post("/orders").header("idempotency-key", "k").body("k\ninsert a, wait");
        tokio::select! {
            response = client.call(&order) => panic!("{response:?}"),
            () = shop.wait_at_gate(1) => {}
        }
        drops.recv().await;
        drop(gate);
        let retry = client.call(&order).await.unwrap();
        assert_eq!((retry.status.as_u16(), retry.is_replay(), shop.entries("k").await), (201, has_middleware, 1));
        assert_eq!(log.count(CANCELLED), usize::from(!has_middleware));
    }
}

/// With random IDs, `verify` cannot tell a rollback from a second execution.
#[tokio::test]
async fn verify_passes_with_the_middleware_and_names_it_otherwise() {
    for has_middleware in [true, false] {
        let shop = Shop::open().await;
        let once = shop.once().await;
        let handler = async move |headers: HeaderMap, request: Idempotent<String>| {
            let account = headers.get("x-account-id").and_then(|value| value.to_str().ok()).unwrap_or_default();
            let run = request.run(&once, account, async |tx, _| {
                let select =
                    sqlx::query_scalar("SELECT json_build_object('id', gen_random_uuid())::text FROM pg_sleep(0.3)");
                select
                    .fetch_one(tx)
                    .await
                    .map(|id: String| (StatusCode::CREATED, id))
                    .map_err(|error| error.to_string())
            });
            run.await
        };
        let mut router = Router::new().route("/orders", post(handler));
        if has_middleware {
            router = router.layer(from_fn(finish_after_disconnect));
        }
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let verifier = Verifier::builder(format!("http://{}/orders", listener.local_addr().unwrap())).build().unwrap();
        let _server = JoinSet::from_iter([axum::serve(listener, router).into_future()]);

        let report = verifier.run().await;
        let problems = (report.count(Status::Fail), report.count(Status::Inconclusive));
        assert_eq!(problems, (0, usize::from(!has_middleware)), "{report}");
        assert_eq!(report.to_string().contains("`finish_after_disconnect`"), !has_middleware, "{report}");
    }
}

fn request(method: &str) -> Request {
    Request::builder().method(method).uri("/").body(Body::empty()).unwrap()
}

fn with_middleware(router: Router) -> Router {
    router.layer(from_fn(finish_after_disconnect))
}

#[tokio::test(start_paused = true)]
async fn handler_that_hangs_is_cancelled_a_minute_after_its_client_has_left() {
    let (log, (dropped, mut drops)) = (Log::capture(), mpsc::unbounded_channel());
    let handler = async move || {
        let _guard = OnDrop(dropped);
        pending::<()>().await;
    };
    let call = with_middleware(Router::new().route("/", post(handler))).oneshot(request("POST"));
    timeout(Duration::from_mins(5), call).await.unwrap_err();
    let left = Instant::now();
    timeout(Duration::from_hours(1), drops.recv()).await.unwrap().unwrap();
    assert_eq!((left.elapsed().as_secs(), log.count("cancelling a handler")), (60, 1));
}

#[tokio::test]
async fn only_an_unsafe_method_gets_a_task() {
    let router = with_middleware(Router::new().route("/", any(async || tokio::task::try_id().is_some().to_string())));
    for (method, has_task) in [("GET", false), ("OPTIONS", false), ("POST", true), ("DELETE", true)] {
        let answer = Answer::read(router.clone().oneshot(request(method)).await.unwrap()).await;
        assert_eq!(answer.text(), has_task.to_string(), "{method}");
    }
}

#[tokio::test]
async fn handler_keeps_its_span_and_its_panic() {
    async fn handler() {
        tracing::warn!("in the handler");
        std::panic::panic_any(1200_i32);
    }
    let log = Log::capture();
    let call = with_middleware(Router::new().route("/", post(handler))).oneshot(request("POST"));
    let result = AssertUnwindSafe(call.instrument(tracing::warn_span!("request", id = 7))).catch_unwind().await;
    assert_eq!(result.unwrap_err().downcast_ref(), Some(&1200_i32));
    assert_eq!((log.count("request{id=7}"), log.count("in the handler")), (1, 1));
}

#[tokio::test]
async fn task_local_reaches_the_handler_only_from_an_earlier_layer() {
    tokio::task_local!(static TENANT: &'static str);
    let router = Router::new().route("/", post(async || TENANT.try_get().unwrap_or("none")));
    let set_tenant = from_fn(|request: Request, next: Next| TENANT.scope("acme", next.run(request)));
    let (earlier, later) =
        (with_middleware(router.clone().layer(set_tenant.clone())), with_middleware(router).layer(set_tenant));
    for (router, tenant) in [(earlier, "acme"), (later, "none")] {
        assert_eq!(Answer::read(router.oneshot(request("POST")).await.unwrap()).await.text(), tenant);
    }
}
