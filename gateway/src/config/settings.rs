//! The settings with their types and ranges. Their defaults and descriptions are in `defaults.toml`.
//! The dot in a name such as `admin.listen` is an underscore here.
//!
//! `DurationIn<MIN, MAX>`, `SizeIn<MIN, MAX>` and `CountIn<MIN, MAX>` accept an inclusive range.
//! Durations are in milliseconds and sizes in bytes. `OneOf<T>` accepts the words in the `Keyword`
//! implementation of `T` at the end of this file.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use bytesize::{GIB, KIB, MIB};
use http::{HeaderMap, HeaderName, Method, StatusCode};
use oncekey_core::fingerprint::Field;
use oncekey_core::policy::StatusSet;
use oncekey_core::problem::Profile;
use oncekey_core::{KeyFormat, KeySource, Namespace};
use oncekey_proxy::upstream::{HostHeader, HttpVersion, KeyHeader};
use oncekey_redis::RedisOptions;
use oncekey_store::GuaranteeLevel;
use oncekey_store::encryption::PlaintextPolicy;
use oncekey_tower::AllowedOrigin;
use oncekey_tower::policy::OnUnknown;
use serde::Deserialize;
use url::Url;

use crate::config::values::quantities::{CountIn, DAY, DurationIn, HOUR, MINUTE, SECOND, SizeIn};
use crate::config::values::{self, Keyword, OneOf, headers};
use crate::config::{Jwks, ScopeConfig, SecretRef, StoreUrl, UpstreamUrl};

/// The top level of the file and its sections, except `[defaults]` and `[[route]]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each flag is an independent setting")]
pub struct Settings {
    #[serde(deserialize_with = "values::socket_address")]
    pub(crate) listen: SocketAddr,
    #[serde(deserialize_with = "values::upstream_urls")]
    pub(crate) upstream: Vec<UpstreamUrl>,
    #[serde(deserialize_with = "values::upstream_host")]
    pub(crate) upstream_host: HostHeader,
    #[serde(deserialize_with = "values::store_url")]
    pub(crate) store: StoreUrl,
    #[serde(default, deserialize_with = "values::redis_url")]
    pub(crate) redis_lock: Option<RedisOptions>,
    pub(crate) profile: OneOf<Profile>,
    #[serde(deserialize_with = "values::namespace")]
    pub(crate) namespace: Namespace,
    pub(crate) node_lease: DurationIn<SECOND, HOUR>,
    pub(crate) upstream_idle_timeout: DurationIn<0, HOUR>,
    pub(crate) upstream_http: OneOf<HttpVersion>,
    pub(crate) upstream_key_header: OneOf<KeyHeader>,
    pub(crate) replay_cache_ttl: DurationIn<0, HOUR>,
    pub(crate) store_timeout: DurationIn<10, { 10 * MINUTE }>,
    pub(crate) store_connections: CountIn<4, 1000>,
    pub(crate) wait_replicas: CountIn<0, 100>,
    pub(crate) assume_guarantee: Option<OneOf<GuaranteeLevel>>,
    pub(crate) start_timeout: DurationIn<0, DAY>,
    pub(crate) auto_migrate: bool,
    pub(crate) single_node: bool,
    pub(crate) access_log: bool,
    pub(crate) record_retry_timeout: DurationIn<0, { 7 * DAY }>,
    pub(crate) shutdown_timeout: DurationIn<0, DAY>,
    pub(crate) shutdown_delay: DurationIn<0, HOUR>,
    pub(crate) max_inflight: CountIn<1, 1_000_000>,
    pub(crate) max_buffer_size: SizeIn<{ 64 * KIB }, { 1024 * GIB }>,
    pub(crate) max_waiters_total: CountIn<0, 10_000_000>,
    #[serde(deserialize_with = "values::path_prefix")]
    pub(crate) operations_path: String,
    pub(crate) max_connections: CountIn<1, 1_000_000>,
    pub(crate) max_streams: CountIn<1, 10_000>,
    pub(crate) max_header_bytes: SizeIn<{ 8 * KIB }, MIB>,
    pub(crate) max_headers: CountIn<10, 10_000>,
    pub(crate) header_read_timeout: DurationIn<10, HOUR>,
    pub(crate) body_read_timeout: DurationIn<10, HOUR>,
    pub(crate) write_timeout: DurationIn<10, HOUR>,
    pub(crate) client_idle_timeout: DurationIn<10, DAY>,
    #[serde(deserialize_with = "values::type_base")]
    pub(crate) problem_type_base: String,
    #[serde(default, deserialize_with = "values::file")]
    pub(crate) tls_cert: Option<PathBuf>,
    #[serde(default, deserialize_with = "values::file")]
    pub(crate) tls_key: Option<PathBuf>,
    #[serde(default, deserialize_with = "values::file")]
    pub(crate) tls_client_ca: Option<PathBuf>,
    #[serde(default, deserialize_with = "values::file")]
    pub(crate) upstream_tls_ca: Option<PathBuf>,
    #[serde(default, deserialize_with = "values::file")]
    pub(crate) upstream_tls_cert: Option<PathBuf>,
    #[serde(default, deserialize_with = "values::file")]
    pub(crate) upstream_tls_key: Option<PathBuf>,
    #[serde(default, deserialize_with = "values::server_name")]
    pub(crate) upstream_tls_server_name: Option<String>,
    #[serde(deserialize_with = "values::socket_address")]
    pub(crate) admin_listen: SocketAddr,
    #[serde(default, deserialize_with = "values::secret")]
    pub(crate) admin_token: Option<SecretRef>,
    #[serde(default, deserialize_with = "values::secret")]
    pub(crate) admin_read_token: Option<SecretRef>,
    #[serde(default, deserialize_with = "values::auth_url")]
    pub(crate) auth_url: Option<Url>,
    #[serde(deserialize_with = "headers::auth")]
    pub(crate) auth_headers: Vec<HeaderName>,
    pub(crate) auth_timeout: DurationIn<10, { 10 * MINUTE }>,
    #[serde(default, deserialize_with = "values::jwks")]
    pub(crate) jwt_jwks: Option<Jwks>,
    #[serde(default, deserialize_with = "values::issuer")]
    pub(crate) jwt_issuer: Option<String>,
    #[serde(default, deserialize_with = "values::audience")]
    pub(crate) jwt_audience: Vec<String>,
    pub(crate) jwt_leeway: DurationIn<0, HOUR>,
    pub(crate) sweep_interval: DurationIn<100, DAY>,
    pub(crate) sweep_batch_size: CountIn<1, 100_000>,
    #[serde(default, deserialize_with = "values::secrets")]
    pub(crate) encryption_keys: Vec<SecretRef>,
    pub(crate) encryption_unencrypted: OneOf<PlaintextPolicy>,
    #[serde(deserialize_with = "values::origins")]
    pub(crate) cors_origins: Vec<AllowedOrigin>,
    pub(crate) cors_credentials: bool,
}

