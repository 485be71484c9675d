//! Fingerprinting and size limits of compressed bodies.
//!
//! A "coding" is a `Content-Encoding` value. A body is "raw" if it cannot be decoded unambiguously, in
//! which case its bytes are hashed as sent.

use std::io::Write;

use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};
use flate2::{Compression, GzBuilder};
use oncekey_core::Recipe;
use oncekey_core::fingerprint::{Body, BodyTooLargeError, CanonicalRequest, RequestParts, decode_buffer_size};
use proptest::prelude::*;
use ruzstd::encoding::{CompressionLevel, compress_to_vec};

use crate::fingerprint::{JSON, MAX_BODY, hash_body, hash_request};
use crate::{assert_all_distinct, headers};

/// `sample_json()` compressed by independent encoders: Node's zlib for `br`, and the `zstd` command with a checksum.
const BROTLI: &str = "1bc20100444f96aa3d2bb46a827d9a91c1069c70a01a59688bc259546bc35450b0b7ec4f7a76fe5feca227";
const ZSTD: &str =
    "28b52ffd64c3002d0100f05b312c202261222c20226f6e636520616e64206f6e6c79206f6e6365325d010088a63a9d7efe1f3a";

/// 64 MiB of zeros.
const BROTLI_BOMB: &str =
    "cfffff7f002400e2b14072effff9ffff0f8004401c1680eefd3fffffff01900088c302d0bdffcfffff7f001200715800baf7ff";

fn sample_json() -> String {
    format!("[1, \"a\", {}2]", "\"once and only once\", ".repeat(20))
}

fn unhex(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|offset| u8::from_str_radix(&hex[offset..offset + 2], 16).unwrap()).collect()
}

/// Encodes a body. `br` uses uncompressed blocks because no Brotli encoder is available here.
fn encode(coding: &str, body: &[u8]) -> Vec<u8> {
    match coding {
        "gzip" | "x-gzip" => {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(body).unwrap();
            encoder.finish().unwrap()
        }
        "deflate" => {
            let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(body).unwrap();
            encoder.finish().unwrap()
        }
        "br" => brotli_stored(body),
        "zstd" => compress_to_vec(body, CompressionLevel::Fastest),
        other => panic!("unsupported test coding {other}"),
    }
}

/// Writes window bits 16 (`0`), uncompressed metablocks of up to 64 KiB, and an empty final metablock.
fn brotli_stored(body: &[u8]) -> Vec<u8> {
    let mut stored = Vec::new();
    for (index, chunk) in body.chunks(1 << 16).enumerate() {
        let length = u32::try_from(chunk.len() - 1).unwrap();
        // ISLAST 0, MNIBBLES 4, a 16-bit length, ISUNCOMPRESSED 1, padding. The window bit precedes
        // the first block.
        let header = length << 3 | 1 << 19;
        let header = if index == 0 { header << 1 } else { header };
        stored.extend_from_slice(&header.to_le_bytes()[..3]);
        stored.extend_from_slice(chunk);
    }
    // ISLAST and ISLASTEMPTY, preceded by the window bit if this is the first block.
    stored.push(if body.is_empty() { 0b110 } else { 0b11 });
    stored
}

fn coding_headers(coding: &'static str) -> [(&'static str, &'static str); 2] {
    [JSON, ("content-encoding", coding)]
}

fn decode(coding: &'static str, body: &[u8], max: u64) -> Result<(), BodyTooLargeError> {
    Body::decode(&headers(&coding_headers(coding)), body, max).map(|_| ())
}

fn decodes_to(coding: &'static str, body: &[u8], plain: &str) -> bool {
    hash_request(&coding_headers(coding), body, &Recipe::default()) == hash_body(&[JSON], plain)
}

#[test]
fn coding_does_not_affect_fingerprint() {
    let plain = sample_json();
    for coding in ["gzip", "x-gzip", "deflate", "br", "zstd"] {
        assert!(decodes_to(coding, &encode(coding, plain.as_bytes()), &plain), "{coding}");
    }
    assert!(decodes_to("GZip", &encode("gzip", plain.as_bytes()), &plain));
    assert!(decodes_to("br", &unhex(BROTLI), &plain));
    assert!(decodes_to("zstd", &unhex(ZSTD), &plain));
}

#[test]
fn accepts_raw_deflate() {
    let plain = sample_json();
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(plain.as_bytes()).unwrap();
    assert!(decodes_to("deflate", &encoder.finish().unwrap(), &plain));
}

#[test]
fn body_that_is_both_zlib_and_raw_deflate_is_read_as_zlib() {
    // As raw deflate, the header starts a stored block, and these five bytes start a last one.
    let mut plain = vec![0; 0xfefe];
    plain[255..260].copy_from_slice(b"\x01\xfe\xfd\x01\x02");
    let checksum = *encode("deflate", &plain).last_chunk::<4>().unwrap();
    let sent = [b"\x78\x01\x01\xfe\xfe\x01\x01", &plain[..], &checksum].concat();
    let body = Body::decode(&headers(&coding_headers("deflate")), &sent, MAX_BODY).unwrap();
    assert!(body.decoded() == Some(&plain));
}

