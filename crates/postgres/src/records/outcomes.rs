//! Writes outcomes in batches.
//!
//! The fast path handles the common case with a single `UPDATE`. Outcomes that it does not match go
//! to `write_remaining`.
//!
//! `changes.rs` writes claims and outcomes in one statement, so both must return the same columns. An
//! outcome returns its ID, NULL in place of a claim's attempt count, the time of the write and the
//! expiry time.

use std::collections::HashMap;
use std::time::Duration;

use oncekey_core::{Event, RecordId, RecordedResponse, State, Timestamp, Token, transition};
use oncekey_store::Outcome;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::connection::{Param, Session};
use crate::error::PgError;
use crate::records::held::is_not_held;
use crate::schema::row::{self, PgId, PgTimestamp};
use crate::sql::{FEW_ROWS_HINT, MICROSECOND, NOW, SET_LOCK_TIMEOUT, Statement};

/// See [`oncekey_store::Store::record_outcome`].
pub(crate) struct PendingOutcome {
    id: RecordId,
    token: Token,
    outcome: Outcome,
    /// The response's encoded status and headers.
    head: Option<Vec<u8>>,
    /// The state to write.
    state: State,
}

/// When an outcome was written and when it expires.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OutcomeTimes {
    pub(crate) expires: Timestamp,
    pub(crate) now: Timestamp,
}

/// Returns the fast path, which completes or fails running first attempts. The [`OutcomeColumns`] start at the
/// parameter number `first_param`.
///
/// It neither deletes a queued request nor checks for an application's lock, so it must not match
/// records that need either:
///
/// - `attempts > 0` excludes records that are still queued.
/// - `created_at = started_at` excludes those that a worker has claimed, which updates `started_at`.
/// - `NOT transactional` excludes records that an application may have locked.
pub(crate) fn finish_first_attempts_sql(first_param: usize) -> String {
    let [ids, tokens, states, statuses, heads, bodies] = std::array::from_fn(|offset| first_param + offset);
    format!(
        "UPDATE oncekey.idempotency_keys AS k
         SET status = outcome.state, cause = NULL,
             completed_at = {NOW}, expires_at = {NOW} + k.ttl_micros * {MICROSECOND},
             response_status = outcome.status, response_headers = outcome.head, response_body = outcome.body
         FROM (
             SELECT unnest(${ids}::uuid[]) AS id, unnest(${tokens}::bytea[]) AS token,
                 unnest(${states}::text[]) AS state, unnest(${statuses}::smallint[]) AS status,
                 unnest(${heads}::bytea[]) AS head, unnest(${bodies}::bytea[]) AS body,
                 generate_series(1, cardinality(${ids})) AS ordinal
         ) AS outcome
         WHERE {FEW_ROWS_HINT} AND {SET_LOCK_TIMEOUT}
             AND k.id = outcome.id AND k.token = outcome.token AND k.status = 'processing'
             AND k.attempts > 0 AND k.created_at = k.started_at AND NOT k.transactional
         RETURNING k.id, NULL::integer, k.completed_at, k.expires_at"
    )
}

/// The fast path as a separate statement. `$1` is the clock override and `$2` the lock timeout.
static FINISH_FIRST_ATTEMPTS: Statement = Statement::new(|| finish_first_attempts_sql(3));

/// Returns the condition that record `k` accepts `outcome`. `outcome.from_states` comes from the core
/// state machine.
///
/// The application can complete a `transactional` record by calling `oncekey.complete`. Such a record
/// must still be `processing`, so that a committed response is not overwritten. The application must
/// not have locked it, because waiting would stall the batch.
fn accepts_outcome() -> String {
    let is_not_held = is_not_held("outcome.id");
    format!(
        "k.id = outcome.id AND k.token = outcome.token AND k.status = ANY (string_to_array(outcome.from_states, ' '))
         AND (NOT k.transactional OR k.status = 'processing') AND {is_not_held}"
    )
}

