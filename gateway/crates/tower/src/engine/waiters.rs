//! Limits the number of waiting calls on a node (protocol rule W3).

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::future::{pending, poll_fn};
use std::hash::Hash;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use futures_util::task::AtomicWaker;
use metrics::Gauge;
use oncekey_core::OperationId;
use parking_lot::Mutex;

use crate::limiter::ScopeId;

/// Counts and limits the waiting calls of a node, across all keys. Each waiting call takes one *slot*.
pub(super) struct WaiterLimit(Mutex<Slots>);

struct Slots {
    max: usize,
    count: usize,
    by_scope: HashMap<ScopeId, usize>,
    /// The number of waiting duplicates of each record.
    duplicates: HashMap<OperationId, usize>,
    gauge: Gauge,
}

impl WaiterLimit {
    pub(super) fn new(max: usize, gauge: Gauge) -> Self {
        Self(Mutex::new(Slots { max, count: 0, by_scope: HashMap::new(), duplicates: HashMap::new(), gauge }))
    }

    /// Changes the limit. Current waiters keep their slots.
    pub(super) fn set_max(&self, max: usize) {
        self.0.lock().max = max;
    }

    pub(super) fn count(&self) -> usize {
        self.0.lock().count
    }

    /// Takes a waiter slot, or returns `None` if a limit is reached. A duplicate request passes its operation ID and
    /// `max_waiters_per_key` in `per_key`.
    ///
    /// One scope cannot take all slots: a quarter of them, rounded down, is kept for other scopes.
    pub(super) fn try_acquire(&self, scope: ScopeId, per_key: Option<(OperationId, usize)>) -> Option<WaiterSlot<'_>> {
        let mut slots = self.0.lock();
        let is_full = slots.count >= slots.max
            || slots.by_scope.get(&scope).copied().unwrap_or(0) >= slots.max - slots.max / 4
            || per_key.is_some_and(|(id, max)| slots.duplicates.get(&id).copied().unwrap_or(0) >= max);
        if is_full {
            return None;
        }
        let duplicate_of = per_key.map(|(id, _)| id);
        if let Some(id) = duplicate_of {
            *slots.duplicates.entry(id).or_default() += 1;
        }
        *slots.by_scope.entry(scope).or_default() += 1;
        slots.count += 1;
        slots.gauge.increment(1.0);
        Some(WaiterSlot { limit: Some(self), scope, duplicate_of })
    }
}

/// One waiting call's place in the [`WaiterLimit`]. Dropping it frees the place.
pub(super) struct WaiterSlot<'a> {
    /// `None` once the slot is free.
    limit: Option<&'a WaiterLimit>,
    scope: ScopeId,
    duplicate_of: Option<OperationId>,
}

impl WaiterSlot<'_> {
    /// Runs `wait` to its end, but frees the slot early if the client disconnects. The wait continues because the
    /// client may have closed only its sending side of the connection, and may still expect the response.
    pub(super) async fn hold_during<F: Future>(&mut self, wait: F) -> F::Output {
        let mut wait = std::pin::pin!(wait);
        tokio::select! {
            biased;
            output = &mut wait => return output,
            () = DisconnectSignal::wait() => self.free(),
        }
        wait.await
    }

    fn free(&mut self) {
        let Some(limit) = self.limit.take() else { return };
        let mut slots = limit.0.lock();
        if let Some(id) = self.duplicate_of {
            decrement(&mut slots.duplicates, id);
        }
        decrement(&mut slots.by_scope, self.scope);
        slots.count -= 1;
        slots.gauge.decrement(1.0);
    }
}

impl Drop for WaiterSlot<'_> {
    fn drop(&mut self) {
        self.free();
    }
}

fn decrement<K: Eq + Hash>(counts: &mut HashMap<K, usize>, key: K) {
    if let Entry::Occupied(mut count) = counts.entry(key) {
        *count.get_mut() -= 1;
        if *count.get() == 0 {
            count.remove();
        }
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

    /// Returns whether a call has been waiting for this signal since the last check, and resets that flag. The server
    /// has to watch its socket for a disconnect only if this returns `true`.
    pub fn take_needs_watch(&self) -> bool {
        self.needs_watch.swap(false, Ordering::AcqRel)
    }

    /// Reports that the client has closed or reset the connection.
    pub fn notify(&self) {
        self.disconnected.store(true, Ordering::Release);
        self.waker.wake();
    }

    /// Completes once the client of the current connection has disconnected.
    pub(super) async fn wait() {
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
