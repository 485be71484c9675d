//! Writes the complete record at the end of a transaction.
//!
//! `COMMIT` may be sent before the write's result is known. A write that must not commit therefore
//! has to raise an error, if necessary by dividing by zero.
//!
//! `PendingRecord::values` supplies these parameters, with times and durations in microseconds:
//!
//! - `$1`: a test's simulated time, or NULL to use the server's clock.
//! - `$2`: the tag that the transaction stored in the setting `oncekey_transaction.claim` when it began.
//! - `$3` to `$14`: the ID and the columns up to `path`, in the order of [`COLUMNS`].
//! - `$15` to `$17`: the claim's time limit, the TTL, and the TTL of an unknown outcome.
//! - `$18` to `$20`: the new state, the attempt's start time and its number.
//! - `$21` to `$23`: the response's status, headers and body.
//! - `$24` to `$27`, only for `REPLACE`: the expected token and state, whether that record had
//!   expired, and whether it must still exist.

use oncekey_core::{Event, State, Timestamp, transition};
use oncekey_store::{Claim, Outcome};
use tokio_postgres::types::Type;

use super::protocol::{Value, as_micros};
use crate::schema::row::micros;
use crate::sql::{MICROSECOND, Statement};

/// The columns of a new record, apart from its ID.
const COLUMNS: &str = "\
    namespace, scope_source, account_id, idempotency_key, token, owner, request_hash, recipe, route, method, path,
    claim_ttl_micros, ttl_micros, unknown_ttl_micros, status, created_at, started_at, completed_at, deadline,
    expires_at, claim_no, attempts, response_status, response_headers, response_body, cause";

/// The values for [`COLUMNS`], selected from [`times_sql`]. The cause of an unknown outcome is always
/// `handler failed`, because it arises only when the handler ends the transaction itself.
const VALUES: &str = "\
    $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14,
    $15, $16, $17, $18, started, started, now, deadline, expires,
    nextval('oncekey.idempotency_claims'), $20, $21, $22, $23, CASE $18 WHEN 'unknown' THEN 'handler failed' END";

/// The record's ID. It is passed as bytes, which every driver supports.
const ID: &str = "encode($3, 'hex')::uuid";

/// Returns a query for the record's timestamps. `clock` is the SQL for the server's time.
fn times_sql(clock: &str) -> String {
    format!(
        "SELECT now, started, started + $15 * {MICROSECOND} AS deadline,
             now + CASE $18 WHEN 'unknown' THEN $17 ELSE $16 END * {MICROSECOND} AS expires
         FROM (
             SELECT coalesce(timestamptz 'epoch' + $1 * {MICROSECOND}, {clock}) AS now,
                 timestamptz 'epoch' + $19 * {MICROSECOND} AS started
         ) AS clock"
    )
}

/// Whether the current transaction is the one tagged `$2`. It is not if the handler has sent its own
/// `COMMIT` or `ROLLBACK`, and the record would then commit apart from the handler's writes. NULL
/// skips the check, so that another connection can record an unknown outcome.
const IS_SAME_TRANSACTION: &str =
    "($2::text IS NULL OR current_setting('oncekey_transaction.claim', true) IS NOT DISTINCT FROM $2)";

/// Inserts a new record and returns its expiry and completion times. An existing record violates
/// the primary key, and a wrong transaction causes a division by zero. Both abort the transaction.
///
/// The statement reads no record, so its plan never becomes stale and it takes no predicate locks
/// under SERIALIZABLE. It avoids `ON CONFLICT`, rereads and CTEs, which cost more than inserting
/// one row.
pub(super) static INSERT: Statement = Statement::new(|| {
    format!(
        "INSERT INTO oncekey.idempotency_keys (id, {COLUMNS})
         SELECT {ID}, {VALUES} FROM ({times}) AS times WHERE 1 / {IS_SAME_TRANSACTION}::int = 1
         RETURNING {expires_at}, {completed_at}",
        times = times_sql("statement_timestamp()"),
        expires_at = as_micros("expires_at"),
        completed_at = as_micros("completed_at")
    )
});

