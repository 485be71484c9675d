//! Admin commands and the admin API, with running gateways on one SQLite file.

use http::Method;
use oncekey_testkit::{Client, TestRequest, TestResponse, wait_until};
use serde_json::{Value, json};

use crate::command::{EXIT_UNAVAILABLE, EXIT_USAGE, oncekey, stderr, stdout, stdout_json};
use crate::gateway::harness::{Gateway, assert_problem, order, setup};

/// Creates an operation with an unknown outcome and returns its ID.
async fn create_unknown(gateway: &Gateway, key: &str) -> String {
    let response = gateway.send(&order(key).header("x-test-cut", "fin")).await;
    assert_problem(&response, 504, "outcome-unknown");
    response.header("oncekey-operation-id").expect("operation ID").to_owned()
}

/// Retries until the key executes. A gateway may briefly replay a purged record from its memory cache.
async fn retry_until_executed(gateway: &Gateway, key: &str) -> TestResponse {
    wait_until("a new execution", async || {
        let response = gateway.send(&order(key)).await;
        assert_eq!(response.status, 201, "{response:?}");
        (!response.is_replay()).then_some(response)
    })
    .await
}

#[tokio::test]
async fn cli_and_api_report_the_same_records() {
    let (_upstream, gateway) = setup("").await;
    gateway.send(&order("done")).await;
    gateway.send(&order("done")).await;
    let id = create_unknown(&gateway, "lost").await;

    // Replay counts are saved in the background and may change between the two listings.
    let listing = wait_until("the API and CLI to agree", async || {
        let listing = stdout_json(&gateway.run_cli(&["records", "list", "--json"]));
        (gateway.admin_get("/api/v1/records").await.json() == listing).then_some(listing)
    })
    .await;
    assert_eq!(listing["records"].as_array().expect("records").len(), 2);
    assert_eq!(listing["next"], Value::Null);
    let lost = stdout_json(&gateway.run_cli(&["records", "list", "--state", "unknown", "--json"]));
    assert_eq!(lost["records"][0]["id"], *id);

    let mut shown = stdout_json(&gateway.run_cli(&["records", "show", &id, "--json"]));
    assert_eq!(gateway.admin_get(&format!("/api/v1/records/{id}")).await.json(), shown);

    // Apart from its history, the record is shown as it is listed.
    let history = shown.as_object_mut().expect("object").remove("history").expect("record history");
    assert_eq!(history[0]["event"], "claimed");
    assert_eq!(history[1]["event"], "unknown");
    assert_eq!(shown, lost["records"][0]);
    let expected = json!({
        "id": id, "namespace": "default", "scope": "acc-1", "scope_source": "header:X-Account-Id", "key": "lost",
        "state": "unknown", "route": "*", "method": "POST", "path": "/orders", "response_status": null, "attempts": 1,
        "replays": 0, "cause": "connection lost",
    });
    for (name, value) in expected.as_object().expect("object") {
        assert_eq!(&shown[name], value, "{name}");
    }
    for name in ["fingerprint", "created_at", "started_at", "expires_at", "owner", "version"] {
        assert!(shown[name].is_string(), "{name}: {shown}");
    }
    assert!(shown.get("completed_at").is_some(), "{shown}");
    assert_eq!(shown.as_object().expect("object").len(), 20, "every field should be checked above: {shown}");

    // A record can also be selected by its scope and key.
    let done =
        stdout_json(&gateway.run_cli(&["records", "show", "--scope", "acc-1", "--key", "done", "--body", "--json"]));
    assert_eq!(done["state"], "completed");
    assert_eq!(done["response_status"], 201);
    assert!(done["response"]["body"].as_str().expect("string").contains("\"key\":\"done\""), "{done}");
    let table = gateway.run_cli(&["records", "list"]);
    assert!(stdout(&table).starts_with("ID "));

    // The CLI and the API report the same counts and guarantee level.
    let stats = stdout_json(&gateway.run_cli(&["stats", "--json"]));
    assert_eq!(stats["records"]["completed"], 1);
    assert_eq!(stats["records"]["unknown"], 1);
    let level = stats["guarantee"].as_str().expect("guarantee level");
    let api = gateway.stats().await;
    assert_eq!((api["guarantee"].as_str(), api["route_guarantees"]["*"].as_str()), (Some(level), Some(level)));
    assert_eq!(api["records"], stats["records"]);
    gateway.stop().await;
}

