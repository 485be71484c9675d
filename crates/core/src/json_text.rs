//! JSON string escaping for canonical bodies and problems. Stored fingerprints depend on this
//! output, so it must not change.

/// Appends `text` as a JSON string. Escapes only `"`, `\` and control characters (as `\u00xx`).
pub(crate) fn write_string(text: &str, out: &mut Vec<u8>) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    out.push(b'"');
    let mut rest = text.as_bytes();
    while let Some(offset) = rest.iter().position(|byte| matches!(byte, b'"' | b'\\' | 0x00..=0x1f)) {
        out.extend_from_slice(&rest[..offset]);
        match rest[offset] {
            byte @ (b'"' | b'\\') => out.extend([b'\\', byte]),
            byte => {
                out.extend(b"\\u00");
                out.extend([DIGITS[usize::from(byte >> 4)], DIGITS[usize::from(byte & 0x0f)]]);
            }
        }
        rest = &rest[offset + 1..];
    }
    out.extend_from_slice(rest);
    out.push(b'"');
}
