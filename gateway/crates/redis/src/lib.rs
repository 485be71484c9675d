//! The oncekey store for Redis and Valkey: standalone, Sentinel or Cluster.
//!
//! Each record is one binary string, shared by all oncekey nodes. Completed and failed records are
//! *settled*: they are in no index, and Redis expires them itself. Only running and unknown
//! records are indexed.
//!
//! Concurrent claims share one script call, and so do the outcomes of first attempts. Every other change
//! is computed by `oncekey_store::change` and written with a compare-and-set.
//!
//! ```no_run
//! use oncekey_redis::{RedisOptions, RedisStore, migrate};
//!
//! # async fn open() -> Result<(), Box<dyn std::error::Error>> {
//! let options = RedisOptions::from_url("rediss://oncekey:secret@cache.internal:6379")?;
//! migrate(options.clone()).await?;
//! let store = RedisStore::open(options).await?;
//! # Ok(())
//! # }
//! ```
//!
//! [`RedisLocks`] uses Redis only for locks, in front of another store.
//!
//! # Limitations
//!
//! - The guarantee level is at most `at_most_once_until_failover`, and `best_effort` with typical
//!   server settings. [`guarantee`](oncekey_store::Store::guarantee) reports the reasons.
//! - If the server loses a record (FLUSHALL, eviction, restart without AOF), its idempotency key
//!   can be claimed again.
//! - A bulk admin command is atomic for each record and its audit entry, but not as a whole.
//! - If the server's clock jumps ahead, Redis deletes settled records early.
//! - Settled records are listed by a scan, in no particular order. Their counts and all sizes are
//!   estimates.

pub mod keys;

mod audit_log;
mod connection;
mod error;
mod guarantee;
mod index_scan;
mod listing;
mod locks;
mod options;
mod preflight;
mod records;
mod schema;
mod scripts;
mod stats;
mod store;

pub use error::Error;
pub use locks::RedisLocks;
pub use options::{RedisOptions, UrlError};
pub use preflight::{PreflightReport, preflight};
pub use schema::{MigrationReport, migrate};
pub use store::RedisStore;
