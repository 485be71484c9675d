//! Runs a batch in one transaction, and gives each caller an accurate result on failure.
//!
//! A batch is the set of jobs (store calls) that the writer thread takes from its queue at once. If
//! it is rolled back, its jobs run again.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use oncekey_store::{Clock, StoreError};
use rusqlite::Connection;

use super::operation::{Job, Transaction};
use crate::SqliteOptions;
use crate::connection::{self, AccessMode, DatabaseFile, erase};
use crate::error::Error;

pub(super) struct BatchRunner {
    database: DatabaseFile,
    options: SqliteOptions,
    clock: Arc<dyn Clock>,
    commits: Arc<AtomicU64>,
    /// `None` after a failure left the connection in an unknown state. The next batch reopens it.
    connection: Option<Connection>,
    /// Whether the write-ahead log may hold data that must be erased.
    log_has_secrets: bool,
    /// The [`Clock::elapsed`] time before which a busy writer does not truncate the log.
    next_truncation: Duration,
}

enum BatchResult {
    /// Committed, or there was nothing to commit.
    Committed,
    /// The transaction was aborted, or an operation panicked.
    RolledBack,
    CommitFailed(Error),
}

impl BatchRunner {
    pub(super) fn new(
        database: DatabaseFile,
        options: SqliteOptions,
        clock: Arc<dyn Clock>,
        commits: Arc<AtomicU64>,
    ) -> Result<Self, Error> {
        let mut runner = Self {
            database,
            options,
            clock,
            commits,
            connection: None,
            log_has_secrets: false,
            next_truncation: Duration::ZERO,
        };
        runner.connect()?;
        Ok(runner)
    }

    fn connect(&mut self) -> Result<(), Error> {
        let connection = connection::open(&self.database, &self.options, AccessMode::Write)?;
        // An earlier writer may have purged a record and died before truncating the log. A
        // log that is not empty may therefore still hold that record's response.
        let frames: i64 = connection.query_row("PRAGMA wal_checkpoint(NOOP)", [], |row| row.get(1))?;
        self.log_has_secrets |= frames > 0;
        self.connection = Some(connection);
        Ok(())
    }

    /// Drops the connection. The next batch opens a new one.
    pub(super) fn reconnect(&mut self) {
        self.connection = None;
    }

    #[cfg(test)]
    pub(super) fn connection(&mut self) -> &mut Connection {
        self.connection.as_mut().expect("the runner is connected")
    }

    #[cfg(test)]
    pub(super) fn remove_page_limit(&mut self) {
        self.options.max_pages = None;
        self.reconnect();
    }

    /// Runs a batch and replies to its callers.
    pub(super) fn run(&mut self, jobs: Vec<Box<dyn Job>>) {
        self.run_batch(jobs);
        self.log_has_secrets |=
            self.connection.as_ref().is_some_and(|connection| erase::reset(connection).unwrap_or(true));
        if self.log_has_secrets && self.clock.elapsed() >= self.next_truncation {
            self.erase_log();
        }
        self.checkpoint();
    }

    /// Truncates the write-ahead log if it may hold purged records. After a failure, the next call tries again.
    pub(super) fn erase_log(&mut self) {
        let Some(connection) = self.connection.as_mut().filter(|_| self.log_has_secrets) else { return };
        match erase::truncate_log(connection, self.options.busy_timeout) {
            Ok(truncated) => self.log_has_secrets = !truncated,
            Err(error) => {
                tracing::warn!(%error, "cannot truncate the write-ahead log, which may hold purged records");
            }
        }
        self.next_truncation = self.clock.elapsed() + erase::TRUNCATE_INTERVAL;
    }

