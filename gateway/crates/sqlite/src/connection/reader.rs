//! Reader threads, each with its own read-only connection.
//!
//! Lookups and scans use separate pools, so that a long listing does not delay replays.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::thread::{self, JoinHandle};

use oncekey_store::StoreError;
use parking_lot::Mutex;
use rusqlite::Connection;
use tokio::sync::oneshot;

use crate::SqliteOptions;
use crate::connection::{self, AccessMode, DatabaseFile};
use crate::error::Error;

type Task = Box<dyn FnOnce(&Connection) + Send>;

/// Threads that share a task queue.
pub(crate) struct ReaderPool {
    queue: Option<SyncSender<Task>>,
    threads: Vec<JoinHandle<()>>,
}

impl ReaderPool {
    /// Starts `count` threads on a database whose schema was checked.
    pub(crate) fn start(
        database: &DatabaseFile,
        options: &SqliteOptions,
        name: &str,
        count: usize,
    ) -> Result<Self, Error> {
        let (queue, tasks) = sync_channel(options.queue_capacity.max(1));
        let tasks = Arc::new(Mutex::new(tasks));
        let mut readers = Self { queue: Some(queue), threads: Vec::with_capacity(count) };
        for _ in 0..count {
            let connection = connection::open(database, options, AccessMode::Read)?;
            let tasks = tasks.clone();
            let thread = thread::Builder::new()
                .name(name.to_owned())
                .spawn(move || run_tasks(&tasks, &connection))
                .map_err(|error| Error::File { path: database.path.clone(), error })?;
            readers.threads.push(thread);
        }
        Ok(readers)
    }

    /// Runs `read` on one of the threads.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Connection) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (reply, receiver) = oneshot::channel();
        let queue = self.queue.as_ref().ok_or_else(|| Error::Closed.not_applied())?;
        let task: Task = Box::new(move |connection| {
            // The caller may have been cancelled.
            let _ = reply.send(read(connection));
        });
        queue.try_send(task).map_err(|error| match error {
            TrySendError::Full(_) => Error::QueueFull.not_applied(),
            TrySendError::Disconnected(_) => Error::Closed.not_applied(),
        })?;
        receiver.await.unwrap_or(Err(Error::Panicked)).map_err(Error::not_applied)
    }
}

impl Drop for ReaderPool {
    fn drop(&mut self) {
        drop(self.queue.take());
        for thread in self.threads.drain(..) {
            // The thread catches its own panics.
            let _ = thread.join();
        }
    }
}

fn run_tasks(tasks: &Mutex<Receiver<Task>>, connection: &Connection) {
    loop {
        // One idle thread waits on the channel while the others wait on the mutex.
        let next = tasks.lock().recv();
        let Ok(task) = next else { return };
        if catch_unwind(AssertUnwindSafe(|| task(connection))).is_err() {
            tracing::error!("an SQLite reader panicked; this is a bug");
        }
    }
}
