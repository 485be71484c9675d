//! Writes claims in batches, by inserting new records or replacing expected ones.
//!
//! The statements are conditional writes. If a claim is not granted, a separate statement reads the
//! existing record, because under READ COMMITTED only a new statement sees the winner's commit.
//! That read normally follows the write. While duplicates are frequent it runs first, so they need
//! no write at all.
//!
//! `queue/enqueue.rs` reuses the statements to claim records for the queue.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{RecordId, Timestamp};
use oncekey_store::{Claim, RecordSnapshot};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::connection::{Param, Session};
use crate::error::PgError;
use crate::records;
use crate::records::held::is_not_held;
use crate::schema::row::{self, PgId, PgTimestamp, micros};
use crate::sql::{FEW_ROWS_HINT, MICROSECOND, NOW, QUEUED_LIFETIME, SET_LOCK_TIMEOUT, Statement};

/// See [`oncekey_store::Store::claim`].
pub(crate) struct PendingClaim {
    claim: Arc<Claim>,
    /// The settings that produced the fingerprint, in their stored form.
    recipe: String,
}

/// The result of one attempt to write a claim.
#[derive(Debug)]
pub(crate) enum ClaimAttempt {
    Granted { attempt: u32, now: Timestamp },
    Exists(Box<RecordSnapshot>),
}

/// The claims of a batch whose result is known so far.
type ClaimResults = HashMap<RecordId, Result<ClaimAttempt, PgError>>;

impl PendingClaim {
    pub(crate) fn new(claim: Arc<Claim>) -> Self {
        let recipe = claim.fingerprint.recipe().to_string();
        Self { claim, recipe }
    }

    pub(crate) fn id(&self) -> RecordId {
        self.claim.identity.id()
    }

    pub(crate) fn must_exist(&self) -> bool {
        self.claim.must_exist
    }

    pub(crate) fn is_transactional(&self) -> bool {
        self.claim.transactional
    }

    pub(crate) fn replaces(&self) -> bool {
        self.claim.replaces.is_some()
    }
}

/// Selects a batch of claims, as passed by [`query_with_claims`]. `$1` is the clock override and `$2` the lock timeout.
///
/// The arrays are unnested in the select list because `FROM unnest(...)` would first copy each of
/// them into a temporary store.
pub(crate) const CLAIMS: &str = "\
    SELECT unnest($3::uuid[]) AS id, unnest($4::text[]) AS namespace, unnest($5::text[]) AS scope_source,
        unnest($6::text[]) AS account_id, unnest($7::text[]) AS idempotency_key,
        unnest($8::bytea[]) AS token, unnest($9::bytea[]) AS owner,
        unnest($10::bytea[]) AS request_hash, unnest($11::text[]) AS recipe,
        unnest($12::text[]) AS route, unnest($13::text[]) AS method, unnest($14::text[]) AS path,
        unnest($15::bigint[]) AS claim_ttl_micros, unnest($16::bigint[]) AS ttl_micros,
        unnest($17::bigint[]) AS unknown_ttl_micros, unnest($18::boolean[]) AS transactional,
        generate_series(1, cardinality($3)) AS ordinal";

/// The number of parameters that [`query_with_claims`] passes for [`CLAIMS`].
pub(crate) const CLAIM_PARAMS: usize = 18;

/// The number of parameters in [`ExpectedColumns`].
pub(crate) const EXPECTED_PARAMS: usize = 4;

/// The purpose of a claim.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    /// The claim starts an attempt.
    Execute,
    /// The claim queues the operation. It never expires and does not count as an attempt.
    Enqueue,
}

impl Purpose {
    /// Returns the SQL for the time until the claim's deadline.
    fn lifetime(self) -> String {
        match self {
            Self::Execute => format!("claim.claim_ttl_micros * {MICROSECOND}"),
            Self::Enqueue => QUEUED_LIFETIME.to_owned(),
        }
    }

    fn added_attempts(self) -> u32 {
        match self {
            Self::Execute => 1,
            Self::Enqueue => 0,
        }
    }
}

