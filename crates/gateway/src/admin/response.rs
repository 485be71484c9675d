//! JSON and error responses of the admin API. These are separate from the protocol's problems,
//! which go to clients of the protected API.

use axum::Json;
use axum::extract::Request;
use axum::extract::rejection::{BytesRejection, QueryRejection};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use http::{HeaderValue, StatusCode};
use serde::Serialize;
use utoipa::ToSchema;

use crate::admin::resolution::{MAX_BYTES, ResolveRequestError};

pub(crate) const PROBLEM_JSON: &str = "application/problem+json";

pub(crate) type ApiResult<T> = Result<Json<T>, ApiError>;

/// An error response whose detail tells the operator what to do.
#[derive(Debug)]
pub(crate) struct ApiError {
    pub(crate) status: StatusCode,
    pub(crate) detail: String,
}

impl ApiError {
    pub(crate) fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Self { status, detail: detail.into() }
    }

    pub(crate) fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, detail)
    }

    pub(crate) fn record_not_found() -> Self {
        Self::new(StatusCode::NOT_FOUND, "There is no record with this ID, or it has expired.")
    }
}

impl From<getrandom::Error> for ApiError {
    fn from(_: getrandom::Error) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "The system random number generator failed; nothing was changed.")
    }
}

impl From<ResolveRequestError> for ApiError {
    fn from(error: ResolveRequestError) -> Self {
        Self::bad_request(error.to_string())
    }
}

impl From<QueryRejection> for ApiError {
    fn from(_: QueryRejection) -> Self {
        Self::bad_request("The query is not in the form name=value&….")
    }
}

impl From<BytesRejection> for ApiError {
    fn from(rejection: BytesRejection) -> Self {
        if rejection.status() != StatusCode::PAYLOAD_TOO_LARGE {
            return Self::bad_request("The request body is incomplete; nothing was changed.");
        }
        let detail = format!(
            "The request body is too large (a resolution may have up to {MAX_BYTES} bytes); nothing was changed."
        );
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, detail)
    }
}

/// An error in RFC 9457 format.
#[derive(Serialize, ToSchema)]
pub(crate) struct ErrorBody<'a> {
    title: &'a str,
    status: u16,
    detail: &'a str,
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let title = self.status.canonical_reason().unwrap_or("Error");
        let body = ErrorBody { title, status: self.status.as_u16(), detail: &self.detail };
        (self.status, [(CONTENT_TYPE, PROBLEM_JSON)], Json(body)).into_response()
    }
}

pub(crate) async fn not_found() -> ApiError {
    ApiError::new(
        StatusCode::NOT_FOUND,
        "Available paths: / (the dashboard), /healthz, /readyz, /metrics, /api/v1/records, /api/v1/records/{id}, /api/v1/records/{id}/resolve, \
         /api/v1/records/resolve, /api/v1/records/purge, /api/v1/audit, /api/v1/sweep, /api/v1/stats, /api/v1/status, \
         /api/v1/metrics, /api/v1/key-reuse, /api/v1/unmatched, /api/v1/openapi.json.",
    )
}

/// The router adds the `Allow` header to this response.
pub(crate) async fn method_not_allowed() -> ApiError {
    ApiError::new(StatusCode::METHOD_NOT_ALLOWED, "This path does not support this method; see the Allow header.")
}

/// Stops browsers from caching, sniffing or executing responses, since records contain client-supplied data.
pub(crate) async fn add_security_headers(request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    // Keep an existing policy: dashboard files set their own, since this one would block their scripts.
    headers.entry(CONTENT_SECURITY_POLICY).or_insert(HeaderValue::from_static(
        "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
    ));
    response
}
