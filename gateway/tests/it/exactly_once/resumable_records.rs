//! The operator's commands on resumable operations and their steps (protocol rule A3).

use std::process::Output;

use oncekey_core::sql::STEP_SCOPE_PREFIX;
use oncekey_testkit::{Client, free_address, scratch_dir};

use super::application::Example;
use super::sql_records::{END_LEASES, lease_call, migrated, succeed};
use super::{Sql, order};
use crate::command::{assert_failure, run, stderr, stdout_json};
use crate::gateway::harness::Gateway;

/// The records of the steps that still have their result.
pub(super) const STEP_RESULTS: &str = r#"oncekey.idempotency_keys WHERE response_body = '"pm_visa"'"#;

/// Leaves an unknown resumable operation, whose one step has returned a payment method. Returns its ID.
pub(super) async fn lose_checkout(sql: &Sql, scope: &str, key: &str) -> String {
    let claim = format!("oncekey.claim('{scope}', '{key}', sha256(''), lease => '1 hour', resumable => true)");
    let row = sql.client.query_one(&format!("SELECT operation_id::text FROM {claim}"), &[]).await.expect("claim");
    let id: String = row.get(0);
    let step = format!("oncekey.claim('{STEP_SCOPE_PREFIX}{id} use', 'order', sha256(''), route => 'step')");
    sql.execute(&format!(r#"SELECT oncekey.complete_text(claim, 200, '{{}}', '"pm_visa"') FROM {step}"#)).await;
    sql.execute(END_LEASES).await;
    id
}

fn records(store: &str, arguments: &[&str]) -> Output {
    run(&[&["records"], arguments, &["--store", store]].concat())
}

#[tokio::test]
async fn step_can_be_purged_only_after_its_operation() {
    let (store, sql) = migrated().await;
    let steps = "oncekey.idempotency_keys WHERE route = 'step'";
    for is_by_id in [true, false] {
        let id = lose_checkout(&sql, "acc-1", "cart-1").await;
        let scope = format!("{STEP_SCOPE_PREFIX}{id} use");
        let step: String =
            sql.client.query_one(&format!("SELECT id::text FROM {steps}"), &[]).await.expect("ID").get(0);
        for option in ["--dry-run", "--yes"] {
            assert_failure(&records(&store, &["purge", &step, option]), 1, &["is a step", "Nothing was changed"]);
            let output = records(&store, &["purge", "--scope", &scope, "--json", option]);
            let summary = stdout_json(&output);
            assert_eq!((summary["matched"].as_u64(), summary["steps"].as_u64()), (Some(0), Some(1)), "{option}");
            assert!(stderr(&output).contains("1 record of steps left out"), "{output:?}");
        }
        assert_eq!(sql.count(STEP_RESULTS).await, 1);

        succeed(&store, &["records", "purge", "--all", "--yes"]);
        assert_eq!((sql.count(STEP_RESULTS).await, sql.count(steps).await), (0, 1));
        let selection = if is_by_id { &[step.as_str()][..] } else { &["--scope", &scope] };
        succeed(&store, &[&["records", "purge", "--yes"], selection].concat());
        assert_eq!(sql.count(steps).await, 0);
    }
}

#[tokio::test]
async fn step_of_an_expired_operation_can_be_purged() {
    let (store, sql) = migrated().await;
    let scope = format!("{STEP_SCOPE_PREFIX}{} use", lose_checkout(&sql, "acc-1", "cart-1").await);
    sql.execute("SELECT oncekey.sweep(); UPDATE oncekey.idempotency_keys SET expires_at = now() WHERE route <> 'step'")
        .await;
    succeed(&store, &["records", "purge", "--scope", &scope, "--yes"]);
    assert_eq!(sql.count(STEP_RESULTS).await, 0);
}

#[tokio::test]
async fn resumable_operation_is_marked_and_cannot_become_failed() {
    let (store, sql) = migrated().await;
    sql.execute(&format!("SELECT {}", lease_call("default", "at-most-once"))).await;
    let id = lose_checkout(&sql, "acc-1", "cart-1").await;
    for (arguments, mark) in [(&["list"][..], "  resumable  "), (&["list", "--json"], r#""resumable":true"#)] {
        let listed = succeed(&store, &[&["records"], arguments].concat());
        let marked: Vec<_> = listed.lines().filter(|line| line.contains(mark)).collect();
        assert!(marked.len() == 1 && marked[0].contains("cart-1"), "{listed}");
    }
    assert!(succeed(&store, &["records", "show", &id]).contains("This operation is resumable"));

    let advice = "completed with a 4xx";
    for option in ["--dry-run", "--yes"] {
        assert_failure(&records(&store, &["resolve", &id, "--as", "failed", option]), 1, &["is resumable", advice]);
        let output = records(&store, &["resolve", "--scope", "acc-1", "--as", "failed", "--json", option]);
        let summary = stdout_json(&output);
        assert_eq!((summary["matched"].as_u64(), summary["resumable"].as_u64()), (Some(1), Some(1)), "{option}");
        assert!(stderr(&output).contains(advice) && stderr(&output).contains(&id), "{output:?}");
    }

    // The alternative works, and a correction cannot reach `failed` through it.
    let directory = scratch_dir().expect("create directory");
    let file = directory.path().join("response.json");
    std::fs::write(&file, r#"{"status": 409}"#).expect("write");
    succeed(&store, &["records", "resolve", &id, "--as", "completed", "--response", file.to_str().expect("UTF-8")]);
    assert_failure(&records(&store, &["resolve", &id, "--as", "failed", "--yes"]), 1, &["is resumable"]);
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE state = 'failed'").await, 1);
}

#[tokio::test]
async fn purge_erases_the_steps_of_only_the_operations_that_it_deletes() {
    let (store, sql) = migrated().await;
    // These take more than one batch.
    for number in 0..101 {
        lose_checkout(&sql, "acc-1", &format!("cart-{number}")).await;
    }
    let other = lose_checkout(&sql, "acc-2", "cart-1").await;
    let running = lose_checkout(&sql, "acc-1", "running").await;
    sql.execute(&format!("SELECT oncekey._resume('{running}', sha256(''), '1 hour')")).await;

    succeed(&store, &["records", "purge", "--scope", "acc-1", "--dry-run"]);
    assert_failure(&records(&store, &["purge", &running, "--yes"]), 1, &["is being executed"]);
    assert_eq!(sql.count(STEP_RESULTS).await, 103);
    succeed(&store, &["records", "purge", "--scope", "acc-1", "--yes"]);
    assert_eq!(sql.count(STEP_RESULTS).await, 2);
    let repeated = records(&store, &["purge", "--scope", "acc-1", "--yes"]);
    assert!(stderr(&repeated).contains("1 record skipped") && !stderr(&repeated).contains("No record"), "{repeated:?}");
    succeed(&store, &["records", "purge", &other, "--yes"]);
    assert_eq!(sql.count(&format!("{STEP_RESULTS} AND scope LIKE '%{running}%'")).await, 1);
    let erased = "route = 'step' AND response_body = '' AND fingerprint <> sha256('')";
    assert_eq!(sql.count(&format!("oncekey.idempotency_keys WHERE {erased}")).await, 102);
}

#[tokio::test]
async fn purge_scans_for_steps_once_and_only_if_a_record_is_resumable() {
    let (store, sql) = migrated().await;
    let claims = |scope: &str, count: u32, options: &str| {
        let claim = format!("oncekey.claim('{scope}', n::text, sha256(''), lease => '1 hour'{options})");
        format!("SELECT FROM generate_series(1, {count}) AS n, {claim}")
    };
    sql.execute(&claims("plain", 250, "")).await;
    sql.execute(&claims("resumable", 250, ", resumable => true")).await;
    // With few records, PostgreSQL would prefer a scan to any index.
    sql.execute(&format!(
        "{END_LEASES}; SELECT oncekey.sweep();
         INSERT INTO oncekey.idempotency_keys
         SELECT (jsonb_populate_record(k, jsonb_build_object('id', gen_random_uuid(), 'scope', 'other', 'claim_no', -n))).*
         FROM oncekey.idempotency_keys AS k, generate_series(1, 40) AS n;
         ANALYZE oncekey.idempotency_keys"
    ))
    .await;
    sql.execute("SELECT pg_stat_force_next_flush()").await;

    let statistics = "pg_stat_user_tables WHERE relname = 'idempotency_keys'";
    for (scope, deleted, expected) in [("plain", 250, 0), ("resumable", 500, 1)] {
        let select = format!("SELECT seq_scan FROM {statistics}");
        let scans = async || sql.client.query_one(&select, &[]).await.expect("count").get::<_, i64>(0);
        let before = scans().await;
        succeed(&store, &["records", "purge", "--scope", scope, "--yes"]);
        sql.wait_for_any(&format!("{statistics} AND n_tup_del = {deleted}")).await;
        assert_eq!(scans().await - before, expected, "{scope}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn purge_erases_the_steps_that_the_python_package_has_saved() {
    let (store, sql) = migrated().await;
    let application = Example::ResumableFastApi.start(&store).await;
    let client = Client::new(application.address);
    assert_eq!(client.call(&order("/orders", "cart-1")).await.expect("response").status, 201);
    sql.wait_for_any("oncekey.idempotency_keys WHERE idempotency_key = 'cart-1' AND state = 'completed'").await;
    let results = "oncekey.idempotency_keys WHERE response_body <> ''";
    assert_eq!(sql.count(results).await, 2);
    succeed(&store, &["records", "purge", "--all", "--yes"]);
    assert_eq!((sql.count(results).await, sql.count("oncekey.idempotency_keys").await), (0, 1));
}

#[tokio::test]
#[ignore = "slow"]
async fn gateways_retries_finish_the_order_of_a_crashed_resumable_route() {
    let (store, sql) = migrated().await;
    let address = free_address().expect("allocate port");
    let start = || Example::ResumableFastApi.start_at(address, &store, &[("LEASE_SECONDS", "3600")]);
    let application = start().await;
    let gateway = Gateway::start(&format!("http://{address}"), "[defaults]\non_unknown = 'retry'").await;
    let request = order("/orders", "cart-1");

    let blocker = Sql::connect(&store).await;
    blocker.execute("BEGIN; LOCK TABLE orders").await;
    let first = gateway.send_in_background(&request);
    sql.wait_for_any("pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'").await;
    drop(application);
    assert_eq!(first.await.problem(), Some("outcome-unknown"));
    blocker.execute("ROLLBACK").await;

    // Make the dead attempt older than `duplicate_wait`, so that the application rejects each retry at once.
    sql.execute("UPDATE oncekey.idempotency_keys SET started_at = started_at - interval '1 minute'").await;
    let _application = start().await;
    for _ in 0..10 {
        assert_eq!(gateway.send(&request).await.status, 503);
    }
    sql.execute(END_LEASES).await;
    assert_eq!((gateway.send(&request).await.status.as_u16(), sql.count("orders").await), (201, 1));
}
