//! Two gateways with different namespaces on one store.

use oncekey_testkit::shared::{POSTGRES_15, REDIS_7, key_prefix};
use oncekey_testkit::{CountingUpstream, TestRequest, scratch_dir};
use serde_json::{Value, json};

use crate::gateway::harness::{Gateway, order};

fn settings(namespace: &str) -> String {
    format!("namespace = \"{namespace}\"\n[[route]]\npath = \"/orders\"\nresponse_timeout = \"1m\"\n")
}

async fn assert_namespaces_are_isolated(store: &str) {
    let upstream = CountingUpstream::start().await;
    let production = Gateway::on_store(store, &upstream.url(), &settings("prod")).await;
    let staging_upstream = CountingUpstream::start().await;
    let staging = production.start_peer(&staging_upstream.url(), &settings("staging")).await;
    let first = production.send(&order("k")).await;
    let id = first.header("oncekey-operation-id").expect("operation ID");
    assert!(!staging.send(&order("k")).await.is_replay());

    // Staging can neither read nor purge the production record.
    let poll = TestRequest::get(format!("/oncekey/operations/{id}")).scope("acc-1");
    for (gateway, status, poll_status) in [(&production, 200, 201), (&staging, 404, 404)] {
        assert_eq!(gateway.admin_get(&format!("/api/v1/records/{id}")).await.status, status);
        assert_eq!(gateway.send(&poll).await.status, poll_status);
    }
    assert!(!staging.run_cli_with_env(&[], &["records", "purge", id, "--yes"]).status.success());
    let purge = TestRequest::post("/api/v1/records/purge").json(r#"{"all":true}"#);
    assert_eq!(staging.admin_send(&purge).await.status, 200);
    for (arguments, completed) in [(&["stats", "--json"][..], 0), (&["stats", "--json", "--namespace", "prod"], 1)] {
        let stats: Value = serde_json::from_slice(&staging.run_cli_with_env(&[], arguments).stdout).expect("JSON");
        assert_eq!(stats["records"]["completed"], json!(completed), "{arguments:?}");
    }
    assert!(production.send(&order("k")).await.is_replay());
}

#[tokio::test]
async fn namespaces_are_isolated_on_sqlite() {
    let directory = scratch_dir().expect("create directory");
    assert_namespaces_are_isolated(&format!("sqlite:{}", directory.path().join("oncekey.db").display())).await;
}

#[tokio::test]
async fn namespaces_are_isolated_on_postgres() {
    let database = POSTGRES_15.database().await.expect("create database");
    assert_namespaces_are_isolated(&POSTGRES_15.url(&database)).await;
}

#[tokio::test]
async fn namespaces_are_isolated_on_redis() {
    assert_namespaces_are_isolated(&format!("{}?prefix={}", REDIS_7.url(), key_prefix())).await;
}
