//! End-to-end gateway tests over real sockets. See `faults` for crashes, pauses and network failures.

mod commands;
pub(crate) mod harness;
mod http;
mod lifecycle;
pub(crate) mod requests;
mod stores;
mod telemetry;
