//! The `Prefer` header, with which a poll asks to wait (protocol rule L4).

use http::{HeaderMap, HeaderName, HeaderValue};

const PREFER: HeaderName = HeaderName::from_static("prefer");

/// Returns the first value of an RFC 7240 preference, or an empty string if it has no value.
pub(crate) fn preference<'a>(headers: &'a HeaderMap, wanted: &str) -> Option<&'a str> {
    headers.get_all(PREFER).iter().flat_map(split_preferences).find_map(|member| value_if_named(member, wanted))
}

/// Splits a `Prefer` line at the commas outside quoted strings.
fn split_preferences(line: &HeaderValue) -> impl Iterator<Item = &[u8]> {
    let mut quoted = false;
    let mut escaped = false;
    let is_separator = move |byte: &u8| {
        match *byte {
            _ if escaped => escaped = false,
            b'\\' if quoted => escaped = true,
            b'"' => quoted = !quoted,
            _ => {}
        }
        *byte == b',' && !quoted
    };
    line.as_bytes().split(is_separator).map(<[u8]>::trim_ascii).filter(|member| !member.is_empty())
}

fn value_if_named<'a>(member: &'a [u8], wanted: &str) -> Option<&'a str> {
    let member = std::str::from_utf8(member.split(|byte| *byte == b';').next()?).ok()?;
    let (name, value) = member.split_once('=').unwrap_or((member, ""));
    name.trim().eq_ignore_ascii_case(wanted).then(|| value.trim().trim_matches('"'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_prefer_header() {
        for (lines, wait) in [
            (&[][..], None),
            (&["handling=lenient, Wait=10"], Some("10")),
            (&["handling=lenient", "wait = \"10\"; x=1"], Some("10")),
            (&["waiting=10"], None),
            (&[r#"a="\",wait=10,""#], None),
        ] {
            let headers = lines.iter().map(|line| (PREFER, HeaderValue::from_static(line))).collect();
            assert_eq!(preference(&headers, "wait"), wait, "{lines:?}");
        }
    }
}
