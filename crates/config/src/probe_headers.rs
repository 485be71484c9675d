//! Probe request headers, given as literals or secret references.

use std::fmt;

use http::{HeaderMap, HeaderName, HeaderValue};

use super::address::SecretRef;
use super::environment::Environment;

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

    /// Returns the referenced environment variables.
    pub(crate) fn variables(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|(_, source)| match source {
            HeaderSource::Secret(SecretRef::Environment(name)) => Some(name.as_str()),
            _ => None,
        })
    }
}

impl fmt::Display for HeaderSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Literal(value) => f.write_str(value.to_str().unwrap_or_default()),
            Self::Secret(secret_ref) => secret_ref.fmt(f),
        }
    }
}
