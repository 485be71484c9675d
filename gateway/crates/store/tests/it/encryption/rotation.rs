//! Key rotation. In a list of encryption keys, the first encrypts and all decrypt.

use oncekey_testkit::store::{insert_completed, samples};

use crate::encryption::fixture::{NEW_KEY, OLD_KEY, TestDatabase, clock, encrypted};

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
