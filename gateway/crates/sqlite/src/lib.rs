//! The embedded oncekey store: SQLite with one writer thread and group commit.
//!
//! Each record is a row. A write reads the row, lets `oncekey_store::change` decide the update, and
//! writes it in the same transaction. Several processes on one host can share a database.
//!
//! All operations that arrive during a commit form the next transaction. A durable commit costs one
//! fsync regardless of its size, so under load hundreds of claims share that cost. A single claim
//! still waits for a full fsync, and a large body delays its whole batch.
//!
//! ```no_run
//! use std::sync::Arc;
//! use oncekey_store::SystemClock;
//! use oncekey_sqlite::{SqliteOptions, SqliteStore, migrate};
//!
//! let options = SqliteOptions::new("oncekey.db");
//! migrate(&options)?;
//! let store = SqliteStore::open(options, Arc::new(SystemClock))?;
//! # Ok::<(), oncekey_store::StoreError>(())
//! ```
//!
//! # Limitations
//!
//! - The guarantee level is `at_most_once` only on a local disk. On overlayfs, tmpfs or a network
//!   file system, [`guarantee`](oncekey_store::Store::guarantee) reports `best_effort`.
//! - The file never shrinks, but the space of swept records is reused.
//! - A listing filtered by scope, key or route scans all records newer than its last result.
//! - Opening, migrating and dropping the store block the calling thread.

#[cfg(not(unix))]
compile_error!("the SQLite store needs Unix; on this platform, use the `postgres` or `redis` feature");

mod audit_log;
mod connection;
mod error;
mod guarantee;
mod listing;
mod options;
mod records;
mod row;
mod schema;
mod stats;
mod store;

pub use error::SchemaError;
pub use guarantee::expected_guarantee;
pub use options::SqliteOptions;
pub use schema::{MigrationReport, migrate};
pub use store::SqliteStore;
