//! The statements for batches of outcomes.
//!
//! The fast path handles the common case with a single `UPDATE`. [`FINISH`] writes the outcomes that it
//! does not match.

use oncekey_core::OperationId;
use oncekey_store::{Event, Outcome, State, Token, transition};
use tokio_postgres::types::Type;

use crate::sql::{FEW_ROWS_HINT, MICROSECOND, NOW, SET_UP_WRITE, Statement, is_not_held};
use crate::types::{Params, PgId};

/// The arguments of [`oncekey_store::Store::finish`].
pub(crate) struct Finish {
    pub(crate) id: OperationId,
    pub(crate) token: Token,
    pub(crate) outcome: Outcome,
}

/// Adds the six columns that every statement takes. A released record has no new state.
pub(super) fn add_columns<'a>(params: &mut Params<'a>, batch: &'a [&Finish]) {
    let new_state = |event| transition(Some(State::Processing), event, true).ok().filter(|_| event != Event::Release);
    params.column(batch, Type::UUID_ARRAY, |finish| PgId(finish.id));
    params.column(batch, Type::BYTEA_ARRAY, |finish| &finish.token.as_bytes()[..]);
    params.column(batch, Type::TEXT_ARRAY, |finish| new_state(finish.outcome.event).map(State::name));
    params.column(batch, Type::INT2_ARRAY, |finish| finish.outcome.status().map(u16::cast_signed));
    params.column(batch, Type::BYTEA_ARRAY, |finish| Some(finish.outcome.response.as_ref()?.encode_head()));
    params.column(batch, Type::BYTEA_ARRAY, |finish| Some(&finish.outcome.response.as_ref()?.body.stored_bytes()?[..]));
}

/// Adds the further columns of [`FINISH`]: the space-separated states in which the core state machine
/// accepts each outcome, its cause, and whether it reverts the attempt.
pub(super) fn add_transitions<'a>(params: &mut Params<'a>, batch: &'a [&Finish]) {
    params.column(batch, Type::TEXT_ARRAY, |finish| {
        let states =
            State::ALL.into_iter().filter(|state| transition(Some(*state), finish.outcome.event, true).is_ok());
        states.map(State::name).collect::<Vec<_>>().join(" ")
    });
    params.column(batch, Type::TEXT_ARRAY, |finish| finish.outcome.event.cause().map(|cause| cause.to_string()));
    params.column(batch, Type::BOOL_ARRAY, |finish| matches!(finish.outcome.event, Event::Revert(_)));
}

/// Returns the fast path, which completes or fails running claims. The columns start at the parameter number
/// `first_param`.
///
/// It skips `transactional` records, because it does not check whether an application has locked them.
pub(super) fn finish_running_sql(first_param: usize) -> String {
    let [ids, tokens, states, statuses, heads, bodies] = std::array::from_fn(|offset| first_param + offset);
    format!(
        "UPDATE oncekey.idempotency_keys AS k
         SET state = outcome.state, cause = NULL,
             completed_at = {NOW}, expires_at = {NOW} + k.ttl_micros * {MICROSECOND},
             response_status = outcome.status, response_head = outcome.head, response_body = outcome.body
         FROM (
             SELECT unnest(${ids}::uuid[]) AS id, unnest(${tokens}::bytea[]) AS token,
                 unnest(${states}::text[]) AS state, unnest(${statuses}::smallint[]) AS status,
                 unnest(${heads}::bytea[]) AS head, unnest(${bodies}::bytea[]) AS body,
                 generate_series(1, cardinality(${ids})) AS ordinal
         ) AS outcome
         WHERE {FEW_ROWS_HINT} AND {set_up_write}
           AND k.id = outcome.id AND k.token = outcome.token AND k.state = 'processing' AND NOT k.transactional
         RETURNING k.id, k.attempts, k.completed_at, k.expires_at",
        set_up_write = *SET_UP_WRITE
    )
}

/// The fast path as a separate statement. `$1` is the clock override and `$2` the lock timeout.
pub(super) static FINISH_RUNNING: Statement = Statement::new(|| finish_running_sql(3));

/// Writes any outcome. A *reverted* attempt sent nothing and is not counted.
///
/// The application can complete a `transactional` record by calling `oncekey.complete`. Such a record
/// must still be `processing`, so that a committed response is not overwritten. The application must
/// not have locked it, because waiting would stall the batch.
pub(super) static FINISH: Statement = Statement::new(|| {
    let accepts_outcome = format!(
        "{set_up_write} AND k.id = outcome.id AND k.token = outcome.token
         AND k.state = ANY (string_to_array(outcome.from_states, ' '))
         AND (NOT k.transactional OR k.state = 'processing') AND {is_not_held}",
        set_up_write = *SET_UP_WRITE,
        is_not_held = is_not_held("outcome.id")
    );
    format!(
        "WITH outcomes AS NOT MATERIALIZED (
             SELECT * FROM unnest($3::uuid[], $4::bytea[], $5::text[], $6::smallint[], $7::bytea[], $8::bytea[],
                     $9::text[], $10::text[], $11::boolean[])
                 WITH ORDINALITY AS outcome (id, token, state, status, head, body, from_states, cause, is_reverted, ordinal)
             WHERE {FEW_ROWS_HINT}
         ), finished AS (
             UPDATE oncekey.idempotency_keys AS k
             SET state = outcome.state, cause = outcome.cause,
                 attempts = greatest(k.attempts - outcome.is_reverted::integer, 0),
                 completed_at = {NOW},
                 expires_at = {NOW} + {MICROSECOND} *
                     CASE outcome.state WHEN 'unknown' THEN k.unknown_ttl_micros ELSE k.ttl_micros END,
                 response_status = outcome.status, response_head = outcome.head, response_body = outcome.body
             FROM outcomes AS outcome WHERE outcome.state IS NOT NULL AND {accepts_outcome}
             RETURNING k.id, k.attempts, k.completed_at, k.expires_at
         ), released AS (
             DELETE FROM oncekey.idempotency_keys AS k
             USING outcomes AS outcome WHERE outcome.state IS NULL AND {accepts_outcome}
             RETURNING k.id, k.attempts, {NOW}, {NOW}
         )
         SELECT * FROM finished UNION ALL SELECT * FROM released"
    )
});
