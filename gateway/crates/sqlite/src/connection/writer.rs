//! The writer thread and its queue.
//!
//! The thread runs all queued operations in one transaction, commits, and replies to the callers.
//! It never waits for a batch to fill, since the next batch accumulates during the commit.

mod batch;
mod operation;
#[cfg(test)]
mod tests;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::thread::{self, JoinHandle};

use batch::BatchRunner;
use oncekey_core::OperationId;
use oncekey_store::{Clock, StoreError, Timestamp};
use operation::{Job, PendingJob};
use rusqlite::Connection;
use tokio::sync::oneshot;

use crate::SqliteOptions;
use crate::connection::DatabaseFile;
use crate::connection::erase::TRUNCATE_INTERVAL;
use crate::error::Error;

/// These two limits cap how long the first operation of a batch waits for the last.
const MAX_BATCH_OPERATIONS: usize = 512;
const MAX_BATCH_BYTES: usize = 8 * 1024 * 1024;

pub(crate) struct Writer {
    queue: Option<SyncSender<Box<dyn Job>>>,
    thread: Option<JoinHandle<()>>,
}

impl Writer {
    /// Starts the thread on a database whose schema was checked. `commits` counts the transactions that it commits.
    pub(crate) fn start(
        database: DatabaseFile,
        options: SqliteOptions,
        clock: Arc<dyn Clock>,
        commits: Arc<AtomicU64>,
    ) -> Result<Self, Error> {
        let (queue, jobs) = sync_channel(options.queue_capacity.max(1));
        let path = database.path.clone();
        let mut runner = BatchRunner::new(database, options, clock, commits)?;
        let thread = thread::Builder::new()
            .name("oncekey-writer".to_owned())
            .spawn(move || run_batches(&jobs, &mut runner))
            .map_err(|error| Error::File { path, error })?;
        Ok(Self { queue: Some(queue), thread: Some(thread) })
    }

    /// Runs and commits an operation. It is submitted on the first poll, and dropping the future
    /// after that does not cancel it.
    ///
    /// `id` is the affected record, if there is exactly one, and `size` the number of body bytes to write.
    /// The operation gets the current time, and may run again after its batch is rolled back.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        id: Option<OperationId>,
        size: usize,
        operation: impl Fn(&Connection, Timestamp) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (reply, receiver) = oneshot::channel();
        let queue = self.queue.as_ref().ok_or_else(|| Error::Closed.not_applied())?;
        queue.try_send(Box::new(PendingJob::new(id, size, operation, reply))).map_err(|error| match error {
            TrySendError::Full(_) => Error::QueueFull.not_applied(),
            TrySendError::Disconnected(_) => Error::Closed.not_applied(),
        })?;
        // A missing reply means a panic outside the operation, possibly after the commit.
        receiver.await.unwrap_or_else(|_| Err(Error::Panicked.ambiguous()))
    }
}

impl Drop for Writer {
    /// Blocks until the thread has finished the queued operations.
    fn drop(&mut self) {
        drop(self.queue.take());
        if let Some(thread) = self.thread.take() {
            // The thread catches its own panics.
            let _ = thread.join();
        }
    }
}

/// Runs until the queue closes. A panic fails only the current batch.
fn run_batches(jobs: &Receiver<Box<dyn Job>>, runner: &mut BatchRunner) {
    loop {
        let first = match jobs.recv_timeout(TRUNCATE_INTERVAL) {
            Ok(first) => first,
            // Without this, deleted requests and their credentials would stay in an idle store's
            // write-ahead log until the next write.
            Err(RecvTimeoutError::Timeout) => {
                runner.erase_log();
                continue;
            }
            Err(RecvTimeoutError::Disconnected) => return runner.erase_log(),
        };
        let batch = fill_batch(first, jobs);
        if catch_unwind(AssertUnwindSafe(|| runner.run(batch))).is_err() {
            tracing::error!("the SQLite writer panicked and will reconnect; this is a bug");
            runner.reconnect();
        }
    }
}

fn fill_batch(first: Box<dyn Job>, jobs: &Receiver<Box<dyn Job>>) -> Vec<Box<dyn Job>> {
    let mut bytes = first.size();
    let mut batch = vec![first];
    while batch.len() < MAX_BATCH_OPERATIONS && bytes < MAX_BATCH_BYTES {
        let Ok(job) = jobs.try_recv() else { break };
        bytes += job.size();
        batch.push(job);
    }
    batch
}
