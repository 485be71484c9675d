//! Coalesces concurrent calls for one record into a flight. One call leads, and the others wait
//! without holding a store connection or a thread (protocol rules W1, W3).

use std::collections::BTreeMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use foldhash::HashMap;
use oncekey_core::{Fingerprint, RecordId};
use parking_lot::Mutex;
use tokio::sync::{oneshot, watch};

use crate::engine::call::SharedOutcome;

#[derive(Clone)]
pub(crate) enum Phase {
    AwaitingPermit,
    Claiming,
    /// The store has confirmed that the operation is running on this or another node.
    Running,
    /// The request is running without a claim.
    FailOpen,
    Finished(SharedOutcome),
    /// The flight ended without an outcome for its followers, which must start again.
    EndedWithoutOutcome,
}

/// The concurrent calls for one record.
pub(crate) struct Flight<A> {
    /// The fingerprint that calls must match: the leader's, or the existing record's.
    fingerprint: Mutex<Fingerprint>,
    phase: Mutex<PhaseState>,
    /// The number of waiters, excluding the leader's caller.
    waiters: AtomicUsize,
    /// Waiters that may take over if nothing was executed or the key was released, in arrival order.
    successors: Mutex<Successors<A>>,
}

/// Most flights have no followers, so the channel that notifies them is created on demand.
struct PhaseState {
    current: Phase,
    followers: Option<watch::Sender<Phase>>,
}

struct Successors<A> {
    by_arrival: BTreeMap<u64, oneshot::Sender<LeaderGuard<A>>>,
    arrivals: u64,
}

impl<A> Flight<A> {
    fn new(fingerprint: Fingerprint) -> Self {
        let phase = Mutex::new(PhaseState { current: Phase::AwaitingPermit, followers: None });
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
        matches!(self.phase.lock().current, Phase::AwaitingPermit)
    }

    pub(crate) fn is_failing_open(&self) -> bool {
        matches!(self.phase.lock().current, Phase::FailOpen)
    }

    pub(crate) fn watch(&self) -> watch::Receiver<Phase> {
        let PhaseState { current, followers } = &mut *self.phase.lock();
        followers.get_or_insert_with(|| watch::Sender::new(current.clone())).subscribe()
    }

    pub(crate) fn set_phase(&self, phase: Phase) {
        let mut state = self.phase.lock();
        if let Some(followers) = &state.followers {
            followers.send_replace(phase.clone());
        }
        state.current = phase;
    }

    pub(crate) fn has_waiters(&self) -> bool {
        self.waiters.load(Ordering::Acquire) > 0
    }

    /// Takes the channel of the oldest remaining waiter.
    fn next_successor(&self) -> Option<oneshot::Sender<LeaderGuard<A>>> {
        self.successors.lock().by_arrival.pop_first().map(|(_, successor)| successor)
    }

    pub(crate) fn add_waiter(&self) -> Waiter<'_, A> {
        self.waiters.fetch_add(1, Ordering::AcqRel);
        let (sender, promotion) = oneshot::channel();
        let mut successors = self.successors.lock();
        successors.arrivals += 1;
        let arrival = successors.arrivals;
        successors.by_arrival.insert(arrival, sender);
        Waiter { flight: self, arrival, promotion }
    }
}

/// A node's flights with the response type `A`.
pub(crate) struct SingleFlight<A> {
    by_id: Mutex<HashMap<RecordId, Arc<Flight<A>>>>,
}

/// A call's role in a flight.
pub(crate) enum Role<A> {
    Leader(LeaderGuard<A>),
    Follower(Arc<Flight<A>>),
}

impl<A> SingleFlight<A> {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self { by_id: Mutex::default() })
    }

    /// Joins the record's flight, or starts one as its leader.
    pub(crate) fn join(self: &Arc<Self>, id: RecordId, fingerprint: &Fingerprint) -> Role<A> {
        let mut by_id = self.by_id.lock();
        match by_id.entry(id) {
            Entry::Occupied(flight) => Role::Follower(Arc::clone(flight.get())),
            Entry::Vacant(entry) => {
                let flight = Arc::clone(entry.insert(Arc::new(Flight::new(fingerprint.clone()))));
                Role::Leader(LeaderGuard { flights: Arc::clone(self), id, flight, recoverable: false, end: None })
            }
        }
    }
}

