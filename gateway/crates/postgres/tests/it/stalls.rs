//! A stalled server gets no further statements, and the store returns when the stall ends (protocol rule D7).
//!
//! `python/tests/store/test_stalled_server.py` tests which waits the shared query counts.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use oncekey_postgres::{PostgresStore, migrate};
use oncekey_store::{StoreError, StoreHandle};
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15};
use oncekey_testkit::store::samples::claim_for;
use oncekey_testkit::store::{granted, samples};
use oncekey_testkit::{FaultProxy, PostgresServer, Release, scratch_dir, wait_until};

use crate::fixture::{SqlClient, StoreExt, configure, migrated, options, run_blocking, start_server};

const TIMEOUT: Duration = Duration::from_secs(1);

/// Counts the server's processes that cannot end before the stall does.
const WAITING: &str = "\
    SELECT count(*)
    FROM pg_stat_activity
    WHERE datname = current_database()
        AND backend_type = 'client backend'
        AND (wait_event_type = 'Lock' OR wait_event = 'SyncRep' OR wait_event ILIKE 'wal%')";

/// A library that makes flushes of the WAL hang while the file `STALL` exists.
const HANGING_DISK: &str = "
    #include <unistd.h>
    int fsync(int file) { return 0; }
    int fdatasync(int file) {
        while (access(STALL, F_OK) == 0) usleep(10000);
        return 0;
    }";

async fn open(url: &str) -> StoreHandle {
    let options = options(url).with_timeout(TIMEOUT).with_lock_timeout(Duration::from_mins(5));
    let store = wait_until("the store to open", async || PostgresStore::open(options.clone()).await.ok()).await;
    let store = StoreHandle::from(store);
    granted(&store.claim_until_definite(&claim_for("before")).await);
    store
}

/// Sends five rounds of claims and heartbeats, which use a connection each. Returns how many processes they leave.
async fn call_during_stall(store: &StoreHandle, db: &SqlClient) -> i64 {
    for round in 0..5 {
        let claim = store.claim(claim_for(&format!("key-{round}")));
        let (claim, heartbeat) = tokio::join!(claim, store.heartbeat(samples::owner(), TIMEOUT));
        assert!(claim.is_err() && heartbeat.is_err(), "{claim:?}, {heartbeat:?}");
    }
    db.count(WAITING).await
}

/// Allows two processes for each connection, because the first check can come just before a wait is old enough.
async fn assert_processes_stay_few(store: &StoreHandle, db: &SqlClient) {
    let waiting = call_during_stall(store, db).await;
    assert!((1..=4).contains(&waiting), "{waiting} processes are waiting");
}

async fn assert_recovers(store: &StoreHandle) {
    granted(&store.claim_until_definite(&claim_for("after")).await);
}

/// Lowering `synchronous_commit` leaves the old commits waiting, but new ones succeed.
#[tokio::test]
async fn absent_standby_stalls_until_commits_need_none() {
    for release in Release::for_tier() {
        let server = start_server(release, "");
        let url = server.url(&migrated(&server).await);
        let (store, db) = (open(&url).await, SqlClient::connect_to(&url).await);
        configure(&url, "synchronous_standby_names", "absent").await;
        assert_processes_stay_few(&store, &db).await;
        configure(&url, "synchronous_commit", "local").await;
        // A waiting commit may hold the row with which the store confirms replication, so test a heartbeat.
        wait_until("a heartbeat", async || store.heartbeat(samples::owner(), TIMEOUT).await.ok()).await;
        configure(&url, "synchronous_standby_names", "").await;
        assert_recovers(&store).await;
    }
}

