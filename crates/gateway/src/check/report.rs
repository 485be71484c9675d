//! The results of the startup checks.

use std::fmt;

use serde::Serialize;

use crate::error::{Error, ExitStatus};

/// The results of [`run`](super::run). Serializes to the output of `oncekey check --json`.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// The results, in the order in which the checks ran.
    pub checks: Vec<CheckResult>,
}

/// The result of one check.
#[derive(Debug, Serialize)]
pub struct CheckResult {
    /// The subject of the check, such as `store` or `upstream`.
    pub check: &'static str,
    /// Whether the check passed.
    pub result: Status,
    /// The finding. It may quote a server, so escape it before printing it to a terminal.
    pub found: String,
    /// A suggested fix.
    pub hint: Option<&'static str>,
    #[serde(skip)]
    failure: Option<ExitStatus>,
}

/// Whether a check passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// No problem was found.
    Ok,
    /// The gateway would run, but something needs the operator's attention.
    Warning,
    /// The gateway could not start or work.
    Failed,
}

impl Report {
    pub(super) fn ok(&mut self, check: &'static str, found: impl fmt::Display) {
        self.add(check, Status::Ok, found, None, None);
    }

    pub(super) fn warn(&mut self, check: &'static str, found: impl fmt::Display, hint: Option<&'static str>) {
        self.add(check, Status::Warning, found, hint, None);
    }

    pub(super) fn fail(
        &mut self,
        check: &'static str,
        failure: ExitStatus,
        found: impl fmt::Display,
        hint: &'static str,
    ) {
        self.add(check, Status::Failed, found, Some(hint), Some(failure));
    }

    /// Reports a failure whose kind and message come from `error`.
    pub(super) fn error(&mut self, check: &'static str, error: impl Into<Error>, hint: &'static str) {
        let error = error.into();
        self.fail(check, error.status, error, hint);
    }

    fn add(
        &mut self,
        check: &'static str,
        result: Status,
        found: impl fmt::Display,
        hint: Option<&'static str>,
        failure: Option<ExitStatus>,
    ) {
        self.checks.push(CheckResult { check, result, found: found.to_string(), hint, failure });
    }

    /// Fails if any check failed. Errors that need manual action take priority over transient ones.
    pub fn into_result(self) -> Result<(), Error> {
        let failures: Vec<_> = self.checks.iter().filter_map(|check| check.failure).collect();
        let by_priority = [ExitStatus::Usage, ExitStatus::Unavailable, ExitStatus::Failed];
        let Some(kind) = by_priority.into_iter().find(|kind| failures.contains(kind)) else { return Ok(()) };
        Err(Error::new(kind, format_args!("{} of {} checks failed", failures.len(), self.checks.len())))
    }
}
