//! Appends to, lists and trims the audit log.

use oncekey_core::{Namespace, OperationId};
use oncekey_store::{AUDIT_RETENTION, AuditEntry, AuditFilter, AuditPage, Cursor, MAX_AUDIT_ENTRIES, Timestamp};
use rusqlite::{Connection, Row, params};

use crate::error::Error;
use crate::row::micros;

/// Appends an entry to the log of `namespace`. Call this in the transaction of the change that it describes.
pub(crate) fn append(connection: &Connection, namespace: &Namespace, entry: &AuditEntry) -> Result<(), Error> {
    let id = entry.subject().map(|subject| subject.id.as_bytes());
    connection
        .prepare_cached("INSERT INTO audit (created_at, namespace, id, entry) VALUES (?1, ?2, ?3, ?4)")?
        .execute(params![entry.at.as_micros(), namespace.as_str(), id, entry.encode()])?;
    Ok(())
}

/// Lists matching entries whose numbers are below `before`, newest first.
pub(crate) fn list(
    connection: &Connection,
    namespace: &Namespace,
    filter: &AuditFilter,
    before: i64,
    limit: u32,
) -> Result<AuditPage, Error> {
    // SQLite can use the index on `id` only if the condition has no alternative.
    let has_id = if filter.id.is_some() { "id = ?2" } else { "?2 IS NULL" };
    let mut select = connection.prepare_cached(&format!(
        "SELECT seq, created_at, entry FROM audit
         WHERE seq < ?1 AND {has_id} AND namespace = ?3
             AND (?4 IS NULL OR entry ->> '$.change.subject.scope' = ?4)
             AND (?5 IS NULL OR entry ->> '$.change.subject.key' = ?5)
         ORDER BY seq DESC"
    ))?;
    let decode = |row: &Row<'_>| {
        let entry = AuditEntry::decode(Timestamp::from_micros(row.get(1)?), row.get::<_, String>(2)?.as_bytes());
        Ok::<_, Error>((row.get(0)?, entry.ok_or(Error::Rejected("invalid audit entry"))?))
    };
    let id = filter.id.as_ref().map(OperationId::as_bytes);
    let rows = select.query_and_then(params![before, id, namespace.as_str(), filter.scope, filter.key], decode)?;
    Cursor::paginate(rows, limit).map(|(entries, next)| AuditPage { entries, next })
}

/// Deletes up to `limit` entries that are too old or exceed the size limit of `namespace`. Returns
/// the number deleted.
pub(crate) fn trim(connection: &Connection, namespace: &Namespace, now: Timestamp, limit: u32) -> Result<usize, Error> {
    // The first SELECT finds entries up to the cutoff time (?1). The second finds those beyond the
    // namespace's newest ?3 entries. That needs a scan, so its LIMIT is 0 unless the range of entry
    // numbers shows that the whole log may exceed the size limit.
    const TRIM: &str = "WITH oldest AS (
                 SELECT seq, created_at FROM audit ORDER BY seq LIMIT ?2
             ), over_limit AS (
                 SELECT seq FROM audit WHERE namespace = ?4 ORDER BY seq DESC
                 LIMIT iif((SELECT max(seq) FROM audit) - (SELECT min(seq) FROM audit) >= ?3, ?2, 0) OFFSET ?3
             )
             DELETE FROM audit
             WHERE seq IN (SELECT seq FROM oldest WHERE created_at <= ?1 UNION SELECT seq FROM over_limit LIMIT ?2)";
    let cutoff = now.as_micros().saturating_sub(micros(AUDIT_RETENTION));
    let parameters = params![cutoff, limit, MAX_AUDIT_ENTRIES.cast_signed(), namespace.as_str()];
    Ok(connection.prepare_cached(TRIM)?.execute(parameters)?)
}
