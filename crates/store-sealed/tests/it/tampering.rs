//! Tampering without the keys makes a record unreadable instead of changing its response.

use std::sync::Arc;

use oncekey_core::RecordId;
use oncekey_store::{ClaimResult, Store, StoreAdmin, StoreError};
use oncekey_store_sealed::{EncryptedStore, PlaintextPolicy};
use oncekey_store_test::{granted, insert_completed, samples, written};

use crate::fixture::{NEW, OLD, TestDatabase, clock, encrypted, keys};

/// Describes the results of reading and claiming records `one` and `two`. Panics if a claim is granted.
async fn observe(store: &dyn StoreAdmin) -> [String; 4] {
    let mut results = Vec::new();
    for key in ["one", "two"] {
        let identity = samples::identity("acc-1", key);
        let describe = |found: Option<oncekey_store::RecordSnapshot>| match found {
            None => "absent".to_owned(),
            Some(found) if found.is_encrypted() => "unreadable".to_owned(),
            Some(found) => match found.response {
                Some(response) => {
                    format!("{:?}", String::from_utf8_lossy(response.body.stored_bytes().expect("a body")))
                }
                None => found.record.state.to_string(),
            },
        };
        results.push(match store.get(identity.id()).await {
            Err(StoreError::Corrupt(_)) => "unreadable".to_owned(),
            found => describe(found.expect("call succeeds")),
        });
        results.push(match store.claim(samples::claim(&identity, samples::owner())).await {
            Err(StoreError::Corrupt(_)) => "unreadable".to_owned(),
            Ok(ClaimResult::Exists(found)) => describe(Some(*found)),
            other => panic!("{key}: {other:?}"),
        });
    }
    results.try_into().expect("four")
}

/// Completes records `one` and `two`, runs the SQL in `damage`, and observes them.
async fn after_tampering(damage: &str, policy: PlaintextPolicy) -> [String; 4] {
    let database = TestDatabase::new();
    let store = encrypted(database.open(clock()), &[OLD]);
    insert_completed(&store, "one", "1st").await;
    insert_completed(&store, "two", "2nd").await;
    drop(store);
    database.connect().execute_batch(damage).expect("table modified");
    observe(&EncryptedStore::new(database.open(clock()), keys(&[OLD]), policy)).await
}

const BOTH_UNREADABLE: [&str; 4] = ["unreadable"; 4];
const FIRST_UNREADABLE: [&str; 4] = ["unreadable", "unreadable", "\"2nd\"", "\"2nd\""];
const INTACT: [&str; 4] = ["\"1st\"", "\"1st\"", "\"2nd\"", "\"2nd\""];

#[tokio::test]
async fn tampered_records_are_unreadable() {
    const SWAP: &str = "CREATE TEMP TABLE t AS SELECT * FROM responses; \
         UPDATE responses SET body = (SELECT body FROM t WHERE t.seq = 3 - responses.seq)";
    const SWAP_FINGERPRINTS: &str = "CREATE TEMP TABLE t AS SELECT * FROM records; \
         UPDATE records SET recipe = (SELECT recipe FROM t WHERE t.seq = 3 - records.seq)";
    let cases: [(&str, [&str; 4]); 15] = [
        (SWAP, BOTH_UNREADABLE),
        (SWAP_FINGERPRINTS, BOTH_UNREADABLE),
        ("UPDATE responses SET body = (SELECT body FROM responses WHERE seq = 2)", FIRST_UNREADABLE),
        ("UPDATE responses SET body = substr(body, 1, length(body) - 1) WHERE seq = 1", FIRST_UNREADABLE),
        ("UPDATE responses SET body = x'' WHERE seq = 1", FIRST_UNREADABLE),
        (
            "UPDATE responses SET body = CAST(substr(body, 1, 41) || substr(body, 43) AS BLOB) WHERE seq = 1",
            FIRST_UNREADABLE,
        ),
        ("UPDATE responses SET body = CAST(x'02' || substr(body, 2) AS BLOB) WHERE seq = 1", FIRST_UNREADABLE),
        ("UPDATE records SET state = 'failed' WHERE seq = 1", FIRST_UNREADABLE),
        ("UPDATE records SET state = 'unknown' WHERE seq = 1", FIRST_UNREADABLE),
        ("UPDATE records SET token = randomblob(16) WHERE seq = 1", FIRST_UNREADABLE),
        ("UPDATE records SET response_status = 200 WHERE seq = 1", FIRST_UNREADABLE),
        (
            "UPDATE records SET response_status = 200 WHERE seq = 1; \
             UPDATE responses SET head = CAST('4 200 sealed' || char(10, 10) AS BLOB) WHERE seq = 1",
            FIRST_UNREADABLE,
        ),
        ("UPDATE records SET recipe = substr(recipe, 1, length(recipe) - 2) WHERE seq = 1", FIRST_UNREADABLE),
        // A fully forged plaintext record is accepted while plaintext is allowed.
        (
            "UPDATE records SET recipe = 'v2', fingerprint = randomblob(32) WHERE seq = 1; \
          UPDATE responses SET head = CAST('1 201 stored' || char(10, 10) AS BLOB), body = x'31' WHERE seq = 1",
            ["\"1\"", "\"1\"", "\"2nd\"", "\"2nd\""],
        ),
        // Forging only the response is detected.
        (
            "UPDATE responses SET head = CAST('1 201 stored' || char(10, 10) AS BLOB), body = x'31' WHERE seq = 1",
            FIRST_UNREADABLE,
        ),
    ];
    for (damage, expected) in cases {
        assert_eq!(after_tampering(damage, PlaintextPolicy::Allow).await, expected, "{damage}");
    }
    // Control: rewriting the same bytes is harmless.
    assert_eq!(
        after_tampering(
            "UPDATE responses SET body = CAST(substr(body, 1, 41) || substr(body, 42) AS BLOB) WHERE seq = 1",
            PlaintextPolicy::Allow
        )
        .await,
        INTACT
    );
}

