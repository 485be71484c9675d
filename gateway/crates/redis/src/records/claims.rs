//! Creates claims.
//!
//! `scripts/claim.lua` inserts a new record or returns the existing one, which decides almost every
//! claim in one call. Replacing a record takes a second call.

use oncekey_store::change::{self, ClaimChange};
use oncekey_store::{ClaimRequest, ClaimResult, StoreError, Timestamp};
use tokio::time::Instant;

use crate::connection::RedisClient;
use crate::connection::value::Value;
use crate::error::Error;
use crate::records::batch::Batcher;
use crate::records::update::{MAX_ATTEMPTS, Plan, Purpose, Write, update};
use crate::records::{self, Reading};
use crate::schema::record;

/// See [`oncekey_store::Store::claim`].
pub(crate) async fn claim(
    client: &RedisClient,
    batcher: &Batcher,
    claim: &ClaimRequest,
) -> Result<ClaimResult, StoreError> {
    let id = claim.identity.id();
    // The script replaces this placeholder with its own time.
    let ClaimChange::Put(record) = change::on_claim(None, claim, Timestamp::from_micros(0)) else {
        unreachable!("only an existing record can prevent a claim")
    };
    let deadline = Instant::now() + client.options().timeout;
    let mut is_alone = false;
    // The script returns a number if it inserted the record, and otherwise the existing record.
    // Another round is needed after a refusal, or if the existing record is deleted before it can be replaced.
    for _ in 0..MAX_ATTEMPTS {
        let arguments = [id.as_bytes().to_vec(), record::encode_new(&record)];
        let reply = if is_alone {
            Box::pin(batcher.run_alone(id, arguments, deadline)).await
        } else {
            batcher.run(id, arguments).await
        };
        let reading = match reply {
            Ok((now, Value::Number(_))) => return Ok(ClaimResult::Granted { attempt: record.attempts, now }),
            Ok((now, snapshot)) => Reading::parse(id, now, snapshot)?,
            // A server that is full or refuses writes fails the whole batch, but it can still serve existing records.
            Err(error) if error.is_refusal() || error.code() == Some("OOM") => {
                let Some(reading) = Box::pin(read_after_refusal(client, claim, error, is_alone)).await? else {
                    is_alone = true;
                    continue;
                };
                reading
            }
            Err(error) => return Err(error.into()),
        };
        // Boxing the less common steps keeps this future small.
        if let Some(result) = Box::pin(apply(client, reading, claim)).await? {
            return Ok(result);
        }
    }
    Err(Error::Contended.into())
}

/// Reads the existing record after the server has refused a claim with `error`.
///
/// Returns `None` if the claim should be sent again outside a batch, which `was_alone` says has already happened.
/// Returns `error` if there is nothing else to try.
async fn read_after_refusal(
    client: &RedisClient,
    claim: &ClaimRequest,
    error: Error,
    was_alone: bool,
) -> Result<Option<Reading>, Error> {
    let reading = records::read(client, claim.identity.id()).await.ok();
    if let Some(reading) = reading.filter(|reading| reading.found.is_some()) {
        // Leave an unreplicated claim to the caller's retry. Rewriting each one here would flood the queue for WAIT,
        // and delay the cleanup of abandoned claims.
        let is_unreplicated = matches!(error, Error::NotReplicated { .. }) && is_written(&reading, claim);
        return if is_unreplicated { Err(error) } else { Ok(Some(reading)) };
    }
    // Let a new claim wait for a failover by itself. In a batch, it would hold up replays.
    let may_wait_alone = !was_alone && error.is_refusal() && error.code().is_some();
    if may_wait_alone { Ok(None) } else { Err(error) }
}

/// Returns whether the record that was read holds this claim.
fn is_written(reading: &Reading, claim: &ClaimRequest) -> bool {
    let header = reading.found.as_ref().and_then(|found| found.value.header().ok());
    header.is_some_and(|header| header.token == claim.token)
}

/// Applies a claim to a record that has been read with its response. Returns `None` if the record is missing.
///
/// Only `scripts/claim.lua` may insert a record. A claim can reach Redis after its owner has given up on it. The
/// owner recognizes such a record by its creation time, which must be the time of arrival (protocol rule D2).
async fn apply(client: &RedisClient, reading: Reading, claim: &ClaimRequest) -> Result<Option<ClaimResult>, Error> {
    let is_written = is_written(&reading, claim);
    let result = update(client, reading, |reading| plan(client, reading, claim)).await;
    // An error must not suggest that nothing was written if the record already has this claim.
    result.map_err(|error| if is_written { error.into_ambiguous() } else { error })
}

/// Decides how a claim changes the record. The plan's result is as described for [`apply`].
fn plan<'a>(
    client: &RedisClient,
    reading: &Reading,
    claim: &'a ClaimRequest,
) -> Result<Plan<'a, Option<ClaimResult>>, Error> {
    let now = reading.now;
    let granted = |attempt| Some(ClaimResult::Granted { attempt, now });
    let Some(found) = &reading.found else { return Ok(Plan::Return(None)) };
    let existing = found.snapshot()?;
    Ok(match change::on_claim(Some((&existing.record, existing.owner_alive)), claim, now) {
        ClaimChange::Put(record) => {
            let result = granted(record.attempts);
            Plan::Write(Write::put(Purpose::Claim, record, None), result)
        }
        // The earlier write may not have reached the replicas. WAIT covers only the writes of its own
        // connection, so write the record again.
        ClaimChange::AlreadyGranted { attempt } if client.options().wait_replicas > 0 => {
            Plan::Write(Write::put(Purpose::Rewrite, existing.record, None), granted(attempt))
        }
        ClaimChange::AlreadyGranted { attempt } => Plan::Return(granted(attempt)),
        ClaimChange::Exists => Plan::Return(Some(ClaimResult::Exists(Box::new(existing)))),
    })
}
