//! Requests built from fuzzer input.

use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue, Method};
use oncekey_core::fingerprint::{Body, CanonicalRequest, Difference, RequestParts};
use oncekey_core::{Fingerprint, Key, KeyError, KeyFormat, KeySource, Recipe, Scope};

/// A `POST /` with a body.
pub(crate) struct Sample<'a> {
    headers: HeaderMap,
    body: Body<'a>,
}

impl<'a> Sample<'a> {
    pub(crate) fn new(content_type: HeaderValue, body: &'a [u8]) -> Self {
        Self { headers: HeaderMap::from_iter([(CONTENT_TYPE, content_type)]), body: Body::unencoded(body) }
    }

    fn parts(&self) -> RequestParts<'_> {
        RequestParts { method: &Method::POST, path: "/", query: None, headers: &self.headers, body: &self.body }
    }

    pub(crate) fn canonical<'b>(&'b self, recipe: &'b Recipe) -> CanonicalRequest<'b> {
        CanonicalRequest::new(&self.parts(), recipe)
    }

    pub(crate) fn fingerprint(&self, recipe: &Recipe) -> Fingerprint {
        self.canonical(recipe).fingerprint()
    }

    /// Reads a key from a source such as `json:/id`.
    pub(crate) fn key(&self, source: &str) -> Result<Option<Key>, KeyError> {
        source.parse::<KeySource>().expect("a valid source").read(&self.parts(), KeyFormat::Any)
    }

    /// Returns whether two requests have the same fingerprint, and checks that `oncekey explain`
    /// would agree.
    pub(crate) fn matches(&self, other: &Sample<'_>, recipe: &Recipe) -> bool {
        let (left, right) = (self.canonical(recipe), other.canonical(recipe));
        let is_match = left.fingerprint() == right.fingerprint();
        let differences = Difference::between(&left, &right);
        assert_eq!(differences.is_empty(), is_match, "the differences contradict the fingerprints: {differences:?}");
        is_match
    }
}

/// Returns the key for a value in the query or body, according to protocol rule K10.
pub(crate) fn key_for(value: &[u8]) -> Result<Key, KeyError> {
    let text = str::from_utf8(value).map_err(|_| KeyError::InvalidCharacter)?;
    if text.chars().all(char::is_whitespace) {
        return Err(KeyError::Empty);
    }
    Key::from_decoded(text).or_else(|_| Key::from_decoded(&format!("sha256:text:{}", Scope::digest(value))))
}

/// Returns `input` with one byte inserted, removed or changed. The edit depends only on the input.
///
/// Two independent inputs almost never share a fingerprint. A parser that overlooks a byte is found
/// much sooner by comparing each input with one that is nearly the same.
pub(crate) fn neighbor(input: &[u8]) -> Vec<u8> {
    // FNV-1a, because the corpus relies on a hash that never changes.
    let hash = input.iter().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
    let [choice, byte, high, low] = hash.to_be_bytes();
    let position = usize::from(u16::from_be_bytes([high, low])) % (input.len() + 1);
    let mut edited = input.to_vec();
    match (choice % 4, input.get(position)) {
        (0, Some(_)) => drop(edited.remove(position)),
        (1, Some(old)) => edited[position] = old ^ (1 << (byte % 8)),
        (2, Some(old)) => edited.insert(position, *old),
        _ => edited.insert(position, byte),
    }
    edited
}

/// Splits `input` at its first line feed.
pub(crate) fn split_line(input: &[u8]) -> (&[u8], &[u8]) {
    let mut parts = input.splitn(2, |byte| *byte == b'\n');
    (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
}
