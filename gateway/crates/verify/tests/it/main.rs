//! Runs the verifier against correct, broken and uncooperative servers.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

mod api;
mod server;

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use oncekey_verify::Status::{Fail, Inconclusive, Pass};
use oncekey_verify::{Builder, Check, Finding, Profile, Report, Status, Verifier};
use tokio::io::AsyncWriteExt as _;

use api::{Api, Fault, Style, steady_clock};
use server::{Server, response};

fn verifier(server: &Server) -> Builder {
    Verifier::builder(&server.url).retry_timeout(Duration::from_secs(2))
}

fn with_two_callers(server: &Server) -> Builder {
    verifier(server).header("Authorization: Bearer ann").header("Authorization: Bearer bob")
}

async fn run(builder: Builder) -> Report {
    builder.build().unwrap().run().await
}

fn with_status(report: &Report, status: Status) -> Vec<Check> {
    report.checks.iter().filter(|finding| finding.status == status).map(|finding| finding.check).collect()
}

fn finding(report: &Report, check: Check) -> &Finding {
    report.checks.iter().find(|finding| finding.check == check).unwrap()
}

#[tokio::test]
async fn correct_servers_never_fail() {
    let _clock = steady_clock();
    // Each style is listed with the checks that its responses cannot decide.
    let cases: [(Style, &[Check]); 11] = [
        (Style::Plain, &[]),
        (Style::Volatile, &[]),
        (Style::Gzip, &[]),
        (Style::Text, &[]),
        (Style::SequencePerCaller, &[]),
        (Style::InProgress(202), &[]),
        (Style::InProgress(425), &[]),
        (Style::RateLimited, &[]),
        (Style::RollsBack, &[]),
        (Style::ConstantMarked, &[]),
        (Style::RandomIds, &[Check::Disconnect]),
    ];
    join_all(cases.map(async |(style, undecidable)| {
        let server = Api::start(style, Fault::None).await;
        let report = run(with_two_callers(&server).retry_timeout(Duration::from_secs(10))).await;
        assert_eq!(report.count(Fail), 0, "{style:?}\n{report}");
        let inconclusive = with_status(&report, Inconclusive);
        assert!(inconclusive.iter().all(|check| undecidable.contains(check)), "{style:?}\n{report}");
        assert_eq!(report.requests, server.requests().len(), "{style:?}");
    }))
    .await;
}

#[tokio::test]
async fn each_fault_fails_only_its_own_check() {
    let _clock = steady_clock();
    let cases = [
        (Fault::ForgetsResponses, Check::Replay, "executed again"),
        (Fault::RejectsRetries, Check::Replay, "got 400 instead of the original"),
        (Fault::EmptyReplays, Check::Replay, "without the content"),
        (Fault::NoLock, Check::Concurrent, "more than once"),
        (Fault::IgnoresBody, Check::KeyReused, "got the first request's response"),
        (Fault::BodyInKey, Check::KeyReused, "was executed"),
        (Fault::GlobalKeys, Check::ScopeIsolation, "got the first caller's response"),
        (Fault::CallerInFingerprint, Check::ScopeIsolation, "only the first caller had used"),
        (Fault::DisconnectReleasesKey, Check::Disconnect, "skipped a number"),
        (Fault::DisconnectLocksKey, Check::Disconnect, "still got 409"),
        (Fault::PathInKey, Check::PathSpellings, "/orders/ or /ORDERS was executed again"),
        (Fault::ReplaysBeforeAuthentication, Check::Credentials, "got the stored response"),
    ];
    join_all(cases.map(async |(fault, check, detail)| {
        let server = Api::start(Style::Volatile, fault).await;
        let report = run(with_two_callers(&server).header("X-Account-Id: shop")).await;
        assert_eq!(with_status(&report, Fail), [check], "{fault:?}\n{report}");
        let finding = finding(&report, check);
        assert!(finding.detail.contains(detail), "{fault:?}\n{report}");
        assert!(finding.risk.is_some() && finding.fix.is_some());
    }))
    .await;
}

#[tokio::test]
async fn unprotected_server_passes_nothing_whatever_it_returns() {
    let _clock = steady_clock();
    let cases = [
        (Style::Volatile, Fail),
        (Style::Text, Fail),
        (Style::Gzip, Fail),
        (Style::AlwaysAccepted, Fail),
        (Style::Constant, Inconclusive),
        (Style::EchoesKey, Inconclusive),
    ];
    join_all(cases.map(async |(style, replay)| {
        let server = Api::start(style, Fault::Unprotected).await;
        let report = run(with_two_callers(&server)).await;
        let statuses = [Check::Replay, Check::Concurrent, Check::KeyReused].map(|check| finding(&report, check).status);
        assert_eq!((statuses, report.count(Pass)), ([replay, replay, Fail], 0), "{style:?}\n{report}");
    }))
    .await;
}

