//! Changes a record with a compare-and-set.
//!
//! The caller reads a record and plans a change, usually with `oncekey_store::change`.
//! `scripts/update.lua` writes it only if the record's metadata is still the same. Otherwise the script
//! returns the current record, and the caller plans again.
//!
//! A "full" server is one that has reached `maxmemory`.

use oncekey_core::RecordedResponse;
use oncekey_store::{AuditEntry, Expected, FullRecord, Record, Timestamp, Update};

use crate::audit_log;
use crate::connection::value::Value;
use crate::connection::{RedisClient, RoutedCommand};
use crate::error::Error;
use crate::records::{self, Reading, StoredRecord};
use crate::schema::record;
use crate::scripts::UPDATE;

/// How many times to try writing a record that is being modified concurrently.
pub(crate) const MAX_ATTEMPTS: u32 = 16;

/// The reason for a write, which determines its conditions.
///
/// | Purpose | Fails if the owner's lease was renewed | Waits for replicas | Works on a full server |
/// |---|---|---|---|
/// | `Claim` | Yes | Yes | No |
/// | `Takeover` | Yes | No | Yes |
/// | `Progress` | No | No | Yes |
/// | `Rewrite`, `Import` | No | Yes | No |
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A new claim.
    Claim,
    /// An operator or a sweep changes a record that has no valid claim.
    Takeover,
    /// The owner ends an attempt.
    Progress,
    /// A granted claim is written again so that it reaches the replicas.
    Rewrite,
    /// The record comes from another store.
    Import,
}

/// A change to a record.
pub(crate) struct Write<'a> {
    pub(crate) purpose: Purpose,
    /// The new record, or `None` to delete it.
    pub(crate) record: Option<Box<Record>>,
    pub(crate) response: Option<&'a RecordedResponse>,
    pub(crate) audit: Option<&'a AuditEntry>,
    /// A time to use instead of the store's clock.
    pub(crate) now: Option<Timestamp>,
}

impl<'a> Write<'a> {
    pub(crate) fn put(
        purpose: Purpose,
        record: impl Into<Box<Record>>,
        response: Option<&'a RecordedResponse>,
    ) -> Self {
        Self { record: Some(record.into()), response, ..Self::delete(purpose) }
    }

    pub(crate) fn delete(purpose: Purpose) -> Self {
        Self { purpose, record: None, response: None, audit: None, now: None }
    }
}

/// The next step of an update, and its result.
pub(crate) enum Plan<'a, T> {
    /// Returns the value without writing.
    Return(T),
    /// Writes, and returns the value if the write is applied.
    Write(Write<'a>, T),
}

/// Runs `plan` on the record, starting with `reading`, until it returns without a write or its write is
/// applied. Any reading after the first includes the response.
pub(crate) async fn update<'a, T>(
    client: &RedisClient,
    mut reading: Reading,
    plan: impl Fn(&Reading) -> Result<Plan<'a, T>, Error>,
) -> Result<T, Error> {
    for attempt in 0..MAX_ATTEMPTS {
        let (write, result) = match plan(&reading)? {
            Plan::Return(result) => return Ok(result),
            Plan::Write(write, result) => (write, result),
        };
        // The client repeats a call whose reply was lost. An earlier attempt may therefore have been
        // applied although the script reported a changed record.
        let reply = client.run(update_call(client, &reading, write)).await;
        let reply = reply.map_err(|error| if attempt > 0 { error.into_ambiguous() } else { error })?;
        // The script returns its time, and then 1 if it wrote or the current record if it did not.
        match reply.into_array()? {
            [_, Value::Number(_)] => return Ok(result),
            [now, snapshot] => reading = Reading::parse(reading.id, now.stamp()?, snapshot)?,
        }
    }
    Err(Error::Contended.into_ambiguous())
}

/// See [`oncekey_store::Store::update`].
pub(crate) async fn apply(
    client: &RedisClient,
    Update { id, expected, put, audit, .. }: &Update,
) -> Result<bool, Error> {
    let reading = match expected {
        // The record is usually absent, so skip the read. The script returns it if it does exist.
        Expected::Absent => Reading { id: *id, now: Timestamp::from_micros(0), found: None },
        Expected::Version(..) | Expected::Corrupt => records::read_one_metadata(client, *id).await?,
    };
    update(client, reading, |reading| {
        let actual = match &reading.found {
            Some(found) if found.is_live() => return Ok(Plan::Return(false)),
            Some(found) => found.value.decode().map_or(Expected::Corrupt, |record| Expected::of(&record)),
            None => Expected::Absent,
        };
        if actual != *expected {
            return Ok(Plan::Return(false));
        }
        let write = put.as_ref().map_or(Write::delete(Purpose::Takeover), |FullRecord { record, response }| {
            let purpose = if actual == Expected::Absent { Purpose::Import } else { Purpose::Takeover };
            Write::put(purpose, record.clone(), response.as_deref())
        });
        Ok(Plan::Write(Write { audit: audit.as_ref(), ..write }, true))
    })
    .await
}

/// Builds the call to `scripts/update.lua`.
fn update_call(client: &RedisClient, reading: &Reading, write: Write<'_>) -> RoutedCommand {
    let Write { purpose, record, response, audit, now } = write;
    let found = reading.found.as_ref();
    let mut value = record.as_deref().map_or_default(record::encode);
    value.extend(response.map_or_default(record::encode_response));

    // Before its deadline, a claim can be replaced only because its owner's lease has expired. A
    // heartbeat may renew that lease without changing the record, so the script checks it again.
    let is_before_deadline = found.and_then(StoredRecord::running).is_some_and(|header| reading.now < header.deadline);
    let owner_must_be_dead = is_before_deadline && matches!(purpose, Purpose::Claim | Purpose::Takeover);
    let is_allowed_when_full = matches!(purpose, Purpose::Takeover | Purpose::Progress);
    let time_arg = |time: Option<Timestamp>| time.map_or_default(|time| time.as_micros().to_string());
    // Repeating a write that only adds an audit entry would add it twice.
    let at_most_once = purpose == Purpose::Claim || (found.is_none() && record.is_none());
    let claimed_at = match purpose {
        Purpose::Claim => "now".to_owned(),
        Purpose::Import => time_arg(record.map(|record| record.times.started)),
        Purpose::Takeover | Purpose::Progress | Purpose::Rewrite => String::new(),
    };

    let bucket = client.keys().bucket(reading.id);
    let flag_arg = |is_set: bool| if is_set { "1" } else { "" };
    let call = client
        .script_at(&UPDATE, bucket, now)
        .arg(&reading.id.as_bytes()[..])
        .arg(found.map_or_default(|found| found.value.metadata()))
        .arg(value)
        .arg(flag_arg(owner_must_be_dead))
        .arg(flag_arg(is_allowed_when_full))
        .arg(claimed_at)
        .arg(audit.map_or_default(|entry| audit_log::encode(bucket, entry)))
        .arg(time_arg(audit.map(|entry| entry.at)));
    let wait_for_replicas = matches!(purpose, Purpose::Claim | Purpose::Rewrite | Purpose::Import);
    RoutedCommand { wait_for_replicas, at_most_once, ..call }
}
