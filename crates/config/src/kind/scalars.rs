//! Parsers for scalar values.

use std::time::Duration;

use http::HeaderName;

use super::ValueError;
use super::lists::{RESERVED_HEADERS, header};
use crate::quantity;
use crate::raw::RawValue;
use crate::suggestion::suggest;
use crate::value::Value;

pub(super) fn wrong_type(raw: &RawValue, expected: &str) -> ValueError {
    ValueError::from(format!("expected {expected}, not {}", raw.type_name()))
}

pub(super) fn text(raw: &RawValue) -> Result<&str, ValueError> {
    match raw {
        RawValue::Text(text) => Ok(text),
        other => Err(wrong_type(other, "a string")),
    }
}

pub(super) fn number(raw: &RawValue) -> Result<u64, ValueError> {
    match raw {
        RawValue::Number(number) => {
            u64::try_from(*number).map_err(|_| ValueError::from(format!("{number} is out of range")))
        }
        other => Err(wrong_type(other, "a whole number")),
    }
}

/// Parses with `FromStr`. The error must not repeat the input, which may contain a credential.
pub(super) fn from_str<T, E>(raw: &RawValue) -> Result<T, ValueError>
where
    T: std::str::FromStr<Err = E>,
    E: std::fmt::Display,
{
    text(raw)?.parse().map_err(|error: E| ValueError::from(error.to_string()))
}

pub(super) fn duration(raw: &RawValue, min: &str, max: &str) -> Result<Duration, ValueError> {
    let limit = |text| quantity::duration(text).expect("limits in the settings table are valid");
    if let RawValue::Number(number) = raw {
        return Err(format!("{number} needs a unit, like \"{number}s\" or \"{number}ms\"").into());
    }
    let text = text(raw).map_err(|_| wrong_type(raw, "a string like \"30s\""))?;
    let duration = quantity::duration(text)?;
    if duration < limit(min) || duration > limit(max) {
        return Err(format!("{text} is out of range").into());
    }
    Ok(duration)
}

pub(super) fn whole_seconds(duration: Duration) -> Result<Duration, ValueError> {
    match duration.subsec_nanos() {
        0 => Ok(duration),
        _ => Err("Retry-After does not support fractional seconds".to_owned().into()),
    }
}

pub(super) fn size(raw: &RawValue, min: &str, max: &str) -> Result<u64, ValueError> {
    let limit = |text| quantity::size(text).expect("limits in the settings table are valid");
    let bytes = match raw {
        RawValue::Number(_) => number(raw)?,
        RawValue::Text(text) => quantity::size(text)?,
        other => return Err(wrong_type(other, "a string like \"1MiB\" or a number of bytes")),
    };
    in_range(bytes, limit(min), limit(max))
}

pub(super) fn in_range(number: u64, min: u64, max: u64) -> Result<u64, ValueError> {
    if (min..=max).contains(&number) { Ok(number) } else { Err(format!("{number} is out of range").into()) }
}

pub(super) fn one_of(number: u64, numbers: &[u64]) -> Result<u64, ValueError> {
    if numbers.contains(&number) { Ok(number) } else { Err(format!("{number} is not a valid value").into()) }
}

pub(super) fn keyword(raw: &RawValue, words: &'static [&'static str]) -> Result<Value, ValueError> {
    let text = text(raw)?;
    match words.iter().find(|word| **word == text) {
        Some(word) => Ok(Value::Keyword(word)),
        None => Err(format!("`{text}` is not a valid value{}", suggest(text, words.iter().copied())).into()),
    }
}

pub(super) fn address(text: &str) -> Result<Value, ValueError> {
    text.parse().map(Value::Address).map_err(|_| {
        let message = match text.rsplit_once(':') {
            Some(("", port)) if port.parse::<u16>().is_ok() => {
                format!("`{text}` has no IP address; to listen on all interfaces, use 0.0.0.0:{port}")
            }
            Some((host, _)) if host.starts_with(|c: char| c.is_ascii_alphabetic()) => {
                format!("`{text}` uses a host name instead of an IP address")
            }
            _ => format!("`{text}` is not a valid IP address and port"),
        };
        ValueError::from(message)
    })
}

/// Parses a route pattern, rejecting mistakes that the router would accept but never match.
pub(super) fn path(text: &str) -> Result<String, ValueError> {
    let outside_braces = text.split(['{', '}']).step_by(2).collect::<String>();
    if !text.starts_with('/') {
        Err(format!("`{text}` must start with `/`").into())
    } else if text.contains(['?', '#']) {
        Err(format!("`{text}` contains a query or fragment; routes match on the path only").into())
    } else if outside_braces.contains('*') {
        Err(format!("`{text}` contains a literal `*`; use {{*rest}} to match the rest of the path").into())
    } else if text.split('/').any(|segment| segment.starts_with(':')) {
        Err(format!("`{text}` contains a literal `:name`; use {{name}} to match a segment").into())
    } else {
        Ok(text.to_owned())
    }
}

/// Parses a URL path prefix.
pub(super) fn path_prefix(text: &str) -> Result<String, ValueError> {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#{}%\\".contains(&byte));
    if text.len() > 1 && text.starts_with('/') && !text.ends_with('/') && !text.contains("//") && is_plain {
        Ok(text.to_owned())
    } else {
        Err(format!("`{text}` is not a valid path prefix").into())
    }
}

/// Parses the name of the idempotency key header.
pub(super) fn key_header(text: &str) -> Result<HeaderName, ValueError> {
    let name = header(text)?;
    if RESERVED_HEADERS.contains(&name.as_str()) {
        Err(format!("`{text}` is a reserved header").into())
    } else {
        Ok(name)
    }
}

/// Parses a file path without checking that the file exists.
pub(super) fn file(text: &str) -> Result<String, ValueError> {
    match text {
        "" => Err("the value is empty".to_owned().into()),
        _ if text.contains('\0') => Err("invalid file name".to_owned().into()),
        _ => Ok(text.to_owned()),
    }
}

/// Parses a TLS server name.
pub(super) fn server_name(text: &str) -> Result<String, ValueError> {
    match rustls::pki_types::ServerName::try_from(text) {
        Ok(_) => Ok(text.to_owned()),
        Err(_) => Err(format!("`{text}` is not a valid server name").into()),
    }
}
