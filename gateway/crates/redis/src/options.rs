//! Store options and URL parsing.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::Namespace;
use oncekey_store::Clock;
use oncekey_store::tls::{TlsOptions, Verification};
use oncekey_store::url::{self, split_address};

use crate::keys::{BUCKETS, Keys};

/// A server's host and port.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Address {
    /// Name or IP address, without brackets, or the absolute path of a Unix socket.
    pub(crate) host: String,
    /// TCP port.
    pub(crate) port: u16,
}

impl Address {
    pub(crate) fn is_socket(&self) -> bool {
        self.host.starts_with('/')
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_socket() {
            f.write_str(&self.host)
        } else if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

/// The layout of a Redis deployment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Topology {
    /// A standalone server.
    Single(Address),
    /// Sentinel addresses and the name of the master.
    Sentinel(Vec<Address>, String),
    /// Cluster nodes from which the others are discovered.
    Cluster(Vec<Address>),
}

#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Credentials {
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
}

/// Connection options for a Redis store.
///
/// ```
/// use oncekey_redis::RedisOptions;
///
/// let options = RedisOptions::from_url("rediss://oncekey:secret@cache")?
///     .with_wait_replicas(1);
/// assert_eq!(options.location(), "rediss://cache:6379/0");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct RedisOptions {
    pub(crate) topology: Topology,
    pub(crate) tls: Option<TlsOptions>,
    pub(crate) credentials: Credentials,
    pub(crate) sentinel_credentials: Credentials,
    pub(crate) url_file: Option<PathBuf>,
    pub(crate) database: i64,
    pub(crate) keys: Keys,
    pub(crate) clock: Option<Arc<dyn Clock>>,
    pub(crate) connections: u32,
    pub(crate) timeout: Duration,
    pub(crate) wait_replicas: u32,
}

/// An invalid Redis URL. The message never includes the URL, which may contain a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct UrlError(String);

