//! After an upgrade or reload, retries are compared using the recipe stored in the record.
//!
//! A *recipe* is the version and settings with which a fingerprint is computed, such as the headers
//! to include and the JSON fields to ignore.

use http::Request;
use oncekey_core::Recipe;

use self::Expected::{KeyReused, Replay};
use crate::layer::bodies::{TestBody, full, gzip};
use crate::layer::harness::*;

fn request(encoding: &str, body: &[u8]) -> Request<TestBody> {
    let request = post("k").header("Content-Type", "application/json").header("Content-Encoding", encoding);
    request.body(full(body.to_vec())).unwrap()
}

fn json(body: &str) -> Request<TestBody> {
    request("identity", body.as_bytes())
}

fn ignoring(pointer: &str) -> Recipe {
    Recipe::default().with_ignored(vec![pointer.parse().unwrap()])
}

/// The expected response to a retry.
#[derive(Clone, Copy, PartialEq)]
enum Expected {
    Replay,
    KeyReused,
}

/// Sends `first` to a node with the recipe `before`, and the retries to a node with the recipe `after`.
async fn check_retries(
    before: Recipe,
    after: Recipe,
    first: Request<TestBody>,
    retries: Vec<(Request<TestBody>, Expected)>,
) {
    let old = Setup::with_route(orders().fingerprint(before)).start(Upstream::counting()).await;
    let new = Setup::with_route(orders().fingerprint(after)).sharing(&old).start(Upstream::counting()).await;
    assert_eq!(old.send(first).await.status(), 201);
    for (index, (retry, expected)) in retries.into_iter().enumerate() {
        let response = new.send(retry).await;
        assert_eq!(replayed(&response), expected == Replay, "retry {index}");
        assert_eq!(problem(&response), (expected == KeyReused).then_some("key-reused"), "retry {index}");
    }
    assert_eq!(new.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn record_keeps_its_ignore_list() {
    let body = |amount: u32, at: u32| json(&format!("{{\"amount\":{amount},\"at\":{at}}}"));
    for after in [Recipe::default(), ignoring("/amount")] {
        let retries = vec![(body(1, 1), Replay), (body(1, 2), Replay), (body(2, 1), KeyReused)];
        check_retries(ignoring("/at"), after, body(1, 1), retries).await;
    }
    let retries = vec![(body(1, 1), Replay), (body(1, 2), KeyReused)];
    check_retries(Recipe::default(), ignoring("/at"), body(1, 1), retries).await;
}

#[tokio::test(start_paused = true)]
async fn ignore_applies_to_decoded_body() {
    let compressed = |at: u32| request("gzip", &gzip(format!("{{\"a\":1,\"at\":{at}}}"), 6));
    check_retries(
        ignoring("/at"),
        ignoring("/at"),
        compressed(1),
        vec![(compressed(2), Replay), (json("{\"a\":1}"), Replay)],
    )
    .await;
}
