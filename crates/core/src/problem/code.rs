//! Problem codes with their HTTP statuses, retry advice and default messages.
//!
//! A problem is an error response that oncekey itself generates. Its status depends on the route's
//! profile, which is the API convention that clients expect, such as that of the payment providers
//! Stripe and YooKassa.

use http::StatusCode;

use super::profile::Profile;

/// Identifies a problem in responses, metrics and logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Code {
    /// The route requires a key and the request has none.
    KeyMissing,
    /// The key header is invalid or repeated.
    KeyInvalid,
    /// No configured source provided a scope.
    ScopeMissing,
    /// A source provided an invalid scope.
    ScopeInvalid,
    /// The request is malformed, has invalid framing, or combines a key with a protocol upgrade.
    RequestInvalid,
    /// The key was already used for a different request.
    KeyReused,
    /// The first request with this key is still running.
    InProgress,
    /// The request body exceeds `max_request_size`.
    BodyTooLarge,
    /// The operation completed, but its response body was not stored.
    ResponseNotStored,
    /// The request is known not to have reached the upstream.
    UpstreamUnreachable,
    /// A transactional attempt was interrupted and can no longer commit.
    NotCommitted,
    /// The operation may or may not have taken effect.
    OutcomeUnknown,
    /// The store was unavailable when claiming the key.
    StoreUnavailable,
    /// The authentication service failed or did not respond.
    AuthUnavailable,
    /// A memory or concurrency limit was reached.
    Overloaded,
    /// The record exists but cannot be read.
    RecordUnreadable,
}

/// Tells a client whether and how to retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// Retry the request unchanged.
    SameKey,
    /// Fix the request. Keep the key unless it is missing or invalid, because an earlier request with that key
    /// may have been executed.
    FixRequest,
    /// Retrying will not help.
    Never,
}

impl Retry {
    /// Returns the value of the problem's `retry` member.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::SameKey => "same-key",
            Self::FixRequest => "fix-request",
            Self::Never => "never",
        }
    }
}

impl Code {
    /// All codes, for example to register every counter at startup.
    pub const ALL: [Self; 16] = [
        Self::KeyMissing,
        Self::KeyInvalid,
        Self::ScopeMissing,
        Self::ScopeInvalid,
        Self::RequestInvalid,
        Self::KeyReused,
        Self::InProgress,
        Self::BodyTooLarge,
        Self::ResponseNotStored,
        Self::UpstreamUnreachable,
        Self::NotCommitted,
        Self::OutcomeUnknown,
        Self::StoreUnavailable,
        Self::AuthUnavailable,
        Self::Overloaded,
        Self::RecordUnreadable,
    ];

