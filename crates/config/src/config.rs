//! The validated configuration. See [`crate::settings`] for parsing and merging.

mod build;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, HeaderName};
use oncekey_core::{GuaranteeLevel, Namespace};
use oncekey_store_sealed::{Keys, PlaintextPolicy};
use oncekey_tower::{Mode, RequestRules, ResponseOptions, Route};

use crate::jwt::{JwtConfig, JwtVerifier};
use crate::scopes::ScopeConfig;
use crate::server::ServerOptions;
use crate::settings::{ProbeHeaders, ProbeUrl, RedisUrl, SecretRef, StoreUrl, UpstreamUrl};

/// The complete, validated configuration.
#[derive(Clone, Debug)]
pub(crate) struct Config {
    /// Address of the main listener.
    pub(crate) listen: SocketAddr,
    /// Limits and timeouts for client connections.
    pub(crate) server: ServerOptions,
    /// TLS for the main listener, if enabled.
    pub(crate) tls: Option<TlsConfig>,
    /// The proxied API.
    pub(crate) upstream: UpstreamConfig,
    /// The admin listener.
    pub(crate) admin: AdminConfig,
    /// The record store.
    pub(crate) store: StoreConfig,
    /// Deletion of expired records.
    pub(crate) sweep: SweepConfig,
    /// Resource limits of this node.
    pub(crate) limits: Limits,
    /// Graceful shutdown.
    pub(crate) drain: DrainConfig,
    /// Options for responses generated before a route is matched.
    pub(crate) response_options: ResponseOptions,
    /// The `Retry-After` value in those responses.
    pub(crate) retry_after: Duration,
    /// Path prefix under which clients poll queued operations.
    pub(crate) operations_path: String,
    /// JWT verification for `jwt:` scopes, if configured.
    pub(crate) jwt: Option<JwtConfig>,
    /// The protected routes. Never empty.
    pub(crate) routes: Vec<RouteConfig>,
}

/// TLS settings of the main listener.
#[derive(Clone, Debug)]
pub(crate) struct TlsConfig {
    /// The certificate chain.
    pub(crate) cert: PathBuf,
    /// The private key.
    pub(crate) key: PathBuf,
    /// CA certificates for verifying clients. If `None`, no client certificate is requested.
    pub(crate) client_ca: Option<PathBuf>,
}

/// TLS settings for upstream connections.
#[derive(Clone, Debug)]
pub(crate) struct UpstreamTlsConfig {
    /// CA certificates for verifying the upstream. If `None`, the system roots are used.
    pub(crate) ca: Option<PathBuf>,
    /// The client certificate to present.
    pub(crate) cert: Option<PathBuf>,
    /// The private key. Set whenever `cert` is.
    pub(crate) key: Option<PathBuf>,
    /// The name expected in the upstream's certificate.
    pub(crate) server_name: String,
}

/// Connection settings for the proxied API.
#[derive(Clone, Debug)]
pub(crate) struct UpstreamConfig {
    /// The base URL.
    pub(crate) url: UpstreamUrl,
    /// The HTTP version to use.
    pub(crate) http: UpstreamHttp,
    /// TLS settings, if the URL is `https`.
    pub(crate) tls: Option<UpstreamTlsConfig>,
    /// Keyed requests only reuse connections that have been idle for less than this.
    pub(crate) max_idle: Duration,
    /// Connect timeout for unprotected requests. Protected requests use their route's timeout.
    pub(crate) connect_timeout: Duration,
}

/// The HTTP version for upstream connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UpstreamHttp {
    /// HTTP/1.1, unless the upstream negotiates HTTP/2 through ALPN.
    Auto,
    /// HTTP/1.1.
    Http1,
    /// HTTP/2 only: with prior knowledge over plain TCP, negotiated through ALPN over TLS.
    Http2,
}

/// The admin listener.
#[derive(Clone, Debug)]
pub(crate) struct AdminConfig {
    /// The address to listen on.
    pub(crate) listen: SocketAddr,
    /// Location of the read-write token, if any.
    pub(crate) token: Option<SecretRef>,
    /// Location of the read-only token, if any.
    pub(crate) read_token: Option<SecretRef>,
}

/// The Redis cache tier in front of the store.
#[derive(Clone, Debug)]
pub(crate) struct FastConfig {
    /// The Redis URL.
    pub(crate) url: RedisUrl,
    /// Whether Redis grants claims (`fast_mode = "lock"`). This is unsafe for payments.
    pub(crate) lock_mode: bool,
}