#[tokio::test]
async fn resolving_as_completed_replays_given_response() {
    let (upstream, gateway) = setup("").await;
    let peer = gateway.start_peer(&upstream.url(), "").await;
    let id = create_unknown(&gateway, "lost").await;
    for retried in [gateway.send(&order("lost")).await, peer.send(&order("lost")).await] {
        assert_problem(&retried, 504, "outcome-unknown");
        assert!(retried.json()["detail"].as_str().expect("string").contains("do not repeat it under a new key"));
    }

    let directory = oncekey_testkit::scratch_dir().expect("create directory");
    let file = directory.path().join("response.json");
    let response =
        json!({ "status": 201, "headers": [["X-Found", "a"], ["X-Found", "b"]], "body": "{\"order_id\":7}" });
    std::fs::write(&file, response.to_string()).expect("write file");
    let resolve =
        ["records", "resolve", &id, "--as", "completed", "--response", file.to_str().expect("path should be valid")];
    let dry_run = gateway.run_cli(&[&resolve[..], &["--dry-run", "--json"]].concat());
    let retry_message = "The next retry gets the given response (status 201).";
    let expected = json!({
        "matched": 1, "changed": 0, "ids": [id], "has_more": false, "retry_message": retry_message,
        "unknown": 1, "unfinished": 0,
    });
    assert_eq!(stdout_json(&dry_run), expected);
    assert_eq!(gateway.send(&order("lost")).await.status, 504);

    let applied = gateway.run_cli(&[&resolve[..], &["--reason", "found in the ledger", "--json"]].concat());
    let expected =
        json!({ "matched": 1, "changed": 1, "ids": [id], "has_more": false, "retry_message": retry_message });
    assert_eq!(stdout_json(&applied), expected);
    for replay in [gateway.send(&order("lost")).await, peer.send(&order("lost")).await] {
        assert_eq!(replay.status, 201);
        assert!(replay.is_replay());
        assert_eq!(replay.body, "{\"order_id\":7}");
        assert!(replay.headers.get_all("x-found").iter().eq(["a", "b"]), "{replay:?}");
    }
    assert_eq!(upstream.executions("acc-1", "lost"), 1);

    // The operator was wrong. After the correction the operation runs, and its own outcome is final.
    assert!(gateway.run_cli(&["records", "resolve", &id, "--as", "failed", "--yes"]).status.success());
    retry_until_executed(&peer, "lost").await;
    assert_eq!(upstream.executions("acc-1", "lost"), 2);
    let repeated = gateway.run_cli(&resolve);
    assert_eq!(repeated.status.code(), Some(1));
    assert!(stderr(&repeated).contains("you can only resolve an unknown record"));
    gateway.stop().await;
    peer.stop().await;
}

#[tokio::test]
async fn purged_key_executes_again() {
    let (upstream, gateway) = setup("").await;
    let peer = gateway.start_peer(&upstream.url(), "").await;
    let first = gateway.send(&order("k")).await;
    assert!(peer.send(&order("k")).await.is_replay(), "both gateways should cache the record");

    let dry_run = gateway.run_cli(&["records", "purge", "--scope", "acc-1", "--dry-run", "--json"]);
    assert_eq!(stdout_json(&dry_run)["matched"], 1);
    assert!(gateway.send(&order("k")).await.is_replay());
    let applied = gateway.run_cli(&["records", "purge", "--scope", "acc-1", "--yes", "--json"]);
    assert_eq!(stdout_json(&applied)["changed"], 1);
    let second = retry_until_executed(&peer, "k").await;
    assert_ne!(second.body, first.body);
    // The first gateway may replay its cached response for another second, but must not execute.
    wait_until("the new response", async || {
        let response = gateway.send(&order("k")).await;
        assert!(response.is_replay());
        (response.body == second.body).then_some(())
    })
    .await;
    assert_eq!(upstream.executions("acc-1", "k"), 2);

    // A purge through a gateway's admin API clears its cache immediately.
    let id = second.header("oncekey-operation-id").expect("operation ID");
    let purge = TestRequest::new(Method::DELETE, format!("/api/v1/records/{id}")).json("");
    let purged = gateway.admin_send(&purge).await;
    assert!(purged.status.is_success(), "{purged:?}");
    let third = gateway.send(&order("k")).await;
    assert_eq!((third.status.as_u16(), third.is_replay()), (201, false));
    assert_eq!(upstream.executions("acc-1", "k"), 3);
    gateway.stop().await;
    peer.stop().await;
}

#[tokio::test]
async fn sweep_deletes_only_expired_records() {
    let settings = "[sweep]\ninterval = \"1d\"\n[[route]]\npath = \"/orders\"\nttl = \"100ms\"\n[[route]]\n";
    let (upstream, gateway) = setup(settings).await;
    gateway.send(&order("short")).await;
    gateway.send(&TestRequest::post("/kept").scope("acc-1").key("long")).await;
    wait_until("the record to expire", async || {
        let listed = stdout_json(&gateway.run_cli(&["records", "list", "--key", "short", "--json"]));
        listed["records"].as_array().expect("records").is_empty().then_some(())
    })
    .await;
    let swept = stdout_json(&gateway.run_cli(&["sweep", "--json"]));
    assert_eq!(swept, json!({ "deleted": 1, "marked_unknown": 0 }));
    assert!(gateway.send(&TestRequest::post("/kept").scope("acc-1").key("long")).await.is_replay());
    let retry = gateway.send(&order("short")).await;
    assert!(!retry.is_replay());
    assert_eq!(upstream.executions("acc-1", "short"), 2);
    gateway.stop().await;
}

