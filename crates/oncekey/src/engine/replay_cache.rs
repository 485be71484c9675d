//! Caches completed records for at most `replay_cache_ttl` and never past their expiry (protocol rule R8).
//!
//! A record is cached when a duplicate first reads it, because most operations have no duplicates.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use oncekey_core::{Fingerprint, RecordId, RecordedResponse};
use parking_lot::Mutex;
use quick_cache::Weighter;
use quick_cache::sync::Cache;

/// Absorbs retry storms without store calls.
pub(crate) struct ReplayCache {
    records: Cache<RecordId, Arc<CachedRecord>, Weight>,
    ttl: Mutex<Duration>,
}

pub(crate) struct CachedRecord {
    pub(crate) fingerprint: Fingerprint,
    pub(crate) response: Arc<RecordedResponse>,
    /// Relative to [`oncekey_store::Clock::elapsed`].
    expires_at: Duration,
}

/// Bytes per record in addition to its body and headers.
const RECORD_OVERHEAD: usize = 1024;

/// Bytes per header in addition to its name and value. A 150-byte header measured about 340 bytes.
const HEADER_OVERHEAD: usize = 200;

/// Used to estimate the number of entries, which the cache needs to size its tables.
const TYPICAL_RECORD_BYTES: usize = 4 * 1024;

/// Weighs records by their memory use in bytes.
#[derive(Clone)]
struct Weight;

impl Weighter<RecordId, Arc<CachedRecord>> for Weight {
    fn weight(&self, _: &RecordId, cached: &Arc<CachedRecord>) -> u64 {
        let body = cached.response.body.stored_bytes().map_or(0, Bytes::len);
        let headers = cached.response.headers.iter().chain(&cached.response.trailers);
        let header_bytes: usize =
            headers.map(|(name, value)| name.as_str().len() + value.len() + HEADER_OVERHEAD).sum();
        (body + header_bytes + RECORD_OVERHEAD) as u64
    }
}

impl ReplayCache {
    pub(crate) fn new(ttl: Duration, bytes: u64) -> Self {
        let estimated_records = usize::try_from(bytes).unwrap_or(usize::MAX) / TYPICAL_RECORD_BYTES;
        Self { records: Cache::with_weighter(estimated_records, bytes, Weight), ttl: Mutex::new(ttl) }
    }

    /// Changes the TTL for future entries only.
    pub(crate) fn set_ttl(&self, ttl: Duration) {
        *self.ttl.lock() = ttl;
    }

    /// Returns the record unless its entry has expired at `elapsed`.
    pub(crate) fn get(&self, id: RecordId, elapsed: Duration) -> Option<Arc<CachedRecord>> {
        let cached = self.records.get(&id)?;
        if elapsed < cached.expires_at {
            return Some(cached);
        }
        self.records.remove_if(&id, |current| Arc::ptr_eq(current, &cached));
        None
    }

    /// Caches a completed record for no longer than its remaining lifetime.
    pub(crate) fn put(
        &self,
        id: RecordId,
        fingerprint: Fingerprint,
        response: Arc<RecordedResponse>,
        lifetime: RecordLifetime,
    ) {
        let ttl = (*self.ttl.lock()).min(lifetime.remaining);
        if ttl > Duration::ZERO {
            let expires_at = lifetime.read_at.saturating_add(ttl);
            self.records.insert(id, Arc::new(CachedRecord { fingerprint, response, expires_at }));
        }
    }

    pub(crate) fn invalidate(&self, id: RecordId) {
        self.records.remove(&id);
    }
}

/// A record's remaining lifetime at the time it was read.
#[derive(Clone, Copy)]
pub(crate) struct RecordLifetime {
    /// The time until expiry, by the store's clock.
    pub(crate) remaining: Duration,
    /// This node's elapsed time from before the read.
    pub(crate) read_at: Duration,
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, StatusCode};
    use oncekey_core::Recipe;
    use oncekey_core::response::RecordedBody;

    use super::*;

    #[test]
    fn headers_count_towards_size_limit() {
        let mut headers = HeaderMap::new();
        for _ in 0..95 {
            headers.append("x-line", HeaderValue::from_static("a value of some fifty characters, as they are often"));
        }
        let status = StatusCode::OK;
        let body = RecordedBody::Stored("".into());
        let response = Arc::new(RecordedResponse { status, headers, body, trailers: HeaderMap::new(), trace: None });
        let cache = ReplayCache::new(Duration::from_secs(1), 1024 * 1024);
        let lifetime = RecordLifetime { remaining: Duration::from_secs(9), read_at: Duration::ZERO };
        for n in 0..1000_u128 {
            let fingerprint = Fingerprint::from_parts([0; 32], Recipe::default());
            cache.put(RecordId::from_bytes(n.to_be_bytes()), fingerprint, Arc::clone(&response), lifetime);
        }
        // Each of the 95 headers weighs at least 250 bytes, including `HEADER_OVERHEAD`.
        assert!(cache.records.len() <= 1024 * 1024 / (95 * 250), "{} records", cache.records.len());
    }
}
