//! Cookie parsing (RFC 6265). It is as lenient as common servers, so that oncekey and the upstream
//! cannot see different values for the same name.

use http::HeaderMap;
use http::header::COOKIE;

use super::InvalidScope;

/// Returns the raw value of a cookie, or `None` if it is missing or empty.
///
/// HTTP/2 may split cookies across several headers. A repeated name is always rejected, because
/// servers disagree on which value to use.
pub(super) fn value<'a>(headers: &'a HeaderMap, name: &str) -> Result<Option<&'a [u8]>, InvalidScope> {
    let pairs = headers.get_all(COOKIE).into_iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let mut values = pairs.filter_map(pair).filter(|(found, _)| *found == name.as_bytes()).map(|(_, value)| value);
    match (values.next(), values.next()) {
        (_, Some(_)) => Err(InvalidScope::new(format!(
            "The request has multiple `{name}` cookies, possibly for different paths; send only one."
        ))),
        (value, None) => Ok(value.filter(|value| !value.is_empty())),
    }
}

/// Splits a cookie into its trimmed name and value. Returns `None` if there is no `=`.
fn pair(pair: &[u8]) -> Option<(&[u8], &[u8])> {
    let equals = pair.iter().position(|byte| *byte == b'=')?;
    Some((pair[..equals].trim_ascii(), pair[equals + 1..].trim_ascii()))
}
