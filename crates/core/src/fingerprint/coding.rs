//! Decodes compressed request bodies in bounded memory and time (protocol rule F6).
//!
//! Decoding is strict. A body that is truncated, corrupt or followed by extra data is fingerprinted
//! as sent. The size limit applies after each coding, so it also covers intermediate results. Each
//! decoder additionally allocates a window: 32 KiB, or up to about twice the limit for `br` and
//! `zstd`.

mod brotli;
mod inflate;
mod zstd;

use http::HeaderMap;
use http::header::CONTENT_ENCODING;

/// Maximum number of stacked codings. Each one can cost as much as a body of the maximum size.
const MAX_CODINGS: usize = 4;

/// A request body and its decoded form.
#[derive(Debug)]
pub struct Body<'a> {
    raw: &'a [u8],
    decoded: DecodedBody,
}

#[derive(Debug)]
enum DecodedBody {
    /// No content coding was applied.
    Identity,
    Decoded(Vec<u8>),
    /// The coding is unsupported, or the body is not valid in it.
    Undecodable,
}

/// The decoded body exceeds the size limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the decoded body is too large")]
pub struct BodyTooLargeError;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DecodeError {
    TooLarge,
    Undecodable,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Coding {
    Gzip,
    Deflate,
    Brotli,
    Zstd,
    Unknown,
}

impl<'a> Body<'a> {
    /// Decodes `raw` according to `Content-Encoding`, in time linear in its length and `max`.
    ///
    /// Returns an error if the output exceeds `max` bytes.
    pub fn decode(headers: &HeaderMap, raw: &'a [u8], max: u64) -> Result<Self, BodyTooLargeError> {
        let codings = parse_codings(headers);
        if codings.is_empty() {
            return Ok(Self::unencoded(raw));
        }
        let decoded = match decode_all(&codings, raw, usize::try_from(max).unwrap_or(usize::MAX)) {
            Ok(decoded) => DecodedBody::Decoded(decoded),
            Err(DecodeError::Undecodable) => DecodedBody::Undecodable,
            Err(DecodeError::TooLarge) => return Err(BodyTooLargeError),
        };
        Ok(Self { raw, decoded })
    }

    /// Wraps a body that has no content coding.
    pub const fn unencoded(raw: &'a [u8]) -> Self {
        Self { raw, decoded: DecodedBody::Identity }
    }

    /// Returns the bytes as sent.
    pub const fn raw(&self) -> &'a [u8] {
        self.raw
    }

    /// Returns the decoded bytes, or `None` if decoding failed.
    pub fn decoded(&self) -> Option<&[u8]> {
        match &self.decoded {
            DecodedBody::Identity => Some(self.raw),
            DecodedBody::Decoded(decoded) => Some(decoded),
            DecodedBody::Undecodable => None,
        }
    }
}

/// Returns the maximum number of bytes that [`Body::decode`] buffers for a limit of `max`, or 0 if
/// the body is not encoded. Excludes the input and decoder windows.
pub fn decode_buffer_size(headers: &HeaderMap, max: u64) -> u64 {
    match parse_codings(headers).as_slice() {
        [] => 0,
        [Coding::Gzip | Coding::Deflate | Coding::Brotli] => max,
        // Stacked codings hold an input and an output at once, and `zstd` keeps an internal copy of
        // its output.
        _ => max.saturating_mul(2),
    }
}

/// Returns the codings in the order they were applied, omitting `identity`.
fn parse_codings(headers: &HeaderMap) -> Vec<Coding> {
    headers
        .get_all(CONTENT_ENCODING)
        .iter()
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b','))
        .map(<[u8]>::trim_ascii)
        .filter(|name| !name.is_empty() && !name.eq_ignore_ascii_case(b"identity"))
        .map(|name| parse_coding(&name.to_ascii_lowercase()))
        .collect()
}

fn parse_coding(name: &[u8]) -> Coding {
    match name {
        b"gzip" | b"x-gzip" => Coding::Gzip,
        b"deflate" => Coding::Deflate,
        b"br" => Coding::Brotli,
        b"zstd" => Coding::Zstd,
        _ => Coding::Unknown,
    }
}

fn decode_all(codings: &[Coding], raw: &[u8], max: usize) -> Result<Vec<u8>, DecodeError> {
    // Check first to avoid decoding outer layers when an inner one is certain to fail.
    if codings.len() > MAX_CODINGS || codings.contains(&Coding::Unknown) {
        return Err(DecodeError::Undecodable);
    }
    let mut decoded: Option<Vec<u8>> = None;
    for coding in codings.iter().rev() {
        decoded = Some(decode_one(*coding, decoded.as_deref().unwrap_or(raw), max)?);
    }
    decoded.ok_or(DecodeError::Undecodable)
}

fn decode_one(coding: Coding, body: &[u8], max: usize) -> Result<Vec<u8>, DecodeError> {
    match coding {
        Coding::Gzip => inflate::gzip(body, max),
        Coding::Deflate => inflate::deflate(body, max),
        Coding::Brotli => brotli::decode(body, max),
        Coding::Zstd => zstd::decode(body, max),
        Coding::Unknown => Err(DecodeError::Undecodable),
    }
}

/// An output buffer with a size limit.
struct LimitedBuffer {
    bytes: Vec<u8>,
    max: usize,
}

impl LimitedBuffer {
    const fn new(max: usize) -> Self {
        Self { bytes: Vec::new(), max }
    }

    fn push(&mut self, chunk: &[u8]) -> Result<(), DecodeError> {
        if chunk.len() > self.remaining() {
            return Err(DecodeError::TooLarge);
        }
        let needed = self.bytes.len() + chunk.len();
        if needed > self.bytes.capacity() {
            // Double the capacity, but never allocate more than the limit.
            let capacity = self.bytes.capacity().saturating_mul(2).min(self.max).max(needed);
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(chunk);
        Ok(())
    }

    const fn remaining(&self) -> usize {
        self.max - self.bytes.len()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn buffer_doubles_when_full_but_never_exceeds_the_limit() {
        let mut buffer = super::LimitedBuffer::new(30);
        for (length, capacity) in [(10, 10), (5, 20), (5, 20), (5, 30)] {
            buffer.push(&vec![0; length]).unwrap();
            assert_eq!(buffer.bytes.capacity(), capacity);
        }
    }
}