/// Returns a statement that inserts the claims of `source`, a table with the columns of [`CLAIMS`].
///
/// Existing IDs are skipped without locking, so a duplicate needs no transaction ID and no disk
/// flush. It does consume a sequence value, and one in 32 of those is written to the WAL.
///
/// An application that has called `oncekey.complete` keeps the row locked until it commits. `ON
/// CONFLICT` would wait for that commit and stall the whole batch, so claims whose existing record is
/// `transactional` are filtered out first.
pub(crate) fn insert_sql(source: &str, purpose: Purpose) -> String {
    let (lifetime, attempts) = (purpose.lifetime(), purpose.added_attempts());
    format!(
        "INSERT INTO oncekey.idempotency_keys (
             id, namespace, scope_source, account_id, idempotency_key, token, owner, request_hash, recipe,
             route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros, transactional,
             status, created_at, started_at, deadline, claim_no, attempts)
         SELECT id, namespace, scope_source, account_id, idempotency_key, token, owner, request_hash, recipe,
             route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros, transactional,
             'processing', {NOW}, {NOW}, {NOW} + {lifetime}, nextval('oncekey.idempotency_claims'), {attempts}
         FROM {source} AS claim
         WHERE {SET_LOCK_TIMEOUT}
             AND (SELECT k.transactional FROM oncekey.idempotency_keys AS k WHERE k.id = claim.id) IS NOT TRUE
         ON CONFLICT (id) DO NOTHING
         RETURNING id, attempts, started_at"
    )
}

/// Returns the CTEs that replace records with new claims. The last one, `granted`, lists the replaced
/// records. A valid claim is never replaced (protocol rule E1).
///
/// `$19` to `$22` are the [`ExpectedColumns`]. If a record had expired, its key starts a new operation.
/// Otherwise the fingerprint, creation time and counters carry over.
///
/// Leases are read under a lock. Otherwise an owner could renew its expired lease while its claim is
/// being replaced, and both nodes would execute. With the lock, a heartbeat either commits first and
/// prevents the replacement, or waits, and the owner then finds that it has lost the claim.
pub(crate) fn replace_ctes(purpose: Purpose) -> String {
    let (lifetime, attempts) = (purpose.lifetime(), purpose.added_attempts());
    let is_not_held = is_not_held("claim.id");
    // The attempt count stops at the largest `integer` instead of overflowing.
    let max_earlier_attempts = i32::MAX.cast_unsigned() - attempts;
    format!(
        "clock AS MATERIALIZED (
             SELECT coalesce($1, clock_timestamp()) AS now, set_config('lock_timeout', $2, true)
         ), claims AS MATERIALIZED (
             SELECT * FROM ({CLAIMS}) AS claim WHERE {FEW_ROWS_HINT}
         ), expected AS MATERIALIZED (
             SELECT * FROM unnest($19::bytea[], $20::text[], $21::boolean[], $22::text[])
                 WITH ORDINALITY AS expected (token, status, had_expired, cause, ordinal)
         ), leases AS MATERIALIZED (
             SELECT owner, alive_until FROM oncekey.idempotency_nodes
             WHERE owner = ANY (ARRAY(
                 SELECT k.owner FROM claims JOIN oncekey.idempotency_keys AS k USING (id) WHERE k.status = 'processing'))
             ORDER BY owner FOR SHARE
         ), granted AS (
             UPDATE oncekey.idempotency_keys AS k
             SET status = 'processing', token = claim.token, owner = claim.owner, cause = expected.cause,
                 transactional = claim.transactional, claim_no = nextval('oncekey.idempotency_claims'),
                 route = claim.route, method = claim.method, path = claim.path,
                 claim_ttl_micros = claim.claim_ttl_micros,
                 ttl_micros = claim.ttl_micros, unknown_ttl_micros = claim.unknown_ttl_micros,
                 started_at = clock.now, deadline = clock.now + {lifetime}, completed_at = NULL, expires_at = NULL,
                 response_status = NULL, response_headers = NULL, response_body = NULL,
                 request_hash = CASE WHEN had_expired THEN claim.request_hash ELSE k.request_hash END,
                 recipe = CASE WHEN had_expired THEN claim.recipe ELSE k.recipe END,
                 created_at = CASE WHEN had_expired THEN clock.now ELSE k.created_at END,
                 replays = CASE WHEN had_expired THEN NULL ELSE k.replays END,
                 attempts = CASE WHEN had_expired THEN 0 ELSE least(k.attempts, {max_earlier_attempts}) END + {attempts}
             FROM clock, claims AS claim JOIN expected USING (ordinal)
             WHERE k.id = claim.id AND k.token = expected.token AND k.status = expected.status
                 AND NOT (k.status = 'processing' AND k.deadline > {NOW} AND EXISTS (
                     SELECT FROM leases WHERE leases.owner = k.owner AND leases.alive_until > {NOW}))
                 AND {is_not_held}
             RETURNING k.id, k.attempts, k.started_at, k.created_at
         )"
    )
}

