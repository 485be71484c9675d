//! The `Prefer` header and the encoding of queued requests (protocol rules L1 and L2).
//!
//! An encoded request has the following parts. Each string is preceded by its length. Lengths and
//! counts are big-endian `u32` values.
//!
//! 1. One byte for the format, and one for the major HTTP version.
//! 2. The method and the URI. `FORMAT_TWO_URIS` adds the client's URI, if a router has changed it.
//! 3. The number of headers, then the name and value of each.
//! 4. The body, without a length.

use bytes::{Buf, BufMut, Bytes};
use http::{HeaderMap, HeaderName, HeaderValue, Method, Uri, Version, request};
use oncekey_store::QueuedRequest;

use crate::request::uri::original_uri;
use crate::response::RESPOND_ASYNC;

const PREFER: HeaderName = HeaderName::from_static("prefer");

/// The preferences that oncekey handles itself when it queues a request. They are not forwarded, so
/// that the upstream returns its final response instead of another 202.
const HANDLED_PREFERENCES: [&str; 2] = [RESPOND_ASYNC, "wait"];

/// Returns the first value of an RFC 7240 preference, or an empty string if it has no value.
pub(crate) fn preference<'a>(headers: &'a HeaderMap, wanted: &str) -> Option<&'a str> {
    headers.get_all(PREFER).iter().flat_map(split_preferences).find_map(|member| value_if_named(member, wanted))
}

/// Splits a `Prefer` line at the commas outside quoted strings.
fn split_preferences(line: &HeaderValue) -> impl Iterator<Item = &[u8]> {
    let mut quoted = false;
    let mut escaped = false;
    let is_separator = move |byte: &u8| {
        match *byte {
            _ if escaped => escaped = false,
            b'\\' if quoted => escaped = true,
            b'"' => quoted = !quoted,
            _ => {}
        }
        *byte == b',' && !quoted
    };
    line.as_bytes().split(is_separator).map(<[u8]>::trim_ascii).filter(|member| !member.is_empty())
}

fn value_if_named<'a>(member: &'a [u8], wanted: &str) -> Option<&'a str> {
    let member = std::str::from_utf8(member.split(|byte| *byte == b';').next()?).ok()?;
    let (name, value) = member.split_once('=').unwrap_or((member, ""));
    name.trim().eq_ignore_ascii_case(wanted).then(|| value.trim().trim_matches('"'))
}

/// Removes [`HANDLED_PREFERENCES`] from a `Prefer` line. Returns `None` if nothing is left.
fn remaining_preferences(line: &HeaderValue) -> Option<HeaderValue> {
    let is_handled = |member| HANDLED_PREFERENCES.iter().any(|name| value_if_named(member, name).is_some());
    let remaining: Vec<_> = split_preferences(line).filter(|member| !is_handled(*member)).collect();
    HeaderValue::from_bytes(&remaining.join(&b", "[..])).ok().filter(|line| !line.is_empty())
}

/// The first byte of an encoded request. To change the encoding, add a format, so that requests
/// queued before an upgrade can still be decoded. The encrypted store recognizes an unencrypted
/// request by its first five bytes, so a new format needs a new first byte.
const FORMAT_ONE_URI: u8 = 1;
/// Stores the rewritten URI, then the client's original URI.
const FORMAT_TWO_URIS: u8 = 2;

/// The size of the length that precedes each string.
const LENGTH_BYTES: usize = size_of::<u32>();
/// The bytes to preallocate for the method and the URIs.
const REQUEST_LINE_ESTIMATE: usize = 256;

/// Encodes a request for the queue, without the preferences that oncekey has handled.
pub(crate) fn encode_request(head: &request::Parts, body: &Bytes) -> QueuedRequest {
    let preferences: Vec<_> = head.headers.get_all(PREFER).iter().filter_map(remaining_preferences).collect();
    let prefer = PREFER;
    let lines = || {
        head.headers.iter().filter(|(name, _)| **name != prefer).chain(preferences.iter().map(|line| (&prefer, line)))
    };
    let header_bytes: usize = lines().map(|(name, value)| name.as_str().len() + value.len() + 2 * LENGTH_BYTES).sum();
    let mut bytes = Vec::with_capacity(REQUEST_LINE_ESTIMATE + header_bytes + body.len());
    let original = Some(original_uri(head)).filter(|uri| **uri != head.uri);
    bytes.put_u8(if original.is_some() { FORMAT_TWO_URIS } else { FORMAT_ONE_URI });
    bytes.put_u8(if head.version == Version::HTTP_2 { 2 } else { 1 });
    put_prefixed(&mut bytes, head.method.as_str().as_bytes());
    put_prefixed(&mut bytes, head.uri.to_string().as_bytes());
    if let Some(original) = original {
        put_prefixed(&mut bytes, original.to_string().as_bytes());
    }
    bytes.put_u32(u32::try_from(lines().count()).unwrap_or(u32::MAX));
    for (name, value) in lines() {
        put_prefixed(&mut bytes, name.as_str().as_bytes());
        put_prefixed(&mut bytes, value.as_bytes());
    }
    bytes.extend_from_slice(body);
    QueuedRequest(bytes.into())
}

fn put_prefixed(bytes: &mut Vec<u8>, part: &[u8]) {
    bytes.put_u32(u32::try_from(part.len()).unwrap_or(u32::MAX));
    bytes.extend_from_slice(part);
}

