//! Store options.

use std::path::PathBuf;
use std::time::Duration;

use oncekey_core::Namespace;

/// The location and limits of a SQLite store.
///
/// ```
/// use std::time::Duration;
/// use oncekey_sqlite::SqliteOptions;
///
/// let options = SqliteOptions::new("oncekey.db").with_busy_timeout(Duration::from_secs(10));
/// ```
#[derive(Clone, Debug)]
pub struct SqliteOptions {
    pub(crate) path: PathBuf,
    pub(crate) namespace: Namespace,
    pub(crate) busy_timeout: Duration,
    pub(crate) queue_capacity: usize,
    pub(crate) checkpoint_pages: u32,
    /// Limits the database size, so that tests can fill it.
    pub(crate) max_pages: Option<u32>,
}

impl SqliteOptions {
    /// Returns the default options for the database at `path`. Its directory must be writable for
    /// the `-wal` and `-shm` files.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            namespace: Namespace::default(),
            busy_timeout: Duration::from_secs(5),
            queue_capacity: 8192,
            checkpoint_pages: 8000,
            max_pages: None,
        }
    }

    /// Binds the store to `namespace`, which isolates it from other services that share the file.
    /// Defaults to `default`.
    #[must_use]
    pub fn with_namespace(mut self, namespace: Namespace) -> Self {
        self.namespace = namespace;
        self
    }

    /// Sets how long a batch waits for another process's write lock before it fails with
    /// `NotApplied`. Defaults to 5s.
    #[must_use]
    pub fn with_busy_timeout(mut self, timeout: Duration) -> Self {
        self.busy_timeout = timeout;
        self
    }

    /// Sets the maximum number of operations waiting for the writer. Further calls fail immediately
    /// with `NotApplied`. Defaults to 8192.
    #[must_use]
    pub fn with_queue_capacity(mut self, capacity: usize) -> Self {
        self.queue_capacity = capacity;
        self
    }

    /// Sets the write-ahead log size, in pages, that triggers a checkpoint. Defaults to 8000 (32
    /// MiB).
    ///
    /// A lower value keeps the log small. A higher value copies frequently changed pages, such as
    /// those of the ID index, less often.
    #[must_use]
    pub fn with_checkpoint_pages(mut self, pages: u32) -> Self {
        self.checkpoint_pages = pages;
        self
    }
}
