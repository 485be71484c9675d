//! Builds original, replayed and generated responses.
//!
//! An *original* response comes from the inner service and goes to the request that executed. A
//! *generated* response comes from oncekey itself: a problem (a JSON error) or the status of an operation.

pub(crate) mod cors;
pub(crate) mod grpc;

use std::mem;
use std::time::Duration;

use http::header::{CONTENT_LENGTH, TRAILER, WWW_AUTHENTICATE};
use http::{HeaderMap, HeaderName, HeaderValue, Response, Version, response};
use oncekey_core::problem::{Code, Problem};
pub(crate) use oncekey_core::response::OPERATION_ID;
use oncekey_core::response::{REPLAYED, RecordedBody, retain};
use oncekey_core::{OperationId, RecordedResponse, Scope};
use oncekey_store::claim_header;

use crate::body::ResponseBody;
use crate::body::budget::{BudgetExceeded, MemoryPool};
use crate::route::ResponseOptions;

/// A recorded header with the hash of the webhook body to which the response belongs. It is never sent.
pub(crate) const REQUEST_DIGEST: HeaderName = HeaderName::from_static("oncekey-request-digest");
/// A recorded header that describes the request to which a redirect belongs. It is never sent.
pub(crate) const REDIRECT_NOTE: HeaderName = HeaderName::from_static("oncekey-redirected");
pub(crate) const PREFERENCE_APPLIED: HeaderName = HeaderName::from_static("preference-applied");
/// Marks the response to a request that failed open. The value gives the reason.
pub(crate) const UNGUARDED: HeaderName = HeaderName::from_static("oncekey-unguarded");

const OVERLOADED_DETAIL: &str = "The operation completed and its response is stored, but the server is too busy to send it; retry the \
     same request shortly.";

/// The headers that carried the key, exactly as the client sent them.
#[derive(Clone)]
pub(crate) enum SentKey {
    Header(HeaderName, HeaderValue),
    /// The headers among the `key_from` sources, which may be none.
    Sources(Vec<(HeaderName, HeaderValue)>),
}

impl SentKey {
    /// Copies the headers to a response.
    pub(crate) fn echo(&self, headers: &mut HeaderMap) {
        match self {
            Self::Header(name, value) => {
                headers.insert(name, value.clone());
            }
            Self::Sources(sent) => {
                for (name, value) in sent {
                    headers.insert(name, value.clone());
                }
            }
        }
    }
}

pub(crate) fn header_value(text: impl std::fmt::Display) -> HeaderValue {
    HeaderValue::try_from(text.to_string()).expect("IDs, numbers and digests are valid header values")
}

/// Builds the response for the request that executed.
pub(crate) fn original_response(mut head: response::Parts, body: ResponseBody) -> Response<ResponseBody> {
    // For a buffered body, the server sets `Content-Length` and `trailers::announce` sets `Trailer`.
    if body.is_whole() {
        retain(&mut head.headers, |name| *name != TRAILER && *name != CONTENT_LENGTH);
    }
    head.version = Version::default(); // The upstream's version applies only to its connection.
    Response::from_parts(head, body)
}

/// Builds a replay, or returns the problem that prevents it.
///
/// `retryable` means that the response is that of a `failed` attempt. It then gets no `Idempotent-Replayed`,
/// because clients take a response with that header for the key's final one.
pub(crate) fn replay_response(
    recorded: &RecordedResponse,
    retryable: bool,
    pool: &MemoryPool,
    scope: &Scope,
    id: OperationId,
) -> Result<Response<ResponseBody>, Problem> {
    let body = match &recorded.body {
        RecordedBody::Stored(bytes) => bytes.clone(),
        RecordedBody::NotStored => {
            return Err(Problem::response_not_stored(recorded.status));
        }
        RecordedBody::Encrypted(_) => return Err(Problem::new(Code::RecordUnreadable)),
    };
    // Do not wait for a permit. The body is already in memory, so a waiting replay would use memory
    // outside the budget. Rejecting the replay frees the body.
    let permit = pool
        .try_acquire_shared(scope, &body)
        .map_err(|BudgetExceeded| Problem::with_detail(Code::Overloaded, OVERLOADED_DETAIL))?;
    let mut response = Response::new(ResponseBody::budgeted(body, permit).with_trailers(recorded.trailers.clone()));
    *response.status_mut() = recorded.status;
    *response.headers_mut() = recorded.headers.clone();
    retain(response.headers_mut(), |name| name != REQUEST_DIGEST && name != REDIRECT_NOTE);
    response.headers_mut().insert(OPERATION_ID, id.into());
    if retryable {
        response.extensions_mut().insert(cors::SharedFailure);
    } else {
        response.headers_mut().insert(REPLAYED, HeaderValue::from_static("true"));
    }
    Ok(response)
}

/// Converts a problem to a response. Adds `Retry-After` if the problem is transient.
pub fn problem_response(
    problem: &Problem,
    options: &ResponseOptions,
    retry_after: Option<Duration>,
) -> Response<ResponseBody> {
    let (mut head, body) = problem.response(options.format(), retry_after).into_parts();
    head.extensions.insert(problem.clone());
    // The problem's headers replace the configured ones, except that a configured challenge replaces the problem's.
    let mut own = mem::replace(&mut head.headers, options.headers().clone());
    if problem.challenge.is_none() {
        retain(&mut head.headers, |name| name != WWW_AUTHENTICATE);
    } else if head.headers.contains_key(WWW_AUTHENTICATE) {
        retain(&mut own, |name| name != WWW_AUTHENTICATE);
    }
    head.headers.extend(own);
    Response::from_parts(head, ResponseBody::whole(body))
}

/// Gives a response from [`problem_response`] an HTML page as its body. Any other response is left as it is.
pub fn show_problem_as_page(response: &mut Response<ResponseBody>) {
    if let Some(problem) = response.extensions_mut().remove::<Problem>() {
        problem.show_as_page(response, |page| ResponseBody::whole(page.into()));
    }
}

/// Removes `Oncekey-Unguarded` and `Oncekey-Claim` from an unprotected response. Only oncekey may set them.
pub(crate) fn remove_own_headers(headers: &mut HeaderMap) {
    claim_header::remove(headers);
    if headers.contains_key(UNGUARDED) {
        retain(headers, |name| name != UNGUARDED);
    }
}
