//! The records and indexes of the memory store.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use foldhash::HashMap;
use oncekey_core::{OwnerId, Record, RecordId, RecordedResponse, Scope, State, Timestamp};

use super::audit_log::AuditLog;
use super::queue::Queue;
use crate::change::{self, CommandChange};
use crate::{ActionResult, AdminCommand, Gauges, RecordSnapshot, ReservedOperation, Stats, SweepStats};

/// A record with its response.
pub(super) struct Entry {
    /// Boxed to keep entries small, because the table moves all of them when it grows.
    pub(super) record: Box<Record>,
    pub(super) response: Option<EncodedResponse>,
    /// The sequence number of the current claim, which orders listings.
    seq: u64,
}

/// A response in the format that the other stores use. It is several times smaller than a
/// `RecordedResponse`, whose header values would also keep a connection's read buffer alive.
#[derive(Clone)]
pub(super) struct EncodedResponse {
    head: Box<[u8]>,
    body: Option<Bytes>,
}

impl EncodedResponse {
    pub(super) fn new(response: &RecordedResponse) -> Self {
        Self { head: response.encode_head()[..].into(), body: response.body.stored_bytes().cloned() }
    }

    fn size(&self) -> usize {
        self.head.len() + self.body.as_ref().map_or(0, Bytes::len)
    }

    pub(super) fn decode(&self) -> RecordedResponse {
        RecordedResponse::decode(&self.head, self.body.clone()).expect("this process encoded the response")
    }
}

impl Entry {
    /// Returns the approximate size in bytes.
    pub(super) fn size(&self) -> u64 {
        let identity = &self.record.identity;
        let identity_len = identity.namespace().as_str().len()
            + identity.scope().source().len()
            + identity.scope().value().len()
            + identity.key().as_str().len();
        let response_len = self.response.as_ref().map_or(0, EncodedResponse::size);
        (size_of::<Self>() + size_of::<Record>() + identity_len + response_len) as u64
    }
}

/// All records, indexed so that the cost of a sweep or a page does not grow with the table.
#[derive(Default)]
pub(super) struct Table {
    records: HashMap<RecordId, Entry>,
    indexes: Indexes,
    /// The lease expiry of each owner.
    pub(super) owners: HashMap<OwnerId, Timestamp>,
    /// The sequence number of the latest claim.
    last_seq: u64,
    /// The records by the sequence number of their current claim.
    by_claim: BTreeMap<u64, RecordId>,
    pub(super) audit_log: AuditLog,
    pub(super) queue: Queue,
}

/// The indexes and totals that change with a record's contents.
#[derive(Default)]
struct Indexes {
    by_expiry: BTreeSet<(Timestamp, RecordId)>,
    processing: BTreeSet<RecordId>,
    /// The number of records in each stored state, in the order of [`State::ALL`].
    counts: [u64; State::ALL.len()],
    bytes: u64,
}

impl Indexes {
    fn add(&mut self, id: RecordId, entry: &Entry) {
        self.counts[entry.record.state as usize] += 1;
        self.bytes += entry.size();
        if entry.record.state == State::Processing {
            self.processing.insert(id);
        }
        if let Some(expires) = entry.record.times.expires {
            self.by_expiry.insert((expires, id));
        }
    }

    fn remove(&mut self, id: RecordId, entry: &Entry) {
        self.counts[entry.record.state as usize] -= 1;
        self.bytes -= entry.size();
        self.processing.remove(&id);
        if let Some(expires) = entry.record.times.expires {
            self.by_expiry.remove(&(expires, id));
        }
    }
}

impl Table {
    pub(super) fn get(&self, id: RecordId) -> Option<&Entry> {
        self.records.get(&id)
    }

    pub(super) fn is_alive(&self, owner: OwnerId, now: Timestamp) -> bool {
        self.owners.get(&owner).is_some_and(|until| now < *until)
    }

    /// Inserts or replaces a record and makes it the newest claim.
    pub(super) fn put_claim(&mut self, id: RecordId, record: Box<Record>) {
        self.last_seq += 1;
        let entry = Entry { record, response: None, seq: self.last_seq };
        self.remove(id);
        self.by_claim.insert(entry.seq, id);
        self.indexes.add(id, &entry);
        self.records.insert(id, entry);
    }

    /// Updates an existing record.
    pub(super) fn put(&mut self, id: RecordId, record: Record, response: Option<EncodedResponse>) {
        if let Some(entry) = self.records.get_mut(&id) {
            self.indexes.remove(id, entry);
            *entry.record = record;
            entry.response = response;
            self.indexes.add(id, entry);
        }
    }

    pub(super) fn remove(&mut self, id: RecordId) {
        if let Some(entry) = self.records.remove(&id) {
            self.by_claim.remove(&entry.seq);
            self.indexes.remove(id, &entry);
        }
    }

