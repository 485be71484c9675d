//! Writes outcomes, both for claim owners and for manual resolution.

use std::time::Duration;

use oncekey_core::{Event, Record, RecordId, RecordedResponse, State, Timestamp, Token};
use oncekey_store::change::{self, OutcomeChange};
use oncekey_store::{Outcome, WriteResult};
use rusqlite::{Connection, OptionalExtension, params};

use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::queue;
use crate::records::sweep;

/// See [`oncekey_store::Store::record_outcome`].
pub(crate) struct RecordOutcome {
    pub(crate) id: RecordId,
    pub(crate) token: Token,
    pub(crate) outcome: Outcome,
}

impl RecordOutcome {
    /// Completes a running claim that has no queued request. This is the common case, and it does not
    /// need to decode the record. Returns `None` in every other case.
    fn complete_running_claim(
        &self,
        transaction: &mut Transaction<'_>,
        now: Timestamp,
    ) -> Result<Option<WriteResult>, Error> {
        const SELECT: &str = "\
            SELECT seq, ttl FROM records
            WHERE id = ?1 AND token = ?2 AND state = 'processing' AND ttl >= 0
                AND NOT EXISTS (SELECT 1 FROM queue WHERE id = ?1)";
        const UPDATE: &str = "\
            UPDATE records SET state = 'completed', ended = ?2, expires = ?3, response_status = ?4, cause = NULL
            WHERE seq = ?1";
        const INSERT_RESPONSE: &str = "INSERT INTO responses (seq, head, body) VALUES (?1, ?2, ?3)";

        let (Event::Complete, Some(response)) = (self.outcome.event, self.outcome.response.as_deref()) else {
            return Ok(None);
        };
        let mut select = transaction.connection().prepare_cached(SELECT)?;
        let found = select.query_row([self.id.as_bytes(), self.token.as_bytes()], |row| row.try_into()).optional()?;
        let Some((seq, ttl)): Option<(i64, i64)> = found else { return Ok(None) };
        let expires = now.after(Duration::from_micros(ttl.unsigned_abs()));
        transaction.write(Some(self.id), |connection| {
            let status = response.status.as_u16();
            connection.prepare_cached(UPDATE)?.execute(params![seq, now.as_micros(), expires.as_micros(), status])?;
            connection.prepare_cached(INSERT_RESPONSE)?.execute(params![
                seq,
                response.encode_head(),
                body(response)
            ])?;
            Ok(())
        })?;
        Ok(Some(WriteResult::Written { expires, now }))
    }
}

impl Operation for RecordOutcome {
    type Output = WriteResult;

    fn record_id(&self) -> Option<RecordId> {
        Some(self.id)
    }

    fn size(&self) -> usize {
        self.outcome.response.as_deref().map_or(0, body_size)
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<WriteResult, Error> {
        check_event(self.outcome.event)?;
        let now = transaction.now();
        if let Some(written) = self.complete_running_claim(transaction, now)? {
            return Ok(written);
        }
        let Some(stored) = transaction.find(self.id)? else { return Ok(WriteResult::Fenced(None)) };
        let status = self.outcome.response.as_ref().map(|response| response.status.as_u16());
        match change::on_outcome(&stored.record, self.token, self.outcome.event, status, now) {
            OutcomeChange::Put(record) => {
                let response = self.outcome.response.as_deref();
                transaction
                    .write(Some(self.id), |connection| write_outcome(connection, stored.seq, &record, response))?;
                Ok(WriteResult::Written { expires: record.times.expires.unwrap_or(now), now })
            }
            OutcomeChange::Delete => {
                transaction.write(Some(self.id), |connection| sweep::delete(connection, &[stored.seq]))?;
                Ok(WriteResult::Written { expires: now, now })
            }
            OutcomeChange::AlreadyWritten(expires) => Ok(WriteResult::Written { expires, now }),
            OutcomeChange::Fenced => Ok(WriteResult::Fenced(Some(Box::new(stored.into_snapshot(now))))),
        }
    }
}

/// Fails unless the event ends a claim.
pub(crate) fn check_event(event: Event) -> Result<(), Error> {
    if event.is_outcome() { Ok(()) } else { Err(Error::Rejected("the event is not a valid outcome")) }
}

pub(crate) fn body_size(response: &RecordedResponse) -> usize {
    body(response).map_or(0, <[u8]>::len)
}

pub(crate) fn body(response: &RecordedResponse) -> Option<&[u8]> {
    response.body.stored_bytes().map(|bytes| &bytes[..])
}

/// Updates a finished record and replaces its response. Also discards its queued request, unless
/// the outcome is unknown.
pub(crate) fn write_outcome(
    connection: &Connection,
    seq: i64,
    record: &Record,
    response: Option<&RecordedResponse>,
) -> Result<(), Error> {
    let mut update = connection.prepare_cached(
        "UPDATE records SET state = ?2, token = ?3, ended = ?4, expires = ?5, response_status = ?6, \
         attempts = ?7, cause = ?8 WHERE seq = ?1",
    )?;
    update.execute(params![
        seq,
        record.state.name(),
        record.token.as_bytes(),
        record.times.ended.map(Timestamp::as_micros),
        record.times.expires.map(Timestamp::as_micros),
        record.response_status,
        record.attempts,
        record.cause.map(|cause| cause.to_string()),
    ])?;
    write_response(connection, seq, response)?;
    if record.state != State::Unknown {
        queue::discard_for_row(connection, seq)?;
    }
    Ok(())
}

/// Replaces or deletes the response of the record in row `seq`.
pub(crate) fn write_response(
    connection: &Connection,
    seq: i64,
    response: Option<&RecordedResponse>,
) -> Result<(), Error> {
    match response {
        Some(response) => connection
            .prepare_cached("INSERT OR REPLACE INTO responses (seq, head, body) VALUES (?1, ?2, ?3)")?
            .execute(params![seq, response.encode_head(), body(response)])?,
        None => connection.prepare_cached("DELETE FROM responses WHERE seq = ?1")?.execute([seq])?,
    };
    Ok(())
}
