//! The key ring. The first (primary) key encrypts and all keys decrypt. Only key IDs are ever displayed.

use std::fmt;

use aws_lc_rs::hkdf::{HKDF_SHA256, KeyType, Salt};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use zeroize::Zeroizing;

/// Identifies an encryption key. It is derived from the key but reveals nothing about it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct KeyId([u8; 8]);

impl KeyId {
    pub(crate) const LEN: usize = 8;

    pub(crate) const fn from_bytes(bytes: [u8; Self::LEN]) -> Self {
        Self(bytes)
    }

    pub(crate) const fn as_bytes(&self) -> &[u8; Self::LEN] {
        &self.0
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyId({self})")
    }
}

/// A non-empty list of encryption keys, zeroed on drop.
pub struct Keys {
    primary: Key,
    others: Vec<Key>,
}

/// An invalid key list. Variants hold the zero-based index of the key, never the key itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KeysError {
    /// The list is empty.
    #[error("at least one key is required")]
    Empty,
    /// The key is not 32 bytes in base64.
    #[error("the key must be 32 bytes in base64; generate one with `openssl rand -base64 32`")]
    Invalid(usize),
    /// The key appears earlier in the list.
    #[error("duplicate key")]
    Duplicate(usize),
}

impl KeysError {
    /// Returns the zero-based index of the invalid key.
    pub const fn index(&self) -> Option<usize> {
        match self {
            Self::Empty => None,
            Self::Invalid(index) | Self::Duplicate(index) => Some(*index),
        }
    }
}

impl Keys {
    /// Parses base64-encoded 32-byte keys, ignoring surrounding whitespace. The first key encrypts.
    pub fn parse<'a>(texts: impl IntoIterator<Item = &'a str>) -> Result<Self, KeysError> {
        let mut keys: Vec<Key> = Vec::new();
        for (index, text) in texts.into_iter().enumerate() {
            let bytes = Zeroizing::new(STANDARD.decode(text.trim()).map_err(|_| KeysError::Invalid(index))?);
            let key = Key::new(bytes.as_slice().try_into().map_err(|_| KeysError::Invalid(index))?);
            if keys.iter().any(|other| other.id == key.id) {
                return Err(KeysError::Duplicate(index));
            }
            keys.push(key);
        }
        if keys.is_empty() {
            return Err(KeysError::Empty);
        }
        Ok(Self { primary: keys.remove(0), others: keys })
    }

    /// Returns the ID of the key used for encryption.
    #[doc(hidden)]
    pub const fn primary_id(&self) -> KeyId {
        self.primary.id
    }

    pub(crate) const fn primary(&self) -> &Key {
        &self.primary
    }

    pub(crate) fn find(&self, id: KeyId) -> Option<&Key> {
        std::iter::once(&self.primary).chain(&self.others).find(|key| key.id == id)
    }
}

impl fmt::Debug for Keys {
    /// Prints only the key IDs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(std::iter::once(&self.primary).chain(&self.others).map(|key| key.id)).finish()
    }
}

pub(crate) struct Key {
    pub(crate) id: KeyId,
    secret: Zeroizing<[u8; 32]>,
}

impl Key {
    fn new(secret: &[u8; 32]) -> Self {
        let mut key = Self { id: KeyId([0; KeyId::LEN]), secret: Zeroizing::new(*secret) };
        let id: Zeroizing<[u8; KeyId::LEN]> = key.derive(&[], &[b"oncekey/key-id/v1"]);
        key.id = KeyId(*id);
        key
    }

    /// Derives `N` bytes with HKDF-SHA256.
    pub(crate) fn derive<const N: usize>(&self, salt: &[u8], info: &[&[u8]]) -> Zeroizing<[u8; N]> {
        let mut derived = Zeroizing::new([0; N]);
        let extracted = Salt::new(HKDF_SHA256, salt).extract(&*self.secret);
        let filled = extracted.expand(info, Length(N)).and_then(|expanded| expanded.fill(&mut *derived));
        filled.expect("output length is within the HKDF limit");
        derived
    }
}

struct Length(usize);

impl KeyType for Length {
    fn len(&self) -> usize {
        self.0
    }
}
