//! Builds a [`Config`] from merged settings. Individual values are already valid, so only conflicts
//! between routes can cause an error.

use std::collections::BTreeMap;
use std::sync::Arc;

use http::{HeaderMap, StatusCode};
use oncekey_core::policy::{OnStoreError, OnUnknown, Policy, RecordingPolicy, Timing};
use oncekey_core::problem::{ProblemFormat, Profile};
use oncekey_core::{GuaranteeLevel, KeyFormat, Recipe};
use oncekey_store_sealed::PlaintextPolicy;
use oncekey_tower::{AsyncMode, Mode, RequestRules, ResponseOptions, Route, Routes};

use super::{
    AdminConfig, Config, DrainConfig, EncryptionConfig, FastConfig, Limits, ProbeConfig, RouteConfig, ServerConfig,
    StoreConfig, SweepConfig, TlsConfig, UpstreamConfig, UpstreamHttp, UpstreamTlsConfig,
};
use crate::jwt::JwtConfig;
use crate::{Diagnostic, Layer, MergedConfig, ProbeHeaders, RouteSection, Value, Values, built_in_route};

impl Config {
    /// Builds the configuration. Fails if the routes conflict.
    pub(crate) fn build(merged: &MergedConfig) -> Result<Self, Diagnostic> {
        let top = Values::new([&merged.top]);
        let defaults = Values::new([&merged.defaults, &merged.top]);
        Ok(Self {
            listen: top.address("listen"),
            server: server_options(&top),
            tls: tls(&top),
            upstream: UpstreamConfig {
                url: top.upstream("upstream"),
                http: match top.keyword("upstream_http") {
                    "1.1" => UpstreamHttp::Http1,
                    "2" => UpstreamHttp::Http2,
                    _ => UpstreamHttp::Auto,
                },
                tls: upstream_tls(&top),
                max_idle: top.duration("upstream_idle"),
                connect_timeout: defaults.duration("connect_timeout"),
            },
            admin: AdminConfig {
                listen: top.address("admin.listen"),
                token: top.secret("admin.token"),
                read_token: top.secret("admin.read_token"),
            },
            store: store(&top),
            sweep: SweepConfig { interval: top.duration("sweep.every"), batch: narrow(top.count("sweep.batch")) },
            limits: Limits {
                inflight: narrow(top.count("max_inflight")),
                buffered: top.count("max_buffered"),
                waiters: narrow(top.count("max_waiters_all")),
                records_per_scope: top.count("max_records_per_scope"),
                workers: narrow(top.count("async_workers")),
            },
            drain: DrainConfig { delay: top.duration("drain_delay"), timeout: top.duration("drain") },
            response_options: response_options(&defaults),
            retry_after: defaults.duration("retry_after"),
            operations_path: top.text("operations_path"),
            jwt: jwt(&top),
            routes: routes(merged)?,
        })
    }
}

fn server_options(top: &Values<'_>) -> ServerConfig {
    ServerConfig {
        max_connections: narrow(top.count("max_connections")),
        max_streams: narrow(top.count("max_streams")),
        max_header_bytes: narrow(top.count("max_header_bytes")),
        max_headers: narrow(top.count("max_headers")),
        head_timeout: top.duration("head_timeout"),
        body_timeout: top.duration("body_timeout"),
        write_timeout: top.duration("write_timeout"),
        idle_timeout: top.duration("idle_timeout"),
    }
}

/// Combines `[tls]` and `[client_cert]`. A later check rejects an incomplete certificate and key pair.
fn tls(top: &Values<'_>) -> Option<TlsConfig> {
    let (cert, key) = (top.file("tls.cert")?, top.file("tls.key")?);
    Some(TlsConfig { cert, key, client_ca: top.file("client_cert.ca") })
}

fn upstream_tls(top: &Values<'_>) -> Option<UpstreamTlsConfig> {
    let upstream = top.upstream("upstream");
    upstream.secure.then(|| UpstreamTlsConfig {
        ca: top.file("upstream_tls.ca"),
        cert: top.file("upstream_tls.cert"),
        key: top.file("upstream_tls.key"),
        server_name: top.optional_text("upstream_tls.server_name").unwrap_or(upstream.host),
    })
}

