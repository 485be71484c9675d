//! Chooses how to recover from an unknown outcome (protocol rule E7), and reports how a route's
//! policy limits its guarantee. The engine performs the chosen action.

use std::time::Duration;

use http::StatusCode;

use super::{OnStoreError, Policy, ResponseClass};
use crate::{GuaranteeLevel, Record, State, Timestamp};

/// How a route handles unknown outcomes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnUnknown {
    /// Nothing is executed until an operator resolves the record or it expires.
    #[default]
    Hold,
    /// The next retry executes again with the same key. The upstream must be idempotent itself.
    Retry,
    /// The next retry queries the upstream for the outcome.
    Probe {
        /// How long after the claim a "not found" result can be trusted. Before then, the request
        /// may still be running.
        settle: Duration,
    },
}

/// The action to take when a request finds a record with an unknown outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryAction {
    /// Do not attempt recovery, now or later.
    Hold,
    /// Do not attempt recovery yet.
    Wait,
    /// Take the record over and execute.
    Execute,
    /// Query the upstream. If it reports no execution and `may_execute` is set, take over the record.
    Probe {
        /// Whether the settle time has passed and an attempt remains.
        may_execute: bool,
    },
}

impl Policy {
    /// Chooses the action for a record whose effective state is unknown. `now` is the store's time,
    /// read before any probe is sent.
    ///
    /// A clock that jumped ahead makes live owners look dead and recent claims look old. If
    /// `trust_clock` is false, no execution is allowed on the basis of time. Retrying a record that
    /// is stored as `unknown` does not depend on the clock.
    pub fn recovery_action(&self, record: &Record, now: Timestamp, trust_clock: bool) -> RecoveryAction {
        let has_attempts = record.attempts < self.max_attempts;
        match self.on_unknown {
            OnUnknown::Retry if has_attempts && (trust_clock || record.state == State::Unknown) => {
                RecoveryAction::Execute
            }
            OnUnknown::Retry if has_attempts => RecoveryAction::Wait,
            OnUnknown::Hold | OnUnknown::Retry => RecoveryAction::Hold,
            OnUnknown::Probe { settle } => RecoveryAction::Probe {
                may_execute: has_attempts && trust_clock && now >= record.times.started.after(settle),
            },
        }
    }

    /// Whether a retry can resolve an outcome that is unknown after `attempts` executions.
    pub fn can_recover(&self, attempts: u32) -> bool {
        match self.on_unknown {
            OnUnknown::Hold => false,
            OnUnknown::Retry => attempts < self.max_attempts,
            OnUnknown::Probe { .. } => true,
        }
    }

    /// Lists the settings that limit the route's guarantee regardless of the store.
    pub fn guarantee_limits(&self) -> Vec<GuaranteeLimit> {
        // A transactional attempt is fenced before the next one starts, so retries are always safe.
        if self.transactional {
            return Vec::new();
        }
        let limit = |level, setting| GuaranteeLimit { level, setting };
        let on_unknown = match self.on_unknown {
            OnUnknown::Hold => None,
            OnUnknown::Retry => Some(limit(GuaranteeLevel::BestEffort, "on_unknown = \"retry\"")),
            OnUnknown::Probe { .. } => Some(limit(GuaranteeLevel::AtMostOnceUntilFailover, "on_unknown = \"probe\"")),
        };
        let fails_open = self.on_store_error == OnStoreError::Open;
        let on_store_error = fails_open.then(|| limit(GuaranteeLevel::BestEffort, "on_store_error = \"open\""));
        // These statuses allow a second execution although the first may have taken effect. An
        // intermediary sends 502 and 504 without knowing whether the request was executed.
        let successes: Vec<u16> = (200..300).collect();
        let risky_statuses = [
            (&[502, 504][..], ResponseClass::Failed, "502 or 504 in retry_status"),
            (&[502, 504], ResponseClass::Released, "502 or 504 in release_status"),
            (&successes, ResponseClass::Failed, "a 2xx status in retry_status"),
            (&successes, ResponseClass::Released, "a 2xx status in release_status"),
        ];
        let listed_class = |code: u16| self.recording.listed_class(StatusCode::from_u16(code).ok()?);
        let statuses = risky_statuses
            .into_iter()
            .filter(|(codes, class, _)| codes.iter().any(|code| listed_class(*code) == Some(*class)))
            .map(|(_, _, setting)| limit(GuaranteeLevel::BestEffort, setting));
        on_unknown.into_iter().chain(on_store_error).chain(statuses).collect()
    }
}

/// A setting that limits a route's guarantee level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GuaranteeLimit {
    /// The highest level possible with this setting.
    pub level: GuaranteeLevel,
    /// The setting and its value, for display.
    pub setting: &'static str,
}
