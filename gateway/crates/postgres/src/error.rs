//! Internal errors and their conversion to `StoreError`.
//!
//! This module decides whether a failed write may have been applied.

use std::error::Error;
use std::sync::Arc;

use oncekey_core::OperationId;
use oncekey_store::StoreError;
use tokio_postgres::error::{Severity, SqlState};

/// The database schema does not match this version of oncekey.
///
/// [`open`](crate::PostgresStore::open) and [`migrate`](crate::migrate) return it as the source of
/// a `Misconfigured` error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SchemaError {
    /// Another program has a table with this name in the store's schema. The table is not modified.
    #[error(
        "table `{0}` exists but does not belong to oncekey; select another schema with `oncekey_schema` in the URL"
    )]
    Foreign(String),
    /// The role cannot use this schema, which contains the tables.
    #[error("the role lacks USAGE on schema {0}, which contains oncekey's tables; grant it")]
    Inaccessible(String),
    /// The role cannot create this schema, or cannot create tables in it.
    #[error(
        "the role cannot create the schema {0} or its tables; run `CREATE SCHEMA {0} AUTHORIZATION` with the \
         role's name, or run `oncekey migrate` as another role"
    )]
    NotCreatable(String),
    /// Another role, which is no superuser, owns the schema. It would gain the privileges of the installing role.
    #[error(
        "schema {schema} belongs to the role {owner}, which would gain the privileges of {login}; if the schema is up \
         to date, skip the installation with `auto_migrate = false`; if {owner} is your own role, connect as that \
         role or run `ALTER ROLE {login} SET ROLE {owner}`; otherwise select another schema with `oncekey_schema` in \
         the URL"
    )]
    Untrusted {
        /// The schema's name.
        schema: String,
        /// The role that owns the schema, as an SQL identifier.
        owner: String,
        /// The role that logged in, as an SQL identifier.
        login: String,
    },
    /// The installer found another reason not to run. The text gives it.
    #[error("{0}")]
    Refused(String),
    /// A newer version of oncekey has migrated the schema, and declared this version too old for it.
    #[error(
        "schema version {found} is newer than version {known}, which this release uses, and is not backward \
         compatible; upgrade oncekey"
    )]
    Newer {
        /// The version in the database.
        found: u32,
        /// The version of this build.
        known: u32,
    },
    /// The schema is missing, or needs an upgrade.
    #[error("schema version {found} is older than the required version {known}; run `oncekey migrate`")]
    Older {
        /// The version in the database, or 0 if there is no schema.
        found: u32,
        /// The required version.
        known: u32,
    },
}

/// An internal error. It is cloneable because one error can fail a whole batch.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum PgError {
    /// A server or network error.
    #[error("{}", describe(.0))]
    Postgres(Arc<tokio_postgres::Error>),
    /// No connection was established, so nothing was sent.
    #[error("{}", describe(.0))]
    Connect(Arc<tokio_postgres::Error>),
    #[error("record {id}: {reason}")]
    Corrupt { id: OperationId, reason: &'static str },
    /// An invalid call or unexpected result.
    #[error("{0}")]
    Other(&'static str),
    #[error("TLS: {0}")]
    Tls(String),
    #[error(transparent)]
    Schema(SchemaError),
    /// The statement timed out and its connection was dropped.
    #[error("timed out waiting for PostgreSQL")]
    Timeout,
    /// Nothing was sent, because earlier statements are still waiting on the server (protocol rule D7).
    #[error("PostgreSQL is stalled: statements are waiting for {0}")]
    Stalled(String),
    /// The write committed locally but may not have reached a standby.
    #[error("the server stopped waiting for its standbys; a failover could lose the commit")]
    NotReplicated,
    #[error("the record kept changing while it was being written")]
    Contended,
    /// An application has called `oncekey.complete`, which locks the record's row until it commits.
    #[error("an application's open transaction holds a lock on the record")]
    Held,
    #[error("too many pending operations")]
    QueueFull,
    /// The background task has stopped.
    #[error("the store is closed")]
    Closed,
}

impl From<tokio_postgres::Error> for PgError {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::Postgres(Arc::new(error))
    }
}

/// Formats the cause, since tokio-postgres itself only says `db error`. The server's detail field
/// can contain stored values, so only the message and code are included.
fn describe(error: &tokio_postgres::Error) -> String {
    match error.as_db_error() {
        Some(db_error) => format!("PostgreSQL: {} ({})", db_error.message(), db_error.code().code()),
        None => match error.source() {
            Some(cause) => format!("PostgreSQL: {error}: {cause}"),
            None => format!("PostgreSQL: {error}"),
        },
    }
}