#[tokio::test]
async fn identical_responses_are_inconclusive() {
    let _clock = steady_clock();
    let server = Api::start(Style::Constant, Fault::None).await;
    let report = run(with_two_callers(&server)).await;
    assert_eq!((with_status(&report, Pass), report.count(Fail)), (vec![Check::KeyReused], 0), "{report}");
    assert!(report.to_string().ends_with("This run does not show that the API is protected.\n"));
}

#[tokio::test]
async fn scope_is_inconclusive_without_a_valid_second_caller() {
    let _clock = steady_clock();
    let cases: [&[&str]; 3] = [
        &["Authorization: Bearer ann"],
        &["Authorization: Bearer ann", "X-Account-Id: shop"],
        &["Authorization: Bearer ann", "Authorization: Bearer mallory"],
    ];
    join_all(cases.map(async |headers| {
        let server = Api::start(Style::Plain, Fault::None).await;
        let report = run(headers.iter().copied().fold(verifier(&server), Builder::header)).await;
        assert_eq!(finding(&report, Check::ScopeIsolation).status, Inconclusive, "{headers:?}\n{report}");
        assert_eq!(report.count(Fail), 0, "{headers:?}\n{report}");
    }))
    .await;
}

#[tokio::test]
async fn default_callers_reveal_shared_keys() {
    let _clock = steady_clock();
    let server = Api::start(Style::NoAuthentication, Fault::GlobalKeys).await;
    let report = run(verifier(&server)).await;
    assert_eq!(with_status(&report, Fail), [Check::ScopeIsolation], "{report}");
    assert_eq!(with_status(&report, Inconclusive), [Check::Credentials], "{report}");
}

#[tokio::test]
async fn one_late_disconnect_does_not_outweigh_repeated_executions() {
    let _clock = steady_clock();
    let server = Api::start(Style::ConstantMarked, Fault::DisconnectUsuallyReleasesKey).await;
    let report = run(with_two_callers(&server)).await;
    assert_eq!(finding(&report, Check::Replay).status, Pass, "{report}");
    assert_eq!(finding(&report, Check::Disconnect).status, Inconclusive, "{report}");
}

#[tokio::test]
async fn required_header_does_not_hide_a_replay_without_credentials() {
    let _clock = steady_clock();
    join_all([(Fault::None, Pass), (Fault::ReplaysBeforeAuthentication, Fail)].map(async |(fault, status)| {
        let server = Api::start(Style::RequiresTenant, fault).await;
        let report = run(with_two_callers(&server).header("X-Tenant-Id: shop")).await;
        assert_eq!(finding(&report, Check::Credentials).status, status, "{report}");
    }))
    .await;
}

#[test]
fn header_that_identifies_no_caller_cannot_be_repeated() {
    let builder = Verifier::builder("http://127.0.0.1/orders").header("Accept: a/b").header("Accept: c/d");
    assert!(builder.build().is_err_and(|error| error.to_string().contains("does not identify a caller")));
}

#[tokio::test]
async fn id_derived_from_the_key_is_not_taken_for_a_leak() {
    let _clock = steady_clock();
    let server = Api::start(Style::IdFromKey, Fault::None).await;
    let report = run(with_two_callers(&server)).await;
    assert_eq!((finding(&report, Check::ScopeIsolation).status, report.count(Fail)), (Inconclusive, 0), "{report}");
}

#[tokio::test]
async fn profile_requires_its_mismatch_status() {
    let _clock = steady_clock();
    join_all([(Profile::Ietf, Pass), (Profile::Stripe, Fail)].map(async |(profile, status)| {
        let server = Api::start(Style::Plain, Fault::None).await;
        let report = run(with_two_callers(&server).profile(profile)).await;
        assert_eq!(finding(&report, Check::KeyReused).status, status, "{report}");
    }))
    .await;
}

