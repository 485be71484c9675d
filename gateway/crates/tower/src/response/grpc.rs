//! gRPC support: request validation, status classification and error responses.
//!
//! A gRPC response has HTTP status 200 and reports its result in `grpc-status`, which is a trailer
//! or, if there are no messages, a header. The layer maps it to the closest HTTP status so that
//! the route's status lists apply to both protocols. gRPC-Web carries its trailers in
//! the body and is treated as plain HTTP.

use std::time::Duration;

use http::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue, RETRY_AFTER};
use http::{Response, StatusCode};
use oncekey_core::policy::ResponseClass;
use oncekey_core::problem::{Code, Problem, Retry};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use crate::body::ResponseBody;
use crate::response;
use crate::route::ResponseOptions;

const STATUS: HeaderName = HeaderName::from_static("grpc-status");
const MESSAGE: HeaderName = HeaderName::from_static("grpc-message");
/// The client's deadline. It is not forwarded, because a client must not cancel an execution.
pub(crate) const TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");
/// The gRPC equivalent of `Retry-After`, in milliseconds.
const PUSHBACK: HeaderName = HeaderName::from_static("grpc-retry-pushback-ms");
const PROBLEM_JSON: HeaderName = HeaderName::from_static("oncekey-problem-json");

/// The gRPC status codes, as defined in <https://grpc.io/docs/guides/status-codes/>.
mod grpc_code {
    pub(super) const OK: u16 = 0;
    pub(super) const CANCELLED: u16 = 1;
    pub(super) const UNKNOWN: u16 = 2;
    pub(super) const INVALID_ARGUMENT: u16 = 3;
    pub(super) const DEADLINE_EXCEEDED: u16 = 4;
    pub(super) const NOT_FOUND: u16 = 5;
    pub(super) const ALREADY_EXISTS: u16 = 6;
    pub(super) const PERMISSION_DENIED: u16 = 7;
    pub(super) const RESOURCE_EXHAUSTED: u16 = 8;
    pub(super) const FAILED_PRECONDITION: u16 = 9;
    pub(super) const ABORTED: u16 = 10;
    pub(super) const OUT_OF_RANGE: u16 = 11;
    pub(super) const UNIMPLEMENTED: u16 = 12;
    pub(super) const INTERNAL: u16 = 13;
    pub(super) const UNAVAILABLE: u16 = 14;
    pub(super) const DATA_LOSS: u16 = 15;
    pub(super) const UNAUTHENTICATED: u16 = 16;
}

pub(crate) fn is_grpc(headers: &HeaderMap) -> bool {
    let Some(media_type) = headers.get(CONTENT_TYPE).map(HeaderValue::as_bytes) else { return false };
    let prefix = b"application/grpc";
    media_type.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix))
        && matches!(media_type.get(prefix.len()), None | Some(b'+' | b';' | b' '))
}

/// Returns a problem unless `body` is exactly one message, since a keyed request must be complete
/// before it executes.
pub(crate) fn check_single_message(body: &[u8]) -> Option<Problem> {
    let detail =
        "A call with an idempotency key cannot stream its request; send exactly one complete message or omit the key.";
    (!is_single_message(body)).then(|| Problem::with_detail(Code::RequestInvalid, detail))
}

/// A message consists of a flag byte, a four-byte length and the payload.
fn is_single_message(body: &[u8]) -> bool {
    let Some((_flag, rest)) = body.split_first() else { return false };
    let Some((length, payload)) = rest.split_first_chunk::<4>() else { return false };
    payload.len() as u64 == u64::from(u32::from_be_bytes(*length))
}

/// Classifies a gRPC or plain HTTP response.
///
/// `trailers` is `None` for a streamed response, which is classified by its head. `classify_status`
/// receives an HTTP status and whether the server sent a retry delay.
pub(crate) fn classify(
    status: StatusCode,
    headers: &HeaderMap,
    trailers: Option<&HeaderMap>,
    classify_status: impl Fn(StatusCode, bool) -> ResponseClass,
) -> ResponseClass {
    let header = |name: &HeaderName| trailers.and_then(|trailers| trailers.get(name)).or_else(|| headers.get(name));
    // Use the HTTP status if this is not a gRPC response or the stream has no status yet.
    if status != StatusCode::OK || !is_grpc(headers) || (trailers.is_none() && header(&STATUS).is_none()) {
        return classify_status(status, headers.contains_key(RETRY_AFTER));
    }
    let grpc_status = header(&STATUS).and_then(|code| code.to_str().ok()).and_then(|code| code.parse().ok());
    // Every complete gRPC response has a status. Without a valid one, the call may or may not have run.
    let Some(http_status) = grpc_status.and_then(to_http_status) else { return ResponseClass::Unknown };
    // The server allows a retry by sending a delay. A negative delay means "do not retry", so the
    // value must start with a digit.
    let pushback =
        header(&PUSHBACK).is_some_and(|pushback| pushback.as_bytes().first().is_some_and(u8::is_ascii_digit));
    classify_status(http_status, pushback || header(&RETRY_AFTER).is_some())
}

