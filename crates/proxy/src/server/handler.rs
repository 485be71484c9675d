//! The request handler. A reload replaces it atomically, while in-flight requests keep the old one.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use http::{Request, Response};
use oncekey_core::problem::{Code, Problem};
use oncekey_tower::{BodyError, ResponseBody, ResponseOptions, problem_response};
use tower::Service;

use super::body::ClientBody;

/// A tower service that the server can run. Implemented for every service with these bounds.
pub trait HttpService:
    Service<Request<ClientBody>, Response = Response<ResponseBody>, Future: Send, Error: Into<BodyError>>
    + Clone
    + Send
    + Sync
    + 'static
{
}

impl<S> HttpService for S where
    S: Service<Request<ClientBody>, Response = Response<ResponseBody>, Future: Send, Error: Into<BodyError>>
        + Clone
        + Send
        + Sync
        + 'static
{
}

/// A service and its error responses.
#[derive(Debug)]
pub struct Handler<S> {
    /// Receives valid HTTP requests.
    pub service: S,
    /// Builds the gateway's own error responses.
    pub errors: ErrorResponses,
}

/// A replaceable handler. Clones share the same state.
#[derive(Clone)]
pub struct SharedHandler<S>(Arc<ArcSwap<Handler<S>>>);

impl<S> SharedHandler<S> {
    /// Wraps the initial handler.
    pub fn new(handler: Handler<S>) -> Self {
        Self(Arc::new(ArcSwap::from_pointee(handler)))
    }

    /// Replaces the handler for new requests, including those on existing connections.
    pub fn replace(&self, handler: Handler<S>) {
        self.0.store(Arc::new(handler));
    }

    /// Returns the current handler, which a request uses until it completes.
    pub fn get(&self) -> Arc<Handler<S>> {
        self.0.load_full()
    }
}

/// Builds the problem responses for malformed requests and for upstream failures on unprotected requests.
#[derive(Clone, Debug)]
pub struct ErrorResponses {
    /// Formatting and extra headers.
    pub response_options: ResponseOptions,
    /// The value of `Retry-After`.
    pub retry_after: Duration,
}

impl ErrorResponses {
    /// The request is not valid HTTP, for the reason given in `detail`.
    pub(super) fn request_invalid(&self, detail: &str) -> Response<ResponseBody> {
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
        let detail = "The upstream may have executed the request, but the response was lost. Check the outcome before \
             retrying.";
        self.problem(&Problem::with_detail(Code::OutcomeUnknown, detail))
    }

    fn problem(&self, problem: &Problem) -> Response<ResponseBody> {
        problem_response(problem, &self.response_options, Some(self.retry_after))
    }
}
