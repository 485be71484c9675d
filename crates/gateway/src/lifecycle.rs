//! Startup, reload and graceful shutdown.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use oncekey::Observers;
use oncekey::engine::Engine;
use oncekey_proxy::server::SharedHandler;
use oncekey_proxy::tls::Tls;
use oncekey_proxy::{Drain, server, tls};
use oncekey_store::{Clock, Store, SystemClock};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use crate::admin::{Readiness, publish_reload};
use crate::admin_server::{AdminServer, VERSION, admin_access};
use crate::config::{Config, ConfigError, LoadedConfig, ReloadedConfig, RouteConfig, Sources};
use crate::error::Error;
use crate::files::Credentials;
use crate::guarantees::GuaranteeMonitor;
use crate::jwt::VerifierCache;
use crate::options::{engine_settings, server_options};
use crate::process::{Background, SignalAction, Signals, raise_descriptor_limit};
use crate::service::{Service, ServiceFactory};
use crate::{reload, store_factory, systemd};

/// How long to keep retrying the fetch of a new JWT key set.
const JWKS_TIMEOUT: Duration = Duration::from_secs(10);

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
    async fn bind(config: &Config) -> Result<Self, Error> {
        let proxy = bind("listen", config.listen).await?;
        let admin = bind("admin.listen", config.admin.listen).await?;
        Ok(Self { proxy, admin })
    }
}

pub(crate) async fn bind(setting: &str, address: SocketAddr) -> Result<TcpListener, Error> {
    let to_error = |error| Error::failed(format_args!("{setting}: cannot listen on {address}: {error}"));
    TcpListener::bind(address).await.map_err(to_error)
}

/// Runs the gateway until SIGTERM or SIGINT, then drains it. A second signal exits the process
/// immediately. SIGHUP reloads `sources`.
///
/// Returns an error only if startup fails. Call it once per process, because it installs the global
/// metrics recorder. Dropping the future does not stop the gateway's tasks.
pub async fn serve(sources: Sources) -> Result<(), Error> {
    let (loaded, credentials) = load_credentials(crate::config::load(&sources)?, &sources)?;
    let listeners = Listeners::bind(&loaded.config).await?;
    run(&sources, loaded, credentials, listeners, Signals::listen()?.with_reload()?).await
}

/// Like [`serve`], but uses sockets that are already bound and never reloads. SIGHUP terminates the process.
/// The text `toml` takes the place of a configuration file.
pub async fn serve_on(toml: &str, sources: Sources, listeners: Listeners) -> Result<(), Error> {
    let signals = Signals::listen()?;
    let (loaded, credentials) = load_credentials(crate::config::load_str(toml, &sources)?, &sources)?;
    run(&sources, loaded, credentials, listeners, signals).await
}

fn load_credentials(mut loaded: LoadedConfig, sources: &Sources) -> Result<(LoadedConfig, Credentials), ConfigError> {
    loaded.read_encryption_keys(&sources.environment)?;
    let credentials = Credentials::load(&loaded, &sources.environment)?;
    for warning in &credentials.warnings {
        tracing::warn!("{warning}");
    }
    Ok((loaded, credentials))
}

async fn run(
    sources: &Sources,
    loaded: LoadedConfig,
    credentials: Credentials,
    listeners: Listeners,
    mut signals: Signals,
) -> Result<(), Error> {
    raise_descriptor_limit();
    let Some(mut gateway) = Box::pin(Gateway::start(loaded, credentials, listeners, &mut signals)).await? else {
        return Ok(());
    };
    systemd::notify_ready();
    while let SignalAction::Reload = signals.next().await {
        // A slow reload must not delay shutdown.
        tokio::select! {
            biased;
            () = signals.wait_for_shutdown() => break,
            result = gateway.reload(sources.clone()) => report_reload(result),
        }
    }
    signals.exit_on_next_signal();
    gateway.shutdown().await;
    Ok(())
}

/// A running gateway.
struct Gateway {
    /// The current configuration.
    loaded: LoadedConfig,
    engine: Engine,
    factory: ServiceFactory,
    handler: SharedHandler<Service>,
    /// Shared with the task that watches the certificate files.
    tls: watch::Sender<Tls>,
    verifiers: VerifierCache,
    guarantees: Arc<GuaranteeMonitor>,
    admin: AdminServer,
    drain: Drain,
    background: Background,
}

