//! The conformance cases, grouped by subject. Each case panics on failure.

pub mod admin;
pub mod audit_log;
pub mod claims;
pub mod gauges;
pub mod leases;
pub mod listing;
pub mod namespaces;
pub mod outcomes;
pub mod queue;
pub mod reclaim;
pub mod responses;
pub mod sweep;
