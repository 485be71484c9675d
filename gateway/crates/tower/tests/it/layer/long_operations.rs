//! Routes with a `response_timeout`, and the polls of their operations.

use std::time::Duration;

use http::{Request, Response};
use oncekey_core::ScopeSource;
use oncekey_core::problem::Profile;
use oncekey_store::State;
use oncekey_testkit::store::{Fault, Op, advance_time};
use oncekey_tower::{Oncekey, Route, ScopeExtractor};
use tokio::time::Instant;

use crate::layer::bodies::{TestBody, channel_body, full};
use crate::layer::harness::*;

fn long_orders() -> Route {
    orders().response_timeout(SECOND)
}

fn poll(account: &str, url: &str) -> http::request::Builder {
    Request::get(url).header("X-Account-Id", account)
}

fn poll_url(key: &str) -> String {
    format!("/oncekey/operations/{}", id(key))
}

fn long_poll(account: &str, key: &str, prefer: &str) -> Request<TestBody> {
    poll(account, &poll_url(key)).header("Prefer", prefer).body(full("")).unwrap()
}

/// A delayed 404 would reveal that the operation exists.
#[tokio::test(start_paused = true)]
async fn only_owning_scope_can_long_poll() {
    let harness = Setup::with_route(long_orders()).start(Upstream::hanging()).await;
    assert_eq!(harness.send(order("k")).await.status(), 202);
    let start = Instant::now();
    assert_eq!(harness.send(long_poll("acc-2", "k", "wait=3")).await.status(), 404);
    assert_eq!(harness.send(long_poll("acc-1", "other", "wait=3")).await.status(), 404);
    assert_eq!(start.elapsed(), Duration::ZERO);
    let response = harness.send(long_poll("acc-1", "k", "wait=3")).await;
    assert_eq!(response.status(), 202);
    assert_eq!(header_values(&response, "Preference-Applied"), ["wait"]);
    assert_eq!(start.elapsed().as_secs(), 3);
}

#[tokio::test(start_paused = true)]
async fn quick_response_reaches_the_client_directly() {
    let harness = Setup::with_route(long_orders()).start(Upstream::counting()).await;
    let response = harness.send(order("k")).await;
    assert_eq!((response.status().as_u16(), header_values(&response, "Location")), (201, vec![]));
}

#[tokio::test(start_paused = true)]
async fn repeated_request_waits_no_longer_than_the_first_on_any_node() {
    let owner = Setup::with_route(long_orders()).start(Upstream::hanging()).await;
    let peer = Setup::with_route(long_orders()).sharing(&owner).start(Upstream::hanging()).await;
    for node in [&owner, &owner, &peer] {
        let start = Instant::now();
        let response = node.send(order("k")).await;
        assert_eq!((problem(&response), start.elapsed().as_secs()), (Some("in-progress"), 1));
        assert_eq!(header_values(&response, "Location"), [poll_url("k")]);
    }
    assert_eq!((owner.runs(), peer.runs()), (1, 0));
    assert_eq!(owner.take_request_counts(), orders_counts([("accepted", 2)]));
}

/// Before the claim, there is no record to poll.
#[tokio::test(start_paused = true)]
async fn response_timeout_counts_from_the_claim() {
    let harness = Setup::with_route(long_orders()).start(Upstream::hanging()).await;
    let claim = harness.store.hold_before(Op::Claim);
    let [first, duplicate] = [(); 2].map(|()| harness.spawn(order("k")));
    advance_time(3 * SECOND).await;
    assert!(!first.is_finished() && !duplicate.is_finished());
    claim.open();
    let claimed = Instant::now();
    assert_eq!(duplicate.await.unwrap().status(), 202);
    assert_eq!((first.await.unwrap().status().as_u16(), claimed.elapsed().as_secs()), (202, 1));
}

#[tokio::test(start_paused = true)]
async fn claim_that_never_becomes_durable_gets_no_202() {
    let harness = Setup::with_route(long_orders()).start(Upstream::hanging()).await;
    harness.store.fail_always(Op::Claim, Fault::ReplyLost);
    for client in [(); 2].map(|()| harness.spawn(order("k"))) {
        assert_eq!(problem(&client.await.unwrap()), Some("store-unavailable"));
    }
    assert_eq!(harness.runs(), 0);
}

