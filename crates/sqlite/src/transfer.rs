//! Exports and imports records for `oncekey copy`.
//!
//! Each record travels with its response and its queued request. An import skips records and audit
//! entries that are already present, so an interrupted copy can be repeated. A record that is present
//! with another token or state is left unchanged and reported as a conflict.

use std::sync::Arc;

use async_trait::async_trait;
use oncekey_core::{Namespace, RecordId, State, Timestamp, Token};
use oncekey_store::transfer::{
    CopyMarker, ExportPage, ExportedRecord, PAGE_BYTES, PAGE_RECORDS, QueueEntry, StoreTransfer,
};
use oncekey_store::{AuditChange, AuditEntry, Cursor, QueuedRequest, StoreError};
use rusqlite::{Connection, OptionalExtension, Row, params};

use crate::admin::audit_log;
use crate::admin::listing::parse_cursor;
use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::records::claims;
use crate::records::outcomes::{body_size, write_response};
use crate::schema::row::{self, COLUMN_COUNT, RECORD_COLUMNS};
use crate::sql::Statement;
use crate::{SqliteStore, queue};

#[async_trait]
impl StoreTransfer for SqliteStore {
    async fn namespaces(&self) -> Result<Vec<Namespace>, StoreError> {
        self.scans.run(namespaces).await
    }

    async fn has_leases(&self) -> Result<bool, StoreError> {
        let select = "SELECT EXISTS (SELECT 1 FROM nodes WHERE alive_until > ?1)";
        let now = self.clock.now().as_micros();
        self.scans.run(move |connection| Ok(connection.query_row(select, [now], |row| row.get(0))?)).await
    }

    async fn copy_marker(&self) -> Result<Option<CopyMarker>, StoreError> {
        self.scans.run(read_marker).await?.map(|marker| marker.parse()).transpose()
    }

    async fn set_copy_marker(&self, marker: Option<&CopyMarker>) -> Result<(), StoreError> {
        self.writer.run(SetMarker(marker.map(CopyMarker::to_string))).await
    }

    async fn export(&self, cursor: Option<Cursor>) -> Result<ExportPage, StoreError> {
        let namespace = self.options.namespace.clone();
        self.scans.run(move |connection| export(connection, &namespace, cursor.as_ref())).await
    }

    async fn import(&self, records: Vec<ExportedRecord>) -> Result<Vec<RecordId>, StoreError> {
        self.writer.run(Import(records)).await
    }

    async fn import_audit_log(&self, entries: Vec<AuditEntry>) -> Result<(), StoreError> {
        self.writer.run(ImportAuditLog { namespace: self.options.namespace.clone(), entries }).await
    }
}

fn namespaces(connection: &Connection) -> Result<Vec<Namespace>, Error> {
    let mut select =
        connection.prepare("SELECT namespace FROM records UNION SELECT namespace FROM audit ORDER BY 1")?;
    let names = select.query_map([], |row| row.get::<_, String>(0))?;
    names.map(|name| name?.parse().map_err(|_| Error::Rejected("a record has an invalid namespace"))).collect()
}

/// Reads the copy marker, which records that the store is the source or destination of a copy.
pub(crate) fn read_marker(connection: &Connection) -> Result<Option<String>, Error> {
    Ok(connection.prepare_cached("SELECT marker FROM copy_marker")?.query_row([], |row| row.get(0))?)
}

struct SetMarker(Option<String>);

impl Operation for SetMarker {
    type Output = ();

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        let update = "UPDATE copy_marker SET marker = ?1";
        transaction.write(None, |connection| Ok(connection.execute(update, [&self.0]).map(drop)?))
    }
}

