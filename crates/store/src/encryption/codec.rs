//! Serializes and encrypts responses, fingerprints and queued requests.
//!
//! Each value is encrypted into an envelope (see `envelope.rs`) and *bound* to associated data (AAD),
//! such as its record's ID. Decryption fails unless it is given the same associated data, so a value
//! cannot be moved to another record.

use crate::QueuedRequest;
use bytes::Bytes;
use oncekey_core::response::RecordedBody;
use oncekey_core::{Fingerprint, RecordId, RecordedResponse, State, Token};

use crate::encryption::envelope::{AssociatedData, DecryptError, EncryptError};
use crate::encryption::keys::Keys;

/// The size of the length that precedes the head in the plaintext of a response.
const LENGTH_PREFIX_LEN: usize = size_of::<u64>();

/// The record fields that an encrypted response is bound to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EncryptionContext {
    pub(crate) id: RecordId,
    /// Prevents substituting the response of an earlier attempt.
    pub(crate) token: Token,
    pub(crate) state: State,
}

impl EncryptionContext {
    /// Encrypts a response. Its status remains readable but is authenticated.
    ///
    /// The plaintext is the length of the head (the encoded status and headers), the head and the body.
    pub(crate) fn encrypt(&self, keys: &Keys, response: &RecordedResponse) -> Result<RecordedResponse, EncryptError> {
        let head = response.encode_head();
        let body = response.body.stored_bytes().map_or(&[][..], |body| &body[..]);
        let mut plaintext = Vec::with_capacity(LENGTH_PREFIX_LEN + head.len() + body.len());
        plaintext.extend((head.len() as u64).to_be_bytes());
        plaintext.extend(head);
        plaintext.extend(body);
        let encrypted = self.with_aad(response.status.as_u16(), |aad| keys.encrypt(aad, &plaintext))?;
        Ok(RecordedResponse::encrypted(response.status, encrypted.into()))
    }

    pub(crate) fn decrypt(&self, keys: &Keys, encrypted: &RecordedResponse) -> Result<RecordedResponse, DecryptError> {
        let RecordedBody::Encrypted(bytes) = &encrypted.body else { return Err(DecryptError::Plaintext) };
        let plaintext = Bytes::from(self.with_aad(encrypted.status.as_u16(), |aad| keys.decrypt(aad, bytes))?);
        let (length, rest) = plaintext.split_first_chunk::<LENGTH_PREFIX_LEN>().ok_or(DecryptError::Malformed)?;
        let length = usize::try_from(u64::from_be_bytes(*length)).map_err(|_| DecryptError::Malformed)?;
        let head = rest.get(..length).ok_or(DecryptError::Malformed)?;
        let body = plaintext.slice(LENGTH_PREFIX_LEN + length..);
        let response = match RecordedResponse::decode(head, Some(body.clone())) {
            // An empty body may also mean that the body was not stored, which only the head can tell.
            Err(_) if body.is_empty() => RecordedResponse::decode(head, None),
            result => result,
        };
        match response {
            Ok(response) if response.status == encrypted.status && !response.is_encrypted() => Ok(response),
            _ => Err(DecryptError::Malformed),
        }
    }

    fn with_aad<T>(&self, status: u16, f: impl FnOnce(&AssociatedData<'_>) -> T) -> T {
        let context: [&[u8]; 3] = [self.token.as_bytes(), self.state.name().as_bytes(), &status.to_be_bytes()];
        f(&AssociatedData { purpose: "response", id: self.id, context: &context })
    }
}

/// Encrypts a fingerprint's digest and its recipe, which lists the settings used to compute it. The
/// result is bound only to the record ID, because a fingerprint carries over between attempts.
pub(crate) fn encrypt_fingerprint(
    keys: &Keys,
    id: RecordId,
    fingerprint: &Fingerprint,
) -> Result<Fingerprint, EncryptError> {
    let plaintext = [&fingerprint.digest()[..], fingerprint.recipe().to_string().as_bytes()].concat();
    Ok(Fingerprint::encrypted(&keys.encrypt(&fingerprint_aad(id), &plaintext)?))
}

pub(crate) fn decrypt_fingerprint(keys: &Keys, id: RecordId, encrypted: &[u8]) -> Result<Fingerprint, DecryptError> {
    let plaintext = keys.decrypt(&fingerprint_aad(id), encrypted)?;
    let (digest, recipe) = plaintext.split_first_chunk::<32>().ok_or(DecryptError::Malformed)?;
    let recipe = std::str::from_utf8(recipe).ok().and_then(|text| text.parse().ok()).ok_or(DecryptError::Malformed)?;
    let fingerprint = Fingerprint::from_parts(*digest, recipe);
    if fingerprint.ciphertext().is_none() { Ok(fingerprint) } else { Err(DecryptError::Malformed) }
}

/// Encrypts a queued request. It is bound to the token of the claim that queued it, so that an earlier
/// request cannot be substituted.
pub(crate) fn encrypt_request(
    keys: &Keys,
    id: RecordId,
    queue_token: Token,
    request: &QueuedRequest,
) -> Result<QueuedRequest, EncryptError> {
    let aad = AssociatedData { purpose: "request", id, context: &[queue_token.as_bytes()] };
    Ok(QueuedRequest(keys.encrypt(&aad, &request.0)?.into()))
}

pub(crate) fn decrypt_request(
    keys: &Keys,
    id: RecordId,
    queue_token: Token,
    encrypted: &QueuedRequest,
) -> Result<QueuedRequest, DecryptError> {
    let aad = AssociatedData { purpose: "request", id, context: &[queue_token.as_bytes()] };
    match keys.decrypt(&aad, &encrypted.0) {
        Ok(request) => Ok(QueuedRequest(request.into())),
        Err(DecryptError::Malformed) => Err(DecryptError::Plaintext),
        Err(DecryptError::UnknownKey(_)) if is_plaintext_http_request(&encrypted.0) => Err(DecryptError::Plaintext),
        Err(error) => Err(error),
    }
}

/// Recognizes an unencrypted HTTP request, which can start with the same byte as an envelope.
///
/// Such a request continues with the major HTTP version (1 or 2) and the 32-bit length of its method,
/// whose high bytes are zero. An envelope has a pseudorandom key ID in that position.
fn is_plaintext_http_request(stored: &[u8]) -> bool {
    matches!(stored, [_, 1 | 2, 0, 0, 0, ..])
}

const fn fingerprint_aad(id: RecordId) -> AssociatedData<'static> {
    AssociatedData { purpose: "fingerprint", id, context: &[] }
}
