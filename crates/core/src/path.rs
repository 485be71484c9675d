//! Path normalization for route matching (protocol rule K9).

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

/// Returns the form of `path` that routes are matched against.
///
/// Frameworks send many spellings of a path to the same handler. This function removes
/// `;parameters`, decodes percent escapes once, merges repeated slashes, resolves dot segments, drops
/// a trailing slash and converts ASCII letters to lower case.
///
/// `path` must not include the query. The result starts with `/` and may contain any character,
/// including control characters. A path that is already normalized is not copied.
///
/// ```
/// # use oncekey_core::normalize_path;
/// assert_eq!(normalize_path("//v1/../%4Frders;jsessionid=1/"), "/orders");
/// ```
pub fn normalize_path(path: &str) -> Cow<'_, str> {
    if is_normalized(path) {
        return Cow::Borrowed(path);
    }
    let mut normalized = String::with_capacity(path.len());
    for sent in path.split('/') {
        let decoded = percent_decode_str(without_parameters(sent)).decode_utf8_lossy();
        for segment in decoded.split('/').map(without_parameters) {
            match segment {
                "" | "." => {}
                ".." => normalized.truncate(normalized.rfind('/').unwrap_or(0)),
                _ => normalized.extend(["/", segment]),
            }
        }
    }
    normalized.make_ascii_lowercase();
    if normalized.is_empty() { Cow::Borrowed("/") } else { Cow::Owned(normalized) }
}

/// Removes a trailing slash. Routers redirect between `/orders` and `/orders/`, so one operation can use both.
pub fn without_trailing_slash(path: &str) -> &str {
    path.strip_suffix('/').filter(|path| !path.is_empty()).unwrap_or(path)
}

fn is_normalized(path: &str) -> bool {
    let Some(rest) = path.strip_prefix('/') else { return false };
    !rest.bytes().any(|byte| matches!(byte, b'%' | b';' | b'A'..=b'Z'))
        && rest.split('/').all(|segment| !matches!(segment, "" | "." | ".."))
}

fn without_parameters(segment: &str) -> &str {
    segment.split_once(';').map_or(segment, |(name, _)| name)
}
