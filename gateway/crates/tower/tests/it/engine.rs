//! Engine tests on the memory store.
//!
//! Outcomes are compared as text, such as `executed run 1`. `describe` in `fixture.rs` explains each form.
//!
//! `fixture.clock` decides when leases and records expire, whereas `advance_time` fires Tokio's timers.
//! `clock.jump` moves only the store's time, like a faulty time server. A `control_` test removes the
//! behavior under test, to show that the result depends on it.

mod fixture;
mod upstream;

mod claim_check;
mod execution;
mod expiry;
mod fail_open;
mod failures;
mod late_claims;
mod locks;
mod logs;
mod mismatch;
mod nodes;
mod one_execution;
mod release;
mod replay;
mod retry_policy;
mod shutdown;
mod store_faults;
mod streaming;
mod unrecorded;
mod waiters;
