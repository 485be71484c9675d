//! The engine on the memory store: what it executes, what it answers, and what it leaves in the records.

mod broken_store;
mod upstream;
mod world;

mod expiry;
mod failing;
mod lapsing;
mod logs;
mod mismatch;
mod nodes;
mod once;
mod one_execution;
mod owning;
mod probing;
mod quota;
mod replaying;
mod retrying;
mod shutdown;
mod store_faults;
mod streaming;
mod transactions;
mod unguarded;
mod unrecorded;
mod waiting;
mod working;
