//! The operations in a batch, and the rules for when to reply to their callers.
//!
//! A batch is one SQLite transaction that many store calls share.

use std::collections::HashSet;

use oncekey_core::{RecordId, RecordedResponse, Timestamp};
use oncekey_store::{Clock, StoreError};
use rusqlite::Connection;
use tokio::sync::oneshot;

use crate::error::Error;
use crate::schema::row::{self, StoredRecord};

/// A unit of work for the writer. It may run again after its batch is rolled back.
pub(crate) trait Operation: Send + 'static {
    type Output: Send + 'static;

    /// Returns the affected record, if there is exactly one.
    fn record_id(&self) -> Option<RecordId> {
        None
    }

    /// Returns the number of body bytes that the operation writes.
    fn size(&self) -> usize {
        0
    }

    /// Runs the operation in the batch's transaction. An error must leave no changes behind.
    fn run(&self, transaction: &mut Transaction<'_>) -> Result<Self::Output, Error>;
}

/// The transaction shared by the operations of a batch.
pub(crate) struct Transaction<'a> {
    connection: &'a Connection,
    clock: &'a dyn Clock,
    /// The records that the batch has written.
    written: HashSet<RecordId>,
    /// Whether the batch has written rows that `written` does not track.
    has_untracked_changes: bool,
    /// Whether the batch must not commit, even if SQLite still has the transaction open.
    aborted: bool,
}

impl<'a> Transaction<'a> {
    pub(crate) fn new(connection: &'a Connection, clock: &'a dyn Clock) -> Self {
        Self { connection, clock, written: HashSet::new(), has_untracked_changes: false, aborted: false }
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.clock.now()
    }

    /// For reads only. Writes must use [`write`](Self::write) so that they are tracked.
    pub(crate) fn connection(&self) -> &'a Connection {
        self.connection
    }

    /// Reads a record without its response.
    pub(crate) fn find(&self, id: RecordId) -> Result<Option<StoredRecord>, Error> {
        row::find(self.connection, id)
    }

    /// Reads a record's response if its body is at most 16 KiB.
    pub(crate) fn small_response(&self, stored: &StoredRecord) -> Result<Option<RecordedResponse>, Error> {
        if stored.record.response_status.is_none() {
            return Ok(None);
        }
        let select = "SELECT head, body FROM responses WHERE seq = ?1 AND ifnull(length(body), 0) <= 16384";
        let mut statement = self.connection.prepare_cached(select)?;
        let mut rows = statement.query([stored.seq])?;
        match rows.next()? {
            Some(row) => row::decode_response(row, 0, &stored.record),
            None => Ok(None),
        }
    }

    /// Runs `write` atomically. See [`Operation::record_id`] for `record_id`.
    ///
    /// An error rolls back the whole batch, whose operations then run separately. A savepoint per
    /// operation would avoid that, but copying each written page costs a fifth of the writer's
    /// time.
    pub(crate) fn write<T>(
        &mut self,
        record_id: Option<RecordId>,
        write: impl FnOnce(&Connection) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let value = write(self.connection).inspect_err(|_| self.abort())?;
        self.track_change(record_id);
        Ok(value)
    }

    /// Prevents the batch from committing. The runner then rolls it back, or closes the connection if
    /// that fails, before it reports the error.
    fn abort(&mut self) {
        self.aborted = true;
    }

    /// Returns `true` after a failed write, or if SQLite has rolled back the transaction by itself.
    fn is_aborted(&self) -> bool {
        self.aborted || self.connection.is_autocommit()
    }

    fn track_change(&mut self, record_id: Option<RecordId>) {
        match record_id {
            Some(id) => _ = self.written.insert(id),
            None => self.has_untracked_changes = true,
        }
    }

    /// Returns `true` if the batch has written anything.
    pub(super) fn changed(&self) -> bool {
        self.has_untracked_changes || !self.written.is_empty()
    }

    /// Returns `true` if this batch cannot have changed the record, so reads see only committed data.
    fn is_unmodified(&self, id: RecordId) -> bool {
        !self.has_untracked_changes && !self.written.contains(&id)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JobStatus {
    /// The caller has its reply, because the job failed without writing or read only committed data.
    Replied,
    /// The reply must wait for the COMMIT.
    AwaitingCommit,
    /// The transaction is aborted and must not commit.
    RolledBack,
}

/// A type-erased [`Operation`].
pub(super) trait Job: Send {
    /// See [`Operation::size`].
    fn size(&self) -> usize;
    /// Runs the operation, and either replies or saves the result.
    fn run(&mut self, transaction: &mut Transaction<'_>) -> JobStatus;
    /// Sends the saved result, if any, after the COMMIT.
    fn complete(self: Box<Self>);
    /// Sends an error, unless the caller already has a reply.
    fn fail(self: Box<Self>, error: StoreError);
}

/// An operation and its reply channel.
pub(super) struct PendingJob<O: Operation> {
    operation: O,
    result: Option<Result<O::Output, Error>>,
    reply: Option<oneshot::Sender<Result<O::Output, StoreError>>>,
}

impl<O: Operation> PendingJob<O> {
    pub(super) fn new(operation: O, reply: oneshot::Sender<Result<O::Output, StoreError>>) -> Self {
        Self { operation, result: None, reply: Some(reply) }
    }

    fn send_reply(&mut self, result: Result<O::Output, StoreError>) {
        if let Some(reply) = self.reply.take() {
            // The caller may have been cancelled.
            let _ = reply.send(result);
        }
    }
}

impl<O: Operation> Job for PendingJob<O> {
    fn size(&self) -> usize {
        self.operation.size()
    }

    fn run(&mut self, transaction: &mut Transaction<'_>) -> JobStatus {
        if self.reply.is_none() {
            // The batch is being retried, but this caller already has a reply. Running the
            // operation again could write something that the caller never learns about.
            return JobStatus::Replied;
        }
        let result = self.operation.run(transaction);
        if transaction.is_aborted() {
            self.result = Some(result);
            return JobStatus::RolledBack;
        }
        match result {
            Err(error) => self.send_reply(Err(error.not_applied())),
            Ok(output) if self.operation.record_id().is_some_and(|id| transaction.is_unmodified(id)) => {
                self.send_reply(Ok(output));
            }
            Ok(output) => {
                self.result = Some(Ok(output));
                return JobStatus::AwaitingCommit;
            }
        }
        JobStatus::Replied
    }

    fn complete(mut self: Box<Self>) {
        if let Some(result) = self.result.take() {
            self.send_reply(result.map_err(Error::not_applied));
        }
    }

    fn fail(mut self: Box<Self>, error: StoreError) {
        // The operation's own error is more specific than the batch's.
        let error = match self.result.take() {
            Some(Err(error)) => error.not_applied(),
            _ => error,
        };
        self.send_reply(Err(error));
    }
}
