//! Limits the number of waiting calls on a node (protocol rule W3).

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::future::{pending, poll_fn};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use futures_util::task::AtomicWaker;
use metrics::Gauge;
use oncekey_core::RecordId;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::limiter::ScopeId;

/// The waiter slots of a node, across all keys and response types.
pub(crate) struct WaiterLimit(Mutex<Slots>);

struct Slots {
    max: usize,
    count: usize,
    arrivals: u64,
    /// The waiters of each scope, in arrival order.
    by_scope: HashMap<ScopeId, BTreeMap<u64, WaiterEntry>>,
    /// The number of waiting duplicates of each record.
    duplicates: HashMap<RecordId, usize>,
    gauge: Gauge,
}

struct WaiterEntry {
    duplicate_of: Option<RecordId>,
    /// Dropping this tells the waiter that it lost its slot.
    _eviction: oneshot::Sender<()>,
}

impl WaiterLimit {
    pub(crate) fn new(max: usize, gauge: Gauge) -> Self {
        Self(Mutex::new(Slots {
            max,
            count: 0,
            arrivals: 0,
            by_scope: HashMap::new(),
            duplicates: HashMap::new(),
            gauge,
        }))
    }

    /// Changes the limit without evicting current waiters.
    pub(crate) fn set_max(&self, max: usize) {
        self.0.lock().max = max;
    }

    pub(crate) fn count(&self) -> usize {
        self.0.lock().count
    }

    /// Takes a slot. A duplicate passes its record and that record's limit in `per_key`.
    ///
    /// If the node is full, the newest waiter of the scope with the most slots is evicted, provided
    /// that this makes the distribution more even.
    pub(crate) fn try_acquire(&self, scope: ScopeId, per_key: Option<(RecordId, usize)>) -> Option<WaiterSlot<'_>> {
        let mut slots = self.0.lock();
        if per_key.is_some_and(|(id, max)| slots.duplicates.get(&id).copied().unwrap_or(0) >= max) {
            return None;
        }
        if slots.count >= slots.max {
            let own_slots = slots.by_scope.get(&scope).map_or(0, BTreeMap::len);
            let (&largest_scope, waiters) = slots.by_scope.iter().max_by_key(|(_, waiters)| waiters.len())?;
            // With a difference of only one slot, the two scopes would just keep evicting each other.
            if waiters.len() <= own_slots + 1 {
                return None;
            }
            let newest = *waiters.keys().next_back()?;
            slots.remove(largest_scope, newest);
        }
        let (eviction, evicted) = oneshot::channel();
        let arrival = slots.insert(scope, WaiterEntry { duplicate_of: per_key.map(|(id, _)| id), _eviction: eviction });
        Some(WaiterSlot { limit: self, scope, arrival, evicted })
    }
}

impl Slots {
    fn insert(&mut self, scope: ScopeId, waiter: WaiterEntry) -> u64 {
        if let Some(id) = waiter.duplicate_of {
            *self.duplicates.entry(id).or_default() += 1;
        }
        self.arrivals += 1;
        self.by_scope.entry(scope).or_default().insert(self.arrivals, waiter);
        self.count += 1;
        self.gauge.increment(1.0);
        self.arrivals
    }

    fn remove(&mut self, scope: ScopeId, arrival: u64) {
        let Some(waiters) = self.by_scope.get_mut(&scope) else { return };
        let Some(waiter) = waiters.remove(&arrival) else { return };
        if waiters.is_empty() {
            self.by_scope.remove(&scope);
        }
        if let Some(id) = waiter.duplicate_of
            && let Entry::Occupied(mut count) = self.duplicates.entry(id)
        {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        self.count -= 1;
        self.gauge.decrement(1.0);
    }
}

/// Counts towards the [`WaiterLimit`] until it is dropped.
pub(crate) struct WaiterSlot<'a> {
    limit: &'a WaiterLimit,
    scope: ScopeId,
    arrival: u64,
    evicted: oneshot::Receiver<()>,
}

impl WaiterSlot<'_> {
    /// Completes when the slot is evicted in favor of another scope.
    ///
    /// If the client disconnects, the slot is freed and this never returns. The call keeps waiting,
    /// because a client that has only half-closed its connection still expects the response.
    pub(crate) async fn evicted(mut self) {
        tokio::select! {
            _ = &mut self.evicted => return,
            () = DisconnectSignal::wait() => {}
        }
        drop(self);
        pending::<()>().await;
    }
}

impl Drop for WaiterSlot<'_> {
    fn drop(&mut self) {
        self.limit.0.lock().remove(self.scope, self.arrival);
    }
}

tokio::task_local! {
    static DISCONNECT: Arc<DisconnectSignal>;
}

/// Tells a waiting call that its client has closed the connection.
///
/// Most servers drop the call in that case and do not need this. A server that supports half-closed
/// connections must keep the call, and uses this signal to free its waiter slot.
#[derive(Debug, Default)]
pub struct DisconnectSignal {
    needs_watch: AtomicBool,
    disconnected: AtomicBool,
    waker: AtomicWaker,
}

impl DisconnectSignal {
    /// Makes this signal available to the calls that run inside the `connection` future. The
    /// connection must run only one call at a time.
    pub fn scope<F: Future>(self: Arc<Self>, connection: F) -> impl Future<Output = F::Output> {
        DISCONNECT.scope(self, connection)
    }

    /// Returns whether a waiting call has been polled since the last check. Only then does the
    /// server have to watch its socket.
    pub fn take_needs_watch(&self) -> bool {
        self.needs_watch.swap(false, Ordering::AcqRel)
    }

    /// Reports that the client has closed or reset the connection.
    pub fn notify(&self) {
        self.disconnected.store(true, Ordering::Release);
        self.waker.wake();
    }

    async fn wait() {
        let Ok(signal) = DISCONNECT.try_with(Arc::clone) else { return pending().await };
        poll_fn(|cx| {
            signal.waker.register(cx.waker());
            if signal.disconnected.load(Ordering::Acquire) {
                return Poll::Ready(());
            }
            signal.needs_watch.store(true, Ordering::Release);
            Poll::Pending
        })
        .await;
    }
}
