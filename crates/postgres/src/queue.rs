//! Reserves and reschedules queued operations. `records/claims.rs` enqueues them.
//!
//! New operations are ordered by `enqueued_at`. Reserving or rescheduling one sets `due_at`, the time
//! when a worker may reserve it again.
//!
//! Any number of nodes can poll concurrently, and each skips rows that another is reserving. The
//! statement that finishes a record also deletes its request. A request can still outlive its
//! operation, for example when an expired key is reused. Reserving therefore checks each request's
//! record, and deletes such *orphans* instead of running them.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{OperationId, Scope, Timestamp, Token};
use oncekey_store::{QueueEntry, QueuedRequest, ReservedOperation, RetrySchedule};
use parking_lot::Mutex;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::connection::{Server, Session};
use crate::error::PgError;
use crate::row::{self, RECORD_COLUMNS};
use crate::sql::{FEW_ROWS_HINT, MICROSECOND, NOW, QUEUED_LIFETIME, Statement, is_not_held};
use crate::types::{Param, PgId, PgTimestamp, micros};

/// Whether record `k` is the unfinished record of the request `queued`. A record that is newer than
/// the request belongs to a later operation that reuses the key.
const OWNS_REQUEST: &str =
    "k.id = queued.id AND k.state IN ('processing', 'unknown') AND k.created_at <= queued.enqueued_at";

/// Maximum operations per reservation.
const MAX_RESERVED: u32 = 1000;

/// Returns a statement that reserves and reads the operations in the CTE `chosen`, which `ctes` must
/// define. Its parameters are listed in [`Queue::reserve`].
///
/// An orphan has NULL in the record's columns. Even an empty queue returns one row, because the cursor
/// needs the current time.
fn reserve_sql(ctes: &str) -> String {
    format!(
        "WITH {ctes}, reserved AS (
             UPDATE oncekey.idempotency_queue SET due_at = {NOW} + $3 * {MICROSECOND}
             WHERE id = ANY (ARRAY(SELECT id FROM chosen))
             RETURNING id, token, request
         )
         SELECT {RECORD_COLUMNS}, queued.id AS queue_id, queued.token AS queue_token, request, enqueued_at, due_at
         FROM (SELECT) AS one_row
             LEFT JOIN (reserved JOIN chosen USING (id)) AS queued ON true
             LEFT JOIN oncekey.idempotency_keys AS k ON {OWNS_REQUEST}
             LEFT JOIN oncekey.idempotency_nodes AS lease ON lease.owner = k.owner"
    )
}

/// Reserves operations that are due again and, if there are too few, new ones. Both scans skip locked
/// rows, which another statement is reserving or finishing.
///
/// The subqueries hide the limit from the planner. Without table statistics, it would expect fewer
/// rows than the limit and would sort the whole backlog.
static RESERVE: Statement = Statement::new(|| {
    reserve_sql(&format!(
        "due_again AS MATERIALIZED (
             SELECT id, enqueued_at, due_at FROM oncekey.idempotency_queue
             WHERE namespace = $6 AND due_at >= $4 AND due_at <= {NOW}
             ORDER BY due_at LIMIT (SELECT $2) FOR UPDATE SKIP LOCKED
         ), never_reserved AS MATERIALIZED (
             SELECT id, enqueued_at, due_at FROM oncekey.idempotency_queue
             WHERE namespace = $6 AND due_at IS NULL AND enqueued_at >= $5
             ORDER BY enqueued_at LIMIT (SELECT $2) FOR UPDATE SKIP LOCKED
         ), chosen AS MATERIALIZED (
             SELECT * FROM due_again UNION ALL SELECT * FROM never_reserved LIMIT $2
         )"
    ))
});

