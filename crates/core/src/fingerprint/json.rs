//! Canonical JSON (protocol rules F3, F4 and F7).
//!
//! Two bodies have the same canonical form if and only if their values are equal, apart from
//! ignored pointers. The form is JSON with no whitespace, sorted members, uniform string escapes
//! and exact decimal numbers, which makes it both unambiguous and readable.
//!
//! A custom parser is needed because general-purpose parsers round numbers and accept duplicate
//! names or lone surrogates.

mod decimal;
pub(super) mod difference;
pub(super) mod lookup;
#[cfg(test)]
mod tests;

use std::ops::Range;

use super::pointer::{Pointer, PointerCursor};
use crate::json_text::write_string;

/// Maximum nesting of arrays and objects. Also limits the parser's recursion.
const MAX_DEPTH: usize = 128;

/// Enough bytes for the member names of the open objects in a typical body.
const SCRATCH_CAPACITY: usize = 128;

/// A JSON body in canonical form.
///
/// The form is written during parsing. An intermediate tree would be many times larger than a body
/// made of small values.
#[derive(Debug)]
pub(super) struct Document {
    canonical: String,
}

impl Document {
    /// Parses a body, omitting the values at the `ignore` pointers, which must be sorted.
    ///
    /// Returns `None` for invalid JSON or UTF-8, a duplicate member name, a lone surrogate,
    /// excessive nesting, or an exponent that does not fit in 64 bits. Ignored values are checked
    /// only for syntax and depth.
    ///
    /// Runs in linear time, plus sorting and one extra copy for each nesting level with unsorted members.
    pub(super) fn parse(body: &[u8], ignore: &[Pointer]) -> Option<Self> {
        Parser::new(std::str::from_utf8(body).ok()?).document(ignore)
    }

    pub(super) fn as_str(&self) -> &str {
        &self.canonical
    }
}

/// A member of an open object. It ends where the next member starts.
#[derive(Clone, Copy)]
struct Member {
    /// Offset of the unescaped name in `Parser::scratch`.
    name: usize,
    /// Offset of the member in `Parser::output`.
    start: usize,
}

/// A single-pass parser. Methods return `None` if the input has no canonical form.
struct Parser<'a> {
    input: &'a str,
    pos: usize,
    /// The unescaped member names of all open objects, followed by the current string or number.
    scratch: String,
    /// The members parsed so far in all open objects, innermost last.
    members: Vec<Member>,
    /// The canonical form of the input parsed so far.
    output: Vec<u8>,
    /// Set inside an ignored value, where only syntax and depth are checked.
    ignoring: bool,
}

impl<'a> Parser<'a> {
    fn new(input: &'a str) -> Self {
        let scratch = String::with_capacity(input.len().min(SCRATCH_CAPACITY));
        let output = Vec::with_capacity(input.len());
        Self { input, pos: 0, scratch, members: Vec::new(), output, ignoring: false }
    }

    fn document(mut self, ignore: &[Pointer]) -> Option<Document> {
        self.value(0, PointerCursor::root(ignore))?;
        self.skip_whitespace();
        let canonical = String::from_utf8(self.output).expect("canonical JSON is UTF-8");
        (self.pos == self.input.len()).then_some(Document { canonical })
    }

    fn write_string(&mut self, range: Range<usize>) {
        write_string(&self.scratch[range], &mut self.output);
    }

    /// Parses a value after optional whitespace. `depth` counts the enclosing arrays and objects,
    /// and `cursor` tracks the ignored pointers inside the value.
    fn value(&mut self, depth: usize, cursor: PointerCursor<'_>) -> Option<()> {
        self.skip_whitespace();
        match self.peek()? {
            b'{' if depth < MAX_DEPTH => self.object(depth + 1, cursor),
            b'[' if depth < MAX_DEPTH => self.array(depth + 1, cursor),
            b'"' => {
                let string = self.string()?;
                self.write_string(string.clone());
                self.scratch.truncate(string.start);
                Some(())
            }
            b't' => self.literal("true"),
            b'f' => self.literal("false"),
            b'n' => self.literal("null"),
            _ => self.number(),
        }
    }

