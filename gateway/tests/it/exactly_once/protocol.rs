//! Tests each order in which the application's commit and the gateway's writes can happen.
//! A scripted upstream sends the HTTP responses, and the test runs the application's SQL.
//!
//! The gateway passes each attempt's claim in `Oncekey-Claim`. The application commits by passing it to
//! `oncekey.complete(claim, status, headers, body, allow_empty)`, which fails once the attempt has
//! ended. The executions of a key are numbered from 1.

use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15};
use oncekey_testkit::{CountingUpstream, TestRequest, TestResponse, wait_until};
use serde_json::{Value, json};
use tokio_postgres::error::SqlState;

use super::Sql;
use crate::command::{ANY_STORE, EXIT_USAGE, assert_failure, stdout};
use crate::gateway::harness::{Gateway, assert_problem, keyed, serve_to_exit};
use crate::server::{self, RedisVariant, postgres_url};

const ROUTE: &str = "[[route]]\npath = \"/orders\"\ntransactional = true\n";

/// For tests in which `record_timeout` must not expire.
const LONG_RECORD_TIMEOUT: &str = "record_timeout = \"1m\"\n";

struct Fixture {
    store: String,
    upstream: CountingUpstream,
    gateway: Gateway,
    sql: Sql,
}

impl Fixture {
    async fn start(settings: &str) -> Self {
        Self::on_store(postgres_url().await, settings).await
    }

    async fn on_store(store: String, settings: &str) -> Self {
        let upstream = CountingUpstream::start().await;
        let gateway = Gateway::on_store(&store, &upstream.url(), settings).await;
        Self { sql: Sql::connect(&store).await, store, upstream, gateway }
    }

    /// Waits until the upstream has received an execution of `key`, and returns its claim.
    async fn wait_for_claim(&self, key: &str, execution: u32) -> String {
        let find =
            async || self.upstream.requests().into_iter().find(|sent| sent.key == key && sent.execution == execution);
        wait_until("an execution", find).await.headers["oncekey-claim"].to_str().expect("ASCII").to_owned()
    }

