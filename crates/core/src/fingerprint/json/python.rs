//! Reproduces Python's `json.loads` followed by `json.dumps(…, sort_keys=True)`, which legacy
//! fingerprints are based on.
//!
//! Integers keep every digit. Numbers with a fraction or exponent become doubles and are formatted
//! like `repr`. The last duplicate member wins. Python's extensions to JSON (`NaN`, lone
//! surrogates) are not supported.
//!
//! A legacy fingerprint is a request hash imported from an application's own table (see
//! `../legacy.rs`).

use std::io::Write;

use super::Parser;

/// Formatting options of `json.dumps`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::fingerprint) struct Style {
    /// `separators=(",", ":")`. Otherwise a space follows each separator.
    pub(in crate::fingerprint) compact: bool,
    /// `ensure_ascii`, which is Python's default.
    pub(in crate::fingerprint) ascii: bool,
}

impl Style {
    pub(in crate::fingerprint) const fn comma(self) -> &'static str {
        if self.compact { "," } else { ", " }
    }

    pub(in crate::fingerprint) const fn colon(self) -> &'static str {
        if self.compact { ":" } else { ": " }
    }
}

/// Reformats a body as Python would. Returns `None` if it is not JSON.
pub(in crate::fingerprint) fn dumps(body: &[u8], style: Style) -> Option<String> {
    let text = std::str::from_utf8(body).ok()?;
    let document = Parser::new(text, Some(style)).document(&[])?;
    Some(document.canonical)
}

/// Appends a string, escaped as by `json.dumps`.
pub(in crate::fingerprint) fn write_string(text: &str, ascii: bool, out: &mut Vec<u8>) {
    out.push(b'"');
    for character in text.chars() {
        match character {
            '"' => out.extend_from_slice(b"\\\""),
            '\\' => out.extend_from_slice(b"\\\\"),
            '\n' => out.extend_from_slice(b"\\n"),
            '\r' => out.extend_from_slice(b"\\r"),
            '\t' => out.extend_from_slice(b"\\t"),
            '\u{8}' => out.extend_from_slice(b"\\b"),
            '\u{c}' => out.extend_from_slice(b"\\f"),
            ' '..='~' => write_literal(character, out),
            '\0'..='\u{1f}' => write_escaped(character, out),
            _ if ascii => write_escaped(character, out),
            _ => write_literal(character, out),
        }
    }
    out.push(b'"');
}

fn write_literal(character: char, out: &mut Vec<u8>) {
    out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
}

/// Writes one `\uXXXX` escape for each UTF-16 code unit.
fn write_escaped(character: char, out: &mut Vec<u8>) {
    for unit in character.encode_utf16(&mut [0; 2]) {
        let _ = write!(out, "\\u{unit:04x}");
    }
}

/// Appends a valid JSON number in Python's format.
pub(super) fn write_number(number: &str, out: &mut Vec<u8>) -> Option<()> {
    if number.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-') {
        out.extend_from_slice(if number == "-0" { "0" } else { number }.as_bytes());
        return Some(());
    }
    let value: f64 = number.parse().ok()?;
    if value.is_infinite() {
        out.extend_from_slice(if value > 0.0 { b"Infinity" } else { b"-Infinity" });
        return Some(());
    }
    // Rust and `repr` both print the shortest digits that round-trip, so only the notation needs
    // adapting. `repr` uses plain notation for exponents from -4 to 15, and otherwise a signed exponent
    // of at least two digits.
    let shortest = format!("{value:e}");
    let (mantissa, exponent) = shortest.split_once('e')?;
    let exponent: i32 = exponent.parse().ok()?;
    if (-4..16).contains(&exponent) {
        let plain = format!("{value}");
        out.extend_from_slice(plain.as_bytes());
        if !plain.contains('.') {
            out.extend_from_slice(b".0");
        }
    } else {
        let sign = if exponent < 0 { '-' } else { '+' };
        let _ = write!(out, "{mantissa}e{sign}{:02}", exponent.unsigned_abs());
    }
    Some(())
}
