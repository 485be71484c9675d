//! Chooses how to recover from an unknown outcome (protocol rule E7), and reports how a route's
//! policy limits its guarantee. The engine performs the chosen action.

use std::time::Duration;

use http::StatusCode;
use oncekey_core::policy::ResponseClass;
use oncekey_store::{GuaranteeLevel, Record, State, Timestamp};

use super::Policy;

/// How a route handles unknown outcomes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum OnUnknown {
    /// Nothing is executed until an operator resolves the record or it expires.
    #[default]
    Hold,
    /// The next retry executes again with the same key. The upstream must be idempotent itself.
    Retry,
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
}

#[doc(hidden)]
impl Policy {
    /// Chooses the action for a record whose effective state is unknown at the store time `now`.
    ///
    /// A clock that jumped ahead makes live owners look dead, and records look old. If `trust_clock` is
    /// false, nothing is executed or given up on the basis of time. Retrying a record that is stored as
    /// `unknown` does not depend on the clock.
    pub fn recovery_action(&self, record: &Record, now: Timestamp, trust_clock: bool) -> RecoveryAction {
        let can_recover_now = self.can_recover(record.attempts, record.age(now));
        if can_recover_now && (trust_clock || record.state == State::Unknown) {
            RecoveryAction::Execute
        } else if !trust_clock && self.can_recover(record.attempts, Duration::ZERO) {
            RecoveryAction::Wait
        } else {
            RecoveryAction::Hold
        }
    }

    /// Whether a retry can resolve an outcome that is unknown after `attempts` executions, once `age` has
    /// passed since the first claim.
    pub fn can_recover(&self, attempts: u32, age: Duration) -> bool {
        match self.on_unknown {
            OnUnknown::Hold => false,
            OnUnknown::Retry => attempts < self.max_attempts && age < self.retry_window,
        }
    }

    /// Lists the settings that limit the route's guarantee regardless of the store.
    pub fn guarantee_limits(&self) -> Vec<GuaranteeLimit> {
        // A transactional attempt is fenced before the next one starts, so retries are always safe.
        if self.transactional {
            return Vec::new();
        }
        let mut limits = Vec::new();
        let mut add = |level, setting| limits.push(GuaranteeLimit { level, setting });
        if self.on_unknown == OnUnknown::Retry {
            add(GuaranteeLevel::BestEffort, "on_unknown = \"retry\"");
        }
        if self.fail_open {
            add(GuaranteeLevel::BestEffort, "fail_open = true");
        }
        let is_listed_as = |class, code: u16| {
            StatusCode::from_u16(code).is_ok_and(|status| self.recording.listed_class(status) == Some(class))
        };
        // An intermediary sends these statuses without knowing whether the request was executed.
        let gateway_errors = [502, 504];
        if gateway_errors.iter().any(|code| is_listed_as(ResponseClass::Failed, *code)) {
            add(GuaranteeLevel::BestEffort, "502 or 504 in retry_status");
        }
        if gateway_errors.iter().any(|code| is_listed_as(ResponseClass::Released, *code)) {
            add(GuaranteeLevel::BestEffort, "502 or 504 in release_status");
        }
        if (200..300).any(|code| is_listed_as(ResponseClass::Failed, code)) {
            add(GuaranteeLevel::BestEffort, "a 2xx status in retry_status");
        }
        if (200..300).any(|code| is_listed_as(ResponseClass::Released, code)) {
            add(GuaranteeLevel::BestEffort, "a 2xx status in release_status");
        }
        limits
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
