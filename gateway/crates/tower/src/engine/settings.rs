//! Node-wide engine settings.

use std::time::Duration;

/// The upper limit for timeouts. A much longer one, such as `Duration::MAX`, would overflow a deadline.
pub(crate) const MAX_TIMEOUT: Duration = Duration::from_hours(365 * 24);

/// Settings shared by all routes. Per-route durations are in [`Timing`](crate::policy::Timing).
///
/// A duration of more than 365 days counts as 365 days.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// How long a node's claims stay valid without a heartbeat. Heartbeats are sent three times per lease.
    ///
    /// After a node crashes, retries of its operations wait up to this long. A node that is paused, or cannot reach the
    /// store, for longer than this is treated as dead. The lease does not limit how long a handler may run. Defaults to
    /// 30 seconds.
    ///
    /// A shorter lease needs more heartbeats, and makes it more likely that a pause or an outage is mistaken for a
    /// crash. Such a mistake affects the requests that the paused node is running:
    ///
    /// - On a transactional route, a retry takes over, and the first attempt can no longer commit. The handler runs
    ///   twice, but commits only once. If the pause comes between `oncekey.complete` and the commit, the retry waits
    ///   until PostgreSQL aborts the first attempt's transaction for being idle for 30 seconds.
    /// - On any other route, retries get 504 `outcome-unknown` until the node records its response.
    pub node_lease: Duration,
    /// How long a completed record may be replayed from memory. Zero disables the cache. Defaults to 1 second.
    pub replay_cache_ttl: Duration,
    /// The size limit of the replay cache in bytes. Defaults to 32 MiB.
    pub cache_bytes: u64,
    /// The timeout for claims and other store calls. Defaults to 5 seconds.
    pub store_timeout: Duration,
    /// How long to keep trying to write an attempt's outcome while the store fails. Defaults to 10 minutes.
    pub record_retry_timeout: Duration,
    /// The memory limit, in bytes, for response bodies that were sent to their clients but are still waiting to be
    /// written to the store.
    ///
    /// A response that does not fit within this limit is recorded without its body. Defaults to 32 MiB.
    pub unrecorded_bytes: usize,
    /// The maximum number of concurrent executions. Defaults to 4,096.
    pub max_inflight: usize,
    /// The maximum number of calls that may wait for another call's execution, across all keys. Defaults to 10,000.
    pub max_waiters_total: usize,
    /// Whether this process deletes expired records, and ends the expired claims of other processes. Defaults to true.
    pub sweeps: bool,
    /// The interval between sweeps. Defaults to 1 minute.
    pub sweep_interval: Duration,
    /// The number of records per sweep batch. Defaults to 100.
    ///
    /// A sweep repeats its batches until no expired records remain. On PostgreSQL, a request that reuses an expired key
    /// waits for the batch that deletes its record, so a large batch of large responses can make requests time out.
    pub sweep_batch_size: u32,
}

impl Settings {
    pub(super) fn bounded(mut self) -> Self {
        let Self { node_lease, replay_cache_ttl, store_timeout, record_retry_timeout, sweep_interval, .. } = &mut self;
        for duration in [node_lease, replay_cache_ttl, store_timeout, record_retry_timeout, sweep_interval] {
            *duration = MAX_TIMEOUT.min(*duration);
        }
        self
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            node_lease: Duration::from_secs(30),
            replay_cache_ttl: Duration::from_secs(1),
            cache_bytes: 32 * 1024 * 1024,
            store_timeout: Duration::from_secs(5),
            record_retry_timeout: Duration::from_mins(10),
            unrecorded_bytes: 32 * 1024 * 1024,
            max_inflight: 4096,
            max_waiters_total: 10_000,
            sweeps: true,
            sweep_interval: Duration::from_mins(1),
            sweep_batch_size: 100,
        }
    }
}