/// Writes any outcome, and deletes the queued request unless the outcome is unknown. A *reverted*
/// attempt sent nothing and is not counted.
static FINISH: Statement = Statement::new(|| {
    format!(
        "WITH finished AS (
             UPDATE oncekey.idempotency_keys AS k
             SET status = outcome.state, cause = outcome.cause,
                 attempts = greatest(k.attempts - outcome.is_reverted::integer, 0),
                 completed_at = {NOW},
                 expires_at = {NOW} + {MICROSECOND} *
                     CASE outcome.state WHEN 'unknown' THEN k.unknown_ttl_micros ELSE k.ttl_micros END,
                 response_status = outcome.status, response_headers = outcome.head, response_body = outcome.body
             FROM unnest($3::uuid[], $4::bytea[], $5::text[], $6::smallint[], $7::bytea[], $8::bytea[],
                     $9::text[], $10::text[], $11::boolean[])
                 WITH ORDINALITY AS outcome (id, token, state, status, head, body, from_states, cause, is_reverted, ordinal)
             WHERE {FEW_ROWS_HINT} AND {SET_LOCK_TIMEOUT} AND {accepts_outcome}
             RETURNING k.id, k.completed_at, k.expires_at, k.status
         ), deleted_requests AS (
             DELETE FROM oncekey.idempotency_queue AS queued USING finished
             WHERE queued.id = finished.id AND finished.status <> 'unknown'
         )
         SELECT id, NULL::integer, completed_at, expires_at FROM finished",
        accepts_outcome = accepts_outcome()
    )
});

/// Deletes released records and their queued requests.
static RELEASE: Statement = Statement::new(|| {
    format!(
        "WITH released AS (
             DELETE FROM oncekey.idempotency_keys AS k
             USING unnest($3::uuid[], $4::bytea[], $5::text[])
                 WITH ORDINALITY AS outcome (id, token, from_states, ordinal)
             WHERE {FEW_ROWS_HINT} AND {SET_LOCK_TIMEOUT} AND {accepts_outcome}
             RETURNING k.id
         ), deleted_requests AS (
             DELETE FROM oncekey.idempotency_queue AS queued USING released WHERE queued.id = released.id
         )
         SELECT id, NULL::integer, {NOW}, {NOW} FROM released",
        accepts_outcome = accepts_outcome()
    )
});

impl PendingOutcome {
    /// Returns `None` if the event does not finish a claim.
    pub(crate) fn new(id: RecordId, token: Token, outcome: Outcome) -> Option<Self> {
        let state =
            transition(Some(State::Processing), outcome.event, true).ok().filter(|_| outcome.event.is_outcome())?;
        let head = outcome.response.as_ref().map(|response| response.encode_head());
        Some(Self { id, token, outcome, head, state })
    }

    pub(crate) fn id(&self) -> RecordId {
        self.id
    }

    /// Returns whether [`finish_first_attempts_sql`] can write this kind of outcome.
    pub(crate) fn has_fast_path(&self) -> bool {
        matches!(self.outcome.event, Event::Complete | Event::Fail)
    }

    /// Returns the body size in bytes.
    pub(crate) fn size(&self) -> usize {
        self.response().and_then(|response| status_and_body(response).1).map_or(0, <[u8]>::len)
    }

    fn response(&self) -> Option<&RecordedResponse> {
        self.outcome.response.as_deref()
    }
}

/// Returns the space-separated states in which a record accepts `event` from the owner of its token.
pub(crate) fn states_accepting(event: Event) -> String {
    let states = State::ALL.into_iter().filter(|state| transition(Some(*state), event, true).is_ok());
    states.map(State::name).collect::<Vec<_>>().join(" ")
}

/// Returns the status and body columns of a response.
pub(crate) fn status_and_body(response: &RecordedResponse) -> (i16, Option<&[u8]>) {
    let body = response.body.stored_bytes().map(|bytes| &bytes[..]);
    (i16::try_from(response.status.as_u16()).unwrap_or(i16::MAX), body)
}

/// A batch of outcomes as array parameters.
pub(crate) struct OutcomeColumns<'a> {
    ids: Vec<PgId>,
    tokens: Vec<&'a [u8]>,
    states: Vec<&'static str>,
    statuses: Vec<Option<i16>>,
    heads: Vec<Option<&'a [u8]>>,
    bodies: Vec<Option<&'a [u8]>>,
}

