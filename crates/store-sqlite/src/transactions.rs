//! Transactional mode: a handler's rows and its record commit in the same batch (protocol rule G3).
//!
//! Beginning a transaction only reads, so no database lock is held while the handler runs. The
//! handler returns its SQL as a callback (see `transactions/handle.rs`). To finish, the writer thread
//! runs the callback and writes the record in one savepoint of its current batch, the SQLite
//! transaction that concurrent writes share.
//!
//! If another write aborts the batch, the callback's rows are lost, and a callback cannot run twice.
//! The result is then [`TransactionResult::RetryableConflict`], so that the handler runs again.

pub(crate) mod handle;
pub(crate) mod tables;

use std::any::Any;
use std::cell::RefCell;
use std::collections::HashSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::{Record, RecordId, State, Timestamp, Token};
use oncekey_store::change::{self, ClaimChange, OutcomeChange};
use oncekey_store::{
    BeforeCommit, BeginResult, Claim, Clock, Outcome, RecordSnapshot, StoreError, TransactionAction, TransactionResult,
    TransactionalStore, fault,
};
use parking_lot::Mutex;
use rusqlite::Connection;

use crate::connection::reader::ReaderPool;
use crate::connection::sandbox::{Privilege, Sandbox};
use crate::connection::writer::{Operation, Transaction, Writer};
use crate::error::Error;
use crate::records;
use crate::records::claims::{evaluate_claim, existing_snapshot, insert_record};
use crate::records::outcomes::{body_size, check_event, write_outcome};
use crate::schema::row::StoredRecord;
use crate::store::SqliteStore;
use crate::transactions::handle::SqliteTransaction;

/// The bytes that a callback counts toward the size limit of a batch, since its real size is unknown
/// until it runs. With this value, a batch holds 64 callbacks.
const CALLBACK_SIZE_ESTIMATE: usize = 128 * 1024;

#[async_trait]
impl TransactionalStore for SqliteStore {
    async fn begin(&self, claim: Claim) -> Result<BeginResult, StoreError> {
        let id = claim.identity.id();
        let clock = self.clock.clone();
        let Some(lock) = RecordLock::try_acquire(&self.locked_ids, id) else { return Ok(BeginResult::Busy) };
        let found = self.lookups.run(move |connection| records::get(connection, id, clock.now())).await?;
        let current = found.as_ref().map(|found| (&found.record, found.owner_alive));
        let now = found.as_ref().map_or_else(|| self.clock.now(), |found| found.now);
        let attempt = match change::on_claim(current, &claim, now) {
            ClaimChange::Put(record) => record.attempts,
            ClaimChange::AlreadyGranted { attempt } => attempt,
            ClaimChange::Exists => {
                let found = found.ok_or_else(StoreError::record_missing)?;
                return Ok(BeginResult::Exists(Box::new(found)));
            }
        };
        let transaction = LazyTransaction {
            writer: self.writer.clone(),
            lookups: self.lookups.clone(),
            clock: self.clock.clone(),
            work_timeout: self.options.work_timeout,
            claim,
            lock,
        };
        Ok(BeginResult::Open { attempt, transaction: Box::new(transaction) })
    }
}

/// Allows one open transaction per record in this process, to avoid running a handler twice. Across
/// processes, the transaction that finishes second finds the other's record.
struct RecordLock {
    ids: Arc<Mutex<HashSet<RecordId>>>,
    id: RecordId,
}

impl RecordLock {
    fn try_acquire(ids: &Arc<Mutex<HashSet<RecordId>>>, id: RecordId) -> Option<Self> {
        ids.lock().insert(id).then(|| Self { ids: ids.clone(), id })
    }
}

impl Drop for RecordLock {
    fn drop(&mut self) {
        self.ids.lock().remove(&self.id);
    }
}

/// A transaction that writes nothing until it is finished.
struct LazyTransaction {
    writer: Arc<Writer>,
    lookups: Arc<ReaderPool>,
    clock: Arc<dyn Clock>,
    work_timeout: Duration,
    claim: Claim,
    lock: RecordLock,
}

#[async_trait]
impl oncekey_store::Transaction for LazyTransaction {
    fn handle(&self) -> Arc<dyn Any + Send + Sync> {
        Arc::new(SqliteTransaction::new())
    }

