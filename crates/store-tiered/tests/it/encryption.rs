//! Encryption over both tiers: cache entries are encrypted, and rekeying invalidates them.
//!
//! The tiers are a Redis cache and the durable store behind it. A canary is a recognizable string
//! that a test stores and then searches for in the raw data. In a list of encryption keys, the first
//! encrypts and all decrypt.

use std::sync::Arc;

use oncekey_store::{Claim, RecordSnapshot, ShadowCount, ShadowStats, Store};
use oncekey_store_sealed::RekeyStats;
use oncekey_store_test::{existing_record, granted, samples, written};
use oncekey_testkit::shared::REDIS_7;

use crate::fixture::{NEW_KEY, OLD_KEY, encrypted};
use crate::lock_mode::LockMode;
use crate::nodes::{Nodes, duplicate};

/// Completes a record through `store`, checks that Redis serves its duplicates, and returns the cached record.
async fn complete_and_cache(nodes: &Nodes, store: &dyn Store, claim: &Claim) -> RecordSnapshot {
    granted(&store.claim(claim.clone()).await);
    written(&store.record_outcome(claim.identity.id(), claim.token, samples::completed("CANARY")).await);
    let durable = existing_record(store.claim(duplicate(claim)).await);
    let (hit_durable, cached) = nodes.hits_durable(store.claim(duplicate(claim))).await;
    assert!(!hit_durable, "the record is cached");
    let cached = existing_record(cached);
    assert_eq!(cached.record, durable.record);
    cached
}

/// Caches a response that contains a canary, and counts the canaries in Redis.
async fn count_canaries(nodes: &Nodes, store: &dyn Store) -> usize {
    let cached = complete_and_cache(nodes, store, &samples::claim_for("k")).await;
    assert_eq!(cached.response, Some(samples::response("CANARY")));
    REDIS_7.dump(&format!("*:{}:*", nodes.prefix)).expect("dumped").matches("CANARY").count()
}

#[tokio::test]
async fn cache_entries_are_encrypted() {
    let nodes = Nodes::new().await;
    assert_eq!(count_canaries(&nodes, &encrypted(nodes.a.clone(), &[OLD_KEY])).await, 0);
}

#[tokio::test]
async fn control_unencrypted_entry_contains_plaintext() {
    let nodes = Nodes::new().await;
    assert_eq!(count_canaries(&nodes, &*nodes.a).await, 1);
}

/// Caches a record under the old key, rekeys through `via`, and reads it with only the new key.
async fn after_rekeying(via: impl Fn(&Nodes) -> Arc<dyn Store>) -> RecordSnapshot {
    let nodes = Nodes::new().await;
    let claim = samples::claim_for("k");
    complete_and_cache(&nodes, &encrypted(nodes.a.clone(), &[OLD_KEY]), &claim).await;
    let (stats, _) = encrypted(via(&nodes), &[NEW_KEY, OLD_KEY]).rekey(None, 10, false).await.expect("rekey succeeds");
    assert_eq!(stats, RekeyStats { scanned: 1, reencrypted: 1, ..RekeyStats::default() });
    existing_record(encrypted(nodes.a, &[NEW_KEY]).claim(duplicate(&claim)).await)
}

#[tokio::test]
async fn rekey_invalidates_cache() {
    assert_eq!(after_rekeying(|nodes| nodes.a.clone()).await.response, Some(samples::response("CANARY")));
}

#[tokio::test]
async fn control_rekey_bypassing_cache_leaves_unreadable_entry() {
    assert!(after_rekeying(|nodes| nodes.durable.clone()).await.is_encrypted());
}

#[tokio::test]
async fn shadow_records_are_cached_and_counts_are_durable() {
    let nodes = Nodes::new().await;
    let real = samples::identity("acc-1", "k");
    let shadow = real.with_namespace(real.namespace().shadow());
    complete_and_cache(&nodes, &*nodes.a, &samples::claim(&shadow, samples::owner())).await;

    let counts = [ShadowCount { route: "/orders".to_owned(), kind: "executed".to_owned(), day: 20_000, count: 3 }];
    let lock_mode = LockMode::new().await;
    for (store, durable) in [(&*nodes.a as &dyn ShadowStats, &nodes.durable), (&*lock_mode.store, &lock_mode.durable)] {
        store.save_shadow_counts(samples::owner(), &counts).await.expect("counted");
        assert_eq!(store.load_shadow_counts(0).await.expect("counts"), counts);
        assert_eq!(durable.load_shadow_counts(0).await.expect("counts"), counts);
    }
}
