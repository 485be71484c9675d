//! The route options of the `webhook` and `stripe` profiles.
//!
//! A *profile* is a preset for one kind of client. `webhook` has separate keys for each URL, ignores
//! the body when it compares deliveries, and records only a 2xx that the handler confirms.

use std::assert_matches;
use std::sync::atomic::{AtomicBool, Ordering};

use http::{Request, Response};
use metrics_util::debugging::DebugValue;
use oncekey_core::policy::StatusSet;
use oncekey_core::problem::{ProblemFormat, Profile};
use oncekey_core::{Recipe, ScopeSource};
use oncekey_tower::internal::{Inspection, Routes};
use oncekey_tower::{ResponseOptions, Route, RouteError, ScopeExtractor};

use crate::layer::bodies::{TestBody, full};
use crate::layer::harness::*;

fn webhook() -> Route {
    Route::post("/hooks/{name}").profile(Profile::Webhook)
}

fn delivery(uri: &str, body: &'static str) -> Request<TestBody> {
    Request::post(uri).header("Idempotency-Key", "evt_1").body(full(body)).unwrap()
}

fn event() -> Request<TestBody> {
    delivery("/hooks/a", "event")
}

/// Returns the response of a handler that has verified the sender.
fn respond(status: u16) -> Response<TestBody> {
    respond_with_outcomes(status, &["completed"])
}

fn respond_with_outcomes(status: u16, outcomes: &[&str]) -> Response<TestBody> {
    let mut response = Response::builder().status(status).header("Content-Encoding", "gzip");
    for outcome in outcomes {
        response = response.header("Oncekey-Outcome", *outcome);
    }
    response.body(full("private")).unwrap()
}

#[tokio::test(start_paused = true)]
async fn webhook_replay_has_a_body_only_for_the_same_request_body() {
    for (max_response_size, body, expected) in [(1024, "event", "private"), (1024, "event ", ""), (0, "event", "")] {
        let route = webhook().policy(|policy| policy.recording.max_response_size = max_response_size);
        let harness = Setup::with_route(route).start(Upstream::respond_with(|| respond(200))).await;
        assert_eq!(harness.send(event()).await.body(), "private");
        let replay = harness.send(delivery("/hooks/a", body)).await;
        assert_eq!((replay.status().as_u16(), replayed(&replay), &replay.body()[..]), (200, true, expected.as_bytes()));
        assert_eq!(replay.headers().contains_key("content-encoding"), !expected.is_empty());
        assert!(!replay.headers().contains_key("oncekey-request-digest"));
        let counters = harness.metrics.snapshot().into_vec().into_iter();
        let differences = counters.filter(|(key, ..)| key.key().name() == "oncekey_webhook_differences_total");
        assert!(differences.map(|(.., value)| value).eq([DebugValue::Counter((body != "event").into())]));
    }
}

/// Another spelling of the URL may reach another handler, whose 2xx must not suppress the real delivery.
#[tokio::test(start_paused = true)]
async fn each_webhook_url_has_separate_keys() {
    let recipe = Recipe::default().with_ignored(vec!["query:attempt".parse().unwrap()]);
    let route = Route::at("/hooks/{name}").profile(Profile::Webhook).fingerprint(recipe);
    let harness = Setup::with_route(route).start(Upstream::respond_with(|| respond(201))).await;
    let long = format!("/hooks/{}", "x".repeat(300));
    let uris = ["/hooks/a", "/hooks/b", "/Hooks/a", "/hooks/a/", "/notes/..%2Fhooks%2Fa", "/hooks/%00", &long];
    let others = ["/hooks/a?_method=OPTIONS", "/hooks/a?x=1&y=2", "/hooks/a?y=2&x=1", "http://other/hooks/a"];
    for is_replay in [false, true] {
        let mut put = event();
        *put.method_mut() = http::Method::PUT;
        let forwarded = ["b", "c"].map(|host| {
            let mut request = event();
            for line in ["a", host] {
                request.headers_mut().append("x-forwarded-host", line.parse().unwrap());
            }
            request
        });
        for request in uris.iter().chain(&others).map(|uri| delivery(uri, "event")).chain([put]).chain(forwarded) {
            let uri = request.uri().clone();
            let response = harness.send(request).await;
            assert_eq!((response.status().as_u16(), replayed(&response)), (201, is_replay), "{uri}");
        }
    }
    assert!(replayed(&harness.send(delivery("/hooks/a?x=1&attempt=2&y=2", "event")).await));
}

