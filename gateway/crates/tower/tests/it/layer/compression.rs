//! Compressed requests are fingerprinted after decoding and forwarded unchanged.
//!
//! Until it is fingerprinted, a compressed request also reserves `max_request_size` bytes for decoding.
//! Requests get two thirds of the memory budget, and one scope may use three quarters of that. Bodies
//! of up to 64 KiB are not charged.

use http::Request;

use crate::layer::bodies::{TestBody, channel_body, full, gzip};
use crate::layer::harness::*;

const KIB: usize = 1024;

fn json_request(key: &str, encoding: &str, body: Vec<u8>) -> Request<TestBody> {
    let request = post(key).header("Content-Type", "application/json");
    let request = if encoding.is_empty() { request } else { request.header("Content-Encoding", encoding) };
    request.body(full(body)).unwrap()
}

#[tokio::test(start_paused = true)]
async fn retry_may_use_different_compression() {
    let harness = Harness::new(Upstream::counting()).await;
    let order = format!("{{\"amount\": 1200{}}}", " ".repeat(500_000));
    let sent = gzip(&order, 9);
    assert_eq!(harness.send(json_request("k", "gzip", sent.clone())).await.status(), 201);
    {
        let requests = harness.requests.lock();
        assert_eq!(requests[0].body(), &sent);
        assert_eq!(requests[0].headers()["content-encoding"], "gzip");
    }
    for retry in [
        json_request("k", "gzip", sent),
        json_request("k", "x-gzip", gzip(&order, 0)),
        json_request("k", "", b"{\"amount\":12e2}".into()),
    ] {
        assert!(replayed(&harness.send(retry).await));
    }
    let other = harness.send(json_request("k", "gzip", gzip("{\"amount\":1201}", 9))).await;
    assert_eq!((problem(&other), harness.runs()), (Some("key-reused"), 1));
}

#[tokio::test(start_paused = true)]
async fn undecodable_body_is_fingerprinted_raw() {
    let harness = Harness::new(Upstream::counting()).await;
    for (key, encoding, body) in [("k-1", "gzip", "not gzip"), ("k-2", "unheard-of", "{}"), ("k-3", "br, gzip", "{}")] {
        let request = || json_request(key, encoding, body.into());
        assert_eq!(harness.send(request()).await.status(), 201);
        assert!(replayed(&harness.send(request()).await));
        let other = json_request(key, encoding, format!("{body} ").into());
        assert_eq!(problem(&harness.send(other).await), Some("key-reused"));
    }
}

#[tokio::test(start_paused = true)]
async fn oversized_decoded_body_is_rejected_without_claim() {
    // The larger limit makes the layer decode the body on the blocking thread pool.
    for max in [100 * KIB, 1000 * KIB] {
        let harness = Setup::with_route(orders().max_request_size(max as u64)).start(Upstream::counting()).await;
        let body_decoding_to = |size: usize| gzip(vec![b' '; size], 6);
        let response = harness.send(json_request("k", "gzip", body_decoding_to(max + 1))).await;
        assert_eq!((response.status().as_u16(), problem(&response)), (413, Some("body-too-large")), "{max}");
        let detail: serde_json::Value = serde_json::from_slice(response.body()).unwrap();
        assert!(detail["detail"].as_str().unwrap().contains(&format!("{max} bytes once it is decoded")), "{detail}");
        assert_eq!((harness.runs(), harness.state("k").await), (0, None));
        assert_eq!(harness.take_request_counts(), orders_counts([("rejected", 1)]));
        assert_eq!(harness.send(json_request("k", "gzip", body_decoding_to(max))).await.status(), 201);
    }
}

/// Allows `kib` KiB of buffered requests, with a `max_request_size` of 150 KiB.
async fn with_request_budget(kib: usize, upstream: Upstream) -> Harness {
    let setup = Setup::with_route(orders().max_request_size(150 * KIB as u64));
    Setup { budget: (kib * KIB / 2 * 3) as u64, ..setup }.start(upstream).await
}

/// An unfinished upload of unknown length, large enough to be charged.
fn unfinished_upload(key: &str, encoding: &str) -> (crate::layer::bodies::BodySender, Request<TestBody>) {
    let (sender, body) = channel_body();
    sender.send(Ok(vec![b'{'; 65 * KIB].into())).unwrap();
    (sender, post(key).header("Content-Encoding", encoding).body(body).unwrap())
}

#[tokio::test(start_paused = true)]
async fn compressed_body_also_needs_decode_memory() {
    for (encoding, fits) in [("identity", true), ("gzip", false)] {
        let harness = with_request_budget(400, Upstream::counting()).await;
        let (_sender, request) = unfinished_upload("slow", "identity");
        let _upload = harness.spawn(request);
        run_pending_tasks().await;
        let concurrent = harness.spawn(json_request("k", encoding, vec![7; 150 * KIB]));
        run_pending_tasks().await;
        assert_eq!(concurrent.is_finished(), fits, "identity needs 150 KiB, gzip 300 KiB: {encoding}");
    }
}

#[tokio::test(start_paused = true)]
async fn decode_memory_is_released_before_execution() {
    let (gate, upstream) = gated(|_| Ok(created("")));
    let harness = with_request_budget(500, upstream).await;
    // Each request needs up to 300 of the scope's 375 KiB until it is fingerprinted, then 65.
    let clients: Vec<_> = ["k-1", "k-2"]
        .map(|key| {
            let (sender, request) = unfinished_upload(key, "gzip");
            sender.send(Ok(gzip("{}", 6).into())).unwrap();
            harness.spawn(request)
        })
        .into();
    run_pending_tasks().await;
    assert_eq!(harness.runs(), 2, "the second request must not wait for the first to finish");
    gate.notify_one();
    gate.notify_waiters();
    for client in clients {
        assert_eq!(client.await.unwrap().status(), 201);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn concurrent_large_bodies_all_succeed() {
    let harness = Harness::new(Upstream::counting()).await;
    let body = gzip(format!("[{}0]", "1,".repeat(300_000)), 6);
    let clients: Vec<_> =
        (0..32).map(|number| harness.spawn(json_request(&format!("k-{number}"), "gzip", body.clone()))).collect();
    for client in clients {
        assert_eq!(client.await.unwrap().status(), 201);
    }
    assert_eq!(harness.runs(), 32);
}
