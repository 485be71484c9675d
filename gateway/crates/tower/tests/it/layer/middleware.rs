//! The layer next to other middleware: timeouts, tracing and a second layer.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use bytes::Bytes;
use futures_util::StreamExt as _;
use http::{Request, Response, StatusCode};
use http_body::Frame;
use http_body_util::{Full, StreamBody};
use oncekey_core::policy::StatusSet;
use oncekey_testkit::store::{Fault, Log, Op};
use oncekey_tower::RequestBody;
use tower::{Layer as _, ServiceExt as _, service_fn};
use tower_http::timeout::TimeoutLayer;
use tracing::{Instrument as _, Level};

use crate::layer::bodies::full;
use crate::layer::harness::*;

/// Sends a request twice to a handler that writes, and is then too slow the first time.
/// Returns the statuses and the number of writes.
async fn retry_after_timeout(setup: Setup, timeout_status: StatusCode) -> ([u16; 2], u32) {
    let rows = Arc::new(AtomicU32::new(0));
    let handler_rows = Arc::clone(&rows);
    let handler = service_fn(move |_: Request<RequestBody>| {
        let is_first = handler_rows.fetch_add(1, Ordering::SeqCst) == 0;
        async move {
            if is_first {
                std::future::pending::<()>().await;
            }
            Ok::<_, Infallible>(Response::new(Full::<Bytes>::default()))
        }
    });
    let service = setup.layer().await.0.layer(TimeoutLayer::with_status_code(timeout_status, MINUTE).layer(handler));
    let send = async || service.clone().oneshot(order("k")).await.unwrap().status().as_u16();
    ([send().await, send().await], rows.load(Ordering::SeqCst))
}

#[tokio::test(start_paused = true)]
async fn handler_that_a_timeout_cancelled_does_not_run_again() {
    for status in [StatusCode::REQUEST_TIMEOUT, StatusCode::SERVICE_UNAVAILABLE, StatusCode::GATEWAY_TIMEOUT] {
        assert_eq!(retry_after_timeout(Setup::default(), status).await, ([status.as_u16(), 504], 1));
    }
}

#[tokio::test(start_paused = true)]
async fn control_timeout_in_retry_status_writes_twice() {
    let setup = Setup::with_policy(|policy| {
        policy.recording.retry_status = StatusSet::new(&[408]);
        policy.recording.unknown_status = StatusSet::default();
    });
    assert_eq!(retry_after_timeout(setup, StatusCode::REQUEST_TIMEOUT).await, ([408, 200], 2));
}

#[tokio::test(start_paused = true)]
async fn handler_logs_keep_the_request_span_without_our_spans() {
    let handler = service_fn(async |_: Request<RequestBody>| {
        tracing::info!(target: "shop", "in the handler");
        let event = futures_util::stream::iter(["data: 1\n\n"]).map(|event| {
            tracing::info!(target: "shop", "in the body");
            Ok::<_, Infallible>(Frame::data(Bytes::from(event)))
        });
        Response::builder().header("Content-Type", "text/event-stream").body(StreamBody::new(event))
    });
    for (exported, fails_open) in [(None, false), (Some(Level::INFO), false), (None, true)] {
        let (log, _guard) = Log::capture_target("shop", exported);
        let setup = Setup::with_policy(|policy| policy.fail_open = fails_open);
        let service = setup.layer().await.0.layer(handler);
        if fails_open {
            setup.store.fail_always(Op::Claim, Fault::NotApplied);
        }
        let request = async { collect_body(service.oneshot(order("k")).await.unwrap()).await };
        let response = request.instrument(tracing::info_span!(target: "shop", "request", id = 7)).await;
        assert_eq!(response.headers().contains_key("oncekey-unguarded"), fails_open);
        let lines = log.text();
        assert_eq!(lines.matches("request{id=7}: shop: in the").count(), 2, "{exported:?}, {fails_open}: {lines}");
    }
}

#[tokio::test(start_paused = true)]
async fn stacked_layers_execute_once() {
    for shares_store in [true, false] {
        let inner = Harness::new(Upstream::counting()).await;
        let outer = if shares_store { Setup::default().sharing(&inner) } else { Setup::default() };
        let service = outer.layer().await.0.layer(inner.service.clone());
        for is_replay in [false, true] {
            let response = service.clone().oneshot(order("k")).await.unwrap();
            assert_eq!((response.status().as_u16(), replayed(&response)), (201, is_replay), "{shares_store}");
        }
        assert!(replayed(&inner.send(order("k")).await), "the inner layer's store should have the record");
        assert_eq!(inner.runs(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn stacked_layers_execute_the_request_that_follows_a_redirect() {
    let setup = || Setup::with_route(route_at("/{*path}"));
    let moved = || Response::builder().status(307).header("Location", "/orders/").body(full("")).unwrap();
    let upstream = Upstream::new(move |index| async move { Ok(if index == 0 { moved() } else { created("done") }) });
    let inner = setup().start(upstream).await;
    let service = setup().sharing(&inner).layer().await.0.layer(inner.service.clone());
    for (path, status) in [("/orders", 307), ("/orders/", 201), ("/orders/", 201)] {
        let request = post("k").uri(path).header("Host", "api").body(full("order")).unwrap();
        assert_eq!(service.clone().oneshot(request).await.unwrap().status(), status, "{path}");
    }
    assert_eq!(inner.runs(), 2);
}

#[tokio::test(start_paused = true)]
async fn inner_layer_that_cannot_read_the_outer_claim_allows_a_retry() {
    let inner = Harness::new(Upstream::counting()).await;
    let service = Setup::default().sharing(&inner).layer().await.0.layer(inner.service.clone());
    inner.store.fail_next(Op::Get, Fault::NotApplied);
    for (status, runs) in [(503, 0), (201, 1)] {
        let response = service.clone().oneshot(order("k")).await.unwrap();
        assert_eq!((response.status().as_u16(), inner.runs()), (status, runs));
    }
}
