//! Work after the commit (protocol rule Q15).

#![allow(clippy::unused_async, reason = "some functions stand in for a second closure")]

use std::time::Duration;

use axum::extract::FromRequest as _;
use axum::response::{IntoResponse as _, Response};
use futures_util::future::join_all;
use http::StatusCode;
use oncekey::axum::Idempotent;
use oncekey::{IsolationLevel, Once};
use oncekey_testkit::TEST_TIMEOUT;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sqlx::PgPool;
use tokio::sync::{Barrier, oneshot};

use crate::fixture::{Answer, Driver, Log, Shop, post};
use crate::steps::{run_script, send, to_result};
use crate::telemetry::Metrics;

type Outcome = Result<Response, Response>;

const VALUES: &str = "oncekey.idempotency_keys WHERE response_status = 202";

async fn extract(key: &str, steps: &str) -> Idempotent<String> {
    Idempotent::from_request(post(key, format!("{key}\n{steps}")), &()).await.unwrap()
}

/// Runs `steps` as the first closure, whose value differs for each execution. The request is the same as from [`send`].
pub(crate) async fn send_then<D: Driver>(
    once: &Once<D>,
    key: &str,
    steps: &str,
    second: impl AsyncFnOnce(String) -> Outcome,
) -> Answer {
    let run = Box::pin(extract(key, steps).await.run_then(
        once,
        "alice",
        async |tx, script| {
            let ending = run_script::<D>(tx, &script).await;
            let value = format!("value-{}", String::from_utf8_lossy(&ending.body));
            to_result(ending).map(|_| value)
        },
        second,
    ));
    Answer::read(run.await).await
}

/// Sends the request of the steps `insert a` to a handler whose first closure returns `value`.
async fn send_value(once: &Once<PgPool>, value: impl Serialize + DeserializeOwned) -> Answer {
    let run = Box::pin(extract("k", "insert a").await.run_then(
        once,
        "alice",
        async |tx, script| to_result(run_script::<PgPool>(tx, &script).await).map(|_| value),
        async |_| Ok(StatusCode::CREATED),
    ));
    Answer::read(run.await).await
}

pub(crate) async fn created(body: String) -> Outcome {
    Ok((StatusCode::CREATED, body).into_response())
}

pub(crate) async fn accepted(body: String) -> Outcome {
    Ok((StatusCode::ACCEPTED, body).into_response())
}

pub(crate) async fn never(_: String) -> Outcome {
    panic!("the second closure ran")
}

#[tokio::test]
async fn only_a_final_response_is_replayed() {
    const RUNS_AGAIN: &str = "201";
    let cases = [
        ("return 200", "200", "200 replay"),
        ("return 204", "204", "204 replay"),
        ("return 303", "303", "303 replay"),
        ("header Oncekey-Outcome:completed, return 402", "402", "402 replay"),
        ("large", "200", "409 response-not-stored"),
        ("stream", "200", "409 response-not-stored"),
        ("return 202", "202", RUNS_AGAIN),
        ("header Oncekey-Outcome:completed, return 202", "202", "202 replay"),
        ("header Oncekey-Outcome:failed, return 202", "202", RUNS_AGAIN),
        ("header Oncekey-Outcome:completed, raise 202", "202", RUNS_AGAIN),
        ("return 401", "401", RUNS_AGAIN),
        ("return 402", "402", RUNS_AGAIN),
        ("return 500", "500", RUNS_AGAIN),
        ("raise 303", "303", RUNS_AGAIN),
        ("raise 409", "409", RUNS_AGAIN),
        ("header Oncekey-Outcome:completed, raise 402", "402", RUNS_AGAIN),
        ("header Oncekey-Outcome:failed, return 200", "200", RUNS_AGAIN),
        ("header Oncekey-Outcome:released, return 200", "200", RUNS_AGAIN),
        ("header Oncekey-Outcome:unknown, return 504", "504", RUNS_AGAIN),
    ];
    let shop = Shop::open().await;
    let pool = PgPool::pool(&shop.url(), 1).await;
    let once = Once::new(pool.clone());
    for (number, (steps, expected, expected_retry)) in cases.into_iter().enumerate() {
        let (key, mut first_value) = (number.to_string(), String::new());
        let second = async |value| {
            first_value = value;
            to_result(run_script::<PgPool>(&mut pool.acquire().await.unwrap(), &format!("\n{steps}")).await)
        };
        let answer = send_then(&once, &key, "insert a", second).await;
        assert_eq!((answer.summary().as_str(), answer.header("oncekey-outcome")), (expected, None), "{steps}");
        assert!(answer.header("oncekey-operation-id").is_some(), "{steps}");

        assert_eq!(send_then(&once, &key, "insert b", never).await.summary(), "409 key-reused", "{steps}");
        let retry = send_then(&once, &key, "insert a", created).await;
        assert_eq!(retry.summary(), expected_retry, "{steps}");
        assert_eq!(retry.text() == first_value, expected_retry == RUNS_AGAIN, "{steps}");
        assert_eq!(shop.entries(&key).await, 1, "{steps}");
    }
}