/// Inserts first attempts.
pub(crate) static INSERT: Statement = Statement::new(|| insert_sql(&format!("({CLAIMS})"), Purpose::Execute));

/// Replaces existing records with new attempts.
static REPLACE: Statement =
    Statement::new(|| format!("WITH {} SELECT id, attempts, started_at FROM granted", replace_ctes(Purpose::Execute)));

/// Moving average of duplicates per thousand claims.
#[derive(Debug, Default)]
pub(crate) struct DuplicateRate(usize);

impl DuplicateRate {
    /// At this rate, reading first is cheaper than attempting the insert.
    const HIGH: usize = 300;

    fn is_high(&self) -> bool {
        self.0 >= Self::HIGH
    }

    pub(crate) fn update(&mut self, batch: &[&PendingClaim], results: &ClaimResults) {
        let new_claims: Vec<_> = batch.iter().filter(|item| !item.replaces()).collect();
        if !new_claims.is_empty() {
            let is_granted = |id| matches!(results.get(&id), Some(Ok(ClaimAttempt::Granted { .. })));
            let duplicates = new_claims.iter().filter(|item| !is_granted(item.id())).count();
            // Each batch has a weight of one eighth, so one unusual batch moves the rate only a
            // little.
            self.0 = (self.0 * 7 + duplicates * 1000 / new_claims.len()) / 8;
        }
    }
}

/// Writes the claims that replace a record. If duplicates are frequent, also looks up existing
/// records for the others. Returns the claims that remain to be inserted.
pub(crate) async fn replace_or_find_existing<'a>(
    batch: &[&'a PendingClaim],
    session: &Session,
    lock_timeout: Duration,
    duplicates: &DuplicateRate,
    results: &mut ClaimResults,
) -> Result<Vec<&'a PendingClaim>, PgError> {
    let (replacing, new_claims): (Vec<&PendingClaim>, Vec<&PendingClaim>) =
        batch.iter().partition(|item| item.replaces());
    if !replacing.is_empty() {
        let expected = ExpectedColumns::new(&replacing);
        let rows = query_with_claims(&REPLACE, &replacing, &expected.params(), session, lock_timeout).await?;
        collect_results(results, &rows)?;
    }
    if duplicates.is_high() {
        let ids: Vec<_> = new_claims.iter().map(|item| item.id()).collect();
        for ids in ids.chunks(records::MAX_BATCH) {
            let found = records::get_many(session, ids).await?;
            for (id, lookup) in ids.iter().zip(found) {
                if let Some(existing) = lookup.transpose() {
                    results.insert(*id, existing.map(|snapshot| ClaimAttempt::Exists(Box::new(snapshot))));
                }
            }
        }
    }
    // A replacement may have failed because the expected record was deleted. The key is then free, so
    // such claims are also tried as inserts.
    Ok(batch.iter().filter(|item| !item.claim.must_exist && !results.contains_key(&item.id())).copied().collect())
}

/// The records that a batch expects to replace, as array parameters: their tokens and states, whether
/// they had expired, and why an earlier attempt's outcome is unknown, if it is.
pub(crate) struct ExpectedColumns<'a> {
    tokens: Vec<&'a [u8]>,
    states: Vec<&'static str>,
    expired: Vec<bool>,
    causes: Vec<Option<String>>,
}

