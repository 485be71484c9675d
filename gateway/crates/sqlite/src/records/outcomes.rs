//! Writes the outcomes of claims.

use std::time::Duration;

use oncekey_core::OperationId;
use oncekey_store::change::{self, OutcomeChange};
use oncekey_store::{Event, Outcome, Timestamp, Token, WriteResult};
use rusqlite::{Connection, OptionalExtension, params};

use crate::error::Error;
use crate::row;

/// See [`oncekey_store::Store::finish`]. A record that fences the outcome is returned without its response.
pub(crate) fn finish(
    connection: &Connection,
    id: OperationId,
    token: Token,
    outcome: &Outcome,
    now: Timestamp,
) -> Result<WriteResult, Error> {
    // The common case completes a running claim. It does not need to decode the record.
    const FIND_RUNNING: &str =
        "SELECT seq, ttl FROM records WHERE id = ?1 AND token = ?2 AND state = 'processing' AND ttl >= 0";
    const COMPLETE: &str = "\
        UPDATE records SET state = 'completed', ended = ?2, expires = ?3, response_status = ?4, cause = NULL
        WHERE seq = ?1";
    let response = outcome.response.as_deref();
    if outcome.event == Event::Complete {
        let mut select = connection.prepare_cached(FIND_RUNNING)?;
        let running = select.query_row([id.as_bytes(), token.as_bytes()], |row| <(i64, i64)>::try_from(row));
        if let Some((seq, ttl)) = running.optional()? {
            let expires = now.after(Duration::from_micros(ttl.unsigned_abs()));
            let mut update = connection.prepare_cached(COMPLETE)?;
            update.execute(params![seq, now.as_micros(), expires.as_micros(), outcome.status()])?;
            row::write_response(connection, seq, response)?;
            return Ok(WriteResult::Written { expires, now });
        }
    }

    let Some((seq, found)) = row::find(connection, id, now)? else { return Ok(WriteResult::Fenced(None)) };
    let expires = match change::on_outcome(&found.record, token, outcome.event, outcome.status(), now) {
        OutcomeChange::Put(record) => {
            row::finish(connection, seq, &record, response)?;
            record.times.expires.unwrap_or(now)
        }
        OutcomeChange::Delete => {
            row::delete(connection, seq)?;
            now
        }
        OutcomeChange::AlreadyWritten(expires) => expires,
        OutcomeChange::Fenced => return Ok(WriteResult::Fenced(Some(Box::new(found)))),
    };
    Ok(WriteResult::Written { expires, now })
}