/// Store connection settings and timeouts.
#[derive(Clone, Debug)]
pub(crate) struct StoreConfig {
    /// The store URL.
    pub(crate) url: StoreUrl,
    /// The cache tier, if any.
    pub(crate) fast: Option<FastConfig>,
    /// The namespace, which is part of every record's identity.
    pub(crate) namespace: Namespace,
    /// How long a node is considered alive after its last heartbeat.
    pub(crate) lease: Duration,
    /// Timeout for a claim.
    pub(crate) timeout: Duration,
    /// Number of connections to a PostgreSQL or Redis server.
    pub(crate) connections: u32,
    /// Number of Redis replicas that must acknowledge a claim before execution.
    pub(crate) wait_replicas: u32,
    /// Declared values for server settings that cannot be queried.
    pub(crate) declared: BTreeMap<&'static str, &'static str>,
    /// Encryption at rest, if enabled.
    pub(crate) encryption: Option<EncryptionConfig>,
    /// How long to wait for the store at startup.
    pub(crate) start_timeout: Duration,
    /// Whether `serve` upgrades the schema.
    pub(crate) auto_migrate: bool,
    /// How long to retry recording an outcome.
    pub(crate) record_retry: Duration,
    /// How long a completed record may be replayed from the in-memory cache.
    pub(crate) cache_for: Duration,
}

/// Encryption at rest.
#[derive(Clone, Debug)]
pub(crate) struct EncryptionConfig {
    /// Locations of the keys. The first key is used for encryption.
    pub(crate) key_refs: Vec<SecretRef>,
    /// The keys, or `None` until they have been read.
    pub(crate) keys: Option<Arc<Keys>>,
    /// How to treat unencrypted records.
    pub(crate) plaintext: PlaintextPolicy,
}

/// Settings for deleting expired records.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SweepConfig {
    /// Time between sweeps.
    pub(crate) interval: Duration,
    /// Maximum number of records deleted per batch.
    pub(crate) batch: u32,
}

/// Resource limits of this node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Maximum number of keyed requests executing concurrently.
    pub(crate) inflight: usize,
    /// Maximum total size of buffered bodies, in bytes.
    pub(crate) buffered: u64,
    /// Maximum number of waiting duplicates across all keys.
    pub(crate) waiters: usize,
    /// Maximum number of records per scope, or 0 for no limit.
    pub(crate) records_per_scope: u64,
    /// Maximum number of queued operations executing concurrently.
    pub(crate) workers: usize,
}

/// Graceful shutdown settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DrainConfig {
    /// How long to keep accepting connections after the signal.
    pub(crate) delay: Duration,
    /// How long to wait for running executions after `delay`.
    pub(crate) timeout: Duration,
}

/// A protected route and the settings that the gateway resolves at startup.
#[derive(Clone, Debug)]
pub(crate) struct RouteConfig {
    /// The route, without its scope extractors.
    pub(crate) route: Route,
    /// The scope sources, in order of preference.
    pub(crate) scope: Vec<ScopeConfig>,
    /// The probe for unknown outcomes, if enabled.
    pub(crate) probe: Option<ProbeConfig>,
    /// The minimum guarantee level required to start.
    pub(crate) require: Option<GuaranteeLevel>,
}

/// Settings for probing the upstream about unknown outcomes.
#[derive(Clone, Debug)]
pub(crate) struct ProbeConfig {
    /// The URL template.
    pub(crate) url: ProbeUrl,
    /// The request headers as configured, with secrets as references.
    pub(crate) headers: ProbeHeaders,
    /// The request headers with secrets filled in. Empty until the secrets have been read.
    pub(crate) resolved_headers: HeaderMap,
}

impl RouteConfig {
    /// Returns the route with its scope extractors. `verifier` is required if it has a `jwt:` source.
    pub(crate) fn to_route(&self, verifier: Option<&Arc<JwtVerifier>>) -> Route {
        let scope = self.scope.iter().map(|source| source.extractor(verifier)).collect();
        Route { rules: RequestRules { scope, ..self.route.rules.clone() }, ..self.route.clone() }
    }

    /// Returns the route for offline inspection. Scope sources that need verification yield no value.
    pub(crate) fn to_offline_route(&self) -> Route {
        let scope = self.scope.iter().map(ScopeConfig::offline_extractor).collect();
        Route { rules: RequestRules { scope, ..self.route.rules.clone() }, ..self.route.clone() }
    }

    /// Returns whether the scope may come from a client certificate.
    pub(crate) fn uses_client_cert(&self) -> bool {
        self.scope.contains(&ScopeConfig::ClientCertificate)
    }

    /// Returns whether the route is in shadow mode.
    pub(crate) fn is_shadow(&self) -> bool {
        self.route.mode == Mode::Shadow
    }

    /// Returns whether the route can queue requests for later execution.
    pub(crate) fn allows_async(&self) -> bool {
        self.route.is_async()
    }

    /// Returns the request headers that identify the operation to the gateway or the upstream.
    pub(crate) fn identity_headers(&self) -> Vec<HeaderName> {
        let RequestRules { key_header, forward_key_as, .. } = &self.route.rules;
        let keys = [key_header].into_iter().chain(forward_key_as).cloned();
        self.scope.iter().filter_map(ScopeConfig::header).chain(keys).collect()
    }
}
