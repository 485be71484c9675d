//! Upstream and store URLs. They may contain a password, so neither formatting nor error messages
//! repeat them verbatim.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;

use http::Uri;
use http::uri::Authority;
use oncekey_postgres::{PostgresOptions, UrlError};
use oncekey_redis::RedisOptions;
use rustls::pki_types::ServerName;

use crate::config::Environment;

/// One entry of the `upstream` setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UpstreamUrl {
    /// `http://…` or `https://…`.
    Http(HttpUrl),
    /// `unix:PATH`, relative to the working directory.
    Unix(PathBuf),
}

impl UpstreamUrl {
    pub(crate) fn as_http(&self) -> Option<&HttpUrl> {
        match self {
            Self::Http(url) => Some(url),
            Self::Unix(_) => None,
        }
    }
}

impl FromStr for UpstreamUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.strip_prefix("unix:") {
            None => text.parse().map(Self::Http),
            Some("") => Err("`unix:` needs the path of a socket".to_owned()),
            Some(path) => match std::os::unix::net::SocketAddr::from_pathname(path) {
                Ok(_) => Ok(Self::Unix(path.into())),
                Err(_) => Err("the socket path is too long or contains a NUL character".to_owned()),
            },
        }
    }
}

impl fmt::Display for UpstreamUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Http(url) => url.fmt(f),
            Self::Unix(path) => write!(f, "unix:{}", path.display()),
        }
    }
}

/// `http://HOST[:PORT]` or `https://HOST[:PORT]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpUrl {
    /// Host and port as configured. Used in messages and as the fallback `Host` header.
    pub authority: Authority,
    /// The host to resolve, without the brackets of an IPv6 address.
    pub host: String,
    /// The port. Defaults to 80, or 443 for `https`.
    pub port: u16,
    /// Whether the scheme is `https`.
    pub secure: bool,
}

impl FromStr for HttpUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (scheme, rest) = text.split_once("://").ok_or("missing URL scheme")?;
        let secure = match scheme.to_ascii_lowercase().as_str() {
            "http" => false,
            "https" => true,
            _ => return Err("unsupported URL scheme".to_owned()),
        };
        if rest.contains('@') {
            return Err("the URL must not contain credentials".to_owned());
        }
        if rest.trim_end_matches('/').contains(['/', '?', '#']) {
            return Err("the URL must not contain a path or query".to_owned());
        }
        let uri: Uri = text.parse().map_err(|_| "invalid URL")?;
        let authority = uri.authority().ok_or("missing host")?.clone();
        let host = authority.host().trim_start_matches('[').trim_end_matches(']').to_owned();
        let port_suffix = authority.as_str().strip_prefix(authority.host()).unwrap_or_default();
        let port = match port_suffix {
            "" if secure => 443,
            "" => 80,
            _ => authority.port_u16().filter(|port| *port > 0).ok_or("the port must be between 1 and 65535")?,
        };
        if host.is_empty() {
            return Err("missing host".to_owned());
        }
        if secure && ServerName::try_from(host.as_str()).is_err() {
            return Err("the host is not a valid TLS server name".to_owned());
        }
        Ok(Self { authority, host, port, secure })
    }
}

impl HttpUrl {
    /// Returns the host if it is an IP address.
    pub fn ip(&self) -> Option<IpAddr> {
        self.host.parse().ok()
    }
}

impl fmt::Display for HttpUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", if self.secure { "https" } else { "http" }, self.authority)
    }
}

/// The location of the record store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreUrl {
    /// `sqlite:PATH`, relative to the working directory.
    Sqlite(PathBuf),
    /// `postgres://…` or `postgresql://…`.
    Postgres(PostgresUrl),
    /// `redis://…`, `rediss://…`, `redis-cluster://…` or `redis-sentinel://…`.
    Redis(RedisUrl),
    /// `memory:`. All records are lost on exit.
    Memory,
}

