//! Guarantee levels, that of a store, and the operator's assumption about it (protocol rules G1 and G4).

use std::fmt;
use std::str::FromStr;

/// The guarantee that a route provides on a given store. Weaker levels compare as less.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum GuaranteeLevel {
    /// At most one execution until a restart or an eviction.
    BestEffort,
    /// At most one execution until a failover loses a claim.
    AtMostOnceUntilFailover,
    /// At most one execution per key until the record expires. Ambiguous outcomes become `unknown`.
    AtMostOnce,
    /// Exactly one effect in the store's database and one response, even across crashes.
    ExactlyOnce,
}

impl GuaranteeLevel {
    /// All levels, weakest first.
    pub const ALL: [Self; 4] = [Self::BestEffort, Self::AtMostOnceUntilFailover, Self::AtMostOnce, Self::ExactlyOnce];

    /// The name used in configuration, the admin API and metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::BestEffort => "best_effort",
            Self::AtMostOnceUntilFailover => "at_most_once_until_failover",
            Self::AtMostOnce => "at_most_once",
            Self::ExactlyOnce => "exactly_once",
        }
    }
}

impl fmt::Display for GuaranteeLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for GuaranteeLevel {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Self::ALL.into_iter().find(|level| level.name() == text).ok_or(())
    }
}

/// The guarantee that a store provides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guarantee {
    /// The guarantee level. Whatever cannot be observed counts as its worst case.
    pub level: GuaranteeLevel,
    /// One sentence for each reason that the level is below `at_most_once`.
    pub limits: Vec<String>,
    /// The limits that were observed to make a restart or an eviction lose records. Unless this is empty, the gateway
    /// and the layer need the user's consent to start.
    pub losses: Vec<String>,
    /// Whether [`assume`](Self::assume) changed the level.
    pub is_assumed: bool,
    /// The level if everything that cannot be observed is safe.
    best_case: GuaranteeLevel,
    observed_limits: Vec<String>,
}

impl Default for Guarantee {
    /// Returns `at_most_once`, which a store then lowers for each risk that it finds.
    fn default() -> Self {
        let level = GuaranteeLevel::AtMostOnce;
        let [limits, losses, observed_limits] = Default::default();
        Self { level, limits, losses, is_assumed: false, best_case: level, observed_limits }
    }
}

impl Guarantee {
    /// Lowers the level for a risk that was observed. No assumption can override it.
    pub fn limit(&mut self, level: GuaranteeLevel, reason: impl Into<String>) {
        let reason = reason.into();
        self.level = self.level.min(level);
        self.best_case = self.best_case.min(level);
        add_once(&mut self.limits, reason.clone());
        if level == GuaranteeLevel::BestEffort {
            add_once(&mut self.losses, reason.clone());
        }
        add_once(&mut self.observed_limits, reason);
    }

    /// Lowers the level for a risk that cannot be ruled out, such as an unreadable setting.
    pub fn limit_unless_assumed(&mut self, level: GuaranteeLevel, reason: &str) {
        self.level = self.level.min(level);
        add_once(&mut self.limits, format!("{reason}; if this is safe, set `assume_guarantee`"));
    }

    /// Applies the `assume_guarantee` setting. It can always lower the level, but never raises it
    /// over a risk that was observed.
    #[must_use]
    pub fn assume(mut self, assumed: Option<GuaranteeLevel>) -> Self {
        let Some(assumed) = assumed else { return self };
        let level = assumed.min(self.best_case);
        if level > self.level {
            self.limits.clone_from(&self.observed_limits);
        }
        if level < self.best_case {
            self.limits.push(format!("`assume_guarantee` is {assumed}"));
        }
        Self { is_assumed: level != self.level, level, ..self }
    }
}

/// The servers of a cluster usually share their settings.
fn add_once(limits: &mut Vec<String>, reason: String) {
    if !limits.contains(&reason) {
        limits.push(reason);
    }
}

#[cfg(test)]
mod tests {
    use GuaranteeLevel::{AtMostOnce, AtMostOnceUntilFailover, BestEffort, ExactlyOnce};

    use super::*;

    #[test]
    fn assumption_overrides_only_what_cannot_be_observed() {
        // The limit that was observed, the one that was not, the assumption and the result.
        for (observed, unobserved, assumed, expected) in [
            (AtMostOnce, AtMostOnce, BestEffort, BestEffort),
            (AtMostOnce, AtMostOnce, ExactlyOnce, AtMostOnce),
            (AtMostOnce, BestEffort, AtMostOnce, AtMostOnce),
            (AtMostOnce, BestEffort, AtMostOnceUntilFailover, AtMostOnceUntilFailover),
            (AtMostOnceUntilFailover, BestEffort, AtMostOnce, AtMostOnceUntilFailover),
            (BestEffort, AtMostOnce, AtMostOnce, BestEffort),
        ] {
            let mut guarantee = Guarantee::default();
            guarantee.limit(observed, "observed");
            guarantee.limit_unless_assumed(unobserved, "unreadable");
            let before = guarantee.clone().assume(None).level;
            assert_eq!(before, observed.min(unobserved));
            let guarantee = guarantee.assume(Some(assumed));
            assert_eq!((guarantee.level, guarantee.is_assumed), (expected, expected != before), "{guarantee:?}");
        }
    }
}
