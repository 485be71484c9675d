//! Recorded responses and the header filtering applied to them (protocol rules R1–R6).

mod head;

use bytes::Bytes;
use http::header::{
    AUTHORIZATION, CONNECTION, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE, COOKIE, HOST, SET_COOKIE,
    TRAILER, WWW_AUTHENTICATE,
};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use percent_encoding::{CONTROLS, utf8_percent_encode};

use crate::TraceContext;
use crate::policy::RecordingPolicy;

pub use head::DecodeError;

/// The header that marks a replay, with the value `true`.
pub const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");

/// The header that carries the operation ID.
pub const OPERATION_ID: HeaderName = HeaderName::from_static("oncekey-operation-id");

/// The recorded header that marks a value of the Rust library's `run_then`, and holds its nonce (protocol rule Q15).
/// [`strip_reserved`] removes it from a handler's response, so no response can be mistaken for a value.
pub const VALUE_MARK: HeaderName = HeaderName::from_static("oncekey-value");

/// A response stored for replay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedResponse {
    /// The upstream response's status.
    pub status: StatusCode,
    /// The recorded headers. Values with the same name keep their order.
    pub headers: HeaderMap,
    /// The body, if it was stored.
    pub body: RecordedBody,
    /// The recorded trailers, in order.
    pub trailers: HeaderMap,
    /// The span of the original execution, if it was traced. It is not sent to clients.
    pub trace: Option<TraceContext>,
}

/// The body of a recorded response.
#[derive(Clone, PartialEq, Eq)]
pub enum RecordedBody {
    /// The bytes as the upstream sent them.
    Stored(Bytes),
    /// The body was streamed to the first client without being stored. A retry gets `response-not-stored`.
    NotStored,
    /// The ciphertext of everything but the status; the headers are empty. It can be stored and
    /// copied, but a record that is still encrypted at replay time is unreadable.
    Encrypted(Bytes),
}

impl RecordedBody {
    /// Returns the plaintext or ciphertext to store, if any.
    pub const fn stored_bytes(&self) -> Option<&Bytes> {
        match self {
            Self::Stored(bytes) | Self::Encrypted(bytes) => Some(bytes),
            Self::NotStored => None,
        }
    }

    /// Returns the length of [`stored_bytes`](Self::stored_bytes), or 0 if there are none.
    pub fn stored_len(&self) -> usize {
        self.stored_bytes().map_or(0, Bytes::len)
    }
}

impl std::fmt::Debug for RecordedBody {
    /// Shows only the length, to keep bodies out of logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Stored(bytes) => write!(f, "Stored({} bytes)", bytes.len()),
            Self::NotStored => f.write_str("NotStored"),
            Self::Encrypted(bytes) => write!(f, "Encrypted({} bytes)", bytes.len()),
        }
    }
}

impl RecordedResponse {
    /// Creates a recorded response without trailers, dropping headers that must not be recorded.
    ///
    /// Call [`strip_reserved`] on `headers` first. Calling [`strip_hop_by_hop`] is not required.
    pub fn new(status: StatusCode, headers: &HeaderMap, body: RecordedBody, recording: &RecordingPolicy) -> Self {
        let is_end_to_end = end_to_end_filter(headers);
        let headers = filter_headers(headers, |name| {
            let dropped = recording.drop_headers.contains(name) || (*name == SET_COOKIE && !recording.store_set_cookie);
            is_end_to_end(name) && !is_never_recorded(name) && !dropped
        });
        Self { status, headers, body, trailers: HeaderMap::new(), trace: None }
    }

    /// Adds the upstream's trailers, dropping those that must not be recorded. This includes the
    /// filtering done by [`end_to_end_trailers`].
    #[must_use]
    pub fn with_trailers(self, trailers: &HeaderMap, recording: &RecordingPolicy) -> Self {
        if trailers.is_empty() {
            return Self { trailers: HeaderMap::new(), ..self };
        }
        let mut trailers = end_to_end_trailers(trailers);
        retain(&mut trailers, |name| !is_never_recorded(name) && !recording.drop_headers.contains(name));
        Self { trailers, ..self }
    }

    /// Creates a response from a status and the ciphertext of its other parts.
    #[must_use]
    pub fn encrypted(status: StatusCode, bytes: Bytes) -> Self {
        Self {
            status,
            headers: HeaderMap::new(),
            body: RecordedBody::Encrypted(bytes),
            trailers: HeaderMap::new(),
            trace: None,
        }
    }

    /// Whether the response must be decrypted before use.
    pub const fn is_encrypted(&self) -> bool {
        matches!(self.body, RecordedBody::Encrypted(_))
    }

    /// Returns a copy without the body and trailers, for a response that is too large to store.
    #[must_use]
    pub fn without_body(&self) -> Self {
        Self { headers: self.headers.clone(), body: RecordedBody::NotStored, trailers: HeaderMap::new(), ..*self }
    }
}

/// Returns the headers that a replay repeats, as the `name:value` lines that `oncekey._complete_raw` takes. Each
/// byte of a value becomes one character (Latin-1), because SQL text cannot hold bytes that are not UTF-8.
///
/// Call [`strip_reserved`] on `headers` first.
pub fn recorded_lines(headers: &HeaderMap, recording: &RecordingPolicy) -> String {
    let recorded = RecordedResponse::new(StatusCode::OK, headers, RecordedBody::NotStored, recording);
    let mut lines = String::new();
    for (name, value) in &recorded.headers {
        lines.extend([name.as_str(), ":"]);
        lines.extend(value.as_bytes().trim_ascii().iter().copied().map(char::from));
        lines.push('\n');
    }
    lines
}

