//! Startup, reload and graceful shutdown.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use oncekey_proxy::server::SharedHandler;
use oncekey_proxy::tls::{self, Tls};
use oncekey_store::SystemClock;
use oncekey_store::encryption::Keys;
use oncekey_tower::internal::Observers;
use oncekey_tower::internal::{Engine, ShutdownSignal};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use crate::admin::{Readiness, publish_reload};
use crate::admin_server::{AdminServer, VERSION, admin_access};
use crate::config::{Config, RouteConfig, Settings, StoreUrl};
use crate::error::Error;
use crate::files::Credentials;
use crate::guarantees::GuaranteeMonitor;
use crate::jwt::{self, JwtVerifier};
use crate::options::engine_settings;
use crate::process::{Background, SignalAction, Signals, raise_descriptor_limit};
use crate::service::ServiceFactory;
use crate::startup::{Startup, engine_without_store};
use crate::store_factory::Retry;
use crate::traces::Traced;
use crate::{reload, store_factory, systemd};

/// How long to keep retrying the fetch of a new JWT key set.
const JWKS_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a startup may keep clients waiting before the gateway answers them with what it has.
const QUICK_START: Duration = Duration::from_millis(250);

/// Time allowed for responding to clients whose executions were aborted by the drain timeout.
const FINAL_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The gateway's sockets.
pub(crate) struct Listeners {
    /// Serves clients of the proxied API.
    pub(crate) proxy: TcpListener,
    /// Serves health checks, metrics and the admin API.
    pub(crate) admin: TcpListener,
}

async fn bind(setting: &str, address: SocketAddr) -> Result<TcpListener, Error> {
    let to_error = |error| Error::failed(format_args!("{setting}: cannot listen on {address}: {error}"));
    TcpListener::bind(address).await.map_err(to_error)
}

/// Runs the gateway until SIGTERM or SIGINT, then drains it. A second signal exits the process
/// immediately. SIGHUP reloads the configuration.
///
/// The demo passes sockets that are already `bound`. It has nothing to reload, so SIGHUP terminates it.
///
/// Returns an error only if startup fails. Call it once per process, because it installs the global
/// metrics recorder. Dropping the future does not stop the gateway's tasks.
pub(crate) async fn serve(config: Config, bound: Option<Listeners>) -> Result<(), Error> {
    let keys = config.encryption_keys()?;
    let credentials = Credentials::load(&config)?;
    for warning in &credentials.warnings {
        tracing::warn!("{warning}");
    }
    let mut signals = if bound.is_some() { Signals::listen()? } else { Signals::listen()?.with_reload()? };
    // Bind before waiting for the store, so that a port conflict is reported immediately.
    let listeners = match bound {
        Some(listeners) => listeners,
        None => Listeners {
            proxy: bind("listen", config.settings.listen).await?,
            admin: bind("admin.listen", config.settings.admin_listen).await?,
        },
    };
    raise_descriptor_limit();
    let listen = listeners.proxy.local_addr().unwrap_or(config.settings.listen);
    let shutdown_timeout = config.settings.shutdown_timeout.value;
    let mut startup = Startup::new(listeners.proxy);
    let start = Box::pin(Gateway::start(config, keys, credentials, listeners.admin, &mut startup));
    let mut gateway = match signals.run_until_shutdown(start).await {
        Some(Ok(gateway)) => gateway,
        unfinished => {
            signals.exit_on_next_signal();
            startup.abandon(shutdown_timeout).await;
            return unfinished.transpose().map(drop);
        }
    };
    tracing::info!(
        %listen,
        tls = gateway.tls.borrow().listener.is_some(),
        upstream = gateway.config.settings.describe_upstream(),
        store = gateway.node.engine.store().describe(),
        namespace = gateway.config.settings.namespace.as_str(),
        "oncekey {VERSION} is listening"
    );
    gateway.node.admin.readiness.send_replace(Readiness::Ready);
    systemd::notify_ready();
    while let SignalAction::Reload = signals.next().await {
        // A slow reload must not delay shutdown.
        tokio::select! {
            biased;
            () = signals.wait_for_shutdown() => break,
            result = Box::pin(gateway.reload()) => report_reload(result),
        }
    }
    signals.exit_on_next_signal();
    gateway.shutdown().await;
    Ok(())
}