impl<'a> ExpectedColumns<'a> {
    pub(crate) fn new(batch: &[&'a PendingClaim]) -> Self {
        let expected = || batch.iter().filter_map(|item| item.claim.replaces.as_ref());
        Self {
            tokens: expected().map(|record| &record.token.as_bytes()[..]).collect(),
            states: expected().map(|record| record.state.name()).collect(),
            expired: expected().map(|record| record.expired).collect(),
            causes: batch.iter().map(|item| item.claim.cause.map(|cause| cause.to_string())).collect(),
        }
    }

    pub(crate) fn params(&self) -> [Param<'_>; EXPECTED_PARAMS] {
        [
            (&self.tokens, Type::BYTEA_ARRAY),
            (&self.states, Type::TEXT_ARRAY),
            (&self.expired, Type::BOOL_ARRAY),
            (&self.causes, Type::TEXT_ARRAY),
        ]
    }
}

/// Collects the granted claims. `changes.rs` writes claims and outcomes in one statement, so `rows`
/// may include outcomes. Those have no attempt count and are skipped.
pub(crate) fn collect_results(results: &mut ClaimResults, rows: &[Row]) -> Result<(), PgError> {
    for row in rows {
        let Some(attempt) = row.try_get::<_, Option<i32>>(1)? else { continue };
        let attempt = u32::try_from(attempt).unwrap_or(u32::MAX);
        let granted = ClaimAttempt::Granted { attempt, now: row.try_get::<_, PgTimestamp>(2)?.0 };
        results.insert(row::first_id(row)?, Ok(granted));
    }
    Ok(())
}

/// Runs a statement built on [`CLAIMS`], appending `extra_params` to the claim parameters.
pub(crate) async fn query_with_claims(
    sql: &'static str,
    batch: &[&PendingClaim],
    extra_params: &[Param<'_>],
    session: &Session,
    lock_timeout: Duration,
) -> Result<Vec<Row>, PgError> {
    let transactional: Vec<_> = batch.iter().map(|item| item.claim.transactional).collect();
    let lock_timeout = lock_timeout.as_millis().max(1).to_string();
    let now = session.server().clock_override();
    let bytes = |field: fn(&PendingClaim) -> &[u8]| batch.iter().map(|item| field(item)).collect::<Vec<_>>();
    let texts = |field: fn(&PendingClaim) -> &str| batch.iter().map(|item| field(item)).collect::<Vec<_>>();
    let durations =
        |field: fn(&PendingClaim) -> Duration| batch.iter().map(|item| micros(field(item))).collect::<Vec<_>>();
    let ids: Vec<_> = batch.iter().map(|item| PgId(item.id())).collect();
    let byte_columns: [Vec<&[u8]>; 3] = [
        bytes(|item| item.claim.token.as_bytes()),
        bytes(|item| item.claim.owner.as_bytes()),
        bytes(|item| item.claim.fingerprint.digest()),
    ];
    let text_columns: [Vec<&str>; 8] = [
        texts(|item| item.claim.identity.namespace().as_str()),
        texts(|item| item.claim.identity.scope().source()),
        texts(|item| item.claim.identity.scope().value()),
        texts(|item| item.claim.identity.key().as_str()),
        texts(|item| &item.recipe),
        texts(|item| &item.claim.origin.route),
        texts(|item| &item.claim.origin.method),
        texts(|item| &item.claim.origin.path),
    ];
    let lifetimes: [Vec<i64>; 3] = [
        durations(|item| item.claim.lifetimes.run),
        durations(|item| item.claim.lifetimes.ttl),
        durations(|item| item.claim.lifetimes.unknown_ttl),
    ];
    // The order of `params` must match `CLAIMS`.
    let mut params: Vec<Param<'_>> = vec![(&now, Type::TIMESTAMPTZ), (&lock_timeout, Type::TEXT)];
    let id = (&ids as _, Type::UUID_ARRAY);
    let [token, owner, hash] = byte_columns.each_ref().map(|column| (column as _, Type::BYTEA_ARRAY));
    let [namespace, source, scope, key, recipe, route, method, path] =
        text_columns.each_ref().map(|column| (column as _, Type::TEXT_ARRAY));
    params.extend([id, namespace, source, scope, key, token, owner, hash, recipe, route, method, path]);
    params.extend(lifetimes.each_ref().map(|column| (column as _, Type::INT8_ARRAY)));
    params.push((&transactional, Type::BOOL_ARRAY));
    params.extend_from_slice(extra_params);
    session.query_cached(sql, &params).await
}
