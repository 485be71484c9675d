//! Commits or rolls back an open transaction, on any driver.
//!
//! While the handler runs, the claim is only an advisory lock, and the record is written at commit. A
//! savepoint precedes the handler's writes. If it is missing at the end, the handler has sent its own
//! `COMMIT` or `ROLLBACK`.
//!
//! If a statement of the handler hit a serialization failure or deadlock (`conflicted`), a rollback is
//! reported as `RetryableConflict`, so that the engine can run the handler again.

use std::any::Any;
use std::sync::Arc;

use async_trait::async_trait;
use oncekey_core::{Cause, Event, Record, State, Timestamp};
use oncekey_store::{
    Claim, Outcome, RecordSnapshot, StoreError, Transaction, TransactionAction, TransactionResult, fault,
};
use tokio::runtime::Handle;
use tokio::time::{sleep, timeout};
use tokio_postgres::types::Type;

use super::context::TransactionContext;
use super::driver::{BorrowedConnection, Connection};
use super::error::TransactionError;
use super::protocol::{Commit, Script, Value, millis};
use super::record::PendingRecord;
use crate::connection::{Param, Session};
use crate::error::PgError;
use crate::records;

/// After a failure, the delay before the next try is the store's timeout divided by this number.
const RETRIES_PER_TIMEOUT: u32 = 50;

/// A transaction that holds a claim and whose connection is lent to the handler.
pub(super) struct OpenTransaction<B: BorrowedConnection> {
    pub(super) context: Arc<TransactionContext>,
    pub(super) claim: Claim,
    /// Generates the transaction's SQL.
    pub(super) script: Script,
    /// The server process to terminate if the transaction cannot be ended through its connection.
    pub(super) pid: i32,
    pub(super) started: Timestamp,
    pub(super) attempt: u32,
    /// `None` once `finish` has been called.
    pub(super) borrowed: Option<Arc<B>>,
}

#[async_trait]
impl<B: BorrowedConnection> Transaction for OpenTransaction<B> {
    fn handle(&self) -> Arc<dyn Any + Send + Sync> {
        match &self.borrowed {
            Some(borrowed) => Arc::clone(borrowed).handle(),
            None => Arc::new(()),
        }
    }

    async fn finish(mut self: Box<Self>, action: TransactionAction) -> Result<TransactionResult, StoreError> {
        let Some(borrowed) = self.borrowed.take() else { return Ok(TransactionResult::RolledBack) };
        let tasks = self.context.server.tasks().clone();
        // A separate task finishes the commit or rollback even if the caller is cancelled.
        let result = tasks.spawn(async move { self.run_action(&borrowed, action).await }).await;
        result.unwrap_or_else(|_| Err(StoreError::MayHaveBeenApplied(PgError::Closed.into())))
    }
}

impl<B: BorrowedConnection> Drop for OpenTransaction<B> {
    /// Rolls back by terminating the session, since a statement may still be running.
    fn drop(&mut self) {
        let (Some(borrowed), Ok(runtime)) = (self.borrowed.take(), Handle::try_current()) else { return };
        let context = Arc::clone(&self.context);
        let pid = self.pid;
        let lock = self.script.lock;
        self.context.server.tasks().spawn_on(
            async move {
                if let Err(failure) = context.terminate(pid, lock).await {
                    tracing::debug!(%failure, "cannot terminate an abandoned transaction");
                }
                drop(borrowed.take_back().await);
            },
            &runtime,
        );
    }
}

impl<B: BorrowedConnection> OpenTransaction<B> {
    async fn run_action(&self, borrowed: &Arc<B>, action: TransactionAction) -> Result<TransactionResult, StoreError> {
        // A statement that the handler cancelled or moved to another task may still occupy the
        // connection. The wait is limited, or that statement could keep the claim indefinitely.
        let taken = timeout(self.context.server.options().lock_timeout, borrowed.take_back()).await.ok().flatten();
        let conflicted = borrowed.has_conflicted();
        let Some(mut connection) = taken else {
            return self.force_abort(borrowed, matches!(action, TransactionAction::RollBack)).await;
        };
        match action {
            TransactionAction::RollBack => self.roll_back(connection, conflicted).await,
            TransactionAction::BeforeCommit(_) => self
                .roll_back(connection, conflicted)
                .await
                .and_then(|_| Err(TransactionError::BeforeCommitUnsupported.not_applied())),
            TransactionAction::Commit(outcome) => {
                self.commit(connection, outcome, self.script.release_savepoint(), conflicted).await
            }
            TransactionAction::CommitRecord(outcome) => {
                // Recording a response caused by a serialization failure or deadlock would replay a
                // temporary error to every retry. The handler may have recovered through its own
                // savepoint, so an empty `SELECT` checks: it fails if the transaction is still
                // aborted.
                if conflicted
                    && timeout(self.context.timeout(), connection.run("SELECT"))
                        .await
                        .is_ok_and(|result| result.is_err())
                {
                    return self.roll_back(connection, conflicted).await;
                }
                self.commit(connection, outcome, self.script.roll_back_savepoint(), conflicted).await
            }
        }
    }

