//! Counters, statistics, gauges and the guarantee level.
//!
//! `LIFETIMES.run` is the time until a claim's deadline.

use std::time::Duration;

use oncekey_store::{GuaranteeLevel, State};

use crate::store::{Actions as _, Fixture, samples};

const SECOND: Duration = Duration::from_secs(1);

/// Replay counts add up across calls and handles. Missing records are skipped.
pub async fn replays_accumulate(fixture: Fixture) {
    let (one, two) = (fixture.claimed("acc-1", "one").await, fixture.claimed("acc-1", "two").await);
    let absent = samples::identity("acc-1", "absent").id();
    fixture.finish(&one, samples::completed("x")).await;
    let before = fixture.snapshot(&one.identity).await;
    fixture.store.add_replays(&[(one.identity.id(), 2), (absent, 9), (two.identity.id(), 1)]).await.expect("count");
    fixture.other.add_replays(&[(one.identity.id(), 3)]).await.expect("count");
    fixture.store.add_replays(&[]).await.expect("count");
    let after = fixture.snapshot(&one.identity).await;
    assert_eq!((after.record.replays, fixture.snapshot(&two.identity).await.record.replays), (5, 1));
    assert_eq!(after.response, before.response);
    assert_eq!(after.record.times, before.record.times);
    assert!(fixture.store.get(absent).await.expect("read").is_none());
}

/// Every state has a count, even if it is zero. Expired claims count as unknown.
pub async fn stats_count_by_state(fixture: Fixture) {
    let empty = fixture.store.count().await.expect("stats");
    assert_eq!(empty.records.len(), State::ALL.len());
    assert!(empty.records.values().all(|count| *count == 0));
    for (key, outcome) in [("a", samples::completed("x")), ("b", samples::completed("x")), ("c", samples::failed())] {
        fixture.finished("acc-1", key, outcome).await;
    }
    for key in ["d", "e", "f"] {
        fixture.claimed("acc-1", key).await;
    }
    let stats = fixture.other.count().await.expect("stats");
    let expected = [("processing", 3), ("completed", 2), ("failed", 1), ("unknown", 0)];
    assert_eq!(stats.records, expected.into());
    fixture.clock.advance(samples::LIFETIMES.run);
    let stats = fixture.other.count().await.expect("stats");
    let expected = [("processing", 0), ("completed", 2), ("failed", 1), ("unknown", 3)];
    assert_eq!(stats.records, expected.into());
}

/// The reported size grows with the stored data.
pub async fn stats_report_size(fixture: Fixture) {
    let claim = fixture.claimed("acc-1", "k").await;
    let before = fixture.store.count().await.expect("stats").bytes;
    let body = samples::with_body(vec![0xa5; 1024 * 1024].into());
    let outcome = oncekey_store::Outcome { event: oncekey_store::Event::Complete, response: Some(body) };
    fixture.finish(&claim, outcome).await;
    let after = fixture.store.count().await.expect("stats").bytes;
    assert!(after >= before + 1024 * 1024, "{before} then {after}");
}

/// Gauges are exact for a small store. Expired claims count as unknown.
pub async fn gauges_agree_with_stats(fixture: Fixture) {
    let gauges = fixture.store.stats().await.expect("gauges");
    assert_eq!(gauges.stats.records, [("processing", 0), ("completed", 0), ("failed", 0), ("unknown", 0)].into());
    for (key, outcome) in [("a", samples::completed("x")), ("b", samples::failed()), ("c", samples::unknown())] {
        fixture.finished("acc-1", key, outcome).await;
    }
    for key in ["d", "e"] {
        fixture.claimed("acc-1", key).await;
    }
    let abandoned = fixture.claimed("acc-1", "f").await;
    fixture.other.release_lease(abandoned.owner).await.expect("release lease");
    let gauges = fixture.other.stats().await.expect("gauges");
    assert_eq!(gauges.stats.records, [("processing", 2), ("completed", 1), ("failed", 1), ("unknown", 2)].into());
    assert_eq!(gauges.stats.records, fixture.store.count().await.expect("stats").records);
    fixture.clock.advance(samples::LIFETIMES.run);
    fixture.store.sweep(fixture.now(), 100).await.expect("sweep");
    let gauges = fixture.other.stats().await.expect("gauges");
    assert_eq!(gauges.stats.records, [("processing", 0), ("completed", 1), ("failed", 1), ("unknown", 4)].into());
}

/// Only live claims count toward the age.
pub async fn gauges_report_oldest_claim(fixture: Fixture) {
    let oldest = async || fixture.store.stats().await.expect("gauges").oldest_processing;
    assert_eq!(oldest().await, None);
    let first = fixture.claimed("acc-1", "a").await;
    fixture.clock.advance(SECOND);
    fixture.claimed("acc-1", "b").await;
    fixture.clock.advance(SECOND);
    assert_eq!(oldest().await, Some(2 * SECOND));
    fixture.finish(&first, samples::completed("x")).await;
    assert_eq!(oldest().await, Some(SECOND));
    fixture.clock.advance(crate::store::LEASE);
    assert_eq!(oldest().await, None, "an expired claim is not running");
}

/// The lag is the time since the oldest unswept record expired.
pub async fn gauges_report_sweep_lag(fixture: Fixture) {
    let lag = async || fixture.store.stats().await.expect("gauges").oldest_expired;
    let (outcome, ttl) = fixture.swept_outcome();
    for key in ["a", "b"] {
        fixture.finished("acc-1", key, outcome.clone()).await;
        fixture.clock.advance(SECOND);
    }
    assert_eq!(lag().await, None);
    fixture.clock.advance(ttl);
    assert_eq!(lag().await, Some(2 * SECOND));
    fixture.store.sweep(fixture.now(), 1).await.expect("sweep");
    assert_eq!(lag().await, Some(SECOND));
    fixture.store.sweep(fixture.now(), 100).await.expect("sweep");
    assert_eq!(lag().await, None);
}

/// A store lists what limits its guarantee if and only if its level is below `at_most_once`.
pub async fn weak_guarantee_lists_its_causes(fixture: Fixture) {
    let guarantee = fixture.store.guarantee().await.expect("read guarantee");
    assert_eq!(guarantee.level < GuaranteeLevel::AtMostOnce, !guarantee.limits.is_empty(), "{guarantee:?}");
    assert!(!fixture.store.describe().is_empty());
}
