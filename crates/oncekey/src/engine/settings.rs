//! Node-wide engine settings.

use std::time::Duration;

/// A much longer timeout, such as `Duration::MAX`, would overflow a deadline.
pub(crate) const MAX_TIMEOUT: Duration = Duration::from_hours(365 * 24);

/// Settings shared by all routes. Per-route durations are in [`oncekey_core::policy::Timing`].
///
/// A duration of more than 365 days counts as 365 days.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// How long a node's claims stay valid without a heartbeat. Heartbeats are sent three times per lease.
    pub lease: Duration,
    /// How long a completed record may be replayed from memory. Zero disables the cache.
    pub replay_cache_ttl: Duration,
    /// The size limit of the replay cache in bytes.
    pub cache_bytes: u64,
    /// The timeout for claims and other store calls.
    pub store_timeout: Duration,
    /// How long to keep retrying an outcome write.
    pub record_retry_timeout: Duration,
    /// The byte limit for outcomes that are still unrecorded after their response was sent. Further
    /// outcomes are recorded without their body.
    pub unrecorded_bytes: usize,
    /// The maximum number of concurrent executions.
    pub max_inflight: usize,
    /// The maximum number of waiters across all keys.
    pub max_waiters_total: usize,
    /// The approximate limit for the total size of queued requests, in bytes.
    pub max_queue_size: u64,
    /// Whether this node sweeps. A sweep also ends the expired claims of other nodes.
    pub sweeps: bool,
    /// The interval between sweeps.
    pub sweep_interval: Duration,
    /// The number of records per sweep batch.
    pub sweep_batch_size: u32,
}

impl Settings {
    pub(super) fn bounded(mut self) -> Self {
        let Self { lease, replay_cache_ttl, store_timeout, record_retry_timeout, sweep_interval, .. } = &mut self;
        for duration in [lease, replay_cache_ttl, store_timeout, record_retry_timeout, sweep_interval] {
            *duration = MAX_TIMEOUT.min(*duration);
        }
        self
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            lease: Duration::from_secs(30),
            replay_cache_ttl: Duration::from_secs(1),
            cache_bytes: 32 * 1024 * 1024,
            store_timeout: Duration::from_secs(5),
            record_retry_timeout: Duration::from_mins(10),
            unrecorded_bytes: 32 * 1024 * 1024,
            max_inflight: 4096,
            max_waiters_total: 10_000,
            max_queue_size: 1024 * 1024 * 1024,
            sweeps: true,
            sweep_interval: Duration::from_mins(1),
            sweep_batch_size: 1000,
        }
    }
}
