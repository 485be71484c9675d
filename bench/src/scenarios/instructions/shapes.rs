//! Requests that are built to cost as much as possible, and honest ones to compare them with.

use std::io::Read;

use flate2::Compression;
use flate2::read::{DeflateEncoder, GzEncoder};
use oncekey_testkit::TestRequest;

use crate::upstream::ORDER;

/// The gateway's settings. The limit on headers is raised, so that a query or a header can be as long as a body.
pub(super) const CONFIG: &str = r#"
max_header_bytes = "64KiB"

[[route]]
path = "/rpc"
profile = "jsonrpc"
key_from = ["json:/params/key"]

[[route]]
"#;

const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";
const MULTIPART: &str = "multipart/form-data; boundary=x";

/// Four empty deflate blocks with the fixed Huffman codes, of 10 bits each (RFC 1951, section 3.2.6).
const FIXED_BLOCKS: &[u8] = b"\x02\x08\x20\x80\x00";

/// Empty deflate blocks that each define their own codes, for which any decoder must build tables (section 3.2.7).
const DYNAMIC_BLOCKS: &[u8] =
    b"\x04\xc1\x81\x00\x00\x00\x00\x00\x10\xff\xd5\x48\x10\x1c\x08\x00\x00\x00\x00\x00\xf1\x5f\x8d";

/// Builds a request of about the given number of bytes.
type Shape = fn(usize) -> Sample;

pub(super) const SHAPES: [(&str, Shape); 18] = [
    ("Typical JSON", |size| Sample::new("/", JSON, format!("[{}]", join(size, ",", |_| ORDER.to_owned())))),
    ("Typical form", |size| Sample::new("/", FORM, join(size, "&", |n| format!("item{n}=a+book")))),
    ("Form with a long name", |size| Sample::new("/", FORM, form_with_long_name(size))),
    ("The same, gzipped", |size| Sample::encoded(FORM, "gzip", gzip(form_with_long_name(size).as_bytes()), size)),
    ("The same, as a query", |size| Sample::new(&format!("/?{}", form_with_long_name(size)), FORM, "")),
    ("Form of unsorted names", |size| Sample::new("/", FORM, join(size, "&", |n| (shuffle(n) % 10).to_string()))),
    ("Multipart with a long name", |size| Sample::new("/", MULTIPART, multipart_with_long_name(size))),
    ("Empty deflate blocks", |size| Sample::encoded(JSON, "deflate", deflate_after(FIXED_BLOCKS, size, b"{}"), 2)),
    ("The same, with dynamic Huffman codes", |size| {
        Sample::encoded(JSON, "deflate", deflate_after(DYNAMIC_BLOCKS, size, b"{}"), 2)
    }),
    ("Empty blocks, compressed four times", stacked_codings),
    ("JSON-RPC batch with a long media type", |size| Sample::new("/rpc", &"x".repeat(size / 2), zeros(size / 2))),
    ("JSON-RPC with a long `id`", |size| Sample::new("/rpc", JSON, format!(r#"{{"id":{}}}"#, zeros(size)))),
    ("JSON of open brackets", |size| Sample::new("/", JSON, "[".repeat(size))),
    ("JSON, unsorted at 127 levels", nested_objects),
    ("JSON of unsorted members", unsorted_members),
    ("JSON of huge numbers", |size| Sample::new("/", JSON, format!("[1e{},{}]", i64::MAX, "9".repeat(size)))),
    ("Path of slashes", |size| Sample::new(&"/".repeat(size), JSON, "")),
    ("Path of dot segments", |size| Sample::new(&join(size, "", |_| "/%41/..".to_owned()), JSON, "")),
];

pub(super) struct Sample {
    pub(super) request: TestRequest,
    /// The bytes of the target, the media type and the body. A body counts as sent or decoded, whichever is more.
    pub(super) size: usize,
}

impl Sample {
    fn new(target: &str, media_type: &str, body: impl Into<Vec<u8>>) -> Self {
        let body = body.into();
        let size = target.len() + media_type.len() + body.len();
        Self { request: TestRequest::post(target).header("content-type", media_type).body(body), size }
    }

    fn encoded(media_type: &str, codings: &str, body: Vec<u8>, decoded_size: usize) -> Self {
        let Self { request, size } = Self::new("/", media_type, body);
        Self { request: request.header("content-encoding", codings), size: size.max(decoded_size) }
    }
}

/// Returns one-letter fields, and one long name where Rust's unstable sort takes its first pivot. The sort then compares
/// every field with that name.
fn form_with_long_name(size: usize) -> String {
    let count = size / 4;
    // The pivot is the median of three samples, each of which is such a median again. Follow the middle samples.
    let steps = std::iter::successors(Some(count / 8), |step| (*step >= 8).then_some(step / 8));
    let pivot = 4 * steps.sum::<usize>();
    // Start with a field that is out of order, because the sort returns early for a sorted list.
    format!("z&{}{}{}", "a&".repeat(pivot - 1), "b".repeat(size / 2), "&c".repeat(count - pivot - 1))
}

/// Returns two sorted runs of parts. Merging them compares each part of the first with the long name that ends the second.
fn multipart_with_long_name(size: usize) -> String {
    let part = |name: &str| format!("--x\r\nContent-Disposition:form-data;name={name}\r\n\r\n\r\n");
    // Rust's stable sort keeps a run of 64 items, and merges from the end if the second run is the shorter one.
    let (first, second) = (join(size / 2, "", |_| part("c")), part("a").repeat(64));
    format!("{first}{second}{}--x--", part(&"b".repeat(size / 2)))
}

fn stacked_codings(size: usize) -> Sample {
    let body = (0..3).fold(b"{}".to_vec(), |body, _| deflate_after(FIXED_BLOCKS, size, &body));
    Sample::encoded(JSON, "deflate, deflate, deflate, gzip", gzip(&body), 2)
}

fn nested_objects(size: usize) -> Sample {
    let (open, close) = (r#"{"b":"#.repeat(127), r#","a":0}"#.repeat(127));
    Sample::new("/", JSON, format!(r#"{open}"{}"{close}"#, "x".repeat(size)))
}

fn unsorted_members(size: usize) -> Sample {
    Sample::new("/", JSON, format!("{{{}}}", join(size, ",", |n| format!(r#""{}":0"#, shuffle(n)))))
}

fn zeros(size: usize) -> String {
    format!("[{}0]", "0,".repeat(size / 2))
}

/// Joins as many items as it takes to reach `size` bytes.
fn join(size: usize, separator: &str, item: impl Fn(usize) -> String) -> String {
    let (mut text, mut count) = (item(0), 1);
    while text.len() < size {
        text.extend([separator, &item(count)]);
        count += 1;
    }
    text
}

/// Maps the numbers below 90,001, which is a prime, to the same numbers in another order.
fn shuffle(number: usize) -> usize {
    number * 7919 % 90_001
}

/// Compresses `data` as raw deflate, after `size` bytes of empty blocks.
fn deflate_after(empty_blocks: &[u8], size: usize, data: &[u8]) -> Vec<u8> {
    [empty_blocks.repeat(size / empty_blocks.len()), read_all(DeflateEncoder::new(data, Compression::best()))].concat()
}

fn gzip(data: &[u8]) -> Vec<u8> {
    read_all(GzEncoder::new(data, Compression::best()))
}

fn read_all(mut encoder: impl Read) -> Vec<u8> {
    let mut bytes = Vec::new();
    encoder.read_to_end(&mut bytes).expect("compressing in memory cannot fail");
    bytes
}
