//! The route options of the `webhook` and `stripe` profiles.
//!
//! A *profile* is a preset for one kind of client. `webhook` uses the path as the scope, ignores the
//! body and query when it compares deliveries, and records only a 2xx.

use http::{Request, Response};
use oncekey::{AsyncMode, Route, RouteError, Routes, ScopeExtractor};
use oncekey_core::problem::Profile;

use crate::layer::bodies::{TestBody, full};
use crate::layer::harness::*;

fn webhook() -> Route {
    Route::post("/hooks/{name}").profile(Profile::Webhook)
}

fn delivery(uri: &str, body: &'static str) -> Request<TestBody> {
    Request::post(uri).header("Idempotency-Key", "evt_1").body(full(body)).unwrap()
}

fn event() -> Request<TestBody> {
    delivery("/hooks/a", "event")
}

fn respond(status: u16) -> Response<TestBody> {
    Response::builder().status(status).header("Content-Encoding", "gzip").body(full("private")).unwrap()
}

#[tokio::test(start_paused = true)]
async fn webhook_success_is_replayed_without_its_body() {
    for max_response_size in [0, 1024] {
        let route = webhook().policy(|policy| policy.recording.max_response_size = max_response_size);
        let harness = Setup::with_route(route).start(Upstream::respond_with(|| respond(200))).await;
        assert_eq!(harness.send(event()).await.body(), "private");
        let replay = harness.send(delivery("/Hooks/a/?attempt=2", "changed")).await;
        assert_eq!((replay.status().as_u16(), replayed(&replay), replay.body().len()), (200, true, 0));
        assert!(!replay.headers().contains_key("content-encoding"));
        assert_eq!(harness.runs(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn webhook_paths_have_separate_keys() {
    let harness = Setup::with_route(webhook()).start(Upstream::counting()).await;
    for name in ["a", "b", "%00", &"x".repeat(300)] {
        for is_replay in [false, true] {
            let response = harness.send(delivery(&format!("/hooks/{name}"), "event")).await;
            assert_eq!((response.status().as_u16(), replayed(&response)), (201, is_replay), "{name}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn webhook_duplicate_executes_after_a_failure() {
    for status in [302, 400, 429, 500, 502, 503] {
        let (gate, upstream) = gated(move |number| Ok(respond(if number == 0 { status } else { 200 })));
        let harness = Setup::with_route(webhook()).start(upstream).await;
        let (first, duplicate) = (harness.spawn(event()), harness.spawn(event()));
        run_pending_tasks().await;
        gate.notify_one();
        assert_eq!(first.await.unwrap().status(), status);
        gate.notify_one();
        assert_eq!((duplicate.await.unwrap().status().as_u16(), harness.runs()), (200, 2), "{status}");
    }
}

#[tokio::test(start_paused = true)]
async fn webhook_executes_after_any_number_of_unknown_outcomes() {
    let upstream = Upstream::new(|number| async move {
        match number {
            0..8 => Err("connection lost".into()),
            8..16 => Ok(respond(400)),
            _ => Ok(respond(200)),
        }
    });
    let harness = Setup::with_route(webhook()).start(upstream).await;
    for _ in 0..16 {
        assert!(!harness.send(event()).await.status().is_success());
    }
    assert_eq!(harness.send(event()).await.status(), 200);
}

#[tokio::test(start_paused = true)]
async fn webhook_is_never_acknowledged_early() {
    let harness = Setup::with_route(webhook()).start(Upstream::new(|_| std::future::pending())).await;
    for _ in 0..2 {
        let response = harness.send(event()).await;
        assert_eq!((response.status().as_u16(), problem(&response)), (503, Some("in-progress")));
    }
    let queued = Routes::new(vec![webhook().async_mode(AsyncMode::Allowed)]);
    assert!(matches!(queued, Err(RouteError::EarlyAcknowledgement(_))));
}

#[tokio::test(start_paused = true)]
async fn stripe_scope_separates_credentials_and_accounts() {
    let harness = Setup::with_route(orders().scope(ScopeExtractor::stripe())).start(Upstream::counting()).await;
    let send = |[token, account, context]: [&'static str; 3]| {
        let request = post("k").header("Authorization", token).header("Stripe-Account", account);
        harness.send(request.header("Stripe-Context", context).body(full("")).unwrap())
    };
    for is_replay in [false, true] {
        for caller in [["a", "", ""], ["b", "", ""], ["a", "1", ""], ["a", "2", ""], ["b", "1", ""], ["a", "", "1"]] {
            assert_eq!(replayed(&send(caller).await), is_replay, "{caller:?}");
        }
    }
    assert_eq!(problem(&send(["", "1", ""]).await), Some("scope-missing"));
}

#[tokio::test(start_paused = true)]
async fn request_for_another_handler_cannot_suppress_webhook() {
    let harness = Setup::with_route(webhook()).start(Upstream::counting()).await;
    let mut overridden = event();
    overridden.headers_mut().insert("x-http-method-override", "OPTIONS".parse().unwrap());
    // These paths normalize to `/hooks/a`, but the upstream might route them to another handler. If
    // its 2xx were recorded, the real event would be treated as a duplicate and never delivered.
    let paths = ["/notes/..%2Fhooks%2Fa", "/notes/%2e%2E/hooks/a", "/notes/..;x/hooks/a", "/hooks/b%2F..%2Fa"];
    for forged in paths.into_iter().map(|path| delivery(path, "forged")).chain([overridden]) {
        assert_eq!(problem(&harness.send(forged).await), Some("request-invalid"));
    }
    assert_eq!(harness.send(event()).await.body(), "run 1");
}
