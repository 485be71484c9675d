//! Locks that keep the duplicates of a running operation away from the store.

use std::pin::Pin;
use std::time::Duration;

use async_trait::async_trait;
use oncekey_core::OperationId;

/// Short-lived locks that tell other nodes that an operation is running (protocol rule W5).
///
/// A lock never permits an execution. Only a claim does, so a lock may be lost at any time. No call
/// fails or waits long: if the locks are unavailable, every operation is reported as unlocked.
#[async_trait]
pub trait OperationLocks: Send + Sync + 'static {
    /// Takes the lock if it is free, or extends it if it has this `value`. It expires after `ttl`.
    async fn lock(&self, id: OperationId, value: &[u8], ttl: Duration);

    /// Frees the lock if it has this `value`, and wakes its watchers on all nodes.
    async fn unlock(&self, id: OperationId, value: &[u8]);

    /// Returns the lock's value if it is held.
    async fn get(&self, id: OperationId) -> Option<Vec<u8>>;

    /// Returns a future that completes when any node unlocks `id`. It may miss that, or complete early.
    fn watch_unlock(&self, id: OperationId) -> Pin<Box<dyn Future<Output = ()> + Send>>;
}
