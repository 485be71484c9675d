//! The optional Redis lock. Duplicates on other nodes wait for it, and need not poll the store (protocol rule W5).
//!
//! A node takes the lock after the store has granted its claim, and frees it after recording the
//! outcome. Duplicates on other nodes wait for the lock instead of claiming and polling. A missing lock
//! therefore only adds queries, and a stale one only delays duplicates until they read the record.
//!
//! A lock's value is 16 random bytes that identify its holder, followed by the record's fingerprint.

use std::time::Duration;

use oncekey_core::{Fingerprint, OperationId};
use oncekey_store::StoreHandle;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout, timeout_at};

use super::random;

/// How long a lock lasts unless it is renewed, and so how long it remains after its node has died.
const TTL: Duration = Duration::from_secs(2);

const RENEW_INTERVAL: Duration = Duration::from_millis(500);

/// How often a waiter looks at the lock, in case it has expired or a notification was lost.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// How often a waiter reads the record while the lock is held, in case the lock is stale.
pub(super) const READ_INTERVAL: Duration = Duration::from_secs(1);

const HOLDER_LEN: usize = 16;

/// Returns the value for a new lock. If the store is encrypted, the value omits the fingerprint, which must stay
/// secret.
fn new_value(store: &StoreHandle, fingerprint: &Fingerprint) -> Vec<u8> {
    let holder: [u8; HOLDER_LEN] = random::bits();
    if store.is_encrypted() { holder.to_vec() } else { [&holder, &encode(fingerprint)[..]].concat() }
}

fn encode(fingerprint: &Fingerprint) -> Vec<u8> {
    [fingerprint.digest(), fingerprint.recipe().to_string().as_bytes()].concat()
}

/// Runs `execution` while holding the lock. The execution starts at once, without waiting for the lock.
///
/// The lock is freed before this returns, so that the client's next request is not mistaken for a duplicate of a
/// running request. If the claim expires first, the lock is freed then, so that it does not delay a retry.
pub(super) async fn hold<T>(
    store: &StoreHandle,
    id: OperationId,
    fingerprint: &Fingerprint,
    is_claim_valid: impl Fn() -> bool,
    execution: impl Future<Output = T>,
) -> T {
    let Some(locks) = store.locks() else { return execution.await };
    let value = &new_value(store, fingerprint);
    let finished = Notify::new();
    let execute = async {
        let result = execution.await;
        finished.notify_one();
        result
    };
    let renew = async {
        loop {
            locks.lock(id, value, TTL).await;
            if timeout(RENEW_INTERVAL, finished.notified()).await.is_ok() || !is_claim_valid() {
                return locks.unlock(id, value).await;
            }
        }
    };
    tokio::join!(renew, execute).1
}

/// Returns whether a lock shows that a request with this fingerprint is running.
pub(super) async fn is_held_for(store: &StoreHandle, id: OperationId, fingerprint: &Fingerprint) -> bool {
    let Some(locks) = store.locks().filter(|_| !store.is_encrypted()) else { return false };
    locks.get(id).await.is_some_and(|value| value.get(HOLDER_LEN..) == Some(&encode(fingerprint)))
}

/// How a wait for a lock ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LockWait {
    /// The holder freed the lock during the wait, which shows that the holder was alive.
    Freed,
    Held,
    /// There is no lock, or it has expired.
    Absent,
}

/// Waits briefly for the lock to be freed, until `deadline` at the latest.
pub(super) async fn wait_for_unlock(store: &StoreHandle, id: OperationId, deadline: Instant) -> LockWait {
    let Some(locks) = store.locks() else { return LockWait::Absent };
    // Subscribe first, so that an unlock just after the read is not missed.
    let unlocked = locks.watch_unlock(id);
    if locks.get(id).await.is_none() {
        return LockWait::Absent;
    }
    let freed = timeout_at(deadline.min(Instant::now() + CHECK_INTERVAL), unlocked).await;
    if freed.is_ok() { LockWait::Freed } else { LockWait::Held }
}