    /// Parses a value and discards its output.
    fn ignore_value(&mut self, depth: usize) -> Option<()> {
        let start = self.output.len();
        let was_ignoring = std::mem::replace(&mut self.ignoring, true);
        self.value(depth, PointerCursor::root(&[]))?;
        self.ignoring = was_ignoring;
        self.output.truncate(start);
        Some(())
    }

    fn object(&mut self, depth: usize, cursor: PointerCursor<'_>) -> Option<()> {
        let scratch_start = self.scratch.len();
        let first_member = self.members.len();
        self.pos += 1;
        self.output.push(b'{');
        self.skip_whitespace();
        if !self.consume(b'}') {
            loop {
                self.member(depth, cursor, first_member)?;
                self.skip_whitespace();
                if !self.consume(b',') {
                    break;
                }
            }
            self.expect(b'}')?;
        }
        if !self.ignoring {
            self.sort_members(first_member)?;
        }
        self.members.truncate(first_member);
        self.scratch.truncate(scratch_start);
        self.output.push(b'}');
        Some(())
    }

    /// Parses the next member of the object whose members start at index `first`.
    fn member(&mut self, depth: usize, cursor: PointerCursor<'_>, first: usize) -> Option<()> {
        self.skip_whitespace();
        let name = self.string()?;
        self.skip_whitespace();
        self.expect(b':')?;
        let cursor = cursor.child(&self.scratch[name.clone()]);
        if cursor.is_match() {
            self.scratch.truncate(name.start);
            return self.ignore_value(depth);
        }
        if self.members.len() > first {
            self.output.push(b',');
        }
        self.members.push(Member { name: name.start, start: self.output.len() });
        self.write_string(name);
        self.output.push(b':');
        self.value(depth, cursor)
    }

    /// Sorts the members from index `first` onward by name. Returns `None` on a duplicate name.
    fn sort_members(&mut self, first: usize) -> Option<()> {
        let members = &self.members[first..];
        let name = |index: usize| {
            let end = members.get(index + 1).map_or(self.scratch.len(), |next| next.name);
            &self.scratch[members[index].name..end]
        };
        let is_sorted = (1..members.len()).all(|index| name(index - 1) < name(index));
        if is_sorted {
            return Some(());
        }
        let mut order: Vec<_> = (0..members.len()).collect();
        order.sort_by(|a, b| name(*a).cmp(name(*b)));
        if order.windows(2).any(|pair| name(pair[0]) == name(pair[1])) {
            return None;
        }
        // Append the members in sorted order, then remove the originals.
        let (start, end) = (members.first()?.start, self.output.len());
        for index in order {
            if self.output.len() > end {
                self.output.push(b',');
            }
            let member_end = members.get(index + 1).map_or(end, |next| next.start - 1);
            self.output.extend_from_within(members[index].start..member_end);
        }
        self.output.drain(start..end);
        Some(())
    }

    fn array(&mut self, depth: usize, cursor: PointerCursor<'_>) -> Option<()> {
        let mut index = 0usize;
        let mut is_first = true;
        self.pos += 1;
        self.output.push(b'[');
        self.skip_whitespace();
        if !self.consume(b']') {
            loop {
                let cursor = if cursor.is_empty() { cursor } else { cursor.child(&index.to_string()) };
                if cursor.is_match() {
                    self.ignore_value(depth)?;
                } else {
                    if !is_first {
                        self.output.push(b',');
                    }
                    is_first = false;
                    self.value(depth, cursor)?;
                }
                index += 1;
                self.skip_whitespace();
                if !self.consume(b',') {
                    break;
                }
            }
            self.expect(b']')?;
        }
        self.output.push(b']');
        Some(())
    }

    fn literal(&mut self, literal: &str) -> Option<()> {
        if !self.rest().starts_with(literal) {
            return None;
        }
        self.pos += literal.len();
        self.output.extend_from_slice(literal.as_bytes());
        Some(())
    }