    /// Completes an execution with a 201 and the body `order`. Returns whether its claim was current.
    async fn try_complete(&self, key: &str, execution: u32) -> bool {
        let claim = self.wait_for_claim(key, execution).await;
        let call = format!(r#"SELECT oncekey.complete('{claim}', 201, '{{"X-Source": "sql"}}', 'order', true)"#);
        let Err(error) = self.sql.client.batch_execute(&call).await else { return true };
        assert_eq!(error.code(), Some(&SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE));
        false
    }

    /// Sends a request and commits its execution before the upstream responds.
    async fn send_and_commit(&self, request: TestRequest, key: &str, execution: u32) -> TestResponse {
        let gate = format!("{key}-{execution}");
        let response = self.gateway.send_in_background(&request.header("x-test-gate", &gate));
        assert!(self.try_complete(key, execution).await);
        self.upstream.open_gate(&gate);
        response.await
    }

    /// Waits for `count` log lines that contain `text`. Returns the values of `fields` in each.
    async fn wait_for_logs(&self, text: &str, count: usize, fields: &[&str]) -> Vec<Value> {
        let select = |line: &String| {
            let entry: Value = serde_json::from_str(line).expect("JSON");
            fields.iter().map(|field| entry[field].clone()).collect()
        };
        let find = async || {
            let lines = self.gateway.process.stderr().all();
            let found: Vec<Value> = lines.iter().filter(|line| line.contains(text)).map(select).collect();
            (found.len() >= count).then_some(found)
        };
        wait_until(text, find).await
    }

    /// Asserts the value of a counter, both in `/metrics` and in the figures behind the dashboard.
    async fn assert_count(&self, name: &str, count: u32) {
        self.gateway.wait_for_metric(&format!("oncekey_{name}_total {count}")).await;
        let recent = async || self.gateway.admin_get("/api/v1/metrics").await.json()["recent"][name].as_f64();
        wait_until(name, async || (recent().await == Some(count.into())).then_some(())).await;
    }
}

/// Builds a request whose live response matches the one that [`Fixture::try_complete`] commits.
fn echo(key: &str) -> TestRequest {
    keyed(key).header("x-test-body", "echo").body("order")
}

/// Asserts that the client got the response stored through SQL. Only that one has `X-Source`.
#[track_caller]
fn assert_committed(response: &TestResponse) {
    let parts = (response.status.as_u16(), response.header("x-source"), &response.body[..]);
    assert_eq!(parts, (201, Some("sql"), &b"order"[..]), "{response:?}");
}

/// Asserts that the client got the upstream's own HTTP response instead of the stored one.
#[track_caller]
fn assert_not_from_store(response: &TestResponse) {
    let parts = (response.status.as_u16(), response.header("x-source"), response.is_replay());
    assert_eq!(parts, (201, None, false), "{response:?}");
}

#[tokio::test]
async fn request_that_follows_a_redirect_commits_once() {
    let fixture = Fixture::start(&format!("[[route]]\ntransactional = true\n{LONG_RECORD_TIMEOUT}")).await;
    // A router sends its redirect without a transaction, whereas a handler commits it.
    for key in ["router", "handler"] {
        let redirect = echo(key).header("x-test-status", "307").header("x-test-header", "Location: /v2/orders");
        let first = fixture.gateway.send_in_background(&redirect.header("x-test-gate", key));
        let claim = fixture.wait_for_claim(key, 1).await;
        if key == "handler" {
            let call =
                format!(r#"SELECT oncekey.complete('{claim}', 307, '{{"Location": "/v2/orders"}}', 'order', true)"#);
            fixture.sql.execute(&call).await;
        }
        fixture.upstream.open_gate(key);
        assert_eq!(first.await.status, 307);

        let moved = TestRequest::post("/v2/orders").scope("acc-1").key(key).header("x-test-body", "echo").body("order");
        assert_not_from_store(&fixture.send_and_commit(moved.clone(), key, 2).await);
        assert_eq!(fixture.gateway.send(&echo(key)).await.status, 307);
        assert_committed(&fixture.gateway.send(&moved).await);
        assert_eq!(fixture.upstream.executions("acc-1", key), 2);
    }
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn committed_response_is_final() {
    let redis_lock = format!("redis_lock = \"{}\"\n", server::redis(RedisVariant::Redis).await);
    for (server, redis_lock) in [(&POSTGRES_15, ""), (&PGBOUNCER, &*redis_lock)] {
        let settings = format!("{redis_lock}{ROUTE}{LONG_RECORD_TIMEOUT}");
        let fixture = Fixture::on_store(server.url(&server::database().await), &settings).await;
        let peer = fixture.gateway.start_peer(&fixture.upstream.url(), &settings).await;
        assert_not_from_store(&fixture.send_and_commit(echo("same"), "same", 1).await);
        assert_committed(&peer.send(&echo("same")).await);

        // Each header makes the upstream's HTTP response differ from the committed one. The header's
        // value also serves as the key.
        for (header, key) in [
            ("x-test-body", "json"),
            ("x-test-body", "sse"),
            ("x-test-cut", "rst"),
            ("x-test-status", "401"),
            ("x-test-status", "422"),
            ("x-test-status", "500"),
        ] {
            let first = fixture.gateway.send_in_background(&keyed(key).header(header, key).header("x-test-gate", key));
            fixture.wait_for_claim(key, 1).await;
            let (local, remote) =
                (fixture.gateway.send_in_background(&keyed(key)), peer.send_in_background(&keyed(key)));
            assert!(fixture.try_complete(key, 1).await);
            fixture.upstream.open_gate(key);
            for response in [first.await, local.await, remote.await, peer.send(&keyed(key)).await] {
                assert_committed(&response);
            }
        }
        fixture.gateway.wait_for_metric("oncekey_fenced_writes_total 0").await;
        // The lost connection left no response to compare.
        fixture.gateway.wait_for_metric("oncekey_response_differences_total 5").await;
    }
}

#[tokio::test]
async fn response_that_differs_from_the_commit_is_logged_and_counted() {
    let fixture = Fixture::start(&format!("{ROUTE}{LONG_RECORD_TIMEOUT}")).await;
    assert_not_from_store(&fixture.send_and_commit(echo("same"), "same", 1).await);
    let mut expected = Vec::new();
    for (request, key, sent_status, body_differs) in [
        (echo("body").body("confidential"), "body", 201, true),
        (echo("status").header("x-test-status", "200"), "status", 200, false),
    ] {
        let response = fixture.send_and_commit(request, key, 1).await;
        assert_committed(&response);
        expected.push(json!([response.header("oncekey-operation-id"), "/orders", sent_status, 201, body_differs]));
    }
    let fields = ["operation", "route", "sent_status", "committed_status", "body_differs"];
    assert_eq!(fixture.wait_for_logs("response differs", 2, &fields).await, expected);
    assert!(!fixture.gateway.process.stderr().all().concat().contains("confidential"));
    fixture.assert_count("response_differences", 2).await;
}

#[tokio::test]
async fn repeated_failures_of_one_key_are_logged_and_counted() {
    let fixture = Fixture::start(&format!("{ROUTE}{LONG_RECORD_TIMEOUT}")).await;
    let send = async |key, header, value| fixture.gateway.send(&echo(key).header(header, value)).await;
    // A first failure, a retry that is turned away and a retry that commits are all normal.
    assert_eq!(send("recovers", "x-test-status", "500").await.status, 500);
    assert_eq!(send("recovers", "x-test-status", "429").await.status, 429);
    assert_committed(&fixture.send_and_commit(echo("recovers").header("x-test-status", "500"), "recovers", 3).await);

    let first = send("k", "x-test-status", "500").await;
    assert_eq!(send("k", "x-test-status", "500").await.status, 500);
    assert_eq!(send("k", "x-test-status", "502").await.status, 502);
    assert_problem(&send("k", "x-test-cut", "rst").await, 503, "not-committed");
    let id = first.header("oncekey-operation-id").expect("operation ID");
    let logged = fixture.wait_for_logs("repeated failure", 3, &["operation", "attempt", "status"]).await;
    assert_eq!(logged, [json!([id, 2, 500]), json!([id, 3, 502]), json!([id, 4, null])]);
    fixture.assert_count("repeated_failures", 3).await;
    fixture.gateway.wait_for_metric(r#"oncekey_failed_attempts_total{route="/orders"} 5"#).await;
    fixture.gateway.wait_for_metric(r#"oncekey_execution_duration_seconds_count{route="/orders"} 7"#).await;
}

#[tokio::test]
async fn duplicates_get_the_commit_of_an_application_that_has_not_responded() {
    for wait in ["0s", "1h"] {
        let fixture = Fixture::start(&format!("{ROUTE}{LONG_RECORD_TIMEOUT}duplicate_wait = \"{wait}\"\n")).await;
        let first = fixture.gateway.send_in_background(&echo("k").header("x-test-gate", "k"));
        assert!(fixture.try_complete("k", 1).await);
        let replay = async || Some(fixture.gateway.send(&echo("k")).await).filter(TestResponse::is_replay);
        assert_committed(&wait_until("a replay", replay).await);
        assert_problem(&fixture.gateway.send(&echo("k").body("other")).await, 409, "key-reused");
        fixture.upstream.open_gate("k");
        assert_not_from_store(&first.await);
    }
}

#[tokio::test]
async fn ended_attempt_cannot_commit() {
    let timeout = "[[route]]\npath = \"/slow\"\ntransactional = true\nupstream_timeout = \"3s\"\n";
    let fixture = Fixture::start(&format!("{ROUTE}{LONG_RECORD_TIMEOUT}{timeout}{LONG_RECORD_TIMEOUT}")).await;
    // Each header makes the first attempt fail. The header's value also serves as the key.
    for (header, key, status, problem) in [
        ("x-test-cut", "rst", 503, Some("not-committed")),
        ("x-test-status", "500", 500, None),
        ("x-test-status", "502", 502, None),
        ("x-test-status", "429", 429, None),
        ("x-test-status", "401", 401, None),
    ] {
        let response = fixture.gateway.send(&echo(key).header(header, key)).await;
        assert_eq!((response.status.as_u16(), response.problem()), (status, problem));
        assert!(!fixture.try_complete(key, 1).await);
        assert_not_from_store(&fixture.send_and_commit(echo(key), key, 2).await);
    }

    // A validation error is recorded as the outcome, so its attempt cannot commit either.
    assert_eq!(fixture.gateway.send(&echo("rejected").header("x-test-status", "422")).await.status, 422);
    assert!(!fixture.try_complete("rejected", 1).await);
    assert_eq!(fixture.gateway.send(&echo("rejected")).await.status, 422);

    // The attempt also ends at `upstream_timeout`.
    let slow = TestRequest::post("/slow").scope("acc-1").key("slow").header("x-test-gate", "never");
    assert_problem(&fixture.gateway.send(&slow).await, 503, "not-committed");
    assert!(!fixture.try_complete("slow", 1).await);
}

#[tokio::test]
async fn success_waits_for_a_commit_after_the_response() {
    let fixture = Fixture::start(&format!("{ROUTE}{LONG_RECORD_TIMEOUT}")).await;
    let response = fixture.gateway.send_in_background(&echo("k"));
    // Repeated lookups show that the gateway has the response and is waiting for the commit.
    let is_polling = async || {
        let metrics = fixture.gateway.metrics().await;
        let lookups = metrics
            .lines()
            .find_map(|line| line.strip_prefix("oncekey_store_duration_seconds_count{op=\"lookup\"} "))?;
        (fixture.upstream.total() == 1 && lookups.parse::<u32>().ok()? > 3).then_some(())
    };
    wait_until("the gateway to poll for the commit", is_polling).await;
    assert!(fixture.try_complete("k", 1).await);
    assert_not_from_store(&response.await);
}

#[tokio::test]
async fn success_without_commit_is_held_even_if_unknown_outcomes_are_retried() {
    let fixture = Fixture::start(&format!("{ROUTE}on_unknown = \"retry\"\nrecord_timeout = \"10s\"\n")).await;
    assert_eq!(fixture.gateway.send(&echo("event").header("x-test-status", "500")).await.status, 500);
    assert_problem(&fixture.gateway.send(&echo("event").header("x-test-cut", "rst")).await, 503, "not-committed");
    assert!(!fixture.try_complete("event", 1).await);
    assert_not_from_store(&fixture.send_and_commit(echo("event"), "event", 3).await);
    let replay = fixture.gateway.send(&echo("event")).await;
    assert_eq!(replay.status, 201);
    assert!(replay.is_replay());

    // The upstream responds with 201 but never commits, which is an integration error.
    for _ in 0..2 {
        assert_problem(&fixture.gateway.send(&echo("k")).await, 504, "outcome-unknown");
    }
    assert!(!fixture.try_complete("k", 1).await);
    assert_eq!(fixture.upstream.executions("acc-1", "k"), 1);
    fixture.gateway.wait_for_log("integration error").await;
    fixture.gateway.wait_for_metric("oncekey_integration_errors_total 1").await;
}

#[tokio::test]
async fn open_transaction_keeps_its_key_in_progress_even_after_the_gateway_dies() {
    let settings = format!("node_lease = \"3s\"\n{ROUTE}duplicate_wait = \"100ms\"\nrecord_timeout = \"1s\"\n");
    let mut fixture = Fixture::start(&settings).await;
    fixture.sql.execute("BEGIN").await;
    let unconfirmed = fixture.send_and_commit(echo("k").header("x-test-status", "500"), "k", 1).await;
    assert_problem(&unconfirmed, 503, "store-unavailable");
    fixture.gateway.process.kill9().await.expect("SIGKILL");
    fixture.sql.wait_for_any("oncekey.idempotency_nodes WHERE alive_until < clock_timestamp()").await;

    let peer = fixture
        .gateway
        .start_peer(&fixture.upstream.url(), &format!("{ROUTE}{LONG_RECORD_TIMEOUT}duplicate_wait = \"100ms\"\n"))
        .await;
    assert_problem(&peer.send(&echo("k")).await, 503, "in-progress");
    assert_eq!(peer.send(&echo("other").header("x-test-status", "422")).await.status, 422);
    assert_eq!(peer.stats().await["records"]["unknown"], 0);
    fixture.sql.execute("COMMIT").await;
    let replay = async || Some(peer.send(&echo("k")).await).filter(TestResponse::is_replay);
    assert_committed(&wait_until("a replay", replay).await);
    assert_eq!(fixture.upstream.executions("acc-1", "k"), 1);
}

#[tokio::test]
async fn poll_ends_the_attempt_of_a_dead_gateway() {
    // No sweep may end the attempt before the poll does.
    let settings = format!("sweep.interval = '1d'\n{ROUTE}{LONG_RECORD_TIMEOUT}response_timeout = '10ms'\n");
    let mut fixture = Fixture::start(&format!("node_lease = '3s'\n{settings}")).await;
    let peer = fixture.gateway.start_peer(&fixture.upstream.url(), &settings).await;
    let request = |key| echo(key).header("x-test-gate", "never");
    let mut locations = Vec::new();
    for key in ["lost", "committing"] {
        locations.push(fixture.gateway.send(&request(key)).await.header("location").expect("Location").to_owned());
        fixture.wait_for_claim(key, 1).await;
    }
    let poll = async |index: usize| peer.send(&TestRequest::get(&locations[index]).scope("acc-1")).await;
    fixture.gateway.process.kill9().await.expect("SIGKILL");
    fixture.sql.wait_for_any("oncekey.idempotency_nodes WHERE alive_until < clock_timestamp()").await;

    // Once a poll has said `not-committed`, the attempt cannot commit. A repeated request can.
    assert_problem(&poll(0).await, 503, "not-committed");
    assert!(!fixture.try_complete("lost", 1).await);
    assert_problem(&peer.send(&request("lost")).await, 202, "in-progress");
    assert!(fixture.try_complete("lost", 2).await);
    assert_committed(&poll(0).await);

    // An attempt that no poll has ended can still commit, and is not reported as failed while it does.
    fixture.sql.execute("BEGIN").await;
    assert!(fixture.try_complete("committing", 1).await);
    assert_problem(&poll(1).await, 503, "store-unavailable");
    fixture.sql.execute("COMMIT").await;
    assert_committed(&poll(1).await);
}

#[tokio::test]
async fn claim_is_visible_only_to_the_upstream() {
    let mut fixture = Fixture::start(&format!("{ROUTE}{LONG_RECORD_TIMEOUT}[[route]]\npath = \"/plain\"\n")).await;
    let forge = |request: TestRequest| {
        request.header("oncekey-claim", "forged").header("x-test-header", "Oncekey-Claim: leaked")
    };
    assert_eq!(fixture.send_and_commit(forge(echo("k")), "k", 1).await.header("oncekey-claim"), None);
    for path in ["/plain", "/unprotected"] {
        let response = fixture.gateway.send(&forge(TestRequest::post(path).scope("acc-1").key(path))).await;
        assert_eq!((response.status.as_u16(), response.header("oncekey-claim")), (201, None));
    }
    assert!(fixture.upstream.requests()[1..].iter().all(|sent| !sent.headers.contains_key("oncekey-claim")));
    assert_problem(&fixture.gateway.send(&TestRequest::post("/orders").scope("acc-1")).await, 400, "key-missing");
    fixture.gateway.terminate().await;
    let claim = fixture.wait_for_claim("k", 1).await;
    assert!(!fixture.gateway.process.stderr().all().concat().contains(&claim));
}

#[tokio::test]
async fn check_verifies_the_functions() {
    let fixture = Fixture::start(ROUTE).await;
    let upstream = fixture.upstream.url();
    let check = || fixture.gateway.run_cli_with_env(&[("ONCEKEY_UPSTREAM", &upstream), ANY_STORE], &["check"]);
    for (change, code, message) in [
        ("", 0, "installed; an application"),
        ("GRANT EXECUTE ON FUNCTION oncekey.complete TO PUBLIC", 0, "every role can call"),
        ("ALTER FUNCTION oncekey.complete RESET search_path", EXIT_USAGE, "search_path"),
        ("ALTER FUNCTION oncekey.complete SECURITY INVOKER", EXIT_USAGE, "SECURITY DEFINER"),
        ("DROP FUNCTION oncekey.complete", EXIT_USAGE, "is missing"),
    ] {
        fixture.sql.execute(change).await;
        let output = check();
        assert!(output.status.code() == Some(code) && stdout(&output).contains(message), "{change}: {output:?}");
    }
    let streaming = serve_to_exit(&fixture.store, &format!("{ROUTE}stream = true\n"));
    assert_failure(&streaming, EXIT_USAGE, &["oncekey.toml:4:", "stream = true"]);
}
