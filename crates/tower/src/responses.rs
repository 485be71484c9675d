//! Builds original and replayed responses. See `problem` for the responses that oncekey generates.

use http::header::{CONTENT_LENGTH, TRAILER};
use http::{HeaderMap, HeaderName, HeaderValue, Response, Version, response};
use oncekey_core::problem::{Code, Problem};
use oncekey_core::response::{RecordedBody, retain};
use oncekey_core::{RecordId, RecordedResponse};

use crate::body::ResponseBody;
use crate::budget::{BudgetExceeded, MemoryPool};
use crate::key::SentKey;

const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");
pub(crate) const OPERATION_ID: HeaderName = HeaderName::from_static("oncekey-operation-id");

const OVERLOADED_DETAIL: &str = "The operation completed and its response is stored, but the server is too busy to send it; retry the \
     same request shortly.";

/// Adds the key, exactly as the client sent it, and the operation ID.
pub(crate) fn add_identity_headers(headers: &mut HeaderMap, sent: &SentKey, id: RecordId) {
    headers.insert(sent.header.clone(), sent.value.clone());
    headers.insert(OPERATION_ID, header_value(id));
}

pub(crate) fn header_value(text: impl std::fmt::Display) -> HeaderValue {
    HeaderValue::try_from(text.to_string()).expect("ids and numbers are visible ASCII")
}

/// Builds the response for the request that executed. The caller adds the identity headers, because
/// a waiter that takes over may have spelled the key differently.
pub(crate) fn original(mut head: response::Parts, body: ResponseBody) -> Response<ResponseBody> {
    // For a buffered body, the server sets `Content-Length` and `trailers::announce` sets `Trailer`.
    retain(&mut head.headers, |name| !(body.is_whole() && (*name == TRAILER || *name == CONTENT_LENGTH)));
    head.version = Version::default(); // The upstream's version applies only to its connection.
    Response::from_parts(head, body)
}

/// Builds a replay, or returns the problem that prevents it. `sent` is `None` for a lookup by operation ID.
pub(crate) fn replay(
    recorded: &RecordedResponse,
    pool: &MemoryPool,
    sent: Option<&SentKey>,
    id: RecordId,
) -> Result<Response<ResponseBody>, Problem> {
    let body = match &recorded.body {
        RecordedBody::Stored(bytes) => bytes.clone(),
        RecordedBody::NotStored => {
            return Err(Problem::response_not_stored(recorded.status));
        }
        RecordedBody::Encrypted(_) => return Err(Problem::new(Code::RecordUnreadable)),
    };
    // Do not wait for the budget: the body would stay in memory during the wait.
    let body = match pool.try_acquire_shared(&body) {
        Ok(Some(permit)) => ResponseBody::budgeted(body, permit),
        Ok(None) => ResponseBody::whole(body),
        Err(BudgetExceeded) => return Err(Problem::with_detail(Code::Overloaded, OVERLOADED_DETAIL)),
    };
    let mut response = Response::new(body.with_trailers(recorded.trailers.clone()));
    *response.status_mut() = recorded.status;
    *response.headers_mut() = recorded.headers.clone();
    match sent {
        Some(sent) => add_identity_headers(response.headers_mut(), sent, id),
        None => _ = response.headers_mut().insert(OPERATION_ID, header_value(id)),
    }
    response.headers_mut().insert(REPLAYED, HeaderValue::from_static("true"));
    Ok(response)
}
