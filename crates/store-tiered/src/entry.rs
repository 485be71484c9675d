//! Encodes records as cache entries. A corrupt or misplaced entry is treated as a cache miss.
//!
//! Entries are kept in Redis. Each is a copy of a record in the durable tier, which is the authoritative
//! store. A misplaced entry is one that is stored under the key of another record.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use oncekey_core::record::{Lifetimes, Origin, Times};
use oncekey_core::{
    Fingerprint, Identity, Key, Namespace, OwnerId, Record, RecordId, RecordedResponse, Scope, State, Timestamp,
};
use oncekey_store::{RecordSnapshot, change, stored};
use oncekey_store_redis::{CacheEntry, CacheEntryKind};
use sha2::{Digest, Sha256};

/// Limits how long a response is replayed after a purge that did not reach Redis.
const COMPLETED_TTL: Duration = Duration::from_secs(10);

/// Limits how long an operation appears to run if its completion notification is lost.
const RUNNING_TTL: Duration = Duration::from_secs(1);

/// How far an entry's timestamp may be ahead of this node's estimate of the store time.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(1);

/// Larger entries are not cached.
const MAX_BYTES: usize = 1024 * 1024;

/// The first byte of an entry.
const FORMAT_VERSION: u8 = 1;

const DIGEST_LEN: usize = 16;

pub(crate) fn ttl(kind: CacheEntryKind) -> Duration {
    match kind {
        CacheEntryKind::Completed => COMPLETED_TTL,
        CacheEntryKind::Running => RUNNING_TTL,
    }
}

/// Builds a cache entry for a completed or running record, unless it exceeds `MAX_BYTES`. Failed and
/// unknown records and expired claims are not cached. A retry may replace them, so it must read the
/// current record from the durable tier.
pub(crate) fn from_snapshot(found: &RecordSnapshot) -> Option<CacheEntry> {
    let record = &found.record;
    let response = found.response.as_deref();
    let kind = match record.state {
        State::Completed if response.is_some() => CacheEntryKind::Completed,
        State::Processing if change::is_live(record, found.owner_alive, found.now) => CacheEntryKind::Running,
        _ => return None,
    };
    let mut bytes = encode(record, response.filter(|_| kind == CacheEntryKind::Completed), found.now);
    bytes.extend(digest(record.identity.id(), kind, &record.token, &bytes));
    (bytes.len() <= MAX_BYTES).then_some(CacheEntry { kind, token: record.token, bytes })
}

/// Decodes an entry if it is intact, belongs to record `id` and is still valid at `now`.
pub(crate) fn to_snapshot(entry: &CacheEntry, id: RecordId, now: Timestamp) -> Option<RecordSnapshot> {
    let (content, stored_digest) = entry.bytes.split_at_checked(entry.bytes.len().checked_sub(DIGEST_LEN)?)?;
    if digest(id, entry.kind, &entry.token, content)[..] != *stored_digest {
        return None;
    }
    let (record, response, as_of) = Reader(content).record(entry)?;
    let age = now.since(as_of);
    let is_fresh = age < ttl(entry.kind) && as_of.since(now) <= MAX_CLOCK_SKEW;
    let is_valid = match entry.kind {
        CacheEntryKind::Completed => response.is_some() && record.times.expires.is_some_and(|expires| now < expires),
        CacheEntryKind::Running => change::is_live(&record, true, now),
    };
    let id_matches = record.identity.id() == id;
    (id_matches && is_fresh && is_valid).then_some(RecordSnapshot { record, response, owner_alive: true, now })
}

/// Covers the ID and the whole entry, to detect both corruption and misplaced entries.
fn digest(id: RecordId, kind: CacheEntryKind, token: &oncekey_core::Token, content: &[u8]) -> [u8; DIGEST_LEN] {
    let mut hasher = Sha256::new();
    hasher.update(id.as_bytes());
    hasher.update([kind as u8]);
    hasher.update(token.as_bytes());
    hasher.update(content);
    let mut truncated = [0; DIGEST_LEN];
    truncated.copy_from_slice(&hasher.finalize()[..DIGEST_LEN]);
    truncated
}

