//! Exports and imports records for `oncekey copy`.
//!
//! The *copy marker* records that a store is the source or destination of a copy, and can stop it
//! from granting leases (see `oncekey_store::transfer`).

use async_trait::async_trait;
use oncekey_core::{Namespace, RecordId, State};
use oncekey_store::transfer::{
    CopyMarker, ExportPage, ExportedRecord, PAGE_BYTES, PAGE_RECORDS, QueueEntry, StoreTransfer,
};
use oncekey_store::{AuditChange, AuditEntry, AuditSubject, Cursor, RecordSnapshot, StoreError};
use tokio_postgres::Row;
use tokio_postgres::types::{FromSqlOwned, ToSql, Type};

use crate::PostgresStore;
use crate::admin::listing::{RUNNING_IDS, parse_cursor};
use crate::connection::{Param, Session};
use crate::error::PgError;
use crate::queue::{OWNS_REQUEST, decode_request};
use crate::schema::row::{self, PgId, PgTimestamp, RECORD_COLUMNS, micros};
use crate::sql::{IS_NOT_RUNNING, Statement};

#[async_trait]
impl StoreTransfer for PostgresStore {
    async fn namespaces(&self) -> Result<Vec<Namespace>, StoreError> {
        const SELECT: &str = "SELECT ARRAY(SELECT DISTINCT namespace FROM oncekey.idempotency_keys \
            UNION SELECT namespace FROM oncekey.idempotency_audit ORDER BY 1)";
        let names: Vec<String> = read_value(&self.scans, SELECT, &[]).await?;
        let invalid = |_| PgError::Other("a record has an invalid namespace").not_applied();
        names.iter().map(|name| name.parse().map_err(invalid)).collect()
    }

    async fn has_leases(&self) -> Result<bool, StoreError> {
        const SELECT: &str = "SELECT EXISTS (SELECT FROM oncekey.idempotency_nodes \
            WHERE alive_until > coalesce($1, statement_timestamp()))";
        // A heartbeat that began before the copy marker was set can still commit a lease. The table
        // lock waits for it. Otherwise the copy could find no leases and start while a node is active.
        let wait = "DO $$ BEGIN LOCK oncekey.idempotency_nodes IN SHARE MODE; END $$";
        self.scans.read(wait, &[]).await.map_err(PgError::not_applied)?;
        read_value(&self.scans, SELECT, &[(&self.scans.server().clock_override(), Type::TIMESTAMPTZ)]).await
    }

    async fn copy_marker(&self) -> Result<Option<CopyMarker>, StoreError> {
        let marker: Option<String> =
            read_value(&self.scans, "SELECT copy_marker FROM oncekey.oncekey_schema", &[]).await?;
        marker.map(|marker| marker.parse()).transpose()
    }

    async fn set_copy_marker(&self, marker: Option<&CopyMarker>) -> Result<(), StoreError> {
        let marker = marker.map(CopyMarker::to_string);
        let result =
            self.scans.query("UPDATE oncekey.oncekey_schema SET copy_marker = $1", &[(&marker, Type::TEXT)]).await;
        result.map(drop).map_err(PgError::into_write_error)
    }

    async fn export(&self, cursor: Option<Cursor>) -> Result<ExportPage, StoreError> {
        export(&self.scans, cursor).await.map_err(PgError::not_applied)
    }

    async fn import(&self, records: Vec<ExportedRecord>) -> Result<Vec<RecordId>, StoreError> {
        import(&self.scans, &records).await.map_err(PgError::into_write_error)
    }

    async fn import_audit_log(&self, entries: Vec<AuditEntry>) -> Result<(), StoreError> {
        import_audit_log(&self.scans, &entries).await.map_err(PgError::into_write_error)
    }
}

