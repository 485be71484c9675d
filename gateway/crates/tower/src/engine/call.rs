//! The engine's input and output types.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use http::Response;
use oncekey_core::fingerprint::{Host, Mismatch, recipe_for_retry};
use oncekey_core::policy::ResponseClass;
use oncekey_core::{Fingerprint, Identity, Recipe, RecordedResponse};
use oncekey_store::record::Origin;
use oncekey_store::{Cause, FOREVER, RecordSnapshot};

use super::attempt::{Attempt, NotExecuted};
use super::reply::Reply;
use super::settings::MAX_TIMEOUT;
use super::timers::Timers;
use crate::body::ResponseBody;
use crate::body::stream::ResponseStream;
use crate::policy::{Policy, Timing};

/// A request for an operation, to be executed at most once.
pub struct Call {
    /// Namespace, scope and key.
    pub identity: Identity,
    /// The request's fingerprint under the route's current settings.
    pub fingerprint: Fingerprint,
    /// The host that a record must match.
    pub host: Host,
    /// Request details shown to operators.
    pub origin: Origin,
    /// The route's policy. A timeout of more than 365 days counts as 365 days.
    pub policy: Arc<Policy>,
    /// The request, and the service that executes it.
    pub handler: Box<dyn Handler>,
    /// Measures the time spent executing and waiting.
    pub timers: Arc<Timers>,
}

impl Call {
    /// Shortens durations, such as `Duration::MAX`, that would overflow a deadline or a stored expiry time.
    pub(super) fn bound_durations(&mut self) {
        let timing = &self.policy.timing;
        if timing.longest_timeout() <= MAX_TIMEOUT && timing.ttl.max(timing.unknown_ttl) <= FOREVER {
            return;
        }
        let timing = &mut Arc::make_mut(&mut self.policy).timing;
        let Timing { duplicate_wait, upstream_timeout, connect_timeout, record_timeout, response_timeout, .. } = timing;
        let timeouts = [duplicate_wait, upstream_timeout, connect_timeout, record_timeout];
        for timeout in timeouts.into_iter().chain(response_timeout) {
            *timeout = MAX_TIMEOUT.min(*timeout);
        }
        timing.ttl = FOREVER.min(timing.ttl);
        timing.unknown_ttl = FOREVER.min(timing.unknown_ttl);
    }

    /// Returns why this is not the request that has the fingerprint `stored`, or `None` if it is.
    pub(super) fn mismatch(&self, stored: &Fingerprint) -> Option<Mismatch> {
        if self.fingerprint == *stored {
            return None;
        }
        match recipe_for_retry(self.fingerprint.recipe(), &self.host, stored.recipe()) {
            Ok(recipe) => (self.handler.fingerprint(recipe) != *stored).then_some(Mismatch::Request),
            Err(mismatch) => Some(mismatch),
        }
    }
}

/// Owns a request and sends it at most once. Its futures run until `upstream_timeout`, even if the
/// caller goes away.
pub trait Handler: Send + Sync {
    /// Computes the request's fingerprint under an existing record's recipe.
    fn fingerprint(&self, recipe: &Recipe) -> Fingerprint;

    /// Returns whether this request is the one that a client sends when it follows the last redirect in `redirects`.
    /// Those are the redirects that were recorded for this key, oldest first.
    ///
    /// If this returns `true`, the request executes under a separate record. So it must return `false` for a retry of a
    /// request that got one of the redirects, or that request would execute twice.
    fn follows(&self, _redirects: &[RecordSnapshot]) -> bool {
        false
    }

    /// Executes the request under a claim.
    fn execute(self: Box<Self>, attempt: Attempt) -> BoxFuture<'static, Result<AttemptResponse, Failure>>;

    /// Sends the request without a claim, because the store is unavailable and the route fails open.
    fn forward(self: Box<Self>) -> BoxFuture<'static, Result<Response<ResponseBody>, Failure>>;
}

/// The response to an attempt.
pub struct AttemptResponse {
    /// The response for the call that executed. Boxed because it passes through many futures.
    pub original: Box<Response<ResponseBody>>,
    /// The response to record, and what it says about the operation.
    pub classified: Classified,
    /// Set if the body is still arriving.
    pub stream: Option<ResponseStream>,
}

/// A response, together with the outcome that it indicates for its operation, such as completed or failed.
pub struct Classified {
    /// The response to record and replay.
    pub response: Arc<RecordedResponse>,
    /// The outcome that the response stands for, derived from its status or declared by the handler.
    pub class: ResponseClass,
    /// Whether the response is a success, or the handler declared its `class` explicitly. If an earlier attempt left
    /// the outcome unknown, the record stays `unknown` unless this is true.
    pub conclusive: bool,
    /// Whether the upstream uses oncekey too, and has rejected the request with the problem `in-progress`.
    pub is_in_progress: bool,
}

/// The reason why an attempt has no response.
pub enum Failure {
    /// Nothing was executed.
    NotSent(NotExecuted),
    /// The operation may have been executed. The cause is stored, and the details are logged.
    Lost(Cause, String),
}

/// The result of a call.
pub enum CallResult {
    /// This call's handler ran and responded.
    Executed {
        /// The original response.
        original: Box<Response<ResponseBody>>,
        /// The effect of the response on the record.
        class: ResponseClass,
    },
    /// The store failed, and the request was forwarded without a claim or a record.
    FailedOpen(Result<Box<Response<ResponseBody>>, Failure>),
    /// The call gets a replay or a problem, instead of a response from its own handler.
    Reply(Reply),
}

impl From<Reply> for CallResult {
    fn from(reply: Reply) -> Self {
        Self::Reply(reply)
    }
}

/// A call's result, and possibly the call itself if its handler has not run. The call is handed back because it may be
/// following a redirect, and must then run again under a separate record.
pub(super) type Answer = (CallResult, Option<Box<Call>>);
