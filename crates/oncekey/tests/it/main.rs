//! Tests of the library against a real PostgreSQL.

#![allow(clippy::unwrap_used, reason = "a panic fails the test")]
#![allow(clippy::float_cmp, reason = "the metrics are whole numbers")]

mod actix;
mod compression;
mod consumers;
mod current;
mod disconnects;
mod drivers;
mod duplicates;
mod failed_attempts;
mod faults;
mod fixture;
mod guides;
mod handlers;
mod hosts;
mod poolers;
mod replays;
mod requests;
mod retries;
mod run_then;
mod setup;
mod steps;
mod telemetry;
