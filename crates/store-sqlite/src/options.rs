//! Store options.

use std::path::PathBuf;
use std::time::Duration;

/// The location and limits of an SQLite store.
#[derive(Clone, Debug)]
pub struct SqliteOptions {
    /// The database file. Its directory must be writable for the `-wal` and `-shm` files.
    pub path: PathBuf,
    /// How long a batch waits for another process's write lock before it fails with `NotApplied`.
    /// Defaults to 5s.
    pub busy_timeout: Duration,
    /// The maximum number of operations waiting for the writer. Further calls fail immediately with
    /// `NotApplied`. Defaults to 8192.
    pub queue_capacity: usize,
    /// The write-ahead log size, in pages, that triggers a checkpoint. Defaults to 8000 (32 MiB).
    ///
    /// A lower value keeps the log small. A higher value copies frequently changed pages, such as
    /// those of the ID index, less often.
    pub checkpoint_pages: u32,
    /// How long an [`SqliteTransaction`](crate::SqliteTransaction) closure may occupy the shared
    /// writer. After this time its statement is interrupted and the batch accepts no more closures.
    /// Defaults to 1s.
    pub work_timeout: Duration,
    /// Limits the database size, so that tests can fill it.
    pub(crate) max_pages: Option<u32>,
}

impl SqliteOptions {
    /// Returns the default options for the database at `path`.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            busy_timeout: Duration::from_secs(5),
            queue_capacity: 8192,
            checkpoint_pages: 8000,
            work_timeout: Duration::from_secs(1),
            max_pages: None,
        }
    }
}
