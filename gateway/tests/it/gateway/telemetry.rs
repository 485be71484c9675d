//! Logs, metrics and traces, and the secrets that must not appear in them.

mod access_log;
mod metrics;
mod redaction;
mod traces;
