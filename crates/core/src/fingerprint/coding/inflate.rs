//! `gzip` (RFC 1952) and `deflate` (RFC 1950).

use std::io::Read;

use flate2::bufread::GzDecoder;
use flate2::{Decompress, FlushDecompress, Status};

use super::{DecodeError, LimitedBuffer};

const CHUNK_SIZE: usize = 32 * 1024;

/// Accepts exactly one gzip member, because decoders disagree on whether to read additional ones.
pub(super) fn gzip(body: &[u8], max: usize) -> Result<Vec<u8>, DecodeError> {
    let mut reader = GzDecoder::new(body);
    let mut output = LimitedBuffer::new(max);
    let mut chunk = vec![0; CHUNK_SIZE];
    loop {
        match reader.read(&mut chunk) {
            Ok(0) if reader.get_ref().is_empty() => return Ok(output.bytes),
            Ok(0) | Err(_) => return Err(DecodeError::Undecodable),
            Ok(length) => output.push(&chunk[..length])?,
        }
    }
}

/// Accepts the zlib format, as HTTP specifies, or the raw deflate that some clients send. The zlib
/// header check and trailing checksum distinguish the two.
pub(super) fn deflate(body: &[u8], max: usize) -> Result<Vec<u8>, DecodeError> {
    match inflate(body, Format::Zlib, max) {
        Err(DecodeError::Undecodable) => inflate(body, Format::Raw, max),
        result => result,
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Format {
    Zlib,
    Raw,
}

fn inflate(body: &[u8], format: Format, max: usize) -> Result<Vec<u8>, DecodeError> {
    let mut inflater = Decompress::new(format == Format::Zlib);
    let mut output = LimitedBuffer::new(max);
    let mut chunk = vec![0; CHUNK_SIZE];
    let mut rest = body;
    loop {
        let (in_before, out_before) = (inflater.total_in(), inflater.total_out());
        let status =
            inflater.decompress(rest, &mut chunk, FlushDecompress::None).map_err(|_| DecodeError::Undecodable)?;
        let consumed = delta(in_before, inflater.total_in());
        let written = delta(out_before, inflater.total_out());
        rest = &rest[consumed..];
        output.push(&chunk[..written])?;
        match status {
            Status::StreamEnd if rest.is_empty() => return Ok(output.bytes),
            Status::Ok | Status::BufError if consumed > 0 || written > 0 => {}
            // The input is truncated or has trailing data.
            _ => return Err(DecodeError::Undecodable),
        }
    }
}

fn delta(before: u64, after: u64) -> usize {
    usize::try_from(after - before).expect("progress is limited by the slice length")
}