/// Reserves only new operations, and none of the scope `$7`.
///
/// The skipped scope may have a long backlog, and a scan in queue order would have to read all of it.
/// The statement therefore chooses among three short lists: the first 64 operations in queue order, 64
/// whose scope hash is below that of the skipped scope, and 64 whose hash is above it.
static RESERVE_EXCEPT: Statement = Statement::new(|| {
    reserve_sql(
        "ready AS NOT MATERIALIZED (
             SELECT id, namespace, scope_hash, enqueued_at FROM oncekey.idempotency_queue WHERE due_at IS NULL
         ), candidates AS MATERIALIZED (
             (SELECT * FROM ready WHERE (namespace, enqueued_at) >= ($6, $5) AND namespace <= $6
              ORDER BY namespace, enqueued_at LIMIT (SELECT 64))
             UNION (SELECT * FROM ready WHERE scope_hash < hashtextextended($7, 0) ORDER BY scope_hash, enqueued_at LIMIT (SELECT 64))
             UNION (SELECT * FROM ready WHERE scope_hash > hashtextextended($7, 0) ORDER BY scope_hash, enqueued_at LIMIT (SELECT 64))
         ), locked AS MATERIALIZED (
             SELECT id, enqueued_at, due_at FROM oncekey.idempotency_queue
             WHERE id = ANY (ARRAY(
                 SELECT id FROM candidates WHERE namespace = $6 AND scope_hash <> hashtextextended($7, 0)
                 ORDER BY enqueued_at LIMIT $2))
             FOR UPDATE SKIP LOCKED
         ), chosen AS (SELECT * FROM locked WHERE due_at IS NULL)",
    )
});

/// Sums the request sizes of the namespace `$1`, or of its scope `$2`, without reading large
/// requests. A table of more than 500 pages is sampled.
const QUEUED_BYTES: &str = "WITH scale AS MATERIALIZED ( \
        SELECT greatest(1, pg_relation_size('oncekey.idempotency_queue') / (current_setting('block_size')::bigint * 500.0))) \
    SELECT (coalesce(sum(octet_length(request)), 0) * (TABLE scale))::bigint \
    FROM oncekey.idempotency_queue TABLESAMPLE SYSTEM (100 / (TABLE scale)) \
    WHERE namespace = $1 AND ($2 IS NULL OR scope_hash = hashtextextended($2, 0))";

/// Deletes requests that have no unfinished record, unless they were enqueued again meanwhile.
static DELETE_ORPHANS: Statement = Statement::new(|| {
    format!(
        "DELETE FROM oncekey.idempotency_queue AS queued
         USING unnest($1::uuid[], $2::bytea[]) WITH ORDINALITY AS orphan (id, token, ordinal)
         WHERE {FEW_ROWS_HINT} AND queued.id = orphan.id AND queued.token = orphan.token
             AND NOT EXISTS (SELECT FROM oncekey.idempotency_keys AS k WHERE {OWNS_REQUEST})"
    )
});

/// Returns an operation to the queue. `$2` is the ID, `$3` the token, `$4` the attempt count and `$5`
/// the delay.
///
/// The record keeps its token, so the ended attempt could still complete it with a late call to
/// `oncekey.complete`. Clearing `transactional` makes that call fail.
static RESCHEDULE: Statement = Statement::new(|| {
    format!(
        "WITH requeued AS (
             UPDATE oncekey.idempotency_keys AS k
             SET owner = NULL, transactional = false, attempts = $4,
                 started_at = {NOW}, deadline = {NOW} + {QUEUED_LIFETIME}
             WHERE k.id = $2 AND k.token = $3 AND k.state = 'processing' AND {is_not_held}
                 AND EXISTS (SELECT FROM oncekey.idempotency_queue WHERE id = $2)
             RETURNING k.id
         ), delayed AS (
             UPDATE oncekey.idempotency_queue AS queued SET due_at = {NOW} + $5 * {MICROSECOND}
             FROM requeued WHERE queued.id = requeued.id
         )
         SELECT FROM requeued",
        is_not_held = is_not_held("$2")
    )
});

/// Where scans start, by the server's clock.
///
/// Reserved operations leave dead index entries, which vacuum cannot remove during a long transaction
/// such as a dump. To avoid rereading them on every scan, each process remembers how far it has drained
/// the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ScanCursor {
    /// The position among reserved and rescheduled operations.
    due_at: Timestamp,
    /// The position among new operations.
    enqueued_at: Timestamp,
    /// When the cursor was last moved to the beginning.
    last_rewind: Timestamp,
}

impl ScanCursor {
    const EPOCH: Timestamp = Timestamp::from_micros(0);
    const START: Self = Self { due_at: Self::EPOCH, enqueued_at: Self::EPOCH, last_rewind: Self::EPOCH };

    /// How far scans start behind the position already reached. Commits can finish out of order, so an
    /// operation can become visible at a position that a scan has passed. If it is later than this
    /// margin, it waits for the next full scan.
    const COMMIT_LAG_MICROS: i64 = 10_000_000;

