//! Validates combinations of settings. Invalid ones are errors and risky ones are warnings.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use http::HeaderName;
use oncekey_core::problem::Profile;
use oncekey_core::{KeySource, ScopeSource, unreachable_source};
use oncekey_tower::AllowedOrigin;
use oncekey_tower::policy::{GuaranteeLimit, OnUnknown, Policy};

use crate::config::address::{Jwks, host, is_loopback};
use crate::config::diagnostic::{ConfigSource, Diagnostics};
use crate::config::layers::{Level, RouteSection};
use crate::config::settings::{RouteSettings, Settings};
use crate::config::values::SCOPE_SOURCES;
use crate::config::{Config, Diagnostic, ScopeConfig, StoreUrl, UpstreamUrl};

/// Validates a gateway configuration. The result includes the warnings that it already has.
pub(super) fn check(config: &Config) -> Diagnostics {
    let report = Diagnostics { errors: Vec::new(), warnings: config.warnings.clone() };
    let mut validator = Validator { config, top: &config.settings, section: None, report };
    validator.check_addresses();
    validator.check_required_settings();
    validator.check_tls();
    validator.check_auth();
    validator.check_jwt();
    validator.check_store();
    validator.check_cors();
    for (section, built) in config.layers.routes.iter().zip(&config.routes) {
        let route = &config.layers.route_settings(section);
        validator.section = Some(section);
        validator.check_transactional(route);
        validator.check_limits(route);
        validator.check_ignored_ttl(section);
        validator.check_guarantee(route, built.route.get_policy());
        validator.check_scope(route);
        validator.check_header_conflicts(route);
        validator.check_auth_scope(route);
        validator.check_statuses(route);
    }
    let mut report = validator.report;
    // A problem in `[defaults]` is found once per route that inherits it. Report it only once.
    for list in [&mut report.errors, &mut report.warnings] {
        list.sort();
        list.dedup();
    }
    report
}

/// Fails for the first route that gets no `scope` from the user or a profile (protocol rule S7). Loopback is no
/// exception, because a proxy on the same host can pass strangers' requests on.
pub(super) fn require_scope(config: &Config) -> Result<(), Diagnostic> {
    let lacks_scope = |section: &&RouteSection| {
        let layer = if section.overrides.contains("scope") { &section.overrides } else { &config.layers.defaults };
        !layer.is_set("scope")
    };
    let Some(section) = config.layers.routes.iter().find(lacks_scope) else { return Ok(()) };
    let message = format!(
        "not set, so one caller could get another's response; say what identifies a caller, with `scope` in \
         `[defaults]` or with `--scope`, such as `--scope authorization` for API keys; allowed: {SCOPE_SOURCES}"
    );
    Err(match (&section.source, &config.sources.file) {
        (ConfigSource::Default, Some(path)) => Diagnostic::for_file(path, format!("scope: {message}")),
        (ConfigSource::Default, None) => Diagnostic::without_source("scope", message),
        (source, _) => Diagnostic::new(source, "scope", message),
    })
}

struct Validator<'a> {
    config: &'a Config,
    top: &'a Settings,
    /// The route that is being checked, if any.
    section: Option<&'a RouteSection>,
    report: Diagnostics,
}

