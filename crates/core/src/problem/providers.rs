//! The error formats that the SDKs of payment providers and JSON-RPC clients expect (protocol rule P6).

use std::time::Duration;

use http::StatusCode;

use super::{Code, JsonObject, Problem};

/// Builds Stripe's `error` object. Without it, stripe-node reports success whatever the status.
pub(super) fn stripe_error(problem: &Problem, status: StatusCode) -> JsonObject {
    let name = problem.code.as_str();
    let (error_type, code) = match (problem.code, status.as_u16()) {
        (Code::KeyReused, _) => ("idempotency_error", name),
        (Code::InProgress, _) => ("idempotency_error", "idempotency_key_in_use"),
        (_, 429) => ("invalid_request_error", "rate_limit"),
        (_, 400 | 401 | 413) => ("invalid_request_error", name),
        _ => ("api_error", name),
    };
    let mut error = JsonObject::new();
    error.text("type", error_type);
    error.text("code", code);
    error.text("message", &problem.detail);
    error
}

/// Wraps a problem document in a JSON-RPC error response. The error's code is the problem's HTTP status,
/// which lies outside the range that JSON-RPC and MCP reserve.
pub(super) fn jsonrpc_error(problem: &Problem, status: StatusCode, document: JsonObject) -> JsonObject {
    let mut error = JsonObject::new();
    error.number("code", status.as_u16());
    error.text("message", &problem.detail);
    error.object("data", document);
    let mut response = JsonObject::new();
    response.text("jsonrpc", "2.0");
    response.raw("id", problem.request_id.as_deref().unwrap_or("null").as_bytes());
    response.object("error", error);
    response
}

/// Writes the members of the `yookassa` format. They replace those of RFC 9457, because `type` and
/// `code` have other meanings.
pub(super) fn write_yookassa(
    problem: &Problem,
    status: StatusCode,
    retry_after: Option<Duration>,
    json: &mut JsonObject,
) {
    if status == StatusCode::ACCEPTED {
        json.text("type", "processing");
    } else {
        let code = match status.as_u16() {
            400 => "invalid_request",
            401 => "invalid_credentials",
            429 => "too_many_requests",
            _ => "internal_server_error",
        };
        json.text("type", "error");
        json.text("id", &problem.operation_id.map_or_else(|| problem.code.as_str().to_owned(), |id| id.to_string()));
        json.text("code", code);
    }
    json.text("description", &problem.detail);
    if matches!(problem.code, Code::KeyMissing | Code::KeyInvalid | Code::KeyReused) {
        json.text("parameter", "Idempotence-Key");
    }
    if let Some(retry_after) = retry_after.filter(|_| problem.is_transient) {
        json.number("retry_after", retry_after.as_millis());
    }
}
