//! Serializes and encrypts responses and fingerprints.
//!
//! Each value is encrypted into an envelope (see `envelope.rs`) and *bound* to associated data (AAD),
//! such as its record's ID. Decryption fails unless it is given the same associated data, so a value
//! cannot be moved to another record.

use std::error::Error;
use std::sync::Arc;

use bytes::Bytes;
use oncekey_core::response::RecordedBody;
use oncekey_core::{Fingerprint, OperationId, RecordedResponse};

use super::envelope::{AssociatedData, DecryptError};
use super::keys::Keys;
use crate::claim::{ClaimRequest, RecordSnapshot};
use crate::error::StoreError;
use crate::handle::{Cipher, StoreHandle};
use crate::{State, Token};

/// The size of the length that precedes the head in the plaintext of a response.
const LENGTH_PREFIX_LEN: usize = size_of::<u64>();

/// How to treat responses stored before encryption was enabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum PlaintextPolicy {
    /// Read them. An attacker with write access to the store can then forge an unencrypted record.
    #[default]
    Allow,
    /// Treat them as unreadable.
    Reject,
}

impl StoreHandle {
    /// Encrypts the store's data at rest with `keys`, in place of any earlier keys.
    ///
    /// Responses and fingerprints are encrypted. Scopes, keys, paths and statuses are not, because
    /// stores use them to find records. A transactional route cannot use an encrypted store.
    #[must_use]
    pub fn with_encryption(self, keys: Arc<Keys>, plaintext: PlaintextPolicy) -> Self {
        self.with_cipher(Arc::new(RecordCipher { keys, plaintext }))
    }
}

struct RecordCipher {
    keys: Arc<Keys>,
    plaintext: PlaintextPolicy,
}

impl Cipher for RecordCipher {
    /// The plaintext of a fingerprint is its digest and its recipe, which lists the settings used to
    /// compute it.
    fn encrypt_claim(&self, claim: &mut ClaimRequest) -> Result<(), StoreError> {
        let id = claim.identity.id();
        let plaintext = [&claim.fingerprint.digest()[..], claim.fingerprint.recipe().to_string().as_bytes()].concat();
        claim.fingerprint = Fingerprint::encrypted(&self.keys.encrypt(&fingerprint_aad(id), &plaintext)?);
        Ok(())
    }

    /// The plaintext is the length of the head (the encoded status and headers), the head and the body.
    /// The status remains readable but is authenticated.
    fn encrypt_response(
        &self,
        id: OperationId,
        token: Token,
        state: State,
        response: &RecordedResponse,
    ) -> Result<RecordedResponse, StoreError> {
        let head = response.encode_head();
        let body = response.body.stored_bytes().map_or(&[][..], |body| &body[..]);
        let plaintext = [&(head.len() as u64).to_be_bytes()[..], &head, body].concat();
        let encrypted = with_response_aad(id, token, state, response, |aad| self.keys.encrypt(aad, &plaintext))?;
        Ok(RecordedResponse::encrypted(response.status, encrypted.into()))
    }

    fn decrypt_record(&self, found: &mut RecordSnapshot) -> Result<(), Box<dyn Error>> {
        let Err(error) = self.decrypt_fields(found) else { return Ok(()) };
        // The response may be forged plaintext. Replace it with an empty one that is marked as
        // encrypted, so that it is never replayed.
        if let Some(response) = &mut found.response {
            *response = Arc::new(RecordedResponse::encrypted(response.status, Bytes::new()));
        }
        Err(error.into())
    }
}

impl RecordCipher {
    fn decrypt_fields(&self, found: &mut RecordSnapshot) -> Result<(), DecryptError> {
        let record = &mut found.record;
        let id = record.identity.id();
        let decrypted = record.fingerprint.ciphertext().map(|encrypted| decrypt_fingerprint(&self.keys, id, encrypted));
        let was_encrypted = decrypted.is_some();
        if let Some(decrypted) = decrypted {
            record.fingerprint = decrypted?;
        }
        let Some(response) = &mut found.response else { return Ok(()) };
        match with_response_aad(id, record.token, record.state, response, |aad| {
            decrypt_response(&self.keys, aad, response)
        }) {
            // Accept a plaintext response only if the fingerprint is plaintext too, as in a record that
            // predates encryption. Next to an encrypted fingerprint, it may be a forgery.
            Err(DecryptError::Plaintext) if !was_encrypted && self.plaintext == PlaintextPolicy::Allow => {}
            decrypted => *response = Arc::new(decrypted?),
        }
        Ok(())
    }
}

fn decrypt_response(
    keys: &Keys,
    aad: &AssociatedData<'_>,
    encrypted: &RecordedResponse,
) -> Result<RecordedResponse, DecryptError> {
    let RecordedBody::Encrypted(bytes) = &encrypted.body else { return Err(DecryptError::Plaintext) };
    let plaintext = Bytes::from(keys.decrypt(aad, bytes)?);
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

fn decrypt_fingerprint(keys: &Keys, id: OperationId, encrypted: &[u8]) -> Result<Fingerprint, DecryptError> {
    let plaintext = keys.decrypt(&fingerprint_aad(id), encrypted)?;
    let (digest, recipe) = plaintext.split_first_chunk::<32>().ok_or(DecryptError::Malformed)?;
    let recipe = std::str::from_utf8(recipe).ok().and_then(|text| text.parse().ok()).ok_or(DecryptError::Malformed)?;
    let fingerprint = Fingerprint::from_parts(*digest, recipe);
    if fingerprint.ciphertext().is_none() { Ok(fingerprint) } else { Err(DecryptError::Malformed) }
}

/// A fingerprint is bound only to the record ID, because it carries over between attempts.
const fn fingerprint_aad(id: OperationId) -> AssociatedData<'static> {
    AssociatedData { purpose: "fingerprint", id, context: &[] }
}

/// A response is bound to its status and to the record's token and state, so that the response of an
/// earlier attempt cannot be substituted.
fn with_response_aad<T>(
    id: OperationId,
    token: Token,
    state: State,
    response: &RecordedResponse,
    f: impl FnOnce(&AssociatedData<'_>) -> T,
) -> T {
    let context: [&[u8]; 3] = [token.as_bytes(), state.name().as_bytes(), &response.status.as_u16().to_be_bytes()];
    f(&AssociatedData { purpose: "response", id, context: &context })
}
