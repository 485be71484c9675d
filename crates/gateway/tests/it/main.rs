//! End-to-end tests of the `oncekey` binary: its output, exit codes and behavior between real
//! clients and upstreams. The `fault-points` feature adds fault injection tests.

mod admin;
mod command;
mod compatibility;
mod configuration;
mod exactly_once;
mod explain;
#[cfg(feature = "fault-points")]
mod faults;
mod gateway;
mod manual;
mod metric_counts;
mod monitoring;
mod server;
mod verify;
