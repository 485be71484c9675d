//! The host name is part of a request (protocol rule F1).

use bytes::Bytes;
use http::{Request, Response};
use oncekey_core::problem::Profile;
use oncekey_testkit::store::Op;
use oncekey_tower::{Route, ScopeExtractor};

use crate::layer::bodies::{TestBody, full};
use crate::layer::harness::*;

/// Adds a `Host`, and an `X-Forwarded-Host` line for each further word of `hosts`.
fn addressed(request: http::request::Builder, hosts: &str) -> Request<TestBody> {
    let names = std::iter::once("Host").chain(std::iter::repeat("X-Forwarded-Host"));
    let request = names.zip(hosts.split(' ')).fold(request, |request, (name, value)| request.header(name, value));
    request.body(full("order")).unwrap()
}

fn at(hosts: &str) -> Request<TestBody> {
    addressed(post("k"), hosts)
}

fn describe(response: &Response<Bytes>) -> &str {
    match problem(response) {
        Some("key-reused") if String::from_utf8_lossy(response.body()).contains("another host name") => "other host",
        Some(code) => code,
        None if replayed(response) => "replay",
        None => "run",
    }
}

/// The hosts of a request and of its duplicate, and whether the duplicate is a retry.
const PAIRS: [(&str, &str, bool); 19] = [
    ("a.example", "a.example", true),
    ("a.example", "A.Example.:8443", true),
    ("a.example", "a.example:", true),
    ("a.example", "a.example a.example:443", true),
    ("a.example", "a.example 10.0.0.1,fe80::1,localhost", true),
    ("10.0.0.1:80 a.example", "[::1]:81 a.example", true),
    ("proxy a.example,edge", "proxy a.example edge", true),
    // A record without a host name matches any.
    ("127.0.0.1:8080", "b.example", true),
    ("[::1]", "b.example", true),
    ("LocalHost.:1", "b.example", true),
    ("a.example", "b.example", false),
    ("orders", "orders.default.svc", false),
    ("a.localhost", "b.localhost", false),
    ("a.example", "127.0.0.1", false),
    ("api a.example", "api b.example", false),
    // The application may read either header, and a client may be able to forge the other.
    ("a.example", "b.example a.example", false),
    ("a.example", "127.0.0.1 a.example", false),
    ("a.example b.example", "b.example a.example", false),
    ("api a.example", "api a.example,b.example", false),
];

