//! Parsers for lists. Errors identify the offending item.

use http::{HeaderName, Method};
use oncekey_core::fingerprint::Pointer;
use oncekey_core::policy::StatusSet;
use oncekey_core::{Recipe, ScopeSource};

use super::ValueError;
use super::scalars::{text, wrong_type};
use crate::raw::RawValue;
use crate::scope::ScopeConfig;
use crate::suggestion::suggest;

/// Framing and credential headers, which cannot be used for a key or scope.
pub(super) const RESERVED_HEADERS: [&str; 14] = [
    "authorization",
    "connection",
    "content-length",
    "content-type",
    "cookie",
    "expect",
    "host",
    "keep-alive",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

const MAX_ITEMS: usize = 256;

pub(super) fn list(raw: &RawValue) -> Result<&[RawValue], ValueError> {
    match raw {
        RawValue::List(items) if items.len() > MAX_ITEMS => {
            Err(format!("the list has {} items; the limit is {MAX_ITEMS}", items.len()).into())
        }
        RawValue::List(items) => Ok(items),
        other => Err(wrong_type(other, "a list")),
    }
}

/// Parses each item of a list of strings.
pub(super) fn items<T>(raw: &RawValue, parse: impl Fn(&str) -> Result<T, String>) -> Result<Vec<T>, ValueError> {
    let parse_item = |(index, item): (usize, &RawValue)| {
        text(item)
            .and_then(|text| parse(text).map_err(ValueError::from))
            .map_err(|error| ValueError { item: Some(index), ..error })
    };
    list(raw)?.iter().enumerate().map(parse_item).collect()
}

pub(super) fn non_empty<T>(items: Vec<T>) -> Result<Vec<T>, ValueError> {
    if items.is_empty() { Err("the list is empty".to_owned().into()) } else { Ok(items) }
}

pub(super) fn non_empty_text(text: &str) -> Result<String, String> {
    if text.is_empty() { Err("the string is empty".to_owned()) } else { Ok(text.to_owned()) }
}

pub(super) fn header(text: &str) -> Result<HeaderName, String> {
    HeaderName::from_bytes(text.as_bytes()).map_err(|_| format!("`{text}` is not a valid header name"))
}

/// Parses the name of a header to add to upstream requests. Reserved names are rejected.
pub(super) fn added_header(text: &str) -> Result<HeaderName, String> {
    let name = header(text)?;
    let set_by_gateway = |name: &str| {
        ["accept-encoding", "via"].contains(&name) || name.starts_with("oncekey-") || name.starts_with("x-forwarded-")
    };
    if RESERVED_HEADERS.contains(&name.as_str()) || set_by_gateway(name.as_str()) {
        return Err(format!("`{text}` is a reserved header"));
    }
    Ok(name)
}

pub(super) fn fingerprint_header(text: &str) -> Result<HeaderName, String> {
    let name = header(text)?;
    match Recipe::new(std::slice::from_ref(&name)) {
        Ok(_) => Ok(name),
        Err(error) => Err(error.to_string()),
    }
}

pub(super) fn pointer(text: &str) -> Result<Pointer, String> {
    text.parse().map_err(|error| format!("`{text}` can't be ignored: {error}"))
}

pub(super) fn scope_source(text: &str) -> Result<ScopeConfig, String> {
    let source: ScopeConfig = text.parse()?;
    match &source {
        ScopeConfig::Request(ScopeSource::Header(name)) if name == http::header::AUTHORIZATION => {
            Err(format!("`{text}` would write credentials into records; use the `authorization` source"))
        }
        ScopeConfig::Request(ScopeSource::Header(name)) if RESERVED_HEADERS.contains(&name.as_str()) => {
            Err(format!("`{text}` uses a reserved header"))
        }
        _ => Ok(source),
    }
}

pub(super) fn method(text: &str) -> Result<Method, String> {
    const COMMON_METHODS: [&str; 4] = ["POST", "PUT", "PATCH", "DELETE"];
    match text {
        "GET" | "HEAD" | "OPTIONS" => return Err(format!("{text} cannot be protected; it always passes through")),
        "CONNECT" | "TRACE" => return Err(format!("{text} cannot be protected")),
        _ => {}
    }
    let parsed = Method::from_bytes(text.as_bytes()).ok().filter(|_| text == text.to_ascii_uppercase());
    let one_letter_off = |known: &&str| strsim::osa_distance(known, text) == 1;
    match parsed {
        Some(method) if !COMMON_METHODS.iter().any(one_letter_off) => Ok(method),
        _ => Err(format!("`{text}` is not a valid method{}", suggest(&text.to_ascii_uppercase(), COMMON_METHODS))),
    }
}

pub(super) fn statuses(raw: &RawValue) -> Result<StatusSet, ValueError> {
    let mut set = StatusSet::default();
    for (index, item) in list(raw)?.iter().enumerate() {
        let error = |message| ValueError { message, item: Some(index) };
        match item {
            RawValue::Number(code @ 200..=599) => {
                set.insert(u16::try_from(*code).expect("status is at most 599"));
            }
            RawValue::Text(class) => match class.as_bytes() {
                [digit @ b'2'..=b'5', b'x', b'x'] => set.insert_class(u16::from(digit - b'0')),
                _ => return Err(error(format!("`{class}` is not a status class"))),
            },
            RawValue::Number(code) => return Err(error(format!("{code} is not a valid response status"))),
            other => return Err(ValueError { item: Some(index), ..wrong_type(other, "a number or a string") }),
        }
    }
    Ok(set)
}
