//! Guarantee levels, which describe the failures that deduplication survives.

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
