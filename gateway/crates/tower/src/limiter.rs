//! Shares execution permits and buffer space fairly between scopes (protocol rule W3).
//!
//! Capacity is counted in *units*. A unit is one execution in the engine, and one byte in the HTTP
//! layer's memory budget.

use std::collections::BTreeMap;
use std::collections::hash_map::Entry;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use foldhash::HashMap;
use metrics::Gauge;
use oncekey_core::Scope;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::shutdown::ShutdownSignal;

/// How long a request waits for an execution permit or buffer space before it is rejected.
pub(crate) const OVERLOAD_TIMEOUT: Duration = Duration::from_secs(5);

/// Identifies a scope within this process. Requests without a scope share the default value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct ScopeId(u64);

impl From<&Scope> for ScopeId {
    fn from(scope: &Scope) -> Self {
        static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        // The source can include a path, which would give one caller any number of shares.
        Self(HASHER.hash_one(scope.value()))
    }
}

/// A resizable semaphore that one scope cannot monopolize. Clones share their capacity.
///
/// Released units go to the waiting scope that holds the fewest. If several hold the same
/// number, they take turns.
#[derive(Clone, Debug)]
pub(crate) struct FairLimiter(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    state: Mutex<State>,
    closed: ShutdownSignal,
    /// Notified when a waiter joins a queue.
    enqueued: Notify,
}

/// The usage and waiters of a limiter.
///
/// Waiters are served as soon as there is room for them, before the lock is released. A new request
/// that fits can therefore be granted without checking the queues.
#[derive(Debug)]
struct State {
    capacity: u64,
    scope_limit: fn(u64) -> u64,
    used: u64,
    used_by_scope: HashMap<ScopeId, u64>,
    queues: HashMap<ScopeId, Queue>,
    /// Orders arrivals and turns.
    sequence: u64,
    gauge: Gauge,
}

/// The waiters of one scope. It is never empty.
#[derive(Debug)]
struct Queue {
    last_turn: u64,
    waiters: BTreeMap<Ticket, oneshot::Sender<()>>,
}

/// A waiter's position in its scope's queue. Smaller requests sort first, so that a large one
/// cannot block a permit that needs only a few more units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Ticket {
    units: u64,
    arrival: u64,
}

impl FairLimiter {
    /// Creates a limiter. `scope_limit` computes from the capacity how many units one scope may
    /// hold, and `gauge` tracks the units in use.
    pub(crate) fn new(capacity: u64, scope_limit: fn(u64) -> u64, gauge: Gauge) -> Self {
        let state = State {
            capacity,
            scope_limit,
            used: 0,
            used_by_scope: HashMap::default(),
            queues: HashMap::default(),
            sequence: 0,
            gauge,
        };
        Self(Arc::new(Shared { state: Mutex::new(state), closed: ShutdownSignal::default(), enqueued: Notify::new() }))
    }

    /// Returns a permit for `scope` that holds no units yet.
    pub(crate) fn empty_permit(&self, scope: ScopeId) -> FairPermit {
        FairPermit { shared: Arc::clone(&self.0), scope, units: 0 }
    }

    /// Rejects current and future waiters.
    pub(crate) fn close(&self) {
        self.0.closed.cancel();
    }

    /// Changes the capacity. Permits stay valid, so a lower capacity takes effect as they are released.
    pub(crate) fn resize(&self, capacity: u64) {
        let mut state = self.0.state.lock();
        state.capacity = capacity;
        state.grant_to_waiters();
    }
}

#[expect(clippy::cast_precision_loss, reason = "the gauge counts far fewer than 2^52 units")]
impl State {
    fn max_per_scope(&self) -> u64 {
        (self.scope_limit)(self.capacity).max(1)
    }

    fn used_by(&self, scope: ScopeId) -> u64 {
        self.used_by_scope.get(&scope).copied().unwrap_or(0)
    }

    fn fits(&self, scope: ScopeId, units: u64) -> bool {
        units <= self.capacity.saturating_sub(self.used) && self.used_by(scope) + units <= self.max_per_scope()
    }

    /// A waiter that is held back by its own scope's limit has no use for the units of other scopes.
    fn has_waiter_for_units_of(&self, holder: ScopeId) -> bool {
        self.queues.iter().any(|(scope, queue)| {
            let is_within_limit = |ticket: &Ticket| self.used_by(*scope) + ticket.units <= self.max_per_scope();
            *scope == holder || queue.waiters.keys().next().is_some_and(is_within_limit)
        })
    }

    fn charge(&mut self, scope: ScopeId, units: u64) {
        self.used += units;
        *self.used_by_scope.entry(scope).or_default() += units;
        self.gauge.increment(units as f64);
    }

