//! Reads and writes the rows of records. `schema/tables.sql` describes the columns.
//!
//! `seq` is the row ID, and the owner is the node that holds the claim.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use oncekey_core::{OperationId, RecordedResponse};
use oncekey_store::stored::{self, Column};
use oncekey_store::{Record, RecordSnapshot, Timestamp};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Row, params};

use crate::error::Error;

/// The text of a statement that is assembled from fragments on first use.
pub(crate) type Statement = LazyLock<String>;

/// The condition of the partial index `records_open`. SQLite uses that index only if a query repeats
/// this condition, even where a narrower one follows.
pub(crate) const IS_OPEN: &str = "state IN ('processing', 'unknown')";

/// The row ID, the record ID and the columns of [`stored::decode_record`], from `records` joined with
/// `nodes`. `?1` is the current time. It must be taken before the query, so that a lease renewed
/// concurrently does not appear expired.
pub(crate) const RECORD_COLUMNS: &str = "\
    records.seq, records.id, records.namespace, scope_source, records.scope, key, state, records.token, owner,
    fingerprint, recipe, route, method, path, claim_ttl, ttl, unknown_ttl, created, started, ended, deadline, expires,
    response_status, attempts, replays, cause, FALSE, ?1, alive_until";

/// The number of [`RECORD_COLUMNS`], and so the index of the first additional column.
pub(crate) const COLUMN_COUNT: usize = 29;

/// Decodes the [`RECORD_COLUMNS`] of a row into its row ID and its record.
pub(crate) fn decode(row: &Row<'_>) -> Result<(i64, RecordSnapshot), Error> {
    let id = OperationId::from_bytes(row.get(1)?);
    // A column of another type ends the sequence, which makes the record corrupt.
    let columns = (2..COLUMN_COUNT).map_while(|index| match row.get_ref(index).ok()? {
        ValueRef::Null => Some(Column::Null),
        ValueRef::Integer(number) => Some(Column::Integer(number)),
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) => Some(Column::Bytes(bytes)),
        ValueRef::Real(_) => None,
    });
    Ok((row.get(0)?, stored::decode_record(id, columns).map_err(|reason| Error::Corrupt { id, reason })?))
}

/// Adds the response to a record. Its head and body are in the columns that start at `offset`.
pub(crate) fn decode_response(row: &Row<'_>, offset: usize, found: &mut RecordSnapshot) -> Result<(), Error> {
    let corrupt = |reason| Error::Corrupt { id: found.record.identity.id(), reason };
    let head = row.get_ref(offset)?.as_blob_or_null().map_err(|_| corrupt("the response head is not a blob"))?;
    let body = row.get::<_, Option<Vec<u8>>>(offset + 1)?.map(Into::into);
    found.response = stored::decode_response(found.record.response_status, head, body).map_err(corrupt)?.map(Arc::new);
    Ok(())
}

/// Reads a record and its row ID, without its response.
pub(crate) fn find(
    connection: &Connection,
    id: OperationId,
    now: Timestamp,
) -> Result<Option<(i64, RecordSnapshot)>, Error> {
    static FIND: Statement =
        Statement::new(|| format!("SELECT {RECORD_COLUMNS} FROM records LEFT JOIN nodes USING (owner) WHERE id = ?2"));
    connection.prepare_cached(&FIND)?.query(params![now.as_micros(), id.as_bytes()])?.next()?.map(decode).transpose()
}

/// Inserts a record. Without a row ID, it becomes the newest.
pub(crate) fn insert(connection: &Connection, seq: Option<i64>, record: &Record) -> Result<(), Error> {
    let mut insert = connection.prepare_cached(
        "INSERT INTO records (seq, id, namespace, scope_source, scope, key, state, token, owner, fingerprint, recipe, \
         route, method, path, claim_ttl, ttl, unknown_ttl, created, started, deadline, attempts, replays, cause, \
         ended, expires, response_status) \
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19, ?20, ?21, ?22, \
         ?23, ?24, ?25, ?26)",
    )?;
    let Record { identity, fingerprint, origin, lifetimes, times, .. } = record;
    insert.execute(params![
        seq,
        identity.id().as_bytes(),
        identity.namespace().as_str(),
        identity.scope().source(),
        identity.scope().value(),
        identity.key().as_str(),
        record.state.name(),
        record.token.as_bytes(),
        record.owner.as_bytes(),
        fingerprint.digest(),
        fingerprint.recipe().to_string(),
        origin.route,
        origin.method,
        origin.path,
        micros(lifetimes.run),
        micros(lifetimes.ttl),
        micros(lifetimes.unknown_ttl),
        times.created.as_micros(),
        times.started.as_micros(),
        times.deadline.as_micros(),
        record.attempts,
        i64::try_from(record.replays).unwrap_or(i64::MAX),
        record.cause.map(|cause| cause.to_string()),
        times.ended.map(Timestamp::as_micros),
        times.expires.map(Timestamp::as_micros),
        record.response_status,
    ])?;
    Ok(())
}

/// Updates a finished record and replaces its response.
pub(crate) fn finish(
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
    write_response(connection, seq, response)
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
            .execute(params![seq, response.encode_head(), response.body.stored_bytes().map(|body| &body[..])])?,
        None => connection.prepare_cached("DELETE FROM responses WHERE seq = ?1")?.execute([seq])?,
    };
    Ok(())
}

/// Deletes a record and its response.
pub(crate) fn delete(connection: &Connection, seq: i64) -> Result<(), Error> {
    Ok(connection.prepare_cached("DELETE FROM records WHERE seq = ?1")?.execute([seq]).map(drop)?)
}

/// Converts a duration to microseconds, saturating at `i64::MAX`.
pub(crate) fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}
