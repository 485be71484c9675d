//! Counts replays in memory and flushes them in batches, so that a replay needs no store write.

use foldhash::HashMap;
use oncekey_core::RecordId;
use parking_lot::Mutex;

/// The limit on records with unflushed counts. Replays of further records are not counted.
const MAX_RECORDS: usize = 10_000;

#[derive(Default)]
pub(crate) struct ReplayCounts(Mutex<HashMap<RecordId, u32>>);

impl ReplayCounts {
    pub(crate) fn count(&self, id: RecordId) {
        let mut counts = self.0.lock();
        if counts.len() < MAX_RECORDS || counts.contains_key(&id) {
            let count = counts.entry(id).or_insert(0);
            *count = count.saturating_add(1);
        }
    }

    /// The counts since the last call.
    pub(crate) fn take(&self) -> Vec<(RecordId, u32)> {
        std::mem::take(&mut *self.0.lock()).into_iter().collect()
    }
}