impl Gateway {
    /// Starts serving. Returns `None` if a shutdown signal arrives while waiting for the store or the JWT keys.
    async fn start(
        loaded: LoadedConfig,
        credentials: Credentials,
        listeners: Listeners,
        signals: &mut Signals,
    ) -> Result<Option<Self>, Error> {
        let config = &loaded.config;
        let Credentials { admin_tokens, tls, .. } = credentials;
        let clock: Arc<dyn Clock> = Arc::new(SystemClock);
        let background = Background::default();
        let admin = AdminServer::start(listeners.admin, admin_tokens, background.clone())?;

        let open_store = Box::pin(store_factory::open_for_gateway(&config.store, Arc::clone(&clock)));
        let Some(store) = signals.run_until_shutdown(open_store).await.transpose()? else { return Ok(None) };
        let store_admin = store.admin().map_err(Error::usage)?;
        let guarantees = Arc::new(GuaranteeMonitor::new(store.clone(), config).await?);
        let engine = Engine::start(store.clone(), Arc::clone(&clock), engine_settings(config)).await?;
        let observers = Observers::default();
        admin.enable_api(config, &engine, &observers, &guarantees, Arc::clone(&clock), true)?;
        background.spawn(Arc::clone(&guarantees).run());

        let mut verifiers = VerifierCache::new(Arc::clone(&clock), background.clone());
        let load_keys = Box::pin(verifiers.prepare(config.jwt.as_ref(), config.store.start_timeout));
        let Some(verifier) = signals.run_until_shutdown(load_keys).await.transpose()? else { return Ok(None) };
        verifiers.commit(config.jwt.as_ref(), verifier.as_ref());

        let drain = Drain::new();
        let factory = ServiceFactory::new(engine.clone(), config, clock, drain.clone(), observers);
        let handler = SharedHandler::new(factory.build(config, verifier.as_ref(), &tls)?);
        log_startup(config, &listeners.proxy, &*store);
        server::serve(listeners.proxy, tls.listener.clone(), handler.clone(), &server_options(config), &drain);
        let tls = watch::Sender::new(tls);
        background.spawn(tls::watch_files(tls.subscribe()));
        // Operations queued under an earlier configuration also need workers.
        if config.routes.iter().any(RouteConfig::allows_async)
            || store_admin.gauges().await.is_ok_and(|gauges| gauges.oldest_queued.is_some())
        {
            factory.spawn_workers(&engine, config.limits.workers, &handler);
        }
        admin.readiness.send_replace(Readiness::Ready);
        Ok(Some(Self { loaded, engine, factory, handler, tls, verifiers, guarantees, admin, drain, background }))
    }

    /// Reloads the configuration atomically: an error or cancellation keeps the previous one. Requests
    /// and executions finish under the configuration they started with.
    async fn reload(&mut self, sources: Sources) -> Result<(), Error> {
        let running = self.loaded.clone();
        let read_files = spawn_blocking(move || {
            let reloaded = crate::config::reload(&sources, &running)?;
            Credentials::load(&reloaded.loaded, &sources.environment).map(|credentials| (reloaded, credentials))
        });
        let (ReloadedConfig { loaded, needs_restart }, credentials) = read_files.await.map_err(Error::failed)??;
        let config = &loaded.config;
        reload::check_encryption(&self.loaded.config, config, &needs_restart)?;
        if self.factory.has_workers() {
            let store = self.engine.store();
            reload::check_queue(&self.loaded.config, config, &**store.admin().map_err(Error::usage)?).await?;
        }
        let access = admin_access(credentials.admin_tokens, self.admin.loopback)?;
        let verifier = self.verifiers.prepare(config.jwt.as_ref(), JWKS_TIMEOUT).await?;
        let handler = self.factory.build(config, verifier.as_ref(), &credentials.tls)?;
        self.guarantees.set_routes(&config.routes)?;

        // Apply the new configuration. Nothing below may fail or await, or a reload could stop halfway
        // and leave a mix of old and new settings.
        self.engine.reconfigure(&engine_settings(config));
        self.admin.access.send_replace(access);
        self.verifiers.commit(config.jwt.as_ref(), verifier.as_ref());
        self.handler.replace(handler);
        self.engine.set_workers(config.limits.workers);
        if config.routes.iter().any(RouteConfig::allows_async) {
            self.factory.spawn_workers(&self.engine, config.limits.workers, &self.handler);
        }
        self.tls.send_modify(|running| running.update_from(credentials.tls));
        for warning in reload::warnings(&self.loaded.config, config) {
            tracing::warn!("{warning}");
        }
        for warning in &credentials.warnings {
            tracing::warn!("{warning}");
        }
        if !needs_restart.is_empty() {
            tracing::warn!(settings = needs_restart.join(", "), "some changed settings need a restart to take effect");
        }
        self.loaded = loaded;
        Ok(())
    }

    /// Drains connections and executions within one shared timeout (protocol rule D4).
    async fn shutdown(&self) {
        tracing::info!("draining in-flight requests; send a second signal to exit immediately");
        self.admin.readiness.send_replace(Readiness::Draining);
        let config = self.loaded.config.shutdown;
        systemd::notify_stopping(config.delay.saturating_add(config.timeout));
        self.drain.begin(config.delay).await;
        let deadline = Instant::now() + config.timeout;
        self.drain.wait_for_connections(config.timeout).await;
        let executions = self.engine.shutdown(deadline.saturating_duration_since(Instant::now())).await;
        // The engine has aborted any executions that were still running. Keep the connections open a
        // little longer, so that their clients receive `outcome-unknown` instead of a disconnect.
        self.drain.wait_for_connections(FINAL_RESPONSE_TIMEOUT).await;
        let connections = self.drain.abort_remaining().await;
        tracing::info!(cut_connections = connections, cut_executions = executions, "drained");
        self.background.shutdown().await;
    }
}

fn report_reload(result: Result<(), Error>) {
    publish_reload(result.is_ok());
    systemd::notify_reloaded(result.is_ok());
    let Err(error) = result else { return tracing::info!("the configuration was reloaded") };
    for line in error.to_string().lines() {
        tracing::error!("{line}");
    }
    tracing::error!("the configuration was not reloaded; keeping the previous one");
}

fn log_startup(config: &Config, proxy: &TcpListener, store: &dyn Store) {
    let listen = proxy.local_addr().unwrap_or(config.listen);
    if let Some(keys) = config.store.encryption.as_ref().and_then(|encryption| encryption.keys.as_ref()) {
        tracing::info!(key = %keys.primary_id(), "recorded responses and fingerprints are encrypted");
    }
    tracing::info!(
        %listen,
        tls = config.tls.is_some(),
        upstream = config.upstream.describe(),
        store = store.describe(),
        "oncekey {VERSION} is listening"
    );
}
