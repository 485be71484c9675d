//! The handlers for each kind of request, and the state they share.

mod execute;
pub(crate) mod keyed;
pub(crate) mod operations;
pub(crate) mod shadow;

use std::sync::Arc;

use crate::engine::Engine;
use futures_util::future::BoxFuture;
use http::{Request, Response, request};
use oncekey_core::Namespace;
use tower::Service;

use crate::body::budget::MemoryBudget;
use crate::body::{BodyError, InnerBody, RequestBody, ResponseBody};
use crate::request::auth::ForwardAuth;
use crate::request::duplicates::SharedBodies;
use crate::response::cors::Cors;
use crate::response::redirects::RecentRedirects;
use crate::response::remove_own_headers;
use crate::route::table::Routes;
use crate::telemetry::Observers;
use crate::telemetry::metrics::{RouteMetrics, UnmatchedKeys};

/// Shorthand for the bounds on a service that executes keyed requests.
pub(crate) trait InnerService:
    Service<Request<RequestBody>, Response = Response<Self::Body>, Error: Into<BodyError>, Future: Send>
    + Clone
    + Send
    + 'static
{
    type Body: InnerBody;
}

impl<S, R: InnerBody> InnerService for S
where
    S: Service<Request<RequestBody>, Response = Response<R>, Error: Into<BodyError>, Future: Send>
        + Clone
        + Send
        + 'static,
{
    type Body = R;
}

#[derive(Clone)]
pub(crate) struct LayerState {
    pub(crate) engine: Engine<Response<ResponseBody>>,
    pub(crate) namespace: Namespace,
    pub(crate) routes: Arc<Routes>,
    pub(crate) auth: Option<ForwardAuth>,
    /// Indexed like `routes`.
    pub(crate) metrics: Arc<[RouteMetrics]>,
    pub(crate) unprotected_metrics: Arc<RouteMetrics>,
    pub(crate) unmatched_keys: Arc<UnmatchedKeys>,
    pub(crate) observers: Observers,
    pub(crate) access_log: bool,
    pub(crate) cors: Option<Cors>,
    pub(crate) budget: MemoryBudget,
    pub(crate) bodies: Arc<SharedBodies>,
    pub(crate) shadow_history: Arc<shadow::History>,
    pub(crate) redirects: Arc<RecentRedirects>,
    /// The path prefix of the operation status endpoints.
    pub(crate) operations_path: Arc<str>,
    pub(crate) before_enqueue: Arc<EnqueueHook>,
}

/// Edits a request before it is queued.
pub(crate) type EnqueueHook = dyn Fn(&mut request::Parts) + Send + Sync;

/// Forwards a request unchanged and unbuffered.
pub(crate) fn pass_through<S, B: InnerBody, R: InnerBody>(
    mut inner: S,
    request: Request<B>,
) -> BoxFuture<'static, Result<Response<ResponseBody>, S::Error>>
where
    S: Service<Request<RequestBody>, Response = Response<R>>,
    S::Future: Send + 'static,
{
    let response = inner.call(request.map(RequestBody::passthrough));
    Box::pin(async move {
        let mut response = response.await?;
        remove_own_headers(response.headers_mut());
        Ok(response.map(ResponseBody::streaming))
    })
}