    /// How often a scan starts at the beginning of the queue.
    const FULL_SCAN_INTERVAL: Duration = Duration::from_mins(1);

    /// Returns the cursor after a scan at `now` that reserved `entries`. If the batch was not full, the scan
    /// found everything that was available.
    fn advance(self, entries: &[QueueEntry], is_full: bool, now: Timestamp) -> Self {
        if now < self.last_rewind || now.since(self.last_rewind) >= Self::FULL_SCAN_INTERVAL {
            return Self { last_rewind: now, ..Self::START };
        }
        let behind = |time: Timestamp| Timestamp::from_micros(time.as_micros().saturating_sub(Self::COMMIT_LAG_MICROS));
        let first_new = entries.iter().filter(|entry| entry.due.is_none()).map(|entry| entry.since).min();
        match (is_full, first_new) {
            (false, _) => Self { due_at: behind(now), enqueued_at: behind(now), ..self },
            // New operations are taken only after all due ones, so only new operations can remain.
            (true, Some(since)) => Self { due_at: behind(now), enqueued_at: behind(since), ..self },
            (true, None) => {
                Self { due_at: entries.iter().filter_map(|entry| entry.due).min().map_or(self.due_at, behind), ..self }
            }
        }
    }
}

/// The operation queue. Every call commits, so the queue uses its own lazily opened connection to
/// avoid delaying lookups.
pub(crate) struct Queue {
    session: Session,
    cursor: Mutex<ScanCursor>,
}

impl Queue {
    pub(crate) fn new(server: &Arc<Server>) -> Self {
        Self { session: Session::new(server), cursor: Mutex::new(ScanCursor::START) }
    }

    /// Returns the time before which the queue is known to have no new operations.
    pub(crate) fn start(&self) -> Timestamp {
        self.cursor.lock().enqueued_at
    }

