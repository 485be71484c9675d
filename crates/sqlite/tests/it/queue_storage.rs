//! Batching, persistence and cleanup of queued requests.

use futures_util::FutureExt;
use futures_util::future::join_all;
use oncekey_core::{OwnerId, State};
use oncekey_store::{AdminAction, AuditChange, AuditFilter, Claim, ExpectedRecord, QueuedRequest, StoreHandle};
use oncekey_testkit::store::{Actions as _, LEASE, granted, samples, written};
use oncekey_testkit::wait_until;

use crate::fixture::{TestDatabase, clock, counted_store, new_store};

async fn enqueue(store: &StoreHandle, key: &str) -> Claim {
    let claim = samples::claim(&samples::identity("acc-1", key), OwnerId::UNASSIGNED);
    granted(&store.enqueue(claim.clone(), QueuedRequest("a request".into())).await);
    claim
}

/// Returns the number of queue rows and of request rows.
fn row_counts(database: &TestDatabase) -> (i64, i64) {
    let count = "SELECT (SELECT count(*) FROM queue), (SELECT count(*) FROM queued_requests)";
    database.raw().query_row(count, [], |row| Ok((row.get(0)?, row.get(1)?))).expect("count")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_enqueues_share_commits() {
    let (database, store, commits) = counted_store();
    enqueue(&store, "alone").await;
    assert_eq!(commits(), 1);
    // Block the writer, so that the calls accumulate and can share commits.
    let other = database.raw();
    other.execute_batch("BEGIN IMMEDIATE").expect("take write lock");
    let mut enqueues = join_all((0..500).map(async |n| enqueue(&store, &format!("key-{n}")).await));
    assert!((&mut enqueues).now_or_never().is_none(), "the calls should wait for the lock");
    other.execute_batch("COMMIT").expect("release write lock");
    assert_eq!(enqueues.await.len(), 500);
    assert!(commits() <= 50, "{} commits for 500 operations", commits());
    assert_eq!(row_counts(&database), (501, 501));
}

#[tokio::test]
async fn polling_empty_queue_does_not_commit() {
    let (_database, store, commits) = counted_store();
    assert!(store.reserve(10, LEASE, None).await.expect("reserve").is_empty());
    assert_eq!(commits(), 0);
}

#[tokio::test]
async fn queue_survives_reopen() {
    let database = TestDatabase::migrated();
    let claim = enqueue(&database.open(clock()), "k").await;
    let due = database.open(clock()).reserve(10, LEASE, None).await.expect("reserve").pop().expect("queued operation");
    assert_eq!((due.queue_token, due.request), (claim.token, QueuedRequest("a request".into())));
}

#[tokio::test]
async fn request_is_deleted_with_record() {
    let database = TestDatabase::migrated();
    let clock = clock();
    let store = database.open(clock.clone());
    let id = enqueue(&store, "purged").await.identity.id();
    store.apply(&[id], &samples::command(AdminAction::Purge)).await.expect("purge");
    assert_eq!(row_counts(&database), (0, 0), "purged");
    let audit_log = store.audit_log(&AuditFilter::default(), None, 10).await.expect("list");
    let before = audit_log.entries.iter().map(|entry| match &entry.change {
        AuditChange::Record { before, .. } => *before,
        change @ AuditChange::Sweep { .. } => panic!("{change:?}"),
    });
    assert_eq!(before.collect::<Vec<_>>(), [State::Processing], "a queued record is not an expired claim");

    // An unknown record keeps its request until it expires.
    for key in ["swept", "replaced"] {
        let claim = enqueue(&store, key).await;
        written(&store.finish(claim.identity.id(), claim.token, samples::unknown()).await);
        assert_eq!(row_counts(&database), (1, 1), "unknown");
        clock.advance(claim.lifetimes.unknown_ttl);
        if key == "swept" {
            assert_eq!(store.sweep(oncekey_store::Clock::now(&*clock), 10).await.expect("sweep").deleted, 1);
        } else {
            let expected = ExpectedRecord { token: claim.token, state: State::Unknown, expired: true };
            granted(&store.claim(samples::retry(&claim.identity, samples::owner(), expected)).await);
        }
        assert_eq!(row_counts(&database), (0, 0), "{key}");
    }
}

/// Requests can hold credentials, so each of the four ways to remove one must also erase its bytes.
/// The sizes vary because SQLite stores small values inside shared pages and large ones in overflow
/// pages, and frees the two differently.
#[tokio::test]
async fn deleted_requests_are_erased_from_all_files() {
    const SECRET: &str = "Bearer secret";
    let (database, store) = new_store();
    let has_secret = || {
        let files = [database.path(), database.wal_path()].map(|path| std::fs::read(path).expect("read file"));
        files.iter().any(|bytes| String::from_utf8_lossy(bytes).contains(SECRET))
    };
    let claims = join_all((0..60).map(async |n| {
        let claim = samples::claim(&samples::identity("acc-1", &format!("k-{n}")), OwnerId::UNASSIGNED);
        granted(&store.enqueue(claim.clone(), QueuedRequest(SECRET.repeat([1, 20, 90, 30, 900][n % 5]).into())).await);
        claim
    }))
    .await;
    assert!(has_secret(), "control");
    for (n, claim) in claims.iter().enumerate() {
        let id = claim.identity.id();
        match n % 3 {
            0 => _ = written(&store.finish(id, claim.token, samples::completed("done")).await),
            1 => _ = store.purge(id).await.expect("purge"),
            _ => {
                written(&store.finish(id, claim.token, samples::unknown()).await);
                store.discard(id, claim.token).await.expect("discard");
            }
        }
    }
    wait_until("the requests to be erased", async || (!has_secret()).then_some(())).await;
}

#[tokio::test]
async fn corrupt_record_does_not_block_queue() {
    let (database, store) = new_store();
    for key in ["damaged", "sound"] {
        enqueue(&store, key).await;
    }
    // There is no fingerprint version `v9`, so the first record in the queue cannot be decoded.
    database.raw().execute("UPDATE records SET recipe = 'v9' WHERE key = 'damaged'", []).expect("corrupt record");
    let due = store.reserve(1, LEASE, None).await.expect("reserve").pop().expect("the intact operation");
    assert_eq!(due.snapshot.record.identity.key().as_str(), "sound");
    assert_eq!(row_counts(&database), (2, 2));
}