/// Finishes the flight when dropped, so that waiters are always woken.
pub(crate) struct LeaderGuard<A> {
    flights: Arc<SingleFlight<A>>,
    pub(crate) id: RecordId,
    pub(crate) flight: Arc<Flight<A>>,
    /// Whether a retry could resolve the unknown outcome if the leader were dropped now.
    pub(crate) recoverable: bool,
    /// The final phase of the flight, once it is known.
    end: Option<Phase>,
}

impl<A> LeaderGuard<A> {
    pub(crate) fn unknown_outcome(&self) -> SharedOutcome {
        SharedOutcome::Unknown { recoverable: self.recoverable }
    }

    /// Finishes the flight and sends `outcome` to its waiters.
    pub(crate) fn finish(mut self, outcome: SharedOutcome) {
        self.end = Some(Phase::Finished(outcome));
    }

    /// Makes the oldest waiter the leader. If there is none, or if it leaves before it calls
    /// [`Self::accept`], the flight ends as [`Phase::EndedWithoutOutcome`].
    pub(crate) fn hand_over(mut self) {
        self.end = Some(Phase::EndedWithoutOutcome);
        self.flight.set_phase(Phase::AwaitingPermit);
        if let Some(successor) = self.flight.next_successor() {
            let _ = successor.send(self);
        }
    }

    /// Starts leading a flight that was handed over.
    pub(crate) fn accept(mut self) -> Self {
        self.end = None;
        self.recoverable = false;
        self
    }
}

impl<A> Drop for LeaderGuard<A> {
    fn drop(&mut self) {
        // Remove the flight first. New calls then go to the store, which already has the outcome.
        self.flights.by_id.lock().remove(&self.id);
        // No outcome means that the leader panicked or was aborted. Its claim is marked unknown.
        let end = self.end.take().unwrap_or_else(|| Phase::Finished(self.unknown_outcome()));
        self.flight.set_phase(end);
    }
}

/// A waiter's registration in a flight, removed on drop.
pub(crate) struct Waiter<'a, A> {
    flight: &'a Flight<A>,
    arrival: u64,
    /// Receives the flight if it is handed over to this waiter.
    pub(crate) promotion: oneshot::Receiver<LeaderGuard<A>>,
}

impl<A> Drop for Waiter<'_, A> {
    fn drop(&mut self) {
        // A long flight can see many waiters, so stale entries must not accumulate.
        self.flight.successors.lock().by_arrival.remove(&self.arrival);
        self.flight.waiters.fetch_sub(1, Ordering::AcqRel);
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
        let (_guard, flight) = flight(&SingleFlight::new());
        for _ in 0..1000 {
            drop(flight.add_waiter());
        }
        assert_eq!(flight.successors.lock().by_arrival.len(), 0);
        assert!(!flight.has_waiters());
    }

    #[test]
    fn oldest_waiter_is_next_successor() {
        let (guard, flight) = flight(&SingleFlight::new());
        let mut waiters: Vec<_> = (0..3).map(|_| flight.add_waiter()).collect();
        drop(waiters.remove(0));
        guard.hand_over();
        assert!(waiters[0].promotion.try_recv().is_ok());
        assert!(waiters[1].promotion.try_recv().is_err());
        assert!(matches!(*flight.watch().borrow(), Phase::EndedWithoutOutcome), "the successor dropped the flight");
    }

    #[test]
    fn dropped_leader_removes_flight_and_notifies_waiters() {
        let flights = SingleFlight::new();
        let (guard, flight) = flight(&flights);
        drop(guard);
        assert!(flights.by_id.lock().is_empty());
        assert!(matches!(*flight.watch().borrow(), Phase::Finished(SharedOutcome::Unknown { recoverable: false })));
    }
}
