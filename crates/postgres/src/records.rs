//! The operations behind [`Store`](oncekey_store::Store).
//!
//! Claims, outcomes and sweeps have their own modules. This one has lookups, leases and counters.

pub(crate) mod changes;
pub(crate) mod claims;
pub(crate) mod held;
pub(crate) mod outcomes;
pub(crate) mod reader;
pub(crate) mod sweep;

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use oncekey_core::{OwnerId, RecordId, Timestamp};
use oncekey_store::RecordSnapshot;
use tokio_postgres::types::Type;

use crate::connection::Session;
use crate::error::PgError;
use crate::schema::row::{self, PgId, PgTimestamp, RECORD_COLUMNS, micros};
use crate::sql::{FEW_ROWS_HINT, Statement};

/// Maximum records per statement. Limits both latency and the memory used by bodies.
pub(crate) const MAX_BATCH: usize = 32;

/// Reads records and responses in the order of `ids`. A corrupt record does not fail the others.
pub(crate) async fn get_many(
    session: &Session,
    ids: &[RecordId],
) -> Result<Vec<Result<Option<RecordSnapshot>, PgError>>, PgError> {
    static SELECT: Statement = Statement::new(|| {
        format!(
            "SELECT {RECORD_COLUMNS}, k.response_headers, k.response_body
             FROM oncekey.idempotency_keys AS k LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner)
             WHERE k.id = ANY ($2)"
        )
    });
    let now = session.server().clock_override();
    let rows =
        session.read_cached(&SELECT, &[(&now, Type::TIMESTAMPTZ), (&PgId::array(ids), Type::UUID_ARRAY)]).await?;
    let mut rows_by_id = HashMap::new();
    for row in &rows {
        rows_by_id.insert(row.try_get::<_, PgId>(row::column::ID)?.0, row);
    }
    Ok(ids.iter().map(|id| rows_by_id.get(id).map(|row| row::decode_with_response(row)).transpose()).collect())
}

/// Reads records without their responses, omitting those that are missing or in another namespace.
pub(crate) async fn get_metadata(session: &Session, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, PgError> {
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
    let found = rows.iter().map(|row| Ok(row::decode(row)?.into_snapshot(None)));
    let mut found = found.collect::<Result<Vec<_>, PgError>>()?;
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
            SELECT $2, now + $3 * interval '1 microsecond' FROM store
            WHERE copy_marker IS NULL OR copy_marker LIKE 'complete %'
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

/// See [`oncekey_store::Store::release_lease`].
pub(crate) async fn release_lease(session: &Session, owner: OwnerId) -> Result<(), PgError> {
    const RELEASE: &str = "DELETE FROM oncekey.idempotency_nodes WHERE owner = $1";
    session.query(RELEASE, &[(&&owner.as_bytes()[..], Type::BYTEA)]).await.map(drop)
}

/// Attempts for a replay count update that hits a deadlock.
const MAX_REPLAY_ATTEMPTS: u32 = 5;

/// See [`oncekey_store::Store::add_replays`]. All nodes update the same popular records, so the IDs
/// are sorted to avoid deadlocks. If the server locks in another order and deadlocks anyway, the
/// update is retried. Records that an application's transaction may have locked are skipped.
pub(crate) async fn add_replays(session: &Session, replays: &[(RecordId, u32)]) -> Result<(), PgError> {
    static UPDATE: Statement = Statement::new(|| {
        format!(
            "UPDATE oncekey.idempotency_keys AS k SET replays = coalesce(k.replays, 0) + added.replays
             FROM unnest($1::uuid[], $2::bigint[]) WITH ORDINALITY AS added (id, replays, ordinal)
             WHERE {FEW_ROWS_HINT} AND k.id = added.id AND NOT (k.transactional AND k.status = 'processing')"
        )
    });
    let mut sums = BTreeMap::<[u8; 16], i64>::new();
    for (id, count) in replays {
        *sums.entry(*id.as_bytes()).or_default() += i64::from(*count);
    }
    let ids: Vec<_> = sums.keys().map(|id| PgId(RecordId::from_bytes(*id))).collect();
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
