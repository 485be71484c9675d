//! Encryption over Redis: confidentiality, tamper detection and key rotation.
//!
//! A canary is a recognizable string that a test stores and then searches for in the raw data. In a
//! list of encryption keys, the first encrypts and all decrypt.

use std::sync::Arc;

use bytes::Bytes;
use http::HeaderValue;
use oncekey_core::{Fingerprint, Recipe, RecordedResponse};
use oncekey_redis::RedisStore;
use oncekey_store::{ActionResult, AdminAction, Event, Outcome, Resolution, StoreHandle};
use oncekey_testkit::shared::{REDIS_7, key_prefix};
use oncekey_testkit::store::{granted, insert_completed, samples, written};

use crate::fixture::{OLD_KEY, encrypted, options};

/// Returns a store with a unique prefix and a pattern that matches its keys.
async fn open() -> (StoreHandle, String) {
    let prefix = key_prefix();
    let store =
        StoreHandle::from(RedisStore::open(options(&REDIS_7.url()).with_prefix(&prefix)).await.expect("open store"));
    (store, format!("{{{prefix}:*"))
}

fn canary_response() -> Arc<RecordedResponse> {
    let mut response = RecordedResponse::clone(&samples::with_body(Bytes::from_static(b"CANARY in the body")));
    response.headers.insert("x-canary", HeaderValue::from_static("CANARY in a header"));
    Arc::new(response)
}

/// Stores a response through each write path, then counts the canaries in all keys and values.
async fn count_canaries(store: &StoreHandle, pattern: &str) -> usize {
    const FINGERPRINT: [u8; 32] = *b"CANARY-in-the-fingerprint's-32-b";
    for (key, outcome) in [
        ("completed", Outcome { event: Event::Complete, response: Some(canary_response()) }),
        ("failed", Outcome { event: Event::Fail, response: Some(canary_response()) }),
        ("unknown", samples::unknown()),
    ] {
        let mut claim = samples::claim_for(key);
        let recipe: Recipe = "v3 headers=x-canary-tenant".parse().expect("recipe should be valid");
        claim.fingerprint = Fingerprint::from_parts(FINGERPRINT, recipe);
        granted(&store.claim(claim.clone()).await);
        written(&store.finish(claim.identity.id(), claim.token, outcome).await);
    }
    let resolution = Resolution::Completed { response: canary_response(), token: samples::token() };
    let ids = [samples::identity("acc-1", "unknown").id()];
    let command = samples::command(AdminAction::Resolve(resolution));
    assert_eq!(store.apply(&ids, &command).await.expect("resolve"), [ActionResult::Done]);
    for key in ["completed", "failed", "unknown"] {
        let found = store.get(samples::identity("acc-1", key).id()).await.expect("read").expect("record exists");
        assert_eq!((found.response, found.record.fingerprint.digest()), (Some(canary_response()), &FINGERPRINT));
    }
    REDIS_7.dump(pattern).expect("dumped").to_ascii_lowercase().matches("canary").count()
}

#[tokio::test]
async fn encrypted_store_contains_no_plaintext() {
    let (store, pattern) = open().await;
    assert_eq!(count_canaries(&encrypted(store, &[OLD_KEY]), &pattern).await, 0);
}

#[tokio::test]
async fn control_unencrypted_store_contains_plaintext() {
    let (store, pattern) = open().await;
    // Three records, each with a canary in its body, header, fingerprint digest and recipe.
    assert!(count_canaries(&store, &pattern).await >= 3 * 4);
}

/// Runs a Lua script with `one` and `other` bound to the keys of those records. A record's value contains
/// its idempotency key after the key's length.
fn run_script(pattern: &str, script: &str) -> String {
    let script = format!(
        "local one, other for _, key in ipairs(redis.call('KEYS', ARGV[1] .. 'r:*')) do \
           if string.find(redis.call('GET', key), '\\3one', 1, true) then one = key end \
           if string.find(redis.call('GET', key), '\\5other', 1, true) then other = key end \
         end {script}"
    );
    REDIS_7.command(&["EVAL", &script, "0", pattern]).expect("run script")
}

/// Returns whether each of two records is unreadable after the `damage` script has run.
async fn unreadable_after(damage: &str) -> [bool; 2] {
    let (store, pattern) = open().await;
    let store = encrypted(store, &[OLD_KEY]);
    let ids = [insert_completed(&store, "one", "1st").await, insert_completed(&store, "other", "2nd").await];
    run_script(&pattern, damage);
    // Either layer may detect the corruption, but the record must never appear absent.
    let is_unreadable =
        async |id| store.get(id).await.map_or(true, |found| found.expect("record exists").is_encrypted());
    [is_unreadable(ids[0]).await, is_unreadable(ids[1]).await]
}

#[tokio::test]
async fn tampered_records_are_unreadable() {
    // Replaces the record `one` with a Lua expression over the values of `one` (`own`) and `other`
    // (`foreign`). Bytes 77 to 80 of a value hold the length of its metadata, which the response
    // follows (see `src/schema/record.rs`). The encrypted fingerprint is stored as `sealed HEX`.
    let replace_with = |value: &str| {
        format!(
            "local own, foreign = redis.call('GET', one), redis.call('GET', other) \
             local function length(value) return (struct.unpack('>I4', value, 77)) end \
             local function metadata(value) return value:sub(1, length(value)) end \
             local function response(value) return value:sub(length(value) + 1) end \
             local function overwrite(at, bytes) return own:sub(1, at - 1) .. bytes .. own:sub(at + #bytes) end \
             redis.call('SET', one, ({value}))"
        )
    };
    for damaged in [
        "metadata(own) .. response(foreign)",
        "overwrite((own:find('sealed %x+')), foreign:match('sealed %x+'))",
        "own:sub(1, -2)",
        // These header positions hold the state, the token and the status.
        "overwrite(9, 'f')",
        "overwrite(21, string.rep('x', 16))",
        "overwrite(11, struct.pack('>I2', 200))",
        // An unencrypted response: the length of its head, the head, and the body "x".
        "metadata(own) .. struct.pack('>I4', 14) .. '1 201 stored\\n\\n\\1x'",
    ] {
        assert_eq!(unreadable_after(&replace_with(damaged)).await, [true, false], "{damaged}");
    }
    // Control: changes nothing.
    assert_eq!(unreadable_after(&replace_with("metadata(own) .. response(own)")).await, [false, false]);
}

#[tokio::test]
async fn encrypted_store_forwards_notifications() {
    let (store, _) = open().await;
    assert!(encrypted(store, &[OLD_KEY]).watch_completion(&[samples::identity("acc-1", "k").id()]).is_some());
}
