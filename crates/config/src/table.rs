//! The table of all settings, with their types and defaults. Parsing, environment variables,
//! `check-config` and the reference in `docs/configuration.md` are derived from it.

use super::kind::Kind;

/// Where a setting may appear in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Level {
    /// At the top level, or in a section if the name contains a dot.
    Top,
    /// In `[defaults]` and in each `[[route]]`.
    Route,
    /// At the top level, in `[defaults]` and in each `[[route]]`. The most specific value wins.
    Everywhere,
    /// In a `[[route]]` only.
    RouteOnly,
}

/// The definition of a setting.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Setting {
    /// The name, with a dot after the section or table name.
    pub(crate) name: &'static str,
    /// Where the setting may appear.
    pub(crate) level: Level,
    /// The type and allowed range.
    pub(crate) kind: Kind,
    /// The default value, in environment variable syntax.
    pub(crate) default: Option<&'static str>,
    /// The description in the reference documentation.
    #[cfg_attr(not(test), expect(dead_code, reason = "only read by the test that checks the reference documentation"))]
    pub(crate) description: &'static str,
}

impl Setting {
    /// Returns the setting's environment variable. Settings limited to `[[route]]` have none.
    pub(crate) fn variable(&self) -> Option<String> {
        (self.level != Level::RouteOnly)
            .then(|| format!("ONCEKEY_{}", self.name.replace('.', "_").to_ascii_uppercase()))
    }
}

/// The prefix of settings that declare the store's server configuration.
pub(crate) const DECLARE_PREFIX: &str = "declare.";

/// Looks up a setting by level and name.
pub(crate) fn find(level: Level, name: &str) -> Option<&'static Setting> {
    SETTINGS.iter().find(|setting| setting.level == level && setting.name == name)
}

const fn setting(name: &'static str, level: Level, kind: Kind, description: &'static str) -> Setting {
    Setting { name, level, kind, default: None, description }
}

const fn top(name: &'static str, kind: Kind, default: &'static str, description: &'static str) -> Setting {
    Setting { default: Some(default), ..setting(name, Level::Top, kind, description) }
}

const fn route(name: &'static str, kind: Kind, default: &'static str, description: &'static str) -> Setting {
    Setting { default: Some(default), ..setting(name, Level::Route, kind, description) }
}

use Kind::{Bool, Count, Duration, Keyword, Seconds, Size};
use Level::{Everywhere, Route, RouteOnly, Top};

