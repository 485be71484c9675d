//! Settings for `jwt:CLAIM` scopes.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use reqwest::Url;

/// JWT verification settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JwtConfig {
    /// Location of the key set.
    pub jwks: Jwks,
    /// The required `iss` claim. `None` accepts any issuer.
    pub issuer: Option<String>,
    /// `aud` must contain one of these. An empty list accepts any audience.
    pub audience: Vec<String>,
    /// Allowed clock skew for `exp` and `nbf`.
    pub leeway: Duration,
}

/// The location of a key set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Jwks {
    /// `file:PATH`.
    File(PathBuf),
    /// An `https://` URL. `http://` is limited to loopback, because an attacker who can replace the
    /// keys in transit can forge any scope.
    Url(Url),
}

impl Jwks {
    /// Returns whether this is a URL on the local machine.
    pub fn is_loopback(&self) -> bool {
        matches!(self, Self::Url(url) if is_loopback(url))
    }
}

impl FromStr for Jwks {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            Some(("file", "")) => return Err("missing path after `file:`".to_owned()),
            Some(("file", path)) => return Ok(Self::File(path.into())),
            _ => {}
        }
        let url: Url = text.parse().map_err(|_| "invalid URL")?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err("the URL must not contain credentials".to_owned());
        }
        match url.scheme() {
            "https" => Ok(Self::Url(url)),
            "http" if is_loopback(&url) => Ok(Self::Url(url)),
            "http" => {
                Err("http:// is only allowed for loopback addresses, because keys replaced in transit could forge \
                 any scope"
                    .to_owned())
            }
            _ => Err("unsupported URL scheme".to_owned()),
        }
    }
}

fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default();
    let ip: Result<IpAddr, _> = host.trim_start_matches('[').trim_end_matches(']').parse();
    host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback())
}

impl fmt::Display for Jwks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "file:{}", path.display()),
            Self::Url(url) => url.fmt(f),
        }
    }
}
