//! Deserializers for header names and header tables.

use http::{HeaderMap, HeaderName, HeaderValue};
use oncekey_core::Recipe;
use serde::Deserializer;
use toml::Value;

use super::{as_str, deserialize_string, deserialize_value, parse_list, wrong_type};

fn is_framing(name: &str) -> bool {
    matches!(name, "connection" | "keep-alive" | "proxy-connection" | "upgrade")
        || matches!(name, "content-length" | "content-type" | "te" | "trailer" | "transfer-encoding")
}

fn is_credential(name: &str) -> bool {
    matches!(name, "authorization" | "cookie" | "proxy-authorization")
}

/// Returns whether a request header is unsuitable for a key or scope. `name` must be in lower case.
pub(super) fn is_reserved(name: &str) -> bool {
    is_framing(name) || is_credential(name) || matches!(name, "expect" | "host")
}

/// Like [`is_reserved`], but also covers the headers that the gateway sets on upstream requests.
fn is_reserved_upstream(name: &str) -> bool {
    is_reserved(name)
        || matches!(name, "accept-encoding" | "via")
        || name.starts_with("oncekey-")
        || name.starts_with("x-forwarded-")
}

fn is_reserved_in_response(name: &str) -> bool {
    is_framing(name)
        || name.starts_with("oncekey-")
        || matches!(name, "cache-control" | "content-encoding" | "date" | "location" | "via")
        || matches!(name, "idempotency-key" | "idempotent-replayed" | "preference-applied" | "retry-after")
}

fn parse_name(text: &str) -> Result<HeaderName, String> {
    text.parse().map_err(|_| format!("`{text}` is not a valid header name"))
}

fn parse_unreserved(text: &str, is_reserved: fn(&str) -> bool) -> Result<HeaderName, String> {
    let name = parse_name(text)?;
    if is_reserved(name.as_str()) { Err(format!("`{text}` is a reserved header")) } else { Ok(name) }
}

fn parse_value(name: &str, text: &str) -> Result<HeaderValue, String> {
    let is_visible = !text.is_empty() && text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    match text.parse() {
        Ok(value) if is_visible => Ok(value),
        _ => Err(format!("`{name}` needs a value of visible ASCII characters")),
    }
}

/// Parses `key_header`, the request header that carries the idempotency key.
pub(crate) fn key<'de, D: Deserializer<'de>>(de: D) -> Result<HeaderName, D::Error> {
    deserialize_string(de, "a header name, except framing and credential headers", |text| {
        parse_unreserved(text, is_reserved)
    })
}

pub(crate) fn names<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<HeaderName>, D::Error> {
    deserialize_value(de, "a list of header names", |value| parse_list(value, parse_name))
}

/// Parses `auth.headers`, the request headers to send to the authentication service.
pub(crate) fn auth<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<HeaderName>, D::Error> {
    let parse = |text: &str| parse_unreserved(text, |name| is_reserved(name) && !is_credential(name));
    deserialize_value(de, "a list of header names, except Host and framing headers", |value| parse_list(value, parse))
}

/// Parses `forward_key_as`, the headers that carry a derived key to the upstream.
pub(crate) fn forwarded<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<HeaderName>, D::Error> {
    let parse = |text: &str| parse_unreserved(text, is_reserved_upstream);
    deserialize_value(de, "a list of header names, except framing and credential headers", |value| {
        parse_list(value, parse)
    })
}

/// Parses `fingerprint.headers`, the headers that must match for a request to count as a retry.
pub(crate) fn fingerprinted<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<HeaderName>, D::Error> {
    deserialize_value(de, "a list of header names, without Authorization", |value| {
        let names = parse_list(value, parse_name)?;
        Recipe::new(&names).map_err(|error| error.to_string())?;
        Ok(names)
    })
}

/// Parses `error_headers`, which are added to the responses that oncekey generates. Accepts a table,
/// or a list of `"NAME: VALUE"` lines in which names may repeat.
pub(crate) fn response<'de, D: Deserializer<'de>>(de: D) -> Result<HeaderMap, D::Error> {
    let parse =
        |name: &str, text: &str| Ok((parse_unreserved(name, is_reserved_in_response)?, parse_value(name, text)?));
    let parse_line = |line: &str| {
        let (name, text) = line.split_once(':').ok_or_else(|| format!("`{line}` has no colon"))?;
        parse(name, text.trim())
    };
    let parse_entry =
        |(name, value): (&String, &Value)| parse(name, as_str(value).map_err(|error| format!("`{name}`: {error}"))?);
    let allowed = "a table of header names and values, or a list of \"NAME: VALUE\", except headers that oncekey sets";
    let headers = deserialize_value(de, allowed, |value| match value {
        Value::Table(table) => table.iter().map(parse_entry).collect(),
        Value::Array(_) => parse_list(value, parse_line),
        _ => Err(wrong_type(value, "a table or a list")),
    });
    headers.map(HeaderMap::from_iter)
}
