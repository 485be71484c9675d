//! The library's error, and how it reads those of database libraries.

use crate::database::Database;

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// An error from [`Once::run`](crate::Once::run) or [`Once::install`](crate::Once::install).
///
/// Calling either again is safe after any error: the work never takes effect twice.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Another transaction still holds the key after [`duplicate_wait`](crate::Once::duplicate_wait), or too many
    /// duplicates are waiting. Try again later.
    #[error("another call with this key is still running; try again later")]
    InProgress,

    /// The key was already used with a different payload. Trying again will not help.
    #[error("the key was already used with a different payload")]
    KeyReused,

    /// The database is unavailable, or has refused a statement or the commit. If the connection was lost during
    /// the commit, the work may have taken effect, and the next call then returns its result.
    #[error("a database call failed")]
    #[non_exhaustive]
    Database {
        /// The server's error code, such as `40001` for a serialization failure. It is `None` without an answer.
        sqlstate: Option<String>,
        /// The database library's error.
        source: BoxError,
    },

    /// The setup, an argument or the closure has a mistake, such as a missing schema. The transaction is rolled back.
    /// If the closure ended it with a raw `ROLLBACK`, PostgreSQL has committed each later statement by itself.
    #[error("{message}")]
    #[non_exhaustive]
    Usage {
        /// Says what is wrong and how to fix it. It contains no data of a request.
        message: &'static str,
        /// The error that revealed the mistake.
        source: Option<BoxError>,
    },
}

/// The SQLSTATEs, and classes of them, after which the same statements may succeed: a connection exception, a
/// rolled-back transaction, insufficient resources, an object in the wrong state, an operator's intervention, a
/// system error, a read-only server, and an idle transaction that was ended.
const TRANSIENT_STATES: [&str; 8] = ["08", "40", "53", "55", "57", "58", "25006", "25P03"];

impl Error {
    pub(crate) fn database<D: Database>(error: D::Error) -> Self {
        Self::Database { sqlstate: D::sqlstate(&error), source: error.into() }
    }

    pub(crate) const fn usage(message: &'static str) -> Self {
        Self::Usage { message, source: None }
    }

    pub(crate) fn usage_caused_by(message: &'static str, source: impl Into<BoxError>) -> Self {
        Self::Usage { message, source: Some(source.into()) }
    }

    /// Returns whether the database failed in a way that a retry may overcome.
    pub(crate) fn is_transient(&self) -> bool {
        let is_listed = |state: &str| TRANSIENT_STATES.iter().any(|prefix| state.starts_with(prefix));
        matches!(self, Self::Database { sqlstate, .. } if sqlstate.as_deref().is_none_or(is_listed))
    }

    /// Returns whether PostgreSQL rolled the transaction back for a serialization failure or a deadlock.
    pub(crate) fn is_conflict(&self) -> bool {
        matches!(self, Self::Database { sqlstate: Some(state), .. } if state.starts_with("40"))
    }
}
