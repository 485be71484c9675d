//! Human-readable differences between two requests.
//!
//! Every two-element array here holds the left request's value and then the right one's. A recipe is
//! the encoding version and the route settings used to compute a fingerprint.

use std::collections::BTreeMap;

use super::canonical::{CanonicalRequest, Content};
use super::display::{escape_bytes, format_content};
use super::json::difference::diff_json;
use super::media_type::MediaType;
use super::multipart::Part;
use super::pairs::Pairs;
use super::pairs::sort_key;
use crate::json_text::write_string;

/// Number of raw bytes to show, starting at the first difference.
const EXCERPT_LEN: usize = 32;

/// One difference between two requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The part that differs: `method`, `path`, `query`, `media_type`, `header`, `json`, `form`,
    /// `multipart` or `body` (unparsed bytes).
    pub part: &'static str,
    /// The location within the part: a parameter or header name, a JSON pointer, or a form part.
    /// Empty if the whole part differs.
    pub name: String,
    /// The value in each request, or `None` if absent.
    pub values: [Option<String>; 2],
}

impl Difference {
    /// Lists all differences between two requests that were normalized with the same recipe.
    ///
    /// The list is empty if and only if the fingerprints are equal. Fingerprints from different
    /// recipes are never equal.
    pub fn between(left: &CanonicalRequest<'_>, right: &CanonicalRequest<'_>) -> Vec<Self> {
        let mut diffs = Vec::new();
        push_if_different(&mut diffs, "method", "", [left, right].map(|request| Some(request.method.to_string())));
        push_if_different(&mut diffs, "path", "", [left, right].map(|request| Some(request.path.to_string())));
        diff_pairs("query", &left.query, &right.query, &mut diffs);
        diff_media_types([&left.media_type, &right.media_type], &mut diffs);
        diff_headers(left, right, &mut diffs);
        diff_contents(&left.content, &right.content, &mut diffs);
        diffs
    }
}

fn push_if_different(diffs: &mut Vec<Difference>, part: &'static str, name: &str, values: [Option<String>; 2]) {
    if values[0] != values[1] {
        diffs.push(Difference { part, name: name.to_owned(), values });
    }
}

/// Compares query parameters or form fields by name. The members of a list, such as `a[][b]=1` and
/// `a[][c]=2`, are reported together under `a[]`, with the values `[b]=1` and `[c]=2`.
fn diff_pairs(part: &'static str, left: &Pairs, right: &Pairs, diffs: &mut Vec<Difference>) {
    let mut by_name: BTreeMap<_, [Vec<_>; 2]> = BTreeMap::new();
    for (side, pairs) in [left, right].into_iter().enumerate() {
        for (full_name, value) in pairs.iter() {
            let name = sort_key(full_name);
            let member = &full_name[name.len()..];
            by_name.entry(name).or_default()[side].push((member, value));
        }
    }
    for (name, values) in by_name {
        if values[0] != values[1] {
            let values = values.map(|members| format_members(&members));
            diffs.push(Difference { part, name: escape_bytes(name), values });
        }
    }
}

/// Formats the values of one name. Each is paired with the part of its name that follows `[]`, if any.
fn format_members(members: &[(&[u8], &[u8])]) -> Option<String> {
    let values: Vec<_> = members
        .iter()
        .map(|&(member, value)| if member.is_empty() { value.to_vec() } else { [member, b"=", value].concat() })
        .collect();
    format_values(&values)
}

/// Formats a single value directly and multiple values as a JSON array.
fn format_values<T: AsRef<[u8]>>(values: &[T]) -> Option<String> {
    match values {
        [] => None,
        [value] => Some(escape_bytes(value.as_ref())),
        values => {
            let mut list = vec![b'['];
            for (index, value) in values.iter().enumerate() {
                if index > 0 {
                    list.push(b',');
                }
                write_string(&escape_bytes(value.as_ref()), &mut list);
            }
            list.push(b']');
            Some(String::from_utf8(list).expect("escaping preserves UTF-8"))
        }
    }
}

