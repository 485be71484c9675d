//! Request counters and latency histograms.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use http::{Request, Response};
use metrics_util::debugging::{DebugValue, DebuggingRecorder, Snapshotter};
use oncekey_core::problem::Code;
use oncekey_testkit::by_tier;
use oncekey_testkit::store::{Fault, Op, advance_time};
use oncekey_tower::NotExecuted;
use oncekey_tower::internal::DisconnectSignal;

use crate::layer::bodies::{UnreadBody, channel_body, full};
use crate::layer::harness::*;

const OUTCOMES: [&str; 17] = [
    "executed",
    "replayed",
    "waited",
    "key_reused",
    "in_progress",
    "unknown",
    "failed",
    "rejected",
    "no_key",
    "fail_open",
    "store_error",
    "accepted",
    // Shadow outcomes.
    "shadow_executed",
    "shadow_replayed",
    "shadow_key_reused",
    "shadow_rejected",
    "shadow_missed",
];

#[tokio::test]
async fn counters_start_at_zero() {
    let setup = Setup { routes: vec![orders(), route_at("/refunds/{id}")], ..Setup::default() };
    let (_layer, metrics) = setup.layer().await;
    let routes = ["/orders", "/refunds/{id}"];
    let zero_counts = |labels: &[&str]| -> BTreeMap<_, _> {
        let pairs = routes.iter().flat_map(|route| labels.iter().map(move |label| (*route, *label)));
        pairs.map(|(route, label)| ((route.to_owned(), label.to_owned()), 0)).collect()
    };
    let codes = Code::ALL.map(Code::as_str);
    let mut snapshot = take_counters(&metrics);
    assert_eq!(snapshot.remove("oncekey_problems_total").unwrap(), zero_counts(&codes));
    let mut outcomes = zero_counts(&OUTCOMES);
    // Requests that match no route are counted under the route `-`.
    outcomes.insert(("-".to_owned(), "unmatched".to_owned()), 0);
    assert_eq!(snapshot.remove("oncekey_requests_total").unwrap(), outcomes);
    assert!(snapshot.is_empty());
}

/// Returns the samples since the last snapshot, in seconds, by histogram name.
fn take_histograms(metrics: &Snapshotter) -> BTreeMap<String, Vec<f64>> {
    let mut all: BTreeMap<String, Vec<f64>> = BTreeMap::new();
    for (key, _, _, value) in metrics.snapshot().into_vec() {
        if let DebugValue::Histogram(values) = value {
            all.entry(key.key().name().to_owned()).or_default().extend(values.into_iter().map(f64::from));
        }
    }
    all
}

/// Sends `request` and asserts that it increments only `outcome` and, if given, the problem `code`.
async fn assert_counts<B>(harness: &Harness, request: Request<B>, outcome: &str, code: Option<&str>)
where
    B: http_body::Body<Data = bytes::Bytes> + Send + 'static,
    B::Error: Into<oncekey_tower::BodyError>,
{
    harness.take_request_counts();
    harness.send(request).await;
    let (requests, problems) = harness.take_counts();
    let route = if outcome == "unmatched" { "-" } else { "/orders" };
    let one = |label: &str| BTreeMap::from([((route.to_owned(), label.to_owned()), 1)]);
    assert_eq!(requests, one(outcome));
    assert_eq!(problems, code.map_or_default(one), "{outcome}");
}

#[tokio::test(start_paused = true)]
async fn each_request_counts_under_one_outcome() {
    let harness = Setup::with_route(orders().max_request_size(100))
        .start(Upstream::new(|number| async move {
            let status = match number {
                0 => 201,
                1 => return Err(NotExecuted::because("refused").into()),
                2 => return Err("reset".into()),
                3 => 429,
                4 => 502,
                _ => 200,
            };
            Ok(Response::builder().status(status).body(full("")).unwrap())
        }))
        .await;
    assert_counts(&harness, order("k"), "executed", None).await;
    assert_counts(&harness, order("k"), "replayed", None).await;
    assert_counts(&harness, post("k").body(full("")).unwrap(), "key_reused", Some("key-reused")).await;
    assert_counts(&harness, order("unsent"), "failed", Some("upstream-unreachable")).await;
    assert_counts(&harness, order("reset"), "unknown", Some("outcome-unknown")).await;
    assert_counts(&harness, order("reset"), "unknown", Some("outcome-unknown")).await;
    assert_counts(&harness, order("busy"), "failed", None).await;
    assert_counts(&harness, order("gateway"), "unknown", None).await;
    assert_counts(&harness, post("k").body(UnreadBody(101)).unwrap(), "rejected", Some("body-too-large")).await;
    assert_counts(&harness, post("a b").body(full("")).unwrap(), "rejected", Some("key-invalid")).await;
    assert_counts(&harness, Request::post("/orders").body(full("")).unwrap(), "no_key", None).await;
    assert_counts(&harness, post("k").method("GET").body(full("")).unwrap(), "unmatched", None).await;
    assert_counts(&harness, post("k").uri("/else").body(full("")).unwrap(), "unmatched", None).await;
    harness.store.fail_next(Op::Claim, Fault::NotApplied);
    assert_counts(&harness, order("store"), "store_error", Some("store-unavailable")).await;
    harness.store.fail_next(Op::Claim, Fault::Corrupt);
    assert_counts(&harness, order("store"), "store_error", Some("record-unreadable")).await;
}

