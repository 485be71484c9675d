//! After an upgrade or reload, retries are compared using the recipe stored in the record.
//!
//! A *recipe* is the version and settings with which a fingerprint is computed, such as the headers
//! to include and the JSON fields to ignore.

use http::{HeaderName, Request};
use oncekey_core::Recipe;

use self::Expected::{KeyReused, Replay};
use crate::layer::bodies::{TestBody, full, gzip};
use crate::layer::harness::*;

const FORM: &str = "application/x-www-form-urlencoded";

fn request(content_type: &str, encoding: &str, region: &str, body: &[u8]) -> Request<TestBody> {
    let request =
        post("k").header("Content-Type", content_type).header("Content-Encoding", encoding).header("X-Region", region);
    request.body(full(body.to_vec())).unwrap()
}

fn json(region: &str, body: &str) -> Request<TestBody> {
    request("application/json", "identity", region, body.as_bytes())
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
async fn records_match_reordered_forms() {
    let form = |body: &str| request(FORM, "identity", "eu", body.as_bytes());
    check_retries(Recipe::default(), Recipe::default(), form("b=1&a=2"), vec![(form("a=2&b=1"), Replay)]).await;
}

#[tokio::test(start_paused = true)]
async fn record_keeps_its_ignore_list() {
    let body = |amount: u32, at: u32| json("eu", &format!("{{\"amount\":{amount},\"at\":{at}}}"));
    for after in [Recipe::default(), ignoring("/amount")] {
        let retries = vec![(body(1, 1), Replay), (body(1, 2), Replay), (body(2, 1), KeyReused)];
        check_retries(ignoring("/at"), after, body(1, 1), retries).await;
    }
    let retries = vec![(body(1, 1), Replay), (body(1, 2), KeyReused)];
    check_retries(Recipe::default(), ignoring("/at"), body(1, 1), retries).await;
}

#[tokio::test(start_paused = true)]
async fn record_keeps_its_header_list() {
    let with_region = Recipe::new(&[HeaderName::from_static("x-region")]).unwrap();
    let retries = vec![(json("eu", "{}"), Replay), (json("us", "{}"), Replay)];
    check_retries(Recipe::default(), with_region.clone(), json("eu", "{}"), retries).await;
    let retries = vec![(json("eu", "{}"), Replay), (json("us", "{}"), KeyReused)];
    check_retries(with_region, Recipe::default(), json("eu", "{}"), retries).await;
}

#[tokio::test(start_paused = true)]
async fn ignore_applies_to_decoded_body() {
    let compressed = |at: u32| request("application/json", "gzip", "eu", &gzip(format!("{{\"a\":1,\"at\":{at}}}"), 6));
    check_retries(
        ignoring("/at"),
        ignoring("/at"),
        compressed(1),
        vec![(compressed(2), Replay), (json("eu", "{\"a\":1}"), Replay)],
    )
    .await;
}
