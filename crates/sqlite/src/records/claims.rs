//! Inserts a claim or returns the existing record. Enqueueing is a claim with a stored request.

use std::sync::Arc;

use oncekey_core::{Record, RecordId, Timestamp};
use oncekey_store::change::{self, ClaimChange};
use oncekey_store::{Claim, ClaimResult, QueuedRequest, RecordSnapshot};
use rusqlite::{Connection, params};

use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::queue;
use crate::schema::row::{StoredRecord, micros};

/// See [`oncekey_store::Store::claim`] and [`enqueue`](oncekey_store::OperationQueue::enqueue). An existing
/// record includes its response only if that is small, so that large reads do not block the writer.
pub(crate) struct InsertClaim {
    id: RecordId,
    claim: Claim,
    /// The request to enqueue, if any.
    request: Option<QueuedRequest>,
}

impl InsertClaim {
    pub(crate) fn new(claim: Claim, request: Option<QueuedRequest>) -> Self {
        Self { id: claim.identity.id(), claim, request }
    }

    fn write(&self, connection: &Connection, replaced: Option<&StoredRecord>, record: &Record) -> Result<(), Error> {
        // An expired record's queued request is obsolete. A retry of an unexpired record keeps the
        // request, because the new attempt may need it.
        if let Some(expired) = replaced.filter(|_| self.claim.replaces.is_some_and(|expected| expected.expired)) {
            queue::discard_for_row(connection, expired.seq)?;
        }
        insert_record(connection, self.id, replaced, record)?;
        self.request.as_ref().map_or(Ok(()), |request| {
            queue::enqueue(connection, &record.identity, record.token, record.times.started, request)
        })
    }
}

impl Operation for InsertClaim {
    type Output = ClaimResult;

    fn record_id(&self) -> Option<RecordId> {
        Some(self.id)
    }

    fn size(&self) -> usize {
        self.request.as_ref().map_or(0, |request| request.0.len())
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<ClaimResult, Error> {
        let now = transaction.now();
        match evaluate_claim(transaction, self.id, &self.claim, now)? {
            (ClaimChange::Put(record), stored) => {
                transaction.write(Some(self.id), |connection| self.write(connection, stored.as_ref(), &record))?;
                Ok(ClaimResult::Granted { attempt: record.attempts, now })
            }
            (ClaimChange::AlreadyGranted { attempt }, _) => Ok(ClaimResult::Granted { attempt, now }),
            (ClaimChange::Exists, stored) => existing_snapshot(transaction, stored, now).map(ClaimResult::Exists),
        }
    }
}

/// Returns the decision for a claim, and the existing record.
pub(crate) fn evaluate_claim(
    transaction: &Transaction<'_>,
    id: RecordId,
    claim: &Claim,
    now: Timestamp,
) -> Result<(ClaimChange, Option<StoredRecord>), Error> {
    let stored = transaction.find(id)?;
    let found = stored.as_ref().map(|stored| (&stored.record, stored.owner_alive(now)));
    if found.is_some_and(|(record, _)| record.identity != claim.identity) {
        return Err(Error::Corrupt { id, reason: "two operations have the same ID" });
    }
    Ok((change::on_claim(found, claim, now), stored))
}

/// Returns the record that blocks a claim, including its response if that is small.
pub(crate) fn existing_snapshot(
    transaction: &Transaction<'_>,
    stored: Option<StoredRecord>,
    now: Timestamp,
) -> Result<Box<RecordSnapshot>, Error> {
    let stored = stored.ok_or(Error::RecordMissing)?;
    let response = transaction.small_response(&stored)?.map(Arc::new);
    Ok(Box::new(RecordSnapshot { response, ..stored.into_snapshot(now) }))
}

/// Inserts a record after deleting the record and response that it replaces.
pub(crate) fn insert_record(
    connection: &Connection,
    id: RecordId,
    replaced: Option<&StoredRecord>,
    record: &Record,
) -> Result<(), Error> {
    if let Some(replaced) = replaced {
        connection.prepare_cached("DELETE FROM records WHERE seq = ?1")?.execute([replaced.seq])?;
    }
    let mut insert = connection.prepare_cached(
        "INSERT INTO records (id, namespace, scope_source, scope, key, state, token, owner, fingerprint, recipe, \
         route, method, path, claim_ttl, ttl, unknown_ttl, created, started, deadline, attempts, replays, cause, \
         ended, expires, response_status) \
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19, ?20, ?21, ?22, \
         ?23, ?24, ?25)",
    )?;
    let Record { identity, fingerprint, origin, lifetimes, times, .. } = record;
    insert.execute(params![
        id.as_bytes(),
        identity.namespace().as_str(),
        identity.scope().source(),
        identity.scope().value(),
        identity.key().as_str(),
        record.state.name(),
        record.token.as_bytes(),
        record.owner.as_bytes(),
        fingerprint.digest(),
        fingerprint.recipe().to_string(),
        origin.route,
        origin.method,
        origin.path,
        micros(lifetimes.run),
        micros(lifetimes.ttl),
        micros(lifetimes.unknown_ttl),
        times.created.as_micros(),
        times.started.as_micros(),
        times.deadline.as_micros(),
        record.attempts,
        i64::try_from(record.replays).unwrap_or(i64::MAX),
        record.cause.map(|cause| cause.to_string()),
        times.ended.map(Timestamp::as_micros),
        times.expires.map(Timestamp::as_micros),
        record.response_status,
    ])?;
    Ok(())
}
