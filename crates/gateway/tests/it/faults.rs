//! Fault injection: killed or paused gateways, client disconnects, full disks and shutdown.
//!
//! The checker in [`history`] compares client responses, upstream executions and final records.
//! Each kind of fault has negative controls named `control_*`. They run the same scenario on a
//! gateway that deliberately breaks a rule (see `oncekey_store::fault`), and the checker must
//! report the violation.

mod client_disconnects;
mod concurrency;
mod fixture;
mod full_disk;
mod history;
mod http2;
mod kills;
mod panics;
mod pauses;
mod postgres;
mod queue;
mod redis;
mod redis_lock;
mod shutdown;
mod store_disconnects;
mod unknowns;
