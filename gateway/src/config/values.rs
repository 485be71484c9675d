//! Deserializers for the fields in [`crate::config::settings`].
//!
//! Every error ends with the allowed values. Type errors name only the type that was found, because
//! serde's own messages would repeat the value, which may be a secret.

pub(crate) mod headers;
pub(crate) mod quantities;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use http::header::AUTHORIZATION;
use http::{Method, StatusCode};
use oncekey_core::fingerprint::Field;
use oncekey_core::policy::StatusSet;
use oncekey_core::{KeySource, Namespace, ScopeSource};
use oncekey_proxy::upstream::HostHeader;
use oncekey_redis::RedisOptions;
use oncekey_tower::AllowedOrigin;
use rustls::pki_types::ServerName;
use serde::de::{Deserialize, Deserializer, Error as _};
use toml::Value;
use url::Url;

use crate::config::address::parse_http_url;
use crate::config::diagnostic::suggest;
use crate::config::secret::parse_path;
use crate::config::{Jwks, ScopeConfig, SecretRef, StoreUrl, UpstreamUrl};

pub(crate) const MAX_LIST_ITEMS: usize = 256;

const MAX_TYPE_BASE_BYTES: usize = 1024;

pub(crate) const SCOPE_SOURCES: &str =
    "auth:HEADER, jwt:CLAIM, client-cert, header:NAME, secret-header:NAME, cookie:NAME, authorization, static:VALUE";

const REDIS_URLS: &str = "redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER";

/// Deserializes any value with `parse`, and appends `allowed` to its error.
fn deserialize_value<'de, D: Deserializer<'de>, T>(
    de: D,
    allowed: &str,
    parse: impl FnOnce(&Value) -> Result<T, String>,
) -> Result<T, D::Error> {
    parse(&Value::deserialize(de)?).map_err(|reason| D::Error::custom(format!("{reason}; allowed: {allowed}")))
}

/// Like [`deserialize_value`], for a value that must be a string.
fn deserialize_string<'de, D: Deserializer<'de>, T>(
    de: D,
    allowed: &str,
    parse: impl FnOnce(&str) -> Result<T, String>,
) -> Result<T, D::Error> {
    deserialize_value(de, allowed, |value| parse(as_str(value)?))
}

pub(super) fn wrong_type(value: &Value, expected: &str) -> String {
    let found = match value {
        Value::String(_) => "a string",
        Value::Integer(_) => "a number",
        Value::Float(_) => "a float",
        Value::Boolean(_) => "true or false",
        Value::Datetime(_) => "a date",
        Value::Array(_) => "a list",
        Value::Table(_) => "a table",
    };
    format!("expected {expected}, not {found}")
}

fn as_str(value: &Value) -> Result<&str, String> {
    value.as_str().ok_or_else(|| wrong_type(value, "a string"))
}

fn as_integer(value: &Value) -> Result<i64, String> {
    value.as_integer().ok_or_else(|| wrong_type(value, "a whole number"))
}

fn as_list(value: &Value) -> Result<&[Value], String> {
    let items = value.as_array().ok_or_else(|| wrong_type(value, "a list"))?;
    if items.len() > MAX_LIST_ITEMS {
        return Err(format!("the list has {} items; the limit is {MAX_LIST_ITEMS}", items.len()));
    }
    Ok(items)
}

/// Parses each item of a list of strings.
fn parse_list<T>(value: &Value, parse: impl Fn(&str) -> Result<T, String>) -> Result<Vec<T>, String> {
    as_list(value)?.iter().map(|item| parse(as_str(item)?)).collect()
}

fn parse_non_empty_list<T>(value: &Value, parse: impl Fn(&str) -> Result<T, String>) -> Result<Vec<T>, String> {
    let items = parse_list(value, parse)?;
    if items.is_empty() { Err("the list is empty".to_owned()) } else { Ok(items) }
}

fn parse_one_or_more<T>(value: &Value, parse: impl Fn(&str) -> Result<T, String>) -> Result<Vec<T>, String> {
    if let Value::String(text) = value { Ok(vec![parse(text)?]) } else { parse_non_empty_list(value, parse) }
}

fn non_empty_string(text: &str) -> Result<String, String> {
    if text.is_empty() { Err("the string is empty".to_owned()) } else { Ok(text.to_owned()) }
}

