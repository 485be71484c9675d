//! Appends to, lists and trims the audit log.
//!
//! An entry describes either an operator's change to one record or a manual sweep. Both kinds share
//! the `audit` table, where a sweep has no record `id`. Entries are numbered in order (`seq`), and a
//! page's cursor is the number of its last entry.

use oncekey_core::{Namespace, RecordId, State, Timestamp};
use oncekey_store::{
    AUDIT_RETENTION, AuditChange, AuditEntry, AuditFilter, AuditPage, AuditSubject, Cursor, MAX_AUDIT_ENTRIES,
    Operator, SweepStats,
};
use rusqlite::{Connection, Row, params};

use crate::admin::listing::parse_cursor;
use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::schema::row::micros;
use crate::sql::Statement;

/// See [`oncekey_store::StoreAdmin::log_sweep`].
pub(crate) struct LogSweep {
    pub(crate) namespace: Namespace,
    pub(crate) stats: SweepStats,
    pub(crate) operator: Operator,
}

impl Operation for LogSweep {
    type Output = ();

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        let change = AuditChange::Sweep { deleted: self.stats.deleted, marked_unknown: self.stats.marked_unknown };
        let entry = AuditEntry { at: transaction.now(), operator: self.operator.clone(), change };
        transaction.write(None, |connection| append(connection, &self.namespace, &entry))
    }
}

/// Appends an entry to the log of `namespace`. Call this in the transaction of the change that it describes.
pub(crate) fn append(connection: &Connection, namespace: &Namespace, entry: &AuditEntry) -> Result<(), Error> {
    let AuditEntry { at, operator, change } = entry;
    let Operator { name, via, address, reason, call_id } = operator;
    match change {
        AuditChange::Record { subject, before, after, response_status } => connection
            .prepare_cached(
                "INSERT INTO audit (created_at, action, id, namespace, scope_source, scope, key, route, before, after, \
                 response_status, operator_name, interface, source_address, reason, call_id) \
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16)",
            )?
            .execute(params![
                at.as_micros(),
                if after.is_some() { "resolve" } else { "purge" },
                subject.id.as_bytes(),
                subject.namespace,
                subject.scope_source,
                subject.scope,
                subject.key,
                subject.route,
                before.name(),
                after.map(State::name),
                response_status,
                name,
                via,
                address,
                reason,
                call_id,
            ])?,
        AuditChange::Sweep { deleted, marked_unknown } => connection
            .prepare_cached(
                "INSERT INTO audit (created_at, action, deleted, marked_unknown, \
                 operator_name, interface, source_address, reason, call_id, namespace) \
                 VALUES (?1, 'sweep', ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
            )?
            .execute(params![
                at.as_micros(),
                i64::try_from(*deleted).unwrap_or(i64::MAX),
                i64::try_from(*marked_unknown).unwrap_or(i64::MAX),
                name,
                via,
                address,
                reason,
                call_id,
                namespace.as_str(),
            ])?,
    };
    Ok(())
}

/// Lists matching entries after `cursor`, newest first.
pub(crate) fn list(
    connection: &Connection,
    namespace: &Namespace,
    filter: &AuditFilter,
    cursor: Option<Cursor>,
    limit: u32,
) -> Result<AuditPage, Error> {
    let before = cursor.map_or(Ok(i64::MAX), |cursor| parse_cursor(&cursor))?;
    let mut statement = connection.prepare_cached(if filter.id.is_some() { &LIST_FOR_RECORD } else { &LIST_ALL })?;
    let id = filter.id.as_ref().map(RecordId::as_bytes);
    // One extra row shows whether there is a next page.
    let fetch_limit = i64::from(limit).saturating_add(1);
    let mut rows = statement.query(params![before, id, namespace.as_str(), filter.scope, filter.key, fetch_limit])?;
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut page = AuditPage { entries: Vec::new(), next: None };
    let mut last = None;
    while let Some(row) = rows.next()? {
        if page.entries.len() == limit {
            page.next = last.map(|number: i64| Cursor(number.to_string()));
            break;
        }
        last = Some(row.get(0)?);
        page.entries.push(decode(row)?);
    }
    Ok(page)
}

