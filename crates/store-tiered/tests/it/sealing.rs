//! Encryption in front of both tiers: copies are sealed as their records are, and rekeying leaves none that an old key has
//! sealed.

use std::sync::Arc;

use oncekey_core::{Identity, State};
use oncekey_store::{Claim, Found, ManualClock, MemoryStore, Replaces, Reseal, ShadowCount, Store};
use oncekey_store_redis::RedisStore;
use oncekey_store_sealed::{Rekeyed, Sealed};
use oncekey_store_test::{FaultyStore, LEASE, Op, START, granted, held, samples, written};
use oncekey_store_tiered::FastClaims;
use oncekey_testkit::shared::{REDIS_7, key_prefix};

use crate::place::{NEW_KEY, OLD_KEY, PATIENT, redis, sealed, tiered_with};

/// A durable store that counts its calls, Redis in front of it, and nodes before both.
struct Tiers {
    durable: Arc<FaultyStore>,
    both: Arc<dyn Store>,
    space: String,
}

impl Tiers {
    async fn new() -> Self {
        let (clock, space) = (Arc::new(ManualClock::at(START)), key_prefix());
        let durable = Arc::new(FaultyStore::new(Arc::new(MemoryStore::new(clock.clone()))));
        let both = tiered_with(PATIENT, durable.clone(), redis(&REDIS_7.url(), &space), clock);
        // The durable store's time is known from the first answer on.
        both.heartbeat(samples::owner(), LEASE).await.expect("a heartbeat");
        Self { durable, both, space }
    }

    fn node(&self, keys: &[&str]) -> Sealed {
        sealed(self.both.clone(), keys)
    }

    /// What a duplicate gets, and whether Redis alone has answered it.
    async fn duplicate(&self, node: &dyn Store, identity: &Identity) -> (bool, Found) {
        let before = self.durable.calls(Op::Claim);
        let found = held(node.claim(samples::claim(identity, samples::owner())).await);
        (self.durable.calls(Op::Claim) == before, found)
    }
}

async fn completed(store: &dyn Store, identity: &Identity, body: &'static str) {
    let claim = samples::claim(identity, samples::owner());
    granted(&store.claim(claim.clone()).await);
    written(&store.record(identity.id(), claim.token, samples::completed(body)).await);
}

/// How often the canary in a record's answer is in Redis, once the answer has been copied there.
async fn canaries(node: &dyn Store, tiers: &Tiers) -> usize {
    let identity = samples::identity("acc-1", "k");
    completed(node, &identity, "CANARY").await;
    let (_, first) = tiers.duplicate(node, &identity).await;
    let (by_redis, found) = tiers.duplicate(node, &identity).await;
    assert!(by_redis, "it was copied");
    assert_eq!((&found.response, &found.record), (&Some(samples::response("CANARY")), &first.record));
    REDIS_7.dump(&format!("*:{}:*", tiers.space)).expect("dumped").matches("CANARY").count()
}

#[tokio::test]
async fn what_is_sealed_is_answered_by_redis_and_sealed_there() {
    let tiers = Tiers::new().await;
    assert_eq!(canaries(&tiers.node(&[OLD_KEY]), &tiers).await, 0);
}

/// The negative control.
#[tokio::test]
async fn without_keys_the_copy_holds_the_answer() {
    let tiers = Tiers::new().await;
    assert_eq!(canaries(&*tiers.both, &tiers).await, 1);
}

/// What a node that has the new key alone gets, of a record whose copy an old key has sealed, after rekeying through `by`.
async fn after_rekeying(by: impl Fn(&Tiers) -> Arc<dyn Store>) -> Found {
    let (tiers, identity) = (Tiers::new().await, samples::identity("acc-1", "k"));
    let old = tiers.node(&[OLD_KEY]);
    completed(&old, &identity, "answer").await;
    tiers.duplicate(&old, &identity).await;
    assert!(tiers.duplicate(&old, &identity).await.0, "there is a copy");
    let (done, _) = sealed(by(&tiers), &[NEW_KEY, OLD_KEY]).rekey(None, 10, false).await.expect("a step");
    assert_eq!(done, Rekeyed { seen: 1, resealed: 1, ..Rekeyed::default() });
    tiers.duplicate(&tiers.node(&[NEW_KEY]), &identity).await.1
}

#[tokio::test]
async fn no_copy_outlives_the_key_that_has_sealed_it() {
    let found = after_rekeying(|tiers| tiers.both.clone()).await;
    assert_eq!(found.response, Some(samples::response("answer")));
}

/// The negative control: rekeyed past Redis, the copy is there for its life, and can't be read.
#[tokio::test]
async fn a_copy_that_is_left_by_rekeying_is_caught() {
    assert!(after_rekeying(|tiers| tiers.durable.clone()).await.is_sealed());
}

