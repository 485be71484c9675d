//! Queued operations.

use std::time::Duration;

use http::Request;
use oncekey_core::State;
use oncekey_testkit::store::{Fault, Op};
use oncekey_tower::{AsyncMode, Oncekey};
use tokio::time::Instant;

use crate::layer::bodies::{TestBody, full};
use crate::layer::harness::*;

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

/// The enqueue is written but not replicated. Its 503 has the operation ID, so the client can poll.
#[tokio::test(start_paused = true)]
async fn poll_reports_a_queued_operation_only_once_the_store_confirms_it() {
    let harness = async_harness(Upstream::counting()).await;
    harness.store.fail_always(Op::Enqueue, Fault::ReplyLost);
    assert_eq!(problem(&harness.send(order("k")).await), Some("store-unavailable"));
    let poll = async |suffix| {
        let request = Request::get(format!("/oncekey/operations/{}{suffix}", id("k"))).header("X-Account-Id", "acc-1");
        harness.send(request.body(full("")).unwrap()).await.status()
    };
    let library = Oncekey::builder(harness.store.clone(), account_scope()).route(orders()).build().await.unwrap();
    let (head, _) = order("k").into_parts();
    assert_eq!([poll("").await, poll("/response").await], [503, 503]);
    assert!(library.operation_state(&head, id("k")).await.is_err());
    harness.store.heal(Op::Enqueue);
    assert_eq!([poll("").await, poll("/response").await], [200, 202]);
    assert_eq!(library.operation_state(&head, id("k")).await.unwrap(), Some(State::Processing));
}