/// This runs on both releases even in the default tier, because they name the waits differently.
#[tokio::test]
#[ignore = "needs PostgreSQL 18"]
async fn hanging_disk_leaves_few_processes() {
    let directory = scratch_dir().expect("directory");
    // The server may run as another user.
    fs::set_permissions(directory.path(), Permissions::from_mode(0o755)).expect("permissions");
    let [source, library, stall] = ["disk.c", "disk.so", "stall"].map(|name| directory.path().join(name));
    fs::write(&source, HANGING_DISK).expect("source");
    let definition = format!("-DSTALL=\"{}\"", stall.display());
    let compiled = Command::new("cc").args(["-shared", "-fPIC", &definition, "-o"]).args([&library, &source]).status();
    assert!(compiled.expect("cc runs").success());

    for release in [Release::V15, Release::V18] {
        let preload = vec![format!("LD_PRELOAD={}", library.display())];
        let server = PostgresServer::start_under(release, "fsync = on", preload).expect("PostgreSQL starts");
        let url = server.url(&migrated(&server).await);
        let (store, db) = (open(&url).await, SqlClient::connect_to(&url).await);
        fs::write(&stall, "").expect("stall");
        assert_processes_stay_few(&store, &db).await;
        fs::remove_file(&stall).expect("end of the stall");
        assert_recovers(&store).await;
    }
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn locked_tables_leave_few_processes_in_another_schema_behind_pgbouncer() {
    let database = POSTGRES_15.database().await.expect("database");
    let url = format!("{}?oncekey_schema=custom", PGBOUNCER.url(&database));
    migrate(&options(&url)).await.expect("migrated");
    let (store, db, holder) = tokio::join!(open(&url), SqlClient::connect(&database), SqlClient::connect(&database));
    holder.execute("BEGIN; LOCK custom.idempotency_keys, custom.idempotency_nodes").await;
    assert_processes_stay_few(&store, &db).await;
    holder.execute("ROLLBACK").await;
    assert_recovers(&store).await;
}

#[tokio::test]
async fn control_role_that_may_not_ask_leaves_many_processes_but_recovers() {
    let database = migrated(&POSTGRES_15).await;
    let (db, holder) = tokio::join!(SqlClient::connect(&database), SqlClient::connect(&database));
    db.execute(&format!(
        "REVOKE ALL ON FUNCTION pg_lock_status FROM PUBLIC;
        CREATE ROLE {database} LOGIN;
        GRANT USAGE ON SCHEMA oncekey TO {database};
        GRANT ALL ON ALL TABLES IN SCHEMA oncekey TO {database};
        GRANT ALL ON ALL SEQUENCES IN SCHEMA oncekey TO {database}"
    ))
    .await;
    let store = open(&format!("postgres://{database}@{}/{database}", POSTGRES_15.address())).await;
    holder.execute("BEGIN; LOCK oncekey.idempotency_keys, oncekey.idempotency_nodes").await;
    wait_until("many processes", async || (call_during_stall(&store, &db).await > 4).then_some(())).await;
    holder.execute("ROLLBACK").await;
    assert_recovers(&store).await;
}

/// The old primary keeps running, and stays stalled, after its address has moved.
#[tokio::test]
async fn promoted_standby_replaces_a_stalled_primary() {
    for release in Release::for_tier() {
        let primary = start_server(release, "");
        let database = migrated(&primary).await;
        let standby = Arc::new(primary.standby("second").expect("the standby starts"));
        let db = SqlClient::connect_to(&primary.url(&database)).await;
        configure(&primary.url(&database), "synchronous_standby_names", "second").await;
        let proxy = FaultProxy::start(primary.address()).await;
        let store = open(&PostgresServer::url_at(proxy.address(), &database)).await;
        run_blocking(&standby, PostgresServer::promote).await;
        assert_processes_stay_few(&store, &db).await;
        proxy.set_target(standby.address());
        assert_recovers(&store).await;
    }
}

#[tokio::test]
async fn error_names_the_stall_although_another_host_fails_too() {
    let database = migrated(&POSTGRES_15).await;
    let store = open(&format!("postgres://postgres@{},127.0.0.1:1/{database}", POSTGRES_15.address())).await;
    let holder = SqlClient::connect(&database).await;
    holder.execute("BEGIN; LOCK oncekey.idempotency_keys").await;
    wait_until("the error", async || match store.claim(claim_for("key")).await {
        Err(StoreError::NotApplied(error)) => error.to_string().ends_with("waiting for a table lock").then_some(()),
        _ => None,
    })
    .await;
}

#[tokio::test]
async fn timeout_on_a_locked_row_does_not_stop_other_keys() {
    let database = migrated(&POSTGRES_15).await;
    let store = open(&POSTGRES_15.url(&database)).await;
    let (db, holder) = tokio::join!(SqlClient::connect(&database), SqlClient::connect(&database));
    let claim = claim_for("locked");
    granted(&store.claim_until_definite(&claim).await);
    holder.execute("BEGIN; SELECT FROM oncekey.idempotency_keys FOR UPDATE").await;
    // By the second timeout, the first statement is overdue on the server too.
    wait_until("two waiting statements", async || {
        store.end(&claim, samples::completed("x")).await.expect_err("the row is locked");
        (db.count(WAITING).await >= 2).then_some(())
    })
    .await;
    assert_recovers(&store).await;
}
