//! Memory limits for buffered bodies (protocol rule W3).

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Bodies up to this many bytes count as connection overhead and need no permit.
pub(crate) const SMALL_BODY_LIMIT: u64 = 64 * 1024;

/// Limits the memory that a node uses for buffered bodies. Clones share the limit.
///
/// Requests and responses use separate pools, so a request that holds its body can always
/// eventually get memory for its response.
#[derive(Clone, Debug)]
pub(crate) struct MemoryBudget {
    pub(crate) requests: MemoryPool,
    pub(crate) responses: MemoryPool,
    /// Request copies in shadow mode have their own pool so that they never delay protected requests.
    pub(crate) shadow: MemoryPool,
    /// Limits fingerprinting of large bodies to one per core. It is CPU-bound, and no pool accounts
    /// for the memory of decoder windows.
    fingerprint_permits: Arc<Semaphore>,
}

/// Reserved memory, released when the last clone is dropped.
pub(crate) type MemoryPermit = Arc<dyn Send + Sync>;

/// One part of the budget. Each semaphore permit represents 1 KiB.
#[derive(Clone, Debug)]
pub(crate) struct MemoryPool {
    semaphore: Arc<Semaphore>,
    capacity_kib: u32,
    bodies: Arc<Mutex<BodyPermits>>,
}

/// The permits of bodies being sent, keyed by buffer address.
type BodyPermits = HashMap<usize, Weak<dyn Send + Sync>>;

impl MemoryBudget {
    /// Divides `bytes` between requests (two thirds) and responses (one third). Shadow mode may use
    /// an additional eighth.
    pub(crate) fn new(bytes: u64) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            requests: MemoryPool::new(bytes / 3 * 2),
            responses: MemoryPool::new(bytes / 3),
            shadow: MemoryPool::new(bytes / 8),
            fingerprint_permits: Arc::new(Semaphore::new(cores)),
        }
    }

    /// Waits in FIFO order for permission to fingerprint a large body.
    pub(crate) async fn acquire_fingerprint_permit(&self) -> OwnedSemaphorePermit {
        Arc::clone(&self.fingerprint_permits).acquire_owned().await.expect("the semaphore is never closed")
    }
}

impl MemoryPool {
    fn new(bytes: u64) -> Self {
        // Each reservation is one `acquire_many` call, which takes a `u32`.
        let capacity_kib = u32::try_from(bytes / 1024).unwrap_or(u32::MAX).max(1);
        Self { semaphore: Arc::new(Semaphore::new(capacity_kib as usize)), capacity_kib, bodies: Arc::default() }
    }

    /// Reserves `bytes` in FIFO order. An amount above the capacity reserves the entire pool.
    pub(crate) async fn acquire(&self, bytes: u64) -> Option<MemoryPermit> {
        self.acquire_pair([bytes, 0]).await[0].take()
    }

    /// Reserves two amounts atomically and returns a separate permit for each.
    pub(crate) async fn acquire_pair(&self, bytes: [u64; 2]) -> [Option<MemoryPermit>; 2] {
        let [first, second] = bytes.map(|bytes| if bytes <= SMALL_BODY_LIMIT { 0 } else { self.required_kib(bytes) });
        let second = second.min(self.capacity_kib - first);
        if first + second == 0 {
            return [None, None];
        }
        let permit = Arc::clone(&self.semaphore).acquire_many_owned(first + second).await;
        let mut permit = permit.expect("the semaphore is never closed");
        let rest = permit.split(second as usize).expect("the permit covers both amounts");
        [(first > 0).then(|| into_shared(permit)), (second > 0).then(|| into_shared(rest))]
    }

    /// Reserves `bytes` without waiting. Small amounts count too, because the data may outlive its
    /// connection.
    pub(crate) fn try_acquire(&self, bytes: u64) -> Result<Option<MemoryPermit>, BudgetExceeded> {
        if bytes == 0 {
            return Ok(None);
        }
        let permit = Arc::clone(&self.semaphore).try_acquire_many_owned(self.required_kib(bytes));
        permit.map(|permit| Some(into_shared(permit))).map_err(|_| BudgetExceeded)
    }

    /// Reserves memory for `body` without waiting. Responses that send the same buffer share a permit.
    pub(crate) fn try_acquire_shared(&self, body: &Bytes) -> Result<Option<MemoryPermit>, BudgetExceeded> {
        if body.len() as u64 <= SMALL_BODY_LIMIT {
            return Ok(None);
        }
        let mut bodies = self.bodies.lock();
        if let Some(permit) = bodies.get(&address(body)).and_then(Weak::upgrade) {
            return Ok(Some(permit));
        }
        let permit = Arc::clone(&self.semaphore).try_acquire_many_owned(self.required_kib(body.len() as u64));
        permit.map(|permit| Some(register(&mut bodies, body, into_shared(permit)))).map_err(|_| BudgetExceeded)
    }

    /// Lets later responses that send the same buffer share `permit`.
    pub(crate) fn register(&self, body: &Bytes, permit: MemoryPermit) -> MemoryPermit {
        register(&mut self.bodies.lock(), body, permit)
    }

    fn required_kib(&self, bytes: u64) -> u32 {
        u32::try_from(bytes.div_ceil(1024)).unwrap_or(u32::MAX).min(self.capacity_kib)
    }
}

/// The pool has too little free memory.
#[derive(Debug)]
pub(crate) struct BudgetExceeded;

fn address(body: &Bytes) -> usize {
    body.as_ptr() as usize
}

fn register(bodies: &mut BodyPermits, body: &Bytes, permit: MemoryPermit) -> MemoryPermit {
    // The permit keeps the buffer alive so that no other body can reuse its address.
    let permit: MemoryPermit = Arc::new((body.clone(), permit));
    bodies.retain(|_, permit| permit.strong_count() > 0);
    bodies.insert(address(body), Arc::downgrade(&permit));
    permit
}

fn into_shared(permit: OwnedSemaphorePermit) -> MemoryPermit {
    Arc::new(permit)
}