fn store(top: &Values<'_>) -> StoreConfig {
    StoreConfig {
        url: top.store("store"),
        namespace: top.namespace("namespace"),
        fast: top.redis("fast").map(|url| FastConfig { url, lock_mode: top.keyword("fast_mode") == "lock" }),
        lease: top.duration("lease"),
        timeout: top.duration("store_timeout"),
        connections: narrow(top.count("store_connections")),
        wait_replicas: narrow(top.count("wait_replicas")),
        declared: top.declared(),
        encryption: encryption(top),
        start_timeout: top.duration("start_timeout"),
        auto_migrate: top.flag("auto_migrate"),
        record_retry: top.duration("record_retry"),
        cache_for: top.duration("cache_for"),
    }
}

fn encryption(top: &Values<'_>) -> Option<EncryptionConfig> {
    let key_refs = top.secrets("encryption.keys");
    let plaintext = if top.keyword("encryption.unencrypted") == "refuse" {
        PlaintextPolicy::Reject
    } else {
        PlaintextPolicy::Allow
    };
    (!key_refs.is_empty()).then_some(EncryptionConfig { key_refs, keys: None, plaintext })
}

/// Returns `None` without `jwt.jwks`, since the other JWT settings then have no effect.
fn jwt(top: &Values<'_>) -> Option<JwtConfig> {
    Some(JwtConfig {
        jwks: top.jwks("jwt.jwks")?,
        issuer: top.texts("jwt.issuer").pop(),
        audience: top.texts("jwt.audience"),
        leeway: top.duration("jwt.leeway"),
    })
}

/// Converts a count whose range in the settings table fits in `T`.
fn narrow<T: TryFrom<u64>>(count: u64) -> T {
    T::try_from(count).ok().expect("the settings table limits counts to less than u32::MAX")
}

/// Builds and validates the routes. If none is configured, a default route protects every path.
fn routes(merged: &MergedConfig) -> Result<Vec<RouteConfig>, Diagnostic> {
    let built_in = built_in_route();
    let route = |overrides: &Layer| build_route(&Values::new([overrides, &merged.defaults, &merged.top, &built_in]));
    if merged.routes.is_empty() {
        return Ok(vec![route(&BTreeMap::new())]);
    }
    let all: Vec<_> = merged.routes.iter().map(|merged| route(&merged.overrides)).collect();
    check_conflicts(&all, &merged.routes)?;
    Ok(all)
}

/// The router only validates a whole set, so this adds routes one at a time to find the one to report.
fn check_conflicts(all: &[RouteConfig], merged: &[RouteSection]) -> Result<(), Diagnostic> {
    let build_first =
        |count: usize| Routes::new(all[..count].iter().map(|route_config| route_config.route.clone()).collect());
    if build_first(all.len()).is_ok() {
        return Ok(());
    }
    for (index, route) in merged.iter().enumerate() {
        if let Err(error) = build_first(index + 1) {
            let entry = route.overrides.get("path").or_else(|| route.overrides.get("methods"));
            let source = entry.map_or(&route.source, |entry| &entry.source);
            return Err(Diagnostic::new(source, "route", error.to_string()));
        }
    }
    Ok(())
}

fn build_route(values: &Values<'_>) -> RouteConfig {
    let path = values.optional("path").map(|value| match value {
        Value::Text(path) => path.clone(),
        other => unreachable!("`path` must be a string, got {other:?}"),
    });
    let policy = Policy {
        route: path.as_deref().unwrap_or("*").into(),
        timing: timing(values),
        recording: recording(values),
        max_waiters: narrow(values.count("max_waiters")),
        on_store_error: if values.keyword("on_store_error") == "open" {
            OnStoreError::Open
        } else {
            OnStoreError::Closed
        },
        on_unknown: on_unknown(values),
        max_attempts: narrow(values.count("max_attempts")),
    };
    let route = Route {
        methods: values.methods("methods"),
        path,
        rules: request_rules(values),
        policy: Arc::new(policy),
        response_options: response_options(values),
        probe: None,
        transactions: None,
        mode: if values.keyword("mode") == "shadow" { Mode::Shadow } else { Mode::Enforce },
        async_mode: match values.keyword("async") {
            "allowed" => AsyncMode::Allowed,
            "always" => AsyncMode::Always,
            _ => AsyncMode::Never,
        },
    };
    RouteConfig { route, scope: values.scope("scope"), probe: probe(values), require: require(values) }
}