#[tokio::test]
async fn concurrent_migrations_create_store() {
    let directory = oncekey_testkit::scratch_dir().expect("create directory");
    let store = format!("sqlite:{}", directory.path().join("new.db").display());
    let absent = oncekey().args(["stats", "--store", &store]).output().expect("run oncekey");
    assert_eq!(absent.status.code(), Some(EXIT_UNAVAILABLE), "stats should not create a store");
    let mut migrations = Vec::new();
    for _ in 0..4 {
        let mut command = oncekey();
        command.args(["migrate", "--store", &store]).stderr(std::process::Stdio::piped());
        migrations.push(command.spawn().expect("run oncekey"));
    }
    for migration in migrations {
        let output = migration.wait_with_output().expect("process should exit");
        assert!(output.status.success(), "{output:?}");
    }
    let stats = stdout_json(&oncekey().args(["stats", "--json", "--store", &store]).output().expect("run oncekey"));
    assert_eq!(stats["records"], json!({ "processing": 0, "completed": 0, "failed": 0, "unknown": 0 }));
}

#[tokio::test]
async fn api_and_cli_share_audit_log() {
    let (_upstream, gateway) = setup("").await;
    for key in ["a", "b", "c"] {
        create_unknown(&gateway, key).await;
    }
    let by_api =
        TestRequest::post("/api/v1/records/resolve").json(r#"{"filter":{"key":"a"},"as":"failed","reason":"checked"}"#);
    let response = gateway.admin_send(&by_api).await;
    assert_eq!(response.status, 200);
    assert_eq!(response.json()["changed"], 1);
    let executed = retry_until_executed(&gateway, "a").await;
    assert_eq!(executed.status, 201);
    let rejected = gateway.run_cli(&["records", "purge", "--all"]);
    assert_eq!(rejected.status.code(), Some(EXIT_USAGE), "confirmation requires a terminal");
    let purge_all = ["records", "purge", "--all", "--yes", "--reason", "test data", "--json"];
    assert_eq!(stdout_json(&gateway.run_cli(&purge_all))["changed"], 3);
    stdout_json(&gateway.run_cli(&["sweep", "--reason", "disk", "--json"]));

    let audit_log = stdout_json(&gateway.run_cli(&["records", "audit", "--json"]));
    assert_eq!(gateway.admin_get("/api/v1/audit").await.json(), audit_log);
    let entries = audit_log["audit"].as_array().expect("lines");
    let actual: Vec<_> = entries.iter().map(|entry| [&entry["action"], &entry["via"], &entry["reason"]]).collect();
    let purge = ["purge", "cli", "test data"];
    assert_eq!(actual, [["sweep", "cli", "disk"], purge, purge, purge, ["resolve", "api", "checked"]]);
    assert!(entries[0]["operator"].as_str().expect("user").contains("uid "), "{audit_log}");
    assert_eq!(entries[4]["operator"], "token");
    assert_eq!(entries[4]["address"], "127.0.0.1");
    let text = gateway.run_cli(&["records", "audit", "--key", "a", "--limit", "1"]);
    assert_eq!(stdout(&text).lines().count(), 2);
    gateway.stop().await;
}

#[tokio::test]
async fn read_token_is_read_only_and_reloadable() {
    let directory = oncekey_testkit::scratch_dir().expect("create directory");
    let (write_token, read_token) = (directory.path().join("token"), directory.path().join("read-token"));
    std::fs::write(&write_token, "t0ken\n").expect("write file");
    std::fs::write(&read_token, "r3ad\n").expect("write file");
    let settings = format!(
        "[admin]\ntoken = \"file:{}\"\nread_token = \"file:{}\"\n",
        write_token.display(),
        read_token.display()
    );
    let (_upstream, mut gateway) = setup(&settings).await;
    let admin = Client::new(gateway.admin);
    let status_of = async |request: TestRequest, token: &str| {
        let request = request.header("authorization", &format!("Bearer {token}"));
        admin.call(&request).await.expect("response").status.as_u16()
    };
    let (read, write) = (|| TestRequest::get("/api/v1/records"), || TestRequest::post("/api/v1/sweep").json("{}"));
    for (token, read_status, write_status) in [("r3ad", 200, 403), ("t0ken", 200, 200), ("other", 401, 401)] {
        assert_eq!(status_of(read(), token).await, read_status, "{token}");
        assert_eq!(status_of(write(), token).await, write_status, "{token}");
    }

    // A reload that would make the two tokens equal is rejected.
    std::fs::write(&read_token, "t0ken").expect("write file");
    let (reloaded, log) = gateway.try_reload(&settings).await;
    assert!(!reloaded && log.iter().any(|line| line.contains("admin.read_token")), "{log:?}");

    std::fs::write(&read_token, "other").expect("write file");
    gateway.reload(&settings).await;
    assert_eq!((status_of(read(), "other").await, status_of(read(), "r3ad").await), (200, 401));
    gateway.stop().await;
}
