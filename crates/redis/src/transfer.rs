//! Exports and imports records for `oncekey copy`.

use async_trait::async_trait;
use futures_util::future::{join_all, try_join_all};
use oncekey_core::{Namespace, RecordId};
use oncekey_store::transfer::{
    CopyMarker, ExportPage, ExportedRecord, PAGE_BYTES, PAGE_RECORDS, QueueEntry, StoreTransfer,
};
use oncekey_store::{AuditEntry, Cursor, StoreError};

use crate::admin::audit_log;
use crate::connection::value::Value;
use crate::connection::{Call, RedisClient};
use crate::error::Error;
use crate::records::scan::Scan;
use crate::records::update::{Plan, Purpose, Write, update};
use crate::records::{self, Reading};
use crate::schema::keys::SHARED_BUCKET;
use crate::schema::record::{Payload, QueueTicket};
use crate::scripts::{HAS_LEASES, SET_COPY_MARKER};
use crate::{RedisStore, schema};

/// The key that marks this store as the source or destination of a copy.
const MARKER_KEY: &str = "copy";

#[async_trait]
impl StoreTransfer for RedisStore {
    async fn namespaces(&self) -> Result<Vec<Namespace>, StoreError> {
        Ok(schema::namespaces(&self.client).await?)
    }

    async fn has_leases(&self) -> Result<bool, StoreError> {
        for namespace in self.namespaces().await? {
            // A successful heartbeat writes to every bucket, so one bucket is enough.
            let keys = self.client.keys().with_namespace(namespace);
            // Empty unless a test overrides the clock.
            let now = self.client.options().clock.as_ref().map(|clock| clock.now().as_micros().to_be_bytes());
            let arguments = [now.as_slice().as_flattened()];
            let call = Call::script(&HAS_LEASES, SHARED_BUCKET, keys.for_script(SHARED_BUCKET).each_ref(), arguments);
            if self.client.run(call).await?.count()? > 0 {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn copy_marker(&self) -> Result<Option<CopyMarker>, StoreError> {
        let command = redis::cmd("GET").arg(self.client.keys().shared(MARKER_KEY)).to_owned();
        match self.client.run(Call::plain(SHARED_BUCKET, command)).await? {
            Value::Nil => Ok(None),
            marker => marker.text()?.parse().map(Some),
        }
    }

    async fn set_copy_marker(&self, marker: Option<&CopyMarker>) -> Result<(), StoreError> {
        let marker = marker.map(CopyMarker::to_string).unwrap_or_default();
        let call =
            Call::script(&SET_COPY_MARKER, SHARED_BUCKET, [self.client.keys().shared(MARKER_KEY)], ["", &marker]);
        Ok(self.client.run(Call { wait_for_replicas: true, ..call }).await.map(drop)?)
    }

    async fn export(&self, cursor: Option<Cursor>) -> Result<ExportPage, StoreError> {
        Ok(export(&self.client, cursor.as_ref()).await?)
    }

    async fn import(&self, records: Vec<ExportedRecord>) -> Result<Vec<RecordId>, StoreError> {
        let results = join_all(records.iter().map(|exported| import(&self.client, exported))).await;
        let mut conflicts = Vec::new();
        for (exported, is_stored) in records.iter().zip(results) {
            if !is_stored? {
                conflicts.push(exported.record.identity.id());
            }
        }
        Ok(conflicts)
    }

    async fn import_audit_log(&self, entries: Vec<AuditEntry>) -> Result<(), StoreError> {
        let calls: Vec<_> = entries.iter().map(|entry| audit_log::import_call(&self.client, entry)).collect();
        Ok(self.client.run_all(calls).await.into_iter().try_for_each(|reply| reply.map(drop))?)
    }
}

/// Returns the next page of records. IDs that do not fit are saved in the cursor.
async fn export(client: &RedisClient, cursor: Option<&Cursor>) -> Result<ExportPage, Error> {
    let (mut scan, mut ids) = Scan::resume(client, cursor).await?;
    while ids.is_empty() && !scan.is_finished() {
        // A step can return a few more keys than requested.
        ids = scan.step(client, usize::from(PAGE_RECORDS) * 9 / 10).await?;
    }
    let keys = client.keys();
    let strlen_call = |id: &RecordId| Call::plain(keys.bucket(*id), redis::cmd("STRLEN")).arg(keys.record(*id));
    let calls: Vec<_> = ids.iter().take(PAGE_RECORDS.into()).map(strlen_call).collect();
    let mut page_len = 0;
    let mut page_bytes = 0;
    for length in client.run_all(calls).await {
        if page_bytes >= u64::from(PAGE_BYTES) {
            break;
        }
        page_len += 1;
        page_bytes += length?.count()?;
    }
    let (page, pending) = ids.split_at(page_len);
    let records = try_join_all(page.iter().map(|id| export_record(client, *id))).await?;
    Ok(ExportPage { records: records.into_iter().flatten().collect(), next: scan.suspend(client, pending).await? })
}

/// Returns `None` if the record has expired since the scan found it.
async fn export_record(client: &RedisClient, id: RecordId) -> Result<Option<ExportedRecord>, Error> {
    let Some(value) = records::read_value(client, id).await? else { return Ok(None) };
    let (record, _) = value.decode()?;
    let mut queued = None;
    if let Some((ticket, request)) = value.request()? {
        let bucket = client.keys().bucket(id);
        // The `later` index holds reserved and rescheduled operations, scored by their due time.
        let call = Call::plain(bucket, redis::cmd("ZSCORE")).arg(client.keys().index(bucket, "later"));
        let due = match client.run(call.arg(ticket.member(&record.identity))).await? {
            Value::Nil => None,
            score => Some(score.score()?),
        };
        queued = Some(QueueEntry { request, token: ticket.token, since: ticket.since, due });
    }
    Ok(Some(ExportedRecord { record, response: value.response()?, queued }))
}

/// Inserts a record unless it exists. Returns `false` if the existing one has another token or state.
async fn import(client: &RedisClient, exported: &ExportedRecord) -> Result<bool, Error> {
    let ExportedRecord { record, response, queued, .. } = exported;
    let (payload, due) = match (response, queued) {
        (Some(response), _) => (Payload::Response(response), None),
        (None, Some(entry)) => {
            (Payload::Request(QueueTicket { token: entry.token, since: entry.since }, &entry.request), entry.due)
        }
        (None, None) => (Payload::None, None),
    };
    // Most records are new, so skip the read. The script returns the record if it does exist.
    let missing = Reading { id: record.identity.id(), now: record.times.started, found: None };
    update(client, missing, |reading| {
        if let Some(found) = &reading.found {
            let header = found.value.header();
            let is_stored = header.is_ok_and(|header| header.token == record.token && header.state == record.state);
            return Ok(Plan::Return(is_stored));
        }
        let write = Write { due, ..Write::put(Purpose::Import, record.clone(), payload) };
        let is_stored = true;
        Ok(Plan::Write(write, is_stored))
    })
    .await
}