fn on_unknown(values: &Values<'_>) -> OnUnknown {
    match values.keyword("on_unknown") {
        "retry" => OnUnknown::Retry,
        "probe" => OnUnknown::Probe {
            settle: match values.optional("probe_settle") {
                Some(Value::Duration(settle)) => *settle,
                _ => values.duration("upstream_timeout"),
            },
        },
        _ => OnUnknown::Hold,
    }
}

fn probe(values: &Values<'_>) -> Option<ProbeConfig> {
    let headers = match values.optional("probe_headers") {
        Some(Value::ProbeHeaders(headers)) => headers.clone(),
        _ => ProbeHeaders::default(),
    };
    match (values.keyword("on_unknown"), values.optional("probe_url")) {
        ("probe", Some(Value::ProbeUrl(url))) => {
            Some(ProbeConfig { url: url.clone(), headers, resolved_headers: HeaderMap::new() })
        }
        _ => None,
    }
}

fn response_options(values: &Values<'_>) -> ResponseOptions {
    let profile = Profile::from_name(values.keyword("profile")).expect("profile name was validated");
    let in_progress = values.optional("in_progress_status").map(|value| match value {
        Value::Count(status) => StatusCode::from_u16(narrow(*status)).expect("status was validated"),
        other => unreachable!("`in_progress_status` must be a number, got {other:?}"),
    });
    let style = ProblemFormat::new(profile);
    let in_progress = in_progress.unwrap_or(style.in_progress);
    let style = ProblemFormat { in_progress, type_base: values.text("problem_type_base"), ..style };
    ResponseOptions { style, headers: values.header_map("answer_headers") }
}

fn request_rules(values: &Values<'_>) -> RequestRules {
    RequestRules {
        key_required: values.keyword("key") == "required",
        key_header: values.header("key_header"),
        key_format: match values.keyword("key_format") {
            "uuid" => KeyFormat::Uuid,
            "uuid4" => KeyFormat::Uuid4,
            _ => KeyFormat::Any,
        },
        scope: Vec::new(),
        recipe: Recipe::new(&values.headers("fingerprint.headers"))
            .expect("fingerprint headers were validated")
            .with_ignored(values.pointers("fingerprint.ignore")),
        max_request: values.count("max_request"),
        forward_key_as: values.headers("forward_key_as"),
    }
}

fn timing(values: &Values<'_>) -> Timing {
    Timing {
        ttl: values.duration("ttl"),
        unknown_ttl: values.duration("unknown_ttl"),
        wait: values.duration("wait"),
        retry_after: values.duration("retry_after"),
        answer_timeout: values.duration("answer_timeout"),
        upstream_timeout: values.duration("upstream_timeout"),
        connect_timeout: values.duration("connect_timeout"),
        record_timeout: values.duration("record_timeout"),
    }
}

fn recording(values: &Values<'_>) -> RecordingPolicy {
    RecordingPolicy {
        retry_status: values.statuses("retry_status"),
        unknown_status: values.statuses("unknown_status"),
        max_response: values.count("max_response"),
        stream: values.flag("stream"),
        store_set_cookie: values.flag("store_set_cookie"),
        drop_headers: values.headers("drop_headers"),
        trust_outcome: values.flag("trust_outcome"),
    }
}

fn require(values: &Values<'_>) -> Option<GuaranteeLevel> {
    values.optional("require").map(|value| match value {
        Value::Keyword(word) => word.parse().expect("guarantee level was validated"),
        other => unreachable!("`require` must be a keyword, got {other:?}"),
    })
}
