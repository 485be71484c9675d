//! Converts deserialized settings into a [`Config`].
//!
//! Each value has already been validated by its type, such as `DurationIn` or `OneOf`. Where it matters
//! whether the user gave a setting, the code consults `MergedConfig`, which holds the values as
//! written. `docs/configuration.md` describes each setting.

use oncekey::{Cors, ResponseOptions, Route, RouteError, Routes};
use oncekey_core::Recipe;
use oncekey_core::policy::{Policy, RecordingPolicy, Timing};
use oncekey_core::problem::{ProblemFormat, Profile};

use crate::config::layers::{MergedConfig, RouteSection};
use crate::config::profiles;
use crate::config::settings::{KeyPolicy, Mode, RouteSettings, Settings};
use crate::config::{
    AdminConfig, AuthConfig, Config, Diagnostic, EncryptionConfig, JwtConfig, Limits, RouteConfig, ServerConfig,
    ShutdownConfig, StoreConfig, SweepConfig, TlsConfig, UpstreamConfig, UpstreamTlsConfig, UpstreamUrl,
};

/// Builds the configuration. Fails if the routes conflict.
pub(crate) fn build(merged: &MergedConfig) -> Result<Config, Diagnostic> {
    let top: Settings = merged.top.deserialize();
    let defaults: RouteSettings = merged.defaults.deserialize();
    let routes: Vec<_> =
        merged.routes.iter().map(|section| route_config(&top, section, merged.route_settings(section))).collect();
    check_conflicts(&routes, merged)?;
    let upstream_uses_tls = top.upstream.iter().filter_map(UpstreamUrl::as_http).any(|url| url.secure);
    Ok(Config {
        listen: top.listen,
        store: store_config(&top),
        response_options: response_options(&top, &defaults),
        retry_after: defaults.retry_after,
        cors: (!top.cors.origins.is_empty())
            .then(|| Cors::new(top.cors.origins).allow_credentials(top.cors.credentials)),
        access_log: top.access_log,
        operations_path: top.operations_path,
        server: ServerConfig {
            max_connections: top.max_connections.value as usize,
            max_streams: top.max_streams.value,
            max_header_bytes: top.max_header_bytes.value.try_into().expect("the limit is 1MiB"),
            max_headers: top.max_headers.value as usize,
            header_read_timeout: top.header_read_timeout.value,
            body_read_timeout: top.body_read_timeout.value,
            write_timeout: top.write_timeout.value,
            idle_timeout: top.idle_timeout.value,
        },
        tls: top.tls.cert.zip(top.tls.key).map(|(cert, key)| TlsConfig { cert, key, client_ca: top.tls.client_ca }),
        upstream: UpstreamConfig {
            tls: upstream_uses_tls.then_some(UpstreamTlsConfig {
                ca: top.upstream_tls.ca,
                cert: top.upstream_tls.cert,
                key: top.upstream_tls.key,
                server_name: top.upstream_tls.server_name,
            }),
            urls: top.upstream,
            host: top.upstream_host,
            http: top.upstream_http.value,
            idle_timeout: top.upstream_idle_timeout.value,
            connect_timeout: defaults.connect_timeout.value,
        },
        admin: AdminConfig { listen: top.admin.listen, token: top.admin.token, read_token: top.admin.read_token },
        sweep: SweepConfig { interval: top.sweep.interval.value, batch_size: top.sweep.batch_size.value },
        limits: Limits {
            inflight: top.max_inflight.value as usize,
            buffered: top.max_buffer_size.value,
            waiters: top.max_waiters_total.value as usize,
            workers: top.async_workers.value as usize,
            queued: top.max_queue_size.value,
        },
        shutdown: ShutdownConfig { delay: top.shutdown_delay.value, timeout: top.shutdown_timeout.value },
        auth: top.auth.url.map(|url| AuthConfig { url, headers: top.auth.headers, timeout: top.auth.timeout.value }),
        jwt: top.jwt.jwks.map(|jwks| JwtConfig {
            jwks,
            issuer: top.jwt.issuer,
            audience: top.jwt.audience,
            leeway: top.jwt.leeway.value,
        }),
        routes,
    })
}

