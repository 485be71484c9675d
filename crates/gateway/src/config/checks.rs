//! Validates combinations of settings. Invalid ones are errors and risky ones are warnings.
//!
//! `Validator` checks the top-level settings and `RouteValidator` checks each route. Both consult
//! `MergedConfig`, which holds the values as written, to tell whether the user gave a setting and
//! where. `docs/configuration.md` describes each setting.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use http::HeaderName;
use oncekey::{AllowedOrigin, AsyncMode};
use oncekey_core::policy::{GuaranteeLimit, OnUnknown};
use oncekey_core::{KeySource, ScopeSource};

use crate::config::build::policy;
use crate::config::diagnostic::Diagnostics;
use crate::config::layers::{Level, MergedConfig, RouteSection};
use crate::config::settings::{RouteSettings, Settings};
use crate::config::values::SCOPE_SOURCES;
use crate::config::{
    Config, ConfigSource, Diagnostic, Environment, HttpUrl, RouteConfig, ScopeConfig, StoreUrl, UpstreamUrl,
};

/// Validates a gateway configuration.
pub(crate) fn check(config: &Config, merged: &MergedConfig, environment: &Environment) -> Diagnostics {
    let mut report = Diagnostics::default();
    let routes: Vec<_> = merged.routes.iter().map(|section| merged.route_settings(section)).collect();
    let mut validator = Validator { config, merged, top: merged.top.deserialize(), report: &mut report };
    validator.check_addresses();
    validator.check_tls();
    validator.check_single_node(environment);
    validator.check_auth();
    validator.check_jwt();
    validator.check_durability(&routes);
    validator.check_redis_lock();
    validator.check_wait_replicas();
    validator.check_cors();
    for (section, route) in merged.routes.iter().zip(&routes) {
        let mut validator = RouteValidator { config, merged, section, route, report: &mut report };
        validator.check_async();
        validator.check_transactional();
        validator.check_limits();
        validator.check_guarantee();
        validator.check_scope();
        validator.check_header_conflicts();
        validator.check_auth_scope();
        validator.check_on_unknown();
        validator.check_statuses();
    }
    if !config.listen.ip().to_canonical().is_loopback() {
        report.errors.extend(find_default_scope(merged));
    }
    // A problem in `[defaults]` is found once per route that inherits it. Report it only once.
    for list in [&mut report.errors, &mut report.warnings] {
        list.sort();
        list.dedup();
    }
    report
}

/// Reports the first route that does not set `scope`. The default scope is a header that any client
/// can forge (protocol rule S7).
pub(crate) fn find_default_scope(merged: &MergedConfig) -> Option<Diagnostic> {
    let section = merged.routes.iter().find(|section| {
        let layer = if section.overrides.contains("scope") { &section.overrides } else { &merged.defaults };
        *layer.source("scope") == ConfigSource::Default
    })?;
    let message = format!(
        "not set, and any client can forge the built-in `header:X-Account-Id`, so it only applies to a loopback \
         `listen` address; set `scope` or pass `--scope`; allowed: {SCOPE_SOURCES}"
    );
    let source = if section.source == ConfigSource::Default { merged.top.source("listen") } else { &section.source };
    Some(Diagnostic::new(source, "scope", message))
}

/// Returns whether an `auth:` scope source reads this header from the authentication service. The
/// gateway removes such headers from client requests, so that they cannot be forged.
fn is_auth_header(config: &Config, name: &HeaderName) -> bool {
    let source = ScopeConfig::Request(ScopeSource::Auth(name.clone()));
    config.routes.iter().any(|route| route.scope.contains(&source))
}

struct Validator<'a> {
    config: &'a Config,
    merged: &'a MergedConfig,
    top: Settings,
    report: &'a mut Diagnostics,
}

