//! Results and exit codes of `oncekey check`, which must have no side effects.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Output;

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CountingUpstream, PostgresServer, free_address, scratch_dir};
use serde::Deserialize;

use crate::command::{ANY_STORE, EXIT_UNAVAILABLE, EXIT_USAGE, SCOPE, oncekey, stderr};
use crate::gateway::harness::{order, serve_in, setup};
use crate::server;
use crate::server::blocking;

async fn check(arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    let mut command = oncekey();
    command.arg("check").args(arguments).envs([SCOPE, ANY_STORE]).envs(environment.iter().copied());
    blocking(move || command.output()).await.expect("run oncekey")
}

/// The output of `oncekey check --json`.
#[derive(Debug, Deserialize)]
struct Report {
    checks: Vec<Check>,
}

#[derive(Debug, Deserialize)]
struct Check {
    #[serde(rename = "check")]
    name: String,
    /// `ok`, `warning` or `failed`.
    result: String,
    found: String,
    hint: Option<String>,
}

impl Report {
    fn parse(output: &Output) -> Self {
        let report: Self = serde_json::from_slice(&output.stdout).expect("JSON");
        for check in report.checks.iter().filter(|check| check.result == "failed") {
            assert!(check.hint.is_some(), "failed check should have a hint: {check:?}");
        }
        report
    }

    /// Returns the first check with this name.
    fn get(&self, name: &str) -> &Check {
        self.checks.iter().find(|check| check.name == name).expect(name)
    }

    /// Returns whether a check with this result mentions `text`.
    fn mentions(&self, result: &str, text: &str) -> bool {
        self.checks.iter().any(|check| check.result == result && check.found.contains(text))
    }
}

/// Returns the contents of each file in `directory`, by name.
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
    let report = Report::parse(&output);
    for name in ["configuration", "admin token", "permissions", "store", "guarantee", "upstream"] {
        assert_eq!(report.get(name).result.as_str(), "ok", "{name}: {report:?}");
    }
    assert!(!String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).contains("secret-marker"));
    assert_eq!(contents(directory.path()), before);
    assert_eq!(upstream.total(), 1, "check should not send requests");
}

#[tokio::test]
async fn shadow_routes_alone_guarantee_nothing() {
    let shadow = "[[route]]\npath = '/orders'\nmode = 'shadow'\nmin_guarantee = 'at_most_once'\n";
    for (other_route, level) in [("", "best_effort"), ("[[route]]\n", "at_most_once")] {
        let (upstream, gateway) = setup(&[shadow, other_route].concat()).await;
        let output = gateway.run_cli_with_env(&[], &["check", "--json", "--upstream", &upstream.url()]);
        let report = Report::parse(&output);
        assert!(report.mentions("ok", &format!("weakest route: {level}")), "{report:?}");
        assert!(report.mentions("warning", "route /orders is in shadow mode, and protects nothing"), "{report:?}");
        assert_eq!(gateway.stats().await["guarantee"], level);
    }
}

#[tokio::test]
async fn missing_store_is_reported_not_created() {
    let upstream = CountingUpstream::start().await;
    let directory = scratch_dir().expect("create directory");
    let url = format!("sqlite:{}", directory.path().join("new.db").display());
    let arguments = ["--json", "--upstream", &upstream.url(), "--store", &url];
    let first = check(&arguments, &[]).await;
    assert_eq!(first.status.code(), Some(0), "{first:?}");
    assert_eq!(Report::parse(&first).get("store").result.as_str(), "warning");
    let manual = check(&arguments, &[("ONCEKEY_AUTO_MIGRATE", "false")]).await;
    assert_eq!(manual.status.code(), Some(EXIT_UNAVAILABLE), "{manual:?}");
    assert!(contents(directory.path()).is_empty());
}

