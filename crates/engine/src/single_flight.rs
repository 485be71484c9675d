//! Coalesces concurrent calls for one record into a flight. One call leads, and the others wait
//! without holding a store connection, a thread or a body (protocol rules W1, W3).

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use metrics::Gauge;
use oncekey_core::{Fingerprint, RecordId, RecordedResponse};
use parking_lot::Mutex;
use tokio::sync::{oneshot, watch};

use crate::{CallOutcome, fault};

#[derive(Clone)]
pub(crate) enum Phase {
    AwaitingPermit,
    Claiming,
    /// The operation is running on this or another node.
    Running,
    /// The request is running without a claim.
    FailOpen,
    Finished(SharedOutcome),
}

/// The outcome sent to all waiters of a flight.
#[derive(Clone)]
pub(crate) enum SharedOutcome {
    /// See [`CallOutcome::Replayed`].
    Recorded {
        response: Arc<RecordedResponse>,
        waited: bool,
        retryable: bool,
    },
    InProgress,
    /// See [`CallOutcome::Accepted`].
    Accepted {
        newly_queued: bool,
    },
    NotExecuted,
    /// See [`CallOutcome::Unknown`].
    Unknown {
        recoverable: bool,
    },
    Mismatch,
    Overloaded,
    QuotaExceeded,
    StoreUnavailable,
    Unreadable,
}

impl<A> From<SharedOutcome> for CallOutcome<A> {
    fn from(outcome: SharedOutcome) -> Self {
        match outcome {
            SharedOutcome::Recorded { response, waited, retryable } => Self::Replayed { response, waited, retryable },
            SharedOutcome::InProgress => Self::InProgress,
            SharedOutcome::Accepted { newly_queued } => Self::Accepted { newly_queued },
            SharedOutcome::NotExecuted => Self::NotExecuted,
            SharedOutcome::Unknown { recoverable } => Self::Unknown { recoverable },
            SharedOutcome::Mismatch => Self::Mismatch,
            SharedOutcome::Overloaded => Self::Overloaded,
            SharedOutcome::QuotaExceeded => Self::QuotaExceeded,
            SharedOutcome::StoreUnavailable => Self::StoreUnavailable,
            SharedOutcome::Unreadable => Self::Unreadable,
        }
    }
}

/// The concurrent calls for one record.
pub(crate) struct Flight<A> {
    /// The fingerprint that calls must match: the leader's, or the existing record's.
    fingerprint: Mutex<Fingerprint>,
    phase: watch::Sender<Phase>,
    /// The number of waiters, excluding the leader's caller.
    waiters: AtomicUsize,
    /// Waiters that may take over if nothing was executed, in arrival order.
    successors: Mutex<Successors<A>>,
}

struct Successors<A> {
    by_arrival: BTreeMap<u64, oneshot::Sender<CallOutcome<A>>>,
    arrivals: u64,
}

impl<A> Flight<A> {
    fn new(fingerprint: Fingerprint) -> Self {
        let (phase, _) = watch::channel(Phase::AwaitingPermit);
        let successors = Mutex::new(Successors { by_arrival: BTreeMap::new(), arrivals: 0 });
        Self { fingerprint: Mutex::new(fingerprint), phase, waiters: AtomicUsize::new(0), successors }
    }

    pub(crate) fn fingerprint(&self) -> Fingerprint {
        self.fingerprint.lock().clone()
    }

    /// Sets the fingerprint of the record that the leader found or is creating.
    pub(crate) fn set_fingerprint(&self, fingerprint: &Fingerprint) {
        let mut current = self.fingerprint.lock();
        if *current != *fingerprint {
            current.clone_from(fingerprint);
        }
    }

    pub(crate) fn is_awaiting_permit(&self) -> bool {
        matches!(*self.phase.borrow(), Phase::AwaitingPermit)
    }

    pub(crate) fn is_failing_open(&self) -> bool {
        matches!(*self.phase.borrow(), Phase::FailOpen)
    }

    pub(crate) fn watch(&self) -> watch::Receiver<Phase> {
        self.phase.subscribe()
    }

    pub(crate) fn set_phase(&self, phase: Phase) {
        self.phase.send_replace(phase);
    }

