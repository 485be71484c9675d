//! The URLs of upstreams, key sets and stores. They may contain a password, so neither formatting nor
//! error messages repeat them verbatim.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;

use http::uri::Authority;
use oncekey_postgres::PostgresOptions;
use oncekey_redis::RedisOptions;
use rustls::pki_types::ServerName;
use url::{ParseError, Url};

use crate::config::Environment;
use crate::config::secret::parse_path;

/// Parses an `http://` or `https://` URL without credentials.
pub(super) fn parse_http_url(text: &str) -> Result<Url, &'static str> {
    match text.parse::<Url>() {
        _ if !text.contains("://") => Err("missing URL scheme"),
        Ok(url) if !matches!(url.scheme(), "http" | "https") => Err("unsupported URL scheme"),
        Ok(url) if url.authority().contains('@') => Err("the URL must not contain credentials"),
        Ok(url) if url.port() != Some(0) => Ok(url),
        Ok(_) | Err(ParseError::InvalidPort) => Err("the port must be between 1 and 65535"),
        Err(_) => Err("invalid URL"),
    }
}

/// Removes the query and fragment, which may hold a token.
pub(super) fn without_query(url: &str) -> &str {
    url.split(['?', '#']).next().unwrap_or(url)
}

/// Returns the host, without the brackets of an IPv6 address.
pub(super) fn host(url: &Url) -> &str {
    url.host_str().unwrap_or_default().trim_matches(['[', ']'])
}

/// Returns whether the URL names the local machine, without resolving names.
pub(crate) fn is_loopback(url: &Url) -> bool {
    host(url) == "localhost" || host(url).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

/// One entry of the `upstream` setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum UpstreamUrl {
    /// `http://HOST[:PORT]` or `https://HOST[:PORT]`.
    Http(Url, Authority),
    /// `unix:PATH`, relative to the working directory.
    Unix(PathBuf),
}

impl FromStr for UpstreamUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some(path) = text.strip_prefix("unix:") {
            return match std::os::unix::net::SocketAddr::from_pathname(path) {
                _ if path.is_empty() => Err("`unix:` needs the path of a socket".to_owned()),
                Ok(_) => parse_path(path).map(Self::Unix),
                Err(_) => Err("the socket path is too long or contains a NUL character".to_owned()),
            };
        }
        let url = parse_http_url(text)?;
        if !url.path().trim_end_matches('/').is_empty() || text.contains(['?', '#']) {
            return Err("the URL must not contain a path or query".to_owned());
        }
        if url.scheme() == "https" && ServerName::try_from(host(&url)).is_err() {
            return Err("the host is not a valid TLS server name".to_owned());
        }
        let authority = url.authority().parse().map_err(|_| "invalid URL")?;
        Ok(Self::Http(url, authority))
    }
}

impl fmt::Display for UpstreamUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Http(url, authority) => write!(f, "{}://{authority}", url.scheme()),
            Self::Unix(path) => write!(f, "unix:{}", path.display()),
        }
    }
}

/// The location of a JWT key set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Jwks {
    /// `file:PATH`.
    File(PathBuf),
    /// An `https://` URL, or an `http://` URL on loopback.
    Url(Url),
}

impl FromStr for Jwks {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let url = match text.strip_prefix("file:") {
            Some("") => return Err("missing path after `file:`".to_owned()),
            Some(path) => return parse_path(path).map(Self::File),
            None => parse_http_url(text)?,
        };
        if url.scheme() == "http" && !is_loopback(&url) {
            let message = "http:// is only allowed for loopback addresses, because an attacker who replaces the \
                           keys in transit could forge any scope";
            return Err(message.to_owned());
        }
        Ok(Self::Url(url))
    }
}

impl fmt::Display for Jwks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "file:{}", path.display()),
            Self::Url(url) => f.write_str(without_query(url.as_str())),
        }
    }
}

/// The location of the record store.
#[derive(Clone, Debug)]
pub(crate) enum StoreUrl {
    /// `sqlite:PATH`, relative to the working directory.
    Sqlite(PathBuf),
    /// `postgres://…` or `postgresql://…`.
    Postgres(Box<PostgresOptions>),
    /// `redis://…`, `rediss://…`, `redis-cluster://…` or `redis-sentinel://…`.
    Redis(Box<RedisOptions>),
    /// `memory:`. All records are lost on exit.
    Memory,
}

/// Parses a PostgreSQL URL, and takes the credentials that it omits from libpq's variables and password
/// file. Variables such as `PGHOST` are ignored, so that a stray one cannot select another, empty store.
pub(super) fn postgres_with_credentials(url: &str, environment: &Environment) -> Result<PostgresOptions, String> {
    let mut defaults = Vec::new();
    if let Ok(Some(home)) = environment.get("HOME") {
        defaults.push(("passfile", format!("{home}/.pgpass")));
    }
    for name in ["user", "password", "passfile", "sslmode", "sslrootcert", "sslcert", "sslkey"] {
        defaults.extend(environment.get(&format!("PG{}", name.to_uppercase()))?.map(|value| (name, value.to_owned())));
    }
    PostgresOptions::from_url_with_defaults(url, &defaults)
        .map_err(|error| format!("{error}; check the PG* environment variables"))
}

impl FromStr for StoreUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (scheme, rest) = text.split_once(':').ok_or("missing URL scheme")?;
        match scheme {
            "memory" if rest.is_empty() => Ok(Self::Memory),
            "memory" => Err("nothing may follow `memory:`".to_owned()),
            "sqlite" => parse_sqlite(rest),
            "postgres" | "postgresql" => {
                Ok(Self::Postgres(PostgresOptions::from_url(text).map_err(|error| error.to_string())?.into()))
            }
            "redis" | "rediss" | "valkey" | "valkeys" | "redis+unix" | "redis-cluster" | "redis-sentinel" => {
                Ok(Self::Redis(RedisOptions::from_url(text).map_err(|error| error.to_string())?.into()))
            }
            _ if scheme.starts_with("postgresql+") => Err("remove the `+` and the driver from the scheme".to_owned()),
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
        parse_path(path).map(StoreUrl::Sqlite)
    }
}

impl fmt::Display for StoreUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sqlite(path) => write!(f, "sqlite:{}", path.display()),
            Self::Postgres(options) => f.write_str(&options.redacted_url()),
            Self::Redis(options) => f.write_str(&options.location()),
            Self::Memory => f.write_str("memory:"),
        }
    }
}