    async fn finish(self: Box<Self>, action: TransactionAction) -> Result<TransactionResult, StoreError> {
        // Hold the lock until this future completes or is dropped.
        let Self { writer, lookups, clock, work_timeout, claim, lock: _lock } = *self;
        if matches!(action, TransactionAction::RollBack) {
            // Nothing has been written yet.
            return Ok(TransactionResult::RolledBack);
        }
        let id = claim.identity.id();
        let verify = VerifyCommit::new(&claim);
        let result = match writer.run(FinishTransaction::new(claim, action, work_timeout)).await {
            Err(StoreError::MayHaveBeenApplied(cause)) => match writer.run(verify).await {
                Ok(Some(result)) => result,
                Ok(None) => return Err(StoreError::NotApplied(cause)),
                Err(_) => return Err(StoreError::MayHaveBeenApplied(cause)),
            },
            result => result?,
        };
        match result {
            TransactionResult::RecordExists(found)
                if found.response.is_none() && found.record.response_status.is_some() =>
            {
                // The writer left out the response because reading a large one would delay other
                // writes, so load it on a reader thread. If the record has been deleted since, there
                // is nothing to replay and the handler must run again.
                let current = lookups.run(move |connection| records::get(connection, id, clock.now())).await?;
                Ok(current.map_or(TransactionResult::RetryableConflict, |found| {
                    TransactionResult::RecordExists(Box::new(found))
                }))
            }
            result => Ok(result),
        }
    }
}

/// The state of the handler's callback.
enum CallbackState {
    /// There is no callback, and the outcome is known.
    NoCallback(Outcome),
    /// The callback has not run yet.
    Pending(BeforeCommit),
    /// The callback ran in a batch that was rolled back.
    Lost,
    /// The callback ran and aborted its batch.
    Aborted(Result<TransactionResult, Error>),
}

/// Claims a record, runs the callback and records the outcome.
pub(crate) struct FinishTransaction {
    id: RecordId,
    claim: Claim,
    work_timeout: Duration,
    callback: RefCell<CallbackState>,
}

/// A claimed record that is not written yet, and the row that it replaces.
struct GrantedClaim {
    record: Box<Record>,
    stored: Option<StoredRecord>,
    now: Timestamp,
}

impl Operation for FinishTransaction {
    type Output = TransactionResult;

    fn record_id(&self) -> Option<RecordId> {
        Some(self.id)
    }

    fn size(&self) -> usize {
        match &*self.callback.borrow() {
            CallbackState::NoCallback(outcome) => outcome.response.as_deref().map_or(0, body_size),
            _ => CALLBACK_SIZE_ESTIMATE,
        }
    }

    fn has_callback(&self) -> bool {
        matches!(*self.callback.borrow(), CallbackState::Pending(_))
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<TransactionResult, Error> {
        let granted = match self.claim(transaction)? {
            Ok(granted) => granted,
            Err(found) => return Ok(TransactionResult::RecordExists(found)),
        };
        // The writer calls `run` again if the batch is rolled back. Leaving `Lost` behind tells that
        // second call that the callback has been consumed.
        match self.callback.replace(CallbackState::Lost) {
            CallbackState::Lost => Ok(TransactionResult::RetryableConflict),
            CallbackState::Aborted(result) => result,
            CallbackState::NoCallback(outcome) => {
                let result = transaction.write(Some(self.id), |connection| self.write(connection, &granted, &outcome));
                self.callback.replace(CallbackState::NoCallback(outcome));
                result
            }
            CallbackState::Pending(callback) => self.run_and_record(transaction, callback, &granted),
        }
    }
}

impl FinishTransaction {
    pub(crate) fn new(claim: Claim, action: TransactionAction, work_timeout: Duration) -> Self {
        let callback = match action {
            // Without a callback there are no rows to roll back.
            TransactionAction::Commit(outcome) | TransactionAction::CommitRecord(outcome) => {
                CallbackState::NoCallback(outcome)
            }
            TransactionAction::BeforeCommit(callback) => CallbackState::Pending(callback),
            TransactionAction::RollBack => CallbackState::Aborted(Ok(TransactionResult::RolledBack)),
        };
        Self { id: claim.identity.id(), claim, work_timeout, callback: RefCell::new(callback) }
    }

    /// Evaluates the claim without writing it. The inner error is the record that blocks it.
    fn claim(&self, transaction: &Transaction<'_>) -> Result<Result<GrantedClaim, Box<RecordSnapshot>>, Error> {
        let now = transaction.now();
        match evaluate_claim(transaction, self.id, &self.claim, now)? {
            (ClaimChange::Put(record), stored) => Ok(Ok(GrantedClaim { record, stored, now })),
            (ClaimChange::AlreadyGranted { .. }, Some(stored)) => {
                Ok(Ok(GrantedClaim { record: Box::new(stored.record.clone()), stored: Some(stored), now }))
            }
            (_, stored) => existing_snapshot(transaction, stored, now).map(Err),
        }
    }

