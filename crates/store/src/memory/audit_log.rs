//! The in-memory audit log.

use std::collections::VecDeque;

use oncekey_core::Timestamp;

use crate::{AUDIT_RETENTION, AuditEntry, AuditFilter, AuditPage, Cursor, MAX_AUDIT_ENTRIES};

/// Entries from oldest to newest. To limit memory use, the size limit applies on insert instead of
/// during sweeps.
#[derive(Default)]
pub(super) struct AuditLog {
    entries: VecDeque<AuditEntry>,
    first_seq: u64,
}

impl AuditLog {
    pub(super) fn add(&mut self, entry: AuditEntry) {
        self.entries.push_back(entry);
        while self.entries.len() as u64 > MAX_AUDIT_ENTRIES {
            self.drop_oldest();
        }
    }

    /// Removes entries that are past their retention at `now`.
    pub(super) fn prune(&mut self, now: Timestamp) {
        while self.entries.front().is_some_and(|entry| entry.at.after(AUDIT_RETENTION) <= now) {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) {
        if self.entries.pop_front().is_some() {
            self.first_seq += 1;
        }
    }

    /// Returns the newest matching entries with a sequence number below `before`.
    pub(super) fn page(&self, filter: &AuditFilter, before: u64, limit: usize) -> AuditPage {
        let mut page = AuditPage { entries: Vec::new(), next: None };
        let mut last = None;
        let end = self.first_seq + self.entries.len() as u64;
        let newest_first = (self.first_seq..end).rev().zip(self.entries.iter().rev());
        for (seq, entry) in newest_first.filter(|(seq, entry)| *seq < before && filter.matches(entry)) {
            if page.entries.len() == limit {
                page.next = last.map(|seq: u64| Cursor(seq.to_string()));
                break;
            }
            page.entries.push(entry.clone());
            last = Some(seq);
        }
        page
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
        let mut log = AuditLog::default();
        for deleted in 0..=MAX_AUDIT_ENTRIES {
            let change = AuditChange::Sweep { deleted, marked_unknown: 0 };
            log.add(AuditEntry { at: Timestamp::from_micros(0), operator: operator.clone(), change });
        }
        let all = log.page(&AuditFilter::default(), u64::MAX, usize::MAX);
        assert_eq!(all.entries.len() as u64, MAX_AUDIT_ENTRIES);
        assert_eq!(
            all.entries.last().map(|entry| &entry.change),
            Some(&AuditChange::Sweep { deleted: 1, marked_unknown: 0 })
        );
        let page = log.page(&AuditFilter::default(), 2, 10);
        assert_eq!(page.entries.len(), 1, "eviction must not renumber entries: {page:?}");
    }
}
