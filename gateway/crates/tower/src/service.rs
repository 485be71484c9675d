//! The handlers for each kind of request, and the state they share.

mod execute;
pub(crate) mod keyed;
pub(crate) mod operations;
pub(crate) mod shadow;

use std::ops::Deref;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use http::{Request, Response};
use oncekey_core::fingerprint::decode_buffer_size;
use oncekey_core::{Namespace, Problem};
use tower::Service;

use crate::body::budget::MemoryBudget;
use crate::body::{BodyError, InnerBody, RequestBody, ResponseBody};
use crate::engine::Engine;
use crate::request::BufferedRequest;
use crate::request::auth::ForwardAuth;
use crate::request::duplicates::SharedBodies;
use crate::request::jsonrpc::SessionCalls;
use crate::response::cors::Cors;
use crate::response::remove_own_headers;
use crate::route::Route;
use crate::route::table::Routes;
use crate::telemetry::metrics::{RouteMetrics, UnmatchedKeys};
use crate::telemetry::observers::Observers;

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
    pub(crate) engine: Engine,
    pub(crate) namespace: Namespace,
    pub(crate) routes: Arc<Routes>,
    pub(crate) auth: Option<ForwardAuth>,
    /// Indexed like `routes`.
    pub(crate) metrics: Arc<[RouteMetrics]>,
    pub(crate) unprotected_metrics: Arc<RouteMetrics>,
    pub(crate) unmatched_keys: Arc<UnmatchedKeys>,
    /// Counts the webhook deliveries that were acknowledged although their body differs from the handled one.
    pub(crate) webhook_differences: metrics::Counter,
    pub(crate) observers: Observers,
    pub(crate) access_log: bool,
    pub(crate) cors: Option<Cors>,
    pub(crate) budget: MemoryBudget,
    pub(crate) bodies: Arc<SharedBodies>,
    pub(crate) session_calls: Arc<SessionCalls>,
    pub(crate) shadow_history: Arc<shadow::History>,
    /// The path prefix of the URLs that clients poll.
    pub(crate) operations_path: Arc<str>,
}

/// Bodies up to this many bytes take a millisecond or two and are parsed inline.
const INLINE_PARSE_LIMIT: u64 = 256 * 1024;

/// The route that a request matched, in the layer that received the request.
#[derive(Clone)]
pub(crate) struct MatchedRoute {
    pub(crate) layer: Arc<LayerState>,
    pub(crate) index: usize,
}

impl Deref for MatchedRoute {
    type Target = Route;

    fn deref(&self) -> &Route {
        self.layer.routes.get(self.index)
    }
}

impl MatchedRoute {
    pub(crate) fn metrics(&self) -> &RouteMetrics {
        &self.layer.metrics[self.index]
    }

    /// Replaces an unreadable key with no key, if the route forwards such requests.
    pub(crate) fn tolerate_unreadable<K>(&self, key: Result<Option<K>, Problem>) -> Result<Option<K>, Problem> {
        match key {
            Err(problem) if self.treats_as_no_key(&problem) => {
                self.metrics().log_unreadable_key(&problem);
                Ok(None)
            }
            key => key,
        }
    }

    /// Applies `parse` to a request. A large body is parsed on the blocking thread pool,
    /// because it would delay the other tasks on this thread.
    ///
    /// If the future is dropped, the request's memory is released when the blocking task ends. The body
    /// size limit keeps that delay short.
    async fn parse<T: Send + 'static>(
        &self,
        request: &BufferedRequest,
        parse: impl FnOnce(&BufferedRequest, &Route) -> T + Send + 'static,
    ) -> T {
        let decoded_size = decode_buffer_size(&request.head.headers, self.max_request_size);
        if decoded_size.max(request.body.bytes.len() as u64) <= INLINE_PARSE_LIMIT {
            return parse(request, self);
        }
        let cpu_permit = Box::pin(self.layer.budget.acquire_fingerprint_permit()).await;
        let (route, request) = (self.clone(), request.clone());
        let task = tokio::task::spawn_blocking(move || {
            let _cpu_permit = cpu_permit;
            parse(&request, &route)
        });
        match task.await.map_err(tokio::task::JoinError::try_into_panic) {
            Ok(parsed) => parsed,
            // Propagate the panic as if the work had run inline.
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            // The runtime is shutting down and will drop this task.
            Err(Err(_)) => std::future::pending().await,
        }
    }
}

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
