//! The operations behind [`StoreAdmin`](oncekey_store::StoreAdmin). This module resolves and purges
//! records. A change and its audit entry are written atomically.
//!
//! A command reads its records and evaluates them with `oncekey_store::change`. One statement then
//! updates those that are still unchanged and writes their audit entries.

pub(crate) mod audit_log;
pub(crate) mod gauges;
pub(crate) mod listing;

use std::collections::HashMap;

use oncekey_core::{Record, RecordId, RecordedResponse, State};
use oncekey_store::change::{self, CommandChange};
use oncekey_store::{ActionResult, AdminAction, AdminCommand, MAX_ADMIN_BATCH, Operator, Resolution};
use tokio_postgres::types::Type;

use crate::connection::{Param, Session};
use crate::error::PgError;
use crate::records;
use crate::records::held::{self, is_not_held};
use crate::records::outcomes::status_and_body;
use crate::schema::row::{self, PgId, PgTimestamp};
use crate::sql::{FEW_ROWS_HINT, IS_QUEUED, IS_SAFE_TO_RETRY, NOW, Statement};

/// Attempts for a single record that is being modified concurrently.
const MAX_ATTEMPTS: u32 = 5;

/// Whether record `k` has a valid claim: its deadline has not passed and its owner has a lease.
static HAS_VALID_CLAIM: Statement = Statement::new(|| {
    format!(
        "(k.status = 'processing' AND k.deadline > {NOW} AND EXISTS (
             SELECT FROM oncekey.idempotency_nodes AS lease WHERE lease.owner = k.owner AND lease.alive_until > {NOW}))"
    )
});

/// Locks the records in `$2` that have no valid claim and still have the expected token and state (`$3`
/// and `$4`; NULL matches any). Selects their positions in `$2` and their effective states. Rows are
/// locked in ID order, as in write batches, to avoid deadlocks.
static LOCK_TARGETS: Statement = Statement::new(|| {
    format!(
        "WITH expected AS MATERIALIZED (
             SELECT * FROM unnest($2::uuid[], $3::bytea[], $4::text[])
                 WITH ORDINALITY AS expected (id, token, status, ordinal)
             WHERE {FEW_ROWS_HINT}
         )
         SELECT k.id, ordinal, CASE
             WHEN k.status = 'processing' AND NOT {IS_QUEUED} AND NOT {IS_SAFE_TO_RETRY} THEN 'unknown' ELSE k.status
         END AS before
         FROM expected JOIN oncekey.idempotency_keys AS k USING (id)
         WHERE (expected.token IS NULL OR k.token = expected.token AND k.status = expected.status)
             AND NOT {has_valid_claim} AND {is_not_held}
         ORDER BY k.id FOR UPDATE OF k",
        has_valid_claim = *HAS_VALID_CLAIM,
        is_not_held = is_not_held("expected.id")
    )
});

/// The columns that an audit entry copies from a changed record.
const AUDITED_COLUMNS: &str = "namespace, scope_source, account_id, idempotency_key, route, before";

/// Deletes the targets with their queued requests. Writes audit entries if there is an
/// operator (`$5` to `$9`).
static PURGE: Statement = Statement::new(|| {
    format!(
        "WITH targets AS MATERIALIZED ({lock_targets}),
         purged AS (
             DELETE FROM oncekey.idempotency_keys AS k USING targets WHERE k.id = targets.id RETURNING k.id, {AUDITED_COLUMNS}
         ), audit_entries AS (
             INSERT INTO oncekey.idempotency_audit (
                 created_at, action, id, {AUDITED_COLUMNS}, operator_name, interface, source_address, reason, call_id)
             SELECT {NOW}, 'purge', id, {AUDITED_COLUMNS}, $5, $6, $7, $8, $9 FROM purged WHERE $5 IS NOT NULL
         ), deleted_requests AS (
             DELETE FROM oncekey.idempotency_queue AS queued USING purged WHERE queued.id = purged.id
         )
         SELECT id FROM purged",
        lock_targets = *LOCK_TARGETS
    )
});

