//! A short-lived cache of records from another store. The caller defines the payload. Scripts
//! reject stale writes, since that needs the server's clock and an atomic check.
//!
//! Each value is a string: a one-letter tag, the claim token and the payload. `C` and `R` tag
//! completed and running records. Two markers use the same key: `E` means that a claim has ended,
//! and `B` temporarily blocks all writes.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use oncekey_core::{RecordId, Timestamp, Token};
use oncekey_store::StoreError;

use crate::connection::value::Value;
use crate::connection::{Call, RedisClient};
use crate::error::Error;
use crate::options::RedisOptions;
use crate::records::notifications::CompletionListener;
use crate::scripts::{CACHE_END, CACHE_GET, CACHE_INVALIDATE, CACHE_PUT, Script};

/// The maximum time between a cache lookup and the write that fills the entry.
const MAX_READ_AGE: Duration = Duration::from_secs(2);

/// How long the marker of an ended claim lasts. It exceeds [`MAX_READ_AGE`], so a record read
/// before its claim ended cannot be cached as running.
const END_MARKER_TTL: Duration = Duration::from_secs(3);

/// How long writes are blocked after an admin action. It exceeds [`MAX_READ_AGE`], so a record read
/// before the action cannot be cached after it. The margin covers clock skew after a failover.
const INVALIDATION_TTL: Duration = Duration::from_secs(10);

/// The state of a cached record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CacheEntryKind {
    /// The operation has completed.
    Completed,
    /// The operation is running.
    Running,
}

impl CacheEntryKind {
    fn tag(self) -> u8 {
        match self {
            Self::Completed => b'C',
            Self::Running => b'R',
        }
    }
}

/// A cached record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CacheEntry {
    /// The record's state.
    pub kind: CacheEntryKind,
    /// The token of the record's current claim.
    pub token: Token,
    /// The caller-defined payload.
    pub bytes: Vec<u8>,
}

/// The result of [`RecordCache::get`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CacheLookup {
    /// The server's time.
    pub at: Timestamp,
    /// The entry, or `None` on a cache miss.
    pub entry: Option<CacheEntry>,
}

/// A Redis cache of another store's records.
pub struct RecordCache {
    client: Arc<RedisClient>,
    listener: CompletionListener,
}

impl RecordCache {
    /// Creates a cache without connecting. Calls are retried until the [timeout](RedisOptions::with_timeout).
    pub fn new(options: RedisOptions) -> Result<Self, StoreError> {
        Ok(Self { client: Arc::new(RedisClient::new(options)?), listener: CompletionListener::default() })
    }

    /// Returns the connection options.
    pub fn options(&self) -> &RedisOptions {
        self.client.options()
    }

    /// Resolves when any node calls [`mark_ended`](Self::mark_ended) for one of `ids`. Notifications
    /// may be lost, late or spurious.
    pub fn watch_completion(&self, ids: &[RecordId]) -> BoxFuture<'static, ()> {
        self.listener.watch(&self.client, ids)
    }

    /// Looks up a record.
    pub async fn get(&self, id: RecordId) -> Result<CacheLookup, Error> {
        let [at, value] = self.run(&CACHE_GET, id, vec![]).await?.into_array()?;
        Ok(CacheLookup { at: at.time()?, entry: decode(&value.bytes()?) })
    }

    /// Caches a record that was read after `lookup_time`. Returns `false` without writing if the
    /// record may have changed since.
    pub async fn put(
        &self,
        id: RecordId,
        lookup_time: Timestamp,
        entry: CacheEntry,
        ttl: Duration,
    ) -> Result<bool, Error> {
        let head = [&[entry.kind.tag()][..], &entry.token.as_bytes()[..]].concat();
        let arguments = vec![
            lookup_time.as_micros().to_string().into_bytes(),
            MAX_READ_AGE.as_micros().to_string().into_bytes(),
            head,
            entry.bytes,
            millis(ttl),
        ];
        Ok(self.run(&CACHE_PUT, id, arguments).await?.is(b"put"))
    }

    /// Marks a claim as ended, so that it is no longer cached as running, and notifies waiters.
    pub async fn mark_ended(&self, id: RecordId, token: Token) -> Result<(), Error> {
        let mut arguments = vec![token.as_bytes().to_vec(), millis(END_MARKER_TTL)];
        arguments.extend(self.notification(id));
        self.run(&CACHE_END, id, arguments).await.map(drop)
    }

    /// Removes an entry for an admin action, and briefly blocks writes so that earlier reads cannot
    /// restore it.
    pub async fn invalidate(&self, id: RecordId) -> Result<(), Error> {
        let mut arguments = vec![millis(INVALIDATION_TTL)];
        arguments.extend(self.notification(id));
        self.run(&CACHE_INVALIDATE, id, arguments).await.map(drop)
    }

    /// Returns the channel and message that wake the waiters of a record.
    fn notification(&self, id: RecordId) -> [Vec<u8>; 2] {
        [self.client.keys().channel().into(), id.as_bytes().to_vec()]
    }

    async fn run(&self, script: &'static Script, id: RecordId, arguments: Vec<Vec<u8>>) -> Result<Value, Error> {
        // Cache TTLs always use the server's clock, even if the records use a test clock. An empty
        // first argument selects that clock.
        let arguments = std::iter::once(Vec::new()).chain(arguments);
        let call = Call::script(script, self.client.keys().bucket(id), [self.client.keys().cache_entry(id)], arguments);
        self.client.run(call).await
    }
}

fn millis(ttl: Duration) -> Vec<u8> {
    ttl.as_millis().max(1).to_string().into_bytes()
}

/// Returns `None` for markers and unrecognized values.
fn decode(value: &[u8]) -> Option<CacheEntry> {
    let (tag, rest) = value.split_first()?;
    let kind = [CacheEntryKind::Completed, CacheEntryKind::Running].into_iter().find(|known| known.tag() == *tag)?;
    let (token, bytes) = rest.split_first_chunk()?;
    Some(CacheEntry { kind, token: Token::from_bytes(*token), bytes: bytes.to_vec() })
}