#[tokio::test]
async fn request_without_an_amount_gets_an_extra_member() {
    let _clock = steady_clock();
    let cases = [(Fault::None, Pass), (Fault::IgnoresBody, Inconclusive), (Fault::BodyInKey, Fail)];
    join_all(cases.map(async |(fault, status)| {
        let server = Api::start(Style::Plain, fault).await;
        let request = http::Request::post("/orders").header("content-type", "application/json");
        let request = request.body(Bytes::from_static(br#"{"item": "book"}"#)).unwrap();
        let report = run(with_two_callers(&server).request(request)).await;
        assert_eq!(finding(&report, Check::KeyReused).status, status, "{report}");
    }))
    .await;
}

#[tokio::test]
async fn validation_error_is_not_taken_for_a_mismatch() {
    let _clock = steady_clock();
    let server = Api::start(Style::FixedAmount, Fault::IgnoresBody).await;
    let report = run(with_two_callers(&server)).await;
    assert_eq!(finding(&report, Check::KeyReused).status, Inconclusive, "{report}");
}

#[tokio::test]
async fn unusable_first_response_ends_the_run() {
    let cases = [
        (response(401, "", b""), "got 401"),
        (response(422, "", b""), "got 422"),
        (response(500, "", b""), "got 500"),
        (response(307, "Location: /elsewhere\r\n", b""), "got 307"),
        (response(429, "Retry-After: 3600\r\n", b""), "asked to wait 3600s"),
        (
            response(503, "Date: Mon, 01 Jan 2024 00:00:00 GMT\r\nRetry-After: Mon, 01 Jan 2024 00:10:00 GMT\r\n", b""),
            "asked to wait 600s",
        ),
        (response(201, "Idempotent-Replayed: true\r\n", b""), "marked as a replay"),
        (response(201, "Content-Encoding: gzip\r\n", &api::gzip(&vec![0; 1024 * 1024 + 1])), "larger than 1 MiB"),
    ];
    for (response, detail) in cases {
        let server = Server::start(move |_, mut stream| {
            let response = response.clone();
            async move { drop(stream.write_all(&response).await) }
        });
        let server = server.await;
        let report = run(verifier(&server)).await;
        assert_eq!((report.count(Inconclusive), report.requests, &report.error), (7, 1, &None), "{report}");
        assert!(report.checks[0].detail.contains(detail) && report.checks[0].fix.is_some(), "{report}");
    }
}

#[tokio::test]
async fn endless_response_is_cut_off() {
    let server = Server::start(|_, mut stream| async move {
        stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
        while stream.write_all(&[b'a'; 8192]).await.is_ok() {}
    })
    .await;
    let report = run(verifier(&server)).await;
    assert!(report.checks[0].detail.contains("larger than 1 MiB"), "{report}");
}

#[tokio::test]
async fn silent_server_is_unreachable() {
    let server = Server::start(|_, stream| async move {
        std::future::pending::<()>().await;
        drop(stream);
    })
    .await;
    let report = run(verifier(&server).response_timeout(Duration::from_millis(100))).await;
    assert!(report.error.unwrap().contains("timed out"));
}

#[tokio::test]
async fn request_is_sent_with_new_keys_to_the_url() {
    let server = Server::start(|_, mut stream| async move { drop(stream.write_all(&response(404, "", b"")).await) });
    let server = server.await;
    let request = http::Request::patch("/carts/7?dry=1")
        .header("Host", "production.example")
        .header("Idempotency-Key", "used-before")
        .header("X-Api-Key", "from-file")
        .body(Bytes::from_static(b"tea"));
    let origin = server.url.strip_suffix("/orders").unwrap();
    run(Verifier::builder(origin).request(request.unwrap()).header("X-Api-Key: from-flag")).await;
    let [request] = &server.requests()[..] else { panic!("expected one request") };
    assert_eq!((&*request.method, &*request.path, &*request.body), ("PATCH", "/carts/7?dry=1", "tea"));
    assert_eq!(request.header("host"), origin.strip_prefix("http://").unwrap());
    assert_eq!((request.header("x-api-key"), request.header("x-account-id")), ("from-flag", ""));
    assert_eq!(request.header("idempotency-key").len(), 36);
}

#[tokio::test]
async fn reports_agree_and_contain_no_credentials() {
    let _clock = steady_clock();
    // The API echoes the caller's token in its responses.
    let server = Api::start(Style::Plain, Fault::IgnoresBody).await;
    let verifier = Verifier::builder(format!("{}?token=hunter2", server.url)).header("Authorization: Bearer ann");
    let verifier = verifier.build().unwrap();
    let report = verifier.run().await;
    let (json, xml) = (serde_json::to_value(&report).unwrap(), report.to_junit());
    for output in [&verifier.plan(), &report.to_string(), &json.to_string(), &xml] {
        assert!(!output.contains("hunter2") && !output.contains("Bearer ann"), "{output}");
    }
    assert_eq!([&json["passed"], &json["failed"], &json["inconclusive"]], [5, 1, 1], "{report}");
    assert_eq!([&json["checks"][2]["name"], &json["checks"][2]["status"]], ["key-reused", "fail"]);

    let xml = roxmltree::Document::parse(&xml).unwrap();
    let suite = xml.root_element().first_element_child().unwrap();
    let counts = ["tests", "failures", "errors", "skipped"].map(|name| suite.attribute(name).unwrap());
    assert_eq!(counts, ["7", "1", "0", "1"]);
    let failure = xml.descendants().find(|node| node.has_tag_name("failure")).unwrap();
    assert_eq!(failure.parent().unwrap().attribute("name"), Some("key-reused"));
    assert!(failure.text().unwrap().contains("\nRisk: "));
}