/// An enum whose variants are written as keywords. Unlike a derived `Deserialize`, this works for
/// the enums of other crates and suggests corrections for typos.
pub(crate) trait Keyword: Copy + 'static {
    const VALUES: &[(&str, Self)];
}

/// Deserializes a [`Keyword`] enum.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OneOf<T> {
    pub(crate) value: T,
}

impl<'de, T: Keyword> Deserialize<'de> for OneOf<T> {
    fn deserialize<D: Deserializer<'de>>(de: D) -> Result<Self, D::Error> {
        let words: Vec<_> = T::VALUES.iter().map(|(word, _)| *word).collect();
        deserialize_string(de, &words.join(", "), |text| match T::VALUES.iter().find(|(word, _)| *word == text) {
            Some((_, value)) => Ok(Self { value: *value }),
            None => Err(format!("`{text}` is not a valid value{}", suggest(text, words.iter().copied()))),
        })
    }
}

pub(crate) fn socket_address<'de, D: Deserializer<'de>>(de: D) -> Result<SocketAddr, D::Error> {
    deserialize_string(de, "IP:PORT, like 127.0.0.1:8080 or [::1]:8080", |text| {
        text.parse().map_err(|_| match text.rsplit_once(':') {
            Some(("", port)) if port.parse::<u16>().is_ok() => {
                format!("`{text}` has no IP address; to listen on all interfaces, use 0.0.0.0:{port}")
            }
            Some((host, _)) if host.starts_with(|c: char| c.is_ascii_alphabetic()) => {
                format!("`{text}` uses a host name instead of an IP address")
            }
            _ => format!("`{text}` is not a valid IP address and port"),
        })
    })
}

/// Accepts a list of URLs or a string. A string is split at commas, which is how a flag or a
/// variable lists several URLs.
pub(crate) fn upstream_urls<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<UpstreamUrl>, D::Error> {
    deserialize_value(de, "http://HOST[:PORT], https://HOST[:PORT], unix:PATH, or a list of these", |value| match value
    {
        Value::Array(_) => parse_non_empty_list(value, str::parse),
        _ => as_str(value)?.split(',').map(|url| url.trim().parse()).collect(),
    })
}

pub(crate) fn upstream_host<'de, D: Deserializer<'de>>(de: D) -> Result<HostHeader, D::Error> {
    deserialize_string(de, "preserve, upstream, or a host name with an optional port", |text| match text {
        "preserve" => Ok(HostHeader::Preserve),
        "upstream" => Ok(HostHeader::Endpoint),
        _ => match text.parse() {
            Ok(host) if parse_http_url(&format!("http://{text}")).is_ok() => Ok(HostHeader::Fixed(host)),
            _ => Err("invalid host name".to_owned()),
        },
    })
}

pub(crate) fn auth_url<'de, D: Deserializer<'de>>(de: D) -> Result<Option<Url>, D::Error> {
    deserialize_string(de, "http://HOST[:PORT]/PATH or https://HOST[:PORT]/PATH", |text| {
        Ok(Some(parse_http_url(text)?))
    })
}

pub(crate) fn store_url<'de, D: Deserializer<'de>>(de: D) -> Result<StoreUrl, D::Error> {
    deserialize_string(de, &format!("sqlite:PATH, postgres://HOST/DATABASE, {REDIS_URLS}, memory:"), str::parse)
}

pub(crate) fn redis_url<'de, D: Deserializer<'de>>(de: D) -> Result<Option<RedisOptions>, D::Error> {
    deserialize_string(de, REDIS_URLS, |text| RedisOptions::from_url(text).map_err(|error| error.to_string())).map(Some)
}

pub(crate) fn namespace<'de, D: Deserializer<'de>>(de: D) -> Result<Namespace, D::Error> {
    let allowed = "1 to 64 characters out of A-Z a-z 0-9 . _ -";
    deserialize_string(de, allowed, |text| text.parse().map_err(|_| "invalid namespace".to_owned()))
}

pub(crate) fn secret<'de, D: Deserializer<'de>>(de: D) -> Result<Option<SecretRef>, D::Error> {
    deserialize_string(de, "env:NAME, file:PATH", str::parse).map(Some)
}

