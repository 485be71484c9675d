//! Results and exit codes of `oncekey check`, which must have no side effects.
//!
//! In the JSON report, the check `promise` covers the guarantee level and `store rights` covers
//! permissions.
//!
//! Exit code 64 means invalid arguments or configuration, and 69 an unavailable service.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Output;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CountingUpstream, PostgresServer, free_address, scratch_dir};
use serde_json::Value;

use super::harness::{order, serve_in, setup};
use crate::command::{oncekey, stderr};
use crate::server;
use crate::server::blocking;

async fn check(arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    let mut command = oncekey();
    command.arg("check").args(arguments).envs(environment.iter().copied());
    blocking(move || command.output()).await.expect("run oncekey")
}

/// Parses the output into `(check, result, detail)` tuples.
fn parse_checks(output: &Output) -> Vec<(String, String, String)> {
    let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let text = |line: &Value, name: &str| line[name].as_str().expect(name).to_owned();
    let lines = report["checks"].as_array().expect("array");
    for line in lines.iter().filter(|line| line["result"] == "failed") {
        assert!(line["hint"].is_string(), "failed check should have a hint: {line}");
    }
    lines.iter().map(|line| (text(line, "check"), text(line, "result"), text(line, "found"))).collect()
}

/// Returns the `(result, detail)` of each check with the given name.
fn results<'a>(checks: &'a [(String, String, String)], check: &str) -> Vec<(&'a str, &'a str)> {
    let matching = checks.iter().filter(|(name, ..)| name == check);
    matching.map(|(_, result, detail)| (result.as_str(), detail.as_str())).collect()
}

fn contents(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let files = fs::read_dir(directory).expect("list directory").map(|file| file.expect("read file"));
    files.map(|file| (file.file_name().into_string().expect("string"), fs::read(file.path()).expect("read"))).collect()
}

#[tokio::test]
async fn valid_setup_passes_without_modifying_store() {
    let (upstream, gateway) = setup("").await;
    let directory = scratch_dir().expect("create directory");
    gateway.send(&order("k")).await;
    let store = directory.path().join("copy.db");
    assert!(gateway.run_cli(&["stats"]).status.success());
    let original = gateway.store_file().to_owned();
    // Check the live store, then an offline copy.
    let url = format!("sqlite:{}", original.display());
    let live = check(&["--upstream", &upstream.url(), "--store", &url], &[]).await;
    assert_eq!(live.status.code(), Some(0), "{live:?}");
    fs::copy(&original, &store).expect("copy file");
    drop(gateway);

    let before = contents(directory.path());
    let url = format!("sqlite:{}", store.display());
    let token = [("ONCEKEY_ADMIN_TOKEN", "admin-token-with-secret-marker")];
    let output = check(&["--json", "--upstream", &upstream.url(), "--store", &url], &token).await;
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let lines = parse_checks(&output);
    for name in ["configuration", "admin token", "store rights", "store", "promise", "upstream"] {
        assert_eq!(results(&lines, name)[0].0, "ok", "{name}: {lines:?}");
    }
    assert!(!String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).contains("secret-marker"));
    assert_eq!(contents(directory.path()), before);
    assert_eq!(upstream.total(), 1, "check should not send requests");
}

#[tokio::test]
async fn missing_store_is_reported_not_created() {
    let upstream = CountingUpstream::start().await;
    let directory = scratch_dir().expect("create directory");
    let url = format!("sqlite:{}", directory.path().join("new.db").display());
    let arguments = ["--json", "--upstream", &upstream.url(), "--store", &url];
    let first = check(&arguments, &[]).await;
    assert_eq!(first.status.code(), Some(0), "{first:?}");
    assert_eq!(results(&parse_checks(&first), "store")[0].0, "warning");
    let manual = check(&arguments, &[("ONCEKEY_AUTO_MIGRATE", "false")]).await;
    assert_eq!(manual.status.code(), Some(69), "{manual:?}");
    assert!(contents(directory.path()).is_empty());
}

