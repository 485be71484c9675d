//! `oncekey dashboard`, which shows the records of the SQL interface without a gateway.

use std::net::SocketAddr;

use oncekey_testkit::{
    Client, CountingUpstream, Process, TEST_TIMEOUT, TestRequest, TestResponse, free_address, node, wait_until,
};

use super::application::Example;
use super::resumable_records::{STEP_RESULTS, lose_checkout};
use super::sql_records::{END_LEASES, lease_call, record_value_and_202};
use super::{Sql, order};
use crate::command::{
    ADMIN_TOKEN, EXIT_UNAVAILABLE, EXIT_USAGE, assert_failure, authorized, dashboard_link, guide_block, oncekey, run,
    stdout,
};
use crate::gateway::harness::{Gateway, keyed};
use crate::server::{postgres_url, start_postgres};

struct Dashboard {
    process: Process,
    address: SocketAddr,
}

impl Dashboard {
    async fn start(store: &str, host: &str, environment: &[(&str, &str)]) -> Self {
        let address = free_address().expect("allocate port");
        let mut command = oncekey();
        command
            .args(["dashboard", "--store", store])
            .envs([("ONCEKEY_NAMESPACE", "shop"), ADMIN_TOKEN])
            .envs(environment.iter().copied());
        command.args(["--admin", &format!("{host}:{}", address.port())]);
        let mut process = Process::start(&mut command).expect("start oncekey");
        process.wait_until_ready(address, "/readyz").await.expect("oncekey should become ready");
        Self { process, address }
    }

    async fn send(&self, request: TestRequest) -> TestResponse {
        Client::new(self.address).call(&authorized(&request)).await.expect("response")
    }

    async fn wait_for_metric(&self, expected: &str) {
        let is_exported = async || {
            let body = self.send(TestRequest::get("/metrics")).await.body;
            String::from_utf8_lossy(&body).lines().any(|line| line == expected).then_some(())
        };
        wait_until(expected, is_exported).await;
    }

    /// Checks that the page shows two records, and `body` as the response of `order-1`. Then purges that record.
    async fn purge_in_browser(&self, body: &str, screenshot: &str) {
        self.run_in_browser("without_gateway.cjs", &[body], screenshot).await;
    }

    /// Runs a script from `tests/browser` on the page, and asserts that it succeeds.
    async fn run_in_browser(&self, script: &str, arguments: &[&str], screenshot: &str) {
        let mut browser = node().expect("Node.js is installed");
        browser.arg(format!("{}/tests/browser/{script}", env!("CARGO_MANIFEST_DIR")));
        browser.arg(dashboard_link(self.address)).args(arguments);
        browser.arg(format!("{}/screenshots/{screenshot}.png", env!("CARGO_TARGET_TMPDIR")));
        let mut browser = Process::start(&mut browser).expect("start Node.js");
        let status = browser.wait_for_exit(TEST_TIMEOUT * 4).await.expect("process should exit");
        assert!(status.success(), "{:?}", browser.stderr().all());
    }

    /// Sends SIGTERM, asserts a successful exit and returns the log.
    async fn stop(mut self) -> String {
        self.process.terminate().expect("SIGTERM");
        let status = self.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit");
        let log = self.process.stderr().all().join("\n");
        assert!(status.success(), "{status}: {log}");
        log
    }
}

fn migrated(store: String) -> String {
    assert!(run(&["migrate", "--store", &store]).status.success());
    store
}

