//! The conformance suite for oncekey stores, and utilities for fault injection, log capture,
//! virtual time and benchmarks.
//!
//! To run the suite, pass [`suite!`] a function that creates a [`Fixture`]:
//!
//! ```
//! # use std::sync::Arc;
//! # use oncekey_store::MemoryStore;
//! # use oncekey_testkit::store::{Fixture, START};
//! fn memory() -> Fixture {
//!     Fixture::new(|clock| Arc::new(MemoryStore::new(clock)))
//! }
//! # #[cfg(test)]
//! oncekey_testkit::store::suite!(memory);
//! # let _ = memory();
//! ```
//!
//! Each case is an `async fn(Fixture)` in [`cases`] that panics on failure, so negative controls
//! can call it with a broken store. A test checks that the macros list every case. Store-specific
//! behavior belongs in the store's own tests.

#![expect(clippy::missing_panics_doc, reason = "test code reports failures by panicking")]

pub mod cases;
pub mod samples;

mod actions;
mod broken;
mod clock;
mod expect;
mod faulty;
mod fixture;
mod gate;
mod log_capture;
mod suite;

pub use crate::{namespace_suite, suite};
pub use actions::Actions;
pub use broken::{BrokenStore, Defect};
pub use clock::advance_time;
pub use expect::{existing_record, fenced, granted, written};
pub use faulty::{Fault, FaultyStore, Op};
pub use fixture::{Fixture, LEASE, START, block_on, insert_completed};
pub use gate::Gate;
pub use log_capture::{Log, SubscriberGuard, set_subscriber};
