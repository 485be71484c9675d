//! The connection limit and eviction of idle connections.

use std::sync::Arc;

use tokio::sync::futures::Notified;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

/// Limits the connections of one listener. Clones share the same permits.
#[derive(Clone, Debug)]
pub(super) struct ConnectionLimiter {
    permits: Arc<Semaphore>,
    /// Wakes the longest-idle connection when no permit is available.
    eviction: Arc<Notify>,
}

/// A permit for one connection, released on drop.
pub(super) type ConnectionPermit = OwnedSemaphorePermit;

impl ConnectionLimiter {
    pub(super) fn new(count: usize) -> Self {
        Self { permits: Arc::new(Semaphore::new(count.min(Semaphore::MAX_PERMITS))), eviction: Arc::default() }
    }

    /// Acquires a permit. At the limit, this evicts the longest-idle connection, or waits if all are busy.
    pub(super) async fn acquire(&self) -> ConnectionPermit {
        if let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() {
            return permit;
        }
        self.eviction.notify_one();
        Arc::clone(&self.permits).acquire_owned().await.expect("the semaphore is never closed")
    }

    /// Resolves when this connection should close to free its permit. Poll it only while idle.
    pub(super) fn eviction(&self) -> Notified<'_> {
        self.eviction.notified()
    }
}
