//! Route options for generated responses: profiles, problem types and extra headers.
//!
//! A *generated* response comes from oncekey instead of the upstream. A *profile* selects the
//! statuses and error format that one kind of client expects.

use http::{HeaderMap, HeaderValue, StatusCode};
use oncekey_core::problem::{ProblemFormat, Profile};
use oncekey_testkit::with;
use oncekey_tower::{ResponseOptions, ScopeExtractor};

use crate::layer::bodies::full;
use crate::layer::harness::*;

fn with_format(format: ProblemFormat) -> Setup {
    Setup::with_route(orders().response_options(ResponseOptions::new(format, HeaderMap::new())))
}

/// Returns the response to a reused key.
async fn mismatch(harness: &Harness) -> http::Response<bytes::Bytes> {
    harness.send(order("k")).await;
    harness.send(post("k").body(full("another")).unwrap()).await
}

/// Returns the response to a duplicate of a running request.
async fn duplicate(setup: Setup) -> http::Response<bytes::Bytes> {
    let harness = setup.start(Upstream::new(|_| std::future::pending())).await;
    let _first = harness.spawn(order("k"));
    run_pending_tasks().await;
    harness.send(order("k")).await
}

#[tokio::test(start_paused = true)]
async fn in_progress_is_a_202_by_default_only_if_it_can_be_polled() {
    let options = |format| ResponseOptions::new(format, HeaderMap::new());
    let with_profile = |profile| options(ProblemFormat::new(profile));
    let with_type_base = options(with!(ProblemFormat::default(), type_base = "/problems/".to_owned()));
    let with_503 = options(with!(ProblemFormat::default(), in_progress = Some(StatusCode::SERVICE_UNAVAILABLE)));
    // Each route, its status, and its status with a `response_timeout`.
    for (route, status, slow_status) in [
        (orders(), 503, 202),
        (orders().profile(Profile::Default), 503, 202),
        (orders().response_options(with_type_base), 503, 202),
        (orders().response_options(with_503), 503, 503),
        (orders().scope(ScopeExtractor::fixed("all")), 503, 503),
        (orders().response_options(with_profile(Profile::Ietf)), 409, 409),
        (orders().response_options(with_profile(Profile::Stripe)), 409, 409),
        (orders().response_options(with_profile(Profile::YooKassa)), 202, 202),
    ] {
        for (route, status) in [(route.clone(), status), (route.response_timeout(SECOND), slow_status)] {
            let response = duplicate(Setup::with_route(route.clone())).await;
            assert_eq!((response.status().as_u16(), problem(&response)), (status, Some("in-progress")), "{route:?}");
            assert_eq!(header_values(&response, "Retry-After"), ["2"]);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn route_overrides_in_progress_status() {
    for profile in [Profile::Default, Profile::Ietf, Profile::Stripe] {
        for status in [202, 409, 423, 425, 503] {
            let in_progress = StatusCode::from_u16(status).unwrap();
            let response =
                duplicate(with_format(with!(ProblemFormat::new(profile), in_progress = Some(in_progress)))).await;
            assert_eq!((response.status().as_u16(), problem(&response)), (status, Some("in-progress")));
            assert_eq!(header_values(&response, "Retry-After"), ["2"]);
            let media_type = if status == 202 { "application/json" } else { "application/problem+json" };
            assert_eq!(header_values(&response, "Content-Type"), [media_type]);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn extra_headers_apply_only_to_generated_responses() {
    let mut headers = HeaderMap::new();
    headers.append("access-control-allow-origin", HeaderValue::from_static("https://shop.example"));
    headers.append("vary", HeaderValue::from_static("Origin"));
    headers.append("vary", HeaderValue::from_static("Accept-Language"));
    // The gateway configuration rejects these headers, and the layer overwrites them.
    headers.append("retry-after", HeaderValue::from_static("3600"));
    headers.append("content-type", HeaderValue::from_static("text/html"));
    let options = ResponseOptions::new(ProblemFormat::default(), headers);
    let setup = || Setup::with_route(orders().response_options(options.clone()));

    let harness = setup().start(Upstream::counting()).await;
    let rejected = mismatch(&harness).await;
    assert_eq!(problem(&rejected), Some("key-reused"));
    let in_progress = duplicate(setup()).await;
    assert_eq!(in_progress.status(), 503);
    assert_eq!(header_values(&in_progress, "Retry-After"), ["2"]);
    let unscoped = http::Request::post("/orders").header("Idempotency-Key", "k").body(full("")).unwrap();
    for generated in [&rejected, &in_progress, &harness.send(unscoped).await] {
        assert_eq!(header_values(generated, "Access-Control-Allow-Origin"), ["https://shop.example"]);
        assert_eq!(header_values(generated, "Vary"), ["Origin", "Accept-Language"]);
        assert!(header_values(generated, "Content-Type")[0].ends_with("json"));
    }

    // Upstream responses and their replays get no extra headers.
    let (first, replay) = (harness.send(order("l")).await, harness.send(order("l")).await);
    assert!(!replayed(&first) && replayed(&replay));
    for response in [first, replay] {
        assert_eq!(header_values(&response, "Access-Control-Allow-Origin"), [""; 0]);
        assert_eq!(header_values(&response, "Vary"), [""; 0]);
    }
}
