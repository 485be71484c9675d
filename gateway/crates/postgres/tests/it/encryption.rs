//! Tamper detection and key rotation with an encrypted PostgreSQL store.
//!
//! In an encrypted record, `recipe` holds the ciphertext of the fingerprint and `response_body` that
//! of the response. `response_head` starts with a format version, the status and the kind of body:
//! `sealed` for encrypted or `stored` for plaintext. `get` returns a record still encrypted if it
//! cannot decrypt it.

use oncekey_store::encryption::PlaintextPolicy;
use oncekey_testkit::store::insert_completed;

use crate::fixture::{OLD_KEY, keys, store_and_client};

/// Runs the SQL in `damage` and returns whether each of two records is unreadable.
async fn unreadable_after(damage: &str) -> [bool; 2] {
    let (inner, db) = store_and_client().await;
    let store = inner.with_encryption(keys(&[OLD_KEY]), PlaintextPolicy::Allow);
    let ids = [insert_completed(&store, "one", "1st").await, insert_completed(&store, "two", "2nd").await];
    db.execute(damage).await;
    let mut results = Vec::new();
    for id in ids {
        // Either the store or decryption may detect the damage. The record must never appear absent.
        results.push(store.get(id).await.map_or(true, |found| found.expect("record exists").is_encrypted()));
    }
    results.try_into().expect("one result per record")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tampered_rows_are_unreadable() {
    let swap = |column| {
        format!(
            "UPDATE oncekey.idempotency_keys AS k SET {column} = o.{column} FROM oncekey.idempotency_keys AS o \
             WHERE o.idempotency_key <> k.idempotency_key"
        )
    };
    let edit = |set: &str| format!("UPDATE oncekey.idempotency_keys SET {set} WHERE idempotency_key = 'one'");
    for (damage, expected) in [
        (swap("response_body"), [true, true]),
        (swap("recipe"), [true, true]),
        (edit("response_body = set_byte(response_body, 60, get_byte(response_body, 60) # 1)"), [true, false]),
        (edit("response_body = substr(response_body, 1, length(response_body) - 1)"), [true, false]),
        (edit("state = 'failed'"), [true, false]),
        (edit("response_status = 200"), [true, false]),
        (edit("response_status = 200, response_head = convert_to(E'4 200 sealed\\n\\n', 'UTF8')"), [true, false]),
        (edit("token = decode(md5('x'), 'hex')"), [true, false]),
        (edit("response_head = convert_to(E'1 201 stored\\n\\n', 'UTF8'), response_body = 'x'"), [true, false]),
        // Control: changes nothing.
        (edit("response_body = response_body"), [false, false]),
    ] {
        assert_eq!(unreadable_after(&damage).await, expected, "{damage}");
    }
}
