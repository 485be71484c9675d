//! The storage interface of oncekey.
//!
//! A [`Store`] inserts records, compares tokens and reports what it finds. It has no policy logic:
//! `oncekey-core` evaluates fingerprints, states and expiry, using the store's clock. This keeps
//! stores small and lets one conformance suite (`oncekey_testkit::store`) test all of them.
//!
//! | Trait | Needed for |
//! |---|---|
//! | [`Store`] | Executing and replaying requests |
//! | [`StoreAdmin`] | The admin API, operator commands and store gauges |
//! | [`OperationQueue`] | Asynchronous routes |
//! | [`OperationLocks`] | Keeping duplicates away from the store |
//! | [`transfer::StoreTransfer`] | `oncekey copy` |
//!
//! Only `Store` is required. A [`StoreHandle`] holds a store and its optional *capabilities*:
//! `StoreAdmin` and `OperationQueue`.
//!
//! The crate also provides [`MemoryStore`], a non-durable store for tests and trials, and the
//! [`Clock`] abstraction.

pub mod change;
#[cfg(feature = "encryption")]
pub mod encryption;
pub mod fault;
pub mod queue;
pub mod stored;
#[cfg(feature = "tls")]
pub mod tls;
pub mod transfer;

mod admin;
mod clock;
mod error;
mod guarantee;
mod handle;
mod locks;
mod memory;
mod store;

pub use admin::{
    AUDIT_RETENTION, ActionResult, AdminAction, AdminCommand, AuditChange, AuditEntry, AuditFilter, AuditPage,
    AuditSubject, Cursor, Filter, Gauges, ListedRecord, MAX_ADMIN_BATCH, MAX_AUDIT_ENTRIES, Operator, Page,
    PurgeResult, Resolution, ResolveResult, Stats, StoreAdmin, resolve_as_admin,
};
pub use clock::{Clock, ManualClock, SystemClock};
pub use error::StoreError;
pub use guarantee::Guarantee;
pub use handle::{CapabilityError, StoreHandle};
pub use locks::OperationLocks;
pub use memory::MemoryStore;
pub use queue::{OperationQueue, QueuedRequest, ReservedOperation, RetrySchedule};
pub use store::{Claim, ClaimResult, ExpectedRecord, Outcome, RecordSnapshot, Store, SweepStats, WriteResult};
