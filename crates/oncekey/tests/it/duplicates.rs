//! Requests that arrive while their key is held.

use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use oncekey::Once;
use oncekey_testkit::TEST_TIMEOUT;
use sqlx::PgPool;

use crate::fixture::{Answer, Driver as _, Log, Shop};
use crate::steps::send;
use crate::telemetry::Metrics;

/// Runs `meanwhile` while a request with `steps` holds the key `k`, and returns that request's answer.
async fn while_held(shop: &Shop, once: &Once<PgPool>, steps: &str, meanwhile: impl Future<Output = ()>) -> Answer {
    let gate = shop.close_gate().await;
    let (first, ()) = tokio::join!(send(once, "k", steps), async {
        shop.wait_at_gate(1).await;
        meanwhile.await;
        drop(gate);
    });
    first
}

#[tokio::test]
async fn duplicates_wait_without_a_connection() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let once = Once::new(PgPool::pool(&shop.url(), 2).await).duplicate_wait(TEST_TIMEOUT);
    let first = while_held(&shop, &once, "insert a, wait", async {
        metrics.wait_for("oncekey_waiters", 10.0).await;
        // The first request has one connection, so this one needs the other.
        assert_eq!(send(&once, "other", "insert a").await.status, 201);
    });
    let (first, duplicates) = tokio::join!(first, async {
        shop.wait_at_gate(1).await;
        join_all((0..10).map(|_| send(&once, "k", "insert a, wait"))).await
    });
    assert!(duplicates.iter().all(|duplicate| duplicate.is_replay() && duplicate.body == first.body));
    assert_eq!((metrics.get("oncekey_requests_total * waited"), metrics.get("oncekey_waiters")), (10.0, 0.0));
}

#[tokio::test]
async fn duplicate_gets_in_progress_after_its_wait() {
    let shop = Shop::open().await;
    let once = shop.once().await.duplicate_wait(Duration::from_millis(20));
    let duplicate = async {
        let answer = send(&once, "k", "wait").await;
        assert_eq!((answer.summary().as_str(), answer.header("retry-after")), ("503 in-progress", Some("2")));
        assert!(answer.header("oncekey-operation-id").is_some());
    };
    while_held(&shop, &once, "wait", duplicate).await;
}

#[tokio::test]
async fn conflicts_are_logged_with_their_operation_and_without_their_key() {
    let (shop, log) = (Shop::open().await, Log::capture());
    let once = shop.once().await.duplicate_wait(Duration::ZERO);
    let duplicate = async { assert_eq!(send(&once, "k", "wait").await.summary(), "503 in-progress") };
    let first = while_held(&shop, &once, "wait", duplicate).await;
    assert!(send(&once, "k", "wait").await.is_replay());
    assert_eq!(send(&once, "k", "insert b").await.summary(), "409 key-reused");

    let id = first.header("oncekey-operation-id").unwrap();
    for (level, text) in [
        ("INFO", "whose key is in use code=in-progress"),
        ("WARN", "because its key was used for a different request code=key-reused"),
    ] {
        let line = format!("{level} oncekey::operation: rejected a request {text} route=* operation={id}\n");
        assert_eq!(log.count(&line), 1, "{line}");
    }
    assert_eq!(log.count("rejected a request"), 2);
}

#[tokio::test]
async fn duplicate_polls_at_growing_intervals() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let once = shop.once().await.duplicate_wait(Duration::from_millis(500));
    let duplicate = async { assert_eq!(send(&once, "k", "wait").await.summary(), "503 in-progress") };
    while_held(&shop, &once, "wait", duplicate).await;
    // Ten pauses fill the wait. A slow machine has time for fewer polls, or for none.
    let polls = metrics.get("oncekey_store_duration_seconds lookup");
    assert!(polls.is_nan() || polls <= 10.0, "{polls}");
}

#[tokio::test]
async fn different_request_waits_and_then_depends_on_the_first() {
    for (steps, expected) in [("wait, raise 500", "201"), ("wait", "409 key-reused")] {
        let (shop, metrics) = (Shop::open().await, Metrics::capture());
        let once = shop.once().await.duplicate_wait(TEST_TIMEOUT);
        let (_, second) =
            tokio::join!(while_held(&shop, &once, steps, metrics.wait_for("oncekey_waiters", 1.0)), async {
                shop.wait_at_gate(1).await;
                send(&once, "k", "insert b").await
            });
        assert_eq!(second.summary(), expected);
    }
}

#[tokio::test]
async fn waiter_over_the_limit_is_refused_and_cancelled_waiters_leave() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let once = shop.once().await.duplicate_wait(TEST_TIMEOUT);
    let flood = async {
        let mut duplicates: FuturesUnordered<_> = (0..65).map(|_| send(&once, "k", "wait")).collect();
        assert_eq!(duplicates.next().await.unwrap().summary(), "503 overloaded");
        assert_eq!(metrics.get("oncekey_waiters"), 64.0);
        drop(duplicates);
        assert_eq!((metrics.get("oncekey_waiters"), metrics.get("oncekey_requests_total * in_progress")), (0.0, 64.0));
    };
    while_held(&shop, &once, "wait", flood).await;
}

#[tokio::test]
async fn status_of_in_progress_can_be_chosen() {
    let shop = Shop::open().await;
    let once = shop.once().await.duplicate_wait(Duration::ZERO).in_progress_status(409);
    let gate = shop.close_gate().await;
    tokio::join!(send(&once, "k", "wait"), async {
        shop.wait_at_gate(1).await;
        let duplicate = send(&once, "k", "wait").await;
        assert_eq!((duplicate.summary().as_str(), duplicate.header("retry-after")), ("409 in-progress", Some("2")));
        drop(gate);
    });
}
