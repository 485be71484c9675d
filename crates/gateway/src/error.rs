//! The error type for starting, reloading and checking a gateway.

use std::fmt;

use crate::config::ConfigError;
use oncekey_store::StoreError;

/// A failure with a message for the operator. The message may have several lines.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct GatewayError {
    kind: ErrorKind,
    message: String,
}

/// Classifies a failure by what the operator can do about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The configuration is invalid or does not suit the store. Retrying will not help.
    Config,
    /// A required service is unreachable, or the store needs a migration. Retrying may help.
    Unavailable,
    /// Any other failure, such as a port in use or corrupt data.
    Other,
}

impl GatewayError {
    /// Returns the kind of failure.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    pub(crate) fn new(kind: ErrorKind, message: impl fmt::Display) -> Self {
        Self { kind, message: message.to_string() }
    }

    pub(crate) fn config(message: impl fmt::Display) -> Self {
        Self::new(ErrorKind::Config, message)
    }

    pub(crate) fn unavailable(message: impl fmt::Display) -> Self {
        Self::new(ErrorKind::Unavailable, message)
    }

    pub(crate) fn other(message: impl fmt::Display) -> Self {
        Self::new(ErrorKind::Other, message)
    }
}

impl From<ConfigError> for GatewayError {
    fn from(error: ConfigError) -> Self {
        Self::config(error)
    }
}

impl From<StoreError> for GatewayError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Misconfigured(_) if needs_migration(&error) => Self::unavailable(error),
            StoreError::Misconfigured(_) => Self::config(error),
            StoreError::NotApplied(_) | StoreError::MayHaveBeenApplied(_) => Self::unavailable(error),
            StoreError::Corrupt(_) => Self::other(error),
        }
    }
}

/// Returns whether `error` reports a missing or outdated schema.
pub(crate) fn needs_migration(error: &StoreError) -> bool {
    let StoreError::Misconfigured(cause) = error else { return false };
    matches!(cause.downcast_ref(), Some(oncekey_sqlite::SchemaError::Older { .. }))
        || matches!(cause.downcast_ref(), Some(oncekey_postgres::SchemaError::Older { .. }))
}
