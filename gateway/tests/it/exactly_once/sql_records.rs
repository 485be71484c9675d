//! The operator's commands on records that applications made with `oncekey.claim`.

use oncekey_core::Key;
use oncekey_testkit::{CountingUpstream, scratch_dir};

use super::{Sql, order};
use crate::command::{EXIT_USAGE, assert_failure, guide_block, run, run_script, stdout, stdout_json};
use crate::gateway::harness::Gateway;
use crate::server::postgres_url;

const CLAIM: &str = "oncekey.claim('acc-1', 'order-1', sha256('order'), route => '/orders')";

pub(super) fn succeed(store: &str, arguments: &[&str]) -> String {
    let output = run(&[arguments, &["--store", store]].concat());
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    stdout(&output).to_owned()
}

#[tokio::test]
async fn records_can_be_listed_shown_and_purged() {
    let source = postgres_url().await;
    let sql = Sql::connect(&source).await;
    sql.execute(&succeed(&source, &["migrate", "--print-sql"])).await;
    sql.execute(&format!("SELECT oncekey.complete_text(claim, 201, '{{}}', 'the order') FROM {CLAIM}")).await;
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let listed = succeed(&source, &["records", "list"]);
    assert!(words(&listed).ends_with("201 - - /orders acc-1 order-1"), "{listed}");
    let shown = succeed(&source, &["records", "show", "--scope", "acc-1", "--key", "order-1"]);
    assert!(shown.contains("sql") && shown.contains("completed") && shown.contains("/orders"), "{shown}");
    assert!(words(&shown).contains("attempts - replays -"), "{shown}");

    succeed(&source, &["records", "purge", "--scope", "acc-1", "--key", "order-1", "--yes"]);
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 0);
}

/// Claims and completes a key in one transaction. `arguments` are those of `oncekey.claim`.
async fn complete(sql: &Sql, arguments: &str) {
    sql.execute(&format!("SELECT oncekey.complete_text(claim, 201, '{{}}', '1') FROM oncekey.claim({arguments})"))
        .await;
}

#[tokio::test]
async fn copy_refuses_a_source_until_its_records_of_a_library_have_expired() {
    let ((source, sql), destination) = (migrated().await, postgres_url().await);
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::on_store(&source, &upstream.url(), "").await;
    gateway.send(&order("/orders", "order-1")).await;
    gateway.stop().await;
    complete(&sql, "'[once] billing', '7', sha256(''), namespace => 'workers'").await;
    let copy = || run(&["copy", "--from", &source, "--to", &destination, "--json"]);

    assert_failure(&copy(), EXIT_USAGE, &["`workers`", "PostgreSQL's own tools", "Nothing was changed"]);
    let copied = Sql::connect(&destination).await;
    assert_eq!(sql.count("oncekey.idempotency_copy").await, 0);
    assert_eq!(copied.count("pg_namespace WHERE nspname = 'oncekey'").await, 0);

    sql.execute("UPDATE oncekey.idempotency_keys SET expires_at = now() WHERE namespace = 'workers'").await;
    assert_eq!(stdout_json(&copy())["records"], 1);
}

#[tokio::test]
async fn copy_fills_a_database_that_a_library_uses() {
    let ((store, sql), upstream) = (migrated().await, CountingUpstream::start().await);
    let directory = scratch_dir().expect("create directory");
    let file = format!("sqlite:{}", directory.path().join("keys.db").display());
    let gateway = Gateway::on_store(&file, &upstream.url(), "").await;
    gateway.send(&order("/orders", "order-1")).await;
    gateway.stop().await;
    let copy = || run(&["copy", "--from", &file, "--to", &store]);

    complete(&sql, "'[once] billing', '7', sha256('')").await;
    lease(&sql, "order-2").await;
    assert_failure(&copy(), 1, &["holds a lease"]);
    sql.execute(&format!("{END_LEASES} WHERE state = 'processing'")).await;
    assert!(copy().status.success());
    let gateway = Gateway::on_store(&store, &upstream.url(), "").await;
    assert!(gateway.send(&order("/orders", "order-1")).await.is_replay());
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE scope_source = 'sql'").await, 2);
}

#[tokio::test]
async fn purge_by_filter_needs_a_scope() {
    let (store, sql) = migrated().await;
    complete(&sql, "'[once] billing', '7', sha256(''), ttl => '36000 days', route => 'once'").await;
    sql.execute("UPDATE oncekey.idempotency_keys SET started_at = now() - interval '8 days'").await;
    let filters: [&[&str]; 5] = [
        &["--older-than", "7d"],
        &["--state", "completed"],
        &["--key", "7"],
        &["--route", "once"],
        &["--scope-source", "sql", "--older-than", "7d"],
    ];
    for filter in filters {
        for option in ["--dry-run", "--yes"] {
            let output = run(&[&["records", "purge", option, "--store", &store], filter].concat());
            assert_failure(&output, EXIT_USAGE, &["must name a scope", "admin.md#purge-a-list-of-records"]);
        }
    }
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 1);
    succeed(&store, &["records", "purge", "--scope", "[once] billing", "--older-than", "7d", "--yes"]);
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 0);
}

