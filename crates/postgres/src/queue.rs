//! Reserves, reschedules and discards queued operations.
//!
//! A new operation has a `turn`, its position in arrival order. Reserving or
//! rescheduling it replaces the turn with `due_at`, the time when a worker may reserve it again.
//!
//! Any number of nodes can poll concurrently, and each skips rows that another is reserving. The
//! statement that finishes a record also deletes its request. A request can still outlive its
//! operation, for example when an expired key is reused. Reserving therefore checks each request's
//! record, and deletes such *orphans* instead of running them.

pub(crate) mod enqueue;
pub(crate) mod scan_cursor;

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{RecordId, Scope, Timestamp, Token};
use oncekey_store::{QueuedRequest, ReservedOperation, RetrySchedule};
use parking_lot::Mutex;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::connection::{Param, Server, Session};
use crate::error::PgError;
use crate::queue::scan_cursor::{ScanCursor, ScanPosition};
use crate::records::held::is_not_held;
use crate::schema::row::{self, PgId, PgTimestamp, RECORD_COLUMNS, column, micros};
use crate::sql::{FEW_ROWS_HINT, MICROSECOND, NO_OWNER, NOW, QUEUED_LIFETIME, Statement};

/// Whether record `k` is the unfinished record of the request `queued`. A record that is newer than
/// the request belongs to a later operation that reuses the key.
pub(crate) const OWNS_REQUEST: &str =
    "k.id = queued.id AND k.status IN ('processing', 'unknown') AND k.created_at <= queued.enqueued_at";

/// Maximum operations per reservation.
const MAX_RESERVED: u32 = 1000;

/// Reserves and reads up to `$2` operations of the namespace `$6`.
///
/// `due_again` finds operations from the due time `$4`. If it yields too few, `never_reserved` finds
/// new ones from the turn `$5` (see [`ScanCursor`]). Both skip locked rows,
/// which another statement is reserving or finishing.
///
/// An orphan has NULL in the record's columns. Even an empty queue returns one row, because the cursor
/// needs the current time and the latest turn.
///
/// The subqueries hide the limit from the planner. Without table statistics, it would expect fewer
/// rows than the limit and would sort the whole backlog.
///
/// `$3` is the length of the reservation.
static RESERVE: Statement = Statement::new(|| {
    format!(
        "WITH due_again AS MATERIALIZED (
             SELECT id, turn, enqueued_at, due_at FROM oncekey.idempotency_queue
             WHERE namespace = $6 AND due_at >= $4 AND due_at <= {NOW}
             ORDER BY due_at LIMIT (SELECT $2) FOR UPDATE SKIP LOCKED
         ), never_reserved AS MATERIALIZED (
             SELECT id, turn, enqueued_at, due_at FROM oncekey.idempotency_queue
             WHERE namespace = $6 AND turn IS NOT NULL AND turn >= $5
             ORDER BY turn, enqueued_at LIMIT (SELECT $2) FOR UPDATE SKIP LOCKED
         ), chosen AS MATERIALIZED (
             SELECT * FROM due_again UNION ALL SELECT * FROM never_reserved LIMIT $2
         ), reserved AS (
             UPDATE oncekey.idempotency_queue SET turn = NULL, due_at = {NOW} + $3 * {MICROSECOND}
             WHERE id = ANY (ARRAY(SELECT id FROM chosen))
             RETURNING id, token, request
         )
         SELECT {RECORD_COLUMNS}, last_value AS latest_turn, queued.id AS queue_id, queued.token AS queue_token,
             queued.request, queued.due_at, queued.turn
         FROM oncekey.idempotency_turns
             LEFT JOIN (reserved JOIN chosen USING (id)) AS queued ON true
             LEFT JOIN oncekey.idempotency_keys AS k ON {OWNS_REQUEST}
             LEFT JOIN oncekey.idempotency_nodes AS lease ON lease.owner = k.owner"
    )
});

