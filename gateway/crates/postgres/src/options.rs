//! Store options.

mod url;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use oncekey_core::Namespace;
use oncekey_core::sql::Schema;
use oncekey_store::Clock;
use oncekey_store::tls::TlsOptions;
use tokio_postgres::Config;
use tokio_postgres::config::Host;

/// Connection settings and limits for a [`PostgresStore`](crate::PostgresStore).
///
/// ```
/// use std::time::Duration;
/// use oncekey_postgres::PostgresOptions;
///
/// let options = PostgresOptions::from_url("postgres://oncekey:secret@db/orders")?
///     .with_connections(8)
///     .with_timeout(Duration::from_secs(5));
/// assert_eq!(options.redacted_url(), "postgres://db:5432/orders");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct PostgresOptions {
    /// Never empty. The entries differ only in their address.
    pub(crate) hosts: Vec<Config>,
    /// The arguments from which `hosts` was parsed.
    url: String,
    defaults: Vec<(String, String)>,
    url_file: Option<PathBuf>,
    pub(crate) schema: Schema,
    pub(crate) namespace: Namespace,
    pub(crate) tls: TlsOptions,
    pub(crate) clock: Option<Arc<dyn Clock>>,
    pub(crate) connections: u32,
    pub(crate) queue_capacity: usize,
    pub(crate) timeout: Duration,
    pub(crate) lock_timeout: Duration,
}

/// An invalid PostgreSQL URL. The message omits the URL, which may contain a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct UrlError(String);

/// The default `application_name`.
const APPLICATION_NAME: &str = "oncekey";

impl PostgresOptions {
    /// Parses a libpq URL:
    /// `postgres://USER[:PASSWORD]@HOST[:PORT][,HOST[:PORT]…]/DATABASE[?PARAMETER=VALUE&…]`.
    ///
    /// Supports libpq's common parameters, including `sslmode`, `sslrootcert`, `sslcert`, `sslkey`
    /// and `passfile`. With several hosts, the writable one is used, because claims must not read
    /// from a replica. Reads the password file, if one is needed, with blocking I/O. The store reads
    /// it again for each new connection.
    ///
    /// `oncekey_schema=NAME` selects the schema that holds the store. The default is `oncekey`.
    pub fn from_url(url: &str) -> Result<Self, UrlError> {
        Self::from_url_with_defaults(url, &[])
    }

    /// Like [`from_url`](Self::from_url), with values for the parameters that the URL omits, such as
    /// `password`. The values are not percent-encoded. If a name is repeated, the last value applies.
    #[doc(hidden)]
    pub fn from_url_with_defaults(url: &str, defaults: &[(&str, String)]) -> Result<Self, UrlError> {
        let (mut hosts, tls, schema) = url::parse(url, defaults)?;
        hosts.iter_mut().for_each(Self::set_defaults);
        Ok(Self {
            hosts,
            url: url.to_owned(),
            defaults: defaults.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect(),
            url_file: None,
            schema,
            namespace: Namespace::default(),
            tls,
            clock: None,
            connections: 4,
            queue_capacity: 8192,
            timeout: Duration::from_secs(10),
            lock_timeout: Duration::from_secs(1),
        })
    }

    /// Sets the application name and the timeouts that detect a dead peer, unless the URL sets them.
    fn set_defaults(config: &mut Config) {
        if config.get_application_name().is_none() {
            config.application_name(APPLICATION_NAME);
        }
        if config.get_connect_timeout().is_none() {
            config.connect_timeout(Duration::from_secs(5));
        }
        if config.get_tcp_user_timeout().is_none() {
            config.tcp_user_timeout(Duration::from_secs(15));
        }
        if config.get_keepalives_interval().is_none() {
            config.keepalives_idle(Duration::from_secs(15));
            config.keepalives_interval(Duration::from_secs(5));
            config.keepalives_retries(3);
        }
    }

    /// Names the file that contains the URL. New connections read it again to get the current credentials.
    #[must_use]
    pub fn with_url_file(mut self, path: Option<PathBuf>) -> Self {
        self.url_file = path;
        self
    }

    /// Reads the URL file and the password file again, with blocking I/O. Returns `None` if the URL is
    /// unreadable or now names another store, which would not have the records.
    pub(crate) fn reread_hosts(&self) -> Option<Vec<Config>> {
        // A pipe can be read only once.
        let file = self.url_file.as_ref().filter(|path| path.is_file());
        let url = file.map_or_else(|| Ok(self.url.clone()), std::fs::read_to_string).ok()?;
        let defaults: Vec<_> = self.defaults.iter().map(|(name, value)| (name.as_str(), value.clone())).collect();
        let new = Self::from_url_with_defaults(url.trim(), &defaults).ok()?;
        // Without a database name, the user selects the database.
        let [before, after] = [self, &new].map(|options| options.hosts[0].get_dbname().or(options.hosts[0].get_user()));
        (before == after && new.redacted_url() == self.redacted_url()).then_some(new.hosts)
    }

