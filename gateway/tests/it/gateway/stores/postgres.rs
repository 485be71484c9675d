//! Gateways that share a PostgreSQL server.

use oncekey_core::sql::VERSION;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{
    BACKLOG_ON_SLOW_DISK, CountingUpstream, PostgresServer, Release, free_address, scratch_dir, wait_until,
};
use tokio::task::JoinSet;

use crate::command::{EXIT_UNAVAILABLE, EXIT_USAGE, assert_failure, oncekey, run, stderr, stdout, stdout_json};
use crate::exactly_once::Sql;
use crate::gateway::harness::{Gateway, assert_problem, order};
use crate::server;
use crate::server::{blocking, postgres_url, start_postgres, start_redis};

const SETTINGS: &str = "[defaults]\nduplicate_wait = \"50s\"\n";

#[tokio::test]
async fn killed_node_leaves_outcome_unknown() {
    let upstream = CountingUpstream::start().await;
    let store = postgres_url().await;
    let settings = format!("node_lease = \"1s\"\n{SETTINGS}");
    let mut owner = Gateway::on_store(&store, &upstream.url(), &settings).await;
    let peer = Gateway::on_store(&store, &upstream.url(), &settings).await;
    let slow = order("slow").header("x-test-gate", "slow");
    let client = owner.client();
    let mut requests = JoinSet::new();
    let request = slow.clone();
    requests.spawn(async move { client.call(&request).await });
    upstream.wait_for_requests(1).await;
    owner.process.kill9().await.expect("SIGKILL");
    let response = peer.send(&slow).await;
    assert_problem(&response, 504, "outcome-unknown");
    upstream.open_gate("slow");
    assert_eq!(upstream.executions("acc-1", "slow"), 1);

    // Once an operator resolves the record as failed, a retry executes again.
    let listed = stdout_json(&peer.run_cli(&["records", "list", "--state", "unknown", "--json"]));
    let id = listed["records"][0]["id"].as_str().expect("operation ID").to_owned();
    let resolved = peer.run_cli(&["records", "resolve", &id, "--as", "failed", "--yes"]);
    assert!(resolved.status.success(), "{}", stderr(&resolved));
    wait_until("the resolved operation to execute", || async {
        (peer.send(&order("slow")).await.status == 201).then_some(())
    })
    .await;
    assert_eq!(upstream.executions("acc-1", "slow"), 2);
}

#[tokio::test]
async fn store_outage_fails_closed_and_recovers() {
    let server = start_postgres("").await;
    let upstream = CountingUpstream::start().await;
    let gateway = Gateway::on_store(&server.url("postgres"), &upstream.url(), SETTINGS).await;
    assert_eq!(gateway.send(&order("before")).await.status, 201);
    let stopped = server.clone();
    blocking(move || stopped.stop()).await.expect("stop server");
    let response = gateway.send(&order("during")).await;
    assert_problem(&response, 503, "store-unavailable");
    assert_eq!(gateway.admin_get("/readyz").await.status, 200);
    assert_eq!(gateway.admin_get("/readyz?store").await.status, 503);
    assert_eq!(upstream.executions("acc-1", "during"), 0);
    let restarted = server.clone();
    blocking(move || restarted.restart()).await.expect("restart server");
    let response = wait_until("the store to recover", || async {
        let response = gateway.send(&order("during")).await;
        (response.status == 201).then_some(response)
    })
    .await;
    assert!(!response.is_replay());
    assert_eq!(upstream.executions("acc-1", "during"), 1);
    let replay = gateway.send(&order("before")).await;
    assert_eq!((replay.status.as_u16(), replay.is_replay()), (201, true));
}

#[tokio::test]
async fn claim_whose_outcome_was_lost_becomes_unknown() {
    let (upstream, database) = (CountingUpstream::start().await, server::database().await);
    let settings = format!("node_lease = \"6s\"\n{SETTINGS}");
    let gateway = Gateway::on_store(&POSTGRES_15.url(&database), &upstream.url(), &settings).await;
    assert_eq!(gateway.send(&order("k")).await.status, 201);
    // This is the record on a standby that received only the claim.
    let lose_outcome = "UPDATE oncekey.idempotency_keys SET state = 'processing', completed_at = NULL, \
        expires_at = NULL, response_status = NULL, response_head = NULL, response_body = NULL";
    POSTGRES_15.execute(&database, lose_outcome).await.expect("restore the claim");
    assert_problem(&gateway.send(&order("k")).await, 504, "outcome-unknown");
    assert_eq!(upstream.executions("acc-1", "k"), 1);
}

