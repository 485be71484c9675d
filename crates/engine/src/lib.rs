//! The idempotency engine: claims, executes, records and replays operations on any store,
//! independently of HTTP.
//!
//! An [`Engine`] takes a [`Call`] (an identity, a fingerprint and a handler) and returns a
//! [`CallOutcome`]. Concurrent calls for one record cause one execution. Within a process, they
//! wait for a single leader. Across processes, the store grants a single claim.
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
//! `retry` and `probe`, a retry can take over the record with a new token, which fences off the
//! earlier execution's outcome.
//!
//! No policy prevents a process from being paused for longer than the lease between its last claim
//! check and its first byte. Under `hold`, this causes a spurious `unknown`. Under the other
//! policies, it can cause a second execution with the same key.
//!
//! # Tracing
//!
//! Each step is a `tracing` span with the target [`SPAN_TARGET`], nested in the caller's span.
//!
//! # Example
//!
//! Process a queue message once:
//!
//! ```
//! use std::sync::Arc;
//! use oncekey_engine::{Engine, Job, JobOutcome, Settings};
//! use oncekey_store::{MemoryStore, SystemClock};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let clock = Arc::new(SystemClock);
//! let engine = Engine::start(Arc::new(MemoryStore::new(clock.clone())), clock, Settings::default()).await?;
//! for delivery in ["first", "again"] {
//!     let job = Job::new("send-invoice", "acc-1", "message-7")?.with_input("12 EUR");
//!     let sent = engine.once(job, |_| async { Ok::<_, std::io::Error>("invoice 1 sent") }).await;
//!     assert_eq!(sent, JobOutcome::Done { result: Some("invoice 1 sent".into()), replayed: delivery == "again" });
//! }
//! engine.shutdown(std::time::Duration::from_secs(70)).await;
//! # Ok(())
//! # }
//! ```

mod attempt;
mod call;
mod claim;
mod completion;
mod engine;
mod execute;
mod gauges;
mod jobs;
mod leader;
mod limiter;
mod metered;
mod node;
mod poller;
mod probe;
mod quota;
mod random;
mod recorder;
mod replay_cache;
mod replay_counts;
mod settings;
mod shadow;
mod single_flight;
mod spans;
mod stopwatch;
mod store_time;
mod worker;

pub use attempt::{Attempt, NotExecuted};
pub use call::{
    Call, CallOutcome, DeferredExecution, ExecutionMode, ExecutionResult, FailOpenHandler, FailOpenResult, Handler,
    Probe, ProbeResult,
};
pub use engine::Engine;
pub use jobs::{InvalidJobError, Job, JobOutcome};
pub use node::sweep;
pub use oncekey_store::fault;
pub use settings::Settings;
pub use shadow::{OTHER_SCOPE, PendingObservation, ShadowOutcome, ShadowRequest};
pub use spans::SPAN_TARGET;
pub use stopwatch::{Stopwatch, StopwatchGuard};
pub use worker::ResumeFn;
