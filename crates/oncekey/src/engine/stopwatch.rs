//! Measures the time that a call spends waiting or executing.

use std::sync::Arc;
use std::time::Duration;

use metrics::Histogram;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Accumulates time intervals and records each one in a histogram.
#[derive(Debug)]
pub struct Stopwatch {
    histogram: Histogram,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    accumulated: Duration,
    running_since: Option<Instant>,
}

/// Ends the current interval when dropped.
#[must_use = "dropping the guard stops the stopwatch"]
#[derive(Debug)]
pub struct StopwatchGuard(Arc<Stopwatch>);

impl Default for Stopwatch {
    /// Creates a stopwatch without a histogram.
    fn default() -> Self {
        Self::new(Histogram::noop())
    }
}

impl Stopwatch {
    /// Creates a stopwatch that records each interval in seconds.
    pub fn new(histogram: Histogram) -> Self {
        Self { histogram, state: Mutex::default() }
    }

    /// Starts an interval, restarting any interval that is already running.
    pub fn start(self: &Arc<Self>) -> StopwatchGuard {
        self.state.lock().running_since = Some(Instant::now());
        StopwatchGuard(Arc::clone(self))
    }

    /// Returns the total time, including a running interval.
    pub fn elapsed(&self) -> Duration {
        let state = self.state.lock();
        state.accumulated + state.running_since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

impl Drop for StopwatchGuard {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        if let Some(since) = state.running_since.take() {
            let interval = since.elapsed();
            state.accumulated += interval;
            self.0.histogram.record(interval);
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
        let watch = Arc::new(Stopwatch::default());
        let first = watch.start();
        advance(2 * SECOND).await;
        drop(first);
        advance(SECOND).await;
        assert_eq!(watch.elapsed(), 2 * SECOND);
        let _second = watch.start();
        advance(3 * SECOND).await;
        assert_eq!(watch.elapsed(), 5 * SECOND);
    }
}
