//! Requests with `fail_open = true` while the store is unavailable.
//!
//! Such a request *fails open*: it is forwarded without a claim or a record. Its response has
//! the `Oncekey-Unguarded` header.

use http::{HeaderName, Request, Response};
use oncekey_testkit::store::{Fault, Op};
use oncekey_tower::{Attempt, NotExecuted};

use crate::layer::bodies::full;
use crate::layer::harness::*;

async fn with_store_down(upstream: Upstream) -> Harness {
    let route = orders().fail_open(true).forward_key_as([HeaderName::from_static("idempotence-key")]);
    let harness = Setup::with_route(route).start(upstream).await;
    harness.store.fail_always(Op::Claim, Fault::NotApplied);
    harness
}

fn unguarded_header<B>(response: &Response<B>) -> Vec<&str> {
    header_values(response, "Oncekey-Unguarded")
}

#[tokio::test(start_paused = true)]
async fn fails_open_until_store_recovers() {
    let harness = with_store_down(Upstream::counting()).await;
    for run in ["run 1", "run 2"] {
        let response = harness.send(order("\"k\"")).await;
        assert_eq!((response.status().as_u16(), response.body().as_ref()), (201, run.as_bytes()));
        assert_eq!(unguarded_header(&response), ["store-unavailable"]);
        assert_eq!(header_values(&response, "Idempotency-Key"), ["\"k\""]);
        assert!(!replayed(&response));
        assert!(header_values(&response, "Oncekey-Operation-Id").is_empty(), "no record, no id");
    }
    assert_eq!(harness.take_counts(), (orders_counts([("fail_open", 2)]), Counts::new()));
    harness.store.heal(Op::Claim);
    let response = harness.send(order("\"k\"")).await;
    assert_eq!((response.body().as_ref(), unguarded_header(&response)), (&b"run 3"[..], vec![]));
    assert!(replayed(&harness.send(order("k")).await));
}

#[tokio::test(start_paused = true)]
async fn request_is_forwarded_without_reserved_headers() {
    let harness = with_store_down(Upstream::counting()).await;
    let request = post("abc").header("Accept-Encoding", "br").header("X-Twice", "1").header("X-Twice", "2");
    let reserved = ["Oncekey-Operation-Id", "Oncekey-Attempt", "Oncekey-Outcome", "Oncekey-Anything"];
    let request = reserved.iter().fold(request, |request, name| request.header(*name, "from-client"));
    harness.send(request.header("Idempotence-Key", "from-client").body(full("body")).unwrap()).await;
    let requests = harness.requests.lock();
    let sent = |name: &str| requests[0].headers().get_all(name).iter().cloned().collect::<Vec<_>>();
    for name in reserved {
        assert!(sent(name).is_empty(), "{name}");
    }
    assert_eq!(sent("Idempotency-Key"), ["abc"]);
    // `forward_key_as` replaces the client's value with a key derived from the scope and `abc`.
    assert_eq!(sent("Idempotence-Key"), ["0461b51f-6dcf-4c20-a31d-d3b5d0381b4e"], "the upstream can still deduplicate");
    assert_eq!(sent("Accept-Encoding"), ["br"]);
    assert_eq!(sent("X-Twice"), ["1", "2"]);
    assert_eq!(requests[0].body(), "body");
    assert!(requests[0].extensions().get::<Attempt>().is_none());
}

#[tokio::test(start_paused = true)]
async fn reserved_upstream_headers_are_removed() {
    let spoofed = || {
        let response =
            Response::builder().header("Oncekey-Unguarded", "upstream").header("Oncekey-Problem", "overloaded");
        response.header("Idempotent-Replayed", "true").header("X-Own", "1").body(full("")).unwrap()
    };
    let harness = with_store_down(Upstream::respond_with(spoofed)).await;
    let response = harness.send(order("k")).await;
    assert_eq!(
        (unguarded_header(&response), problem(&response), replayed(&response)),
        (vec!["store-unavailable"], None, false)
    );
    assert_eq!(header_values(&response, "X-Own"), ["1"]);
    harness.store.heal(Op::Claim);
    assert!(unguarded_header(&harness.send(order("k")).await).is_empty(), "original response");
    assert!(unguarded_header(&harness.send(order("k")).await).is_empty(), "replay");
    for request in [Request::get("/orders"), Request::post("/orders"), Request::post("/other")] {
        let response = harness.send(request.body(full("")).unwrap()).await;
        assert!(unguarded_header(&response).is_empty());
        assert_eq!(header_values(&response, "X-Own"), ["1"]);
    }
}

#[tokio::test(start_paused = true)]
async fn upstream_error_returns_problem_with_unguarded_header() {
    let harness = with_store_down(Upstream::new(|number| async move {
        Err(if number == 0 { NotExecuted::because("injected failure").into() } else { "reset".into() })
    }))
    .await;
    for code in ["upstream-unreachable", "outcome-unknown"] {
        let response = harness.send(order("k")).await;
        assert_eq!((problem(&response), unguarded_header(&response)), (Some(code), vec!["store-unavailable"]));
        assert_eq!(header_values(&response, "Idempotency-Key"), ["k"]);
        let (requests, problems) = harness.take_counts();
        assert_eq!(requests, orders_counts([("fail_open", 1)]));
        assert_eq!(problems, orders_counts([(code, 1)]));
    }
    assert_eq!(harness.runs(), 2);
}

#[tokio::test(start_paused = true)]
async fn invalid_requests_are_still_rejected() {
    let harness = with_store_down(Upstream::counting()).await;
    let unscoped = Request::post("/orders").header("Idempotency-Key", "k").body(full("")).unwrap();
    assert_eq!(problem(&harness.send(unscoped).await), Some("scope-missing"));
    assert_eq!(problem(&harness.send(order("")).await), Some("key-invalid"));
    assert_eq!(harness.runs(), 0);
}
