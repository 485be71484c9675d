//! Measures the time that a call spends executing or waiting for another call's execution.

use std::time::Duration;

use metrics::Histogram;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Measures how long a call executes and how long it waits. The rest of the call's latency is oncekey's overhead.
///
/// The waits are recorded as one sample when the timers are dropped. A call can wait several times, for example first
/// as a follower and then as the leader, and separate samples would lower the mean wait.
#[derive(Debug)]
pub struct Timers {
    execution: Histogram,
    wait: Histogram,
    total: Mutex<Total>,
}

#[derive(Debug, Default)]
struct Total {
    finished: Duration,
    /// The part of `finished` that was spent waiting, or `None` if the call has not waited.
    waited: Option<Duration>,
    running_since: Option<Instant>,
}

/// Measures the time from its creation until it is dropped, and then adds that time to the [`Timers`].
#[must_use = "dropping the guard stops the timer"]
pub(super) struct TimerGuard<'a> {
    timers: &'a Timers,
    activity: Activity,
}

enum Activity {
    Execution,
    Wait,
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
        self.start(Activity::Execution)
    }

    pub(super) fn start_wait(&self) -> TimerGuard<'_> {
        self.start(Activity::Wait)
    }

    fn start(&self, activity: Activity) -> TimerGuard<'_> {
        self.total.lock().running_since = Some(Instant::now());
        TimerGuard { timers: self, activity }
    }

    /// Returns the total time that the call has spent executing and waiting, including a timer that is still running.
    pub(crate) fn elapsed(&self) -> Duration {
        let total = self.total.lock();
        total.finished + total.running_since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

impl Drop for Timers {
    fn drop(&mut self) {
        if let Some(waited) = self.total.get_mut().waited {
            self.wait.record(waited);
        }
    }
}

impl Drop for TimerGuard<'_> {
    fn drop(&mut self) {
        let mut total = self.timers.total.lock();
        if let Some(since) = total.running_since.take() {
            let interval = since.elapsed();
            total.finished += interval;
            match self.activity {
                Activity::Execution => self.timers.execution.record(interval),
                Activity::Wait => *total.waited.get_or_insert_default() += interval,
            }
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
