//! The database files contain no plaintext from requests or responses.
//!
//! A canary is a recognizable string that a test stores and then searches for in the raw data.

use std::sync::Arc;

use bytes::Bytes;
use http::HeaderValue;
use oncekey_core::{Fingerprint, Recipe, RecordedResponse};
use oncekey_store::{ActionResult, AdminAction, Event, Outcome, Resolution, StoreHandle};
use oncekey_testkit::store::{Actions as _, granted, samples, written};

use crate::encryption::fixture::{OLD_KEY, TestDatabase, clock, encrypted};

const FINGERPRINT: [u8; 32] = *b"CANARY-in-the-fingerprint's-32-b";

fn canary_response() -> Arc<RecordedResponse> {
    let mut response = RecordedResponse::clone(&samples::with_body(Bytes::from_static(b"CANARY in the body")));
    response.headers.insert("x-canary", HeaderValue::from_static("CANARY in a header"));
    response.trailers.insert("x-canary", HeaderValue::from_static("CANARY in a trailer"));
    Arc::new(response)
}

/// Stores a response in every possible way: by completing, failing and resolving.
async fn store_canaries(store: &StoreHandle) {
    for (key, outcome) in [
        ("completed", Outcome { event: Event::Complete, response: Some(canary_response()) }),
        ("failed", Outcome { event: Event::Fail, response: Some(canary_response()) }),
        ("unknown", samples::unknown()),
        ("resolved", samples::unknown()),
    ] {
        let mut claim = samples::claim_for(key);
        let recipe: Recipe = "v3 headers=x-canary-tenant".parse().expect("recipe should be valid");
        claim.fingerprint = Fingerprint::from_parts(FINGERPRINT, recipe);
        granted(&store.claim(claim.clone()).await);
        written(&store.finish(claim.identity.id(), claim.token, outcome).await);
    }
    let resolution = Resolution::Completed { response: canary_response(), token: samples::token() };
    let resolved = store.resolve(samples::identity("acc-1", "resolved").id(), resolution.clone()).await;
    assert_eq!(resolved.expect("resolved"), ActionResult::Done);
    let ids = [samples::identity("acc-1", "unknown").id()];
    let command = samples::command(AdminAction::Resolve(resolution));
    assert_eq!(store.apply(&ids, &command).await.expect("resolved"), [ActionResult::Done]);
    for key in ["completed", "failed", "unknown", "resolved"] {
        let found = store.get(samples::identity("acc-1", key).id()).await.expect("read").expect("record exists");
        assert_eq!((found.response, found.record.fingerprint.digest()), (Some(canary_response()), &FINGERPRINT));
    }
}

fn count_canaries(database: &TestDatabase) -> usize {
    database.dump().to_ascii_lowercase().windows(b"canary".len()).filter(|window| *window == b"canary").count()
}

#[tokio::test]
async fn files_contain_no_plaintext() {
    let database = TestDatabase::new();
    let store = encrypted(database.open(clock()), &[OLD_KEY]);
    store_canaries(&store).await;
    assert_eq!(count_canaries(&database), 0);
    drop(store);
    assert_eq!(count_canaries(&database), 0, "after the WAL checkpoint");
}

#[tokio::test]
async fn control_unencrypted_files_contain_plaintext() {
    let database = TestDatabase::new();
    store_canaries(&database.open(clock())).await;
    // Four records, each with a canary in its body, header, trailer, fingerprint digest and recipe.
    assert!(count_canaries(&database) >= 4 * 5, "{}", count_canaries(&database));
}
