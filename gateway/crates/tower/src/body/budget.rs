//! Memory limits for buffered bodies (protocol rule W3).

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use metrics::Gauge;
use oncekey_core::Scope;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::limiter::{FairLimiter, FairPermit, ScopeId};

/// Bodies up to this many bytes count as connection overhead and need no permit.
pub(crate) const SMALL_BODY_LIMIT: u64 = 64 * 1024;

/// Limits the memory that a node uses for buffered bodies. Clones share the limit.
///
/// Requests and responses use separate pools. With one pool, request bodies could fill it, and each
/// request would then wait for response memory that only the other waiting requests could free.
#[derive(Clone, Debug)]
pub(crate) struct MemoryBudget {
    pub(crate) requests: MemoryPool,
    pub(crate) responses: MemoryPool,
    /// Request copies in shadow mode have their own pool so that they never delay protected requests.
    pub(crate) shadow: MemoryPool,
    /// Limits fingerprinting of large bodies to one per core. It is CPU-bound, and no pool accounts
    /// for the internal buffers of the decompressor and the JSON parser.
    fingerprint_permits: Arc<Semaphore>,
}

/// Reserved memory, released when the last clone is dropped.
pub(crate) type MemoryPermit = Arc<dyn Send + Sync>;

/// One part of the budget.
#[derive(Clone, Debug)]
pub(crate) struct MemoryPool {
    /// Counts bytes.
    limiter: FairLimiter,
    /// The scope that this handle charges.
    scope: ScopeId,
    bodies: Arc<Mutex<BodyPermits>>,
}

/// The permits of bodies being sent, keyed by buffer address.
type BodyPermits = HashMap<usize, Weak<dyn Send + Sync>>;

impl MemoryBudget {
    /// Divides `bytes` between requests (two thirds) and responses (one third). Shadow mode may use
    /// an additional eighth. One scope may use three quarters of the request and response pools.
    pub(crate) fn new(bytes: u64) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            requests: MemoryPool::new(bytes / 3 * 2, |pool| pool / 4 * 3),
            responses: MemoryPool::new(bytes / 3, |pool| pool / 4 * 3),
            shadow: MemoryPool::new(bytes / 8, |pool| pool),
            fingerprint_permits: Arc::new(Semaphore::new(cores)),
        }
    }

    /// Waits in FIFO order for permission to fingerprint a large body.
    pub(crate) async fn acquire_fingerprint_permit(&self) -> OwnedSemaphorePermit {
        Arc::clone(&self.fingerprint_permits).acquire_owned().await.expect("the semaphore is never closed")
    }
}

impl MemoryPool {
    fn new(bytes: u64, scope_limit: fn(u64) -> u64) -> Self {
        let limiter = FairLimiter::new(bytes.max(1), scope_limit, Gauge::noop());
        Self { limiter, scope: ScopeId::default(), bodies: Arc::default() }
    }

    /// Returns a handle to the same pool that charges `scope`.
    pub(crate) fn for_scope(&self, scope: impl Into<ScopeId>) -> Self {
        Self { scope: scope.into(), ..self.clone() }
    }

    /// Returns a permit that can grow as a body arrives.
    pub(crate) fn empty_permit(&self) -> FairPermit {
        self.limiter.empty_permit(self.scope)
    }

    /// Waits until `bytes` can be reserved. An amount above the limit for one scope could never be
    /// granted, so it is reduced to that limit. Returns `None` for a small body, which needs no permit.
    pub(crate) async fn acquire(&self, bytes: u64) -> Option<MemoryPermit> {
        let mut permit = self.empty_permit();
        permit.grow(chargeable(bytes)).await;
        into_shared(permit)
    }

    /// Reserves `bytes` without waiting. Even amounts below `SMALL_BODY_LIMIT` are charged: shadow mode
    /// can keep a copy after its connection closes, so the number of connections does not limit them.
    pub(crate) fn try_acquire(&self, bytes: u64) -> Result<Option<MemoryPermit>, BudgetExceeded> {
        let mut permit = self.empty_permit();
        if permit.try_grow(bytes, bytes) { Ok(into_shared(permit)) } else { Err(BudgetExceeded) }
    }

    /// Charges `scope` for `body` without waiting. Responses that send the same buffer share a permit.
    pub(crate) fn try_acquire_shared(
        &self,
        scope: &Scope,
        body: &Bytes,
    ) -> Result<Option<MemoryPermit>, BudgetExceeded> {
        if body.len() as u64 <= SMALL_BODY_LIMIT {
            return Ok(None);
        }
        let mut bodies = self.bodies.lock();
        if let Some(permit) = bodies.get(&address(body)).and_then(Weak::upgrade) {
            return Ok(Some(permit));
        }
        Ok(self.for_scope(scope).try_acquire(body.len() as u64)?.map(|permit| register(&mut bodies, body, permit)))
    }

    /// Lets later responses that send the same buffer share `permit`.
    pub(crate) fn register(&self, body: &Bytes, permit: MemoryPermit) -> MemoryPermit {
        register(&mut self.bodies.lock(), body, permit)
    }
}

/// The pool has too little free memory.
#[derive(Debug)]
pub(crate) struct BudgetExceeded;

fn address(body: &Bytes) -> usize {
    body.as_ptr() as usize
}

fn register(bodies: &mut BodyPermits, body: &Bytes, permit: MemoryPermit) -> MemoryPermit {
    // The permit keeps the buffer alive. Otherwise another body could be allocated at the same address,
    // find this permit and never be charged.
    let permit: MemoryPermit = Arc::new((body.clone(), permit));
    bodies.retain(|_, permit| permit.strong_count() > 0);
    bodies.insert(address(body), Arc::downgrade(&permit));
    permit
}

/// Returns the bytes to reserve for a buffer of this size.
pub(crate) const fn chargeable(bytes: u64) -> u64 {
    if bytes <= SMALL_BODY_LIMIT { 0 } else { bytes }
}

pub(crate) fn into_shared(permit: FairPermit) -> Option<MemoryPermit> {
    if permit.is_empty() { None } else { Some(Arc::new(permit)) }
}