#[tokio::test]
async fn guides_commands_purge_the_finished_records_of_one_route() {
    let (store, sql) = migrated().await;
    for (scope, route) in [("acc-1", "/orders"), ("acc-2", "/orders"), ("acc-3", "/refunds")] {
        complete(&sql, &format!("'{scope}', 'k', sha256(''), route => '{route}'")).await;
    }
    let directory = scratch_dir().expect("create directory");
    let commands = guide_block("operations/admin.md", "Purge a list of records", "sh");
    let script = format!("cd '{}'\n{commands}", directory.path().display());
    run_script(&script, &[("ONCEKEY_STORE", &store)]);
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE route = '/orders'").await, 0);
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 1);

    record_value_and_202(&sql).await;
    run_script(&format!("{} || true", script.trim_end()), &[("ONCEKEY_STORE", &store)]);
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE route = '/orders'").await, 1);
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE idempotency_key = 'pending'").await, 1);
}

#[tokio::test]
async fn key_of_once_that_looks_like_a_hash_is_found_by_its_text() {
    let (store, sql) = migrated().await;
    // `once` stores the hash of this key, whereas a request's record has the key itself.
    let (key, hash) = ("sha256:9f86d0", Key::hash_of("sha256:9f86d0"));
    let hash_of_hash = Key::hash_of(hash.as_str());
    for (scope, stored) in [
        ("[once] images", hash.as_str()),
        ("[once] images", hash_of_hash.as_str()),
        ("acc-1", key),
        ("acc-2", hash.as_str()),
    ] {
        complete(&sql, &format!("'{scope}', '{stored}', sha256('')")).await;
    }
    let listed = succeed(&store, &["records", "list", "--key", key]);
    assert!(listed.lines().count() == 3 && listed.contains("acc-1") && listed.contains(hash.as_str()), "{listed}");
    assert!(!listed.contains("acc-2"), "{listed}");
    for text in [key, hash.as_str()] {
        assert!(
            succeed(&store, &["records", "show", "--scope", "[once] images", "--key", text]).contains(hash.as_str())
        );
    }
    succeed(&store, &["records", "purge", "--scope", "[once] images", "--key", key, "--yes"]);
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 3);
    assert!(succeed(&store, &["records", "audit", "--json", "--key", key]).contains(hash.as_str()));
}

#[test]
fn empty_key_is_not_taken_for_free_text() {
    for scope in [&[][..], &["--scope", "acc-1"]] {
        let output = run(&[&["records", "purge", "--key", "", "--store", "memory:"], scope].concat());
        assert_failure(&output, EXIT_USAGE, &["no record has an empty key"]);
    }
}