/// Encodes a record that was read at `as_of`. Numbers are big-endian, and times are in microseconds.
fn encode(record: &Record, response: Option<&RecordedResponse>, as_of: Timestamp) -> Vec<u8> {
    let mut out = Vec::with_capacity(512);
    out.push(FORMAT_VERSION);
    put_time(&mut out, as_of);
    out.extend(record.owner.as_bytes());
    out.extend(record.fingerprint.digest());
    put_bytes(&mut out, record.fingerprint.recipe().to_string().as_bytes());
    let Record { identity, origin, times, .. } = record;
    for text in [
        identity.namespace().as_str(),
        identity.scope().source(),
        identity.scope().value(),
        identity.key().as_str(),
        &origin.route,
        &origin.method,
        &origin.path,
    ] {
        put_bytes(&mut out, text.as_bytes());
    }
    for duration in [record.lifetimes.run, record.lifetimes.ttl, record.lifetimes.unknown_ttl] {
        out.extend(u64::try_from(duration.as_micros()).unwrap_or(u64::MAX).to_be_bytes());
    }
    for time in [times.created, times.started, times.deadline] {
        put_time(&mut out, time);
    }
    for time in [times.ended, times.expires] {
        out.push(u8::from(time.is_some()));
        put_time(&mut out, time.unwrap_or(as_of));
    }
    out.extend(record.attempts.to_be_bytes());
    out.extend(record.replays.to_be_bytes());
    if let Some(response) = response {
        out.extend(response.status.as_u16().to_be_bytes());
        put_bytes(&mut out, &response.encode_head());
        if let Some(body) = response.body.stored_bytes() {
            put_bytes(&mut out, body);
        }
    }
    out
}

/// Writes the length of `bytes`, followed by the bytes.
fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    out.extend((bytes.len() as u64).to_be_bytes());
    out.extend(bytes);
}

fn put_time(out: &mut Vec<u8>, time: Timestamp) {
    out.extend(time.as_micros().to_be_bytes());
}

/// Decodes the output of [`encode`]. Methods return `None` on malformed input.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*bytes)
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(u64::from_be_bytes(self.array()?)).ok()?;
        let (bytes, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(bytes)
    }

    fn text(&mut self) -> Option<&'a str> {
        std::str::from_utf8(self.bytes()?).ok()
    }

    fn time(&mut self) -> Option<Timestamp> {
        self.array().map(i64::from_be_bytes).map(Timestamp::from_micros)
    }

    fn duration(&mut self) -> Option<Duration> {
        self.array().map(u64::from_be_bytes).map(Duration::from_micros)
    }

    /// Returns the record, its response and the time at which it was read.
    fn record(mut self, entry: &CacheEntry) -> Option<(Record, Option<Arc<RecordedResponse>>, Timestamp)> {
        let [version] = self.array()?;
        if version != FORMAT_VERSION {
            return None;
        }
        let as_of = self.time()?;
        let owner = OwnerId::from_bytes(self.array()?);
        let fingerprint_digest = self.array()?;
        let fingerprint = Fingerprint::from_parts(fingerprint_digest, self.text()?.parse().ok()?);
        let namespace = Namespace::from_stored(self.text()?).ok()?;
        let scope = Scope::new(self.text()?, self.text()?).ok()?;
        let identity = Identity::new(namespace, scope, Key::from_decoded(self.text()?).ok()?);
        let origin = Origin { route: self.text()?.into(), method: self.text()?.into(), path: self.text()?.into() };
        let lifetimes = Lifetimes { run: self.duration()?, ttl: self.duration()?, unknown_ttl: self.duration()? };
        let (created, started, deadline) = (self.time()?, self.time()?, self.time()?);
        let mut optional_time = || {
            let [is_present] = self.array()?;
            self.time().map(|time| (is_present == 1).then_some(time))
        };
        let ended = optional_time()?;
        let expires = optional_time()?;
        let attempts = u32::from_be_bytes(self.array()?);
        let replays = u64::from_be_bytes(self.array()?);
        let (state, response) = match entry.kind {
            CacheEntryKind::Running => (State::Processing, None),
            CacheEntryKind::Completed => (State::Completed, Some(self.response()?)),
        };
        if !self.0.is_empty() {
            return None;
        }
        let record = Record {
            identity,
            state,
            token: entry.token,
            owner,
            fingerprint,
            origin,
            lifetimes,
            times: Times { created, started, ended, deadline, expires },
            response_status: response.as_ref().map(|response| response.status.as_u16()),
            attempts,
            replays,
            // These fields matter only when a retry takes over a record, which is never decided
            // from the cache.
            cause: None,
            transactional: false,
        };
        Some((record, response.map(Arc::new), as_of))
    }

    fn response(&mut self) -> Option<RecordedResponse> {
        let status = u16::from_be_bytes(self.array()?);
        let head = self.bytes()?;
        let body = if self.0.is_empty() { None } else { Some(Bytes::copy_from_slice(self.bytes()?)) };
        stored::decode_response(Some(status), Some(head), body).ok()?
    }
}
