//! The embedded SQLite store. See `oncekey-sqlite` for its guarantees.

use std::path::PathBuf;
use std::sync::Arc;

use oncekey_sqlite::migrate;
pub use oncekey_sqlite::{SchemaError, SqliteOptions, SqliteStore};
use oncekey_store::{StoreError, SystemClock};

/// Creates or migrates the database at `path` and opens it.
///
/// This function blocks. Processes on the same host may share the file.
///
/// ```no_run
/// # async fn run() -> Result<(), oncekey_tower::StoreError> {
/// let store = oncekey_tower::sqlite::open("orders.db")?;
/// # Ok(()) }
/// ```
pub fn open(path: impl Into<PathBuf>) -> Result<Arc<SqliteStore>, StoreError> {
    open_with(SqliteOptions::new(path))
}

/// Like [`open`], with options such as a namespace.
pub fn open_with(options: SqliteOptions) -> Result<Arc<SqliteStore>, StoreError> {
    migrate(&options)?;
    Ok(Arc::new(SqliteStore::open(options, Arc::new(SystemClock))?))
}
