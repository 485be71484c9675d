//! Creates claims. A queued operation is a claim without an owner.
//!
//! `scripts/claim.lua` inserts a new record or returns the existing one, which decides almost every
//! claim in one call. Replacing a record takes a second call.

use oncekey_core::{State, Timestamp};
use oncekey_store::change::{self, ClaimChange};
use oncekey_store::{Claim, ClaimResult, StoreError};

use crate::connection::RedisClient;
use crate::connection::value::Value;
use crate::error::Error;
use crate::records::batch::Batcher;
use crate::records::update::{MAX_ATTEMPTS, Plan, Purpose, Write, keep_request, update};
use crate::records::{self, Reading, StoredRecord};
use crate::schema::record::{self, Payload, QueueTicket};

/// See [`oncekey_store::Store::claim`].
pub(crate) async fn claim(client: &RedisClient, batcher: &Batcher, claim: &Claim) -> Result<ClaimResult, StoreError> {
    let id = claim.identity.id();
    // The script replaces this placeholder with its own time.
    let record = match change::on_claim(None, claim, Timestamp::from_micros(0)) {
        ClaimChange::Put(record) if is_inserted_by_script(claim) => record,
        // Boxing the less common steps keeps this future small.
        _ => return Box::pin(read_and_claim(client, claim)).await,
    };
    // The script returns a number if it inserted the record, and otherwise the existing record.
    // Another round is needed only if the existing record is deleted before it can be replaced.
    for _ in 0..MAX_ATTEMPTS {
        let reading = match batcher.run(id, [id.as_bytes().to_vec(), record::encode_new(&record)]).await {
            Ok((now, Value::Number(_))) => return Ok(ClaimResult::Granted { attempt: record.attempts, now }),
            Ok((now, snapshot)) => Reading::parse(id, now, snapshot)?,
            // A full server rejects the whole batch, but it can still serve existing records.
            Err(error) if error.code() == Some("OOM") => {
                let reading = Box::pin(records::read(client, id)).await?;
                if reading.found.is_none() {
                    return Err(error.into());
                }
                reading
            }
            Err(error) => return Err(error.into()),
        };
        if let Some(result) = Box::pin(apply(client, reading, claim)).await? {
            return Ok(result);
        }
    }
    Err(Error::Contended.into())
}

/// Returns whether only `scripts/claim.lua` may insert this claim's record.
///
/// A claim can reach Redis after its owner has given up on it. The owner recognizes such a record by its
/// creation time, which must therefore be the time of arrival (protocol rule D2). Only that script
/// ensures this. An enqueue is never undone, so it can use the time of an earlier read.
fn is_inserted_by_script(claim: &Claim) -> bool {
    claim.request.is_none()
}

/// Handles enqueues, and claims whose record must exist.
async fn read_and_claim(client: &RedisClient, claim: &Claim) -> Result<ClaimResult, StoreError> {
    let reading = records::read(client, claim.identity.id()).await?;
    apply(client, reading, claim).await?.ok_or_else(StoreError::record_missing)
}

/// Applies a claim to a record that has been read with its response. Returns `None` if the record is
/// missing and may not be inserted here.
async fn apply(client: &RedisClient, reading: Reading, claim: &Claim) -> Result<Option<ClaimResult>, Error> {
    let header = reading.found.as_ref().and_then(|found| found.value.header().ok());
    let is_written = header.is_some_and(|header| header.token == claim.token);
    let result = update(client, reading, |reading| plan(client, reading, claim)).await;
    // An error must not suggest that nothing was written if the record already has this claim.
    result.map_err(|error| if is_written { error.into_ambiguous() } else { error })
}

/// Decides how a claim changes the record. The plan's result is as described for [`apply`].
fn plan<'a>(client: &RedisClient, reading: &Reading, claim: &'a Claim) -> Result<Plan<'a, Option<ClaimResult>>, Error> {
    let now = reading.now;
    let granted = |attempt| Some(ClaimResult::Granted { attempt, now });
    let found = reading.found.as_ref();
    let existing = found.map(StoredRecord::snapshot).transpose()?;
    let change = change::on_claim(existing.as_ref().map(|found| (&found.record, found.owner_alive)), claim, now);
    Ok(match (change, existing) {
        (ClaimChange::Put(_), None) if is_inserted_by_script(claim) => Plan::Return(None),
        (ClaimChange::Put(record), _) => {
            let is_retry = claim.replaces.is_some_and(|expected| !expected.expired);
            let payload = match (&claim.request, found) {
                (Some(request), _) => Payload::Request(QueueTicket { token: claim.token, since: now }, request),
                // Another attempt still needs the queued request, but a new operation does not.
                (None, Some(found)) if is_retry => keep_request(found),
                (None, _) => Payload::None,
            };
            let result = granted(record.attempts);
            Plan::Write(Write::put(Purpose::Claim, record, payload), result)
        }
        // The earlier write may not have reached the replicas. WAIT covers only the writes of its own
        // connection, so write the record again.
        (ClaimChange::AlreadyGranted { attempt }, Some(existing)) if client.options().wait_replicas > 0 => {
            Plan::Write(Write::put(Purpose::Rewrite, existing.record, Payload::Unchanged), granted(attempt))
        }
        (ClaimChange::AlreadyGranted { attempt }, _) => Plan::Return(granted(attempt)),
        (ClaimChange::Exists, Some(existing))
            if claim.is_confirmation()
                && existing.record.state == State::Processing
                && client.options().wait_replicas > 0 =>
        {
            let write = Write::put(Purpose::Rewrite, existing.record.clone(), Payload::Unchanged);
            Plan::Write(write, Some(ClaimResult::Exists(Box::new(existing))))
        }
        (ClaimChange::Exists, Some(existing)) => Plan::Return(Some(ClaimResult::Exists(Box::new(existing)))),
        (ClaimChange::Exists, None) => Plan::Return(None),
    })
}
