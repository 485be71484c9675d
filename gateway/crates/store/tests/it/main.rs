//! Tests the states of a record, and runs the store conformance suite against the memory store.

mod effective_state;
#[cfg(feature = "encryption")]
mod encryption;
mod transition;

use std::sync::Arc;

use bytes::Bytes;
use http::HeaderValue;
use oncekey_store::{Event, GuaranteeLevel, MemoryStore, Outcome};
use oncekey_testkit::store::{Fixture, samples, suite};

fn memory() -> Fixture {
    Fixture::new(|clock| Arc::new(MemoryStore::new(clock)))
}

suite!(memory);

#[tokio::test]
async fn reports_best_effort_with_reason() {
    let guarantee = memory().store.guarantee().await.expect("guarantee should be readable");
    assert_eq!(guarantee.level, GuaranteeLevel::BestEffort);
    assert!(guarantee.limits[0].contains("`memory:`"), "{guarantee:?}");
}

#[tokio::test]
async fn stored_response_releases_read_buffer() {
    let f = memory();
    let claim = f.claimed("acc-1", "k").await;
    let buffer = Bytes::from(vec![b'x'; 8192]);
    let mut response = (*samples::response("done")).clone();
    response
        .headers
        .insert("x-request", HeaderValue::from_maybe_shared(buffer.slice(..4)).expect("value should be valid"));
    let outcome = Outcome { event: Event::Complete, response: Some(Arc::new(response)) };
    f.finish(&claim, outcome).await;
    assert!(buffer.is_unique());
    let snapshot = f.get(&claim.identity).await.expect("record exists");
    assert_eq!(snapshot.response.expect("response should exist").headers["x-request"], "xxxx");
}