    fn release(&mut self, scope: ScopeId, units: u64) {
        self.used -= units;
        if let Entry::Occupied(mut used) = self.used_by_scope.entry(scope) {
            *used.get_mut() -= units;
            if *used.get() == 0 {
                used.remove();
            }
        }
        self.gauge.decrement(units as f64);
        self.grant_to_waiters();
    }

    fn enqueue(&mut self, scope: ScopeId, units: u64, granted: oneshot::Sender<()>) -> Ticket {
        self.sequence += 1;
        let ticket = Ticket { units, arrival: self.sequence };
        let queue = self.queues.entry(scope).or_insert(Queue { last_turn: ticket.arrival, waiters: BTreeMap::new() });
        queue.waiters.insert(ticket, granted);
        // Units may have been released between the failed `try_grow` and this call. That release did
        // not see this waiter, which would otherwise sleep although there is room.
        if self.fits(scope, units) {
            self.grant_to_waiters();
        }
        ticket
    }

    fn dequeue(&mut self, scope: ScopeId, ticket: Ticket) -> Option<oneshot::Sender<()>> {
        let queue = self.queues.get_mut(&scope)?;
        let waiter = queue.waiters.remove(&ticket);
        if queue.waiters.is_empty() {
            self.queues.remove(&scope);
        }
        waiter
    }

    fn grant_to_waiters(&mut self) {
        while self.used < self.capacity
            && let Some((scope, ticket)) = self.next_waiter()
        {
            self.charge(scope, ticket.units);
            self.sequence += 1;
            self.queues.entry(scope).and_modify(|queue| queue.last_turn = self.sequence);
            if let Some(granted) = self.dequeue(scope, ticket) {
                let _ = granted.send(());
            }
        }
    }

    /// Chooses among the first waiters of all scopes whose requests fit. The scope that holds the fewest
    /// units wins, and then the one that was served least recently.
    fn next_waiter(&self) -> Option<(ScopeId, Ticket)> {
        self.queues
            .iter()
            .filter_map(|(scope, queue)| Some((*scope, *queue.waiters.keys().next()?, queue.last_turn)))
            .filter(|(scope, ticket, _)| self.fits(*scope, ticket.units))
            .min_by_key(|(scope, _, last_turn)| (self.used_by(*scope), *last_turn))
            .map(|(scope, ticket, _)| (scope, ticket))
    }
}

/// Units of a [`FairLimiter`], released on drop. A request for more than one scope may hold is
/// reduced to that maximum, so that it does not wait forever.
#[derive(Debug)]
pub(crate) struct FairPermit {
    shared: Arc<Shared>,
    scope: ScopeId,
    units: u64,
}

impl FairPermit {
    /// Grows to `units` if there is room to grow to `eventual` units. Returns whether it succeeded.
    ///
    /// Without the `eventual` check, several partly buffered bodies could fill the budget and each wait
    /// for the others. With it, the permit that grew last can always reach its full size.
    pub(crate) fn try_grow(&mut self, units: u64, eventual: u64) -> bool {
        if units <= self.units {
            return true;
        }
        let mut state = self.shared.state.lock();
        let added = self.missing_units(units, &state);
        let required_room = self.missing_units(eventual, &state).max(added);
        let fits = !self.shared.closed.is_cancelled() && state.fits(self.scope, required_room);
        if fits {
            state.charge(self.scope, added);
            self.units += added;
        }
        fits
    }

    /// Waits until the permit holds `units`. Returns `false` if the node has shut down. Dropping the
    /// future leaves the queue and loses no units.
    pub(crate) async fn grow(&mut self, units: u64) -> bool {
        if self.try_grow(units, units) {
            return true;
        }
        let (sender, granted) = oneshot::channel();
        let ticket = {
            let mut state = self.shared.state.lock();
            let missing = self.missing_units(units, &state);
            state.enqueue(self.scope, missing, sender)
        };
        self.shared.enqueued.notify_waiters();
        let waiter = QueueGuard { permit: self, ticket };
        waiter.permit.shared.closed.run_until_cancelled(granted).await.is_some()
    }

    /// Resolves once a waiter could use this permit's units.
    pub(crate) async fn contended(&self) {
        loop {
            let enqueued = self.shared.enqueued.notified();
            if self.shared.state.lock().has_waiter_for_units_of(self.scope) {
                return;
            }
            enqueued.await;
        }
    }

    /// Keeps at most `units` and returns a permit with the rest.
    #[must_use]
    pub(crate) fn split_off(&mut self, units: u64) -> Self {
        let rest = self.units.saturating_sub(units);
        self.units -= rest;
        Self { shared: Arc::clone(&self.shared), scope: self.scope, units: rest }
    }