    fn number(&mut self) -> Option<()> {
        let negative = self.consume(b'-');
        let integer = self.digits()?;
        if integer.len() > 1 && integer.starts_with('0') {
            return None;
        }
        let fraction = if self.consume(b'.') { self.digits()? } else { "" };
        let exponent = if self.consume(b'e') || self.consume(b'E') { self.exponent()? } else { 0 };
        let start = self.scratch.len();
        let written = decimal::write(negative, integer, fraction, exponent, &mut self.scratch);
        // An exponent that overflows is accepted inside an ignored value. Failing there would hash the
        // whole body as raw bytes, and the ignored value would then affect the fingerprint.
        if written.is_none() && !self.ignoring {
            return None;
        }
        self.output.extend_from_slice(&self.scratch.as_bytes()[start..]);
        self.scratch.truncate(start);
        Some(())
    }

    fn exponent(&mut self) -> Option<i64> {
        let start = self.pos;
        if !self.consume(b'+') {
            self.consume(b'-');
        }
        self.digits()?;
        match self.input[start..self.pos].parse() {
            Ok(exponent) => Some(exponent),
            // The exponent overflows, which does not matter if the number is discarded.
            Err(_) if self.ignoring => Some(0),
            Err(_) => None,
        }
    }

    /// Parses one or more digits.
    fn digits(&mut self) -> Option<&'a str> {
        let rest = self.rest();
        let length = rest.bytes().position(|byte| !byte.is_ascii_digit()).unwrap_or(rest.len());
        self.pos += length;
        (length > 0).then(|| &rest[..length])
    }

    /// Unescapes a string into `scratch` and returns its range.
    fn string(&mut self) -> Option<Range<usize>> {
        self.expect(b'"')?;
        let start = self.scratch.len();
        loop {
            let rest = self.rest();
            let unescaped_len = rest.bytes().position(|byte| matches!(byte, b'"' | b'\\' | 0x00..=0x1f))?;
            self.scratch.push_str(&rest[..unescaped_len]);
            self.pos += unescaped_len;
            if self.consume(b'"') {
                return Some(start..self.scratch.len());
            }
            self.expect(b'\\')?;
            let character = self.escape()?;
            self.scratch.push(character);
        }
    }

    /// Parses the escape sequence after a backslash.
    fn escape(&mut self) -> Option<char> {
        let kind = self.peek()?;
        self.pos += 1;
        Some(match kind {
            b'"' | b'\\' | b'/' => char::from(kind),
            b'b' => '\u{8}',
            b'f' => '\u{c}',
            b'n' => '\n',
            b'r' => '\r',
            b't' => '\t',
            b'u' => return self.unicode_escape(),
            _ => return None,
        })
    }

    /// Parses the digits after `\u`, including the second escape of a surrogate pair.
    fn unicode_escape(&mut self) -> Option<char> {
        let first = self.code_unit()?;
        if self.ignoring {
            return Some(char::from_u32(first).unwrap_or(char::REPLACEMENT_CHARACTER));
        }
        // UTF-16 encodes a character above U+FFFF as a high surrogate (D800 to DBFF) followed by a low
        // one (DC00 to DFFF), with ten bits in each. `from_u32` rejects a low surrogate on its own.
        if !(0xd800..0xdc00).contains(&first) {
            return char::from_u32(first);
        }
        self.expect(b'\\')?;
        self.expect(b'u')?;
        let second = self.code_unit()?;
        if !(0xdc00..0xe000).contains(&second) {
            return None;
        }
        char::from_u32(0x1_0000 + ((first - 0xd800) << 10) + (second - 0xdc00))
    }

    /// Parses four hex digits.
    fn code_unit(&mut self) -> Option<u32> {
        let digits = self.input.get(self.pos..self.pos + 4)?;
        self.pos += 4;
        digits.chars().try_fold(0, |unit, digit| Some(unit << 4 | digit.to_digit(16)?))
    }

    fn skip_whitespace(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.pos += 1;
        }
    }

    fn rest(&self) -> &'a str {
        &self.input[self.pos..]
    }

    fn peek(&self) -> Option<u8> {
        self.input.as_bytes().get(self.pos).copied()
    }

    /// Reads `byte` if it comes next.
    fn consume(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == Some(byte);
        if is_next {
            self.pos += 1;
        }
        is_next
    }

    fn expect(&mut self, byte: u8) -> Option<()> {
        self.consume(byte).then_some(())
    }
}
