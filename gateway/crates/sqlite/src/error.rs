//! SQLite errors and their conversion to [`StoreError`].
//!
//! This module alone decides whether a failed COMMIT may have been applied.

use std::path::PathBuf;

use oncekey_core::OperationId;
use oncekey_store::StoreError;
use rusqlite::ErrorCode;

/// An incompatible database. [`open`](crate::SqliteStore::open) and [`migrate`](crate::migrate)
/// return it as the source of a `Misconfigured` error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SchemaError {
    /// The file belongs to another program and was not modified.
    #[error("{0} is not a oncekey database")]
    Foreign(PathBuf),
    /// A later version of oncekey has migrated the database, and declared this version too old for it.
    #[error(
        "{path} has schema version {found}, which is incompatible with this release's schema version {supported}; \
         upgrade oncekey"
    )]
    Newer {
        /// The database file.
        path: PathBuf,
        /// The database's schema version.
        found: u32,
        /// The schema version of this build.
        supported: u32,
    },
    /// The schema is missing.
    #[error("{path} has schema version {found}, but this version requires {supported}; run `oncekey migrate`")]
    Older {
        /// The database file.
        path: PathBuf,
        /// The database's schema version, or 0 if it has no schema.
        found: u32,
        /// The schema version of this build.
        supported: u32,
    },
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    Sqlite(#[from] rusqlite::Error),
    #[error("record {id}: {reason}")]
    Corrupt { id: OperationId, reason: &'static str },
    /// An error that is already in its final form.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// An invalid argument or unsupported environment.
    #[error("{0}")]
    Rejected(&'static str),
    #[error("{path}: {error}")]
    File { path: PathBuf, error: std::io::Error },
    #[error(transparent)]
    Schema(#[from] SchemaError),
    #[error("{0} was removed or replaced while in use; further writes would be lost")]
    Moved(PathBuf),
    #[error("the store panicked; this is a bug")]
    Panicked,
    #[error("the store's operation queue is full")]
    QueueFull,
    /// The writer or reader thread has stopped.
    #[error("the store is closed")]
    Closed,
}

impl Error {
    /// Returns whether SQLite failed to run a statement, which may then have been applied in part.
    pub(crate) fn is_failed_statement(&self) -> bool {
        matches!(self, Self::Sqlite(rusqlite::Error::SqliteFailure(..)))
    }

    /// Converts the error of a call that had no effect: a read, a failed statement or a rollback.
    pub(crate) fn not_applied(self) -> StoreError {
        match self {
            Self::Store(error) => error,
            Self::Corrupt { .. } => StoreError::Corrupt(self.into()),
            Self::Sqlite(ref error) if is_corrupt(error) => StoreError::Corrupt(self.into()),
            _ => StoreError::NotApplied(self.into()),
        }
    }

    /// Converts the error of a submitted call whose result is unknown.
    pub(crate) fn ambiguous(self) -> StoreError {
        StoreError::MayHaveBeenApplied(self.into())
    }

    pub(crate) fn into_open_error(self) -> StoreError {
        match self {
            Self::Sqlite(ref error) if is_busy(error) || is_corrupt(error) => self.not_applied(),
            // Make the schema error the direct source, so that callers can downcast to it.
            Self::Schema(error) => StoreError::Misconfigured(error.into()),
            other => StoreError::Misconfigured(other.into()),
        }
    }

    /// Converts the error of a failed COMMIT.
    ///
    /// A busy database stops the commit before it is written. A
    /// full disk is also safe: SQLite writes the commit frame last, so that frame is either missing
    /// or torn and fails its checksum. After any other error, especially a failed fsync, the commit
    /// frame may be in the log and crash recovery would apply it.
    pub(crate) fn into_commit_error(self) -> StoreError {
        let applied_nothing = match &self {
            Self::Sqlite(error) => {
                let code = error.sqlite_error_code();
                is_busy(error) || code == Some(ErrorCode::DiskFull)
            }
            _ => false,
        };
        if applied_nothing { self.not_applied() } else { self.ambiguous() }
    }
}

pub(crate) fn is_busy(error: &rusqlite::Error) -> bool {
    matches!(error.sqlite_error_code(), Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked))
}

fn is_corrupt(error: &rusqlite::Error) -> bool {
    use rusqlite::Error::{FromSqlConversionFailure, IntegralValueOutOfRange, InvalidColumnType, Utf8Error};
    let corrupt_file = matches!(error.sqlite_error_code(), Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase));
    let corrupt_value = matches!(
        error,
        FromSqlConversionFailure(..) | IntegralValueOutOfRange(..) | InvalidColumnType(..) | Utf8Error(..)
    );
    corrupt_file || corrupt_value
}
