//! Lock mode: Redis grants claims and only outcomes are durable.
//!
//! Tests write to `claims` (Redis) or `durable` directly to stage a race, such as a "late" claim that
//! arrives after its caller gave up. Releasing a lease simulates a crash and leaves the claim
//! abandoned. `Event::Release` deletes a record, and `Event::Revert` makes it unknown again after a
//! retry that sent nothing.

use std::sync::Arc;

use futures_util::FutureExt;
use oncekey_core::{Cause, Event, State};
use oncekey_store::{
    ActionResult, AdminAction, AdminCommand, AuditFilter, CapabilityError, Claim, ExpectedRecord, ManualClock,
    MemoryStore, Outcome, Reencryption, Resolution, Store, StoreAdmin, StoreError, StoreHandle,
};
use oncekey_store_redis::RedisStore;
use oncekey_store_test::{Fault, FaultyStore, LEASE, Op, START, granted, samples, suite, written};
use oncekey_store_tiered::LockModeStore;
use oncekey_testkit::shared::{REDIS_7, key_prefix};

use crate::fixture::{OLD_KEY, encrypted, lock_mode, redis};

// The conformance suite's `single_database` cases assume that all records are in one place, so they
// are left out. Here, a running retry is in both stores and counts twice in its scope. Finished
// records are listed by the time of their outcome instead of their claim, and audit entries in the
// same microsecond have no fixed order.
suite!(lock_mode, [store, admin, shadow_stats]);
oncekey_store_test::namespace_suite!(crate::fixture::lock_mode_in_two_namespaces);

/// The fingerprint digest after reencryption, which shows which store was updated.
const NEW_DIGEST: [u8; 32] = [9; 32];

/// Redis grants the claims (`fast_mode = "lock"`).
pub(crate) struct LockMode {
    pub(crate) durable: Arc<FaultyStore>,
    claims: Arc<RedisStore>,
    pub(crate) store: Arc<LockModeStore>,
}

impl LockMode {
    pub(crate) async fn new() -> Self {
        let clock = Arc::new(ManualClock::at(START));
        let durable = Arc::new(FaultyStore::new(Arc::new(MemoryStore::new(clock.clone()))));
        let options = redis(&REDIS_7.url(), &key_prefix()).with_clock(clock);
        let claims = Arc::new(RedisStore::open(options).await.expect("the store opens"));
        let store = Arc::new(LockModeStore::new(durable.clone(), claims.clone()));
        Self { durable, claims, store }
    }

    /// Creates a running claim with a valid lease.
    async fn claimed(&self, key: &str, replaces: Option<ExpectedRecord>) -> Claim {
        let owner = samples::owner();
        self.store.heartbeat(owner, LEASE).await.expect("heartbeat should succeed");
        let claim = Claim { replaces, ..samples::claim(&samples::identity("acc-1", key), owner) };
        granted(&self.store.claim(claim.clone()).await);
        claim
    }

    /// Ends a claim without a response and returns the state of the durable record.
    async fn end(&self, claim: &Claim, event: Event) -> Option<State> {
        let id = claim.identity.id();
        self.store.record_outcome(id, claim.token, Outcome { event, response: None }).await.expect("write");
        assert!(self.claims.get(id).await.expect("read").is_none());
        self.durable.get(id).await.expect("read").map(|found| found.record.state)
    }

    /// Reencrypts the claim's record if it is in `state`, and returns whether it was.
    async fn reencrypt(&self, claim: &Claim, state: State) -> bool {
        let fingerprint = oncekey_core::Fingerprint::from_parts(NEW_DIGEST, claim.fingerprint.recipe().clone());
        let update = Reencryption { token: claim.token, state, fingerprint, response: None };
        self.store.reencrypt(claim.identity.id(), update).await.expect("call succeeds")
    }
}

/// Returns the fingerprint digest that `store` holds for the claim's record.
async fn digest(store: &dyn Store, claim: &Claim) -> Option<[u8; 32]> {
    let found = store.get(claim.identity.id()).await.expect("read")?;
    Some(*found.record.fingerprint.digest())
}

