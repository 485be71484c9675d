//! Record counts and other values for monitoring.
//!
//! Counts of finished records are sampled in large tables. Running claims and unknown records are so rare that a
//! sample could miss them all, so they are counted in their own indexes.
//!
//! The queries are sent as one message, which cannot have parameters. They therefore embed SQL for the
//! current time and for the namespace.

use std::time::Duration;

use oncekey_store::{Counting, Gauges, Stats, Timestamp};
use tokio_postgres::SimpleQueryRow;

use crate::connection::Session;
use crate::error::PgError;
use crate::sql::{APPLICATION, IS_RUNNING, IS_SAFE_TO_RETRY};

/// Returns the statements whose rows [`read`] uses.
///
/// - The settings prevent full scans when table statistics are missing or stale. They last for one
///   message, so they cannot leak to a pooler's other clients.
/// - `REPEATABLE` samples the same pages each time. Otherwise the counts of an unchanged table would vary by a tenth.
/// - A claim that is safe to retry counts as live even without a lease, because it will not become unknown.
/// - The age of a claim in an application's open transaction comes from its advisory lock, as in `oncekey._stats`,
///   because other sessions cannot see its row.
/// - `IS TRUE` keeps the planner from using another index for unknown records.
/// - All namespaces share the expiry index, so only its first 1,000 entries are examined.
fn statements(session: &Session, counting: Counting) -> String {
    // The pages to sample from a table (4 MB or 400 MB), and the numbers at which counting stops.
    let (pages, max_running, max_unknown) = match counting {
        Counting::Bounded => (500, "50000", "100000"),
        Counting::Exact => (50_000, "ALL", "ALL"),
    };
    let keys_scale = format!(
        "greatest(1, pg_relation_size('oncekey.idempotency_keys') / (current_setting('block_size')::bigint * {pages}.0))"
    );
    let time = |time: Timestamp| format!("(timestamptz 'epoch' + interval '{} microseconds')", time.as_micros());
    let now = session.server().clock_override().map_or_else(|| "statement_timestamp()".to_owned(), |now| time(now.0));
    let age = |time| format!("(extract(epoch FROM {now} - {time}) * 1000000)::bigint");
    // A namespace contains no quotes. Its dots are escaped, so that `oncekey.` is not taken for the schema.
    let namespace = format!("E'{}'", session.server().namespace().as_str().replace('.', "\\."));
    let visible = format!("namespace = {namespace}");
    format!(
        "SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off;

         SELECT (count(*) FILTER (WHERE state = 'completed') * {keys_scale})::bigint,
             (count(*) FILTER (WHERE state = 'failed') * {keys_scale})::bigint,
             pg_total_relation_size('oncekey.idempotency_keys') + pg_total_relation_size('oncekey.idempotency_nodes')
                 + pg_total_relation_size('oncekey.idempotency_audit')
         FROM oncekey.idempotency_keys AS k TABLESAMPLE SYSTEM (100 / {keys_scale}) REPEATABLE (0) WHERE {visible};

         WITH running AS (
             SELECT namespace, owner, started_at, deadline, {IS_SAFE_TO_RETRY} AS is_safe FROM oncekey.idempotency_keys AS k
             WHERE {IS_RUNNING} ORDER BY deadline LIMIT {max_running}
         ), claims AS (
             SELECT started_at,
                 is_safe OR (deadline > {now} AND (owner = {APPLICATION} OR lease.alive_until > {now})) IS TRUE AS is_live
             FROM running LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner) WHERE {visible}
         ), unknown AS (
             SELECT FROM oncekey.idempotency_keys WHERE state = 'unknown' AND ({visible}) IS TRUE LIMIT {max_unknown}
         ), uncommitted AS (
             SELECT timestamptz '2026-01-01Z' + objid::integer * interval '1 second' AS started_at FROM pg_locks
             WHERE locktype = 'advisory' AND classid = hashtext('oncekey.' || {namespace})::oid AND objsubid = 2
                 AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
         )
         SELECT count(*) FILTER (WHERE is_live), count(*) FILTER (WHERE NOT is_live) + (SELECT count(*) FROM unknown),
             {oldest_claim}
         FROM claims;

         WITH expired AS (
             SELECT expires_at, namespace FROM oncekey.idempotency_keys WHERE expires_at <= {now} ORDER BY expires_at LIMIT 1000
         )
         SELECT {oldest_expiry} FROM expired WHERE {visible}",
        oldest_claim = age("least(min(started_at) FILTER (WHERE is_live), (SELECT min(started_at) FROM uncommitted))"),
        oldest_expiry = age("min(expires_at)"),
    )
}

/// See [`oncekey_store::Store::stats`].
pub(crate) async fn read(session: &Session, counting: Counting) -> Result<Gauges, PgError> {
    let rows = session.read_simple(&statements(session, counting)).await?;
    let [sample, claims, expired] = &rows[..] else {
        return Err(PgError::Other("statistics query returned an unexpected number of rows"));
    };
    let [completed, failed, bytes] = parse(sample);
    let [live, unknown, oldest_processing] = parse(claims);
    let [oldest_expired] = parse(expired);
    let counts = [live, completed, failed, unknown].map(Option::unwrap_or_default);
    Ok(Gauges {
        stats: Stats::new(counts, bytes.unwrap_or(0)),
        oldest_processing: oldest_processing.map(Duration::from_micros),
        oldest_expired: oldest_expired.map(Duration::from_micros),
    })
}

/// Parses the numbers of a row, clamping negative ages to zero.
fn parse<const N: usize>(row: &SimpleQueryRow) -> [Option<u64>; N] {
    std::array::from_fn(|column| Some(row.get(column)?.parse::<i64>().ok()?.max(0).unsigned_abs()))
}
