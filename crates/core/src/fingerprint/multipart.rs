//! Parses `multipart/form-data` into ordered parts, discarding the boundary (protocol rule F5).
//!
//! Parsing is strict (RFC 2046 as restricted by RFC 7578). An ambiguous body is fingerprinted as
//! raw bytes, so that two forms that an upstream might read differently never match. Quoted names
//! are not unescaped, because browsers and the RFC disagree on the meaning of a backslash.

use memchr::memmem;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Part<'a> {
    pub(super) name: &'a [u8],
    /// The other `Content-Disposition` parameters. Their order matters: clients send `filename*`
    /// next to `filename` although RFC 7578 forbids it, and parsers disagree on whether the first
    /// or last one wins.
    pub(super) parameters: Vec<Parameter<'a>>,
    /// In lower case, without parameters.
    pub(super) media_type: Option<Vec<u8>>,
    pub(super) content: &'a [u8],
}

/// Parses a body in linear time. Returns `None` unless it strictly conforms to the RFCs.
pub(super) fn parse<'a>(content_type: &[u8], body: &'a [u8]) -> Option<Vec<Part<'a>>> {
    let delimiter = [b"--", parse_boundary(content_type)?].concat();
    // The body must start with the delimiter. Preambles are not accepted.
    let input = body.strip_prefix(delimiter.as_slice())?;
    let mut delimiters = memmem::find_iter(input, &delimiter);
    let mut rest = input;
    let mut parts = Vec::new();
    loop {
        if let Some(end) = rest.strip_prefix(b"--") {
            return (end.is_empty() || end == b"\r\n").then_some(parts);
        }
        let start = input.len() - rest.strip_prefix(b"\r\n")?.len();
        // Some parsers end a part at a delimiter even in the middle of a line, and others treat that as
        // content. Such a body is ambiguous, so give up unless every delimiter follows a CRLF.
        let end = delimiters.next()?;
        let part = input.get(start..end)?.strip_suffix(b"\r\n")?;
        parts.push(parse_part(part)?);
        rest = &input[end + delimiter.len()..];
    }
}

fn parse_boundary(content_type: &[u8]) -> Option<&[u8]> {
    let start = content_type.iter().position(|byte| *byte == b';')?;
    let parameters = parse_parameters(&content_type[start..])?;
    // Some parsers prefer the RFC 2231 forms `boundary*` and `boundary*0` to `boundary`, and would
    // split the body into different parts.
    if parameters.iter().any(|(name, _)| name.contains(&b'*')) {
        return None;
    }
    let boundary = find(&parameters, b"boundary")?;
    // RFC 2046, section 5.1.1, defines the characters and length of a boundary.
    let allowed = |byte: &u8| byte.is_ascii_alphanumeric() || b"'()+_,-./:=? ".contains(byte);
    let is_valid = boundary.iter().all(allowed) && (1..=70).contains(&boundary.len()) && !boundary.ends_with(b" ");
    is_valid.then_some(boundary)
}