    /// See [`oncekey_store::Store::reserve`].
    pub(crate) async fn reserve(
        &self,
        limit: u32,
        reserve_for: Duration,
        except: Option<&Scope>,
    ) -> Result<Vec<ReservedOperation>, PgError> {
        let mut reserved = Vec::new();
        loop {
            let limit = limit.min(MAX_RESERVED) as usize - reserved.len();
            let cursor = *self.cursor.lock();
            let params: [Param<'_>; 7] = [
                (&self.session.server().clock_override(), Type::TIMESTAMPTZ),
                (&i64::try_from(limit).unwrap_or(i64::MAX), Type::INT8),
                (&micros(reserve_for), Type::INT8),
                (&PgTimestamp(cursor.due_at), Type::TIMESTAMPTZ),
                (&PgTimestamp(cursor.enqueued_at), Type::TIMESTAMPTZ),
                (&self.session.server().namespace().as_str(), Type::TEXT),
                (&except.map(|scope| self.scope_name(scope)), Type::TEXT),
            ];
            let rows =
                self.session.query_cached(if except.is_some() { &RESERVE_EXCEPT } else { &RESERVE }, &params).await?;
            let (mut entries, mut orphan_ids, mut orphan_tokens) = (Vec::new(), Vec::new(), Vec::new());
            for row in &rows {
                let Some(id) = row.try_get::<_, Option<PgId>>("queue_id")? else { continue };
                let entry = decode_entry(row)?;
                let (request, queue_token) = (entry.request.clone(), entry.token);
                entries.push(entry);
                match row.try_get::<_, Option<PgId>>("id")?.map(|_| row::decode(row)) {
                    Some(Ok(snapshot)) => reserved.push(ReservedOperation { snapshot, request, queue_token }),
                    // One corrupt operation must not block the others.
                    Some(Err(failure)) => {
                        tracing::error!(%failure, "cannot read a queued operation; leaving it in the queue");
                    }
                    None => {
                        orphan_ids.push(id);
                        orphan_tokens.push(queue_token.as_bytes().to_vec());
                    }
                }
            }
            if let (None, Some(row)) = (except, rows.first()) {
                let PgTimestamp(now) = row.try_get("now")?;
                *self.cursor.lock() = cursor.advance(&entries, entries.len() == limit, now);
            }
            if orphan_ids.is_empty() {
                return Ok(reserved);
            }
            // Orphans count against the statement's limit, so another batch is needed to replace them.
            let orphans: [Param<'_>; 2] = [(&orphan_ids, Type::UUID_ARRAY), (&orphan_tokens, Type::BYTEA_ARRAY)];
            self.session.query_cached(&DELETE_ORPHANS, &orphans).await?;
        }
    }

    /// See [`oncekey_store::Store::queued_bytes`].
    pub(crate) async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, PgError> {
        let namespace = self.session.server().namespace().as_str();
        let scope = scope.map(|scope| self.scope_name(scope));
        let rows = self.session.read(QUEUED_BYTES, &[(&namespace, Type::TEXT), (&scope, Type::TEXT)]).await?;
        let bytes = rows.first().map_or(Ok(0), |row| row.try_get::<_, i64>(0))?;
        Ok(u64::try_from(bytes).unwrap_or(0))
    }

    /// Returns the text whose hash is stored in the `scope_hash` column.
    fn scope_name(&self, scope: &Scope) -> String {
        format!("{} {} {}", self.session.server().namespace().as_str(), scope.source(), scope.value())
    }

    /// See [`oncekey_store::Store::reschedule`].
    pub(crate) async fn reschedule(
        &self,
        id: OperationId,
        token: Token,
        schedule: RetrySchedule,
    ) -> Result<bool, PgError> {
        let params: [Param<'_>; 5] = [
            (&self.session.server().clock_override(), Type::TIMESTAMPTZ),
            (&PgId(id), Type::UUID),
            (&&token.as_bytes()[..], Type::BYTEA),
            (&i32::try_from(schedule.attempts).unwrap_or(i32::MAX), Type::INT4),
            (&micros(schedule.delay), Type::INT8),
        ];
        Ok(!self.session.query_cached(&RESCHEDULE, &params).await?.is_empty())
    }

    /// See [`oncekey_store::Store::queue_entry`].
    pub(crate) async fn entry(&self, id: OperationId) -> Result<Option<QueueEntry>, PgError> {
        static SELECT: Statement = Statement::new(|| {
            format!(
                "SELECT queued.token AS queue_token, request, enqueued_at, due_at
                 FROM oncekey.idempotency_queue AS queued JOIN oncekey.idempotency_keys AS k ON {OWNS_REQUEST}
                 WHERE queued.id = $1 AND k.namespace = $2"
            )
        });
        let namespace = self.session.server().namespace().as_str();
        let rows = self.session.read_cached(&SELECT, &[(&PgId(id), Type::UUID), (&namespace, Type::TEXT)]).await?;
        rows.first().map(decode_entry).transpose()
    }
}

fn decode_entry(row: &Row) -> Result<QueueEntry, PgError> {
    let token = row.try_get::<_, &[u8]>("queue_token")?.try_into();
    Ok(QueueEntry {
        request: QueuedRequest(row.try_get::<_, Vec<u8>>("request")?.into()),
        token: Token::from_bytes(token.map_err(|_| PgError::Other("token has the wrong length"))?),
        since: row.try_get::<_, PgTimestamp>("enqueued_at")?.0,
        due: row.try_get::<_, Option<PgTimestamp>>("due_at")?.map(|due| due.0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_micros(seconds * 1_000_000)
    }

    #[test]
    fn cursor_trails_scans_and_rewinds() {
        let cursor = |due_at, enqueued_at, last_rewind| ScanCursor {
            due_at: at(due_at),
            enqueued_at: at(enqueued_at),
            last_rewind: at(last_rewind),
        };
        let entry = |since, due: Option<i64>| QueueEntry {
            request: QueuedRequest("request".into()),
            token: Token::from_bytes([0; 16]),
            since: at(since),
            due: due.map(at),
        };
        for (case, entries, is_full, now, expected) in [
            ("drained", vec![], false, 1030, cursor(1020, 1020, 1000)),
            ("more new operations", vec![entry(100, Some(990)), entry(500, None)], true, 1030, cursor(1020, 490, 1000)),
            ("more retries", vec![entry(100, Some(990))], true, 1030, cursor(980, 900, 1000)),
            ("full scan after a minute", vec![], false, 1060, cursor(0, 0, 1060)),
            ("clock went back", vec![], false, 999, cursor(0, 0, 999)),
        ] {
            assert_eq!(cursor(900, 900, 1000).advance(&entries, is_full, at(now)), expected, "{case}");
        }
    }
}
