//! Delays claims and lookups briefly, so that more of them share one SQL statement.
//!
//! The store sends concurrent claims to PostgreSQL as one *batch*, and does the same with lookups. A
//! batch normally fills while the previous one runs. That does not work on a transactional gateway
//! route, where the application records its response in the store's database. The application is
//! usually the bottleneck there, so the claims, and the lookups that confirm its commits, arrive one by
//! one. Each would cost a whole statement on a database that the application also needs.
//!
//! Such calls therefore wait until a short interval has passed since the previous batch started. The
//! interval is a small fraction of the time that the application takes for a request. If the store has
//! been idle for that long, a call does not wait at all. A call that cannot wait, such as one that
//! records an outcome, starts the batch at once.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use oncekey_core::State;
use oncekey_store::RecordSnapshot;

/// The interval is the duration of an attempt divided by this number, up to [`MAX_INTERVAL`].
const INTERVALS_PER_ATTEMPT: u32 = 8;
const MAX_INTERVAL: Duration = Duration::from_millis(4);

/// Attempts that ended longer ago than this are ignored, because they do not reflect the current load.
const MAX_ATTEMPT_AGE: Duration = Duration::from_secs(1);

/// The minimum time between the starts of two batches, if all calls in the second one can wait.
#[derive(Debug, Default)]
pub(crate) struct Pacing {
    /// In whole milliseconds, which is the resolution of Tokio's timers.
    interval_millis: AtomicU64,
}

impl Pacing {
    pub(crate) fn interval(&self) -> Duration {
        Duration::from_millis(self.interval_millis.load(Ordering::Relaxed))
    }

    /// Derives the interval from the fastest transactional attempt that has just committed among
    /// `records`. Without such an attempt, the interval becomes zero.
    pub(crate) fn update<'a>(&self, records: impl Iterator<Item = &'a RecordSnapshot>) {
        let fastest = records.filter_map(recent_attempt_duration).min().unwrap_or_default();
        let interval = MAX_INTERVAL.min(fastest / INTERVALS_PER_ATTEMPT);
        self.interval_millis.store(interval.subsec_millis().into(), Ordering::Relaxed);
    }
}

/// Returns how long the record's attempt took, if it was transactional and has just completed.
fn recent_attempt_duration(RecordSnapshot { record, now, .. }: &RecordSnapshot) -> Option<Duration> {
    let ended = record.times.ended?;
    let is_recent = now.since(ended) <= MAX_ATTEMPT_AGE;
    (record.transactional && record.state == State::Completed && is_recent).then(|| ended.since(record.times.started))
}

#[cfg(test)]
mod tests {
    use oncekey_store::change::{self, ClaimChange};
    use oncekey_testkit::store::{START, samples};

    use super::*;

    /// Returns a record that took `duration_millis` to complete and is read `age_millis` later.
    fn completed(transactional: bool, duration_millis: u64, age_millis: u64) -> RecordSnapshot {
        let ClaimChange::Put(mut record) = change::on_claim(None, &samples::claim_for("k"), START) else {
            panic!("the claim should be granted");
        };
        let ended = START.after(Duration::from_millis(duration_millis));
        record.state = State::Completed;
        record.transactional = transactional;
        record.times.ended = Some(ended);
        let now = ended.after(Duration::from_millis(age_millis));
        RecordSnapshot { record: *record, response: None, owner_alive: true, now }
    }

    #[test]
    fn interval_follows_fastest_recent_transactional_attempt() {
        let pacing = Pacing::default();
        for (records, expected_millis) in [
            (vec![completed(true, 900, 0)], 4),
            (vec![], 0),
            (vec![completed(true, 900, 0), completed(true, 17, 0)], 2),
            (vec![completed(true, 7, 0)], 0),
            (vec![completed(false, 900, 0)], 0),
            (vec![completed(true, 900, 5000)], 0),
        ] {
            pacing.update(records.iter());
            assert_eq!(pacing.interval(), Duration::from_millis(expected_millis), "{records:?}");
        }
    }
}
