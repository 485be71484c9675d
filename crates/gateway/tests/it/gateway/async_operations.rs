//! Asynchronous operations: queueing, execution and status polling.
//!
//! `x-test-*` headers tell `CountingUpstream` how to respond, and it numbers its responses in
//! `x-serial`. To keep an operation queued, a test either configures no workers or occupies them with
//! requests that `x-test-gate` holds at the upstream.

use futures_util::stream::{self, StreamExt as _};
use oncekey_testkit::{Client, CountingUpstream, TestRequest, TestResponse, by_tier, free_address, wait_until};
use serde_json::json;

use super::encryption::{KEY_1, KEY_1_CONFIG};
use super::harness::{Gateway, assert_problem, order, setup};
use crate::command::{stdout, stdout_json};
use crate::server::postgres_url;

const SETTINGS: &str = "lease = \"10s\"\n[[route]]\npath = \"/orders\"\nasync = \"allowed\"\n";

fn async_order(key: &str) -> TestRequest {
    order(key).header("prefer", "respond-async")
}

fn get(path: &str) -> TestRequest {
    TestRequest::get(path).scope("acc-1")
}

fn location(response: &TestResponse) -> String {
    response.header("location").expect("Location header").to_owned()
}

/// Polls until the operation is no longer `processing` and returns its state.
async fn wait_for_outcome(client: &Client, location: &str) -> serde_json::Value {
    wait_until("the operation to finish", async || {
        let state = client.call(&get(location)).await.expect("response").json();
        (state["status"] != "processing").then_some(state)
    })
    .await
}

