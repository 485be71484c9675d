//! Guarantee levels on PostgreSQL: `assume_guarantee` and changes at run time.
//!
//! The gateway derives its guarantee level from the server's durability settings; see
//! `docs/gateway/choose-a-store.md`. If it cannot read one of them, the operator can set
//! `assume_guarantee`.

use oncekey_testkit::{CountingUpstream, PostgresServer};

use crate::command::{EXIT_USAGE, assert_failure, stdout};
use crate::gateway::harness::{Gateway, order, serve_to_exit};
use crate::server::start_postgres;

const REQUIRED: &str = "[defaults]\nmin_guarantee = \"at_most_once\"\n";

/// Changes a server setting without a restart.
async fn reconfigure(server: &PostgresServer, sql: &str) {
    server.execute("postgres", sql).await.expect("change setting");
    server.execute("postgres", "SELECT pg_reload_conf()").await.expect("reload server");
}

#[tokio::test]
#[ignore = "slow"]
async fn guarantee_downgrade_is_reported_without_exit() {
    let upstream = CountingUpstream::start().await;
    let server = start_postgres("fsync = on").await;
    let store = server.url(&server.database().await.expect("create database"));
    let mut gateway = Gateway::on_store(&store, &upstream.url(), REQUIRED).await;
    gateway.wait_for_guarantee("at_most_once").await;

    reconfigure(&server, "ALTER SYSTEM SET synchronous_commit = off").await;
    gateway.wait_for_guarantee("best_effort").await;
    gateway.wait_for_log("the store's guarantee level decreased").await;
    let log = gateway.process.stderr().all();
    let downgrades: Vec<_> = log.iter().filter(|line| line.contains("the store's guarantee level decreased")).collect();
    assert!(downgrades.len() == 1 && downgrades[0].contains("`synchronous_commit` is off"), "{log:?}");
    assert_eq!(gateway.send(&order("meanwhile")).await.status, 201);
    assert_eq!(gateway.admin_get("/readyz?store").await.status, 200);
    gateway.reload(REQUIRED).await;

    reconfigure(&server, "ALTER SYSTEM RESET synchronous_commit").await;
    gateway.wait_for_guarantee("at_most_once").await;
    gateway.wait_for_log("the store's guarantee level increased").await;
    assert!(gateway.send(&order("meanwhile")).await.is_replay());
    gateway.stop().await;
}

/// Creates a database and a role that cannot see standbys. Returns the database name and URL.
async fn create_restricted_role(server: &PostgresServer) -> (String, String) {
    let database = server.database().await.expect("create database");
    let hide = "CREATE ROLE limited LOGIN; CREATE SCHEMA oncekey AUTHORIZATION limited; \
                REVOKE SELECT ON pg_stat_replication, pg_replication_slots FROM PUBLIC";
    server.execute(&database, hide).await.expect("revoke privileges");
    let url = server.url(&database).replace("//postgres@", "//limited@");
    (database, url)
}

#[tokio::test]
async fn unreadable_setting_can_be_assumed() {
    let upstream = CountingUpstream::start().await;
    let server = start_postgres("fsync = on").await;
    let (database, store) = create_restricted_role(&server).await;
    assert_failure(&serve_to_exit(&store, REQUIRED), EXIT_USAGE, &["pg_monitor", "assume_guarantee"]);

    let assumed = format!("assume_guarantee = \"at_most_once\"\n{REQUIRED}");
    let gateway = Gateway::on_store(&store, &upstream.url(), &assumed).await;
    gateway.wait_for_guarantee("at_most_once").await;
    let stats = gateway.stats().await;
    assert_eq!(stats["assumed"], true, "{stats}");
    let metrics = gateway.metrics().await;
    assert!(metrics.contains("oncekey_guarantee_assumed 1"), "{metrics}");
    gateway.wait_for_log("is assumed, not verified").await;
    let output = gateway.run_cli(&["stats", "--config", gateway.config_file()]);
    assert!(stdout(&output).contains("assumed"), "{output:?}");
    gateway.stop().await;

    // An assumption cannot override a setting that can be read.
    let weaker = format!("ALTER DATABASE {database} SET synchronous_commit = off");
    server.execute(&database, &weaker).await.expect("change setting");
    assert_failure(&serve_to_exit(&store, &assumed), EXIT_USAGE, &["`synchronous_commit` is off"]);
}