impl Validator<'_> {
    fn error(&mut self, name: &str, message: impl Into<String>) {
        self.report.errors.push(self.merged.diagnostic(name, message));
    }

    fn warn(&mut self, name: &str, message: impl Into<String>) {
        self.report.warnings.push(self.merged.diagnostic(name, message));
    }

    fn check_addresses(&mut self) {
        let Config { listen, admin, upstream, .. } = self.config;
        if listen.port() != 0 && listen.port() == admin.listen.port() && overlaps(listen.ip(), admin.listen.ip()) {
            self.error("admin.listen", format!("{} conflicts with `listen`", admin.listen));
        }
        if upstream.urls.iter().filter_map(UpstreamUrl::as_http).any(|url| is_own_listener(*listen, url)) {
            self.error("upstream", "points to the gateway's own `listen` address, which would cause a loop");
        }
        if admin.token.is_none() && admin.read_token.is_none() && !admin.listen.ip().is_loopback() {
            self.warn("admin.listen", "without `admin.token`, a non-loopback address serves health and metrics only");
        }
    }

    /// Checks for incomplete certificate and key pairs, and for unused files.
    fn check_tls(&mut self) {
        let top = &self.merged.top;
        for (first, second) in [("tls.cert", "tls.key"), ("upstream_tls.cert", "upstream_tls.key")] {
            for (given, needed) in [(first, second), (second, first)] {
                if top.contains(given) && !top.contains(needed) {
                    self.error(given, format!("requires `{needed}`"));
                }
            }
        }
        if top.contains("tls.client_ca") {
            if self.config.tls.is_none() {
                let message = "client certificates require TLS; set `tls.cert` and `tls.key`";
                self.error("tls.client_ca", message);
            } else if !self.config.routes.iter().any(RouteConfig::uses_client_cert) {
                let message = "client certificates are requested, but no route has `client-cert` in its `scope`";
                self.warn("tls.client_ca", message);
            }
        }
        if self.config.upstream.tls.is_none() {
            let message = format!("`upstream` is {}, but this setting requires https", self.config.upstream.describe());
            for name in ["upstream_tls.ca", "upstream_tls.cert", "upstream_tls.key", "upstream_tls.server_name"] {
                if top.contains(name) {
                    self.error(name, message.as_str());
                }
            }
        }
    }

    /// Rejects an embedded store on Kubernetes unless `single_node` is set. Such a store is limited
    /// to one host, but pods may move between hosts (protocol rule G5).
    fn check_single_node(&mut self, environment: &Environment) {
        let store = &self.config.store.url;
        let is_embedded = matches!(store, StoreUrl::Sqlite(_) | StoreUrl::Memory);
        if is_embedded && environment.contains("KUBERNETES_SERVICE_HOST") && !self.top.single_node {
            let message = format!(
                "{store} only works on a single host, but KUBERNETES_SERVICE_HOST is set; use a shared store, \
                 or set this to true if all processes run on one host"
            );
            self.error("single_node", message);
        }
    }

    fn check_auth(&mut self) {
        let Some(auth) = &self.config.auth else {
            for name in ["auth.headers", "auth.timeout"] {
                // Both settings have defaults, so only a different value shows that the user set one.
                let default = Level::Top.find(name).map(|setting| &setting.example);
                if self.merged.top.get(name).map(|entry| &entry.value) != default {
                    self.error(name, "requires `auth.url`");
                }
            }
            return;
        };
        for name in auth.headers.iter().filter(|name| is_auth_header(self.config, name)) {
            self.warn(
                "auth.headers",
                format!("`{name}` is never sent, because an `auth:` scope removes the client's copy"),
            );
        }
    }

    fn check_jwt(&mut self) {
        for (name, claim) in [("jwt.issuer", "issuer"), ("jwt.audience", "audience")] {
            let is_set = self.merged.top.contains(name);
            if is_set && self.config.jwt.is_none() {
                self.warn(name, "has no effect without `jwt.jwks`");
            } else if !is_set && self.config.jwt.is_some() {
                self.warn(name, format!("not set, so validly signed tokens are accepted regardless of {claim}"));
            }
        }
        let from_token = |source: &ScopeConfig| matches!(source, ScopeConfig::Jwt(_));
        if self.config.jwt.is_some() && !self.config.routes.iter().flat_map(|route| &route.scope).any(from_token) {
            self.warn("jwt.jwks", "no route's `scope` has a `jwt:` source");
        }
    }

    fn check_durability(&mut self, routes: &[RouteSettings]) {
        if self.config.store.url == StoreUrl::Memory {
            self.warn("store", "memory: loses all records on exit; a retry after a restart executes again");
        }
        if routes.iter().any(|route| self.config.shutdown.timeout < route.response_timeout.value) {
            self.warn("shutdown_timeout", "shorter than `response_timeout`: shutdown may disconnect waiting clients");
        }
    }

    fn check_cors(&mut self) {
        let cors = &self.top.cors;
        if cors.credentials && (cors.origins.is_empty() || cors.origins.iter().any(AllowedOrigin::is_any)) {
            self.error("cors.credentials", "requires a list of `cors.origins` without \"*\"; allowed otherwise: false");
        }
    }

    fn check_redis_lock(&mut self) {
        let store = &self.config.store;
        if store.redis_lock.is_some() && !matches!(store.url, StoreUrl::Postgres(_)) {
            self.error("redis_lock", format!("requires a postgres:// store, but the store is {}", store.url));
        }
    }

    fn check_wait_replicas(&mut self) {
        let store = &self.config.store;
        if store.wait_replicas > 0 && !matches!(store.url, StoreUrl::Redis(_)) {
            self.error("wait_replicas", format!("only applies to a Redis store, but the store is {}", store.url));
        }
    }
}

