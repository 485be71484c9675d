//! Key rotation, including interruption and concurrent writes.
//!
//! In a list of encryption keys, the first encrypts and all decrypt. The arguments of `rekey` are a
//! cursor, a record limit and a dry-run flag.

use std::sync::Arc;

use oncekey_core::{OwnerId, State};
use oncekey_store::{Claim, ExpectedRecord, Filter, OperationQueue, QueuedRequest, RecordSnapshot, Store, StoreAdmin};
use oncekey_store_sealed::{EncryptedStore, PlaintextPolicy, RekeyStats};
use oncekey_store_test::{Fault, FaultyStore, LEASE, Op, granted, insert_completed, samples, written};
use tokio::task::JoinSet;

use crate::fixture::{NEW_KEY, OLD_KEY, TestDatabase, clock, encrypted, keys};

/// Runs one full pass, two records at a time.
async fn rekey_all(store: &EncryptedStore) -> RekeyStats {
    let mut total = RekeyStats::default();
    let mut cursor = None;
    loop {
        let (stats, next) = store.rekey(cursor, 2, false).await.expect("rekey succeeds");
        total += stats;
        cursor = next;
        if cursor.is_none() {
            return total;
        }
    }
}

async fn get(store: &dyn Store, key: &str) -> RecordSnapshot {
    store.get(samples::identity("acc-1", key).id()).await.expect("read").expect("record exists")
}

async fn insert_running(store: &dyn Store, key: &str) -> Claim {
    let claim = samples::claim_for(key);
    granted(&store.claim(claim.clone()).await);
    claim
}

async fn insert_failed(store: &dyn Store, key: &str) -> Claim {
    let claim = insert_running(store, key).await;
    written(&store.record_outcome(claim.identity.id(), claim.token, samples::failed()).await);
    claim
}

#[tokio::test]
async fn reencrypts_old_and_plaintext_records() {
    let database = TestDatabase::new();
    let plaintext = database.open(clock());
    insert_completed(&*plaintext, "plaintext", "one").await;
    insert_running(&*plaintext, "plaintext-running").await;
    let old = encrypted(plaintext.clone(), &[OLD_KEY]);
    insert_completed(&old, "old", "two").await;
    insert_failed(&old, "old-failed").await;
    let new = encrypted(plaintext.clone(), &[NEW_KEY, OLD_KEY]);
    insert_completed(&new, "new", "three").await;
    let before = new.list(&Filter::default(), None, 10).await.expect("listed");

    let (dry_run, _) = new.rekey(None, 10, true).await.expect("rekey succeeds");
    assert_eq!(dry_run, RekeyStats { scanned: 5, reencrypted: 4, ..RekeyStats::default() });
    assert!(get(&encrypted(plaintext.clone(), &[NEW_KEY]), "old").await.is_encrypted(), "a dry run changes nothing");
    assert_eq!(rekey_all(&new).await, dry_run);
    assert_eq!(rekey_all(&new).await, RekeyStats { scanned: 5, ..RekeyStats::default() });

    let new_key_only = EncryptedStore::new(plaintext, keys(&[NEW_KEY]), PlaintextPolicy::Reject);
    for (key, body) in [("plaintext", "one"), ("old", "two"), ("new", "three")] {
        assert_eq!(get(&new_key_only, key).await.response, Some(samples::response(body)), "{key}");
    }
    let after = new_key_only.list(&Filter::default(), None, 10).await.expect("listed");
    let records = |page: oncekey_store::Page| page.records.into_iter().map(|listed| listed.record).collect::<Vec<_>>();
    assert_eq!(records(after), records(before), "nothing else has changed");
}

#[tokio::test]
async fn unreadable_records_are_counted_and_skipped() {
    let database = TestDatabase::new();
    let inner = database.open(clock());
    insert_completed(&encrypted(inner.clone(), &[OLD_KEY]), "unknown-key", "one").await;
    insert_completed(&*inner, "plaintext", "two").await;
    let sql = "SELECT group_concat(hex(body)) FROM responses";
    let bodies = || database.connect().query_row(sql, [], |row| row.get::<_, String>(0)).expect("bodies are read");
    let before = bodies();
    let strict = EncryptedStore::new(inner, keys(&[NEW_KEY]), PlaintextPolicy::Reject);
    assert_eq!(rekey_all(&strict).await, RekeyStats { scanned: 2, unreadable: 2, ..RekeyStats::default() });
    assert_eq!(bodies(), before, "a possibly forged record must not be encrypted");
}

/// A retry claims the record between the read and the write. The next pass reencrypts it.
#[tokio::test]
async fn concurrent_write_wins() {
    let database = TestDatabase::new();
    let inner = database.open(clock());
    let old = encrypted(inner.clone(), &[OLD_KEY]);
    let claim = insert_failed(&old, "k").await;

    let faulty = Arc::new(FaultyStore::new(inner.clone()));
    let new = Arc::new(encrypted(faulty.clone(), &[NEW_KEY, OLD_KEY]));
    let gate = faulty.hold_before(Op::Reencrypt);
    let mut rekeying = JoinSet::new();
    let store = new.clone();
    rekeying.spawn(async move { store.rekey(None, 10, false).await.expect("rekey succeeds").0 });
    gate.reached().await;
    let replaces = ExpectedRecord { token: claim.token, state: State::Failed, expired: false };
    let retry = samples::retry(&claim.identity, samples::owner(), replaces);
    assert_eq!(granted(&old.claim(retry.clone()).await), 2);
    gate.open();
    let changed = RekeyStats { scanned: 1, changed: 1, ..RekeyStats::default() };
    assert_eq!(rekeying.join_all().await[0], changed);
    let current = get(&*new, "k").await;
    assert_eq!((current.record.token, current.record.state), (retry.token, State::Processing));
    written(&old.record_outcome(claim.identity.id(), retry.token, samples::completed("done")).await);
    assert_eq!(rekey_all(&new).await.reencrypted, 1);
    assert_eq!(get(&encrypted(inner, &[NEW_KEY]), "k").await.response, Some(samples::response("done")));
}

