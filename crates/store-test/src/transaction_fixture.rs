//! The fixture passed to each transaction case.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_store::{
    BeginResult, Claim, RecordSnapshot, StoreError, Transaction, TransactionAction, TransactionResult,
    TransactionalStore,
};

use crate::{Fixture, samples};

/// Attempts made by [`TransactionFixture::begin_when_free`], 10 ms apart.
const MAX_ATTEMPTS: u32 = 3000;

/// Store-specific access to an application table.
#[async_trait]
pub trait Rows: Send + Sync + 'static {
    /// Writes a row as a handler would, then finishes the transaction with `action`. `action` is
    /// never [`TransactionAction::BeforeCommit`], so implementations may use that to write the row.
    async fn write_and_finish(
        &self,
        transaction: Box<dyn Transaction>,
        row: &str,
        action: TransactionAction,
    ) -> Result<TransactionResult, StoreError>;

    /// Counts the committed rows equal to `row`.
    async fn count(&self, row: &str) -> u64;
}

/// An empty transactional store with an empty application table.
pub struct TransactionFixture {
    /// The store that holds the records.
    pub base: Fixture,
    /// The transactions under test.
    pub transactions: Arc<dyn TransactionalStore>,
    /// A second handle, which simulates another process if the store supports that.
    pub other: Arc<dyn TransactionalStore>,
    /// The application table of both handles.
    pub rows: Arc<dyn Rows>,
}

impl TransactionFixture {
    /// Wraps both handles, for example with a broken store for a negative control.
    #[must_use]
    pub fn wrapped(self, wrap: impl Fn(Arc<dyn TransactionalStore>) -> Arc<dyn TransactionalStore>) -> Self {
        Self { transactions: wrap(self.transactions), other: wrap(self.other), ..self }
    }

    /// Builds a claim for a new owner without submitting it.
    pub async fn claim(&self, key: &str) -> Claim {
        samples::claim(&samples::identity("acc-1", key), self.base.owner().await)
    }

    /// Returns the attempt number and a new transaction. Panics if the claim is blocked.
    pub async fn begin(&self, claim: &Claim) -> (u32, Box<dyn Transaction>) {
        expect_open(self.transactions.begin(claim.clone()).await)
    }

    /// Like [`begin`](Self::begin), but waits up to 30 seconds for another transaction to roll back.
    pub async fn begin_when_free(&self, claim: &Claim) -> (u32, Box<dyn Transaction>) {
        for _ in 0..MAX_ATTEMPTS {
            match self.transactions.begin(claim.clone()).await {
                Ok(BeginResult::Busy) => tokio::time::sleep(Duration::from_millis(10)).await,
                result => return expect_open(result),
            }
        }
        panic!("timed out waiting for the previous transaction to roll back");
    }

    /// Writes `row` and finishes the transaction with `action`.
    pub async fn finish(
        &self,
        transaction: Box<dyn Transaction>,
        row: &str,
        action: TransactionAction,
    ) -> Result<TransactionResult, StoreError> {
        self.rows.write_and_finish(transaction, row, action).await
    }

    /// Writes `row` and commits it with a response containing `body`. Panics on a store error.
    pub async fn commit(&self, transaction: Box<dyn Transaction>, row: &str, body: &'static str) -> TransactionResult {
        self.finish(transaction, row, TransactionAction::Commit(samples::completed(body))).await.expect("commit")
    }

    /// Returns the record that blocks `claim`. Panics if there is none.
    pub async fn expect_existing(&self, claim: &Claim) -> RecordSnapshot {
        match self.transactions.begin(claim.clone()).await {
            Ok(BeginResult::Exists(found)) => *found,
            result => panic!("expected Exists, got {}", describe(&result)),
        }
    }
}

/// Returns the attempt number and the transaction. Panics unless the result is `Open`.
#[track_caller]
pub fn expect_open(result: Result<BeginResult, StoreError>) -> (u32, Box<dyn Transaction>) {
    match result {
        Ok(BeginResult::Open { attempt, transaction }) => (attempt, transaction),
        result => panic!("expected Open, got {}", describe(&result)),
    }
}

fn describe(result: &Result<BeginResult, StoreError>) -> String {
    match result {
        Ok(BeginResult::Open { attempt, .. }) => format!("Open, attempt {attempt}"),
        Ok(BeginResult::Exists(found)) => format!("Exists: {found:?}"),
        Ok(BeginResult::Busy) => "Busy".to_owned(),
        Err(error) => format!("{error:?}"),
    }
}
