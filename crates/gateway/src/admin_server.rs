//! The admin listener, and the adapters that connect it to the engine and the layer.
//!
//! The admin crate does not depend on the layer, so this module converts between their types.
//! A *mismatch* is a key that was reused for a different request.

use std::sync::Arc;

use axum::Router;
use http::Response;
use metrics_exporter_prometheus::PrometheusHandle;
use oncekey::engine::Engine;
use oncekey::{Observers, ResponseBody, ScopeKeyReuse, UnmatchedPath};
use oncekey_store::Clock;
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::admin::{
    Access, AdminOptions, NodeHooks, Readiness, RecentMetrics, Tokens, install_metrics, publish_build, publish_reload,
    router, run_metrics_upkeep,
};
use crate::config::Settings;
use crate::error::Error;
use crate::guarantees::GuaranteeMonitor;
use crate::process::Background;

pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The running admin listener.
pub(crate) struct AdminServer {
    /// Whether the address is a loopback address, which affects the access policy.
    pub(crate) loopback: bool,
    pub(crate) access: watch::Sender<Access>,
    pub(crate) readiness: watch::Sender<Readiness>,
    router: watch::Sender<Router>,
    metrics: PrometheusHandle,
    /// The tasks that run for as long as the admin listener does.
    pub(crate) background: Background,
}

impl AdminServer {
    /// Installs the metrics recorder and serves health checks, so that waiting for the store is not
    /// mistaken for a hang.
    pub(crate) fn start(listener: TcpListener, tokens: Tokens, background: Background) -> Result<Self, Error> {
        let metrics = install_metrics().map_err(Error::failed)?;
        publish_build(VERSION);
        publish_reload(true);
        let loopback = listener.local_addr().map_err(Error::failed)?.ip().is_loopback();
        let access = watch::Sender::new(admin_access(tokens, loopback)?);
        let router = watch::Sender::new(crate::admin::startup_router());
        background.spawn_graceful(|stop| crate::admin::serve(listener, router.subscribe(), stop));
        Ok(Self { loopback, access, readiness: watch::Sender::new(Readiness::Starting), router, metrics, background })
    }

    /// Starts serving metrics, the admin API and the dashboard. See [`AdminOptions::has_proxy`].
    pub(crate) fn enable_api(
        &self,
        settings: &Settings,
        engine: &Engine<Response<ResponseBody>>,
        observers: &Observers,
        guarantees: &GuaranteeMonitor,
        clock: Arc<dyn Clock>,
        has_proxy: bool,
    ) -> Result<(), Error> {
        let recent = RecentMetrics::new(clock);
        let sampler = Arc::clone(&recent).run(self.metrics.clone(), self.readiness.subscribe(), guarantees.subscribe());
        self.background.spawn(sampler);
        self.background.spawn(run_metrics_upkeep(self.metrics.clone()));
        let options = AdminOptions {
            recent,
            access: self.access.subscribe(),
            store_timeout: settings.store_timeout.value,
            metrics: self.metrics.clone(),
            readiness: self.readiness.subscribe(),
            guarantees: guarantees.subscribe(),
            node: node_hooks(engine, observers),
            version: VERSION.to_owned(),
            has_proxy,
            store: engine.store().admin().cloned().map_err(Error::usage)?,
        };
        drop(self.router.send_replace(router(options)));
        Ok(())
    }
}

/// Builds the admin API's access policy. Fails if the two tokens are equal.
pub(crate) fn admin_access(tokens: Tokens, loopback: bool) -> Result<Access, Error> {
    let to_error = |error| Error::usage(format_args!("admin.read_token: {error}"));
    Access::new(tokens, loopback).map_err(to_error)
}

fn node_hooks(engine: &Engine<Response<ResponseBody>>, observers: &Observers) -> NodeHooks {
    let to_view = |entry: ScopeKeyReuse| crate::admin::view::ScopeKeyReuse {
        scope: entry.scope.value().to_owned(),
        count: entry.count,
        max_overcount: entry.max_overcount,
    };
    let to_path_view = |entry: UnmatchedPath| crate::admin::view::UnmatchedPath {
        method: entry.method,
        path: entry.path,
        count: entry.requests,
        idle_seconds: entry.idle.as_secs(),
    };
    NodeHooks {
        invalidate: {
            let engine = engine.clone();
            Box::new(move |id| engine.invalidate(id))
        },
        trusts_clock: {
            let engine = engine.clone();
            Box::new(move || engine.trusts_clock())
        },
        is_store_time_trusted: {
            let engine = engine.clone();
            Box::new(move |now| engine.is_store_time_trusted(now))
        },
        key_reuse: {
            let observers = observers.clone();
            Box::new(move |limit| observers.top_key_reuse(limit).into_iter().map(to_view).collect())
        },
        unmatched: {
            let observers = observers.clone();
            Box::new(move || observers.unmatched_paths().into_iter().map(to_path_view).collect())
        },
    }
}
