//! Measures the time that a call spends executing or waiting for another call's execution.

use std::time::Duration;

use metrics::Histogram;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Records how long a call executes and how long it waits, in two histograms and as a total. The rest of the call's
/// latency is oncekey's overhead.
#[derive(Debug)]
pub struct Timers {
    execution: Histogram,
    wait: Histogram,
    total: Mutex<Total>,
}

#[derive(Debug, Default)]
struct Total {
    finished: Duration,
    running_since: Option<Instant>,
}

/// Measures the time from its creation until it is dropped, and then adds that time to the histogram and the total.
#[must_use = "dropping the guard stops the timer"]
pub(super) struct TimerGuard<'a> {
    histogram: &'a Histogram,
    total: &'a Mutex<Total>,
}

impl Default for Timers {
    /// Creates timers that record nothing.
    fn default() -> Self {
        Self::new(Histogram::noop(), Histogram::noop())
    }
}

impl Timers {
    pub(crate) fn new(execution: Histogram, wait: Histogram) -> Self {
        Self { execution, wait, total: Mutex::default() }
    }

    pub(super) fn start_execution(&self) -> TimerGuard<'_> {
        self.start(&self.execution)
    }

    pub(super) fn start_wait(&self) -> TimerGuard<'_> {
        self.start(&self.wait)
    }

    fn start<'a>(&'a self, histogram: &'a Histogram) -> TimerGuard<'a> {
        self.total.lock().running_since = Some(Instant::now());
        TimerGuard { histogram, total: &self.total }
    }

    /// Returns the total time that the call has spent executing and waiting, including a timer that is still running.
    pub(crate) fn elapsed(&self) -> Duration {
        let total = self.total.lock();
        total.finished + total.running_since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

impl Drop for TimerGuard<'_> {
    fn drop(&mut self) {
        let mut total = self.total.lock();
        if let Some(since) = total.running_since.take() {
            let interval = since.elapsed();
            total.finished += interval;
            self.histogram.record(interval);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn elapsed_includes_finished_and_running_intervals() {
        let timers = Timers::default();
        let wait = timers.start_wait();
        advance(2 * SECOND).await;
        drop(wait);
        advance(SECOND).await;
        assert_eq!(timers.elapsed(), 2 * SECOND);
        let _execution = timers.start_execution();
        advance(3 * SECOND).await;
        assert_eq!(timers.elapsed(), 5 * SECOND);
    }
}