fn invalid<T>(reason: &str) -> Result<T, UrlError> {
    Err(UrlError(reason.to_owned()))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Scheme {
    Single,
    SingleTls,
    Socket,
    Cluster,
    Sentinel,
}

impl RedisOptions {
    /// Parses a URL in one of these forms:
    ///
    /// - `redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE]`, or `rediss://…` for TLS
    /// - `redis+unix://[USER:PASSWORD@]/PATH[?db=DATABASE]`
    /// - `redis-cluster://[USER:PASSWORD@]HOST:PORT,HOST:PORT[,…]`
    /// - `redis-sentinel://[USER:PASSWORD@]HOST:PORT,…/MASTER[/DATABASE]`
    ///
    /// These query parameters are supported:
    ///
    /// - `tls=true` enables TLS for Cluster and Sentinel.
    /// - `tls_ca=PATH` replaces the system root certificates with those in a PEM file.
    /// - `tls_cert=PATH` and `tls_key=PATH` set a client certificate.
    /// - `tls_verify` is `full`, `ca` to accept any host name, or `none`. By default the name is
    ///   checked unless the server's own certificate is in `tls_ca`.
    /// - `prefix=TEXT` sets the key prefix. Defaults to `oncekey`.
    /// - `sentinel_user` and `sentinel_password` authenticate to the sentinels.
    ///
    /// The user, password and parameter values are percent-decoded.
    pub fn from_url(url: &str) -> Result<Self, UrlError> {
        let Some((scheme, rest)) = url.split_once("://") else { return invalid("missing scheme") };
        let kind = match scheme {
            "redis" | "valkey" => Scheme::Single,
            "rediss" | "valkeys" => Scheme::SingleTls,
            "redis+unix" => Scheme::Socket,
            "redis-cluster" => Scheme::Cluster,
            "redis-sentinel" => Scheme::Sentinel,
            _ => return invalid("unsupported scheme; use redis://, rediss://, redis-cluster:// or redis-sentinel://"),
        };
        let (rest, parameters) = rest.split_once('?').unwrap_or((rest, ""));
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let (credentials, hosts) = authority.rsplit_once('@').unwrap_or(("", authority));
        let (topology, database) = parse_topology(kind, hosts, path)?;
        let uses_tls = kind == Scheme::SingleTls || parameters.split('&').any(|pair| pair == "tls=true");
        let buckets = if kind == Scheme::Cluster { BUCKETS } else { 1 };
        let mut options = Self {
            topology,
            tls: uses_tls.then(|| TlsOptions { verification: Verification::HostUnlessPinned, ..TlsOptions::default() }),
            credentials: parse_credentials(credentials)?,
            sentinel_credentials: Credentials::default(),
            url_file: None,
            database,
            keys: Keys::with_buckets("oncekey", Namespace::default(), buckets),
            clock: None,
            connections: 2,
            timeout: Duration::from_secs(5),
            wait_replicas: 0,
        };
        for pair in parameters.split('&').filter(|pair| !pair.is_empty()) {
            let Some((name, value)) = pair.split_once('=') else {
                return invalid("parameters must have the form NAME=VALUE");
            };
            options.set_parameter(name, percent_decode(value)?)?;
        }
        Ok(options)
    }

    fn set_parameter(&mut self, name: &str, value: String) -> Result<(), UrlError> {
        let is_sentinel = matches!(self.topology, Topology::Sentinel(..));
        match (name, &mut self.tls) {
            ("tls", _) if value == "true" && !matches!(self.topology, Topology::Single(_)) => {}
            ("tls", _) => {
                return invalid("invalid `tls`; use `tls=true` for Cluster or Sentinel, or rediss:// for one server");
            }
            ("tls_ca", Some(tls)) => tls.roots = Some(value.into()),
            ("tls_cert", Some(tls)) => tls.cert = Some(value.into()),
            ("tls_key", Some(tls)) => tls.key = Some(value.into()),
            ("tls_verify", Some(tls)) => {
                tls.verification = match value.as_str() {
                    "full" => Verification::Host,
                    "ca" => Verification::Authority,
                    "none" => Verification::Disabled,
                    _ => return invalid("`tls_verify` must be one of full, ca, none"),
                }
            }
            ("tls_ca" | "tls_cert" | "tls_key" | "tls_verify", None) => {
                return invalid(&format!("`{name}` requires rediss:// or `tls=true`"));
            }
            ("db", _) if matches!(self.topology, Topology::Single(_)) => self.database = parse_database(&value)?,
            ("prefix", _) if value.is_empty() || value.contains(['{', '}']) => {
                return invalid("`prefix` must not be empty or contain braces");
            }
            ("prefix", _) => self.keys = self.keys.with_prefix(&value),
            ("sentinel_user", _) if is_sentinel => self.sentinel_credentials.user = Some(value),
            ("sentinel_password", _) if is_sentinel => self.sentinel_credentials.password = Some(value),
            _ => {
                return invalid(
                    "unknown parameter; use db, prefix, tls, tls_ca, tls_cert, tls_key, tls_verify, \
                     sentinel_user or sentinel_password",
                );
            }
        }
        Ok(())
    }

    /// Binds the store to `namespace`, which isolates it from other services that share the key prefix.
    /// Defaults to `default`.
    #[must_use]
    pub fn with_namespace(mut self, namespace: Namespace) -> Self {
        self.keys = self.keys.with_namespace(namespace);
        self
    }

    /// Sets the number of multiplexed connections to each server. Defaults to 2.
    #[must_use]
    pub fn with_connections(mut self, connections: u32) -> Self {
        self.connections = connections;
        self
    }

    /// Sets how long a call is retried during a failover, slot migration or restart. Defaults to 5s.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sets how many replicas must acknowledge a claim before it is granted. Defaults to 0.
    #[must_use]
    pub fn with_wait_replicas(mut self, replicas: u32) -> Self {
        self.wait_replicas = replicas;
        self
    }

    /// Uses `clock` instead of the server's clock. For tests only, since all nodes must share one clock.
    #[must_use]
    #[doc(hidden)]
    pub fn with_clock(mut self, clock: Arc<dyn Clock>) -> Self {
        self.clock = Some(clock);
        self
    }

    /// Sets the key prefix. Defaults to `oncekey`.
    #[must_use]
    pub fn with_prefix(mut self, prefix: &str) -> Self {
        self.keys = self.keys.with_prefix(prefix);
        self
    }

    /// Appends `subprefix` to the key prefix to get a separate key space. It must not contain braces.
    #[must_use]
    #[doc(hidden)]
    pub fn with_subprefix(mut self, subprefix: &str) -> Self {
        self.keys = self.keys.with_prefix(&format!("{}:{subprefix}", self.keys.prefix()));
        self
    }

    /// Returns `true` for a cluster, where some keys can be unavailable while others are served.
    #[doc(hidden)]
    pub fn is_cluster(&self) -> bool {
        matches!(self.topology, Topology::Cluster(_))
    }

    /// Names the file that contains the URL. New connections read it again to get the current credentials.
    #[must_use]
    pub fn with_url_file(mut self, path: Option<PathBuf>) -> Self {
        self.url_file = path;
        self
    }

    /// Reads the URL file again. Returns `None` if there is none, or if it is unreadable or now names other servers.
    pub(crate) async fn reread(&self) -> Option<Self> {
        let path = self.url_file.clone()?;
        // A pipe can be read only once.
        let read = move || path.is_file().then(|| std::fs::read_to_string(&path).ok())?;
        let url = tokio::task::spawn_blocking(read).await.ok()??;
        Self::from_url(url.trim()).ok().filter(|new| new.topology == self.topology)
    }

    /// Returns the URL without credentials and parameters, for display.
    pub fn location(&self) -> String {
        let tls = self.tls.is_some();
        let list = |addresses: &[Address]| addresses.iter().map(Address::to_string).collect::<Vec<_>>().join(",");
        match &self.topology {
            Topology::Single(address) if address.is_socket() => format!("redis+unix://{address}?db={}", self.database),
            Topology::Single(address) => {
                format!("{}://{address}/{}", if tls { "rediss" } else { "redis" }, self.database)
            }
            Topology::Sentinel(addresses, master) => format!("redis-sentinel://{}/{master}", list(addresses)),
            Topology::Cluster(addresses) => format!("redis-cluster://{}", list(addresses)),
        }
    }
}

impl fmt::Debug for RedisOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RedisOptions").field("url", &self.location()).finish_non_exhaustive()
    }
}

