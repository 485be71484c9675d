//! The in-memory operation queue.

use std::collections::{BTreeSet, HashMap};

use oncekey_core::{RecordId, Scope, Timestamp, Token};

use crate::QueuedRequest;

struct QueueEntry {
    queue_token: Token,
    request: QueuedRequest,
    scope: Scope,
    enqueued_at: Timestamp,
    position: QueuePosition,
}

#[derive(Clone, Copy)]
enum QueuePosition {
    /// Ready to run, with this turn number.
    Ready(u64),
    /// Reserved or backing off until this time.
    Delayed(Timestamp),
}

/// A first-in, first-out queue.
#[derive(Default)]
pub(super) struct Queue {
    requests: HashMap<RecordId, QueueEntry>,
    ready: BTreeSet<(u64, RecordId)>,
    delayed: BTreeSet<(Timestamp, RecordId)>,
    /// The number of ready operations of each scope that has any.
    scopes: HashMap<Scope, usize>,
}

impl Queue {
    /// Adds a request, replacing any earlier one for the same operation.
    pub(super) fn add(
        &mut self,
        id: RecordId,
        queue_token: Token,
        request: QueuedRequest,
        scope: Scope,
        now: Timestamp,
    ) {
        self.remove(id);
        let turn = self.ready.last().map_or(0, |(turn, _)| turn + 1);
        *self.scopes.entry(scope.clone()).or_default() += 1;
        self.ready.insert((turn, id));
        self.requests.insert(
            id,
            QueueEntry { queue_token, request, scope, enqueued_at: now, position: QueuePosition::Ready(turn) },
        );
    }

    pub(super) fn remove(&mut self, id: RecordId) {
        if let Some(entry) = self.requests.remove(&id) {
            self.unlink(id, entry.position, &entry.scope);
        }
    }

    fn unlink(&mut self, id: RecordId, position: QueuePosition, scope: &Scope) {
        match position {
            QueuePosition::Ready(turn) => {
                self.ready.remove(&(turn, id));
                if let Some(ready) = self.scopes.get_mut(scope) {
                    *ready -= 1;
                    if *ready == 0 {
                        self.scopes.remove(scope);
                    }
                }
            }
            QueuePosition::Delayed(until) => {
                self.delayed.remove(&(until, id));
            }
        }
    }

    /// Prevents an operation from being reserved before `until`.
    pub(super) fn delay_until(&mut self, id: RecordId, until: Timestamp) {
        let Some(entry) = self.requests.get_mut(&id) else { return };
        let position = std::mem::replace(&mut entry.position, QueuePosition::Delayed(until));
        let scope = entry.scope.clone();
        self.unlink(id, position, &scope);
        self.delayed.insert((until, id));
    }

    /// Returns the next operation to reserve. Delayed operations that are due come first.
    pub(super) fn next(&self, now: Timestamp) -> Option<RecordId> {
        let due = self.delayed.first().filter(|(until, _)| *until <= now).map(|(_, id)| *id);
        due.or_else(|| self.ready.first().map(|(_, id)| *id))
    }

    /// Returns the next ready operation of another scope.
    pub(super) fn next_except(&self, scope: &Scope) -> Option<RecordId> {
        // Avoid scanning the whole queue when all of it belongs to the skipped scope.
        if self.scopes.keys().all(|ready_scope| ready_scope == scope) {
            return None;
        }
        self.ready.iter().map(|(_, id)| *id).find(|id| self.requests[id].scope != *scope)
    }

    pub(super) fn get(&self, id: RecordId) -> Option<(Token, &QueuedRequest)> {
        self.requests.get(&id).map(|entry| (entry.queue_token, &entry.request))
    }

    pub(super) fn len(&self) -> usize {
        self.requests.len()
    }

    pub(super) fn bytes(&self, scope: Option<&Scope>) -> u64 {
        let entries = self.requests.values().filter(|entry| scope.is_none_or(|scope| entry.scope == *scope));
        entries.map(|entry| entry.request.0.len() as u64).sum()
    }

    /// Returns when the oldest operation was enqueued.
    pub(super) fn waiting_since(&self) -> Option<Timestamp> {
        self.requests.values().map(|entry| entry.enqueued_at).min()
    }
}