#[tokio::test]
async fn config_error_takes_precedence_over_unavailable() {
    let directory = scratch_dir().expect("create directory");
    let url = format!("sqlite:{}", directory.path().join("new.db").display());
    let upstream = format!("http://{}", free_address().expect("allocate port"));
    let unavailable = check(&["--upstream", &upstream, "--store", &url], &[]).await;
    let text = String::from_utf8_lossy(&unavailable.stdout).into_owned();
    assert_eq!(unavailable.status.code(), Some(EXIT_UNAVAILABLE), "{unavailable:?}");
    assert!(text.lines().any(|line| line.starts_with("FAILED") && line.contains("upstream")), "{text}");
    assert!(text.lines().any(|line| line.trim_start().starts_with("hint: start the upstream")), "{text}");
    assert!(stderr(&unavailable).contains("1 of "), "{unavailable:?}");

    // The configuration refers to a missing secret.
    let file = directory.path().join("oncekey.toml");
    fs::write(&file, "[admin]\ntoken = \"env:NOT_THERE\"\n").expect("write file");
    let arguments = ["--json", "--config", file.to_str().expect("string"), "--upstream", &upstream, "--store", &url];
    let missing_secret = check(&arguments, &[]).await;
    assert_eq!(missing_secret.status.code(), Some(EXIT_USAGE), "{missing_secret:?}");
    let report = Report::parse(&missing_secret);
    assert_eq!(report.get("admin token").result.as_str(), "failed");
    assert_eq!(report.get("upstream").result.as_str(), "failed");

    // The read-only and read-write tokens are the same.
    fs::write(&file, "[admin]\ntoken = \"env:ONE\"\nread_token = \"env:ONE\"\n").expect("write file");
    let same = check(&arguments, &[("ONE", "a-token-of-sixteen-or-more")]).await;
    assert_eq!(same.status.code(), Some(EXIT_USAGE), "{same:?}");
    assert_eq!(Report::parse(&same).get("admin token").result.as_str(), "failed", "{same:?}");

    fs::write(&file, "lisen = \"127.0.0.1:1\"\n").expect("write file");
    let invalid = check(&arguments, &[]).await;
    assert_eq!(invalid.status.code(), Some(EXIT_USAGE), "{invalid:?}");
    assert!(Report::parse(&invalid).get("configuration").found.contains("oncekey.toml:1"), "{invalid:?}");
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
    let report = Report::parse(&first);
    assert_eq!(report.get("store").result.as_str(), "warning", "{report:?}");
    assert_eq!(report.get("clock").result.as_str(), "ok", "{report:?}");
    let assert_no_table =
        "DO $$ BEGIN IF to_regclass('oncekey.oncekey_schema') IS NOT NULL THEN RAISE 'a table'; END IF; END $$";
    POSTGRES_15.execute(&database, assert_no_table).await.expect("check should not create tables");
    assert_eq!(run(&url, &[("ONCEKEY_AUTO_MIGRATE", "false")]).await.status.code(), Some(EXIT_UNAVAILABLE));

    let migrated = oncekey().args(["migrate", "--store", &url]).output().expect("run oncekey");
    assert!(migrated.status.success());
    let ready = run(&url, &[]).await;
    assert_eq!((ready.status.code(), Report::parse(&ready).get("store").result.as_str()), (Some(0), "ok"), "{ready:?}");

    // A role that lacks a privilege fails the check, which names that privilege.
    let role = format!("restricted_{database}");
    let create_role = format!(
        "CREATE ROLE {role} LOGIN; GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA oncekey TO {role}; \
         GRANT USAGE ON SCHEMA oncekey TO {role}; GRANT USAGE ON ALL SEQUENCES IN SCHEMA oncekey TO {role}"
    );
    POSTGRES_15.execute(&database, &create_role).await.expect("create role");
    let restricted = run(&url.replacen("postgres@", &format!("{role}@"), 1), &[]).await;
    assert_eq!(restricted.status.code(), Some(EXIT_USAGE), "{restricted:?}");
    let report = Report::parse(&restricted);
    let Check { result, found: detail, .. } = report.get("permissions");
    assert_eq!(result, "failed");
    assert!(detail.contains("DELETE on idempotency_keys") && !detail.contains("INSERT"), "{detail}");
    let drop_role = format!("DROP OWNED BY {role}; DROP ROLE {role}");
    POSTGRES_15.execute(&database, &drop_role).await.expect("drop role");

    let unavailable = run(&PostgresServer::url_at(free_address().expect("allocate port"), "orders"), &[]).await;
    assert_eq!(unavailable.status.code(), Some(EXIT_UNAVAILABLE), "{unavailable:?}");
}

