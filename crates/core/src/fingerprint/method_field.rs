//! Finds the `_method` field, with which frameworks let a body replace the method of its request.
//!
//! Their parsers accept more than ours do. If ours reject a body, its bytes are searched instead.

use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use memchr::memmem;
use percent_encoding::percent_decode;

use super::field::read_json;
use super::media_type::MediaType;
use super::multipart;
use super::pairs::Pairs;
use super::request::RequestParts;
use crate::KeyError;

impl RequestParts<'_> {
    /// Returns whether a framework might find a `_method` field in the body.
    pub fn may_have_method_field(&self) -> bool {
        let mentions = |name, words: &[&str]| {
            self.headers.get_all(name).iter().any(|value| contains_any(&value.as_bytes().to_ascii_lowercase(), words))
        };
        if self.body.decoded().is_none() && mentions(CONTENT_ENCODING, &["gzip", "deflate", "br", "zstd"]) {
            return true;
        }
        // These character sets, or a backslash in their name, would hide the field from the searches below.
        if mentions(CONTENT_TYPE, &["json", "form-"]) && mentions(CONTENT_TYPE, &["utf-7", "utf-16", "utf-32", "\\"]) {
            return true;
        }
        let body = self.body.decoded().unwrap_or(self.body.raw());
        let in_form = match MediaType::from_headers(self.headers) {
            MediaType::Repeated(_) => true,
            form if form.is("application/x-www-form-urlencoded") => {
                Pairs::parse(body).iter().any(|(name, _)| is_method(name))
            }
            form if form.is_multipart() => match multipart::parse(self.headers[CONTENT_TYPE].as_bytes(), body) {
                Some(parts) => parts.iter().any(|part| is_method(part.name)),
                None => body.split(|byte| *byte == b';').any(is_method_parameter),
            },
            _ => false,
        };
        in_form || self.may_have_method_member(body)
    }

    fn may_have_method_member(&self, body: &[u8]) -> bool {
        match read_json(self, body, &"/_method".parse().expect("valid pointer")) {
            Ok(value) => value.is_some(),
            Err(KeyError::UnreadableBody) => contains_any(body, &["\"_method\"", r"\u005", r"\u006", r"\u007", "\0"]),
            Err(_) => true,
        }
    }
}

/// Parsers skip a byte order mark, and read `[_method]`, `_method[]` and `.method` as `_method`.
fn is_method(name: &[u8]) -> bool {
    let start = name.iter().position(u8::is_ascii_alphanumeric).filter(|start| *start > 0);
    let rest = start.and_then(|start| name[start..].strip_prefix(b"method"));
    rest.is_some_and(|rest| !rest.first().is_some_and(|next| next.is_ascii_alphanumeric() || *next == b'_'))
}

/// Returns whether `text` starts with a parameter such as `name="_method"` or `name*=UTF-8''%5Fmethod`.
fn is_method_parameter(text: &[u8]) -> bool {
    let Some(equals) = memchr::memchr(b'=', text) else { return false };
    let name = text[..equals].trim_ascii().to_ascii_lowercase();
    let mut value = text[equals + 1..].trim_ascii_start();
    if name == b"name*" {
        value = value.splitn(3, |byte| *byte == b'\'').last().unwrap_or(value);
    } else if name != b"name" {
        // A name that is split over several parameters (RFC 2231) could be anything.
        return name.starts_with(b"name*");
    }
    let value = percent_decode(value.strip_prefix(b"\"").unwrap_or(value));
    is_method(&value.filter(|byte| *byte != b'\\').take(64).collect::<Vec<_>>())
}

fn contains_any(text: &[u8], words: &[&str]) -> bool {
    words.iter().any(|word| memmem::find(text, word.as_bytes()).is_some())
}
