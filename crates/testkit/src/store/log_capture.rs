//! Captures log output in tests.

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tracing::subscriber::{DefaultGuard, NoSubscriber};
use tracing::{Dispatch, Subscriber};

/// Sends this thread's events and spans to `subscriber` until the guard is dropped.
///
/// It also registers a no-op subscriber. With only one subscriber in the process, `tracing` caches
/// a callsite as disabled if another thread reaches it first.
#[must_use]
pub fn set_subscriber(subscriber: impl Subscriber + Send + Sync) -> SubscriberGuard {
    let noop = Dispatch::new(NoSubscriber::new());
    SubscriberGuard { _default: tracing::subscriber::set_default(subscriber), _noop: noop }
}

/// Returned by [`set_subscriber`].
pub struct SubscriberGuard {
    _default: DefaultGuard,
    _noop: Dispatch,
}

/// The current thread's log output, at all levels.
#[derive(Clone, Default)]
pub struct Log(Arc<Mutex<Vec<u8>>>);

impl Log {
    /// Captures output until the guard is dropped.
    #[must_use]
    pub fn capture() -> (Self, SubscriberGuard) {
        let log = Self::default();
        let writer = log.clone();
        let subscriber = tracing_subscriber::fmt().with_max_level(tracing::Level::TRACE).with_ansi(false);
        let guard = set_subscriber(subscriber.with_writer(move || writer.clone()).finish());
        (log, guard)
    }

    /// Returns the output so far.
    #[must_use]
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.0.lock()).into_owned()
    }
}

impl io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
