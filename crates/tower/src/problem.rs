//! Responses that oncekey generates: problem details and the 202 for an operation in progress.

use std::time::Duration;

use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderMap, HeaderName, HeaderValue, Response};
use oncekey_core::problem::{Problem, ProblemFormat};

use crate::body::ResponseBody;
use crate::responses::{OPERATION_ID, header_value};

const PROBLEM: HeaderName = HeaderName::from_static("oncekey-problem");

/// Options for the responses that oncekey generates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResponseOptions {
    /// The status codes and problem types to use.
    pub style: ProblemFormat,
    /// Headers added to every generated response, typically for CORS. Headers that oncekey sets
    /// take precedence.
    pub headers: HeaderMap,
}

/// Converts a problem to a response. Adds `Retry-After` if the problem is transient.
pub fn problem_response(
    problem: &Problem,
    options: &ResponseOptions,
    retry_after: Option<Duration>,
) -> Response<ResponseBody> {
    let mut response = Response::new(ResponseBody::whole(Bytes::from(problem.body(&options.style))));
    *response.status_mut() = options.style.status(problem.code);
    let headers = response.headers_mut();
    headers.clone_from(&options.headers);
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(problem.media_type(&options.style)));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(PROBLEM, HeaderValue::from_static(problem.code.as_str()));
    if let Some(id) = problem.operation_id {
        headers.insert(OPERATION_ID, header_value(id));
    }
    if let Some(retry_after) = retry_after.filter(|_| problem.is_transient) {
        headers.insert(RETRY_AFTER, retry_after_value(retry_after));
    }
    response
}

/// Rounds up to whole seconds. The minimum is 1, because 0 would invite a retry storm.
pub(crate) fn retry_after_value(duration: Duration) -> HeaderValue {
    let rounded_up = duration.as_secs() + u64::from(duration.subsec_nanos() > 0);
    HeaderValue::from(rounded_up.max(1))
}
