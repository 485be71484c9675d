//! Builds original, replayed and generated responses.
//!
//! An *original* response comes from the inner service and goes to the request that executed. A
//! *generated* response comes from oncekey itself: a problem (a JSON error) or the status of an operation.

pub(crate) mod cors;
pub(crate) mod grpc;

use std::time::Duration;

use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE, RETRY_AFTER, TRAILER, WWW_AUTHENTICATE};
use http::{HeaderMap, HeaderName, HeaderValue, Response, Version, response};
use oncekey_core::problem::{Code, PAGE_MEDIA_TYPE, Problem, Profile};
use oncekey_core::response::{RecordedBody, retain};
use oncekey_core::{OperationId, RecordedResponse, Scope, claim_header};

use crate::body::ResponseBody;
use crate::body::budget::{BudgetExceeded, MemoryPool};
use crate::route::ResponseOptions;

const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");
pub(crate) const OPERATION_ID: HeaderName = HeaderName::from_static("oncekey-operation-id");

/// A recorded header with the hash of the webhook body to which the response belongs. It is never sent.
pub(crate) const REQUEST_DIGEST: HeaderName = HeaderName::from_static("oncekey-request-digest");
/// A recorded header that describes the request to which a redirect belongs. It is never sent.
pub(crate) const REDIRECT_NOTE: HeaderName = HeaderName::from_static("oncekey-redirected");
const PROBLEM: HeaderName = HeaderName::from_static("oncekey-problem");
pub(crate) const PREFERENCE_APPLIED: HeaderName = HeaderName::from_static("preference-applied");
/// Marks the response to a request that failed open. The value gives the reason.
pub(crate) const UNGUARDED: HeaderName = HeaderName::from_static("oncekey-unguarded");
const STRIPE_SHOULD_RETRY: HeaderName = HeaderName::from_static("stripe-should-retry");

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
    HeaderValue::try_from(text.to_string()).expect("IDs, numbers and URIs are valid header values")
}

/// A response extension, on a redirect that the handler has recorded in its transaction. Like a 2xx, such a redirect
/// must not reach the client unless that transaction has committed.
#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "postgres"), allow(dead_code, reason = "only `Claim::complete` adds it"))]
pub(crate) struct ClaimsSuccess;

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
    let mut response = Response::new(ResponseBody::whole(Bytes::from(problem.body(options.format(), retry_after))));
    *response.status_mut() = problem.status(options.format());
    response.extensions_mut().insert(problem.clone());
    let headers = response.headers_mut();
    headers.clone_from(options.headers());
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(problem.media_type(options.format())));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    match problem.challenge {
        Some(challenge) => drop(headers.entry(WWW_AUTHENTICATE).or_insert(HeaderValue::from_static(challenge))),
        None => retain(headers, |name| name != WWW_AUTHENTICATE),
    }
    headers.insert(PROBLEM, HeaderValue::from_static(problem.code.as_str()));
    if options.format().profile == Profile::Stripe {
        let should_retry = if problem.is_retryable() { "true" } else { "false" };
        headers.insert(STRIPE_SHOULD_RETRY, HeaderValue::from_static(should_retry));
    }
    if let Some(id) = problem.operation_id {
        headers.insert(OPERATION_ID, id.into());
    }
    if let Some(retry_after) = retry_after.filter(|_| problem.is_transient) {
        headers.insert(RETRY_AFTER, retry_after_value(retry_after));
    }
    response
}

/// Gives a response from [`problem_response`] an HTML page as its body. Any other response is left as it is.
pub fn show_problem_as_page(response: &mut Response<ResponseBody>) {
    let Some(problem) = response.extensions_mut().remove::<Problem>() else { return };
    *response.body_mut() = ResponseBody::whole(problem.page().into());
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(PAGE_MEDIA_TYPE));
}

/// Rounds up to whole seconds. The minimum is 1, because 0 would invite a retry storm.
pub(crate) fn retry_after_value(duration: Duration) -> HeaderValue {
    let rounded_up = duration.as_secs() + u64::from(duration.subsec_nanos() > 0);
    HeaderValue::from(rounded_up.max(1))
}

/// Removes `Oncekey-Unguarded` and `Oncekey-Claim` from an unprotected response. Only oncekey may set them.
pub(crate) fn remove_own_headers(headers: &mut HeaderMap) {
    claim_header::remove(headers);
    if headers.contains_key(UNGUARDED) {
        retain(headers, |name| name != UNGUARDED);
    }
}
