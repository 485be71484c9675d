//! The operations behind [`Store`](oncekey_store::Store).
//!
//! Claims, outcomes, sweeps and updates have their own modules. This one has lookups, leases and
//! counters.

pub(crate) mod changes;
mod claims;
mod outcomes;
pub(crate) mod reader;
pub(crate) mod sweep;
pub(crate) mod update;
pub(crate) mod writer;

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use oncekey_core::OperationId;
use oncekey_store::{OwnerId, RecordSnapshot, State, Timestamp};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::connection::Session;
use crate::error::PgError;
use crate::row::{self, RECORD_COLUMNS};
use crate::sql::{APPLICATION, FEW_ROWS_HINT, IS_RUNNING, NOW, SHOW_WARNINGS, Statement};
use crate::types::{Param, PgId, PgTimestamp, micros};

/// Maximum records per statement. Limits both latency and the memory used by bodies.
pub(crate) const MAX_BATCH: usize = 32;

/// Records with their responses, in the order of their IDs in the call. A corrupt record does not fail the others.
type Found = Vec<Result<Option<RecordSnapshot>, PgError>>;

static SELECT_WITH_RESPONSES: Statement = Statement::new(|| {
    format!(
        "SELECT {RECORD_COLUMNS}, k.response_head, k.response_body,
             current_setting('synchronous_standby_names') <> '' AS has_sync_standbys
         FROM oncekey.idempotency_keys AS k LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner)
         WHERE k.id = ANY ($2)"
    )
});

/// Reads records and their responses.
///
/// A response that an application has committed is returned only once the synchronous standbys have it.
/// Otherwise a failover could undo the application's writes after a client has seen their success.
pub(crate) async fn get_with_responses(session: &Session, ids: &[OperationId]) -> Result<Found, PgError> {
    let now = session.server().clock_override();
    let params: &[Param<'_>] = &[(&now, Type::TIMESTAMPTZ), (&PgId::array(ids), Type::UUID_ARRAY)];
    let rows = session.read_cached(&SELECT_WITH_RESPONSES, params).await?;
    let found = decode_in_order(ids, &rows)?;
    let mut records = found.iter().flatten().flatten().map(|found| &found.record);
    if records.any(|record| record.transactional && record.state == State::Completed)
        && rows[0].try_get("has_sync_standbys")?
    {
        return get_confirmed(session, ids).await;
    }
    Ok(found)
}

/// Reads records and their responses, and waits until the synchronous standbys have everything that it has read.
///
/// The statement also commits a change that has no effect: an expired lease for an owner that does not exist. Once that
/// has reached the standbys, so have all earlier commits. A second statement could run on a new primary, where its
/// commit would prove nothing about the records of the old one.
///
/// The owner's 16 bytes include the server's process ID. The row stays locked during the wait, so connections that
/// shared one row would wait for the standbys one after another.
pub(crate) async fn get_confirmed(session: &Session, ids: &[OperationId]) -> Result<Found, PgError> {
    static WRITE_AND_SELECT: Statement = Statement::new(|| {
        format!(
            "WITH written AS (
                 INSERT INTO oncekey.idempotency_nodes (owner, alive_until)
                 SELECT 'replication '::bytea || int4send(pg_backend_pid()), '-infinity' WHERE {SHOW_WARNINGS}
                 ON CONFLICT (owner) DO UPDATE SET alive_until = excluded.alive_until
             )
             {select}",
            select = *SELECT_WITH_RESPONSES
        )
    });
    let now = session.server().clock_override();
    let params: &[Param<'_>] = &[(&now, Type::TIMESTAMPTZ), (&PgId::array(ids), Type::UUID_ARRAY)];
    let commit = session.commit(&WRITE_AND_SELECT, params).await?;
    if commit.is_confirmed { decode_in_order(ids, &commit.rows) } else { Err(PgError::NotReplicated) }
}

fn decode_in_order(ids: &[OperationId], rows: &[Row]) -> Result<Found, PgError> {
    let mut rows_by_id = HashMap::new();
    for row in rows {
        rows_by_id.insert(row::first_id(row)?, row);
    }
    Ok(ids.iter().map(|id| rows_by_id.get(id).map(|row| row::decode_with_response(row)).transpose()).collect())
}

/// Reads records without their responses, omitting those that are missing or in another namespace.
pub(crate) async fn get_many(session: &Session, ids: &[OperationId]) -> Result<Vec<RecordSnapshot>, PgError> {
    static SELECT: Statement = Statement::new(|| {
        format!(
            "SELECT {RECORD_COLUMNS}
             FROM unnest($2::uuid[]) WITH ORDINALITY AS wanted (id, ordinal)
                 JOIN oncekey.idempotency_keys AS k USING (id)
                 LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner)
             WHERE {FEW_ROWS_HINT}"
        )
    });
    let now = session.server().clock_override();
    let rows =
        session.read_cached(&SELECT, &[(&now, Type::TIMESTAMPTZ), (&PgId::array(ids), Type::UUID_ARRAY)]).await?;
    let mut found = rows.iter().map(row::decode).collect::<Result<Vec<_>, _>>()?;
    found.retain(|found| found.belongs_to(session.server().namespace()));
    Ok(found)
}