/// Resolves the targets and deletes their queued requests. Writes audit entries like [`PURGE`].
///
/// `$10` and `$11` are each record's completion and expiry times. `$12` is the new state, `$13` the
/// new token, if any, and `$14` to `$16` the response.
static RESOLVE: Statement = Statement::new(|| {
    format!(
        "WITH targets AS MATERIALIZED ({lock_targets}),
         resolved AS (
             UPDATE oncekey.idempotency_keys AS k
             SET status = $12, token = coalesce($13, k.token), cause = NULL,
                 completed_at = ($10::timestamptz[])[ordinal], expires_at = ($11::timestamptz[])[ordinal],
                 response_status = $14, response_headers = $15, response_body = $16
             FROM targets WHERE k.id = targets.id
             RETURNING k.id, {AUDITED_COLUMNS}
         ), audit_entries AS (
             INSERT INTO oncekey.idempotency_audit (
                 created_at, action, id, {AUDITED_COLUMNS}, after, response_status,
                 operator_name, interface, source_address, reason, call_id)
             SELECT {NOW}, 'resolve', id, {AUDITED_COLUMNS}, $12, $14, $5, $6, $7, $8, $9
             FROM resolved WHERE $5 IS NOT NULL
         ), deleted_requests AS (
             DELETE FROM oncekey.idempotency_queue AS queued USING resolved WHERE queued.id = resolved.id
         )
         SELECT id FROM resolved",
        lock_targets = *LOCK_TARGETS
    )
});

/// A record to change.
struct Target {
    id: RecordId,
    /// The record as it was read. `None` changes it regardless of its token and state.
    expected: Option<Record>,
    /// The record after it is resolved. `None` for a purge.
    resolved: Option<Box<Record>>,
}

/// See [`oncekey_store::StoreAdmin::apply`].
pub(crate) async fn apply(
    session: &Session,
    ids: &[RecordId],
    command: &AdminCommand,
) -> Result<Vec<ActionResult>, PgError> {
    if ids.len() > MAX_ADMIN_BATCH {
        return Err(PgError::Other("too many records in one admin command"));
    }
    let mut results: HashMap<RecordId, ActionResult> = HashMap::new();
    // Bulk commands skip records that change concurrently. A single-record command retries.
    let is_single = ids.len() == 1 && command.filter.is_none();
    let attempts = if is_single { MAX_ATTEMPTS } else { 1 };
    for _ in 0..attempts {
        let targets = plan(session, ids, command, &mut results).await?;
        for id in execute(session, &targets, command).await? {
            results.insert(id, ActionResult::Done);
        }
        // The statement skips rows that an application has locked through `oncekey.complete`. That
        // application is about to commit an outcome, so report the operation as running.
        let skipped: Vec<_> = targets.iter().map(|target| target.id).filter(|id| !results.contains_key(id)).collect();
        let running_result = match command.action {
            AdminAction::Purge => ActionResult::Live,
            AdminAction::Resolve(_) => ActionResult::NotUnknown(State::Processing),
        };
        results.extend(held::possibly_held_ids(session, &skipped).await?.into_iter().map(|id| (id, running_result)));
        if !results.is_empty() {
            break;
        }
    }
    if is_single && results.is_empty() {
        return Err(PgError::Contended);
    }
    Ok(ids.iter().map(|id| results.get(id).copied().unwrap_or(ActionResult::Unmatched)).collect())
}

/// Returns the records to change and stores the results for all others.
async fn plan(
    session: &Session,
    ids: &[RecordId],
    command: &AdminCommand,
    results: &mut HashMap<RecordId, ActionResult>,
) -> Result<Vec<Target>, PgError> {
    if matches!(command.action, AdminAction::Purge) && command.filter.is_none() {
        return plan_purge(session, ids, results).await;
    }
    let mut found: HashMap<_, _> = records::get_metadata(session, ids)
        .await?
        .into_iter()
        .map(|found| (found.record.identity.id(), found))
        .collect();
    let mut targets = Vec::new();
    for id in ids {
        let Some(found) = found.remove(id) else {
            results.insert(*id, ActionResult::NotFound);
            continue;
        };
        let resolved = match change::on_command(&found.record, found.owner_alive, command, found.now) {
            CommandChange::Unchanged(result) => {
                results.insert(*id, result);
                continue;
            }
            CommandChange::Put(record, _) => Some(record),
            CommandChange::Delete(_) => None,
        };
        targets.push(Target { id: *id, expected: Some(found.record), resolved });
    }
    Ok(targets)
}

