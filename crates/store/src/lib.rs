//! The storage interface of oncekey.
//!
//! A [`Store`] inserts records, compares tokens and reports what it finds. It has no policy logic:
//! `oncekey-core` evaluates fingerprints, states and expiry, using the store's clock. This keeps
//! stores small and lets one conformance suite (`oncekey-store-test`) test all of them.
//!
//! The crate also provides [`MemoryStore`], a non-durable store for tests and trials, and the
//! [`Clock`] abstraction.

pub mod change;
pub mod fault;
pub mod queue;
pub mod shadow;
pub mod stored;

mod admin;
mod clock;
mod error;
mod fence;
mod memory;
mod store;
mod transaction;

pub use admin::{
    AUDIT_RETENTION, ActionResult, AdminAction, AdminCommand, AuditChange, AuditEntry, AuditFilter, AuditPage,
    AuditSubject, MAX_ADMIN_BATCH, MAX_AUDIT_ENTRIES, Operator, PurgeResult, Resolution, ResolveResult,
};
pub use clock::{Clock, ManualClock, SystemClock};
pub use error::StoreError;
pub use fence::Fence;
pub use memory::MemoryStore;
pub use queue::{QueuedRequest, ReservedOperation, RetrySchedule};
pub use shadow::ShadowCount;
pub use store::{
    Claim, ClaimResult, Cursor, ExpectedRecord, Filter, Gauges, Guarantee, ListedRecord, Outcome, Page, RecordSnapshot,
    Reencryption, Stats, Store, SweepStats, WriteResult,
};
pub use transaction::{
    BeforeCommit, BeginResult, DeferredHandler, ResponseFn, Transaction, TransactionAction, TransactionHandle,
    TransactionResult, TransactionalStore,
};
