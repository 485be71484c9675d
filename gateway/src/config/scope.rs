//! Configurable scope sources. The gateway adds JWT claims and client
//! certificates to the sources that the layer supports.

use std::fmt;
use std::str::FromStr;

use http::HeaderName;
use http::header::{AUTHORIZATION, COOKIE};
use oncekey_core::{Scope, ScopeSource};

/// A configured scope source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ScopeConfig {
    /// A source that the layer implements.
    Request(ScopeSource),
    /// `jwt:CLAIM`: a claim of a verified bearer token. The name is literal; dots and slashes do
    /// not form a path.
    Jwt(Box<str>),
    /// `client-cert`: the name in the verified client certificate.
    ClientCertificate,
}

const CLIENT_CERTIFICATE: &str = "client-cert";

impl FromStr for ScopeConfig {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            None if text == CLIENT_CERTIFICATE => Ok(Self::ClientCertificate),
            // `Scope::new` rejects a claim name that is too long or contains control characters.
            Some(("jwt", claim)) if !claim.is_empty() && Scope::new(text, claim).is_ok() => Ok(Self::Jwt(claim.into())),
            Some(("jwt", _)) => Err(format!("`{text}` needs the name of a claim after the colon")),
            _ => text.parse().map(Self::Request).map_err(|error| error.to_string()),
        }
    }
}

impl fmt::Display for ScopeConfig {
    /// Writes the source name used in record identities.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(source) => source.fmt(f),
            Self::Jwt(claim) => write!(f, "jwt:{claim}"),
            Self::ClientCertificate => f.write_str(CLIENT_CERTIFICATE),
        }
    }
}

impl ScopeConfig {
    /// Returns the header that this source reads, if any. Clients must not be able to strip it by
    /// listing it in `Connection`.
    pub(crate) fn header(&self) -> Option<HeaderName> {
        match self {
            Self::Request(ScopeSource::Header(name) | ScopeSource::SecretHeader(name) | ScopeSource::Auth(name)) => {
                Some(name.clone())
            }
            Self::Request(ScopeSource::Cookie(_)) => Some(COOKIE),
            Self::Request(ScopeSource::Authorization) | Self::Jwt(_) => Some(AUTHORIZATION),
            Self::Request(ScopeSource::StripeAccount) => Some(HeaderName::from_static("stripe-account")),
            Self::Request(ScopeSource::Static(_) | ScopeSource::Path) | Self::ClientCertificate => None,
        }
    }
}
