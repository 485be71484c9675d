//! Errors reported after lost connections and server crashes.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{GuaranteeLevel, State};
use oncekey_store::{ClaimResult, ExpectedRecord, ManualClock, Store, StoreAdmin, StoreError};
use oncekey_store_postgres::PostgresStore;
use oncekey_store_test::samples::claim_for;
use oncekey_store_test::{existing_record, granted, samples, written};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CloseMode, FaultProxy, PostgresServer, Release, TEST_TIMEOUT, wait_until};
use tokio::task::{JoinSet, spawn_blocking};

use crate::fixture::{SqlClient, clock, migrated, open_with_lock_timeout, options};

/// Counts statements waiting for the table. Other tests' databases use the same table OID.
const LOCK_WAITERS: &str = "SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = 'idempotency_keys'::regclass \
                     AND database = (SELECT oid FROM pg_database WHERE datname = current_database())";

async fn open_via_proxy(proxy: &FaultProxy, database: &str, time_limit: Duration) -> PostgresStore {
    let options = options(&PostgresServer::url_at(proxy.address(), database))
        .with_clock(clock())
        .with_timeout(time_limit)
        .with_lock_timeout(Duration::from_secs(1).max(time_limit / 2));
    PostgresStore::open(options).await.expect("opens")
}

/// The connection drops during the commit. A retry with the same token succeeds, and a rival is kept out.
#[tokio::test]
async fn claim_survives_lost_acknowledgement() {
    let database = migrated(&POSTGRES_15).await;
    let proxy = FaultProxy::start(POSTGRES_15.address()).await;
    let store = open_via_proxy(&proxy, &database, Duration::from_secs(10)).await;
    granted(&store.claim(claim_for("first")).await);
    let db = SqlClient::connect(&database).await;

    // Block the claim on the server, then cut the connection.
    db.client.batch_execute("BEGIN; LOCK TABLE idempotency_keys IN SHARE MODE").await.expect("a table lock");
    let own = claim_for("k");
    let claiming = store.claim(own.clone());
    let cutting = async {
        db.wait_for_count(LOCK_WAITERS, 1).await;
        proxy.cut(CloseMode::Rst);
        // The server does not check its socket while waiting for a lock, so the statement continues.
        db.client.batch_execute("COMMIT").await.expect("lock released");
    };
    let (result, ()) = tokio::join!(claiming, cutting);
    assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{result:?}");
    db.wait_for_count("SELECT count(*) FROM idempotency_keys WHERE idempotency_key = 'k'", 1).await;
    granted(&store.claim(own.clone()).await);
    assert!(matches!(store.claim(claim_for("k")).await, Ok(ClaimResult::Exists(_))));
    written(&store.record_outcome(own.identity.id(), own.token, samples::completed("x")).await);
}

#[tokio::test]
async fn outcome_survives_lost_acknowledgement() {
    let database = migrated(&POSTGRES_15).await;
    let proxy = FaultProxy::start(POSTGRES_15.address()).await;
    let store = open_via_proxy(&proxy, &database, Duration::from_secs(10)).await;
    let (first, own) = (claim_for("first"), claim_for("k"));
    for claim in [&first, &own] {
        granted(&store.claim(claim.clone()).await);
    }
    // Prepare the statement now, so that the lock below blocks its execution.
    written(&store.record_outcome(first.identity.id(), first.token, samples::completed("x")).await);
    let db = SqlClient::connect(&database).await;
    db.client.batch_execute("BEGIN; LOCK TABLE idempotency_keys IN SHARE MODE").await.expect("a table lock");
    let cutting = async {
        db.wait_for_count(LOCK_WAITERS, 1).await;
        proxy.cut(CloseMode::Rst);
        db.client.batch_execute("COMMIT").await.expect("lock released");
    };
    let recording = store.record_outcome(own.identity.id(), own.token, samples::completed("x"));
    // The lock is released before the lock timeout.
    let (result, ()) = tokio::join!(recording, cutting);
    assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{result:?}");
    let retried = store.record_outcome(own.identity.id(), own.token, samples::completed("x")).await;
    written(&retried);
    let found = store.get(own.identity.id()).await.expect("read").expect("record exists");
    assert_eq!(found.response, Some(samples::response("x")));
}