    /// Aborts a transaction whose connection the handler still holds.
    async fn force_abort(&self, borrowed: &Arc<B>, rolling_back: bool) -> Result<TransactionResult, StoreError> {
        let terminated = self.context.terminate(self.pid, self.script.lock).await;
        // The running statement now fails. Take the connection back so that a leaked handle does
        // not occupy a pool slot.
        let borrowed = Arc::clone(borrowed);
        let time_limit = self.context.timeout();
        self.context.server.tasks().spawn(async move { drop(timeout(time_limit, borrowed.take_back()).await) });
        match terminated {
            // The lock was already released, so the handler may have committed on its own.
            Ok(false) => self.mark_unknown().await,
            Ok(true) | Err(_) if rolling_back => Ok(TransactionResult::RolledBack),
            Ok(true) => Err(TransactionError::StillInUse.not_applied()),
            Err(failure) => Err(failure.not_applied()),
        }
    }

    async fn roll_back(
        &self,
        mut connection: B::Connection,
        conflicted: bool,
    ) -> Result<TransactionResult, StoreError> {
        let rolled_back = timeout(self.context.timeout(), connection.run(&self.script.roll_back())).await;
        match rolled_back.unwrap_or(Err(TransactionError::Timeout)) {
            Ok(()) => connection.release().await,
            Err(error) if error.is_ended_by_handler() => return self.mark_unknown().await,
            // Closing the connection also rolls back, since no COMMIT was sent.
            Err(_) => {
                drop(connection);
                let _ = self.context.terminate(self.pid, self.script.lock).await;
            }
        }
        Ok(if conflicted { TransactionResult::RetryableConflict } else { TransactionResult::RolledBack })
    }

    async fn commit(
        &self,
        mut connection: B::Connection,
        outcome: Outcome,
        savepoint_sql: String,
        conflicted: bool,
    ) -> Result<TransactionResult, StoreError> {
        let Some(pending) = PendingRecord::new(&self.claim, outcome, self.started, self.attempt) else {
            self.roll_back(connection, conflicted).await?;
            return Err(PgError::Other("an outcome must be completed, failed or unknown").not_applied());
        };
        // Tests break atomicity on purpose here, to prove that they would detect it.
        if fault::broken("commit_record_separately") {
            let _ = connection.run(&self.script.split_commit()).await;
        }
        let commit = Commit {
            savepoint_sql,
            lock_timeout: millis(self.context.server.options().lock_timeout).to_string(),
            write: pending.statement(),
            schema: &self.context.server.options().schema,
            values: pending.values(self.context.now(), Some(&self.script.guard)),
        };
        let committed = timeout(self.context.timeout(), connection.commit(&commit)).await;
        match committed.unwrap_or(Err(TransactionError::Timeout)) {
            Ok((expires, now)) => {
                connection.release().await;
                Ok(TransactionResult::Recorded { expires, now })
            }
            Err(error) if error.is_ended_by_handler() => self.mark_unknown().await,
            Err(error) if error.is_rejected() => {
                self.context.roll_back(connection).await;
                self.handle_rejection(error, conflicted).await
            }
            Err(error) => {
                drop(connection);
                self.resolve_commit(&pending, error).await
            }
        }
    }

    /// Interprets a rejected commit. The transaction has been rolled back.
    async fn handle_rejection(
        &self,
        error: TransactionError,
        conflicted: bool,
    ) -> Result<TransactionResult, StoreError> {
        if error.is_missing_statement() || error.is_retryable_conflict() || (error.is_aborted() && conflicted) {
            return Ok(TransactionResult::RetryableConflict);
        }
        if error.is_aborted() {
            return Err(TransactionError::Aborted.not_applied());
        }
        if error.is_record_conflict()
            && let Some(found) = self.context.get_record(&self.claim).await?
            && !self.may_replace(&found)
        {
            return Ok(TransactionResult::RecordExists(Box::new(found)));
        }
        Err(error.not_applied())
    }

