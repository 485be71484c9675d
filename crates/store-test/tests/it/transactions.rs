//! The transaction suite on `ScriptedTransactions`, and its negative controls.
//!
//! `ScriptedTransactions` simulates transactions in memory. A *negative control* adds one deliberate
//! `Defect` and checks that the listed cases fail. *Rows* are a handler's writes to its own tables.

use std::any::Any;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use async_trait::async_trait;
use futures_util::FutureExt;
use oncekey_store::{
    BeginResult, Claim, ExpectedRecord, MemoryStore, StoreError, StoreHandle, Transaction, TransactionAction,
    TransactionResult, TransactionalStore,
};
use oncekey_store_test::{Fixture, ScriptedTransactions, TransactionFixture, cases, samples, transaction_suite};

fn scripted() -> TransactionFixture {
    let base = Fixture::new(|clock| Arc::new(MemoryStore::new(clock)));
    let transactions = Arc::new(ScriptedTransactions::new(base.store.clone()));
    TransactionFixture { transactions: transactions.clone(), other: transactions.clone(), rows: transactions, base }
}

transaction_suite!(scripted);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Defect {
    CommitsRollbacks,
    /// A commit keeps the record and loses the rows.
    LosesRows,
    /// `CommitRecord` also commits the rows.
    KeepsDeclinedRows,
    /// Reports a commit without committing.
    FakesCommit,
    /// Ignores another open transaction on the same record.
    OpensTwice,
    /// Replaces any existing record.
    IgnoresTokens,
    /// A transaction that is dropped stays open.
    StaysOpen,
}

struct BrokenStore {
    inner: Arc<dyn TransactionalStore>,
    records: StoreHandle,
    defect: Defect,
}

#[async_trait]
impl TransactionalStore for BrokenStore {
    async fn begin(&self, mut claim: Claim) -> Result<BeginResult, StoreError> {
        if self.defect == Defect::IgnoresTokens
            && let Some(found) = self.records.get(claim.identity.id()).await?
        {
            let record = found.record;
            claim.replaces = Some(ExpectedRecord { token: record.token, state: record.state, expired: false });
        }
        let mut result = self.inner.begin(claim.clone()).await?;
        if self.defect == Defect::OpensTwice && matches!(result, BeginResult::Busy) {
            let other_key = format!("{}-beside", claim.identity.key().as_str());
            claim.identity = samples::with_key(&claim.identity, &other_key);
            result = self.inner.begin(claim).await?;
        }
        Ok(match result {
            BeginResult::Open { attempt, transaction } => {
                let transaction = Box::new(BrokenTransaction { inner: Some(transaction), defect: self.defect });
                BeginResult::Open { attempt, transaction }
            }
            result => result,
        })
    }
}

struct BrokenTransaction {
    /// `None` after `finish`.
    inner: Option<Box<dyn Transaction>>,
    defect: Defect,
}

impl Drop for BrokenTransaction {
    fn drop(&mut self) {
        if self.defect == Defect::StaysOpen {
            std::mem::forget(self.inner.take());
        }
    }
}

#[async_trait]
impl Transaction for BrokenTransaction {
    fn handle(&self) -> Arc<dyn Any + Send + Sync> {
        self.inner.as_ref().expect("not finished yet").handle()
    }

    async fn finish(mut self: Box<Self>, action: TransactionAction) -> Result<TransactionResult, StoreError> {
        let action = match (self.defect, action) {
            (Defect::CommitsRollbacks, TransactionAction::RollBack) => {
                TransactionAction::Commit(samples::completed("rolled back"))
            }
            (Defect::LosesRows, TransactionAction::Commit(outcome)) => TransactionAction::CommitRecord(outcome),
            (Defect::KeepsDeclinedRows, TransactionAction::CommitRecord(outcome)) => TransactionAction::Commit(outcome),
            (Defect::FakesCommit, TransactionAction::Commit(_)) => {
                return Ok(TransactionResult::Recorded {
                    expires: oncekey_store_test::START,
                    now: oncekey_store_test::START,
                });
            }
            (_, action) => action,
        };
        self.inner.take().expect("not finished yet").finish(action).await
    }
}

/// Whether the case panics when it is given the broken transactions.
async fn catches<F: Future<Output = ()>>(case: impl FnOnce(TransactionFixture) -> F, defect: Defect) -> bool {
    let fixture = scripted();
    let store = fixture.base.store.clone();
    let broken = fixture.wrapped(|inner| Arc::new(BrokenStore { inner, records: store.clone(), defect }));
    AssertUnwindSafe(case(broken)).catch_unwind().await.is_err()
}

/// Defines one test per entry, which asserts that each listed case fails with the entry's defect.
macro_rules! controls {
    ($($name:ident: $defect:ident is caught by $($group:ident::$case:ident),+;)+) => {$(
        #[tokio::test(start_paused = true)]
        async fn $name() {
            $(assert!(catches(cases::$group::$case, Defect::$defect).await, stringify!($case));)+
        }
    )+};
}

controls! {
    control_commits_rollbacks: CommitsRollbacks is caught by
        transaction_finish::rollback_discards_row_and_record, transaction_finish::rollback_preserves_previous_record,
        transaction_begin::transaction_executes_queued_operation;
    control_loses_rows: LosesRows is caught by
        transaction_finish::commit_writes_row_and_record, transaction_begin::transactions_on_distinct_records_all_commit;
    control_keeps_declined_rows: KeepsDeclinedRows is caught by transaction_finish::record_only_commit_discards_rows;
    control_fakes_commit: FakesCommit is caught by
        transaction_finish::commit_writes_row_and_record, transaction_begin::committed_record_blocks_begin,
        transaction_finish::committed_record_is_fenced, transaction_finish::open_transaction_does_not_block_store,
        transaction_finish::large_response_is_committed, transaction_begin::cancelled_begin_releases_record;
    control_opens_twice: OpensTwice is caught by
        transaction_begin::open_transaction_blocks_duplicate, transaction_begin::only_one_of_two_processes_commits;
    control_ignores_tokens: IgnoresTokens is caught by
        transaction_begin::changed_record_blocks_begin, transaction_begin::committed_record_blocks_begin,
        transaction_begin::plain_claim_blocks_begin;
    control_stays_open: StaysOpen is caught by transaction_finish::dropped_transaction_rolls_back;
}