#[tokio::test]
async fn unresponsive_server_times_out_and_recovers() {
    let database = migrated(&POSTGRES_15).await;
    let proxy = FaultProxy::start(POSTGRES_15.address()).await;
    let store = open_via_proxy(&proxy, &database, Duration::from_secs(2)).await;
    granted(&store.claim(claim_for("first")).await);
    store.get(claim_for("first").identity.id()).await.expect("read succeeds");
    proxy.blackhole();
    let result = store.claim(claim_for("k")).await;
    assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{result:?}");
    let result = store.get(claim_for("k").identity.id()).await;
    assert!(matches!(result, Err(StoreError::NotApplied(_))), "{result:?}");
    let result = store.claim(claim_for("other")).await;
    assert!(matches!(result, Err(StoreError::NotApplied(_))), "connecting fails, so nothing is sent: {result:?}");
    proxy.release();
    granted(&store.claim(claim_for("later")).await);
    assert!(store.get(claim_for("later").identity.id()).await.expect("read succeeds").is_some());
}

/// Also checks that calls return `NotApplied` while the server is down, and that the store reconnects.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn crashes_keep_acknowledged_claims() {
    let server = spawn_blocking(|| PostgresServer::start(Release::V15)).await.expect("no panic").expect("starts");
    let server = Arc::new(server);
    let database = migrated(&server).await;
    let store = PostgresStore::open(options(&server.url(&database)).with_clock(clock())).await.expect("opens");
    let store = Arc::new(store);
    let mut clients = JoinSet::new();
    for client in 0..8 {
        let store = store.clone();
        clients.spawn(async move {
            let mut granted = Vec::new();
            for n in 0..200 {
                let claim = claim_for(&format!("{client}-{n}"));
                // Retry with the same token until the result is definite.
                let result = wait_until("a claim result", async || match store.claim(claim.clone()).await {
                    Err(StoreError::NotApplied(_) | StoreError::MayHaveBeenApplied(_)) => None,
                    result => Some(result),
                })
                .await;
                assert!(matches!(result, Ok(ClaimResult::Granted { attempt: 1, .. })), "{result:?}");
                granted.push(claim);
            }
            granted
        });
    }
    for _ in 0..3 {
        let server = server.clone();
        spawn_blocking(move || server.crash()).await.expect("no panic").expect("restarted after crash");
    }
    for claim in clients.join_all().await.into_iter().flatten() {
        let found = wait_until("a successful read", async || match store.get(claim.identity.id()).await {
            Err(StoreError::NotApplied(_)) => None,
            found => Some(found.expect("read succeeds").expect("acknowledged claim exists")),
        })
        .await;
        assert_eq!(found.record.token, claim.token);
    }
    let stopped = server.clone();
    spawn_blocking(move || stopped.stop()).await.expect("no panic").expect("stopped");
    // The first call may use the old connection and be ambiguous. Later calls cannot connect.
    let _ = store.claim(claim_for("ending")).await;
    assert!(matches!(store.claim(claim_for("k")).await, Err(StoreError::NotApplied(_))));
    assert!(matches!(store.get(claim_for("k").identity.id()).await, Err(StoreError::NotApplied(_))));
    let restarted = server.clone();
    spawn_blocking(move || restarted.restart()).await.expect("no panic").expect("restarted");
    granted(&store.claim(claim_for("k")).await);
}

