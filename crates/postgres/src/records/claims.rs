//! The statements for batches of claims, which insert new records or replace expected ones.
//!
//! The statements are conditional writes. If a claim is not granted, a separate statement reads the
//! existing record, because under READ COMMITTED only a new statement sees the winner's commit.
//!
//! A claim with a request queues its operation. It never expires and does not count as an attempt.

use oncekey_store::Claim;
use tokio_postgres::types::Type;

use crate::sql::{
    FEW_ROWS_HINT, MICROSECOND, NOW, QUEUED_LIFETIME, REPLACE_REQUEST, SCOPE_HASH, SET_LOCK_TIMEOUT, Statement,
    is_not_held,
};
use crate::types::{Params, PgId, micros};

/// Selects a batch of claims, as passed by [`add_columns`]. `$1` is the clock override and `$2` the lock timeout.
///
/// The arrays are unnested in the select list because `FROM unnest(...)` would first copy each of
/// them into a temporary store.
const CLAIMS: &str = "\
    SELECT unnest($3::uuid[]) AS id, unnest($4::text[]) AS namespace, unnest($5::text[]) AS scope_source,
        unnest($6::text[]) AS scope, unnest($7::text[]) AS idempotency_key,
        unnest($8::bytea[]) AS token, unnest($9::bytea[]) AS owner,
        unnest($10::bytea[]) AS fingerprint, unnest($11::text[]) AS recipe,
        unnest($12::text[]) AS route, unnest($13::text[]) AS method, unnest($14::text[]) AS path,
        unnest($15::bigint[]) AS claim_ttl_micros, unnest($16::bigint[]) AS ttl_micros,
        unnest($17::bigint[]) AS unknown_ttl_micros, unnest($18::boolean[]) AS transactional,
        generate_series(1, cardinality($3)) AS ordinal";

/// The number of the first parameter after those of [`CLAIMS`].
pub(super) const NEXT_PARAM: usize = 19;

/// Adds the parameters of [`CLAIMS`], in order.
pub(super) fn add_columns<'a>(params: &mut Params<'a>, claims: &'a [&Claim]) {
    params.column(claims, Type::UUID_ARRAY, |claim| PgId(claim.identity.id()));
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.identity.namespace().as_str());
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.identity.scope().source());
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.identity.scope().value());
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.identity.key().as_str());
    params.column(claims, Type::BYTEA_ARRAY, |claim| &claim.token.as_bytes()[..]);
    params.column(claims, Type::BYTEA_ARRAY, |claim| claim.owner.as_column());
    params.column(claims, Type::BYTEA_ARRAY, |claim| &claim.fingerprint.digest()[..]);
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.fingerprint.recipe().to_string());
    params.column(claims, Type::TEXT_ARRAY, |claim| &*claim.origin.route);
    params.column(claims, Type::TEXT_ARRAY, |claim| &*claim.origin.method);
    params.column(claims, Type::TEXT_ARRAY, |claim| &*claim.origin.path);
    params.column(claims, Type::INT8_ARRAY, |claim| micros(claim.lifetimes.run));
    params.column(claims, Type::INT8_ARRAY, |claim| micros(claim.lifetimes.ttl));
    params.column(claims, Type::INT8_ARRAY, |claim| micros(claim.lifetimes.unknown_ttl));
    params.column(claims, Type::BOOL_ARRAY, |claim| claim.transactional);
}

/// Adds `$19`, the requests to queue.
pub(super) fn add_requests<'a>(params: &mut Params<'a>, claims: &'a [&Claim]) {
    params.column(claims, Type::BYTEA_ARRAY, |claim| Some(&claim.request.as_ref()?.0[..]));
}

/// Adds `$20` to `$23`, which describe the records to replace: their tokens and states, whether they had
/// expired, and why an earlier attempt's outcome is unknown, if it is.
pub(super) fn add_expected<'a>(params: &mut Params<'a>, claims: &'a [&Claim]) {
    params.column(claims, Type::BYTEA_ARRAY, |claim| Some(&claim.replaces.as_ref()?.token.as_bytes()[..]));
    params.column(claims, Type::TEXT_ARRAY, |claim| Some(claim.replaces?.state.name()));
    params.column(claims, Type::BOOL_ARRAY, |claim| Some(claim.replaces?.expired));
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.cause.map(|cause| cause.to_string()));
}

/// Returns the SQL for the time until the deadline of `claim`, and for the number of attempts that it adds.
fn lifetime_and_attempts() -> (String, &'static str) {
    (
        format!("CASE WHEN claim.owner IS NULL THEN {QUEUED_LIFETIME} ELSE claim.claim_ttl_micros * {MICROSECOND} END"),
        "(claim.owner IS NOT NULL)::integer",
    )
}

/// Returns a statement that inserts the claims of `source`, a table with the columns of [`CLAIMS`].
///
/// Existing IDs are skipped without locking, so a duplicate needs no transaction ID and no disk
/// flush. It does consume a sequence value, and one in 32 of those is written to the WAL.
///
/// An application that has called `oncekey.complete` keeps the row locked until it commits. `ON
/// CONFLICT` would wait for that commit and stall the whole batch, so claims whose existing record is
/// `transactional` are filtered out first.
fn insert_sql(source: &str) -> String {
    let (lifetime, attempts) = lifetime_and_attempts();
    format!(
        "INSERT INTO oncekey.idempotency_keys (
             id, namespace, scope_source, scope, idempotency_key, token, owner, fingerprint, recipe,
             route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros, transactional,
             state, created_at, started_at, deadline, claim_no, attempts)
         SELECT id, namespace, scope_source, scope, idempotency_key, token, owner, fingerprint, recipe,
             route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros, transactional,
             'processing', {NOW}, {NOW}, {NOW} + {lifetime}, nextval('oncekey.idempotency_claims'), {attempts}
         FROM {source} AS claim
         WHERE {SET_LOCK_TIMEOUT}
             AND (SELECT k.transactional FROM oncekey.idempotency_keys AS k WHERE k.id = claim.id) IS NOT TRUE
         ON CONFLICT (id) DO NOTHING
         RETURNING id, attempts, started_at, deadline"
    )
}