#[tokio::test]
async fn second_closure_does_not_run_without_a_commit() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    for (key, steps, expected) in [
        ("refused", "insert a, raise 409", ["409", "409 replay"]),
        ("failed", "insert a, raise 503", ["503", "503"]),
        ("aborted", "insert a, violate", ["500", "500"]),
        ("commit-fails", "insert a, orphan", ["500", "500"]),
    ] {
        for expected in expected {
            assert_eq!(send_then(&once, key, steps, never).await.summary(), expected, "{steps}");
        }
    }
    assert_eq!(shop.count("entries").await, 0);
}

#[tokio::test]
async fn request_without_a_key_runs_both_closures() {
    let shop = Shop::open().await;
    let once = shop.once().await.require_key(false);
    for entries in 1..3 {
        let second = async |value| {
            assert_eq!(shop.count("entries").await, entries);
            created(value).await
        };
        assert_eq!(send_then(&once, "", "insert a", second).await.summary(), "201");
    }
    assert_eq!(shop.count("oncekey.idempotency_keys").await, 0);
}

#[tokio::test]
async fn value_that_cannot_be_stored_commits_nothing() {
    let shop = Shop::open().await;
    let once = shop.once().await.max_response_size(8);
    let (invalid, large) = (send_value(&once, f64::NAN).await, send_value(&once, "a".repeat(9)).await);
    assert!(invalid.status == 500 && invalid.text().contains("return a simpler value"), "{invalid:?}");
    assert!(large.status == 500 && large.text().contains("return an ID"), "{large:?}");
    assert_eq!(send_value(&once, ()).await.summary(), "201");
    assert_eq!(shop.entries("k").await, 1);
}

#[tokio::test]
async fn value_is_never_replayed() {
    let shop = Shop::open().await;
    let once = shop.once().await;
    let value = send_then(&once, "k", "insert a", accepted).await.body;
    for answer in [send(&once, "k", "insert a").await, send_value(&once, 7).await] {
        assert!(answer.summary() == "500" && !answer.text().contains("value-"), "{answer:?}");
    }
    // These are the calls of the Python package and of applications in other languages.
    for call in ["claim(scope, idempotency_key, fingerprint)", "_lookup(id, fingerprint)"] {
        let running = format!("oncekey.idempotency_keys, oncekey.{call} WHERE result = 'in_progress'");
        assert_eq!(shop.count(&running).await, 1);
    }
    assert_eq!(send_then(&once, "k", "insert a", created).await.body, value);
}

#[tokio::test]
async fn response_cannot_pass_for_a_value() {
    let once = Shop::open().await.once().await;
    let steps = "header Oncekey-Value:00000000-0000-0000-0000-000000000000, return 202";
    assert_eq!(send(&once, "k", steps).await.header("oncekey-value"), None);
    assert_eq!(send_then(&once, "k", steps, never).await.summary(), "202 replay");
}

#[tokio::test]
async fn refusal_yields_to_a_value_that_a_duplicate_commits_before_the_second_claim() {
    let shop = Shop::open().await;
    let once = Once::new(PgPool::pool(&shop.url(), 1).await).duplicate_wait(TEST_TIMEOUT);
    for (key, has_second_closure) in [("run", false), ("run_then", true)] {
        let request = extract(key, "insert a").await;
        let ((has_begun, begun), (has_queued, queued)) = (oneshot::channel(), oneshot::channel());
        // Refuse only once the duplicate waits for the pool's one connection, so that it gets that after the rollback.
        let refuse = async |_: &mut sqlx::PgConnection, _| {
            has_begun.send(()).unwrap();
            queued.await.unwrap();
            Err::<String, _>(StatusCode::CONFLICT.into_response())
        };
        let refused = async {
            if has_second_closure {
                Answer::read(request.run_then(&once, "alice", refuse, accepted).await).await
            } else {
                Answer::read(request.run(&once, "alice", refuse).await).await
            }
        };
        let (refused, duplicate) = tokio::join!(refused, async {
            begun.await.unwrap();
            has_queued.send(()).unwrap(); // The closure sees this only when the next line yields.
            send_then(&once, key, "insert a", accepted).await
        });
        assert_eq!(refused.summary(), if has_second_closure { "202" } else { "500" });
        assert_eq!(refused.text().contains(duplicate.text()), has_second_closure);
    }
    assert_eq!(shop.count(VALUES).await, 2);
}

#[tokio::test]
async fn first_final_response_wins_at_any_isolation_level() {
    let shop = Shop::open().await;
    shop.execute(&format!("ALTER DATABASE {} SET default_transaction_isolation = 'repeatable read'", shop.name)).await;
    let (once, all_running) = (shop.once().await.duplicate_wait(TEST_TIMEOUT), &Barrier::new(16));
    let answers = join_all((0..16).map(|attempt| {
        send_then(&once, "k", "insert a", async move |_| {
            all_running.wait().await;
            Ok(([("x-attempt", attempt)], attempt.to_string()).into_response())
        })
    }))
    .await;
    let winner = answers[0].text();
    assert!(answers.iter().all(|answer| answer.text() == winner && answer.header("x-attempt") == Some(winner)));
    assert_eq!(answers.iter().filter(|answer| !answer.is_replay()).count(), 1);
    assert_eq!(shop.entries("k").await, 1);
}

