//! Validated setting values.

use std::net::SocketAddr;
use std::time::Duration;

use http::{HeaderMap, HeaderName, Method};
use oncekey_core::Namespace;
use oncekey_core::fingerprint::Pointer;
use oncekey_core::policy::StatusSet;

use super::address::{RedisUrl, SecretRef, StoreUrl, UpstreamUrl};
use super::probe_headers::ProbeHeaders;
use super::probe_url::ProbeUrl;
use crate::jwt::Jwks;
use crate::scope::ScopeConfig;

/// A parsed and validated value.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    /// A duration.
    Duration(Duration),
    /// A count or a size in bytes.
    Count(u64),
    /// A boolean.
    Bool(bool),
    /// One of the setting's keywords.
    Keyword(&'static str),
    /// A string.
    Text(String),
    /// The namespace.
    Namespace(Namespace),
    /// A listen address.
    Address(SocketAddr),
    /// The proxied API.
    Upstream(UpstreamUrl),
    /// A store URL.
    Store(StoreUrl),
    /// A Redis URL.
    Redis(RedisUrl),
    /// A secret reference.
    Secret(SecretRef),
    /// One or more secret references.
    Secrets(Vec<SecretRef>),
    /// A header name.
    Header(HeaderName),
    /// Header names.
    Headers(Vec<HeaderName>),
    /// JSON pointers.
    Pointers(Vec<Pointer>),
    /// Headers with their values.
    HeaderMap(HeaderMap),
    /// One or more strings.
    Texts(Vec<String>),
    /// The location of a key set.
    Jwks(Jwks),
    /// A probe URL template.
    ProbeUrl(ProbeUrl),
    /// Probe headers, with secrets as references.
    ProbeHeaders(ProbeHeaders),
    /// Scope sources, in order of preference.
    Scope(Vec<ScopeConfig>),
    /// Status codes.
    Statuses(StatusSet),
    /// HTTP methods.
    Methods(Vec<Method>),
}