/// Returns whether listeners on these addresses would conflict on the same port.
fn overlaps(first: IpAddr, second: IpAddr) -> bool {
    first == second || first.is_unspecified() || second.is_unspecified()
}

/// Returns whether the upstream is the gateway's own listener, without resolving names.
fn is_own_listener(listen: SocketAddr, upstream: &HttpUrl) -> bool {
    let ip = upstream.ip();
    let upstream_is_local =
        upstream.host.eq_ignore_ascii_case("localhost") || ip.is_some_and(|ip| ip.is_loopback() || ip.is_unspecified());
    let same_host =
        ip == Some(listen.ip()) || (upstream_is_local && (listen.ip().is_loopback() || listen.ip().is_unspecified()));
    listen.port() == upstream.port && same_host
}

struct RouteValidator<'a> {
    config: &'a Config,
    merged: &'a MergedConfig,
    section: &'a RouteSection,
    route: &'a RouteSettings,
    report: &'a mut Diagnostics,
}

impl RouteValidator<'_> {
    fn error(&mut self, name: &str, message: impl Into<String>) {
        self.report.errors.push(self.merged.route_diagnostic(self.section, name, message));
    }

    fn warn(&mut self, name: &str, message: impl Into<String>) {
        self.report.warnings.push(self.merged.route_diagnostic(self.section, name, message));
    }

    /// Queued requests need a store with a queue, and should be encrypted because they include credentials.
    fn check_async(&mut self) {
        if self.route.async_mode.value == AsyncMode::Never {
            return;
        }
        if self.config.limits.workers == 0 {
            self.warn("async", "`async_workers` is 0: this node accepts operations but does not run them");
        }
        let store = &self.config.store;
        if self.route.transactional {
            self.warn("async", "queued requests are stored unencrypted, including their credentials");
        } else if store.encryption.is_none() {
            let message = "queued requests are stored unencrypted, including their credentials; set `encryption.keys`";
            self.warn("async", message);
        }
    }

    /// Checks that the application can complete the record itself, which requires the claim to be
    /// stored unencrypted in PostgreSQL.
    fn check_transactional(&mut self) {
        let store = &self.config.store;
        if !self.route.transactional {
            return;
        }
        if !matches!(store.url, StoreUrl::Postgres(_)) {
            self.error("transactional", format!("requires a postgres:// store, but the store is {}", store.url));
        }
        if store.encryption.is_some() {
            self.error("transactional", "cannot be combined with `[encryption]`, because the application has no keys");
        }
    }

    fn check_limits(&mut self) {
        let route = self.route;
        if route.ttl.value < Duration::from_hours(24) {
            self.warn("ttl", "under 24h: retries after the record expires execute again");
        } else if route.ttl.value > Duration::from_hours(72) {
            self.warn("ttl", "over 72h: longer retention increases the store's size");
        }
        if route.duplicate_wait.is_some_and(|wait| wait.value > route.response_timeout.value) {
            self.warn(
                "duplicate_wait",
                "longer than `response_timeout`: duplicates wait longer than the first request",
            );
        }
        for (name, size) in
            [("max_request_size", route.max_request_size.value), ("max_response_size", route.max_response_size.value)]
        {
            if size > self.config.limits.buffered {
                let message = "larger than `max_buffer_size`: a single body can exceed that memory limit";
                self.warn(name, message);
            }
        }
    }

    /// Rejects a `min_guarantee` level that the route's own settings rule out, however durable the store is.
    /// Also warns if the route runs unprotected during a store outage.
    fn check_guarantee(&mut self) {
        if self.route.fail_open {
            let message = "requests are executed without a record while the store is unavailable, so \
                 every retry executes again";
            self.warn("fail_open", message);
        }
        let Some(required) = self.route.min_guarantee.map(|level| level.value) else { return };
        let limits = policy(self.route).guarantee_limits();
        if let Some(GuaranteeLimit { level, setting }) = limits.iter().find(|limit| limit.level < required) {
            self.error(
                "min_guarantee",
                format!("cannot require {required}: {setting} limits the guarantee to {level}"),
            );
        }
    }

    fn check_scope(&mut self) {
        let scope = &self.route.scope;
        let from_header = scope.iter().any(|source| matches!(source, ScopeConfig::Request(ScopeSource::Header(_))));
        if from_header && !self.config.listen.ip().is_loopback() {
            let message = "`header:` scopes are not authenticated and `listen` is not a loopback address; a trusted \
                 proxy must set or strip the header";
            self.warn("scope", message);
        }
        for source in scope {
            if matches!(source, ScopeConfig::Jwt(_)) && self.config.jwt.is_none() {
                self.error("scope", format!("`{source}` requires `jwt.jwks` to verify tokens"));
            }
            let credential = match source {
                ScopeConfig::Request(ScopeSource::Authorization) => "token",
                ScopeConfig::Request(ScopeSource::Cookie(_)) => "session cookie",
                ScopeConfig::Request(_) | ScopeConfig::Jwt(_) | ScopeConfig::ClientCertificate => continue,
            };
            let message =
                format!("`{source}` changes with the {credential}: a retry with a new {credential} is a new operation");
            self.warn("scope", message);
        }
        let has_client_ca = self.config.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some());
        if scope.contains(&ScopeConfig::ClientCertificate) && !has_client_ca {
            self.error("scope", "`client-cert` requires `tls.client_ca`, `tls.cert` and `tls.key`");
        }
    }

    /// Checks that the headers that carry the key and the scope are not also used for something else.
    fn check_header_conflicts(&mut self) {
        let RouteSettings { scope, key_header, key_from, forward_key_as, error_headers, .. } = self.route;
        let key_headers = if key_from.is_empty() {
            vec![key_header]
        } else {
            key_from.iter().filter_map(KeySource::header).collect()
        };
        if key_headers.iter().any(|header| error_headers.contains_key(*header)) {
            self.error("error_headers", "must not include the key header, which every response echoes");
        }
        if key_headers.iter().any(|header| forward_key_as.contains(header)) {
            self.error("forward_key_as", "must not include the key header, which is forwarded unchanged");
        }
        if scope.iter().filter_map(ScopeConfig::header).any(|header| forward_key_as.contains(&header)) {
            self.error("forward_key_as", "must not include the scope header, which is forwarded unchanged");
        }
        if key_from.len() <= 1
            && scope.iter().filter_map(ScopeConfig::header).any(|header| key_headers.contains(&&header))
        {
            self.error("scope", "the key header cannot also be a scope source");
        }
    }

    fn check_auth_scope(&mut self) {
        for source in &self.route.scope {
            if let ScopeConfig::Request(ScopeSource::Auth(_)) = source {
                if self.config.auth.is_none() {
                    self.error("scope", format!("`{source}` requires `auth.url`"));
                }
                // Sources listed after an `auth:` source are never tried, so they need no check.
                return;
            }
            if source.header().is_some_and(|name| is_auth_header(self.config, &name)) {
                let message = format!(
                    "`{source}` never has a value, because an `auth:` scope removes that header from every request"
                );
                self.error("scope", message);
            }
        }
    }

    fn check_on_unknown(&mut self) {
        if self.route.on_unknown.value != OnUnknown::Hold && self.route.max_attempts.value == 1 {
            self.warn("max_attempts", "1 allows no further execution after an unknown outcome");
        }
    }

    /// Warns about a status that is in two lists, and about a 2xx status that would let a retry
    /// execute.
    fn check_statuses(&mut self) {
        let unknown = ("unknown_status", &self.route.unknown_status);
        let retry = ("retry_status", &self.route.retry_status);
        let release = ("release_status", &self.route.release_status);
        // Each list that allows a retry, with the lists that take precedence over it.
        for ((name, list), higher_precedence) in [(retry, vec![unknown]), (release, vec![unknown, retry])] {
            if list.codes().any(|code| code < 300) {
                self.warn(name, "includes a 2xx status: retries of successful requests execute again");
            }
            for (other_name, other) in higher_precedence {
                let both: Vec<_> =
                    list.codes().filter(|code| other.contains(*code)).map(|code| code.to_string()).collect();
                if !both.is_empty() {
                    self.warn(name, format!("{} is also in `{other_name}`, which takes precedence", both.join(", ")));
                }
            }
        }
    }
}
