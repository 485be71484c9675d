//! Hashes a sequence of values. Length prefixes ensure that different sequences have different encodings.

use sha2::{Digest, Sha256};

pub(super) struct Encoder(Sha256);

impl Encoder {
    /// Starts with a domain separator so that digests for different purposes cannot collide.
    pub(super) fn new(domain: &str) -> Self {
        let mut encoder = Self(Sha256::new());
        encoder.bytes(domain.as_bytes());
        encoder
    }

    /// Writes a discriminant for the value that follows.
    pub(super) fn tag(&mut self, tag: u8) {
        self.0.update([tag]);
    }

    pub(super) fn count(&mut self, count: usize) {
        self.0.update((count as u64).to_be_bytes());
    }

    pub(super) fn bytes(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.0.update(bytes);
    }

    pub(super) fn list(&mut self, values: &[&[u8]]) {
        self.count(values.len());
        for value in values {
            self.bytes(value);
        }
    }

    pub(super) fn finish(self) -> [u8; 32] {
        self.0.finalize().into()
    }
}