fn parse_database(text: &str) -> Result<i64, UrlError> {
    match text.parse::<u16>() {
        Ok(number) => Ok(i64::from(number)),
        Err(_) if text.is_empty() => Ok(0),
        Err(_) => invalid("the database must be a number"),
    }
}

/// Returns the topology and the database number.
fn parse_topology(kind: Scheme, hosts: &str, path: &str) -> Result<(Topology, i64), UrlError> {
    if kind == Scheme::Socket && hosts.is_empty() && !path.is_empty() {
        return Ok((Topology::Single(Address { host: format!("/{}", percent_decode(path)?), port: 0 }), 0));
    }
    let default_port = if kind == Scheme::Sentinel { 26379 } else { 6379 };
    let mut addresses =
        hosts.split(',').map(|host| parse_address(host, default_port)).collect::<Result<Vec<_>, _>>()?;
    match kind {
        Scheme::Socket => invalid("a socket URL has no host; use redis+unix:///PATH"),
        Scheme::Cluster if path.is_empty() => Ok((Topology::Cluster(addresses), 0)),
        Scheme::Cluster => invalid("a cluster URL must not name a database"),
        Scheme::Sentinel => {
            let (master, number) = path.split_once('/').unwrap_or((path, ""));
            let master = percent_decode(master)?;
            if master.is_empty() {
                return invalid("missing master name; use redis-sentinel://HOST:PORT,…/MASTER");
            }
            Ok((Topology::Sentinel(addresses, master), parse_database(number)?))
        }
        Scheme::Single | Scheme::SingleTls => match (addresses.pop(), addresses.is_empty()) {
            (Some(address), true) => Ok((Topology::Single(address), parse_database(path)?)),
            _ => invalid("expected one host; use redis-cluster:// or redis-sentinel:// for several"),
        },
    }
}

