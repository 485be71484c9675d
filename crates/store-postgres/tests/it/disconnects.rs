//! Connections lost just before or after a commit: the error returned and the result of a retry.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{OwnerId, State};
use oncekey_store::{
    Claim, ClaimResult, Clock, ExpectedRecord, ManualClock, OperationQueue, QueuedRequest, Store, StoreError,
};
use oncekey_store_postgres::PostgresStore;
use oncekey_store_test::samples::claim_for;
use oncekey_store_test::{granted, samples, written};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CommitFaultProxy, CutPoint, TEST_TIMEOUT};

use crate::fixture::{clock, migrated, open_with_lock_timeout};

const CLAIM: &str = "ON CONFLICT (id) DO NOTHING";
const REPLACE: &str = "SET status = $18";
const ENQUEUE: &str = "INSERT INTO idempotency_accepted";
const OUTCOME: &str = "SET status = o.state";
const MARK: &str = "FROM lapsed";
const DELETE: &str = "USING expired";

const CUT_POINTS: [CutPoint; 2] = [CutPoint::BeforeCommit, CutPoint::AfterCommit];

/// Two stores on one database: `store` connects through the cutter and `rival` directly.
struct Harness {
    cutter: CommitFaultProxy,
    clock: Arc<ManualClock>,
    store: PostgresStore,
    rival: PostgresStore,
}

impl Harness {
    async fn new() -> Self {
        let (database, cutter, clock) =
            (migrated(&POSTGRES_15).await, CommitFaultProxy::start(POSTGRES_15.address()).await, clock());
        let store = open_with_lock_timeout(&cutter.url(&database), clock.clone(), TEST_TIMEOUT).await;
        let rival = open_with_lock_timeout(&POSTGRES_15.url(&database), clock.clone(), TEST_TIMEOUT).await;
        Self { cutter, clock, store, rival }
    }

    /// Cuts the connection at `statement` and asserts that `call` returns `MayHaveBeenApplied`.
    async fn cut<T: std::fmt::Debug>(
        &self,
        statement: &'static str,
        at: CutPoint,
        call: impl Future<Output = Result<T, StoreError>>,
    ) {
        let before = self.cutter.cuts();
        self.cutter.cut_every(1, statement, at);
        let result = call.await;
        self.cutter.clear_faults();
        assert_eq!(self.cutter.cuts(), before + 1, "{statement} {at:?}: {result:?}");
        assert!(matches!(result, Err(StoreError::MayHaveBeenApplied(_))), "{statement} {at:?}: {result:?}");
    }

    /// Whether the other node sees this claim's token in the record.
    async fn holds(&self, claim: &Claim) -> bool {
        let found = self.rival.get(claim.identity.id()).await.expect("read succeeds");
        found.is_some_and(|found| found.record.token == claim.token)
    }
}

#[tokio::test]
async fn interrupted_claim_is_recovered_by_token() {
    let harness = Harness::new().await;
    for at in CUT_POINTS {
        let (own, other) = (claim_for(&format!("{at:?}")), claim_for(&format!("{at:?}")));
        harness.cut(CLAIM, at, harness.store.claim(own.clone())).await;
        assert_eq!(harness.holds(&own).await, at == CutPoint::AfterCommit);
        let rival_result = harness.rival.claim(other.clone()).await;
        let retried = harness.store.claim(own.clone()).await;
        // Exactly one claim wins: the interrupted one if it committed, otherwise the rival's.
        let (winner, loser) =
            if at == CutPoint::AfterCommit { (retried, rival_result) } else { (rival_result, retried) };
        assert!(matches!(winner, Ok(ClaimResult::Granted { attempt: 1, .. })), "{at:?}: {winner:?}");
        assert!(matches!(loser, Ok(ClaimResult::Exists(_))), "{at:?}: {loser:?}");
    }
}

/// Two nodes compete to retry the same failed record.
#[tokio::test]
async fn interrupted_reclaim_is_recovered_by_token() {
    let harness = Harness::new().await;
    for at in CUT_POINTS {
        let first = claim_for(&format!("{at:?}"));
        granted(&harness.store.claim(first.clone()).await);
        let (id, owner) = (first.identity.id(), samples::owner());
        written(&harness.store.record_outcome(id, first.token, samples::failed()).await);
        let expected = ExpectedRecord { token: first.token, state: State::Failed, expired: false };
        let retry = || samples::retry(&first.identity, owner, expected);
        let (own, other) = (retry(), retry());
        harness.cut(REPLACE, at, harness.store.claim(own.clone())).await;
        assert_eq!(harness.holds(&own).await, at == CutPoint::AfterCommit);
        let rival_result = harness.rival.claim(other).await;
        let retried = harness.store.claim(own).await;
        let (winner, loser) =
            if at == CutPoint::AfterCommit { (retried, rival_result) } else { (rival_result, retried) };
        assert!(matches!(winner, Ok(ClaimResult::Granted { attempt: 2, .. })), "{at:?}: {winner:?}");
        assert!(matches!(loser, Ok(ClaimResult::Exists(_))), "{at:?}: {loser:?}");
    }
}

