//! A clock for deadlines and pauses, which stands still while the machine does not run the test.
//!
//! The nodes have the test's priority, so they wait for a core when it does. That time says nothing about
//! them. A node that is stuck does not delay the test, and misses its deadline as it would in real time.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep};

const TICK: Duration = Duration::from_millis(10);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(super) struct Clock {
    /// The ticks for which the test was awake.
    ticks: Arc<AtomicU32>,
    _task: JoinSet<Infallible>,
}

impl Clock {
    pub(super) fn start() -> Self {
        let ticks = Arc::new(AtomicU32::new(0));
        let counter = Arc::clone(&ticks);
        let count = async move {
            let mut interval = interval(TICK);
            interval.set_missed_tick_behavior(MissedTickBehavior::Skip);
            loop {
                interval.tick().await;
                counter.fetch_add(1, Ordering::Relaxed);
            }
        };
        Self { ticks, _task: JoinSet::from_iter([count]) }
    }

    pub(super) fn now(&self) -> Duration {
        TICK * self.ticks.load(Ordering::Relaxed)
    }

    pub(super) async fn sleep(&self, duration: Duration) {
        let end = self.now() + duration;
        // This clock is never faster than real time, so no sleep is too long.
        while self.now() < end {
            sleep(end.saturating_sub(self.now())).await;
        }
    }

    /// Returns the future's output, or `None` after `limit`.
    pub(super) async fn timeout<T>(&self, limit: Duration, future: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            output = future => Some(output),
            () = self.sleep(limit) => None,
        }
    }

    /// Polls `condition` for up to `limit`.
    pub(super) async fn wait_at_most(&self, limit: Duration, mut condition: impl AsyncFnMut() -> bool) {
        let poll = async {
            while !condition().await {
                self.sleep(POLL_INTERVAL).await;
            }
        };
        self.timeout(limit, poll).await;
    }
}

#[tokio::test(start_paused = true)]
async fn deadline_is_extended_only_by_stalls() {
    let limit = Duration::from_secs(15);
    for stall in [Duration::ZERO, Duration::from_mins(1)] {
        let (clock, start) = (Clock::start(), tokio::time::Instant::now());
        let stall_once = async {
            sleep(Duration::from_secs(1)).await;
            tokio::time::advance(stall).await;
        };
        tokio::join!(clock.wait_at_most(limit, async || false), stall_once);
        assert!(start.elapsed().abs_diff(limit + stall) <= 3 * TICK, "{:?}", start.elapsed());
    }
}