/// Serves the dashboard, the admin API and the metrics of a PostgreSQL store until SIGTERM or SIGINT,
/// for applications that claim keys through the SQL interface.
pub(crate) async fn serve_dashboard(config: Config) -> Result<(), Error> {
    let keys = config.encryption_keys()?;
    let Settings { store, admin_listen, .. } = &config.settings;
    if !matches!(store, StoreUrl::Postgres(_)) {
        return Err(Error::usage(format_args!(
            "dashboard requires a postgres:// store, but the store is {store}; pass your application's database with \
             --store. A gateway serves its own dashboard on its admin address."
        )));
    }
    let tokens = config.admin_tokens()?;
    let mut signals = Signals::listen()?;
    let listener = bind("admin.listen", *admin_listen).await?;
    let address = listener.local_addr().map_err(Error::failed)?;
    let admin = AdminServer::start(listener, tokens, config.known_sources(), Background::default())?;
    let has_failed = ShutdownSignal::default();
    let start = Box::pin(NodeParts::start(&config.settings, &[], keys, admin, &has_failed));
    let Some(node) = signals.run_until_shutdown(start).await.transpose()? else { return Ok(()) };
    node.admin.readiness.send_replace(Readiness::Ready);
    let store = node.engine.store().describe();
    let namespace = config.settings.namespace.as_str();
    tracing::info!(store, namespace, "oncekey {VERSION} is serving the dashboard at http://{address}");
    systemd::notify_ready();

    signals.wait_for_shutdown().await;
    signals.exit_on_next_signal();
    node.admin.readiness.send_replace(Readiness::Draining);
    node.engine.shutdown(Duration::ZERO).await;
    node.admin.background.shutdown().await;
    Ok(())
}

/// Everything but the proxy.
struct NodeParts {
    engine: Engine,
    observers: Observers,
    guarantees: Arc<GuaranteeMonitor>,
    admin: AdminServer,
}

impl NodeParts {
    /// Opens the store, starts the engine and enables the admin API.
    ///
    /// Without `routes`, the node only watches a store that belongs to an application. It neither
    /// migrates nor sweeps, so records change only at an operator's request.
    async fn start(
        settings: &Settings,
        routes: &[RouteConfig],
        keys: Option<Arc<Keys>>,
        admin: AdminServer,
        has_failed: &ShutdownSignal,
    ) -> Result<Self, Error> {
        let has_proxy = !routes.is_empty();
        let retry = Retry { deadline: Instant::now() + settings.start_timeout.value, has_failed };
        let store = store_factory::open_for_gateway(settings, keys, has_proxy && settings.auto_migrate, retry).await?;
        let guarantee = retry.run(|| store.guarantee()).await?;
        let guarantees = Arc::new(GuaranteeMonitor::new(store.clone(), guarantee, settings, routes)?);
        let mut options = engine_settings(settings);
        options.sweeps = has_proxy;
        let engine = retry.run(|| Engine::start(store.clone(), Arc::new(SystemClock), options)).await?;
        let observers = Observers::default();
        admin.enable_api(settings, &engine, &observers, &guarantees, Arc::new(SystemClock), has_proxy);
        admin.background.spawn(Arc::clone(&guarantees).run());
        Ok(Self { engine, observers, guarantees, admin })
    }
}

/// A running gateway.
struct Gateway {
    /// The current configuration.
    config: Config,
    node: NodeParts,
    factory: ServiceFactory,
    handler: SharedHandler<Traced>,
    /// Shared with the task that watches the certificate files.
    tls: watch::Sender<Tls>,
    verifier: Option<Arc<JwtVerifier>>,
}

impl Gateway {
    /// Starts serving. After an error or a cancellation, the caller must [abandon](Startup::abandon) `startup`.
    async fn start(
        config: Config,
        keys: Option<Arc<Keys>>,
        credentials: Credentials,
        admin: TcpListener,
        startup: &mut Startup,
    ) -> Result<Self, Error> {
        let settings = &config.settings;
        let Credentials { admin_tokens, tls, .. } = credentials;
        let admin = AdminServer::start(admin, admin_tokens, config.known_sources(), Background::default())?;
        let (node, verifier) = Self::wait_for_dependencies(&config, keys, &tls, admin, startup).await?;
        let factory = ServiceFactory::new(node.engine.clone(), settings, node.observers.clone(), startup.drain.clone());
        let handler = startup.serve(factory.build(&config, verifier.as_ref(), &tls)?, &node.engine, settings, &tls);
        startup.store_answered.cancel();

        let tls = watch::Sender::new(tls);
        node.admin.background.spawn(tls::watch_files(tls.subscribe()));
        Ok(Self { config, node, factory, handler, tls, verifier })
    }

