//! Sweeps one bounded batch (protocol rule D5). Nodes can sweep concurrently, skipping each other's
//! locked rows.
//!
//! A sweep ends expired claims, deletes expired records and trims the audit log. In its statements,
//! `$1` is the time of the sweep and `$2` the limit.
//!
//! `LIMIT (SELECT $2)` hides the limit from the planner, which then prefers a plain index scan to a
//! bitmap scan. Only a plain scan marks the index entries of finished claims as dead, so that later
//! scans skip them.

use oncekey_store::{SweepStats, Timestamp};
use tokio_postgres::types::Type;

use crate::audit_log;
use crate::connection::Session;
use crate::error::PgError;
use crate::sql::{APPLICATION, IS_RUNNING, IS_SAFE_TO_RETRY, MICROSECOND, Statement};
use crate::types::{Param, PgTimestamp};

/// Ends claims whose deadline has passed or whose node has no lease. Returns whether each became
/// `unknown`. A claim ends as of [`live_until`](oncekey_store::RecordSnapshot::live_until), so the result does not
/// depend on when the sweep ran.
///
/// Claims that started after `$1` are left for the next sweep. PostgreSQL checks a concurrently replaced
/// row against this statement's snapshot of the leases, in which the new owner may be missing.
///
/// If the application's writes can only commit together with the record, through `oncekey.complete`,
/// an unfinished record proves that the attempt had no effect. Unless an earlier attempt has an
/// unknown outcome, such a claim is safe to retry and becomes `failed` instead. It could still commit after its
/// node's lease, so it does not end as of that lease.
static END_EXPIRED_CLAIMS: Statement = Statement::new(|| {
    format!(
        "WITH expired_claims AS MATERIALIZED (
             SELECT k.id, {IS_SAFE_TO_RETRY} AS is_safe,
                 least($1, k.deadline, (
                     SELECT alive_until FROM oncekey.idempotency_nodes AS lease
                     WHERE lease.owner = k.owner AND alive_until > k.started_at AND NOT ({IS_SAFE_TO_RETRY})
                 )) AS ended_at
             FROM oncekey.idempotency_keys AS k
             WHERE {IS_RUNNING}
                 AND (k.deadline <= $1
                     OR k.started_at <= $1 AND k.owner <> {APPLICATION}
                         AND k.owner <> ALL (ARRAY(SELECT owner FROM oncekey.idempotency_nodes WHERE alive_until > $1)))
             ORDER BY k.deadline LIMIT (SELECT $2) FOR NO KEY UPDATE OF k SKIP LOCKED
         )
         UPDATE oncekey.idempotency_keys AS k
         SET state = CASE WHEN is_safe THEN 'failed' ELSE 'unknown' END,
             cause = CASE WHEN NOT is_safe THEN 'owner lost' END,
             completed_at = ended_at,
             expires_at = ended_at + CASE WHEN is_safe THEN k.ttl_micros ELSE k.unknown_ttl_micros END * {MICROSECOND}
         FROM expired_claims
         WHERE k.id = expired_claims.id AND k.state = 'processing'
         RETURNING NOT is_safe"
    )
});

/// Deletes expired records. Matching an array of IDs keeps the `DELETE` on the primary key, whatever the planner's
/// estimates.
const DELETE_EXPIRED_RECORDS: &str = "\
    WITH expired AS MATERIALIZED (
        SELECT id FROM oncekey.idempotency_keys WHERE expires_at <= $1
        ORDER BY expires_at LIMIT (SELECT $2) FOR UPDATE SKIP LOCKED
    ), deleted AS (
        DELETE FROM oncekey.idempotency_keys WHERE id = ANY (ARRAY(SELECT id FROM expired))
    )
    SELECT count(*) FROM expired";

/// Every process start adds a lease, so expired ones must be deleted. A missing lease counts as expired.
///
/// Locked leases are skipped. Each connection that confirms a commit locks one while it waits for the standbys, so the
/// sweep would wait for them in turn, and meanwhile block the connections whose leases it has deleted.
const DELETE_EXPIRED_LEASES: &str = "\
    DELETE FROM oncekey.idempotency_nodes WHERE owner = ANY (ARRAY(
        SELECT owner FROM oncekey.idempotency_nodes WHERE alive_until <= $1 FOR UPDATE SKIP LOCKED))";

/// See [`oncekey_store::Store::sweep`].
pub(crate) async fn sweep(session: &Session, now: Timestamp, limit: u32) -> Result<SweepStats, PgError> {
    let limit = i64::from(limit);
    let params: [Param<'_>; 2] = [(&PgTimestamp(now), Type::TIMESTAMPTZ), (&limit, Type::INT8)];

    // End claims first, so that a long-expired claim is deleted in the same sweep.
    let ended_claims = session.query(&END_EXPIRED_CLAIMS, &params).await?;
    let ended = i64::try_from(ended_claims.len()).unwrap_or(i64::MAX);
    let marked_unknown = ended_claims.iter().map(|row| row.try_get::<_, bool>(0).map(u64::from));
    let marked_unknown = marked_unknown.sum::<Result<u64, _>>()?;
    // Wait for the last batch of claims, which would otherwise lose their end times.
    if ended < limit {
        session.query(DELETE_EXPIRED_LEASES, &params[..1]).await?;
    }

    let rows = session.query(DELETE_EXPIRED_RECORDS, &params).await?;
    let deleted: i64 = rows.first().map_or(Ok(0), |row| row.try_get(0))?;
    // Trimming a full audit log requires a scan, so it is postponed until no expired records remain.
    let trimmed = if deleted < limit { audit_log::trim(session, now, limit).await? } else { 0 };
    Ok(SweepStats {
        deleted: deleted.unsigned_abs(),
        marked_unknown,
        has_more: [deleted, ended, trimmed].contains(&limit),
    })
}
