//! The admin listener without a proxy, for applications that claim keys through the SQL interface.

use std::sync::Arc;
use std::time::Duration;

use oncekey::Observers;
use oncekey::engine::{Engine, Settings};
use oncekey_store::{Clock, SystemClock};

use crate::admin::{Access, Readiness};
use crate::admin_server::{AdminServer, VERSION};
use crate::config::{Sources, StoreConfig, StoreUrl};
use crate::error::Error;
use crate::guarantees::GuaranteeMonitor;
use crate::lifecycle::bind;
use crate::options::engine_settings;
use crate::process::{Background, Signals};
use crate::{store_factory, systemd};

/// Serves the dashboard, the admin API and the metrics of a PostgreSQL store until SIGTERM or SIGINT.
///
/// Records change only at an operator's request: there are no workers, sweeps or migrations.
///
/// Returns an error only if startup fails. Call it once per process, because it installs the global
/// metrics recorder.
pub async fn serve_dashboard(sources: Sources) -> Result<(), Error> {
    let mut loaded = crate::config::load(&sources)?;
    loaded.read_encryption_keys(&sources.environment)?;
    let config = &loaded.config;
    if !matches!(config.store.url, StoreUrl::Postgres(_)) {
        return Err(Error::usage(format_args!(
            "dashboard requires a postgres:// store, but the store is {}; pass your application's database with \
             --store. A gateway serves its own dashboard on its admin address.",
            config.store.url
        )));
    }
    let tokens = loaded.admin_tokens(&sources.environment)?;
    let mut signals = Signals::listen()?;
    let listener = bind("admin.listen", config.admin.listen).await?;
    let address = listener.local_addr().map_err(Error::failed)?;
    let background = Background::default();
    let admin = AdminServer::start(listener, tokens, background.clone())?;
    if matches!(*admin.access.borrow(), Access::HealthOnly) {
        tracing::warn!("without `admin.token`, a non-loopback address serves health and metrics only");
    }

    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    // The schema belongs to the application's migrations.
    let store_config = StoreConfig { auto_migrate: false, ..config.store.clone() };
    let open_store = Box::pin(store_factory::open_for_gateway(&store_config, Arc::clone(&clock)));
    let Some(store) = signals.run_until_shutdown(open_store).await.transpose()? else { return Ok(()) };
    let guarantees = Arc::new(GuaranteeMonitor::for_sql_interface(store.clone(), config).await?);
    // The engine executes nothing. It reads the gauges and watches the store's health and clock.
    let settings = Settings { sweeps: false, ..engine_settings(config) };
    let engine = Engine::start(store.clone(), Arc::clone(&clock), settings).await?;
    let observers = Observers::default();
    admin.enable_api(config, &engine, &observers, &guarantees, clock, false)?;
    background.spawn(guarantees.run());
    admin.readiness.send_replace(Readiness::Ready);
    tracing::info!(store = store.describe(), "oncekey {VERSION} is serving the dashboard at http://{address}");
    systemd::notify_ready();

    signals.wait_for_shutdown().await;
    signals.exit_on_next_signal();
    admin.readiness.send_replace(Readiness::Draining);
    engine.shutdown(Duration::ZERO).await;
    background.shutdown().await;
    Ok(())
}