/// Returns `None` if the data is malformed or has an unsupported version.
pub(crate) fn decode_request(encoded: &QueuedRequest) -> Option<(request::Parts, Bytes)> {
    let mut bytes = encoded.0.clone();
    let format = bytes.try_get_u8().ok()?;
    let version = bytes.try_get_u8().ok()?;
    let (mut head, ()) = http::Request::new(()).into_parts();
    head.version = if version == 2 { Version::HTTP_2 } else { Version::HTTP_11 };
    head.method = Method::from_bytes(&take_prefixed(&mut bytes)?).ok()?;
    head.uri = Uri::from_maybe_shared(take_prefixed(&mut bytes)?).ok()?;
    match format {
        FORMAT_ONE_URI => {}
        #[cfg(feature = "axum")]
        FORMAT_TWO_URIS => {
            let original = Uri::from_maybe_shared(take_prefixed(&mut bytes)?).ok()?;
            head.extensions.insert(axum::extract::OriginalUri(original));
        }
        _ => return None,
    }
    for _ in 0..bytes.try_get_u32().ok()? {
        let name = HeaderName::from_bytes(&take_prefixed(&mut bytes)?).ok()?;
        head.headers.try_append(name, HeaderValue::from_maybe_shared(take_prefixed(&mut bytes)?).ok()?).ok()?;
    }
    Some((head, bytes))
}

fn take_prefixed(bytes: &mut Bytes) -> Option<Bytes> {
    let length = usize::try_from(bytes.try_get_u32().ok()?).ok()?;
    (length <= bytes.len()).then(|| bytes.split_to(length))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head(lines: &[(&str, &str)]) -> request::Parts {
        let request = lines
            .iter()
            .fold(http::Request::post("/orders?a=1"), |request, (name, value)| request.header(*name, *value));
        request.body(()).expect("valid request").into_parts().0
    }

    #[test]
    fn request_round_trips_without_prefer_header() {
        let before =
            head(&[("cookie", "a=1"), ("x-a", "1"), ("prefer", "respond-async"), ("x-a", "2"), ("x-empty", "")]);
        let encoded = encode_request(&before, &Bytes::from_static(b"\0\xff"));
        let (after, body) = decode_request(&encoded).expect("valid request");
        assert_eq!((&after.method, &after.uri, &body[..]), (&before.method, &before.uri, &b"\0\xff"[..]));
        let lines: Vec<_> = after.headers.iter().map(|(name, value)| (name.as_str(), value.as_bytes())).collect();
        assert_eq!(lines, [("cookie", &b"a=1"[..]), ("x-a", b"1"), ("x-a", b"2"), ("x-empty", b"")]);
    }

    #[test]
    fn only_handled_preferences_are_removed() {
        for (sent, stored) in [
            ("respond-async, return=minimal", "return=minimal"),
            ("a; b=1,Respond-Async;x, wait=5, waiting", "a; b=1, waiting"),
            (r#"a="\",wait,", respond-async"#, r#"a="\",wait,""#),
        ] {
            let encoded = encode_request(&head(&[("prefer", "wait=1"), ("prefer", sent)]), &Bytes::new());
            let (after, _) = decode_request(&encoded).expect("valid request");
            assert_eq!(after.headers.get_all(PREFER).iter().collect::<Vec<_>>(), [stored]);
        }
    }

    #[test]
    fn format_with_one_uri_is_stable() {
        // Format 1, HTTP/1, `POST /a`, one header (`x: y`) and the body.
        let stored = QueuedRequest("\x01\x01\0\0\0\x04POST\0\0\0\x02/a\0\0\0\x01\0\0\0\x01x\0\0\0\x01ybody".into());
        let (head, body) = decode_request(&stored).expect("valid request");
        assert_eq!(head.uri, "/a");
        assert_eq!(body, "body");
        assert_eq!(encode_request(&head, &body), stored);
    }

    #[test]
    fn decode_rejects_truncated_or_newer_data() {
        let encoded = encode_request(&head(&[("x-a", "1")]), &Bytes::new());
        for length in 0..encoded.0.len() {
            assert!(decode_request(&QueuedRequest(encoded.0.slice(..length))).is_none(), "{length} bytes");
        }
        let mut newer_format = encoded.0.to_vec();
        newer_format[0] = 3;
        assert!(decode_request(&QueuedRequest(newer_format.into())).is_none());
    }

    #[test]
    fn decode_rejects_more_headers_than_a_map_can_hold() {
        const COUNT: u32 = 40_000;
        let mut bytes = b"\x01\x01\0\0\0\x04POST\0\0\0\x01/".to_vec();
        bytes.put_u32(COUNT);
        for index in 0..COUNT {
            put_prefixed(&mut bytes, index.to_string().as_bytes());
            put_prefixed(&mut bytes, b"");
        }
        assert!(decode_request(&QueuedRequest(bytes.into())).is_none());
    }

    #[test]
    fn parses_prefer_header() {
        for (lines, prefers_async, wait) in [
            (&[][..], false, None),
            (&[("prefer", "respond-async")], true, None),
            (&[("prefer", "Respond-Async, wait=10")], true, Some("10")),
            (&[("prefer", "wait = \"10\"; x=1"), ("prefer", "handling=lenient , respond-async;a=b")], true, Some("10")),
            (&[("prefer", "respond-asynchronously")], false, None),
        ] {
            let headers = head(lines).headers;
            assert_eq!(
                (preference(&headers, RESPOND_ASYNC).is_some(), preference(&headers, "wait")),
                (prefers_async, wait)
            );
        }
    }
}