/// Runs a query that returns a single value.
async fn read_value<T: FromSqlOwned>(session: &Session, sql: &str, params: &[Param<'_>]) -> Result<T, StoreError> {
    let value = |rows: Vec<Row>| Ok(rows.first().ok_or(PgError::Other("query returned no rows"))?.try_get(0)?);
    session.read(sql, params).await.and_then(value).map_err(PgError::not_applied)
}

/// Reads up to `$4` records or `$5` bytes of the namespace `$3`, after the claim number `$2`.
///
/// `CASE`, `OFFSET 0` and `LIMIT (SELECT $4)` hide details from the planner so that it uses the
/// indexes. Without table statistics, it would otherwise scan a whole table for each page.
static EXPORT: Statement = Statement::new(|| {
    format!(
        "WITH candidates AS (
             (SELECT * FROM oncekey.idempotency_keys AS k
              WHERE {IS_NOT_RUNNING} AND claim_no > $2 AND CASE WHEN namespace = $3 THEN true END
              ORDER BY claim_no LIMIT (SELECT $4))
             UNION ALL
             SELECT * FROM oncekey.idempotency_keys WHERE id = ANY (ARRAY({running_ids})) AND claim_no > $2 AND namespace = $3
         ), page AS (
             SELECT {RECORD_COLUMNS}, k.response_headers, k.response_body, queue_entry.*,
                 sum(coalesce(octet_length(k.response_body), 0) + coalesce(octet_length(queue_entry.request), 0))
                     OVER (ORDER BY k.claim_no ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes_before
             FROM (SELECT * FROM candidates ORDER BY claim_no LIMIT $4) AS k
                 LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner)
                 LEFT JOIN LATERAL (
                     SELECT request, token AS queue_token, enqueued_at, due_at FROM oncekey.idempotency_queue AS queued
                     WHERE {OWNS_REQUEST} OFFSET 0
                 ) AS queue_entry ON true
         )
         SELECT * FROM page WHERE coalesce(bytes_before, 0) < $5 ORDER BY claim_no",
        running_ids = *RUNNING_IDS
    )
});

async fn export(session: &Session, cursor: Option<Cursor>) -> Result<ExportPage, PgError> {
    let params: [Param<'_>; 5] = [
        (&session.server().clock_override(), Type::TIMESTAMPTZ),
        (&cursor.as_ref().map_or(Ok(0), parse_cursor)?, Type::INT8),
        (&session.server().namespace().as_str(), Type::TEXT),
        (&i64::from(PAGE_RECORDS), Type::INT8),
        (&i64::from(PAGE_BYTES), Type::INT8),
    ];
    let rows = session.read(&EXPORT, &params).await?;
    let last_claim: Option<i64> = rows.last().map(|row| row.try_get(row::column::CLAIM_NO)).transpose()?;
    let records = rows.iter().map(decode).collect::<Result<_, _>>()?;
    Ok(ExportPage { records, next: last_claim.map(|number| Cursor(number.to_string())) })
}

/// Decodes a row of [`EXPORT`].
fn decode(row: &Row) -> Result<ExportedRecord, PgError> {
    let RecordSnapshot { record, response, .. } = row::decode_with_response(row)?;
    let queue_entry = |PgTimestamp(since)| {
        let (token, request) = decode_request(row)?;
        let due = row.try_get::<_, Option<PgTimestamp>>("due_at")?.map(|due| due.0);
        Ok::<_, PgError>(QueueEntry { request, token, since, due })
    };
    let queued = row.try_get::<_, Option<_>>("enqueued_at")?.map(queue_entry).transpose()?;
    Ok(ExportedRecord { record, response, queued })
}