/// Records of shadow mode are copied as others are; its counts are the durable store's.
#[tokio::test]
async fn what_shadow_mode_keeps_is_kept_behind_redis() {
    let tiers = Tiers::new().await;
    let real = samples::identity("acc-1", "k");
    let identity = real.within(real.namespace().shadow());
    completed(&*tiers.both, &identity, "x").await;
    tiers.duplicate(&*tiers.both, &identity).await;
    assert!(tiers.duplicate(&*tiers.both, &identity).await.0);

    let count = ShadowCount {
        namespace: real.namespace().clone(),
        route: "/orders".to_owned(),
        kind: "executed".to_owned(),
        day: 20_000,
        count: 3,
    };
    let locked = Locked::new().await;
    for (store, durable) in [(&tiers.both, &tiers.durable), (&locked.both, &locked.durable)] {
        store.count_shadow(samples::owner(), std::slice::from_ref(&count)).await.expect("counted");
        assert_eq!(store.shadow_counts(real.namespace(), 0).await.expect("counts"), std::slice::from_ref(&count));
        assert_eq!(durable.shadow_counts(real.namespace(), 0).await.expect("counts"), std::slice::from_ref(&count));
    }
}

/// Redis grants the claims (`fast_mode = "lock"`).
struct Locked {
    durable: Arc<FaultyStore>,
    claims: Arc<RedisStore>,
    both: Arc<dyn Store>,
}

impl Locked {
    async fn new() -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let durable = Arc::new(FaultyStore::new(Arc::new(MemoryStore::new(clock.clone()))));
        let options = redis(&REDIS_7.url(), &key_prefix()).with_clock(clock);
        let claims = Arc::new(RedisStore::open(options).await.expect("the store opens"));
        let both = Arc::new(FastClaims::new(durable.clone(), claims.clone()));
        Self { durable, claims, both }
    }

    /// A running claim of a living owner.
    async fn claimed(&self, key: &str, replaces: Option<Replaces>) -> Claim {
        let owner = samples::owner();
        self.both.heartbeat(owner, LEASE).await.expect("a heartbeat");
        let claim = Claim { replaces, ..samples::claim(&samples::identity("acc-1", key), owner) };
        granted(&self.both.claim(claim.clone()).await);
        claim
    }

    /// Reseals what this claim has left in this state; whether it was done.
    async fn resealed(&self, claim: &Claim, state: State) -> bool {
        let fingerprint = oncekey_core::Fingerprint::from_parts([9; 32], claim.fingerprint.recipe().clone());
        let reseal = Reseal { token: claim.token, state, fingerprint, response: None };
        self.both.reseal(claim.identity.id(), reseal).await.expect("answered")
    }
}

/// The digest of what a store keeps of a claim's record.
async fn digest(store: &dyn Store, claim: &Claim) -> Option<[u8; 32]> {
    let found = store.read(claim.identity.id()).await.expect("read")?;
    Some(*found.record.fingerprint.digest())
}

#[tokio::test]
async fn where_redis_grants_claims_a_record_is_resealed_where_it_is() {
    let locked = Locked::new().await;
    let claim = locked.claimed("running", None).await;
    assert!(locked.resealed(&claim, State::Processing).await);
    assert_eq!((digest(&*locked.claims, &claim).await, digest(&*locked.durable, &claim).await), (Some([9; 32]), None));

    let claim = locked.claimed("completed", None).await;
    written(&locked.both.record(claim.identity.id(), claim.token, samples::completed("x")).await);
    assert!(locked.resealed(&claim, State::Completed).await);
    assert_eq!((digest(&*locked.claims, &claim).await, digest(&*locked.durable, &claim).await), (None, Some([9; 32])));
    assert!(!locked.resealed(&claim, State::Processing).await);
}

/// It would end with the fingerprint that the earlier attempt's result keeps, under whatever key that is sealed: so it counts as
/// changing until it has.
#[tokio::test]
async fn an_attempt_that_goes_on_from_a_result_is_resealed_once_it_has_ended() {
    let locked = Locked::new().await;
    let first = locked.claimed("k", None).await;
    written(&locked.both.record(first.identity.id(), first.token, samples::failed()).await);
    let replaces = Replaces { token: first.token, state: State::Failed, expired: false };
    let again = locked.claimed("k", Some(replaces)).await;
    assert!(!locked.resealed(&again, State::Processing).await);
    written(&locked.both.record(again.identity.id(), again.token, samples::completed("x")).await);
    assert!(locked.resealed(&again, State::Completed).await);
    assert_eq!(digest(&*locked.both, &again).await, Some([9; 32]));
}
