//! Guarantee levels on PostgreSQL: declared settings and changes at run time.

use std::sync::Arc;

use oncekey_testkit::{CountingUpstream, PostgresServer, Release, scratch_dir, wait_until};
use tokio::task::spawn_blocking;

use super::harness::{Gateway, order};
use crate::command::oncekey;

const REQUIRED: &str = "[defaults]\nrequire = \"at_most_once\"\n";

/// Starts a server that supports `at_most_once`.
async fn start_server() -> Arc<PostgresServer> {
    let start = || PostgresServer::start_with(Release::V15, "fsync = on", &[]);
    Arc::new(spawn_blocking(start).await.expect("join task").expect("start server"))
}

/// Changes a server setting without a restart.
async fn reconfigure(server: &PostgresServer, sql: &str) {
    server.execute("postgres", sql).await.expect("change setting");
    server.execute("postgres", "SELECT pg_reload_conf()").await.expect("reload server");
}

impl Gateway {
    /// Waits until the effective guarantee level is `level`.
    async fn wait_for_guarantee(&self, level: &str) {
        wait_until(level, || async { (self.admin_get("/api/stats").await.json()["class"] == level).then_some(()) })
            .await;
        let metrics = String::from_utf8_lossy(&self.admin_get("/metrics").await.body).into_owned();
        assert!(metrics.contains(&format!("oncekey_promise_class{{class=\"{level}\"}} 1")), "{metrics}");
    }
}

#[tokio::test]
async fn guarantee_downgrade_is_reported_without_exit() {
    let (upstream, server) = (CountingUpstream::start().await, start_server().await);
    let store = server.url(&server.database().await.expect("create database"));
    let gateway = Gateway::on_store(&store, &upstream.url(), REQUIRED).await;
    gateway.wait_for_guarantee("at_most_once").await;

    reconfigure(&server, "ALTER SYSTEM SET synchronous_commit = off").await;
    gateway.wait_for_guarantee("best_effort").await;
    let log = gateway.process.stderr().all();
    let downgrades: Vec<_> = log.iter().filter(|line| line.contains("the store's guarantee level decreased")).collect();
    assert!(downgrades.len() == 1 && downgrades[0].contains("`synchronous_commit` is off"), "{log:?}");
    assert_eq!(gateway.send(&order("meanwhile")).await.status, 201);
    assert_eq!(gateway.admin_get("/readyz?store").await.status, 200);

    reconfigure(&server, "ALTER SYSTEM RESET synchronous_commit").await;
    gateway.wait_for_guarantee("at_most_once").await;
    let log = gateway.process.stderr().all();
    assert!(log.iter().any(|line| line.contains("the store's guarantee level increased")), "{log:?}");
    assert!(gateway.send(&order("meanwhile")).await.is_replay());
    gateway.stop().await;
}

/// Creates a database and a role that cannot see standbys. Returns the database name and URL.
async fn create_restricted_role(server: &PostgresServer) -> (String, String) {
    let database = server.database().await.expect("create database");
    let hide = "CREATE ROLE limited LOGIN; GRANT CREATE ON SCHEMA public TO limited; \
                REVOKE SELECT ON pg_stat_replication, pg_replication_slots FROM PUBLIC";
    server.execute(&database, hide).await.expect("revoke privileges");
    let url = server.url(&database).replace("//postgres@", "//limited@");
    (database, url)
}

/// Runs `serve`, which should fail at startup. Returns its exit code and stderr.
pub(super) fn serve_to_exit(store: &str, settings: &str) -> (Option<i32>, String) {
    let directory = scratch_dir().expect("create directory");
    let file = directory.path().join("oncekey.toml");
    std::fs::write(&file, settings).expect("write file");
    let mut command = oncekey();
    command.args(["serve", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--store", store]);
    let output = command.arg("--config").arg(&file).output().expect("run oncekey");
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[tokio::test]
async fn unreadable_setting_can_be_declared() {
    let (upstream, server) = (CountingUpstream::start().await, start_server().await);
    let (database, store) = create_restricted_role(&server).await;
    let (code, stderr) = serve_to_exit(&store, REQUIRED);
    assert_eq!(code, Some(64), "{stderr}");
    assert!(stderr.contains("pg_monitor or declare `standbys`"), "{stderr}");

    let declared = format!("[declare]\nstandbys = \"none\"\nsynchronous_commit = \"on\"\n{REQUIRED}");
    let gateway = Gateway::on_store(&store, &upstream.url(), &declared).await;
    gateway.wait_for_guarantee("at_most_once").await;
    let stats = gateway.admin_get("/api/stats").await.json();
    // Settings that could be read are not reported as declared.
    assert_eq!(stats["declared"], serde_json::json!({"standbys": "none"}), "{stats}");
    let metrics = String::from_utf8_lossy(&gateway.admin_get("/metrics").await.body).into_owned();
    assert!(metrics.contains("oncekey_promise_declared{setting=\"standbys\"} 1"), "{metrics}");
    let log = gateway.process.stderr().all();
    assert!(log.iter().any(|line| line.contains("store setting `standbys` is none (declared")), "{log:?}");
    let output = gateway.run_cli(&["stats", "--config", gateway.config_file()]);
    assert!(String::from_utf8_lossy(&output.stdout).contains("declared standbys"), "{output:?}");
    gateway.stop().await;

    // A declaration cannot override a setting that can be read.
    let weaker = format!("ALTER DATABASE {database} SET synchronous_commit = off");
    server.execute(&database, &weaker).await.expect("change setting");
    let (code, stderr) = serve_to_exit(&store, &declared);
    assert_eq!(code, Some(64), "{stderr}");
    assert!(stderr.contains("`synchronous_commit` is off"), "{stderr}");
}
