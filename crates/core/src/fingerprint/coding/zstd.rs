//! `zstd` (RFC 8878).

use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

use super::DecodeError;

/// Accepts exactly one frame, because decoders disagree on whether to read additional ones.
///
/// Decoding overshoots `max` by at most one 128 KiB block before it stops.
pub(super) fn decode(body: &[u8], max: usize) -> Result<Vec<u8>, DecodeError> {
    let mut rest = body;
    let mut frame = FrameDecoder::new();
    // A small body may declare a huge window, so accept any. `strategy` limits how much is decoded.
    frame.set_max_window_size(u64::MAX);
    frame.init(&mut rest).map_err(|_| DecodeError::Undecodable)?;
    let strategy = BlockDecodingStrategy::UptoBytes(max.saturating_add(1));
    let finished = frame.decode_blocks(&mut rest, strategy).map_err(|_| DecodeError::Undecodable)?;
    if !finished {
        return Err(DecodeError::TooLarge);
    }
    let length = frame.can_collect();
    if length > max {
        return Err(DecodeError::TooLarge);
    }
    let mut decoded = Vec::with_capacity(length);
    frame.collect_to_writer(&mut decoded).map_err(|_| DecodeError::Undecodable)?;
    let bad_checksum = frame.get_checksum_from_data().is_some_and(|sum| frame.get_calculated_checksum() != Some(sum));
    // The size is 0 if the frame does not declare one.
    let size = frame.content_size();
    let bad_size = size != 0 && size != length as u64;
    if bad_checksum || bad_size || !rest.is_empty() {
        return Err(DecodeError::Undecodable);
    }
    Ok(decoded)
}
