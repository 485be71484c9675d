//! A record's namespace, scope and key, and the operation ID derived from them.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use http::HeaderValue;
use sha2::{Digest, Sha256};
use uuid::fmt::Hyphenated;
use uuid::{Builder, Uuid, Variant, Version};

use crate::{Key, Scope};

/// Separates the records of services and environments that share a store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Namespace(Arc<str>);

/// The namespace is not 1 to 64 characters from `A-Z a-z 0-9 . _ -`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a namespace must be 1 to 64 characters from A-Z a-z 0-9 . _ -")]
#[non_exhaustive]
pub struct InvalidNamespace;

impl Namespace {
    /// The namespace as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Default for Namespace {
    fn default() -> Self {
        Self("default".into())
    }
}

impl FromStr for Namespace {
    type Err = InvalidNamespace;

    fn from_str(text: &str) -> Result<Self, InvalidNamespace> {
        let allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
        if (1..=64).contains(&text.len()) && text.bytes().all(allowed) {
            Ok(Self(text.into()))
        } else {
            Err(InvalidNamespace)
        }
    }
}

/// The namespace, scope and key of a record. Stores keep these in separate fields. [`Identity::id`]
/// is the short form.
///
/// Cloning is cheap.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Identity(Arc<Parts>);

#[derive(PartialEq, Eq, Hash)]
struct Parts {
    /// Derived from the other fields.
    id: OperationId,
    namespace: Namespace,
    scope: Scope,
    key: Key,
}

impl Identity {
    /// Creates an identity and derives its operation ID.
    pub fn new(namespace: Namespace, scope: Scope, key: Key) -> Self {
        let id = OperationId(derive_uuid(b"oncekey/operation/v1", Version::Custom, &namespace, &scope, &key));
        Self(Arc::new(Parts { id, namespace, scope, key }))
    }

    /// Returns the same scope and key in another namespace.
    #[must_use]
    pub fn with_namespace(&self, namespace: Namespace) -> Self {
        Self::new(namespace, self.0.scope.clone(), self.0.key.clone())
    }

    /// Returns the identity of the record in which this key continues after `count` redirects.
    #[must_use]
    pub fn after_redirects(&self, count: usize) -> Self {
        Self::new(self.0.namespace.clone(), self.0.scope.after_redirects(count), self.0.key.clone())
    }

    /// See [`Namespace`].
    pub fn namespace(&self) -> &Namespace {
        &self.0.namespace
    }

    /// The scope that the key belongs to.
    pub fn scope(&self) -> &Scope {
        &self.0.scope
    }

    /// The client's key, decoded.
    pub fn key(&self) -> &Key {
        &self.0.key
    }

    /// Returns the operation ID: the first 128 bits of the SHA-256 of the length-prefixed parts, as
    /// a version 8 UUID.
    ///
    /// The ID is the same on every node and attempt, so it is available before the record has been read.
    pub fn id(&self) -> OperationId {
        self.0.id
    }

    /// Derives an idempotency key that the upstream can pass to a third party, such as a payment
    /// provider.
    ///
    /// Like [`Identity::id`], it is stable across attempts and differs between scopes. It uses a
    /// separate hash domain, so neither value reveals the other. It is formatted as a version 4
    /// UUID because providers check for that.
    pub fn forwarded_key(&self) -> String {
        let Parts { namespace, scope, key, .. } = &*self.0;
        OperationId(derive_uuid(b"oncekey/forwarded-key/v1", Version::Random, namespace, scope, key)).to_string()
    }
}

/// Hashes a domain separator and the length-prefixed parts into a UUID.
fn derive_uuid(domain: &[u8], version: Version, namespace: &Namespace, scope: &Scope, key: &Key) -> [u8; 16] {
    let mut hasher = Sha256::new_with_prefix(domain);
    for part in [namespace.as_str(), scope.source(), scope.value(), key.as_str()] {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part.as_bytes());
    }
    finish_uuid(hasher, version)
}

/// Formats the first 128 bits of the digest as a UUID.
fn finish_uuid(hasher: Sha256, version: Version) -> [u8; 16] {
    let digest = hasher.finalize();
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&digest[..16]);
    Builder::from_bytes(bytes).with_variant(Variant::RFC4122).with_version(version).into_uuid().into_bytes()
}

impl fmt::Debug for Identity {
    /// Omits the scope and key to keep them out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Identity({})", self.id())
    }
}

/// The operation ID, a UUID that identifies a record in logs, problems and the admin API.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct OperationId([u8; 16]);

/// The text is not a hyphenated UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an operation ID must be a UUID like 0f0e0d0c-0b0a-8908-8706-050403020100")]
#[non_exhaustive]
pub struct InvalidOperationId;

impl OperationId {
    /// Creates an ID from its stored bytes.
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// Returns the stored representation.
    pub const fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }

    /// Derives an idempotency key for a call to another service. `scope` is the value of the operation's scope, and
    /// `name` names the call, such as `charge`.
    ///
    /// The key differs between names and is stable across attempts, even after the record expires.
    /// It is formatted as a version 4 UUID because providers check for that.
    #[doc(hidden)]
    pub fn derive_key(&self, scope: &str, name: &str) -> String {
        let hasher = Sha256::new_with_prefix(b"oncekey/step-key/v1").chain_update(self.0);
        let hasher = hasher.chain_update(scope).chain_update("\n").chain_update(name);
        Self(finish_uuid(hasher, Version::Random)).to_string()
    }
}

impl fmt::Display for OperationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(Uuid::from_bytes_ref(&self.0).as_hyphenated(), f)
    }
}

impl From<OperationId> for HeaderValue {
    fn from(id: OperationId) -> Self {
        let mut text = [0; Hyphenated::LENGTH];
        Uuid::from_bytes(id.0).hyphenated().encode_lower(&mut text);
        Self::from_bytes(&text).expect("a UUID is visible ASCII")
    }
}

impl fmt::Debug for OperationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "OperationId({self})")
    }
}

impl FromStr for OperationId {
    type Err = InvalidOperationId;

    fn from_str(text: &str) -> Result<Self, InvalidOperationId> {
        // Accept only the hyphenated form. The other forms of a UUID have other lengths.
        let id = Uuid::try_parse(text).ok().filter(|_| text.len() == Hyphenated::LENGTH);
        Ok(Self(id.ok_or(InvalidOperationId)?.into_bytes()))
    }
}
