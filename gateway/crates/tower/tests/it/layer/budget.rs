//! The memory budget: limits, fairness and release.
//!
//! Requests get two thirds of the budget and responses one third. Bodies of up to 64 KiB are not
//! charged. `harness.head` returns a response without reading its body, so it holds memory like a
//! slow client.

use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use oncekey_core::problem::Profile;
use oncekey_testkit::store::advance_time;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::layer::bodies::{TestBody, channel_body, chunked, from_chunks, full, stalled};
use crate::layer::harness::*;

const KIB: usize = 1024;

/// Fits 200 KiB of requests and 100 KiB of responses, of which one scope may use three quarters. A 90
/// KiB response takes its scope's whole share, so only one can be buffered at a time.
const SMALL_BUDGET: u64 = 300 * 1024;

/// Builds a request that takes all the request memory that one scope may use under `SMALL_BUDGET`.
fn large_request(key: &str) -> Request<TestBody> {
    post(key).body(full(vec![7; 150 * KIB])).unwrap()
}

async fn with_small_budget(upstream: Upstream) -> Harness {
    Setup { budget: SMALL_BUDGET, ..Setup::default() }.start(upstream).await
}

/// Returns whether a large request gets memory without waiting.
async fn has_capacity(harness: &Harness, key: &str) -> bool {
    let client = harness.spawn(large_request(key));
    run_pending_tasks().await;
    let claimed = harness.state(key).await.is_some();
    client.abort();
    run_pending_tasks().await;
    claimed
}

#[tokio::test(start_paused = true)]
async fn requests_over_budget_wait_in_order() {
    let (gate, upstream) = gated(|_| Ok(created(vec![7; 90 * KIB])));
    let harness = with_small_budget(upstream).await;
    let clients: Vec<_> = (0..20).map(|number| harness.spawn(large_request(&format!("k-{number}")))).collect();
    for (number, client) in clients.into_iter().enumerate() {
        run_pending_tasks().await;
        assert_eq!(harness.runs(), number + 1, "one at a time");
        gate.notify_one();
        let response = client.await.unwrap();
        assert_eq!((response.status().as_u16(), response.body().len()), (201, 90 * KIB));
    }
}

#[tokio::test(start_paused = true)]
async fn small_bodies_never_wait() {
    let (_gate, upstream) = gated(|_| Ok(created("")));
    let harness = with_small_budget(upstream).await;
    let _clients: Vec<_> =
        (0..20).map(|n| harness.spawn(post(&format!("k-{n}")).body(full(vec![7; 64 * KIB])).unwrap())).collect();
    run_pending_tasks().await;
    assert_eq!(harness.runs(), 20);
}

#[tokio::test(start_paused = true)]
async fn exhausted_budget_times_out_without_claim() {
    let (_gate, upstream) = gated(|_| Ok(created("")));
    let harness = with_small_budget(upstream).await;
    let first = harness.spawn(large_request("first"));
    run_pending_tasks().await;
    let start = Instant::now();
    let response = harness.send(large_request("k")).await;
    assert_eq!((problem(&response), start.elapsed()), (Some("overloaded"), Duration::from_secs(5)));
    assert_eq!((harness.runs(), harness.state("k").await), (1, None));
    // The gate never opens, so the first client is eventually told that its outcome is unknown.
    assert_eq!(first.await.unwrap().status(), 504);
}

#[tokio::test(start_paused = true)]
async fn body_of_unknown_length_is_charged_once_it_is_large_request() {
    let harness = with_small_budget(Upstream::counting()).await;
    let (sender, body) = channel_body();
    let chunks = harness.spawn(post("chunks").body(body).unwrap());
    sender.send(Ok(vec![7; 64 * KIB].into())).unwrap();
    assert!(has_capacity(&harness, "k-0").await);
    sender.send(Ok("a".into())).unwrap();
    run_pending_tasks().await;
    assert!(!has_capacity(&harness, "k-1").await);
    drop(sender);
    assert_eq!(chunks.await.unwrap().status(), 201);
    assert!(has_capacity(&harness, "k-2").await);
}

#[tokio::test(start_paused = true)]
async fn stalled_body_times_out_and_releases_memory() {
    let harness = with_small_budget(Upstream::counting()).await;
    let (_sender, body) = channel_body();
    let start = Instant::now();
    assert_eq!(problem(&harness.send(post("k").body(body).unwrap()).await), Some("request-invalid"));
    assert_eq!((start.elapsed(), harness.state("k").await), (MINUTE, None));
    assert!(has_capacity(&harness, "k-2").await);
}

