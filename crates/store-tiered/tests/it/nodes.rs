//! Two nodes behind one Redis, on a durable store that fails on command.

use std::sync::Arc;

use oncekey_core::RecordId;
use oncekey_store::{Claim, ManualClock, MemoryStore, Recorded, Store};
use oncekey_store_redis::{Copies, Kind};
use oncekey_store_test::{FaultyStore, LEASE, Op, START, granted, samples};
use oncekey_store_tiered::Patience;
use oncekey_testkit::shared::{REDIS_7, key_prefix};
use oncekey_testkit::until;

use crate::place::{PATIENT, redis, tiered_with};

/// The nodes, what is behind them, and their clock.
pub(crate) struct Nodes {
    pub(crate) durable: Arc<FaultyStore>,
    pub(crate) a: Arc<dyn Store>,
    pub(crate) b: Arc<dyn Store>,
    pub(crate) clock: Arc<ManualClock>,
    pub(crate) copies: Copies,
    pub(crate) space: String,
}

impl Nodes {
    pub(crate) async fn new() -> Self {
        Self::at(&REDIS_7.url(), &REDIS_7.url()).await
    }

    /// With a way to the same Redis for each node.
    pub(crate) async fn at(of_a: &str, of_b: &str) -> Self {
        Self::in_space(&key_prefix(), [PATIENT; 2], of_a, of_b).await
    }

    /// Creates the nodes with a key prefix and separate Redis timeouts for `a` and `b`.
    pub(crate) async fn in_space(space: &str, patience: [Patience; 2], of_a: &str, of_b: &str) -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let durable = Arc::new(FaultyStore::new(Arc::new(MemoryStore::new(clock.clone()))));
        let [a, b] = [(of_a, patience[0]), (of_b, patience[1])]
            .map(|(url, patience)| tiered_with(patience, durable.clone(), redis(url, space), clock.clone()));
        for node in [&a, &b] {
            node.heartbeat(samples::owner(), LEASE).await.expect("a heartbeat");
        }
        let copies = Copies::new(redis(of_a, space)).expect("copies");
        Self { durable, a, b, clock, copies, space: space.to_owned() }
    }

    /// A granted claim of `a`'s.
    pub(crate) async fn claimed(&self, key: &str) -> Claim {
        let owner = samples::owner();
        self.a.heartbeat(owner, LEASE).await.expect("a heartbeat");
        let claim = samples::claim(&samples::identity("acc-1", key), owner);
        assert_eq!(granted(&self.a.claim(claim.clone()).await), 1);
        claim
    }

    /// A record that is completed, and whose end Redis has heard of.
    pub(crate) async fn completed(&self, key: &str) -> Claim {
        let claim = self.claimed(key).await;
        self.complete(&claim).await;
        claim
    }

    pub(crate) async fn complete(&self, claim: &Claim) {
        let outcome = samples::completed("answer");
        let recorded = self.a.record(claim.identity.id(), claim.token, outcome).await.expect("recorded");
        assert!(matches!(recorded, Recorded::Written { .. }));
        self.until_redis(claim.identity.id(), |copy| copy.is_none_or(|copy| copy.kind != Kind::Running)).await;
    }

    /// Waits for Redis: what is told behind a caller's back arrives some time.
    pub(crate) async fn until_redis(&self, id: RecordId, is_so: impl Fn(Option<oncekey_store_redis::Copy>) -> bool) {
        let looking = async || is_so(self.copies.look(id).await.expect("Redis answers").copy).then_some(());
        until("Redis to come to that", looking).await;
    }

    /// Waits until Redis has heard of the first end: a note of it is there, and no copy yet.
    pub(crate) async fn until_told(&self) {
        until("Redis to hear of the end", async || (self.meddle("") != "0").then_some(())).await;
    }

    /// Whether the durable store was asked while `call` ran.
    pub(crate) async fn asks<T>(&self, call: impl Future<Output = T>) -> (bool, T) {
        let count = || [Op::Claim, Op::Accept, Op::Peek, Op::Read].map(|op| self.durable.calls(op));
        let before = count();
        let answer = call.await;
        (count() != before, answer)
    }

    pub(crate) async fn kind(&self, id: RecordId) -> Option<Kind> {
        self.copies.look(id).await.expect("Redis answers").copy.map(|copy| copy.kind)
    }

    /// Has a script go over all keys of this test, as someone else would.
    pub(crate) fn meddle(&self, with_key: &str) -> String {
        let script = format!(
            "local n = 0 for _, key in ipairs(redis.call('KEYS', ARGV[1])) do n = n + 1 {with_key} end return n"
        );
        REDIS_7.command(&["EVAL", &script, "0", &format!("*:{}:*", self.space)]).expect("the script runs")
    }
}

/// Another's claim on the same record.
pub(crate) fn duplicate(claim: &Claim) -> Claim {
    samples::claim(&claim.identity, samples::owner())
}
