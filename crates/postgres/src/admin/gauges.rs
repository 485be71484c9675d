//! Reads gauges at a cost that is independent of the table size.
//!
//! Counts of finished records and the queue length are sampled in large tables. Running claims and
//! unknown records have their own indexes, and are counted up to a limit.
//!
//! The queries are sent as one message, which cannot have parameters. They therefore embed SQL for the
//! current time (`now`) and for the namespace condition (`visible`).

use std::time::Duration;

use oncekey_core::State;
use oncekey_store::Gauges;
use tokio_postgres::SimpleQueryRow;

use crate::admin::listing;
use crate::connection::Session;
use crate::error::PgError;
use crate::queue::scan_cursor::ScanPosition;
use crate::schema::row::PgTimestamp;
use crate::sql::{IS_RUNNING, IS_SAFE_TO_RETRY};

/// Pages to sample (4 MB). Smaller tables are counted exactly.
const SAMPLE_PAGES: f64 = 500.0;

/// Counting running claims stops at this number.
const MAX_RUNNING: u32 = 50_000;

/// How many reserved or rescheduled operations to examine when looking for the oldest one.
const MAX_RETRIES: u32 = 5_000;

/// Counting unknown records stops at this number.
const MAX_UNKNOWN: u32 = 100_000;

/// Prevents full scans when table statistics are missing or stale. The settings last for one
/// message, so they cannot leak to a pooler's other clients.
const FORCE_INDEXES: &str = "SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off";

/// Selects the number of live claims, the number of expired claims not yet swept, and the age of
/// the oldest live claim in microseconds.
///
/// A claim that is safe to retry (see `Record::is_safe_to_retry`) counts as live even without a
/// lease, because it will not become unknown.
fn processing_sql(now: &str, visible: &str) -> String {
    format!(
        "WITH running AS (
             SELECT namespace, owner, started_at, deadline, {IS_SAFE_TO_RETRY} AS is_safe FROM oncekey.idempotency_keys AS k
             WHERE {IS_RUNNING} ORDER BY deadline LIMIT {MAX_RUNNING}
         ), claims AS (
             SELECT started_at, is_safe OR (deadline > {now} AND lease.alive_until > {now}) IS TRUE AS is_live
             FROM running LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner) WHERE {visible}
         )
         SELECT count(*) FILTER (WHERE is_live), count(*) FILTER (WHERE NOT is_live),
             (extract(epoch FROM {now} - min(started_at) FILTER (WHERE is_live)) * 1000000)::bigint
         FROM claims"
    )
}

/// Counts unknown records through their index. `IS TRUE` keeps the planner from using the scope index
/// instead.
fn unknown_sql(visible: &str) -> String {
    format!(
        "SELECT count(*) FROM (
             SELECT FROM oncekey.idempotency_keys WHERE status = 'unknown' AND ({visible}) IS TRUE LIMIT {MAX_UNKNOWN}
         ) AS unknown"
    )
}

/// Selects the microseconds since the earliest expiry. All namespaces share the index, so only its first
/// 1,000 entries are examined.
fn expired_sql(now: &str, visible: &str) -> String {
    format!(
        "WITH expired AS (
             SELECT expires_at, namespace FROM oncekey.idempotency_keys WHERE expires_at <= {now} ORDER BY expires_at LIMIT 1000
         )
         SELECT (extract(epoch FROM {now} - min(expires_at)) * 1000000)::bigint FROM expired WHERE {visible}"
    )
}

/// Selects the number of unfinished queued operations, the number not yet started, and the age in
/// microseconds of the oldest.
///
/// Only operations that have not started have a `turn`, their position in the queue. A large queue is
/// sampled, and the sample may miss the oldest operation. The age therefore also considers the head of
/// the queue, searching from `first_turn`, and the retries that are due next.
fn backlog_sql(now: &str, namespace: &str, first_turn: i64) -> String {
    let scale = format!(
        "greatest(1, pg_relation_size('oncekey.idempotency_queue') / (current_setting('block_size')::bigint * {SAMPLE_PAGES:.1}))"
    );
    format!(
        "WITH next_retries AS (
             SELECT enqueued_at FROM oncekey.idempotency_queue WHERE namespace = {namespace} AND due_at IS NOT NULL
             ORDER BY due_at LIMIT (SELECT {MAX_RETRIES})
         ), head AS (
             SELECT enqueued_at FROM oncekey.idempotency_queue WHERE namespace = {namespace} AND turn >= {first_turn}
             ORDER BY turn, enqueued_at LIMIT 1
         )
         SELECT (count(*) * {scale})::bigint, (count(turn) * {scale})::bigint, (extract(epoch FROM
             {now} - least(
                 min(enqueued_at), (SELECT min(enqueued_at) FROM next_retries), (SELECT enqueued_at FROM head)
             )) * 1000000)::bigint
         FROM oncekey.idempotency_queue TABLESAMPLE SYSTEM (100 / {scale}) WHERE namespace = {namespace}"
    )
}

/// See [`oncekey_store::StoreAdmin::gauges`].
pub(crate) async fn read(session: &Session, queue_start: ScanPosition) -> Result<Gauges, PgError> {
    let (mut stats, is_exact) = listing::count(session, SAMPLE_PAGES).await?;
    let clock_override = session.server().clock_override();
    let now = clock_override.map_or_else(
        || "statement_timestamp()".to_owned(),
        |PgTimestamp(now)| format!("(timestamptz 'epoch' + interval '{} microseconds')", now.as_micros()),
    );
    // A namespace contains no quotes. Its dots are escaped, so that `oncekey.` is not taken for the schema.
    let namespace = format!("E'{}'", session.server().namespace().as_str().replace('.', "\\."));
    let visible = format!("namespace = {namespace}");
    let sql = [
        FORCE_INDEXES.to_owned(),
        processing_sql(&now, &visible),
        unknown_sql(&visible),
        expired_sql(&now, &visible),
        backlog_sql(&now, &namespace, queue_start.turn),
    ]
    .join("; ");
    let rows = session.read_simple(&sql).await?;
    let [claims, unknown, expired, backlog] = &rows[..] else {
        return Err(PgError::Other("gauge query returned an unexpected number of rows"));
    };
    // `processing` and `unknown` records are so rare that a sample could miss them all, so their
    // estimates are replaced with the results of the queries above.
    if !is_exact {
        let count = |row, column| parse_column(row, column).unwrap_or(0);
        let (live_claims, expired_claims) = (count(claims, 0), count(claims, 1));
        let (stored_unknown, not_started) = (count(unknown, 0), count(backlog, 1));
        let unknown = stored_unknown + expired_claims;
        let processing = live_claims + not_started;
        for (state, count) in [(State::Processing, processing), (State::Unknown, unknown)] {
            stats.records.insert(state.name(), count);
        }
    }
    let age = |row, column| parse_column(row, column).map(Duration::from_micros);
    Ok(Gauges {
        stats,
        oldest_processing: age(claims, 2),
        oldest_expired: age(expired, 0),
        backlog: parse_column(backlog, 0).unwrap_or(0),
        oldest_queued: age(backlog, 2),
    })
}

/// Parses a numeric column, clamping negative ages to zero.
fn parse_column(row: &SimpleQueryRow, column: usize) -> Option<u64> {
    let number: i64 = row.get(column)?.parse().ok()?;
    Some(u64::try_from(number).unwrap_or(0))
}