/// Returns the query for a page of entries whose record ID satisfies `id_condition`.
fn list_sql(id_condition: &str) -> String {
    format!(
        "SELECT seq, created_at, id, namespace, scope_source, scope, key, route, before, after, response_status,
             deleted, marked_unknown, operator_name, interface, source_address, reason, call_id
         FROM audit
         WHERE seq < ?1 AND {id_condition} AND namespace = ?3
             AND (?4 IS NULL OR scope = ?4)
             AND (?5 IS NULL OR key = ?5)
         ORDER BY seq DESC LIMIT ?6"
    )
}

static LIST_ALL: Statement = Statement::new(|| list_sql("?2 IS NULL"));
static LIST_FOR_RECORD: Statement = Statement::new(|| list_sql("id = ?2 AND id IS NOT NULL"));

/// Decodes a row of [`list_sql`].
fn decode(row: &Row<'_>) -> Result<AuditEntry, Error> {
    let state = |column: &str| -> Result<Option<State>, Error> {
        let name: Option<String> = row.get(column)?;
        name.map(|name| name.parse().map_err(|()| Error::Rejected("invalid state in audit entry"))).transpose()
    };
    let count = |column: &str| -> Result<u64, Error> {
        Ok(u64::try_from(row.get::<_, Option<i64>>(column)?.unwrap_or(0)).unwrap_or(0))
    };
    let change = match row.get::<_, Option<[u8; 16]>>("id")? {
        Some(id) => AuditChange::Record {
            subject: AuditSubject {
                id: RecordId::from_bytes(id),
                namespace: row.get("namespace")?,
                scope_source: row.get("scope_source")?,
                scope: row.get("scope")?,
                key: row.get("key")?,
                route: row.get("route")?,
            },
            before: state("before")?.unwrap_or(State::Unknown),
            after: state("after")?,
            response_status: row.get("response_status")?,
        },
        None => AuditChange::Sweep { deleted: count("deleted")?, marked_unknown: count("marked_unknown")? },
    };
    let operator = Operator {
        name: row.get("operator_name")?,
        via: row.get("interface")?,
        address: row.get("source_address")?,
        reason: row.get("reason")?,
        call_id: row.get("call_id")?,
    };
    Ok(AuditEntry { at: Timestamp::from_micros(row.get("created_at")?), operator, change })
}

/// Deletes up to `limit` entries that are too old or exceed the size limit of `namespace`. Returns
/// the number deleted.
pub(crate) fn trim(
    transaction: &mut Transaction<'_>,
    namespace: &Namespace,
    now: Timestamp,
    limit: u32,
) -> Result<u64, Error> {
    // The first SELECT finds entries up to the cutoff time (?1). The second finds those beyond the
    // namespace's newest ?3 entries. That needs a scan, so its LIMIT is 0 unless the range of entry
    // numbers shows that the whole log may exceed the size limit.
    const EXCESS: &str = "WITH oldest AS (
                 SELECT seq, created_at FROM audit ORDER BY seq LIMIT ?2
             ), over_limit AS (
                 SELECT seq FROM audit WHERE namespace = ?4 ORDER BY seq DESC
                 LIMIT iif((SELECT max(seq) FROM audit) - (SELECT min(seq) FROM audit) >= ?3, ?2, 0) OFFSET ?3
             )
             SELECT seq FROM oldest WHERE created_at <= ?1 UNION SELECT seq FROM over_limit LIMIT ?2";
    let cutoff = now.as_micros().saturating_sub(micros(AUDIT_RETENTION));
    let parameters = params![cutoff, limit, MAX_AUDIT_ENTRIES.cast_signed(), namespace.as_str()];
    let excess: Vec<i64> = transaction
        .connection()
        .prepare_cached(EXCESS)?
        .query_map(parameters, |row| row.get(0))?
        .collect::<Result<_, _>>()?;
    for number in &excess {
        transaction.write(None, |connection| {
            Ok(connection.prepare_cached("DELETE FROM audit WHERE seq = ?1")?.execute([number])?)
        })?;
    }
    Ok(excess.len() as u64)
}