/// Inserts the records that do not exist yet. Returns the IDs of conflicts: records that already exist
/// with a different token or state.
async fn import(session: &Session, records: &[ExportedRecord]) -> Result<Vec<RecordId>, PgError> {
    let mut input = Input::new(records);
    input.add("id", Type::UUID_ARRAY, |row| PgId(row.record.identity.id()));
    input.add("namespace", Type::TEXT_ARRAY, |row| row.record.identity.namespace().as_str());
    input.add("scope_source", Type::TEXT_ARRAY, |row| row.record.identity.scope().source());
    input.add("account_id", Type::TEXT_ARRAY, |row| row.record.identity.scope().value());
    input.add("idempotency_key", Type::TEXT_ARRAY, |row| row.record.identity.key().as_str());
    input.add("status", Type::TEXT_ARRAY, |row| row.record.state.name());
    input.add("token", Type::BYTEA_ARRAY, |row| &row.record.token.as_bytes()[..]);
    input.add("owner", Type::BYTEA_ARRAY, |row| &row.record.owner.as_bytes()[..]);
    input.add("request_hash", Type::BYTEA_ARRAY, |row| &row.record.fingerprint.digest()[..]);
    input.add("recipe", Type::TEXT_ARRAY, |row| row.record.fingerprint.recipe().to_string());
    input.add("route", Type::TEXT_ARRAY, |row| &*row.record.origin.route);
    input.add("method", Type::TEXT_ARRAY, |row| &*row.record.origin.method);
    input.add("path", Type::TEXT_ARRAY, |row| &*row.record.origin.path);
    input.add("claim_ttl_micros", Type::INT8_ARRAY, |row| micros(row.record.lifetimes.run));
    input.add("ttl_micros", Type::INT8_ARRAY, |row| micros(row.record.lifetimes.ttl));
    input.add("unknown_ttl_micros", Type::INT8_ARRAY, |row| micros(row.record.lifetimes.unknown_ttl));
    input.add("created_at", Type::TIMESTAMPTZ_ARRAY, |row| PgTimestamp(row.record.times.created));
    input.add("started_at", Type::TIMESTAMPTZ_ARRAY, |row| PgTimestamp(row.record.times.started));
    input.add("completed_at", Type::TIMESTAMPTZ_ARRAY, |row| row.record.times.ended.map(PgTimestamp));
    input.add("deadline", Type::TIMESTAMPTZ_ARRAY, |row| PgTimestamp(row.record.times.deadline));
    input.add("expires_at", Type::TIMESTAMPTZ_ARRAY, |row| row.record.times.expires.map(PgTimestamp));
    input.add("attempts", Type::INT4_ARRAY, |row| i32::try_from(row.record.attempts).unwrap_or(i32::MAX));
    input.add("replays", Type::INT8_ARRAY, |row| (row.record.replays > 0).then(|| saturate(row.record.replays)));
    input.add("transactional", Type::BOOL_ARRAY, |row| row.record.transactional);
    input.add("cause", Type::TEXT_ARRAY, |row| row.record.cause.map(|cause| cause.to_string()));
    input.add("response_status", Type::INT2_ARRAY, |row| row.record.response_status.map(u16::cast_signed));
    input.add("response_headers", Type::BYTEA_ARRAY, |row| Some(row.response.as_ref()?.encode_head()));
    input.add("response_body", Type::BYTEA_ARRAY, |row| Some(&row.response.as_ref()?.body.stored_bytes()?[..]));
    // The columns up to here belong to `idempotency_keys`. The rest describe the request.
    let columns = input.names.join(", ");
    input.add("request", Type::BYTEA_ARRAY, |row| Some(&row.queued.as_ref()?.request.0[..]));
    input.add("queue_token", Type::BYTEA_ARRAY, |row| Some(&row.queued.as_ref()?.token.as_bytes()[..]));
    input.add("enqueued_at", Type::TIMESTAMPTZ_ARRAY, |row| Some(PgTimestamp(row.queued.as_ref()?.since)));
    input.add("due_at", Type::TIMESTAMPTZ_ARRAY, |row| row.queued.as_ref()?.due.map(PgTimestamp));

    // A request without a due time gets the next `turn` (position in the queue), as in
    // `queue::enqueue`. The last SELECT finds the conflicts among the records that were not inserted.
    let sql = format!(
        ", inserted AS (
             INSERT INTO oncekey.idempotency_keys ({columns}, claim_no)
             SELECT {columns}, nextval('oncekey.idempotency_claims') FROM input
             ON CONFLICT (id) DO NOTHING RETURNING id
         ), added AS (
             SELECT *, hashtextextended(concat_ws(' ', namespace, scope_source, account_id), 0) AS scope FROM input
             WHERE request IS NOT NULL AND (id IN (SELECT id FROM inserted)) IS TRUE
         ), stored_requests AS (
             INSERT INTO oncekey.idempotency_queue (namespace, id, token, request, enqueued_at, scope, due_at, turn)
             SELECT namespace, id, queue_token, request, greatest(enqueued_at, created_at), scope, due_at,
                 CASE WHEN due_at IS NULL THEN nextval('oncekey.idempotency_turns') END
             FROM added WHERE request IS NOT NULL ORDER BY ordinal
             ON CONFLICT (id) DO UPDATE SET token = excluded.token, request = excluded.request,
                 enqueued_at = excluded.enqueued_at, turn = excluded.turn, due_at = excluded.due_at
         )
         SELECT id FROM input WHERE id NOT IN (SELECT id FROM inserted) AND (
             SELECT k.token <> input.token OR k.status <> input.status FROM oncekey.idempotency_keys AS k WHERE k.id = input.id)"
    );
    input.query(session, &sql).await?.iter().map(row::first_id).collect()
}

