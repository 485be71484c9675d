//! HTTP-level tests of the admin server, using the memory store.
//!
//! `fixture.completed(key)` and `fixture.unknown(key)` create a record in that state, in the scope `acc-1`
//! on the route `/orders`. `fixture.processing(scope, key)` creates a running one. The manual clock starts
//! at 2025-11-30T10:53:20Z. Advancing the clock by `LEASE` expires running claims. `fixture.invalidated`
//! lists the IDs evicted from the replay cache.
#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

mod access;
mod audit;
mod bulk;
mod changes;
mod faults;
mod fixture;
mod health;
mod history;
mod json;
mod list;
mod listener;
mod openapi;
mod versions;
