//! Persistence across restarts, and limits on file growth.

use futures_util::FutureExt;
use oncekey_store::{Filter, MAX_AUDIT_ENTRIES, State, StoreHandle, SweepStats};
use oncekey_testkit::store::{LEASE, START, existing_record, granted, samples, written};

use crate::fixture::{TestDatabase, clock, new_store};

#[tokio::test]
async fn records_survive_reopen() {
    let database = TestDatabase::migrated();
    let clock = clock();
    let store = database.open(clock.clone());
    let owner = samples::owner();
    store.heartbeat(owner, LEASE).await.expect("heartbeat");
    let done = samples::claim(&samples::identity("acc-1", "done"), owner);
    let running = samples::claim(&samples::identity("acc-1", "running"), owner);
    granted(&store.claim(done.clone()).await);
    granted(&store.claim(running.clone()).await);
    written(&store.finish(done.identity.id(), done.token, samples::completed("x")).await);
    store.add_replays(&[(done.identity.id(), 4)]).await.expect("count");
    drop(store);

    let store = database.open(clock);
    let found = existing_record(store.claim(samples::claim(&done.identity, owner)).await);
    assert_eq!((found.record.state, found.record.replays), (State::Completed, 4));
    assert_eq!(found.response, Some(samples::response("x")));
    let found = existing_record(store.claim(samples::claim(&running.identity, owner)).await);
    assert_eq!(found.record.token, running.token);
    assert!(found.owner_alive, "leases should persist");
}

#[tokio::test]
async fn drop_finishes_submitted_writes() {
    let (database, store) = new_store();
    let other = database.raw();
    other.execute_batch("BEGIN IMMEDIATE").expect("take write lock");
    for n in 0..100 {
        // The first poll submits the claim, so the future can be dropped afterwards.
        assert!(store.claim(samples::claim_for(&format!("key-{n}"))).now_or_never().is_none());
    }
    other.execute_batch("COMMIT").expect("release write lock");
    drop(store);
    let listed = database.open(clock()).list(&Filter::default(), None, 1000).await.expect("list");
    assert_eq!(listed.records.len(), 100);
}

#[tokio::test]
async fn drop_removes_wal() {
    let (database, store) = new_store();
    granted(&store.claim(samples::claim_for("k")).await);
    drop(store);
    assert!(!database.wal_path().exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checkpoints_limit_wal_size() {
    let database = TestDatabase::migrated();
    let options = database.options().with_checkpoint_pages(100);
    let store = StoreHandle::from(oncekey_sqlite::SqliteStore::open(options, clock()).expect("open database"));
    for n in 0..60 {
        let claim = samples::claim_for(&format!("key-{n}"));
        granted(&store.claim(claim.clone()).await);
        let body = samples::with_body(vec![n; 200_000].into());
        let outcome = oncekey_store::Outcome { event: oncekey_store::Event::Complete, response: Some(body) };
        written(&store.finish(claim.identity.id(), claim.token, outcome).await);
    }
    let size = std::fs::metadata(database.wal_path()).expect("the log exists").len();
    assert!(size < 4_000_000, "12 MB were written, and the log has {size} bytes");
}

#[tokio::test]
async fn audit_log_size_limit_applies_per_namespace() {
    let (database, store) = new_store();
    for call in ["first", "second", "third"] {
        store.log_sweep(SweepStats::default(), &samples::operator(call)).await.expect("log sweep");
    }
    // Move "first" to another namespace, and fill this one to one entry over the limit. The sweep
    // must then delete only "second", this namespace's oldest entry.
    let fill = format!(
        "UPDATE audit SET namespace = 'other' WHERE entry ->> '$.operator.call_id' = 'first'; \
         WITH RECURSIVE series (n) AS (SELECT 2 UNION ALL SELECT n + 1 FROM series WHERE n < {MAX_AUDIT_ENTRIES}) \
         INSERT INTO audit (created_at, namespace, entry) \
         SELECT created_at, namespace, '{{}}' FROM audit, series WHERE entry ->> '$.operator.call_id' = 'third'"
    );
    database.raw().execute_batch(&fill).expect("fill the log");
    while store.sweep(START, 1).await.expect("sweep").has_more {}
    assert_eq!(
        database.strings("SELECT entry ->> '$.operator.call_id' FROM audit WHERE entry <> '{}' ORDER BY seq"),
        ["first", "third"]
    );
}