    /// Binds the store to `namespace`, which isolates it from other services that share the tables.
    /// Defaults to `default`.
    #[must_use]
    pub fn with_namespace(mut self, namespace: Namespace) -> Self {
        self.namespace = namespace;
        self
    }

    /// Sets the number of connections, at least four: one for claims and outcomes, one for outcomes
    /// that would otherwise be delayed, one for scans, and the rest for lookups. Each connection
    /// serves many calls concurrently. Defaults to 4.
    #[must_use]
    pub fn with_connections(mut self, connections: u32) -> Self {
        self.connections = connections;
        self
    }

    /// Sets the maximum number of pending claims and, separately, of pending outcomes. Further calls
    /// fail immediately with `NotApplied`. Defaults to 8192.
    #[must_use]
    pub fn with_queue_capacity(mut self, capacity: usize) -> Self {
        self.queue_capacity = capacity;
        self
    }

    /// Sets the time limit for one batch or lookup. On timeout, the connection is dropped so that
    /// a hung server cannot block callers forever. The statement is not cancelled on the server.
    /// While it waits there for a table lock, a standby or the WAL, the store is unavailable (protocol rule D7).
    /// Defaults to 10s.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sets how long a claim or outcome waits for a row lock. Defaults to 1s.
    #[must_use]
    pub fn with_lock_timeout(mut self, timeout: Duration) -> Self {
        self.lock_timeout = timeout;
        self
    }

    /// Uses `clock` instead of the server's clock. For tests only: nodes with separate clocks
    /// disagree about expiry.
    #[must_use]
    #[doc(hidden)]
    pub fn with_clock(mut self, clock: Arc<dyn Clock>) -> Self {
        self.clock = Some(clock);
        self
    }

    /// Returns the hosts, ports, database and any custom schema for display, without credentials.
    pub fn redacted_url(&self) -> String {
        let address = |config: &Config| {
            let port = config.get_ports().first().unwrap_or(&5432);
            config.get_hosts().first().map(|host| match host {
                Host::Tcp(name) => format!("{name}:{port}"),
                #[cfg(unix)]
                Host::Unix(path) => format!("{}:{port}", path.display()),
            })
        };
        let hosts: Vec<_> = self.hosts.iter().filter_map(address).collect();
        let url = format!("postgres://{}/{}", hosts.join(","), self.hosts[0].get_dbname().unwrap_or_default());
        if self.schema == Schema::default() { url } else { format!("{url}?oncekey_schema={}", self.schema) }
    }
}