#[tokio::test]
async fn reencrypts_in_owning_tier() {
    let lock_mode = LockMode::new().await;
    let claim = lock_mode.claimed("running", None).await;
    assert!(lock_mode.reencrypt(&claim, State::Processing).await);
    assert_eq!(digest(&*lock_mode.claims, &claim).await, Some(NEW_DIGEST));
    assert_eq!(digest(&*lock_mode.durable, &claim).await, None);

    let claim = lock_mode.claimed("completed", None).await;
    written(&lock_mode.store.record_outcome(claim.identity.id(), claim.token, samples::completed("x")).await);
    assert!(lock_mode.reencrypt(&claim, State::Completed).await);
    assert_eq!(digest(&*lock_mode.claims, &claim).await, None);
    assert_eq!(digest(&*lock_mode.durable, &claim).await, Some(NEW_DIGEST));
    assert!(!lock_mode.reencrypt(&claim, State::Processing).await);
}

/// A retry inherits the earlier attempt's stored fingerprint when it finishes, which would undo the
/// reencryption.
#[tokio::test]
async fn defers_reencrypting_running_retry() {
    let lock_mode = LockMode::new().await;
    let first = lock_mode.claimed("k", None).await;
    written(&lock_mode.store.record_outcome(first.identity.id(), first.token, samples::failed()).await);
    let replaces = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
    let retry = lock_mode.claimed("k", Some(replaces)).await;
    assert!(!lock_mode.reencrypt(&retry, State::Processing).await);
    written(&lock_mode.store.record_outcome(retry.identity.id(), retry.token, samples::completed("x")).await);
    assert!(lock_mode.reencrypt(&retry, State::Completed).await);
    assert_eq!(digest(&*lock_mode.store, &retry).await, Some(NEW_DIGEST));
}

/// A finishing record moves from Redis to the durable tier. If the durable tier were read first, both
/// reads could miss it.
#[tokio::test]
async fn reads_durable_tier_after_redis() {
    let lock_mode = LockMode::new().await;
    let id = samples::identity("acc-1", "k").id();
    // On this single-threaded runtime, the first poll always stops to wait for Redis.
    assert!(lock_mode.store.get(id).now_or_never().is_none());
    assert!(lock_mode.store.get_metadata(&[id]).now_or_never().is_none());
    assert_eq!([Op::Get, Op::GetMetadata].map(|op| lock_mode.durable.calls(op)), [0, 0]);
}

#[tokio::test]
async fn has_no_queue_even_when_wrapped() {
    let store = StoreHandle::from(LockMode::new().await.store);
    for store in [store.clone(), encrypted(store, &[OLD_KEY]).into()] {
        assert_eq!(store.queue().err(), Some(CapabilityError::Queue));
        assert!(store.admin().is_ok() && store.shadow_stats().is_ok());
    }
}

#[tokio::test]
async fn decisions_on_abandoned_claims_reach_durable_tier() {
    let lock_mode = LockMode::new().await;
    let completed =
        || AdminAction::Resolve(Resolution::Completed { response: samples::response("x"), token: samples::token() });
    for (key, command, expected) in [
        ("completed", samples::command(completed()), Some(State::Completed)),
        ("probed", AdminCommand::unaudited(completed()), Some(State::Completed)),
        ("failed", samples::command(AdminAction::Resolve(Resolution::Failed)), Some(State::Failed)),
        ("purged", samples::command(AdminAction::Purge), None),
    ] {
        let claim = lock_mode.claimed(key, None).await;
        let id = claim.identity.id();
        lock_mode.store.release_lease(claim.owner).await.expect("release the lease");
        assert_eq!(lock_mode.store.apply(&[id], &command).await.expect(key), [ActionResult::Done]);

        assert!(lock_mode.claims.get(id).await.expect("read").is_none(), "{key}");
        assert_eq!(lock_mode.durable.get(id).await.expect("read").map(|found| found.record.state), expected, "{key}");
        let filter = AuditFilter { id: Some(id), ..AuditFilter::default() };
        let entries = lock_mode.durable.audit_log(&filter, None, 10).await.expect("list").entries;
        assert_eq!(entries.len(), usize::from(command.operator.is_some()), "{key}");
    }
}

