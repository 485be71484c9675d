//! Shadow routes forward requests without delay and count repeated keys.

use std::collections::BTreeMap;

use http::{Request, Response};
use oncekey_testkit::store::Op;
use oncekey_tower::NotExecuted;
use oncekey_tower::internal::Routes;
use oncekey_tower::{BodyError, RequestBody, Route, RouteError};
use tower::{Layer, ServiceExt, service_fn};

use crate::layer::bodies::{channel_body, full};
use crate::layer::harness::*;

/// Lets pending evaluations finish, then returns the counts since the last snapshot.
async fn take_outcomes(harness: &Harness) -> BTreeMap<String, u64> {
    run_pending_tasks().await;
    harness.take_request_counts().into_iter().map(|((_, outcome), count)| (outcome, count)).collect()
}

fn single_count(outcome: &str) -> BTreeMap<String, u64> {
    BTreeMap::from([(outcome.to_owned(), 1)])
}

#[tokio::test(start_paused = true)]
async fn requests_pass_through_and_repeats_are_counted() {
    let upstream = Upstream::new(|call_index| async move {
        let status = match call_index {
            0 | 1 => 201,
            2 => return Err(NotExecuted::because("refused").into()),
            3 => return Err("reset".into()),
            _ => 200,
        };
        Ok(Response::builder()
            .status(status)
            .header("Oncekey-Problem", "from-upstream")
            .body(full(format!("{call_index}")))
            .unwrap())
    });
    let harness = Setup::with_route(orders().shadow().max_request_size(100)).start(upstream).await;
    let large = || post("k").body(full("x".repeat(101))).unwrap();
    // Every request is forwarded, so each row gets the upstream's next result.
    for (request, outcome) in [
        (order("k"), "shadow_executed"),
        (order("k"), "shadow_replayed"),
        (order("unsent"), "shadow_executed"),
        (order("reset"), "shadow_executed"),
        // The first request's result does not matter.
        (order("reset"), "shadow_replayed"),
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
    assert_eq!([Op::Claim, Op::Get, Op::Finish].map(|op| harness.store.calls(op)), [0; 3]);
}

#[tokio::test(start_paused = true)]
async fn disconnected_client_counts_once() {
    let upstream = Upstream::new(|call_index| async move {
        if call_index == 0 { std::future::pending().await } else { Ok(created("again")) }
    });
    let harness = Setup::with_route(orders().shadow()).start(upstream).await;
    let (_sender, body) = channel_body();
    // The first client disconnects during its upload, which counts as missed. The second disconnects
    // while waiting for the upstream.
    let clients = [harness.spawn(post("half-sent").body(body).unwrap()), harness.spawn(order("k"))];
    run_pending_tasks().await;
    clients.iter().for_each(tokio::task::JoinHandle::abort);
    let both = BTreeMap::from([("shadow_executed".to_owned(), 1), ("shadow_missed".to_owned(), 1)]);
    assert_eq!(take_outcomes(&harness).await, both);
    harness.send(order("k")).await;
    assert_eq!(take_outcomes(&harness).await, single_count("shadow_replayed"));
}

#[tokio::test(start_paused = true)]
async fn request_over_budget_counts_as_missed() {
    // Shadow mode gets an eighth of the budget, here 400 KiB.
    let setup = Setup { budget: 8 * 400 * 1024, ..Setup::with_route(orders().shadow()) };
    let harness = setup.start(Upstream::counting()).await;
    let large = |kibibytes: usize| post("k").body(full("x".repeat(kibibytes * 1024))).unwrap();
    assert_eq!(harness.send(large(500)).await.status(), 201);
    assert_eq!(harness.requests.lock()[0].body().len(), 500 * 1024);
    assert_eq!(take_outcomes(&harness).await, single_count("shadow_missed"));
    assert_eq!(harness.send(large(300)).await.status(), 201);
    // Large bodies are fingerprinted on the blocking pool, so poll for the result.
    while take_outcomes(&harness).await != single_count("shadow_executed") {}
}

#[cfg(feature = "axum")]
#[tokio::test(start_paused = true)]
async fn nested_router_compares_full_path() {
    let harness = Setup::with_route(Route::all().scope(account_scope()).shadow()).start(Upstream::counting()).await;
    for (path, outcome) in [("/a/orders", "shadow_executed"), ("/b/orders", "shadow_key_reused")] {
        let mut request = order("k");
        request.extensions_mut().insert(axum::extract::OriginalUri(path.parse().unwrap()));
        harness.send(request).await;
        assert_eq!(take_outcomes(&harness).await, single_count(outcome));
    }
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

#[tokio::test]
async fn transactional_route_is_rejected() {
    let error = Routes::new(vec![Route::at("/orders").transactional().shadow()]).err().unwrap();
    assert_eq!(error, RouteError::SqlCompletionConflict("/orders".to_owned(), "mode = \"shadow\""));
}
