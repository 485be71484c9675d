//! Shadow routes forward requests without delay and count the outcome they would have had.

use std::collections::BTreeMap;
use std::sync::Arc;

use http::{Request, Response};
use oncekey_engine::NotExecuted;
use oncekey_store::{MemoryStore, ShadowStats, Store};
use oncekey_store_test::{Fault, FaultyStore, Op};
use oncekey_tower::{BodyError, BuildError, Oncekey, RequestBody, Route, RouteError, Routes};
use tower::{Layer, ServiceExt, service_fn};

use crate::bodies::{channel_body, full};
use crate::harness::*;

/// Lets pending evaluations finish, then returns the counts since the last snapshot.
async fn take_outcomes(harness: &Harness) -> BTreeMap<String, u64> {
    run_pending_tasks().await;
    harness.take_request_counts().into_iter().map(|((_, outcome), count)| (outcome, count)).collect()
}

fn single_count(outcome: &str) -> BTreeMap<String, u64> {
    BTreeMap::from([(outcome.to_owned(), 1)])
}

#[tokio::test(start_paused = true)]
async fn requests_pass_through_and_count_predicted_outcome() {
    let upstream = Upstream::new(|call_index| async move {
        let status = match call_index {
            0 | 1 => 201,
            2 => return Err(NotExecuted::because("refused").into()),
            3 => return Err("reset".into()),
            5 => 429,
            6 => 502,
            _ => 200,
        };
        Ok(Response::builder()
            .status(status)
            .header("Oncekey-Problem", "from-upstream")
            .body(full(format!("{call_index}")))
            .unwrap())
    });
    let harness = Setup::with_route(orders().shadow().max_request(100)).start(upstream).await;
    let large = || post("k").body(full("x".repeat(101))).unwrap();
    // Every request is forwarded, so each row gets the upstream's next result.
    for (request, outcome) in [
        (order("k"), "shadow_executed"),
        (order("k"), "shadow_replayed"),
        (order("unsent"), "shadow_failed"),
        (order("reset"), "shadow_unknown"),
        (order("reset"), "shadow_unknown"),
        (order("busy"), "shadow_failed"),
        (order("gateway"), "shadow_unknown"),
        (order("busy"), "shadow_executed"),
        (order("unsent"), "shadow_executed"),
        (post("k").body(full("")).unwrap(), "shadow_key_reused"),
        // An oversized body, an invalid key and a missing scope.
        (large(), "shadow_rejected"),
        (post("a b").body(full("")).unwrap(), "shadow_rejected"),
        (Request::post("/orders").header("Idempotency-Key", "k").body(full("")).unwrap(), "shadow_rejected"),
        (Request::post("/orders").body(full("")).unwrap(), "no_key"),
    ] {
        let runs = harness.runs();
        match harness.service.clone().oneshot(request).await {
            Ok(response) => {
                let response = collect_body(response).await;
                assert_eq!(response.body(), &runs.to_string());
                assert_eq!(
                    (header_values(&response, "Oncekey-Problem"), header_values(&response, "Idempotency-Key").len()),
                    (vec!["from-upstream"], 0)
                );
            }
            // The upstream fails its calls 2 and 3, and the layer passes those errors on.
            Err(error) => assert!([2, 3].contains(&runs), "{error}"),
        }
        assert_eq!(harness.runs(), runs + 1, "{outcome}");
        assert_eq!(take_outcomes(&harness).await, single_count(outcome), "run {runs}");
    }
    assert!(harness.store.get(id("k")).await.unwrap().is_none(), "shadow mode must not create real records");
}

