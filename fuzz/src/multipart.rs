//! Multipart forms, compared with the `multer` crate. The input is the parameters of `Content-Type`,
//! a line feed and a body.

use std::convert::Infallible;

use bytes::Bytes;
use futures_util::{FutureExt as _, stream};
use http::HeaderValue;
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use oncekey_core::Recipe;

use crate::sample::{Sample, key_for, neighbor, split_line};

const OTHER_BOUNDARY: &str = "another-boundary";

struct Part {
    disposition: HeaderValue,
    content_type: Option<HeaderValue>,
    content: Bytes,
}

pub(crate) fn check(input: &[u8]) {
    let (parameters, body) = split_line(input);
    let Ok(content_type) = HeaderValue::from_bytes(&[b"multipart/form-data;", parameters].concat()) else { return };
    let request = Sample::new(content_type.clone(), body);
    let recipe = Recipe::default();
    let key = request.key("form:k");
    let other = neighbor(body);
    let matches_other = request.matches(&Sample::new(content_type.clone(), &other), &recipe);
    if request.canonical(&recipe).kind() != "multipart form" {
        assert!(!matches_other, "an unparsed body matches {}", other.escape_ascii());
        assert!(key.is_err() || body.is_empty(), "an unparsed body must not pass as one without a key");
        return;
    }

    // An upstream that rejects the body executes nothing, so only the bodies that it accepts matter.
    let Some(parts) = parse(&content_type, body) else { return };
    if !String::from_utf8_lossy(body).contains(OTHER_BOUNDARY) {
        let content_type = format!("multipart/form-data; boundary={OTHER_BOUNDARY}").parse().expect("a valid header");
        assert!(request.matches(&Sample::new(content_type, &encode(&parts)), &recipe), "multer reads other parts");
    }
    if matches_other && let Some(other_parts) = parse(&content_type, &other) {
        assert_eq!(summarize(&parts), summarize(&other_parts), "different forms match: {}", other.escape_ascii());
    }
    if let Ok(Some(key)) = key {
        let is_key = |part: &Part| key_for(&part.content).as_ref() == Ok(&key);
        assert!(parts.iter().any(is_key), "the key is not the content of a part");
    }
}

fn parse(content_type: &HeaderValue, body: &[u8]) -> Option<Vec<Part>> {
    let boundary = multer::parse_boundary(content_type.to_str().ok()?).ok()?;
    let body = stream::iter([Ok::<_, Infallible>(Bytes::copy_from_slice(body))]);
    let mut form = multer::Multipart::new(body, boundary);
    let mut parts = Vec::new();
    while let Some(field) = form.next_field().now_or_never()?.ok()? {
        let disposition = field.headers().get(CONTENT_DISPOSITION).expect("multer finds the disposition").clone();
        let content_type = field.headers().get(CONTENT_TYPE).cloned();
        parts.push(Part { disposition, content_type, content: field.bytes().now_or_never()?.ok()? });
    }
    Some(parts)
}

fn encode(parts: &[Part]) -> Vec<u8> {
    let mut body = Vec::new();
    for part in parts {
        body.extend(format!("--{OTHER_BOUNDARY}\r\n").as_bytes());
        if let Some(content_type) = &part.content_type {
            body.extend([b"content-type: ", content_type.as_bytes(), b"\r\n"].concat());
        }
        body.extend([b"content-disposition: ", part.disposition.as_bytes(), b"\r\n\r\n"].concat());
        body.extend([&part.content[..], b"\r\n"].concat());
    }
    body.extend(format!("--{OTHER_BOUNDARY}--").as_bytes());
    body
}

/// Returns each part's content, and its disposition without the case and punctuation that may vary
/// between two spellings.
fn summarize(parts: &[Part]) -> Vec<(Vec<u8>, &Bytes)> {
    let significant = |part: &Part| {
        let bytes = part.disposition.as_bytes().iter().filter(|byte| !b" \t;\"".contains(byte));
        bytes.map(u8::to_ascii_lowercase).collect()
    };
    parts.iter().map(|part| (significant(part), &part.content)).collect()
}
