//! Startup and shutdown of `Oncekey`.

use std::sync::Arc;
use std::time::Duration;

use http::Method;
use oncekey_core::State;
use oncekey_store::{MemoryStore, Store, SystemClock};
use oncekey_tower::{Idempotency, Oncekey, Options, RequestRules, Route, RouteError, StartError};
use tokio::sync::Notify;
use tower::{Layer, ServiceExt};

use crate::bodies::full;
use crate::harness::*;

fn store() -> Arc<MemoryStore> {
    Arc::new(MemoryStore::new(Arc::new(SystemClock)))
}

async fn send(service: &Idempotency<Upstream>, key: &str) -> http::Response<bytes::Bytes> {
    collect_body(service.clone().oneshot(order(key)).await.unwrap()).await
}

#[tokio::test]
async fn layers_from_one_instance_share_state() {
    let oncekey = Oncekey::start(store(), Options::default()).await.unwrap();
    let upstream = Upstream::counting();
    let (one, other) = (oncekey.layer().layer(upstream.clone()), oncekey.layer().layer(upstream));
    assert_eq!(send(&one, "k").await.body(), "run 1");
    let replay = send(&other, "k").await;
    assert_eq!((replayed(&replay), &replay.body()[..]), (true, &b"run 1"[..]));
    assert_eq!(oncekey.shutdown().await, 0);
}

#[tokio::test]
async fn invalid_routes_fail_startup() {
    let twice = Options { routes: vec![Route::at("/orders"), Route::at("/orders")], ..Options::default() };
    let error = Oncekey::start(store(), twice).await.err().unwrap();
    assert!(matches!(error, StartError::Routes(RouteError::Overlap(Method::POST, _))), "{error}");
}

#[tokio::test]
async fn route_at_sets_path_and_name() {
    let rules = RequestRules { key_required: true, ..RequestRules::default() };
    let options = Options { routes: vec![Route { rules, ..Route::at("/orders") }], ..Options::default() };
    let store = store();
    let oncekey = Oncekey::start(store.clone(), options).await.unwrap();
    let service = oncekey.layer().layer(Upstream::counting());
    let keyless = http::Request::post("/orders").body(full("")).unwrap();
    assert_eq!(problem(&service.clone().oneshot(keyless).await.unwrap()), Some("key-missing"));
    send(&service, "k").await;
    assert_eq!(&*store.get(id("k")).await.unwrap().unwrap().record.origin.route, "/orders");
    oncekey.shutdown().await;
}

fn gated_upstream() -> (Arc<Notify>, Upstream) {
    let gate = Arc::new(Notify::new());
    let upstream_gate = Arc::clone(&gate);
    let upstream = Upstream::new(move |_| {
        let gate = Arc::clone(&upstream_gate);
        async move {
            gate.notified().await;
            Ok(created("done"))
        }
    });
    (gate, upstream)
}

#[tokio::test]
async fn shutdown_drains_then_rejects_new_operations() {
    let store = store();
    let oncekey = Oncekey::start(store.clone(), Options::default()).await.unwrap();
    let (gate, upstream) = gated_upstream();
    let service = oncekey.layer().layer(upstream);
    let first = spawn(service.clone().oneshot(order("k")));
    while store.get(id("k")).await.unwrap().is_none() {
        tokio::task::yield_now().await;
    }
    let mut shutdown = Box::pin(oncekey.shutdown());
    assert!(futures_util::poll!(&mut shutdown).is_pending(), "the operation is still running");
    gate.notify_one();
    assert_eq!(shutdown.await, 0);
    assert_eq!(first.await.unwrap().unwrap().status(), 201);
    let snapshot = store.get(id("k")).await.unwrap().unwrap();
    assert_eq!(
        (snapshot.record.state, snapshot.owner_alive),
        (State::Completed, false),
        "the outcome is recorded and the lease released"
    );

    assert_eq!(problem(&send(&service, "late").await), Some("overloaded"));
    assert!(store.get(id("late")).await.unwrap().is_none(), "nothing is claimed");
    assert!(replayed(&send(&service, "k").await), "replays still work");
    assert_eq!(oncekey.shutdown().await, 0, "shutdown is idempotent");
}

#[tokio::test]
async fn shutdown_interrupts_operations_after_drain_timeout() {
    let store = store();
    let options = Options { drain: Duration::ZERO, ..Options::default() };
    let oncekey = Oncekey::start(store.clone(), options).await.unwrap();
    let (_gate, upstream) = gated_upstream();
    let service = oncekey.layer().layer(upstream);
    let first = spawn(service.clone().oneshot(order("k")));
    while store.get(id("k")).await.unwrap().is_none() {
        tokio::task::yield_now().await;
    }
    assert_eq!(oncekey.shutdown().await, 1);
    assert_eq!(problem(&first.await.unwrap().unwrap()), Some("outcome-unknown"));
    assert_eq!(store.get(id("k")).await.unwrap().unwrap().record.state, State::Unknown);
}

#[tokio::test]
async fn layers_outlive_dropped_handle() {
    let oncekey = Oncekey::start(store(), Options::default()).await.unwrap();
    let service = oncekey.layer().layer(Upstream::counting());
    drop(oncekey);
    assert_eq!(send(&service, "k").await.body(), "run 1");
    assert!(replayed(&send(&service, "k").await));
}
