//! Typed lookup of settings across layers.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use http::{HeaderMap, HeaderName, Method};
use oncekey_core::Namespace;
use oncekey_core::fingerprint::Pointer;
use oncekey_core::policy::StatusSet;

use super::address::{RedisUrl, SecretRef, StoreUrl, UpstreamUrl};
use super::diagnostic::ConfigSource;
use super::merged::{Entry, Layer};
use super::table::{DECLARE_PREFIX, SETTINGS};
use super::value::Value;
use crate::jwt::Jwks;
use crate::scope::ScopeConfig;

/// A stack of layers. The first layer that contains a setting provides its value.
pub(crate) struct Values<'a>(Vec<&'a Layer>);

impl<'a> Values<'a> {
    /// Creates a view of `layers`, highest precedence first.
    pub(crate) fn new<const N: usize>(layers: [&'a Layer; N]) -> Self {
        Self(layers.into())
    }

    fn entry(&self, name: &str) -> Option<&'a Entry> {
        self.0.iter().find_map(|layer| layer.get(name))
    }

    /// Returns a setting's value, if set.
    pub(crate) fn optional(&self, name: &str) -> Option<&'a Value> {
        self.entry(name).map(|entry| &entry.value)
    }

    /// Returns the source of a setting's value.
    pub(crate) fn source(&self, name: &str) -> &'a ConfigSource {
        self.entry(name).map_or(&ConfigSource::Default, |entry| &entry.source)
    }

    /// Returns `route.NAME` or `defaults.NAME`, depending on where the value was set. Built-in
    /// defaults are attributed to the route.
    pub(crate) fn qualified_name(&self, name: &str) -> String {
        let in_route = self.0.first().is_some_and(|layer| layer.contains_key(name));
        let section = if in_route || *self.source(name) == ConfigSource::Default { "route" } else { "defaults" };
        format!("{section}.{name}")
    }

    /// Returns a key set location, if set.
    pub(crate) fn jwks(&self, name: &str) -> Option<Jwks> {
        self.optional(name).map(|value| match value {
            Value::Jwks(jwks) => jwks.clone(),
            other => unreachable!("`{name}` must be a key set, got {other:?}"),
        })
    }

    /// Returns a list of strings, which is empty if unset.
    pub(crate) fn texts(&self, name: &str) -> Vec<String> {
        match self.optional(name) {
            None => Vec::new(),
            Some(Value::Texts(texts)) => texts.clone(),
            Some(Value::Text(text)) => vec![text.clone()],
            Some(other) => unreachable!("`{name}` must be a list of strings, got {other:?}"),
        }
    }

    /// Returns a string, if set.
    pub(crate) fn optional_text(&self, name: &str) -> Option<String> {
        self.optional(name).map(|value| match value {
            Value::Text(text) => text.clone(),
            other => unreachable!("`{name}` must be a string, got {other:?}"),
        })
    }

    /// Returns a file path, if set.
    pub(crate) fn file(&self, name: &str) -> Option<PathBuf> {
        self.optional_text(name).map(PathBuf::from)
    }

    /// Returns the `[declare]` settings by name.
    pub(crate) fn declared(&self) -> BTreeMap<&'static str, &'static str> {
        let names = SETTINGS.iter().filter_map(|setting| setting.name.strip_prefix(DECLARE_PREFIX));
        let declared = names.filter_map(|name| match self.optional(&format!("{DECLARE_PREFIX}{name}"))? {
            Value::Keyword(value) => Some((name, *value)),
            other => unreachable!("declared settings must be keywords, got {other:?}"),
        });
        declared.collect()
    }

    /// Returns a secret reference, if set.
    pub(crate) fn secret(&self, name: &str) -> Option<SecretRef> {
        self.optional(name).map(|value| match value {
            Value::Secret(secret) => secret.clone(),
            other => unreachable!("`{name}` must be a secret, got {other:?}"),
        })
    }

    /// Returns a list of secret references, which is empty if unset.
    pub(crate) fn secrets(&self, name: &str) -> Vec<SecretRef> {
        match self.optional(name) {
            None => Vec::new(),
            Some(Value::Secrets(secrets)) => secrets.clone(),
            Some(other) => unreachable!("`{name}` must be a list of secrets, got {other:?}"),
        }
    }

    /// Returns a Redis URL, if set.
    pub(crate) fn redis(&self, name: &str) -> Option<RedisUrl> {
        self.optional(name).map(|value| match value {
            Value::Redis(url) => url.clone(),
            other => unreachable!("`{name}` must be a Redis URL, got {other:?}"),
        })
    }
}

macro_rules! getters {
    ($($getter:ident: $variant:ident -> $type:ty;)*) => {
        impl Values<'_> {
            $(
                #[doc = concat!("Returns a setting of type `", stringify!($variant), "`. The setting must have a default.")]
                pub(crate) fn $getter(&self, name: &str) -> $type {
                    match self.optional(name) {
                        Some(Value::$variant(value)) => value.clone(),
                        other => unreachable!("`{name}` has no default or a different type: {other:?}"),
                    }
                }
            )*
        }
    };
}

getters! {
    duration: Duration -> Duration;
    count: Count -> u64;
    flag: Bool -> bool;
    keyword: Keyword -> &'static str;
    namespace: Namespace -> Namespace;
    address: Address -> SocketAddr;
    upstream: Upstream -> UpstreamUrl;
    store: Store -> StoreUrl;
    header: Header -> HeaderName;
    text: Text -> String;
    headers: Headers -> Vec<HeaderName>;
    pointers: Pointers -> Vec<Pointer>;
    header_map: HeaderMap -> HeaderMap;
    scope: Scope -> Vec<ScopeConfig>;
    statuses: Statuses -> StatusSet;
    methods: Methods -> Vec<Method>;
}
