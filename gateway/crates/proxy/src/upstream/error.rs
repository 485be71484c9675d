//! Upstream errors, classified by whether the request may have been executed.

use http::Request;
use oncekey_tower::NotExecuted;
use oncekey_tower::{BodyError, RequestBody};

/// A failure to get a complete response from the upstream.
#[derive(Debug, thiserror::Error)]
pub enum UpstreamError {
    /// The request was not sent, or the upstream provably did not process it.
    #[error("the upstream did not receive or did not process the request")]
    NotSent(#[source] NotExecuted),
    /// The request may have been sent, so its outcome is unknown.
    #[error("the upstream request was interrupted")]
    Interrupted(#[source] BodyError),
}

impl UpstreamError {
    pub(super) fn interrupted(cause: impl Into<BodyError>) -> Self {
        Self::Interrupted(cause.into())
    }
}

/// A failure to get a response head.
pub(super) enum SendError {
    /// Nothing was sent. The request is returned for a retry.
    Unsent(Box<Request<RequestBody>>, NotExecuted),
    /// The upstream provably did not process the request.
    NotExecuted(NotExecuted),
    /// The outcome is unknown.
    Interrupted(BodyError),
}

impl SendError {
    pub(super) fn closed_before(request: Request<RequestBody>) -> Self {
        let reason = NotExecuted::because("the upstream closed the connection before the request was sent");
        Self::Unsent(Box::new(request), reason)
    }
}

impl From<SendError> for UpstreamError {
    fn from(error: SendError) -> Self {
        match error {
            SendError::Unsent(_, proof) | SendError::NotExecuted(proof) => Self::NotSent(proof),
            SendError::Interrupted(cause) => Self::Interrupted(cause),
        }
    }
}