pub(crate) fn secrets<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<SecretRef>, D::Error> {
    deserialize_value(de, "a list of env:NAME, file:PATH", |value| parse_non_empty_list(value, str::parse))
}

pub(crate) fn jwks<'de, D: Deserializer<'de>>(de: D) -> Result<Option<Jwks>, D::Error> {
    deserialize_string(de, "file:PATH, https://HOST/PATH, or http:// on loopback", str::parse).map(Some)
}

pub(crate) fn issuer<'de, D: Deserializer<'de>>(de: D) -> Result<Option<String>, D::Error> {
    deserialize_string(de, "a string", non_empty_string).map(Some)
}

pub(crate) fn audience<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<String>, D::Error> {
    deserialize_value(de, "a string or a list of strings", |value| parse_one_or_more(value, non_empty_string))
}

pub(crate) fn file<'de, D: Deserializer<'de>>(de: D) -> Result<Option<PathBuf>, D::Error> {
    deserialize_string(de, "the path of a file", |text| match text {
        "" => Err("the value is empty".to_owned()),
        _ if text.contains('\0') => Err("invalid file name".to_owned()),
        _ => parse_path(text).map(Some),
    })
}

pub(crate) fn server_name<'de, D: Deserializer<'de>>(de: D) -> Result<Option<String>, D::Error> {
    deserialize_string(de, "a DNS name or an IP address", |text| match ServerName::try_from(text) {
        Ok(_) => Ok(Some(text.to_owned())),
        Err(_) => Err(format!("`{text}` is not a valid server name")),
    })
}

pub(crate) fn path_prefix<'de, D: Deserializer<'de>>(de: D) -> Result<String, D::Error> {
    deserialize_string(de, "a path with a leading `/` and no trailing `/`", |text| {
        let is_plain = text.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#{}%\\".contains(&byte));
        let is_valid = is_plain && text.starts_with('/') && !text.ends_with('/') && !text.contains("//");
        if is_valid { Ok(text.to_owned()) } else { Err(format!("`{text}` is not a valid path prefix")) }
    })
}

/// Accepts an absolute URI or an absolute path. `T` is `String` or `Option<String>`.
pub(crate) fn type_base<'de, D: Deserializer<'de>, T: From<String>>(de: D) -> Result<T, D::Error> {
    deserialize_string(de, "a URI or path to which the problem code is appended", |text| {
        let is_uri_byte = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~:/?#[]@!$&'()*+,;=%".contains(&byte);
        let is_absolute = text.starts_with('/') || Url::parse(text).is_ok();
        let is_valid = is_absolute && text.len() <= MAX_TYPE_BASE_BYTES && text.bytes().all(is_uri_byte);
        if is_valid { Ok(text.to_owned().into()) } else { Err("invalid URI".to_owned()) }
    })
}

/// Rejects patterns that the router would accept but that would not match as intended.
pub(crate) fn route_path<'de, D: Deserializer<'de>>(de: D) -> Result<Option<String>, D::Error> {
    deserialize_string(de, "a path starting with `/`; {name} matches one segment and {*rest} the remainder", |text| {
        // Splitting at the braces yields literal text and parameter names in turn.
        oncekey_tower::internal::Routes::new(vec![oncekey_tower::Route::at(text)])
            .map_err(|error| error.to_string())?;
        Ok(Some(text.to_owned()))
    })
}

/// Accepts extension methods, unless they look like a misspelling of a common one.
pub(crate) fn methods<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<Method>, D::Error> {
    const COMMON: [&str; 4] = ["POST", "PUT", "PATCH", "DELETE"];
    let is_typo = |text: &str| {
        text != text.to_ascii_uppercase() || COMMON.iter().any(|known| strsim::osa_distance(known, text) == 1)
    };
    let parse = |text: &str| match text.parse() {
        Ok(Method::GET | Method::HEAD | Method::OPTIONS) => {
            Err(format!("{text} cannot be protected; it always passes through"))
        }
        Ok(Method::CONNECT | Method::TRACE) => Err(format!("{text} cannot be protected")),
        Ok(method) if !is_typo(text) => Ok(method),
        _ => Err(format!("`{text}` is not a valid method{}", suggest(text, COMMON))),
    };
    deserialize_value(de, "a list of methods in upper case, without GET, HEAD and OPTIONS", |value| {
        parse_non_empty_list(value, parse)
    })
}