#[tokio::test(start_paused = true)]
async fn keys_scopes_and_paths_create_no_series() {
    let setup = Setup::with_route(route_at("/orders/{id}"));
    let harness = setup.start(Upstream::counting()).await;
    let series = || harness.metrics.snapshot().into_vec().len();
    let before = series();
    // The larger count applies in the full test tier.
    for n in 0..by_tier(1_000, 100_000) {
        let request = Request::post(format!("/orders/{n}"))
            .header("Idempotency-Key", format!("key-{n}"))
            .header("X-Account-Id", format!("acc-{n}"))
            .body(full("{}"))
            .unwrap();
        assert_eq!(harness.send(request).await.status(), 201);
    }
    assert_eq!(series(), before);
}

#[tokio::test(start_paused = true)]
async fn overhead_excludes_execution_and_wait() {
    let setup = Setup::with_policy(|policy| policy.timing.duplicate_wait = Duration::from_secs(1));
    let harness = setup
        .start(Upstream::new(|_| async {
            advance_time(MINUTE / 2).await;
            Ok(created("x"))
        }))
        .await;
    let gate = harness.store.hold_before(Op::Claim);
    let first = harness.spawn(order("k"));
    gate.reached().await;
    tokio::time::advance(Duration::from_secs(2)).await;
    gate.open();
    run_pending_tasks().await;
    let duplicate = harness.spawn(order("k"));
    assert_eq!(duplicate.await.unwrap().status(), 503);
    assert_eq!(first.await.unwrap().status(), 201);
    let all = take_histograms(&harness.metrics);
    assert_eq!(all["oncekey_execution_duration_seconds"], [30.0]);
    assert_eq!(all["oncekey_wait_duration_seconds"], [1.0]);
    assert_eq!(
        all["oncekey_overhead_duration_seconds"],
        [0.0, 2.0],
        "the duplicate, then the original with its slow claim"
    );
}

/// The second duplicate first follows the other one, and then polls the store itself.
#[tokio::test(start_paused = true)]
async fn each_duplicate_counts_as_one_wait() {
    let setup = || Setup::with_policy(|policy| policy.timing.duplicate_wait = Duration::from_secs(2));
    let owner = setup().start(Upstream::hanging()).await;
    let peer = setup().sharing(&owner).start(Upstream::hanging()).await;
    let _original = owner.spawn(order("k"));
    run_pending_tasks().await;
    let first = peer.spawn(order("k"));
    run_pending_tasks().await;
    advance_time(Duration::from_secs(1)).await;
    for duplicate in [first, peer.spawn(order("k"))] {
        assert_eq!(duplicate.await.unwrap().status(), 503);
    }
    run_pending_tasks().await;
    let waits = &take_histograms(&peer.metrics)["oncekey_wait_duration_seconds"];
    assert_eq!(waits.iter().map(|seconds| seconds.round()).collect::<Vec<_>>(), [2.0, 2.0]);
}

/// On the owner, the duplicate is a follower. On the peer, it is the leader.
#[tokio::test(start_paused = true)]
async fn wait_ends_when_the_client_disconnects_although_the_call_goes_on() {
    let setup = || Setup::with_policy(|policy| policy.timing.duplicate_wait = Duration::from_secs(5));
    let owner = setup().start(Upstream::hanging()).await;
    let peer = setup().sharing(&owner).start(Upstream::hanging()).await;
    let _original = owner.spawn(order("k"));
    run_pending_tasks().await;
    for node in [&owner, &peer] {
        let signal = Arc::new(DisconnectSignal::default());
        let disconnect = async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            signal.notify();
        };
        let (response, ()) = tokio::join!(Arc::clone(&signal).scope(node.send(order("k"))), disconnect);
        assert_eq!(response.status(), 503);
        run_pending_tasks().await;
        let waits = &take_histograms(&node.metrics)["oncekey_wait_duration_seconds"];
        assert_eq!(waits.iter().map(|seconds| seconds.round()).collect::<Vec<_>>(), [1.0]);
    }
}

