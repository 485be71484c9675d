//! Single faults at exact moments: killed or paused gateways, client disconnects, full disks and shutdown.
//!
//! The checker in [`history`] compares client responses, upstream executions and final records.
//! Negative controls, named `control_*`, run a scenario with an unsafe setting or store, and the
//! checker must report the violation. `history::tests` covers the violations that only a bug can cause.
//!
//! A scenario ends with `Fixture::check`, which runs the checker.

mod client_disconnects;
mod concurrency;
mod fixture;
mod full_disk;
mod history;
mod http2;
mod kills;
mod overload;
mod panics;
mod pauses;
mod postgres;
mod redis;
mod redis_lock;
mod shutdown;
mod unknowns;
