//! The operations behind [`Store`](oncekey_store::Store).
//!
//! Claims, outcomes and sweeps have their own modules. This one has lookups, leases and counters.

pub(crate) mod claims;
pub(crate) mod outcomes;
pub(crate) mod sweep;

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{OwnerId, RecordId, Timestamp};
use oncekey_store::transfer::check_in_service;
use oncekey_store::{RecordSnapshot, StoreError};
use rusqlite::{Connection, params};

use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::schema::row::{self, RECORD_COLUMNS};
use crate::sql::Statement;
use crate::transfer::read_marker;

/// Reads a record and its response. `now` must be taken before the query, so that a lease renewed
/// concurrently does not appear expired.
pub(crate) fn get(connection: &Connection, id: RecordId, now: Timestamp) -> Result<Option<RecordSnapshot>, Error> {
    static GET: Statement = Statement::new(|| {
        format!(
            "SELECT {RECORD_COLUMNS}, head, body
             FROM records LEFT JOIN nodes USING (owner) LEFT JOIN responses USING (seq) WHERE id = ?1"
        )
    });
    let mut statement = connection.prepare_cached(&GET)?;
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
    let found = ids.iter().filter_map(|id| row::find(connection, *id).transpose());
    found.map(|stored| Ok(stored?.into_snapshot(now))).collect()
}

/// See [`oncekey_store::Store::heartbeat`].
pub(crate) struct Heartbeat {
    pub(crate) owner: OwnerId,
    pub(crate) lease: Duration,
}

impl Operation for Heartbeat {
    /// The error means that `oncekey copy` has taken the store out of service.
    type Output = Result<Timestamp, StoreError>;

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<Self::Output, Error> {
        if let Err(refusal) = check_in_service(read_marker(transaction.connection())?.as_deref()) {
            return Ok(Err(refusal));
        }
        let now = transaction.now();
        let until = now.after(self.lease).as_micros();
        transaction.write(None, |connection| {
            let mut upsert = connection.prepare_cached(
                "INSERT INTO nodes (owner, alive_until) VALUES (?1, ?2) \
                 ON CONFLICT (owner) DO UPDATE SET alive_until = excluded.alive_until",
            )?;
            Ok(upsert.execute(params![self.owner.as_bytes(), until])?)
        })?;
        Ok(Ok(now))
    }
}

/// See [`oncekey_store::Store::release_lease`].
pub(crate) struct ReleaseLease(pub(crate) OwnerId);

impl Operation for ReleaseLease {
    type Output = ();

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        transaction.write(None, |connection| {
            connection.prepare_cached("DELETE FROM nodes WHERE owner = ?1")?.execute([self.0.as_bytes()])?;
            Ok(())
        })
    }
}

/// See [`oncekey_store::Store::add_replays`].
pub(crate) struct AddReplays(pub(crate) Vec<(RecordId, u32)>);

impl Operation for AddReplays {
    type Output = ();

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
