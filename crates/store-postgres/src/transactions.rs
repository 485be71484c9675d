//! Transactional mode: a handler's rows and its record commit atomically (protocol rule G3).
//!
//! While the handler runs, the claim is only an advisory lock, so batched claims and sweeps never
//! wait for a handler. One statement writes the whole record at the end. If another writer got
//! there first, the transaction rolls back.
//!
//! `context` begins a transaction and `open` finishes it, using the SQL in `protocol` and `record`.
//! `pooled` (tokio-postgres) and `sqlx` implement the `driver` traits. Handlers use `handle` or
//! `sqlx_handle`. `steps` provides recovery points for handlers outside transactional mode.

mod context;
mod driver;
mod error;
mod extract;
mod handle;
mod open;
mod pooled;
mod protocol;
mod record;
#[cfg(feature = "sqlx")]
mod sqlx;
#[cfg(feature = "sqlx")]
mod sqlx_handle;
mod steps;

use std::time::Duration;

pub use extract::NoTransactionError;
pub use handle::{PgSavepoint, PgTransaction, PgTransactionError};
pub use pooled::PgTransactions;
#[cfg(feature = "sqlx")]
pub use sqlx::SqlxTransactions;
#[cfg(feature = "sqlx")]
pub use sqlx_handle::{SqlxConnection, SqlxTransaction};
pub use steps::{PgRecoveryPoints, PgSteps, PgStepsError};

/// The isolation level of a transaction. Handlers cannot change it, because oncekey runs a query first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Isolation {
    /// The default of the database, role or connection.
    #[default]
    Default,
    /// `READ COMMITTED`.
    ReadCommitted,
    /// `REPEATABLE READ`.
    RepeatableRead,
    /// `SERIALIZABLE`. The handler runs again after a serialization failure.
    Serializable,
}

/// Options for handler transactions.
#[derive(Clone, Debug)]
pub struct TransactionOptions {
    /// The isolation level. Defaults to that of the database.
    pub isolation: Isolation,
    /// How long a handler's statement waits for a lock before failing with `55P03`. Default 5s.
    pub lock_timeout: Duration,
    /// How long a request waits for a pooled connection before failing with `NotApplied`. Default 5s.
    pub wait: Duration,
}

impl Default for TransactionOptions {
    fn default() -> Self {
        Self { isolation: Isolation::Default, lock_timeout: Duration::from_secs(5), wait: Duration::from_secs(5) }
    }
}
