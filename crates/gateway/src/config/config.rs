//! The validated configuration.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use http::HeaderName;
use http::uri::Authority;
use oncekey::{Cors, ResponseOptions, Route};
use oncekey_core::{GuaranteeLevel, KeySource, Namespace};
use oncekey_store::encryption::{Keys, PlaintextPolicy};
use reqwest::Url;

use crate::config::jwt::JwtConfig;
use crate::config::scope::ScopeConfig;
use crate::config::{RedisUrl, SecretRef, StoreUrl, UpstreamUrl};

/// The complete, validated configuration.
#[derive(Clone, Debug)]
pub struct Config {
    /// Address of the main listener.
    pub listen: SocketAddr,
    /// Limits and timeouts for client connections.
    pub server: ServerConfig,
    /// TLS for the main listener, if enabled.
    pub tls: Option<TlsConfig>,
    /// The proxied API.
    pub upstream: UpstreamConfig,
    /// The admin listener.
    pub admin: AdminConfig,
    /// The record store.
    pub store: StoreConfig,
    /// Deletion of expired records.
    pub sweep: SweepConfig,
    /// Resource limits of this node.
    pub limits: Limits,
    /// Graceful shutdown.
    pub shutdown: ShutdownConfig,
    /// Options for responses generated before a route is matched.
    pub response_options: ResponseOptions,
    /// The origins that may read replays and generated responses, if any are configured.
    pub cors: Option<Cors>,
    /// The `Retry-After` value in responses generated before a route is matched.
    pub retry_after: Duration,
    /// Whether to log one line for each request.
    pub access_log: bool,
    /// Path prefix under which clients poll queued operations.
    pub operations_path: String,
    /// Forward authentication, if configured.
    pub auth: Option<AuthConfig>,
    /// JWT verification for `jwt:` scopes, if configured.
    pub jwt: Option<JwtConfig>,
    /// The protected routes. Never empty.
    pub routes: Vec<RouteConfig>,
}

/// Limits and timeouts for client connections.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    /// Maximum number of concurrent connections.
    pub max_connections: usize,
    /// Maximum number of concurrent streams per HTTP/2 connection.
    pub max_streams: u32,
    /// Maximum size of a request head, in bytes.
    pub max_header_bytes: usize,
    /// Maximum number of headers per request.
    pub max_headers: usize,
    /// Timeout for reading a request head, measured from its first byte.
    pub header_read_timeout: Duration,
    /// Maximum time between two chunks of a request body.
    pub body_read_timeout: Duration,
    /// Maximum time that writing a response may stall.
    pub write_timeout: Duration,
    /// Maximum time a connection stays open without a request.
    pub idle_timeout: Duration,
}

/// TLS settings of the main listener.
#[derive(Clone, Debug)]
pub struct TlsConfig {
    /// The certificate chain.
    pub cert: PathBuf,
    /// The private key.
    pub key: PathBuf,
    /// CA certificates for verifying clients. If `None`, no client certificate is requested.
    pub client_ca: Option<PathBuf>,
}

/// TLS settings for upstream connections.
#[derive(Clone, Debug)]
pub struct UpstreamTlsConfig {
    /// CA certificates for verifying the upstream. If `None`, the system roots are used.
    pub ca: Option<PathBuf>,
    /// The client certificate to present.
    pub cert: Option<PathBuf>,
    /// The private key. Set whenever `cert` is.
    pub key: Option<PathBuf>,
    /// The name expected in the upstream's certificate. If `None`, each URL's host is expected.
    pub server_name: Option<String>,
}

/// Connection settings for the proxied API.
#[derive(Clone, Debug)]
pub struct UpstreamConfig {
    /// The servers that share the requests. Never empty.
    pub urls: Vec<UpstreamUrl>,
    /// The `Host` header to send.
    pub host: UpstreamHost,
    /// The HTTP version to use.
    pub http: UpstreamHttp,
    /// TLS settings, if any URL is `https`.
    pub tls: Option<UpstreamTlsConfig>,
    /// Keyed requests only reuse connections that have been idle for less than this.
    pub idle_timeout: Duration,
    /// Connect timeout for unprotected requests. Protected requests use their route's timeout.
    pub connect_timeout: Duration,
}

impl UpstreamConfig {
    /// Lists the URLs for a message.
    pub fn describe(&self) -> String {
        self.urls.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    }
}

/// The `Host` header of upstream requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UpstreamHost {
    /// The client's header.
    Preserve,
    /// The host and port of the URL that receives the request.
    Upstream,
    /// A fixed host name, optionally with a port.
    Fixed(Authority),
}