    /// Implements [`crate::OperationQueue::reserve_due`] or, given a scope, `reserve_except`.
    pub(super) fn reserve_due(
        &mut self,
        except: Option<&Scope>,
        limit: u32,
        reserve_for: Duration,
        now: Timestamp,
    ) -> Vec<ReservedOperation> {
        let mut reserved = Vec::new();
        while reserved.len() < limit as usize
            && let Some(id) = except.map_or_else(|| self.queue.next(now), |scope| self.queue.next_except(scope))
        {
            let entry = self.records.get(&id);
            let unfinished = entry.filter(|entry| matches!(entry.record.state, State::Processing | State::Unknown));
            let (Some(entry), Some((queue_token, request))) = (unfinished, self.queue.get(id)) else {
                self.queue.remove(id);
                continue;
            };
            let owner_alive = self.is_alive(entry.record.owner, now);
            let snapshot = RecordSnapshot { record: Record::clone(&entry.record), response: None, owner_alive, now };
            reserved.push(ReservedOperation { snapshot, request: request.clone(), queue_token });
            // With a zero duration, the operation would be due at once and the loop would select it
            // again.
            self.queue.delay_until(id, now.after(reserve_for.max(Duration::from_micros(1))));
        }
        reserved
    }

    pub(super) fn add_replays(&mut self, id: RecordId, count: u32) {
        if let Some(entry) = self.records.get_mut(&id) {
            entry.record.replays = entry.record.replays.saturating_add(u64::from(count));
        }
    }

    pub(super) fn apply(&mut self, id: RecordId, command: &AdminCommand, now: Timestamp) -> ActionResult {
        let Some(entry) = self.get(id) else { return ActionResult::NotFound };
        let audit_entry = match change::on_command(&entry.record, self.is_alive(entry.record.owner, now), command, now)
        {
            CommandChange::Put(record, audit_entry) => {
                self.queue.remove(id);
                self.put(id, *record, command.action.response().map(|response| EncodedResponse::new(response)));
                audit_entry
            }
            CommandChange::Delete(audit_entry) => {
                self.queue.remove(id);
                self.remove(id);
                audit_entry
            }
            CommandChange::Unchanged(result) => return result,
        };
        if let Some(audit_entry) = audit_entry {
            self.audit_log.add(audit_entry);
        }
        ActionResult::Done
    }

    /// Iterates over the records claimed before `seq`, newest first.
    pub(super) fn newest_before(&self, seq: u64) -> impl Iterator<Item = (u64, &Entry)> {
        self.by_claim.range(..seq).rev().filter_map(|(seq, id)| Some((*seq, self.records.get(id)?)))
    }

    /// Computes the monitoring values, in time proportional to the number of `processing` records.
    pub(super) fn gauges(&self, now: Timestamp) -> Gauges {
        let mut records: BTreeMap<_, _> =
            State::ALL.map(|state| (state.name(), self.indexes.counts[state as usize])).into();
        let mut expired_claims = 0;
        let mut oldest = None;
        let running = self.indexes.processing.iter().filter_map(|id| Some(&self.records.get(id)?.record));
        for record in running.filter(|record| !record.is_queued()) {
            if change::is_live(record, self.is_alive(record.owner, now), now) {
                oldest = oldest.max(Some(now.since(record.times.started)));
            } else {
                expired_claims += 1;
            }
        }
        // Expired claims are stored as `processing` until a sweep, but are reported as unknown.
        *records.entry(State::Processing.name()).or_default() -= expired_claims;
        *records.entry(State::Unknown.name()).or_default() += expired_claims;
        let first_expired =
            self.indexes.by_expiry.first().map(|(expires, _)| *expires).filter(|expires| *expires <= now);
        Gauges {
            stats: Stats { records, bytes: self.indexes.bytes },
            oldest_processing: oldest,
            oldest_expired: first_expired.map(|expires| now.since(expires)),
            backlog: self.queue.len() as u64,
            oldest_queued: self.queue.waiting_since().map(|since| now.since(since)),
        }
    }

    /// Marks expired claims unknown before deleting expired records, so that a very old claim is
    /// removed in one sweep.
    pub(super) fn sweep(&mut self, now: Timestamp, limit: u32) -> SweepStats {
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        let expired_claims: Vec<(RecordId, Record)> = self
            .indexes
            .processing
            .iter()
            .filter_map(|id| {
                let record = &self.records.get(id)?.record;
                Some((*id, change::on_claim_expiry(record, self.is_alive(record.owner, now), now)?))
            })
            .take(limit)
            .collect();
        let marked = expired_claims.len();
        for (id, record) in expired_claims {
            self.put(id, record, None);
        }
        let expired: Vec<RecordId> = self
            .indexes
            .by_expiry
            .iter()
            .take_while(|(expires, _)| *expires <= now)
            .take(limit)
            .map(|(_, id)| *id)
            .collect();
        for id in &expired {
            self.queue.remove(*id);
            self.remove(*id);
        }
        self.audit_log.prune(now);
        // Dropping expired leases affects no claim, because `is_alive` is also false for a missing
        // one.
        self.owners.retain(|_, until| now < *until);
        let has_more = marked == limit || expired.len() == limit;
        SweepStats { deleted: expired.len() as u64, marked_unknown: marked as u64, has_more }
    }
}
