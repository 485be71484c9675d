//! Path normalization. The input is a path.

use std::path::{Component, Path};

use oncekey_core::normalize_path;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

const ALL_BUT_SLASH: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/');

pub(crate) fn check(input: &[u8]) {
    let Ok(path) = std::str::from_utf8(input) else { return };
    let normalized = normalize_path(path);

    let segments = normalized.strip_prefix('/').expect("the result starts with a slash");
    assert!(segments.is_empty() || segments.split('/').all(|segment| !matches!(segment, "" | "." | "..")));
    assert!(!segments.contains(|c: char| c == ';' || c.is_ascii_uppercase()));

    // Escapes are decoded exactly once, so normalization is idempotent only if `%` is escaped again.
    assert_eq!(normalize_path(&normalized.replace('%', "%25")), normalized, "not idempotent");
    assert_eq!(normalize_path(&utf8_percent_encode(&normalized, ALL_BUT_SLASH).to_string()), normalized);

    // A spelling with another result could bypass a route.
    for spelling in [
        path.to_ascii_uppercase(),
        path.replace('/', "//"),
        path.replace('/', "/./"),
        path.replace('/', ";a=%2F../"),
        format!("{path}/"),
        format!("{path}/a/%2E%2e"),
        format!("/../{path}"),
    ] {
        assert_eq!(normalize_path(&spelling), normalized, "{spelling:?}");
    }

    if !path.contains(['%', ';']) {
        assert_eq!(normalized, resolve(&path.to_ascii_lowercase()));
    }
}

/// Resolves dot segments with the standard library's path parser.
fn resolve(path: &str) -> String {
    let mut segments = Vec::new();
    for component in Path::new(path).components() {
        match component {
            Component::Normal(name) => segments.push(name.to_string_lossy()),
            Component::ParentDir => drop(segments.pop()),
            _ => {}
        }
    }
    format!("/{}", segments.join("/"))
}
