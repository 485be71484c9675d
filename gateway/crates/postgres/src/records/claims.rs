//! The statements for batches of claims, which insert new records or replace expected ones.
//!
//! The statements are conditional writes. If a claim is not granted, a separate statement reads the
//! existing record, because under READ COMMITTED only a new statement sees the winner's commit.

use oncekey_store::ClaimRequest;
use tokio_postgres::types::Type;

use crate::sql::{FEW_ROWS_HINT, MICROSECOND, NOW, SET_UP_WRITE, Statement, is_not_held};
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
pub(super) fn add_columns<'a>(params: &mut Params<'a>, claims: &'a [&ClaimRequest]) {
    params.column(claims, Type::UUID_ARRAY, |claim| PgId(claim.identity.id()));
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.identity.namespace().as_str());
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.identity.scope().source());
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.identity.scope().value());
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.identity.key().as_str());
    params.column(claims, Type::BYTEA_ARRAY, |claim| &claim.token.as_bytes()[..]);
    params.column(claims, Type::BYTEA_ARRAY, |claim| &claim.owner.as_bytes()[..]);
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

/// Adds `$19` to `$22`, which describe the records to replace: their tokens and states, whether they had
/// expired, and why an earlier attempt's outcome is unknown, if it is.
pub(super) fn add_expected<'a>(params: &mut Params<'a>, claims: &'a [&ClaimRequest]) {
    params.column(claims, Type::BYTEA_ARRAY, |claim| Some(&claim.replaces.as_ref()?.token.as_bytes()[..]));
    params.column(claims, Type::TEXT_ARRAY, |claim| Some(claim.replaces?.state.name()));
    params.column(claims, Type::BOOL_ARRAY, |claim| Some(claim.replaces?.expired));
    params.column(claims, Type::TEXT_ARRAY, |claim| claim.cause.map(|cause| cause.to_string()));
}

/// Inserts first attempts.
///
/// Existing IDs are skipped without locking, so a duplicate needs no transaction ID and no disk
/// flush. It does consume a sequence value, and one in 32 of those is written to the WAL.
///
/// An application that has called `oncekey.complete` keeps the row locked until it commits. `ON
/// CONFLICT` would wait for that commit and stall the whole batch, so claims whose existing record is
/// `transactional` are filtered out first.
pub(super) static INSERT: Statement = Statement::new(|| {
    format!(
        "INSERT INTO oncekey.idempotency_keys (
             id, namespace, scope_source, scope, idempotency_key, token, owner, fingerprint, recipe,
             route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros, transactional,
             state, created_at, started_at, deadline, claim_no, attempts)
         SELECT id, namespace, scope_source, scope, idempotency_key, token, owner, fingerprint, recipe,
             route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros, transactional,
                'processing', {NOW}, {NOW}, {NOW} + claim_ttl_micros * {MICROSECOND},
                nextval('oncekey.idempotency_claims'), 1
         FROM ({CLAIMS}) AS claim
         WHERE {set_up_write}
             AND (SELECT k.transactional FROM oncekey.idempotency_keys AS k WHERE k.id = claim.id) IS NOT TRUE
         ON CONFLICT (id) DO NOTHING
         RETURNING id, attempts, started_at, deadline",
        set_up_write = *SET_UP_WRITE
    )
});

/// Replaces records with new claims. A valid claim is never replaced (protocol rule E1).
///
/// If a record had expired, its key starts a new operation. Otherwise the fingerprint, creation time and
/// counters carry over.
///
/// Leases are read under a lock. Otherwise an owner could renew its expired lease while its claim is
/// being replaced, and both nodes would execute. With the lock, a heartbeat either commits first and
/// prevents the replacement, or waits, and the owner then finds that it has lost the claim.
pub(super) static REPLACE: Statement = Statement::new(|| {
    let is_not_held = is_not_held("claim.id");
    // The attempt count stops at the largest `integer` instead of overflowing.
    let max_earlier_attempts = i32::MAX - 1;
    format!(
        "WITH clock AS MATERIALIZED (
             SELECT coalesce($1, clock_timestamp()) AS now WHERE {set_up_write}
         ), claims AS MATERIALIZED (
             SELECT * FROM ({CLAIMS}) AS claim WHERE {FEW_ROWS_HINT}
         ), expected AS MATERIALIZED (
             SELECT * FROM unnest($19::bytea[], $20::text[], $21::boolean[], $22::text[])
                 WITH ORDINALITY AS expected (token, state, had_expired, cause, ordinal)
         ), leases AS MATERIALIZED (
             SELECT owner, alive_until FROM oncekey.idempotency_nodes
             WHERE owner = ANY (ARRAY(
                 SELECT k.owner FROM claims JOIN oncekey.idempotency_keys AS k USING (id) WHERE k.state = 'processing'))
             ORDER BY owner FOR SHARE
         )
         UPDATE oncekey.idempotency_keys AS k
         SET state = 'processing', token = claim.token, owner = claim.owner, cause = expected.cause,
             transactional = claim.transactional, claim_no = nextval('oncekey.idempotency_claims'),
             route = claim.route, method = claim.method, path = claim.path,
             claim_ttl_micros = claim.claim_ttl_micros,
             ttl_micros = claim.ttl_micros, unknown_ttl_micros = claim.unknown_ttl_micros,
             started_at = clock.now, deadline = clock.now + claim.claim_ttl_micros * {MICROSECOND},
             completed_at = NULL, expires_at = NULL,
             response_status = NULL, response_head = NULL, response_body = NULL,
             fingerprint = CASE WHEN had_expired THEN claim.fingerprint ELSE k.fingerprint END,
             recipe = CASE WHEN had_expired THEN claim.recipe ELSE k.recipe END,
             created_at = CASE WHEN had_expired THEN clock.now ELSE k.created_at END,
             replays = CASE WHEN had_expired THEN NULL ELSE k.replays END,
             attempts = CASE WHEN had_expired THEN 0 ELSE least(k.attempts, {max_earlier_attempts}) END + 1
         FROM clock, claims AS claim JOIN expected USING (ordinal)
         WHERE k.id = claim.id AND k.token = expected.token AND k.state = expected.state
           AND NOT (k.state = 'processing' AND k.deadline > {NOW} AND EXISTS (
                 SELECT FROM leases WHERE leases.owner = k.owner AND leases.alive_until > {NOW}))
           AND {is_not_held}
         RETURNING k.id, k.attempts, k.started_at, k.deadline",
        set_up_write = *SET_UP_WRITE
    )
});
