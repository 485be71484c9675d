//! Metrics, spans and live request events.

pub(crate) mod metrics;
pub(crate) mod mismatches;
pub(crate) mod spans;
pub mod tap;

use crate::telemetry::mismatches::MismatchTracker;
use crate::telemetry::tap::Taps;

/// Receivers of request outcomes, in addition to metrics.
#[derive(Clone, Debug, Default)]
pub struct Observers {
    /// Mismatch counts by scope.
    pub mismatches: MismatchTracker,
    /// Subscribers to live request events.
    pub taps: Taps,
}
