//! Lists and trims the audit log, and logs manual sweeps.
//!
//! In `idempotency_audit`, `seq` is the sequence number and serves as the page cursor. An entry
//! without a record `id` is a sweep.

use oncekey_core::{State, Timestamp};
use oncekey_store::{
    AUDIT_RETENTION, AuditChange, AuditEntry, AuditFilter, AuditPage, AuditSubject, Cursor, MAX_AUDIT_ENTRIES,
    Operator, SweepStats,
};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::admin::OperatorColumns;
use crate::admin::listing::parse_cursor;
use crate::connection::{Param, Session};
use crate::error::PgError;
use crate::schema::row::{PgId, PgTimestamp, micros};
use crate::sql::{MICROSECOND, Statement};

/// See [`oncekey_store::StoreAdmin::log_sweep`].
pub(crate) async fn log_sweep(session: &Session, stats: SweepStats, operator: &Operator) -> Result<(), PgError> {
    const INSERT: &str = "\
        INSERT INTO oncekey.idempotency_audit (created_at, action, deleted, marked_unknown, \
            operator_name, interface, source_address, reason, call_id, namespace) \
        VALUES (coalesce($1, statement_timestamp()), 'sweep', $2, $3, $4, $5, $6, $7, $8, $9)";
    let now = session.server().clock_override();
    let count = |count: u64| i64::try_from(count).unwrap_or(i64::MAX);
    let deleted = count(stats.deleted);
    let marked = count(stats.marked_unknown);
    let operator = OperatorColumns::new(Some(operator));
    let namespace = session.server().namespace().as_str();
    let mut params: Vec<Param<'_>> = vec![(&now, Type::TIMESTAMPTZ), (&deleted, Type::INT8), (&marked, Type::INT8)];
    params.extend(operator.params());
    params.push((&namespace, Type::TEXT));
    session.query(INSERT, &params).await.map(drop)
}

/// See [`oncekey_store::StoreAdmin::audit_log`].
pub(crate) async fn list(
    session: &Session,
    filter: &AuditFilter,
    cursor: Option<Cursor>,
    limit: u32,
) -> Result<AuditPage, PgError> {
    const LIST: &str =
        "SELECT seq, created_at, id, namespace, scope_source, account_id, idempotency_key, route, before, after,
                 response_status, deleted, marked_unknown, operator_name, interface, source_address, reason, call_id
             FROM oncekey.idempotency_audit
             WHERE seq < $1 AND namespace = $3
                 AND ($2 IS NULL OR id = $2)
                 AND ($4 IS NULL OR account_id = $4)
                 AND ($5 IS NULL OR idempotency_key = $5)
             ORDER BY seq DESC LIMIT $6";
    let before = cursor.map_or(Ok(i64::MAX), |cursor| parse_cursor(&cursor))?;
    let id = filter.id.map(PgId);
    // One extra row shows whether there is another page.
    let fetch_limit = i64::from(limit).saturating_add(1);
    let params: &[Param<'_>] = &[
        (&before, Type::INT8),
        (&id, Type::UUID),
        (&session.server().namespace().as_str(), Type::TEXT),
        (&filter.scope, Type::TEXT),
        (&filter.key, Type::TEXT),
        (&fetch_limit, Type::INT8),
    ];
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let rows = session.read(LIST, params).await?;
    let entries = rows.iter().take(limit).map(decode).collect::<Result<Vec<_>, _>>()?;
    let has_more = rows.len() > limit;
    let last = rows.iter().take(limit).next_back().filter(|_| has_more);
    let next = last.map(|row| row.try_get::<_, i64>(0)).transpose()?.map(|number| Cursor(number.to_string()));
    Ok(AuditPage { entries, next })
}

/// Decodes a row of the `LIST` query.
fn decode(row: &Row) -> Result<AuditEntry, PgError> {
    let state = |column: &str| -> Result<Option<State>, PgError> {
        let name: Option<&str> = row.try_get(column)?;
        name.map(|name| name.parse().map_err(|()| PgError::Other("audit entry has an invalid state"))).transpose()
    };
    let count = |column: &str| -> Result<u64, PgError> {
        Ok(u64::try_from(row.try_get::<_, Option<i64>>(column)?.unwrap_or(0)).unwrap_or(0))
    };
    let change = match row.try_get::<_, Option<PgId>>("id")? {
        Some(PgId(id)) => AuditChange::Record {
            subject: AuditSubject {
                id,
                namespace: row.try_get("namespace")?,
                scope_source: row.try_get("scope_source")?,
                scope: row.try_get("account_id")?,
                key: row.try_get("idempotency_key")?,
                route: row.try_get("route")?,
            },
            before: state("before")?.unwrap_or(State::Unknown),
            after: state("after")?,
            response_status: row
                .try_get::<_, Option<i16>>("response_status")?
                .and_then(|status| u16::try_from(status).ok()),
        },
        None => AuditChange::Sweep { deleted: count("deleted")?, marked_unknown: count("marked_unknown")? },
    };
    let operator = Operator {
        name: row.try_get("operator_name")?,
        via: row.try_get("interface")?,
        address: row.try_get("source_address")?,
        reason: row.try_get("reason")?,
        call_id: row.try_get("call_id")?,
    };
    Ok(AuditEntry { at: row.try_get::<_, PgTimestamp>("created_at")?.0, operator, change })
}

/// Deletes up to `limit` entries that are too old or exceed the namespace's size limit.
/// Returns the number deleted.
pub(crate) async fn trim(session: &Session, now: Timestamp, limit: i64) -> Result<i64, PgError> {
    // Finding the entries beyond the size limit (`$4`) means reading past all newer ones. That scan is
    // skipped if the range of sequence numbers shows that the whole log is within the limit.
    static TRIM: Statement = Statement::new(|| {
        format!(
            "WITH oldest AS MATERIALIZED (
                 SELECT seq, created_at FROM oncekey.idempotency_audit ORDER BY seq LIMIT $2
             ), too_old AS (
                 SELECT seq FROM oldest WHERE created_at <= $1 - $3 * {MICROSECOND}
             ), over_limit AS (
                 SELECT seq FROM oncekey.idempotency_audit
                 WHERE (SELECT max(seq) - min(seq) FROM oncekey.idempotency_audit) >= $4 AND namespace = $5
                 ORDER BY seq DESC LIMIT $2 OFFSET $4
             ), locked AS MATERIALIZED (
                 SELECT seq FROM oncekey.idempotency_audit AS entry
                     JOIN (SELECT seq FROM too_old UNION SELECT seq FROM over_limit) AS excess USING (seq)
                 LIMIT $2 FOR UPDATE OF entry SKIP LOCKED
             )
             DELETE FROM oncekey.idempotency_audit AS entry USING locked WHERE entry.seq = locked.seq RETURNING 1"
        )
    });
    let at = PgTimestamp(now);
    let age = micros(AUDIT_RETENTION);
    let max_entries = i64::try_from(MAX_AUDIT_ENTRIES).unwrap_or(i64::MAX);
    let params: &[Param<'_>] = &[
        (&at, Type::TIMESTAMPTZ),
        (&limit, Type::INT8),
        (&age, Type::INT8),
        (&max_entries, Type::INT8),
        (&session.server().namespace().as_str(), Type::TEXT),
    ];
    Ok(i64::try_from(session.query(&TRIM, params).await?.len()).unwrap_or(i64::MAX))
}
