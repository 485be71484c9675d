//! The envelope format: version byte `1`, key ID, 32-byte random salt, AES-256-GCM-SIV ciphertext and tag.
//!
//! HKDF derives a key for each message from the configured key, the salt and the associated data.
//! Each derived key is used once, so the nonce is zero and there is no message limit. If a salt
//! repeats, as in a cloned virtual machine, SIV reveals only whether two plaintexts are equal.

use crate::StoreError;
use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::rand;
use oncekey_core::OperationId;

use crate::encryption::keys::{Key, KeyId, Keys};

const VERSION: u8 = 1;
const SALT_LEN: usize = 32;
const HEADER_LEN: usize = 1 + KeyId::LEN + SALT_LEN;
const LABEL: &[u8] = b"oncekey/seal/v1";

/// The context that a ciphertext is bound to. Decryption requires exactly the same values.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AssociatedData<'a> {
    /// The kind of value, so that one kind cannot be substituted for another.
    pub(crate) purpose: &'static str,
    /// The record ID, which covers namespace, scope and key.
    pub(crate) id: OperationId,
    /// Additional values to authenticate.
    pub(crate) context: &'a [&'a [u8]],
}

/// An error decrypting a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum DecryptError {
    /// The value is truncated or was written by a newer version.
    #[error("the encrypted data is malformed or has an unsupported version")]
    Malformed,
    /// The required key is not configured.
    #[error("encryption key {0} is not configured")]
    UnknownKey(KeyId),
    /// The value was modified, or belongs to another record or state.
    #[error("the encrypted data was modified or belongs to another record or state")]
    AuthenticationFailed,
    /// The value should be encrypted but is not.
    #[error("expected encrypted data, found plaintext")]
    Plaintext,
}

impl AssociatedData<'_> {
    /// Encodes all parts unambiguously, each with a length prefix.
    fn encode(&self, key: KeyId) -> Vec<u8> {
        let fixed: [&[u8]; 4] = [LABEL, key.as_bytes(), self.purpose.as_bytes(), self.id.as_bytes()];
        let mut encoded = Vec::with_capacity(128);
        for part in fixed.iter().chain(self.context) {
            encoded.extend((part.len() as u64).to_be_bytes());
            encoded.extend(*part);
        }
        encoded
    }
}

impl Keys {
    /// Encrypts with the primary key and a new random salt.
    pub(crate) fn encrypt(&self, aad: &AssociatedData<'_>, plaintext: &[u8]) -> Result<Vec<u8>, StoreError> {
        let mut salt = [0; SALT_LEN];
        rand::fill(&mut salt)
            .map_err(|_| StoreError::NotApplied("cannot encrypt: the system random number generator failed".into()))?;
        Ok(encrypt_with(self.primary(), &salt, aad, plaintext))
    }

    /// Decrypts a value that was encrypted with the same associated data.
    pub(crate) fn decrypt(&self, aad: &AssociatedData<'_>, encrypted: &[u8]) -> Result<Vec<u8>, DecryptError> {
        let id = key_id(encrypted).ok_or(DecryptError::Malformed)?;
        let (header, rest) = encrypted.split_at_checked(HEADER_LEN).ok_or(DecryptError::Malformed)?;
        let key = self.find(id).ok_or(DecryptError::UnknownKey(id))?;
        let salt = &header[1 + KeyId::LEN..];
        let aad = aad.encode(id);
        let mut plaintext = rest.to_vec();
        let result = cipher(key, salt, &aad).open_in_place(nonce(), Aad::from(&aad), &mut plaintext);
        let length = result.map_err(|_| DecryptError::AuthenticationFailed)?.len();
        plaintext.truncate(length);
        Ok(plaintext)
    }
}

/// Returns the key ID of an envelope, or `None` if it is malformed.
pub(crate) fn key_id(encrypted: &[u8]) -> Option<KeyId> {
    let (version, rest) = encrypted.split_first()?;
    let id = rest.first_chunk::<{ KeyId::LEN }>()?;
    (*version == VERSION).then(|| KeyId::from_bytes(*id))
}

fn encrypt_with(key: &Key, salt: &[u8; SALT_LEN], aad: &AssociatedData<'_>, plaintext: &[u8]) -> Vec<u8> {
    let aad = aad.encode(key.id);
    let mut encrypted = Vec::with_capacity(HEADER_LEN + plaintext.len() + AES_256_GCM_SIV.tag_len());
    encrypted.push(VERSION);
    encrypted.extend(key.id.as_bytes());
    encrypted.extend(salt);
    encrypted.extend(plaintext);
    let tag =
        cipher(key, salt, &aad).seal_in_place_separate_tag(nonce(), Aad::from(&aad), &mut encrypted[HEADER_LEN..]);
    encrypted.extend(tag.expect("a response is far below the cipher's 64 GiB").as_ref());
    encrypted
}