#[tokio::test(start_paused = true)]
async fn oversized_chunked_body_is_rejected_early() {
    let harness = Setup::with_route(orders().max_request_size(5)).start(Upstream::counting()).await;
    assert_eq!(harness.send(post("five").body(chunked([b"ab", b"cde"])).unwrap()).await.status(), 201);
    let oversized = from_chunks([Ok("abc".into()), Ok("def".into()), Err("must not be read")]);
    assert_eq!(problem(&harness.send(post("k").body(oversized).unwrap()).await), Some("body-too-large"));
    assert_eq!((harness.runs(), harness.state("k").await), (1, None));
}

#[tokio::test(start_paused = true)]
async fn disconnect_releases_memory() {
    let (gate, upstream) = gated(|_| Ok(created(vec![7; 90 * KIB])));
    let harness = with_small_budget(upstream).await;
    let disconnect = |client: JoinHandle<Response<Bytes>>| async move {
        run_pending_tasks().await;
        client.abort();
        run_pending_tasks().await;
    };
    let (_sender, body) = channel_body();
    // Disconnect one client during its upload, one while it waits for memory and one during execution.
    disconnect(harness.spawn(post("half-sent").body(body).unwrap())).await;
    let executing = harness.spawn(large_request("k-1"));
    run_pending_tasks().await;
    disconnect(harness.spawn(large_request("queued"))).await;
    disconnect(executing).await;
    gate.notify_one();
    run_pending_tasks().await;
    assert_eq!(harness.runs(), 1, "only the started request executed");
    // This request needs the scope's whole share, so it would fail if any memory had leaked.
    let response = harness.spawn(large_request("k-2"));
    run_pending_tasks().await;
    gate.notify_one();
    assert_eq!(response.await.unwrap().body().len(), 90 * KIB);
}

#[tokio::test(start_paused = true)]
async fn responses_wait_for_memory() {
    let harness = with_small_budget(Upstream::respond_with(|| created(vec![7; 90 * KIB]))).await;
    let slow = harness.head(order("slow")).await;
    let second = harness.spawn(order("k"));
    run_pending_tasks().await;
    assert!(!second.is_finished(), "the slow client still holds the memory");
    drop(slow);
    assert_eq!(second.await.unwrap().body().len(), 90 * KIB);
    assert_eq!(harness.send(order("k")).await.body().len(), 90 * KIB);
}

#[tokio::test(start_paused = true)]
async fn response_without_memory_is_delivered_unstored() {
    for known_length in [true, false] {
        let respond = move || {
            let chunk = || Ok::<_, &str>(Bytes::from(vec![7; 45 * KIB]));
            let body = if known_length { full(vec![7; 90 * KIB]) } else { from_chunks([chunk(), chunk()]) };
            Response::builder().status(201).body(body).unwrap()
        };
        // The response waits for memory for five minutes, half of `upstream_timeout`. With a shorter
        // `response_timeout`, the client would get `in-progress` instead of the response.
        let setup = Setup::with_policy(|policy| policy.timing.response_timeout = Some(6 * MINUTE));
        let harness = Setup { budget: SMALL_BUDGET, ..setup }.start(Upstream::respond_with(respond)).await;
        let stuck = harness.head(order("stuck")).await;
        let response = harness.send(order("k")).await;
        assert_eq!((response.status().as_u16(), response.body().len()), (201, 90 * KIB));
        assert_eq!(harness.state("k").await, Some(oncekey_store::State::Completed));
        assert_eq!(problem(&harness.send(order("k")).await), Some("response-not-stored"));
        drop(stuck);
    }
}

#[tokio::test(start_paused = true)]
async fn replay_without_memory_reports_completion() {
    let harness = with_small_budget(Upstream::respond_with(|| created(vec![7; 90 * KIB]))).await;
    harness.send(order("k")).await;
    let stuck = harness.head(order("stuck")).await;
    let response = harness.send(order("k")).await;
    assert_eq!((problem(&response), header_values(&response, "Retry-After")), (Some("overloaded"), vec!["2"]));
    assert_eq!(header_values(&response, "Oncekey-Operation-Id"), [id("k").to_string()]);
    let json: serde_json::Value = serde_json::from_slice(response.body()).unwrap();
    assert!(json["detail"].as_str().unwrap().contains("operation completed"), "{json}");
    drop(stuck);
    assert!(replayed(&harness.send(order("k")).await));
}

#[tokio::test(start_paused = true)]
async fn replays_of_same_body_share_permit() {
    let (gate, upstream) = gated(|_| Ok(created(vec![7; 90 * KIB])));
    let harness = with_small_budget(upstream).await;
    let clients: Vec<_> = (0..20).map(|_| harness.spawn_head(order("k"))).collect();
    run_pending_tasks().await;
    gate.notify_one();
    let mut responses = Vec::new();
    for client in clients {
        responses.push(client.await.unwrap());
    }
    responses.push(harness.head(order("k")).await);
    let other = harness.spawn(order("other"));
    run_pending_tasks().await;
    gate.notify_one();
    run_pending_tasks().await;
    assert!(!other.is_finished(), "the permit is held until the last response is sent");
    for response in responses {
        let response = collect_body(response).await;
        assert_eq!((response.status().as_u16(), response.body().len()), (201, 90 * KIB));
    }
    assert_eq!(other.await.unwrap().body().len(), 90 * KIB);
}

