//! Encryption in front of this store: nothing of an answer is in any key, what is edited or moved is unreadable, and
//! rekeying reaches every record and changes nothing else.

use std::sync::Arc;

use bytes::Bytes;
use http::HeaderValue;
use oncekey_core::{Event, Fingerprint, Recipe, RecordId, RecordedResponse, State};
use oncekey_store::{Acted, Deed, Outcome, Resolution, Store};
use oncekey_store_redis::RedisStore;
use oncekey_store_sealed::Rekeyed;
use oncekey_store_test::{granted, samples, written};
use oncekey_testkit::shared::{REDIS_7, key_prefix};

use crate::place::{NEW_KEY, OLD_KEY, options, sealed};

/// A store on keys of its own, and what they begin with.
async fn open() -> (Arc<dyn Store>, String) {
    let prefix = key_prefix();
    let store = RedisStore::open(options(&REDIS_7.url()).with_prefix(&prefix)).await.expect("the store opens");
    (Arc::new(store), format!("{{{prefix}:*"))
}

async fn completed(store: &dyn Store, key: &str, body: &'static str) -> RecordId {
    let claim = samples::claim(&samples::identity("acc-1", key), samples::owner());
    granted(&store.claim(claim.clone()).await);
    written(&store.record(claim.identity.id(), claim.token, samples::completed(body)).await);
    claim.identity.id()
}

fn answer() -> Arc<RecordedResponse> {
    let mut response = RecordedResponse::clone(&samples::with_body(Bytes::from_static(b"CANARY in the body")));
    response.headers.insert("x-canary", HeaderValue::from_static("CANARY in a header"));
    Arc::new(response)
}

/// One record in each way of getting an answer; and how often what was in them is found in all keys and their values.
async fn canaries(store: &dyn Store, keys: &str) -> usize {
    const FINGERPRINT: [u8; 32] = *b"CANARY-in-the-fingerprint's-32-b";
    for (key, outcome) in [
        ("completed", Outcome { event: Event::Complete, response: Some(answer()) }),
        ("failed", Outcome { event: Event::Fail, response: Some(answer()) }),
        ("unknown", samples::written_off()),
    ] {
        let mut claim = samples::claim(&samples::identity("acc-1", key), samples::owner());
        let recipe: Recipe = "v2 headers=x-canary-tenant".parse().expect("a recipe");
        claim.fingerprint = Fingerprint::from_parts(FINGERPRINT, recipe);
        granted(&store.claim(claim.clone()).await);
        written(&store.record(claim.identity.id(), claim.token, outcome).await);
    }
    let verdict = Resolution::Completed { response: answer(), token: samples::token() };
    let (ids, order) = ([samples::identity("acc-1", "unknown").id()], samples::order(Deed::Resolve(verdict)));
    assert_eq!(store.operate(&ids, &order).await.expect("resolved"), [Acted::Done]);
    for key in ["completed", "failed", "unknown"] {
        let found = store.read(samples::identity("acc-1", key).id()).await.expect("read").expect("there");
        assert_eq!((found.response, found.record.fingerprint.digest()), (Some(answer()), &FINGERPRINT));
    }
    REDIS_7.dump(keys).expect("dumped").to_ascii_lowercase().matches("canary").count()
}

#[tokio::test]
async fn no_key_and_no_value_holds_a_canary() {
    let (store, keys) = open().await;
    assert_eq!(canaries(&sealed(store, &[OLD_KEY]), &keys).await, 0);
}

/// The negative control.
#[tokio::test]
async fn without_keys_they_are_all_there() {
    let (store, keys) = open().await;
    assert!(canaries(&*store, &keys).await >= 3 * 4);
}

/// Runs a script with the keys of the records `one` and `other`; gives what it returns.
fn meddle(keys: &str, script: &str) -> String {
    let script = format!(
        "local one, other for _, key in ipairs(redis.call('KEYS', ARGV[1] .. 'r:*')) do \
           if string.find(redis.call('HGET', key, 'about'), '\"key\":\"one\"', 1, true) then one = key else other = key end \
         end {script}"
    );
    REDIS_7.command(&["EVAL", &script, "0", keys]).expect("the script runs")
}

/// Whether each of two records can't be read after somebody has done this.
async fn unreadable(damage: &str) -> [bool; 2] {
    let (store, keys) = open().await;
    let store = sealed(store, &[OLD_KEY]);
    let ids = [completed(&store, "one", "1st").await, completed(&store, "other", "2nd").await];
    meddle(&keys, damage);
    // Corrupt to the store itself, or to what sealed it; never absent.
    let is_unreadable = async |id| store.read(id).await.map_or(true, |found| found.expect("there").is_sealed());
    [is_unreadable(ids[0]).await, is_unreadable(ids[1]).await]
}

#[tokio::test]
async fn what_is_edited_moved_or_cut_off_is_unreadable() {
    for damage in [
        "redis.call('HSET', one, 'body', redis.call('HGET', other, 'body'))",
        "redis.call('HSET', one, 'fingerprint', redis.call('HGET', other, 'fingerprint'))",
        "redis.call('HSET', one, 'body', string.sub(redis.call('HGET', one, 'body'), 1, -2))",
        "redis.call('HSET', one, 'state', 'failed')",
        "redis.call('HSET', one, 'token', string.rep('x', 16))",
        "redis.call('HSET', one, 'response_status', '200')",
        "redis.call('HSET', one, 'head', '1 201 stored\\n\\n', 'body', 'x')",
    ] {
        assert_eq!(unreadable(damage).await, [true, false], "{damage}");
    }
    assert_eq!(unreadable("redis.call('HSET', one, 'body', redis.call('HGET', one, 'body'))").await, [false, false]);
}

#[tokio::test]
async fn rekeying_reaches_every_record_and_no_expiry() {
    let (inner, keys) = open().await;
    let old = sealed(inner.clone(), &[OLD_KEY]);
    let ids = [completed(&*inner, "one", "x").await, completed(&old, "other", "x").await];
    let running = samples::claim(&samples::identity("acc-1", "running"), samples::owner());
    granted(&old.claim(running.clone()).await);
    // When a key is dropped, to the millisecond.
    let expiries = || meddle(&keys, "return { redis.call('PEXPIRETIME', one), redis.call('PEXPIRETIME', other) }");
    let before = expiries();
    let new = sealed(inner.clone(), &[NEW_KEY, OLD_KEY]);
    let (done, next) = new.rekey(None, 10, false).await.expect("a step");
    assert_eq!((done, next.is_none()), (Rekeyed { seen: 3, resealed: 3, ..Rekeyed::default() }, true));
    assert_eq!(expiries(), before);

    let alone = sealed(inner, &[NEW_KEY]);
    for id in ids {
        let found = alone.read(id).await.expect("read").expect("there");
        assert_eq!((found.record.state, found.response), (State::Completed, Some(samples::response("x"))));
    }
    let found = alone.read(running.identity.id()).await.expect("read").expect("there");
    assert_eq!(found.record.fingerprint, running.fingerprint);
}

/// Who waits behind encryption hears of ends as others do.
#[tokio::test]
async fn ends_are_told_through_it() {
    let (store, _) = open().await;
    assert!(sealed(store, &[OLD_KEY]).ending_of(&[samples::identity("acc-1", "k").id()]).is_some());
}
