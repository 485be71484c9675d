//! The storage interface of oncekey.
//!
//! A [`Store`] inserts records, compares tokens and reports what it finds. It has no policy logic:
//! the pure functions [`effective_state`] and [`transition()`] evaluate a [`Record`],
//! using the store's clock. This keeps stores small and lets one conformance suite
//! (`oncekey_testkit::store`) test all of them.
//!
//! Everything else calls a store through a [`StoreHandle`]. The handle does what is the same for every
//! store: metrics, encryption, operator actions and copying.
//!
//! The crate also provides [`MemoryStore`], a non-durable store for tests and trials, and the
//! [`Clock`] abstraction.

pub mod change;
pub mod claim_header;
#[cfg(feature = "encryption")]
pub mod encryption;
pub mod fault;
#[doc(hidden)]
pub mod pasted;
#[doc(hidden)]
pub mod reconnect;
pub mod record;
pub mod redirect;
pub mod stored;
#[cfg(feature = "tls")]
pub mod tls;
pub mod transfer;
#[doc(hidden)]
pub mod url;

mod admin;
mod audit;
mod cause;
mod claim;
mod clock;
mod copy;
mod error;
mod guarantee;
mod handle;
mod listing;
mod locks;
mod memory;
mod store;
mod timestamp;
mod token;
mod transition;

pub use admin::{ActionResult, AdminAction, AdminCommand, MAX_ADMIN_BATCH, Resolution, operation_of_step};
pub use audit::{
    AUDIT_RETENTION, AuditChange, AuditEntry, AuditFilter, AuditPage, AuditSubject, MAX_AUDIT_ENTRIES, Operator,
};
pub use cause::Cause;
pub use claim::{ClaimRequest, ClaimResult, ExpectedRecord, FOREVER, FullRecord, Outcome, RecordSnapshot, WriteResult};
pub use clock::{Clock, ManualClock, SystemClock};
pub use copy::{PAGE_BYTES, PAGE_RECORDS};
pub use error::StoreError;
pub use guarantee::{Guarantee, GuaranteeLevel};
pub use handle::StoreHandle;
pub use listing::{
    Counting, Cursor, Filter, Gauges, Page, Stats, is_digest, key_of_once, source_name, stored_key, stored_source,
};
pub use locks::OperationLocks;
pub use memory::MemoryStore;
pub use record::{EffectiveState, Record, State, effective_state};
pub use store::{Expected, Steps, Store, StoreInfo, SweepStats, Update};
pub use timestamp::Timestamp;
pub use token::{OwnerId, Token};
pub use transition::{Event, TransitionError, transition};
