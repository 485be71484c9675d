//! The operations on records. Those that write run in the writer's transaction.
//!
//! Claims, outcomes, sweeps and updates have their own modules. This one has lookups, leases and
//! counters.

pub(crate) mod claims;
pub(crate) mod outcomes;
pub(crate) mod sweep;
pub(crate) mod update;

use std::time::Duration;

use oncekey_core::OperationId;
use oncekey_store::transfer::{CopyStatus, check_in_service};
use oncekey_store::{OwnerId, RecordSnapshot, Timestamp, change};
use rusqlite::{Connection, params};

use crate::error::Error;
use crate::row::{self, COLUMN_COUNT, RECORD_COLUMNS, Statement};

/// Reads a record and its response.
pub(crate) fn get(connection: &Connection, id: OperationId, now: Timestamp) -> Result<Option<RecordSnapshot>, Error> {
    static GET: Statement = Statement::new(|| {
        format!(
            "SELECT {RECORD_COLUMNS}, head, body
             FROM records LEFT JOIN nodes USING (owner) LEFT JOIN responses USING (seq) WHERE id = ?2"
        )
    });
    let mut statement = connection.prepare_cached(&GET)?;
    let mut rows = statement.query(params![now.as_micros(), id.as_bytes()])?;
    let Some(row) = rows.next()? else { return Ok(None) };
    let (_, mut found) = row::decode(row)?;
    row::decode_response(row, COLUMN_COUNT, &mut found)?;
    Ok(Some(found))
}

/// See [`oncekey_store::Store::heartbeat`].
pub(crate) fn heartbeat(connection: &Connection, owner: OwnerId, lease: Duration, now: Timestamp) -> Result<(), Error> {
    if !lease.is_zero() {
        let mut select = connection.prepare_cached("SELECT (SELECT marker FROM copy_marker)")?;
        check_in_service(select.query_row([], |row| row.get::<_, Option<String>>(0))?.as_deref())?;
    }
    let mut upsert = connection.prepare_cached("INSERT OR REPLACE INTO nodes (owner, alive_until) VALUES (?1, ?2)")?;
    upsert.execute(params![owner.as_bytes(), change::lease_expiry(now, lease).as_micros()])?;
    Ok(())
}

/// See [`oncekey_store::Store::add_replays`].
pub(crate) fn add_replays(connection: &Connection, replays: &[(OperationId, u32)]) -> Result<(), Error> {
    let mut update = connection.prepare_cached("UPDATE records SET replays = replays + ?2 WHERE id = ?1")?;
    for (id, count) in replays {
        update.execute(params![id.as_bytes(), count])?;
    }
    Ok(())
}

/// See [`oncekey_store::transfer::Transfer::copy_status`].
pub(crate) fn copy_status(connection: &Connection, now: Timestamp) -> Result<CopyStatus, Error> {
    let select = "SELECT (SELECT marker FROM copy_marker), EXISTS (SELECT 1 FROM nodes WHERE alive_until > ?1)";
    let (marker, has_leases): (Option<String>, _) =
        connection.query_row(select, [now.as_micros()], |row| row.try_into())?;
    Ok(CopyStatus { marker: marker.map(|marker| marker.parse()).transpose()?, has_leases })
}