/// The record and its request commit atomically, and the retry is idempotent.
#[tokio::test]
async fn interrupted_enqueue_is_recovered_by_token() {
    let harness = Harness::new().await;
    for at in CUT_POINTS {
        let own = samples::claim(&samples::identity("acc-1", &format!("{at:?}")), OwnerId::UNASSIGNED);
        let request = || QueuedRequest("a request".into());
        harness.cut(ENQUEUE, at, harness.store.enqueue(own.clone(), request())).await;
        assert_eq!(harness.holds(&own).await, at == CutPoint::AfterCommit);
        assert_eq!(granted(&harness.store.enqueue(own.clone(), request()).await), 0);
        let reserved = harness.rival.reserve_due(10, Duration::from_hours(1)).await.expect("reserve succeeds");
        assert!(reserved.len() == 1 && reserved[0].queue_token == own.token, "{at:?}: {reserved:?}");
    }
}

#[tokio::test]
async fn interrupted_outcome_is_written_once() {
    let harness = Harness::new().await;
    for at in CUT_POINTS {
        let own = claim_for(&format!("{at:?}"));
        let id = own.identity.id();
        granted(&harness.store.claim(own.clone()).await);
        harness.cut(OUTCOME, at, harness.store.record_outcome(id, own.token, samples::completed("x"))).await;
        let state = async || harness.rival.get(id).await.expect("read succeeds").expect("record exists").record.state;
        let expected = if at == CutPoint::AfterCommit { State::Completed } else { State::Processing };
        assert_eq!(state().await, expected, "{at:?}");
        harness.clock.advance(Duration::from_secs(1));
        let retried = written(&harness.store.record_outcome(id, own.token, samples::completed("x")).await);
        assert_eq!(
            retried,
            written(&harness.store.record_outcome(id, own.token, samples::completed("x")).await),
            "{at:?}"
        );
        assert_eq!(
            harness.rival.get(id).await.expect("read").expect("record exists").response,
            Some(samples::response("x"))
        );
    }
}

#[tokio::test]
async fn next_sweep_finishes_interrupted_sweep() {
    for at in CUT_POINTS {
        let harness = Harness::new().await;
        let (overdue, expiring) = (claim_for("lapsing"), claim_for("expiring"));
        granted(&harness.store.claim(overdue.clone()).await);
        granted(&harness.store.claim(expiring.clone()).await);
        written(&harness.store.record_outcome(expiring.identity.id(), expiring.token, samples::completed("x")).await);
        let state = async |claim: &Claim| {
            harness.rival.get(claim.identity.id()).await.expect("read succeeds").map(|found| found.record.state)
        };

        harness.clock.advance(overdue.lifetimes.run);
        harness.cut(MARK, at, harness.store.sweep(harness.clock.now(), 100)).await;
        let marked = if at == CutPoint::AfterCommit { State::Unknown } else { State::Processing };
        assert_eq!(state(&overdue).await, Some(marked), "{at:?}");
        // Rows stay locked until the server notices the disconnect, and sweeps skip locked rows.
        let mut marked_count = harness.rival.sweep(harness.clock.now(), 100).await.expect("a sweep").marked_unknown;
        while state(&overdue).await == Some(State::Processing) {
            marked_count += harness.rival.sweep(harness.clock.now(), 100).await.expect("a sweep").marked_unknown;
        }
        assert_eq!(marked_count, u64::from(marked == State::Processing), "{at:?}");
        assert_eq!(state(&overdue).await, Some(State::Unknown));
        // The owner's late outcome is still accepted.
        written(&harness.store.record_outcome(overdue.identity.id(), overdue.token, samples::completed("late")).await);

        harness.clock.advance(expiring.lifetimes.ttl);
        harness.cut(DELETE, at, harness.store.sweep(harness.clock.now(), 100)).await;
        let mut deleted = harness.rival.sweep(harness.clock.now(), 100).await.expect("a sweep").deleted;
        while state(&expiring).await.is_some() {
            deleted += harness.rival.sweep(harness.clock.now(), 100).await.expect("a sweep").deleted;
        }
        assert_eq!(deleted > 0, at == CutPoint::BeforeCommit, "{at:?}");
    }
}
