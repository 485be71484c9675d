//! The conformance cases, grouped by subject. Each case panics on failure.
//!
//! `fixture` is an empty store with a manual clock (see `fixture.rs`). `fixture.store` and `fixture.other`
//! are two handles to it, which stand for two nodes. `fixture.claimed(scope, key)` makes a claim whose
//! owner has a lease of length `LEASE`. `fixture.finished` also records an outcome. Advancing the clock by
//! `LEASE` expires the claim, which makes the outcome unknown. `granted` asserts that a claim was granted
//! and returns its attempt number.

pub mod admin;
pub mod audit_log;
pub mod claims;
pub mod gauges;
pub mod leases;
pub mod listing;
pub mod namespaces;
pub mod outcomes;
pub mod reclaim;
pub mod responses;
pub mod sweep;