/// Maps a gRPC status to HTTP like `google.rpc.Code`, with two exceptions:
///
/// - `CANCELLED` is treated like `DEADLINE_EXCEEDED`, because the call may have taken effect.
/// - `RESOURCE_EXHAUSTED` is also returned after execution if the response is too large, so it
///   is only retryable with a pushback.
fn to_http_status(code: u16) -> Option<StatusCode> {
    Some(match code {
        grpc_code::OK => StatusCode::OK,
        grpc_code::CANCELLED | grpc_code::DEADLINE_EXCEEDED => StatusCode::GATEWAY_TIMEOUT,
        grpc_code::UNKNOWN | grpc_code::INTERNAL | grpc_code::DATA_LOSS => StatusCode::INTERNAL_SERVER_ERROR,
        grpc_code::INVALID_ARGUMENT | grpc_code::FAILED_PRECONDITION | grpc_code::OUT_OF_RANGE => {
            StatusCode::BAD_REQUEST
        }
        grpc_code::NOT_FOUND => StatusCode::NOT_FOUND,
        grpc_code::ALREADY_EXISTS | grpc_code::ABORTED => StatusCode::CONFLICT,
        grpc_code::PERMISSION_DENIED => StatusCode::FORBIDDEN,
        grpc_code::UNIMPLEMENTED => StatusCode::NOT_IMPLEMENTED,
        grpc_code::RESOURCE_EXHAUSTED | grpc_code::UNAVAILABLE => StatusCode::SERVICE_UNAVAILABLE,
        grpc_code::UNAUTHENTICATED => StatusCode::UNAUTHORIZED,
        _ => return None,
    })
}

/// Maps a problem to its gRPC status.
const fn problem_status(problem: &Problem) -> u16 {
    match problem.code {
        _ if problem.challenge.is_some() => grpc_code::UNAUTHENTICATED,
        Code::OutcomeUnknown => grpc_code::UNKNOWN,
        Code::KeyReused => grpc_code::FAILED_PRECONDITION,
        Code::BodyTooLarge => grpc_code::RESOURCE_EXHAUSTED,
        Code::RecordUnreadable => grpc_code::DATA_LOSS,
        _ => match problem.retry {
            Retry::SameKey => grpc_code::UNAVAILABLE,
            Retry::FixRequest => grpc_code::INVALID_ARGUMENT,
            Retry::Never => grpc_code::FAILED_PRECONDITION,
        },
    }
}

/// Builds a trailers-only gRPC response with the problem's JSON as metadata.
pub(crate) fn problem_response(
    problem: &Problem,
    options: &ResponseOptions,
    retry_after: Duration,
) -> Response<ResponseBody> {
    // gRPC has no 202, so report an operation in progress as an error.
    let mut format = options.format().clone();
    if format.in_progress == Some(StatusCode::ACCEPTED) {
        format.in_progress = Some(StatusCode::SERVICE_UNAVAILABLE);
    }
    let options = ResponseOptions::new(format, options.headers().clone());
    let (mut head, body) = response::problem_response(problem, &options, Some(retry_after)).into_parts();
    head.status = StatusCode::OK;
    head.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    head.headers.insert(STATUS, HeaderValue::from(problem_status(problem)));
    head.headers.insert(MESSAGE, percent_encode(&problem.detail));
    if let Some(json) = body.whole_bytes().and_then(|json| HeaderValue::from_bytes(json).ok()) {
        head.headers.insert(PROBLEM_JSON, json);
    }
    let seconds = head.headers.get(RETRY_AFTER).and_then(|seconds| seconds.to_str().ok()?.parse::<u64>().ok());
    if let Some(seconds) = seconds {
        head.headers.insert(PUSHBACK, HeaderValue::from(seconds.saturating_mul(1000)));
    }
    Response::from_parts(head, ResponseBody::whole(bytes::Bytes::new()))
}

/// Encodes `text` for `grpc-message`, escaping `%` and all bytes outside printable ASCII.
fn percent_encode(text: &str) -> HeaderValue {
    const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');
    let encoded = utf8_percent_encode(text, ESCAPED).to_string();
    HeaderValue::try_from(encoded).expect("printable ASCII is a valid header value")
}

#[cfg(test)]
mod tests {
    use oncekey_core::policy::RecordingPolicy;

    use super::*;