fn export(connection: &Connection, namespace: &Namespace, cursor: Option<&Cursor>) -> Result<ExportPage, Error> {
    static SELECT: Statement = Statement::new(|| {
        format!(
            "SELECT {RECORD_COLUMNS}, head, body
             FROM records NOT INDEXED LEFT JOIN nodes USING (owner) LEFT JOIN responses USING (seq)
             WHERE records.seq > ?1 AND namespace = ?2 ORDER BY records.seq"
        )
    });
    let mut select = connection.prepare_cached(&SELECT)?;
    let mut rows = select.query(params![cursor.map_or(Ok(0), parse_cursor)?, namespace.as_str()])?;
    let mut page = ExportPage::default();
    let mut bytes = 0;
    while let Some(row) = rows.next()? {
        let stored = row::decode(row)?;
        let response = row::decode_response(row, COLUMN_COUNT, &stored.record)?.map(Arc::new);
        let queued = match stored.record.state {
            State::Processing | State::Unknown => read_queue_entry(connection, stored.record.identity.id())?,
            State::Completed | State::Failed => None,
        };
        bytes += response.as_deref().map_or(0, body_size) + queued.as_ref().map_or(0, |entry| entry.request.0.len());
        page.records.push(ExportedRecord { record: stored.record, response, queued });
        if page.records.len() == usize::from(PAGE_RECORDS) || bytes >= PAGE_BYTES as usize {
            page.next = Some(Cursor(stored.seq.to_string()));
            break;
        }
    }
    Ok(page)
}

fn read_queue_entry(connection: &Connection, id: RecordId) -> Result<Option<QueueEntry>, Error> {
    let select =
        "SELECT request, token, enqueued_at, not_before FROM queue JOIN queued_requests USING (seq) WHERE id = ?1";
    let decode = |row: &Row<'_>| {
        Ok(QueueEntry {
            request: QueuedRequest(row.get::<_, Vec<u8>>(0)?.into()),
            token: Token::from_bytes(row.get(1)?),
            since: Timestamp::from_micros(row.get(2)?),
            due: row.get::<_, Option<i64>>(3)?.map(Timestamp::from_micros),
        })
    };
    Ok(connection.prepare_cached(select)?.query_row([id.as_bytes()], decode).optional()?)
}

struct Import(Vec<ExportedRecord>);

impl Operation for Import {
    type Output = Vec<RecordId>;

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<Vec<RecordId>, Error> {
        transaction.write(None, |connection| {
            let mut compare =
                connection.prepare_cached("SELECT token = ?2 AND state = ?3 FROM records WHERE id = ?1")?;
            let mut conflicts = Vec::new();
            for exported @ ExportedRecord { record, .. } in &self.0 {
                let id = record.identity.id();
                let version = params![id.as_bytes(), record.token.as_bytes(), record.state.name()];
                match compare.query_row(version, |row| row.get(0)).optional()? {
                    Some(true) => {}
                    Some(false) => conflicts.push(id),
                    None => insert(connection, exported)?,
                }
            }
            Ok(conflicts)
        })
    }
}

fn insert(connection: &Connection, exported: &ExportedRecord) -> Result<(), Error> {
    let identity = &exported.record.identity;
    claims::insert_record(connection, identity.id(), None, &exported.record)?;
    write_response(connection, connection.last_insert_rowid(), exported.response.as_deref())?;
    if let Some(entry) = &exported.queued {
        queue::enqueue(connection, identity, entry.token, entry.since, &entry.request)?;
        if let Some(due) = entry.due {
            queue::defer(connection, identity.id(), due)?;
        }
    }
    Ok(())
}

struct ImportAuditLog {
    namespace: Namespace,
    entries: Vec<AuditEntry>,
}

impl Operation for ImportAuditLog {
    type Output = ();

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<(), Error> {
        transaction.write(None, |connection| {
            for entry in &self.entries {
                // Check whether an earlier copy imported the entry. A sweep entry has a NULL `id`,
                // which only `IS` matches. Record entries use `=`, because SQLite cannot otherwise
                // use the index on `id`, which omits NULLs.
                let (select, id) = match &entry.change {
                    AuditChange::Record { subject, .. } => (
                        "SELECT 1 FROM audit WHERE id = ?1 AND created_at = ?2 AND call_id = ?3",
                        Some(subject.id.as_bytes()),
                    ),
                    AuditChange::Sweep { .. } => {
                        ("SELECT 1 FROM audit WHERE id IS ?1 AND created_at = ?2 AND call_id = ?3", None)
                    }
                };
                if !connection.prepare_cached(select)?.exists(params![
                    id,
                    entry.at.as_micros(),
                    entry.operator.call_id
                ])? {
                    audit_log::append(connection, &self.namespace, entry)?;
                }
            }
            Ok(())
        })
    }
}
