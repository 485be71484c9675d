//! Shadow mode cases that the HTTP layer's tests do not cover.
//!
//! Shadow mode reports what would have happened to a request without affecting it. It keeps its
//! records in a separate namespace.

use std::sync::Arc;

use oncekey_core::Fingerprint;
use oncekey_engine::{Call, ShadowOutcome, ShadowRequest};
use oncekey_store::{Claim, Store};
use oncekey_store_test::samples;
use tokio::sync::mpsc;

use crate::fixture::Fixture;
use crate::upstream::Upstream;

#[tokio::test(start_paused = true)]
async fn unreadable_shadow_record_counts_as_store_error() {
    let fixture = Fixture::new();
    let engine = fixture.node().await;
    let Call { identity, origin, policy, fingerprint, refingerprint, .. } = Upstream::new().call("k");
    let claim = samples::claim(&identity.with_namespace(identity.namespace().shadow()), engine.owner());
    fixture.store.claim(Claim { fingerprint: Fingerprint::encrypted(b"ciphertext"), ..claim }).await.unwrap();

    let (sender, mut outcomes) = mpsc::unbounded_channel();
    let on_outcome = Arc::new(move |outcome| sender.send(outcome).unwrap());
    let fingerprint = Box::pin(async { Ok(fingerprint) });
    engine.observe(ShadowRequest { identity, origin, policy, fingerprint, refingerprint, on_outcome });
    assert_eq!(outcomes.recv().await, Some(ShadowOutcome::StoreError));
}
