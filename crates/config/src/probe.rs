//! URL templates and headers for probes. A *probe* is a GET request that asks the upstream whether an
//! operation with an unknown outcome took effect.
//!
//! Substituted values are fully percent-encoded, so they cannot change the structure of the URL. A
//! `.` or `..` segment cannot be escaped, so an operation that would produce one is not probed.

use std::fmt;
use std::str::FromStr;

use http::{HeaderMap, HeaderName, HeaderValue};
use oncekey_core::Identity;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Url;

use crate::{Environment, SecretRef};

/// Everything except the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The maximum length of the template; an expanded URL may be longer.
const MAX_TEMPLATE_BYTES: usize = 2048;

/// A URL with `{scope}`, `{key}` and `{operation_id}` placeholders in its path or query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProbeUrl {
    text: String,
    parts: Vec<Part>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Literal(String),
    Scope,
    Key,
    OperationId,
}

impl ProbeUrl {
    /// Returns the URL for an operation, or `None` if a value would form a `.` or `..` path segment.
    pub fn expand(&self, identity: &Identity) -> Option<Url> {
        let mut text = String::new();
        for part in &self.parts {
            match part {
                Part::Literal(literal) => text.push_str(literal),
                Part::Scope => text.extend(utf8_percent_encode(identity.scope().value(), ESCAPED)),
                Part::Key => text.extend(utf8_percent_encode(identity.key().as_str(), ESCAPED)),
                Part::OperationId => text.extend(utf8_percent_encode(&identity.id().to_string(), ESCAPED)),
            }
        }
        parse_verbatim(&text)
    }

    /// Returns whether the same key in different scopes yields different URLs.
    pub fn includes_scope(&self) -> bool {
        self.parts.iter().any(|part| matches!(part, Part::Scope | Part::OperationId))
    }

    /// Returns whether the URL uses TLS.
    pub fn is_secure(&self) -> bool {
        self.text.get(..6).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https:"))
    }
}

/// Parses a URL. Returns `None` if normalization would change its path or query.
fn parse_verbatim(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let (_, rest) = text.split_once("://")?;
    let target = &rest[rest.find(['/', '?'])?..];
    let (path, query) = target.split_once('?').map_or((target, None), |(path, query)| (path, Some(query)));
    (url.path() == path && url.query() == query).then_some(url)
}

impl FromStr for ProbeUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (scheme, rest) = text.split_once("://").ok_or("missing URL scheme")?;
        if !["http", "https"].iter().any(|known| scheme.eq_ignore_ascii_case(known)) {
            return Err("the scheme must be http or https".to_owned());
        }
        let path_start = rest.find('/').ok_or("missing path")?;
        if rest[..path_start].contains(['@', '{', '}', '?', '#']) {
            return Err("credentials and placeholders are not allowed in the host".to_owned());
        }
        if text.len() > MAX_TEMPLATE_BYTES || rest.contains('#') {
            return Err(format!("the URL must not have a fragment or exceed {MAX_TEMPLATE_BYTES} bytes"));
        }
        let parts = parse_template(text)?;
        if !parts.iter().any(|part| matches!(part, Part::Key | Part::OperationId)) {
            return Err("the URL must contain {key} or {operation_id}".to_owned());
        }
        // Check the rest of the URL with a harmless value in place of each placeholder.
        let sample: String =
            parts.iter().map(|part| if let Part::Literal(literal) = part { literal } else { "x" }).collect();
        if parse_verbatim(&sample).is_none_or(|url| !url.has_host()) {
            return Err("the URL must be valid, with a normalized path and query".to_owned());
        }
        Ok(Self { text: text.to_owned(), parts })
    }
}

fn parse_template(text: &str) -> Result<Vec<Part>, String> {
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some((literal, after)) = rest.split_once('{') {
        let (name, after) = after.split_once('}').ok_or("unclosed placeholder")?;
        parts.push(Part::Literal(literal.to_owned()));
        parts.push(match name {
            "scope" => Part::Scope,
            "key" => Part::Key,
            "operation_id" => Part::OperationId,
            _ => return Err(format!("unknown placeholder {{{name}}}")),
        });
        rest = after;
    }
    parts.push(Part::Literal(rest.to_owned()));
    let has_stray_brace = |part: &Part| matches!(part, Part::Literal(literal) if literal.contains('}'));
    if parts.iter().any(has_stray_brace) { Err("unmatched `}`".to_owned()) } else { Ok(parts) }
}

impl fmt::Display for ProbeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The source of a header value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum HeaderSource {
    /// A value written in the configuration.
    Literal(HeaderValue),
    /// A reference to a secret.
    Secret(SecretRef),
}

/// The configured probe headers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProbeHeaders(pub(crate) Vec<(HeaderName, HeaderSource)>);