/// Returns the end of a statement that has the CTEs `claims` and `granted`. It stores the requests of the
/// granted claims and selects those claims. `enqueued_at` is the SQL for the enqueue time.
///
/// `IS TRUE` makes PostgreSQL look up `granted` in a hash table. A join would take quadratic time.
fn store_requests_sql(enqueued_at: &str) -> String {
    format!(
        "stored_requests AS (
             INSERT INTO oncekey.idempotency_queue (namespace, id, token, request, enqueued_at, scope_hash)
             SELECT namespace, id, token, ($19::bytea[])[ordinal], {enqueued_at}, {SCOPE_HASH} FROM claims
             WHERE ($19::bytea[])[ordinal] IS NOT NULL AND (id IN (SELECT id FROM granted)) IS TRUE
             {REPLACE_REQUEST}
         )
         SELECT id, attempts, started_at, deadline FROM granted"
    )
}

/// Inserts first attempts.
pub(super) static INSERT: Statement = Statement::new(|| insert_sql(&format!("({CLAIMS})")));

/// Inserts new records with their requests.
pub(super) static ENQUEUE: Statement = Statement::new(|| {
    format!(
        "WITH claims AS MATERIALIZED (SELECT * FROM ({CLAIMS}) AS claim WHERE {FEW_ROWS_HINT}),
         granted AS ({insert_claims}),
         {store_requests}",
        insert_claims = insert_sql("claims"),
        store_requests = store_requests_sql(NOW)
    )
});

/// Replaces records with new claims, and stores their requests. A valid claim is never replaced
/// (protocol rule E1).
///
/// If a record had expired, its key starts a new operation. Otherwise the fingerprint, creation time and
/// counters carry over.
///
/// Leases are read under a lock. Otherwise an owner could renew its expired lease while its claim is
/// being replaced, and both nodes would execute. With the lock, a heartbeat either commits first and
/// prevents the replacement, or waits, and the owner then finds that it has lost the claim.
pub(super) static REPLACE: Statement = Statement::new(|| {
    let (lifetime, attempts) = lifetime_and_attempts();
    let is_not_held = is_not_held("claim.id");
    // The attempt count stops at the largest `integer` instead of overflowing.
    let max_earlier_attempts = i32::MAX - 1;
    // The old record's `created_at` may be in the future if a server with a different clock wrote it. The
    // enqueue time is raised to match, because a request that is older than its record is an orphan.
    let store_requests =
        store_requests_sql("(SELECT greatest(created_at, started_at) FROM granted WHERE granted.id = claims.id)");
    format!(
        "WITH clock AS MATERIALIZED (
             SELECT coalesce($1, clock_timestamp()) AS now, set_config('lock_timeout', $2, true)
         ), claims AS MATERIALIZED (
             SELECT * FROM ({CLAIMS}) AS claim WHERE {FEW_ROWS_HINT}
         ), expected AS MATERIALIZED (
             SELECT * FROM unnest($20::bytea[], $21::text[], $22::boolean[], $23::text[])
                 WITH ORDINALITY AS expected (token, state, had_expired, cause, ordinal)
         ), leases AS MATERIALIZED (
             SELECT owner, alive_until FROM oncekey.idempotency_nodes
             WHERE owner = ANY (ARRAY(
                 SELECT k.owner FROM claims JOIN oncekey.idempotency_keys AS k USING (id) WHERE k.state = 'processing'))
             ORDER BY owner FOR SHARE
         ), granted AS (
             UPDATE oncekey.idempotency_keys AS k
             SET state = 'processing', token = claim.token, owner = claim.owner, cause = expected.cause,
                 transactional = claim.transactional, claim_no = nextval('oncekey.idempotency_claims'),
                 route = claim.route, method = claim.method, path = claim.path,
                 claim_ttl_micros = claim.claim_ttl_micros,
                 ttl_micros = claim.ttl_micros, unknown_ttl_micros = claim.unknown_ttl_micros,
                 started_at = clock.now, deadline = clock.now + {lifetime}, completed_at = NULL, expires_at = NULL,
                 response_status = NULL, response_head = NULL, response_body = NULL,
                 fingerprint = CASE WHEN had_expired THEN claim.fingerprint ELSE k.fingerprint END,
                 recipe = CASE WHEN had_expired THEN claim.recipe ELSE k.recipe END,
                 created_at = CASE WHEN had_expired THEN clock.now ELSE k.created_at END,
                 replays = CASE WHEN had_expired THEN NULL ELSE k.replays END,
                 attempts = CASE WHEN had_expired THEN 0 ELSE least(k.attempts, {max_earlier_attempts}) END + {attempts}
             FROM clock, claims AS claim JOIN expected USING (ordinal)
             WHERE k.id = claim.id AND k.token = expected.token AND k.state = expected.state
                 AND NOT (k.state = 'processing' AND k.deadline > {NOW} AND EXISTS (
                     SELECT FROM leases WHERE leases.owner = k.owner AND leases.alive_until > {NOW}))
                 AND {is_not_held}
             RETURNING k.id, k.attempts, k.started_at, k.deadline, k.created_at
         ), {store_requests}"
    )
});
