//! Engine tests on the memory store.

mod broken_store;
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
mod queue;
mod release;
mod replay;
mod retry_policy;
mod shutdown;
mod store_faults;
mod streaming;
mod unrecorded;
mod waiters;
