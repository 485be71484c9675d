//! Encryption at rest for any oncekey store.
//!
//! A handle [with encryption](crate::StoreHandle::with_encryption) encrypts on write and decrypts on
//! read, transparently to the store and to callers.
//!
//! ```
//! # use std::sync::Arc;
//! # use oncekey_store::{MemoryStore, StoreHandle};
//! use oncekey_store::encryption::{Keys, PlaintextPolicy};
//!
//! # fn main() -> Result<(), oncekey_store::encryption::KeysError> {
//! // Each key is 32 random bytes in base64. The first key encrypts and all keys decrypt.
//! let keys = Keys::parse(["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="])?;
//! let store = StoreHandle::from(MemoryStore::default()).with_encryption(Arc::new(keys), PlaintextPolicy::Allow);
//! # let _ = store;
//! # Ok(())
//! # }
//! ```
//!
//! # Encrypted data
//!
//! Responses (headers, body and trailers) and fingerprints with their recipes are
//! encrypted. Each value has its own key, derived from a configured key, 32 random bytes and the
//! record ID. A response is also bound to its status, the claim token and the record state.
//!
//! A value that was modified, truncated or moved to another record, or whose key is missing, stays
//! encrypted ([`RecordSnapshot::is_encrypted`](crate::RecordSnapshot::is_encrypted)). The
//! record still exists, so the operation does not run again and retries get `record-unreadable`.
//!
//! # Limitations
//!
//! Namespace, scope, key, route, method, path, times, counts, status and size remain readable,
//! because stores use them to find and expire records. An attacker with write access can delete a
//! record or restore an older version without detection. The audit log contains no responses and is
//! not encrypted.

mod cipher;
mod envelope;
mod keys;

pub use cipher::PlaintextPolicy;
pub use keys::{KeyId, Keys, KeysError};
