//! Groups the concurrent calls for one record into a *flight*. One call leads, and the others follow
//! without holding a store connection or a thread (protocol rules W1, W3).

use std::collections::hash_map::Entry;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use foldhash::HashMap;
use oncekey_core::{Fingerprint, OperationId};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::sync::futures::Notified;
use tokio::time::{Instant, timeout_at};

use super::reply::Reply;

/// What the leader is doing.
#[derive(Clone)]
pub(super) enum Phase {
    /// The leader is waiting for an execution permit, or for the store's answer to its claim.
    Claiming,
    /// This node has held the claim since the given time.
    Executing(Instant),
    /// The store has confirmed that the operation is running on another node.
    RunningElsewhere,
    /// The request is running without a claim.
    FailingOpen,
    /// The leader has finished. If it left no reply, the followers join a new flight, and one of them leads.
    Ended(Option<Reply>),
}

/// The concurrent calls for one record.
pub(super) struct Flight {
    pub(super) id: OperationId,
    /// The leader's phase, and the fingerprint that a follower must match to share the leader's reply. This starts as
    /// the fingerprint of the leader's request. If the leader finds a matching record, it becomes that record's
    /// fingerprint.
    state: Mutex<(Phase, Fingerprint)>,
    changed: Notify,
}

impl Flight {
    pub(super) fn state(&self) -> (Phase, Fingerprint) {
        self.state.lock().clone()
    }

    /// Returns a future that completes the next time the leader's phase changes.
    pub(super) fn changed(&self) -> Notified<'_> {
        self.changed.notified()
    }

    /// Returns the time at which this node got its claim, or `None` if it is not executing the operation.
    fn executing_since(&self) -> Option<Instant> {
        if let Phase::Executing(since) = self.state.lock().0 { Some(since) } else { None }
    }

    /// Completes once the leader waits for another node.
    pub(super) async fn wait_until_running_elsewhere(&self) {
        loop {
            let changed = self.changed();
            if matches!(self.state.lock().0, Phase::RunningElsewhere) {
                return;
            }
            changed.await;
        }
    }

    /// Completes once this node has held its claim for `duration`. Never completes if the flight ends before that.
    pub(super) async fn wait_until_executing_for(&self, duration: Duration) {
        loop {
            let changed = self.changed();
            match self.executing_since() {
                None => changed.await,
                Some(since) => {
                    if timeout_at(since + duration, changed).await.is_err() {
                        return;
                    }
                }
            }
        }
    }

    pub(super) fn set_phase(&self, phase: Phase) {
        let kind = mem::discriminant(&phase);
        let previous = mem::replace(&mut self.state.lock().0, phase);
        if mem::discriminant(&previous) != kind {
            self.changed.notify_waiters();
        }
    }

    /// Sets the fingerprint of the record that the leader found or created.
    pub(super) fn set_fingerprint(&self, fingerprint: &Fingerprint) {
        self.state.lock().1.clone_from(fingerprint);
    }
}

/// A node's flights. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Flights(Arc<Mutex<HashMap<OperationId, Arc<Flight>>>>);

/// A call's role in a flight.
pub(super) enum Role {
    Leader(LeaderGuard),
    Follower(Arc<Flight>),
}

impl Flights {
    /// Joins the record's flight, or starts one as its leader.
    pub(super) fn join(&self, id: OperationId, fingerprint: &Fingerprint) -> Role {
        match self.0.lock().entry(id) {
            Entry::Occupied(flight) => Role::Follower(Arc::clone(flight.get())),
            Entry::Vacant(entry) => {
                let state = Mutex::new((Phase::Claiming, fingerprint.clone()));
                let flight = Arc::clone(entry.insert(Arc::new(Flight { id, state, changed: Notify::new() })));
                Role::Leader(LeaderGuard { flights: self.clone(), flight, reply: None })
            }
        }
    }

    /// Returns whether this node may be using a claim on the record. That is the case if the record has a flight whose
    /// leader is not just waiting for another node.
    pub(super) fn may_hold_claim(&self, id: OperationId) -> bool {
        self.0.lock().get(&id).is_some_and(|flight| !matches!(flight.state.lock().0, Phase::RunningElsewhere))
    }

    /// Returns the start times of this node's executions whose outcome is not yet recorded.
    pub(super) fn executions(&self) -> Vec<Instant> {
        self.0.lock().values().filter_map(|flight| flight.executing_since()).collect()
    }
}

/// Ends the flight when dropped, so that the followers are woken even after a panic.
pub(super) struct LeaderGuard {
    flights: Flights,
    pub(super) flight: Arc<Flight>,
    reply: Option<Reply>,
}

impl LeaderGuard {
    /// Ends the flight and gives `reply` to the followers.
    pub(super) fn finish(mut self, reply: Option<Reply>) {
        self.reply = reply;
    }
}

impl Drop for LeaderGuard {
    fn drop(&mut self) {
        // Remove the flight before waking the followers, so that no call joins a flight that has ended. New calls start
        // a new flight, which asks the store.
        self.flights.0.lock().remove(&self.flight.id);
        self.flight.set_phase(Phase::Ended(self.reply.take()));
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use oncekey_core::Recipe;

    use super::*;

    #[test]
    fn dropped_leader_removes_flight_and_wakes_followers() {
        let flights = Flights::default();
        let join =
            || flights.join(OperationId::from_bytes([1; 16]), &Fingerprint::from_parts([1; 32], Recipe::default()));
        let (Role::Leader(guard), Role::Follower(flight)) = (join(), join()) else { panic!("the first call leads") };
        let changed = flight.changed();
        drop(guard);
        assert!(changed.now_or_never().is_some());
        assert!(matches!(flight.state().0, Phase::Ended(None)));
        assert!(matches!(join(), Role::Leader(_)));
    }
}
