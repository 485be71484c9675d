//! The records and indexes of the memory store.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use foldhash::HashMap;
use oncekey_core::{OperationId, RecordedResponse};

use crate::audit::{AuditEntry, MAX_AUDIT_ENTRIES};
use crate::claim::RecordSnapshot;
use crate::{OwnerId, Record, State, Timestamp};

/// A record with its response.
pub(super) struct Entry {
    /// Boxed to keep entries small, because the table moves all of them when it grows.
    pub(super) record: Box<Record>,
    pub(super) response: Option<EncodedResponse>,
    /// The sequence number of the current claim, which orders listings.
    pub(super) seq: i64,
}

/// A response in the format that the other stores use. It is several times smaller than a
/// `RecordedResponse`, whose header values would also keep a connection's read buffer alive.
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

    fn decode(&self) -> RecordedResponse {
        RecordedResponse::decode(&self.head, self.body.clone()).expect("this process encoded the response")
    }
}

impl Entry {
    /// Returns the approximate size in bytes.
    fn size(&self) -> u64 {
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
    /// Use the methods of the table for changes that affect the indexes.
    pub(super) records: HashMap<OperationId, Entry>,
    pub(super) indexes: Indexes,
    /// The records by the sequence number of their current claim.
    pub(super) by_claim: BTreeMap<i64, OperationId>,
    /// The lease expiry of each owner.
    pub(super) owners: HashMap<OwnerId, Timestamp>,
    /// The entries by sequence number.
    pub(super) audit_log: BTreeMap<i64, AuditEntry>,
}

/// The indexes and totals that change with a record's contents.
#[derive(Default)]
pub(super) struct Indexes {
    pub(super) by_expiry: BTreeSet<(Timestamp, OperationId)>,
    /// The `processing` records. Their claims may have expired.
    pub(super) running: BTreeSet<OperationId>,
    /// The number of records in each stored state, in the order of [`State::ALL`].
    pub(super) counts: [u64; State::ALL.len()],
    pub(super) bytes: u64,
}

impl Indexes {
    /// Adds an entry to the indexes that it belongs in, or removes it from them.
    fn set(&mut self, entry: &Entry, is_present: bool) {
        fn set_member<T: Ord>(index: &mut BTreeSet<T>, member: T, is_present: bool) {
            _ = if is_present { index.insert(member) } else { index.remove(&member) };
        }
        let Entry { record, .. } = entry;
        let id = record.identity.id();
        for (total, amount) in [(&mut self.counts[record.state as usize], 1), (&mut self.bytes, entry.size())] {
            *total = if is_present { *total + amount } else { *total - amount };
        }
        if record.state == State::Processing {
            set_member(&mut self.running, id, is_present);
        }
        if let Some(expires) = record.times.expires {
            set_member(&mut self.by_expiry, (expires, id), is_present);
        }
    }
}

impl Table {
    /// Inserts a record that is not in the table.
    pub(super) fn insert(&mut self, entry: Entry) {
        let id = entry.record.identity.id();
        self.by_claim.insert(entry.seq, id);
        self.indexes.set(&entry, true);
        self.records.insert(id, entry);
    }

    /// Changes a record if it exists.
    pub(super) fn modify(&mut self, id: OperationId, change: impl FnOnce(&mut Entry)) {
        if let Some(entry) = self.records.get_mut(&id) {
            self.indexes.set(entry, false);
            change(entry);
            self.indexes.set(entry, true);
        }
    }

    pub(super) fn remove(&mut self, id: OperationId) -> Option<Entry> {
        let entry = self.records.remove(&id)?;
        self.by_claim.remove(&entry.seq);
        self.indexes.set(&entry, false);
        Some(entry)
    }

    pub(super) fn is_alive(&self, owner: OwnerId, now: Timestamp) -> bool {
        self.owners.get(&owner).is_some_and(|until| now < *until)
    }

    /// Returns a record without its response.
    pub(super) fn metadata(&self, id: OperationId, now: Timestamp) -> Option<RecordSnapshot> {
        let record = Record::clone(&self.records.get(&id)?.record);
        let lease_expiry = self.owners.get(&record.owner).copied();
        let owner_alive = self.is_alive(record.owner, now);
        Some(RecordSnapshot { record, response: None, owner_alive, lease_expiry, now, is_resumable: false })
    }

    /// Returns a record with its response.
    pub(super) fn snapshot(&self, id: OperationId, now: Timestamp) -> Option<RecordSnapshot> {
        let response = self.records.get(&id)?.response.as_ref().map(|response| Arc::new(response.decode()));
        Some(RecordSnapshot { response, ..self.metadata(id, now)? })
    }

    /// To limit memory use, the size limit of the log applies here instead of during sweeps.
    pub(super) fn log(&mut self, entry: AuditEntry) {
        self.audit_log.insert(self.audit_log.last_key_value().map_or(0, |(seq, _)| seq + 1), entry);
        if self.audit_log.len() as u64 > MAX_AUDIT_ENTRIES {
            self.audit_log.pop_first();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AuditChange, Operator};

    #[test]
    fn full_log_evicts_oldest_entry() {
        let operator =
            Operator { name: "local".into(), via: "api".into(), address: None, reason: None, call_id: "c".into() };
        let sweep = |deleted| AuditChange::Sweep { deleted, marked_unknown: 0 };
        let mut table = Table::default();
        for deleted in 0..=MAX_AUDIT_ENTRIES {
            table.log(AuditEntry { at: Timestamp::from_micros(0), operator: operator.clone(), change: sweep(deleted) });
        }
        assert_eq!(table.audit_log.len() as u64, MAX_AUDIT_ENTRIES);
        let oldest = table.audit_log.pop_first().map(|(seq, entry)| (seq, entry.change));
        assert_eq!(oldest, Some((1, sweep(1))), "eviction must not renumber entries");
    }
}
