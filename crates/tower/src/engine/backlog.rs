//! Enforces `max_queue_size` and shares the queue's space between scopes (protocol rule L8).
//!
//! The size of the backlog is the store's last measurement plus what this node has enqueued since.
//! Several nodes can therefore exceed the limit by one second's worth of requests.

use std::collections::HashMap;
use std::time::Duration;

use oncekey_core::Scope;
use oncekey_store::{StoreError, StoreHandle};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

/// A scope may use at most this multiple of the remaining free space. One scope can therefore fill
/// seven eighths of an empty queue.
const SHARE_FACTOR: u64 = 7;

/// How long a measurement is used. It is shorter near the limit, so that freed space is noticed soon.
const MAX_AGE: Duration = Duration::from_secs(1);
const MAX_AGE_WHEN_NEARLY_FULL: Duration = Duration::from_millis(100);

/// How long a request waits for a measurement before it uses the previous one.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct Backlog {
    state: Mutex<State>,
    /// When the total was measured. Locked during a measurement, so that concurrent calls share it.
    measured_at: tokio::sync::Mutex<Option<Instant>>,
}

#[derive(Default)]
struct State {
    limit: u64,
    /// The size of the requests in the store. Sizes per scope are measured only when the queue is
    /// nearly full.
    stored: Usage,
    /// Requests that this node is writing.
    pending: Usage,
}

/// Request sizes in bytes.
#[derive(Default)]
struct Usage {
    total: u64,
    scopes: HashMap<Scope, u64>,
}

impl Usage {
    fn of_scope(&self, scope: &Scope) -> u64 {
        self.scopes.get(scope).copied().unwrap_or(0)
    }
}

impl State {
    fn total(&self) -> u64 {
        self.stored.total + self.pending.total
    }

    /// Returns whether a scope that uses `used` bytes may add `bytes`. A scope with nothing queued
    /// may add a request of any size, unless the queue is full.
    fn allows(&self, used: u64, bytes: u64) -> bool {
        let free = self.limit.saturating_sub(self.total());
        let scope_limit = free.saturating_sub(bytes).saturating_mul(SHARE_FACTOR);
        free > 0 && (used == 0 || used + bytes <= scope_limit)
    }

    /// Returns whether some scope might not be allowed to add `bytes`.
    fn is_nearly_full(&self, bytes: u64) -> bool {
        !self.allows(self.total(), bytes)
    }
}

impl Backlog {
    pub(super) fn new(limit: u64) -> Self {
        Self { state: Mutex::new(State { limit, ..State::default() }), measured_at: tokio::sync::Mutex::default() }
    }

    pub(super) fn set_limit(&self, limit: u64) {
        self.state.lock().limit = limit;
    }

    /// Reserves space for a request. Returns `None` if the queue or the scope's share of it is full.
    pub(super) async fn reserve<'a>(
        &'a self,
        store: &StoreHandle,
        scope: &'a Scope,
        bytes: u64,
    ) -> Option<QueueSpace<'a>> {
        // Keep `measured_at` locked until the space is reserved. Otherwise another call's measurement
        // could clear this scope's size first, and the scope would appear to have nothing queued.
        let measuring = timeout(MEASURE_TIMEOUT, async {
            let mut measured_at = self.measured_at.lock().await;
            if let Err(error) = self.measure(&mut measured_at, store, scope, bytes).await {
                tracing::warn!(%error, "cannot measure the backlog; using its last known size");
            }
            measured_at
        });
        let _measurement_lock = measuring.await;
        let mut state = self.state.lock();
        let used = state.stored.of_scope(scope) + state.pending.of_scope(scope);
        if !state.allows(used, bytes) {
            return None;
        }
        state.pending.total += bytes;
        *state.pending.scopes.entry(scope.clone()).or_default() += bytes;
        Some(QueueSpace { backlog: self, scope, bytes, is_stored: false })
    }

    /// Refreshes the total size if it is stale, and measures `scope` if the queue is nearly full. A
    /// request that is stored meanwhile may count twice.
    async fn measure(
        &self,
        measured_at: &mut Option<Instant>,
        store: &StoreHandle,
        scope: &Scope,
        bytes: u64,
    ) -> Result<(), StoreError> {
        let max_age = if self.state.lock().is_nearly_full(bytes) { MAX_AGE_WHEN_NEARLY_FULL } else { MAX_AGE };
        if measured_at.is_none_or(|at| at.elapsed() >= max_age) {
            let before = self.state.lock().stored.total;
            let measured = store.queued_bytes(None).await;
            *measured_at = Some(Instant::now());
            let stored = &mut self.state.lock().stored;
            stored.scopes.clear();
            // Add the bytes that this node stored during the query, which the result may not include.
            stored.total = measured? + (stored.total - before);
        }
        {
            let mut state = self.state.lock();
            if !state.is_nearly_full(bytes) || state.total() >= state.limit || state.stored.scopes.contains_key(scope) {
                return Ok(());
            }
            // `QueueSpace` only adds to existing entries. Create this one before the query, so that
            // requests stored during the query are counted.
            state.stored.scopes.insert(scope.clone(), 0);
        }
        let measured = store.queued_bytes(Some(scope)).await?;
        *self.state.lock().stored.scopes.entry(scope.clone()).or_default() += measured;
        Ok(())
    }
}

/// The space for a request that is being written. Dropping it frees the space.
pub(super) struct QueueSpace<'a> {
    backlog: &'a Backlog,
    scope: &'a Scope,
    bytes: u64,
    is_stored: bool,
}

impl QueueSpace<'_> {
    /// Keeps the space in use, because the request is now in the store.
    pub(super) fn keep(mut self) {
        self.is_stored = true;
    }
}

impl Drop for QueueSpace<'_> {
    fn drop(&mut self) {
        let State { stored, pending, .. } = &mut *self.backlog.state.lock();
        pending.total -= self.bytes;
        match pending.scopes.get_mut(self.scope) {
            Some(used) if *used > self.bytes => *used -= self.bytes,
            _ => {
                pending.scopes.remove(self.scope);
            }
        }
        if self.is_stored {
            stored.total += self.bytes;
            if let Some(used) = stored.scopes.get_mut(self.scope) {
                *used += self.bytes;
            }
        }
    }
}
