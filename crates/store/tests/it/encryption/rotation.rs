//! Key rotation. In a list of encryption keys, the first encrypts and all decrypt.

use oncekey_core::OwnerId;
use oncekey_store::encryption::PlaintextPolicy;
use oncekey_store::{QueuedRequest, StoreHandle};
use oncekey_testkit::store::{Actions as _, LEASE, granted, insert_completed, samples};

use crate::encryption::fixture::{NEW_KEY, OLD_KEY, TestDatabase, clock, encrypted, keys};

#[tokio::test]
async fn old_key_is_needed_only_for_older_records() {
    let database = TestDatabase::new();
    let inner = database.open(clock());
    let old = insert_completed(&encrypted(inner.clone(), &[OLD_KEY]), "old", "x").await;
    let both_keys = encrypted(inner.clone(), &[NEW_KEY, OLD_KEY]);
    let new = insert_completed(&both_keys, "new", "x").await;
    let new_key_only = encrypted(inner, &[NEW_KEY]);
    for (store, id) in [(&both_keys, old), (&both_keys, new), (&new_key_only, new)] {
        let found = store.get(id).await.expect("read").expect("record exists");
        assert_eq!(found.response, Some(samples::response("x")));
    }
    assert!(new_key_only.get(old).await.expect("read").expect("record exists").is_encrypted());
}

#[tokio::test]
async fn queued_requests_survive_enabling_encryption_and_rotation() {
    // An encoded HTTP request starts with the same version byte as an encrypted value, and must not
    // be mistaken for one.
    let request = QueuedRequest([&b"\x01\x01\0\0\0\x04POST"[..], &[b'x'; 100]].concat().into());
    for (was_encrypted, configured, policy, runs) in [
        (false, &[NEW_KEY][..], PlaintextPolicy::Allow, true),
        (false, &[NEW_KEY], PlaintextPolicy::Reject, false),
        (true, &[NEW_KEY, OLD_KEY], PlaintextPolicy::Reject, true),
        (true, &[NEW_KEY], PlaintextPolicy::Reject, false),
    ] {
        let database = TestDatabase::new();
        let plaintext = database.open(clock());
        let old = encrypted(plaintext.clone(), &[OLD_KEY]);
        let writer: &StoreHandle = if was_encrypted { &old } else { &plaintext };
        let claim = samples::claim(&samples::identity("acc-1", "k"), OwnerId::UNASSIGNED);
        granted(&writer.enqueue(claim, request.clone()).await);
        let store = plaintext.with_encryption(keys(configured), policy);
        let reserved = store.reserve(1, LEASE, None).await.expect("reserve").pop();
        assert_eq!(reserved.map(|reserved| reserved.request), runs.then(|| request.clone()));
    }
}