pub(crate) fn scope<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<ScopeConfig>, D::Error> {
    let parse =
        |text: &str| match text.parse()? {
            ScopeConfig::Request(ScopeSource::Header(name)) if name == AUTHORIZATION => {
                Err(format!("`{text}` would write credentials into records; use the `authorization` source"))
            }
            ScopeConfig::Request(
                ScopeSource::Header(name) | ScopeSource::SecretHeader(name) | ScopeSource::Auth(name),
            ) if headers::is_reserved(name.as_str()) => Err(format!("`{text}` uses a reserved header")),
            source => Ok(source),
        };
    deserialize_value(de, &format!("a list of {SCOPE_SOURCES}, path, stripe-account"), |value| {
        parse_non_empty_list(value, parse)
    })
}

pub(crate) fn key_sources<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<KeySource>, D::Error> {
    let parse = |text: &str| match text.parse::<KeySource>() {
        Ok(KeySource::Header(name)) if headers::is_reserved(name.as_str()) => {
            Err(format!("`{text}` uses a reserved header"))
        }
        Ok(source) => Ok(source),
        Err(error) => Err(format!("`{text}` is not a valid key source: {error}")),
    };
    deserialize_value(de, "a list of header:NAME, query:NAME, form:NAME, json:POINTER, body", |value| {
        let sources = parse_one_or_more(value, parse)?;
        for (index, source) in sources.iter().enumerate() {
            if sources[..index].contains(source) {
                return Err(format!("`{source}` is listed twice"));
            }
        }
        Ok(sources)
    })
}

pub(crate) fn ignored_fields<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<Field>, D::Error> {
    let parse = |text: &str| text.parse().map_err(|error| format!("`{text}` can't be ignored: {error}"));
    deserialize_value(
        de,
        "a list of form:NAME, query:NAME and JSON pointers (RFC 6901), like \"/meta/trace\"",
        |value| parse_list(value, parse),
    )
}

pub(crate) fn retry_after<'de, D: Deserializer<'de>>(de: D) -> Result<Duration, D::Error> {
    deserialize_value(de, "whole seconds from 0s to 1d", |value| {
        match quantities::duration_in(value, 0, quantities::DAY)? {
            duration if duration.subsec_nanos() == 0 => Ok(duration),
            _ => Err("Retry-After does not support fractional seconds".to_owned()),
        }
    })
}

pub(crate) fn origins<'de, D: Deserializer<'de>>(de: D) -> Result<Vec<AllowedOrigin>, D::Error> {
    let parse = |text: &str| text.parse::<AllowedOrigin>().map_err(|error| error.to_string());
    deserialize_value(de, "a list of SCHEME://HOST[:PORT] or \"*\"", |value| parse_list(value, parse))
}

pub(crate) fn in_progress_status<'de, D: Deserializer<'de>>(de: D) -> Result<Option<StatusCode>, D::Error> {
    deserialize_value(de, "202, 409, 423, 425, 503", |value| match as_integer(value)? {
        202 => Ok(Some(StatusCode::ACCEPTED)),
        409 => Ok(Some(StatusCode::CONFLICT)),
        423 => Ok(Some(StatusCode::LOCKED)),
        425 => Ok(Some(StatusCode::TOO_EARLY)),
        503 => Ok(Some(StatusCode::SERVICE_UNAVAILABLE)),
        code => Err(format!("{code} is not a valid value")),
    })
}

pub(crate) fn statuses<'de, D: Deserializer<'de>>(de: D) -> Result<StatusSet, D::Error> {
    deserialize_value(de, "a list of status codes from 200 to 599 and classes \"2xx\" to \"5xx\"", |value| {
        let mut set = StatusSet::default();
        for item in as_list(value)? {
            match item {
                Value::Integer(code) => match u16::try_from(*code) {
                    Ok(code @ 200..=599) => set.insert(code),
                    _ => return Err(format!("{code} is not a valid response status")),
                },
                Value::String(class) => match class.as_bytes() {
                    [digit @ b'2'..=b'5', b'x', b'x'] => set.insert_class(u16::from(digit - b'0')),
                    _ => return Err(format!("`{class}` is not a status class")),
                },
                _ => return Err(wrong_type(item, "a number or a string")),
            }
        }
        Ok(set)
    })
}
