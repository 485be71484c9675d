//! Measures the time that a call spends executing or waiting for another call's execution.

use std::convert::Infallible;
use std::future::pending;
use std::time::Duration;

use metrics::Histogram;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::waiters::DisconnectSignal;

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
    /// The part of `finished` for which the client waited, or `None` if the call has not waited.
    waited: Option<Duration>,
    disconnected_at: Option<Instant>,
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

    /// Notes when the client disconnects, and never completes. The gateway's calls keep waiting after a disconnect, so a
    /// client that gave up after a second would otherwise seem to have waited for the whole execution.
    pub(super) async fn watch_client(&self) -> Infallible {
        DisconnectSignal::wait().await;
        self.total.lock().disconnected_at.get_or_insert_with(Instant::now);
        pending().await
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
                Activity::Wait => {
                    let waited = total.disconnected_at.map_or(interval, |end| end.saturating_duration_since(since));
                    *total.waited.get_or_insert_default() += waited;
                }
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
