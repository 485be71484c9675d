//! Inserts a claim or returns the existing record.

use oncekey_store::change::{self, ClaimChange};
use oncekey_store::{ClaimRequest, ClaimResult, Timestamp};
use rusqlite::Connection;

use crate::error::Error;
use crate::row;

/// See [`oncekey_store::Store::claim`]. An existing record includes its response only if the body is at
/// most 16 KiB, so that large reads do not block the writer.
pub(crate) fn claim(connection: &Connection, claim: &ClaimRequest, now: Timestamp) -> Result<ClaimResult, Error> {
    const SMALL_RESPONSE: &str = "SELECT head, body FROM responses WHERE seq = ?1 AND ifnull(length(body), 0) <= 16384";
    let id = claim.identity.id();
    let stored = row::find(connection, id, now)?;
    let existing = stored.as_ref().map(|(_, found)| (&found.record, found.owner_alive));
    if existing.is_some_and(|(record, _)| record.identity != claim.identity) {
        return Err(Error::Corrupt { id, reason: "two operations have the same ID" });
    }
    match change::on_claim(existing, claim, now) {
        ClaimChange::Put(record) => {
            if let Some((seq, _)) = stored {
                row::delete(connection, seq)?;
            }
            row::insert(connection, None, &record)?;
            Ok(ClaimResult::Granted { attempt: record.attempts, now })
        }
        ClaimChange::AlreadyGranted { attempt } => Ok(ClaimResult::Granted { attempt, now }),
        ClaimChange::Exists => {
            let (seq, mut found) = stored.expect("a record prevented the claim");
            if found.record.response_status.is_some()
                && let Some(response) = connection.prepare_cached(SMALL_RESPONSE)?.query([seq])?.next()?
            {
                row::decode_response(response, 0, &mut found)?;
            }
            Ok(ClaimResult::Exists(Box::new(found)))
        }
    }
}
