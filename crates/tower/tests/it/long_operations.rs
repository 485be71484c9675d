//! Queued operations and deferred responses.

use std::time::Duration;

use http::{Request, Response};
use oncekey_core::State;
use oncekey_tower::{AsyncMode, CompletionHandle, DeferredResponse};
use tokio::time::Instant;

use crate::bodies::{TestBody, full};
use crate::harness::*;

async fn async_harness(upstream: Upstream) -> Harness {
    Setup::with_route(orders().async_mode(AsyncMode::Always)).start(upstream).await
}

fn status_request(account: &str, key: &str, prefer: &str) -> Request<TestBody> {
    let path = format!("/oncekey/operations/{}", id(key));
    Request::get(path).header("X-Account-Id", account).header("Prefer", prefer).body(full("")).unwrap()
}

/// A delayed 404 would reveal that the operation exists.
#[tokio::test(start_paused = true)]
async fn only_owning_scope_can_long_poll() {
    let harness = async_harness(Upstream::counting()).await;
    assert_eq!(harness.send(order("k")).await.status(), 202);
    let start = Instant::now();
    assert_eq!(harness.send(status_request("acc-2", "k", "wait=3")).await.status(), 404);
    assert_eq!(harness.send(status_request("acc-1", "other", "wait=3")).await.status(), 404);
    assert_eq!(start.elapsed(), Duration::ZERO);
    let response = harness.send(status_request("acc-1", "k", "wait=3")).await;
    assert_eq!(response.status(), 200);
    assert_eq!(header_values(&response, "Preference-Applied"), ["wait"]);
    assert_eq!(start.elapsed().as_secs(), 3);
}

/// Starts an operation whose handler responds with 202 before finishing.
async fn start_deferred(key: &str) -> (Harness, CompletionHandle) {
    let (gate, upstream) = gated(|_| Ok(Response::builder().status(202).body(full("on its way")).unwrap()));
    let harness = Harness::new(upstream).await;
    let first = harness.spawn(order(key));
    run_pending_tasks().await;
    let completion = harness.requests.lock()[0]
        .extensions()
        .get::<DeferredResponse>()
        .expect("the extension is present outside transactions")
        .begin();
    gate.notify_one();
    let first = first.await.unwrap();
    assert_eq!((first.status().as_u16(), first.body().as_ref(), replayed(&first)), (202, &b"on its way"[..], false));
    assert_eq!(harness.state(key).await, Some(State::Processing));
    (harness, completion)
}

#[tokio::test(start_paused = true)]
async fn retries_receive_deferred_response() {
    let (harness, completion) = start_deferred("k").await;
    let retry = harness.spawn(order("k"));
    run_pending_tasks().await;
    completion.complete(Response::builder().status(201).header("X-Order", "7").body("done").unwrap());
    for response in [retry.await.unwrap(), harness.send(order("k")).await] {
        assert_eq!(
            (response.status().as_u16(), response.body().as_ref(), replayed(&response)),
            (201, &b"done"[..], true)
        );
        assert_eq!(header_values(&response, "X-Order"), ["7"]);
    }
    assert_eq!(harness.runs(), 1);
}

#[tokio::test(start_paused = true)]
async fn dropped_completion_handle_leaves_outcome_unknown() {
    let (harness, completion) = start_deferred("k").await;
    drop(completion);
    run_pending_tasks().await;
    assert_eq!(harness.state("k").await, Some(State::Unknown));
    assert_eq!((problem(&harness.send(order("k")).await), harness.runs()), (Some("outcome-unknown"), 1));
}