#[tokio::test(start_paused = true)]
async fn key_of_one_host_name_is_refused_at_another() {
    for (first, second, is_retry) in PAIRS {
        let harness = Harness::new(Upstream::counting()).await;
        assert_eq!(describe(&harness.send(at(first)).await), "run");
        let expected = if is_retry { "replay" } else { "other host" };
        // The second round is answered from the replay cache.
        for _ in 0..2 {
            assert_eq!(describe(&harness.send(at(second)).await), expected, "{first}, then {second}");
            assert_eq!(describe(&harness.send(at(first)).await), "replay", "{first}, after {second}");
        }
        assert_eq!(harness.runs(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn shadow_mode_predicts_the_same_answers() {
    for (first, second, is_retry) in PAIRS {
        let harness = Setup::with_route(orders().shadow()).start(Upstream::counting()).await;
        for request in [at(first), at(second), post("k").header("Host", first).body(full("other")).unwrap()] {
            harness.send(request).await;
            run_pending_tasks().await;
        }
        let expected = if is_retry {
            orders_counts([("shadow_executed", 1), ("shadow_replayed", 1), ("shadow_key_reused", 1)])
        } else {
            orders_counts([("shadow_executed", 1), ("shadow_key_reused", 2)])
        };
        assert_eq!(harness.take_request_counts(), expected, "{first}, then {second}");
    }
}

#[tokio::test(start_paused = true)]
async fn message_names_the_setting_and_no_new_key() {
    let harness = Harness::new(Upstream::counting()).await;
    harness.send(at("a.example")).await;
    let refusal = harness.send(at("b.example")).await;
    let text = String::from_utf8_lossy(refusal.body());
    assert!(text.contains("fingerprint.host") && !text.contains("new key") && !text.contains("a.example"), "{text}");
    let changed = post("k").header("Host", "a.example").body(full("other")).unwrap();
    assert_eq!(describe(&harness.send(changed).await), "key-reused");
}

/// HTTP/2 has no `Host` header.
#[tokio::test(start_paused = true)]
async fn authority_counts_as_the_host() {
    let harness = Harness::new(Upstream::counting()).await;
    harness.send(at("a.example")).await;
    for (url, expected) in [("https://a.example/orders", "replay"), ("https://b.example/orders", "other host")] {
        assert_eq!(describe(&harness.send(post("k").uri(url).body(full("order")).unwrap()).await), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn only_duplicates_at_the_same_host_wait_for_the_response() {
    let (gate, upstream) = gated(|_| Ok(created("a's order")));
    let owner = Harness::new(upstream).await;
    let peer = Setup::default().sharing(&owner).start(Upstream::counting()).await;
    // The first duplicates join before the claim, when it is not yet known whose key this is.
    let claim = owner.store.hold_before(Op::Claim);
    let first = owner.spawn(at("a.example"));
    run_pending_tasks().await;
    let mut duplicates = vec![[owner.spawn(at("b.example")), owner.spawn(at("a.example"))]];
    run_pending_tasks().await;
    claim.open();
    run_pending_tasks().await;
    duplicates.extend([&owner, &peer].map(|node| [node.spawn(at("b.example")), node.spawn(at("a.example"))]));
    run_pending_tasks().await;
    gate.notify_one();
    assert_eq!(describe(&first.await.unwrap()), "run");
    for [other, same] in duplicates {
        assert_eq!([describe(&other.await.unwrap()), describe(&same.await.unwrap())], ["other host", "replay"]);
    }
    assert_eq!((owner.runs(), peer.runs()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn poll_at_another_host_name_finds_nothing() {
    let harness = Setup::with_route(orders().response_timeout(SECOND)).start(Upstream::counting()).await;
    harness.send(at("a.example")).await;
    for (host, status) in [("a.example:443", 201), ("b.example", 404), ("127.0.0.1", 404)] {
        let poll = Request::get(format!("/oncekey/operations/{}", id("k"))).header("X-Account-Id", "acc-1");
        assert_eq!(harness.send(addressed(poll, host)).await.status(), status, "{host}");
    }
}

#[tokio::test(start_paused = true)]
async fn redirect_leads_only_to_the_host_that_it_names() {
    let upstream = Upstream::new(|index| async move {
        let moved = Response::builder().status(308).header("Location", "//www.a.example/orders");
        Ok(if index == 0 { moved.body(full("")).unwrap() } else { created("a's order") })
    });
    let harness = Harness::new(upstream).await;
    assert_eq!(harness.send(at("a.example")).await.status(), 308);
    for (host, expected) in [("www.a.example", "run"), ("b.example", "other host"), ("www.a.example", "replay")] {
        assert_eq!(describe(&harness.send(at(host)).await), expected, "{host}");
    }
    assert_eq!(harness.runs(), 2);
}

#[tokio::test(start_paused = true)]
async fn webhook_has_separate_keys_at_each_host_name() {
    let confirmed = || Response::builder().header("Oncekey-Outcome", "completed").body(full("")).unwrap();
    let route = Route::post("/orders").profile(Profile::Webhook);
    let harness = Setup::with_route(route).start(Upstream::respond_with(confirmed)).await;
    for (host, expected) in [("a.example", "run"), ("b.example", "run"), ("a.example", "replay")] {
        assert_eq!(describe(&harness.send(at(host)).await), expected, "{host}");
    }
}

#[tokio::test(start_paused = true)]
async fn credential_may_retry_at_any_host_name() {
    let by_credential = || Route::post("/orders").scope(ScopeExtractor::authorization());
    for route in [by_credential(), by_credential().scope_by_path()] {
        let harness = Setup::with_route(route).start(Upstream::counting()).await;
        for (host, expected) in [("a.example", "run"), ("b.example", "replay")] {
            let request = addressed(post("k").header("Authorization", "Bearer a"), host);
            assert_eq!(describe(&harness.send(request).await), expected);
        }
    }
}