impl ProbeHeaders {
    /// Reads the secrets and returns the complete headers. Errors never include secret values.
    pub(crate) fn resolve(&self, environment: &Environment) -> Result<HeaderMap, String> {
        let mut headers = HeaderMap::new();
        for (name, source) in &self.0 {
            let value = match source {
                HeaderSource::Literal(value) => value.clone(),
                HeaderSource::Secret(secret_ref) => {
                    let secret =
                        secret_ref.read_header_value(environment).map_err(|reason| format!("`{name}`: {reason}"))?;
                    let mut value = HeaderValue::from_str(secret.expose())
                        .map_err(|_| format!("`{name}`: invalid header value"))?;
                    value.set_sensitive(true);
                    value
                }
            };
            headers.insert(name.clone(), value);
        }
        Ok(headers)
    }
}

#[cfg(test)]
mod tests {
    use oncekey_core::{Key, Namespace, Scope};

    use super::*;

    fn identity(scope: &str, key: &str) -> Identity {
        let scope = Scope::new("header:X-Account-Id", scope).expect("valid scope");
        Identity::new(Namespace::default(), scope, Key::from_decoded(key).expect("valid key"))
    }

    fn expand(template: &str, scope: &str, key: &str) -> Option<String> {
        let template: ProbeUrl = template.parse().expect(template);
        template.expand(&identity(scope, key)).map(|url| url.to_string())
    }

    #[test]
    fn placeholders_are_substituted() {
        let id = identity("acc-1", "k").id();
        for (template, expected) in [
            ("http://api:3000/by-key/{key}", "http://api:3000/by-key/k".to_owned()),
            ("https://api/{scope}/o?k={key}&i={operation_id}", format!("https://api/acc-1/o?k=k&i={id}")),
            ("http://[::1]:3000/{key}.json", "http://[::1]:3000/k.json".to_owned()),
        ] {
            assert_eq!(expand(template, "acc-1", "k"), Some(expected));
        }
    }

    #[test]
    fn values_are_percent_encoded() {
        let (path, query) = ("http://api/o/{key}/end", "http://api/o?key={key}&end=1");
        for (key, encoded) in [
            ("a/b", "a%2Fb"),
            ("../../admin", "..%2F..%2Fadmin"),
            ("a?b=c&d#e", "a%3Fb%3Dc%26d%23e"),
            ("%2e%2e", "%252e%252e"),
            ("a\\b", "a%5Cb"),
            ("a;b+c", "a%3Bb%2Bc"),
            ("http://evil@x:80/", "http%3A%2F%2Fevil%40x%3A80%2F"),
            ("{scope}", "%7Bscope%7D"),
        ] {
            assert_eq!(expand(path, "s", key), Some(format!("http://api/o/{encoded}/end")));
            assert_eq!(expand(query, "s", key), Some(format!("http://api/o?key={encoded}&end=1")));
        }
        assert_eq!(expand("http://api/{scope}/{key}", "ä b", "k"), Some("http://api/%C3%A4%20b/k".to_owned()));
    }

    #[test]
    fn dot_segments_are_not_expanded() {
        for template in ["http://api/o/{key}", "http://api/o/{key}/end", "http://api/{key}?a=b"] {
            assert_eq!(expand(template, "s", ".."), None, "{template}");
        }
        assert_eq!(expand("http://api/o/.{key}", "s", ".."), Some("http://api/o/...".to_owned()));
        assert_eq!(expand("http://api/o/.{key}", "s", "."), None);
        assert_eq!(expand("http://api/o?key={key}", "s", ".."), Some("http://api/o?key=..".to_owned()));
    }

    #[test]
    fn invalid_templates_are_rejected() {
        for (text, expected) in [
            ("/by-key/{key}", "scheme"),
            ("ftp://api/{key}", "must be http or https"),
            ("http://api?key={key}", "missing path"),
            ("http://{key}/", "not allowed in the host"),
            ("http://user:secret@api/{key}", "credentials"),
            ("http://api/{key}#top", "fragment"),
            ("http://api/all", "must contain {key} or {operation_id}"),
            ("http://api/{scope}", "must contain {key} or {operation_id}"),
            ("http://api/{kye}", "unknown placeholder {kye}"),
            ("http://api/{key", "unclosed"),
            ("http://api/key}/{key}", "unmatched"),
            ("http://api/a/../{key}", "normalized path and query"),
            ("http:///{key}", "normalized path and query"),
        ] {
            let error = text.parse::<ProbeUrl>().expect_err(text);
            assert!(error.contains(expected), "{text}: {error}");
            assert!(!error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn detects_whether_template_includes_scope() {
        let includes_scope = |text: &str| text.parse::<ProbeUrl>().expect(text).includes_scope();
        assert!(includes_scope("http://api/{scope}/{key}"));
        assert!(includes_scope("http://api/{operation_id}"));
        assert!(!includes_scope("http://api/{key}"));
    }
}
