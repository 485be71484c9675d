//! Two nodes, `a` and `b`, that share a Redis cache and the fault-injecting durable store behind it.

use std::sync::Arc;

use oncekey_core::RecordId;
use oncekey_store::{Claim, ManualClock, MemoryStore, RecordSnapshot, Store};
use oncekey_store_redis::{CacheEntryKind, RecordCache};
use oncekey_store_test::{FaultyStore, Gate, LEASE, Op, START, existing_record, granted, samples, written};
use oncekey_store_tiered::{TieredStore, Timeouts};
use oncekey_testkit::shared::{REDIS_7, key_prefix};
use oncekey_testkit::wait_until;

use crate::fixture::{long_timeouts, redis, tiered};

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
        Self::with_url(&REDIS_7.url()).await
    }

    pub(crate) async fn with_url(url: &str) -> Self {
        Self::with_prefix(&key_prefix(), [long_timeouts(); 2], url, url).await
    }

    /// Creates the nodes with a key prefix and separate Redis timeouts for `a` and `b`.
    pub(crate) async fn with_prefix(prefix: &str, timeouts: [Timeouts; 2], url_a: &str, url_b: &str) -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let durable = Arc::new(FaultyStore::new(Arc::new(MemoryStore::new(clock.clone()))));
        let [a, b] = [(url_a, timeouts[0]), (url_b, timeouts[1])]
            .map(|(url, timeouts)| tiered(timeouts, durable.clone(), redis(url, prefix), clock.clone()));
        // The cache is used only after the durable tier has reported its time.
        for node in [&a, &b] {
            node.heartbeat(samples::owner(), LEASE).await.expect("heartbeat should succeed");
        }
        let cache = RecordCache::new(redis(url_a, prefix)).expect("cache client");
        Self { durable, a, b, clock, cache, prefix: prefix.to_owned() }
    }

    /// Claims `key` on node `a`.
    pub(crate) async fn claimed(&self, key: &str) -> Claim {
        let owner = samples::owner();
        self.a.heartbeat(owner, LEASE).await.expect("heartbeat should succeed");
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

    /// Completes a record and caches it by sending a duplicate.
    pub(crate) async fn cached(&self, key: &str) -> Claim {
        let claim = self.completed(key).await;
        self.send_duplicate(&claim).await;
        claim
    }

    /// Sends a duplicate to node `b` and returns the existing record.
    pub(crate) async fn send_duplicate(&self, claim: &Claim) -> RecordSnapshot {
        existing_record(self.b.claim(duplicate(claim)).await)
    }

    /// Sends a duplicate to node `b` and returns whether Redis alone served it.
    pub(crate) async fn is_cache_hit(&self, claim: &Claim) -> bool {
        let (hit_durable, _) = self.hits_durable(self.send_duplicate(claim)).await;
        !hit_durable
    }

    pub(crate) async fn complete(&self, claim: &Claim) {
        let id = claim.identity.id();
        written(&self.a.record_outcome(id, claim.token, samples::completed("answer")).await);
        self.wait_for_entry(id, |kind| kind != Some(CacheEntryKind::Running)).await;
    }

    /// Polls the cache entry, which is updated in the background.
    pub(crate) async fn wait_for_entry(&self, id: RecordId, predicate: impl Fn(Option<CacheEntryKind>) -> bool) {
        wait_until("the expected cache entry", async || predicate(self.kind(id).await).then_some(())).await;
    }

    /// Waits for the marker that a node writes to Redis when a claim ends. Any key counts as that
    /// marker, so nothing must be cached yet.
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

    /// Returns the kind of a record's cache entry, or `None` if it is not cached.
    pub(crate) async fn kind(&self, id: RecordId) -> Option<CacheEntryKind> {
        self.cache.get(id).await.expect("Redis responds").entry.map(|entry| entry.kind)
    }

    /// Runs a Lua snippet on each Redis `key` of this test and returns the key count.
    pub(crate) fn for_each_key(&self, lua: &str) -> String {
        let script =
            format!("local keys = redis.call('KEYS', ARGV[1]) for _, key in ipairs(keys) do {lua} end return #keys");
        REDIS_7.command(&["EVAL", &script, "0", &format!("*:{}:*", self.prefix)]).expect("the script runs")
    }
}

/// A competing claim on the same record.
pub(crate) fn duplicate(claim: &Claim) -> Claim {
    samples::claim(&claim.identity, samples::owner())
}

/// Runs `call` up to `gate`, runs `meanwhile`, and then lets `call` finish.
/// A gate pauses one call to the durable store until it is opened.
pub(crate) async fn interleave<T>(gate: Gate, call: impl Future<Output = T>, meanwhile: impl Future<Output = ()>) -> T {
    let control = async {
        gate.reached().await;
        meanwhile.await;
        gate.open();
    };
    tokio::join!(call, control).0
}