    /// Opens the store and loads the JWT keys. If that takes long, clients are served as in an outage of whichever
    /// is missing.
    async fn wait_for_dependencies(
        config: &Config,
        keys: Option<Arc<Keys>>,
        tls: &Tls,
        admin: AdminServer,
        startup: &mut Startup,
    ) -> Result<(NodeParts, Option<Arc<JwtVerifier>>), Error> {
        let settings = &config.settings;
        let (background, store_answered) = (admin.background.clone(), startup.store_answered.clone());
        let mut opening = pin!(NodeParts::start(settings, &config.routes, keys, admin, &store_answered));
        let mut loading = pin!(jwt::verifier(settings, None, &background, settings.start_timeout.value));
        let mut quick_start = pin!(sleep(QUICK_START));
        let (mut node, mut verifier, mut has_keys) = (None, None, false);
        let mut stand_in = None;
        let node = loop {
            tokio::select! {
                biased;
                result = &mut loading, if !has_keys => (verifier, has_keys) = (result?, true),
                result = &mut opening, if node.is_none() => node = Some(result?),
                () = &mut quick_start, if stand_in.is_none() => stand_in = Some(engine_without_store(settings).await?),
            }
            if let Some(node) = node.take_if(|_| has_keys) {
                break node;
            }
            let Some(stand_in) = &stand_in else { continue };
            let engine = node.as_ref().map_or(stand_in, |node| &node.engine);
            let factory = ServiceFactory::new(engine.clone(), settings, Observers::default(), startup.drain.clone());
            startup.serve(factory.build(config, verifier.as_ref(), tls)?, engine, settings, tls);
            if node.is_some() {
                store_answered.cancel();
            }
        };
        if let Some(stand_in) = stand_in {
            // Requests that failed open may still be running.
            background.spawn(async move { _ = stand_in.shutdown(Duration::MAX).await });
        }
        Ok((node, verifier))
    }

    /// Reloads the configuration atomically: an error or cancellation keeps the previous one. Requests
    /// and executions finish under the configuration they started with.
    async fn reload(&mut self) -> Result<(), Error> {
        let NodeParts { engine, guarantees, admin, .. } = &self.node;
        let running = self.config.clone();
        let read_files = spawn_blocking(move || {
            let (config, needs_restart) = running.reload()?;
            Credentials::load(&config).map(|credentials| (config, needs_restart, credentials))
        });
        let (config, needs_restart, credentials) = read_files.await.map_err(Error::failed)??;
        let access = admin_access(credentials.admin_tokens, admin.generated.as_ref())?;
        let verifier = jwt::verifier(&config.settings, self.verifier.as_ref(), &admin.background, JWKS_TIMEOUT).await?;
        let handler = self.factory.build(&config, verifier.as_ref(), &credentials.tls)?;
        guarantees.set_routes(&config.routes)?;

        // Apply the new configuration. Nothing below may fail or await, or a reload could stop halfway
        // and leave a mix of old and new settings.
        engine.reconfigure(&engine_settings(&config.settings));
        admin.access.send_replace(access);
        admin.sources.send_replace(config.known_sources());
        self.verifier = verifier;
        self.handler.replace(handler);
        self.tls.send_modify(|running| running.update_from(credentials.tls));
        for warning in reload::warnings(&self.config, &config) {
            tracing::warn!("{warning}");
        }
        for warning in &credentials.warnings {
            tracing::warn!("{warning}");
        }
        if !needs_restart.is_empty() {
            tracing::warn!(settings = needs_restart.join(", "), "some changed settings need a restart to take effect");
        }
        self.config = config;
        Ok(())
    }

    /// Drains connections and executions within one shared timeout (protocol rule D4).
    async fn shutdown(&self) {
        tracing::info!("draining in-flight requests; send a second signal to exit immediately");
        self.node.admin.readiness.send_replace(Readiness::Draining);
        let Settings { shutdown_delay: delay, shutdown_timeout: timeout, .. } = &self.config.settings;
        systemd::notify_stopping(delay.value.saturating_add(timeout.value));
        self.factory.drain.begin(delay.value).await;
        let deadline = Instant::now() + timeout.value;
        self.factory.drain.wait_for_connections(timeout.value).await;
        let executions = self.node.engine.shutdown(deadline.saturating_duration_since(Instant::now())).await;
        // The engine has aborted any executions that were still running. Keep the connections open a
        // little longer, so that their clients receive `outcome-unknown` instead of a disconnect.
        self.factory.drain.wait_for_connections(FINAL_RESPONSE_TIMEOUT).await;
        let connections = self.factory.drain.abort_remaining().await;
        tracing::info!(cut_connections = connections, cut_executions = executions, "drained");
        self.node.admin.background.shutdown().await;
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
