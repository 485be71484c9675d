//! Store gauges, summed over all buckets.
//!
//! A bucket is a partition of the store (see `keys.rs`). Completed and failed records are counted
//! in running totals (see `scripts/bucket.lua`), and all others by the size of their index. A claim that
//! is no longer valid counts as `unknown` even before a sweep.

use futures_util::future::try_join_all;
use oncekey_store::{Counting, Gauges, Stats};

use crate::connection::RedisClient;
use crate::connection::value::Value;
use crate::error::Error;
use crate::records;
use crate::scripts::GAUGES;

/// Bounded counts check about this many of the oldest running claims, which bounds their cost. Any others count
/// as `processing`.
const CHECKED_CLAIMS: usize = 4096;

/// The approximate memory that Redis needs for a record in addition to its value.
const BYTES_PER_KEY: u64 = 170;

/// See [`oncekey_store::Store::stats`].
pub(crate) async fn read(client: &RedisClient, counting: Counting) -> Result<Gauges, Error> {
    let claims = if counting == Counting::Exact { usize::MAX } else { CHECKED_CLAIMS };
    let claims_per_bucket = claims / client.keys().buckets().len();
    let buckets = client.keys().buckets().map(|bucket| read_bucket(client, bucket, claims_per_bucket));
    let mut total = Gauges::default();
    for gauges in try_join_all(buckets).await? {
        for (state, count) in gauges.stats.records {
            *total.stats.records.entry(state).or_default() += count;
        }
        total.stats.bytes += gauges.stats.bytes;
        total.oldest_processing = total.oldest_processing.max(gauges.oldest_processing);
        total.oldest_expired = total.oldest_expired.max(gauges.oldest_expired);
    }
    Ok(total)
}

async fn read_bucket(client: &RedisClient, bucket: u8, claim_limit: usize) -> Result<Gauges, Error> {
    // `scripts/gauges.lua` describes the elements of the reply.
    let [now, running, unknown, completed, failed, bytes, earliest_expiry] =
        client.run(client.script(&GAUGES, bucket)).await?.into_array()?;
    let (now, running) = (now.time()?, running.count()?);
    let mut gauges = Gauges::default();
    if earliest_expiry != Value::Nil && earliest_expiry.score()? <= now {
        gauges.oldest_expired = Some(now.since(earliest_expiry.score()?));
    }

    // The `running` index also holds claims that have expired but have not been swept yet.
    let mut checked = 0;
    let mut expired = 0;
    while checked < claim_limit && (checked as u64) < running {
        let readings = records::read_running(client, bucket, checked, None).await?;
        if readings.is_empty() {
            break;
        }
        checked += readings.len();
        for found in readings.iter().filter_map(|reading| reading.found.as_ref()) {
            let Some(header) = found.running() else { continue };
            if found.is_live() {
                gauges.oldest_processing = gauges.oldest_processing.max(Some(found.now.since(header.started)));
            } else {
                // Claims may have been added since `running` was counted.
                expired = running.min(expired + 1);
            }
        }
    }

    let counts = [running - expired, completed.count()?, failed.count()?, unknown.count()? + expired];
    gauges.stats = Stats::new(counts, bytes.count()? + BYTES_PER_KEY * counts.iter().sum::<u64>());
    Ok(gauges)
}