/// Grants fifty claims with this `synchronous_commit` setting, crashes the server and counts the survivors.
async fn claims_after_crash(setting: &str, level: GuaranteeLevel) -> usize {
    let settings = format!("fsync = on\nwal_writer_delay = 10s\nsynchronous_commit = {setting}\n");
    let server = spawn_blocking(move || PostgresServer::start_with(Release::V15, &settings, &[]));
    let server = Arc::new(server.await.expect("no panic").expect("starts"));
    let database = migrated(&server).await;
    server.execute(&database, "CHECKPOINT").await.expect("the tables are on disk");
    let store = PostgresStore::open(options(&server.url(&database)).with_clock(clock())).await.expect("opens");
    assert_eq!(store.guarantee().await.expect("guarantee").level, level);
    for n in 0..50 {
        granted(&store.claim(claim_for(&format!("key-{n}"))).await);
    }
    let crashed = server.clone();
    spawn_blocking(move || crashed.crash()).await.expect("no panic").expect("restarted after crash");
    let ids: Vec<_> = (0..50).map(|n| claim_for(&format!("key-{n}")).identity.id()).collect();
    store.get_metadata(&ids).await.expect("metadata read").len()
}

#[tokio::test]
async fn synchronous_commits_survive_crash() {
    assert_eq!(claims_after_crash("on", GuaranteeLevel::AtMostOnce).await, 50);
}

/// The WAL writer may happen to flush just before the crash, so a single crash need not lose a claim.
#[tokio::test]
async fn control_crash_loses_asynchronous_commits() {
    for _ in 0..5 {
        if claims_after_crash("off", GuaranteeLevel::BestEffort).await < 50 {
            return;
        }
    }
    panic!("five crashes lost no claim");
}

#[tokio::test]
async fn open_distinguishes_misconfigured_from_unavailable() {
    let database = migrated(&POSTGRES_15).await;
    let sql = format!("CREATE ROLE {database}_guest LOGIN; REVOKE ALL ON SCHEMA public FROM {database}_guest");
    POSTGRES_15.execute(&database, &sql).await.expect("a role");
    let misconfigured = [
        POSTGRES_15.url("no_such_database"),
        POSTGRES_15.url(&database).replace("postgres@", &format!("{database}_nobody@")),
        // This role can connect but cannot read.
        POSTGRES_15.url(&database).replace("postgres@", &format!("{database}_guest@")),
    ];
    for url in misconfigured {
        let result = PostgresStore::open(options(&url)).await;
        assert!(matches!(result, Err(StoreError::Misconfigured(_))), "{url}: {result:?}");
    }
    let unused_address = oncekey_testkit::free_address().expect("an address");
    let result = PostgresStore::open(options(&PostgresServer::url_at(unused_address, &database))).await;
    assert!(matches!(result, Err(StoreError::NotApplied(_))), "{result:?}");
}

/// A role may be locked out briefly, as during password rotation. Outcomes must still be recorded afterwards.
#[tokio::test]
async fn login_failure_after_open_is_retryable() {
    let database = migrated(&POSTGRES_15).await;
    let (role, grant) = (format!("{database}_app"), "GRANT ALL ON ALL TABLES IN SCHEMA public TO");
    let create_role =
        format!("CREATE ROLE {role} LOGIN; {grant} {role}; GRANT USAGE ON SEQUENCE idempotency_claims TO {role}");
    POSTGRES_15.execute(&database, &create_role).await.expect("a role");
    let url = POSTGRES_15.url(&database).replace("postgres@", &format!("{role}@"));
    let store = PostgresStore::open(options(&url).with_clock(clock())).await.expect("opens");
    let own = claim_for("k");
    granted(&store.claim(own.clone()).await);
    let lock_out = format!("ALTER ROLE {role} NOLOGIN");
    let cut = format!("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = '{role}'");
    for sql in [lock_out, cut] {
        POSTGRES_15.execute(&database, &sql).await.expect("locked out, and its sessions have ended");
    }
    // The first call may still use the terminated connection.
    let _ = store.record_outcome(own.identity.id(), own.token, samples::completed("x")).await;
    let rejected = store.record_outcome(own.identity.id(), own.token, samples::completed("x")).await;
    assert!(matches!(rejected, Err(StoreError::NotApplied(_))), "{rejected:?}");
    let opened = PostgresStore::open(options(&url)).await;
    assert!(matches!(opened, Err(StoreError::Misconfigured(_))), "open reports a permanent error: {opened:?}");
    POSTGRES_15.execute(&database, &format!("ALTER ROLE {role} LOGIN")).await.expect("login restored");
    written(&store.record_outcome(own.identity.id(), own.token, samples::completed("x")).await);
}

