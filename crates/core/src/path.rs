//! Path normalization for route matching (protocol rule K9), and the redirects between equivalent paths.

use std::borrow::Cow;

use http::Uri;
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

/// Returns whether a router could have sent a redirect from `request` to the URI reference `location`
/// before any handler ran (protocol rule E13). The redirect must stay on one of `hosts`, keep the query and
/// lead to the same normalized path.
pub fn is_router_redirect(location: &str, request: &Uri, hosts: &[&str]) -> bool {
    let reference = location.split('#').next().unwrap_or_default();
    let (reference, query) = reference.split_once('?').unwrap_or((reference, ""));
    let is_scheme = |prefix: &str| ["", "http:", "https:"].iter().any(|scheme| prefix.eq_ignore_ascii_case(scheme));
    let without_port = |host: &str| host.trim_end_matches(":80").trim_end_matches(":443").to_ascii_lowercase();
    let path = match reference.split_once("//") {
        Some((scheme, rest)) if is_scheme(scheme) => {
            let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            if !hosts.iter().any(|own| without_port(own) == without_port(host)) {
                return false;
            }
            path.to_owned()
        }
        _ if reference.starts_with('/') => reference.to_owned(),
        _ if reference.is_empty() => request.path().to_owned(),
        _ => format!("{}{reference}", request.path().trim_end_matches(|c| c != '/')),
    };
    let decode = |query: &str| percent_decode_str(&query.replace('+', " ")).collect::<Vec<_>>();
    normalize_path(&path) == normalize_path(request.path())
        && decode(query) == decode(request.query().unwrap_or_default())
}

fn is_normalized(path: &str) -> bool {
    let Some(rest) = path.strip_prefix('/') else { return false };
    !rest.bytes().any(|byte| matches!(byte, b'%' | b';' | b'A'..=b'Z'))
        && rest.split('/').all(|segment| !matches!(segment, "" | "." | ".."))
}

fn without_parameters(segment: &str) -> &str {
    segment.split_once(';').map_or(segment, |(name, _)| name)
}