    fn run_batch(&mut self, mut jobs: Vec<Box<dyn Job>>) {
        if let Err(error) = self.begin() {
            return fail_all(jobs, error.not_applied());
        }
        let result = self.transact(&mut jobs);
        self.reset();
        match result {
            BatchResult::Committed => jobs.into_iter().for_each(Job::complete),
            BatchResult::RolledBack if jobs.len() == 1 => {
                for job in jobs {
                    job.fail(Error::Panicked.not_applied());
                }
            }
            BatchResult::CommitFailed(error) => match error.into_commit_error() {
                // The operations may succeed individually, for example on a nearly full disk.
                StoreError::NotApplied(_) if jobs.len() > 1 => self.run_separately(jobs),
                error => fail_all(jobs, error),
            },
            BatchResult::RolledBack => self.run_separately(jobs),
        }
    }

    /// Runs each job in its own transaction, so that one failure does not affect the others.
    fn run_separately(&mut self, jobs: Vec<Box<dyn Job>>) {
        for job in jobs {
            self.run_batch(vec![job]);
        }
    }

    fn begin(&mut self) -> Result<(), Error> {
        self.database.verify()?;
        if self.connection.is_none() {
            self.connect()?;
        }
        let Some(connection) = &self.connection else { return Err(Error::Closed) };
        connection.execute_batch("BEGIN IMMEDIATE")?;
        Ok(())
    }

    /// Runs and commits `jobs`.
    fn transact(&mut self, jobs: &mut [Box<dyn Job>]) -> BatchResult {
        let Some(connection) = &self.connection else { return BatchResult::RolledBack };
        let mut transaction = Transaction::new(connection, &*self.clock);
        for job in jobs {
            if !catch_unwind(AssertUnwindSafe(|| job.run(&mut transaction))).unwrap_or(false) {
                return BatchResult::RolledBack;
            }
        }
        if !transaction.changed() {
            // A read-only batch needs no commit and no fsync.
            return BatchResult::Committed;
        }
        match connection.execute_batch("COMMIT") {
            Ok(()) => {
                self.commits.fetch_add(1, Ordering::Relaxed);
                BatchResult::Committed
            }
            Err(error) => BatchResult::CommitFailed(error.into()),
        }
    }

    /// Rolls back any open transaction, or drops the connection if that fails.
    fn reset(&mut self) {
        let is_idle = self.connection.as_ref().is_some_and(|connection| {
            connection.is_autocommit() || (connection.execute_batch("ROLLBACK").is_ok() && connection.is_autocommit())
        });
        if !is_idle {
            self.reconnect();
        }
    }

    /// Copies the write-ahead log into the database once it is large enough. SQLite reuses the log
    /// only after all of it has been copied. Another thread might never catch up with a busy writer,
    /// and the log would keep growing, so the writer does this between batches.
    fn checkpoint(&self) {
        let Some(connection) = &self.connection else { return };
        let uncopied_pages = |sql| {
            // Pages in the log, minus those already copied to the database.
            let read = |row: &rusqlite::Row<'_>| Ok(row.get::<_, i64>(1)? - row.get::<_, i64>(2)?);
            connection.prepare_cached(sql).and_then(|mut pragma| pragma.query_row([], read))
        };
        let is_due = uncopied_pages("PRAGMA wal_checkpoint(NOOP)")
            .is_ok_and(|remaining| remaining >= i64::from(self.options.checkpoint_pages));
        if is_due && let Err(error) = uncopied_pages("PRAGMA wal_checkpoint(PASSIVE)") {
            tracing::warn!(%error, "checkpoint failed; the write-ahead log grows until one succeeds");
        }
    }
}

/// Fails all jobs. Errors cannot be cloned, so the first caller gets the original and the others
/// get its message.
fn fail_all(jobs: Vec<Box<dyn Job>>, error: StoreError) {
    let make_error = match &error {
        StoreError::Corrupt(_) => StoreError::Corrupt,
        StoreError::NotApplied(_) | StoreError::Misconfigured(_) => StoreError::NotApplied,
        _ => StoreError::MayHaveBeenApplied,
    };
    let message = std::error::Error::source(&error).map_or_else(|| error.to_string(), ToString::to_string);
    let mut error = Some(error);
    for job in jobs {
        job.fail(error.take().unwrap_or_else(|| make_error(message.clone().into())));
    }
}