/// All settings, in display order.
#[rustfmt::skip]
pub(crate) const SETTINGS: &[Setting] = &[
    top("listen", Kind::Address, "127.0.0.1:8080", "Address to listen on."),
    top("upstream", Kind::Upstream, "http://127.0.0.1:3000", "URL of the API to proxy to."),
    top("store", Kind::Store, "sqlite:oncekey.db", "URL of the record store. Relative paths start at the working directory."),
    setting("fast", Top, Kind::Redis, "Redis or Valkey cache in front of a `postgres://` store. It serves replays and detects duplicates."),
    top("fast_mode", Keyword(&["cache", "lock"]), "cache", "With `cache`, the store grants claims. With `lock`, only Redis does, which is unsafe for payments."),
    top("profile", Keyword(&["default", "ietf", "stripe"]), "default", "Status code profile for error responses. See [problems](problems/README.md)."),
    top("namespace", Kind::Namespace, "default", "Separates the records of services that share a store. Give each service its own."),
    top("lease", Duration("1s", "1h"), "30s", "How long a node is considered alive after its last heartbeat."),
    top("upstream_idle", Duration("0s", "1h"), "1s", "Keyed requests only reuse upstream connections that have been idle for less than this."),
    top("upstream_http", Keyword(&["auto", "1.1", "2"]), "auto", "Upstream HTTP version. `auto` negotiates over TLS and uses 1.1 otherwise. `2` uses prior knowledge \
         without TLS."),
    top("cache_for", Duration("0s", "1h"), "1s", "How long a completed record is cached in memory. A purge reaches other nodes within this time."),
    top("store_timeout", Duration("10ms", "10m"), "5s", "Timeout for claiming a key in the store."),
    top("store_connections", Count(4, 1000), "4", "Connections to PostgreSQL, or to each Redis server. PostgreSQL uses one for claims and outcomes, one \
         for delayed outcomes, one for slow operations and the rest for reads."),
    top("wait_replicas", Count(0, 100), "0", "Number of Redis replicas that must acknowledge a claim before the request is forwarded."),
    top("start_timeout", Duration("0s", "1d"), "60s", "How long to wait for the store at startup before exiting with status 69."),
    top("auto_migrate", Bool, "true", "Create or upgrade the schema at startup. If disabled, an outdated schema exits with status 69."),
    top("single_node", Bool, "false", "Confirms that all processes run on one host. Required for SQLite and memory stores in Kubernetes."),
    top("record_retry", Duration("0s", "7d"), "10m", "How long to retry recording an outcome after a store error."),
    top("drain", Duration("0s", "1d"), "70s", "How long to wait for running executions during shutdown."),
    top("drain_delay", Duration("0s", "1h"), "0s", "How long to keep accepting connections after SIGTERM."),
    top("max_inflight", Count(1, 1_000_000), "4096", "Maximum number of keyed requests executing concurrently."),
    top("max_buffered", Size("64KiB", "1024GiB"), "256MiB", "Maximum total size of bodies held in memory."),
    top("max_waiters_all", Count(0, 10_000_000), "10000", "Maximum number of waiting duplicates across all keys."),
    top("async_workers", Count(1, 10_000), "16", "Maximum number of queued operations that this node executes concurrently."),
    top("operations_path", Kind::PathPrefix, "/oncekey/operations", "Path prefix for polling queued operations. Served only if a route enables `async`."),
    top("max_records_per_scope", Count(0, 100_000_000), "0", "Approximate limit on records per scope (`quota-exceeded`). 0 disables the quota."),
    top("max_connections", Count(1, 1_000_000), "10000", "Maximum number of client connections. At the limit, the longest-idle connection is closed; if none \
         is idle, new ones wait."),
    top("max_streams", Count(1, 10_000), "100", "Maximum number of concurrent requests per HTTP/2 connection."),
    top("max_header_bytes", Size("8KiB", "1MiB"), "16KiB", "Maximum size of a request head, including all headers (431)."),
    top("max_headers", Count(10, 10_000), "100", "Maximum number of request headers (431, or 400 in HTTP/2)."),
    top("head_timeout", Duration("10ms", "1h"), "30s", "Timeout for receiving a request head, measured from its first byte."),
    top("body_timeout", Duration("10ms", "1h"), "30s", "How long a request body may stall before the response has started (`request-invalid`)."),
    top("write_timeout", Duration("10ms", "1h"), "60s", "How long a client may stop reading a response before it is disconnected."),
    top("idle_timeout", Duration("10ms", "1d"), "75s", "Timeout for idle client connections. Set it higher than the load balancer's idle timeout."),
    setting("tls.cert", Top, Kind::File, "PEM certificate chain that enables TLS on `listen`. Reloaded when the file changes."),
    setting("tls.key", Top, Kind::File, "Unencrypted PEM private key for `tls.cert`."),
    setting("client_cert.ca", Top, Kind::File, "PEM CA certificates for verifying clients. Required for the `client-cert` scope source."),
    setting("upstream_tls.ca", Top, Kind::File, "PEM CA certificates for verifying an https upstream, instead of the system roots."),
    setting("upstream_tls.cert", Top, Kind::File, "PEM client certificate to present to an https upstream."),
    setting("upstream_tls.key", Top, Kind::File, "Unencrypted PEM private key for `upstream_tls.cert`."),
    setting("upstream_tls.server_name", Top, Kind::ServerName, "Name expected in the upstream's certificate. Defaults to the host of `upstream`."),
    top("admin.listen", Kind::Address, "127.0.0.1:9464", "Address for health checks, metrics and the admin API. Without a token, a non-loopback address serves \
         health and metrics only."),
    setting("admin.token", Top, Kind::Secret, "Location of the read-write admin token. `ONCEKEY_ADMIN_TOKEN` may contain the token itself."),
    setting("admin.read_token", Top, Kind::Secret, "Location of the read-only admin token. If it is the only token, the admin API is read-only."),
    setting("jwt.jwks", Top, Kind::Jwks, "Key set for verifying the tokens of `jwt:` scopes."),
    setting("jwt.issuer", Top, Kind::Text, "Required value of the `iss` claim."),
    setting("jwt.audience", Top, Kind::Texts, "Accepted audiences. The `aud` claim must contain one of them."),
    top("jwt.leeway", Duration("0s", "1h"), "60s", "Allowed clock skew for `exp` and `nbf`."),
    top("sweep.every", Duration("100ms", "1d"), "1m", "How often expired records are deleted."),
    top("sweep.batch", Count(1, 100_000), "1000", "Maximum number of records deleted per batch."),
    setting("encryption.keys", Top, Kind::Secrets, "Locations of the keys for encrypting responses and fingerprints, each 32 bytes in base64. The first \
         key encrypts and all keys decrypt. See [encryption](encryption.md)."),
    top("encryption.unencrypted", Keyword(&["read", "refuse"]), "read", "Whether unencrypted records are read or treated as corrupt (`record-unreadable`)."),
    setting("declare.fsync", Top, Keyword(&["on", "off"]), "PostgreSQL's `fsync`, if it cannot be queried."),
    setting("declare.full_page_writes", Top, Keyword(&["on", "off"]), "PostgreSQL's `full_page_writes`, if it cannot be queried."),
    setting("declare.synchronous_commit", Top, Keyword(&["remote_apply", "on", "remote_write", "local", "off"]), "PostgreSQL's `synchronous_commit`, if it cannot be queried."),
    setting("declare.standbys", Top, Keyword(&["none", "synchronous", "asynchronous"]), "PostgreSQL's failover standbys, if they cannot be queried. An asynchronous standby may lack the \
         latest commits."),
    setting("declare.maxmemory_policy", Top, Keyword(&["noeviction", "evicting"]), "Whether Redis's `maxmemory-policy` evicts keys, if it cannot be queried."),
    setting("declare.appendonly", Top, Keyword(&["yes", "no"]), "Redis's `appendonly`, if it cannot be queried."),
    setting("declare.appendfsync", Top, Keyword(&["always", "everysec", "no"]), "Redis's `appendfsync`, if it cannot be queried."),

    Setting { default: Some("urn:oncekey:problem:"), ..setting("problem_type_base", Everywhere, Kind::TypeBase, "Prefix of the `type` URI in problem responses.") },

    route("mode", Keyword(&["enforce", "shadow"]), "enforce", "`shadow` forwards all requests unchanged and counts how they would have been handled. See \
         [shadow](shadow.md)."),
    setting("path", RouteOnly, Kind::Path, "Path pattern. If omitted, the route matches every path that no other route does."),
    Setting { default: Some("POST,PUT,PATCH,DELETE"), ..setting("methods", RouteOnly, Kind::Methods, "HTTP methods to protect.") },
    route("key", Keyword(&["optional", "required"]), "optional", "Whether a request without a key passes through or is rejected (`key-missing`)."),
    route("key_header", Kind::KeyHeader, "Idempotency-Key", "Header that carries the idempotency key."),
    route("key_format", Keyword(&["any", "uuid", "uuid4"]), "any", "Required key format."),
    route("scope", Kind::Scope, "header:X-Account-Id", "Sources of the scope, such as an account, that a key belongs to. The first source with a value is used."),
    route("ttl", Duration("100ms", "3650d"), "48h", "Retention time for `completed` and `failed` records."),
    route("unknown_ttl", Duration("100ms", "3650d"), "30d", "Retention time for `unknown` records."),
    route("wait", Duration("0s", "1h"), "1s", "How long a duplicate waits for the first request's outcome."),
    route("retry_after", Seconds("0s", "1d"), "2s", "Value of the `Retry-After` header."),
    route("retry_status", Kind::Statuses, "401,403,408,425,429", "Upstream statuses after which a retry executes again."),
    route("unknown_status", Kind::Statuses, "502,504", "Upstream statuses that leave the outcome unknown."),
    setting("in_progress_status", Route, Kind::Number(&[202, 409, 423, 425]), "Status returned while an operation is still running. Defaults to 202 in the `default` profile and \
         409 in `ietf` and `stripe`."),
    route("answer_headers", Kind::ResponseHeaders, "", "Headers added to responses that oncekey generates, for example for CORS."),
    route("on_store_error", Keyword(&["closed", "open"]), "closed", "Whether requests are rejected (`closed`) or forwarded unprotected (`open`) while the store is unavailable."),
    route("on_unknown", Keyword(&["hold", "retry", "probe"]), "hold", "How to handle an unknown outcome: wait for an operator, let the next retry execute, or query `probe_url`."),
    setting("probe_url", Route, Kind::ProbeUrl, "URL template for looking up an operation's outcome when `on_unknown` is `probe`."),
    setting("probe_headers", Route, Kind::ProbeHeaders, "Headers sent with a probe. The client's headers are not forwarded."),
    setting("probe_settle", Route, Duration("0s", "30d"), "Time after the claim from which a 404 from `probe_url` means that the operation did not run. \
         Defaults to `upstream_timeout`."),
    route("async", Keyword(&["never", "allowed", "always"]), "never", "Which requests are queued for later execution: none, those with `Prefer: respond-async`, or all. See \
         [long operations](long-operations.md)."),
    route("max_attempts", Count(1, 1000), "5", "Maximum total number of executions when retrying an unknown outcome or a queued operation."),
    route("trust_outcome", Bool, "false", "Trust the outcome that the upstream reports in `Oncekey-Outcome`."),
    setting("require", Route, Keyword(&["best_effort", "at_most_once_until_failover", "at_most_once", "exactly_once"]), "Minimum guarantee level. Startup fails if it is not met."),
    route("max_request", Size("0B", "4GiB"), "1MiB", "Maximum body size of a keyed request (`body-too-large`)."),
    route("max_response", Size("0B", "4GiB"), "1MiB", "Maximum size of a recorded response body."),
    route("max_waiters", Count(0, 1_000_000), "64", "Maximum number of waiting duplicates per key."),
    route("connect_timeout", Duration("10ms", "1h"), "5s", "Timeout for connecting to the upstream."),
    route("answer_timeout", Duration("10ms", "1d"), "60s", "How long the first request waits for its response. Execution continues afterwards."),
    route("upstream_timeout", Duration("10ms", "7d"), "10m", "Timeout for an execution."),
    route("record_timeout", Duration("10ms", "1h"), "5s", "How long a response may be delayed while it is being recorded."),
    route("forward_key_as", Kind::KeyHeaders, "", "Additional upstream request headers that carry a key derived from the scope and key."),
    route("stream", Bool, "false", "Stream responses as they arrive without recording their bodies."),
    route("store_set_cookie", Bool, "false", "Record and replay `Set-Cookie`."),
    route("drop_headers", Kind::Headers, "", "Additional response headers to exclude from the record."),
    route("fingerprint.ignore", Kind::Pointers, "", "JSON body fields to exclude from the fingerprint, such as timestamps or trace IDs."),
    route("fingerprint.headers", Kind::FingerprintHeaders, "", "Request headers to include in the fingerprint."),
];