/// Returns the URL of a store that holds [`BACKLOG_ON_SLOW_DISK`].
async fn store_with_backlog() -> String {
    let store = postgres_url().await;
    assert!(run(&["migrate", "--store", &store]).status.success());
    Sql::connect(&store).await.execute(BACKLOG_ON_SLOW_DISK).await;
    store
}

#[tokio::test]
async fn background_sweep_deletes_a_backlog_in_small_batches() {
    let (upstream, store) = (CountingUpstream::start().await, store_with_backlog().await);
    let gateway = Gateway::on_store(&store, &upstream.url(), "").await;
    gateway.wait_for_metric("oncekey_records_deleted_total 1500").await;
}

/// The command shares its batches with the admin API, which limits each of them to `store_timeout`.
#[tokio::test]
async fn manual_sweep_deletes_a_backlog_in_small_batches() {
    let swept = run(&["sweep", "--json", "--store", &store_with_backlog().await]);
    assert!(swept.status.success(), "{}", stderr(&swept));
    assert_eq!(stdout_json(&swept)["deleted"], 1500);
}

#[tokio::test]
async fn new_connections_use_rotated_password() {
    const RULES: &str = "host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n";
    let start = || PostgresServer::start_with(Release::V15, "", &[("pg_hba.conf", RULES.as_bytes())]);
    let postgres = blocking(start).await.expect("start PostgreSQL");
    let redis = start_redis("").await;
    let directory = scratch_dir().expect("create directory");
    let file = |name: &str| directory.path().join(name).display().to_string();
    postgres.execute("postgres", "CREATE ROLE app SUPERUSER LOGIN").await.expect("create role");
    let set_password = async |password: &str| {
        for (name, text) in [
            ("postgres", format!("postgres://app:{password}@{}/postgres\n", postgres.address())),
            ("passfile", format!("*:*:*:app:{password}\n")),
            ("redis", format!("redis://app:{password}@{}\n", redis.address())),
        ] {
            std::fs::write(file(name), text).expect("write file");
        }
        let disconnect = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'app'";
        for sql in [&format!("ALTER ROLE app PASSWORD '{password}'"), disconnect] {
            postgres.execute("postgres", sql).await.expect(sql);
        }
        let user = ["ACL", "SETUSER", "app", "reset", "on", "~*", "&*", "+@all", &format!(">{password}")];
        redis.command(&user).expect("set password");
        redis.command(&["CLIENT", "KILL", "USER", "app"]).expect("disconnect");
    };
    let upstream = CountingUpstream::start().await;
    let with_passfile = format!("postgres://app@{}/postgres?passfile={}", postgres.address(), file("passfile"));
    let stores = [format!("file:{}", file("postgres")), with_passfile, format!("file:{}", file("redis"))];
    for (index, store) in stores.iter().enumerate() {
        set_password("old").await;
        let gateway = Gateway::on_store(store, &upstream.url(), "").await;
        set_password("new").await;
        let request = order(&format!("key-{index}"));
        wait_until(store, async || (gateway.send(&request).await.status == 201).then_some(())).await;
    }
}

#[test]
fn shipped_schema_is_what_migrate_prints() {
    let command = ["migrate", "--print-sql", "--store", "postgres://localhost/shop"];
    let is_current = stdout(&run(&command)) == oncekey_testkit::docs::read("sql/oncekey.sql");
    assert!(is_current, "the output differs from sql/oncekey.sql; see sql/README.md if that file is out of date");
}

