//! A resizable limit on concurrent executions.

use std::sync::Arc;

use metrics::Gauge;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A resizable semaphore. Clones share their permits.
#[derive(Clone)]
pub(crate) struct ConcurrencyLimiter {
    semaphore: Arc<Semaphore>,
    capacity: Arc<Mutex<Capacity>>,
    in_use: Gauge,
}

struct Capacity {
    limit: usize,
    /// The number of acquired permits to discard on release after the limit was lowered.
    excess: usize,
}

/// A permit to execute one operation, released on drop.
pub(crate) struct ExecutionPermit {
    /// `None` only during `drop`.
    permit: Option<OwnedSemaphorePermit>,
    capacity: Arc<Mutex<Capacity>>,
    in_use: Gauge,
}

impl ConcurrencyLimiter {
    pub(crate) fn new(limit: usize, in_use: Gauge) -> Self {
        Self {
            semaphore: Arc::new(Semaphore::new(limit)),
            capacity: Arc::new(Mutex::new(Capacity { limit, excess: 0 })),
            in_use,
        }
    }

    /// Acquires a permit if one is free and no other call is waiting.
    pub(crate) fn try_acquire(&self) -> Option<ExecutionPermit> {
        Arc::clone(&self.semaphore).try_acquire_owned().ok().map(|permit| self.wrap(permit))
    }

    /// Waits for a permit in FIFO order. Returns `None` once the limiter is closed.
    pub(crate) async fn acquire(&self) -> Option<ExecutionPermit> {
        Arc::clone(&self.semaphore).acquire_owned().await.ok().map(|permit| self.wrap(permit))
    }

    fn wrap(&self, permit: OwnedSemaphorePermit) -> ExecutionPermit {
        self.in_use.increment(1.0);
        ExecutionPermit { permit: Some(permit), capacity: Arc::clone(&self.capacity), in_use: self.in_use.clone() }
    }

    /// Rejects current and future waiters.
    pub(crate) fn close(&self) {
        self.semaphore.close();
    }

    /// Changes the limit. Acquired permits stay valid, so a lower limit takes effect as they are released.
    pub(crate) fn resize(&self, limit: usize) {
        let mut capacity = self.capacity.lock();
        let (added, removed) = (limit.saturating_sub(capacity.limit), capacity.limit.saturating_sub(limit));
        capacity.limit = limit;
        let retained = added.min(capacity.excess);
        capacity.excess -= retained;
        self.semaphore.add_permits(added - retained);
        capacity.excess += removed - self.semaphore.forget_permits(removed);
    }
}

impl Drop for ExecutionPermit {
    fn drop(&mut self) {
        let Some(permit) = self.permit.take() else { return };
        self.in_use.decrement(1.0);
        // Release under the lock so that `resize` sees the permit as either acquired or free.
        let mut capacity = self.capacity.lock();
        if capacity.excess > 0 {
            capacity.excess -= 1;
            permit.forget();
        } else {
            drop(permit);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acquire_all(limiter: &ConcurrencyLimiter) -> Vec<ExecutionPermit> {
        std::iter::from_fn(|| limiter.try_acquire()).collect()
    }

    #[test]
    fn resize_sets_available_permits() {
        let limiter = ConcurrencyLimiter::new(2, Gauge::noop());
        for capacity in [5, 1, 3, 3, 0, 4] {
            limiter.resize(capacity);
            assert_eq!(acquire_all(&limiter).len(), capacity);
        }
    }

    #[test]
    fn shrinking_takes_effect_as_permits_are_released() {
        let limiter = ConcurrencyLimiter::new(3, Gauge::noop());
        let mut in_use = acquire_all(&limiter);
        limiter.resize(1);
        in_use.pop();
        in_use.pop();
        assert!(limiter.try_acquire().is_none(), "the only permit is in use");
        in_use.pop();
        assert_eq!(acquire_all(&limiter).len(), 1);
    }

    #[test]
    fn growing_cancels_pending_shrink() {
        let limiter = ConcurrencyLimiter::new(4, Gauge::noop());
        let in_use = acquire_all(&limiter);
        limiter.resize(1);
        limiter.resize(3);
        drop(in_use);
        assert_eq!(acquire_all(&limiter).len(), 3);
    }

    #[tokio::test]
    async fn resize_and_close_wake_waiters() {
        let limiter = ConcurrencyLimiter::new(0, Gauge::noop());
        let (permit, ()) = tokio::join!(limiter.acquire(), async { limiter.resize(1) });
        assert!(permit.is_some());
        let (none, ()) = tokio::join!(limiter.acquire(), async { limiter.close() });
        assert!(none.is_none());
    }
}
