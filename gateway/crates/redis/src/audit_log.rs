//! The audit log.
//!
//! Records are partitioned into buckets (see `keys.rs`). Each bucket keeps its audit entries
//! in a sorted set named `trail`, and the script that changes a record also adds the entry. The score
//! is the entry's time. The member is a unique prefix followed by the encoded entry.

use oncekey_store::{AUDIT_RETENTION, AuditEntry, AuditFilter, AuditPage, Cursor, MAX_AUDIT_ENTRIES, Timestamp};

use crate::connection::value::Value;
use crate::connection::{RedisClient, RoutedCommand};
use crate::error::Error;
use crate::index_scan::{IndexScan, find_due};

/// Length of the prefix that orders entries with equal scores: 16 digits of server time, which the
/// script adds, and a byte that makes it unique across buckets.
const TIEBREAK_LEN: usize = 17;

/// Encodes an entry as the last byte of its prefix, followed by JSON.
pub(crate) fn encode(bucket: u8, entry: &AuditEntry) -> Vec<u8> {
    [&[b'0' + bucket], entry.encode().as_bytes()].concat()
}

/// See [`oncekey_store::Store::audit_log`].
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
        let entry = AuditEntry::decode(position.at(), &member[TIEBREAK_LEN..]).ok_or(Error::UnexpectedReply)?;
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
    let counts =
        client.run_per_bucket(|bucket| RoutedCommand::plain(bucket, redis::cmd("ZCARD").arg(index(bucket)).to_owned()));
    let counts = counts.await?.iter().map(Value::count).collect::<Result<Vec<_>, _>>()?;
    let surplus = usize::try_from(counts.iter().sum::<u64>().saturating_sub(MAX_AUDIT_ENTRIES)).unwrap_or(usize::MAX);
    let max_age = i64::try_from(AUDIT_RETENTION.as_micros()).unwrap_or(i64::MAX);
    let cutoff = Timestamp::from_micros(now.as_micros().saturating_sub(max_age));
    // While the log is over its size limit, the oldest entries are deleted regardless of age.
    let up_to = if surplus > 0 { now } else { cutoff };
    let (mut oldest, _has_more) = find_due(client, "trail", up_to, limit).await?;
    let expired = oldest.iter().take_while(|(at, ..)| *at <= cutoff).count();
    oldest.truncate(expired.max(surplus));
    let calls = oldest.iter().map(|(_, bucket, member)| {
        let mut command = redis::cmd("ZREM");
        command.arg(index(*bucket)).arg(member);
        RoutedCommand::plain(*bucket, command)
    });
    client.run_all(calls).await.into_iter().try_for_each(|removed| removed.map(drop))?;
    Ok(oldest.len())
}
