//! Metrics, spans and the access log.

pub(crate) mod access_log;
pub(crate) mod metrics;
pub(crate) mod observers;
pub(crate) mod spans;
