//! Replaces a record's ciphertext during key rotation.

use oncekey_core::{RecordId, RecordedResponse};
use oncekey_store::{Reencryption, change};
use rusqlite::params;

use crate::error::Error;
use crate::outcomes::{body, body_size};
use crate::writer::{Operation, Transaction};

/// See [`oncekey_store::StoreAdmin::reencrypt`].
pub(crate) struct Reencrypt {
    pub(crate) id: RecordId,
    pub(crate) update: Reencryption,
}

impl Reencrypt {
    fn response(&self) -> Option<&RecordedResponse> {
        self.update.response.as_deref()
    }
}

impl Operation for Reencrypt {
    type Output = bool;

    fn record_id(&self) -> Option<RecordId> {
        Some(self.id)
    }

    fn size(&self) -> usize {
        self.response().map_or(0, body_size)
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<bool, Error> {
        let Some(stored) = transaction.find(self.id)? else { return Ok(false) };
        let Some(record) = change::on_reencrypt(&stored.record, &self.update) else { return Ok(false) };
        transaction.write(Some(self.id), |connection| {
            connection
                .prepare_cached("UPDATE records SET fingerprint = ?2, recipe = ?3 WHERE seq = ?1")?
                .execute(params![stored.seq, record.fingerprint.digest(), record.fingerprint.recipe().to_string()])?;
            if let Some(response) = self.response() {
                connection
                    .prepare_cached("UPDATE responses SET head = ?2, body = ?3 WHERE seq = ?1")?
                    .execute(params![stored.seq, response.encode_head(), body(response)])?;
            }
            Ok(true)
        })
    }
}