    pub(crate) fn has_waiters(&self) -> bool {
        self.waiters.load(Ordering::Acquire) > 0
    }

    /// Takes the reply channel of the oldest remaining waiter.
    pub(crate) fn next_successor(&self) -> Option<oneshot::Sender<CallOutcome<A>>> {
        let mut successors = self.successors.lock();
        while let Some((_, successor)) = successors.by_arrival.pop_first() {
            if !successor.is_closed() {
                return Some(successor);
            }
        }
        None
    }

    fn add_successor(&self) -> (u64, oneshot::Receiver<CallOutcome<A>>) {
        let (sender, receiver) = oneshot::channel();
        let mut successors = self.successors.lock();
        successors.arrivals += 1;
        let arrival = successors.arrivals;
        successors.by_arrival.insert(arrival, sender);
        (arrival, receiver)
    }
}

/// All flights of a process.
pub(crate) struct SingleFlight<A> {
    by_id: Mutex<HashMap<RecordId, Arc<Flight<A>>>>,
    waiters: AtomicUsize,
    max_waiters: AtomicUsize,
    waiters_gauge: Gauge,
}

/// A call's role in a flight.
pub(crate) enum Role<A> {
    Leader(LeaderGuard<A>),
    Follower(Arc<Flight<A>>),
}

impl<A> SingleFlight<A> {
    pub(crate) fn new(max_waiters: usize, waiters_gauge: Gauge) -> Arc<Self> {
        Arc::new(Self {
            by_id: Mutex::new(HashMap::new()),
            waiters: AtomicUsize::new(0),
            max_waiters: max_waiters.into(),
            waiters_gauge,
        })
    }

    /// Changes the limit without evicting current waiters.
    pub(crate) fn set_max_waiters(&self, max_waiters: usize) {
        self.max_waiters.store(max_waiters, Ordering::Release);
    }

    pub(crate) fn waiters(&self) -> usize {
        self.waiters.load(Ordering::Acquire)
    }

    /// Joins the record's flight, or starts one as its leader.
    pub(crate) fn join(self: &Arc<Self>, id: RecordId, fingerprint: &Fingerprint) -> Role<A> {
        let mut by_id = self.by_id.lock();
        if fault::broken("no_flights") {
            by_id.remove(&id);
        }
        match by_id.entry(id) {
            Entry::Occupied(flight) => Role::Follower(Arc::clone(flight.get())),
            Entry::Vacant(entry) => {
                let flight = Arc::clone(entry.insert(Arc::new(Flight::new(fingerprint.clone()))));
                Role::Leader(LeaderGuard { flights: Arc::clone(self), id, flight, recoverable: false, outcome: None })
            }
        }
    }

    /// Registers a waiter outside any flight. Returns `None` at the global limit.
    pub(crate) fn add_detached_waiter(self: &Arc<Self>) -> Option<DetachedWaiter<A>> {
        let admitted = try_increment(&self.waiters, self.max_waiters.load(Ordering::Acquire));
        admitted.then(|| {
            self.waiters_gauge.increment(1.0);
            DetachedWaiter(Arc::clone(self))
        })
    }

    /// Registers a waiter. Returns `None` at the global or per-key limit.
    pub(crate) fn add_waiter(self: &Arc<Self>, flight: &Arc<Flight<A>>, max_per_key: usize) -> Option<Waiter<A>> {
        if !try_increment(&self.waiters, self.max_waiters.load(Ordering::Acquire)) {
            return None;
        }
        if !try_increment(&flight.waiters, max_per_key) {
            self.waiters.fetch_sub(1, Ordering::AcqRel);
            return None;
        }
        let (arrival, reply) = flight.add_successor();
        self.waiters_gauge.increment(1.0);
        Some(Waiter { flights: Arc::clone(self), flight: Arc::clone(flight), arrival, reply })
    }
}

fn try_increment(counter: &AtomicUsize, max: usize) -> bool {
    let result = counter.fetch_update(Ordering::AcqRel, Ordering::Acquire, |count| (count < max).then_some(count + 1));
    result.is_ok()
}

/// Counts towards the global waiter limit without belonging to a flight.
pub(crate) struct DetachedWaiter<A>(Arc<SingleFlight<A>>);