#[tokio::test]
async fn rejecting_plaintext_prevents_forgery() {
    let forged = "UPDATE records SET recipe = 'v2', fingerprint = randomblob(32) WHERE seq = 1; \
         UPDATE responses SET head = CAST('1 201 stored' || char(10, 10) AS BLOB), body = x'31' WHERE seq = 1";
    assert_eq!(after_tampering(forged, PlaintextPolicy::Reject).await, FIRST_UNREADABLE);
    assert_eq!(after_tampering("", PlaintextPolicy::Reject).await, INTACT);
}

#[tokio::test]
async fn response_of_earlier_attempt_is_unreadable() {
    let database = TestDatabase::new();
    let store = encrypted(database.open(clock()), &[OLD]);
    let first = samples::claim_for("one");
    let (id, failed) = (first.identity.id(), oncekey_core::State::Failed);
    granted(&store.claim(first.clone()).await);
    let outcome =
        |body| oncekey_store::Outcome { event: oncekey_core::Event::Fail, response: Some(samples::response(body)) };
    written(&store.record_outcome(id, first.token, outcome("early")).await);
    let body: Vec<u8> =
        database.connect().query_row("SELECT body FROM responses", [], |row| row.get(0)).expect("a body");

    let replaces = oncekey_store::ExpectedRecord { token: first.token, state: failed, expired: false };
    let second = samples::retry(&first.identity, samples::owner(), replaces);
    granted(&store.claim(second.clone()).await);
    written(&store.record_outcome(id, second.token, outcome("late")).await);
    assert!(!store.get(id).await.expect("read").expect("record exists").is_encrypted());
    database.connect().execute("UPDATE responses SET body = ?1", [body]).expect("restored");
    assert!(store.get(id).await.expect("read").expect("record exists").is_encrypted());
}

#[tokio::test]
async fn missing_key_makes_record_unreadable_not_absent() {
    let database = TestDatabase::new();
    let store = encrypted(database.open(clock()), &[OLD]);
    insert_completed(&store, "one", "1st").await;
    insert_completed(&encrypted(database.open(clock()), &[NEW]), "two", "2nd").await;
    assert_eq!(observe(&store).await, ["\"1st\"", "\"1st\"", "unreadable", "unreadable"]);
    assert_eq!(
        observe(&encrypted(database.open(clock()), &[NEW])).await,
        ["unreadable", "unreadable", "\"2nd\"", "\"2nd\""]
    );
    assert_eq!(observe(&encrypted(database.open(clock()), &[NEW, OLD])).await, INTACT);
    // Without the encrypting wrapper.
    assert_eq!(observe(&*(database.open(clock()) as Arc<dyn StoreAdmin>)).await, BOTH_UNREADABLE);
    assert_eq!(store.get_metadata(&[id("two")]).await.expect("query succeeds").len(), 1);
    let listed = store.list(&oncekey_store::Filter::default(), None, 10).await.expect("listed");
    assert_eq!(listed.records.len(), 2, "unreadable records are still listed");
}

fn id(key: &str) -> RecordId {
    samples::identity("acc-1", key).id()
}
