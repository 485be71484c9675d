//! Operations that outlast `response_timeout`, and their polls.
//!
//! `x-test-*` headers tell `CountingUpstream` how to respond, and it numbers its responses in
//! `x-serial`. It holds a request with `x-test-gate` until the test opens that gate.

use futures_util::future::join_all;
use oncekey_testkit::{
    CountingUpstream, Process, TEST_TIMEOUT, TestRequest, TestResponse, free_address, node, scratch_dir, wait_until,
};
use serde_json::json;

use crate::command::stdout_json;
use crate::gateway::commands::copy::{open, sqlite_url};
use crate::gateway::harness::{Gateway, assert_problem, order, setup};
use crate::server::{RedisVariant, postgres_url, redis};

const SETTINGS: &str = "[[route]]\npath = \"/orders\"\nresponse_timeout = \"100ms\"\n";

/// Returns an order that the upstream holds until the gate with the name of its key opens.
fn slow_order(key: &str) -> TestRequest {
    order(key).header("x-test-gate", key)
}

fn get(path: &str) -> TestRequest {
    TestRequest::get(path).scope("acc-1")
}

fn location(response: &TestResponse) -> String {
    response.header("location").expect("Location header").to_owned()
}

#[track_caller]
fn assert_in_progress(response: &TestResponse, url: &str) {
    assert_problem(response, 202, "in-progress");
    assert_eq!((response.header("location"), response.header("retry-after")), (Some(url), Some("2")));
}

/// Repeats a request until it gets something other than a 202.
async fn wait_for_answer(gateway: &Gateway, request: &TestRequest) -> TestResponse {
    wait_until("an answer", async || Some(gateway.send(request).await).filter(|response| response.status != 202)).await
}

