//! Lists and trims the audit log. `records/update.rs` writes its entries.

use oncekey_core::sql::{ONCE_SCOPE_PREFIX, SCOPE_SOURCE};
use oncekey_store::{
    AUDIT_RETENTION, AuditEntry, AuditFilter, AuditPage, Cursor, MAX_AUDIT_ENTRIES, Timestamp, key_of_once,
};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use crate::connection::Session;
use crate::error::PgError;
use crate::sql::{MICROSECOND, Statement};
use crate::types::{Param, PgId, PgTimestamp, micros};

/// Lists matching entries whose numbers are below `before`, newest first.
pub(crate) async fn list(
    session: &Session,
    filter: &AuditFilter,
    before: i64,
    limit: u32,
) -> Result<AuditPage, PgError> {
    // One extra row shows whether there is another page.
    const LIST: &str = "\
        SELECT seq, created_at, entry::text FROM oncekey.idempotency_audit
        WHERE seq < $1 AND namespace = $2
            AND ($3 IS NULL OR id = $3)
            AND ($4 IS NULL OR entry #>> '{change,subject,scope}' = $4)
            AND ($5 IS NULL OR entry #>> '{change,subject,key}' = CASE
                WHEN entry #>> '{change,subject,scope_source}' = $7 AND starts_with(entry #>> '{change,subject,scope}', $8)
                THEN $9 ELSE $5 END)
        ORDER BY seq DESC LIMIT $6 + 1";
    let params: &[Param<'_>] = &[
        (&before, Type::INT8),
        (&session.server().namespace().as_str(), Type::TEXT),
        (&filter.id.map(PgId), Type::UUID),
        (&filter.scope, Type::TEXT),
        (&filter.key, Type::TEXT),
        (&i64::from(limit), Type::INT8),
        (&SCOPE_SOURCE, Type::TEXT),
        (&ONCE_SCOPE_PREFIX, Type::TEXT),
        (&filter.key.as_deref().map(key_of_once), Type::TEXT),
    ];
    let decode = |row: &Row| {
        let entry = AuditEntry::decode(row.try_get::<_, PgTimestamp>(1)?.0, row.try_get::<_, &str>(2)?.as_bytes());
        Ok((row.try_get(0)?, entry.ok_or(PgError::Other("invalid audit entry"))?))
    };
    let rows = session.read(LIST, params).await?;
    Cursor::paginate(rows.iter().map(decode), limit).map(|(entries, next)| AuditPage { entries, next })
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
