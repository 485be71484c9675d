//! Console I/O for commands: data on stdout, messages on stderr, confirmations from stdin.

use std::io::{BufRead, ErrorKind, Write};

use serde::Serialize;
use unicode_width::UnicodeWidthStr as _;

use crate::error::Error;

/// A command's standard streams and output format.
pub(crate) struct Console<'a> {
    /// Receives data only.
    pub(crate) stdout: &'a mut dyn Write,
    /// Receives messages and prompts.
    pub(crate) stderr: &'a mut dyn Write,
    /// `None` unless stdin is a terminal.
    pub(crate) stdin: Option<&'a mut dyn BufRead>,
    /// Whether data is printed as JSON.
    pub(crate) json: bool,
}

impl Console<'_> {
    /// Writes data to stdout. Returns `false` if the pipe is closed (`| head`), which is not an error.
    pub(crate) fn print(&mut self, data: &str) -> Result<bool, Error> {
        match self.stdout.write_all(data.as_bytes()).and_then(|()| self.stdout.flush()) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
            Err(error) => Err(Error::failed(format_args!("cannot write to stdout: {error}"))),
        }
    }

    /// Writes one line of JSON.
    pub(crate) fn print_json<T: Serialize>(&mut self, value: &T) -> Result<bool, Error> {
        self.print(&(to_json(value)? + "\n"))
    }

    /// Writes a line to stderr. Write errors are ignored so that the command can continue.
    pub(crate) fn note(&mut self, line: &str) {
        let _ = writeln!(self.stderr, "{line}");
    }

    /// Asks a yes/no question that defaults to no. Without a terminal this is a usage error:
    /// scripts must pass `--yes`.
    pub(crate) fn confirm(&mut self, question: &str) -> Result<bool, Error> {
        let Some(stdin) = self.stdin.as_mut() else {
            return Err(Error::usage(format_args!(
                "{question} Cannot prompt without a terminal; pass --yes or --dry-run."
            )));
        };
        let _ = write!(self.stderr, "{question} [y/N] ");
        let _ = self.stderr.flush();
        let mut reply = String::new();
        stdin.read_line(&mut reply).map_err(|error| Error::failed(format_args!("cannot read from stdin: {error}")))?;
        Ok(matches!(reply.trim().to_ascii_lowercase().as_str(), "y" | "yes"))
    }
}

/// Encodes a value as JSON, with JSON's own escapes for the characters that [`escape`] replaces. JSON allows most of
/// them in a string, but a terminal would act on them.
pub(crate) fn to_json<T: Serialize>(value: &T) -> Result<String, Error> {
    let json = serde_json::to_string(value).map_err(Error::failed)?;
    Ok(escape_where(&json, needs_escape, |character| {
        character.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")).collect::<Vec<_>>().concat()
    }))
}

/// Substitutes `\u{…}` for characters that could move the cursor, change colors or reorder text. Use
/// it for all client input, such as scopes, paths and bodies.
pub(crate) fn escape(text: &str) -> String {
    escape_where(text, needs_escape, char::escape_unicode)
}

/// Formats and escapes a value for a table, or returns a dash if there is none.
pub(crate) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| escape(&value.to_string()))
}

/// Like [`escape`], but preserves newlines and tabs.
pub(crate) fn escape_lines(text: &str) -> String {
    escape_where(text, |character| needs_escape(character) && !matches!(character, '\n' | '\t'), char::escape_unicode)
}

fn escape_where<T: ToString>(text: &str, should_escape: impl Fn(char) -> bool, encode: impl Fn(char) -> T) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if should_escape(character) {
            escaped.push_str(&encode(character).to_string());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Matches control characters and invisible formatting characters, such as joiners and
/// bidirectional overrides.
fn needs_escape(character: char) -> bool {
    let is_format_char = matches!(character,
        '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}');
    character.is_control() || is_format_char
}

/// Formats rows as aligned columns. The last column is not padded.
pub(crate) fn table<const N: usize>(rows: &[[String; N]]) -> String {
    let widths: [_; N] = std::array::from_fn(|column| rows.iter().map(|row| row[column].width()).max().unwrap_or(0));
    let mut text = String::new();
    for row in rows {
        let cells = row.iter().zip(widths).map(|(cell, width)| cell.clone() + &" ".repeat(width - cell.width()));
        text.push_str(cells.collect::<Vec<_>>().join("  ").trim_end());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    #[test]
    fn table_aligns_wide_and_combining_characters() {
        let rows = ["注文", "e\u{301}", "order"].map(|scope| [scope.to_owned(), "201".to_owned()]);
        assert_eq!(super::table(&rows), "注文   201\ne\u{301}      201\norder  201\n");
    }
}
