//! Parses the `X-Test-*` headers that script the counting upstream.

use std::str::FromStr;
use std::time::Duration;

use h2::Reason;
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};

use crate::CloseMode;

/// How the response body is delimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Framing {
    Length,
    Chunked,
    Close,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BodyKind {
    Json,
    Empty,
    Echo,
    Events,
    Payload(u64),
}

/// Closes the connection before the response is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Truncation {
    pub(super) mode: CloseMode,
    /// Body bytes to send first. `None` also omits the head.
    pub(super) after: Option<u64>,
}

/// How to abort the HTTP/2 response to an executed request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StreamFault {
    Reset(Reason),
    GoAway,
    Cut(CloseMode),
}

/// How to reject an HTTP/2 request without executing it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    Stream,
    GoAway,
}

/// The HTTP/2-specific part of a script.
#[derive(Clone, Copy, Debug)]
pub(super) struct Http2Script {
    pub(super) fault: Option<StreamFault>,
    /// Body bytes to send before the fault. `None` also omits the head.
    pub(super) after: Option<u64>,
    pub(super) refusal: Option<Refusal>,
}

/// The names of the gates to wait for at each stage.
#[derive(Debug)]
pub(super) struct Gates {
    pub(super) response: Option<String>,
    pub(super) body: Option<String>,
}

/// The scripted behavior for one request.
#[derive(Debug)]
pub(super) struct Script {
    pub(super) status: StatusCode,
    pub(super) headers: Vec<(HeaderName, HeaderValue)>,
    pub(super) trailers: Vec<(HeaderName, HeaderValue)>,
    pub(super) informational: Option<u16>,
    pub(super) kind: BodyKind,
    pub(super) framing: Framing,
    pub(super) delay: Duration,
    pub(super) gates: Gates,
    pub(super) cut: Option<Truncation>,
    pub(super) http2: Http2Script,
}

impl Script {
    /// Parses the script headers. The error describes the invalid header.
    pub(super) fn parse(method: &Method, headers: &HeaderMap) -> Result<Self, String> {
        let gate = |name| parse_header::<String>(headers, name);
        let default_status = if *method == Method::POST { StatusCode::CREATED } else { StatusCode::OK };
        let status = parse_header(headers, "x-test-status")?.unwrap_or(default_status);
        let fault = parse_stream_fault(headers)?;
        Ok(Self {
            status,
            headers: parse_header_list(headers, "x-test-header")?,
            trailers: parse_header_list(headers, "x-test-trailer")?,
            informational: parse_header(headers, "x-test-informational")?,
            kind: if is_bodyless(status) { BodyKind::Empty } else { parse_body_kind(headers)? },
            framing: parse_framing(headers)?,
            delay: Duration::from_millis(parse_header(headers, "x-test-delay-ms")?.unwrap_or(0)),
            gates: Gates { response: gate("x-test-gate")?, body: gate("x-test-body-gate")? },
            cut: if matches!(fault, None | Some(StreamFault::Cut(_))) { parse_cut(headers)? } else { None },
            http2: Http2Script {
                fault,
                after: parse_header(headers, "x-test-cut-after")?,
                refusal: parse_refusal(headers)?,
            },
        })
    }
}

/// Returns whether a response with this status has no body and no `Content-Length`.
pub(super) fn is_bodyless(status: StatusCode) -> bool {
    [StatusCode::NO_CONTENT, StatusCode::NOT_MODIFIED].contains(&status)
}

fn parse_body_kind(headers: &HeaderMap) -> Result<BodyKind, String> {
    if let Some(bytes) = parse_header(headers, "x-test-body-bytes")? {
        return Ok(BodyKind::Payload(bytes));
    }
    match parse_header::<String>(headers, "x-test-body")?.as_deref() {
        None | Some("json") => Ok(BodyKind::Json),
        Some("none") => Ok(BodyKind::Empty),
        Some("echo") => Ok(BodyKind::Echo),
        Some("sse") => Ok(BodyKind::Events),
        Some(other) => Err(format!("invalid X-Test-Body: {other}; use json, none, echo or sse")),
    }
}

fn parse_framing(headers: &HeaderMap) -> Result<Framing, String> {
    match parse_header::<String>(headers, "x-test-framing")?.as_deref() {
        None | Some("length") => Ok(Framing::Length),
        Some("chunked") => Ok(Framing::Chunked),
        Some("close") => Ok(Framing::Close),
        Some(other) => Err(format!("invalid X-Test-Framing: {other}; use length, chunked or close")),
    }
}

fn parse_cut(headers: &HeaderMap) -> Result<Option<Truncation>, String> {
    let after = parse_header(headers, "x-test-cut-after")?;
    let mode = match parse_header::<String>(headers, "x-test-cut")?.as_deref() {
        None if after.is_some() => return Err("X-Test-Cut-After needs X-Test-Cut".to_owned()),
        None => return Ok(None),
        Some("fin") => CloseMode::Fin,
        Some("rst") => CloseMode::Rst,
        Some(other) => return Err(format!("invalid X-Test-Cut: {other}; use fin or rst")),
    };
    Ok(Some(Truncation { mode, after }))
}

fn parse_stream_fault(headers: &HeaderMap) -> Result<Option<StreamFault>, String> {
    if let Some(code) = parse_header::<String>(headers, "x-test-reset")? {
        // RFC 9113 defines the error codes 0 to 13. Their `Debug` form is the name, such as `CANCEL`.
        let reason = (0..=13).map(Reason::from).find(|reason| format!("{reason:?}") == code);
        return reason
            .map(|code| Some(StreamFault::Reset(code)))
            .ok_or_else(|| format!("invalid X-Test-Reset code: {code}"));
    }
    match parse_header::<String>(headers, "x-test-go-away")?.as_deref() {
        None => Ok(parse_cut(headers)?.map(|cut| StreamFault::Cut(cut.mode))),
        Some("yes") => Ok(Some(StreamFault::GoAway)),
        Some(other) => Err(format!("invalid X-Test-Go-Away: {other}; use yes")),
    }
}

fn parse_refusal(headers: &HeaderMap) -> Result<Option<Refusal>, String> {
    match parse_header::<String>(headers, "x-test-refuse")?.as_deref() {
        None => Ok(None),
        Some("stream") => Ok(Some(Refusal::Stream)),
        Some("go-away") => Ok(Some(Refusal::GoAway)),
        Some(other) => Err(format!("invalid X-Test-Refuse: {other}; use stream or go-away")),
    }
}

fn parse_header<T: FromStr>(headers: &HeaderMap, name: &str) -> Result<Option<T>, String> {
    let Some(header) = headers.get(name) else { return Ok(None) };
    let parsed = header.to_str().ok().and_then(|text| text.parse().ok());
    parsed.map(Some).ok_or_else(|| format!("invalid {name}: {header:?}"))
}

/// Parses each value of the header `name` as `NAME: VALUE`. Values need not be UTF-8.
fn parse_header_list(headers: &HeaderMap, name: &str) -> Result<Vec<(HeaderName, HeaderValue)>, String> {
    let split = |header: &HeaderValue| {
        let bytes = header.as_bytes();
        let colon = bytes.iter().position(|byte| *byte == b':')?;
        let name = HeaderName::from_bytes(&bytes[..colon]).ok()?;
        Some((name, HeaderValue::from_bytes(bytes[colon + 1..].trim_ascii()).ok()?))
    };
    let parse = |header| split(header).ok_or_else(|| format!("invalid {name}: {header:?}; use NAME: VALUE"));
    headers.get_all(name).iter().map(parse).collect()
}