#[tokio::test(start_paused = true)]
async fn webhook_without_an_id_passes_through_or_is_keyed_by_its_body() {
    for (source, expected_runs) in [("json:/id", 4), ("body", 3)] {
        let route = webhook().key_from([source.parse().unwrap()]);
        let harness = Setup::with_route(route).start(Upstream::respond_with(|| respond(201))).await;
        for body in [r#"{"challenge":1}"#, r#"{"challenge":1}"#, "", ""] {
            assert_eq!(harness.send(delivery("/hooks/a", body)).await.status(), 201);
        }
        assert_eq!(harness.runs(), expected_runs, "{source}");
    }
}

#[tokio::test(start_paused = true)]
async fn webhook_duplicate_executes_after_a_failure() {
    for status in [302, 400, 429, 500, 502, 503] {
        let (gate, upstream) = gated(move |number| Ok(respond(if number == 0 { status } else { 200 })));
        let harness = Setup::with_route(webhook()).start(upstream).await;
        let (first, duplicate) = (harness.spawn(event()), harness.spawn(event()));
        run_pending_tasks().await;
        gate.notify_one();
        assert_eq!(first.await.unwrap().status(), status);
        gate.notify_one();
        assert_eq!((duplicate.await.unwrap().status().as_u16(), harness.runs()), (200, 2), "{status}");
    }
}

#[tokio::test(start_paused = true)]
async fn webhook_executes_after_any_number_of_unknown_outcomes() {
    let upstream = Upstream::new(|number| async move {
        match number {
            0..8 => Err("connection lost".into()),
            8..16 => Ok(respond(400)),
            _ => Ok(respond(200)),
        }
    });
    let harness = Setup::with_route(webhook()).start(upstream).await;
    for _ in 0..16 {
        assert!(!harness.send(event()).await.status().is_success());
    }
    assert_eq!(harness.send(event()).await.status(), 200);
}