#[tokio::test]
async fn late_attempt_neither_changes_nor_gets_a_new_use_of_its_key() {
    let (shop, log) = (Shop::open().await, Log::capture());
    let once = shop.once().await;
    for new_status in [None, Some(StatusCode::ACCEPTED), Some(StatusCode::OK)] {
        let purge = || shop.execute("DELETE FROM oncekey.idempotency_keys");
        let second = async |value| {
            purge().await;
            if let Some(status) = new_status {
                send_then(&once, "k", "insert a", async |_| Ok(status.into_response())).await;
            }
            created(value).await
        };
        assert_eq!(send_then(&once, "k", "insert a", second).await.summary(), "201");
        assert_eq!(shop.count("oncekey.idempotency_keys WHERE response_status = 201").await, 0);
        purge().await;
    }
    assert_eq!(log.count("was purged"), 3);
}

#[tokio::test]
async fn final_response_is_delivered_if_it_cannot_be_recorded() {
    let (shop, log) = (Shop::open().await, Log::capture());
    let pool = PgPool::pool(&shop.url(), 1).await;
    let second = async |value| {
        pool.close().await;
        created(value).await
    };
    let first = send_then(&Once::new(pool.clone()), "k", "insert a", second).await;
    assert_eq!((first.summary().as_str(), log.count("cannot record the final response")), ("201", 1));
    assert_ne!(log.count("error=a database call failed: attempted to acquire a connection on a closed pool"), 0);
    let retry = send_then(&shop.once().await, "k", "insert a", created).await;
    assert_eq!((retry.summary().as_str(), retry.body), ("201", first.body));
}

#[tokio::test]
async fn value_is_kept_for_at_least_30_days_and_a_response_for_the_ttl() {
    let shop = Shop::open().await;
    let is_kept_for = async |key: &str, hours: u64| {
        let time = format!("expires_at - completed_at BETWEEN '{hours} hours' AND '{hours} hours 1 second'");
        let record = format!("idempotency_key = '{key}' AND {time} AND ttl_micros = {hours} * 3600e6");
        shop.count(&format!("oncekey.idempotency_keys WHERE {record}")).await == 1
    };
    for level in [IsolationLevel::ReadCommitted, IsolationLevel::RepeatableRead] {
        for (ttl, value_ttl) in [(1, 720), (1000, 1000)] {
            let once = shop.once().await.isolation_level(level).ttl(Duration::from_hours(ttl));
            let (key, refused) = (format!("{level:?}-{ttl}"), format!("{level:?}-{ttl}-refused"));
            send_then(&once, &key, "insert a", accepted).await;
            assert!(is_kept_for(&key, value_ttl).await, "{key}");
            send_then(&once, &key, "insert a", created).await;
            send_then(&once, &refused, "raise 409", never).await;
            assert!(is_kept_for(&key, ttl).await && is_kept_for(&refused, ttl).await, "{key}");
        }
    }
}

#[tokio::test]
async fn role_needs_only_to_execute_the_functions_of_any_schema() {
    let shop = Shop::without_schema().await;
    shop.once().await.schema("keys").install().await.unwrap();
    let role = format!("role_{}", shop.name);
    shop.execute(&format!(
        "CREATE ROLE {role} LOGIN; GRANT ALL ON entries, entries_id_seq TO {role}; \
         GRANT USAGE ON SCHEMA keys TO {role}; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA keys TO {role}"
    ))
    .await;
    let once = Once::new(PgPool::pool(&shop.url().replace("postgres@", &format!("{role}@")), 2).await).schema("keys");
    assert_eq!(send_then(&once, "k", "insert a", accepted).await.summary(), "202");
    assert_eq!(send_then(&once, "k", "insert a", created).await.summary(), "201");
    assert_eq!(send_then(&once, "k", "insert a", never).await.summary(), "201 replay");
}

#[tokio::test]
async fn each_request_counts_once_and_each_operation_is_executed_once() {
    let (shop, metrics) = (Shop::open().await, Metrics::capture());
    let once = shop.once().await;
    send_then(&once, "k", "insert a", accepted).await;
    assert_eq!(metrics.get("oncekey_requests_total * accepted"), 1.0);
    let fail = async |_| {
        assert_eq!(metrics.get("oncekey_executions_in_flight"), 1.0);
        Err(StatusCode::BAD_GATEWAY.into_response())
    };
    send_then(&once, "k", "insert a", fail).await;
    send_then(&once, "k", "insert a", created).await;
    send_then(&once, "k", "insert a", never).await;
    for outcome in ["accepted", "failed", "executed", "replayed"] {
        assert_eq!(metrics.get(&format!("oncekey_requests_total * {outcome}")), 1.0, "{outcome}");
    }
    assert_eq!(metrics.get("oncekey_execution_duration_seconds *"), 3.0);
    assert_eq!(metrics.get("oncekey_overhead_duration_seconds *"), 3.0);
    assert_eq!(metrics.get("oncekey_executions_in_flight"), 0.0);
}