    fn default_class(status: StatusCode, may_retry: bool) -> ResponseClass {
        RecordingPolicy::default().classify(status, may_retry)
    }

    fn header_map(lines: &[(&'static str, &'static str)]) -> HeaderMap {
        lines.iter().map(|&(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value))).collect()
    }

    fn classify_ok(
        headers: &[(&'static str, &'static str)],
        trailers: &[(&'static str, &'static str)],
    ) -> ResponseClass {
        classify(StatusCode::OK, &header_map(headers), Some(&header_map(trailers)), default_class)
    }

    #[test]
    fn status_is_classified_like_closest_http_status() {
        let grpc_headers = [("content-type", "application/grpc+proto")];
        let by_code = |code: &'static str| classify_ok(&grpc_headers, &[("grpc-status", code)]);
        for code in ["0", "2", "3", "5", "6", "9", "10", "11", "12", "13", "15"] {
            assert_eq!(by_code(code), ResponseClass::Completed, "{code}");
        }
        // PERMISSION_DENIED and UNAUTHENTICATED free the key, like 403 and 401.
        for code in ["7", "16"] {
            assert_eq!(by_code(code), ResponseClass::Released, "{code}");
        }
        // The first four map to 504 or 503. The rest are not valid gRPC statuses.
        for code in ["1", "4", "8", "14", "17", "-1", "", "ok"] {
            assert_eq!(by_code(code), ResponseClass::Unknown, "{code}");
        }
        assert_eq!(classify_ok(&grpc_headers, &[]), ResponseClass::Unknown, "missing status");
    }

    #[test]
    fn unavailable_with_retry_hint_is_retryable() {
        let grpc_headers = [("content-type", "application/grpc")];
        for (header, value, class) in [
            ("grpc-retry-pushback-ms", "0", ResponseClass::Failed),
            ("grpc-retry-pushback-ms", "-1", ResponseClass::Unknown),
            ("retry-after", "1", ResponseClass::Failed),
        ] {
            for code in ["8", "14"] {
                assert_eq!(
                    classify_ok(&grpc_headers, &[("grpc-status", code), (header, value)]),
                    class,
                    "{code} {header}: {value}"
                );
            }
        }
    }

    #[test]
    fn falls_back_to_headers_and_http_status() {
        assert_eq!(
            classify_ok(&[("content-type", "application/grpc"), ("grpc-status", "7")], &[]),
            ResponseClass::Released
        );
        assert_eq!(
            classify_ok(&[("content-type", "application/grpc-web"), ("grpc-status", "8")], &[]),
            ResponseClass::Completed
        );
        let with_status = header_map(&[("content-type", "application/grpc"), ("grpc-status", "7")]);
        let grpc_headers = header_map(&[("content-type", "application/grpc")]);
        for (status, head, expected) in [
            (StatusCode::UNAUTHORIZED, &grpc_headers, ResponseClass::Released),
            (StatusCode::BAD_GATEWAY, &with_status, ResponseClass::Unknown),
            (StatusCode::OK, &with_status, ResponseClass::Released),
            (StatusCode::OK, &grpc_headers, ResponseClass::Completed),
        ] {
            assert_eq!(classify(status, head, None, default_class), expected, "streamed, {status}");
        }
    }

    #[test]
    fn keyed_call_requires_single_message() {
        assert!(check_single_message(b"\0\0\0\0\0").is_none());
        assert!(check_single_message(b"\x01\0\0\0\x02ab").is_none());
        // No message, a truncated length, a truncated payload, an extra byte, and two empty messages.
        for body in [&b""[..], b"\0\0\0\0", b"\0\0\0\0\x02a", b"\0\0\0\0\x01ab", b"\0\0\0\0\0\0\0\0\0\0"] {
            assert_eq!(check_single_message(body).map(|problem| problem.code), Some(Code::RequestInvalid), "{body:?}");
        }
    }

    #[test]
    fn problems_map_to_grpc_statuses() {
        let statuses: Vec<_> =
            Code::ALL.iter().map(|code| (code.as_str(), problem_status(&Problem::new(*code)))).collect();
        for (code, status) in [
            ("key-missing", 3),
            ("key-reused", 9),
            ("in-progress", 14),
            ("body-too-large", 8),
            ("response-not-stored", 9),
            ("outcome-unknown", 2),
            ("store-unavailable", 14),
            ("record-unreadable", 15),
        ] {
            assert!(statuses.contains(&(code, status)), "{code}");
        }
        assert_eq!(problem_status(&Problem::body_incomplete("truncated")), 14);
    }

    #[test]
    fn message_is_percent_encoded() {
        assert_eq!(percent_encode("a 100% caf\u{e9}\n"), "a 100%25 caf%C3%A9%0A");
    }
}