/// A PostgreSQL URL. `Debug` omits the user, password and parameters.
#[derive(Clone, PartialEq, Eq)]
pub struct PostgresUrl {
    /// Values from the environment for parameters that the URL omits.
    defaults: Vec<(&'static str, String)>,
    url: String,
    redacted: String,
}

impl PostgresUrl {
    /// Parses the URL into connection options.
    pub fn options(&self) -> Result<PostgresOptions, UrlError> {
        PostgresOptions::from_url_with_defaults(&self.url, &self.defaults)
    }

    /// Takes the credentials that the URL omits from libpq's variables and password file. Variables
    /// such as `PGHOST` are ignored, so that a stray one cannot select another, empty store.
    pub(crate) fn inherit_credentials(&mut self, environment: &Environment) -> Result<(), String> {
        if let Ok(Some(home)) = environment.get("HOME") {
            self.defaults.push(("passfile", format!("{home}/.pgpass")));
        }
        for name in ["user", "password", "passfile", "sslmode", "sslrootcert", "sslcert", "sslkey"] {
            if let Some(value) = environment.get(&format!("PG{}", name.to_uppercase()))? {
                self.defaults.push((name, value.to_owned()));
            }
        }
        self.options().map(drop).map_err(|error| format!("{error}; check the PG* environment variables"))
    }
}

impl FromStr for PostgresUrl {
    type Err = String;

    fn from_str(url: &str) -> Result<Self, String> {
        let options = PostgresOptions::from_url(url).map_err(|error| error.to_string())?;
        Ok(Self { url: url.to_owned(), defaults: Vec::new(), redacted: options.redacted_url() })
    }
}

impl fmt::Debug for PostgresUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.redacted)
    }
}

/// A Redis or Valkey URL. `Debug` omits the user, password and parameters.
#[derive(Clone, PartialEq, Eq)]
pub struct RedisUrl {
    url: String,
    redacted: String,
}

impl RedisUrl {
    /// Parses the URL into connection options.
    pub fn options(&self) -> Result<RedisOptions, oncekey_redis::UrlError> {
        RedisOptions::from_url(&self.url)
    }
}

impl FromStr for RedisUrl {
    type Err = String;

    fn from_str(url: &str) -> Result<Self, String> {
        let options = RedisOptions::from_url(url).map_err(|error| error.to_string())?;
        Ok(Self { url: url.to_owned(), redacted: options.location() })
    }
}

impl fmt::Debug for RedisUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.redacted)
    }
}

impl FromStr for StoreUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (scheme, rest) = text.split_once(':').ok_or("missing URL scheme")?;
        match scheme {
            "memory" if rest.is_empty() => Ok(Self::Memory),
            "memory" => Err("nothing may follow `memory:`".to_owned()),
            "sqlite" => parse_sqlite(rest),
            "postgres" | "postgresql" => text.parse().map(Self::Postgres),
            "redis" | "rediss" | "valkey" | "valkeys" | "redis+unix" | "redis-cluster" | "redis-sentinel" => {
                text.parse().map(Self::Redis)
            }
            _ => Err("unsupported store scheme".to_owned()),
        }
    }
}

fn parse_sqlite(path: &str) -> Result<StoreUrl, String> {
    if path.is_empty() {
        Err("`sqlite:` needs the path of a file".to_owned())
    } else if path == ":memory:" {
        Err("use `memory:` for an in-memory store".to_owned())
    } else if path.starts_with("//") {
        Err("put the path directly after `sqlite:`, without `//` (sqlite:/var/lib/oncekey.db)".to_owned())
    } else if path.contains(['?', '\0']) {
        Err("`sqlite:` takes no parameters".to_owned())
    } else {
        Ok(StoreUrl::Sqlite(path.into()))
    }
}

impl fmt::Display for StoreUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sqlite(path) => write!(f, "sqlite:{}", path.display()),
            Self::Postgres(url) => f.write_str(&url.redacted),
            Self::Redis(url) => f.write_str(&url.redacted),
            Self::Memory => f.write_str("memory:"),
        }
    }
}
