//! Compares two canonical JSON documents and reports differences by JSON pointer.

use std::collections::BTreeMap;

use super::Document;
use crate::fingerprint::pointer::escape;

/// A JSON pointer and each document's canonical value there. Array indexes do not count ignored items.
pub(in crate::fingerprint) type JsonDifference = (String, [Option<String>; 2]);

/// Returns the differences in document order. Empty if and only if the canonical forms are equal.
pub(in crate::fingerprint) fn diff_json(left: &Document, right: &Document) -> Vec<JsonDifference> {
    let mut differ = Differ::default();
    let [left, right] = [left, right].map(|document| parse_value(&mut document.as_str()));
    differ.diff_values([Some(&left), Some(&right)]);
    differ.diffs
}

/// A value in a canonical document. The parser below relies on that form, which is always valid and
/// has no whitespace.
struct Value<'a> {
    canonical: &'a str,
    kind: Kind<'a>,
}

enum Kind<'a> {
    Scalar,
    Array(Vec<Value<'a>>),
    /// Members in order, with unescaped names.
    Object(Vec<(String, Value<'a>)>),
}

fn parse_value<'a>(rest: &mut &'a str) -> Value<'a> {
    let input = *rest;
    let kind = match input.as_bytes().first() {
        Some(b'[') => Kind::Array(parse_list(rest, parse_value)),
        Some(b'{') => Kind::Object(parse_list(rest, |rest| {
            let name = parse_string(rest);
            *rest = &rest[1..]; // the colon
            (name, parse_value(rest))
        })),
        Some(b'"') => {
            parse_string(rest);
            Kind::Scalar
        }
        _ => {
            *rest = &input[input.find([',', ']', '}']).unwrap_or(input.len())..];
            Kind::Scalar
        }
    };
    Value { canonical: &input[..input.len() - rest.len()], kind }
}

/// Parses the comma-separated items of an array or object.
fn parse_list<'a, T>(rest: &mut &'a str, item: impl Fn(&mut &'a str) -> T) -> Vec<T> {
    let mut items = Vec::new();
    *rest = &rest[1..];
    while !rest.starts_with([']', '}']) {
        items.push(item(rest));
        *rest = rest.strip_prefix(',').unwrap_or(rest);
    }
    *rest = &rest[1..];
    items
}

/// Parses and unescapes a string.
fn parse_string(rest: &mut &str) -> String {
    let mut text = String::new();
    let mut characters = rest[1..].chars();
    loop {
        match characters.next().expect("canonical strings are terminated") {
            '"' => break,
            '\\' => text.push(match characters.next() {
                Some('u') => {
                    let code = &characters.as_str()[..4];
                    characters = characters.as_str()[4..].chars();
                    u32::from_str_radix(code, 16).ok().and_then(char::from_u32).expect("canonical escapes are valid")
                }
                escaped => escaped.expect("canonical strings are terminated"),
            }),
            character => text.push(character),
        }
    }
    *rest = characters.as_str();
    text
}

#[derive(Default)]
struct Differ {
    path: String,
    diffs: Vec<JsonDifference>,
}

impl Differ {
    fn diff_values(&mut self, values: [Option<&Value<'_>>; 2]) {
        match values.map(|value| value.map(|value| &value.kind)) {
            [Some(Kind::Object(left)), Some(Kind::Object(right))] => self.diff_members(left, right),
            [Some(Kind::Array(left)), Some(Kind::Array(right))] => {
                for index in 0..left.len().max(right.len()) {
                    self.diff_child(&index.to_string(), [left.get(index), right.get(index)]);
                }
            }
            _ => {
                let texts = values.map(|value| value.map(|value| value.canonical.to_owned()));
                if texts[0] != texts[1] {
                    self.diffs.push((self.path.clone(), texts));
                }
            }
        }
    }

    /// Compares the members of two objects in the order of their names.
    fn diff_members(&mut self, left: &[(String, Value<'_>)], right: &[(String, Value<'_>)]) {
        let mut by_name: BTreeMap<&str, [Option<&Value<'_>>; 2]> = BTreeMap::new();
        for (name, value) in left {
            by_name.entry(name).or_default()[0] = Some(value);
        }
        for (name, value) in right {
            by_name.entry(name).or_default()[1] = Some(value);
        }
        for (name, values) in by_name {
            self.diff_child(&escape(name), values);
        }
    }

    fn diff_child(&mut self, name: &str, values: [Option<&Value<'_>>; 2]) {
        let length = self.path.len();
        self.path.push('/');
        self.path.push_str(name);
        self.diff_values(values);
        self.path.truncate(length);
    }
}
