//! The engine's input and output types.
//!
//! A *recipe* is the version and settings with which a fingerprint was computed. Each record keeps
//! its own, which can differ from the route's current one. The type parameter `A` is the response
//! that the executing call receives. Duplicates receive a `RecordedResponse` instead.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use oncekey_core::policy::{Policy, ResponseClass};
use oncekey_core::record::Origin;
use oncekey_core::{Cause, Fingerprint, Identity, Recipe, RecordedResponse};
use oncekey_store::QueuedRequest;
use tokio::sync::oneshot;

use crate::engine::attempt::{Attempt, NotExecuted};
use crate::engine::stopwatch::Stopwatch;

/// A request for an operation, to be executed at most once.
pub struct Call<A> {
    /// Namespace, scope and key.
    pub identity: Identity,
    /// The request's fingerprint under the route's current recipe.
    pub fingerprint: Fingerprint,
    /// Computes the fingerprint under an existing record's recipe.
    pub refingerprint: Arc<dyn Fn(&Recipe) -> Fingerprint + Send + Sync>,
    /// Request details shown to operators.
    pub origin: Origin,
    /// The route's policy.
    pub policy: Arc<Policy>,
    /// Executes the operation, once per granted claim.
    pub handler: Handler<A>,
    /// Runs the request without a claim if the store is unavailable at claim time. With `None`, the
    /// request is rejected instead.
    pub fail_open: Option<FailOpenHandler<A>>,
    /// Whether to execute or enqueue the operation.
    pub mode: ExecutionMode,
    /// Measures the time spent waiting for another call's execution.
    pub wait_timer: Arc<Stopwatch>,
}

impl<A> Call<A> {
    pub(crate) fn matcher(&self) -> RequestMatcher<'_> {
        RequestMatcher { fingerprint: &self.fingerprint, refingerprint: &*self.refingerprint }
    }
}

/// Compares a request with stored fingerprints.
#[derive(Clone, Copy)]
pub(crate) struct RequestMatcher<'a> {
    pub(crate) fingerprint: &'a Fingerprint,
    pub(crate) refingerprint: &'a (dyn Fn(&Recipe) -> Fingerprint + Send + Sync),
}

impl RequestMatcher<'_> {
    /// Returns whether the request matches `stored` under that fingerprint's recipe.
    pub(crate) fn matches(&self, stored: &Fingerprint) -> bool {
        if self.fingerprint.recipe() == stored.recipe() {
            self.fingerprint == stored
        } else {
            (self.refingerprint)(stored.recipe()) == *stored
        }
    }
}

/// When an operation is executed.
#[derive(Clone, Debug, Default)]
pub enum ExecutionMode {
    /// Execute now while the caller waits.
    #[default]
    Immediate,
    /// Enqueue this request without calling the handler. The caller immediately gets `Accepted` or
    /// the existing outcome.
    Enqueue(QueuedRequest),
    /// Execute a queued operation and requeue it if the attempt is retryable. Only
    /// [`Engine::spawn_workers`](crate::engine::Engine::spawn_workers) uses this mode.
    Dequeued,
}

/// Executes an operation. The future runs until `upstream_timeout` even if the caller goes away.
pub type Handler<A> = Arc<dyn Fn(Attempt) -> BoxFuture<'static, ExecutionResult<A>> + Send + Sync>;

/// Runs a request without a claim or a record. It is called once, and the future is not dropped
/// before `upstream_timeout`.
pub type FailOpenHandler<A> = Arc<dyn Fn() -> BoxFuture<'static, FailOpenResult<A>> + Send + Sync>;

/// The result of running a request without a claim.
pub enum FailOpenResult<A> {
    /// The handler returned a response.
    Responded(A),
    /// Nothing was executed.
    NotExecuted(NotExecuted),
    /// The request may have been executed. The reason is logged.
    Ambiguous(String),
}

