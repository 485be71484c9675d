//! Decides whether the store's clock can be trusted to expire records (protocol rule E9).
//!
//! The node subtracts its own monotonic clock, `Clock::elapsed`, from the store's wall clock. This *offset* stays
//! constant unless a clock jumps or drifts. The smallest offset seen so far is the *baseline*. An offset far above the
//! baseline means that the store's clock has jumped ahead.

use std::time::Duration;

use oncekey_store::Timestamp;
use parking_lot::Mutex;

/// How far the store's clock may jump ahead, compared with this node's monotonic clock, before the node stops treating
/// records as expired.
const TOLERANCE: Duration = Duration::from_mins(1);

/// Detects forward jumps of the store's clock, by comparing it with this node's monotonic clock.
///
/// A forward jump would expire records early and allow a second execution, so no record is treated as expired while the
/// store's clock is ahead. A backward jump only keeps records for longer, so the node accepts it, and measures later
/// jumps from there.
#[derive(Debug, Default)]
pub(super) struct StoreTime(Mutex<Readings>);

#[derive(Debug, Default)]
struct Readings {
    /// The smallest value seen so far of the store's time minus this node's monotonic time, in microseconds. If the
    /// current value is much larger, the store's clock has jumped ahead.
    baseline: Option<i64>,
    ahead: bool,
}

impl StoreTime {
    /// Returns `false` if the store's clock was too far ahead when [`Self::observe`] last checked it.
    pub(super) fn is_trusted(&self) -> bool {
        !self.0.lock().ahead
    }

    /// Returns whether the store's time `now` can be trusted to expire records, because it has not jumped ahead. Unlike
    /// [`Self::observe`], this changes no state.
    pub(super) fn would_trust(&self, now: Timestamp, elapsed: Duration) -> bool {
        let offset = offset(now, elapsed);
        self.0.lock().baseline.is_none_or(|baseline| !is_ahead(offset, baseline))
    }

    /// Returns whether the store's time `now` can be trusted to expire records, and remembers the result.
    ///
    /// `elapsed` is the time on this node's monotonic clock, and must be taken before the store call. If it were taken
    /// afterwards, a slow reply would make the store's clock seem behind. Later calls would then see a forward jump
    /// that never happened.
    pub(super) fn observe(&self, now: Timestamp, elapsed: Duration) -> bool {
        let offset = offset(now, elapsed);
        let mut readings = self.0.lock();
        let baseline = readings.baseline.map_or(offset, |baseline| baseline.min(offset));
        readings.baseline = Some(baseline);
        let ahead = is_ahead(offset, baseline);
        if ahead != readings.ahead {
            readings.ahead = ahead;
            metrics::gauge!("oncekey_store_clock_ahead").set(if ahead { 1.0 } else { 0.0 });
            if ahead {
                tracing::error!("the store's clock is more than a minute ahead; expiry and sweeping are suspended");
            } else {
                tracing::info!("the store's clock is back in sync; expiry has resumed");
            }
        }
        !ahead
    }
}

/// Returns the store's time `now` minus this node's monotonic time `elapsed`, in microseconds.
fn offset(now: Timestamp, elapsed: Duration) -> i64 {
    now.as_micros().saturating_sub(i64::try_from(elapsed.as_micros()).unwrap_or(i64::MAX))
}

fn is_ahead(offset: i64, baseline: i64) -> bool {
    u128::try_from(offset.saturating_sub(baseline)).unwrap_or(0) > TOLERANCE.as_micros()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each reading is the store's time, the elapsed time (both in seconds) and whether it is trusted.
    #[track_caller]
    fn assert_readings(readings: &[(i64, u64, bool)]) {
        let time = StoreTime::default();
        for &(store, elapsed, trusted) in readings {
            let now = Timestamp::from_micros((1000 + store) * 1_000_000);
            let elapsed = Duration::from_secs(elapsed);
            assert_eq!(time.would_trust(now, elapsed), trusted, "store {store}s");
            assert_eq!(time.observe(now, elapsed), trusted, "store {store}s");
        }
    }

    #[test]
    fn synchronized_clock_is_trusted() {
        assert_readings(&[(0, 0, true), (10, 10, true), (10_000, 9_950, true)]);
    }

    #[test]
    fn forward_jump_is_untrusted_until_reverted() {
        assert_readings(&[(0, 0, true), (3600, 1, false), (3700, 101, false), (110, 110, true)]);
    }

    #[test]
    fn backward_jump_moves_baseline() {
        assert_readings(&[(7200, 0, true), (10, 10, true), (7220, 20, false)]);
    }
}