#[tokio::test(start_paused = true)]
async fn rejected_forgery_blocks_the_event_only_without_the_profile() {
    let homemade = Route::post("/hooks/{name}").scope(ScopeSource::Path.into());
    for (route, status) in [(webhook(), 200), (homemade, 409)] {
        let is_forgery = AtomicBool::new(true);
        let handler = move || respond(if is_forgery.swap(false, Ordering::Relaxed) { 400 } else { 200 });
        let route = route.key_from(["json:/id".parse().unwrap()]);
        let harness = Setup::with_route(route).start(Upstream::respond_with(handler)).await;
        assert_eq!(harness.send(delivery("/hooks/a", r#"{"id":"evt_1"}"#)).await.status(), 400);
        for _ in 0..2 {
            assert_eq!(harness.send(delivery("/hooks/a", r#"{"id":"evt_1","paid":true}"#)).await.status(), status);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn webhook_with_an_unreadable_key_is_forwarded_unless_the_key_is_required() {
    const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");
    const MULTIPART: (&str, &str) = ("Content-Type", "multipart/form-data; boundary=b");
    const JSON: (&str, &str) = ("Content-Type", "application/json");
    const BARE_QUOTE: &str = "--b\r\nContent-Disposition: form-data; name=\"token\"\r\n\r\n1\r\n\
        --b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"12\" vinyl.jpg\"\r\n\r\nx\r\n--b--\r\n";
    let cases: [(&[&str], _, _); 8] = [
        (&["form:token"], FORM, "token=1&token=1"),
        (&["form:token"], MULTIPART, BARE_QUOTE),
        (&["json:/id"], JSON, r#"{"id":1.5}"#),
        (&["json:/id"], JSON, "{"),
        (&["json:/id", "json:/type"], JSON, r#"{"id":1}"#),
        (&["query:id"], JSON, ""),
        (&["header:X-Id"], ("X-Id", "a b"), ""),
        (&["header:X-Id", "body"], ("X-Id", "a b"), "event"),
    ];
    for (sources, (name, value), body) in cases {
        let route = webhook().key_from(sources.iter().map(|source| source.parse().unwrap()));
        let request = || Request::post("/hooks/a?id=1&id=2").header(name, value).body(full(body)).unwrap();
        let harness = Setup::with_route(route.clone()).start(Upstream::respond_with(|| respond(200))).await;
        for _ in 0..2 {
            assert_eq!(harness.send(request()).await.status(), 200, "{sources:?} {body}");
        }
        assert_eq!(harness.runs(), 2);
        let routes = Routes::new(vec![route.clone()]).unwrap();
        let inspection = routes.inspect(&request().into_parts().0, body.as_bytes(), &<_>::default());
        assert_matches!(inspection, Inspection::UnreadableKey(..));

        let harness = Setup::with_route(route.require_key()).start(Upstream::counting()).await;
        assert_eq!(problem(&harness.send(request()).await), Some("key-invalid"), "{sources:?} {body}");
    }
}

#[test]
fn webhook_cannot_be_transactional() {
    for route in [webhook().transactional(), Route::post("/hooks").transactional().profile(Profile::Webhook)] {
        assert_matches!(Routes::new(vec![route]), Err(RouteError::TransactionalWebhook(_)));
    }
}

#[tokio::test(start_paused = true)]
async fn webhook_is_never_acknowledged_early() {
    let route = webhook().policy(|policy| policy.timing.response_timeout = Some(MINUTE));
    let harness = Setup::with_route(route).start(Upstream::new(|_| std::future::pending())).await;
    for _ in 0..2 {
        let response = harness.send(event()).await;
        assert_eq!((response.status().as_u16(), problem(&response)), (503, Some("in-progress")));
    }
    let mut format = ProblemFormat::new(Profile::Webhook);
    format.in_progress = Some(http::StatusCode::ACCEPTED);
    let route = webhook().response_options(ResponseOptions::new(format, http::HeaderMap::new()));
    assert_matches!(Routes::new(vec![route]), Err(RouteError::EarlyAcknowledgement(..)));
}

#[tokio::test(start_paused = true)]
async fn stripe_scope_separates_credentials_and_accounts() {
    let harness = Setup::with_route(orders().scope(ScopeExtractor::stripe())).start(Upstream::counting()).await;
    let send = |[token, account, context]: [&'static str; 3]| {
        let request = post("k").header("Authorization", token).header("Stripe-Account", account);
        harness.send(request.header("Stripe-Context", context).body(full("")).unwrap())
    };
    for is_replay in [false, true] {
        for caller in [["a", "", ""], ["b", "", ""], ["a", "1", ""], ["a", "2", ""], ["b", "1", ""], ["a", "", "1"]] {
            assert_eq!(replayed(&send(caller).await), is_replay, "{caller:?}");
        }
    }
    assert_eq!(problem(&send(["", "1", ""]).await), Some("scope-missing"));
}

#[tokio::test(start_paused = true)]
async fn unconfirmed_success_cannot_suppress_a_waiting_webhook() {
    for outcomes in [&[][..], &["failed"], &["unknown"], &["yes"], &["completed", "failed"]] {
        for trust_outcome in [false, true] {
            let (gate, upstream) =
                gated(move |number| Ok(if number == 0 { respond_with_outcomes(200, outcomes) } else { respond(201) }));
            let route = webhook().policy(|policy| policy.recording.trust_outcome = trust_outcome);
            let harness = Setup::with_route(route).start(upstream).await;
            let (forged, real) = (harness.spawn(delivery("/hooks/a", "forged")), harness.spawn(event()));
            run_pending_tasks().await;
            gate.notify_one();
            assert_eq!(forged.await.unwrap().status(), 200);
            gate.notify_one();
            let real = real.await.unwrap();
            assert_eq!((real.status().as_u16(), real.headers().get("oncekey-outcome")), (201, None), "{outcomes:?}");
            assert!(replayed(&harness.send(event()).await));
            assert_eq!(harness.runs(), 2);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn method_override_cannot_suppress_webhook() {
    let upstream =
        Upstream::new(async |number| Ok(if number == 0 { created("another handler") } else { respond(200) }));
    let harness = Setup::with_route(webhook()).start(upstream).await;
    let mut forged = event();
    forged.headers_mut().insert("x-http-method-override", "OPTIONS".parse().unwrap());
    assert_eq!(harness.send(forged).await.body(), "another handler");
    assert_eq!(harness.send(event()).await.body(), "private");
}

#[tokio::test(start_paused = true)]
async fn no_header_or_setting_makes_the_error_of_a_webhook_final() {
    let trusting = webhook().policy(|policy| policy.recording.trust_outcome = true);
    let unlisted = webhook().policy(|policy| policy.recording.release_status = StatusSet::default());
    for route in [trusting, unlisted] {
        for status in [302, 400, 500] {
            let harness = Setup::with_route(route.clone()).start(Upstream::respond_with(move || respond(status))).await;
            for runs in [1, 2] {
                assert_eq!((harness.send(event()).await.status().as_u16(), harness.runs()), (status, runs));
            }
        }
    }
}

#[test]
fn webhook_is_remembered_for_45_days_unless_ttl_is_set() {
    let hour = std::time::Duration::from_hours(1);
    assert_eq!(webhook().get_policy().timing.ttl, 45 * 24 * hour);
    // The last of these is also the default of other routes.
    for ttl in [hour, 48 * hour] {
        for route in [webhook().ttl(ttl), Route::post("/hooks").ttl(ttl).profile(Profile::Webhook)] {
            assert_eq!(route.get_policy().timing.ttl, ttl);
        }
    }
    let edited = Route::post("/hooks").policy(|policy| policy.timing.ttl = hour).profile(Profile::Webhook);
    assert_eq!(edited.get_policy().timing.ttl, hour);
}