#[tokio::test]
async fn migrate_prints_and_applies_schema_without_leaking_password() {
    let store = postgres_url().await.replace("postgres@", "postgres:s3cret@");
    let printed = run(&["migrate", "--store", &store, "--print-sql"]);
    assert!(printed.status.success() && stdout(&printed).contains("CREATE TABLE oncekey.idempotency_keys ("));
    let stats = run(&["stats", "--store", &store]);
    assert_eq!(stats.status.code(), Some(EXIT_UNAVAILABLE), "--print-sql should not migrate: {}", stderr(&stats));
    for expected in [format!("created schema version {VERSION}"), format!("version {VERSION} is up to date")] {
        let migrated = run(&["migrate", "--store", &store]);
        assert!(migrated.status.success() && stderr(&migrated).contains(&expected), "{}", stderr(&migrated));
        assert!(!stderr(&migrated).contains("s3cret"));
    }
    assert!(run(&["stats", "--store", &store]).status.success());
    assert!(run(&["sweep", "--store", &store]).status.success());
    let sqlite = run(&["migrate", "--store", "sqlite:x.db", "--print-sql"]);
    assert_eq!(sqlite.status.code(), Some(EXIT_USAGE));
}

/// A password rotation can log in as a second role, which is a member of the one that owns the schema.
#[tokio::test]
async fn member_of_the_schemas_owner_is_refused_with_cures_that_work() {
    let (database, upstream) = (server::database().await, CountingUpstream::start().await);
    // The hyphen makes the second name one that needs quotes.
    let (owner, clone) = (format!("{database}_app"), format!("{database}-clone"));
    let url = |role: &str| POSTGRES_15.url(&database).replace("postgres@", &format!("{role}@"));
    let admin = Sql::connect(&url("postgres")).await;
    admin.execute(&format!(r#"CREATE ROLE {owner} LOGIN; CREATE ROLE "{clone}" LOGIN IN ROLE {owner}"#)).await;
    admin.execute(&format!("CREATE SCHEMA oncekey AUTHORIZATION {owner}")).await;
    assert!(run(&["migrate", "--store", &url(&owner)]).status.success());

    let store = url(&clone);
    let set_role = format!(r#"ALTER ROLE "{clone}" SET ROLE {owner}"#);
    assert_failure(&run(&["migrate", "--store", &store]), EXIT_USAGE, &["auto_migrate = false", &set_role]);
    // The Rust library and the Python package install with this statement.
    let statement = oncekey_core::sql::Schema::default().install_statement();
    let refusal = Sql::connect(&store).await.client.batch_execute(&statement).await.expect_err("refused");
    let message = refusal.as_db_error().expect("an error from the server").message();
    assert!(message.contains("leave out the installation") && message.contains(&set_role), "{message}");

    let gateway = Gateway::on_store(&store, &upstream.url(), "auto_migrate = false").await;
    assert_eq!(gateway.send(&order("k")).await.status, 201);

    admin.execute(&set_role).await;
    Sql::connect(&store).await.execute(&statement).await;
    assert!(gateway.start_peer(&upstream.url(), "").await.send(&order("k")).await.is_replay());
}

#[tokio::test]
async fn unusable_store_fails_startup_with_reason() {
    let foreign = server::database().await;
    let create = "CREATE SCHEMA oncekey CREATE TABLE idempotency_keys (id INTEGER)";
    POSTGRES_15.execute(&foreign, create).await.expect("create foreign table");
    let closed_port = free_address().expect("address");
    let empty = postgres_url().await;
    for (store, code, expected) in [
        (POSTGRES_15.url(&foreign), EXIT_USAGE, "`oncekey.idempotency_keys`"),
        (POSTGRES_15.url("no_such_database"), EXIT_USAGE, "no_such_database"),
        (PostgresServer::url_at(closed_port, "x"), EXIT_UNAVAILABLE, "connect"),
        (empty, EXIT_UNAVAILABLE, "oncekey migrate"),
    ] {
        let mut command = oncekey();
        command.args(["serve", "--scope=path", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--store", &store]);
        command.env("ONCEKEY_START_TIMEOUT", "0s").env("ONCEKEY_AUTO_MIGRATE", "false");
        let output = command.output().expect("run oncekey");
        assert_failure(&output, code, &[expected]);
    }
}