/// Forward authentication.
#[derive(Clone, Debug)]
pub struct AuthConfig {
    /// The endpoint that checks credentials.
    pub url: Url,
    /// The request headers to send in addition to `Authorization` and `Cookie`.
    pub headers: Vec<HeaderName>,
    /// Timeout for one check.
    pub timeout: Duration,
}

/// The HTTP version for upstream connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpstreamHttp {
    /// HTTP/1.1, unless the upstream negotiates HTTP/2 through ALPN.
    Auto,
    /// HTTP/1.1.
    Http1,
    /// HTTP/2 only: with prior knowledge over plain TCP, negotiated through ALPN over TLS.
    Http2,
}

/// The admin listener.
#[derive(Clone, Debug)]
pub struct AdminConfig {
    /// The address to listen on.
    pub listen: SocketAddr,
    /// Location of the read-write token, if any.
    pub token: Option<SecretRef>,
    /// Location of the read-only token, if any.
    pub read_token: Option<SecretRef>,
}

/// Store connection settings and timeouts.
#[derive(Clone, Debug)]
pub struct StoreConfig {
    /// The store URL.
    pub url: StoreUrl,
    /// The Redis server that holds locks in front of PostgreSQL, if any.
    pub redis_lock: Option<RedisUrl>,
    /// The namespace, which is part of every record's identity.
    pub namespace: Namespace,
    /// How long a node is considered alive after its last heartbeat.
    pub lease: Duration,
    /// Timeout for a claim.
    pub timeout: Duration,
    /// Number of connections to a PostgreSQL or Redis server.
    pub connections: u32,
    /// Number of Redis replicas that must acknowledge a claim before execution.
    pub wait_replicas: u32,
    /// The level to assume for the store. See `oncekey_store::Guarantee::assume`.
    pub assume_guarantee: Option<GuaranteeLevel>,
    /// Encryption at rest, if enabled.
    pub encryption: Option<EncryptionConfig>,
    /// How long to wait for the store at startup.
    pub start_timeout: Duration,
    /// Whether `serve` upgrades the schema.
    pub auto_migrate: bool,
    /// How long to retry recording an outcome.
    pub record_retry_timeout: Duration,
    /// How long a completed record may be replayed from the in-memory cache.
    pub replay_cache_ttl: Duration,
}

/// Encryption at rest.
#[derive(Clone, Debug)]
pub struct EncryptionConfig {
    /// Locations of the keys. The first key is used for encryption.
    pub key_refs: Vec<SecretRef>,
    /// The keys, or `None` until they have been read.
    pub keys: Option<Arc<Keys>>,
    /// How to treat unencrypted records.
    pub plaintext: PlaintextPolicy,
}

/// Settings for deleting expired records.
#[derive(Clone, Copy, Debug)]
pub struct SweepConfig {
    /// Time between sweeps.
    pub interval: Duration,
    /// Maximum number of records deleted per batch.
    pub batch_size: u32,
}

/// Resource limits of this node.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Maximum number of keyed requests executing concurrently.
    pub inflight: usize,
    /// Maximum total size of buffered bodies, in bytes.
    pub buffered: u64,
    /// Maximum number of waiting duplicates across all keys.
    pub waiters: usize,
    /// Maximum number of queued operations executing concurrently.
    pub workers: usize,
    /// Approximate maximum size of all queued requests in the namespace, in bytes.
    pub queued: u64,
}

/// Graceful shutdown settings.
#[derive(Clone, Copy, Debug)]
pub struct ShutdownConfig {
    /// How long to keep accepting connections after the signal.
    pub delay: Duration,
    /// How long to wait for running executions after `delay`.
    pub timeout: Duration,
}

/// A protected route and the settings that the gateway resolves at startup.
#[derive(Clone, Debug)]
pub struct RouteConfig {
    /// The route, without its scope extractors.
    pub route: Route,
    /// The scope sources, in order of preference.
    pub scope: Vec<ScopeConfig>,
    /// The minimum guarantee level required to start.
    pub min_guarantee: Option<GuaranteeLevel>,
}

impl RouteConfig {
    /// Returns whether the scope may come from a client certificate.
    pub fn uses_client_cert(&self) -> bool {
        self.scope.contains(&ScopeConfig::ClientCertificate)
    }

    /// Returns whether the route is in shadow mode.
    pub fn is_shadow(&self) -> bool {
        self.route.is_shadow()
    }

    /// Returns whether the route can queue requests for later execution.
    pub fn allows_async(&self) -> bool {
        self.route.is_async()
    }

    /// Returns the request headers that identify the operation to the gateway or the upstream.
    pub fn identity_headers(&self) -> Vec<HeaderName> {
        let sources = self.route.get_key_sources();
        let keys = sources.iter().filter_map(KeySource::header).chain(self.route.get_forward_key_as()).cloned();
        self.scope.iter().filter_map(ScopeConfig::header).chain(keys).collect()
    }
}
