//! Tracks where queue scans start.
//!
//! Reserved operations leave dead index entries, which vacuum cannot remove during a long
//! transaction such as a dump. To avoid rereading them on every scan, each process remembers how
//! far it has drained the queue.
//!
//! The queue has two indexes, so a position has two parts. New operations are ordered by *turn*,
//! their place in arrival order. All others are ordered by the time they are
//! due again.

use std::time::Duration;

use oncekey_core::Timestamp;

/// How far scans start behind the position already reached. Commits can finish out of order, so an
/// operation can become visible at a position that a scan has passed. If it is later than this margin,
/// it waits for the next full scan.
const COMMIT_LAG: Duration = Duration::from_secs(10);

/// How often a scan starts at the beginning of the queue.
const FULL_SCAN_INTERVAL: Duration = Duration::from_mins(1);

const MIN_TIME: Timestamp = Timestamp::from_micros(i64::MIN);

/// A position in the queue. A scan has reserved all operations before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ScanPosition {
    /// Position among reserved and rescheduled operations.
    pub(crate) due_at: Timestamp,
    /// Position among new operations.
    pub(crate) turn: i64,
}

impl ScanPosition {
    const START: Self = Self { due_at: MIN_TIME, turn: 0 };

    fn min(self, other: Self) -> Self {
        Self { due_at: self.due_at.min(other.due_at), turn: self.turn.min(other.turn) }
    }
}

/// The scan state of one process. All times come from the server's clock.
#[derive(Debug)]
pub(crate) struct ScanCursor {
    /// Where scans start. Trails the actual position by at least [`COMMIT_LAG`].
    position: ScanPosition,
    /// The next value of `position`, captured at `advanced_at`.
    next: ScanPosition,
    advanced_at: Timestamp,
    last_full_scan: Timestamp,
    full_scan_due: bool,
}

impl Default for ScanCursor {
    fn default() -> Self {
        Self {
            position: ScanPosition::START,
            next: ScanPosition::START,
            advanced_at: MIN_TIME,
            last_full_scan: MIN_TIME,
            full_scan_due: true,
        }
    }
}

impl ScanCursor {
    /// Returns the start position of the next scan.
    pub(crate) fn start_scan(&mut self) -> ScanPosition {
        if std::mem::take(&mut self.full_scan_due) { ScanPosition::START } else { self.position }
    }

    /// Returns the start position for scans that may miss late operations.
    pub(crate) fn position(&self) -> ScanPosition {
        self.position
    }

    /// Records a finished scan. If it found an operation that committed late, the position moves back
    /// to that operation, because more may be nearby.
    pub(crate) fn update(&mut self, reached: ScanPosition, now: Timestamp) {
        if now < self.advanced_at {
            // The server's clock went backwards, so new due times fall before the saved position.
            *self = Self::default();
        }
        self.position = self.position.min(reached);
        self.next = self.next.min(reached);
        if now.since(self.advanced_at) >= COMMIT_LAG {
            self.position = self.next;
            self.next = reached;
            self.advanced_at = now;
        }
        if now.since(self.last_full_scan) >= FULL_SCAN_INTERVAL {
            self.last_full_scan = now;
            self.full_scan_due = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_micros(seconds * 1_000_000)
    }

    fn position(seconds: i64) -> ScanPosition {
        ScanPosition { due_at: at(seconds), turn: seconds }
    }

    /// Simulates one scan per second, each draining the queue.
    fn cursor_after(seconds: i64) -> ScanCursor {
        let mut cursor = ScanCursor::default();
        for second in 0..=seconds {
            cursor.start_scan();
            cursor.update(position(second), at(second));
        }
        cursor
    }

    #[test]
    fn scan_start_trails_position() {
        let mut cursor = cursor_after(45);
        let start = cursor.start_scan();
        assert!(start.due_at <= at(35) && start.due_at >= at(20), "{start:?}");
        assert_eq!(start, cursor.position());
    }

    #[test]
    fn full_scan_runs_every_minute() {
        let mut cursor = cursor_after(59);
        assert_ne!(cursor.start_scan(), ScanPosition::START);
        cursor.update(position(60), at(60));
        assert_eq!(cursor.start_scan(), ScanPosition::START);
        cursor.update(position(61), at(61));
        assert_ne!(cursor.start_scan(), ScanPosition::START);
    }

    #[test]
    fn late_operation_rewinds_cursor() {
        let mut cursor = cursor_after(60);
        let late = ScanPosition { turn: 3, ..position(61) };
        for second in 61..80 {
            cursor.start_scan();
            cursor.update(late, at(second));
            assert_eq!(cursor.position().turn, late.turn, "at {second}");
        }
    }

    #[test]
    fn clock_regression_resets_cursor() {
        let mut cursor = cursor_after(45);
        cursor.update(position(-3600), at(-3600));
        assert_eq!(cursor.start_scan(), ScanPosition::START);
        cursor.update(position(-3599), at(-3599));
        assert!(cursor.start_scan().due_at <= at(-3599));
    }
}