#[test]
fn decodes_stacked_codings() {
    let plain = sample_json();
    let twice = encode("br", &encode("gzip", plain.as_bytes()));
    assert!(decodes_to("gzip, br", &twice, &plain));
    assert!(decodes_to("identity, gzip,,identity ,br", &twice, &plain));
    assert!(!decodes_to("br, gzip", &twice, &plain));
    let lines = [JSON, ("content-encoding", "gzip"), ("content-encoding", "br")];
    assert_eq!(hash_request(&lines, &twice, &Recipe::default()), hash_body(&[JSON], &plain));
    let four = (0..4).fold(plain.clone().into_bytes(), |body, _| encode("gzip", &body));
    assert!(decodes_to("gzip,gzip,gzip,gzip", &four, &plain));
    assert!(!decodes_to("gzip,gzip,gzip,gzip,gzip", &encode("gzip", &four), &plain), "too many codings");
}

/// A decoder that stops after the first member or frame would see a different request.
#[test]
fn multiple_gzip_members_or_zstd_frames_are_raw() {
    let plain = sample_json();
    let (start, end) = plain.as_bytes().split_at(100);
    for coding in ["gzip", "zstd"] {
        let [start, end, empty] = [start, end, b""].map(|chunk| encode(coding, chunk));
        let whole = encode(coding, plain.as_bytes());
        for sent in [[start, end].concat(), [whole.clone(), empty.clone()].concat(), [empty, whole].concat()] {
            assert!(is_raw(coding, &sent), "{coding}");
        }
    }
    // A zstd skippable frame: its magic number, a length of 3, and three bytes that decoders ignore.
    let skippable = b"\x50\x2a\x4d\x18\x03\x00\x00\x00abc";
    assert!(is_raw("zstd", &[skippable, unhex(ZSTD).as_slice()].concat()));
    assert!(is_raw("zstd", &[unhex(ZSTD).as_slice(), skippable].concat()));
}

/// An upstream that supports more codings or tolerates corruption could read each of these differently.
#[test]
fn coding_affects_fingerprint_of_undecodable_body() {
    let text = ("content-type", "text/plain");
    let hash = |coding| hash_request(&[text, ("content-encoding", coding)], b"amount=1", &Recipe::default());
    let unencoded = hash_body(&[text], "amount=1");
    assert_all_distinct(&[unencoded, hash("gzip"), hash("br"), hash("unheard-of"), hash("unheard-of, gzip")]);
    assert_eq!(hash("gzip"), hash("gzip"));
}

#[test]
fn truncated_or_padded_body_is_raw() {
    let plain = sample_json();
    let bodies = [
        ("gzip", encode("gzip", plain.as_bytes())),
        ("deflate", encode("deflate", plain.as_bytes())),
        ("br", unhex(BROTLI)),
        ("zstd", unhex(ZSTD)),
    ];
    for (coding, body) in bodies {
        assert!(decodes_to(coding, &body, &plain));
        for rest in [&b"\0"[..], b"x", b"\r\n", b"\x1f\x8b"] {
            let longer = [&body[..], rest].concat();
            assert!(is_raw(coding, &longer), "{coding} and {rest:?}");
        }
        for length in 0..body.len() {
            assert!(is_raw(coding, &body[..length]), "{coding} {length}");
        }
    }
}

/// Whether a JSON body is fingerprinted without being decoded.
fn is_raw(coding: &'static str, body: &[u8]) -> bool {
    let headers = headers(&coding_headers(coding));
    let recipe = Recipe::default();
    let decoded = Body::decode(&headers, body, MAX_BODY).unwrap();
    let request =
        RequestParts { method: &http::Method::POST, path: "/", query: None, headers: &headers, body: &decoded };
    CanonicalRequest::new(&request, &recipe).to_string().contains("content-encoding")
}

#[test]
fn wrong_checksum_or_size_is_raw() {
    let plain = sample_json();
    // gzip ends with a checksum and a size of four bytes each. zlib and zstd end with a checksum.
    let corrupt = |mut body: Vec<u8>, from_end: usize| {
        let offset = body.len() - from_end;
        body[offset] ^= 1;
        body
    };
    for (coding, body) in [
        ("gzip", corrupt(encode("gzip", plain.as_bytes()), 1)),
        ("gzip", corrupt(encode("gzip", plain.as_bytes()), 8)),
        ("deflate", corrupt(encode("deflate", plain.as_bytes()), 1)),
        ("zstd", corrupt(unhex(ZSTD), 1)),
        ("zstd", {
            let mut body = unhex(ZSTD);
            // This byte is part of the content size in the frame header.
            body[5] ^= 1;
            body
        }),
    ] {
        assert!(is_raw(coding, &body), "{coding}");
    }
}

