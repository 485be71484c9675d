//! Replay counters.

use oncekey_core::RecordId;
use rusqlite::params;

use crate::error::Error;
use crate::writer::{Operation, Transaction};

/// See [`oncekey_store::Store::add_replays`].
pub(crate) struct AddReplays(pub(crate) Vec<(RecordId, u32)>);

impl Operation for AddReplays {
    type Output = ();

    fn record_id(&self) -> Option<RecordId> {
        None
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        transaction.write(None, |connection| {
            let mut update = connection.prepare_cached("UPDATE records SET replays = replays + ?2 WHERE id = ?1")?;
            for (id, count) in &self.0 {
                update.execute(params![id.as_bytes(), count])?;
            }
            Ok(())
        })
    }
}