/// Like [`RESERVE`], but reserves only new operations, and none of the scope `$4`. `$5` is the turn at
/// which to start and `$6` the namespace.
///
/// The skipped scope may have a long backlog, and a scan in queue order would have to read all of it.
/// The statement therefore chooses among three short lists: the first 64 operations in queue order, 64
/// whose scope hash is below that of the skipped scope, and 64 whose hash is above it.
static RESERVE_EXCEPT: Statement = Statement::new(|| {
    format!(
        "WITH ready AS NOT MATERIALIZED (
             SELECT id, namespace, scope, turn, enqueued_at FROM oncekey.idempotency_queue WHERE turn IS NOT NULL
         ), candidates AS MATERIALIZED (
             (SELECT * FROM ready WHERE (namespace, turn) >= ($6, $5) AND namespace <= $6
              ORDER BY namespace, turn, enqueued_at LIMIT (SELECT 64))
             UNION (SELECT * FROM ready WHERE scope < hashtextextended($4, 0) ORDER BY scope, turn LIMIT (SELECT 64))
             UNION (SELECT * FROM ready WHERE scope > hashtextextended($4, 0) ORDER BY scope, turn LIMIT (SELECT 64))
         ), chosen AS MATERIALIZED (
             SELECT id, turn FROM oncekey.idempotency_queue
             WHERE id = ANY (ARRAY(
                 SELECT id FROM candidates WHERE namespace = $6 AND scope <> hashtextextended($4, 0)
                 ORDER BY turn, enqueued_at LIMIT $2))
             FOR UPDATE SKIP LOCKED
         ), reserved AS (
             UPDATE oncekey.idempotency_queue SET turn = NULL, due_at = {NOW} + $3 * {MICROSECOND}
             WHERE id = ANY (ARRAY(SELECT id FROM chosen WHERE turn IS NOT NULL))
             RETURNING id, token, request, enqueued_at
         )
         SELECT {RECORD_COLUMNS}, queued.token AS queue_token, queued.request
         FROM reserved AS queued
             JOIN oncekey.idempotency_keys AS k ON {OWNS_REQUEST}
             LEFT JOIN oncekey.idempotency_nodes AS lease ON lease.owner = k.owner"
    )
});

/// Sums the request sizes of the namespace `$1`, or of its scope `$2`, without reading large
/// requests. A table of more than 500 pages is sampled.
const QUEUED_BYTES: &str = "WITH scale AS MATERIALIZED ( \
        SELECT greatest(1, pg_relation_size('oncekey.idempotency_queue') / (current_setting('block_size')::bigint * 500.0))) \
    SELECT (coalesce(sum(octet_length(request)), 0) * (TABLE scale))::bigint \
    FROM oncekey.idempotency_queue TABLESAMPLE SYSTEM (100 / (TABLE scale)) \
    WHERE namespace = $1 AND ($2 IS NULL OR scope = hashtextextended($2, 0))";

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
             SET owner = {NO_OWNER}, transactional = false, attempts = $4,
                 started_at = {NOW}, deadline = {NOW} + {QUEUED_LIFETIME}
             WHERE k.id = $2 AND k.token = $3 AND k.status = 'processing' AND {is_not_held}
                 AND EXISTS (SELECT FROM oncekey.idempotency_queue WHERE id = $2)
             RETURNING k.id
         ), delayed AS (
             UPDATE oncekey.idempotency_queue AS queued SET turn = NULL, due_at = {NOW} + $5 * {MICROSECOND}
             FROM requeued WHERE queued.id = requeued.id
         )
         SELECT FROM requeued",
        is_not_held = is_not_held("$2")
    )
});

/// Deletes a request if its record is `unknown`. The lock stops a retry from claiming the record
/// between the check and the deletion.
const DISCARD: &str = "DELETE FROM oncekey.idempotency_queue WHERE id = $1 AND token = $2 \
    AND EXISTS (SELECT FROM oncekey.idempotency_keys WHERE id = $1 AND status = 'unknown' FOR SHARE)";

/// The operation queue. Every call commits, so the queue uses its own lazily opened connection to
/// avoid delaying lookups.
pub(crate) struct Queue {
    session: Session,
    cursor: Mutex<ScanCursor>,
}

impl Queue {
    pub(crate) fn new(server: &Arc<Server>) -> Self {
        Self { session: Session::new(server), cursor: Mutex::default() }
    }

    /// Returns the scan position. The queue is known to have no operations before it.
    pub(crate) fn position(&self) -> ScanPosition {
        self.cursor.lock().position()
    }