async fn import_audit_log(session: &Session, entries: &[AuditEntry]) -> Result<(), PgError> {
    let rows: Vec<_> = entries.iter().map(|entry| (entry, ChangeColumns::new(&entry.change))).collect();
    let namespace = session.server().namespace().as_str();
    let mut input = Input::new(&rows);
    input.add("created_at", Type::TIMESTAMPTZ_ARRAY, |(entry, _)| PgTimestamp(entry.at));
    input.add("operator_name", Type::TEXT_ARRAY, |(entry, _)| &entry.operator.name);
    input.add("interface", Type::TEXT_ARRAY, |(entry, _)| &entry.operator.via);
    input.add("source_address", Type::TEXT_ARRAY, |(entry, _)| &entry.operator.address);
    input.add("reason", Type::TEXT_ARRAY, |(entry, _)| &entry.operator.reason);
    input.add("call_id", Type::TEXT_ARRAY, |(entry, _)| &entry.operator.call_id);
    input.add("action", Type::TEXT_ARRAY, |(_, change)| change.action);
    input.add("id", Type::UUID_ARRAY, |(_, change)| Some(PgId(change.subject?.id)));
    input.add("namespace", Type::TEXT_ARRAY, |(_, change)| {
        change.subject.map_or(namespace, |subject| &subject.namespace)
    });
    input.add("scope_source", Type::TEXT_ARRAY, |(_, change)| Some(&change.subject?.scope_source));
    input.add("account_id", Type::TEXT_ARRAY, |(_, change)| Some(&change.subject?.scope));
    input.add("idempotency_key", Type::TEXT_ARRAY, |(_, change)| Some(&change.subject?.key));
    input.add("route", Type::TEXT_ARRAY, |(_, change)| Some(&change.subject?.route));
    input.add("before", Type::TEXT_ARRAY, |(_, change)| change.before.map(State::name));
    input.add("after", Type::TEXT_ARRAY, |(_, change)| change.after.map(State::name));
    input.add("response_status", Type::INT2_ARRAY, |(_, change)| change.response_status.map(u16::cast_signed));
    input.add("deleted", Type::INT8_ARRAY, |(_, change)| change.deleted.map(saturate));
    input.add("marked_unknown", Type::INT8_ARRAY, |(_, change)| change.marked_unknown.map(saturate));
    let columns = input.names.join(", ");
    // Entries with a known time and call ID are skipped, so that a repeated copy adds no duplicates.
    // Sweep entries have no record ID and are not in the index on `id`. They get a separate subquery,
    // so that the lookup for all other entries can use that index.
    let sql = format!(
        "INSERT INTO oncekey.idempotency_audit ({columns}) SELECT {columns} FROM input AS i WHERE CASE WHEN id IS NULL \
            THEN (created_at, call_id) NOT IN (SELECT created_at, call_id FROM oncekey.idempotency_audit WHERE id IS NULL) \
            ELSE (created_at, call_id) NOT IN (SELECT created_at, call_id FROM oncekey.idempotency_audit WHERE id = i.id) \
         END ORDER BY ordinal"
    );
    input.query(session, &sql).await.map(drop)
}

/// The columns that describe an [`AuditChange`].
#[derive(Default)]
struct ChangeColumns<'a> {
    action: &'static str,
    subject: Option<&'a AuditSubject>,
    before: Option<State>,
    after: Option<State>,
    response_status: Option<u16>,
    deleted: Option<u64>,
    marked_unknown: Option<u64>,
}

impl<'a> ChangeColumns<'a> {
    fn new(change: &'a AuditChange) -> Self {
        match *change {
            AuditChange::Record { ref subject, before, after, response_status } => {
                let action = if after.is_some() { "resolve" } else { "purge" };
                Self { action, subject: Some(subject), before: Some(before), after, response_status, ..Self::default() }
            }
            AuditChange::Sweep { deleted, marked_unknown } => Self {
                action: "sweep",
                deleted: Some(deleted),
                marked_unknown: Some(marked_unknown),
                ..Self::default()
            },
        }
    }
}

fn saturate(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

/// Passes rows to a statement as one array per column.
struct Input<'a, R> {
    rows: &'a [R],
    names: Vec<&'static str>,
    arrays: Vec<(Box<dyn ToSql + Send + Sync + 'a>, Type)>,
}

impl<'a, R: Sync> Input<'a, R> {
    fn new(rows: &'a [R]) -> Self {
        Self { rows, names: Vec::new(), arrays: Vec::new() }
    }

    /// Adds the column `name`, whose value in each row is computed by `value`.
    fn add<T: ToSql + Send + Sync + 'a>(&mut self, name: &'static str, array_type: Type, value: impl Fn(&'a R) -> T) {
        self.names.push(name);
        self.arrays.push((Box::new(self.rows.iter().map(value).collect::<Vec<_>>()), array_type));
    }

    /// Runs `sql` after `WITH input AS (...)`. The extra column `ordinal` numbers the rows.
    async fn query(&self, session: &Session, sql: &str) -> Result<Vec<Row>, PgError> {
        let arrays = (1..=self.arrays.len()).map(|number| format!("${number}")).collect::<Vec<_>>().join(", ");
        let names = self.names.join(", ");
        let sql = format!("WITH input ({names}, ordinal) AS (SELECT * FROM unnest({arrays}) WITH ORDINALITY) {sql}");
        let params: Vec<Param<'_>> = self.arrays.iter().map(|(array, kind)| (&**array as _, kind.clone())).collect();
        session.query(&sql, &params).await
    }
}
