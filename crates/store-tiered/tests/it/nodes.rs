//! Two nodes that share one Redis and a fault-injecting durable store.

use std::sync::Arc;

use oncekey_core::RecordId;
use oncekey_store::{Claim, ManualClock, MemoryStore, Store, WriteResult};
use oncekey_store_redis::{CacheEntryKind, RecordCache};
use oncekey_store_test::{FaultyStore, LEASE, Op, START, granted, samples};
use oncekey_store_tiered::{TieredStore, Timeouts};
use oncekey_testkit::shared::{REDIS_7, key_prefix};
use oncekey_testkit::wait_until;

use crate::fixture::{long_timeouts, redis, tiered_with};

pub(crate) struct Nodes {
    pub(crate) durable: Arc<FaultyStore>,
    pub(crate) a: Arc<TieredStore>,
    pub(crate) b: Arc<TieredStore>,
    pub(crate) clock: Arc<ManualClock>,
    pub(crate) cache: RecordCache,
    pub(crate) prefix: String,
}

impl Nodes {
    pub(crate) async fn new() -> Self {
        Self::with_urls(&REDIS_7.url(), &REDIS_7.url()).await
    }

    /// Creates nodes that reach the same Redis through separate URLs.
    pub(crate) async fn with_urls(url_a: &str, url_b: &str) -> Self {
        Self::with_prefix(&key_prefix(), [long_timeouts(); 2], url_a, url_b).await
    }

    /// Creates the nodes with a key prefix and separate Redis timeouts for `a` and `b`.
    pub(crate) async fn with_prefix(prefix: &str, timeouts: [Timeouts; 2], url_a: &str, url_b: &str) -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let durable = Arc::new(FaultyStore::new(Arc::new(MemoryStore::new(clock.clone()))));
        let [a, b] = [(url_a, timeouts[0]), (url_b, timeouts[1])]
            .map(|(url, timeouts)| tiered_with(timeouts, durable.clone(), redis(url, prefix), clock.clone()));
        for node in [&a, &b] {
            node.heartbeat(samples::owner(), LEASE).await.expect("a heartbeat");
        }
        let cache = RecordCache::new(redis(url_a, prefix)).expect("cache client");
        Self { durable, a, b, clock, cache, prefix: prefix.to_owned() }
    }

    /// Claims `key` on node `a`.
    pub(crate) async fn claimed(&self, key: &str) -> Claim {
        let owner = samples::owner();
        self.a.heartbeat(owner, LEASE).await.expect("a heartbeat");
        let claim = samples::claim(&samples::identity("acc-1", key), owner);
        assert_eq!(granted(&self.a.claim(claim.clone()).await), 1);
        claim
    }

    /// Completes a record and waits until Redis does not report it as running.
    pub(crate) async fn completed(&self, key: &str) -> Claim {
        let claim = self.claimed(key).await;
        self.complete(&claim).await;
        claim
    }

    pub(crate) async fn complete(&self, claim: &Claim) {
        let outcome = samples::completed("answer");
        let recorded = self.a.record_outcome(claim.identity.id(), claim.token, outcome).await.expect("recorded");
        assert!(matches!(recorded, WriteResult::Written { .. }));
        self.wait_for_entry(claim.identity.id(), |entry| {
            entry.is_none_or(|entry| entry.kind != CacheEntryKind::Running)
        })
        .await;
    }

    /// Polls the cache entry, which is updated in the background.
    pub(crate) async fn wait_for_entry(
        &self,
        id: RecordId,
        predicate: impl Fn(Option<oncekey_store_redis::CacheEntry>) -> bool,
    ) {
        let check = async || predicate(self.cache.get(id).await.expect("Redis responds").entry).then_some(());
        wait_until("the expected cache entry", check).await;
    }

    /// Waits for the first completion marker. Assumes that nothing is cached yet.
    pub(crate) async fn wait_for_notification(&self) {
        wait_until("the completion marker", async || (self.for_each_key("") != "0").then_some(())).await;
    }

    /// Returns whether `call` reached the durable tier, and its result.
    pub(crate) async fn hits_durable<T>(&self, call: impl Future<Output = T>) -> (bool, T) {
        let count = || [Op::Claim, Op::Enqueue, Op::GetMetadata, Op::Get].map(|op| self.durable.calls(op));
        let before = count();
        let result = call.await;
        (count() != before, result)
    }

    pub(crate) async fn kind(&self, id: RecordId) -> Option<CacheEntryKind> {
        self.cache.get(id).await.expect("Redis responds").entry.map(|entry| entry.kind)
    }

    /// Runs a Lua snippet on each Redis `key` of this test and returns the key count.
    pub(crate) fn for_each_key(&self, lua: &str) -> String {
        let script =
            format!("local n = 0 for _, key in ipairs(redis.call('KEYS', ARGV[1])) do n = n + 1 {lua} end return n");
        REDIS_7.command(&["EVAL", &script, "0", &format!("*:{}:*", self.prefix)]).expect("the script runs")
    }
}

/// A competing claim on the same record.
pub(crate) fn duplicate(claim: &Claim) -> Claim {
    samples::claim(&claim.identity, samples::owner())
}