#[tokio::test(start_paused = true)]
async fn bodies_and_long_polls_get_a_minute_or_a_longer_response_timeout() {
    for (response_timeout, limit) in [(SECOND, MINUTE), (2 * MINUTE, 2 * MINUTE)] {
        let harness = Setup::with_route(orders().response_timeout(response_timeout)).start(Upstream::hanging()).await;
        harness.send(order("k")).await;
        let (_sender, stalled) = channel_body();
        for (request, status) in
            [(post("slow").body(stalled).unwrap(), 400), (long_poll("acc-1", "k", "wait=999"), 202)]
        {
            let start = Instant::now();
            assert_eq!(harness.send(request).await.status(), status);
            assert_eq!(start.elapsed().as_secs(), limit.as_secs(), "{status}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_202_for_a_known_caller_can_be_polled() {
    for (route, has_polls) in [
        (long_orders(), true),
        (orders().duplicate_wait(SECOND), false),
        (long_orders().profile(Profile::Ietf), false),
        (long_orders().scope(ScopeExtractor::fixed("all")), false),
        (long_orders().scope(ScopeSource::Path.into()), false),
        (long_orders().scope(ScopeExtractor::authorization().or(ScopeExtractor::fixed("guest"))), false),
    ] {
        // The second route has polls, so the endpoint exists in every case.
        let routes = vec![route.clone(), route_at("/other").response_timeout(SECOND)];
        let harness = Setup { routes, ..Setup::default() }.start(Upstream::hanging()).await;
        let _first = harness.spawn(order("k"));
        run_pending_tasks().await;
        let response = harness.send(order("k")).await;
        assert_eq!(problem(&response), Some("in-progress"));
        assert_eq!(response.headers().contains_key("location"), has_polls, "{route:?}");
        let url = format!("/oncekey/operations/{}", header_values(&response, "Oncekey-Operation-Id")[0]);
        let polled = harness.send(poll("acc-1", &url).body(full("")).unwrap()).await;
        assert_eq!(polled.status(), if has_polls { 202 } else { 404 }, "{route:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn poll_of_a_released_key_asks_to_repeat_the_request() {
    let (gate, upstream) = gated(|run| Ok(Response::builder().status([401, 201][run]).body(full("")).unwrap()));
    let harness = Setup::with_route(long_orders()).start(upstream).await;
    assert_eq!(harness.send(order("k")).await.status(), 202);
    gate.notify_one();
    let response = harness.send(long_poll("acc-1", "k", "wait=30")).await;
    assert_eq!(response.status(), 404);
    let document: serde_json::Value = serde_json::from_slice(response.body()).unwrap();
    let detail = document["detail"].as_str().unwrap();
    assert!(detail.contains("If your credentials are unchanged, repeat the POST with the same key"), "{detail}");
    assert!(detail.contains("Otherwise the operation may exist"), "{detail}");
    gate.notify_one();
    assert_eq!(harness.send(order("k")).await.status(), 201);
}

#[tokio::test(start_paused = true)]
async fn application_reads_the_state_for_the_owner_only() {
    let harness = Setup::with_route(long_orders()).start(Upstream::hanging()).await;
    harness.send(order("k")).await;
    let library = Oncekey::builder(harness.store.clone(), account_scope()).route(orders()).build().await.unwrap();
    for (account, expected) in [("acc-1", Some(State::Processing)), ("acc-2", None)] {
        let (head, ()) = poll(account, "/status").body(()).unwrap().into_parts();
        assert_eq!(library.operation_state(&head, id("k")).await.unwrap(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn poll_is_not_cacheable_whatever_the_response_says() {
    const CACHING: [(&str, &str); 8] = [
        ("Cache-Control", "public"),
        ("Cache-Control", "s-maxage=600"),
        ("CDN-Cache-Control", "max-age=600"),
        ("Cloudflare-CDN-Cache-Control", "max-age=600"),
        ("Edge-Control", "cache-maxage=600s"),
        ("Expires", "Fri, 01 Jan 2100 00:00:00 GMT"),
        ("Surrogate-Control", "max-age=600"),
        ("X-Accel-Expires", "600"),
    ];
    // A 200 completes the operation, and a 429 fails it.
    for status in [200, 429] {
        let upstream = Upstream::new(move |_| async move {
            let response =
                CACHING.iter().fold(Response::builder(), |response, (name, value)| response.header(*name, *value));
            Ok(response.status(status).body(full("")).unwrap())
        });
        let harness = Setup::with_route(long_orders()).start(upstream).await;
        harness.send(order("k")).await;
        let polled = harness.send(long_poll("acc-1", "k", "wait=1")).await;
        let repeated = harness.send(order("k")).await;
        assert_eq!(polled.status(), status);
        for (name, value) in CACHING {
            let expected = if name == "Cache-Control" { vec!["private, no-store"] } else { vec![] };
            assert_eq!(header_values(&polled, name), expected, "{name}");
            assert!(header_values(&repeated, name).contains(&value), "a repeated POST keeps {name}");
        }
    }
}
