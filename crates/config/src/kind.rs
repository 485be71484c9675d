//! Setting types: how each is parsed and which values it allows.

mod headers;
mod lists;
mod scalars;

use oncekey_core::Namespace;

use super::raw::RawValue;
use super::value::Value;
use headers::{probe_headers, response_headers, type_base};
use lists::{
    added_header, fingerprint_header, header, items, method, non_empty, non_empty_text, pointer, scope_source, statuses,
};
use scalars::{
    address, duration, file, from_str, in_range, key_header, keyword, number, one_of, path, path_prefix, server_name,
    size, text, whole_seconds, wrong_type,
};

/// The type and range of a setting. Duration and size limits use the configuration file syntax.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    /// A duration in an inclusive range.
    Duration(&'static str, &'static str),
    /// A whole number of seconds in an inclusive range, for use in a header.
    Seconds(&'static str, &'static str),
    /// A byte size in an inclusive range.
    Size(&'static str, &'static str),
    /// An integer in an inclusive range.
    Count(u64, u64),
    /// One of these numbers.
    Number(&'static [u64]),
    /// `true` or `false`.
    Bool,
    /// One of these keywords.
    Keyword(&'static [&'static str]),
    /// See [`Namespace`].
    Namespace,
    /// A route path pattern.
    Path,
    /// A URL path prefix.
    PathPrefix,
    /// An IP address and a port.
    Address,
    /// See [`super::address::UpstreamUrl`].
    Upstream,
    /// The path of a file, relative to the working directory.
    File,
    /// A TLS server name: a DNS name or an IP address.
    ServerName,
    /// See [`super::address::StoreUrl`].
    Store,
    /// See [`super::address::RedisUrl`].
    Redis,
    /// See [`super::address::SecretRef`].
    Secret,
    /// A non-empty list of secret references.
    Secrets,
    /// A header name that can carry a key.
    KeyHeader,
    /// Header names that can carry a key.
    KeyHeaders,
    /// Header names.
    Headers,
    /// Headers added to generated responses.
    ResponseHeaders,
    /// See [`super::probe_url::ProbeUrl`].
    ProbeUrl,
    /// Headers sent with a probe.
    ProbeHeaders,
    /// The prefix of a problem's `type`.
    TypeBase,
    /// Header names to include in the fingerprint.
    FingerprintHeaders,
    /// JSON pointers to exclude from the fingerprint.
    Pointers,
    /// A non-empty string.
    Text,
    /// One or more non-empty strings.
    Texts,
    /// See [`crate::jwt::Jwks`].
    Jwks,
    /// Scope sources, at least one.
    Scope,
    /// Status codes and classes.
    Statuses,
    /// A non-empty list of methods to protect.
    Methods,
}

/// An invalid value for a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ValueError {
    /// The error message.
    pub(crate) message: String,
    /// The index of the offending item, if the value is a list.
    pub(crate) item: Option<usize>,
}

impl From<String> for ValueError {
    fn from(message: String) -> Self {
        Self { message, item: None }
    }
}

impl Kind {
    /// Describes the allowed values, for error messages and the reference documentation.
    pub(crate) fn allowed(self) -> String {
        match self {
            Self::Duration(min, max) => format!("a duration from {min} to {max}"),
            Self::Seconds(min, max) => format!("whole seconds from {min} to {max}"),
            Self::Size(min, max) => format!("a size from {min} to {max}"),
            Self::Count(min, max) => format!("a whole number from {min} to {max}"),
            Self::Number(numbers) => join(numbers),
            Self::Bool => "true, false".to_owned(),
            Self::Keyword(words) => words.join(", "),
            Self::Text => "a string".to_owned(),
            Self::PathPrefix => "a path with a leading `/` and no trailing `/`".to_owned(),
            Self::Namespace => "1 to 64 characters out of A-Z a-z 0-9 . _ -".to_owned(),
            Self::Path => "a path starting with `/`; {name} matches one segment and {*rest} the remainder".to_owned(),
            Self::Address => "IP:PORT, like 127.0.0.1:8080 or [::1]:8080".to_owned(),
            Self::Upstream => "http://HOST[:PORT] or https://HOST[:PORT]".to_owned(),
            Self::File => "the path of a file".to_owned(),
            Self::ServerName => "a DNS name or an IP address".to_owned(),
            Self::Store => "sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:".to_owned(),
            Self::Redis => "redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER".to_owned(),
            Self::Secret => "env:NAME, file:PATH".to_owned(),
            Self::Secrets => "a list of env:NAME, file:PATH".to_owned(),
            Self::KeyHeader => "a header name, except framing and credential headers".to_owned(),
            Self::KeyHeaders => "a list of header names, except framing and credential headers".to_owned(),
            Self::Headers => "a list of header names".to_owned(),
            Self::ResponseHeaders => {
                "a table of header names and values, or a list of \"NAME: VALUE\", except headers that oncekey sets"
                    .to_owned()
            }
            Self::ProbeUrl => {
                "http://HOST[:PORT]/PATH or https://…, with the placeholders {key}, {scope} and {operation_id}".to_owned()
            }
            Self::ProbeHeaders => "a table of header names and values; a value may be env:NAME or file:PATH".to_owned(),
            Self::TypeBase => "a URI or path to which the problem code is appended".to_owned(),
            Self::FingerprintHeaders => "a list of header names, without Authorization".to_owned(),
            Self::Pointers => "a list of JSON pointers (RFC 6901), like \"/meta/trace\"".to_owned(),
            Self::Texts => "a string or a list of strings".to_owned(),
            Self::Jwks => "file:PATH, https://HOST/PATH, or http:// on loopback".to_owned(),
            Self::Scope => {
                "a list of header:NAME, cookie:NAME, authorization, jwt:CLAIM, client-cert, static:VALUE".to_owned()
            }
            Self::Statuses => "a list of status codes from 200 to 599 and classes \"2xx\" to \"5xx\"".to_owned(),
            Self::Methods => "a list of methods in upper case, without GET, HEAD and OPTIONS".to_owned(),
        }
    }