/// A corrupt record must never be treated as absent.
#[tokio::test]
async fn corrupt_record_is_reported_and_purgeable() {
    let database = migrated(&POSTGRES_15).await;
    let store = PostgresStore::open(options(&POSTGRES_15.url(&database)).with_clock(clock())).await.expect("opens");
    let own = claim_for("k");
    granted(&store.claim(own.clone()).await);
    written(&store.record_outcome(own.identity.id(), own.token, samples::completed("x")).await);
    for damage in [
        "response_headers = '\\x00'",
        "account_id = 'acc-2'",
        "response_status = 999",
        "recipe = 'v9'",
        "attempts = -1",
    ] {
        let backup = "CREATE TABLE kept AS TABLE idempotency_keys";
        POSTGRES_15.execute(&database, backup).await.expect("backed up");
        POSTGRES_15.execute(&database, &format!("UPDATE idempotency_keys SET {damage}")).await.expect("corrupted");
        for result in [store.get(own.identity.id()).await.map(drop), store.claim(claim_for("k")).await.map(drop)] {
            assert!(matches!(result, Err(StoreError::Corrupt(_))), "{damage}: {result:?}");
        }
        let restore = "TRUNCATE idempotency_keys; INSERT INTO idempotency_keys TABLE kept; DROP TABLE kept";
        POSTGRES_15.execute(&database, restore).await.expect("restored");
        assert!(matches!(store.claim(claim_for("k")).await, Ok(ClaimResult::Exists(_))), "{damage}");
    }
    POSTGRES_15.execute(&database, "UPDATE idempotency_keys SET recipe = 'v9'").await.expect("corrupted");
    assert_eq!(store.purge(own.identity.id()).await.expect("purged"), oncekey_store::PurgeResult::Done);
    granted(&store.claim(claim_for("k")).await);
}

/// The owner renews its expired lease during a takeover. If the takeover trusted its snapshot, both
/// nodes would see a valid claim and execute.
#[tokio::test]
async fn takeover_waits_for_concurrent_heartbeat() {
    let (database, clock) = (migrated(&POSTGRES_15).await, clock());
    let store =
        open_with_lock_timeout(&POSTGRES_15.url(&database), Arc::<ManualClock>::clone(&clock), TEST_TIMEOUT).await;
    let owned = claim_for("k");
    store.heartbeat(owned.owner, Duration::from_secs(30)).await.expect("a heartbeat");
    granted(&store.claim(owned.clone()).await);
    clock.advance(Duration::from_secs(31));

    let db = SqlClient::connect(&database).await;
    db.client
        .batch_execute("BEGIN; UPDATE idempotency_nodes SET alive_until = 'infinity'")
        .await
        .expect("a heartbeat that isn't committed yet");
    let expected = ExpectedRecord { token: owned.token, state: State::Processing, expired: false };
    let takeover = store.claim(samples::retry(&owned.identity, samples::owner(), expected));
    let heartbeat = async {
        let observer = SqlClient::connect(&database).await;
        let lock_waiters =
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()";
        observer.wait_for_count(lock_waiters, 1).await;
        db.client.batch_execute("COMMIT").await.expect("heartbeat committed");
    };
    let (result, ()) = tokio::join!(takeover, heartbeat);
    assert!(existing_record(result).owner_alive);
    written(&store.record_outcome(owned.identity.id(), owned.token, samples::completed("x")).await);
}
