//! Storage and expiry of shadow mode counters.

use oncekey_store::shadow::SHADOW_RETENTION_DAYS;
use oncekey_store::{ShadowCount, ShadowStats};
use oncekey_store_test::samples;
use oncekey_testkit::shared::{REDIS_7, key_prefix};

use crate::fixture::{open, options};

fn count(kind: &str, day: u32, count: u64) -> ShadowCount {
    ShadowCount { route: "/orders".to_owned(), kind: kind.to_owned(), day, count }
}

#[tokio::test]
async fn old_days_leave_no_keys() {
    const DAY: u32 = 20_000;
    let prefix = key_prefix();
    let store = open(options(&REDIS_7.url()).with_prefix(&prefix)).await;
    let keys = || REDIS_7.command(&["KEYS", &format!("*{prefix}:*")]).expect("keys").lines().count();
    let owner = samples::owner();
    for day in DAY..DAY + 10 {
        store.save_shadow_counts(owner, &[count("executed", day, 1)]).await.expect("count");
    }
    assert_eq!(keys(), 10 + 1, "one key per day and the index");
    // The keys must also expire if writes stop.
    let script = "local count = 0 for _, key in ipairs(redis.call('KEYS', ARGV[1])) do \
        if redis.call('TTL', key) > tonumber(ARGV[2]) then count = count + 1 end end return count";
    let retention = (u64::from(SHADOW_RETENTION_DAYS) * 24 * 60 * 60).to_string();
    let with_ttl = REDIS_7.command(&["EVAL", script, "0", &format!("*{prefix}:*"), &retention]).expect("run script");
    assert_eq!((with_ttl, keys()), ("11".to_owned(), 11), "every key should have a TTL above the retention period");
    store.save_shadow_counts(owner, &[count("executed", DAY + 9 + SHADOW_RETENTION_DAYS, 1)]).await.expect("count");
    assert_eq!(keys(), 2 + 1, "the last two days and the index");
}

/// Two nodes each save 2,500 counters, which is more than one HSCAN call returns. Saving the same
/// totals again changes nothing, but the totals of different nodes add up.
#[tokio::test]
async fn large_day_is_read_in_batches() {
    let store = open(options(&REDIS_7.url())).await;
    let counts: Vec<_> = (0..2500).map(|number| count(&format!("kind-{number}"), 20_000, number + 1)).collect();
    for owner in [samples::owner(), samples::owner()] {
        for _ in 0..2 {
            store.save_shadow_counts(owner, &counts).await.expect("count");
        }
    }
    let mut loaded = store.load_shadow_counts(0).await.expect("counts");
    loaded.sort_by_key(|count| count.count);
    assert_eq!(loaded.len(), 2500);
    assert!(loaded.iter().zip(1..).all(|(loaded, number)| loaded.count == 2 * number));
}
