//! Captures log output in tests.

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tracing::subscriber::{DefaultGuard, NoSubscriber};
use tracing::{Dispatch, Level, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::{Layer as _, SubscriberExt as _};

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
        let subscriber = tracing_subscriber::fmt().with_max_level(Level::TRACE).with_ansi(false);
        let guard = set_subscriber(subscriber.with_writer(move || writer.clone()).finish());
        (log, guard)
    }

    /// Captures only the spans and events of `target`, like `RUST_LOG=TARGET=info`.
    ///
    /// A second layer receives all targets up to the level `exported`, as a trace exporter would.
    #[must_use]
    pub fn capture_target(target: &str, exported: Option<Level>) -> (Self, SubscriberGuard) {
        let log = Self::default();
        let writer = log.clone();
        let lines = tracing_subscriber::fmt::layer().with_ansi(false).with_writer(move || writer.clone());
        let other = tracing_subscriber::fmt::layer().with_writer(io::sink);
        let subscriber = tracing_subscriber::registry()
            .with(lines.with_filter(Targets::new().with_target(target, Level::INFO)))
            .with(other.with_filter(LevelFilter::from(exported)));
        (log, set_subscriber(subscriber))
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