/// Reverses [`recorded_lines`] for one value. Text that is not Latin-1 comes from a caller of the SQL interface, and is
/// percent-encoded, so that a URL keeps its meaning.
pub fn recorded_value(text: &str) -> Option<HeaderValue> {
    let bytes: Result<Vec<_>, _> = text.chars().map(u8::try_from).collect();
    HeaderValue::try_from(bytes.unwrap_or_else(|_| utf8_percent_encode(text, CONTROLS).to_string().into())).ok()
}

/// Reads the status, headers and body of a replay from `oncekey._claim_or_replay` or `oncekey._reserve`. They return a
/// stored head that is followed by its body, such as `1 201 stored\nlocation:/7\n\n{}`.
///
/// Returns `None` for anything else, which `oncekey.claim` must then decide. That includes a value of `run_then`, which
/// is stored like a response, but which no client may see.
pub fn decode_replay(mut head: Bytes) -> Option<(StatusCode, HeaderMap, Bytes)> {
    let body = head.split_off(head.windows(2).position(|pair| pair == b"\n\n")? + 2);
    let RecordedResponse { status, mut headers, body, .. } = RecordedResponse::decode(&head, Some(body)).ok()?;
    let RecordedBody::Stored(body) = body else { return None };
    for value in headers.values_mut().filter(|value| !value.as_bytes().is_ascii()) {
        *value = recorded_value(str::from_utf8(value.as_bytes()).ok()?)?;
    }
    (!headers.contains_key(VALUE_MARK)).then_some((status, headers, body))
}

/// Removes hop-by-hop headers, including those listed in `Connection` (protocol rule H2).
///
/// `Content-Length` is retained, so the sender must verify or replace it. `Trailer` is retained
/// because trailers are forwarded.
pub fn strip_hop_by_hop(headers: &mut HeaderMap) {
    if headers.keys().any(is_hop_by_hop) {
        *headers = filter_headers(headers, end_to_end_filter(headers));
    }
}

/// Returns a predicate that accepts the end-to-end headers of this message.
fn end_to_end_filter(headers: &HeaderMap) -> impl Fn(&HeaderName) -> bool + use<> {
    let listed_in_connection: Vec<_> = headers
        .get_all(CONNECTION)
        .iter()
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b','))
        .filter_map(|name| HeaderName::from_bytes(name.trim_ascii()).ok())
        .collect();
    move |name| !is_hop_by_hop(name) && !listed_in_connection.contains(name)
}

/// Returns the trailers that are safe to forward.
///
/// Framing, routing, content format and credential headers are not valid as trailers and could
/// bypass header checks (RFC 9110, section 6.5.1).
#[must_use]
pub fn end_to_end_trailers(trailers: &HeaderMap) -> HeaderMap {
    static FORBIDDEN: [HeaderName; 10] = [
        AUTHORIZATION,
        CONTENT_ENCODING,
        CONTENT_LENGTH,
        CONTENT_RANGE,
        CONTENT_TYPE,
        COOKIE,
        HOST,
        SET_COOKIE,
        TRAILER,
        WWW_AUTHENTICATE,
    ];
    let is_end_to_end = end_to_end_filter(trailers);
    filter_headers(trailers, |name| {
        is_end_to_end(name) && !FORBIDDEN.contains(name) && !name.as_str().starts_with("proxy-")
    })
}

/// Headers that an operator's response may have only once. Given two values, clients choose different ones or reject
/// the response. The SQL function `oncekey.resolve` has the same list.
#[doc(hidden)]
pub const SINGLE_VALUED_HEADERS: [&str; 12] = [
    "Access-Control-Allow-Credentials",
    "Access-Control-Allow-Origin",
    "Access-Control-Max-Age",
    "Content-Disposition",
    "Content-Location",
    "Content-Range",
    "Content-Type",
    "ETag",
    "Expires",
    "Last-Modified",
    "Location",
    "Retry-After",
];

/// Removes the upstream's copies of headers that oncekey sets or consumes.
pub fn strip_reserved(headers: &mut HeaderMap, key_header: &HeaderName) {
    retain(headers, |name| !is_reserved(name) && name != key_header);
}

fn is_reserved(name: &HeaderName) -> bool {
    matches!(
        name.as_str(),
        "idempotent-replayed"
            | "oncekey-claim"
            | "oncekey-operation-id"
            | "oncekey-outcome"
            | "oncekey-problem"
            | "oncekey-problem-json"
            | "oncekey-redirected"
            | "oncekey-request-digest"
            | "oncekey-unguarded"
            | "oncekey-value"
    )
}

fn is_hop_by_hop(name: &HeaderName) -> bool {
    matches!(name.as_str(), "connection" | "keep-alive" | "proxy-connection" | "te" | "transfer-encoding" | "upgrade")
}

/// Whether a header applies only to the original response. `Content-Length` and `Trailer` are
/// regenerated for each replay.
fn is_never_recorded(name: &HeaderName) -> bool {
    let name = name.as_str();
    matches!(
        name,
        "age" | "alt-svc" | "authentication-info" | "content-length" | "date" | "trailer" | "www-authenticate"
    ) || name.starts_with("proxy-")
}

/// Retains the headers that `keep` accepts, preserving their order. `HeaderMap::remove` reorders
/// entries, which would make a response differ from its replay.
pub fn retain(headers: &mut HeaderMap, keep: impl Fn(&HeaderName) -> bool) {
    if !headers.keys().all(&keep) {
        *headers = filter_headers(headers, keep);
    }
}

fn filter_headers(headers: &HeaderMap, keep: impl Fn(&HeaderName) -> bool) -> HeaderMap {
    let mut filtered = HeaderMap::with_capacity(headers.keys_len());
    for (name, value) in headers.iter().filter(|(name, _)| keep(name)) {
        filtered.append(name, value.clone());
    }
    filtered
}
