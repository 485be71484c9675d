//! The operations in a batch, and the rules for when to reply to their callers.
//!
//! A batch is one SQLite transaction that many store calls share.

use foldhash::HashSet;
use oncekey_core::OperationId;
use oncekey_store::{Clock, StoreError, Timestamp};
use rusqlite::Connection;
use tokio::sync::oneshot;

use crate::error::Error;

/// The transaction shared by the operations of a batch.
pub(super) struct Transaction<'a> {
    connection: &'a Connection,
    clock: &'a dyn Clock,
    /// The records that the batch has written. `None` stands for changes to any other rows.
    written: HashSet<Option<OperationId>>,
}

impl<'a> Transaction<'a> {
    pub(super) fn new(connection: &'a Connection, clock: &'a dyn Clock) -> Self {
        Self { connection, clock, written: HashSet::default() }
    }

    /// Returns `true` if the batch has written anything.
    pub(super) fn changed(&self) -> bool {
        !self.written.is_empty()
    }

    /// Returns `true` if this batch cannot have changed the record, so reads see only committed data.
    fn is_unmodified(&self, id: OperationId) -> bool {
        !self.written.contains(&None) && !self.written.contains(&Some(id))
    }
}

/// A type-erased [`PendingJob`].
pub(super) trait Job: Send {
    /// Returns the number of body bytes that the operation writes.
    fn size(&self) -> usize;
    /// Runs the operation, and either replies or saves the result. Returns `false` if the transaction
    /// must not commit.
    fn run(&mut self, transaction: &mut Transaction<'_>) -> bool;
    /// Sends the saved result, if any, after the COMMIT.
    fn complete(self: Box<Self>);
    /// Sends an error, unless the caller already has a reply.
    fn fail(self: Box<Self>, error: StoreError);
}

/// An operation and its reply channel.
pub(super) struct PendingJob<T, F> {
    operation: F,
    /// The affected record, if there is exactly one.
    id: Option<OperationId>,
    size: usize,
    result: Option<Result<T, Error>>,
    reply: Option<oneshot::Sender<Result<T, StoreError>>>,
}

impl<T, F> PendingJob<T, F> {
    pub(super) fn new(
        id: Option<OperationId>,
        size: usize,
        operation: F,
        reply: oneshot::Sender<Result<T, StoreError>>,
    ) -> Self {
        Self { operation, id, size, result: None, reply: Some(reply) }
    }

    fn send_reply(&mut self, result: Result<T, StoreError>) {
        if let Some(reply) = self.reply.take() {
            // The caller may have been cancelled.
            let _ = reply.send(result);
        }
    }
}

impl<T: Send, F: Fn(&Connection, Timestamp) -> Result<T, Error> + Send> Job for PendingJob<T, F> {
    fn size(&self) -> usize {
        self.size
    }

    fn run(&mut self, transaction: &mut Transaction<'_>) -> bool {
        if self.reply.is_none() {
            // The batch is being retried, but this caller already has a reply. Running the
            // operation again could write something that the caller never learns about.
            return true;
        }
        let connection = transaction.connection;
        let changes = connection.total_changes();
        let result = (self.operation)(connection, transaction.clock.now());
        let has_written = connection.total_changes() != changes;
        if has_written {
            transaction.written.insert(self.id);
        }
        // An operation that fails partway rolls back the whole batch, whose operations then run
        // separately. A savepoint per operation would avoid that, but copying each written page costs a
        // fifth of the writer's time. SQLite may also have rolled back the transaction by itself.
        let is_partial = result.as_ref().is_err_and(|error| has_written || error.is_failed_statement());
        let may_commit = !is_partial && !connection.is_autocommit();
        // A result that does not depend on the batch need not wait for the commit.
        if may_commit && (result.is_err() || self.id.is_some_and(|id| transaction.is_unmodified(id))) {
            self.result = None;
            self.send_reply(result.map_err(Error::not_applied));
        } else {
            self.result = Some(result);
        }
        may_commit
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
