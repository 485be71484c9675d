//! Puts a canary string in every key, scope, credential, body and query, with trace logging and
//! span export enabled. Logs, metrics and spans must not contain it. The audit log may show
//! only scopes and keys.

use std::cell::RefCell;
use std::collections::BTreeSet;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CloseMode, CountingUpstream, FaultProxy, TestRequest, TestResponse};

use super::traces::collector::Collector;
use crate::command::{stderr, stdout};
use crate::gateway::harness::Gateway;
use crate::gateway::requests::scopes::Issuer;
use crate::server;

const CANARY: &str = "canary";

fn settings(issuer: &Issuer) -> String {
    format!(
        "store_timeout = \"1s\"\naccess_log = true\n
         [admin]\ntoken = \"env:WRITE_TOKEN\"\nread_token = \"env:READ_TOKEN\"\n
         {jwt}
         [[route]]\npath = \"/orders\"\n
         [[route]]\npath = \"/token\"\nscope = [\"jwt:sub\"]\n
         [[route]]\npath = \"/cookie\"\nscope = [\"cookie:session\"]\n
         [[route]]\npath = \"/authorized\"\nscope = [\"authorization\"]\nforward_key_as = [\"Provider-Key\"]\n
         [[route]]\npath = \"/retried\"\non_unknown = \"retry\"\n
         [[route]]\npath = \"/small\"\nmax_request_size = \"64\"\nmax_response_size = \"64\"\n
         [[route]]\npath = \"/open\"\nfail_open = true\n",
        jwt = issuer.jwt_config(),
    )
}

