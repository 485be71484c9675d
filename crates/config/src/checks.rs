//! Cross-setting validation. Invalid combinations are errors and risky ones are warnings. Per-route
//! checks are in `routes`.

mod routes;

use std::net::{IpAddr, SocketAddr};

use super::address::StoreUrl;
use super::diagnostic::Diagnostic;
use super::environment::Environment;
use super::merged::{Layer, MergedConfig};
use super::table::{DECLARE_PREFIX, Level, find};
use super::value::Value;
use super::values::Values;
use crate::config::{Config, RouteConfig};
use crate::scope::ScopeConfig;

/// The `[declare]` settings for Redis. The others are for PostgreSQL.
const REDIS_SETTINGS: [&str; 3] = ["maxmemory_policy", "appendonly", "appendfsync"];

/// Returns whether a `[declare]` setting applies to Redis.
pub fn is_redis_setting(name: &str) -> bool {
    REDIS_SETTINGS.contains(&name)
}

/// The result of validation.
#[derive(Debug, Default)]
pub(crate) struct Diagnostics {
    /// Problems that make the configuration invalid.
    pub(crate) errors: Vec<Diagnostic>,
    /// Problems that do not prevent startup.
    pub(crate) warnings: Vec<Diagnostic>,
}

/// Validates a gateway configuration.
pub(crate) fn check(config: &Config, merged: &MergedConfig, environment: &Environment) -> Diagnostics {
    let mut validator = Validator { config, top: Values::new([&merged.top]), diagnostics: Diagnostics::default() };
    validator.check_addresses();
    validator.check_single_node(environment);
    validator.check_jwt();
    validator.check_tls();
    validator.check_durability();
    validator.check_declared();
    validator.check_cache_tier();
    let empty = Layer::new();
    let route_layers = merged.routes.iter().map(|route| &route.overrides);
    let route_layers: Vec<_> = if merged.routes.is_empty() { vec![&empty] } else { route_layers.collect() };
    for (overrides, route_config) in route_layers.into_iter().zip(&config.routes) {
        let values = Values::new([overrides, &merged.defaults]);
        validator.check_route(&values);
        validator.check_require(&values, route_config);
    }
    validator.check_unused_probes(merged);
    // A problem in `[defaults]` is reported once per route that inherits it.
    let mut diagnostics = validator.diagnostics;
    for list in [&mut diagnostics.errors, &mut diagnostics.warnings] {
        list.sort();
        list.dedup();
    }
    diagnostics
}

struct Validator<'a> {
    config: &'a Config,
    top: Values<'a>,
    diagnostics: Diagnostics,
}

