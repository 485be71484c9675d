//! Tampering without the keys makes a record unreadable instead of changing its response.
//!
//! The tests edit a SQLite database directly. Records `one` and `two` are the rows with `seq` 1 and
//! 2, and their response bodies are `1st` and `2nd`. The encrypted fingerprint is in
//! `records.recipe`. The encrypted response is in `responses.body`, and starts with a 41-byte header
//! whose first byte is the format version. `responses.head` holds a version, the status, and `sealed`
//! for an encrypted body or `stored` for a plaintext one.

use oncekey_store::encryption::PlaintextPolicy;
use oncekey_store::{Event, ExpectedRecord, Filter, Outcome, RecordSnapshot, State, StoreError, StoreHandle};
use oncekey_testkit::store::{existing_record, granted, insert_completed, samples, written};

use crate::encryption::fixture::{NEW_KEY, OLD_KEY, TestDatabase, clock, encrypted, keys};

/// Returns the body of a record's response, or `unreadable`.
fn body_or_unreadable(found: Result<RecordSnapshot, StoreError>) -> String {
    let response = match found {
        Err(StoreError::Corrupt(_)) => return "unreadable".to_owned(),
        Ok(found) if found.is_encrypted() => return "unreadable".to_owned(),
        found => found.expect("call succeeds").response.expect("response should exist"),
    };
    String::from_utf8_lossy(response.body.stored_bytes().expect("body should exist")).into_owned()
}

/// Returns the bodies of records `one` and `two`. Panics unless reading and claiming find the same record.
async fn read_both(store: &StoreHandle) -> [String; 2] {
    let read_one = async |key| {
        let claim = samples::claim_for(key);
        let read = body_or_unreadable(store.get(claim.identity.id()).await.transpose().expect("record exists"));
        let claimed = body_or_unreadable(store.claim(claim).await.map(|result| existing_record(Ok(result))));
        assert_eq!(read, claimed, "{key}");
        read
    };
    [read_one("one").await, read_one("two").await]
}

/// Completes records `one` and `two`, runs the SQL in `damage`, and reads both again.
async fn after_tampering(damage: &str, policy: PlaintextPolicy) -> [String; 2] {
    let database = TestDatabase::new();
    let store = encrypted(database.open(clock()), &[OLD_KEY]);
    insert_completed(&store, "one", "1st").await;
    insert_completed(&store, "two", "2nd").await;
    drop(store);
    database.connect().execute_batch(damage).expect("table modified");
    read_both(&database.open(clock()).with_encryption(keys(&[OLD_KEY]), policy)).await
}

/// Makes record `one` look as if it predates encryption, with the response body `1`.
const FORGE_FIRST: &str = "UPDATE records SET recipe = 'v3', fingerprint = randomblob(32) WHERE seq = 1; \
    UPDATE responses SET head = CAST('1 201 stored' || char(10, 10) AS BLOB), body = x'31' WHERE seq = 1";

const BOTH_UNREADABLE: [&str; 2] = ["unreadable"; 2];
const FIRST_UNREADABLE: [&str; 2] = ["unreadable", "2nd"];
const INTACT: [&str; 2] = ["1st", "2nd"];

