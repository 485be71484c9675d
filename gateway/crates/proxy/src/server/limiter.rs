//! The connection limit and eviction of idle connections.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::FutureExt as _;
use tokio::sync::futures::Notified;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

/// Limits the connections of one listener. Clones share the same permits.
#[derive(Clone, Debug)]
pub(super) struct ConnectionLimiter {
    permits: Arc<Semaphore>,
    /// Wakes the connection that has waited longest for its client when no permit is available.
    eviction: Arc<Notify>,
    /// Whether a new connection waits for a permit.
    is_full: Arc<AtomicBool>,
}

/// A permit for one connection, released on drop.
pub(super) type ConnectionPermit = OwnedSemaphorePermit;

impl ConnectionLimiter {
    pub(super) fn new(count: usize) -> Self {
        let permits = Arc::new(Semaphore::new(count.min(Semaphore::MAX_PERMITS)));
        Self { permits, eviction: Arc::default(), is_full: Arc::default() }
    }

    /// Acquires a permit. At the limit, this evicts an idle or stalled connection, or waits if all are busy.
    pub(super) async fn acquire(&self) -> ConnectionPermit {
        if let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() {
            return permit;
        }
        self.is_full.store(true, Ordering::Release);
        self.evict();
        let permit = Arc::clone(&self.permits).acquire_owned().await.expect("the semaphore is never closed");
        self.is_full.store(false, Ordering::Release);
        // If no connection was idle, `Notify` has stored the eviction request. Consume it, or the next
        // connection to become idle would be closed although this client already has its permit.
        self.eviction.notified().now_or_never();
        permit
    }

    /// Tells the next connection in the queue to close, if a permit is still needed.
    pub(super) fn evict(&self) {
        if self.is_full.load(Ordering::Acquire) {
            self.eviction.notify_one();
        }
    }

    /// Resolves when this connection should close to free its permit. Do not poll it while busy.
    pub(super) fn eviction(&self) -> Notified<'_> {
        self.eviction.notified()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn permit_released_by_busy_connection_cancels_eviction() {
        let limiter = ConnectionLimiter::new(1);
        let busy = limiter.acquire().await;
        let mut waiting = std::pin::pin!(limiter.acquire());
        assert!(waiting.as_mut().now_or_never().is_none());
        drop(busy);
        let _permit = waiting.await;
        assert!(limiter.eviction().now_or_never().is_none(), "the new connection should not be evicted");
    }
}
