//! Checks how the guide's own clients judge each kind of response, with the arguments that the guide prints.
//!
//! The responses are scripted. `outcomes.rs` runs the same clients against real APIs.

use axum::Router;
use axum::extract::Path;
use axum::routing::post;
use futures_util::future::join_all;
use http::{HeaderMap, StatusCode};
use oncekey_core::problem::{Problem, ProblemFormat, Profile};
use oncekey_tower::ResponseOptions;
use oncekey_tower::internal::problem_response;

use super::applications::LocalServer;
use super::clients::{FETCH, Library, Order, REQUESTS};
use super::ingress::Fate::{self, Answered};
use super::ingress::Ingress;

const ID: (&str, &str) = ("oncekey-operation-id", "1");
const IN_PROGRESS: (&str, &str) = ("oncekey-problem", "in-progress");
const UNKNOWN: (&str, &str) = ("oncekey-problem", "outcome-unknown");
const REPLAYED: (&str, &str) = ("idempotent-replayed", "true");
const RETRY_SOON: (&str, &str) = ("retry-after", "1");
const CREATED: Fate = Answered(201, &[ID]);

/// The responses to a client's attempts, and a part of its result. It must use all of them, and ask for no more.
const CASES: &[(&[Fate], &str)] = &[
    // Retried:
    (&[Answered(202, &[ID, IN_PROGRESS, RETRY_SOON]), CREATED], "<success> 201"),
    (&[Answered(409, &[IN_PROGRESS, RETRY_SOON]), Answered(409, &[IN_PROGRESS, RETRY_SOON]), CREATED], "<success> 201"),
    (&[Answered(503, &[("retry-after", "Wed, 21 Oct 2015 07:28:00 GMT")]), CREATED], "<success> 201"),
    (&[Answered(503, &[("oncekey-problem", "store-unavailable"), RETRY_SOON]), CREATED], "<success> 201"),
    (&[Answered(504, &[UNKNOWN, RETRY_SOON]), CREATED], "<success> 201"),
    (&[Answered(500, &[]), Answered(500, &[]), CREATED], "<success> 201"),
    (&[Answered(408, &[]), Answered(408, &[]), CREATED], "<success> 201"),
    (&[Answered(425, &[]), Answered(425, &[]), CREATED], "<success> 201"),
    (&[Answered(429, &[]), Answered(429, &[]), CREATED], "<success> 201"),
    // Final:
    (&[Answered(202, &[ID, RETRY_SOON])], "<accepted>"),
    (&[Answered(409, &[ID]), Answered(409, &[ID, REPLAYED])], r#"<refused> status 409; body: {"id":"409"}"#),
    (&[Answered(422, &[ID]), Answered(422, &[ID])], r#"<unconfirmed> status 422; body: {"id":"422"}"#),
    (&[Answered(401, &[])], "<unconfirmed> status 401"),
    (&[Answered(403, &[])], "<unconfirmed> status 403"),
    (&[Answered(500, &[ID]), Answered(500, &[ID, REPLAYED])], "<unconfirmed> status 500"),
    (&[Answered(504, &[ID, UNKNOWN])], "<unconfirmed> 504 outcome-unknown"),
    (&[Answered(200, &[])], "<unconfirmed> no Oncekey-Operation-Id"),
    (&[Answered(303, &[ID, ("location", "/receipt")])], "<unconfirmed> redirected"),
    // Behind a gateway, the login page would get the key too, and its response would have an operation ID.
    (&[Answered(307, &[ID, ("location", "/login")])], "<unconfirmed> redirected"),
    // The pause would end after the deadline.
    (&[Answered(202, &[ID, IN_PROGRESS, ("retry-after", "3600")])], "<unconfirmed> 202 in-progress"),
];

/// The `original_status` of `response-not-stored`, and a part of the client's result.
const NOT_STORED: [(u16, &str); 3] = [(201, "<success>"), (422, "<refused>"), (500, "<unconfirmed>")];

async fn not_stored(Path(status): Path<u16>, _body: String) -> impl axum::response::IntoResponse {
    let problem = Problem::response_not_stored(StatusCode::from_u16(status).expect("status"));
    let options = ResponseOptions::new(ProblemFormat::new(Profile::Default), HeaderMap::new());
    ([ID], problem_response(&problem, &options, None).map(axum::body::Body::new))
}

async fn judges_each_response(library: Library) {
    let (client, page) = tokio::join!(library.start(None), LocalServer::page());
    let api = LocalServer::start(Router::new().route("/{status}/orders", post(not_stored))).await;
    let api_address = api.url.trim_start_matches("http://").parse().expect("address");
    let check = async |script: &[Fate], prefix: String, attempts: usize, expected: &str| {
        let ingress = Ingress::start(api_address, script).await;
        let url = format!("{}{prefix}", ingress.url);
        let result = client.create_as_printed(Order { origin: &page.url, ..Order::new(&url, "key") }).await;
        let result = result.map_or_else(|error| error, |id| format!("<success> {id}"));
        assert!(result.contains(expected), "expected {expected}, got {result}");
        assert_eq!(ingress.requests().len(), attempts, "{expected}");
    };
    join_all(CASES.iter().map(|(script, expected)| check(script, String::new(), script.len(), expected))).await;
    join_all(NOT_STORED.map(|(status, expected)| check(&[], format!("/{status}"), 1, expected))).await;
    client.stop().await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn requests_judges_each_response() {
    judges_each_response(REQUESTS).await;
}

#[tokio::test]
#[ignore = "runs third-party software"]
async fn chromium_judges_each_response() {
    judges_each_response(FETCH).await;
}
