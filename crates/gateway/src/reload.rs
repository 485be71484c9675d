//! Reloads the configuration on SIGHUP.
//!
//! A reload is atomic: on error, it logs the problem and keeps the previous configuration. Requests
//! and executions finish under the configuration they started with. [`oncekey_config`] decides
//! which settings require a restart.

use std::sync::Arc;
use std::time::Duration;

use http::Response;
use oncekey_admin::{Access, publish_reload};
use oncekey_config::{ConfigError, LoadedConfig, ReloadedConfig, RouteConfig, Sources, reload};
use oncekey_engine::Engine;
use oncekey_proxy::server::SharedHandler;
use oncekey_proxy::tls::Tls;
use oncekey_tower::ResponseBody;
use tokio::sync::watch;
use tokio::task::spawn_blocking;

use crate::error::GatewayError;
use crate::guarantees::GuaranteeMonitor;
use crate::jwt::VerifierCache;
use crate::service::{Service, ServiceFactory};

/// How long to keep retrying the fetch of a new JWT key set.
const JWKS_TIMEOUT: Duration = Duration::from_secs(10);

/// The configuration sources and the state that a reload replaces.
pub(crate) struct Reloader {
    /// `None` disables reloading.
    pub(crate) sources: Option<Sources>,
    /// The current configuration.
    pub(crate) running: LoadedConfig,
    pub(crate) factory: ServiceFactory,
    pub(crate) verifiers: VerifierCache,
    pub(crate) engine: Engine<Response<ResponseBody>>,
    pub(crate) guarantees: Arc<GuaranteeMonitor>,
    /// The admin listener's access policy. It depends on whether the address is `loopback`.
    pub(crate) access: watch::Sender<Access>,
    pub(crate) loopback: bool,
    /// The current TLS state, shared with the task that watches the certificate files.
    pub(crate) tls: watch::Sender<Tls>,
    pub(crate) current: SharedHandler<Service>,
}

impl Reloader {
    /// Reloads the configuration and applies it if it is valid.
    pub(crate) async fn run(&mut self) {
        let Some(sources) = self.sources.clone() else { return };
        let outcome = self.try_run(sources).await;
        publish_reload(outcome.is_ok());
        match outcome {
            Ok(()) => tracing::info!("the configuration was reloaded"),
            Err(error) => {
                for line in error.to_string().lines() {
                    tracing::error!("{line}");
                }
                tracing::error!("the configuration was not reloaded; keeping the previous one");
            }
        }
    }

    /// Does all fallible work first, including reading certificates, secrets and key sets, and only
    /// then applies the result.
    async fn try_run(&mut self, sources: Sources) -> Result<(), GatewayError> {
        let running = self.running.clone();
        let result = spawn_blocking(move || {
            let mut reloaded = reload(&sources, &running)?;
            reloaded.loaded.resolve_probe_headers(&sources.environment)?;
            let tokens = reloaded.loaded.admin_tokens(&sources.environment)?;
            let tls = crate::load_tls(&reloaded.loaded).map_err(|error| error.errors)?;
            Ok::<_, ConfigError>((reloaded, tokens, tls))
        });
        let result = result.await.map_err(GatewayError::other)?;
        let (ReloadedConfig { loaded, needs_restart }, admin_tokens, (tls, tls_warnings)) =
            result.map_err(GatewayError::config)?;
        let access = crate::lifecycle::admin_access(admin_tokens, self.loopback)?;
        let verifier = self.verifiers.prepare(loaded.config.jwt.as_ref(), JWKS_TIMEOUT).await?;
        let service = self.factory.build(&loaded.config, verifier.as_ref(), &tls)?;
        if loaded.config.routes.iter().any(RouteConfig::is_shadow) {
            self.engine.prepare_shadow().await?;
        }
        self.guarantees.set_routes(&loaded.config.routes)?;

        self.engine.reconfigure(&crate::lifecycle::engine_settings(&loaded.config));
        self.access.send_replace(access);
        self.verifiers.commit(loaded.config.jwt.as_ref(), verifier.as_ref());
        self.current.replace(service);
        if crate::lifecycle::has_async_routes(&loaded.config) {
            self.factory.spawn_workers(&self.engine, loaded.config.limits.workers, &self.current);
        }
        self.tls.send_modify(|running| running.update_from(tls));
        for warning in loaded.warnings.iter().chain(&tls_warnings) {
            tracing::warn!("{warning}");
        }
        if !needs_restart.is_empty() {
            tracing::warn!(settings = needs_restart.join(", "), "some changed settings need a restart to take effect");
        }
        self.running = loaded;
        Ok(())
    }
}