    fn run_and_record(
        &self,
        transaction: &mut Transaction<'_>,
        callback: BeforeCommit,
        granted: &GrantedClaim,
    ) -> Result<TransactionResult, Error> {
        let mut rolls_back = false;
        let written = transaction.write_in_savepoint(self.id, |connection, sandbox| {
            let action = self.run_callback(connection, sandbox, callback);
            rolls_back = matches!(action, TransactionAction::RollBack);
            // The callback's SQL rolled back the whole batch, for example by `ON CONFLICT ROLLBACK`.
            // A record written now would commit by itself, without the callback's rows.
            if connection.is_autocommit() {
                return Err(Error::BatchAborted);
            }
            // Tests enable this to show that they detect rows that commit without their record.
            if fault::broken("commit_record_separately") {
                connection.execute_batch("RELEASE oncekey; COMMIT; BEGIN IMMEDIATE; SAVEPOINT oncekey")?;
            }
            match action {
                TransactionAction::Commit(outcome) => self.write(connection, granted, &outcome).map(Some),
                TransactionAction::CommitRecord(outcome) => {
                    connection.execute_batch("ROLLBACK TO oncekey")?;
                    self.write(connection, granted, &outcome).map(Some)
                }
                TransactionAction::RollBack => Ok(None),
                TransactionAction::BeforeCommit(_) => {
                    Err(Error::Rejected("a transaction callback must not return another callback"))
                }
            }
        });
        // An error also leaves nothing written, so it is not reported if the callback wanted a
        // rollback anyway.
        let on_error = |error| if rolls_back { Ok(TransactionResult::RolledBack) } else { Err(error) };
        if transaction.is_aborted() {
            self.callback.replace(CallbackState::Aborted(on_error(Error::BatchAborted)));
        }
        written.map(|result| result.unwrap_or(TransactionResult::RolledBack)).or_else(on_error)
    }

    /// Runs the callback in the sandbox. A panic causes a rollback.
    fn run_callback(&self, connection: &Connection, sandbox: &Sandbox, callback: BeforeCommit) -> TransactionAction {
        let run = || catch_unwind(AssertUnwindSafe(|| callback(connection)));
        sandbox.run(Privilege::Rows, self.work_timeout, run).unwrap_or_else(|_| {
            tracing::error!("the handler's transaction panicked and was rolled back");
            TransactionAction::RollBack
        })
    }

    /// Writes the finished record and its response.
    fn write(
        &self,
        connection: &Connection,
        granted: &GrantedClaim,
        outcome: &Outcome,
    ) -> Result<TransactionResult, Error> {
        check_event(outcome.event)?;
        let GrantedClaim { record, stored, now } = granted;
        let response = outcome.response.as_deref();
        let status = response.map(|response| response.status.as_u16());
        let OutcomeChange::Put(ended) = change::on_outcome(record, self.claim.token, outcome.event, status, *now)
        else {
            return Err(Error::Rejected("the outcome is not valid for the claim"));
        };
        let own = stored.as_ref().filter(|stored| stored.record.token == self.claim.token);
        let seq = if let Some(own) = own {
            own.seq
        } else {
            insert_record(connection, self.id, stored.as_ref(), record)?;
            connection.last_insert_rowid()
        };
        write_outcome(connection, seq, &ended, response)?;
        Ok(TransactionResult::Recorded { expires: ended.times.expires.unwrap_or(*now), now: *now })
    }
}

/// Resolves an ambiguous commit by looking for a record with the claim's token.
pub(crate) struct VerifyCommit {
    id: RecordId,
    token: Token,
}

impl VerifyCommit {
    pub(crate) fn new(claim: &Claim) -> Self {
        Self { id: claim.identity.id(), token: claim.token }
    }
}

impl Operation for VerifyCommit {
    /// `None` means that the commit was not applied and never will be.
    type Output = Option<TransactionResult>;

    fn record_id(&self) -> Option<RecordId> {
        // Returning `None` makes the writer hold the reply until this batch commits. Only then is
        // the result certain.
        None
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<Option<TransactionResult>, Error> {
        // A commit that reported an error may still be complete in the write-ahead log. Crash
        // recovery could then apply it after the caller was told that it failed. Inserting and
        // deleting a dummy lease forces a new commit, which overwrites that part of the log.
        transaction.write(None, |connection| {
            connection.execute("INSERT OR REPLACE INTO nodes (owner, alive_until) VALUES (zeroblob(16), 0)", [])?;
            Ok(connection.execute("DELETE FROM nodes WHERE owner = zeroblob(16)", [])?)
        })?;
        let now = transaction.now();
        let own = transaction.find(self.id)?.filter(|stored| stored.record.token == self.token);
        Ok(own
            .filter(|stored| stored.record.state != State::Processing)
            .map(|stored| TransactionResult::Recorded { expires: stored.record.times.expires.unwrap_or(now), now }))
    }
}