/// Plans an unfiltered purge without decoding the records, so that operators can purge corrupt
/// ones.
async fn plan_purge(
    session: &Session,
    ids: &[RecordId],
    results: &mut HashMap<RecordId, ActionResult>,
) -> Result<Vec<Target>, PgError> {
    static SELECT: Statement = Statement::new(|| {
        format!(
            "SELECT k.id, {has_valid_claim} FROM oncekey.idempotency_keys AS k WHERE k.id = ANY ($2) AND namespace = $3",
            has_valid_claim = *HAS_VALID_CLAIM
        )
    });
    let now = session.server().clock_override();
    let namespace = session.server().namespace().as_str();
    let rows = session
        .read(&SELECT, &[(&now, Type::TIMESTAMPTZ), (&PgId::array(ids), Type::UUID_ARRAY), (&namespace, Type::TEXT)])
        .await?;
    let mut live: HashMap<RecordId, bool> = HashMap::new();
    for row in &rows {
        live.insert(row::first_id(row)?, row.try_get(1)?);
    }
    let mut targets = Vec::new();
    for id in ids {
        match live.get(id) {
            None => _ = results.insert(*id, ActionResult::NotFound),
            Some(true) => _ = results.insert(*id, ActionResult::Live),
            Some(false) => targets.push(Target { id: *id, expected: None, resolved: None }),
        }
    }
    Ok(targets)
}

/// Changes the targets that still match and returns their IDs.
async fn execute(session: &Session, targets: &[Target], command: &AdminCommand) -> Result<Vec<RecordId>, PgError> {
    if targets.is_empty() {
        return Ok(Vec::new());
    }
    let now = session.server().clock_override();
    let ids: Vec<_> = targets.iter().map(|target| PgId(target.id)).collect();
    let expected = || targets.iter().map(|target| target.expected.as_ref());
    let tokens: Vec<Option<&[u8]>> =
        expected().map(|expected| expected.map(|record| &record.token.as_bytes()[..])).collect();
    let expected_states: Vec<Option<&str>> =
        expected().map(|expected| expected.map(|record| record.state.name())).collect();
    let operator = OperatorColumns::new(command.operator.as_ref());
    let mut params: Vec<Param<'_>> = vec![
        (&now, Type::TIMESTAMPTZ),
        (&ids, Type::UUID_ARRAY),
        (&tokens, Type::BYTEA_ARRAY),
        (&expected_states, Type::TEXT_ARRAY),
    ];
    params.extend(operator.params());
    let rows = match &command.action {
        AdminAction::Purge => session.query(&PURGE, &params).await?,
        AdminAction::Resolve(resolution) => {
            let times = || targets.iter().map(|target| target.resolved.as_ref().map(|record| record.times));
            let ended: Vec<Option<PgTimestamp>> =
                times().map(|times| times.and_then(|times| times.ended).map(PgTimestamp)).collect();
            let expires: Vec<Option<PgTimestamp>> =
                times().map(|times| times.and_then(|times| times.expires).map(PgTimestamp)).collect();
            let (state, token, response) = match resolution {
                Resolution::Completed { response, token } => (State::Completed, Some(token), Some(&**response)),
                Resolution::Failed => (State::Failed, None, None),
            };
            let state = state.name();
            let token = token.map(|token| &token.as_bytes()[..]);
            let head = response.map(RecordedResponse::encode_head);
            let (status, body) =
                response.map(status_and_body).map_or((None, None), |(status, body)| (Some(status), body));
            params.extend([
                (&ended as _, Type::TIMESTAMPTZ_ARRAY),
                (&expires as _, Type::TIMESTAMPTZ_ARRAY),
                (&state as _, Type::TEXT),
                (&token as _, Type::BYTEA),
                (&status as _, Type::INT2),
                (&head as _, Type::BYTEA),
                (&body as _, Type::BYTEA),
            ]);
            session.query(&RESOLVE, &params).await?
        }
    };
    rows.iter().map(row::first_id).collect()
}

/// The `operator_name`, `interface`, `source_address`, `reason` and `call_id` columns of an audit entry.
/// All are NULL without an operator.
struct OperatorColumns<'a>([Option<&'a str>; 5]);

impl<'a> OperatorColumns<'a> {
    fn new(operator: Option<&'a Operator>) -> Self {
        let Some(Operator { name, via, address, reason, call_id }) = operator else { return Self([None; 5]) };
        Self([Some(name), Some(via), address.as_deref(), reason.as_deref(), Some(call_id)])
    }

    fn params(&self) -> [Param<'_>; 5] {
        self.0.each_ref().map(|column| (column as _, Type::TEXT))
    }
}

const _: () = assert!(matches!(State::Processing.name().as_bytes(), b"processing"), "must match the SQL above");
const _: () = assert!(matches!(State::Unknown.name().as_bytes(), b"unknown"), "must match the SQL above");
