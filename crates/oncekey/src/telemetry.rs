//! Metrics, spans and the access log.

pub(crate) mod access_log;
pub(crate) mod metrics;
pub(crate) mod mismatches;
pub(crate) mod spans;
pub(crate) mod unmatched;

use crate::telemetry::mismatches::{MismatchTracker, ScopeKeyReuse};
use crate::telemetry::unmatched::{UnmatchedPath, UnmatchedTracker};

/// Receivers of request outcomes, in addition to metrics. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Observers {
    pub(crate) mismatches: MismatchTracker,
    pub(crate) unmatched: UnmatchedTracker,
}

impl Observers {
    /// Returns up to `limit` scopes in descending order of key mismatches.
    pub fn top_key_reuse(&self, limit: usize) -> Vec<ScopeKeyReuse> {
        self.mismatches.top(limit)
    }

    /// Returns the most recent paths of keyed writes that matched no route, in descending order of requests.
    pub fn unmatched_paths(&self) -> Vec<UnmatchedPath> {
        self.unmatched.paths()
    }
}
