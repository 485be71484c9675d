//! Graceful shutdown of client connections (protocol rule D4).
//!
//! This module tracks the listener, connection and tunnel tasks. The engine drains running
//! executions separately.

use std::time::Duration;

use oncekey_tower::internal::ShutdownSignal;
use tokio_util::task::TaskTracker;

/// How long shutdown waits for a stream or tunnel that may never end.
pub(crate) const STREAM_GRACE: Duration = Duration::from_secs(3);

/// A handle for shutting down all client connections. Clones share the same state.
#[derive(Clone, Debug, Default)]
pub struct Drain {
    tasks: TaskTracker,
    stop: ShutdownSignal,
    abort: ShutdownSignal,
}

impl Drain {
    /// Creates a handle with no tasks.
    pub fn new() -> Self {
        Self::default()
    }

    /// Waits for `delay`, then stops accepting and closes idle connections. In-flight requests
    /// continue. Dropping the future during `delay` has no effect.
    pub async fn begin(&self, delay: Duration) {
        tokio::time::sleep(delay).await;
        self.stop.cancel();
        self.tasks.close();
    }

    /// Waits up to `limit` for all connections to close. Returns `false` on timeout.
    pub async fn wait_for_connections(&self, limit: Duration) -> bool {
        tokio::time::timeout(limit, self.tasks.wait()).await.is_ok()
    }

    /// Aborts the remaining requests, streams and tunnels. Returns the number of aborted tasks.
    pub async fn abort_remaining(&self) -> usize {
        let remaining = self.tasks.len();
        self.abort.cancel();
        self.tasks.wait().await;
        remaining
    }

    /// Spawns a task that shutdown waits for. The task must exit when `aborted` resolves.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(task);
    }

    /// Returns the signal that is cancelled when the listener stops accepting.
    pub(crate) fn stopping(&self) -> &ShutdownSignal {
        &self.stop
    }

    /// Resolves when the remaining tasks must abort.
    pub(crate) async fn aborted(&self) {
        self.abort.cancelled().await;
    }
}
