//! The request handler. A reload replaces it atomically, while in-flight requests keep the old one.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures_util::future::BoxFuture;
use http::header::ORIGIN;
use http::{HeaderValue, Request, Response};
use oncekey_core::problem::{Code, Problem, is_navigation};
use oncekey_tower::internal::{Routes, problem_response, show_problem_as_page};
use oncekey_tower::{Cors, ResponseBody, ResponseOptions, Route};

use super::body::ClientBody;
use crate::upstream::UpstreamError;

/// Resolves when the response head is ready.
pub type ServiceFuture = BoxFuture<'static, Result<Response<ResponseBody>, UpstreamError>>;

/// What the server calls for each request. Unlike a tower service, it is always ready, and it can be a trait object.
pub trait HttpService: Send + Sync + 'static {
    /// Handles a request. The future is dropped if the connection closes.
    fn call(&self, request: Request<ClientBody>) -> ServiceFuture;
}

/// A service and its error responses.
#[derive(Debug)]
pub struct HttpHandler<S: ?Sized = dyn HttpService> {
    /// Builds the gateway's own error responses.
    pub errors: ErrorResponses,
    /// Receives valid HTTP requests.
    pub service: S,
}

/// Returns the current handler. It hides the service's type, so that the server is compiled only once.
pub type HandlerSource = Arc<dyn Fn() -> Arc<HttpHandler> + Send + Sync>;

/// A replaceable handler. Clones share the same state.
pub struct SharedHandler<S>(Arc<ArcSwap<HttpHandler<S>>>);

impl<S> Clone for SharedHandler<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S> SharedHandler<S> {
    /// Wraps the initial handler.
    pub fn new(handler: HttpHandler<S>) -> Self {
        Self(Arc::new(ArcSwap::from_pointee(handler)))
    }

    /// Replaces the handler for new requests, including those on existing connections.
    pub fn replace(&self, handler: HttpHandler<S>) {
        self.0.store(Arc::new(handler));
    }

    /// Returns the current handler, which a request uses until it completes.
    pub fn get(&self) -> Arc<HttpHandler<S>> {
        self.0.load_full()
    }
}

/// Builds the problem responses for malformed requests and for upstream failures on unprotected requests.
#[derive(Clone, Debug, Default)]
pub struct ErrorResponses {
    /// Formatting and extra headers.
    pub response_options: ResponseOptions,
    /// The value of `Retry-After`.
    pub retry_after: Duration,
    /// The origins that may read the responses.
    pub cors: Option<Cors>,
    /// The routes. Set only if some route has a different profile (a preset such as `stripe` that
    /// selects the error format). Errors on that route's path then use its options instead of
    /// `response_options`.
    pub routes: Option<Arc<Routes>>,
}

impl ErrorResponses {
    pub(super) fn for_request<B>(&self, request: &Request<B>) -> RequestErrors<'_> {
        let route = self.routes.as_ref().and_then(|routes| routes.closest(request.method(), request.uri().path()));
        let options = route
            .map(Route::get_response_options)
            .filter(|options| options.format().profile != self.response_options.format().profile);
        RequestErrors {
            options: options.unwrap_or(&self.response_options),
            retry_after: self.retry_after,
            wants_page: is_navigation(request.headers()),
            cors: self.cors.as_ref().map(|cors| (cors, request.headers().get(ORIGIN).cloned())),
        }
    }
}

/// Builds the problem responses for one request.
pub(super) struct RequestErrors<'a> {
    options: &'a ResponseOptions,
    retry_after: Duration,
    wants_page: bool,
    /// The CORS settings and the request's origin.
    cors: Option<(&'a Cors, Option<HeaderValue>)>,
}

impl RequestErrors<'_> {
    /// The request is not valid HTTP, for the reason given in `reason`.
    pub(super) fn request_invalid(&self, reason: &str) -> Response<ResponseBody> {
        let detail = format!("Send a valid HTTP request: {reason}.");
        self.problem(&Problem::with_detail(Code::RequestInvalid, detail))
    }

    /// The request body was truncated or incorrectly framed.
    pub(super) fn body_incomplete(&self) -> Response<ResponseBody> {
        self.problem(&Problem::body_incomplete("the body is truncated or incorrectly framed"))
    }

    /// The request was not executed, or its method is safe to retry.
    pub(super) fn upstream_unreachable(&self) -> Response<ResponseBody> {
        let detail = "The upstream did not respond and the request had no effect. Retry the same request.";
        self.problem(&Problem::with_detail(Code::UpstreamUnreachable, detail))
    }

    /// The request was sent but the response was lost. There is no record, so a retry may execute it again.
    pub(super) fn outcome_unknown(&self) -> Response<ResponseBody> {
        self.problem(&Problem::unrecorded_unknown("the response was lost"))
    }

    fn problem(&self, problem: &Problem) -> Response<ResponseBody> {
        let mut response = problem_response(problem, self.options, Some(self.retry_after));
        if self.wants_page {
            show_problem_as_page(&mut response);
        }
        if let Some((cors, origin)) = &self.cors {
            cors.apply(origin.as_ref(), response.headers_mut());
        }
        response
    }
}
