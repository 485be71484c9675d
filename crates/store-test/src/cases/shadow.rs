//! Shadow mode counters and records.
//!
//! Each node (the *owner*) saves its running totals by route, day and *kind*, the outcome that the
//! requests would have had. Shadow mode keeps its records in two namespaces derived from the real
//! one.

use oncekey_core::OwnerId;
use oncekey_store::shadow::SHADOW_RETENTION_DAYS;
use oncekey_store::{ShadowCount, ShadowStats};

use crate::{Fixture, granted, samples};

/// An arbitrary day, counted from 1970-01-01.
const DAY: u32 = 20_000;

fn count(route: &str, kind: &str, day: u32, count: u64) -> ShadowCount {
    ShadowCount { route: route.to_owned(), kind: kind.to_owned(), day, count }
}

/// Returns the sorted counts from day `since` on.
async fn load(store: &dyn ShadowStats, owner: OwnerId, since: u32) -> Vec<ShadowCount> {
    store.save_shadow_counts(owner, &[]).await.expect("save an empty batch");
    let mut counts = store.load_shadow_counts(since).await.expect("counts");
    counts.sort_by_key(|count| (count.day, count.route.clone(), count.kind.clone()));
    counts
}

/// The store keeps the highest total of each owner and sums across owners.
pub async fn shadow_counts_sum_owner_totals(fixture: Fixture) {
    let (one, two) = (samples::owner(), samples::owner());
    assert_eq!(load(fixture.shadow_stats(), one, 0).await, []);
    let counts =
        [count("/orders", "executed", DAY, 3), count("/orders", "replayed", DAY, 1), count("*", "no_key", DAY, 7)];
    for _ in 0..2 {
        fixture.shadow_stats().save_shadow_counts(one, &counts).await.expect("count");
    }
    fixture
        .other_shadow_stats()
        .save_shadow_counts(two, &[count("/orders", "executed", DAY, 40)])
        .await
        .expect("count");
    fixture.shadow_stats().save_shadow_counts(one, &[count("/orders", "executed", DAY, 5)]).await.expect("count");
    // A stale total must not lower the count.
    fixture.shadow_stats().save_shadow_counts(one, &[count("/orders", "executed", DAY, 4)]).await.expect("count");
    let expected =
        [count("*", "no_key", DAY, 7), count("/orders", "executed", DAY, 45), count("/orders", "replayed", DAY, 1)];
    assert_eq!(load(fixture.shadow_stats(), one, 0).await, expected);
    assert_eq!(load(fixture.other_shadow_stats(), one, DAY).await, expected);
}

/// Each day has its own counts, and old days are deleted.
pub async fn shadow_counts_are_per_day(fixture: Fixture) {
    let owner = samples::owner();
    let days = [count("/orders", "executed", DAY, 1), count("/orders", "executed", DAY + 1, 2)];
    fixture.shadow_stats().save_shadow_counts(owner, &days).await.expect("count");
    let row = |day, total| count("/orders", "executed", day, total);
    assert_eq!(load(fixture.shadow_stats(), owner, 0).await, [row(DAY, 1), row(DAY + 1, 2)]);
    assert_eq!(load(fixture.shadow_stats(), owner, DAY + 1).await, [row(DAY + 1, 2)]);
    let later = DAY + 1 + SHADOW_RETENTION_DAYS;
    fixture.shadow_stats().save_shadow_counts(owner, &[count("/orders", "executed", later, 4)]).await.expect("count");
    assert_eq!(load(fixture.shadow_stats(), owner, 0).await, [row(DAY + 1, 2), row(later, 4)]);
}

/// Records in the shadow namespaces do not affect the real namespace.
pub async fn shadow_records_are_isolated(fixture: Fixture) {
    let real = samples::identity("acc-1", "k");
    for namespace in [real.namespace().shadow(), real.namespace().shadow_keys()] {
        let identity = real.with_namespace(namespace);
        granted(&fixture.store.claim(samples::claim(&identity, fixture.owner().await)).await);
        assert_eq!(fixture.snapshot(&identity).await.record.identity, identity);
        assert!(fixture.get(&real).await.is_none());
    }
    assert_eq!(granted(&fixture.store.claim(samples::claim(&real, fixture.owner().await)).await), 1);
}