fn cipher(key: &Key, salt: &[u8], aad: &[u8]) -> LessSafeKey {
    let derived = key.derive::<32>(salt, &[aad]);
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM_SIV, &*derived).expect("the key has the cipher's length"))
}

fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEYS: [&str; 2] =
        ["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=", "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA="];
    const ID: OperationId = OperationId::from_bytes([3; 16]);
    const AAD: AssociatedData<'static> =
        AssociatedData { purpose: "response", id: ID, context: &[b"token", b"completed"] };

    /// Computed with an independent implementation of HKDF and AES-256-GCM-SIV.
    const TEST_VECTOR: &str = "01e5299fea6bf8c1270505050505050505050505050505050505050505050505050505050505050505\
        955d48b9e7a9dfaf45b799826dd93f5919443feed6";

    fn keys(texts: &[&str]) -> Keys {
        Keys::parse(texts.iter().copied()).expect("keys")
    }

    #[test]
    fn format_matches_test_vector() {
        let keys = keys(&KEYS);
        let encrypted = encrypt_with(keys.primary(), &[5; SALT_LEN], &AAD, b"hello");
        assert_eq!(hex::encode(&encrypted), TEST_VECTOR);
        assert_eq!(keys.decrypt(&AAD, &encrypted).expect("decrypted"), b"hello");
    }

    #[test]
    fn encryption_is_randomized() {
        let keys = keys(&KEYS);
        let encrypt = || keys.encrypt(&AAD, b"hello").expect("encrypted");
        assert_ne!(encrypt(), encrypt());
        assert_eq!(keys.decrypt(&AAD, &keys.encrypt(&AAD, b"").expect("encrypted")).expect("decrypted"), b"");
    }

    #[test]
    fn detects_bit_flips_and_length_changes() {
        let keys = keys(&KEYS);
        let encrypted = keys.encrypt(&AAD, b"hello").expect("encrypted");
        for bit in 0..encrypted.len() * 8 {
            let mut edited = encrypted.clone();
            edited[bit / 8] ^= 1 << (bit % 8);
            assert!(keys.decrypt(&AAD, &edited).is_err(), "bit {bit}");
        }
        for length in 0..encrypted.len() {
            assert!(keys.decrypt(&AAD, &encrypted[..length]).is_err(), "{length} bytes");
        }
        assert!(keys.decrypt(&AAD, &[&encrypted[..], b"\0"].concat()).is_err(), "longer");
    }

    #[test]
    fn rejects_different_associated_data() {
        let keys = keys(&KEYS);
        let encrypted = keys.encrypt(&AAD, b"hello").expect("encrypted");
        let others = [
            AssociatedData { purpose: "request", ..AAD },
            AssociatedData { id: OperationId::from_bytes([4; 16]), ..AAD },
            AssociatedData { context: &[b"token", b"failed"], ..AAD },
            AssociatedData { context: &[b"tokenc", b"ompleted"], ..AAD },
            AssociatedData { context: &[b"token", b"completed", b""], ..AAD },
        ];
        for other in others {
            assert_eq!(keys.decrypt(&other, &encrypted), Err(DecryptError::AuthenticationFailed), "{other:?}");
        }
    }

    #[test]
    fn decrypts_with_any_configured_key() {
        let [first, second] = KEYS;
        let encrypted = keys(&[first]).encrypt(&AAD, b"hello").expect("encrypted");
        assert_eq!(keys(&[second, first]).decrypt(&AAD, &encrypted).expect("decrypted"), b"hello");
        assert_eq!(
            keys(&[second]).decrypt(&AAD, &encrypted),
            Err(DecryptError::UnknownKey(keys(&[first]).primary_id()))
        );
    }

    #[test]
    fn key_errors_give_index_and_omit_secrets() {
        use crate::encryption::KeysError::{Duplicate, Empty, Invalid};
        let [first, second] = KEYS;
        let cases: [(&[&str], _); 5] = [
            (&[], Empty),
            (&["c2hvcnQ="], Invalid(0)),
            (&[first, "%"], Invalid(1)),
            (&[first, second, first], Duplicate(2)),
            (&[""], Invalid(0)),
        ];
        for (texts, error) in cases {
            assert_eq!(Keys::parse(texts.iter().copied()).map(|_| ()), Err(error), "{texts:?}");
        }
        let output = format!("{:?} {}", keys(&[first]), keys(&[first]).primary_id());
        assert!(!output.contains("0123456789abcdef") && !output.contains(first), "{output}");
    }
}