    /// See [`oncekey_store::OperationQueue::reserve_due`].
    pub(crate) async fn reserve_due(
        &self,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, PgError> {
        let limit = limit.min(MAX_RESERVED) as usize;
        let mut reserved = Vec::new();
        while reserved.len() < limit {
            let rows = self.reserve_batch(limit - reserved.len(), reserve_for).await?;
            let mut orphans = Vec::new();
            for row in &rows {
                match decode(row) {
                    Ok(ReservedRow::Operation(operation)) => reserved.push(*operation),
                    Ok(ReservedRow::Orphan(request)) => orphans.push(request),
                    Ok(ReservedRow::Empty) => {}
                    // One corrupt operation must not block the others.
                    Err(failure) => {
                        tracing::error!(%failure, "cannot read a queued operation; leaving it in the queue");
                    }
                }
            }
            // Orphans count against the statement's limit, so another batch is needed to replace them.
            if orphans.is_empty() {
                break;
            }
            self.delete_orphans(&orphans).await?;
        }
        Ok(reserved)
    }

    async fn reserve_batch(&self, limit: usize, reserve_for: Duration) -> Result<Vec<Row>, PgError> {
        let from = self.cursor.lock().start_scan();
        let now = self.session.server().clock_override();
        let reserve_for = micros(reserve_for).max(1);
        let params: [Param<'_>; 6] = [
            (&now, Type::TIMESTAMPTZ),
            (&i64::try_from(limit).unwrap_or(i64::MAX), Type::INT8),
            (&reserve_for, Type::INT8),
            (&PgTimestamp(from.due_at), Type::TIMESTAMPTZ),
            (&from.turn, Type::INT8),
            (&self.session.server().namespace().as_str(), Type::TEXT),
        ];
        let rows = self.session.query_cached(&RESERVE, &params).await?;
        let (position, now) = next_position(&rows, limit, from)?;
        self.cursor.lock().update(position, now);
        Ok(rows)
    }

    /// See [`oncekey_store::OperationQueue::reserve_except`]. Orphaned and corrupt operations are
    /// left for `reserve_due` to delete or report.
    pub(crate) async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, PgError> {
        let params: [Param<'_>; 6] = [
            (&self.session.server().clock_override(), Type::TIMESTAMPTZ),
            (&i64::from(limit), Type::INT8),
            (&micros(reserve_for).max(1), Type::INT8),
            (&self.scope_name(scope), Type::TEXT),
            (&self.position().turn, Type::INT8),
            (&self.session.server().namespace().as_str(), Type::TEXT),
        ];
        let rows = self.session.query_cached(&RESERVE_EXCEPT, &params).await?;
        let decode = |row: &Row| {
            let (queue_token, request) = decode_request(row).ok()?;
            Some(ReservedOperation { snapshot: row::decode(row).ok()?.into_snapshot(None), request, queue_token })
        };
        Ok(rows.iter().filter_map(decode).collect())
    }

    /// See [`oncekey_store::OperationQueue::queued_bytes`].
    pub(crate) async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, PgError> {
        let namespace = self.session.server().namespace().as_str();
        let scope = scope.map(|scope| self.scope_name(scope));
        let rows = self.session.read(QUEUED_BYTES, &[(&namespace, Type::TEXT), (&scope, Type::TEXT)]).await?;
        let bytes = rows.first().map_or(Ok(0), |row| row.try_get::<_, i64>(0))?;
        Ok(u64::try_from(bytes).unwrap_or(0))
    }

    /// Returns the text whose hash is stored in the `scope` column.
    fn scope_name(&self, scope: &Scope) -> String {
        format!("{} {} {}", self.session.server().namespace().as_str(), scope.source(), scope.value())
    }

    async fn delete_orphans(&self, orphans: &[RequestId<'_>]) -> Result<(), PgError> {
        let (ids, tokens): (Vec<PgId>, Vec<&[u8]>) = orphans.iter().map(|request| (request.id, request.token)).unzip();
        self.session.query_cached(&DELETE_ORPHANS, &[(&ids, Type::UUID_ARRAY), (&tokens, Type::BYTEA_ARRAY)]).await?;
        Ok(())
    }

    /// See [`oncekey_store::OperationQueue::reschedule`].
    pub(crate) async fn reschedule(
        &self,
        id: RecordId,
        token: Token,
        schedule: RetrySchedule,
    ) -> Result<bool, PgError> {
        let now = self.session.server().clock_override();
        let id = PgId(id);
        let token = &token.as_bytes()[..];
        let attempts = i32::try_from(schedule.attempts).unwrap_or(i32::MAX);
        let delay = micros(schedule.delay);
        let params: [Param<'_>; 5] = [
            (&now, Type::TIMESTAMPTZ),
            (&id, Type::UUID),
            (&token, Type::BYTEA),
            (&attempts, Type::INT4),
            (&delay, Type::INT8),
        ];
        Ok(!self.session.query_cached(&RESCHEDULE, &params).await?.is_empty())
    }

    /// See [`oncekey_store::OperationQueue::load_request`].
    pub(crate) async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, PgError> {
        const SELECT: &str =
            "SELECT token AS queue_token, request FROM oncekey.idempotency_queue WHERE id = $1 AND namespace = $2";
        let namespace = self.session.server().namespace().as_str();
        let rows = self.session.read(SELECT, &[(&PgId(id), Type::UUID), (&namespace, Type::TEXT)]).await?;
        rows.first().map(decode_request).transpose()
    }

    /// See [`oncekey_store::OperationQueue::discard`].
    pub(crate) async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), PgError> {
        let id = PgId(id);
        let token = &queue_token.as_bytes()[..];
        self.session.query_cached(DISCARD, &[(&id, Type::UUID), (&token, Type::BYTEA)]).await.map(drop)
    }
}

/// A decoded row of [`RESERVE`].
enum ReservedRow<'a> {
    Operation(Box<ReservedOperation>),
    /// A request whose operation has finished.
    Orphan(RequestId<'a>),
    /// The only row if nothing was reserved.
    Empty,
}

/// Identifies a request by its record and by the token that queued it.
struct RequestId<'a> {
    id: PgId,
    token: &'a [u8],
}

