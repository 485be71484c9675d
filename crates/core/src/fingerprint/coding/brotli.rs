//! `br` (RFC 7932).

use brotli_decompressor::{
    Allocator, BrotliDecoderErrorCode, BrotliDecompressStream, BrotliResult, BrotliState, StandardAlloc,
};

use super::{DecodeError, LimitedBuffer};

const CHUNK_SIZE: usize = 32 * 1024;

/// The most bytes passed to the decoder in one call, so that its 32-bit input counter cannot overflow.
const MAX_INPUT: usize = 1 << 30;

/// Allowance in bytes for a decoder table, or for the part of the window that exceeds the output.
const DECODER_OVERHEAD: usize = 64 * 1024;

pub(super) fn decode(body: &[u8], max: usize) -> Result<Vec<u8>, DecodeError> {
    let allocator = LimitedAllocator {
        inner: StandardAlloc::default(),
        limit: max.saturating_mul(2).saturating_add(DECODER_OVERHEAD),
    };
    // Strict mode disables the large-window extension (over 16 MiB), which is not part of RFC 7932.
    let mut state = BrotliState::new_strict(allocator, StandardAlloc::default(), StandardAlloc::default());
    let mut output = LimitedBuffer::new(max);
    let mut chunk = vec![0; CHUNK_SIZE];
    let (mut offset, mut total_out) = (0, 0);
    loop {
        let mut available_in = (body.len() - offset).min(MAX_INPUT);
        let previous_offset = offset;
        let mut available_out = chunk.len();
        let mut written = 0;
        let result = BrotliDecompressStream(
            &mut available_in,
            &mut offset,
            body,
            &mut available_out,
            &mut written,
            &mut chunk,
            &mut total_out,
            &mut state,
        );
        output.push(&chunk[..written])?;
        match result {
            BrotliResult::ResultSuccess if offset == body.len() => return Ok(output.bytes),
            BrotliResult::NeedsMoreOutput => {}
            BrotliResult::NeedsMoreInput if offset > previous_offset && offset < body.len() => {}
            BrotliResult::ResultFailure if is_window_alloc_error(state.error_code) => {
                return Err(DecodeError::TooLarge);
            }
            // The input is truncated, is corrupt or has trailing data.
            _ => return Err(DecodeError::Undecodable),
        }
    }
}

/// Limits the size of the decoder's window. The decoder doubles the window until the output so far
/// and the next block fit, so a request for more than twice `max` implies that the output exceeds
/// `max`.
struct LimitedAllocator {
    inner: StandardAlloc,
    limit: usize,
}

impl Allocator<u8> for LimitedAllocator {
    type AllocatedMemory = <StandardAlloc as Allocator<u8>>::AllocatedMemory;

    /// The decoder treats an empty buffer as an allocation failure.
    fn alloc_cell(&mut self, length: usize) -> Self::AllocatedMemory {
        if length > self.limit { Self::AllocatedMemory::default() } else { self.inner.alloc_cell(length) }
    }

    fn free_cell(&mut self, data: Self::AllocatedMemory) {
        self.inner.free_cell(data);
    }
}

fn is_window_alloc_error(error: BrotliDecoderErrorCode) -> bool {
    matches!(
        error,
        BrotliDecoderErrorCode::BROTLI_DECODER_ERROR_ALLOC_RING_BUFFER_1
            | BrotliDecoderErrorCode::BROTLI_DECODER_ERROR_ALLOC_RING_BUFFER_2
    )
}