fn parse_part(part: &[u8]) -> Option<Part<'_>> {
    let (mut disposition, mut media_type, mut length) = (None, None, None);
    let mut rest = part;
    loop {
        let end = rest.windows(2).position(|pair| pair == b"\r\n")?;
        let line = &rest[..end];
        rest = &rest[end + 2..];
        if line.is_empty() {
            break;
        }
        let colon = line.iter().position(|byte| *byte == b':')?;
        let (name, value) = (line[..colon].to_ascii_lowercase(), &line[colon + 1..]);
        // Some parsers end the line or the headers at a bare line feed, so it makes the part ambiguous.
        // Check before trimming, which would hide a line feed at either end of the value.
        let is_valid_header =
            !name.is_empty() && name.iter().copied().all(is_token) && value.iter().copied().all(is_text);
        if !is_valid_header {
            return None;
        }
        let value = value.trim_ascii();
        match name.as_slice() {
            b"content-disposition" => set_once(&mut disposition, value)?,
            b"content-type" => set_once(&mut media_type, super::media_type::essence(value))?,
            b"content-length" => set_once(&mut length, value)?,
            // These headers are not hashed, so an encoded part would match a plain part with the same
            // bytes, although the upstream may read different content from them.
            b"content-transfer-encoding" if !is_identity_encoding(value) => return None,
            b"content-encoding" => return None,
            _ => {}
        }
    }
    // Neither a part's `Content-Length` nor the boundary of a nested multipart body is hashed, yet both
    // can change what the upstream reads: some parsers truncate the part at that length. Accepting such
    // parts could give two different forms the same fingerprint.
    let length_differs = length.is_some_and(|length| length != rest.len().to_string().as_bytes());
    let is_nested = media_type.as_ref().is_some_and(|essence: &Vec<u8>| essence.starts_with(b"multipart/"));
    if length_differs || is_nested {
        return None;
    }
    let mut parameters = disposition.and_then(disposition_parameters)?;
    // Some parsers prefer `name*` or `name*0` to `name`. A part that the route ignores by its `name`
    // could then reach the upstream as a field that matters.
    if parameters.iter().any(|(name, _)| name.contains(&b'*') && name != b"filename*") {
        return None;
    }
    let name_index = parameters.iter().position(|(name, _)| name == b"name")?;
    let (_, name) = parameters.remove(name_index);
    Some(Part { name, parameters, media_type, content: rest })
}

/// Returns `None` if `slot` was already set.
fn set_once<T>(slot: &mut Option<T>, value: T) -> Option<()> {
    slot.replace(value).is_none().then_some(())
}

fn is_identity_encoding(coding: &[u8]) -> bool {
    [&b"7bit"[..], b"8bit", b"binary"].iter().any(|plain| coding.eq_ignore_ascii_case(plain))
}

fn disposition_parameters(value: &[u8]) -> Option<Vec<Parameter<'_>>> {
    let end = value.iter().position(|byte| *byte == b';')?;
    let is_form_data = value[..end].trim_ascii().eq_ignore_ascii_case(b"form-data");
    if is_form_data { parse_parameters(&value[end..]) } else { None }
}

/// A name in lower case, and a value without its quotes.
pub(super) type Parameter<'a> = (Vec<u8>, &'a [u8]);

/// Maximum parameters per header, far more than real clients send.
const MAX_PARAMETERS: usize = 16;

/// Parses a sequence of `;name=token` or `;name="text"`, rejecting duplicate names.
fn parse_parameters(text: &[u8]) -> Option<Vec<Parameter<'_>>> {
    let mut parameters: Vec<Parameter<'_>> = Vec::new();
    let mut rest = text.trim_ascii();
    while !rest.is_empty() {
        rest = rest.strip_prefix(b";")?.trim_ascii_start();
        if rest.is_empty() {
            break;
        }
        let equals = rest.iter().position(|byte| *byte == b'=')?;
        let name = rest[..equals].to_ascii_lowercase();
        let is_valid_name = !name.is_empty() && name.iter().copied().all(is_token);
        let is_duplicate = find(&parameters, &name).is_some();
        if !is_valid_name || is_duplicate || parameters.len() == MAX_PARAMETERS {
            return None;
        }
        let (value, after) = parse_value(&rest[equals + 1..])?;
        parameters.push((name, value));
        rest = after.trim_ascii_start();
    }
    Some(parameters)
}

/// Returns the value and the remaining input.
fn parse_value(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let Some(quoted) = text.strip_prefix(b"\"") else {
        let end = text.iter().position(|byte| !is_token(*byte)).unwrap_or(text.len());
        return (end > 0).then(|| text.split_at(end));
    };
    let mut offset = 0;
    loop {
        match quoted.get(offset)? {
            b'"' => return Some((&quoted[..offset], &quoted[offset + 1..])),
            b'\\' => offset += 2,
            _ => offset += 1,
        }
    }
}

fn find<'a>(parameters: &[Parameter<'a>], name: &[u8]) -> Option<&'a [u8]> {
    parameters.iter().find(|(candidate, _)| candidate == name).map(|(_, value)| *value)
}

/// Whether `byte` is allowed in a header value (RFC 9110).
fn is_text(byte: u8) -> bool {
    byte == b'\t' || !byte.is_ascii_control()
}

/// The characters of a token (RFC 9110).
fn is_token(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte)
}
