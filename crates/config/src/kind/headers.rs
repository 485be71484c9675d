//! Parsers for `answer_headers`, `probe_headers` and `problem_type_base`.

use http::header::ACCEPT_ENCODING;
use http::{HeaderMap, HeaderName, HeaderValue};

use super::ValueError;
use super::lists::{RESERVED_HEADERS, list};
use super::scalars::{text, wrong_type};
use crate::probe_headers::{HeaderSource, ProbeHeaders};
use crate::raw::RawValue;

/// Framing headers, hop-by-hop headers, and headers that oncekey sets on generated responses.
const RESERVED_RESPONSE_HEADERS: [&str; 19] = [
    "cache-control",
    "connection",
    "content-encoding",
    "content-length",
    "content-type",
    "date",
    "idempotency-key",
    "idempotent-replayed",
    "keep-alive",
    "location",
    "preference-applied",
    "proxy-connection",
    "retry-after",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "via",
    "www-authenticate",
];

/// Headers whose values must be secret references instead of literals.
const CREDENTIAL_HEADERS: [&str; 3] = ["authorization", "cookie", "proxy-authorization"];

/// Parses a table of headers, or a list of `"NAME: VALUE"` lines in which names may repeat.
pub(super) fn response_headers(raw: &RawValue) -> Result<HeaderMap, ValueError> {
    let mut headers = HeaderMap::new();
    match raw {
        RawValue::Table(members) => {
            for (name, value) in members {
                let value = text(value).map_err(|error| ValueError::from(format!("`{name}`: {}", error.message)))?;
                add(&mut headers, name, value)?;
            }
        }
        RawValue::List(_) => {
            for (index, line) in list(raw)?.iter().enumerate() {
                let added = text(line).and_then(|line| match line.split_once(':') {
                    Some((name, value)) => add(&mut headers, name, value.trim()).map_err(ValueError::from),
                    None => Err(ValueError::from(format!("`{line}` has no colon"))),
                });
                added.map_err(|error| ValueError { item: Some(index), ..error })?;
            }
        }
        other => return Err(wrong_type(other, "a table or a list")),
    }
    Ok(headers)
}

fn add(headers: &mut HeaderMap, name: &str, value: &str) -> Result<(), String> {
    let header = HeaderName::from_bytes(name.as_bytes()).map_err(|_| format!("`{name}` is not a valid header name"))?;
    if RESERVED_RESPONSE_HEADERS.contains(&header.as_str()) || header.as_str().starts_with("oncekey-") {
        return Err(format!("`{name}` is a reserved header"));
    }
    let printable = value.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    let value = HeaderValue::from_str(value).ok().filter(|_| printable && !value.is_empty());
    headers.append(header, value.ok_or_else(|| format!("`{name}` needs a value of visible ASCII characters"))?);
    Ok(())
}

/// Parses a table of probe headers.
pub(super) fn probe_headers(raw: &RawValue) -> Result<ProbeHeaders, ValueError> {
    let RawValue::Table(members) = raw else { return Err(wrong_type(raw, "a table")) };
    let mut headers = ProbeHeaders::default();
    for (name, value) in members {
        let header = text(value).and_then(|value| probe_header(name, value).map_err(ValueError::from));
        headers.0.push(header.map_err(|error| ValueError::from(format!("`{name}`: {}", error.message)))?);
    }
    Ok(headers)
}

fn probe_header(name: &str, value: &str) -> Result<(HeaderName, HeaderSource), String> {
    let header = HeaderName::from_bytes(name.as_bytes()).map_err(|_| "invalid header name")?;
    let is_reserved = RESERVED_HEADERS.contains(&header.as_str()) && !CREDENTIAL_HEADERS.contains(&header.as_str());
    if is_reserved || header == ACCEPT_ENCODING {
        return Err("this header is reserved".to_owned());
    }
    if value.starts_with("env:") || value.starts_with("file:") {
        return Ok((header, HeaderSource::Secret(value.parse()?)));
    }
    if CREDENTIAL_HEADERS.contains(&header.as_str()) {
        return Err("inline secrets are not allowed; refer to a variable or file".to_owned());
    }
    let printable = value.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    let value = HeaderValue::from_str(value).ok().filter(|_| printable && !value.is_empty());
    Ok((header, HeaderSource::Literal(value.ok_or("the value must consist of visible ASCII characters")?)))
}

/// Parses the prefix of a problem's `type`: an absolute URI or an absolute path.
pub(super) fn type_base(text: &str) -> Result<String, ValueError> {
    let is_uri_byte = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~:/?#[]@!$&'()*+,;=%".contains(&byte);
    let scheme = text.split_once(':').map_or("", |(scheme, _)| scheme);
    let absolute = scheme.starts_with(|first: char| first.is_ascii_alphabetic())
        && scheme.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte));
    if text.len() > 1024 || !text.bytes().all(is_uri_byte) || !(absolute || text.starts_with('/')) {
        return Err(ValueError::from("invalid URI".to_owned()));
    }
    Ok(text.to_owned())
}