#[tokio::test]
async fn config_error_takes_precedence_over_unavailable() {
    let directory = scratch_dir().expect("create directory");
    let url = format!("sqlite:{}", directory.path().join("new.db").display());
    let upstream = format!("http://{}", free_address().expect("allocate port"));
    let unavailable = check(&["--upstream", &upstream, "--store", &url], &[]).await;
    let text = String::from_utf8_lossy(&unavailable.stdout).into_owned();
    assert_eq!(unavailable.status.code(), Some(69), "{unavailable:?}");
    assert!(text.lines().any(|line| line.starts_with("FAILED") && line.contains("upstream")), "{text}");
    assert!(text.lines().any(|line| line.trim_start().starts_with("hint: start the upstream")), "{text}");
    assert!(stderr(&unavailable).contains("1 of "), "{unavailable:?}");

    // The configuration refers to a missing secret.
    let file = directory.path().join("oncekey.toml");
    fs::write(&file, "[admin]\ntoken = \"env:NOT_THERE\"\n").expect("write file");
    let arguments = ["--json", "--config", file.to_str().expect("string"), "--upstream", &upstream, "--store", &url];
    let both = check(&arguments, &[]).await;
    assert_eq!(both.status.code(), Some(64), "{both:?}");
    let lines = parse_checks(&both);
    assert_eq!((results(&lines, "admin token")[0].0, results(&lines, "upstream")[0].0), ("failed", "failed"));

    // The read-only and read-write tokens are the same.
    fs::write(&file, "[admin]\ntoken = \"env:ONE\"\nread_token = \"env:ONE\"\n").expect("write file");
    let same = check(&arguments, &[("ONE", "a-token-of-sixteen-or-more")]).await;
    assert_eq!(
        (same.status.code(), results(&parse_checks(&same), "admin token")[0].0),
        (Some(64), "failed"),
        "{same:?}"
    );

    fs::write(&file, "lisen = \"127.0.0.1:1\"\n").expect("write file");
    let invalid = check(&arguments, &[]).await;
    assert_eq!(invalid.status.code(), Some(64), "{invalid:?}");
    assert!(results(&parse_checks(&invalid), "configuration")[0].1.contains("oncekey.toml:1"), "{invalid:?}");
}

#[tokio::test]
async fn checks_postgres_privileges_clock_and_schema() {
    let upstream = CountingUpstream::start().await;
    let database = server::database().await;
    let run = async |url: &str, environment: &[(&str, &str)]| {
        check(&["--json", "--upstream", &upstream.url(), "--store", url], environment).await
    };
    let url = POSTGRES_15.url(&database);
    let first = run(&url, &[]).await;
    assert_eq!(first.status.code(), Some(0), "{first:?}");
    let lines = parse_checks(&first);
    assert_eq!((results(&lines, "store")[0].0, results(&lines, "clock")[0].0), ("warning", "ok"), "{lines:?}");
    let assert_no_table =
        "DO $$ BEGIN IF to_regclass('oncekey_schema') IS NOT NULL THEN RAISE 'a table'; END IF; END $$";
    POSTGRES_15.execute(&database, assert_no_table).await.expect("check should not create tables");
    assert_eq!(run(&url, &[("ONCEKEY_AUTO_MIGRATE", "false")]).await.status.code(), Some(69));

    let migrated = oncekey().args(["migrate", "--store", &url]).output().expect("run oncekey");
    assert!(migrated.status.success());
    let ready = run(&url, &[]).await;
    assert_eq!((ready.status.code(), results(&parse_checks(&ready), "store")[0].0), (Some(0), "ok"), "{ready:?}");

    let role = format!("restricted_{database}");
    let create_role = format!(
        "CREATE ROLE {role} LOGIN; GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA public TO {role}; \
         GRANT USAGE ON ALL SEQUENCES IN SCHEMA public TO {role}"
    );
    POSTGRES_15.execute(&database, &create_role).await.expect("create role");
    let restricted = run(&url.replacen("postgres@", &format!("{role}@"), 1), &[]).await;
    assert_eq!(restricted.status.code(), Some(64), "{restricted:?}");
    let lines = parse_checks(&restricted);
    let (result, detail) = results(&lines, "store rights")[0];
    assert_eq!(result, "failed");
    assert!(detail.contains("DELETE on idempotency_keys") && !detail.contains("INSERT"), "{detail}");
    let drop = format!("DROP OWNED BY {role}; DROP ROLE {role}");
    POSTGRES_15.execute(&database, &drop).await.expect("drop role");

    let unavailable = run(&PostgresServer::url_at(free_address().expect("allocate port"), "orders"), &[]).await;
    assert_eq!(unavailable.status.code(), Some(69), "{unavailable:?}");
}

