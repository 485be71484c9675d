//! Gateway startup and graceful shutdown: wires together the listeners, store, engine, layer and upstream.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::Response;
use oncekey_admin::{
    Access, AdminOptions, NodeHooks, Readiness, RecentMetrics, Tokens, install_metrics, publish_build, publish_reload,
    router, run_metrics_upkeep,
};
use oncekey_config::{Config, LoadedConfig, RouteConfig, Sources};
use oncekey_engine::{Engine, Settings, fault};
use oncekey_proxy::Drain;
use oncekey_proxy::server::{self, SharedHandler};
use oncekey_proxy::tls::{self, Tls};
use oncekey_store::{Clock, Store, SystemClock};
use oncekey_tower::tap::Taps;
use oncekey_tower::{Observers, ResponseBody, ScopeMismatches};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::error::GatewayError;
use crate::guarantees::GuaranteeMonitor;
use crate::jwt::VerifierCache;
use crate::process::{SignalAction, Signals, raise_descriptor_limit};
use crate::reload::Reloader;
use crate::service::ServiceFactory;
use crate::{store_factory, tap};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The replay cache and the buffer of unrecorded outcomes each get `max_buffered` divided by this.
const MEMORY_SHARES: u64 = 8;

/// Time allowed for responding to clients whose executions were aborted by the drain timeout.
const FINAL_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The gateway's sockets. They are bound first so that a port conflict is reported immediately.
pub struct Listeners {
    /// Serves clients of the proxied API.
    pub proxy: TcpListener,
    /// Serves health checks, metrics and the admin API.
    pub admin: TcpListener,
}

impl Listeners {
    /// Binds the configured addresses.
    pub async fn bind(config: &Config) -> Result<Self, GatewayError> {
        let proxy = bind("listen", config.listen).await?;
        let admin = bind("admin.listen", config.admin.listen).await?;
        Ok(Self { proxy, admin })
    }
}

async fn bind(setting: &str, address: SocketAddr) -> Result<TcpListener, GatewayError> {
    let to_error = |error| GatewayError::other(format_args!("{setting}: cannot listen on {address}: {error}"));
    TcpListener::bind(address).await.map_err(to_error)
}

/// Runs the gateway until a shutdown signal arrives. A second signal exits immediately. Returns an
/// error only if startup fails.
///
/// SIGHUP reloads `sources`. If `sources` is `None`, SIGHUP keeps its default action and terminates
/// the process.
pub async fn run(
    running: LoadedConfig,
    sources: Option<Sources>,
    admin_tokens: Tokens,
    tls: Tls,
    listeners: Listeners,
) -> Result<(), GatewayError> {
    let config = &running.config;
    let mut signals = Signals::listen(sources.is_some())?;
    raise_descriptor_limit();
    let metrics = install_metrics().map_err(GatewayError::other)?;
    publish_build(VERSION);
    publish_reload(true);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let loopback = listeners.admin.local_addr().map_err(GatewayError::other)?.ip().is_loopback();
    let background = TaskTracker::new();
    let stop = CancellationToken::new();
    // Serve health checks right away, so that waiting for the store is not mistaken for a hang.
    let admin_router = watch::Sender::new(oncekey_admin::startup_router());
    background.spawn(oncekey_admin::serve(listeners.admin, admin_router.subscribe(), stop.clone().cancelled_owned()));
    let open_store = Box::pin(store_factory::open_for_gateway(&config.store, Arc::clone(&clock)));
    let Some(store) = signals.run_until_shutdown(open_store).await.transpose()? else { return Ok(()) };
    let guarantees = Arc::new(GuaranteeMonitor::new(store.clone(), &config.routes).await?);
    let engine = Engine::start(store.clone(), Arc::clone(&clock), engine_settings(config));
    let engine = engine.await?;
    if config.routes.iter().any(RouteConfig::is_shadow) {
        engine.prepare_shadow().await?;
    }

    let access = watch::Sender::new(admin_access(admin_tokens, loopback)?);
    let (readiness, ready) = watch::channel(Readiness::Starting);
    background.spawn(stop.clone().run_until_cancelled_owned(run_metrics_upkeep(metrics.clone())));
    let recent = RecentMetrics::new(Arc::clone(&clock));
    let sampler = Arc::clone(&recent).run(metrics.clone(), ready.clone(), guarantees.subscribe());
    background.spawn(stop.clone().run_until_cancelled_owned(sampler));
    let observers = Observers { taps: Taps::new(Arc::clone(&clock)), ..Observers::default() };
    let taps = observers.taps.clone();
    let admin = AdminOptions {
        recent,
        access: access.subscribe(),
        store_timeout: config.store.timeout,
        metrics,
        readiness: ready,
        guarantees: guarantees.subscribe(),
        node: admin_node(&engine, &observers),
        version: VERSION.to_owned(),
        store: engine.store().admin().cloned().map_err(GatewayError::config)?,
    };
    drop(admin_router.send_replace(router(admin)));
    background.spawn(stop.clone().run_until_cancelled_owned(Arc::clone(&guarantees).run()));

    let mut verifiers = VerifierCache::new(Arc::clone(&clock), background.clone(), stop.clone());
    let load_keys = Box::pin(verifiers.prepare(config.jwt.as_ref(), config.store.start_timeout));
    let Some(verifier) = signals.run_until_shutdown(load_keys).await.transpose()? else { return Ok(()) };
    verifiers.commit(config.jwt.as_ref(), verifier.as_ref());
    let drain = Drain::new();
    // Bodies get the memory not reserved for the replay cache and unrecorded outcomes.
    let budget = config.limits.buffered / MEMORY_SHARES * (MEMORY_SHARES - 2);
    let factory = ServiceFactory::new(engine.clone(), config, budget, clock, drain.clone(), observers);
    let current = SharedHandler::new(factory.build(config, verifier.as_ref(), &tls)?);
    log_startup(config, &listeners.proxy, &*store);
    server::serve(listeners.proxy, tls.listener.clone(), current.clone(), &server_options(config), &drain);
    let tls = watch::Sender::new(tls);
    background.spawn(stop.clone().run_until_cancelled_owned(tls::watch_files(tls.subscribe())));
    // Operations queued under an earlier configuration also need workers.
    if has_async_routes(config)
        || store.admin().map_err(GatewayError::config)?.gauges().await.is_ok_and(|gauges| gauges.backlog > 0)
    {
        factory.spawn_workers(&engine, config.limits.workers, &current);
    }
    readiness.send_replace(Readiness::Ready);

    let mut reload = Reloader {
        sources,
        running,
        factory,
        verifiers,
        engine: engine.clone(),
        guarantees,
        access,
        loopback,
        tls,
        current,
    };
    while let SignalAction::Reload = signals.next().await {
        // A slow reload must not delay shutdown. Cancelling a reload leaves everything unchanged.
        tokio::select! {
            biased;
            () = signals.wait_for_shutdown() => break,
            () = reload.run() => {}
        }
    }
    tracing::info!("draining in-flight requests; send a second signal to exit immediately");
    readiness.send_replace(Readiness::Draining);
    signals.exit_on_next_signal();
    shutdown(&reload.running.config, &drain, &engine).await;
    taps.shutdown();
    stop.cancel();
    background.close();
    background.wait().await;
    Ok(())
}

