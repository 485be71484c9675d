//! The audit log.
//!
//! Records are partitioned into buckets (see `schema/keys.rs`). Each bucket keeps its audit entries
//! in a sorted set named `trail`, and the script that changes a record also adds the entry. The score
//! is the entry's time. The member is a unique prefix followed by the encoded entry.

use oncekey_core::{RecordId, State, Timestamp};
use oncekey_store::{
    AUDIT_RETENTION, AuditChange, AuditEntry, AuditFilter, AuditPage, AuditSubject, Cursor, MAX_AUDIT_ENTRIES,
    Operator, SweepStats,
};
use sha2::{Digest as _, Sha256};

use crate::admin::index_scan::IndexScan;
use crate::connection::value::Value;
use crate::connection::{Call, RedisClient};
use crate::error::Error;
use crate::records::sweep;
use crate::scripts::LOG_SWEEP;

/// Length of the prefix that orders entries with equal scores: 16 digits of server time, then the
/// [`bucket_marker`].
const TIEBREAK_LEN: usize = 17;

/// The bucket for sweep entries, which have no record.
const SWEEP_BUCKET: u8 = 0;

// The number of parts that `encode` writes, by which `decode` tells the two kinds of entries apart.
const RECORD_ENTRY_PARTS: usize = 14;
const SWEEP_ENTRY_PARTS: usize = 8;

/// The length that marks a part as `None`.
const ABSENT: u32 = u32::MAX;

/// Returns the byte that identifies a bucket, so that prefixes are unique across buckets.
fn bucket_marker(bucket: u8) -> u8 {
    b'0' + bucket
}

/// Encodes an entry as the [`bucket_marker`] and length-prefixed parts. Omits `entry.at`, which is stored
/// as the score.
pub(crate) fn encode(bucket: u8, entry: &AuditEntry) -> Vec<u8> {
    let operator = &entry.operator;
    let optional = |text: &Option<String>| text.as_ref().map(String::as_bytes).map(<[u8]>::to_vec);
    let text = |text: &str| Some(text.as_bytes().to_vec());
    let mut parts = vec![
        text(&operator.name),
        text(&operator.via),
        optional(&operator.address),
        optional(&operator.reason),
        text(&operator.call_id),
    ];
    match &entry.change {
        AuditChange::Sweep { deleted, marked_unknown } => {
            parts.extend([text("sweep"), text(&deleted.to_string()), text(&marked_unknown.to_string())]);
        }
        AuditChange::Record { subject, before, after, response_status } => parts.extend([
            Some(subject.id.as_bytes().to_vec()),
            text(&subject.namespace),
            text(&subject.scope_source),
            text(&subject.scope),
            text(&subject.key),
            text(&subject.route),
            text(before.name()),
            after.map(|after| after.name().as_bytes().to_vec()),
            response_status.map(|status| status.to_string().into_bytes()),
        ]),
    }
    let mut bytes = vec![bucket_marker(bucket)];
    for part in parts {
        match part {
            None => bytes.extend(ABSENT.to_be_bytes()),
            Some(part) => {
                bytes.extend(u32::try_from(part.len()).unwrap_or(ABSENT - 1).to_be_bytes());
                bytes.extend(part);
            }
        }
    }
    bytes
}

/// Decodes the parts that [`encode`] wrote after the bucket marker.
fn decode(mut bytes: &[u8], at: Timestamp) -> Result<AuditEntry, Error> {
    let mut parts = Vec::new();
    while let Some((length, rest)) = bytes.split_first_chunk::<4>() {
        let length = u32::from_be_bytes(*length);
        if length == ABSENT {
            parts.push(None);
            bytes = rest;
            continue;
        }
        let (part, rest) =
            rest.split_at_checked(usize::try_from(length).unwrap_or(usize::MAX)).ok_or(Error::UnexpectedReply)?;
        parts.push(Some(part));
        bytes = rest;
    }
    // These closures read the part at a position. The positions follow the order in `encode`.
    let text = |index: usize| -> Result<Option<String>, Error> {
        let part = parts.get(index).copied().flatten();
        part.map(|part| String::from_utf8(part.to_vec()).map_err(|_| Error::UnexpectedReply)).transpose()
    };
    let required = |index: usize| text(index)?.ok_or(Error::UnexpectedReply);
    let number = |index: usize| required(index)?.parse().map_err(|_| Error::UnexpectedReply);
    let state = |index: usize| -> Result<Option<State>, Error> {
        text(index)?.map(|name| name.parse().map_err(|()| Error::UnexpectedReply)).transpose()
    };
    let operator =
        Operator { name: required(0)?, via: required(1)?, address: text(2)?, reason: text(3)?, call_id: required(4)? };
    let change = if parts.len() == SWEEP_ENTRY_PARTS {
        // Part 5 is the word "sweep".
        AuditChange::Sweep { deleted: number(6)?, marked_unknown: number(7)? }
    } else if parts.len() == RECORD_ENTRY_PARTS {
        let id = parts[5].and_then(|id| id.try_into().ok()).map(RecordId::from_bytes).ok_or(Error::UnexpectedReply)?;
        let subject = AuditSubject {
            id,
            namespace: required(6)?,
            scope_source: required(7)?,
            scope: required(8)?,
            key: required(9)?,
            route: required(10)?,
        };
        let response_status = text(13)?.map(|status| status.parse().map_err(|_| Error::UnexpectedReply)).transpose()?;
        AuditChange::Record {
            subject,
            before: state(11)?.ok_or(Error::UnexpectedReply)?,
            after: state(12)?,
            response_status,
        }
    } else {
        return Err(Error::UnexpectedReply);
    };
    Ok(AuditEntry { at, operator, change })
}

