//! Types and pure functions that implement the oncekey protocol.
//!
//! This crate uses no async runtime, I/O, clock or randomness. Callers pass in the time as a
//! [`Timestamp`] and generate tokens themselves. It covers:
//!
//! - validating a [`Key`] and a [`Scope`] and deriving their [`Identity`] and [`RecordId`];
//! - deciding whether two requests are the same operation ([`fingerprint`]);
//! - the state machine of a [`Record`] ([`effective_state`], [`transition()`]);
//! - classifying and recording upstream responses ([`policy`], [`response`]);
//! - error responses for clients ([`Problem`]).
//!
//! Stores contain no policy: they insert records, compare tokens and report their contents. All
//! decisions are made here, from the reported record and the store's clock, so every store behaves
//! the same. The cost is a second round trip in the rare case that a `failed` or expired record is
//! claimed again.
//!
//! ```
//! use oncekey_core::{Key, KeyFormat};
//! let quoted = Key::parse(b"\"abc\"", KeyFormat::Any)?;
//! let bare = Key::parse(b"abc", KeyFormat::Any)?;
//! assert_eq!(quoted, bare);
//! # Ok::<(), oncekey_core::KeyError>(())
//! ```

pub mod fingerprint;
pub mod policy;
pub mod problem;
pub mod response;

mod guarantee;
mod header_name;
mod identity;
mod json_text;
mod key;
pub mod record;
mod scope;
mod timestamp;
mod token;
mod trace_context;
mod transition;

pub use fingerprint::{Fingerprint, Recipe};
pub use guarantee::GuaranteeLevel;
pub use identity::{Identity, InvalidNamespace, InvalidRecordId, Namespace, RecordId};
pub use key::{Key, KeyError, KeyFormat};
pub use problem::Problem;
pub use record::{EffectiveState, Record, State, effective_state};
pub use response::RecordedResponse;
pub use scope::{Scope, ScopeError, ScopeSource, ScopeSourceError};
pub use timestamp::Timestamp;
pub use token::{OwnerId, Token};
pub use trace_context::{InvalidTraceContext, TraceContext};
pub use transition::{Event, TransitionError, transition};
