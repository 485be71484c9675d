//! Problem responses for malformed requests and for upstream failures on unprotected requests. They
//! use the `[defaults]` settings because no route applies.

use std::time::Duration;

use http::Response;
use oncekey_core::problem::{Code, Problem};
use oncekey_tower::{ResponseBody, ResponseOptions, problem_response};

/// Builds the error responses that the gateway sends without involving the layer.
#[derive(Clone, Debug)]
pub struct ErrorResponses {
    /// Formatting and extra headers.
    pub response_options: ResponseOptions,
    /// The value of `Retry-After`.
    pub retry_after: Duration,
}

impl Default for ErrorResponses {
    fn default() -> Self {
        Self { response_options: ResponseOptions::default(), retry_after: Duration::from_secs(2) }
    }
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