    /// Whether `found` is the record that the claim expected to replace and is not executing.
    fn may_replace(&self, found: &RecordSnapshot) -> bool {
        (found.record.state != State::Processing || found.record.is_queued()) && self.expects(&found.record)
    }

    /// Whether `record` has the token and state that the claim expected to replace.
    fn expects(&self, record: &Record) -> bool {
        self.claim.replaces.is_some_and(|expected| expected.token == record.token && expected.state == record.state)
    }

    /// Determines whether an unacknowledged commit succeeded. An immediate read could miss a commit
    /// that is still in progress. This therefore first waits for the advisory lock, which the server
    /// releases only when the transaction has ended.
    async fn resolve_commit(
        &self,
        pending: &PendingRecord,
        error: TransactionError,
    ) -> Result<TransactionResult, StoreError> {
        let time_limit = self.context.timeout();
        // The connection may have been lost to a server restart, so keep trying until the server is
        // back.
        let poll = async {
            loop {
                match self.read_after_unlock().await {
                    Ok(found) => return found,
                    Err(failure) => {
                        tracing::debug!(%failure, "cannot check whether the transaction committed; retrying");
                        sleep(time_limit / RETRIES_PER_TIMEOUT).await;
                    }
                }
            }
        };
        let Ok(found) = timeout(time_limit * 2, poll).await else {
            return Err(StoreError::MayHaveBeenApplied(TransactionError::CommitUnknown(Box::new(error)).into()));
        };
        // Without a record, the handler's writes did not commit either, so it can safely run again.
        let Some(found) = found else { return Ok(TransactionResult::RetryableConflict) };
        let record = &found.record;
        if record.token == self.claim.token
            && record.state == pending.state()
            && let (Some(expires), Some(now)) = (record.times.expires, record.times.ended)
        {
            return Ok(TransactionResult::Recorded { expires, now });
        }
        // The old record is unchanged, so the commit did not happen.
        if self.expects(record) {
            return Ok(TransactionResult::RetryableConflict);
        }
        Ok(TransactionResult::RecordExists(Box::new(found)))
    }

    /// Waits for the transaction's advisory lock to be released, then reads the record.
    async fn read_after_unlock(&self) -> Result<Option<RecordSnapshot>, PgError> {
        let session = Session::new(&self.context.server);
        let time_limit = (self.context.timeout() / 4).as_millis().max(1).to_string();
        let wait: [Param<'_>; 2] = [(&self.script.lock, Type::INT8), (&time_limit, Type::TEXT)];
        if let Err(failure) = session.query(Script::WAIT, &wait).await {
            // A backend that lost its client could hold the lock for a long time, so terminate it.
            if failure.is_lock_timeout() {
                self.context.terminate(self.pid, self.script.lock).await?;
            }
            return Err(failure);
        }
        records::get(&session, self.claim.identity.id()).await
    }

    /// Records an unknown outcome after the handler committed or rolled back on its own. Its
    /// effects are unknown, so the operation must not run again.
    async fn mark_unknown(&self) -> Result<TransactionResult, StoreError> {
        let id = self.claim.identity.id();
        tracing::error!(
            operation = %id,
            "the handler ended the transaction with COMMIT or ROLLBACK; the outcome is unknown"
        );
        let outcome = Outcome { event: Event::MarkUnknown(Cause::HandlerFailed), response: None };
        if let Some(pending) = PendingRecord::new(&self.claim, outcome, self.started, self.attempt) {
            let values = pending.values(self.context.now(), None);
            let params: Vec<_> = values.iter().map(Value::param).collect();
            let time_limit = self.context.timeout();
            let write = async {
                while let Err(failure) = self.context.control.query(pending.statement(), &params).await {
                    if failure.is_record_conflict() {
                        tracing::error!(operation = %id, "cannot record the unknown outcome: another record exists");
                        return;
                    }
                    tracing::debug!(%failure, "cannot record the unknown outcome; retrying");
                    sleep(time_limit / RETRIES_PER_TIMEOUT).await;
                }
            };
            if timeout(time_limit * 2, write).await.is_err() {
                tracing::error!(operation = %id, "cannot record the unknown outcome: timed out");
            }
        }
        Err(StoreError::MayHaveBeenApplied(TransactionError::EndedByHandler.into()))
    }
}
