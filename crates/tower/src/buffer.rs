//! A contiguous body buffer that allocates little more than the body needs.

use bytes::Bytes;

/// Copies each chunk, because retaining a small chunk can keep a much larger read buffer alive.
pub(crate) struct BodyBuffer {
    bytes: Vec<u8>,
    limit: usize,
}

impl BodyBuffer {
    /// Preallocates `exact` bytes if the length is known. The caller enforces `limit`.
    pub(crate) fn new(exact: Option<u64>, limit: u64) -> Self {
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        let expected = exact.and_then(|exact| usize::try_from(exact).ok()).unwrap_or(0);
        Self { bytes: Vec::with_capacity(expected.min(limit)), limit }
    }

    pub(crate) fn len(&self) -> u64 {
        self.bytes.len() as u64
    }

    pub(crate) fn push(&mut self, chunk: &[u8]) {
        let needed = self.bytes.len() + chunk.len();
        if needed > self.bytes.capacity() {
            // Double the capacity, but stay within the reserved memory.
            let capacity = self.bytes.capacity().saturating_mul(2).min(self.limit).max(needed);
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(chunk);
    }

    pub(crate) fn into_bytes(mut self) -> Bytes {
        self.bytes.shrink_to_fit();
        Bytes::from(self.bytes)
    }
}
