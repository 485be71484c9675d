//! A strict parser for response heads. Ambiguous framing is an error.

use std::io;

pub(super) struct Head {
    pub(super) status: u16,
    pub(super) headers: Vec<(String, String)>,
}

/// How a body is delimited.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Framing {
    Length(usize),
    Chunked,
    Close,
}

impl Head {
    /// Reads a head that ends with an empty line.
    pub(super) fn parse(bytes: &[u8]) -> io::Result<Self> {
        let mut lines = bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| *line != b"\r\n");
        let status_line = lines.next().ok_or_else(|| invalid("no status line"))?;
        let status = status_line.strip_prefix(b"HTTP/1.1 ").and_then(|rest| rest.get(..3));
        let status = status.and_then(|digits| std::str::from_utf8(digits).ok()).and_then(|digits| digits.parse().ok());
        let status = status.ok_or_else(|| invalid("no HTTP/1.1 status line"))?;
        Ok(Self { status, headers: lines.map(parse_header).collect::<io::Result<_>>()? })
    }
}

impl Framing {
    /// Determines the framing of a response to any method except HEAD.
    pub(super) fn detect(status: u16, headers: &[(String, String)]) -> io::Result<Self> {
        let values = |name: &str| -> Vec<&str> {
            let matching = headers.iter().filter(|(other, _)| other.eq_ignore_ascii_case(name));
            matching.map(|(_, value)| value.as_str()).collect()
        };
        if status < 200 || status == 204 || status == 304 {
            return Ok(Self::Length(0));
        }
        match (values("content-length")[..].as_ref(), values("transfer-encoding")[..].as_ref()) {
            ([], []) => Ok(Self::Close),
            ([length], []) => length.parse().map(Self::Length).map_err(|_| invalid("invalid Content-Length")),
            ([], [coding]) if coding.eq_ignore_ascii_case("chunked") => Ok(Self::Chunked),
            _ => Err(invalid("conflicting framing headers")),
        }
    }
}

/// Parses `NAME: VALUE` followed by CRLF. Invalid UTF-8 is replaced.
pub(super) fn parse_header(line: &[u8]) -> io::Result<(String, String)> {
    let text = String::from_utf8_lossy(line);
    let content = text.strip_suffix("\r\n").ok_or_else(|| invalid("header line does not end with CRLF"))?;
    let (name, value) = content.split_once(':').ok_or_else(|| invalid("header line has no colon"))?;
    Ok((name.to_owned(), value.trim().to_owned()))
}

/// Parses a chunk size line, ignoring extensions.
pub(super) fn chunk_length(line: &[u8]) -> io::Result<usize> {
    let text = String::from_utf8_lossy(line);
    let digits = text.trim_end().split(';').next().unwrap_or_default();
    usize::from_str_radix(digits, 16).map_err(|_| invalid("invalid chunk size"))
}

pub(super) fn invalid(message: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message)
}
