//! The results of the startup checks.

use std::fmt;

use serde::Serialize;

use crate::error::{Error, ExitStatus};

/// The results of [`run`](super::run). Serializes to the output of `oncekey check --json`.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Report {
    /// The results, in the order in which the checks ran.
    pub(crate) checks: Vec<CheckResult>,
    #[serde(skip)]
    failures: Vec<ExitStatus>,
}

/// The result of one check.
#[derive(Debug, Serialize)]
pub(crate) struct CheckResult {
    /// The subject of the check, such as `store` or `upstream`.
    pub(crate) check: &'static str,
    /// Whether the check passed.
    pub(crate) result: Status,
    /// The finding. It may quote a server, so escape it before printing it to a terminal.
    pub(crate) found: String,
    /// A suggested fix.
    pub(crate) hint: Option<&'static str>,
}

/// Whether a check passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Status {
    /// No problem was found.
    Ok,
    /// The gateway would run, but something needs the operator's attention.
    Warning,
    /// The gateway could not start or work.
    Failed,
}

impl Report {
    pub(super) fn ok(&mut self, check: &'static str, found: impl fmt::Display) {
        self.checks.push(CheckResult { check, result: Status::Ok, found: found.to_string(), hint: None });
    }

    pub(super) fn warn(&mut self, check: &'static str, found: impl fmt::Display, hint: Option<&'static str>) {
        self.checks.push(CheckResult { check, result: Status::Warning, found: found.to_string(), hint });
    }

    pub(super) fn fail(&mut self, check: &'static str, error: impl Into<Error>, hint: &'static str) {
        let error = error.into();
        self.checks.push(CheckResult { check, result: Status::Failed, found: error.to_string(), hint: Some(hint) });
        self.failures.push(error.status);
    }

    /// Fails if any check failed. Errors that need manual action take priority over transient ones.
    pub(crate) fn into_result(self) -> Result<(), Error> {
        let by_priority = [ExitStatus::Usage, ExitStatus::Unavailable, ExitStatus::Failed];
        let Some(status) = by_priority.into_iter().find(|status| self.failures.contains(status)) else { return Ok(()) };
        Err(Error::new(status, format_args!("{} of {} checks failed", self.failures.len(), self.checks.len())))
    }
}
