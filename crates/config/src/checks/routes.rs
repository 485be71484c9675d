//! Validates each route's settings against each other and against the global settings.

use std::time::Duration;

use oncekey_core::ScopeSource;
use oncekey_core::policy::GuaranteeLimit;

use super::{Layer, MergedConfig, Validator, Value, Values};
use crate::config::RouteConfig;
use crate::scope::ScopeConfig;

impl Validator<'_> {
    /// Queued requests need a store with a queue, and should be encrypted because they include credentials.
    fn check_async(&mut self, values: &Values<'_>) {
        if values.keyword("async") == "never" {
            return;
        }
        let store = &self.config.store;
        if store.fast.as_ref().is_some_and(|fast| fast.lock_mode) {
            let text =
                "queued operations are not supported in lock mode (`fast_mode` = \"lock\"); allowed with it: never";
            self.error(values, "async", text);
        } else if store.encryption.is_none() {
            let text = "queued requests are stored unencrypted, including their credentials; set `encryption.keys`";
            self.warn(values, "async", text);
        }
    }

    pub(super) fn check_route(&mut self, values: &Values<'_>) {
        self.check_async(values);
        self.check_sizes(values);
        self.check_scope(values);
        self.check_statuses(values);
        if values.keyword("on_store_error") == "open" {
            let text = "with `open`, requests are executed without a record while the store is unavailable, so every \
                 retry executes again";
            self.warn(values, "on_store_error", text);
        }
        self.check_on_unknown(values);
        let (day, ttl) = (Duration::from_hours(24), values.duration("ttl"));
        if ttl < day {
            self.warn(values, "ttl", "under 24h: retries after the record expires execute again");
        } else if ttl > day * 3 {
            self.warn(values, "ttl", "over 72h: longer retention increases the store's size");
        }
        if values.duration("wait") > values.duration("answer_timeout") {
            self.warn(values, "wait", "longer than `answer_timeout`: duplicates wait longer than the first request");
        }
    }

    /// Rejects a `require` level that the route's own policy rules out on any store.
    pub(super) fn check_require(&mut self, values: &Values<'_>, route_config: &RouteConfig) {
        let Some(required) = route_config.require else { return };
        let limits = route_config.route.policy.guarantee_limits();
        if let Some(GuaranteeLimit { level: class, setting }) = limits.iter().find(|limit| limit.level < required) {
            self.error(
                values,
                "require",
                format!("cannot require {required}: {setting} limits the guarantee to {class}"),
            );
        }
    }

    fn check_sizes(&mut self, values: &Values<'_>) {
        for name in ["max_request", "max_response"] {
            if values.count(name) > self.config.limits.buffered {
                self.warn(
                    values,
                    name,
                    "larger than `max_buffered`: bodies above that limit are always rejected as `overloaded`",
                );
            }
        }
    }

    fn check_scope(&mut self, values: &Values<'_>) {
        let scope = values.scope("scope");
        let from_header = scope.iter().any(|source| matches!(source, ScopeConfig::Request(ScopeSource::Header(_))));
        if from_header && !self.config.listen.ip().is_loopback() {
            let text = "`header:` scopes are not authenticated and `listen` is not a loopback address; a trusted \
                 proxy must set or strip the header";
            self.warn(values, "scope", text);
        }
        for source in &scope {
            if matches!(source, ScopeConfig::Jwt(_)) && self.config.jwt.is_none() {
                self.error(values, "scope", format!("`{source}` requires `jwt.jwks` to verify tokens"));
            }
            let credential = match source {
                ScopeConfig::Request(ScopeSource::Authorization) => "token",
                ScopeConfig::Request(ScopeSource::Cookie(_)) => "session cookie",
                ScopeConfig::Request(_) | ScopeConfig::Jwt(_) | ScopeConfig::ClientCertificate => continue,
            };
            let text =
                format!("`{source}` changes with the {credential}: a retry with a new {credential} is a new operation");
            self.warn(values, "scope", text);
        }
        let has_client_ca = self.config.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some());
        if scope.contains(&ScopeConfig::ClientCertificate) && !has_client_ca {
            self.error(values, "scope", "`client-cert` requires `client_cert.ca`, `tls.cert` and `tls.key`");
        }
        let key_header = values.header("key_header");
        if values.header_map("answer_headers").contains_key(&key_header) {
            self.error(values, "answer_headers", "must not include the key header, which every response echoes");
        }
        let forwarded = values.headers("forward_key_as");
        if forwarded.contains(&key_header) {
            self.error(values, "forward_key_as", "must not include the key header, which is forwarded unchanged");
        }
        if scope.iter().filter_map(ScopeConfig::header).any(|header| forwarded.contains(&header)) {
            self.error(values, "forward_key_as", "must not include the scope header, which is forwarded unchanged");
        }
        if scope.iter().any(|source| source.header().as_ref() == Some(&key_header)) {
            self.error(values, "scope", "the key header cannot also be a scope source");
        }
    }

    fn check_on_unknown(&mut self, values: &Values<'_>) {
        let on_unknown = values.keyword("on_unknown");
        if on_unknown == "hold" {
            return;
        }
        if values.count("max_attempts") == 1 {
            let text = "1 allows no further execution after an unknown outcome";
            self.warn(values, "max_attempts", text);
        }
        if on_unknown == "probe" {
            self.check_probe(values);
        }
    }

    fn check_probe(&mut self, values: &Values<'_>) {
        match values.optional("probe_url") {
            Some(Value::ProbeUrl(url)) if !url.includes_scope() && values.scope("scope").iter().any(is_dynamic) => {
                let text =
                    "has no {scope} placeholder: scopes that use the same key could receive each other's responses";
                self.warn(values, "probe_url", text);
            }
            Some(_) => {}
            None => self.error(values, "on_unknown", "\"probe\" needs `probe_url`; allowed without it: hold, retry"),
        }
        let settle = values.optional("probe_settle");
        if matches!(settle, Some(Value::Duration(settle)) if *settle < values.duration("upstream_timeout")) {
            let text = "shorter than `upstream_timeout`: a 404 may be trusted while the execution is still running";
            self.warn(values, "probe_settle", text);
        }
    }

    /// Rejects probe settings that no route uses. Those in `[defaults]` are allowed if at least one
    /// route probes.
    pub(super) fn check_unused_probes(&mut self, merged: &MergedConfig) {
        let empty = Layer::new();
        let route_layers: Vec<_> = merged.routes.iter().map(|route| &route.overrides).collect();
        let probes = |overrides: &&Layer| Values::new([*overrides, &merged.defaults]).keyword("on_unknown") == "probe";
        let all = if route_layers.is_empty() { vec![&empty] } else { route_layers };
        let unused = all.iter().filter(|overrides| !probes(overrides)).map(|overrides| (*overrides, *overrides));
        let defaults = (!all.iter().any(probes)).then_some((&empty, &merged.defaults));
        for (overrides, layer) in unused.chain(defaults) {
            for name in ["probe_url", "probe_headers", "probe_settle"] {
                if layer.contains_key(name) {
                    let text = "requires `on_unknown = \"probe\"`";
                    self.error(&Values::new([overrides, layer]), name, text);
                }
            }
        }
    }

    fn check_statuses(&mut self, values: &Values<'_>) {
        let (retry, unknown) = (values.statuses("retry_status"), values.statuses("unknown_status"));
        if retry.codes().any(|code| code < 300) {
            self.warn(values, "retry_status", "includes a 2xx status: retries of successful requests execute again");
        }
        let both: Vec<_> = retry.codes().filter(|code| unknown.contains(*code)).map(|code| code.to_string()).collect();
        if !both.is_empty() {
            let text = format!("{} is also in `unknown_status`, which takes precedence", both.join(", "));
            self.warn(values, "retry_status", text);
        }
    }
}

/// Returns whether the source can yield more than one scope.
fn is_dynamic(source: &ScopeConfig) -> bool {
    !matches!(source, ScopeConfig::Request(ScopeSource::Static(_)))
}