impl std::fmt::Debug for PostgresOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PostgresOptions").field("location", &self.redacted_url()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use oncekey_store::tls::Verification;
    use tokio_postgres::config::{SslMode, TargetSessionAttrs};

    use super::*;

    fn options(url: &str) -> PostgresOptions {
        PostgresOptions::from_url(url).expect("valid URL")
    }

    fn parse_error(url: &str) -> String {
        PostgresOptions::from_url(url).expect_err("invalid URL").to_string()
    }

    #[test]
    fn redacted_url_omits_credentials() {
        let multi_host = options("postgresql://user:secret@one,two:5433/orders?application_name=x");
        assert_eq!(multi_host.redacted_url(), "postgres://one:5432,two:5433/orders");
        assert!(!format!("{multi_host:?}").contains("secret"));
        assert!(!format!("{multi_host:?}").contains("user"));
    }

    #[test]
    fn schema_is_validated_and_displayed() {
        assert_eq!(options("postgres://h/d?oncekey_schema=oncekey").redacted_url(), "postgres://h:5432/d");
        let custom = options("postgres://h/d?oncekey_schema=billing_keys");
        assert_eq!(custom.redacted_url(), "postgres://h:5432/d?oncekey_schema=billing_keys");
        for name in ["Billing", "1st", "a.b", "a%22b"] {
            assert!(parse_error(&format!("postgres://h/d?oncekey_schema={name}")).contains("oncekey_schema"), "{name}");
        }
    }

    #[test]
    fn ssl_modes_match_libpq() {
        let parse = |parameters: &str| options(&format!("postgres://u@h/d?{parameters}"));
        for (parameters, mode, verify, roots) in [
            ("sslmode=allow", SslMode::Prefer, Verification::Disabled, None),
            ("sslrootcert=system", SslMode::Require, Verification::Host, None),
            ("sslmode=require&host=/run", SslMode::Disable, Verification::Disabled, None),
            ("", SslMode::Prefer, Verification::Disabled, None),
            ("sslmode=disable", SslMode::Disable, Verification::Disabled, None),
            ("sslmode=prefer", SslMode::Prefer, Verification::Disabled, None),
            ("sslmode=require", SslMode::Require, Verification::Disabled, None),
            (
                "sslmode=require&sslrootcert=/etc/a%20b.pem",
                SslMode::Require,
                Verification::Authority,
                Some("/etc/a b.pem"),
            ),
            (
                "sslmode=verify-ca&sslrootcert=/etc/a%20b.pem",
                SslMode::Require,
                Verification::Authority,
                Some("/etc/a b.pem"),
            ),
            ("sslmode=verify-ca", SslMode::Require, Verification::Host, None),
            ("sslmode=require&sslrootcert=system", SslMode::Require, Verification::Host, None),
            ("sslmode=verify-full", SslMode::Require, Verification::Host, None),
            ("sslrootcert=system&sslmode=verify-full", SslMode::Require, Verification::Host, None),
        ] {
            let options = parse(parameters);
            assert_eq!((options.hosts[0].get_ssl_mode(), options.tls.verification), (mode, verify), "{parameters}");
            assert_eq!(options.tls.roots, roots.map(Into::into), "{parameters}");
        }
    }

    #[test]
    fn system_roots_are_refused_with_a_mode_that_ignores_them() {
        for mode in ["prefer", "allow", "disable"] {
            let error = PostgresOptions::from_url(&format!("postgres://h/d?sslmode={mode}&sslrootcert=system"));
            assert!(error.is_err_and(|error| error.to_string().contains("use sslmode=verify-full")), "{mode}");
        }
    }

    #[test]
    fn parameters_mean_the_same_as_in_libpq() {
        for (url, location) in [
            ("postgres://h/d?port=6432", "postgres://h:6432/d"),
            ("postgres://:6432/d?host=/run/postgresql", "postgres:///run/postgresql:6432/d"),
            ("postgres://%2Frun/d", "postgres:///run:5432/d"),
            ("postgres://[::1],[::2]:1?dbname=it's", "postgres://::1:5432,::2:1/it's"),
            ("postgres://u:a?b@h/d?user=me@example.com", "postgres://h:5432/d"),
            ("postgres://h/d?gssencmode=disable&client_encoding=utf8&keepalives_count=2", "postgres://h:5432/d"),
        ] {
            assert_eq!(options(url).redacted_url(), location, "{url}");
        }
        let config = &options("postgres://h?tcp_user_timeout=1500").hosts[0];
        assert_eq!(config.get_tcp_user_timeout(), Some(&Duration::from_millis(1500)));
        assert!(parse_error("postgres://h?gssencmode=require").contains("gssencmode"));
    }

    #[test]
    fn password_comes_from_url_then_defaults_then_file() {
        let directory = oncekey_testkit::scratch_dir().expect("create directory");
        let file = directory.path().join("pgpass");
        std::fs::write(&file, "other:*:*:*:wrong\nh:5432:*:u:in\\:file\n").expect("write file");
        let defaults = [("passfile", file.display().to_string()), ("password", "default".to_owned())];
        for (url, defaults, expected) in [
            ("postgres://u:url@h/d", &defaults[..], Some("url")),
            ("postgres://u@h/d", &defaults[..], Some("default")),
            ("postgres://u@h/d", &defaults[..1], Some("in:file")),
            ("postgres://u@h:1/d", &defaults[..1], None),
            ("postgres://u@h,other/d", &defaults[..1], None),
        ] {
            let options = PostgresOptions::from_url_with_defaults(url, defaults).expect(url);
            assert_eq!(options.hosts[0].get_password(), expected.map(str::as_bytes), "{url}");
        }
    }

    #[test]
    fn requires_primary() {
        for parameters in
            ["", "?target_session_attrs=read-write", "?target_session_attrs=primary", "?target_session_attrs=any"]
        {
            let options = options(&format!("postgres://u@h{parameters}"));
            assert_eq!(options.hosts[0].get_target_session_attrs(), TargetSessionAttrs::ReadWrite);
        }
        assert!(parse_error("postgres://u@h/d?target_session_attrs=standby").contains("replica"));
    }

    #[test]
    fn parse_errors_omit_secrets() {
        for url in [
            "mysql://user:secret@h/d",
            "postgres://user:secret@/d",
            "postgres://user:secret@h:x/d",
            "postgres://user:secret@h/d?sslmode=secret",
            "postgres://user:secret@h/d?nonsense=secret",
            "postgres://user:secret@h/d?sslmode",
            "postgres://user:secret@h/d?sslrootcert=%zz&password=secret",
        ] {
            assert!(!parse_error(url).contains("secret"), "{}", parse_error(url));
        }
        assert!(parse_error("postgres://h/d?nonsense=1").contains("nonsense"));
    }

    #[test]
    fn malformed_escapes_are_rejected() {
        for value in ["%", "a%4", "%zz", "%+1", "%%41", "%ff"] {
            assert!(PostgresOptions::from_url(&format!("postgres://h/d?sslrootcert={value}")).is_err(), "{value}");
        }
    }
}