#[tokio::test(start_paused = true)]
async fn buffered_prefix_holds_memory_until_sent() {
    // Responses get 200 KiB. The first response has no declared length, so its first chunk reserves all
    // of `max_response_size`. Its second chunk exceeds that limit and forces the switch to streaming.
    let setup =
        Setup { budget: 600 * 1024, ..Setup::with_policy(|policy| policy.recording.max_response_size = 150 * 1024) };
    let chunks = || Response::new(from_chunks([100, 100].map(|kib| Ok(Bytes::from(vec![7; kib * KIB])))));
    let upstream =
        Upstream::new(
            move |number| async move { Ok(if number == 0 { chunks() } else { created(vec![7; 100 * KIB]) }) },
        );
    let harness = setup.start(upstream).await;
    let unread = harness.head(order("stream")).await;
    let second = harness.spawn(order("k"));
    run_pending_tasks().await;
    assert!(!second.is_finished(), "150 of 200 KiB are reserved");
    assert_eq!(collect_body(unread).await.body().len(), 200 * KIB);
    assert_eq!(second.await.unwrap().status(), 201);
}

#[tokio::test(start_paused = true)]
async fn requests_and_responses_do_not_deadlock() {
    let harness = with_small_budget(Upstream::new(|_| async {
        advance_time(Duration::from_millis(10)).await;
        Ok(created(vec![7; 95 * KIB]))
    }))
    .await;
    let clients: Vec<_> = (0..50).map(|number| harness.spawn(large_request(&format!("k-{number}")))).collect();
    for client in clients {
        let response = client.await.unwrap();
        assert_eq!((response.status().as_u16(), response.body().len()), (201, 95 * KIB));
    }
}

#[tokio::test(start_paused = true)]
async fn declared_length_is_not_charged() {
    let harness = Setup { budget: 4 * 1024 * 1024, ..Setup::default() }.start(Upstream::counting()).await;
    // Each upload declares 1 MiB but sends at most one byte. Charging the declared length, or even 64
    // KiB for each upload that has started, would exhaust the budget.
    for number in 0..130 {
        let data = (number % 2 == 0).then(|| Bytes::from("{"));
        drop(harness.spawn(post(&format!("k-{number}")).body(stalled(1024 * 1024, data)).unwrap()));
    }
    run_pending_tasks().await;
    assert!(has_capacity(&harness, "k").await);
}

#[tokio::test(start_paused = true)]
async fn one_scope_cannot_take_all_memory() {
    let upstream = Upstream::respond_with(|| created(vec![7; 100 * KIB]));
    let harness = Setup { budget: 1200 * 1024, ..Setup::default() }.start(upstream).await;
    // One account asks for about 2,000 KiB from each pool, far more than their 400 and 800 KiB.
    let _unread: Vec<_> = (0..20).map(|number| harness.spawn_head(order(&format!("unread-{number}")))).collect();
    for number in 0..20 {
        let body = stalled(100 * 1024, Some(vec![7; 99 * KIB].into()));
        drop(harness.spawn(post(&format!("stalled-{number}")).body(body).unwrap()));
    }
    run_pending_tasks().await;
    let mut request = large_request("k");
    request.headers_mut().insert("X-Account-Id", "acc-2".parse().unwrap());
    let start = Instant::now();
    assert_eq!(harness.send(request).await.status(), 201);
    assert_eq!(start.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn only_a_stalled_upload_loses_its_memory_to_a_waiting_webhook() {
    // The bytes that the first upload sends every 100 ms, whether another request waits, and the upload's status.
    for (chunk, is_contended, status) in [(0, true, 503), (1, true, 503), (KIB, true, 201), (0, false, 201)] {
        let setup = Setup::with_route(orders().profile(Profile::Webhook));
        let harness = Setup { budget: SMALL_BUDGET, ..setup }.start(Upstream::counting()).await;
        let (sender, body) = channel_body();
        let upload = harness.spawn(post("upload").body(body).unwrap());
        sender.send(Ok(vec![7; 100 * KIB].into())).unwrap();
        run_pending_tasks().await;
        let delivery = is_contended.then(|| harness.spawn(large_request("event")));
        for _ in 0..10 {
            advance_time(Duration::from_millis(100)).await;
            if chunk > 0 {
                let _ = sender.send(Ok(vec![7; chunk].into()));
            }
        }
        drop(sender);
        assert_eq!(upload.await.unwrap().status(), status, "{chunk}");
        if let Some(delivery) = delivery {
            assert_eq!(delivery.await.unwrap().status(), 201, "{chunk}");
        }
    }
}