impl PgError {
    pub(crate) fn tls(error: impl std::fmt::Display) -> Self {
        Self::Tls(error.to_string())
    }

    /// Marks the error as a connection failure, meaning that nothing was sent.
    pub(crate) fn while_connecting(self) -> Self {
        match self {
            Self::Postgres(error) => Self::Connect(error),
            other => other,
        }
    }

    /// Marks the error as a failure to prepare, meaning that the statement never ran.
    pub(crate) fn while_preparing(self) -> Self {
        if self.rejection_code().is_some() { self } else { self.while_connecting() }
    }

    /// Returns the SQLSTATE if the server rejected and rolled back the statement. FATAL errors are
    /// excluded because they can occur between a commit and its acknowledgement.
    pub(crate) fn rejection_code(&self) -> Option<&SqlState> {
        let Self::Postgres(error) = self else { return None };
        let db_error = error.as_db_error()?;
        (db_error.parsed_severity() == Some(Severity::Error)).then(|| db_error.code())
    }

    /// Whether an immediate retry may succeed, as after a deadlock or serialization failure.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(self.rejection_code(), Some(&SqlState::T_R_DEADLOCK_DETECTED | &SqlState::T_R_SERIALIZATION_FAILURE))
    }

    /// Whether a new connection may succeed where this one failed, because it may reach another primary or use another
    /// login. `NotReplicated` counts, because the missing standby may have been promoted.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self.rejection_code(), Some(&SqlState::READ_ONLY_SQL_TRANSACTION | &SqlState::INSUFFICIENT_PRIVILEGE))
            || matches!(self, Self::NotReplicated)
    }

    /// Converts the error of a read, or of a write that was rejected or never sent.
    ///
    /// Authentication and privilege errors are retryable here. The password may be in rotation or
    /// the privilege may be restored, and outcomes must still be recorded then.
    pub(crate) fn not_applied(self) -> StoreError {
        match &self {
            Self::Corrupt { .. } => StoreError::Corrupt(self.into()),
            _ => StoreError::NotApplied(self.into()),
        }
    }

    /// Converts an error from opening or migrating. Permanent errors become `Misconfigured`.
    pub(crate) fn into_open_error(self) -> StoreError {
        match &self {
            // Use `SchemaError` as the source so that callers can downcast to it.
            Self::Schema(error) => StoreError::Misconfigured(error.clone().into()),
            Self::Tls(_) => StoreError::Misconfigured(self.into()),
            Self::Postgres(error) | Self::Connect(error) if is_misconfigured(error) => {
                StoreError::Misconfigured(self.into())
            }
            _ => self.not_applied(),
        }
    }

    /// Converts the error of a write that may have been sent.
    pub(crate) fn into_write_error(self) -> StoreError {
        match &self {
            // A rejected statement is always rolled back.
            _ if self.rejection_code().is_some() => self.not_applied(),
            Self::Postgres(_) | Self::Timeout | Self::NotReplicated => StoreError::MayHaveBeenApplied(self.into()),
            _ => self.not_applied(),
        }
    }
}

/// Whether the error is permanent, such as a wrong password, a missing database or privilege, or an
/// untrusted certificate.
fn is_misconfigured(error: &tokio_postgres::Error) -> bool {
    let Some(code) = error.code() else {
        let tls = error.source().and_then(|cause| cause.downcast_ref::<std::io::Error>());
        let cause = tls.and_then(std::io::Error::get_ref);
        return cause.is_some_and(<dyn Error + Send + Sync>::is::<rustls::Error>);
    };
    [
        SqlState::INVALID_PASSWORD,
        SqlState::INVALID_AUTHORIZATION_SPECIFICATION,
        SqlState::INVALID_CATALOG_NAME,
        SqlState::INVALID_SCHEMA_NAME,
        SqlState::INSUFFICIENT_PRIVILEGE,
        SqlState::UNDEFINED_TABLE,
        SqlState::UNDEFINED_COLUMN,
        SqlState::UNDEFINED_FUNCTION,
        SqlState::DUPLICATE_FUNCTION,
        SqlState::FEATURE_NOT_SUPPORTED,
    ]
    .contains(code)
}
