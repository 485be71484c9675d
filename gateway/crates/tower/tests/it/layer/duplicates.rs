//! Duplicates that arrive while the first request is running.
//!
//! The `gated` upstream sends one response per `notify_one`, and numbers its calls from 0. A request
//! that stops waiting gets 503 (in progress), by default after 60 seconds.

use std::time::Duration;

use http::Response;
use oncekey_tower::NotExecuted;
use tokio::time::Instant;

use crate::layer::bodies::{TestBody, full};
use crate::layer::harness::*;

#[tokio::test(start_paused = true)]
async fn only_a_duplicate_stops_waiting_by_default() {
    let (gate, upstream) = gated(|_| Ok(created("late")));
    let harness = Harness::new(upstream).await;
    let first = harness.spawn(order("k"));
    run_pending_tasks().await;
    let start = Instant::now();
    assert_eq!(harness.send(order("k")).await.status(), 503);
    assert_eq!(start.elapsed().as_secs(), 60);

    oncekey_testkit::store::advance_time(8 * MINUTE).await;
    gate.notify_one();
    assert_eq!(first.await.unwrap().body(), "late");
}

#[tokio::test(start_paused = true)]
async fn waiters_receive_retryable_response() {
    let busy = || Response::builder().status(429).header("Retry-After", "9").body(full("busy")).unwrap();
    let (gate, upstream) = gated(move |number| Ok(if number == 0 { busy() } else { created("done") }));
    let harness = Harness::new(upstream).await;
    let clients: Vec<_> = (0..3).map(|_| harness.spawn(order("k"))).collect();
    run_pending_tasks().await;
    gate.notify_one();
    for client in clients {
        let response = client.await.unwrap();
        assert_eq!((response.status().as_u16(), response.body().as_ref()), (429, &b"busy"[..]));
        assert_eq!(header_values(&response, "Retry-After"), ["9"]);
        assert!(!replayed(&response), "a client would take a replayed 4xx for the final answer");
    }
    gate.notify_one();
    assert_eq!(harness.send(order("k")).await.body(), "done");
}

#[tokio::test(start_paused = true)]
async fn waiter_takes_over_and_keeps_its_key_spelling() {
    let (gate, upstream) = gated(|number| match number {
        0 => Err(NotExecuted::because("refused").into()),
        _ => Ok(created(format!("run {number}"))),
    });
    let harness = Harness::new(upstream).await;
    // `"k"`, `k` and `"k";p` are three spellings of one key.
    let first = harness.spawn(order("\"k\""));
    run_pending_tasks().await;
    let successor = harness.spawn(order("k"));
    run_pending_tasks().await;
    let waiter = harness.spawn(order("\"k\";p"));
    run_pending_tasks().await;
    gate.notify_one();
    let first = first.await.unwrap();
    assert_eq!(
        (problem(&first), header_values(&first, "Idempotency-Key")),
        (Some("upstream-unreachable"), vec!["\"k\""])
    );
    gate.notify_one();
    let successor = successor.await.unwrap();
    assert_eq!((successor.body().as_ref(), replayed(&successor)), (&b"run 1"[..], false));
    assert_eq!(header_values(&successor, "Idempotency-Key"), ["k"], "the key is echoed as this client sent it");
    let waiter = waiter.await.unwrap();
    assert_eq!((waiter.body().as_ref(), replayed(&waiter)), (&b"run 1"[..], true));
    assert_eq!(header_values(&waiter, "Idempotency-Key"), ["\"k\";p"]);
}

fn large_request() -> http::Request<TestBody> {
    post("k").body(full(vec![7; 1024 * 1024])).unwrap()
}

#[tokio::test(start_paused = true)]
async fn waiter_holds_no_body() {
    let (gate, upstream) = gated(|_| Ok(created("once")));
    // The budget fits two bodies: the first request's and one being read.
    let setup =
        Setup { budget: 4 * 1024 * 1024 + 4096, ..Setup::with_policy(|policy| policy.timing.duplicate_wait = MINUTE) };
    let harness = setup.start(upstream).await;
    let clients: Vec<_> = (0..20).map(|_| harness.spawn(large_request())).collect();
    run_pending_tasks().await;
    gate.notify_one();
    let start = Instant::now();
    for client in clients {
        assert_eq!(client.await.unwrap().body(), "once");
    }
    assert_eq!(start.elapsed(), Duration::ZERO, "no request waited for memory");
}
