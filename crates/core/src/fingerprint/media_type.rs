//! Normalization of a request's media type.

use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue};

/// The parsed `Content-Type` header.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum MediaType<'a> {
    Absent,
    /// The lowercase media type without parameters. Empty if the header is empty.
    Single(Vec<u8>),
    /// All values, unmodified and in order. The upstream could use any of them, so all are hashed
    /// and the body is not parsed.
    Repeated(Vec<&'a [u8]>),
}

impl<'a> MediaType<'a> {
    pub(super) fn from_headers(headers: &'a HeaderMap) -> Self {
        let mut lines = headers.get_all(CONTENT_TYPE).into_iter().map(HeaderValue::as_bytes);
        match (lines.next(), lines.next()) {
            (None, _) => Self::Absent,
            (Some(line), None) => Self::Single(essence(line)),
            (Some(first), Some(second)) => Self::Repeated([first, second].into_iter().chain(lines).collect()),
        }
    }

    pub(super) fn is_json(&self) -> bool {
        matches!(self, Self::Single(essence) if essence == b"application/json" || essence.ends_with(b"+json"))
    }

    pub(super) fn is_multipart(&self) -> bool {
        matches!(self, Self::Single(essence) if essence.starts_with(b"multipart/"))
    }

    pub(super) fn is(&self, name: &str) -> bool {
        matches!(self, Self::Single(essence) if essence == name.as_bytes())
    }
}

/// Returns the lowercase `type/subtype` of a header value, without parameters.
pub(super) fn essence(line: &[u8]) -> Vec<u8> {
    let end = line.iter().position(|byte| *byte == b';').unwrap_or(line.len());
    line[..end].trim_ascii().to_ascii_lowercase()
}