    /// Converts a flag, environment variable or default into the equivalent file value.
    pub(crate) fn raw_value(self, text: &str) -> RawValue {
        match self {
            Self::Size(..) | Self::Count(..) | Self::Number(_) | Self::Bool => RawValue::scalar(text),
            Self::KeyHeaders
            | Self::Secrets
            | Self::Headers
            | Self::FingerprintHeaders
            | Self::Pointers
            | Self::Texts
            | Self::Scope
            | Self::Statuses
            | Self::Methods => RawValue::list(text),
            Self::ResponseHeaders | Self::ProbeHeaders => RawValue::table_or_lines(text),
            _ => RawValue::Text(text.to_owned()),
        }
    }

    /// Parses and validates a value of this kind.
    pub(crate) fn parse(self, raw: &RawValue) -> Result<Value, ValueError> {
        match self {
            Self::Duration(min, max) => duration(raw, min, max).map(Value::Duration),
            Self::Seconds(min, max) => whole_seconds(duration(raw, min, max)?).map(Value::Duration),
            Self::Size(min, max) => size(raw, min, max).map(Value::Count),
            Self::Count(min, max) => in_range(number(raw)?, min, max).map(Value::Count),
            Self::Number(numbers) => one_of(number(raw)?, numbers).map(Value::Count),
            Self::Bool => match raw {
                RawValue::Bool(flag) => Ok(Value::Bool(*flag)),
                other => Err(wrong_type(other, "true or false")),
            },
            Self::Keyword(words) => keyword(raw, words),
            Self::Namespace => from_str::<Namespace, _>(raw).map(Value::Namespace),
            Self::Path => path(text(raw)?).map(Value::Text),
            Self::PathPrefix => path_prefix(text(raw)?).map(Value::Text),
            Self::Address => address(text(raw)?),
            Self::Upstream => from_str(raw).map(Value::Upstream),
            Self::File => file(text(raw)?).map(Value::Text),
            Self::ServerName => server_name(text(raw)?).map(Value::Text),
            Self::Store => from_str(raw).map(Value::Store),
            Self::Redis => from_str(raw).map(Value::Redis),
            Self::Secret => from_str(raw).map(Value::Secret),
            Self::Secrets => non_empty(items(raw, str::parse)?).map(Value::Secrets),
            Self::KeyHeader => key_header(text(raw)?).map(Value::Header),
            Self::KeyHeaders => items(raw, added_header).map(Value::Headers),
            Self::Headers => items(raw, header).map(Value::Headers),
            Self::ResponseHeaders => response_headers(raw).map(Value::HeaderMap),
            Self::ProbeUrl => from_str(raw).map(Value::ProbeUrl),
            Self::ProbeHeaders => probe_headers(raw).map(Value::ProbeHeaders),
            Self::TypeBase => type_base(text(raw)?).map(Value::Text),
            Self::FingerprintHeaders => items(raw, fingerprint_header).map(Value::Headers),
            Self::Pointers => items(raw, pointer).map(Value::Pointers),
            Self::Text => Ok(Value::Text(non_empty_text(text(raw)?)?)),
            Self::Texts => match raw {
                RawValue::Text(_) => items(&RawValue::List(vec![raw.clone()]), non_empty_text),
                _ => non_empty(items(raw, non_empty_text)?),
            }
            .map(Value::Texts),
            Self::Jwks => from_str(raw).map(Value::Jwks),
            Self::Scope => non_empty(items(raw, scope_source)?).map(Value::Scope),
            Self::Statuses => statuses(raw).map(Value::Statuses),
            Self::Methods => non_empty(items(raw, method)?).map(Value::Methods),
        }
    }
}

fn join(numbers: &[u64]) -> String {
    numbers.iter().map(u64::to_string).collect::<Vec<_>>().join(", ")
}
