//! Encryption over both tiers: cache entries are encrypted, and rekeying invalidates them.

use std::sync::Arc;

use oncekey_core::Identity;
use oncekey_store::{ManualClock, MemoryStore, RecordSnapshot, ShadowCount, ShadowStats, Store};
use oncekey_store_sealed::{EncryptedStore, RekeyStats};
use oncekey_store_test::{FaultyStore, LEASE, Op, START, existing_record, granted, samples, written};
use oncekey_store_tiered::TieredStore;
use oncekey_testkit::shared::{REDIS_7, key_prefix};

use crate::fixture::{NEW_KEY, OLD_KEY, encrypted, long_timeouts, redis, tiered_with};
use crate::lock_mode::LockMode;

/// A tiered store whose durable tier counts its calls.
struct Tiers {
    durable: Arc<FaultyStore>,
    store: Arc<TieredStore>,
    prefix: String,
}

impl Tiers {
    async fn new() -> Self {
        let (clock, prefix) = (Arc::new(ManualClock::at(START)), key_prefix());
        let durable = Arc::new(FaultyStore::new(Arc::new(MemoryStore::new(clock.clone()))));
        let store = tiered_with(long_timeouts(), durable.clone(), redis(&REDIS_7.url(), &prefix), clock);
        // The cache is used only after the durable tier has reported its time.
        store.heartbeat(samples::owner(), LEASE).await.expect("a heartbeat");
        Self { durable, store, prefix }
    }

    fn node(&self, keys: &[&str]) -> EncryptedStore {
        encrypted(self.store.clone(), keys)
    }

    /// Sends a duplicate. Returns whether it was a cache hit, and the record.
    async fn duplicate(&self, node: &dyn Store, identity: &Identity) -> (bool, RecordSnapshot) {
        let before = self.durable.calls(Op::Claim);
        let found = existing_record(node.claim(samples::claim(identity, samples::owner())).await);
        (self.durable.calls(Op::Claim) == before, found)
    }
}

async fn completed(store: &dyn Store, identity: &Identity, body: &'static str) {
    let claim = samples::claim(identity, samples::owner());
    granted(&store.claim(claim.clone()).await);
    written(&store.record_outcome(identity.id(), claim.token, samples::completed(body)).await);
}

/// Caches a response that contains a canary, and counts the canaries in Redis.
async fn canaries(node: &dyn Store, tiers: &Tiers) -> usize {
    let identity = samples::identity("acc-1", "k");
    completed(node, &identity, "CANARY").await;
    let (_, first) = tiers.duplicate(node, &identity).await;
    let (cache_hit, found) = tiers.duplicate(node, &identity).await;
    assert!(cache_hit, "the record is cached");
    assert_eq!((&found.response, &found.record), (&Some(samples::response("CANARY")), &first.record));
    REDIS_7.dump(&format!("*:{}:*", tiers.prefix)).expect("dumped").matches("CANARY").count()
}

#[tokio::test]
async fn cache_entries_are_encrypted() {
    let tiers = Tiers::new().await;
    assert_eq!(canaries(&tiers.node(&[OLD_KEY]), &tiers).await, 0);
}

#[tokio::test]
async fn control_unencrypted_entry_contains_plaintext() {
    let tiers = Tiers::new().await;
    assert_eq!(canaries(&*tiers.store, &tiers).await, 1);
}

/// Caches a record under the old key, rekeys through `via`, and reads it with only the new key.
async fn after_rekeying(via: impl Fn(&Tiers) -> Arc<dyn Store>) -> RecordSnapshot {
    let (tiers, identity) = (Tiers::new().await, samples::identity("acc-1", "k"));
    let old = tiers.node(&[OLD_KEY]);
    completed(&old, &identity, "answer").await;
    tiers.duplicate(&old, &identity).await;
    assert!(tiers.duplicate(&old, &identity).await.0, "the record is cached");
    let (stats, _) = encrypted(via(&tiers), &[NEW_KEY, OLD_KEY]).rekey(None, 10, false).await.expect("rekey succeeds");
    assert_eq!(stats, RekeyStats { scanned: 1, reencrypted: 1, ..RekeyStats::default() });
    tiers.duplicate(&tiers.node(&[NEW_KEY]), &identity).await.1
}

#[tokio::test]
async fn rekey_invalidates_cache() {
    let found = after_rekeying(|tiers| tiers.store.clone()).await;
    assert_eq!(found.response, Some(samples::response("answer")));
}

#[tokio::test]
async fn control_rekey_bypassing_cache_leaves_unreadable_entry() {
    assert!(after_rekeying(|tiers| tiers.durable.clone()).await.is_encrypted());
}

#[tokio::test]
async fn shadow_records_are_cached_and_counts_are_durable() {
    let tiers = Tiers::new().await;
    let real = samples::identity("acc-1", "k");
    let identity = real.with_namespace(real.namespace().shadow());
    completed(&*tiers.store, &identity, "x").await;
    tiers.duplicate(&*tiers.store, &identity).await;
    assert!(tiers.duplicate(&*tiers.store, &identity).await.0);

    let count = ShadowCount {
        namespace: real.namespace().clone(),
        route: "/orders".to_owned(),
        kind: "executed".to_owned(),
        day: 20_000,
        count: 3,
    };
    let lock_mode = LockMode::new().await;
    for (store, durable) in
        [(&*tiers.store as &dyn ShadowStats, &tiers.durable), (&*lock_mode.store, &lock_mode.durable)]
    {
        store.save_shadow_counts(samples::owner(), std::slice::from_ref(&count)).await.expect("counted");
        assert_eq!(store.load_shadow_counts(real.namespace(), 0).await.expect("counts"), std::slice::from_ref(&count));
        assert_eq!(
            durable.load_shadow_counts(real.namespace(), 0).await.expect("counts"),
            std::slice::from_ref(&count)
        );
    }
}
