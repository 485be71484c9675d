//! Enqueues, reschedules and discards requests. The `reserve` module hands them to workers.
//!
//! Each operation has a small row in `queue`, and its request in `queued_requests`
//! under the same row number, `seq`. Workers take rows in order of `turn`.
//! Reserving or rescheduling an operation replaces its `turn` with a `not_before` time.
//!
//! The row also keeps the token of the claim that queued it (`queue_token`). Discarding or replacing
//! a request requires that token, so a late call cannot affect a newer request for the same record.

pub(crate) mod reserve;

use oncekey_core::{Identity, Namespace, RecordId, Scope, State, Timestamp, Token};
use oncekey_store::{QueuedRequest, RetrySchedule, change};
use rusqlite::{Connection, OptionalExtension, Params, params};

use crate::connection::erase;
use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;

/// Stores the request of a newly queued record, replacing any earlier one.
///
/// Workers take operations in order of their `turn`, which is the order of arrival.
pub(crate) fn enqueue(
    connection: &Connection,
    identity: &Identity,
    queue_token: Token,
    enqueued_at: Timestamp,
    request: &QueuedRequest,
) -> Result<(), Error> {
    let id = identity.id();
    delete(connection, "SELECT seq FROM queue WHERE id = ?1", [id.as_bytes()])?;
    let mut insert = connection.prepare_cached(
        "INSERT INTO queue (id, token, enqueued_at, namespace, scope_source, scope, turn) \
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, \
             ifnull((SELECT max(turn) + 1 FROM queue INDEXED BY queue_turn WHERE namespace = ?4 AND turn IS NOT NULL), 0))",
    )?;
    insert.execute(params![
        id.as_bytes(),
        queue_token.as_bytes(),
        enqueued_at.as_micros(),
        identity.namespace().as_str(),
        identity.scope().source(),
        identity.scope().value(),
    ])?;
    connection
        .prepare_cached("INSERT INTO queued_requests (seq, request) VALUES (?1, ?2)")?
        .execute(params![connection.last_insert_rowid(), &request.0[..]])?;
    Ok(())
}

/// Discards the queued request of a finished or deleted record. Most records have none, which costs
/// one index lookup.
pub(crate) fn discard_for_row(connection: &Connection, seq: i64) -> Result<(), Error> {
    delete(connection, "SELECT seq FROM queue WHERE id = (SELECT id FROM records WHERE records.seq = ?1)", [seq])
}

/// Discards the request enqueued under `queue_token`, if it still exists.
pub(crate) fn discard(connection: &Connection, id: RecordId, queue_token: Token) -> Result<(), Error> {
    delete(connection, "SELECT seq FROM queue WHERE id = ?1 AND token = ?2", [id.as_bytes(), queue_token.as_bytes()])
}

/// Deletes and erases the request whose row number `select` returns, if any.
fn delete(connection: &Connection, select: &str, params: impl Params) -> Result<(), Error> {
    let number: Option<i64> = connection.prepare_cached(select)?.query_row(params, |row| row.get(0)).optional()?;
    if let Some(number) = number {
        erase::enable(connection)?;
        connection.prepare_cached("DELETE FROM queue WHERE seq = ?1")?.execute([number])?;
    }
    Ok(())
}

/// See [`oncekey_store::OperationQueue::load_request`].
pub(crate) fn load_request(
    connection: &Connection,
    namespace: &Namespace,
    id: RecordId,
) -> Result<Option<(Token, QueuedRequest)>, Error> {
    let mut select = connection.prepare_cached(
        "SELECT token, request FROM queue JOIN queued_requests USING (seq) WHERE id = ?1 AND namespace = ?2",
    )?;
    let found = select.query_row(params![id.as_bytes(), namespace.as_str()], |row| {
        Ok((Token::from_bytes(row.get(0)?), QueuedRequest(row.get::<_, Vec<u8>>(1)?.into())))
    });
    Ok(found.optional()?)
}

/// See [`oncekey_store::OperationQueue::queued_bytes`].
pub(crate) fn queued_bytes(
    connection: &Connection,
    namespace: &Namespace,
    scope: Option<&Scope>,
) -> Result<u64, Error> {
    // Triggers keep a total per scope in `queued_bytes`, and the namespace's total under the empty
    // scope.
    let (source, value) = scope.map_or(("", ""), |scope| (scope.source(), scope.value()));
    let select = "SELECT bytes FROM queued_bytes WHERE namespace = ?1 AND scope_source = ?2 AND scope = ?3";
    let bytes =
        connection.prepare_cached(select)?.query_row([namespace.as_str(), source, value], |row| row.get::<_, i64>(0));
    Ok(bytes.optional()?.and_then(|bytes| u64::try_from(bytes).ok()).unwrap_or(0))
}

/// Prevents an operation from being reserved before `until`. Returns `false` if it is not queued.
pub(crate) fn defer(connection: &Connection, id: RecordId, until: Timestamp) -> Result<bool, Error> {
    let update = "UPDATE queue SET turn = NULL, not_before = ?2 WHERE id = ?1";
    Ok(connection.prepare_cached(update)?.execute(params![id.as_bytes(), until.as_micros()])? > 0)
}

/// See [`oncekey_store::OperationQueue::discard`].
pub(crate) struct Discard {
    pub(crate) id: RecordId,
    pub(crate) queue_token: Token,
}

impl Operation for Discard {
    type Output = ();

    fn record_id(&self) -> Option<RecordId> {
        Some(self.id)
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        // If the record is no longer unknown, a new attempt may have started and may need the
        // request.
        if transaction.find(self.id)?.is_none_or(|stored| stored.record.state != State::Unknown) {
            return Ok(());
        }
        transaction.write(Some(self.id), |connection| discard(connection, self.id, self.queue_token))
    }
}

/// See [`oncekey_store::OperationQueue::reschedule`]. Returns `false` if the request was discarded, since no
/// worker could execute it.
pub(crate) struct Reschedule {
    pub(crate) id: RecordId,
    pub(crate) token: Token,
    pub(crate) schedule: RetrySchedule,
}

impl Operation for Reschedule {
    type Output = bool;

    fn record_id(&self) -> Option<RecordId> {
        Some(self.id)
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<bool, Error> {
        let now = transaction.now();
        let Some(stored) = transaction.find(self.id)? else { return Ok(false) };
        let Some(record) = change::on_reschedule(&stored.record, self.token, self.schedule, now) else {
            return Ok(false);
        };
        transaction.write(Some(self.id), |connection| {
            let is_queued = defer(connection, self.id, now.after(self.schedule.delay))?;
            if is_queued {
                connection
                    .prepare_cached(
                        "UPDATE records SET owner = ?2, started = ?3, deadline = ?4, attempts = ?5 WHERE seq = ?1",
                    )?
                    .execute(params![
                        stored.seq,
                        record.owner.as_bytes(),
                        record.times.started.as_micros(),
                        record.times.deadline.as_micros(),
                        record.attempts,
                    ])?;
            }
            Ok(is_queued)
        })
    }
}