#[tokio::test]
async fn tampered_records_are_unreadable() {
    // `3 - seq` selects the other of the two rows.
    const SWAP_RESPONSES: &str = "CREATE TEMP TABLE t AS SELECT * FROM responses; \
         UPDATE responses SET body = (SELECT body FROM t WHERE t.seq = 3 - responses.seq)";
    const SWAP_FINGERPRINTS: &str = "CREATE TEMP TABLE t AS SELECT * FROM records; \
         UPDATE records SET recipe = (SELECT recipe FROM t WHERE t.seq = 3 - records.seq)";
    let cases = [
        (SWAP_RESPONSES, BOTH_UNREADABLE),
        (SWAP_FINGERPRINTS, BOTH_UNREADABLE),
        ("UPDATE responses SET body = (SELECT body FROM responses WHERE seq = 2)", FIRST_UNREADABLE),
        // Damage the response: truncate it, empty it, drop the byte after the header, change the
        // version.
        ("UPDATE responses SET body = substr(body, 1, length(body) - 1) WHERE seq = 1", FIRST_UNREADABLE),
        ("UPDATE responses SET body = x'' WHERE seq = 1", FIRST_UNREADABLE),
        (
            "UPDATE responses SET body = CAST(substr(body, 1, 41) || substr(body, 43) AS BLOB) WHERE seq = 1",
            FIRST_UNREADABLE,
        ),
        ("UPDATE responses SET body = CAST(x'02' || substr(body, 2) AS BLOB) WHERE seq = 1", FIRST_UNREADABLE),
        // The state, token and status are not encrypted, but decryption verifies them.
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
        (FORGE_FIRST, ["1", "2nd"]),
        // Forging only the response is detected.
        (
            "UPDATE responses SET head = CAST('1 201 stored' || char(10, 10) AS BLOB), body = x'31' WHERE seq = 1",
            FIRST_UNREADABLE,
        ),
        // Control: rewriting the same bytes is harmless.
        ("UPDATE responses SET body = CAST(substr(body, 1, 41) || substr(body, 42) AS BLOB) WHERE seq = 1", INTACT),
    ];
    for (damage, expected) in cases {
        assert_eq!(after_tampering(damage, PlaintextPolicy::Allow).await, expected, "{damage}");
    }
}

#[tokio::test]
async fn rejecting_plaintext_prevents_forgery() {
    assert_eq!(after_tampering(FORGE_FIRST, PlaintextPolicy::Reject).await, FIRST_UNREADABLE);
    assert_eq!(after_tampering("", PlaintextPolicy::Reject).await, INTACT);
}

#[tokio::test]
async fn response_of_earlier_attempt_is_unreadable() {
    let database = TestDatabase::new();
    let store = encrypted(database.open(clock()), &[OLD_KEY]);
    let first = samples::claim_for("one");
    let id = first.identity.id();
    granted(&store.claim(first.clone()).await);
    let outcome = |body| Outcome { event: Event::Fail, response: Some(samples::response(body)) };
    written(&store.finish(id, first.token, outcome("early")).await);
    let body: Vec<u8> =
        database.connect().query_row("SELECT body FROM responses", [], |row| row.get(0)).expect("body should exist");

    let replaces = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let second = samples::retry(&first.identity, samples::owner(), replaces);
    granted(&store.claim(second.clone()).await);
    written(&store.finish(id, second.token, outcome("late")).await);
    assert!(!store.get(id).await.expect("read").expect("record exists").is_encrypted());
    database.connect().execute("UPDATE responses SET body = ?1", [body]).expect("restored");
    assert!(store.get(id).await.expect("read").expect("record exists").is_encrypted());
}

#[tokio::test]
async fn missing_key_makes_record_unreadable_not_absent() {
    let database = TestDatabase::new();
    let store = encrypted(database.open(clock()), &[OLD_KEY]);
    insert_completed(&store, "one", "1st").await;
    let two = insert_completed(&encrypted(database.open(clock()), &[NEW_KEY]), "two", "2nd").await;
    assert_eq!(read_both(&store).await, ["1st", "unreadable"]);
    assert_eq!(read_both(&encrypted(database.open(clock()), &[NEW_KEY])).await, ["unreadable", "2nd"]);
    assert_eq!(read_both(&encrypted(database.open(clock()), &[NEW_KEY, OLD_KEY])).await, INTACT);
    // Without the encrypting wrapper.
    assert_eq!(read_both(&database.open(clock())).await, BOTH_UNREADABLE);
    assert_eq!(store.get_many(&[two]).await.expect("query succeeds").len(), 1);
    let listed = store.list(&Filter::default(), None, 10).await.expect("listed");
    assert_eq!(listed.records.len(), 2, "unreadable records are still listed");
}
