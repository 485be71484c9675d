//! Derives the options of the server and the engine from the configuration.

use oncekey_proxy::server::ServerOptions;

use crate::config::Settings;

/// The `max_buffer_size` memory limit is split into this many equal shares.
const MEMORY_SHARES: u64 = 8;

/// The engine uses one share for the replay cache, and one for outcomes that it has not yet been able
/// to write to the store.
const ENGINE_SHARES: u64 = 2;

/// Returns the bytes available for buffered bodies: the shares that the engine does not use.
pub(crate) fn body_budget(settings: &Settings) -> u64 {
    settings.max_buffer_size.value / MEMORY_SHARES * (MEMORY_SHARES - ENGINE_SHARES)
}

pub(crate) fn engine_settings(settings: &Settings) -> oncekey_tower::Settings {
    let share = settings.max_buffer_size.value / MEMORY_SHARES;
    let mut engine = oncekey_tower::Settings::default();
    engine.node_lease = settings.node_lease.value;
    engine.replay_cache_ttl = settings.replay_cache_ttl.value;
    engine.cache_bytes = share;
    engine.store_timeout = settings.store_timeout.value;
    engine.record_retry_timeout = settings.record_retry_timeout.value;
    engine.unrecorded_bytes = usize::try_from(share).unwrap_or(usize::MAX);
    engine.max_inflight = settings.max_inflight.value as usize;
    engine.max_waiters_total = settings.max_waiters_total.value as usize;
    engine.sweep_interval = settings.sweep_interval.value;
    engine.sweep_batch_size = settings.sweep_batch_size.value;
    engine
}

pub(crate) fn server_options(settings: &Settings) -> ServerOptions {
    ServerOptions {
        max_connections: settings.max_connections.value as usize,
        max_streams: settings.max_streams.value,
        max_header_bytes: settings.max_header_bytes.value.try_into().expect("the limit is 1MiB"),
        max_headers: settings.max_headers.value as usize,
        header_read_timeout: settings.header_read_timeout.value,
        body_read_timeout: settings.body_read_timeout.value,
        write_timeout: settings.write_timeout.value,
        idle_timeout: settings.client_idle_timeout.value,
    }
}