#[tokio::test]
async fn show_explains_an_open_transaction_and_invents_no_counts() {
    let (store, sql) = migrated().await;
    sql.execute(&format!("BEGIN; SELECT oncekey.complete_text(claim, 201, '{{}}', 'the order') FROM {CLAIM}")).await;
    let show = ["records", "show", "--scope", "acc-1", "--key", "order-1", "--json"];
    assert_failure(&run(&[&show[..], &["--store", &store]].concat()), 1, &["no record while it runs"]);
    sql.execute("COMMIT").await;
    let shown = succeed(&store, &show);
    assert!(shown.contains(r#""attempts":null,"replays":null"#), "{shown}");
}

#[tokio::test]
async fn show_explains_an_attempt_that_rolled_back() {
    let (store, sql) = migrated().await;
    sql.execute("BEGIN").await;
    let claimed = sql.client.query_one(&format!("SELECT operation_id::text FROM {CLAIM}"), &[]).await.expect("claim");
    sql.execute("ROLLBACK").await;
    assert_failure(&run(&["records", "show", claimed.get(0), "--store", &store]), 1, &["if it rolls back"]);
    let by_key = run(&["records", "show", "--scope", "acc-1", "--key", "order-1", "--store", &store]);
    assert_failure(&by_key, 1, &["if it rolls back", claimed.get(0)]);
}

#[tokio::test]
async fn guides_query_finds_the_transaction_of_one_operation() {
    let (store, sql) = migrated().await;
    let query = guide_block("operations/admin.md", "\"My order is stuck\"", "sql");
    let mut open = Vec::new();
    // Half of the locks have a negative key, so try several.
    for key in ["a", "b", "c", "d", "e", "f"] {
        let application = Sql::connect(&store).await;
        application.execute("BEGIN").await;
        let claim = format!("SELECT operation_id::text, pg_backend_pid() FROM {}", CLAIM.replace("order-1", key));
        let claimed = application.client.query_one(&claim, &[]).await.expect("claim");
        let found = sql.client.query_one(&query.replace("ID", claimed.get(0)), &[]).await.expect("one row");
        assert_eq!(found.get::<_, i32>(0), claimed.get::<_, i32>(1));
        open.push(application);
    }
}

#[tokio::test]
async fn guides_command_purges_the_record_of_a_consumer() {
    let (store, sql) = migrated().await;
    let claim = "oncekey.claim('[once] billing', '7', sha256(''))";
    sql.execute(&format!("SELECT oncekey.complete_text(claim, 200, '{{}}', '1') FROM {claim}")).await;
    let command = guide_block("operations/admin.md", "Records of the libraries", "sh");
    for (command, left) in [(command.replace("[once] ", ""), 1), (command, 0)] {
        let words = shlex::split(&command.replace("$DATABASE_URL", &store)).expect("a command");
        run(&words[1..].iter().map(String::as_str).chain(["--yes"]).collect::<Vec<_>>());
        assert_eq!(sql.count("oncekey.idempotency_keys").await, left, "{command}");
    }
}

/// Records a value of `run_then` under the key `pending`, and an ordinary 202 under `accepted`. Returns their IDs.
pub(super) async fn record_value_and_202(sql: &Sql) -> [String; 2] {
    let record = async |key: &str, headers: &str| {
        let claim = CLAIM.replace("order-1", key);
        let complete = format!("oncekey._complete_raw(operation_id, NULL, 202, {headers}, '7')");
        let select = format!("SELECT operation_id::text, {complete} FROM {claim}");
        sql.client.query_one(&select, &[]).await.expect("record").get(0)
    };
    [record("pending", r"concat('oncekey-value:', gen_random_uuid(), E'\n')").await, record("accepted", "''").await]
}

#[tokio::test]
async fn value_of_run_then_is_not_shown_as_an_outcome() {
    let (store, sql) = migrated().await;
    record_value_and_202(&sql).await;
    let shown = succeed(&store, &["records", "show", "--scope", "acc-1", "--key", "pending"]);
    assert!(shown.contains("response_status  unfinished"), "{shown}");
    assert!(shown.contains("no final response") && !shown.contains("outcome was recorded"), "{shown}");
    for (arguments, mark) in [(&[][..], "unfinished"), (&["--json"], r#""unfinished":true"#)] {
        let listed = succeed(&store, &[&["records", "list"], arguments].concat());
        let marked: Vec<_> = listed.lines().filter(|line| line.contains(mark)).collect();
        assert!(marked.len() == 1 && marked[0].contains("pending") && listed.contains("accepted"), "{listed}");
    }
}

#[tokio::test]
async fn purging_a_value_of_run_then_requires_confirmation() {
    let (store, sql) = migrated().await;
    let [value, accepted] = record_value_and_202(&sql).await;
    let purge = |arguments: &[&str]| run(&[&["records", "purge", "--store", &store], arguments].concat());
    assert_failure(&purge(&[&value]), EXIT_USAGE, &["has no final response", "--yes"]);
    let counted = "including 1 unfinished operation of run_then";
    assert_failure(&purge(&["--scope", "acc-1"]), EXIT_USAGE, &["Purge 2 records", counted]);
    for selection in ["--all", &value] {
        let dry_run = purge(&[selection, "--dry-run", "--json"]);
        assert!(String::from_utf8_lossy(&dry_run.stderr).contains(counted), "{dry_run:?}");
        assert!(stdout(&dry_run).contains(r#""unfinished":1"#), "{dry_run:?}");
    }
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 2);
    assert!(purge(&[&accepted]).status.success() && purge(&[&value, "--yes"]).status.success());
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 0);
}

/// Returns a call that claims `key` with a lease.
pub(super) fn lease_call(namespace: &str, key: &str) -> String {
    format!("oncekey.claim('acc-1', '{key}', sha256('order'), namespace => '{namespace}', lease => '1 hour')")
}

/// Moves the deadline of every claim into the past.
pub(super) const END_LEASES: &str = "UPDATE oncekey.idempotency_keys SET deadline = now()";

/// Claims `key` with a lease, and returns the operation ID and the claim.
async fn lease(sql: &Sql, key: &str) -> (String, String) {
    let query = format!("SELECT operation_id::text, claim FROM {}", lease_call("default", key));
    let row = sql.client.query_one(&query, &[]).await.expect("claim");
    (row.get(0), row.get(1))
}

pub(super) async fn migrated() -> (String, Sql) {
    let store = postgres_url().await;
    succeed(&store, &["migrate"]);
    let sql = Sql::connect(&store).await;
    (store, sql)
}

#[tokio::test]
async fn claim_with_a_lease_is_protected_until_its_deadline() {
    let (store, sql) = migrated().await;
    let (id, _) = lease(&sql, "order-1").await;
    let is_listed_as = |state| succeed(&store, &["records", "list", "--state", state]).contains("order-1");

    succeed(&store, &["sweep"]);
    assert_eq!((is_listed_as("processing"), is_listed_as("unknown")), (true, false));
    assert!(succeed(&store, &["records", "show", &id]).contains("Claimed by the application"));
    for command in [&["records", "purge", &id, "--yes"][..], &["records", "resolve", &id, "--as", "failed"]] {
        assert_eq!(run(&[command, &["--store", &store]].concat()).status.code(), Some(1), "{command:?}");
    }

    sql.execute(END_LEASES).await;
    assert_eq!((is_listed_as("processing"), is_listed_as("unknown")), (false, true));
    succeed(&store, &["records", "purge", &id, "--yes"]);
}

#[tokio::test]
async fn resolution_decides_what_retries_and_the_late_holder_get() {
    let (store, sql) = migrated().await;
    let directory = scratch_dir().expect("create directory");
    let file = directory.path().join("response.json");
    std::fs::write(&file, r#"{"status": 201, "headers": {"X-Name": "%C3%A9"}, "body": "resolved"}"#).expect("write");
    let completed = ["completed", "--response", file.to_str().expect("UTF-8")];

    // Each row has the resolution, what a retry gets, and whether the holder can still complete afterwards.
    for (key, resolution, retry, is_accepted) in [
        ("completed", &completed[..], Some("body = 'resolved' AND headers ->> 'x-name' = '%C3%A9'"), false),
        ("retried", &["failed"], Some("result = 'claimed'"), false),
        ("not-retried", &["failed"], None, true),
    ] {
        let (id, claim) = lease(&sql, key).await;
        sql.execute(END_LEASES).await;
        succeed(&store, &[&["records", "resolve", &id, "--as"], resolution].concat());
        if let Some(retry) = retry {
            assert_eq!(sql.count(&format!("{} WHERE {retry}", lease_call("default", key))).await, 1, "{key}");
        }
        let late = format!("oncekey.finish('{claim}', 'completed', 201, '{{}}', 'late') WHERE finish");
        assert_eq!(sql.count(&late).await, i64::from(is_accepted), "{key}");
    }
}

#[tokio::test]
async fn stats_claim_no_level_for_an_application_without_a_gateway() {
    let (store, _sql) = migrated().await;
    let stats = succeed(&store, &["stats"]);
    assert!(stats.contains("\ndurability  ") && !stats.contains("at_most_once"), "{stats}");
}

#[tokio::test]
async fn key_that_is_free_text_is_found_as_it_was_sent() {
    let (store, sql) = migrated().await;
    let hash = "'sha256:text:' || encode(sha256('INV 2027/1'), 'hex')";
    for scope in ["acc-1", "acc-2"] {
        let claim = format!("oncekey.claim('{scope}', {hash}, sha256(''))");
        sql.execute(&format!("SELECT oncekey.complete_text(claim, 201, '{{}}', '') FROM {claim}")).await;
    }
    let stored: String = sql.client.query_one(&format!("SELECT {hash}"), &[]).await.expect("hash").get(0);
    for key in ["INV 2027/1", &stored] {
        assert!(succeed(&store, &["records", "show", "--scope", "acc-1", "--key", key]).contains(&stored));
        assert_eq!(succeed(&store, &["records", "list", "--key", key]).matches(&stored).count(), 2);
        assert_failure(
            &run(&["records", "resolve", "--as", "failed", "--key", key, "--yes", "--store", &store]),
            EXIT_USAGE,
            &["select a scope too"],
        );
    }
    succeed(&store, &["records", "purge", "--scope", "acc-1", "--key", "INV 2027/1", "--yes"]);
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE scope = 'acc-2'").await, 1);
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 1);
    assert!(succeed(&store, &["records", "audit", "--key", "INV 2027/1"]).contains("purge"));
}

#[tokio::test]
async fn search_and_change_by_scope_name_the_source() {
    let (store, sql) = migrated().await;
    lease(&sql, "order-1").await;
    sql.execute(END_LEASES).await;
    let listed = succeed(&store, &["records", "list", "--scope", "acc-1"]);
    assert_eq!(listed.lines().filter_map(|line| line.rsplit(' ').next()).collect::<Vec<_>>(), ["SOURCE", "sql"]);
    let purge = run(&["records", "purge", "--scope", "acc-1", "--store", &store]);
    assert_failure(&purge, EXIT_USAGE, &["Purge 1 record (scope source: sql)"]);
}