    /// Returns the name used in `code`, `type`, `Oncekey-Problem` and metrics.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::KeyMissing => "key-missing",
            Self::KeyInvalid => "key-invalid",
            Self::ScopeMissing => "scope-missing",
            Self::ScopeInvalid => "scope-invalid",
            Self::RequestInvalid => "request-invalid",
            Self::KeyReused => "key-reused",
            Self::InProgress => "in-progress",
            Self::BodyTooLarge => "body-too-large",
            Self::ResponseNotStored => "response-not-stored",
            Self::UpstreamUnreachable => "upstream-unreachable",
            Self::NotCommitted => "not-committed",
            Self::OutcomeUnknown => "outcome-unknown",
            Self::StoreUnavailable => "store-unavailable",
            Self::AuthUnavailable => "auth-unavailable",
            Self::Overloaded => "overloaded",
            Self::RecordUnreadable => "record-unreadable",
        }
    }

    /// Returns the HTTP status in `profile`. A route can override the status of `in-progress`.
    pub const fn status(self, profile: Profile) -> StatusCode {
        let status = self.specific_status(profile);
        // YooKassa has few statuses. A 4xx tells its clients that the operation failed and may be
        // repeated with a new key, so a completed operation must not get one.
        match (profile, status.as_u16()) {
            (Profile::YooKassa, 413) => StatusCode::BAD_REQUEST,
            (Profile::YooKassa, 409 | 500..) => StatusCode::INTERNAL_SERVER_ERROR,
            _ => status,
        }
    }

    const fn specific_status(self, profile: Profile) -> StatusCode {
        match self {
            Self::KeyMissing | Self::KeyInvalid | Self::ScopeMissing | Self::ScopeInvalid | Self::RequestInvalid => {
                StatusCode::BAD_REQUEST
            }
            Self::KeyReused => match profile {
                Profile::Default | Profile::Webhook | Profile::JsonRpc => StatusCode::CONFLICT,
                Profile::Ietf => StatusCode::UNPROCESSABLE_ENTITY,
                Profile::Stripe | Profile::YooKassa => StatusCode::BAD_REQUEST,
            },
            Self::InProgress => match profile {
                // Retry libraries repeat a request after a 503. They give up after a 409, and take a 202 for a success.
                Profile::Default | Profile::Webhook => StatusCode::SERVICE_UNAVAILABLE,
                Profile::YooKassa => StatusCode::ACCEPTED,
                Profile::Ietf | Profile::Stripe | Profile::JsonRpc => StatusCode::CONFLICT,
            },
            Self::ResponseNotStored => StatusCode::CONFLICT,
            Self::BodyTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Self::UpstreamUnreachable => StatusCode::BAD_GATEWAY,
            Self::OutcomeUnknown => StatusCode::GATEWAY_TIMEOUT,
            Self::NotCommitted | Self::StoreUnavailable | Self::AuthUnavailable | Self::Overloaded => {
                StatusCode::SERVICE_UNAVAILABLE
            }
            Self::RecordUnreadable => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    /// Returns the default retry advice.
    pub const fn retry(self) -> Retry {
        match self {
            Self::KeyMissing
            | Self::KeyInvalid
            | Self::ScopeMissing
            | Self::ScopeInvalid
            | Self::RequestInvalid
            | Self::BodyTooLarge => Retry::FixRequest,
            Self::InProgress
            | Self::UpstreamUnreachable
            | Self::NotCommitted
            | Self::OutcomeUnknown
            | Self::StoreUnavailable
            | Self::AuthUnavailable
            | Self::Overloaded => Retry::SameKey,
            // The reused key may belong to a changed retry, which a new key would execute a second time.
            Self::KeyReused | Self::ResponseNotStored | Self::RecordUnreadable => Retry::Never,
        }
    }

    /// Whether the condition usually clears by itself, which makes `Retry-After` useful.
    pub(super) const fn is_transient(self) -> bool {
        matches!(
            self,
            Self::InProgress
                | Self::UpstreamUnreachable
                | Self::NotCommitted
                | Self::StoreUnavailable
                | Self::AuthUnavailable
                | Self::Overloaded
        )
    }

    /// Returns the problem's fixed title.
    pub const fn title(self) -> &'static str {
        match self {
            Self::KeyMissing => "Idempotency key missing",
            Self::KeyInvalid => "Idempotency key invalid",
            Self::ScopeMissing => "Scope missing",
            Self::ScopeInvalid => "Scope invalid",
            Self::RequestInvalid => "Request invalid",
            Self::KeyReused => "Idempotency key used for another request",
            Self::InProgress => "Request in progress",
            Self::BodyTooLarge => "Request body too large",
            Self::ResponseNotStored => "Response not stored",
            Self::UpstreamUnreachable => "Upstream unreachable",
            Self::NotCommitted => "Attempt not completed",
            Self::OutcomeUnknown => "Outcome unknown",
            Self::StoreUnavailable => "Store unavailable",
            Self::AuthUnavailable => "Authentication unavailable",
            Self::Overloaded => "Overloaded",
            Self::RecordUnreadable => "Record unreadable",
        }
    }

    pub(super) const fn default_detail(self) -> &'static str {
        match self {
            Self::KeyMissing => "Send a unique idempotency key with this request, and reuse it for every retry.",
            Self::KeyInvalid => {
                "Send the key in a single header as 1 to 255 visible ASCII characters, quoted if it contains a comma."
            }
            Self::ScopeMissing => "Send the credential or header that identifies the caller.",
            Self::ScopeInvalid => "Identify the caller with a single value of at most 255 characters.",
            Self::RequestInvalid => "Send a well-formed HTTP request without a protocol upgrade.",
            Self::KeyReused => {
                "This key was already used for a different request; retry the original request unchanged, or \
                 use a new key if this is a new operation."
            }
            Self::InProgress => "A request with this key is still in progress; retry shortly with the same key.",
            Self::BodyTooLarge => "Send a smaller body.",
            Self::ResponseNotStored => {
                "The operation is completed, but its response was not stored; look up the result in the \
                 application, and do not repeat the operation under a new key."
            }
            Self::UpstreamUnreachable => {
                "The upstream service is unreachable and this request was not executed; retry with the same key."
            }
            Self::NotCommitted => {
                "The request was interrupted and its changes were not saved; retry with the same key."
            }
            Self::OutcomeUnknown => {
                "The operation may have taken effect, so do not repeat it under a new key; send the operation \
                 ID to the service operator, and retry with the same key once they have resolved it."
            }
            Self::StoreUnavailable => {
                "This request was not executed because it could not be recorded; retry shortly with the same key."
            }
            Self::AuthUnavailable => {
                "This request was not executed because its credentials could not be checked; retry shortly with the same key."
            }
            Self::Overloaded => {
                "This attempt was not executed because the server is overloaded; retry shortly with the same key."
            }
            Self::RecordUnreadable => {
                "The record of this operation cannot be read; report the operation ID to the service \
                 operator, and do not repeat the operation under a new key."
            }
        }
    }
}