#[tokio::test]
async fn interrupted_rekey_resumes() {
    let database = TestDatabase::new();
    let inner = database.open(clock());
    for key in ["a", "b", "c"] {
        insert_completed(&encrypted(inner.clone(), &[OLD_KEY]), key, "x").await;
    }
    let faulty = Arc::new(FaultyStore::new(inner.clone()));
    let new = encrypted(faulty.clone(), &[NEW_KEY, OLD_KEY]);
    faulty.fail_next(Op::Reencrypt, Fault::ReplyLost);
    new.rekey(None, 10, false).await.expect_err("interrupted");
    assert_eq!(rekey_all(&new).await.reencrypted, 2, "the interrupted write was applied");
    let new_key_only = encrypted(inner, &[NEW_KEY]);
    for key in ["a", "b", "c"] {
        assert!(!get(&new_key_only, key).await.is_encrypted(), "{key}");
    }
}

/// Two nodes with different primary keys write during rekeying. Every record stays readable and
/// finally needs only the new key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rotation_under_load_loses_nothing() {
    const RECORDS: usize = 200;
    let database = TestDatabase::new();
    let inner = database.open(clock());
    let old_node = Arc::new(encrypted(inner.clone(), &[OLD_KEY, NEW_KEY]));
    let new_node = Arc::new(encrypted(inner.clone(), &[NEW_KEY, OLD_KEY]));
    let mut load = JoinSet::new();
    let writer = load.spawn({
        let new_node = new_node.clone();
        async move {
            for number in 0..RECORDS {
                let (writing, reading) = if number % 2 == 0 { (&old_node, &new_node) } else { (&new_node, &old_node) };
                let key = format!("k-{number}");
                insert_completed(&**writing, &key, "x").await;
                assert_eq!(get(&**reading, &key).await.response, Some(samples::response("x")));
            }
        }
    });
    let mut reencrypted = 0;
    while !writer.is_finished() {
        let total = rekey_all(&new_node).await;
        assert_eq!(total.unreadable, 0);
        reencrypted += total.reencrypted;
    }
    load.join_all().await;
    reencrypted += rekey_all(&new_node).await.reencrypted;
    // Half of the records are written with the old key. The count can be higher, because a record that
    // is reencrypted while running is counted again once it has a response.
    assert!(reencrypted >= RECORDS as u64 / 2, "too few records reencrypted: {reencrypted}");
    let new_key_only = encrypted(inner, &[NEW_KEY]);
    for number in 0..RECORDS {
        assert!(!get(&new_key_only, &format!("k-{number}")).await.is_encrypted());
    }
}

#[tokio::test]
async fn queued_requests_survive_enabling_encryption_and_rotation() {
    // An encoded HTTP request starts with the same version byte as an encrypted value, and must not
    // be mistaken for one.
    let request = QueuedRequest([&b"\x01\x01\0\0\0\x04POST"[..], &[b'x'; 100]].concat().into());
    let (database, clock) = (TestDatabase::new(), clock());
    let plaintext = database.open(clock.clone());
    let claim = samples::claim(&samples::identity("acc-1", "k"), OwnerId::UNASSIGNED);
    granted(&plaintext.enqueue(claim, request.clone()).await);
    let can_run = async |key, policy| {
        // Let the reservation of the previous call expire.
        clock.advance(LEASE);
        let store = EncryptedStore::new(plaintext.clone(), keys(&[key]), policy);
        let reserved = store.reserve_due(1, LEASE).await.expect("reserve").pop();
        let Some(reserved) = reserved else { return false };
        assert_eq!(reserved.request, request);
        true
    };
    assert!(can_run(OLD_KEY, PlaintextPolicy::Allow).await);

    // The first round encrypts the plaintext request with `OLD_KEY`, and the second rotates it to `NEW_KEY`.
    for configured in [[OLD_KEY, NEW_KEY], [NEW_KEY, OLD_KEY]] {
        let store = encrypted(plaintext.clone(), &configured);
        assert_eq!(store.rekey(None, 10, true).await.expect("dry run").0.reencrypted, 1);
        assert!(!can_run(configured[0], PlaintextPolicy::Reject).await);
        assert_eq!(rekey_all(&store).await.reencrypted, 1);
        assert_eq!(rekey_all(&store).await.reencrypted, 0, "a second pass finds nothing to do");
        assert!(can_run(configured[0], PlaintextPolicy::Reject).await);
    }
}

/// The record is written without encryption, and only its queued retry uses the missing key. The
/// unreadable count can therefore come only from the request.
#[tokio::test]
async fn queued_request_under_missing_key_is_reported() {
    let database = TestDatabase::new();
    let plaintext = database.open(clock());
    let failed = insert_failed(&*plaintext, "k").await;
    let expected = ExpectedRecord { token: failed.token, state: State::Failed, expired: false };
    let claim = samples::retry(&failed.identity, OwnerId::UNASSIGNED, expected);
    granted(&encrypted(plaintext.clone(), &[OLD_KEY]).enqueue(claim, QueuedRequest("request".into())).await);
    assert_eq!(rekey_all(&encrypted(plaintext, &[NEW_KEY])).await.unreadable, 1);
}
