//! Time sources.

use std::time::Duration;

use parking_lot::Mutex;

use crate::Timestamp;

/// A source of time. Use [`SystemClock`] in production and [`ManualClock`] in tests.
pub trait Clock: Send + Sync + 'static {
    /// Returns the wall-clock time. Embedded stores use it as the store's clock.
    fn now(&self) -> Timestamp;

    /// Returns the monotonic time since an arbitrary origin, including time spent in system suspend.
    fn elapsed(&self) -> Duration;
}

/// The operating system's clocks.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    #[expect(clippy::disallowed_methods, reason = "all wall-clock reads go through here")]
    fn now(&self) -> Timestamp {
        let since_epoch = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        Timestamp::from_micros(i64::try_from(since_epoch.as_micros()).unwrap_or(i64::MAX))
    }

    #[cfg(unix)]
    fn elapsed(&self) -> Duration {
        // `Instant` stops during suspend on Linux, which would extend a lease. `CLOCK_BOOTTIME`
        // keeps running.
        #[cfg(target_os = "linux")]
        let clock = rustix::time::ClockId::Boottime;
        #[cfg(not(target_os = "linux"))]
        let clock = rustix::time::ClockId::Monotonic;
        let time = rustix::time::clock_gettime(clock);
        Duration::new(u64::try_from(time.tv_sec).unwrap_or(0), u32::try_from(time.tv_nsec).unwrap_or(0))
    }

    /// On Windows, `Instant` reads the performance counter, which keeps running during suspend.
    #[cfg(not(unix))]
    #[expect(clippy::disallowed_methods, reason = "all monotonic reads go through here")]
    fn elapsed(&self) -> Duration {
        static ORIGIN: std::sync::LazyLock<std::time::Instant> = std::sync::LazyLock::new(std::time::Instant::now);
        ORIGIN.elapsed()
    }
}

/// A clock for tests that moves only when advanced.
#[derive(Debug)]
pub struct ManualClock(Mutex<Readings>);

#[derive(Debug)]
struct Readings {
    now: Timestamp,
    elapsed: Duration,
}

impl ManualClock {
    /// Creates a clock with the wall-clock time `now` and no elapsed time.
    pub fn at(now: Timestamp) -> Self {
        Self(Mutex::new(Readings { now, elapsed: Duration::ZERO }))
    }

    /// Advances both the wall-clock time and the elapsed time.
    pub fn advance(&self, duration: Duration) {
        let mut clock = self.0.lock();
        clock.now = clock.now.after(duration);
        clock.elapsed += duration;
    }

    /// Advances only the wall-clock time, as a faulty time server would.
    pub fn jump(&self, duration: Duration) {
        let mut clock = self.0.lock();
        clock.now = clock.now.after(duration);
    }
}

impl Clock for ManualClock {
    fn now(&self) -> Timestamp {
        self.0.lock().now
    }

    fn elapsed(&self) -> Duration {
        self.0.lock().elapsed
    }
}
