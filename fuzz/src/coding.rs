//! Compressed bodies. The input is decoded as a body, and is also compressed and decoded again.
//!
//! The reference is flate2, whose default decoder shares no code with zlib-rs.

use std::io::Read;

use flate2::Compression;
use flate2::bufread::{DeflateDecoder, DeflateEncoder, GzDecoder, GzEncoder, ZlibDecoder, ZlibEncoder};
use http::header::CONTENT_ENCODING;
use http::{HeaderMap, HeaderValue};
use oncekey_core::fingerprint::{Body, BodyTooLargeError};

/// A limit that spans several of the decoder's chunks, and that an input of 1 KiB can still exceed.
const MAX_SIZE: usize = 100_000;

pub(crate) fn check(input: &[u8]) {
    check_body("gzip", input, || read_all(GzDecoder::new(input)));
    check_body("deflate", input, || read_all(ZlibDecoder::new(input)).or_else(|| read_all(DeflateDecoder::new(input))));

    let level = Compression::new(input.first().map_or(0, |byte| u32::from(byte % 10)));
    for (coding, body) in [
        ("gzip", read_all(GzEncoder::new(input, level))),
        ("deflate", read_all(ZlibEncoder::new(input, level))),
        ("deflate", read_all(DeflateEncoder::new(input, level))),
    ] {
        let body = body.expect("any input can be compressed");
        assert_eq!(decode(coding, &body, input.len()), Ok(Some(input.to_vec())), "{coding}");
    }
}

/// Checks a body that oncekey decodes. Refusing one is safe, because it is then fingerprinted as sent.
fn check_body(coding: &'static str, body: &[u8], reference: impl Fn() -> Option<Vec<u8>>) {
    let Ok(Some(decoded)) = decode(coding, body, MAX_SIZE) else { return };
    assert_eq!(reference().as_ref(), Some(&decoded), "{coding}: the decoders disagree");
    assert_eq!(decode(coding, &body[..body.len() - 1], MAX_SIZE), Ok(None), "{coding}: a truncated body");
    assert_eq!(decode(coding, &[body, b"\0"].concat(), MAX_SIZE), Ok(None), "{coding}: a body with extra data");
    if let Some(too_small) = decoded.len().checked_sub(1) {
        assert_eq!(decode(coding, body, too_small), Err(BodyTooLargeError), "{coding}");
    }
}

fn decode(coding: &'static str, body: &[u8], max: usize) -> Result<Option<Vec<u8>>, BodyTooLargeError> {
    let headers = HeaderMap::from_iter([(CONTENT_ENCODING, HeaderValue::from_static(coding))]);
    Ok(Body::decode(&headers, body, max as u64)?.decoded().map(<[u8]>::to_vec))
}

fn read_all(mut reader: impl Read) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes).ok().map(|_| bytes)
}