/// The result of a handler.
pub enum ExecutionResult<A> {
    /// The handler returned a complete response.
    Responded {
        /// The response for the original caller.
        original: A,
        /// The response to record and replay.
        response: RecordedResponse,
        /// The classification that determines the record's state.
        class: ResponseClass,
        /// Whether the response is a success or the handler declared its `class`. If an earlier
        /// attempt has an unknown outcome, only such a response takes the record out of `unknown`.
        conclusive: bool,
    },
    /// The response is streamed. Without a `capture`, it is recorded without its body before
    /// `original` is returned.
    Streaming {
        /// The response for the original caller.
        original: A,
        /// The response to record, without a body.
        response: RecordedResponse,
        /// The classification of the response head.
        class: ResponseClass,
        /// See [`ExecutionResult::Responded`].
        conclusive: bool,
        /// Reads the rest of the response. Runs to completion even if `original` is dropped.
        continuation: BoxFuture<'static, ()>,
        /// Lets `continuation` supply the body for the record.
        capture: Option<StreamCapture>,
    },
    /// Nothing was executed.
    NotExecuted(NotExecuted),
    /// The operation may have been executed. The cause is stored, and the details are logged.
    Ambiguous(Cause, String),
}

/// Delays the recording of a streamed response until its body is known (protocol rule R7).
///
/// It is dropped unused on a transactional route, and if the response does not complete the operation.
#[derive(Debug)]
pub struct StreamCapture {
    /// Receives the response with its body. If the sender is dropped, `upstream_timeout` passes or
    /// the node shuts down, the response is recorded without its body.
    pub response: oneshot::Receiver<RecordedResponse>,
    /// Dropped when the end of the stream may be delivered: once the outcome is recorded, or after
    /// `record_timeout`.
    pub recorded: oneshot::Sender<()>,
}

/// The outcome of a call.
pub enum CallOutcome<A> {
    /// This call's handler ran and responded.
    Executed {
        /// The original response.
        original: A,
        /// The classification of the response.
        class: ResponseClass,
    },
    /// The store failed, and the request ran without a claim or a record.
    FailOpen(FailOpenResult<A>),
    /// This call has no response of its own.
    Shared(SharedOutcome),
}

impl<A> CallOutcome<A> {
    /// Returns whether `response` rejects a queued request permanently, so that the worker should
    /// not retry it. Only the client can follow a redirect or renew credentials (protocol rule L8).
    pub(crate) fn is_final_rejection(&self, response: &RecordedResponse) -> bool {
        matches!(self, Self::Executed { class: ResponseClass::Released, .. })
            || matches!(response.status.as_u16(), 401 | 403)
    }
}

impl<A> From<SharedOutcome> for CallOutcome<A> {
    fn from(outcome: SharedOutcome) -> Self {
        Self::Shared(outcome)
    }
}

/// An outcome that can be given to any number of concurrent calls.
#[derive(Clone, Debug)]
pub enum SharedOutcome {
    /// Another call executed the operation.
    Replayed {
        /// The recorded response.
        response: Arc<RecordedResponse>,
        /// Whether this call waited for that execution.
        waited: bool,
        /// Whether that execution left the record `failed`, so that a retry executes again.
        retryable: bool,
    },
    /// The operation is still running.
    InProgress,
    /// The operation was accepted for background execution.
    Accepted {
        /// Whether this call enqueued it.
        newly_queued: bool,
    },
    /// The key was already used for a different request.
    KeyReused,
    /// The operation may have been executed.
    Unknown {
        /// Whether a retry can determine the outcome, either through the policy or by finding out
        /// whether a transaction committed.
        recoverable: bool,
    },
    /// Nothing was or will be executed for this call.
    NotExecuted,
    /// A transactional attempt ended without a response and can no longer commit. A retry executes.
    NotCommitted,
    /// The concurrency limit was reached or the queue is full. Nothing was claimed.
    Overloaded,
    /// The store failed before anything was executed.
    StoreUnavailable,
    /// The record exists but cannot be read.
    Unreadable,
}
