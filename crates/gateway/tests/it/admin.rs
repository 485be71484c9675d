//! HTTP-level tests of the admin server, using the memory store.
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
