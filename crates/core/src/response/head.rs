//! The storage format of a recorded response's head, which is everything except the body. Storing
//! anything new requires a new version.
//!
//! Version 1 starts with the line `1 STATUS stored`, or `1 STATUS not-stored` if the body was not
//! kept. One `name:value` line per header follows, and then an empty line that detects truncation.
//! No escaping is needed because values cannot contain a line feed and names cannot contain a colon.
//!
//! Version 2 is used only for responses with trailers. It appends one or more `name:value` trailer
//! lines and another empty line.
//!
//! Version 3 is used only for traced executions. It is version 2 with the W3C trace ID and span ID
//! at the end of the status line, as ` TRACE-SPAN` in hex. The trailer section may be empty.
//!
//! Version 4 is used for encrypted responses. It is the line `4 STATUS sealed` and an empty line.
//! Everything else is in the encrypted body.

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};

use super::{RecordedBody, RecordedResponse};
use crate::TraceContext;

/// An error from decoding a stored response. Stored data is always validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The data is corrupt or was written by a newer version.
    #[error("the recorded response has an unsupported format version")]
    Version,
    /// The head is truncated or has trailing data.
    #[error("the recorded response is truncated or has trailing data")]
    Length,
    /// The status line is malformed.
    #[error("the recorded response has no valid status line")]
    Status,
    /// A header or trailer is invalid, or there are too many.
    #[error("the recorded response has an invalid header")]
    Header,
    /// The head declares a body that is missing, or the reverse.
    #[error("the recorded response has a missing or unexpected body")]
    Body,
}

const VERSION_1: &[u8] = b"1 ";
const VERSION_2: &[u8] = b"2 ";
const VERSION_3: &[u8] = b"3 ";
const VERSION_4: &[u8] = b"4 ";
const STORED: &[u8] = b"stored";
const NOT_STORED: &[u8] = b"not-stored";
const ENCRYPTED: &[u8] = b"sealed";

impl RecordedResponse {
    /// Encodes the status, headers, trailers and body presence. The body is stored separately.
    pub fn encode_head(&self) -> Vec<u8> {
        let mut head = Vec::with_capacity(512);
        head.extend(if self.is_encrypted() {
            VERSION_4
        } else if self.trace.is_some() {
            VERSION_3
        } else if !self.trailers.is_empty() {
            VERSION_2
        } else {
            VERSION_1
        });
        head.extend(self.status.as_str().as_bytes());
        head.push(b' ');
        head.extend(match self.body {
            RecordedBody::Stored(_) => STORED,
            RecordedBody::NotStored => NOT_STORED,
            RecordedBody::Encrypted(_) => ENCRYPTED,
        });
        if self.is_encrypted() {
            head.extend(b"\n\n");
            return head;
        }
        if let Some(trace) = self.trace {
            head.extend(format!(" {trace}").into_bytes());
        }
        head.push(b'\n');
        encode_lines(&self.headers, &mut head);
        if self.trace.is_some() || !self.trailers.is_empty() {
            encode_lines(&self.trailers, &mut head);
        }
        head
    }

