//! Marks expired claims as unknown and deletes expired unknown records. Redis expires completed and
//! failed records by itself.
//!
//! A sweep reads all running claims, whose number depends on the load and not on the size of the store.

use futures_util::future::{join_all, try_join_all};
use oncekey_core::OperationId;
use oncekey_store::{State, SweepStats, Timestamp, change};

use crate::audit_log;
use crate::connection::RedisClient;
use crate::error::Error;
use crate::index_scan::find_due;
use crate::records::update::{Plan, Purpose, Write, update};
use crate::records::{self, Reading};
use crate::scripts::{SWEEP, UNINDEX};

/// See [`oncekey_store::Store::sweep`].
pub(crate) async fn sweep(client: &RedisClient, now: Timestamp, limit: u32) -> Result<SweepStats, Error> {
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    // Expire claims first, so that a very old claim is also deleted in the same sweep.
    let claims = try_join_all(client.keys().buckets().map(|bucket| find_expired_claims(client, bucket, now, limit)));
    let claims: Vec<_> = claims.await?.into_iter().flatten().take(limit).collect();
    let more_claims = claims.len() == limit;
    let marked_unknown = sweep_each(client, claims, mark_unknown).await?;

    let (due, more_due) = find_due(client, "expiring", now, limit).await?;
    let ids: Vec<_> = due.iter().filter_map(|(.., id)| Some(OperationId::from_bytes(*id.first_chunk()?))).collect();
    let mut has_more = more_claims || more_due;
    let deleted = sweep_each(client, records::read_metadata(client, &ids, Some(now)).await?, delete_expired).await?;

    // The script deletes expired leases and totals.
    client
        .run_per_bucket(|bucket| client.script_at(&SWEEP, bucket, Some(now)).arg(if more_claims { "1" } else { "" }))
        .await?;
    has_more |= audit_log::trim(client, now, limit).await? == limit;
    Ok(SweepStats { deleted, marked_unknown, has_more })
}

/// Returns about `limit` entries of a bucket's `running` index that have no valid claim.
async fn find_expired_claims(
    client: &RedisClient,
    bucket: u8,
    now: Timestamp,
    limit: usize,
) -> Result<Vec<Reading>, Error> {
    // A running record that cannot be decoded stays as it is until an operator purges it.
    let needs_sweep = |reading: &Reading| match &reading.found {
        Some(found) if found.running().is_some() => !found.is_live() && found.value.decode().is_ok(),
        _ => true,
    };
    let (mut expired, mut offset) = (Vec::new(), 0);
    while expired.len() < limit {
        let readings = records::read_running(client, bucket, offset, Some(now)).await?;
        let is_last = readings.len() < records::CHUNK_SIZE;
        offset += readings.len();
        expired.extend(readings.into_iter().filter(needs_sweep));
        if is_last {
            break;
        }
    }
    Ok(expired)
}

/// Returns the write that marks a record as unknown, if its claim has expired.
fn mark_unknown(reading: &Reading) -> Option<Write<'static>> {
    let found = reading.found.as_ref()?.metadata().ok()?;
    let unknown = change::on_claim_expiry(&found.record, found.owner_alive, found.live_until())?;
    Some(Write::put(Purpose::Takeover, unknown, None))
}

/// Returns the write that deletes an unknown record, if it has expired.
fn delete_expired(reading: &Reading) -> Option<Write<'static>> {
    let header = reading.found.as_ref()?.value.header().ok()?;
    (header.state == State::Unknown && header.expires? <= reading.now).then(|| Write::delete(Purpose::Takeover))
}

/// Applies the write that `write_for` returns for each record. Returns the number of changed records.
async fn sweep_each(
    client: &RedisClient,
    readings: Vec<Reading>,
    write_for: fn(&Reading) -> Option<Write<'static>>,
) -> Result<u64, Error> {
    let sweep_one = async |reading: Reading| {
        let (id, now) = (reading.id, Some(reading.now));
        let plan = |reading: &Reading| {
            let Some(write) = write_for(reading) else { return Ok(Plan::Return(false)) };
            Ok(Plan::Write(Write { now, ..write }, true))
        };
        let is_changed = update(client, reading, plan).await?;
        if !is_changed {
            // The server may have evicted the record. Every sweep would then find its index entry again.
            client.run(records::with_ids(client.script(&UNINDEX, client.keys().bucket(id)), &[id])).await?;
        }
        Ok(u64::from(is_changed))
    };
    join_all(readings.into_iter().map(sweep_one)).await.into_iter().sum()
}
