//! Recognizes a secret that was pasted where a path or a name belongs, so that no message repeats it.

use std::borrow::Cow;
use std::path::Path;

/// What a message shows in place of such a value.
pub const HIDDEN: &str = "(hidden, because it may be a secret)";

/// The start of every key and certificate in PEM format (RFC 7468).
pub const PEM_START: &str = "-----BEGIN";

/// Returns whether `text` has a format that holds secrets: PEM, a key in base64, a JSON object, several lines,
/// or a URL with a password. A plain token is not recognized, because it is also a normal file name.
pub fn may_be_secret(text: &str) -> bool {
    let user = text.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@'));
    let has_password = text.contains("password=") || user.is_some_and(|(user, _)| user.contains(':'));
    let is_json = text.trim_start().starts_with('{') && text.contains('"');
    text.contains(PEM_START) || text.contains(['\n', '\r']) || has_password || is_json || is_base64_key(text)
}

fn is_base64_key(text: &str) -> bool {
    // Pasting can turn the line breaks into spaces or escapes.
    let text = text.replace("\\n", "").replace(' ', "");
    let is_base64 = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte));
    // A path can have the same characters, so look for one more sign. A 32-byte key ends with padding. DER starts
    // with `M`, and its shortest private key has 64 characters. An encoded PEM file starts with three dashes, `LS0t`.
    is_base64 && (text.ends_with('=') || (text.len() >= 64 && (text.starts_with('M') || text.starts_with("LS0t"))))
}

/// Returns a path for use in a message, or [`HIDDEN`].
pub fn display_path(path: &Path) -> Cow<'_, str> {
    let text = path.to_string_lossy();
    if may_be_secret(&text) { HIDDEN.into() } else { text }
}