fn diff_media_types(media_types: [&MediaType<'_>; 2], diffs: &mut Vec<Difference>) {
    if media_types[0] != media_types[1] {
        let values = media_types.map(|media_type| match media_type {
            MediaType::Absent => None,
            MediaType::Single(essence) => Some(escape_bytes(essence)),
            MediaType::Repeated(lines) => format_values(lines),
        });
        diffs.push(Difference { part: "media_type", name: String::new(), values });
    }
}

fn diff_headers(left: &CanonicalRequest<'_>, right: &CanonicalRequest<'_>, diffs: &mut Vec<Difference>) {
    for (name, _) in left.headers.iter().chain(&right.headers) {
        let lines = [left, right].map(|request| {
            let header = request.headers.iter().find(|(candidate, _)| candidate == name);
            header.map_or(&[][..], |(_, lines)| lines)
        });
        diff_header(name.as_str(), lines, diffs);
    }
}

/// Compares the lines before formatting them, because different lines can be formatted alike.
fn diff_header(name: &str, lines: [&[&[u8]]; 2], diffs: &mut Vec<Difference>) {
    let difference = Difference { part: "header", name: name.to_owned(), values: lines.map(format_values) };
    if lines[0] != lines[1] && !diffs.contains(&difference) {
        diffs.push(difference);
    }
}

fn diff_contents(left: &Content<'_>, right: &Content<'_>, diffs: &mut Vec<Difference>) {
    match (left, right) {
        (Content::Json(left), Content::Json(right)) => {
            for (pointer, values) in diff_json(left, right) {
                diffs.push(Difference { part: "json", name: pointer, values });
            }
        }
        (Content::Form(left), Content::Form(right)) => diff_pairs("form", left, right, diffs),
        (Content::Multipart(left), Content::Multipart(right)) => diff_parts(left, right, diffs),
        (Content::Raw(left), Content::Raw(right)) => {
            diff_header("content-encoding", [&left.codings, &right.codings], diffs);
            diff_header("content-type", [left.content_type.as_slice(), right.content_type.as_slice()], diffs);
            if let Some((position, values)) = diff_bytes(left.bytes, right.bytes) {
                diffs.push(Difference { part: "body", name: position, values });
            }
        }
        (left, right) => {
            let values = [left, right].map(|content| Some(content.kind().to_owned()));
            diffs.push(Difference { part: "body", name: String::new(), values });
        }
    }
}

fn diff_parts(left: &[Part<'_>], right: &[Part<'_>], diffs: &mut Vec<Difference>) {
    for index in 0..left.len().max(right.len()) {
        let number = index + 1;
        let mut push = |name: String, values| diffs.push(Difference { part: "multipart", name, values });
        let (Some(left_part), Some(right_part)) = (left.get(index), right.get(index)) else {
            let values = [left.get(index), right.get(index)].map(|part| part.map(|part| escape_bytes(part.name)));
            push(format!("part {number}"), values);
            continue;
        };
        let mut fields: BTreeMap<String, [Option<&[u8]>; 2]> = BTreeMap::new();
        for (side, part) in [left_part, right_part].into_iter().enumerate() {
            fields.entry("name".to_owned()).or_default()[side] = Some(part.name);
            fields.entry("media type".to_owned()).or_default()[side] = part.media_type.as_deref();
            for (name, value) in &part.parameters {
                fields.entry(escape_bytes(name)).or_default()[side] = Some(value);
            }
        }
        for (field, values) in fields.into_iter().filter(|(_, values)| values[0] != values[1]) {
            push(format!("part {number} {field}"), values.map(|value| value.map(escape_bytes)));
        }
        if let Some((position, values)) = diff_bytes(left_part.content, right_part.content) {
            push(format!("part {number} content from {position}"), values);
        }
    }
}

/// Returns the offset of the first differing byte and an excerpt of each input.
fn diff_bytes(left: &[u8], right: &[u8]) -> Option<(String, [Option<String>; 2])> {
    if left == right {
        return None;
    }
    let offset = left.iter().zip(right).position(|(left, right)| left != right).unwrap_or(left.len().min(right.len()));
    let excerpt = |bytes: &[u8]| Some(format_content(&bytes[offset..bytes.len().min(offset + EXCERPT_LEN)]));
    Some((format!("byte {offset}"), [excerpt(left), excerpt(right)]))
}