/// Replaces the expected record, or inserts a new one if it was deleted and the claim allows that. If
/// neither is possible, a division by zero aborts the transaction.
///
/// The previous owner's lease is read under a lock, or that owner could renew it and keep executing
/// while its claim is replaced. The queued request of a finished operation is deleted. Send this after
/// `protocol::FORCE_INDEXES`, or it may scan a table that has not been analyzed yet.
static REPLACE: Statement = Statement::new(|| {
    format!(
        "WITH times AS MATERIALIZED (
             {times} WHERE {IS_SAME_TRANSACTION}
         ), leases AS MATERIALIZED (
             SELECT owner, alive_until FROM oncekey.idempotency_nodes WHERE owner = (
                 SELECT k.owner FROM oncekey.idempotency_keys AS k WHERE k.id = {ID} AND k.token = $24 AND k.status = 'processing')
             FOR SHARE
         ), replaced AS (
             UPDATE oncekey.idempotency_keys AS k
             SET status = $18, token = $8, owner = $9, transactional = false, claim_no = nextval('oncekey.idempotency_claims'),
                 route = $12, method = $13, path = $14,
                 claim_ttl_micros = $15, ttl_micros = $16, unknown_ttl_micros = $17,
                 started_at = started, completed_at = now, deadline = times.deadline, expires_at = expires,
                 response_status = $21, response_headers = $22, response_body = $23,
                 cause = CASE $18 WHEN 'unknown' THEN 'handler failed' END,
                 request_hash = CASE WHEN $26 THEN $10 ELSE k.request_hash END,
                 recipe = CASE WHEN $26 THEN $11 ELSE k.recipe END,
                 created_at = CASE WHEN $26 THEN started ELSE k.created_at END,
                 attempts = CASE WHEN $26 THEN 1 ELSE least(k.attempts, 2147483646) + 1 END,
                 replays = CASE WHEN $26 THEN NULL ELSE k.replays END
             FROM times
             WHERE k.id = {ID} AND k.token = $24 AND k.status = $25
                 AND NOT (k.status = 'processing' AND k.deadline > now AND EXISTS (
                     SELECT FROM leases WHERE leases.owner = k.owner AND leases.alive_until > now))
             RETURNING expires_at, completed_at
         ), inserted AS (
             INSERT INTO oncekey.idempotency_keys (id, {COLUMNS})
             SELECT {ID}, {VALUES} FROM times WHERE NOT $27 AND NOT EXISTS (SELECT FROM replaced)
             ON CONFLICT (id) DO NOTHING RETURNING expires_at, completed_at
         ), written AS (
             SELECT * FROM replaced UNION ALL SELECT * FROM inserted
         ), deleted_request AS (
             DELETE FROM oncekey.idempotency_queue WHERE id = {ID} AND $18 <> 'unknown' AND EXISTS (SELECT FROM written)
         )
         SELECT {expires_at}, {completed_at}, 1 / count(*) FROM written",
        times = times_sql("clock_timestamp()"),
        expires_at = as_micros("max(expires_at)"),
        completed_at = as_micros("max(completed_at)")
    )
});

/// The parameter types of [`INSERT`], in the order of [`PendingRecord::values`].
#[rustfmt::skip]
pub(super) const INSERT_TYPES: [Type; 23] = [
    Type::INT8, Type::TEXT, Type::BYTEA, Type::TEXT, Type::TEXT, Type::TEXT, Type::TEXT, Type::BYTEA, Type::BYTEA,
    Type::BYTEA, Type::TEXT, Type::TEXT, Type::TEXT, Type::TEXT, Type::INT8, Type::INT8, Type::INT8, Type::TEXT,
    Type::INT8, Type::INT8, Type::INT2, Type::BYTEA, Type::BYTEA,
];

/// A finished record that is ready to be written.
pub(super) struct PendingRecord {
    id: [u8; 16],
    recipe: String,
    state: State,
    head: Option<Vec<u8>>,
    claim: Claim,
    outcome: Outcome,
    started: Timestamp,
    attempt: u32,
}

impl PendingRecord {
    /// Returns `None` if the event does not finish a claim.
    pub(super) fn new(claim: &Claim, outcome: Outcome, started: Timestamp, attempt: u32) -> Option<Self> {
        let state = match outcome.event {
            Event::Complete | Event::Fail | Event::MarkUnknown(_) => {
                transition(Some(State::Processing), outcome.event, true).ok()?
            }
            _ => return None,
        };
        let head = outcome.response.as_ref().map(|response| response.encode_head());
        let recipe = claim.fingerprint.recipe().to_string();
        let id = *claim.identity.id().as_bytes();
        Some(Self { id, recipe, state, head, claim: claim.clone(), outcome, started, attempt })
    }

    pub(super) fn state(&self) -> State {
        self.state
    }

    /// Returns [`INSERT`] or [`REPLACE`].
    pub(super) fn statement(&self) -> &'static str {
        if self.claim.replaces.is_some() { &REPLACE } else { &INSERT }
    }

    /// Returns the statement's parameters.
    pub(super) fn values<'a>(&'a self, now: Option<Timestamp>, guard: Option<&'a str>) -> Vec<Value<'a>> {
        let Claim { identity, token, owner, fingerprint, origin, lifetimes, replaces, must_exist, .. } = &self.claim;
        let text = |text: &'a str| Value::Text(Some(text));
        let bytes = |bytes: &'a [u8]| Value::Bytes(Some(bytes));
        let response = self.outcome.response.as_deref();
        let body = response.and_then(|response| response.body.stored_bytes()).map(|body| &body[..]);
        let mut values = vec![
            Value::Int(now.map(Timestamp::as_micros)),
            Value::Text(guard),
            bytes(&self.id),
            text(identity.namespace().as_str()),
            text(identity.scope().source()),
            text(identity.scope().value()),
            text(identity.key().as_str()),
            bytes(token.as_bytes()),
            bytes(owner.as_bytes()),
            bytes(fingerprint.digest()),
            text(&self.recipe),
            text(&origin.route),
            text(&origin.method),
            text(&origin.path),
            Value::Int(Some(micros(lifetimes.run))),
            Value::Int(Some(micros(lifetimes.ttl))),
            Value::Int(Some(micros(lifetimes.unknown_ttl))),
            text(self.state.name()),
            Value::Int(Some(self.started.as_micros())),
            Value::Int(Some(i64::from(self.attempt))),
            Value::Small(response.map(|response| i16::try_from(response.status.as_u16()).unwrap_or(i16::MAX))),
            Value::Bytes(self.head.as_deref()),
            Value::Bytes(body),
        ];
        if let Some(expected) = replaces {
            values.extend([
                bytes(expected.token.as_bytes()),
                text(expected.state.name()),
                Value::Bool(expected.expired),
                Value::Bool(*must_exist),
            ]);
        }
        values
    }
}