impl Validator<'_> {
    fn error(&mut self, values: &Values<'_>, name: &str, text: impl Into<String>) {
        self.diagnostics.errors.push(diagnostic(values, name, text));
    }

    fn warn(&mut self, values: &Values<'_>, name: &str, text: impl Into<String>) {
        self.diagnostics.warnings.push(diagnostic(values, name, text));
    }

    fn error_top(&mut self, name: &str, text: impl Into<String>) {
        let diagnostic = diagnostic(&self.top, name, text);
        self.diagnostics.errors.push(diagnostic);
    }

    fn warn_top(&mut self, name: &str, text: impl Into<String>) {
        let diagnostic = diagnostic(&self.top, name, text);
        self.diagnostics.warnings.push(diagnostic);
    }

    fn check_addresses(&mut self) {
        let (listen, admin, upstream) = (self.config.listen, &self.config.admin, &self.config.upstream.url);
        if listen.port() != 0 && listen.port() == admin.listen.port() && overlaps(listen.ip(), admin.listen.ip()) {
            self.error_top("admin.listen", format!("{} conflicts with `listen`", admin.listen));
        }
        if is_own_listener(listen, upstream.ip(), &upstream.host, upstream.port) {
            self.error_top("upstream", "points to the gateway's own `listen` address, which would cause a loop");
        }
        if admin.token.is_none() && admin.read_token.is_none() && !admin.listen.ip().is_loopback() {
            self.warn_top(
                "admin.listen",
                "without `admin.token`, a non-loopback address serves health and metrics only",
            );
        }
    }

    /// Checks for incomplete certificate and key pairs, and for unused files.
    fn check_tls(&mut self) {
        let is_unset = |validator: &Self, name: &str| validator.top.optional(name).is_none();
        for (first, second) in [("tls.cert", "tls.key"), ("upstream_tls.cert", "upstream_tls.key")] {
            for (given, needed) in [(first, second), (second, first)] {
                if !is_unset(self, given) && is_unset(self, needed) {
                    self.error_top(given, format!("requires `{needed}`"));
                }
            }
        }
        if !is_unset(self, "client_cert.ca") {
            if self.config.tls.is_none() {
                let text = "client certificates require TLS; set `tls.cert` and `tls.key`";
                self.error_top("client_cert.ca", text);
            } else if !self.config.routes.iter().any(RouteConfig::uses_client_cert) {
                let text = "client certificates are requested, but no route has `client-cert` in its `scope`";
                self.warn_top("client_cert.ca", text);
            }
        }
        if self.config.upstream.tls.is_none() {
            let text = format!("`upstream` is {}, but this setting requires https", self.config.upstream.url);
            for name in ["upstream_tls.ca", "upstream_tls.cert", "upstream_tls.key", "upstream_tls.server_name"] {
                if !is_unset(self, name) {
                    self.error_top(name, text.as_str());
                }
            }
        }
    }

    /// An embedded store is limited to one host, but Kubernetes may move pods between hosts
    /// (protocol rule G5).
    fn check_single_node(&mut self, environment: &Environment) {
        let store = &self.config.store.url;
        let is_embedded = matches!(store, StoreUrl::Sqlite(_) | StoreUrl::Memory);
        if is_embedded && environment.contains("KUBERNETES_SERVICE_HOST") && !self.top.flag("single_node") {
            let text = format!(
                "{store} only works on a single host, but KUBERNETES_SERVICE_HOST is set; use a shared store, \
                 or set this to true if all processes run on one host"
            );
            self.error_top("single_node", text);
        }
    }

    fn check_jwt(&mut self) {
        let is_set = |name| self.top.optional(name).is_some();
        let configured = ["jwt.issuer", "jwt.audience"].into_iter().filter(|name| is_set(name)).collect::<Vec<_>>();
        if self.config.jwt.is_none() {
            for name in configured {
                self.warn_top(name, "has no effect without `jwt.jwks`");
            }
            return;
        }
        let from_token = |source: &ScopeConfig| matches!(source, ScopeConfig::Jwt(_));
        if !self.config.routes.iter().any(|route_config| route_config.scope.iter().any(from_token)) {
            self.warn_top("jwt.jwks", "no route's `scope` has a `jwt:` source");
        }
        for (name, claim) in [("jwt.issuer", "issuer"), ("jwt.audience", "audience")] {
            if !configured.contains(&name) {
                self.warn_top(name, format!("not set, so validly signed tokens are accepted regardless of {claim}"));
            }
        }
    }

    fn check_durability(&mut self) {
        if self.config.store.url == StoreUrl::Memory {
            self.warn_top("store", "memory: loses all records on exit; a retry after a restart executes again");
        }
        let longest =
            self.config.routes.iter().map(|route_config| route_config.route.policy.timing.answer_timeout).max();
        if longest.is_some_and(|longest| self.config.drain.timeout < longest) {
            self.warn_top("drain", "shorter than `answer_timeout`: shutdown may disconnect waiting clients");
        }
    }

    fn check_cache_tier(&mut self) {
        let store = &self.config.store;
        let Some(fast) = &store.fast else {
            if self.top.keyword("fast_mode") != "cache" {
                self.error_top("fast_mode", "requires `fast`");
            }
            return;
        };
        if !matches!(store.url, StoreUrl::Postgres(_)) {
            self.error_top("fast", format!("requires a postgres:// store, but the store is {}", store.url));
        }
        if fast.lock_mode {
            let text = "`lock` is unsafe for payments: claims exist only in Redis, so a failover, flush or eviction \
                 can let a running operation execute again";
            self.warn_top("fast_mode", text);
        }
    }

    /// Declared settings must apply to the configured store and must not contradict each other.
    fn check_declared(&mut self) {
        let store = &self.config.store;
        let lock_mode = store.fast.as_ref().is_some_and(|fast| fast.lock_mode);
        if store.wait_replicas > 0 && !lock_mode && !matches!(store.url, StoreUrl::Redis(_)) {
            self.error_top("wait_replicas", format!("only applies to a Redis store, but the store is {}", store.url));
        }
        for name in store.declared.keys() {
            let text = match (&store.url, is_redis_setting(name)) {
                (StoreUrl::Redis(_), true) | (StoreUrl::Postgres(_), false) => continue,
                (StoreUrl::Postgres(_), true) if lock_mode => continue,
                (StoreUrl::Redis(_) | StoreUrl::Postgres(_), is_redis) => {
                    let backend = if is_redis { "Redis" } else { "postgres://" };
                    format!("only applies to a {backend} store, but the store is {}", store.url)
                }
                (StoreUrl::Sqlite(_) | StoreUrl::Memory, is_redis) => {
                    let backend = if is_redis { "Redis" } else { "postgres://" };
                    format!(
                        "only applies to a {backend} store, but the store is {}, which needs no declarations",
                        store.url
                    )
                }
            };
            self.error_top(&format!("{DECLARE_PREFIX}{name}"), text);
        }
        let commit = store.declared.get("synchronous_commit");
        if let (Some(&"synchronous"), Some(commit @ (&"local" | &"off"))) = (store.declared.get("standbys"), commit) {
            let text = format!(
                "\"synchronous\" contradicts `synchronous_commit` = \"{commit}\", which does not wait for standbys; \
                 allowed with it: none, asynchronous"
            );
            self.error_top("declare.standbys", text);
        }
    }
}

fn diagnostic(values: &Values<'_>, name: &str, text: impl Into<String>) -> Diagnostic {
    let key = if find(Level::Top, name).is_some() { name.to_owned() } else { values.qualified_name(name) };
    Diagnostic::new(values.source(name), key, text)
}

/// Returns whether listeners on these addresses would conflict on the same port.
fn overlaps(first: IpAddr, second: IpAddr) -> bool {
    first == second || first.is_unspecified() || second.is_unspecified()
}

/// Returns whether the upstream is the gateway's own listener, without resolving names.
fn is_own_listener(listen: SocketAddr, ip: Option<IpAddr>, host: &str, port: u16) -> bool {
    let local = host.eq_ignore_ascii_case("localhost") || ip.is_some_and(|ip| ip.is_loopback() || ip.is_unspecified());
    let same = ip == Some(listen.ip()) || (local && (listen.ip().is_loopback() || listen.ip().is_unspecified()));
    listen.port() == port && same
}
