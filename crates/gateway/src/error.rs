//! The error type for starting, reloading and checking a gateway.

use std::fmt;

use oncekey_config::ConfigError;
use oncekey_store::StoreError;

/// A failure, classified by what the operator can do about it. Each variant holds a complete message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GatewayError {
    /// The configuration is invalid or does not suit the store. Retrying will not help.
    #[error("{0}")]
    Config(String),
    /// A required service is unreachable, or the store needs a migration. Retrying may help.
    #[error("{0}")]
    Unavailable(String),
    /// Any other failure, such as a port in use or corrupt data.
    #[error("{0}")]
    Other(String),
}

impl GatewayError {
    pub(crate) fn config(message: impl fmt::Display) -> Self {
        Self::Config(message.to_string())
    }

    pub(crate) fn unavailable(message: impl fmt::Display) -> Self {
        Self::Unavailable(message.to_string())
    }

    pub(crate) fn other(message: impl fmt::Display) -> Self {
        Self::Other(message.to_string())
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
pub fn needs_migration(error: &StoreError) -> bool {
    let StoreError::Misconfigured(cause) = error else { return false };
    let is_old_file = matches!(cause.downcast_ref(), Some(oncekey_store_sqlite::SchemaError::Older { .. }));
    is_old_file || matches!(cause.downcast_ref(), Some(oncekey_store_postgres::SchemaError::Older { .. }))
}
