//! Metrics, spans and live request events.

pub(crate) mod metrics;
pub(crate) mod mismatches;
pub(crate) mod spans;
pub mod tap;
pub(crate) mod unmatched;

use std::sync::Arc;

use oncekey_store::Clock;

use crate::telemetry::mismatches::{MismatchTracker, ScopeMismatches};
use crate::telemetry::tap::Taps;
use crate::telemetry::unmatched::{UnmatchedPath, UnmatchedTracker};

/// Receivers of request outcomes, in addition to metrics. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Observers {
    pub(crate) mismatches: MismatchTracker,
    pub(crate) unmatched: UnmatchedTracker,
    taps: Taps,
}

impl Observers {
    /// Creates observers that timestamp events with `clock`.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { mismatches: MismatchTracker::default(), unmatched: UnmatchedTracker::default(), taps: Taps::new(clock) }
    }

    /// Returns up to `limit` scopes in descending order of key mismatches.
    pub fn top_mismatches(&self, limit: usize) -> Vec<ScopeMismatches> {
        self.mismatches.top(limit)
    }

    /// Returns the most recent paths of keyed writes that matched no route, in descending order of requests.
    pub fn unmatched_paths(&self) -> Vec<UnmatchedPath> {
        self.unmatched.paths()
    }

    /// Returns the registry of subscribers to live request events.
    pub fn taps(&self) -> &Taps {
        &self.taps
    }
}
