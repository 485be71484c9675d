//! No attempt fails without a trace in the log or the metrics.

use std::future::pending;

use oncekey::Error;
use tokio::sync::Notify;

use crate::fixture::{Log, Shop};
use crate::run_then::{accepted, send_then};
use crate::steps::send;
use crate::telemetry::Metrics;

const FAILED: &str = "oncekey_failed_attempts_total *";
pub(crate) const CANCELLED: &str = "was cancelled";

#[tokio::test]
async fn only_an_unrecorded_5xx_counts_as_a_failed_attempt() {
    let (shop, metrics, log) = (Shop::open().await, Metrics::capture(), Log::capture());
    let once = shop.once().await.require_key(false);
    let mut expected = 0.0;
    for (key, steps, has_failed) in [
        ("a", "insert a", false),
        ("a", "insert a", false),
        ("a", "insert b", false),
        ("b", "raise 401", false),
        ("c", "raise 402", false),
        ("d", "header Retry-After:1, return 429", false),
        ("e", "header Oncekey-Outcome:completed, return 500", false),
        ("e", "header Oncekey-Outcome:completed, return 500", false),
        ("", "raise 500", false),
        ("f", "raise 500", true),
        ("f", "return 503", true),
        ("f", "orphan, return 201", true),
        ("f", "disconnect, return 201", true),
    ] {
        send(&once, key, steps).await;
        expected += f64::from(has_failed);
        assert_eq!((metrics.get(FAILED), log.count(CANCELLED)), (expected, 0), "{steps}");
    }
    send(&once, "f", "crash").await;
    assert_eq!(metrics.get(FAILED), expected + 1.0);
}

#[tokio::test]
async fn cancelled_closure_is_logged_and_counted_but_a_cancelled_duplicate_is_not() {
    let (shop, metrics, log) = (Shop::open().await, Metrics::capture(), Log::capture());
    let (once, gate) = (shop.once().await, shop.close_gate().await);
    let cancel_duplicate = async {
        shop.wait_at_gate(1).await;
        tokio::select! {
            answer = send(&once, "secret-key", "insert a, wait") => panic!("{answer:?}"),
            () = metrics.wait_for("oncekey_waiters", 1.0) => {}
        }
        assert_eq!((metrics.get(FAILED), log.count(CANCELLED)), (0.0, 0));
    };
    tokio::select! {
        answer = send(&once, "secret-key", "insert a, wait") => panic!("{answer:?}"),
        () = cancel_duplicate => {}
    }
    drop(gate);
    let retry = send(&once, "secret-key", "insert a, wait").await;
    let fields = format!("route=* operation={}", retry.header("oncekey-operation-id").unwrap());
    assert_eq!((log.count(CANCELLED), log.count(&fields), log.count("secret-key")), (1, 1, 0));
    assert_eq!((metrics.get(FAILED), log.count("finish_after_disconnect")), (1.0, 1));
}

#[tokio::test]
async fn second_closure_that_fails_or_is_cancelled_counts_too() {
    let (shop, metrics, log) = (Shop::open().await, Metrics::capture(), Log::capture());
    let (once, has_started) = (shop.once().await, Notify::new());
    send_then(&once, "k", "insert a", accepted).await;
    assert_eq!(metrics.get(FAILED), 0.0);
    let bad_gateway = async |_| Err(axum::response::IntoResponse::into_response(http::StatusCode::BAD_GATEWAY));
    send_then(&once, "k", "insert a", bad_gateway).await;
    assert_eq!((metrics.get(FAILED), log.count(CANCELLED)), (1.0, 0));
    let endless = async |_| {
        has_started.notify_one();
        pending().await
    };
    tokio::select! {
        answer = send_then(&once, "k", "insert a", endless) => panic!("{answer:?}"),
        () = has_started.notified() => {}
    }
    assert_eq!((metrics.get(FAILED), log.count(CANCELLED)), (2.0, 1));
}

#[tokio::test]
async fn only_a_cancelled_consumer_is_logged() {
    let (shop, log) = (Shop::open().await, Log::capture());
    let (once, has_started) = (shop.once().await, Notify::new());
    once.run("billing", 1, (), async |_| Ok::<_, Error>(())).await.unwrap();
    once.run("billing", 2, (), async |_| Err::<(), _>(Error::InProgress)).await.unwrap_err();
    let tiny = once.clone().max_response_size(1);
    tiny.run("billing", 3, (), async |_| Ok::<_, Error>(1200)).await.unwrap_err();
    assert_eq!(log.count(CANCELLED), 0);
    let endless = once.run("billing", 4, (), async |_| {
        has_started.notify_one();
        pending::<Result<(), Error>>().await
    });
    tokio::select! {
        result = endless => panic!("{result:?}"),
        () = has_started.notified() => {}
    }
    assert_eq!((log.count(CANCELLED), log.count("route=once operation=")), (1, 1));
}