#[test]
fn decoded_size_limit_is_exact() {
    let body = vec![b' '; 300_000];
    for coding in ["gzip", "deflate", "br", "zstd"] {
        let sent = encode(coding, &body);
        assert_eq!(decode(coding, &sent, 300_000), Ok(()), "{coding}");
        assert_eq!(decode(coding, &sent, 299_999), Err(BodyTooLargeError), "{coding}");
        assert_eq!(decode(coding, &sent, 0), Err(BodyTooLargeError), "{coding}");
        assert_eq!(decode(coding, &encode(coding, b""), 0), Ok(()), "{coding}");
        assert_eq!(decode(coding, &encode(coding, b"x"), 1), Ok(()), "{coding}");
    }
}

/// Each input expands far beyond the limit, so decoding must stop early.
#[test]
fn rejects_decompression_bombs() {
    let gzip_bomb = encode("gzip", &vec![0; 100 * 1024 * 1024]);
    assert_eq!(decode("gzip", &gzip_bomb, MAX_BODY), Err(BodyTooLargeError));
    assert_eq!(decode("br", &unhex(BROTLI_BOMB), MAX_BODY), Err(BodyTooLargeError));
    assert_eq!(decode("zstd", &zstd_bomb(), MAX_BODY), Err(BodyTooLargeError));
}

#[test]
fn brotli_window_is_not_allocated_beyond_the_limit() {
    // The header announces an uncompressed block of 16 MiB, of which only one byte follows.
    assert_eq!(decode("br", b"\xcf\xff\xff\xffx", MAX_BODY), Err(BodyTooLargeError));
}

/// Returns an unterminated zstd frame that expands to about 24 GiB (RFC 8878, section 3.1.1).
fn zstd_bomb() -> Vec<u8> {
    // The magic number, no declared size, and a 1 GiB window.
    const FRAME_HEADER: &[u8] = b"\x28\xb5\x2f\xfd\x00\xa0";
    // A run-length block that repeats `x` to fill 128 KiB.
    const BLOCK: &[u8] = b"\x02\x00\x10x";
    [FRAME_HEADER, &BLOCK.repeat(200_000)].concat()
}

#[test]
fn size_limit_applies_to_intermediate_layers() {
    // The inner layer has a small payload, but a comment that is twice as long as the limit.
    let mut long = GzBuilder::new().comment(vec![b'a'; 2 << 20]).write(Vec::new(), Compression::default());
    long.write_all(b"small").unwrap();
    let nested = encode("gzip", &long.finish().unwrap());
    assert!(nested.len() < 1 << 16);
    assert_eq!(decode("gzip, gzip", &nested, MAX_BODY), Err(BodyTooLargeError));
}

#[test]
fn buffer_size_depends_on_codings() {
    // Each coding and its buffer size in bytes for a body limit of 7: none, the limit, or twice the
    // limit.
    let sizes = [("", 0), ("identity", 0), ("gzip", 7), ("identity, br", 7), ("gzip, br", 14), ("zstd", 14), ("x", 14)];
    for (coding, expected) in sizes {
        assert_eq!(decode_buffer_size(&headers(&coding_headers(coding)), 7), expected, "{coding}");
    }
    assert_eq!(decode_buffer_size(&headers(&[JSON]), 7), 0);
}

proptest! {
    #[test]
    fn arbitrary_body_matches_across_codings(
        body in prop::collection::vec(prop_oneof![4 => Just(b'a'), 1 => any::<u8>()], 0..3000),
        codings in prop::collection::vec(prop::sample::select(vec!["gzip", "deflate", "br", "zstd"]), 1..4)
    ) {
        let sent = codings.iter().fold(body.clone(), |body, coding| encode(coding, &body));
        let recipe = Recipe::default();
        let encoded = hash_request(&[("content-encoding", &codings.join(", "))], &sent, &recipe);
        prop_assert_eq!(encoded, hash_request(&[], &body, &recipe));
    }

    #[test]
    fn corrupt_bodies_never_panic(
        coding in prop::sample::select(vec!["gzip", "deflate", "br", "zstd"]),
        use_precompressed in any::<bool>(),
        mutations in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        cut in any::<prop::sample::Index>(),
    ) {
        let mut body = match (coding, use_precompressed) {
            ("br", true) => unhex(BROTLI),
            ("zstd", true) => unhex(ZSTD),
            (coding, _) => encode(coding, sample_json().as_bytes()),
        };
        for (offset, byte) in mutations {
            let offset = offset.index(body.len());
            body[offset] = byte;
        }
        let _ = decode(coding, &body, 1 << 16);
        let _ = decode(coding, &body[..cut.index(body.len())], 1 << 16);
    }
}