#[tokio::test(start_paused = true)]
async fn simultaneous_retries_of_a_finished_operation_count_as_no_wait() {
    let owner = Harness::new(Upstream::counting()).await;
    let peer = Setup::default().sharing(&owner).start(Upstream::counting()).await;
    owner.send(order("k")).await;
    let gate = peer.store.hold_before(Op::Claim);
    let retries = [peer.spawn(order("k")), peer.spawn(order("k"))];
    gate.reached().await;
    run_pending_tasks().await;
    gate.open();
    for retry in retries {
        assert_eq!(retry.await.unwrap().status(), 201);
    }
    run_pending_tasks().await;
    assert!(take_histograms(&peer.metrics)["oncekey_wait_duration_seconds"].is_empty());
}

#[tokio::test(start_paused = true)]
async fn disconnected_clients_count_once() {
    let harness = Harness::new(Upstream::new(|_| std::future::pending())).await;
    let (_sender, body) = channel_body();
    let clients =
        [harness.spawn(post("half-sent").body(body).unwrap()), harness.spawn(order("k")), harness.spawn(order("k"))];
    run_pending_tasks().await;
    clients.iter().for_each(tokio::task::JoinHandle::abort);
    run_pending_tasks().await;
    assert_eq!(harness.take_request_counts(), orders_counts([("rejected", 1), ("in_progress", 2)]));
}

#[tokio::test(start_paused = true)]
async fn duplicates_count_as_waited_or_rejected() {
    let (gate, upstream) = gated(|_| Ok(created("")));
    let harness = Setup::with_policy(|policy| policy.max_waiters_per_key = 2).start(upstream).await;
    let clients: Vec<_> = (0..4).map(|_| harness.spawn(order("k"))).collect();
    run_pending_tasks().await;
    gate.notify_one();
    for client in clients {
        client.await.unwrap();
    }
    assert_eq!(harness.take_request_counts(), orders_counts([("executed", 1), ("waited", 2), ("rejected", 1)]));
}

#[tokio::test(start_paused = true)]
async fn only_a_5xx_that_frees_the_key_counts_as_a_failed_attempt() {
    for (status, expected) in [(521, 1), (500, 0), (429, 0), (201, 0)] {
        let (gate, upstream) = gated(move |_| Ok(Response::builder().status(status).body(full("")).unwrap()));
        let recorder = DebuggingRecorder::new();
        let _guard = metrics::set_default_local_recorder(&recorder);
        let harness = Setup::with_route(orders()).start(upstream).await;
        gate.notify_one();
        assert_eq!(harness.send(order("k")).await.status(), status);
        let all = recorder.snapshotter().snapshot().into_vec().into_iter();
        let failures = all.filter(|(key, .., value)| {
            key.key().name() == "oncekey_failed_attempts_total" && *value == DebugValue::Counter(1)
        });
        assert_eq!(failures.count(), expected, "{status}");
    }
}

#[tokio::test(start_paused = true)]
async fn recorded_5xx_counts_again_for_each_waiter_retry_and_poll() {
    // A 521 leaves the record `failed`, so the waiter and the poll get it, but the retry executes again.
    for (status, expected) in [(500, [2, 1, 1]), (599, [2, 1, 1]), (499, [0; 3]), (521, [0; 3])] {
        let (gate, upstream) = gated(move |_| Ok(Response::builder().status(status).body(full("")).unwrap()));
        let engine_metrics = DebuggingRecorder::new();
        let _guard = metrics::set_default_local_recorder(&engine_metrics);
        let harness = Setup::with_route(orders().response_timeout(MINUTE)).start(upstream).await;
        let take_count = || {
            let mut all = engine_metrics.snapshotter().snapshot().into_vec().into_iter();
            all.find(|(key, ..)| key.key().name() == "oncekey_recorded_errors_total").unwrap().3
        };
        let mut counts = Vec::new();

        let first_and_waiter = [(); 2].map(|()| harness.spawn(order("k")));
        run_pending_tasks().await;
        gate.notify_one();
        for response in first_and_waiter {
            assert_eq!(response.await.unwrap().status(), status);
        }
        counts.push(take_count());
        gate.notify_one();
        let poll = Request::get(format!("/oncekey/operations/{}", id("k"))).header("X-Account-Id", "acc-1");
        for request in [order("k"), poll.body(full("")).unwrap()] {
            assert_eq!(harness.send(request).await.status(), status);
            counts.push(take_count());
        }
        assert_eq!(counts, expected.map(DebugValue::Counter), "{status}");
    }
}