fn decode(row: &Row) -> Result<ReservedRow<'_>, PgError> {
    let Some(id) = row.try_get::<_, Option<PgId>>("queue_id")? else { return Ok(ReservedRow::Empty) };
    let token: &[u8] = row.try_get("queue_token")?;
    // The record's columns are NULL if the join found no unfinished record for the request.
    if row.try_get::<_, Option<i64>>(column::CLAIM_NO)?.is_none() {
        return Ok(ReservedRow::Orphan(RequestId { id, token }));
    }
    let snapshot = row::decode(row)?.into_snapshot(None);
    let (queue_token, request) = decode_request(row)?;
    Ok(ReservedRow::Operation(Box::new(ReservedOperation { snapshot, request, queue_token })))
}

/// Decodes the columns `queue_token` and `request`.
pub(crate) fn decode_request(row: &Row) -> Result<(Token, QueuedRequest), PgError> {
    let token =
        row.try_get::<_, &[u8]>("queue_token")?.try_into().map_err(|_| PgError::Other("token has the wrong length"))?;
    Ok((Token::from_bytes(token), QueuedRequest(row.try_get::<_, Vec<u8>>("request")?.into())))
}

/// Returns how far a scan starting at `from` drained the queue, and the time of the scan.
fn next_position(rows: &[Row], limit: usize, from: ScanPosition) -> Result<(ScanPosition, Timestamp), PgError> {
    let first = rows.first().ok_or(PgError::Other("queue query returned no rows"))?;
    let now = first.try_get::<_, PgTimestamp>(column::NOW)?.0;
    let latest_turn = first.try_get("latest_turn")?;
    let mut reserved = 0;
    let mut due_times = Vec::new();
    let mut turns = Vec::new();
    for row in rows {
        reserved += usize::from(row.try_get::<_, Option<PgId>>("queue_id")?.is_some());
        due_times.extend(row.try_get::<_, Option<PgTimestamp>>("due_at")?.map(|at| at.0));
        turns.extend(row.try_get::<_, Option<i64>>("turn")?);
    }
    let position = match turns.into_iter().min() {
        // The batch is not full, so the scan found everything that was available.
        _ if reserved < limit => ScanPosition { due_at: now, turn: latest_turn },
        // New operations are taken only after all due ones, so only new operations can remain.
        Some(turn) => ScanPosition { due_at: now, turn },
        // Rescheduled operations filled the whole batch, so more may be due.
        None => ScanPosition { due_at: due_times.into_iter().min().unwrap_or(from.due_at), turn: from.turn },
    };
    Ok((position, now))
}