    /// Decodes a stored response. A `body` of `None` means it was not stored, which differs from an
    /// empty body.
    pub fn decode(head: &[u8], body: Option<Bytes>) -> Result<Self, DecodeError> {
        let (version, lines) = head.split_at_checked(VERSION_1.len()).ok_or(DecodeError::Version)?;
        match version {
            VERSION_1 | VERSION_2 | VERSION_3 => {}
            VERSION_4 => return decode_encrypted(lines, body),
            _ => return Err(DecodeError::Version),
        }
        let has_trailer_section = version != VERSION_1;
        let is_traced = version == VERSION_3;
        let lines = lines.strip_suffix(b"\n\n").ok_or(DecodeError::Length)?;
        let mut lines = lines.split(|byte| *byte == b'\n');
        let status_line = lines.next().ok_or(DecodeError::Status)?;
        let (status_line, trace) =
            if is_traced { split_trace(status_line).ok_or(DecodeError::Status)? } else { (status_line, None) };
        let (status, is_stored) = parse_status_line(status_line).ok_or(DecodeError::Status)?;
        let body = match (is_stored, body) {
            (true, Some(bytes)) => RecordedBody::Stored(bytes),
            (false, None) => RecordedBody::NotStored,
            (true, None) | (false, Some(_)) => return Err(DecodeError::Body),
        };
        let (mut headers, mut trailers) = (HeaderMap::new(), HeaderMap::new());
        if has_trailer_section {
            let mut found_separator = false;
            let header_section = lines.by_ref().take_while(|line| {
                found_separator = line.is_empty();
                !found_separator
            });
            decode_lines(header_section, &mut headers)?;
            decode_lines(lines, &mut trailers)?;
            // The trailer section must exist, and version 2 requires at least one trailer.
            if !found_separator || (trailers.is_empty() && !is_traced) {
                return Err(DecodeError::Length);
            }
        } else {
            decode_lines(lines, &mut headers)?;
        }
        Ok(Self { status, headers, body, trailers, trace })
    }
}

/// Decodes a version 4 head whose version prefix has been removed.
fn decode_encrypted(lines: &[u8], body: Option<Bytes>) -> Result<RecordedResponse, DecodeError> {
    let line = lines.strip_suffix(b"\n\n").ok_or(DecodeError::Length)?;
    let (status, rest) = line.split_at_checked(3).ok_or(DecodeError::Status)?;
    let status = StatusCode::from_bytes(status).map_err(|_| DecodeError::Status)?;
    if rest.strip_prefix(b" ") != Some(ENCRYPTED) {
        return Err(DecodeError::Status);
    }
    Ok(RecordedResponse::encrypted(status, body.ok_or(DecodeError::Body)?))
}

/// Writes one `name:value` line per header, then an empty line.
fn encode_lines(lines: &HeaderMap, head: &mut Vec<u8>) {
    for (name, value) in lines {
        head.extend(name.as_str().as_bytes());
        head.push(b':');
        head.extend(value.as_bytes());
        head.push(b'\n');
    }
    head.push(b'\n');
}

fn decode_lines<'a>(lines: impl Iterator<Item = &'a [u8]>, headers: &mut HeaderMap) -> Result<(), DecodeError> {
    for line in lines {
        // An empty line here means that data follows the end of the head.
        if line.is_empty() {
            return Err(DecodeError::Length);
        }
        let (name, value) = parse_header_line(line)?;
        headers.try_append(name, value).map_err(|_| DecodeError::Header)?;
    }
    Ok(())
}

/// Splits the trace context off a version 3 status line.
fn split_trace(line: &[u8]) -> Option<(&[u8], Option<TraceContext>)> {
    let space = line.iter().rposition(|byte| *byte == b' ')?;
    let trace = std::str::from_utf8(&line[space + 1..]).ok()?;
    Some((&line[..space], Some(trace.parse().ok()?)))
}

/// Parses `STATUS stored` or `STATUS not-stored`. Returns the status and whether the body was stored.
fn parse_status_line(line: &[u8]) -> Option<(StatusCode, bool)> {
    let (status, rest) = line.split_at_checked(3)?;
    let is_stored = match rest.strip_prefix(b" ")? {
        STORED => true,
        NOT_STORED => false,
        _ => return None,
    };
    Some((StatusCode::from_bytes(status).ok()?, is_stored))
}

fn parse_header_line(line: &[u8]) -> Result<(HeaderName, HeaderValue), DecodeError> {
    let colon = line.iter().position(|byte| *byte == b':').ok_or(DecodeError::Header)?;
    let name = HeaderName::from_lowercase(&line[..colon]).map_err(|_| DecodeError::Header)?;
    let value = HeaderValue::from_bytes(&line[colon + 1..]).map_err(|_| DecodeError::Header)?;
    Ok((name, value))
}
