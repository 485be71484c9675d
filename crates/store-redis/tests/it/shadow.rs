//! How the counts of shadow mode lie in Redis: bounded, and gone with their days.

use oncekey_core::Namespace;
use oncekey_store::shadow::SHADOW_DAYS;
use oncekey_store::{ShadowCount, Store};
use oncekey_store_redis::RedisStore;
use oncekey_store_test::samples;
use oncekey_testkit::shared::{REDIS_7, key_prefix};

use crate::place::options;

fn count(kind: &str, day: u32, count: u64) -> ShadowCount {
    ShadowCount { namespace: Namespace::default(), route: "/orders".to_owned(), kind: kind.to_owned(), day, count }
}

#[tokio::test]
async fn days_that_are_too_old_leave_no_keys() {
    const DAY: u32 = 20_000;
    let prefix = key_prefix();
    let store = RedisStore::open(options(&REDIS_7.url()).with_prefix(&prefix)).await.expect("the store opens");
    let keys = || REDIS_7.command(&["KEYS", &format!("*{prefix}:*")]).expect("keys").lines().count();
    let owner = samples::owner();
    for day in DAY..DAY + 10 {
        store.count_shadow(owner, &[count("executed", day, 1)]).await.expect("counted");
    }
    assert_eq!(keys(), 10 + 1, "each day, and their index");
    // Should nobody count any more, the server lets them go.
    let lives = "local n = 0 for _, key in ipairs(redis.call('KEYS', ARGV[1])) do \
        if redis.call('TTL', key) > tonumber(ARGV[2]) then n = n + 1 end end return n";
    let kept = (u64::from(SHADOW_DAYS) * 24 * 60 * 60).to_string();
    let living = REDIS_7.command(&["EVAL", lives, "0", &format!("*{prefix}:*"), &kept]).expect("the script runs");
    assert_eq!((living, keys()), ("11".to_owned(), 11), "longer than they are asked for, and not for ever");
    store.count_shadow(owner, &[count("executed", DAY + 9 + SHADOW_DAYS, 1)]).await.expect("counted");
    assert_eq!(keys(), 2 + 1);
}

/// More counts than are read in one step, by totals that two processes have said again and again.
#[tokio::test]
async fn many_counts_are_read_in_steps() {
    let store = RedisStore::open(options(&REDIS_7.url()).with_prefix(&key_prefix())).await.expect("the store opens");
    let counts: Vec<_> = (0..2500).map(|number| count(&format!("kind-{number}"), 20_000, number + 1)).collect();
    for owner in [samples::owner(), samples::owner()] {
        for _ in 0..2 {
            store.count_shadow(owner, &counts).await.expect("counted");
        }
    }
    let mut kept = store.shadow_counts(&Namespace::default(), 0).await.expect("counts");
    kept.sort_by_key(|count| count.count);
    assert_eq!(kept.len(), 2500);
    assert!(kept.iter().zip(1..).all(|(kept, number)| kept.count == 2 * number));
}