#[tokio::test]
async fn long_operation_executes_once_and_serves_response() {
    let (upstream, gateway) = setup(SETTINGS).await;

    // The 202 tells the client where to poll.
    let accepted = gateway.send(&slow_order("k")).await;
    let id = accepted.header("oncekey-operation-id").expect("operation ID").to_owned();
    assert_eq!(accepted.status.as_u16(), 202);
    assert_eq!(accepted.json(), json!({"detail": "Processing", "operation_id": id, "status": "processing"}));
    let url = format!("/oncekey/operations/{id}");
    assert_eq!(accepted.header("location"), Some(&*url));
    assert_eq!(accepted.header("retry-after"), Some("2"));
    assert_eq!(accepted.header("idempotency-key"), Some("k"));
    assert_eq!(accepted.problem(), Some("in-progress"));

    // While the operation runs, polls and retries report that it is in progress.
    upstream.wait_for_requests(1).await;
    assert_in_progress(&gateway.send(&get(&url)).await, &url);
    let retry = gateway.send(&slow_order("k")).await;
    assert_in_progress(&retry, &url);
    let reused = gateway.send(&slow_order("k").json(r#"{"amount":1}"#)).await;
    assert_eq!(reused.problem(), Some("key-reused"));

    // A long poll returns as soon as the operation finishes.
    let long_poll = get(&url).header("prefer", "wait=60");
    let (response, ()) = tokio::join!(gateway.send(&long_poll), async { upstream.open_gate("k") });
    let replay = wait_for_answer(&gateway, &slow_order("k")).await;
    assert_eq!(response.status, 201);
    assert_eq!(replay.status, 201);
    assert!(response.is_replay() && replay.is_replay());
    assert_eq!((response.header("x-serial"), &response.body), (Some("1"), &replay.body));
    assert_eq!((response.header("cache-control"), replay.header("cache-control")), (Some("private, no-store"), None));
    assert_eq!(upstream.total(), 1);
}

#[tokio::test]
async fn foreign_or_missing_operation_is_not_found() {
    let (_upstream, gateway) = setup(SETTINGS).await;
    let url = location(&gateway.send(&slow_order("k")).await);
    let missing = "/oncekey/operations/00000000-0000-8000-8000-000000000000";
    for (request, status) in [
        (get(&url), 202),
        (TestRequest::get(&url).scope("acc-2"), 404),
        (get(missing), 404),
        (get("/oncekey/operations/none"), 404),
        (TestRequest::get(&url), 400),
    ] {
        assert_eq!(gateway.send(&request).await.status.as_u16(), status, "{request:?}");
    }
}

#[tokio::test]
async fn operations_path_passes_through_if_no_route_has_polls() {
    let (_upstream, gateway) = setup("[[route]]\npath = \"/orders\"\n").await;
    assert_eq!(gateway.send(&get("/oncekey/operations/1")).await.header("x-serial"), Some("1"));
}

#[tokio::test]
async fn operations_path_can_be_changed() {
    let (upstream, gateway) = setup(&format!("operations_path = \"/jobs\"\n{SETTINGS}")).await;
    let accepted = gateway.send(&slow_order("k")).await;
    assert!(location(&accepted).starts_with("/jobs/"));
    upstream.open_gate("k");
    assert_eq!(wait_for_answer(&gateway, &get(&location(&accepted))).await.status, 201);
}

#[tokio::test]
async fn failed_operation_runs_again_only_when_its_request_is_repeated() {
    let (upstream, gateway) = setup(SETTINGS).await;
    let url = location(&gateway.send(&slow_order("k").header("x-test-status", "429")).await);
    upstream.open_gate("k");
    let last = wait_for_answer(&gateway, &get(&url)).await;
    assert_eq!((last.status.as_u16(), last.header("x-serial")), (429, Some("1")));
    assert!(!last.is_replay(), "the key can execute again");
    assert_eq!(upstream.total(), 1);

    assert_in_progress(&gateway.send(&order("k").header("x-test-gate", "again")).await, &url);
    upstream.open_gate("again");
    assert_eq!(wait_for_answer(&gateway, &get(&url)).await.status, 201);
    assert_eq!(upstream.total(), 2);
}

/// A client would take `response-not-stored` for a replay of the 429, and so for the key's final answer.
#[tokio::test]
async fn failure_without_a_stored_body_asks_for_a_retry() {
    let (upstream, gateway) = setup(&format!("{SETTINGS}max_response_size = '1KiB'\n")).await;
    let request = slow_order("k").header("x-test-status", "429").header("x-test-body-bytes", "2048");
    let url = location(&gateway.send(&request).await);
    upstream.open_gate("k");
    let last = wait_for_answer(&gateway, &get(&url)).await;
    assert_problem(&last, 502, "upstream-unreachable");
    assert_eq!(last.json()["retry"], "same-key");
}

#[tokio::test]
async fn unknown_outcome_is_reported() {
    let (upstream, gateway) = setup(SETTINGS).await;
    let request = slow_order("k").header("x-test-status", "502");
    let url = location(&gateway.send(&request).await);
    upstream.open_gate("k");
    assert_problem(&wait_for_answer(&gateway, &get(&url)).await, 504, "outcome-unknown");
    assert_problem(&wait_for_answer(&gateway, &request).await, 504, "outcome-unknown");
    assert_eq!(upstream.total(), 1);
}

#[tokio::test]
async fn purge_by_filter_reports_running_operations() {
    let (_upstream, gateway) = setup(SETTINGS).await;
    gateway.send(&slow_order("running")).await;
    wait_for_answer(&gateway, &order("completed")).await;
    for (flag, changed) in [("--dry-run", 0), ("--yes", 1)] {
        let result = stdout_json(&gateway.run_cli(&["records", "purge", "--scope", "acc-1", "--json", flag]));
        assert_eq!([&result["matched"], &result["changed"], &result["skipped"]], [1, changed, 1]);
    }
}

#[tokio::test]
async fn only_operations_of_routes_with_polls_can_be_read() {
    let routes = "[[route]]\npath = \"/api-keys\"\n[[route]]\npath = \"/reports\"\nresponse_timeout = \"1m\"\n\
                  scope = [\"header:X-User\", \"header:X-Account-Id\"]\n";
    let (_upstream, gateway) = setup(&format!("{SETTINGS}{routes}")).await;
    for (path, status) in [("/api-keys", 404), ("/reports", 201)] {
        let response = gateway.send(&TestRequest::post(path).scope("acc-1").key(&path[1..]).json("{}")).await;
        let url = format!("/oncekey/operations/{}", response.header("oncekey-operation-id").expect("operation ID"));
        assert_eq!(gateway.send(&get(&url)).await.status, status, "{path}");
        // With `X-User`, the caller has a different scope on `/reports`. The rules of `/orders` ignore
        // that header, so applying them here would expose another user's response.
        assert_eq!(gateway.send(&get(&url).header("x-user", "other")).await.status, 404, "{path}");
    }
}

#[tokio::test]
async fn operation_with_method_override_can_be_polled() {
    let (upstream, gateway) = setup(&format!("{SETTINGS}methods = [\"PATCH\"]\n")).await;
    let accepted = gateway.send(&slow_order("k").header("x-http-method-override", "PATCH")).await;
    upstream.open_gate("k");
    assert_eq!(wait_for_answer(&gateway, &get(&location(&accepted))).await.status, 201);
}

#[tokio::test]
async fn reload_warns_of_changes_to_the_identity_of_keys() {
    let (_upstream, mut gateway) = setup(SETTINGS).await;
    for (setting, changed) in [
        ("key_from = ['json:/id']", "key source"),
        ("profile = 'webhook'", "scope"),
        ("", "scope"),
        ("key_format = 'uuid'", "key format"),
        ("key_header = 'X-Key'", "key source"),
        ("scope = ['authorization']", "scope"),
    ] {
        let log = gateway.reload(&format!("{SETTINGS}{setting}\n")).await;
        assert!(log.contains(&format!("the new {changed} changes the identity")), "{setting}: {log}");
    }
    assert!(!gateway.reload(&SETTINGS.replace("/orders", "/refunds")).await.contains("identity"));
}

#[tokio::test]
async fn resolved_response_does_not_carry_a_copied_key_header() {
    let (_upstream, gateway) = setup(&format!("{SETTINGS}key_header = \"X-Key\"\n")).await;
    let request = order("unused").header("x-key", "k").header("x-test-cut", "fin");
    let lost = wait_for_answer(&gateway, &request).await;
    let id = lost.header("oncekey-operation-id").expect("operation ID");
    let resolution = r#"{"as":"completed","response":{"status":200,"headers":{"X-Key":"another"}}}"#;
    gateway.admin_send(&TestRequest::post(format!("/api/v1/records/{id}/resolve")).json(resolution)).await;
    for (request, key) in [(request, Some("k")), (get(&format!("/oncekey/operations/{id}")), None)] {
        let response = wait_for_answer(&gateway, &request).await;
        assert_eq!((response.status.as_u16(), response.header("x-key")), (200, key));
    }
}

#[tokio::test]
async fn shutdown_waits_for_an_operation_that_got_a_202() {
    let (upstream, mut gateway) = setup(SETTINGS).await;
    let peer = gateway.start_peer(&upstream.url(), SETTINGS).await;
    let url = location(&gateway.send(&slow_order("k")).await);
    gateway.process.terminate().expect("SIGTERM");
    wait_until("the listener to close", async || tokio::net::TcpStream::connect(gateway.address).await.err()).await;
    upstream.open_gate("k");
    gateway.process.wait_for_exit(oncekey_testkit::TEST_TIMEOUT).await.expect("process should exit");
    assert_eq!(peer.send(&get(&url)).await.status, 201);
}

/// Sends each of 100 operations three times, to both nodes, and polls it on the node that does not execute it.
async fn assert_operations_execute_once(store: &str) {
    let upstream = CountingUpstream::start().await;
    let settings = format!("store_timeout = '1m'\n{SETTINGS}");
    let first = Gateway::on_store(store, &upstream.url(), &settings).await;
    let nodes = [&first, &first.start_peer(&upstream.url(), &settings).await];
    let operations = (0..100).map(async |number| {
        let (key, owner, peer) = (format!("k-{number}"), nodes[number % 2], nodes[1 - number % 2]);
        let request = slow_order(&key);
        let url = location(&owner.send(&request).await);
        for node in [peer, owner] {
            assert_in_progress(&node.send(&request).await, &url);
        }
        assert_eq!(peer.send(&get(&url)).await.status, 202);
        assert_eq!(peer.send(&TestRequest::get(&url).scope("acc-2")).await.status, 404);

        upstream.open_gate(&key);
        let polled = wait_for_answer(peer, &get(&url).header("prefer", "wait=10")).await;
        let replay = wait_for_answer(owner, &request).await;
        assert_eq!((polled.status.as_u16(), replay.status.as_u16(), replay.is_replay()), (201, 201, true));
        let serials: Vec<_> =
            upstream.requests().iter().filter(|sent| sent.key == key).map(|sent| sent.serial.to_string()).collect();
        assert_eq!(serials, [polled.header("x-serial").expect("serial number")], "{key}");
        assert_eq!(polled.body, replay.body);
    });
    join_all(operations).await;
    assert_eq!(upstream.total(), 100);
}

async fn assert_crash_is_reported_once_the_lease_ends(store: &str) {
    let upstream = CountingUpstream::start().await;
    // A sweep would mark the record, and so hide a poll that ignores the lease.
    let settings = format!("node_lease = '5s'\nsweep.interval = '1d'\n{SETTINGS}");
    let mut owner = Gateway::on_store(store, &upstream.url(), &settings).await;
    let peer = owner.start_peer(&upstream.url(), &settings).await;
    let accepted = owner.send(&slow_order("k")).await;
    let url = location(&accepted);
    upstream.wait_for_requests(1).await;
    assert_eq!(peer.send(&get(&url)).await.status, 202, "control");
    let long_poll = peer.send_in_background(&get(&url).header("prefer", "wait=60"));

    owner.process.kill9().await.expect("SIGKILL");
    let id = accepted.header("oncekey-operation-id").expect("operation ID").parse().expect("valid ID");
    let store = open(store, "default").await;
    wait_until("the lease to end", async || store.get(id).await.expect("read").filter(|found| !found.owner_alive))
        .await;
    for request in [get(&url), slow_order("k")] {
        assert_problem(&peer.send(&request).await, 504, "outcome-unknown");
    }
    assert_problem(&long_poll.await, 504, "outcome-unknown");
    assert_eq!(upstream.total(), 1);
}

#[tokio::test]
async fn operations_execute_once_across_nodes_on_sqlite() {
    let directory = scratch_dir().expect("create directory");
    assert_operations_execute_once(&sqlite_url(&directory, "oncekey.db")).await;
}

#[tokio::test]
async fn operations_execute_once_across_nodes_on_postgres() {
    assert_operations_execute_once(&postgres_url().await).await;
}

#[tokio::test]
#[ignore = "needs Redis Cluster"]
async fn operations_execute_once_across_nodes_on_redis() {
    assert_operations_execute_once(&redis(RedisVariant::Cluster).await).await;
}

#[tokio::test]
async fn crash_is_reported_once_the_lease_ends_on_sqlite() {
    let directory = scratch_dir().expect("create directory");
    assert_crash_is_reported_once_the_lease_ends(&sqlite_url(&directory, "oncekey.db")).await;
}

#[tokio::test]
async fn crash_is_reported_once_the_lease_ends_on_postgres() {
    assert_crash_is_reported_once_the_lease_ends(&postgres_url().await).await;
}

#[tokio::test]
#[ignore = "needs Redis Cluster"]
async fn crash_is_reported_once_the_lease_ends_on_redis() {
    assert_crash_is_reported_once_the_lease_ends(&redis(RedisVariant::Cluster).await).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn chromium_polls_from_another_origin() {
    let api = free_address().expect("allocate port");
    let gateway =
        Gateway::start(&format!("http://{api}"), &format!("cors.origins = ['http://{api}']\n{SETTINGS}")).await;
    let mut command = node().expect("Node.js is installed");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/cross_origin_poll.cjs"));
    command.arg(api.port().to_string()).arg(format!("http://{}", gateway.address));
    let mut browser = Process::start(&mut command).expect("start Node.js");
    let status = browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit");
    assert!(status.success(), "{:?}", browser.stderr().all());
    assert_eq!(browser.stdout().wait_for_eof().await, ["201 paid"]);
}