fn parse_address(text: &str, default_port: u16) -> Result<Address, UrlError> {
    let (host, port) = split_address(text);
    let port =
        port.map_or(Ok(default_port), str::parse).or_else(|_| invalid("the port must be a number up to 65535"))?;
    if host.is_empty() {
        return invalid("missing host");
    }
    Ok(Address { host: host.to_owned(), port })
}

fn parse_credentials(text: &str) -> Result<Credentials, UrlError> {
    // As in redis-cli, a single value is the password.
    let (user, password) = text.split_once(':').unwrap_or(("", text));
    let non_empty = |text: &str| percent_decode(text).map(|text| Some(text).filter(|text| !text.is_empty()));
    Ok(Credentials { user: non_empty(user)?, password: non_empty(password)? })
}

fn percent_decode(text: &str) -> Result<String, UrlError> {
    url::percent_decode(text).or_else(invalid)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(url: &str) -> RedisOptions {
        RedisOptions::from_url(url).expect("valid URL")
    }

    #[test]
    fn urls_parse_and_display_without_secrets() {
        for (url, expected) in [
            ("redis://h", "redis://h:6379/0"),
            ("valkey://s3cret@h", "redis://h:6379/0"),
            ("redis+unix://s3cret@/run/redis.sock?db=2", "redis+unix:///run/redis.sock?db=2"),
            ("redis://:s3cret@h:1/7", "redis://h:1/7"),
            ("rediss://me:s3cret%40@[::1]:1?tls_ca=/s3cret", "rediss://[::1]:1/0"),
            ("redis-cluster://me:s3cret@a:1,b:2?tls_ca=/x&tls=true", "redis-cluster://a:1,b:2"),
            ("redis-sentinel://a,b:2/main/3?sentinel_password=s3cret", "redis-sentinel://a:26379,b:2/main"),
        ] {
            let options = options(url);
            assert_eq!(options.location(), expected, "{url}");
            assert!(!format!("{options:?}").contains("s3cret"));
        }
        let parsed = options("rediss://me:p%40ss@h/2?tls_ca=/etc/a%20b.pem");
        assert_eq!(
            (parsed.credentials.user.as_deref(), parsed.credentials.password.as_deref()),
            (Some("me"), Some("p@ss"))
        );
        assert_eq!((parsed.database, parsed.tls.and_then(|tls| tls.roots)), (2, Some("/etc/a b.pem".into())));
    }

    #[test]
    fn url_errors_omit_secrets() {
        for url in [
            "mysql://user:s3cret@h",
            "redis://user:s3cret@",
            "redis://:s3cret@h:x",
            "redis://:s3cret@h/x",
            "redis://:s3cret@a,b",
            "redis://:s3cret@h?tls=true",
            "redis://:s3cret@h?tls_ca=/x",
            "redis://:s3cret@h?nonsense=s3cret",
            "redis://:s3cret@h?prefix=%7b",
            "redis://:s3cret%zz@h",
            "redis-cluster://:s3cret@a/1",
            "redis-sentinel://:s3cret@a",
        ] {
            let error = RedisOptions::from_url(url).expect_err(url).to_string();
            assert!(!error.contains("s3cret"), "{error}");
        }
    }

    #[test]
    fn malformed_escapes_are_rejected() {
        for value in ["%", "a%4", "%zz", "%+1", "%%41", "%ff"] {
            assert!(RedisOptions::from_url(&format!("redis://h?prefix={value}")).is_err(), "{value}");
        }
    }
}
