//! A PostgreSQL store for oncekey, shared by any number of nodes.
//!
//! Each record is one row. As in every store, `oncekey_core` defines the valid state transitions
//! and `oncekey_store::change` interprets writes that conflict with an existing record.
//!
//! Every statement is its own transaction and needs no session state. A paused or disconnected node
//! therefore holds no locks, and PgBouncer in transaction mode is supported. Writes that arrive
//! during a commit form the next batch, so a busy node flushes the WAL once for hundreds of claims.
//! In exchange, a claim and its outcome take two commits, and a duplicate needs an extra statement
//! to read the existing record.
//!
//! ```no_run
//! use oncekey_postgres::{PostgresOptions, PostgresStore, migrate};
//!
//! # async fn open() -> Result<(), Box<dyn std::error::Error>> {
//! let options = PostgresOptions::from_url("postgres://oncekey@db.internal/orders?sslmode=verify-full")?;
//! migrate(&options).await?;
//! let store = PostgresStore::open(options).await?;
//! # Ok(())
//! # }
//! ```
//!
//! # Limitations
//!
//! - The guarantee level is `at_most_once` only if commits are durable on every failover target.
//!   Otherwise [`guarantee`](oncekey_store::Store::guarantee) reports which setting lowers it.
//! - Expiry uses the server's clock. A failover to a server with a different clock changes the age
//!   of records.
//! - [`count`](oncekey_store::StoreHandle::count) is exact up to 400 MB of records and sampled above that.
//! - Behind a pooler, statements are not prepared, so the server parses and plans each one.
//! - A listing filtered by scope, key or route scans all records newer than its last result.

mod audit_log;
mod connection;
mod error;
mod guarantee;
mod listing;
mod options;
mod records;
mod row;
mod schema;
mod sql;
mod stats;
mod store;
mod types;

pub use error::SchemaError;
pub use options::{PostgresOptions, UrlError};
pub use schema::functions::{FunctionStatus, inspect_functions};
pub use schema::preflight::{PreflightReport, preflight};
pub use schema::{MigrationReport, migrate, migration_sql};
pub use store::PostgresStore;