/// An operator reads an abandoned claim and moves it just after a retry has replaced it in Redis.
#[tokio::test]
async fn retry_records_outcome_over_moved_claim() {
    let lock_mode = LockMode::new().await;
    let lost = lock_mode.claimed("k", None).await;
    let id = lost.identity.id();
    lock_mode.store.release_lease(lost.owner).await.expect("release the lease");
    let replaces = ExpectedRecord { token: lost.token, state: State::Processing, expired: false };
    let retry = lock_mode.claimed("k", Some(replaces)).await;
    // These two writes are the operator's move. They must not fence the retry's outcome.
    granted(&lock_mode.durable.claim(lost.clone()).await);
    written(&lock_mode.durable.record_outcome(id, lost.token, samples::unknown()).await);
    written(&lock_mode.store.record_outcome(id, retry.token, samples::completed("x")).await);
}

#[tokio::test]
async fn crashed_retries_of_durable_record_are_taken_over_and_counted() {
    for event in [Event::Fail, Event::MarkUnknown(Cause::Timeout)] {
        let lock_mode = LockMode::new().await;
        let mut claim = lock_mode.claimed("k", None).await;
        let mut state = lock_mode.end(&claim, event).await.expect("record");
        for attempt in 2..=4 {
            claim = lock_mode.claimed("k", Some(ExpectedRecord { token: claim.token, state, expired: false })).await;
            lock_mode.store.release_lease(claim.owner).await.expect("release the lease");
            let found = lock_mode.store.get(claim.identity.id()).await.expect("read").expect("record");
            assert_eq!(found.record.attempts, attempt);
            state = found.record.state;
        }
        assert_eq!(lock_mode.end(&claim, Event::Revert(Cause::OwnerLost)).await, Some(State::Unknown));
    }
}

#[tokio::test]
async fn takeover_keeps_uncertainty_when_durable_tier_fails() {
    let lock_mode = LockMode::new().await;
    let lost = lock_mode.claimed("k", None).await;
    lock_mode.store.release_lease(lost.owner).await.expect("release the lease");
    let replaces = Some(ExpectedRecord { token: lost.token, state: State::Processing, expired: false });
    let retry = Claim { token: samples::token(), replaces, cause: Some(Cause::OwnerLost), ..lost };
    // A retry reads the durable tier before and after it claims in Redis. Only the second read must
    // fail, so an open gate lets the first one through.
    lock_mode.durable.hold_before(Op::Get).open();
    lock_mode.durable.fail_next(Op::Get, Fault::NotApplied);
    let result = lock_mode.store.claim(retry.clone()).await;
    assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{result:?}");
    assert_eq!(lock_mode.end(&retry, Event::Revert(Cause::OwnerLost)).await, Some(State::Unknown));
}

#[tokio::test]
async fn ending_late_claim_keeps_unknown_record() {
    let lock_mode = LockMode::new().await;
    let first = lock_mode.claimed("k", None).await;
    lock_mode.end(&first, Event::MarkUnknown(Cause::Timeout)).await;
    for event in [Event::Fail, Event::Release] {
        // This claim was never checked against the unknown record. If ending it replaced that record,
        // the next request would execute an operation that may already have run.
        let late = Claim { token: samples::token(), ..first.clone() };
        granted(&lock_mode.claims.claim(late.clone()).await);
        assert_eq!(lock_mode.end(&late, event).await, Some(State::Unknown));
    }
}

#[tokio::test]
async fn late_copy_of_durable_claim_can_be_released() {
    let lock_mode = LockMode::new().await;
    let claim = lock_mode.claimed("k", None).await;
    lock_mode.end(&claim, Event::Release).await;
    // A delayed write recreates the claim in the durable tier, after Redis has forgotten it.
    granted(&lock_mode.durable.claim(claim.clone()).await);
    assert_eq!(lock_mode.end(&claim, Event::Release).await, None);
}
