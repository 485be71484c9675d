//! An installed schema needs no rows (protocol rule Q13).

use oncekey_core::sql::{Schema, Upgrade, VERSION};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CountingUpstream, scratch_dir};

use crate::command::{ANY_STORE, run_with_env};
use crate::gateway::commands::copy::sqlite_url;
use crate::gateway::harness::{Gateway, order};
use crate::server::database;

fn succeed(arguments: &[&str]) {
    let output = run_with_env(arguments, &[ANY_STORE]);
    assert!(output.status.success(), "{arguments:?}: {output:?}");
}

async fn migrated_database() -> String {
    let database = database().await;
    succeed(&["migrate", "--store", &POSTGRES_15.url(&database)]);
    database
}

/// Checks, migrates and serves from `store`, and then copies its records away, which must retire it.
async fn assert_works(store: &str) {
    let (upstream, directory) = (CountingUpstream::start().await, scratch_dir().expect("create directory"));
    let gateway = Gateway::on_store(store, &upstream.url(), "auto_migrate = false\n").await;
    for is_replay in [false, true] {
        let response = gateway.send(&order("k")).await;
        assert_eq!((response.status.as_u16(), response.is_replay()), (201, is_replay));
    }
    gateway.stop().await;
    let check = ["check", "--scope=path", "--store", store, "--upstream", &upstream.url()];
    succeed(&check);
    succeed(&["migrate", "--store", store]);
    succeed(&["copy", "--from", store, "--to", &sqlite_url(&directory, "copy.db")]);
    assert!(!run_with_env(&check, &[ANY_STORE]).status.success(), "the store should be retired");
}

async fn assert_works_and_upgrades(database: &str) {
    assert_works(&POSTGRES_15.url(database)).await;
    let next = Upgrade { statements: "CREATE TABLE oncekey.added ();", oldest_supported_version: VERSION };
    for statement in [Schema::default().install_statement(), Schema::default().install_statement_with(&[next])] {
        POSTGRES_15.execute(database, &statement).await.expect("install");
    }
    for (call, expected) in [("_schema_version()", VERSION + 1), ("_oldest_supported_version()", VERSION)] {
        let found = POSTGRES_15.number(database, &format!("SELECT oncekey.{call}::bigint")).await;
        assert_eq!(found.expect(call), i64::from(expected), "{call}");
    }
}

#[tokio::test]
async fn dump_without_data_can_be_restored() {
    let original = migrated_database().await;
    for options in [&["--schema-only"][..], &["--schema-only", "--no-owner", "--no-privileges", "--no-comments"]] {
        let dump = POSTGRES_15.dump_with(&original, options).expect("run pg_dump");
        // Lines that start with a backslash are commands for psql.
        let statements: Vec<_> = dump.lines().filter(|line| !line.starts_with('\\')).collect();
        let restored = database().await;
        POSTGRES_15.execute(&restored, &statements.join("\n")).await.expect("restore");
        succeed(&["migrate", "--store", &POSTGRES_15.url(&restored)]);
        let public = "SELECT count(*) FROM pg_proc \
            WHERE pronamespace = 'oncekey'::regnamespace AND has_function_privilege('public', oid, 'EXECUTE')";
        assert_eq!(POSTGRES_15.number(&restored, public).await.expect(public), 0, "{options:?}");
        assert_works_and_upgrades(&restored).await;
    }
}

#[tokio::test]
async fn every_postgres_table_can_be_truncated() {
    let database = migrated_database().await;
    let truncate = "DO $$ BEGIN EXECUTE (SELECT 'TRUNCATE ' || string_agg('oncekey.' || tablename, ', ') \
        FROM pg_tables WHERE schemaname = 'oncekey'); END $$";
    POSTGRES_15.execute(&database, truncate).await.expect("truncate");
    assert_works_and_upgrades(&database).await;
}

#[tokio::test]
async fn every_sqlite_table_can_be_emptied() {
    let directory = scratch_dir().expect("create directory");
    let store = sqlite_url(&directory, "emptied.db");
    succeed(&["migrate", "--store", &store]);
    let connection = rusqlite::Connection::open(directory.path().join("emptied.db")).expect("open");
    let select = "SELECT group_concat('DELETE FROM ' || name, ';') FROM sqlite_schema WHERE type = 'table'";
    let deletions: String = connection.query_row(select, [], |row| row.get(0)).expect("list tables");
    connection.execute_batch(&deletions).expect("delete");
    drop(connection);
    assert_works(&store).await;
}