impl<'a> OutcomeColumns<'a> {
    pub(crate) fn new(batch: &[&'a PendingOutcome]) -> Self {
        let responses = || batch.iter().map(|item| item.response().map(status_and_body));
        Self {
            ids: batch.iter().map(|item| PgId(item.id)).collect(),
            tokens: batch.iter().map(|item| &item.token.as_bytes()[..]).collect(),
            states: batch.iter().map(|item| item.state.name()).collect(),
            statuses: responses().map(|response| response.map(|(status, _)| status)).collect(),
            heads: batch.iter().map(|item| item.head.as_deref()).collect(),
            bodies: responses().map(|response| response.and_then(|(_, body)| body)).collect(),
        }
    }

    pub(crate) fn params(&self) -> [Param<'_>; 6] {
        [
            (&self.ids, Type::UUID_ARRAY),
            (&self.tokens, Type::BYTEA_ARRAY),
            (&self.states, Type::TEXT_ARRAY),
            (&self.statuses, Type::INT2_ARRAY),
            (&self.heads, Type::BYTEA_ARRAY),
            (&self.bodies, Type::BYTEA_ARRAY),
        ]
    }
}

/// Writes the outcomes of first attempts.
pub(crate) async fn write_first_attempts(
    batch: &[&PendingOutcome],
    session: &Session,
    lock_timeout: Duration,
    recorded: &mut HashMap<RecordId, OutcomeTimes>,
) -> Result<(), PgError> {
    if batch.is_empty() {
        return Ok(());
    }
    write_and_collect(&FINISH_FIRST_ATTEMPTS, &OutcomeColumns::new(batch).params(), session, lock_timeout, recorded)
        .await
}

/// Writes the outcomes that are not yet in `recorded`.
pub(crate) async fn write_remaining(
    mut batch: Vec<&PendingOutcome>,
    session: &Session,
    lock_timeout: Duration,
    recorded: &mut HashMap<RecordId, OutcomeTimes>,
) -> Result<(), PgError> {
    let releases: Vec<_> = batch.iter().filter(|item| item.outcome.event == Event::Release).copied().collect();
    if !releases.is_empty() {
        let columns = OutcomeColumns::new(&releases);
        let [ids, tokens, ..] = columns.params();
        let from_states = vec![states_accepting(Event::Release); releases.len()];
        write_and_collect(&RELEASE, &[ids, tokens, (&from_states, Type::TEXT_ARRAY)], session, lock_timeout, recorded)
            .await?;
    }
    batch.retain(|item| item.outcome.event != Event::Release && !recorded.contains_key(&item.id));
    if batch.is_empty() {
        return Ok(());
    }
    batch.sort_unstable_by_key(|item| item.id); // All nodes lock rows in the same order.
    let from_states: Vec<_> = batch.iter().map(|item| states_accepting(item.outcome.event)).collect();
    let causes: Vec<_> = batch.iter().map(|item| item.outcome.event.cause().map(|cause| cause.to_string())).collect();
    let reverted: Vec<_> = batch.iter().map(|item| matches!(item.outcome.event, Event::Revert(_))).collect();
    let columns = OutcomeColumns::new(&batch);
    let mut arrays = columns.params().to_vec();
    arrays.push((&from_states, Type::TEXT_ARRAY));
    arrays.push((&causes, Type::TEXT_ARRAY));
    arrays.push((&reverted, Type::BOOL_ARRAY));
    write_and_collect(&FINISH, &arrays, session, lock_timeout, recorded).await
}

async fn write_and_collect(
    sql: &'static str,
    arrays: &[Param<'_>],
    session: &Session,
    lock_timeout: Duration,
    recorded: &mut HashMap<RecordId, OutcomeTimes>,
) -> Result<(), PgError> {
    let lock_timeout = lock_timeout.as_millis().max(1).to_string();
    let now = session.server().clock_override();
    let mut params: Vec<Param<'_>> = vec![(&now, Type::TIMESTAMPTZ), (&lock_timeout, Type::TEXT)];
    params.extend_from_slice(arrays);
    collect_results(recorded, &session.query_cached(sql, &params).await?)
}

/// Collects the written outcomes. Rows with an attempt count belong to claims.
pub(crate) fn collect_results(recorded: &mut HashMap<RecordId, OutcomeTimes>, rows: &[Row]) -> Result<(), PgError> {
    for row in rows {
        if row.try_get::<_, Option<i32>>(1)?.is_some() {
            continue;
        }
        let times =
            OutcomeTimes { now: row.try_get::<_, PgTimestamp>(2)?.0, expires: row.try_get::<_, PgTimestamp>(3)?.0 };
        recorded.insert(row::first_id(row)?, times);
    }
    Ok(())
}