/// Asserts that `check` reports `expected` as a failure and that `serve` also fails.
async fn assert_both_fail(arguments: &[&str], environment: &[(&str, &str)], expected: &str) {
    let upstream = CountingUpstream::start().await;
    let output = check(&[&["--json", "--upstream", &upstream.url()], arguments].concat(), environment).await;
    let lines = parse_checks(&output);
    assert!(lines.iter().any(|(_, result, found)| result == "failed" && found.contains(expected)), "{lines:?}");
    let directory = scratch_dir().expect("create directory");
    assert!(!output.status.success() && !serve_in(directory.path(), "", arguments, environment).status.success());
}

#[tokio::test]
async fn fails_when_serve_would_before_the_first_start() {
    let require = ("ONCEKEY_REQUIRE", "at_most_once");
    assert_both_fail(&["--store", "memory:"], &[require], "require").await;
    assert_both_fail(&["--store", "memory:", "--admin", "192.0.2.1:9"], &[], "cannot listen").await;
    assert_both_fail(&["--store", "memory:"], &[("OTEL_EXPORTER_OTLP_ENDPOINT", "not a URL")], "OTEL_").await;
    let url = POSTGRES_15.url(&server::database().await);
    assert_both_fail(&["--store", &url], &[require, ("ONCEKEY_DECLARE_FSYNC", "off")], "require").await;
    assert_both_fail(&["--store", &url, "--fast", "rediss://cache?tls_ca=/absent.pem"], &[], "absent.pem").await;
}

#[tokio::test]
async fn fails_when_postgres_role_cannot_serve_and_warns_about_shared_tables() {
    let database = server::database().await;
    let role = format!("gateway_{database}");
    let execute = async |sql: &str| POSTGRES_15.execute(&database, &sql.replace("GATEWAY", &role)).await.expect(sql);
    let migrate = |url: &str| assert!(oncekey().args(["migrate", "--store", url]).status().expect("run").success());
    let owner_url = format!("{}?options=-csearch_path%3Dprivate", POSTGRES_15.url(&database));
    let url = format!("{owner_url}&user={role}");
    let store = ["--store", &url];

    execute("CREATE ROLE GATEWAY LOGIN; CREATE SCHEMA private").await;
    assert_both_fail(&store, &[], "CREATE on").await;
    migrate(&owner_url);
    execute("GRANT ALL ON ALL TABLES IN SCHEMA private TO GATEWAY").await;
    execute("GRANT ALL ON ALL SEQUENCES IN SCHEMA private TO GATEWAY").await;
    assert_both_fail(&store, &[], "USAGE on schema private").await;
    execute("GRANT CREATE ON SCHEMA public TO GATEWAY").await;
    assert_both_fail(&["--store", &url.replace("private", "private,public")], &[], "USAGE on schema private").await;
    execute("GRANT USAGE ON SCHEMA private TO GATEWAY").await;
    assert_both_fail(&store, &[("ONCEKEY_MAX_RECORDS_PER_SCOPE", "10")], "max_records_per_scope").await;
    assert_both_fail(&store, &[("ONCEKEY_MODE", "shadow")], "shadow mode").await;

    let upstream = CountingUpstream::start().await;
    let warnings = async || {
        let output = check(&["--json", "--upstream", &upstream.url(), "--store", &url], &[]).await;
        assert!(output.status.success(), "{output:?}");
        let lines = parse_checks(&output);
        ["tables: PUBLIC", "tables: public", "`fsync` cannot be read"]
            .map(|text| lines.iter().any(|(_, result, found)| result == "warning" && found.contains(text)))
    };
    assert_eq!(warnings().await, [false; 3]);
    execute("GRANT SELECT ON private.idempotency_keys TO PUBLIC; REVOKE SELECT ON pg_settings FROM PUBLIC").await;
    migrate(&POSTGRES_15.url(&database));
    assert_eq!(warnings().await, [true; 3]);

    for (change, expected) in [
        ("ALTER TABLE private.idempotency_nodes ENABLE ROW LEVEL SECURITY", "row security"),
        ("DROP TABLE private.idempotency_nodes CASCADE", "the table idempotency_nodes"),
        ("UPDATE private.oncekey_schema SET version = version - 1", "development build"),
    ] {
        execute(change).await;
        assert_both_fail(&store, &[], expected).await;
    }
}