fn store_config(top: &Settings) -> StoreConfig {
    StoreConfig {
        url: top.store.clone(),
        namespace: top.namespace.clone(),
        redis_lock: top.redis_lock.clone(),
        lease: top.lease.value,
        timeout: top.store_timeout.value,
        connections: top.store_connections.value,
        wait_replicas: top.wait_replicas.value,
        assume_guarantee: top.assume_guarantee.as_ref().map(|level| level.value),
        encryption: (!top.encryption.keys.is_empty()).then(|| EncryptionConfig {
            key_refs: top.encryption.keys.clone(),
            keys: None,
            plaintext: top.encryption.unencrypted.value,
        }),
        start_timeout: top.start_timeout.value,
        auto_migrate: top.auto_migrate,
        record_retry_timeout: top.record_retry_timeout.value,
        replay_cache_ttl: top.replay_cache_ttl.value,
    }
}

/// Fails if two routes, or the settings of one route, conflict. The router only validates a whole
/// set, so this adds routes one at a time to find the one to report.
fn check_conflicts(routes: &[RouteConfig], merged: &MergedConfig) -> Result<(), Diagnostic> {
    let check = |routes: &[RouteConfig]| Routes::new(routes.iter().map(|config| config.route.clone()).collect());
    if check(routes).is_ok() {
        return Ok(());
    }
    for (index, section) in merged.routes.iter().enumerate() {
        let entry = section.overrides.get("path").or_else(|| section.overrides.get("methods"));
        let source = entry.map_or(&section.source, |entry| &entry.source);
        check(&routes[..=index]).map_err(|error| match error {
            RouteError::SqlCompletionConflict(..) => {
                merged.route_diagnostic(section, "transactional", error.to_string())
            }
            _ => Diagnostic::new(source, "route", error.to_string()),
        })?;
    }
    Ok(())
}

fn route_config(top: &Settings, section: &RouteSection, settings: RouteSettings) -> RouteConfig {
    let recipe = Recipe::new(&settings.fingerprint.headers).expect("the headers were validated");
    let mut route = settings
        .path
        .as_deref()
        .map_or_else(Route::all, Route::at)
        .policy(|target| *target = policy(&settings))
        .response_options(response_options(top, &settings))
        .methods(settings.methods)
        .key_header(settings.key_header)
        .key_from(settings.key_from)
        .key_format(settings.key_format.value)
        .fingerprint(recipe.with_ignored(settings.fingerprint.ignore))
        .max_request_size(settings.max_request_size.value)
        .forward_key_as(settings.forward_key_as)
        .async_mode(settings.async_mode.value);
    if settings.key.value == KeyPolicy::Required || settings.transactional {
        route = route.require_key();
    }
    if route.get_response_options().format().profile == Profile::Webhook {
        let recipe = route.get_fingerprint().clone().without_payload();
        route = route.fingerprint(recipe);
        // The webhook sender decides how often to redeliver. With a limit here, forged deliveries
        // could use up the attempts and block the real event.
        if !section.overrides.contains("max_attempts") {
            route = route.policy(|policy| policy.max_attempts = u32::MAX);
        }
    }
    if settings.mode.value == Mode::Shadow {
        route = route.shadow();
    }
    RouteConfig { route, scope: settings.scope, min_guarantee: settings.min_guarantee.map(|level| level.value) }
}

pub(crate) fn policy(route: &RouteSettings) -> Policy {
    Policy {
        route: route.path.as_deref().unwrap_or("*").into(),
        timing: Timing {
            ttl: route.ttl.value,
            unknown_ttl: route.unknown_ttl.value,
            duplicate_wait: route.duplicate_wait.map(|wait| wait.value),
            retry_after: route.retry_after,
            response_timeout: route.response_timeout.value,
            upstream_timeout: route.upstream_timeout.value,
            connect_timeout: route.connect_timeout.value,
            record_timeout: route.record_timeout.value,
        },
        recording: RecordingPolicy {
            release_status: route.release_status.clone(),
            retry_status: route.retry_status.clone(),
            unknown_status: route.unknown_status.clone(),
            max_response_size: route.max_response_size.value,
            stream: route.stream,
            store_set_cookie: route.store_set_cookie,
            preserve_accept_encoding: route.preserve_accept_encoding,
            drop_headers: route.drop_headers.clone(),
            trust_outcome: route.trust_outcome,
        },
        max_waiters_per_key: route.max_waiters_per_key.value as usize,
        fail_open: route.fail_open,
        on_unknown: route.on_unknown.value,
        max_attempts: route.max_attempts.value,
        transactional: route.transactional,
    }
}

fn response_options(top: &Settings, route: &RouteSettings) -> ResponseOptions {
    let mut format = ProblemFormat::new(profiles::effective(top, route));
    format.in_progress = route.in_progress_status.unwrap_or(format.in_progress);
    format.type_base.clone_from(route.problem_type_base.as_ref().unwrap_or(&top.problem_type_base));
    ResponseOptions::new(format, route.error_headers.clone())
}