pub(crate) fn has_async_routes(config: &Config) -> bool {
    config.routes.iter().any(RouteConfig::allows_async)
}

/// Drains connections and executions within one shared timeout (protocol rule D4).
async fn shutdown(config: &Config, drain: &Drain, engine: &Engine<Response<ResponseBody>>) {
    let limit = if fault::broken("no_drain") { Duration::ZERO } else { config.drain.timeout };
    drain.begin(config.drain.delay).await;
    let deadline = Instant::now() + limit;
    drain.wait_for_connections(limit).await;
    let executions = engine.shutdown(deadline.saturating_duration_since(Instant::now())).await;
    // Clients of aborted executions still receive `outcome-unknown`.
    drain.wait_for_connections(FINAL_RESPONSE_TIMEOUT).await;
    let connections = drain.abort_remaining().await;
    tracing::info!(cut_connections = connections, cut_executions = executions, "drained");
}

fn server_options(config: &Config) -> server::ServerOptions {
    let server = &config.server;
    server::ServerOptions {
        max_connections: server.max_connections,
        max_streams: server.max_streams,
        max_header_bytes: server.max_header_bytes,
        max_headers: server.max_headers,
        head_timeout: server.head_timeout,
        body_timeout: server.body_timeout,
        write_timeout: server.write_timeout,
        idle_timeout: server.idle_timeout,
    }
}

pub(crate) fn engine_settings(config: &Config) -> Settings {
    let share = config.limits.buffered / MEMORY_SHARES;
    Settings {
        lease: config.store.lease,
        cache_for: config.store.cache_for,
        cache_bytes: share,
        store_timeout: config.store.timeout,
        record_retry: config.store.record_retry,
        unrecorded_bytes: usize::try_from(share).unwrap_or(usize::MAX),
        max_inflight: config.limits.inflight,
        max_waiters_all: config.limits.waiters,
        max_records_per_scope: (config.limits.records_per_scope > 0).then_some(config.limits.records_per_scope),
        sweep_every: config.sweep.interval,
        sweep_batch: config.sweep.batch,
    }
}

/// Builds the admin API's access policy. Fails if the two tokens are equal.
pub fn admin_access(tokens: Tokens, loopback: bool) -> Result<Access, GatewayError> {
    let to_error = |error| GatewayError::config(format_args!("admin.read_token: {error}"));
    Access::new(tokens, loopback).map_err(to_error)
}

fn admin_node(engine: &Engine<Response<ResponseBody>>, observers: &Observers) -> NodeHooks {
    let mismatches = observers.mismatches.clone();
    let (for_cache, for_clock, for_store_time) = (engine.clone(), engine.clone(), engine.clone());
    let to_view = |entry: ScopeMismatches| oncekey_admin::view::ScopeMismatches {
        scope: entry.scope.value().to_owned(),
        count: entry.mismatches,
        max_overcount: entry.max_overcount,
    };
    NodeHooks {
        invalidate: Box::new(move |id| for_cache.invalidate(id)),
        trusts_clock: Box::new(move || for_clock.trusts_clock()),
        is_store_time_trusted: Box::new(move |now| for_store_time.is_store_time_trusted(now)),
        mismatches: Box::new(move |limit| mismatches.top(limit).into_iter().map(to_view).collect()),
        tap: tap::source(observers.taps.clone(), engine.owner()),
    }
}

fn log_startup(config: &Config, proxy: &TcpListener, store: &dyn Store) {
    let listen = proxy.local_addr().unwrap_or(config.listen);
    if let Some(keys) = config.store.encryption.as_ref().and_then(|encryption| encryption.keys.as_ref()) {
        tracing::info!(key = %keys.primary_id(), "recorded responses and fingerprints are encrypted");
    }
    tracing::info!(%listen, tls = config.tls.is_some(), upstream = %config.upstream.url, store = store.describe(), "oncekey {VERSION} is listening");
}
