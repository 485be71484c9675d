//! End-to-end tests of the `oncekey` binary: its output, exit codes and behavior between real
//! clients and upstreams. The `fault-points` feature adds fault injection tests.
//!
//! `x-test-*` request headers tell the upstream how to respond; `CountingUpstream` lists them.
//! `x-test-gate` holds the upstream's response until the test opens the named gate. `x-test-cut` makes the
//! upstream execute and then drop the connection. `x-serial` numbers the upstream's executions.
//! `payload(n, length)` is the body that the upstream generates for its nth request.
//!
//! `by_tier(a, b)` is `b` under `cargo xtask test --full`, and `a` otherwise.

mod admin;
mod chaos;
mod command;
mod compatibility;
mod configuration;
mod exactly_once;
mod explain;
#[cfg(feature = "fault-points")]
mod faults;
mod gateway;
mod manual;
mod monitoring;
mod server;
mod verify;
