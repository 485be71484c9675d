//! Missing, invalid and newly added encryption keys.

use oncekey_testkit::{CountingUpstream, TestRequest, wait_until};
use serde_json::json;

use super::{KEY_1, KEY_1_CONFIG, KEY_2, KEY_2_CONFIG};
use crate::command::{EXIT_USAGE, assert_failure, stderr, stdout, stdout_json};
use crate::gateway::harness::{Gateway, assert_problem, order, setup};

/// If a record that cannot be decrypted counted as absent, its operation would execute again. Operators
/// can still list and purge it.
#[tokio::test]
async fn record_without_key_is_unreadable_and_never_rerun() {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start_with_env(&[KEY_1], &upstream.url(), KEY_1_CONFIG).await;
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    let lost = gateway.send(&order("lost").header("x-test-cut", "fin")).await;
    assert_eq!(lost.problem(), Some("outcome-unknown"));
    let lost_id = lost.header("oncekey-operation-id").expect("operation ID").to_owned();

    let wrong_key = gateway.start_peer_with_env(&[KEY_2], &upstream.url(), KEY_2_CONFIG).await;
    let no_key = gateway.start_peer(&upstream.url(), "[defaults]\non_unknown = \"retry\"\n").await;
    for node in [&wrong_key, &no_key] {
        for key in ["k", "lost"] {
            for _ in 0..2 {
                let response = node.send(&order(key)).await;
                assert_problem(&response, 500, "record-unreadable");
                assert_eq!(response.json()["retry"], "never");
            }
        }
        let records = node.admin_get("/api/v1/records").await.json();
        assert_eq!(records["records"].as_array().expect("records").len(), 2);
        let id = records["records"][1]["id"].as_str().expect("operation ID");
        let shown = node.admin_get(&format!("/api/v1/records/{id}?body=true")).await.json();
        assert_eq!(shown["response"], json!({ "status": 201, "headers": [], "body_readable": false }), "{shown}");
        assert_eq!(shown["fingerprint"], "encrypted");
        let metrics = node.metrics().await;
        assert!(metrics.contains("oncekey_problems_total{route=\"*\",code=\"record-unreadable\"} 4"), "{metrics}");
        let logged = || node.process.stderr().all().into_iter().filter(|line| line.contains("cannot read record"));
        wait_until("four logged errors", async || logged().nth(3)).await;
    }
    // A gateway without keys must not store a plaintext response, because gateways with keys could
    // not distinguish it from a forgery.
    let resolution = r#"{"as":"completed","response":{"status":200,"body":"x"}}"#;
    let resolve = TestRequest::post(format!("/api/v1/records/{lost_id}/resolve")).json(resolution);
    let rejected = no_key.admin_send(&resolve).await;
    assert_eq!(rejected.status, 409, "{rejected:?}");
    assert_eq!(upstream.total(), 2, "no operation should run again");

    assert!(gateway.send(&order("k")).await.is_replay(), "record should be intact");
    let id = stdout_json(&wrong_key.run_cli(&["records", "list", "--key", "k", "--json"]))["records"][0]["id"].clone();
    assert!(wrong_key.run_cli(&["records", "purge", id.as_str().expect("operation ID")]).status.success());
    assert_eq!(wrong_key.send(&order("k")).await.status, 201);
    assert_eq!(upstream.executions("acc-1", "k"), 2, "purged key should run again");
    for gateway in [gateway, wrong_key, no_key] {
        gateway.stop().await;
    }
}

/// Plaintext records stay readable, unless plaintext is refused.
#[tokio::test]
async fn encryption_can_be_enabled_on_existing_store() {
    let (upstream, gateway) = setup("").await;
    let first = gateway.send(&order("before")).await;
    let encrypted = gateway.start_peer_with_env(&[KEY_1], &upstream.url(), KEY_1_CONFIG).await;
    let strict_config = format!("{KEY_1_CONFIG}unencrypted = \"refuse\"\n");
    let strict = gateway.start_peer_with_env(&[KEY_1], &upstream.url(), &strict_config).await;
    assert_eq!(encrypted.send(&order("before")).await.body, first.body);
    assert_eq!(strict.send(&order("before")).await.problem(), Some("record-unreadable"));

    let after = encrypted.send(&order("after")).await;
    let replay = strict.send(&order("after")).await;
    assert_eq!((&replay.body, replay.is_replay()), (&after.body, true));
    let shown =
        encrypted.run_cli_with_env(&[KEY_1], &["records", "show", "--key", "after", "--scope", "acc-1", "--body"]);
    assert!(stdout(&shown).contains("\"key\":\"after\""), "{shown:?}");
    for gateway in [gateway, encrypted, strict] {
        gateway.stop().await;
    }
}

#[tokio::test]
async fn invalid_key_is_rejected_without_being_printed() {
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::start_with_env(&[KEY_1], &upstream.url(), KEY_1_CONFIG).await;
    let short = "c2hvcnQtYnV0LXNlY3JldA==";
    for (value, expected) in [(None, "ONCEKEY_KEY_1 is not set"), (Some(short), "the key must be 32 bytes in base64")] {
        let variable = value.map(|value| ("ONCEKEY_KEY_1", value));
        for command in [&["stats"][..], &["records", "list"]] {
            let output = gateway.run_cli_with_env(variable.as_slice(), command);
            assert_failure(&output, EXIT_USAGE, &["encryption.keys: ", expected]);
            assert!(!stderr(&output).contains(short), "{output:?}");
        }
    }
    gateway.stop().await;
}

#[tokio::test]
async fn key_change_requires_restart() {
    let upstream = CountingUpstream::start().await;
    let mut gateway = Gateway::start_with_env(&[KEY_1, KEY_2], &upstream.url(), KEY_1_CONFIG).await;
    let (reloaded, lines) = gateway.try_reload(KEY_2_CONFIG).await;
    assert!(reloaded && lines.iter().any(|line| line.contains("encryption.keys")), "{lines:?}");
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    let peer = gateway.start_peer_with_env(&[KEY_1], &upstream.url(), KEY_1_CONFIG).await;
    assert!(peer.send(&order("k")).await.is_replay(), "old key should remain in use");
    gateway.stop().await;
    peer.stop().await;
}