impl Validator<'_> {
    fn diagnostic(&self, name: &str, message: impl Into<String>) -> Diagnostic {
        match self.section.filter(|_| Level::Route.find(name).is_some()) {
            Some(section) => self.config.layers.route_diagnostic(section, name, message),
            None => self.config.diagnostic(name, message),
        }
    }

    fn error(&mut self, name: &str, message: impl Into<String>) {
        self.report.errors.push(self.diagnostic(name, message));
    }

    fn warn(&mut self, name: &str, message: impl Into<String>) {
        self.report.warnings.push(self.diagnostic(name, message));
    }

    /// Returns whether a top-level setting has a value other than its default. The output of
    /// `check-config` spells out the defaults, and must be valid too.
    fn is_changed(&self, name: &str) -> bool {
        let default = Level::Top.find(name).filter(|setting| setting.has_default).map(|setting| &setting.example);
        self.config.layers.top.get(name).map(|entry| &entry.value) != default
    }

    fn any_scope(&self, matches: impl FnMut(&ScopeConfig) -> bool) -> bool {
        self.config.routes.iter().flat_map(|route| &route.scope).any(matches)
    }

    /// Returns whether an `auth:` scope source reads this header from the authentication service. The
    /// gateway removes such headers from client requests, so that they cannot be forged.
    fn is_auth_header(&self, name: &HeaderName) -> bool {
        self.any_scope(|source| matches!(source, ScopeConfig::Request(ScopeSource::Auth(header)) if header == name))
    }

    fn require_postgres(&mut self, name: &str) {
        if !matches!(self.top.store, StoreUrl::Postgres(_)) {
            self.error(name, format!("requires a postgres:// store, but the store is {}", self.top.store));
        }
    }

    fn check_addresses(&mut self) {
        let Settings { listen, admin_listen, upstream, .. } = self.top;
        if listen.port() != 0 && listen.port() == admin_listen.port() && overlaps(listen.ip(), admin_listen.ip()) {
            self.error("admin.listen", format!("{admin_listen} conflicts with `listen`"));
        }
        if upstream.iter().any(|url| is_own_listener(*listen, url)) {
            self.error("upstream", "points to the gateway's own `listen` address, which would cause a loop");
        }
    }

    fn check_required_settings(&mut self) {
        for (given, needed) in [
            ("tls.cert", "tls.key"),
            ("tls.key", "tls.cert"),
            ("upstream_tls.cert", "upstream_tls.key"),
            ("upstream_tls.key", "upstream_tls.cert"),
            ("auth.headers", "auth.url"),
            ("auth.timeout", "auth.url"),
        ] {
            if self.is_changed(given) && !self.is_changed(needed) {
                self.error(given, format!("requires `{needed}`"));
            }
        }
    }

    /// Checks for unused TLS files.
    fn check_tls(&mut self) {
        if self.top.tls_client_ca.is_some() {
            if self.top.tls_cert.is_none() {
                self.error("tls.client_ca", "client certificates require TLS; set `tls.cert` and `tls.key`");
            } else if !self.any_scope(|source| *source == ScopeConfig::ClientCertificate) {
                let message = "client certificates are requested, but no route has `client-cert` in its `scope`";
                self.warn("tls.client_ca", message);
            }
        }
        for name in ["upstream_tls.ca", "upstream_tls.cert", "upstream_tls.key", "upstream_tls.server_name"] {
            if self.is_changed(name) && !self.top.upstream_uses_tls() {
                let upstream = self.top.describe_upstream();
                self.error(name, format!("`upstream` is {upstream}, but this setting requires https"));
            }
        }
    }

    fn check_auth(&mut self) {
        for name in &self.top.auth_headers {
            if self.is_auth_header(name) {
                let message = format!("`{name}` is never sent, because an `auth:` scope removes the client's copy");
                self.warn("auth.headers", message);
            }
        }
    }

    fn check_jwt(&mut self) {
        let has_keys = self.top.jwt_jwks.is_some();
        // Without either setting, only a symmetric key is accepted, which needs none.
        let has_either = self.top.jwt_issuer.is_some() || !self.top.jwt_audience.is_empty();
        if matches!(self.top.jwt_jwks, Some(Jwks::Url(_))) && !has_either {
            self.warn(
                "jwt.jwks",
                "the gateway does not start with a public key unless `jwt.issuer` or `jwt.audience` is set",
            );
        }
        for (name, claim) in [("jwt.issuer", "issuer"), ("jwt.audience", "audience")] {
            if self.is_changed(name) && !has_keys {
                self.warn(name, "has no effect without `jwt.jwks`");
            } else if !self.is_changed(name) && has_keys && has_either {
                self.warn(name, format!("not set, so validly signed tokens are accepted regardless of {claim}"));
            }
        }
        if has_keys && !self.any_scope(|source| matches!(source, ScopeConfig::Jwt(_))) {
            self.warn("jwt.jwks", "no route's `scope` has a `jwt:` source");
        }
    }

    fn check_store(&mut self) {
        let store = &self.top.store;
        // An embedded store is limited to one host, but pods may move between hosts (protocol rule G5).
        let is_on_kubernetes = self.config.sources.environment.contains("KUBERNETES_SERVICE_HOST");
        if matches!(store, StoreUrl::Sqlite(_) | StoreUrl::Memory) && is_on_kubernetes && !self.top.single_node {
            let message = format!(
                "{store} only works on a single host, but KUBERNETES_SERVICE_HOST is set; use a shared store, \
                 or set this to true if all processes run on one host"
            );
            self.error("single_node", message);
        }
        if matches!(store, StoreUrl::Memory) {
            self.warn("store", "memory: loses all records on exit; a retry after a restart executes again");
        }
        if self.top.redis_lock.is_some() {
            self.require_postgres("redis_lock");
        }
        if self.top.wait_replicas.value > 0 && !matches!(store, StoreUrl::Redis(_)) {
            self.error("wait_replicas", format!("only applies to a Redis store, but the store is {store}"));
        }
    }

    fn check_cors(&mut self) {
        let origins = &self.top.cors_origins;
        if self.top.cors_credentials && (origins.is_empty() || origins.iter().any(AllowedOrigin::is_any)) {
            self.error("cors.credentials", "requires a list of `cors.origins` without \"*\"; allowed otherwise: false");
        }
    }

    /// Checks that the application can complete the record itself, which requires the claim to be
    /// stored unencrypted in PostgreSQL.
    fn check_transactional(&mut self, route: &RouteSettings) {
        if !route.transactional {
            return;
        }
        self.require_postgres("transactional");
        if !self.top.encryption_keys.is_empty() {
            self.error(
                "transactional",
                "cannot be combined with `[encryption]`, because the application does not have the encryption keys",
            );
        }
    }

    fn check_limits(&mut self, route: &RouteSettings) {
        if route.ttl.value < Duration::from_hours(24) {
            self.warn("ttl", "under 24h: retries after the record expires execute again");
        } else if route.ttl.value > Duration::from_hours(72) && route.profile(self.top) != Profile::Webhook {
            // Do not warn on a webhook route, whose `ttl` must outlast redeliveries that can come weeks later.
            self.warn("ttl", "over 72h: longer retention increases the store's size");
        }
        if route.response_timeout.is_some_and(|timeout| self.top.shutdown_timeout.value < timeout.value) {
            self.warn("shutdown_timeout", "shorter than `response_timeout`: shutdown may disconnect waiting clients");
        }
        if route.on_unknown.value != OnUnknown::Hold && route.max_attempts.value == 1 {
            self.warn("max_attempts", "1 allows no further execution after an unknown outcome");
        }
        for (name, size) in
            [("max_request_size", route.max_request_size.value), ("max_response_size", route.max_response_size.value)]
        {
            if size > self.top.max_buffer_size.value {
                let message = "larger than `max_buffer_size`: a single body can exceed that memory limit";
                self.warn(name, message);
            }
        }
    }

    /// Warns if a webhook route ignores the `ttl` in `[defaults]`, which may be a limit on how long data is kept.
    fn check_ignored_ttl(&mut self, section: &RouteSection) {
        let defaults = &self.config.layers.defaults;
        let is_ignored = *section.overrides.source("ttl") == ConfigSource::Profile(Profile::Webhook.name());
        if is_ignored && defaults.is_set("ttl") {
            let message = "does not apply to webhook routes, which keep an event for 45 days so that a late redelivery \
                 is not handled again; give such a route its own `ttl` to choose that time";
            self.report.warnings.push(Diagnostic::new(defaults.source("ttl"), Level::Defaults.qualify("ttl"), message));
        }
    }

    /// Rejects a `min_guarantee` level that the route's own settings rule out, however durable the store is.
    /// Also warns if the route runs unprotected during a store outage.
    fn check_guarantee(&mut self, route: &RouteSettings, policy: &Policy) {
        if route.fail_open {
            let message = "requests are executed without a record while the store is unavailable, so \
                 every retry executes again";
            self.warn("fail_open", message);
        }
        let Some(required) = route.min_guarantee.map(|level| level.value) else { return };
        let limits = policy.guarantee_limits();
        if let Some(GuaranteeLimit { level, setting }) = limits.iter().find(|limit| limit.level < required) {
            let message = format!("cannot require {required}: {setting} limits the guarantee to {level}");
            self.error("min_guarantee", message);
        }
    }

    fn check_scope(&mut self, route: &RouteSettings) {
        let scope = &route.scope;
        let names: Vec<_> = scope.iter().map(ToString::to_string).collect();
        if let Some(message) = unreachable_source(&names.iter().map(String::as_str).collect::<Vec<_>>()) {
            self.error("scope", message);
        }
        let from_header = scope.iter().any(|source| matches!(source, ScopeConfig::Request(ScopeSource::Header(_))));
        if from_header && !self.top.listen.ip().is_loopback() {
            let message = "`header:` scopes are not authenticated and `listen` is not a loopback address; a trusted \
                 proxy must set or strip the header";
            self.warn("scope", message);
        }
        for source in scope {
            if matches!(source, ScopeConfig::Jwt(_)) && self.top.jwt_jwks.is_none() {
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
        if scope.contains(&ScopeConfig::ClientCertificate) && self.top.tls_client_ca.is_none() {
            self.error("scope", "`client-cert` requires `tls.client_ca`, `tls.cert` and `tls.key`");
        }
    }

    /// Checks that the headers that carry the key and the scope are not also used for something else.
    fn check_header_conflicts(&mut self, route: &RouteSettings) {
        let RouteSettings { scope, key_header, key_from, forward_key_as, error_headers, .. } = route;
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

    fn check_auth_scope(&mut self, route: &RouteSettings) {
        for source in &route.scope {
            if let ScopeConfig::Request(ScopeSource::Auth(_)) = source {
                if self.top.auth_url.is_none() {
                    self.error("scope", format!("`{source}` requires `auth.url`"));
                }
            } else if source.header().is_some_and(|name| self.is_auth_header(&name)) {
                let message = format!(
                    "`{source}` never has a value, because an `auth:` scope removes that header from every request"
                );
                self.error("scope", message);
            }
        }
    }

    /// Warns about a status that is in two lists, and about a 2xx status that would let a retry
    /// execute.
    fn check_statuses(&mut self, route: &RouteSettings) {
        let unknown = ("unknown_status", &route.unknown_status);
        let retry = ("retry_status", &route.retry_status);
        let release = ("release_status", &route.release_status);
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

/// Returns whether listeners on these addresses would conflict on the same port.
fn overlaps(first: IpAddr, second: IpAddr) -> bool {
    first == second || first.is_unspecified() || second.is_unspecified()
}

/// Returns whether the upstream is the gateway's own listener, without resolving names.
fn is_own_listener(listen: SocketAddr, upstream: &UpstreamUrl) -> bool {
    let UpstreamUrl::Http(url, _) = upstream else { return false };
    let ip = host(url).parse::<IpAddr>().ok();
    let upstream_is_local = is_loopback(url) || ip.is_some_and(|ip| ip.is_unspecified());
    let same_host =
        ip == Some(listen.ip()) || (upstream_is_local && (listen.ip().is_loopback() || listen.ip().is_unspecified()));
    url.port_or_known_default() == Some(listen.port()) && same_host
}
