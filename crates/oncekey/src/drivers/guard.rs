//! Rolls back a dropped transaction, for the drivers whose own transactions cannot own their connection.

use tokio::runtime::Handle;

/// A connection that returns to its pool when it is dropped.
#[allow(unreachable_pub, reason = "it bounds a public type if a feature for deadpool-postgres is on")]
pub trait Pooled: Send + 'static {
    /// Runs `ROLLBACK` after any statement that is still running. Returns whether the connection can be used again.
    fn roll_back(&mut self) -> impl Future<Output = bool> + Send;

    /// Closes the connection instead of returning it to the pool.
    fn close(self);
}

/// Holds a connection that may have an open transaction, and keeps it out of the pool until that has ended. Otherwise
/// the connection's next user would write inside a transaction that never commits.
pub(super) struct Guard<C: Pooled> {
    connection: Option<C>,
    is_rolling_back: bool,
}

impl<C: Pooled> Guard<C> {
    pub(super) fn new(connection: C) -> Self {
        Self { connection: Some(connection), is_rolling_back: false }
    }

    pub(super) fn get(&self) -> &C {
        self.connection.as_ref().expect("the connection is removed only when the guard ends")
    }

    pub(super) fn get_mut(&mut self) -> &mut C {
        self.connection.as_mut().expect("the connection is removed only when the guard ends")
    }

    /// Returns the connection to the pool. Its transaction must have ended.
    pub(super) fn release(mut self) {
        self.connection = None;
    }
}

impl<C: Pooled> Drop for Guard<C> {
    /// Rolls back in a task, which keeps the connection's place in the pool until the server has answered. Closes the
    /// connection only if that task fails or cannot run.
    ///
    /// Closing it at once would let the pool open another, while the old backend may still wait for a lock. Clients
    /// that time out and retry would then use up all of the server's connections.
    fn drop(&mut self) {
        let Some(connection) = self.connection.take() else { return };
        match Handle::try_current() {
            Ok(runtime) if !self.is_rolling_back => {
                let mut guard = Self { connection: Some(connection), is_rolling_back: true };
                runtime.spawn(async move {
                    if guard.get_mut().roll_back().await {
                        guard.release();
                    }
                });
            }
            _ => connection.close(),
        }
    }
}
