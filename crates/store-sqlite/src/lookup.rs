//! Reads records by ID.

use std::sync::Arc;

use oncekey_core::{RecordId, Timestamp};
use oncekey_store::RecordSnapshot;
use rusqlite::Connection;

use crate::error::Error;
use crate::row::{self, columns};

/// Reads a record and its response. `now` must be taken before the query, so that a lease renewed
/// concurrently does not appear expired.
pub(crate) fn get(connection: &Connection, id: RecordId, now: Timestamp) -> Result<Option<RecordSnapshot>, Error> {
    const GET: &str = concat!(
        "SELECT ",
        columns!(),
        ", head, body FROM records LEFT JOIN nodes USING (owner) LEFT JOIN responses USING (seq) WHERE id = ?1"
    );
    let mut statement = connection.prepare_cached(GET)?;
    let mut rows = statement.query([id.as_bytes()])?;
    let Some(row) = rows.next()? else { return Ok(None) };
    let stored = row::decode(row)?;
    let response = row::decode_response(row, row::COLUMN_COUNT, &stored.record)?;
    Ok(Some(RecordSnapshot { response: response.map(Arc::new), ..stored.into_snapshot(now) }))
}

/// Reads records without their responses, skipping missing ones.
pub(crate) fn get_metadata(
    connection: &Connection,
    ids: &[RecordId],
    now: Timestamp,
) -> Result<Vec<RecordSnapshot>, Error> {
    const GET_METADATA: &str =
        concat!("SELECT ", columns!(), " FROM records LEFT JOIN nodes USING (owner) WHERE id = ?1");
    let mut statement = connection.prepare_cached(GET_METADATA)?;
    let mut snapshots = Vec::with_capacity(ids.len());
    for id in ids {
        let mut rows = statement.query([id.as_bytes()])?;
        if let Some(row) = rows.next()? {
            snapshots.push(row::decode(row)?.into_snapshot(now));
        }
    }
    Ok(snapshots)
}