/// See [`oncekey_store::StoreAdmin::log_sweep`].
pub(crate) async fn log_sweep(client: &RedisClient, stats: SweepStats, operator: &Operator) -> Result<(), Error> {
    let change = AuditChange::Sweep { deleted: stats.deleted, marked_unknown: stats.marked_unknown };
    // The time is a placeholder. The script uses its own.
    let entry = AuditEntry { at: Timestamp::from_micros(0), operator: operator.clone(), change };
    let call = client.script(&LOG_SWEEP, SWEEP_BUCKET).arg(encode(SWEEP_BUCKET, &entry));
    client.run(Call { at_most_once: true, ..call }).await.map(drop)
}

/// Builds the call that adds an entry from another store. Members normally start with the server
/// time. This one starts with a hash of the entry, so that importing it twice adds only one member.
pub(crate) fn import_call(client: &RedisClient, entry: &AuditEntry) -> Call {
    let bucket = match &entry.change {
        AuditChange::Record { subject, .. } => client.keys().bucket(subject.id),
        AuditChange::Sweep { .. } => SWEEP_BUCKET,
    };
    let encoded = encode(bucket, entry);
    let hash = Sha256::new_with_prefix(entry.at.as_micros().to_be_bytes()).chain_update(&encoded).finalize();
    let member = [&hash[..TIEBREAK_LEN - 1], &encoded].concat();
    let mut command = redis::cmd("ZADD");
    command.arg(client.keys().index(bucket, "trail")).arg(entry.at.as_micros()).arg(member);
    Call::plain(bucket, command)
}

/// See [`oncekey_store::StoreAdmin::audit_log`].
pub(crate) async fn list(
    client: &RedisClient,
    filter: &AuditFilter,
    cursor: Option<Cursor>,
    limit: u32,
) -> Result<AuditPage, Error> {
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut entries = IndexScan::new(client, &["trail"], TIEBREAK_LEN, cursor.as_ref())?;
    let mut page = AuditPage { entries: Vec::new(), next: None };
    let mut last_cursor = None;
    while let Some((position, member)) = entries.next().await? {
        let entry = decode(&member[TIEBREAK_LEN..], position.at())?;
        if !filter.matches(&entry) {
            continue;
        }
        if page.entries.len() == limit {
            page.next = last_cursor;
            break;
        }
        page.entries.push(entry);
        last_cursor = Some(position.cursor());
    }
    Ok(page)
}

/// Deletes up to `limit` entries that exceed the age or size limit, and returns their count.
pub(crate) async fn trim(client: &RedisClient, now: Timestamp, limit: usize) -> Result<usize, Error> {
    let index = |bucket| client.keys().index(bucket, "trail");
    let counts = client.run_per_bucket(|bucket| Call::plain(bucket, redis::cmd("ZCARD").arg(index(bucket)).to_owned()));
    let counts = counts.await?.iter().map(Value::count).collect::<Result<Vec<_>, _>>()?;
    let surplus = usize::try_from(counts.iter().sum::<u64>().saturating_sub(MAX_AUDIT_ENTRIES)).unwrap_or(usize::MAX);
    let max_age = i64::try_from(AUDIT_RETENTION.as_micros()).unwrap_or(i64::MAX);
    let cutoff = Timestamp::from_micros(now.as_micros().saturating_sub(max_age));
    // While the log is over its size limit, the oldest entries are deleted regardless of age.
    let up_to = if surplus > 0 { now } else { cutoff };
    let (mut oldest, _has_more) = sweep::find_due(client, "trail", up_to, limit).await?;
    let expired = oldest.iter().take_while(|(at, ..)| *at <= cutoff).count();
    oldest.truncate(expired.max(surplus));
    let calls = oldest.iter().map(|(_, bucket, member)| {
        let mut command = redis::cmd("ZREM");
        command.arg(index(*bucket)).arg(member);
        Call::plain(*bucket, command)
    });
    client.run_all(calls).await.into_iter().try_for_each(|removed| removed.map(drop))?;
    Ok(oldest.len())
}