impl<A> Drop for DetachedWaiter<A> {
    fn drop(&mut self) {
        self.0.waiters.fetch_sub(1, Ordering::AcqRel);
        self.0.waiters_gauge.decrement(1.0);
    }
}

/// Finishes the flight when dropped, so that waiters are always woken.
pub(crate) struct LeaderGuard<A> {
    flights: Arc<SingleFlight<A>>,
    pub(crate) id: RecordId,
    pub(crate) flight: Arc<Flight<A>>,
    /// Whether a retry could resolve the unknown outcome if the leader were dropped now.
    pub(crate) recoverable: bool,
    outcome: Option<SharedOutcome>,
}

impl<A> LeaderGuard<A> {
    /// Finishes the flight and sends `outcome` to its waiters.
    pub(crate) fn finish(mut self, outcome: SharedOutcome) {
        self.outcome = Some(outcome);
    }
}

impl<A> Drop for LeaderGuard<A> {
    fn drop(&mut self) {
        // Remove the flight first. New calls then go to the store, which already has the outcome.
        self.flights.by_id.lock().remove(&self.id);
        // No outcome means that the leader panicked or was aborted. Its claim is marked unknown.
        let lost = SharedOutcome::Unknown { recoverable: self.recoverable };
        self.flight.set_phase(Phase::Finished(self.outcome.take().unwrap_or(lost)));
    }
}

/// A waiter's registration in a flight, removed on drop.
pub(crate) struct Waiter<A> {
    flights: Arc<SingleFlight<A>>,
    flight: Arc<Flight<A>>,
    arrival: u64,
    /// Receives the outcome if this waiter takes over the claim.
    pub(crate) reply: oneshot::Receiver<CallOutcome<A>>,
}

impl<A> Drop for Waiter<A> {
    fn drop(&mut self) {
        // A long flight can see many waiters, so stale entries must not accumulate.
        self.flight.successors.lock().by_arrival.remove(&self.arrival);
        self.flight.waiters.fetch_sub(1, Ordering::AcqRel);
        self.flights.waiters.fetch_sub(1, Ordering::AcqRel);
        self.flights.waiters_gauge.decrement(1.0);
    }
}

#[cfg(test)]
mod tests {
    use oncekey_core::Recipe;

    use super::*;

    fn flight(flights: &Arc<SingleFlight<u32>>) -> (LeaderGuard<u32>, Arc<Flight<u32>>) {
        let id = RecordId::from_bytes([1; 16]);
        let Role::Leader(guard) = flights.join(id, &Fingerprint::from_parts([1; 32], Recipe::default())) else {
            panic!("the first call must lead");
        };
        let flight = Arc::clone(&guard.flight);
        (guard, flight)
    }

    #[test]
    fn dropped_waiters_are_unregistered() {
        let flights = SingleFlight::new(10, Gauge::noop());
        let (_guard, flight) = flight(&flights);
        for _ in 0..1000 {
            drop(flights.add_waiter(&flight, 10).expect("below the waiter limit"));
        }
        assert_eq!(flight.successors.lock().by_arrival.len(), 0);
        assert_eq!((flight.has_waiters(), flights.waiters.load(Ordering::Acquire)), (false, 0));
    }

    #[test]
    fn oldest_waiter_is_next_successor() {
        let flights = SingleFlight::new(10, Gauge::noop());
        let (_guard, flight) = flight(&flights);
        let mut waiters: Vec<_> =
            (0..3).map(|_| flights.add_waiter(&flight, 10).expect("below the waiter limit")).collect();
        drop(waiters.remove(0));
        let successor = flight.next_successor().expect("two waiters remain");
        assert!(successor.send(CallOutcome::InProgress).is_ok());
        assert!(waiters[0].reply.try_recv().is_ok());
        assert!(waiters[1].reply.try_recv().is_err());
    }

    #[test]
    fn dropped_leader_removes_flight_and_notifies_waiters() {
        let flights = SingleFlight::new(10, Gauge::noop());
        let (guard, flight) = flight(&flights);
        drop(guard);
        assert!(flights.by_id.lock().is_empty());
        assert!(matches!(*flight.watch().borrow(), Phase::Finished(SharedOutcome::Unknown { recoverable: false })));
    }
}