fn canary_request(path: &str, key: &str) -> TestRequest {
    TestRequest::post(format!("{path}?q=canary-query"))
        .scope("canary-scope")
        .key(&format!("canary-key-{}-{key}", &path[1..]))
        .header("authorization", "Bearer canary.credential.x")
        .header("cookie", "session=canary-cookie")
        .header("x-test-body", "echo")
        .header("x-test-header", "Set-Cookie: answer=canary-cookie")
        .header("x-test-header", "Location: /orders/1?token=canary-location")
        .json(r#"{"secret":"canary-body"}"#)
}

/// Exercises every request path that does not need a store failure.
async fn exercise_routes(gateway: &Gateway, issuer: &Issuer) {
    let seen = RefCell::new(BTreeSet::new());
    let send = async |request: TestRequest| {
        let response = gateway.send(&request).await;
        let outcome = match response.problem() {
            Some(code) => code,
            None if response.is_replay() => "replay",
            None => "original",
        };
        seen.borrow_mut().insert(outcome.to_owned());
    };
    let upstream_faults = [
        ("x-test-cut", "rst"),
        ("x-test-cut", "fin"),
        ("x-test-status", "503"),
        ("x-test-status", "504"),
        ("x-test-status", "429"),
        ("x-test-framing", "close"),
        ("x-test-header", "Oncekey-Outcome: canary"),
        ("x-test-header", "Content-Encoding: canary"),
        ("x-test-framing", "chunked"),
    ];
    for path in ["/orders", "/cookie", "/authorized", "/retried", "/small", "/open", "/unmatched"] {
        // Execution, replay and mismatch.
        send(canary_request(path, "a")).await;
        send(canary_request(path, "a")).await;
        send(canary_request(path, "a").json(r#"{"secret":"another canary"}"#)).await;
        for (number, (name, value)) in upstream_faults.into_iter().enumerate() {
            for _ in 0..2 {
                send(canary_request(path, &number.to_string()).header(name, value)).await;
            }
        }
    }
    // A truncated response, and one that is too large to store.
    send(canary_request("/orders", "short").header("x-test-cut", "fin").header("x-test-cut-after", "3")).await;
    send(canary_request("/small", "large").json(r#"{"s":"canary"}"#).header("x-test-body-bytes", "4096")).await;
    send(canary_request("/small", "large").json(r#"{"s":"canary"}"#).header("x-test-body-bytes", "4096")).await;
    // An invalid key, a keyed upgrade and a missing scope.
    send(canary_request("/orders", &"long".repeat(100))).await;
    send(canary_request("/orders", "upgrade").header("connection", "upgrade").header("upgrade", "canary")).await;
    send(TestRequest::post("/orders?q=canary").key("canary-without-a-scope").json("canary")).await;
    // Malformed, expired, valid and tampered tokens.
    send(canary_request("/token", "garbled")).await;
    let expired = issuer.token("canary-subject", -1);
    for token in [expired, issuer.token("canary-subject", 600), issuer.token("canary-subject", 600) + "canary"] {
        let authorized =
            TestRequest::post("/token").key("canary-token").header("authorization", &format!("Bearer {token}"));
        send(authorized.json("\"canary\"")).await;
    }
    // Check that each outcome occurred, because code that never ran could hide a leak.
    let expected = [
        "original",
        "replay",
        "key-reused",
        "outcome-unknown",
        "scope-invalid",
        "scope-missing",
        "key-invalid",
        "request-invalid",
        "response-not-stored",
    ];
    let missing: Vec<_> = expected.iter().filter(|outcome| !seen.borrow().contains(**outcome)).collect();
    assert!(missing.is_empty(), "{missing:?} missing from {seen:?}");
    for malformed in MALFORMED {
        let mut client = gateway.raw().await;
        client.write(malformed).await.expect("send");
        client.finish().await.expect("send");
        let _ = client.read_to_end().await;
    }
}

const MALFORMED: [&str; 9] = [
    "POST /orders?q=canary HTTP/1.1\r\nHost: a\r\nX-Account-Id: canary\r\nIdempotency-Key: canary key\r\nContent-Length: 6\r\n\r\ncanary",
    "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: canary\r\nIdempotency-Key: canary\r\nIdempotency-Key: canary\r\nContent-Length: 0\r\n\r\n",
    "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: canary\r\nX-Account-Id: canary\r\nIdempotency-Key: canary\r\nContent-Length: 0\r\n\r\n",
    "POST /orders HTTP/1.1\r\nHost: a\r\nIdempotency-Key: canary\r\nContent-Length: canary\r\n\r\n",
    "POST /orders HTTP/1.1\r\nHost: a\r\nIdempotency-Key: \"canary\r\nX-Account-Id: canary\r\nTransfer-Encoding: canary\r\n\r\n",
    "POST /orders HTTP/1.1\r\nHost: a\r\nIdempotency-Key: canary\r\nX-Account-Id: canary\r\nTransfer-Encoding: chunked\r\n\r\nzz-canary\r\n",
    "POST /orders HTTP/1.1\r\nHost: a\r\ncanary canary canary\r\n\r\n",
    "POST /orders HTTP/1.1\r\nHost: canary canary\r\nIdempotency-Key: canary\r\nX-Account-Id: canary\r\nContent-Length: 100\r\n\r\ncanary",
    "canary\r\n\r\n",
];

/// Stops the gateway and returns all logs, metrics and spans that contain the canary.
async fn collect_leaks(mut gateway: Gateway, collector: &Collector) -> Vec<String> {
    let metrics = gateway.metrics().await;
    gateway.terminate().await;
    let log = gateway.process.stderr().wait_for_eof().await;
    // Empty logs or missing spans would contain no canary and pass without proving anything.
    assert!(log.iter().any(|line| line.contains("\"level\":\"DEBUG\"")), "debug logging should be enabled: {log:?}");
    let spans = collector.spans();
    assert!(["claim", "execute", "record", "replay"].iter().all(|name| spans.iter().any(|span| span.name == *name)));
    let mut output = log;
    output.extend(gateway.process.stdout().wait_for_eof().await);
    output.extend(metrics.lines().map(str::to_owned));
    output.push(collector.text());
    output.retain(|text| text.contains(CANARY));
    output
}

fn environment(collector: &str) -> [(&str, &str); 4] {
    [
        ("OTEL_EXPORTER_OTLP_ENDPOINT", collector),
        ("RUST_LOG", "trace"),
        ("WRITE_TOKEN", WRITE_TOKEN),
        ("READ_TOKEN", READ_TOKEN),
    ]
}

const WRITE_TOKEN: &str = "canary-secret-write";
const READ_TOKEN: &str = "canary-secret-read";

/// Values that must not appear even in the audit log.
const SECRETS: [&str; 8] = [
    "canary-secret",
    "canary-query",
    "canary-body",
    "another canary",
    "canary.credential",
    "canary-cookie",
    "canary-location",
    "canary-wrong",
];

async fn admin_call(gateway: &Gateway, request: TestRequest, token: &str) -> TestResponse {
    let request = request.header("authorization", &format!("Bearer {token}"));
    oncekey_testkit::Client::new(gateway.admin).call(&request).await.expect("response")
}

/// Sends admin requests with each role and a wrong token, then checks the audit log
/// for leaks. Scopes and keys must appear, because operators search by them.
async fn exercise_admin_api(gateway: &Gateway) {
    let listed =
        admin_call(gateway, TestRequest::get("/api/v1/records?state=unknown&limit=1000"), READ_TOKEN).await.json();
    let id = listed["records"][0]["id"].as_str().expect("unknown record should exist").to_owned();
    let resolve = |path: String| {
        let response = r#"{"status":201,"headers":{"location":"/canary-location"},"body":"canary-body"}"#;
        TestRequest::post(path).json(format!(r#"{{"as":"completed","reason":"canary-reason","response":{response}}}"#))
    };
    let resolve_one = || resolve(format!("/api/v1/records/{id}/resolve"));
    assert_eq!(admin_call(gateway, resolve_one(), "canary-wrong").await.status, 401);
    assert_eq!(admin_call(gateway, resolve_one(), READ_TOKEN).await.status, 403);
    assert_eq!(admin_call(gateway, resolve_one(), WRITE_TOKEN).await.status, 200);
    let bulk = r#"{"filter":{"scope":"canary-scope","state":"unknown"},"as":"failed","reason":"canary-reason"}"#;
    assert_eq!(
        admin_call(gateway, TestRequest::post("/api/v1/records/resolve").json(bulk), WRITE_TOKEN).await.status,
        200
    );
    let malformed = TestRequest::post("/api/v1/records/purge").json(r#"{"filter":{"canary-name":"canary"}}"#);
    assert_eq!(admin_call(gateway, malformed, WRITE_TOKEN).await.status, 400);

    let audit_log = admin_call(gateway, TestRequest::get("/api/v1/audit?limit=1000"), READ_TOKEN).await;
    let audit_log = String::from_utf8(audit_log.body.to_vec()).expect("string");
    assert!(
        audit_log.contains("canary-scope") && audit_log.contains("canary-reason") && audit_log.contains("canary-key-"),
        "{audit_log}"
    );
    let leaks: Vec<_> = SECRETS.iter().filter(|secret| audit_log.contains(**secret)).collect();
    assert!(leaks.is_empty(), "{leaks:?} in {audit_log}");
}

#[tokio::test]
async fn no_leaks_on_sqlite() {
    let upstream = CountingUpstream::start().await;
    let collector = Collector::http().await;
    let issuer = Issuer::start().await;
    let url = collector.url();
    let settings = settings(&issuer);
    let gateway = Gateway::start_with_env(&environment(&url), &upstream.url(), &settings).await;
    exercise_routes(&gateway, &issuer).await;
    exercise_admin_api(&gateway).await;
    // Stop the upstream, so that connection errors are logged and searched too.
    drop(upstream);
    gateway.send(&canary_request("/orders", "unreachable")).await;
    gateway.send(&canary_request("/unmatched", "unreachable")).await;
    // Admin commands print record data to stdout but must not log it.
    let listed = gateway.run_cli(&["records", "list", "--json", "--log-level", "trace"]);
    assert!(stdout(&listed).contains("canary-key-orders-a"), "listing should show keys");
    assert!(!stderr(&listed).contains(CANARY));
    assert_eq!(collect_leaks(gateway, &collector).await, Vec::<String>::new());
}

/// Like the SQLite test, with store connection resets and timeouts. Returns the leaks.
async fn leaks_on_postgres(extra_routes: &str) -> Vec<String> {
    let upstream = CountingUpstream::start().await;
    let collector = Collector::http().await;
    let issuer = Issuer::start().await;
    let url = collector.url();
    let proxy = FaultProxy::start(POSTGRES_15.address()).await;
    let store = oncekey_testkit::PostgresServer::url_at(proxy.address(), &server::database().await);
    let settings = settings(&issuer) + extra_routes;
    let gateway = Gateway::on_store_with_env(&environment(&url), &store, &upstream.url(), &settings).await;
    exercise_routes(&gateway, &issuer).await;
    exercise_admin_api(&gateway).await;
    proxy.cut(CloseMode::Rst);
    gateway.send(&canary_request("/orders", "cut")).await;
    proxy.blackhole();
    assert_eq!(gateway.send(&canary_request("/orders", "outage")).await.status, 503);
    assert_eq!(
        gateway.send(&canary_request("/open", "outage")).await.header("oncekey-unguarded"),
        Some("store-unavailable")
    );
    proxy.cut(CloseMode::Rst);
    proxy.release();
    collect_leaks(gateway, &collector).await
}

#[tokio::test]
async fn no_leaks_on_postgres() {
    assert_eq!(leaks_on_postgres("").await, Vec::<String>::new());
}

/// Route patterns appear in logs and metrics, so the search must find a canary there.
#[tokio::test]
async fn control_canary_in_route_pattern() {
    let leaks = leaks_on_postgres("[[route]]\npath = \"/canary-route\"\n").await;
    for source in ["\"level\":", "oncekey_requests_total"] {
        assert!(leaks.iter().any(|output| output.contains(source) && output.contains("/canary-route")), "{leaks:?}");
    }
}
