//! Exit statuses and the top-level error type.

use std::fmt;
use std::process::ExitCode;

use crate::config::ConfigError;
use crate::{ErrorKind, GatewayError};
use oncekey_store::StoreError;

/// The exit statuses of `oncekey`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExitStatus {
    /// The command succeeded.
    Success = 0,
    /// The command failed.
    Failed = 1,
    /// Invalid arguments or configuration. Retrying will not help.
    Usage = 64,
    /// A required service is unavailable. Retrying may help.
    Unavailable = 69,
}

impl From<ExitStatus> for ExitCode {
    fn from(exit: ExitStatus) -> Self {
        Self::from(exit as u8)
    }
}

/// An error message for the user and the status to exit with.
#[derive(Debug)]
pub(crate) struct CliError {
    status: ExitStatus,
    message: String,
}

impl CliError {
    /// Creates a general error.
    pub(crate) fn failed(message: impl fmt::Display) -> Self {
        Self { status: ExitStatus::Failed, message: message.to_string() }
    }

    /// Creates an error for invalid arguments or configuration.
    pub(crate) fn usage(message: impl fmt::Display) -> Self {
        Self { status: ExitStatus::Usage, message: message.to_string() }
    }

    /// Creates an error for an unavailable service, usually the store.
    pub(crate) fn unavailable(message: impl fmt::Display) -> Self {
        Self { status: ExitStatus::Unavailable, message: message.to_string() }
    }

    /// Returns the status to exit with.
    pub(crate) const fn exit_status(&self) -> ExitStatus {
        self.status
    }
}

impl From<GatewayError> for CliError {
    fn from(error: GatewayError) -> Self {
        match error.kind() {
            ErrorKind::Config => Self::usage(error),
            ErrorKind::Unavailable => Self::unavailable(error),
            ErrorKind::Other => Self::failed(error),
        }
    }
}

impl From<ConfigError> for CliError {
    fn from(error: ConfigError) -> Self {
        Self::usage(error)
    }
}

impl From<StoreError> for CliError {
    fn from(error: StoreError) -> Self {
        GatewayError::from(error).into()
    }
}

impl fmt::Display for CliError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}