#[tokio::test]
async fn queued_operation_executes_once_and_serves_response() {
    let (upstream, gateway) = setup(SETTINGS).await;
    let client = gateway.client();

    // The 202 tells the client where to poll.
    let request = async_order("k").header("x-test-gate", "done").header("x-forwarded-for", "192.0.2.1");
    let accepted = gateway.send(&request.header("authorization", "Bearer theirs")).await;
    let id = accepted.header("oncekey-operation-id").expect("operation ID").to_owned();
    assert_eq!(accepted.status.as_u16(), 202);
    assert_eq!(accepted.json(), json!({"operation_id": id, "status": "processing"}));
    let url = format!("/oncekey/operations/{id}");
    assert_eq!(accepted.header("location"), Some(&*url));
    assert_eq!(accepted.header("retry-after"), Some("2"));
    assert_eq!(accepted.header("preference-applied"), Some("respond-async"));
    assert_eq!(accepted.header("idempotency-key"), Some("k"));
    assert_eq!(accepted.problem(), None);

    // While the operation runs, polls and retries report that it is in progress.
    upstream.wait_for_requests(1).await;
    let state = client.call(&get(&url)).await.expect("response");
    let running = state.json();
    let etag = state.header("etag").expect("ETag header").to_owned();
    assert_eq!(running["status"], "processing");
    assert_eq!(running["completed_at"], json!(null));
    assert!(running["started_at"].is_string() && running["created_at"].is_string(), "{running}");
    let not_modified = client.call(&get(&url).header("if-none-match", &etag)).await.expect("response");
    assert_eq!((not_modified.status.as_u16(), not_modified.body.len()), (304, 0));
    let early = client.call(&get(&format!("{url}/response"))).await.expect("response");
    assert_eq!((early.status.as_u16(), early.header("retry-after")), (202, Some("2")));
    let retry = gateway.send(&async_order("k")).await;
    assert_eq!((retry.status.as_u16(), retry.json()["operation_id"].as_str()), (202, Some(&*id)));
    let reused = gateway.send(&async_order("k").json(r#"{"amount":1}"#)).await;
    assert_eq!(reused.problem(), Some("key-reused"));

    // A long poll returns as soon as the operation finishes.
    let long_poll = get(&url).header("prefer", "wait=60").header("if-none-match", &etag);
    let (waited, ()) = tokio::join!(client.call(&long_poll), async { upstream.open_gate("done") });
    assert_eq!(waited.expect("response").json()["status"], "completed");
    let state = wait_for_outcome(&client, &url).await;
    assert_eq!(state["status"], "completed");
    assert_eq!(state["response_status"], 201);
    assert_eq!(state["operation_id"], json!(id));
    assert_eq!(state["created_at"], running["created_at"]);
    assert!(state["completed_at"].as_str() > state["started_at"].as_str(), "{state}");
    let response = client.call(&get(&format!("{url}/response"))).await.expect("response");
    let replay = gateway.send(&async_order("k")).await;
    assert_eq!(response.status, 201);
    assert_eq!(replay.status, 201);
    assert!(replay.is_replay());
    assert_eq!((response.header("x-serial"), &response.body), (Some("1"), &replay.body));
    assert_eq!((response.header("cache-control"), replay.header("cache-control")), (Some("private, no-cache"), None));

    // The upstream received the client's original request, once.
    let arrivals = upstream.requests();
    let sent = &arrivals[0].headers;
    assert_eq!(arrivals.len(), 1);
    assert_eq!([&sent["oncekey-attempt"], &sent["idempotency-key"]], ["1", "k"]);
    assert!(!sent.contains_key("prefer"), "gateway should consume the Prefer header");
    assert_eq!(sent["authorization"], "Bearer theirs");
    assert_eq!(sent["x-forwarded-for"], "192.0.2.1, 127.0.0.1", "client address should be preserved");
}

#[tokio::test]
async fn foreign_or_missing_operation_is_not_found() {
    let (_upstream, gateway) = setup(SETTINGS).await;
    let url = location(&gateway.send(&async_order("k")).await);
    let missing = "/oncekey/operations/00000000-0000-8000-8000-000000000000";
    for (request, status) in [
        (get(&url), 200),
        (TestRequest::get(&url).scope("acc-2"), 404),
        (get(missing), 404),
        (get("/oncekey/operations/none"), 404),
        (TestRequest::get(&url), 400),
        (TestRequest::get(format!("{url}/response")).scope("acc-2"), 404),
    ] {
        assert_eq!(gateway.send(&request).await.status.as_u16(), status, "{request:?}");
    }
}

#[tokio::test]
async fn prefer_and_status_path_pass_through_without_async_route() {
    let (upstream, gateway) = setup("[[route]]\npath = \"/orders\"\n").await;
    assert_eq!(gateway.send(&async_order("k")).await.status.as_u16(), 201);
    assert_eq!(
        gateway.send(&get("/oncekey/operations/1")).await.header("x-serial"),
        Some("2"),
        "request should be forwarded"
    );
    assert_eq!(upstream.requests()[0].headers["prefer"], "respond-async");
}

#[tokio::test]
async fn always_async_route_uses_custom_operations_path() {
    let settings = "operations_path = \"/jobs\"\n[[route]]\npath = \"/orders\"\nasync = \"always\"\n";
    let (_upstream, gateway) = setup(settings).await;
    let accepted = gateway.send(&order("k")).await;
    assert_eq!((accepted.status.as_u16(), accepted.header("preference-applied")), (202, None));
    assert!(location(&accepted).starts_with("/jobs/"));
    assert_eq!(wait_for_outcome(&gateway.client(), &location(&accepted)).await["status"], "completed");
}

/// After `max_attempts`, the last response is final.
#[tokio::test]
async fn worker_retries_retryable_status() {
    let (upstream, gateway) = setup(&format!("{SETTINGS}max_attempts = 2\n")).await;
    let url = location(&gateway.send(&async_order("k").header("x-test-status", "429")).await);
    let state = wait_for_outcome(&gateway.client(), &url).await;
    assert_eq!(state["status"], "failed");
    assert_eq!(state["response_status"], 429);
    assert_eq!(upstream.executions("acc-1", "k"), 2);
    let last = gateway.send(&get(&format!("{url}/response"))).await;
    assert_eq!((last.status.as_u16(), last.header("x-serial")), (429, Some("2")));
    assert!(!last.is_replay(), "the key can execute again");
}

/// A client would take `response-not-stored` for a replay of the 429, and so for the key's final answer.
#[tokio::test]
async fn failure_without_a_stored_body_asks_for_a_retry() {
    let (_upstream, gateway) = setup(&format!("{SETTINGS}max_attempts = 1\nmax_response_size = '1KiB'\n")).await;
    let request = async_order("k").header("x-test-status", "429").header("x-test-body-bytes", "2048");
    let url = location(&gateway.send(&request).await);
    assert_eq!(wait_for_outcome(&gateway.client(), &url).await["status"], "failed");
    let last = gateway.send(&get(&format!("{url}/response"))).await;
    assert_problem(&last, 502, "upstream-unreachable");
    assert_eq!(last.json()["retry"], "same-key");
}

#[tokio::test]
async fn unknown_outcome_is_reported() {
    let (upstream, gateway) = setup(SETTINGS).await;
    let request = async_order("k").header("x-test-status", "502");
    let url = location(&gateway.send(&request).await);
    let state = wait_for_outcome(&gateway.client(), &url).await;
    assert_eq!(state["status"], "unknown");
    assert_eq!(state["completed_at"], json!(null));
    for response in [gateway.send(&get(&format!("{url}/response"))).await, gateway.send(&request).await] {
        assert_problem(&response, 504, "outcome-unknown");
    }
    assert_eq!(upstream.total(), 1);
}

/// Connection failures neither drop the operation nor count as attempts.
#[tokio::test]
async fn queued_operation_waits_for_upstream() {
    let unreachable = format!("http://{}", free_address().expect("address"));
    let mut gateway = Gateway::start(&unreachable, SETTINGS).await;
    let url = location(&gateway.send(&async_order("k")).await);
    gateway.wait_for_log("queued operation rescheduled").await;
    let backlog = gateway.metrics().await;
    assert!(backlog.contains("oncekey_queue_length"), "{backlog}");
    let upstream = CountingUpstream::start().await;
    let successor = gateway.start_peer(&upstream.url(), SETTINGS).await;
    gateway.terminate().await;
    assert_eq!(wait_for_outcome(&successor.client(), &url).await["status"], "completed");
    assert_eq!(upstream.requests()[0].headers["oncekey-attempt"], "1");
}

#[tokio::test]
async fn queued_operations_can_be_listed_and_purged() {
    let (upstream, gateway) = setup(&format!("async_workers = 1\n{SETTINGS}")).await;
    gateway.send(&async_order("running").header("x-test-gate", "response")).await;
    upstream.wait_for_requests(1).await;
    gateway.send(&async_order("queued")).await;
    let records = gateway.admin_get("/api/v1/records?state=processing").await.json();
    let find_record = |key: &str| {
        let records = records["records"].as_array().expect("records");
        records.iter().find(|record| record["key"] == key).expect(key).clone()
    };
    let (queued, running) = (find_record("queued"), find_record("running"));
    assert!(queued["started_at"].is_null() && queued["attempts"] == 0, "{queued}");
    assert!(running["started_at"].is_string() && running["attempts"] == 1, "{running}");
    gateway.wait_for_metric("oncekey_queue_length 2").await;
    let id = queued["id"].as_str().expect("operation ID").to_owned();
    let shown = gateway.run_cli(&["records", "show", &id]);
    assert!(stdout(&shown).contains("Queued for execution"), "{shown:?}");
    // An operation that has not started can be cancelled.
    let purged = gateway.run_cli(&["records", "purge", &id, "--yes", "--reason", "called off"]);
    assert!(purged.status.success(), "{purged:?}");
    upstream.open_gate("response");
    wait_until("the running operation to finish", async || {
        let stats = gateway.stats().await;
        (stats["records"] == json!({"processing": 0, "completed": 1, "failed": 0, "unknown": 0})).then_some(())
    })
    .await;
    assert_eq!(upstream.total(), 1, "purged operation should not run");
}

/// Purges each operation just as a worker may be starting it. The upstream holds every request, so a
/// started operation stays running and cannot be purged. A successful purge must mean that it never
/// runs.
#[tokio::test]
async fn purge_racing_with_worker_cancels_or_fails() {
    let upstream = CountingUpstream::start().await;
    // Each started operation occupies a worker until the end, so there are more workers than keys.
    let settings = format!("async_workers = 500\n{SETTINGS}");
    let gateway = Gateway::on_store(&postgres_url().await, &upstream.url(), &settings).await;
    let mut cancelled = Vec::new();
    for key in (0..by_tier(20, 300)).map(|number: u32| number.to_string()) {
        assert_eq!(gateway.send(&async_order(&key).header("x-test-gate", "response")).await.status, 202);
        let purge = TestRequest::post("/api/v1/records/purge").json(json!({"filter": {"key": key}}).to_string());
        if gateway.admin_send(&purge).await.json()["changed"] == 1 {
            cancelled.push(key);
        }
    }
    upstream.open_gate("response");
    gateway.stop().await;
    for key in cancelled {
        assert_eq!(upstream.executions("acc-1", &key), 0, "{key}");
    }
}

#[tokio::test]
async fn purge_by_filter_cancels_queued_and_reports_running_operations() {
    let (upstream, gateway) = setup(&format!("async_workers = 1\n{SETTINGS}")).await;
    gateway.send(&async_order("running").header("x-test-gate", "response")).await;
    upstream.wait_for_requests(1).await;
    for key in ["a", "b", "c", "d", "e"] {
        let accepted = gateway.send(&async_order(key)).await.json();
        let id = accepted["operation_id"].as_str().expect("operation ID");
        // A dry run by ID must leave the operation queued, which the counts below confirm.
        if key == "a" {
            assert!(gateway.run_cli(&["records", "purge", id, "--dry-run"]).status.success());
        }
    }
    for (flag, changed) in [("--dry-run", 0), ("--yes", 5)] {
        let result = stdout_json(&gateway.run_cli(&["records", "purge", "--scope", "acc-1", "--json", flag]));
        assert_eq!(result["matched"], 5);
        assert_eq!(result["changed"], changed);
        assert_eq!([&result["queued"], &result["skipped"]], [5, 1]);
    }
    upstream.open_gate("response");
    // With one worker, any operation that had survived the purge would run before this one.
    wait_for_outcome(&gateway.client(), &location(&gateway.send(&async_order("last")).await)).await;
    assert_eq!(upstream.total(), 2);
}

#[tokio::test]
async fn operation_queued_before_encryption_runs() {
    let (upstream, mut unencrypted) = setup(&format!("async_workers = 0\n{SETTINGS}")).await;
    let request = order("k").header("prefer", "respond-async, return=minimal").header("authorization", "Bearer canary");
    let url = location(&unencrypted.send(&request).await);
    unencrypted.terminate().await;
    let has_token = || {
        let read =
            |suffix| std::fs::read(format!("{}{suffix}", unencrypted.store_file().display())).unwrap_or_default();
        String::from_utf8_lossy(&["", "-wal"].map(read).concat()).contains("canary")
    };
    assert!(has_token(), "the token should be stored unencrypted at first");

    let settings = format!("{SETTINGS}{KEY_1_CONFIG}");
    let mut gateway =
        unencrypted.start_peer_with_env(&[KEY_1], &upstream.url(), &format!("async_workers = 0\n{settings}")).await;
    assert_eq!(upstream.total(), 0, "no worker should have run");
    gateway.reload(&settings).await;
    assert_eq!(wait_for_outcome(&gateway.client(), &url).await["status"], "completed");
    wait_until("the token to be erased", async || (!has_token()).then_some(())).await;
    let sent = &upstream.requests()[0].headers;
    assert_eq!([&sent["authorization"], &sent["prefer"]], ["Bearer canary", "return=minimal"]);
}

#[tokio::test]
async fn only_operations_of_async_routes_can_be_polled() {
    let routes = "[[route]]\npath = \"/api-keys\"\n[[route]]\npath = \"/reports\"\nasync = \"allowed\"\n\
                  scope = [\"header:X-User\", \"header:X-Account-Id\"]\n";
    let (_upstream, gateway) = setup(&format!("{SETTINGS}{routes}")).await;
    for (path, status) in [("/api-keys", 404), ("/reports", 200)] {
        let response = gateway.send(&TestRequest::post(path).scope("acc-1").key(&path[1..]).json("{}")).await;
        let url = format!("/oncekey/operations/{}", response.header("oncekey-operation-id").expect("operation ID"));
        assert_eq!(gateway.send(&get(&url)).await.status, status, "{path}");
        // With `X-User`, the caller has a different scope on `/reports`. The rules of `/orders` ignore
        // that header, so applying them here would expose another user's response.
        assert_eq!(
            gateway.send(&get(&format!("{url}/response")).header("x-user", "other")).await.status,
            404,
            "{path}"
        );
    }
}

#[tokio::test]
async fn operation_with_method_override_can_be_polled() {
    let (_upstream, gateway) = setup(&format!("{SETTINGS}methods = [\"PATCH\"]\n")).await;
    let accepted = gateway.send(&async_order("k").header("x-http-method-override", "PATCH")).await;
    assert_eq!(wait_for_outcome(&gateway.client(), &location(&accepted)).await["status"], "completed");
}

#[tokio::test]
async fn invented_credentials_cannot_exceed_max_queue_size() {
    let settings = format!("max_queue_size = \"50KB\"\n{SETTINGS}scope = [\"authorization\"]\n");
    let (upstream, mut gateway) = setup(&format!("async_workers = 0\n{settings}")).await;
    // Each token is a new scope, which evades per-scope limits. Five 10 KB bodies fill `max_queue_size`.
    let body = json!("x".repeat(10_000)).to_string();
    let request = |token: u32| async_order("k").header("authorization", &format!("Bearer {token}")).json(body.clone());
    for token in 0..5 {
        assert_eq!(gateway.send(&request(token).header("x-test-status", "401")).await.status, 202);
    }
    assert_problem(&gateway.send(&request(5)).await, 503, "overloaded");
    assert_eq!(gateway.send(&request(0)).await.status, 202, "a duplicate needs no space");
    gateway.reload(&settings).await;
    wait_until("the operations to fail", async || (gateway.stats().await["records"]["failed"] == 5).then_some(()))
        .await;
    assert_eq!(upstream.total(), 5, "a 401 should not be retried");
    wait_until("free space", async || (gateway.send(&request(5)).await.status == 202).then_some(())).await;
}

#[tokio::test]
async fn reload_protects_queued_operations_and_existing_keys() {
    let no_workers = format!("async_workers = 0\n{SETTINGS}");
    let (_upstream, mut gateway) = setup(&no_workers).await;
    gateway.send(&async_order("k")).await;
    let renamed = no_workers.replace("/orders", "/refunds");
    for (settings, is_applied, message) in [
        (renamed.clone(), false, "cannot remove route POST /orders: it has queued operations"),
        (
            format!("{no_workers}[[route]]\nasync = \"always\"\n{KEY_1_CONFIG}"),
            false,
            "would queue requests unencrypted",
        ),
        (format!("{no_workers}key_from = ['json:/id']\n"), true, "the new key source changes the identity"),
        (format!("{no_workers}profile = 'stripe'\n"), true, "the new scope changes the identity"),
        (no_workers.clone(), true, "the new scope changes the identity"),
        (format!("{no_workers}key_format = \"uuid\"\n"), true, "the new key format changes the identity"),
        (format!("{no_workers}key_header = \"X-Key\"\n"), true, "the new key source changes the identity"),
        (format!("{no_workers}scope = [\"authorization\"]\n"), true, "the new scope changes the identity"),
        (no_workers.replace("allowed", "never"), true, "no longer allows `async`"),
    ] {
        let (reloaded, log) = gateway.try_reload(&settings).await;
        assert!(reloaded == is_applied && log.concat().contains(message), "{message}: {log:?}");
    }
    assert!(gateway.run_cli(&["records", "purge", "--scope", "acc-1", "--yes"]).status.success());
    assert!(!gateway.reload(&renamed).await.contains("identity"));
}

/// One scope cannot take all workers, and the backlog is not held in memory.
/// `ONCEKEYTEST_BACKLOG=99000` takes several minutes.
#[tokio::test]
async fn large_backlog_leaves_workers_and_is_not_held_in_memory() {
    const SMALL_SCOPES: usize = 10;
    #[expect(clippy::disallowed_methods, reason = "test-only variable")]
    let configured = std::env::var("ONCEKEYTEST_BACKLOG").ok().and_then(|count| count.parse().ok());
    let backlog: usize = configured.unwrap_or(1500);
    let per_small_scope = backlog / 100;
    let (upstream, gateway) = setup(&format!("async_workers = 2\n{SETTINGS}")).await;
    // Occupy both workers, so that the whole backlog is queued before any of it runs.
    for key in ["first", "second"] {
        gateway.send(&async_order(key).header("x-test-gate", "response")).await;
    }
    upstream.wait_for_requests(2).await;
    let enqueue = async |scope: &str, keys: std::ops::Range<usize>| {
        let responses = stream::iter(keys).map(|number| {
            let request = TestRequest::post("/orders").scope(scope).key(&number.to_string()).json(r#"{"amount":1}"#);
            gateway.send(&request.header("prefer", "respond-async"))
        });
        responses.buffer_unordered(32).for_each(async |response| assert_eq!(response.status, 202)).await;
    };

    // Measure memory only over the second half. During the first, SQLite's page cache grows, which
    // could be mistaken for a backlog held in memory.
    enqueue("large", 0..backlog / 2).await;
    let before = gateway.process.memory().expect("read memory usage").resident;
    enqueue("large", backlog / 2..backlog).await;
    let growth = gateway.process.memory().expect("read memory usage").resident.saturating_sub(before);
    eprintln!("{backlog} queued operations; the second half added {growth} bytes");
    assert!(growth < 24 * 1024 * 1024, "memory grew by {growth} bytes for {backlog} queued operations");

    for scope in 0..SMALL_SCOPES {
        enqueue(&format!("small-{scope}"), 0..per_small_scope).await;
    }
    upstream.open_gate("response");
    // In arrival order, the whole backlog would run first. The large scope keeps one of the two workers,
    // so the small scopes finish well before it. The margin allows for differences in speed.
    let limit = backlog * 2 / 3;
    // Wait in batches, so that the timeout applies only when progress stops.
    for arrived in (100..=limit).step_by(100) {
        upstream.wait_for_requests(u32::try_from(arrived).expect("value should fit")).await;
        let arrivals = upstream.requests();
        let from_small_scopes =
            arrivals[..arrived].iter().filter(|arrival| arrival.scope.starts_with("small-")).count();
        if from_small_scopes == SMALL_SCOPES * per_small_scope {
            return;
        }
    }
    panic!("small scopes should finish within the first {limit} requests");
}

#[tokio::test]
async fn resolved_response_does_not_carry_a_copied_key_header() {
    let (_upstream, gateway) = setup(&format!("{SETTINGS}key_header = \"X-Key\"\n")).await;
    let request = order("unused").header("x-key", "k").header("x-test-cut", "fin");
    let lost = gateway.send(&request).await;
    let id = lost.header("oncekey-operation-id").expect("operation ID");
    let resolution = r#"{"as":"completed","response":{"status":200,"headers":{"X-Key":"another"}}}"#;
    gateway.admin_send(&TestRequest::post(format!("/api/v1/records/{id}/resolve")).json(resolution)).await;
    for (request, key) in [(request, Some("k")), (get(&format!("/oncekey/operations/{id}/response")), None)] {
        let response = gateway.send(&request).await;
        assert_eq!((response.status.as_u16(), response.header("x-key")), (200, key));
    }
}

#[tokio::test]
async fn shutdown_starts_no_queued_operation_while_it_waits_for_a_client() {
    let (upstream, mut gateway) = setup(&format!("async_workers = 1\n{SETTINGS}")).await;
    gateway.send(&async_order("running").header("x-test-gate", "running")).await;
    let client = gateway.send_in_background(&get("/feed").header("x-test-gate", "feed"));
    upstream.wait_for_requests(2).await;
    assert_eq!(gateway.send(&async_order("queued")).await.status, 202);

    gateway.process.terminate().expect("SIGTERM");
    wait_until("the listener to close", async || tokio::net::TcpStream::connect(gateway.address).await.err()).await;
    upstream.open_gate("running");
    let completed = async || gateway.admin_get("/api/v1/records?state=completed").await.json()["records"][0].clone();
    wait_until("the worker to become free", async || completed().await.is_object().then_some(())).await;
    upstream.open_gate("feed");
    assert_eq!(client.await.status, 200);
    gateway.process.wait_for_exit(oncekey_testkit::TEST_TIMEOUT).await.expect("process should exit");
    assert_eq!(upstream.executions("acc-1", "queued"), 0);
}