impl Settings {
    /// Lists the upstream URLs for a message.
    pub(crate) fn describe_upstream(&self) -> String {
        self.upstream.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    }

    pub(crate) fn upstream_uses_tls(&self) -> bool {
        self.upstream.iter().any(|url| matches!(url, UpstreamUrl::Http(url, _) if url.scheme() == "https"))
    }
}

/// A `[[route]]` table merged with `[defaults]`.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each flag is an independent setting")]
pub(crate) struct RouteSettings {
    #[serde(default, deserialize_with = "values::route_path")]
    pub(crate) path: Option<String>,
    #[serde(deserialize_with = "values::methods")]
    pub(crate) methods: Vec<Method>,
    pub(crate) profile: Option<OneOf<Profile>>,
    #[serde(default, deserialize_with = "values::type_base")]
    pub(crate) problem_type_base: Option<String>,
    pub(crate) mode: OneOf<Mode>,
    pub(crate) key: OneOf<KeyPolicy>,
    #[serde(deserialize_with = "headers::key")]
    pub(crate) key_header: HeaderName,
    /// Empty if the key comes from `key_header`.
    #[serde(default, deserialize_with = "values::key_sources")]
    pub(crate) key_from: Vec<KeySource>,
    pub(crate) key_format: OneOf<KeyFormat>,
    #[serde(deserialize_with = "values::scope")]
    pub(crate) scope: Vec<ScopeConfig>,
    pub(crate) scope_by_path: bool,
    pub(crate) ttl: DurationIn<100, { 3650 * DAY }>,
    pub(crate) unknown_ttl: DurationIn<100, { 3650 * DAY }>,
    pub(crate) duplicate_wait: DurationIn<0, HOUR>,
    #[serde(deserialize_with = "values::retry_after")]
    pub(crate) retry_after: Duration,
    #[serde(deserialize_with = "values::statuses")]
    pub(crate) release_status: StatusSet,
    #[serde(deserialize_with = "values::statuses")]
    pub(crate) retry_status: StatusSet,
    #[serde(deserialize_with = "values::statuses")]
    pub(crate) unknown_status: StatusSet,
    #[serde(default, deserialize_with = "values::in_progress_status")]
    pub(crate) in_progress_status: Option<StatusCode>,
    #[serde(deserialize_with = "headers::response")]
    pub(crate) error_headers: HeaderMap,
    pub(crate) fail_open: bool,
    pub(crate) on_unknown: OneOf<OnUnknown>,
    pub(crate) max_attempts: CountIn<1, 1000>,
    pub(crate) retry_window: DurationIn<100, { 3650 * DAY }>,
    pub(crate) trust_outcome: bool,
    pub(crate) transactional: bool,
    pub(crate) min_guarantee: Option<OneOf<GuaranteeLevel>>,
    pub(crate) max_request_size: SizeIn<0, { 4 * GIB }>,
    pub(crate) max_response_size: SizeIn<0, { 4 * GIB }>,
    pub(crate) max_waiters_per_key: CountIn<0, 1_000_000>,
    pub(crate) connect_timeout: DurationIn<10, HOUR>,
    pub(crate) response_timeout: Option<DurationIn<10, DAY>>,
    pub(crate) upstream_timeout: DurationIn<10, { 7 * DAY }>,
    pub(crate) record_timeout: DurationIn<10, HOUR>,
    #[serde(deserialize_with = "headers::forwarded")]
    pub(crate) forward_key_as: Vec<HeaderName>,
    pub(crate) stream: bool,
    pub(crate) store_set_cookie: bool,
    pub(crate) preserve_accept_encoding: bool,
    #[serde(deserialize_with = "headers::names")]
    pub(crate) drop_headers: Vec<HeaderName>,
    #[serde(deserialize_with = "values::ignored_fields")]
    pub(crate) fingerprint_ignore: Vec<Field>,
    #[serde(deserialize_with = "headers::fingerprinted")]
    pub(crate) fingerprint_headers: Vec<HeaderName>,
    pub(crate) fingerprint_host: bool,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum KeyPolicy {
    Optional,
    Required,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Mode {
    Enforce,
    Shadow,
}

impl Keyword for Profile {
    const VALUES: &[(&str, Self)] = &[
        ("default", Self::Default),
        ("ietf", Self::Ietf),
        ("stripe", Self::Stripe),
        ("yookassa", Self::YooKassa),
        ("webhook", Self::Webhook),
        ("jsonrpc", Self::JsonRpc),
    ];
}

impl Keyword for HttpVersion {
    const VALUES: &[(&str, Self)] = &[("auto", Self::Auto), ("1.1", Self::Http1), ("2", Self::Http2)];
}

impl Keyword for KeyHeader {
    const VALUES: &[(&str, Self)] = &[("auto", Self::Auto), ("always", Self::Always), ("never", Self::Never)];
}

impl Keyword for PlaintextPolicy {
    const VALUES: &[(&str, Self)] = &[("read", Self::Allow), ("refuse", Self::Reject)];
}

impl Keyword for Mode {
    const VALUES: &[(&str, Self)] = &[("enforce", Self::Enforce), ("shadow", Self::Shadow)];
}

impl Keyword for KeyPolicy {
    const VALUES: &[(&str, Self)] = &[("optional", Self::Optional), ("required", Self::Required)];
}

impl Keyword for KeyFormat {
    const VALUES: &[(&str, Self)] = &[("any", Self::Any), ("uuid", Self::Uuid), ("uuid4", Self::Uuid4)];
}

impl Keyword for OnUnknown {
    const VALUES: &[(&str, Self)] = &[("hold", Self::Hold), ("retry", Self::Retry)];
}

impl Keyword for GuaranteeLevel {
    const VALUES: &[(&str, Self)] = &[
        ("best_effort", Self::BestEffort),
        ("at_most_once_until_failover", Self::AtMostOnceUntilFailover),
        ("at_most_once", Self::AtMostOnce),
        ("exactly_once", Self::ExactlyOnce),
    ];
}