/// Asserts that `check` reports `expected` as a failure and that `serve` also fails.
async fn assert_check_and_serve_fail(arguments: &[&str], environment: &[(&str, &str)], expected: &str) {
    let upstream = CountingUpstream::start().await;
    let output = check(&[&["--json", "--upstream", &upstream.url()], arguments].concat(), environment).await;
    let report = Report::parse(&output);
    assert!(report.mentions("failed", expected), "{report:?}");
    let directory = scratch_dir().expect("create directory");
    assert!(!output.status.success() && !serve_in(directory.path(), "", arguments, environment).status.success());
}

#[tokio::test]
async fn fails_when_serve_would_before_the_first_start() {
    let require = ("ONCEKEY_MIN_GUARANTEE", "at_most_once");
    assert_check_and_serve_fail(&["--store", "memory:"], &[require], "min_guarantee").await;
    assert_check_and_serve_fail(&["--store", "memory:", "--admin", "192.0.2.1:9"], &[], "cannot listen").await;
    assert_check_and_serve_fail(&["--store", "memory:"], &[("OTEL_EXPORTER_OTLP_ENDPOINT", "not a URL")], "OTEL_")
        .await;
    let url = POSTGRES_15.url(&server::database().await);
    assert_check_and_serve_fail(
        &["--store", &url],
        &[require, ("ONCEKEY_ASSUME_GUARANTEE", "best_effort")],
        "min_guarantee",
    )
    .await;
    assert_check_and_serve_fail(
        &["--store", &url, "--redis-lock", "rediss://cache?tls_ca=/absent.pem"],
        &[],
        "absent.pem",
    )
    .await;
}

#[tokio::test]
async fn fails_when_postgres_role_cannot_serve_and_warns_about_shared_tables() {
    let database = server::database().await;
    let role = format!("gateway_{database}");
    let execute = async |sql: &str| POSTGRES_15.execute(&database, &sql.replace("GATEWAY", &role)).await.expect(sql);
    let migrate = |url: &str| assert!(oncekey().args(["migrate", "--store", url]).status().expect("run").success());
    let owner_url = format!("{}?oncekey_schema=private", POSTGRES_15.url(&database));
    let url = format!("{owner_url}&user={role}");
    let store = ["--store", &url];

    // Grant the missing privileges one at a time. `GATEWAY` stands for the role's name.
    execute("CREATE ROLE GATEWAY LOGIN").await;
    assert_check_and_serve_fail(&store, &[], "to create the schema private").await;
    execute("CREATE SCHEMA private").await;
    assert_check_and_serve_fail(&store, &[], "CREATE on schema private").await;
    migrate(&owner_url);
    execute("GRANT ALL ON ALL TABLES IN SCHEMA private TO GATEWAY").await;
    execute("GRANT ALL ON ALL SEQUENCES IN SCHEMA private TO GATEWAY").await;
    assert_check_and_serve_fail(&store, &[], "USAGE on schema private").await;
    execute("GRANT USAGE ON SCHEMA private TO GATEWAY").await;

    // These warnings appear once other roles can read the tables, a second schema has tables too, and
    // the server's settings are hidden.
    let upstream = CountingUpstream::start().await;
    let has_warnings = async || {
        let output = check(&["--json", "--upstream", &upstream.url(), "--store", &url], &[]).await;
        assert!(output.status.success(), "{output:?}");
        let report = Report::parse(&output);
        ["tables: PUBLIC", "tables: oncekey", "`fsync` cannot be read"].map(|text| report.mentions("warning", text))
    };
    assert_eq!(has_warnings().await, [false; 3]);
    execute("GRANT SELECT ON private.idempotency_keys TO PUBLIC; REVOKE SELECT ON pg_settings FROM PUBLIC").await;
    migrate(&POSTGRES_15.url(&database));
    assert_eq!(has_warnings().await, [true; 3]);

    for (change, expected) in [
        ("ALTER TABLE private.idempotency_nodes ENABLE ROW LEVEL SECURITY", "row security"),
        ("DROP TABLE private.idempotency_nodes CASCADE", "the table idempotency_nodes"),
        (
            "CREATE OR REPLACE VIEW private.oncekey_schema AS \
             SELECT 99 AS version, 99 AS oldest_supported_version, NULL AS copy_marker",
            "is not backward compatible",
        ),
    ] {
        execute(change).await;
        assert_check_and_serve_fail(&store, &[], expected).await;
    }
}
