//! Merges indexes across all buckets, for listings, sweeps and the audit log.
//!
//! An index has one sorted set per bucket (see `keys.rs`), scored by time.

use std::collections::VecDeque;

use oncekey_store::{Cursor, Timestamp};

use crate::connection::{RedisClient, RoutedCommand};
use crate::error::Error;
use crate::scripts::INDEX_PAGE;

/// The number of members fetched from a bucket per call.
const CHUNK_SIZE: usize = 32;

/// A position in the scan, ordered by time and then by the member's leading bytes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    at: Timestamp,
    tiebreak: Vec<u8>,
}

impl Position {
    /// Returns the position before the newest member.
    fn start() -> Self {
        Self { at: Timestamp::from_micros(i64::MAX), tiebreak: Vec::new() }
    }

    pub(crate) fn at(&self) -> Timestamp {
        self.at
    }

    /// Encodes the position as `MICROSECONDS-TIEBREAK`, with the tiebreak in hexadecimal.
    pub(crate) fn cursor(&self) -> Cursor {
        Cursor(format!("{}-{}", self.at.as_micros(), hex::encode(&self.tiebreak)))
    }

    fn from_cursor(cursor: &Cursor, tiebreak_len: usize) -> Result<Self, Error> {
        let invalid = || Error::InvalidArgument("invalid cursor for this store");
        let (at, digits) = cursor.0.split_once('-').ok_or_else(invalid)?;
        let at = at.parse().map(Timestamp::from_micros).map_err(|_| invalid())?;
        let tiebreak = hex::decode(digits).ok().filter(|bytes| bytes.len() == tiebreak_len).ok_or_else(invalid)?;
        Ok(Self { at, tiebreak })
    }
}

/// Yields index members from newest to oldest.
pub(crate) struct IndexScan<'a> {
    client: &'a RedisClient,
    indexes: &'a [&'a str],
    tiebreak_len: usize,
    scans: Vec<BucketScan>,
}

/// The progress of the scan in one bucket.
struct BucketScan {
    fetched: VecDeque<(Position, Vec<u8>)>,
    /// The position after which the next fetch starts.
    after: Position,
    is_exhausted: bool,
}

impl<'a> IndexScan<'a> {
    /// Starts a scan after `cursor`. The first `tiebreak_len` bytes order members with equal times.
    pub(crate) fn new(
        client: &'a RedisClient,
        indexes: &'a [&'a str],
        tiebreak_len: usize,
        cursor: Option<&Cursor>,
    ) -> Result<Self, Error> {
        let after =
            cursor.map_or_else(|| Ok(Position::start()), |cursor| Position::from_cursor(cursor, tiebreak_len))?;
        let scan = |_| BucketScan { fetched: VecDeque::new(), after: after.clone(), is_exhausted: false };
        Ok(Self { client, indexes, tiebreak_len, scans: client.keys().buckets().map(scan).collect() })
    }

    /// Returns the next member and its position.
    pub(crate) async fn next(&mut self) -> Result<Option<(Position, Vec<u8>)>, Error> {
        self.fetch().await?;
        let newest =
            self.scans.iter_mut().max_by_key(|scan| scan.fetched.front().map(|(position, _)| position.clone()));
        Ok(newest.and_then(|scan| scan.fetched.pop_front()))
    }

    /// Refills every empty buffer whose bucket has more members.
    async fn fetch(&mut self) -> Result<(), Error> {
        let Self { client, indexes, tiebreak_len, scans } = self;
        let needs_fetch = |scan: &BucketScan| scan.fetched.is_empty() && !scan.is_exhausted;
        let pending: Vec<_> = client.keys().buckets().zip(scans).filter(|(_, scan)| needs_fetch(scan)).collect();
        let mut calls = Vec::new();
        for (bucket, scan) in &pending {
            let call = client.script(&INDEX_PAGE, *bucket);
            calls.push(call.arg(scan.after.at.as_micros()).arg(CHUNK_SIZE).arg(*indexes));
        }
        for ((_, scan), reply) in pending.into_iter().zip(client.run_all(calls).await) {
            let mut members = Vec::new();
            for (member, score) in reply?.pairs()? {
                let tiebreak = member.get(..*tiebreak_len).ok_or(Error::UnexpectedReply)?.to_vec();
                members.push((Position { at: score.score()?, tiebreak }, member));
            }
            members.retain(|(position, _)| *position < scan.after);
            members.sort_by(|left, right| right.cmp(left));
            // Beyond this length, one of the indexes may have a member that was not fetched.
            members.truncate(CHUNK_SIZE);
            scan.is_exhausted = members.len() < CHUNK_SIZE;
            if let Some((last, _)) = members.last() {
                scan.after = last.clone();
            }
            scan.fetched = members.into();
        }
        Ok(())
    }
}

/// The due time, bucket and index member.
pub(crate) type DueMember = (Timestamp, u8, Vec<u8>);

/// Returns how many items to take from each bucket to get about `limit` in total.
fn bucket_share(client: &RedisClient, limit: usize) -> usize {
    // Records are spread evenly, so eight times the average leaves ample margin. Small samples vary
    // more, hence the minimum of 16.
    (limit.saturating_mul(8) / client.keys().buckets().len()).max(16).min(limit)
}

/// Returns up to `limit` due members of an index, oldest first, and whether there may be more.
pub(crate) async fn find_due(
    client: &RedisClient,
    index: &str,
    now: Timestamp,
    limit: usize,
) -> Result<(Vec<DueMember>, bool), Error> {
    let share = bucket_share(client, limit);
    let call = |bucket| {
        let mut command = redis::cmd("ZRANGEBYSCORE");
        command.arg(client.keys().index(bucket, index)).arg("-inf").arg(now.as_micros());
        command.arg("WITHSCORES").arg("LIMIT").arg(0).arg(share);
        RoutedCommand::plain(bucket, command)
    };
    let mut due = Vec::new();
    let mut has_more = false;
    for (bucket, reply) in client.keys().buckets().zip(client.run_per_bucket(call).await?) {
        let members = reply.pairs()?;
        has_more |= members.len() == share;
        for (member, score) in members {
            due.push((score.score()?, bucket, member));
        }
    }
    due.sort();
    has_more |= due.len() >= limit;
    due.truncate(limit);
    Ok((due, has_more))
}