/// See [`oncekey_store::Store::heartbeat`]. Also returns the marker left by `oncekey copy`. The lease
/// is renewed only if there is no marker or a copy into this store is complete. Otherwise a node could
/// execute operations against an incomplete or abandoned set of records.
pub(crate) async fn heartbeat(
    session: &Session,
    owner: OwnerId,
    lease: Duration,
) -> Result<(Timestamp, Option<String>), PgError> {
    const HEARTBEAT: &str = "\
        WITH store AS MATERIALIZED (
            SELECT coalesce($1, clock_timestamp()) AS now, copy_marker FROM oncekey.oncekey_schema
        ), renewed AS (
            INSERT INTO oncekey.idempotency_nodes (owner, alive_until)
            SELECT $2, CASE WHEN $3 = 0 THEN '-infinity' ELSE now + $3 * interval '1 microsecond' END FROM store
            WHERE $3 = 0 OR copy_marker IS NULL OR copy_marker LIKE 'complete %'
            ON CONFLICT (owner) DO UPDATE SET alive_until = excluded.alive_until
        )
        SELECT now, copy_marker FROM store";
    let now = session.server().clock_override();
    let owner = &owner.as_bytes()[..];
    let lease = micros(lease);
    let params: &[_] = &[(&now as _, Type::TIMESTAMPTZ), (&owner as _, Type::BYTEA), (&lease as _, Type::INT8)];
    let rows = session.query(HEARTBEAT, params).await?;
    let row = rows.first().ok_or(PgError::Other("heartbeat returned no rows"))?;
    Ok((row.try_get::<_, PgTimestamp>(0)?.0, row.try_get(1)?))
}

/// Returns the marker left by `oncekey copy`, and whether any node or any application's claim has a lease.
pub(crate) async fn copy_status(session: &Session) -> Result<(Option<String>, bool), PgError> {
    // A heartbeat that began before the marker was set can still commit a lease. The table lock waits
    // for it. Otherwise the copy could find no leases and start while a node is active.
    const WAIT: &str = "DO $$ BEGIN LOCK oncekey.idempotency_nodes IN SHARE MODE; END $$";
    static SELECT: Statement = Statement::new(|| {
        format!(
            "SELECT copy_marker,
                 EXISTS (SELECT FROM oncekey.idempotency_nodes WHERE alive_until > {NOW} AND owner <> 'standby was seen')
                 OR EXISTS (SELECT FROM oncekey.idempotency_keys AS k
                     WHERE {IS_RUNNING} AND k.owner = {APPLICATION} AND k.deadline > {NOW})
             FROM oncekey.oncekey_schema"
        )
    });
    session.read(WAIT, &[]).await?;
    let rows = session.read(&SELECT, &[(&session.server().clock_override(), Type::TIMESTAMPTZ)]).await?;
    let row = rows.first().ok_or(PgError::Other("copy marker query returned no rows"))?;
    Ok((row.try_get(0)?, row.try_get(1)?))
}

/// Attempts for a replay count update that hits a deadlock.
const MAX_REPLAY_ATTEMPTS: u32 = 5;

/// See [`oncekey_store::Store::add_replays`]. All nodes update the same popular records, so the IDs
/// are sorted to avoid deadlocks. If the server locks in another order and deadlocks anyway, the
/// update is retried. Records that an application's transaction may have locked are skipped.
pub(crate) async fn add_replays(session: &Session, replays: &[(OperationId, u32)]) -> Result<(), PgError> {
    static UPDATE: Statement = Statement::new(|| {
        format!(
            "UPDATE oncekey.idempotency_keys AS k SET replays = coalesce(k.replays, 0) + added.replays
             FROM unnest($1::uuid[], $2::bigint[]) WITH ORDINALITY AS added (id, replays, ordinal)
             WHERE {FEW_ROWS_HINT} AND k.id = added.id AND NOT (k.transactional AND k.state = 'processing')"
        )
    });
    let mut sums = BTreeMap::<[u8; 16], i64>::new();
    for (id, count) in replays {
        *sums.entry(*id.as_bytes()).or_default() += i64::from(*count);
    }
    let ids: Vec<_> = sums.keys().map(|id| PgId(OperationId::from_bytes(*id))).collect();
    let counts: Vec<i64> = sums.values().copied().collect();
    let params: &[_] = &[(&ids as _, Type::UUID_ARRAY), (&counts as _, Type::INT8_ARRAY)];
    for _ in 1..MAX_REPLAY_ATTEMPTS {
        match session.query(&UPDATE, params).await {
            Err(failure) if failure.is_transient() => {}
            result => return result.map(drop),
        }
    }
    session.query(&UPDATE, params).await.map(drop)
}
