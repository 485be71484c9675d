//! Derives the options of the server and the engine from the configuration.

use oncekey::engine::Settings;
use oncekey_proxy::server::ServerOptions;

use crate::config::Config;

/// The `max_buffer_size` memory limit is split into this many equal shares.
const MEMORY_SHARES: u64 = 8;

/// The engine uses one share for the replay cache, and one for outcomes that it has not yet been able
/// to write to the store.
const ENGINE_SHARES: u64 = 2;

/// Returns the bytes available for buffered bodies: the shares that the engine does not use.
pub(crate) fn body_budget(config: &Config) -> u64 {
    config.limits.buffered / MEMORY_SHARES * (MEMORY_SHARES - ENGINE_SHARES)
}

pub(crate) fn engine_settings(config: &Config) -> Settings {
    let share = config.limits.buffered / MEMORY_SHARES;
    Settings {
        lease: config.store.lease,
        replay_cache_ttl: config.store.replay_cache_ttl,
        cache_bytes: share,
        store_timeout: config.store.timeout,
        record_retry_timeout: config.store.record_retry_timeout,
        unrecorded_bytes: usize::try_from(share).unwrap_or(usize::MAX),
        max_inflight: config.limits.inflight,
        max_waiters_total: config.limits.waiters,
        max_queue_size: config.limits.queued,
        sweeps: true,
        sweep_interval: config.sweep.interval,
        sweep_batch_size: config.sweep.batch_size,
    }
}

pub(crate) fn server_options(config: &Config) -> ServerOptions {
    let server = &config.server;
    ServerOptions {
        max_connections: server.max_connections,
        max_streams: server.max_streams,
        max_header_bytes: server.max_header_bytes,
        max_headers: server.max_headers,
        header_read_timeout: server.header_read_timeout,
        body_read_timeout: server.body_read_timeout,
        write_timeout: server.write_timeout,
        idle_timeout: server.idle_timeout,
    }
}
