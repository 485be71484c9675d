//! Spaces out the batches of transactional gateway routes.
//!
//! Batches normally form while the previous one runs. On a transactional route, the application is
//! usually the bottleneck, so its claims and the reads that confirm its commits arrive one by one. Each
//! would then cost a whole statement on the database that the application needs too.
//!
//! These jobs therefore wait until a short interval has passed since the previous batch. The interval
//! is a small fraction of the time that the application takes for a request. A job never waits on an
//! idle store, and any other kind of job starts the batch at once.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use oncekey_core::State;
use oncekey_store::RecordSnapshot;

/// The interval is the duration of an attempt divided by this number, up to [`MAX_INTERVAL`].
const INTERVALS_PER_ATTEMPT: u32 = 8;
const MAX_INTERVAL: Duration = Duration::from_millis(4);

/// An attempt that ended longer ago says nothing about the current load.
const MAX_ATTEMPT_AGE: Duration = Duration::from_secs(1);

/// The minimum time between the starts of two batches whose jobs can all wait.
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

fn recent_attempt_duration(RecordSnapshot { record, now, .. }: &RecordSnapshot) -> Option<Duration> {
    let ended = record.times.ended?;
    let is_recent = now.since(ended) <= MAX_ATTEMPT_AGE;
    (record.transactional && record.state == State::Completed && is_recent).then(|| ended.since(record.times.started))
}

#[cfg(test)]
mod tests {
    use oncekey_store::change::{self, ClaimChange};
    use oncekey_store_test::{START, samples};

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