/// Claims and completes a key in one transaction, as an application does.
async fn complete(sql: &Sql, namespace: &str, key: &str) {
    let claim = format!("oncekey.claim('acc-1', '{key}', sha256('order'), '1 hour', '{namespace}', '/orders')");
    sql.execute(&format!(r#"SELECT oncekey.complete_text(claim, 201, '{{}}', '{{"id":1}}') FROM {claim}"#)).await;
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn shows_and_purges_records_of_the_sql_interface() {
    let server = start_postgres("fsync = on").await;
    let store = migrated(server.url(&server.database().await.expect("create database")));
    let sql = Sql::connect(&store).await;
    for (namespace, key) in [("shop", "order-1"), ("shop", "order-2"), ("default", "other-namespace")] {
        complete(&sql, namespace, key).await;
    }
    let dashboard = Dashboard::start(&store, "127.0.0.1", &[]).await;
    dashboard.wait_for_metric(r#"oncekey_records{state="completed"} 2"#).await;
    dashboard.wait_for_metric(r#"oncekey_guarantee_level{level="at_most_once"} 1"#).await;

    dashboard.purge_in_browser(r#"{"id":1}"#, "without-gateway").await;
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE idempotency_key = 'order-1'").await, 0);
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 2);
    let log = dashboard.stop().await;
    assert!(!log.contains("WARN"), "{log}");
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn shows_and_purges_records_of_the_rust_library() {
    let server = start_postgres("fsync = on").await;
    let store = server.url(&server.database().await.expect("create database"));
    let application = Example::Axum.start(&store).await;
    let client = Client::new(application.address);
    let place = async |key| client.call(&order("/orders", key)).await.expect("response");
    let first = place("order-1").await;
    place("order-2").await;

    let listed = run(&["records", "list", "--store", &store]);
    assert!(stdout(&listed).contains("order-1") && stdout(&listed).contains("order-2"), "{listed:?}");
    let shown = run(&["records", "show", first.header("oncekey-operation-id").expect("ID"), "--store", &store]);
    for text in ["completed", "acc-1", "order-1", "POST", "/orders", "201"] {
        assert!(stdout(&shown).contains(text), "{text}: {shown:?}");
    }

    let dashboard = Dashboard::start(&store, "127.0.0.1", &[("ONCEKEY_NAMESPACE", "default")]).await;
    dashboard.wait_for_metric(r#"oncekey_records{state="completed"} 2"#).await;
    dashboard.wait_for_metric(r#"oncekey_guarantee_level{level="at_most_once"} 1"#).await;
    dashboard.purge_in_browser(&String::from_utf8_lossy(&first.body), "rust-library").await;
    for (key, is_replay) in [("order-1", false), ("order-2", true)] {
        let retry = place(key).await;
        assert_eq!((retry.status.as_u16(), retry.is_replay()), (201, is_replay), "{key}");
    }
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn purge_names_unfinished_operations_and_records_of_an_unknown_source() {
    let (store, upstream) = (migrated(postgres_url().await), CountingUpstream::start().await);
    let sql = Sql::connect(&store).await;
    record_value_and_202(&sql).await;
    let gateway = Gateway::on_store(&store, &upstream.url(), "[defaults]\nscope_by_path = true").await;
    assert_eq!(gateway.send(&order(&"/long".repeat(60), "long-path")).await.status, 201);

    let dashboard = Dashboard::start(&store, "127.0.0.1", &[("ONCEKEY_NAMESPACE", "default")]).await;
    dashboard.run_in_browser("unfinished_operation.cjs", &[], "unfinished-operation").await;
    assert_eq!(sql.count("oncekey.idempotency_keys").await, 1);
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE idempotency_key = 'long-path'").await, 1);
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn marks_a_resumable_operation_and_does_not_resolve_it_as_failed() {
    let store = migrated(postgres_url().await);
    let sql = Sql::connect(&store).await;
    sql.execute(&format!("SELECT {}", lease_call("default", "at-most-once"))).await;
    lose_checkout(&sql, "acc-1", "cart-1").await;
    let dashboard = Dashboard::start(&store, "127.0.0.1", &[("ONCEKEY_NAMESPACE", "default")]).await;
    dashboard.run_in_browser("resumable_operation.cjs", &[], "resumable-operation").await;
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE state = 'failed' AND first_token IS NULL").await, 1);
    assert_eq!(sql.count("oncekey.idempotency_keys WHERE state = 'failed'").await, 1);
    assert_eq!(sql.count(STEP_RESULTS).await, 1);
}

#[tokio::test]
async fn admin_api_refuses_to_fail_a_resumable_operation_and_erases_its_steps() {
    let store = migrated(postgres_url().await);
    let sql = Sql::connect(&store).await;
    let path = format!("/api/v1/records/{}", lose_checkout(&sql, "acc-1", "cart-1").await);
    let dashboard = Dashboard::start(&store, "127.0.0.1", &[("ONCEKEY_NAMESPACE", "default")]).await;
    assert_eq!(dashboard.send(TestRequest::get(&path)).await.json()["resumable"], true);
    let refusal = dashboard.send(TestRequest::post(format!("{path}/resolve")).json(r#"{"as":"failed"}"#)).await;
    assert_eq!(refusal.status, 409);
    assert!(refusal.json()["detail"].as_str().expect("detail").contains("completed with a 4xx"), "{refusal:?}");

    let purge = TestRequest::post("/api/v1/records/purge").json(r#"{"filter":{"scope":"acc-1"}}"#);
    assert_eq!(dashboard.send(purge).await.json()["changed"], 1);
    assert_eq!(sql.count(STEP_RESULTS).await, 0);
}

#[tokio::test]
#[ignore = "needs Chromium"]
async fn runbook_and_dashboard_find_a_stuck_transaction() {
    let store = postgres_url().await;
    let application = Example::Axum.start(&store).await;
    let (client, request) = (Client::new(application.address), order("/orders", "stuck"));
    let (operator, blocker) = (Sql::connect(&store).await, Sql::connect(&store).await);
    let query = guide_block("operations/runbooks.md", "OncekeyProcessingTooOld", "sql");
    let found = format!("({}) AS found", query.trim_end().trim_end_matches(';'));
    blocker.execute("BEGIN; LOCK TABLE orders").await;
    assert_eq!(operator.count(&found).await, 0, "a transaction without a claim is not listed");

    let follow_runbook = async {
        operator.wait_for_any(&format!("{found} WHERE blocked_by <> '{{}}' AND query ~ 'INSERT INTO orders'")).await;
        // Copy the claim's lock with a start time that is six minutes earlier, instead of waiting that long.
        let lock = format!("pg_locks JOIN {found} USING (pid) WHERE objsubid = 2");
        blocker
            .execute(&format!("SELECT pg_advisory_xact_lock_shared(classid::int, objid::int - 360) FROM {lock}"))
            .await;
        operator.execute(&format!("SELECT pg_terminate_backend(pid) FROM {found} WHERE blocked_by <> '{{}}'")).await;
    };
    let (terminated, ()) = tokio::join!(client.call(&request), follow_runbook);
    assert!(terminated.expect("response").status.is_server_error());

    let dashboard = Dashboard::start(&store, "127.0.0.1", &[("ONCEKEY_NAMESPACE", "default")]).await;
    dashboard.run_in_browser("stuck_transaction.cjs", &[], "stuck-transaction").await;
    blocker.execute("COMMIT").await;
    assert_eq!(client.call(&request).await.expect("response").status, 201);
    dashboard.wait_for_metric("oncekey_processing_oldest_age_seconds 0").await;
}

#[tokio::test]
async fn counts_a_claim_as_unknown_once_its_lease_has_passed() {
    let store = migrated(postgres_url().await);
    let sql = Sql::connect(&store).await;
    sql.execute(&format!("SELECT {}; {END_LEASES}", lease_call("shop", "lost"))).await;
    sql.execute(&format!("SELECT {}", lease_call("shop", "running"))).await;
    let dashboard = Dashboard::start(&store, "127.0.0.1", &[]).await;
    for (state, key) in [("unknown", "lost"), ("processing", "running")] {
        dashboard.wait_for_metric(&format!(r#"oncekey_records{{state="{state}"}} 1"#)).await;
        let listed = dashboard.send(TestRequest::get(format!("/api/v1/records?state={state}"))).await.json();
        assert_eq!(listed["records"][0]["key"], key);
    }
}

#[tokio::test]
async fn reports_the_level_of_a_store_that_can_lose_commits() {
    // The shared server runs with `fsync = off`.
    let store = migrated(postgres_url().await);
    let dashboard = Dashboard::start(&store, "127.0.0.1", &[]).await;
    dashboard.wait_for_metric(r#"oncekey_guarantee_level{level="best_effort"} 1"#).await;
}

#[tokio::test]
async fn leaves_the_operations_of_a_dead_gateway_unchanged() {
    let (store, upstream) = (postgres_url().await, CountingUpstream::start().await);
    let settings = "namespace = 'shop'\nnode_lease = '3s'\n[[route]]\npath = '/orders'\nresponse_timeout = '10ms'\n";
    let mut gateway = Gateway::on_store(&store, &upstream.url(), settings).await;
    assert_eq!(gateway.send(&keyed("running").header("x-test-gate", "never")).await.status, 202);
    upstream.wait_for_requests(1).await;
    gateway.process.kill9().await.expect("SIGKILL");
    let sql = Sql::connect(&store).await;
    sql.wait_for_any("oncekey.idempotency_nodes WHERE alive_until < clock_timestamp()").await;
    sql.execute("CREATE TABLE public.before AS TABLE oncekey.idempotency_keys").await;
    let changed = "(TABLE public.before EXCEPT TABLE oncekey.idempotency_keys) AS changed";

    let dashboard = Dashboard::start(&store, "127.0.0.1", &[("ONCEKEY_NODE_LEASE", "3s")]).await;
    dashboard.wait_for_metric(r#"oncekey_records{state="unknown"} 1"#).await;
    // A sweep would have started at once, so a later heartbeat shows that there was none.
    sql.execute("CREATE TABLE public.leases AS SELECT max(alive_until) FROM oncekey.idempotency_nodes").await;
    sql.wait_for_any("oncekey.idempotency_nodes WHERE alive_until > (TABLE public.leases) + '500 ms'").await;
    dashboard.stop().await;
    assert_eq!(sql.count(changed).await, 0);

    // As a control, a sweep does change them.
    assert!(gateway.run_cli(&["sweep", "--namespace", "shop"]).status.success());
    assert_eq!(sql.count(changed).await, 1);
}

#[tokio::test]
async fn keeps_the_access_rules_of_the_admin_listener() {
    let store = migrated(postgres_url().await);
    let dashboard = Dashboard::start(&store, "0.0.0.0", &[]).await;
    let records = TestRequest::get("/api/v1/records");
    assert_eq!(Client::new(dashboard.address).call(&records).await.expect("response").status, 401);
    assert_eq!(dashboard.send(records).await.status, 200);
}

#[tokio::test]
async fn follows_a_rotated_login() {
    let server = start_postgres("").await;
    assert!(run(&["migrate", "--store", &server.url("postgres")]).status.success());
    let file = tempfile::NamedTempFile::new().expect("create file");
    let log_in_as = async |role: &str| {
        let create = format!("CREATE ROLE {role} LOGIN IN ROLE pg_read_all_data, pg_write_all_data");
        server.execute("postgres", &create).await.expect("create role");
        std::fs::write(&file, format!("postgres://{role}@{}/postgres", server.address())).expect("write file");
    };
    log_in_as("blue").await;
    let dashboard = Dashboard::start(&format!("file:{}", file.path().display()), "127.0.0.1", &[]).await;
    log_in_as("green").await;
    server.execute("postgres", "DROP ROLE blue").await.expect("drop role");
    let list = async || (dashboard.send(TestRequest::get("/api/v1/records")).await.status == 200).then_some(());
    wait_until("a listing", list).await;
}

#[tokio::test]
async fn requires_postgres_with_the_schema_installed() {
    assert_failure(&run(&["dashboard"]), EXIT_USAGE, &["requires a postgres:// store", "--store"]);
    let store = postgres_url().await;
    let output = run(&["dashboard", "--store", &store, "--admin", "127.0.0.1:0"]);
    assert_failure(&output, EXIT_UNAVAILABLE, &["oncekey migrate"]);
    assert_eq!(Sql::connect(&store).await.count("pg_tables WHERE tablename = 'idempotency_keys'").await, 0);
}
