//! The admin listener, and its connection to the engine and the layer.

use std::io::{IsTerminal, Write, stdout};
use std::sync::Arc;

use axum::Router;
use metrics_exporter_prometheus::PrometheusHandle;
use oncekey_core::OperationId;
use oncekey_store::{Clock, Timestamp};
use oncekey_tower::internal::Engine;
use oncekey_tower::internal::Observers;
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::admin::view::{ScopeKeyReuse, UnmatchedPath};
use crate::admin::{
    Access, AdminOptions, AdminToken, KnownSources, Monitor, NodeHandle, Readiness, Tokens, install_metrics,
    publish_build, publish_reload, router,
};
use crate::config::Settings;
use crate::error::Error;
use crate::guarantees::GuaranteeMonitor;
use crate::process::Background;

pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The running admin listener.
pub(crate) struct AdminServer {
    /// The token that applies while none is configured.
    pub(crate) generated: Option<AdminToken>,
    pub(crate) access: watch::Sender<Access>,
    pub(crate) sources: watch::Sender<KnownSources>,
    pub(crate) readiness: watch::Sender<Readiness>,
    router: watch::Sender<Router>,
    metrics: PrometheusHandle,
    /// The tasks that run for as long as the admin listener does.
    pub(crate) background: Background,
}

impl AdminServer {
    /// Installs the metrics recorder and serves health checks, so that waiting for the store is not
    /// mistaken for a hang.
    pub(crate) fn start(
        listener: TcpListener,
        tokens: Tokens,
        sources: KnownSources,
        background: Background,
    ) -> Result<Self, Error> {
        let metrics = install_metrics().map_err(Error::failed)?;
        publish_build(VERSION);
        publish_reload(true);
        let address = listener.local_addr().map_err(Error::failed)?;
        let mut generated = None;
        if tokens.read_write.is_none() && tokens.read_only.is_none() {
            // Print a token only to a terminal. Any other output may end up in a log.
            if address.ip().is_loopback() && stdout().is_terminal() {
                let token = random_token()?;
                writeln!(stdout(), "dashboard: http://{address}/#token={token}").map_err(Error::failed)?;
                generated = AdminToken::new(&token).ok();
            } else {
                tracing::warn!("without `admin.token`, the admin listener serves health and metrics only");
            }
        }
        let access = watch::Sender::new(admin_access(tokens, generated.as_ref())?);
        let router = watch::Sender::new(crate::admin::startup_router());
        background.spawn_graceful(|stop| crate::admin::serve(listener, router.subscribe(), stop));
        let (sources, readiness) = (watch::Sender::new(sources), watch::Sender::new(Readiness::Starting));
        Ok(Self { generated, access, sources, readiness, router, metrics, background })
    }

    /// Starts serving metrics, the admin API and the dashboard. See [`AdminOptions::has_proxy`].
    pub(crate) fn enable_api(
        &self,
        settings: &Settings,
        engine: &Engine,
        observers: &Observers,
        guarantees: &GuaranteeMonitor,
        clock: Arc<dyn Clock>,
        has_proxy: bool,
    ) {
        let monitor = Monitor::new(clock);
        let sampler =
            Arc::clone(&monitor).run(self.metrics.clone(), self.readiness.subscribe(), guarantees.subscribe());
        self.background.spawn(sampler);
        let options = AdminOptions {
            monitor,
            access: self.access.subscribe(),
            sources: self.sources.subscribe(),
            store_timeout: settings.store_timeout.value,
            metrics: self.metrics.clone(),
            readiness: self.readiness.subscribe(),
            guarantees: guarantees.subscribe(),
            node: Arc::new(RunningNode { engine: engine.clone(), observers: observers.clone() }),
            has_proxy,
            store: engine.store().clone(),
        };
        drop(self.router.send_replace(router(options)));
    }
}

/// Builds the admin API's access policy, with the `generated` token if none is configured. Fails if the two tokens are equal.
pub(crate) fn admin_access(mut tokens: Tokens, generated: Option<&AdminToken>) -> Result<Access, Error> {
    if tokens.read_write.is_none() && tokens.read_only.is_none() {
        tokens.read_write = generated.cloned();
    }
    let to_error = |error| Error::usage(format_args!("admin.read_token: {error}"));
    Access::new(tokens).map_err(to_error)
}

/// Generates an admin token for this process.
pub(crate) fn random_token() -> Result<String, Error> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(Error::failed)?;
    Ok(format!("{:032x}", u128::from_be_bytes(bytes)))
}

struct RunningNode {
    engine: Engine,
    observers: Observers,
}

impl NodeHandle for RunningNode {
    fn invalidate(&self, id: OperationId) {
        self.engine.invalidate(id);
    }

    fn trusts_clock(&self) -> bool {
        self.engine.trusts_clock()
    }

    fn is_store_time_trusted(&self, now: Timestamp) -> bool {
        self.engine.is_store_time_trusted(now)
    }

    fn key_reuse(&self, limit: usize) -> Vec<ScopeKeyReuse> {
        let scopes = self.observers.key_reuse().into_iter().take(limit);
        scopes.map(|entry| ScopeKeyReuse { scope: entry.subject, count: entry.count }).collect()
    }

    fn unmatched(&self) -> Vec<UnmatchedPath> {
        let paths = self.observers.unmatched().into_iter().map(|entry| UnmatchedPath {
            method: entry.subject.0,
            path: entry.subject.1,
            count: entry.count,
            idle_seconds: entry.idle.as_secs(),
        });
        paths.collect()
    }
}