    /// Returns whether the permit holds no units.
    pub(crate) const fn is_empty(&self) -> bool {
        self.units == 0
    }

    fn missing_units(&self, units: u64, state: &State) -> u64 {
        units.min(state.max_per_scope()).saturating_sub(self.units)
    }
}

impl Drop for FairPermit {
    fn drop(&mut self) {
        if self.units > 0 {
            self.shared.state.lock().release(self.scope, self.units);
        }
    }
}

/// Ends a wait when dropped. If the units were granted, it adds them to the permit. Otherwise it
/// removes the waiter from the queue.
struct QueueGuard<'a> {
    permit: &'a mut FairPermit,
    ticket: Ticket,
}

impl Drop for QueueGuard<'_> {
    fn drop(&mut self) {
        if self.permit.shared.state.lock().dequeue(self.permit.scope, self.ticket).is_none() {
            self.permit.units += self.ticket.units;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use futures_util::future::BoxFuture;

    use super::*;

    fn limiter(capacity: u64) -> FairLimiter {
        FairLimiter::new(capacity, |capacity| capacity, Gauge::noop())
    }

    fn acquire_all(limiter: &FairLimiter) -> Vec<FairPermit> {
        let permits = std::iter::repeat_with(|| limiter.empty_permit(ScopeId(0)));
        permits.map_while(|mut permit| permit.try_grow(1, 1).then_some(permit)).collect()
    }

    /// Joins the queue for one unit.
    fn wait(limiter: &FairLimiter, scope: u64) -> BoxFuture<'static, Option<FairPermit>> {
        let mut permit = limiter.empty_permit(ScopeId(scope));
        let mut waiter = async move { permit.grow(1).await.then_some(permit) }.boxed();
        assert!((&mut waiter).now_or_never().is_none());
        waiter
    }

    #[test]
    fn shrinking_takes_effect_as_permits_are_released() {
        let limiter = limiter(3);
        let mut in_use = acquire_all(&limiter);
        limiter.resize(1);
        in_use.truncate(1);
        assert!(acquire_all(&limiter).is_empty(), "the only permit is in use");
        in_use.clear();
        assert_eq!(acquire_all(&limiter).len(), 1);
    }

    #[test]
    fn resize_and_close_wake_waiters() {
        let limiter = limiter(0);
        let (first, second) = (wait(&limiter, 0), wait(&limiter, 0));
        limiter.resize(1);
        let _permit = first.now_or_never().unwrap().unwrap();
        limiter.close();
        assert!(second.now_or_never().unwrap().is_none());
    }

    #[test]
    fn released_unit_goes_to_scope_that_holds_fewest() {
        let limiter = limiter(2);
        let mut in_use = acquire_all(&limiter);
        let (_same_scope, other_scope) = (wait(&limiter, 0), wait(&limiter, 1));
        in_use.pop();
        assert!(other_scope.now_or_never().is_some());
    }

    #[test]
    fn equal_scopes_take_turns() {
        let limiter = limiter(0);
        let [first, second, other_scope] = [0, 0, 1].map(|scope| wait(&limiter, scope));
        limiter.resize(1);
        for waiter in [first, other_scope, second] {
            assert!(waiter.now_or_never().is_some());
        }
    }

    #[test]
    fn cancelled_waiters_leave_nothing_behind() {
        let limiter = limiter(0);
        let (granted, queued) = (wait(&limiter, 0), wait(&limiter, 1));
        limiter.resize(1);
        drop((queued, granted));
        let state = limiter.0.state.lock();
        assert_eq!((state.used, state.used_by_scope.len(), state.queues.len()), (0, 0, 0));
    }

    #[test]
    fn permit_is_contended_only_by_waiters_that_could_use_it() {
        let limiter = FairLimiter::new(2, |_| 1, Gauge::noop());
        let [mut first, mut second] = [0, 1].map(|scope| limiter.empty_permit(ScopeId(scope)));
        assert!(first.try_grow(1, 1) && second.try_grow(1, 1));
        let mut contended = first.contended().boxed();
        let _at_own_limit = wait(&limiter, 1);
        assert!((&mut contended).now_or_never().is_none());
        assert!(second.contended().now_or_never().is_some());
        let _without_room = wait(&limiter, 2);
        assert!(contended.now_or_never().is_some());
    }

    #[test]
    fn growing_permits_cannot_deadlock() {
        let limiter = limiter(10);
        let [mut first, mut second] = [0, 1].map(|scope| limiter.empty_permit(ScopeId(scope)));
        assert!(first.try_grow(5, 8));
        assert!(!second.try_grow(5, 8), "neither could finish");
        assert!(first.try_grow(8, 8));
    }
}
