//! The idempotency engine: claims, executes, records and replays operations on any store,
//! independently of HTTP.
//!
//! An [`Engine`] takes a [`Call`] (an identity, a fingerprint and a handler) and returns a
//! [`CallOutcome`]. Concurrent calls for one record cause one execution. Within a process, they
//! wait for a single leader. Across processes, the store grants a single claim.
//!
//! # Terms
//!
//! A *node* is one running process. The concurrent calls for one record on a node form a *flight*.
//! One of them, the *leader*, calls the store and runs the handler. The others are *followers*,
//! also called *waiters*.
//!
//! A *claim* is the exclusive right to execute an operation. It stays valid while its node renews a
//! *lease* with heartbeats. Each claim has a random token, and a write with an outdated token is
//! rejected, or *fenced*.
//!
//! # The path of a call
//!
//! | Step | Module |
//! |---|---|
//! | Replay or report a mismatch from the cache | `dispatcher`, `replay_cache` |
//! | Become the leader, or wait for it | `dispatcher`, `single_flight` |
//! | Take a permit and claim | `leader`, `claim` |
//! | If a record exists, choose the next action | `decide` |
//! | Run the handler and record its outcome | `leader::execute`, `leader::sql_completion` |
//! | Reply, or try again for a waiter if nothing ran | `leader` |
//!
//! # Cancellation
//!
//! The leader runs in its own task. If the caller goes away, execution continues and the outcome is
//! recorded for the next retry. Callers therefore cannot cancel a handler: it runs until it
//! finishes or reaches `upstream_timeout`.
//!
//! # Unknown outcomes
//!
//! Under the `hold` policy, an operation with an unknown outcome is never executed again. Under
//! `retry`, a retry can take over the record with a new token, which fences off the
//! earlier execution's outcome.
//!
//! No policy prevents a process from being paused for longer than the lease between its last claim
//! check and its first byte. Under `hold`, this causes a spurious `unknown`. Under the other
//! policies, it can cause a second execution with the same key.
//!
//! # Tracing
//!
//! Each step is a `tracing` span with the target [`SPAN_TARGET`], nested in the caller's span.

mod attempt;
mod backlog;
mod backoff;
mod call;
mod claim;
mod decide;
mod dispatcher;
#[expect(clippy::module_inception, reason = "holds the type of the same name")]
mod engine;
mod gauges;
mod late_claims;
mod leader;
mod limiter;
mod node;
mod poller;
mod random;
mod recorder;
mod replay_cache;
mod replay_counts;
mod settings;
mod shutdown;
mod single_flight;
mod spans;
mod stopwatch;
mod store_time;
mod waiters;
mod worker;

pub use attempt::{Attempt, NotExecuted};
pub use call::{
    Call, CallOutcome, ExecutionMode, ExecutionResult, FailOpenHandler, FailOpenResult, Handler, SharedOutcome,
    StreamCapture,
};
pub use engine::Engine;
pub use limiter::{FairLimiter, FairPermit, OVERLOAD_TIMEOUT, ScopeId};
pub use node::sweep;
pub use settings::Settings;
pub use shutdown::ShutdownSignal;
pub use spans::SPAN_TARGET;
pub use stopwatch::{Stopwatch, StopwatchGuard};
pub use waiters::DisconnectSignal;
pub use worker::ResumeFn;