#[tokio::test(start_paused = true)]
async fn slow_or_failing_store_does_not_delay_requests() {
    let harness = Setup::with_route(orders().shadow()).start(Upstream::counting()).await;
    let gate = harness.store.hold_before(Op::Claim);
    assert_eq!(harness.send(order("k")).await.body(), "run 1");
    assert_eq!(harness.send(order("k")).await.body(), "run 2");
    assert_eq!(take_outcomes(&harness).await, BTreeMap::new());
    gate.open();
    // Requests are evaluated in arrival order, even though both have finished.
    let both = BTreeMap::from([("shadow_executed".to_owned(), 1), ("shadow_replayed".to_owned(), 1)]);
    assert_eq!(take_outcomes(&harness).await, both);
    // Fail the claim, or both outcome writes. A new key writes two shadow records: one that detects its
    // reuse in other scopes, and one for the request itself.
    for (op, key, failures) in [(Op::Claim, "failed-claim", 1), (Op::RecordOutcome, "failed-outcome", 2)] {
        for _ in 0..failures {
            harness.store.fail_next(op, Fault::NotApplied);
        }
        assert_eq!(harness.send(order(key)).await.status(), 201);
        assert_eq!(take_outcomes(&harness).await, single_count("shadow_store_error"), "{op:?}");
        // Neither failure leaves a claim that would later count as unknown.
        harness.send(order(key)).await;
        assert_eq!(take_outcomes(&harness).await, single_count("shadow_executed"), "{op:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn concurrent_duplicate_counts_as_waited() {
    let gate = Arc::new(tokio::sync::Notify::new());
    let upstream_gate = Arc::clone(&gate);
    let upstream = Upstream::new(move |call_index| {
        let gate = Arc::clone(&upstream_gate);
        async move {
            if call_index == 0 {
                gate.notified().await;
            }
            Ok(created(format!("{call_index}")))
        }
    });
    let harness = Setup::with_route(orders().shadow()).start(upstream).await;
    let first = harness.spawn(order("k"));
    run_pending_tasks().await;
    assert_eq!(harness.send(order("k")).await.body(), "1");
    assert_eq!(take_outcomes(&harness).await, single_count("shadow_waited"));
    gate.notify_one();
    assert_eq!(first.await.unwrap().body(), "0");
    assert_eq!(take_outcomes(&harness).await, single_count("shadow_executed"));
}

#[tokio::test(start_paused = true)]
async fn disconnected_client_counts_once() {
    let upstream = Upstream::new(|call_index| async move {
        if call_index == 0 { std::future::pending().await } else { Ok(created("again")) }
    });
    let harness = Setup::with_route(orders().shadow()).start(upstream).await;
    let (_sender, body) = channel_body();
    // The first client disconnects during its upload, which counts as rejected. The second disconnects
    // while waiting for the upstream, which outside shadow mode would not stop the execution.
    let clients = [harness.spawn(post("half-sent").body(body).unwrap()), harness.spawn(order("k"))];
    run_pending_tasks().await;
    clients.iter().for_each(tokio::task::JoinHandle::abort);
    let both = BTreeMap::from([("shadow_executed".to_owned(), 1), ("shadow_rejected".to_owned(), 1)]);
    assert_eq!(take_outcomes(&harness).await, both);
    harness.send(order("k")).await;
    assert_eq!(take_outcomes(&harness).await, single_count("shadow_replayed"), "the operation would have completed");
}

#[tokio::test(start_paused = true)]
async fn request_over_budget_counts_as_missed() {
    // Shadow mode gets an eighth of the budget, here 400 KiB, so only one 300 KiB body fits. The other
    // request is forwarded without being evaluated, which counts as missed.
    let setup = Setup { budget: 8 * 400 * 1024, ..Setup::with_route(orders().shadow()) };
    let harness = setup.start(Upstream::counting()).await;
    let large = |key: &str| post(key).body(full("x".repeat(300 * 1024))).unwrap();
    let gate = harness.store.hold_before(Op::Claim);
    // The gate stalls this request's evaluation, so its copy stays in memory.
    assert_eq!(harness.send(large("one")).await.status(), 201);
    assert_eq!(harness.send(large("other")).await.status(), 201);
    assert_eq!(harness.requests.lock()[1].body().len(), 300 * 1024);
    assert_eq!(take_outcomes(&harness).await, single_count("shadow_missed"));
    gate.open();
    // Large bodies are fingerprinted on the blocking pool, so poll for the result.
    while take_outcomes(&harness).await != single_count("shadow_executed") {}
}

#[tokio::test(start_paused = true)]
async fn response_before_request_end_counts_as_missed() {
    let (layer, metrics) = Setup::with_route(orders().shadow()).layer().await;
    let early = service_fn(|_: Request<RequestBody>| async { Ok::<_, BodyError>(created("early")) });
    let response = layer.layer(early).oneshot(order("k")).await.unwrap();
    assert_eq!(collect_body(response).await.body(), "early");
    run_pending_tasks().await;
    let counts = take_counters(&metrics).remove("oncekey_requests_total").unwrap();
    let counts: Vec<_> = counts.into_iter().filter(|(_, count)| *count > 0).map(|((_, outcome), _)| outcome).collect();
    assert_eq!(counts, ["shadow_missed"]);
}

#[tokio::test(start_paused = true)]
async fn shutdown_saves_counts() {
    let store = Arc::new(MemoryStore::default());
    let oncekey = Oncekey::builder(store.clone(), account_scope()).route(orders().shadow()).build().await.unwrap();
    let service = oncekey.layer().layer(Upstream::counting());
    let request_for = |scope: &str| {
        Request::post("/orders").header("Idempotency-Key", "k").header("X-Account-Id", scope).body(full("{}")).unwrap()
    };
    for scope in ["acc-1", "acc-2", "acc-2"] {
        collect_body(service.clone().oneshot(request_for(scope)).await.unwrap()).await;
    }
    oncekey.shutdown().await;
    let counts = store.load_shadow_counts(0).await.unwrap();
    let mut counts: Vec<_> = counts.into_iter().map(|count| (count.route, count.kind, count.count)).collect();
    counts.sort();
    let row = |kind: &str, count| ("/orders".to_owned(), kind.to_owned(), count);
    // `other_scope` counts the first request of `acc-2`, whose key `acc-1` had already used.
    assert_eq!(counts, [row("executed", 2), row("other_scope", 1), row("replayed", 1)]);
}

#[tokio::test]
async fn unsupported_store_and_transactional_route_are_rejected() {
    let store = FaultyStore::new(Arc::new(MemoryStore::default()));
    store.fail_always(Op::SaveShadowCounts, Fault::Misconfigured);
    let error = Oncekey::builder(store, account_scope()).route(orders().shadow()).build().await.unwrap_err();
    assert!(matches!(error, BuildError::Store(_)), "{error}");
    let error = Routes::new(vec![Route::at("/orders").transactional().shadow()]).err().unwrap();
    assert_eq!(error, RouteError::SqlCompletionConflict("/orders".to_owned(), "mode = \"shadow\""));
}
